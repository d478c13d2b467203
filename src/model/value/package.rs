//! Debian packages: names, versions, repositories and their keys.

use std::{collections::BTreeMap, path::PathBuf};

use super::hex::Hex;
use super::invalid::{Invalid, checked_text};
use crate::model::kubernetes::version::KubeVersion;

/// Name of a Debian package (Debian policy 5.6.1).
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct PackageName(String);
checked_text!(PackageName);

impl PackageName {
    fn check(text: &str) -> Result<(), Invalid> {
        let fits = text.bytes().all(|b| matches!(b, b'a'..=b'z' | b'0'..=b'9' | b'+' | b'-' | b'.'));
        if fits && text.len() >= 2 && text.as_bytes()[0].is_ascii_alphanumeric() {
            return Ok(());
        }
        Err(Invalid::new(format!("`{}` is not a package name", text.escape_debug())))
    }
}

/// Version of a Debian package as apt accepts it: complete, or a prefix that ends in `*`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct PackageVersion(String);
checked_text!(PackageVersion);

impl PackageVersion {
    fn check(text: &str) -> Result<(), Invalid> {
        let bare = text.strip_suffix('*').unwrap_or(text);
        let fits = bare.bytes().all(|b| b.is_ascii_alphanumeric() || b"+-.:~".contains(&b));
        if fits && bare.as_bytes().first().is_some_and(u8::is_ascii_digit) {
            return Ok(());
        }
        Err(Invalid::new(format!("`{}` is not a package version", text.escape_debug()))
            .hint("write it as apt does, such as `1.7.27-1` or `1.7.*`"))
    }
}

/// Base URL of a service: `http` or `https`, a host, an optional path, no trailing slash.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct BaseUrl(String);
checked_text!(BaseUrl);

impl BaseUrl {
    fn check(text: &str) -> Result<(), Invalid> {
        let refused =
            |reason: &str| Err(Invalid::new(format!("`{}` is not a valid URL: {reason}", text.escape_debug())));
        let uri: http::Uri = match text.parse() {
            Ok(uri) => uri,
            Err(why) => return refused(&why.to_string()),
        };
        if !matches!(uri.scheme_str(), Some("http" | "https")) {
            return refused("it must start with `https://` or `http://`");
        }
        if uri.host().is_none_or(str::is_empty) {
            return refused("it has no host");
        }
        if uri.authority().is_some_and(|authority| authority.as_str().contains('@')) {
            return refused("credentials in the URL would end up in world-readable files");
        }
        if uri.query().is_some() || text.ends_with('/') {
            return refused("it can't end with `/` or contain `?`");
        }
        // It becomes part of an apt source line, where spaces and brackets have a meaning.
        if text.contains(['[', ']', '#', '\'', '"', '\\', '$', '`']) {
            return refused("it has a character with a special meaning in apt's source lists");
        }
        Ok(())
    }
}

/// URL of a signing key: a [`BaseUrl`] that may have a query.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct KeyUrl(String);
checked_text!(KeyUrl);

impl KeyUrl {
    fn check(text: &str) -> Result<(), Invalid> {
        let (base, query) = text.split_once('?').unwrap_or((text, ""));
        BaseUrl::check(base)?;
        if query.bytes().all(|b| b.is_ascii_alphanumeric() || b"-._~%&=+:/,".contains(&b)) {
            return Ok(());
        }
        Err(Invalid::new(format!("`{}` is not a valid URL", text.escape_debug()))
            .hint("after `?`, write special characters in percent-encoding"))
    }
}

/// A file with a copy of a signing key, on the operator's machine.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize)]
#[serde(transparent)]
pub struct KeyFile {
    pub path: PathBuf,
    /// Its content, or why it can't be read.
    #[serde(skip)]
    pub content: Result<Vec<u8>, String>,
}

/// Fingerprint of an OpenPGP key: 40 hex digits, stored in upper case.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct KeyFingerprint(String);

impl KeyFingerprint {
    /// Accepts upper and lower case, with or without the spaces that gpg prints.
    ///
    /// # Errors
    /// It isn't 40 hex digits. Shorter key ids can be forged.
    pub fn new(text: &str) -> Result<Self, Invalid> {
        let digits: String = text.chars().filter(|c| *c != ' ').collect();
        if digits.len() == 40 && digits.bytes().all(|b| b.is_ascii_hexdigit()) {
            return Ok(Self(digits.to_ascii_uppercase()));
        }
        Err(Invalid::new(format!("`{}` is not a key fingerprint", text.escape_debug()))
            .hint("use the 40 hex digits that `gpg --show-keys --with-fingerprint` prints"))
    }

    /// The 40 digits in upper case, without spaces.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl std::fmt::Display for KeyFingerprint {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.pad(&self.0)
    }
}

impl std::str::FromStr for KeyFingerprint {
    type Err = Invalid;
    fn from_str(text: &str) -> Result<Self, Invalid> {
        Self::new(text)
    }
}

super::invalid::serde_as_text!(KeyFingerprint);

/// The newest minor version with a repository at pkgs.k8s.io, independent of what kbootstrap supports.
const NEWEST_MINOR: u16 = 38;
/// The oldest minor version that is searched for a renewed key.
const OLDEST_MINOR: u16 = 30;
/// How many minor versions above the newest known one are searched: those of more than a year.
const FUTURE_MINORS: u16 = 4;

const UPSTREAM: &str = "https://pkgs.k8s.io";
/// The build service that signs the packages has a renewed key before any repository has.
pub const BUILD_SERVICE_KEY: &str = "https://build.opensuse.org/projects/isv:kubernetes/signing_keys/download?kind=gpg";

/// The copy of upstream's key from October 2024. Debian 13 needs its self-signature for repositories that were signed before a
/// later renewal, and upstream may stop publishing it (kubernetes/release#3818).
pub(crate) const KEY_OF_2024: &str = include_str!("pkgs.k8s.io-2024.asc");

/// Where nodes get Kubernetes from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Source {
    Packages,
    Files,
}

/// The Kubernetes package repository with the only key that is trusted for it, and the release files that can replace it.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize)]
pub struct RepositorySpec {
    /// Base URL. Default `https://pkgs.k8s.io`; a mirror must have the same paths below it.
    pub url: BaseUrl,
    /// Fingerprint of the signing key. Default: the key of pkgs.k8s.io.
    pub key_fingerprint: KeyFingerprint,
    /// Another place where nodes download a copy of the key.
    pub key_url: Option<KeyUrl>,
    /// A copy of the key that nodes get from the operator.
    pub key_file: Option<KeyFile>,
    /// If it's omitted, nodes use packages unless pkgs.k8s.io has an expired key or an old signature format.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) source: Option<Source>,
    /// A mirror of the release files, with a folder for each of their hosts.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) files_url: Option<BaseUrl>,
    /// Checksums of release files. They have priority over the built-in ones.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) sha256: BTreeMap<String, Hex<32>>,
}

impl Default for RepositorySpec {
    fn default() -> Self {
        Self {
            url: BaseUrl(UPSTREAM.to_owned()),
            key_fingerprint: KeyFingerprint("DE15B14486CD377B9E876E1A234654DA9A296436".to_owned()),
            key_url: None,
            key_file: None,
            source: None,
            files_url: None,
            sha256: BTreeMap::new(),
        }
    }
}

impl RepositorySpec {
    /// Whether nodes use release files, or may fall back to them. Users of a mirror expect no other host.
    pub(crate) fn may_use_files(&self) -> bool {
        match self.source {
            Some(source) => source == Source::Files,
            None => self.url.as_str() == UPSTREAM,
        }
    }

    /// URL of a minor version's repository. apt needs the trailing `/` for a flat repository.
    pub fn deb_url(&self, version: KubeVersion) -> String {
        format!("{}/core:/stable:/{}/deb/", self.url, version.series())
    }

    /// Where the key is published. All minor versions use the same key, but upstream extends its validity only in the newest
    /// ones (kubernetes/release#3818). A mirror may have only the wanted version, so that one is included too.
    pub fn key_urls(&self, version: KubeVersion) -> Vec<String> {
        let newest = KubeVersion::new(NEWEST_MINOR, 0);
        let versions = if newest.minor() > version.minor() { vec![newest, version] } else { vec![version] };
        let published = versions.into_iter().map(|version| format!("{}Release.key", self.deb_url(version)));
        self.key_url.iter().map(ToString::to_string).chain(published).collect()
    }

    /// Where else a renewed copy can be, the likeliest first. Users of a mirror or of `key-url` expect no other host.
    pub fn search_urls(&self, version: KubeVersion) -> Vec<String> {
        let newest = NEWEST_MINOR.max(version.minor());
        let key = |channel: &str, minor: u16| format!("{}/core:/{channel}:/v1.{minor}/deb/Release.key", self.url);
        let stable = |minor| key("stable", minor);
        let mut urls: Vec<String> = (newest + 1..=newest + FUTURE_MINORS).map(stable).collect();
        urls.push(key("prerelease", newest + 1));
        urls.extend((OLDEST_MINOR..newest).rev().filter(|minor| *minor != version.minor()).map(stable));
        if self.url.as_str() == UPSTREAM && self.key_url.is_none() {
            urls.insert(0, BUILD_SERVICE_KEY.to_owned());
        }
        urls
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_default_repository_is_the_communitys() {
        let repository = RepositorySpec::default();
        assert_eq!(
            repository.key_urls(KubeVersion::new(30, 14)),
            [
                "https://pkgs.k8s.io/core:/stable:/v1.38/deb/Release.key",
                "https://pkgs.k8s.io/core:/stable:/v1.30/deb/Release.key"
            ]
        );
        assert_eq!(repository.key_urls(KubeVersion::new(38, 0)).len(), 1);
        assert!(BaseUrl::new(repository.url.as_str()).is_ok());
        assert!(KeyFingerprint::new(repository.key_fingerprint.as_str()).is_ok());
    }

    #[test]
    fn every_minor_version_is_asked_once() {
        let repository = RepositorySpec::default();
        for wanted in [30, 34, 37, 38].map(|minor| KubeVersion::new(minor, 0)) {
            let all = [repository.key_urls(wanted), repository.search_urls(wanted)].concat();
            for minor in 30..=42 {
                let url = format!("https://pkgs.k8s.io/core:/stable:/v1.{minor}/deb/Release.key");
                assert_eq!(all.iter().filter(|one| **one == url).count(), 1, "{url} for {wanted}");
            }
            assert!(all.iter().any(|url| url == BUILD_SERVICE_KEY));
        }
    }

    #[test]
    fn only_the_users_own_hosts_are_asked() {
        let version = KubeVersion::new(30, 14);
        let mirror = RepositorySpec { url: BaseUrl::new("https://mirror.example").unwrap(), ..Default::default() };
        assert!(mirror.search_urls(version).iter().all(|url| url.starts_with("https://mirror.example/")));
        let url = "https://keys.example/download?name=k8s";
        let named = RepositorySpec { key_url: Some(KeyUrl::new(url).unwrap()), ..Default::default() };
        assert_eq!(named.key_urls(version)[0], url);
        assert!(named.search_urls(version).iter().all(|url| url.starts_with("https://pkgs.k8s.io/")));
    }

    #[test]
    fn url_of_a_key_may_have_a_query() {
        assert!(KeyUrl::new(BUILD_SERVICE_KEY).is_ok());
        for bad in ["", "file:///key", "https://u:p@a/key", "https://a/key?a b", "https://a/key?$(id)"] {
            assert!(KeyUrl::new(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn urls_that_would_break_a_source_line_are_refused() {
        for good in ["https://pkgs.k8s.io", "http://mirror.example:8080/k8s"] {
            assert!(BaseUrl::new(good).is_ok(), "{good}");
        }
        for bad in
            ["", "pkgs.k8s.io", "ftp://a", "https://a/", "https://u:p@a", "https://a/b c", "https://a/[x]", "https://"]
        {
            assert!(BaseUrl::new(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn packages() {
        for good in ["containerd", "containerd.io", "libstdc++6"] {
            assert!(PackageName::new(good).is_ok());
        }
        for bad in ["", "-y", "A", "a b", "x"] {
            assert!(PackageName::new(bad).is_err());
        }
        for good in ["1.30.14-1.1", "1.7.*", "2:1.0~rc1+b2"] {
            assert!(PackageVersion::new(good).is_ok());
        }
        for bad in ["", "*", "1.*.2", "a1", "1 2"] {
            assert!(PackageVersion::new(bad).is_err());
        }
    }
}
