//! Checks from the operator's machine that everything that an inventory downloads exists.

mod apt;
mod charts;
mod files;
mod finding;
mod http;
mod key;
mod logins;
mod registry;

use std::path::PathBuf;

use futures::{StreamExt, future::join_all, stream};

pub(crate) use finding::{Finding, Report, Status};

use super::artifacts::needed::Needed;
use crate::error::Error;
use crate::model::platform::manifest::UserSet;
use crate::model::run::step::Repository;
use crate::model::spec::cluster::ClusterSpec;
use crate::model::value::timeout::Timeout;
use crate::playbook::Playbook;
use finding::Kind;
use http::{Http, Proxy};
use registry::Registries;

/// How many images are checked at the same time.
const PARALLEL_IMAGES: usize = 12;

pub(crate) struct Options {
    pub architectures: Vec<String>,
    /// How long a server may stay silent.
    pub timeout: Timeout,
    pub ignore_proxy: bool,
    /// A Docker `config.json` with logins for registries that have no mirror.
    pub credentials: Option<PathBuf>,
}

/// Checks all downloads. `sets` has the manifests that could be rendered offline.
///
/// # Errors
/// This machine lacks the CA certificates or logins to ask the servers.
pub(crate) async fn check(
    spec: &ClusterSpec,
    playbook: &Playbook,
    sets: Vec<UserSet>,
    options: &Options,
) -> Result<Report, Error> {
    let proxy = Proxy::of(spec).filter(|_| !options.ignore_proxy);
    let as_operator = Http::new(None, options.timeout)?;
    let as_node = Http::new(proxy.as_ref(), options.timeout)?;
    let logins = logins::read(&spec.images, options.credentials.as_deref())?;
    let registries = Registries::new(&spec.images, logins, proxy.as_ref(), options.timeout)?;

    let rendered = charts::download_and_render(spec, sets, options.timeout).await;
    let needed = Needed::of(spec, playbook, &rendered.sets, &options.architectures);
    let images = stream::iter(&needed.images).map(|(image, architectures)| registries.check(image, architectures));
    let (images, kubernetes, repositories, node_files, operator_files) = futures::join!(
        images.buffer_unordered(PARALLEL_IMAGES).collect::<Vec<_>>(),
        kubernetes(&as_node, &needed, &options.architectures),
        join_all(needed.other_repositories.iter().map(|repository| other_repository(&as_node, repository))),
        join_all(needed.node_files.iter().map(|file| files::check(&as_node, file))),
        join_all(needed.operator_files.iter().map(|file| files::check(&as_operator, file))),
    );
    let findings = [rendered.findings, images, kubernetes, repositories.concat(), node_files, operator_files];
    Ok(Report::new(options.architectures.clone(), findings.concat()))
}

/// Checks the packages, the release files, or both if it depends on the node which of them it uses.
async fn kubernetes(http: &Http, needed: &Needed, architectures: &[String]) -> Vec<Finding> {
    let release_files = || join_all(needed.release_files.iter().map(|file| files::check_release(http, file)));
    let Some(repository) = &needed.repository else { return release_files().await };
    let may_use_files = !needed.release_files.is_empty();

    let copies = key::fetch(http, repository).await;
    let release = apt::release(http, repository, copies.key.as_ref()).await;
    let mut of_release = Finding::of(Kind::Repository, repository.url(), &release);
    let mut findings = copies.unusable.clone();
    // A wrong key or signature never leads to release files.
    if may_use_files
        && release.is_ok()
        && let Some(expiry) = copies.only_expired()
    {
        findings.push(of_release.with_note(format!("its key {expiry}, so nodes use release files")));
        findings.extend(release_files().await);
        return findings;
    }
    findings.push(copies.finding(repository));
    if let Ok(release) = &release {
        findings.extend(apt::packages(http, repository, release, &needed.packages, architectures).await);
        if release.has_old_signature && may_use_files {
            of_release = of_release.with_note(
                "Debian 13 refuses the format of its signature, and uses release files. \
                 If no node runs it, you can set `source = \"packages\"` in [repository]",
            );
            findings.extend(release_files().await);
        } else if release.has_old_signature {
            of_release = of_release.with_note("Debian 13 refuses the format of its signature. If a node runs it, set `source = \"files\"` in [repository]");
        }
    }
    findings.push(of_release);
    findings
}

/// Playbooks don't say which packages come from which repository, so this checks only its key and signature.
async fn other_repository(http: &Http, repository: &Repository) -> Vec<Finding> {
    let copies = key::fetch(http, repository).await;
    let release = apt::release(http, repository, copies.key.as_ref()).await;
    let mut findings = vec![copies.finding(repository), Finding::of(Kind::Repository, &repository.source, &release)];
    findings.extend(copies.unusable);
    findings
}
