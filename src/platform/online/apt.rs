//! Reads an apt repository as apt does: its signed Release file, then the index, then the packages.

use futures::future::join_all;

use super::finding::{Finding, Kind, Problem, Status};
use super::http::{Http, garbled};
use crate::facts::openpgp::PublicKey;
use crate::facts::openpgp::document::{Document, Verdict};
use crate::model::run::step::{Package, Repository};
use crate::model::value::hex::sha256;

const LARGEST_RELEASE: usize = 4 << 20;
const LARGEST_INDEX: usize = 32 << 20;
const COPY_AGAIN: &str = "if this is your mirror, copy the repository again";
const ASK_NODES: &str = "`kbootstrap preflight` lets the nodes' apt read the repository";

/// A Release file with a good signature.
pub(super) struct Release {
    text: String,
    /// Whether the signature has version 3, which Debian 13 refuses.
    pub has_old_signature: bool,
}

/// The URL of the folder with the Release file. In a flat repository, the suite is a path that ends with `/`.
fn folder(repository: &Repository) -> String {
    let url = repository.url().trim_end_matches('/');
    match repository.source.split_whitespace().nth(1).unwrap_or("/") {
        "/" | "./" => format!("{url}/"),
        path if path.ends_with('/') => format!("{url}/{path}"),
        suite => format!("{url}/dists/{suite}/"),
    }
}

pub(super) async fn release(http: &Http, repository: &Repository, key: Option<&PublicKey>) -> Result<Release, Problem> {
    let folder = folder(repository);
    let get = async |name: &str| {
        http.get(&format!("{folder}{name}"), LARGEST_RELEASE).await.map_err(|problem| problem.at(name))
    };
    let document = match get("InRelease").await {
        Ok(content) => Document::inline(&content),
        Err(problem) if problem.status == Status::Failed => {
            Document::detached(&get("Release").await?, &get("Release.gpg").await?)
        }
        Err(problem) => return Err(problem),
    };
    let document = document.ok_or_else(|| garbled("a signed Release file"))?;
    let key =
        key.ok_or_else(|| Problem::unknown("it can't be verified without its key", "solve the key's problem first"))?;
    match document.verify(key) {
        Verdict::Good { version } => Ok(Release { text: document.text, has_old_signature: version == 3 }),
        Verdict::Bad => Err(Problem::failed(format!("it has no valid signature by {}", key.fingerprint), COPY_AGAIN)),
        Verdict::Unsupported => Err(Problem::unknown("kbootstrap verifies only RSA and Ed25519 signatures", ASK_NODES)),
    }
}

/// Checks that a flat repository offers these packages.
pub(super) async fn packages(
    http: &Http,
    repository: &Repository,
    release: &Release,
    wanted: &[Package],
    architectures: &[String],
) -> Vec<Finding> {
    let folder = folder(repository);
    let url = format!("{folder}Packages");
    let index = match index(http, &url, release).await {
        Ok(index) => index,
        Err(problem) => return vec![Finding::problem(Kind::Repository, &url, problem)],
    };
    let mut checks = Vec::new();
    for package in wanted {
        checks.extend(architectures.iter().map(|arch| check_package(http, &folder, &index, package, arch)));
    }
    join_all(checks).await
}

async fn index(http: &Http, url: &str, release: &Release) -> Result<String, Problem> {
    let content = http.get(url, LARGEST_INDEX).await.map_err(|problem| match problem.status {
        Status::Failed => {
            Problem::unknown(format!("{}, and kbootstrap reads no compressed index", problem.message), ASK_NODES)
        }
        _ => problem,
    })?;
    if !release.text.contains(&sha256(&content)) {
        return Err(Problem::failed("wrong checksum: its SHA-256 isn't in the signed Release file", COPY_AGAIN));
    }
    Ok(String::from_utf8_lossy(&content).into_owned())
}

async fn check_package(http: &Http, folder: &str, index: &str, package: &Package, arch: &str) -> Finding {
    let version = package.version.as_deref().unwrap_or("*");
    let newest = index
        .split("\n\n")
        .filter(|entry| field(entry, "Package") == package.name)
        .filter(|entry| [arch, "all"].contains(&field(entry, "Architecture")))
        .filter(|entry| fits(field(entry, "Version"), version))
        .max_by_key(|entry| numbers(field(entry, "Version")));
    let result = match newest {
        Some(entry) => {
            let url = format!("{folder}{}", field(entry, "Filename").trim_start_matches("./"));
            http.exists(&url).await.map_err(|problem| problem.at(&url))
        }
        None => Err(Problem::failed(
            format!("not found in {folder}"),
            "check `kubernetes` in [cluster]. If this is your mirror, copy the repository again",
        )),
    };
    Finding::of(Kind::Package, &format!("{}:{arch}={version}", package.name), &result)
}

fn field<'a>(entry: &'a str, name: &str) -> &'a str {
    entry.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':')).unwrap_or_default().trim()
}

fn fits(version: &str, wanted: &str) -> bool {
    wanted.strip_suffix('*').map_or(version == wanted, |prefix| version.starts_with(prefix))
}

/// The versions in Kubernetes' repositories have only numbers, so these sort them as apt does.
fn numbers(version: &str) -> Vec<u64> {
    version.split(['.', '-']).filter_map(|number| number.parse().ok()).collect()
}
