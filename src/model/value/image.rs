//! Container images and repositories.

use super::invalid::{Invalid, checked_text};

/// Where the Kubernetes images are pulled from: `registry.k8s.io`, or a registry with an optional path.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ImageRepository(String);
checked_text!(ImageRepository);

/// kubeadm's default.
const DEFAULT: &str = "registry.k8s.io";

impl ImageRepository {
    fn check(text: &str) -> Result<(), Invalid> {
        let refused = |reason: &str| {
            Err(Invalid::new(format!("`{}` is not an image repository: {reason}", text.escape_debug()))
                .hint("write it as `registry.example/path`, without a scheme or tag"))
        };
        if text.contains("://") {
            return refused("it contains a scheme");
        }
        let mut parts = text.split('/');
        let host = parts.next().unwrap_or_default();
        let host_fits = |c: char| matches!(c, 'a'..='z' | 'A'..='Z' | '0'..='9' | '.' | '-' | ':' | '[' | ']');
        if host.is_empty() || !host.chars().all(host_fits) {
            return refused("it must start with a host and an optional port");
        }
        let part_fits =
            |part: &str| !part.is_empty() && part.chars().all(|c| matches!(c, 'a'..='z' | '0'..='9' | '.' | '-' | '_'));
        if !parts.all(part_fits) {
            return refused("its path can only have lower-case letters, digits, `.`, `-` and `_`");
        }
        Ok(())
    }

    /// Whether this is kubeadm's default.
    pub fn is_default(&self) -> bool {
        self.0 == DEFAULT
    }

    /// The image with this name and tag in this repository.
    pub fn image(&self, name: &str, tag: &str) -> ImageRef {
        ImageRef(format!("{}/{name}:{tag}", self.0))
    }
}

impl Default for ImageRepository {
    fn default() -> Self {
        Self(DEFAULT.to_owned())
    }
}

/// A full image reference with registry and a tag or digest: `registry.k8s.io/pause:3.9`.
///
/// Short names are refused, because the registry that they refer to depends on the node.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ImageRef(String);
checked_text!(ImageRef);

impl ImageRef {
    fn check(text: &str) -> Result<(), Invalid> {
        let refused = |reason: &str| Err(Invalid::new(format!("`{}` is not an image: {reason}", text.escape_debug())));
        let fits = |c: char| c.is_ascii_alphanumeric() || "./:@_-[]".contains(c);
        let Some((host, path)) = text.split_once('/') else {
            return refused("it needs a registry, as in `docker.io/library/busybox:1.36`");
        };
        if !text.chars().all(fits) || path.is_empty() {
            return refused("it has invalid characters");
        }
        if !host.contains(['.', ':']) && host != "localhost" {
            return refused("it needs a registry, as in `docker.io/library/busybox:1.36`");
        }
        if !path.contains([':', '@']) {
            return refused("it needs a tag or a digest");
        }
        Ok(())
    }
}

/// An image tag, such as `v0.25.7`, optionally with a digest to pin the exact image: `v0.25.7@sha256:…`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ImageTag(String);
checked_text!(ImageTag);

impl ImageTag {
    fn check(text: &str) -> Result<(), Invalid> {
        let (tag, digest) = text.split_once('@').map_or((text, None), |(tag, digest)| (tag, Some(digest)));
        let fits = |c: char| c.is_ascii_alphanumeric() || "._-".contains(c);
        let is_tag = (1..=128).contains(&tag.len()) && tag.chars().all(fits) && !tag.starts_with(['.', '-']);
        if is_tag && digest.is_none_or(is_sha256) {
            return Ok(());
        }
        Err(Invalid::new(format!("`{}` is not an image tag", text.escape_debug()))
            .hint("write it as `v0.25.7`, or with a digest as `v0.25.7@sha256:…` with 64 hex digits"))
    }
}

/// `sha256:` and 64 lower-case hex digits.
pub fn is_sha256(digest: &str) -> bool {
    let digits = digest.strip_prefix("sha256:").unwrap_or_default();
    digits.len() == 64 && digits.bytes().all(|b| matches!(b, b'0'..=b'9' | b'a'..=b'f'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repositories_have_no_scheme() {
        for good in ["registry.k8s.io", "registry.example:5000/k8s/mirror", "10.0.0.1:5000"] {
            assert!(ImageRepository::new(good).is_ok(), "{good}");
        }
        for bad in ["", "https://registry.k8s.io", "registry.k8s.io/", "a b", "registry.example/K8s", "r/x:tag"] {
            assert!(ImageRepository::new(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn tags_may_have_a_digest() {
        let digest = format!("sha256:{}", "0a".repeat(32));
        for good in ["v0.25.7", "3.5.15-0", &format!("v2.1.0@{digest}")] {
            assert!(ImageTag::new(good).is_ok(), "{good}");
        }
        for bad in
            ["", "-v", "a b", "v1@", "v1@sha256:00", &format!("@{digest}"), &format!("v1@{}", digest.to_uppercase())]
        {
            assert!(ImageTag::new(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn images_are_whole() {
        for good in ["registry.k8s.io/pause:3.9", "docker.io/flannel/flannel:v0.25.7", "r.example:5000/a@sha256:00ff"] {
            assert!(ImageRef::new(good).is_ok(), "{good}");
        }
        for bad in ["busybox", "library/busybox:1", "docker.io/busybox", "docker.io/", "docker.io/a b:1"] {
            assert!(ImageRef::new(bad).is_err(), "{bad}");
        }
    }
}
