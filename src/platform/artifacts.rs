//! The images and files for a cluster with any of the components. `needed.rs` has only those that an inventory uses.

pub(crate) mod needed;

use std::collections::BTreeSet;

use crate::inventory::catalogue;
use crate::model::kubernetes::files::{self, ARCHITECTURES, ReleaseFile};
use crate::model::spec::cluster::{ClusterSpec, NodeSpec, Role, RuntimeKind};
use crate::model::value::package::Source;
use crate::model::{kubernetes::release::Release, platform::component::Download, value::image::ImageRef};
use crate::render::{images, network};

pub struct Artifacts {
    pub images: BTreeSet<ImageRef>,
    pub downloads: Vec<Download>,
}

/// What this cluster needs, or else one with the defaults, and what all components of the catalogue need.
///
/// # Panics
/// Never: the names are constants.
pub fn of(spec: Option<ClusterSpec>) -> Artifacts {
    let spec = &spec.unwrap_or_else(|| {
        let node = NodeSpec::new("a".parse().expect("a name"), [10, 0, 0, 1].into(), Role::ControlPlane);
        ClusterSpec::new("a".parse().expect("a name"), Release::latest(), vec![node])
    });
    let mut images = cluster_images(spec);
    images.extend(catalogue::all().iter().flat_map(|offer| offer.images.clone()));
    let mut downloads: Vec<Download> = catalogue::all().iter().flat_map(|offer| offer.downloads.clone()).collect();
    let has_docker = spec.nodes.iter().any(|node| spec.runtime_of(node) == RuntimeKind::Docker);
    if has_docker && spec.runtime.cri_dockerd.is_none() {
        downloads.extend(ARCHITECTURES.into_iter().filter_map(published_cri_dockerd));
    }
    for file in release_files(spec) {
        downloads.extend(file.sha256.map(|sha256| Download { url: file.url, sha256 }));
    }
    Artifacts { images, downloads }
}

/// The release files for all architectures, if the inventory has chosen them or a mirror of them. The URLs are upstream's,
/// because this list is for filling a mirror.
pub(crate) fn release_files(spec: &ClusterSpec) -> Vec<ReleaseFile> {
    if spec.repository.source != Some(Source::Files) && spec.repository.files_url.is_none() {
        return Vec::new();
    }
    let mut upstream = spec.repository.clone();
    upstream.files_url = None;
    ARCHITECTURES.into_iter().flat_map(|arch| files::of(&upstream, spec.kubernetes(), arch)).collect()
}

/// The images of Kubernetes, the pod network and the health check.
fn cluster_images(spec: &ClusterSpec) -> BTreeSet<ImageRef> {
    let of_nodes = spec.nodes.iter().flat_map(|node| images::of(spec, node));
    of_nodes.chain(images::addons(spec)).chain(network::images(spec)).chain([images::health_check(spec)]).collect()
}

/// Nodes with Docker download it, unless the inventory has its own. A test compares this with the playbook.
fn published_cri_dockerd(arch: &str) -> Option<Download> {
    let sha256 = match arch {
        "amd64" => "dd4b7f514c248a3aaca398f467430a4c58aae9a77ea8b96a2f5b5d6fba0948d1",
        "arm64" => "c783a03735887c4a8fc894bd4cf7a1c0defef3ecf50a4d79ff31eed45c26b17e",
        _ => return None,
    };
    Some(Download {
        url: format!("https://github.com/Mirantis/cri-dockerd/releases/download/v0.3.24/cri-dockerd-0.3.24.{arch}.tgz"),
        sha256: sha256.parse().expect("a digest"),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::run::step::StepKind;
    use crate::{plan::expand::node_steps, playbook, step::testing};

    #[test]
    fn a_mirror_is_filled_from_upstream() {
        let mut spec = testing::spec();
        spec.repository.files_url = Some("https://mirror.example".parse().unwrap());
        assert_eq!(release_files(&spec)[0].url, "https://dl.k8s.io/release/v1.30.14/bin/linux/amd64/kubelet");
    }

    #[test]
    fn the_list_has_all_that_steps_download() {
        let mut spec = testing::spec();
        spec.runtime.kind = RuntimeKind::Docker;
        let Artifacts { images, downloads } = of(Some(spec.clone()));
        let mut scripts = 0;
        for step in node_steps(&playbook::builtin(), &spec, &spec.nodes[0]) {
            match step.kind {
                StepKind::Images(pulled) => {
                    assert!(pulled.names.iter().all(|name| images.contains(&name.parse().unwrap())), "{pulled:?}");
                }
                StepKind::Script(script) => {
                    let is_in = |it: &&Download| {
                        let url = it.url.replace("amd64", "$arch").replace("arm64", "$arch");
                        script.run.contains(&url) && script.run.contains(&it.sha256.to_string())
                    };
                    assert_eq!(downloads.iter().filter(is_in).count(), 2, "{}", script.run);
                    scripts += 1;
                }
                _ => {}
            }
        }
        assert_eq!(scripts, 1);
    }
}
