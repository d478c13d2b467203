//! `platform --output json`.

use std::collections::BTreeSet;

use serde::Serialize;

use crate::{
    inventory::catalogue,
    model::{
        platform::component::{Component, Download},
        value::image::ImageRef,
    },
    platform::artifacts::Artifacts,
};

/// The catalogue (`kbootstrap.platform/v1`).
#[derive(Serialize)]
pub struct Platform {
    schema: &'static str,
    components: Vec<Listed>,
}

#[derive(Serialize)]
struct Listed {
    name: &'static str,
    title: &'static str,
    version: &'static str,
    images: &'static [ImageRef],
    /// Whether the inventory has it.
    wanted: bool,
}

/// All components. `wanted` are those of the inventory.
pub fn platform(wanted: &[Component]) -> Platform {
    let components = catalogue::all().iter().map(|offer| Listed {
        name: &offer.name,
        title: &offer.title,
        version: &offer.version,
        images: &offer.images,
        wanted: wanted.iter().any(|component| component.name.as_str() == offer.name),
    });
    Platform { schema: "kbootstrap.platform/v1", components: components.collect() }
}

/// All images and downloads (`kbootstrap.images/v1`).
#[derive(Serialize)]
pub struct Images<'a> {
    schema: &'static str,
    images: &'a BTreeSet<ImageRef>,
    downloads: &'a [Download],
}

pub fn images(all: &Artifacts) -> Images<'_> {
    Images { schema: "kbootstrap.images/v1", images: &all.images, downloads: &all.downloads }
}
