//! Helm charts as a source of manifests.

use std::collections::BTreeSet;
use std::path::PathBuf;

use serde::Serialize;

use crate::model::kubernetes::version::KubeVersion;
use crate::model::value::invalid::{Invalid, checked_text};
use crate::model::value::name::{Namespace, SetName};
use crate::model::value::secret::Secret;

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Chart {
    #[serde(flatten)]
    pub origin: Origin,
    /// Later ones override earlier ones.
    #[serde(skip)]
    pub values: Vec<Values>,
    /// Without a decision, a chart with hooks is refused.
    #[serde(skip)]
    pub hooks: Option<Hooks>,
    /// APIs that the cluster gets in other ways than from the inventory.
    #[serde(skip)]
    pub apis: Vec<ApiName>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Origin {
    /// A folder or an archive.
    Local(PathBuf),
    Published(Published),
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Published {
    pub repository: Repository,
    pub name: ChartName,
    pub version: ChartVersion,
}

impl Published {
    /// What `helm pull` calls the chart, and its option `--repo`.
    pub fn reference(&self) -> (String, Option<&str>) {
        let Self { repository, name, .. } = self;
        match repository.as_str() {
            url if url.starts_with("http") => (name.to_string(), Some(url)),
            other => (format!("{}/{name}", other.trim_start_matches('@').trim_end_matches('/')), None),
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Values {
    File(PathBuf),
    /// As JSON.
    Table(Secret<String>),
}

/// What becomes of the hooks that Helm runs to install or upgrade a chart.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Hooks {
    /// They are ordinary objects.
    Apply,
    Skip,
}

/// Everything that the output of a chart depends on.
#[derive(Debug)]
pub struct Rendering<'a> {
    pub release: &'a SetName,
    pub namespace: &'a Namespace,
    pub chart: &'a Chart,
    pub kubernetes: KubeVersion,
    /// For `.Capabilities.APIVersions`.
    pub apis: BTreeSet<String>,
}

/// As in the dependencies of a chart: a URL, or `@NAME` for one that `helm repo add` has registered.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Repository(String);
checked_text!(Repository);

impl Repository {
    fn check(text: &str) -> Result<(), Invalid> {
        let is_url = text.parse().is_ok_and(|uri: http::Uri| {
            matches!(uri.scheme_str(), Some("http" | "https" | "oci"))
                && uri.host().is_some_and(|host| !host.is_empty())
        });
        if is_url && text.contains('@') {
            return Err(Invalid::new("this URL has a login, which others could see in Helm's arguments").hint(
                "log in with `helm registry login`, or register it with `helm repo add NAME`, and write \"@NAME\"",
            ));
        }
        if is_url && text.starts_with(char::is_lowercase) || text.strip_prefix('@').is_some_and(is_word) {
            return Ok(());
        }
        Err(Invalid::new(format!("`{}` isn't a repository of charts", text.escape_debug()))
            .hint("write a URL with `https://` or `oci://`, or \"@NAME\" for a name from `helm repo list`"))
    }
}

/// The name of a chart in its repository.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ChartName(String);
checked_text!(ChartName);

impl ChartName {
    fn check(text: &str) -> Result<(), Invalid> {
        let why = || Invalid::new(format!("`{}` isn't the name of a chart", text.escape_debug()));
        is_word(text)
            .then_some(())
            .ok_or_else(|| why().hint("write its name without a tag or a folder, and its version in `version`"))
    }
}

/// One version. With a range, a repair could turn into an upgrade.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ChartVersion(String);
checked_text!(ChartVersion);

impl ChartVersion {
    fn check(text: &str) -> Result<(), Invalid> {
        semver::Version::parse(text.strip_prefix('v').unwrap_or(text)).map(drop).map_err(|_| {
            Invalid::new(format!("`{}` isn't an exact version", text.escape_debug()))
                .hint("write all three numbers, such as \"1.18.2\"")
        })
    }
}

/// `GROUP/VERSION` or `GROUP/VERSION/KIND`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ApiName(String);
checked_text!(ApiName);

impl ApiName {
    fn check(text: &str) -> Result<(), Invalid> {
        if (2..=3).contains(&text.split('/').count()) && text.split('/').all(is_word) {
            return Ok(());
        }
        Err(Invalid::new(format!("`{}` isn't the name of an API", text.escape_debug()))
            .hint("write \"GROUP/VERSION\" or \"GROUP/VERSION/KIND\", such as \"monitoring.coreos.com/v1\""))
    }
}

/// Neither an option nor a path.
fn is_word(text: &str) -> bool {
    text.starts_with(|first: char| first.is_ascii_alphanumeric())
        && text.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c))
}
