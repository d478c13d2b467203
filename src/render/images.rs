//! The images that a node needs.

use crate::model::spec::cluster::ClusterSpec;
use crate::model::spec::node::NodeSpec;
use crate::model::value::image::{ImageRef, ImageRepository};
use crate::render::{network, static_pods::Component};

/// Tag of the image for the pods of the health check, which test DNS and connections.
const AGNHOST_TAG: &str = "2.47";

/// The images that kubeadm and etcd need on a node, with pause first. Which worker is the witness isn't known yet.
pub fn of(spec: &ClusterSpec, node: &NodeSpec) -> Vec<ImageRef> {
    let mut images = spec.release.images(&spec.image_repository, node.role);
    let (ours, theirs) = (spec.release.etcd_image(&spec.image_repository), of_component(spec, Component::Etcd));
    images.iter_mut().filter(|image| **image == ours).for_each(|image| *image = theirs.clone());
    if node.is_control_plane() && (0..5).any(|patch| etcd_tag(spec) == format!("3.6.{patch}-0")) {
        images.push(etcdutl(&spec.image_repository));
    }
    images
}

/// The images of what kubeadm installs when the API answers: CoreDNS, and usually kube-proxy.
pub fn addons(spec: &ClusterSpec) -> Vec<ImageRef> {
    match spec.network.kube_proxy {
        true => spec.release.addon_images(&spec.image_repository),
        false => vec![spec.release.coredns_image(&spec.image_repository)],
    }
}

/// The image of a component that kubeadm runs as a static pod.
pub fn of_component(spec: &ClusterSpec, component: Component) -> ImageRef {
    match component {
        Component::Etcd => spec.image_repository.image("etcd", etcd_tag(spec)),
        other => spec.image_repository.image(other.name(), &spec.kubernetes().tag()),
    }
}

/// The tag of etcd's image: the inventory's, or the release's own.
pub fn etcd_tag(spec: &ClusterSpec) -> &str {
    pinned_etcd(spec).unwrap_or(spec.release.etcd)
}

/// `etcd.local.imageTag` in `[override.cluster]`.
pub fn pinned_etcd(spec: &ClusterSpec) -> Option<&str> {
    spec.overrides.cluster.get("etcd")?.get("local")?.get("imageTag")?.as_str()
}

/// The first image of etcd 3.6 that has etcdutl. Earlier ones have nothing that can check or restore a snapshot.
pub fn etcdutl(repository: &ImageRepository) -> ImageRef {
    repository.image("etcd", "3.6.5-0")
}

/// The image for the health check's pods: agnhost, which Kubernetes' own tests use (2.47 with 1.30).
pub fn health_check(spec: &ClusterSpec) -> ImageRef {
    spec.image_repository.image("e2e-test-images/agnhost", AGNHOST_TAG)
}

/// The URLs of the registries that the images come from, without duplicates: `https://registry.k8s.io/v2/`. The health
/// check's image comes from the same one as Kubernetes.
///
/// A registry with a mirror isn't asked. docker.io is only a name; the runtime connects to registry-1.docker.io.
pub fn registry_urls(spec: &ClusterSpec, node: &NodeSpec) -> Vec<String> {
    let mut urls = Vec::new();
    for image in of(spec, node).into_iter().chain(network::images(spec)) {
        let host = image.as_str().split('/').next().unwrap_or_default();
        let url = match (spec.images.mirror(host), host) {
            (Some(mirror), _) => mirror.api(),
            (None, "docker.io") => "https://registry-1.docker.io/v2/".to_owned(),
            (None, host) => format!("https://{host}/v2/"),
        };
        if !urls.contains(&url) {
            urls.push(url);
        }
    }
    urls
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::spec::cluster::NetworkKind;
    use crate::render::sample;

    fn shown(spec: &ClusterSpec, node: usize) -> String {
        of(spec, &spec.nodes[node]).iter().map(|image| format!("{image}\n")).collect()
    }

    #[test]
    fn images_of_each_role() {
        let spec = sample::cluster();
        insta::assert_snapshot!("images_control_plane", shown(&spec, 0));
        insta::assert_snapshot!("images_worker", shown(&spec, 4));
    }

    #[test]
    fn early_etcd_3_6_needs_a_second_image() {
        let mut spec = sample::cluster();
        for (tag, images) in [("3.5.15-0", 1), ("3.6.4-0", 2), ("3.6.5-0", 1), ("3.6.16-0", 1)] {
            spec.overrides.cluster.insert("etcd".into(), serde_json::json!({"local": {"imageTag": tag}}));
            assert_eq!(shown(&spec, 0).matches("/etcd:").count(), images, "{tag}");
            assert!(!shown(&spec, 4).contains("/etcd:"));
        }
    }

    #[test]
    fn registries_are_named_once() {
        let mut spec = sample::cluster();
        let worker = spec.nodes[4].clone();
        let public = ["https://registry.k8s.io/v2/", "https://ghcr.io/v2/", "https://registry-1.docker.io/v2/"];
        assert_eq!(registry_urls(&spec, &worker), public);
        spec.image_repository = "mirror.example:5000/k8s".parse().unwrap();
        assert_eq!(registry_urls(&spec, &worker)[0], "https://mirror.example:5000/v2/");
        let mirror = "https://mirror.example:5000/hub".parse().unwrap();
        spec.images.mirrors.insert("docker.io".parse().unwrap(), mirror);
        assert_eq!(registry_urls(&spec, &worker), ["https://mirror.example:5000/v2/"]);
        spec.images.mirrors.clear();
        spec.network.kind = NetworkKind::None;
        assert_eq!(registry_urls(&spec, &worker), ["https://mirror.example:5000/v2/"]);
    }
}
