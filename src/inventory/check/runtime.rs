//! Docker can't use mirrors of image registries.

use crate::diag::Problem;
use crate::diag::toml::Document;
use crate::inventory::raw::Inventory;
use crate::model::spec::cluster::RuntimeKind;

pub fn check(document: &Document<'_>, raw: &Inventory) {
    let mut kinds = raw.nodes.iter().filter_map(|node| node.runtime.as_ref().or(raw.runtime.kind.as_ref()));
    if let Some(docker) = kinds.find(|kind| kind.value == RuntimeKind::Docker)
        && !raw.images.mirrors.is_empty()
    {
        let problem = Problem::at(docker.span.clone(), "Docker can't pull images from the mirrors in [images]");
        document.push(problem.hint("use containerd, or remove the mirrors"));
    }
}
