//! `kbootstrap platform images`: lists all images and downloads.

use clap::Args;

use crate::{
    cli::{Format, Inventory, Output},
    engine::Failure,
    platform::artifacts,
    ui,
};

/// List the images of Kubernetes, the pod network and all components, for example to copy them to a mirror
///
/// Without an inventory, it lists those for the newest Kubernetes. With `--output json`, it has the downloads, too.
#[derive(Debug, Args)]
#[command(after_help = "Example: kbootstrap platform images")]
pub struct Images {
    #[command(flatten)]
    inventory: Inventory,

    /// List the files that kbootstrap downloads instead, each with its SHA-256
    #[arg(long)]
    downloads: bool,
}

impl Images {
    pub fn run(&self, output: &Output) -> Result<(), Failure> {
        let spec = match self.inventory.spec_if_any() {
            // Scripts call this in any folder.
            Err(_) if self.inventory.named().is_none() => {
                output.warn(
                    "the inventory can't be used (see `kbootstrap check`), so these are the images for the defaults",
                );
                None
            }
            spec => spec?,
        };
        if self.downloads || output.format() == Format::Json {
            for file in spec.iter().flat_map(artifacts::release_files).filter(|file| file.sha256.is_none()) {
                output.warn(&format!("{} is left out: it has no checksum. See `kbootstrap check --online`", file.url));
            }
        }
        let all = artifacts::of(spec);
        let lines: String = match (output.format(), self.downloads) {
            (Format::Json, _) => return output.document(&ui::json::images(&all)),
            (Format::Human, true) => all.downloads.iter().map(|it| format!("{}  {}\n", it.sha256, it.url)).collect(),
            (Format::Human, false) => all.images.iter().map(|image| format!("{image}\n")).collect(),
        };
        output.result(&lines)
    }
}
