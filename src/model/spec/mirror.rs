//! Registries that images are pulled from instead of their own.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::PathBuf,
};

use serde::Serialize;

use crate::model::value::{
    image::ImageRepository,
    invalid::{Invalid, checked_text},
    package::BaseUrl,
};

/// Where nodes pull images from.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct ImagesSpec {
    /// By the registry in the name of the image.
    pub mirrors: BTreeMap<RegistryName, Mirror>,
    /// The file with the mirrors' CA certificates on the operator's machine.
    pub ca: Option<PathBuf>,
    /// These certificates (PEM); `None` if the file can't be used.
    #[serde(skip)]
    pub ca_pem: Option<String>,
    /// The file with the mirrors' logins on the operator's machine, in the format of Docker's `config.json`.
    pub credentials: Option<PathBuf>,
    /// By the mirror's host, SHA-256 (hex) of its login; `None` if the file can't be used.
    #[serde(skip)]
    pub logins: Option<BTreeMap<String, String>>,
}

impl ImagesSpec {
    /// The mirror of a registry.
    pub fn mirror(&self, registry: &str) -> Option<&Mirror> {
        self.mirrors.iter().find(|(name, _)| name.as_str() == registry).map(|(_, mirror)| mirror)
    }

    /// The hosts of all mirrors.
    pub fn hosts(&self) -> BTreeSet<&str> {
        self.mirrors.values().map(Mirror::host).collect()
    }
}

/// A registry as in the names of its images: `docker.io`, `registry.example.com:5000`. It's also the name of a folder on nodes.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct RegistryName(String);
checked_text!(RegistryName);

impl RegistryName {
    fn check(text: &str) -> Result<(), Invalid> {
        let fits = |byte: u8| byte.is_ascii_alphanumeric() || b".-:".contains(&byte);
        if text.contains(['.', ':']) && text.bytes().all(fits) && text.as_bytes()[0].is_ascii_alphanumeric() {
            return Ok(());
        }
        Err(Invalid::new(format!("`{}` is not a registry", text.escape_debug()))
            .hint("write it as in the names of its images, in quotes: \"docker.io\" or \"registry.example.com:5000\""))
    }
}

/// `https://HOST/PATH`: the images are called `HOST/PATH/NAME` there.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Mirror(String);
checked_text!(Mirror);

impl Mirror {
    fn check(text: &str) -> Result<(), Invalid> {
        BaseUrl::new(text)?;
        let repository = text.split_once("://").map_or("", |(_, repository)| repository);
        let named = ImageRepository::new(repository).map(drop);
        named.map_err(|why| why.hint("write it as `https://registry.example.com/path`"))
    }

    /// Scheme, host and path.
    fn parts(&self) -> (&str, &str, &str) {
        let (scheme, rest) = self.0.split_once("://").unwrap_or_default();
        let (host, path) = rest.split_once('/').unwrap_or((rest, ""));
        (scheme, host, path)
    }

    /// The host, with its port.
    pub fn host(&self) -> &str {
        self.parts().1
    }

    /// What stands for the registry in the names of its images: `HOST/PATH`.
    pub fn prefix(&self) -> &str {
        self.0.split_once("://").map_or("", |(_, rest)| rest).trim_end_matches('/')
    }

    /// Whether connections are encrypted.
    pub fn is_encrypted(&self) -> bool {
        self.parts().0 == "https"
    }

    /// The URL of the registry's API: `https://HOST/v2/`.
    pub fn api(&self) -> String {
        let (scheme, host, _) = self.parts();
        format!("{scheme}://{host}/v2/")
    }

    /// The URL below which the API has the images: `https://HOST/v2/PATH`.
    pub fn images(&self) -> String {
        (self.api() + self.parts().2).trim_end_matches('/').to_owned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn registry_is_a_safe_folder_name() {
        for good in ["docker.io", "registry.example.com:5000", "localhost:5000"] {
            assert!(RegistryName::new(good).is_ok(), "{good}");
        }
        for bad in ["", "..", ".a", "_default", "docker", "https://docker.io", "docker.io/library", "a.b c"] {
            assert!(RegistryName::new(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn the_path_of_a_mirror_is_part_of_the_images_names() {
        let mirror = Mirror::new("https://registry.example.com:5000/k8s/all").unwrap();
        assert_eq!((mirror.host(), mirror.is_encrypted()), ("registry.example.com:5000", true));
        assert_eq!(mirror.api(), "https://registry.example.com:5000/v2/");
        assert_eq!(mirror.images(), "https://registry.example.com:5000/v2/k8s/all");
        assert_eq!(Mirror::new("http://10.0.0.1").unwrap().images(), "http://10.0.0.1/v2");
        for bad in ["registry.example.com", "https://registry.example.com/", "https://a.example/K8s", "https://u:p@a"] {
            assert!(Mirror::new(bad).is_err(), "{bad}");
        }
    }
}
