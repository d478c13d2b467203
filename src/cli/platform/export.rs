//! `kbootstrap platform export`: writes the manifests of the inventory's components to a folder.

use std::{fs, path::PathBuf};

use clap::Args;

use crate::{
    cli::{Inventory, Output, inventory::InventoryOption},
    engine::Failure,
    error::{Error, ExitStatus},
    inventory::catalogue,
    platform::components::{self, SECRET},
};

/// Write the YAML of the inventory's components to a folder, for Argo CD or Flux
///
/// Each component gets its own folder there.
#[derive(Debug, Args)]
#[command(after_help = "Example: kbootstrap platform export clusters/prod")]
pub struct Export {
    /// Folder for the files; it's created if needed
    #[arg(value_name = "FOLDER")]
    folder: PathBuf,

    #[command(flatten)]
    inventory: InventoryOption,
}

impl Export {
    pub fn run(&self, output: &Output) -> Result<(), Failure> {
        let spec = Inventory::from(self.inventory.clone()).spec()?;
        if spec.components.is_empty() {
            let error = Error::new("export components").cause("the inventory has none").exit(ExitStatus::Usage);
            return Err(error.hint("`kbootstrap platform ls` lists all that you can add").into());
        }
        for component in components::public(&spec)? {
            let folder = self.folder.join(component.name.as_str());
            // The paths of the catalogue and the URLs of downloads end with the file's name.
            let path = |name: &str| folder.join(name.rsplit('/').next().unwrap_or(name));
            fs::create_dir_all(&folder)
                .and_then(|()| component.files.iter().try_for_each(|(name, yaml)| fs::write(path(name), yaml)))
                .map_err(|why| Error::new(format!("write {}", folder.display())).cause(why))?;
            output.say(&format!("Wrote {}", folder.display()));
        }
        for component in spec.components.iter().filter(|component| !component.secrets.is_empty()) {
            let keys: Vec<&str> = components::secret_entries(component).into_iter().map(|(key, _)| key).collect();
            let labels = catalogue::find(component.name.as_str()).into_iter().flat_map(|offer| &offer.secret.labels);
            let labels: Vec<String> = labels.map(|(key, value)| format!(" and the label {key}={value}")).collect();
            output.warn(&format!(
                "{} also needs the Secret `{SECRET}`, with the keys {}{}",
                component.name,
                keys.join(", "),
                labels.concat()
            ));
        }
        Ok(())
    }
}
