//! `kbootstrap platform show`: prints the manifests of a component.

use clap::Args;

use crate::{
    cli::{Inventory, Output, inventory::InventoryOption},
    diag::suggestion,
    engine::Failure,
    error::{Error, ExitStatus},
    inventory::catalogue,
    platform::components,
    ui::print,
};

/// Print the YAML that `up` applies for a component
///
/// It has the settings of the inventory. If the inventory doesn't have the component, it has the defaults. The content of
/// files that settings name is left out.
#[derive(Debug, Args)]
#[command(after_help = "Example: kbootstrap platform show metrics-server")]
pub struct Show {
    /// Name of the component, as in `kbootstrap platform ls`
    #[arg(value_name = "COMPONENT")]
    name: String,

    #[command(flatten)]
    inventory: InventoryOption,
}

impl Show {
    pub fn run(&self, output: &Output) -> Result<(), Failure> {
        let offer = catalogue::find(&self.name).ok_or_else(|| self.unknown())?;
        let spec = Inventory::from(self.inventory.clone()).spec_if_any()?;
        let wanted = spec.iter().flat_map(|spec| &spec.components).find(|one| one.name.as_str() == self.name);
        let component = wanted.cloned().unwrap_or_else(|| offer.by_default());
        let published = component.downloads.iter().map(|download| format!("# In addition to {}:\n", download.url));
        let files = components::render(&component, spec.as_ref()).files;
        let files: Vec<String> = files.into_iter().map(|(_, yaml)| yaml).collect();
        output.result(&print::verbatim(&(published.collect::<String>() + &files.join("---\n"))))
    }

    fn unknown(&self) -> Error {
        let known = catalogue::all().iter().map(|offer| offer.name.as_str());
        Error::new(format!("find component `{}`", self.name.escape_debug()))
            .cause("the catalogue doesn't have it")
            .hint(suggestion(&self.name, "components", known))
            .exit(ExitStatus::Usage)
    }
}
