//! What one inventory downloads, apart from the packages of the nodes' distribution.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use crate::inventory::catalogue;
use crate::model::kubernetes::files::{self, ReleaseFile};
use crate::model::platform::chart::{Chart, Origin, Published};
use crate::model::platform::component::Download;
use crate::model::platform::manifest::{self, Entry, UserSet};
use crate::model::run::step::{Package, Repository, Step, StepKind};
use crate::model::spec::cluster::{ClusterSpec, NodeSpec, Role, RuntimeKind};
use crate::model::spec::runtime;
use crate::model::value::package::Source;
use crate::plan::expand::node_steps;
use crate::playbook::Playbook;
use crate::render::packages;

#[derive(Default)]
pub(crate) struct Needed {
    /// Each image as its manifest or step names it, with the architectures that pull it.
    pub images: BTreeMap<String, BTreeSet<String>>,
    /// The repository of Kubernetes, unless nodes always use release files.
    pub repository: Option<Repository>,
    /// What nodes install from that repository.
    pub packages: Vec<Package>,
    /// Empty if nodes never use release files. If there is a repository too, they only stand in for it.
    pub release_files: Vec<ReleaseFile>,
    /// The apt repositories that playbooks add.
    pub other_repositories: Vec<Repository>,
    /// Other files that nodes download.
    pub node_files: Vec<Download>,
    /// Files of components, which the operator's machine downloads.
    pub operator_files: Vec<Download>,
}

impl Needed {
    /// `sets` has the rendered manifests of the components and the user. Rendering them needs the charts: see [`chart_of`].
    pub(crate) fn of(spec: &ClusterSpec, playbook: &Playbook, sets: &[UserSet], architectures: &[String]) -> Self {
        let spec = &with_pool_nodes(spec);
        let mut needed = Self { packages: packages::kubernetes(spec), ..Self::default() };
        for arch in architectures {
            for image in super::cluster_images(spec) {
                needed.add_image(image.as_str(), arch);
            }
            for step in spec.nodes.iter().flat_map(|node| node_steps(playbook, spec, node)) {
                if step.only.arch.is_empty() || step.only.arch.contains(arch) {
                    needed.add_step(spec, step, arch);
                }
            }
            // Many images of components aren't in a pod: controllers start them, or a downloaded file has them.
            let offers = spec.components.iter().filter_map(|component| catalogue::find(component.name.as_str()));
            for image in offers.flat_map(|offer| &offer.images) {
                needed.add_image(image.as_str(), arch);
            }
            for manifest in sets.iter().flat_map(|set| &set.objects) {
                for image in images_of(&manifest.object, arch) {
                    needed.add_image(image, arch);
                }
            }
            if spec.repository.may_use_files() {
                needed.release_files.extend(files::of(&spec.repository, spec.kubernetes(), arch));
            }
        }
        needed.node_files.extend(own_cri_dockerd(spec));
        needed.operator_files = spec.components.iter().flat_map(|component| component.downloads.clone()).collect();
        needed
    }

    fn add_image(&mut self, image: &str, arch: &str) {
        self.images.entry(image.to_owned()).or_default().insert(arch.to_owned());
    }

    fn add_step(&mut self, spec: &ClusterSpec, step: Step, arch: &str) {
        match step.kind {
            StepKind::Images(images) => {
                for image in &images.names {
                    self.add_image(image, arch);
                }
            }
            StepKind::Repository(repository) if repository.source == packages::repository_source(spec) => {
                self.repository = (spec.repository.source != Some(Source::Files)).then_some(repository);
            }
            StepKind::Repository(repository) if !self.other_repositories.contains(&repository) => {
                self.other_repositories.push(repository);
            }
            // The script for cri-dockerd is the only one with a known download. A playbook may have replaced it.
            StepKind::Script(script) => {
                let Some(download) = super::published_cri_dockerd(arch) else { return };
                if script.run.contains(&download.sha256.to_string()) && !self.node_files.contains(&download) {
                    self.node_files.push(download);
                }
            }
            _ => {}
        }
    }
}

/// The chart that the operator's machine downloads for this entry.
pub(crate) fn chart_of(entry: &Entry) -> Option<&Published> {
    match &entry.source {
        manifest::Source::Chart(Chart { origin: Origin::Published(chart), .. }) => Some(chart),
        _ => None,
    }
}

/// A pool may have no nodes yet, and its future nodes may have other steps than the current ones.
fn with_pool_nodes(spec: &ClusterSpec) -> ClusterSpec {
    let mut grown = spec.clone();
    for pool in &spec.pools {
        let Some(name) = pool.name.nodes().find(|name| spec.node(name).is_none()) else { continue };
        let mut node = NodeSpec::new(name, [192, 0, 2, 1].into(), Role::Worker);
        node.node_ips.clone_from(&spec.nodes[0].node_ips);
        pool.apply_to(&mut node);
        grown.nodes.push(node);
    }
    grown
}

fn own_cri_dockerd(spec: &ClusterSpec) -> Option<Download> {
    let own = spec.runtime.cri_dockerd.as_ref()?;
    let runtime::Source::Url(url) = &own.source else { return None };
    let is_used = spec.nodes.iter().any(|node| spec.runtime_of(node) == RuntimeKind::Docker);
    is_used.then(|| Download { url: url.to_string(), sha256: own.sha256 })
}

/// The images that the pods of an object pull on nodes with this architecture.
fn images_of<'a>(object: &'a Value, arch: &str) -> Vec<&'a str> {
    // Pods, then most workloads, then CronJobs. Elsewhere, `image` may be a pattern in a policy.
    let places = ["/spec", "/spec/template/spec", "/spec/jobTemplate/spec/template/spec"];
    let mut images = Vec::new();
    for pod in places.into_iter().filter_map(|place| object.pointer(place)) {
        if !allows(pod, "kubernetes.io/arch", arch) || !allows(pod, "kubernetes.io/os", "linux") {
            continue;
        }
        let containers = list(&pod["initContainers"]).iter().chain(list(&pod["containers"]));
        let pulling = containers.filter(|container| container["imagePullPolicy"] != "Never");
        images.extend(pulling.filter_map(|container| container["image"].as_str()));
        images.extend(list(&pod["volumes"]).iter().filter_map(|volume| volume["image"]["reference"].as_str()));
    }
    images
}

/// Whether a pod's node selector and node affinity allow nodes with this value of a label.
fn allows(pod: &Value, label: &str, value: &str) -> bool {
    let excludes = |rule: &Value| {
        let is_listed = list(&rule["values"]).iter().any(|listed| listed == value);
        rule["key"] == label && rule["operator"] == if is_listed { "NotIn" } else { "In" }
    };
    let required = &pod["affinity"]["nodeAffinity"]["requiredDuringSchedulingIgnoredDuringExecution"];
    let terms = list(&required["nodeSelectorTerms"]);
    let has_affinity =
        terms.is_empty() || terms.iter().any(|term| !list(&term["matchExpressions"]).iter().any(excludes));
    has_affinity && pod["nodeSelector"][label].as_str().is_none_or(|selected| selected == value)
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}
