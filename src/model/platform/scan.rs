//! The images that run in a cluster, and their known vulnerabilities.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::model::capacity::load::{Container, Load};
use crate::model::spec::mirror::ImagesSpec;
use crate::model::value::image::{ImageRef, is_sha256};
use crate::model::value::invalid::Invalid;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all(serialize = "lowercase", deserialize = "UPPERCASE"))]
pub enum Severity {
    Critical,
    High,
    Medium,
    Low,
    #[default]
    #[serde(other)]
    Unknown,
}

impl Severity {
    pub const ALL: [Self; 5] = [Self::Critical, Self::High, Self::Medium, Self::Low, Self::Unknown];
}

impl fmt::Display for Severity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&format!("{self:?}").to_lowercase())
    }
}

/// A vulnerability of one package. It's read from Trivy's report.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Finding {
    #[serde(rename(deserialize = "Severity"), default)]
    pub severity: Severity,
    #[serde(rename(deserialize = "VulnerabilityID"))]
    pub id: String,
    #[serde(rename(deserialize = "PkgName"), default)]
    pub package: String,
    #[serde(rename(deserialize = "InstalledVersion"), default)]
    pub installed: String,
    #[serde(rename(deserialize = "FixedVersion"))]
    pub fixed: Option<String>,
    #[serde(rename(deserialize = "Title"))]
    pub title: Option<String>,
    #[serde(rename(deserialize = "PrimaryURL"))]
    pub url: Option<String>,
}

/// An image on one kind of node.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Image {
    /// As in the pod.
    #[serde(rename = "image")]
    pub name: String,
    /// `None` if neither the pod nor its node has told it. Then its tag is scanned.
    pub digest: Option<String>,
    pub platform: String,
}

impl Image {
    /// Only the digest is taken from the node, so that it can't send Trivy to another host. A node that has pulled the same
    /// image under two names may report the other one, with a digest that this repository doesn't have.
    fn of(container: &Container, architecture: &str) -> Self {
        let named = Name::of(&container.image);
        let running = Name::of(container.image_id.trim_start_matches("docker-pullable://"));
        let digest = named.digest.or(running.digest.filter(|_| running.repository() == named.repository()));
        Self {
            name: container.image.clone(),
            digest: digest.filter(|it| is_sha256(it)).map(str::to_owned),
            platform: format!("linux/{architecture}"),
        }
    }

    /// With its registry, and without a tag or digest.
    pub fn repository(&self) -> String {
        Name::of(&self.name).repository()
    }

    /// Where the nodes have pulled it from.
    ///
    /// # Errors
    /// Its name is invalid.
    pub fn source(&self, images: &ImagesSpec) -> Result<ImageRef, Invalid> {
        let Name { registry, path, tag, digest } = Name::of(&self.name);
        let registry = images.mirror(registry).map_or(registry, |mirror| mirror.prefix());
        let version = digest.or(self.digest.as_deref()).map_or(format!(":{tag}"), |digest| format!("@{digest}"));
        ImageRef::new(format!("{registry}/{path}{version}"))
    }
}

/// An image's name as runtimes read it: `splitDockerDomain` in github.com/distribution/reference.
struct Name<'a> {
    registry: &'a str,
    path: String,
    tag: &'a str,
    digest: Option<&'a str>,
}

impl<'a> Name<'a> {
    fn of(text: &'a str) -> Self {
        let (named, digest) = text.split_once('@').map_or((text, None), |(name, it)| (name, Some(it)));
        let (name, tag) = named.rsplit_once(':').filter(|(_, tag)| !tag.contains('/')).unwrap_or((named, "latest"));
        let is_host = |host: &str| host == "localhost" || host.contains(|c| matches!(c, '.' | ':' | 'A'..='Z'));
        let (registry, path) = name.split_once('/').filter(|(host, _)| is_host(host)).unwrap_or(("docker.io", name));
        let registry = if registry == "index.docker.io" { "docker.io" } else { registry };
        let library = if registry == "docker.io" && !path.contains('/') { "library/" } else { "" };
        Self { registry, path: format!("{library}{path}"), tag, digest }
    }

    fn repository(&self) -> String {
        format!("{}/{}", self.registry, self.path)
    }
}

/// The images of each workload, by namespace and workload. Pods without a node run nothing.
pub fn running(load: &Load, namespaces: &[&str]) -> BTreeMap<(String, String), BTreeSet<Image>> {
    let mut all: BTreeMap<_, BTreeSet<Image>> = BTreeMap::new();
    for pod in load.pods.iter().filter(|pod| namespaces.is_empty() || namespaces.contains(&pod.namespace.as_str())) {
        let Some(node) = pod.node.as_ref().and_then(|name| load.nodes.get(name)) else { continue };
        let architecture = node.labels.get("kubernetes.io/arch").map_or("amd64", String::as_str);
        let images = pod.containers.iter().map(|container| Image::of(container, architecture));
        all.entry((pod.namespace.clone(), pod.workload.clone())).or_default().extend(images);
    }
    all
}

#[derive(Debug, Serialize)]
pub struct Scan {
    /// When Trivy's database was updated, in RFC 3339. `None` if a server of Trivy doesn't tell.
    pub database: Option<String>,
    pub workloads: Vec<Workload>,
}

#[derive(Debug, Serialize)]
pub struct Workload {
    pub namespace: String,
    pub workload: String,
    pub images: Vec<Scanned>,
}

#[derive(Clone, Debug, Serialize)]
pub struct Scanned {
    #[serde(flatten)]
    pub image: Image,
    /// The worst come first.
    pub findings: Vec<Finding>,
    /// Why findings may be missing.
    pub note: Option<String>,
    /// Why it couldn't be scanned.
    pub error: Option<String>,
}

impl Scan {
    pub fn images(&self) -> impl Iterator<Item = (&Workload, &Scanned)> {
        self.workloads.iter().flat_map(|workload| workload.images.iter().map(move |image| (workload, image)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn trivy_gets_what_the_node_runs() {
        let digest = format!("sha256:{}", "a".repeat(64));
        let mirrors = [("quay.io".parse().unwrap(), "https://example.com/quay".parse().unwrap())].into();
        let images = ImagesSpec { mirrors, ..ImagesSpec::default() };
        let source = |image: &str, id: &str| {
            let container = Container {
                image: image.replace('D', &digest),
                image_id: id.replace('D', &digest),
                ..Container::default()
            };
            Image::of(&container, "amd64").source(&images).map(|it| it.as_str().replace(&digest, "D"))
        };
        for (image, id, wanted) in [
            ("nginx", "", "docker.io/library/nginx:latest"),
            ("a/b:1", "docker-pullable://a/b@D", "docker.io/a/b@D"),
            ("redis:8", "docker.io/library/redis@D", "docker.io/library/redis@D"),
            ("index.docker.io/redis", "docker-pullable://redis@D", "docker.io/library/redis@D"),
            ("example.com:5000/a", "example.com:5000/a@D", "example.com:5000/a@D"),
            ("example.com:5000/a", "other.example/b@D", "example.com:5000/a:latest"),
            ("example.com/a:1", "D", "example.com/a:1"),
            ("quay.io/a/b:1@D", "", "example.com/quay/a/b@D"),
        ] {
            assert_eq!(source(image, id).unwrap(), wanted);
        }
        assert!(source("a b", "").is_err());
        assert!(source("Myhost/a", "").is_err(), "Trivy would ask Docker Hub");
    }
}
