//! `kbootstrap check`: validates an inventory.

mod online;
mod summary;

use std::collections::BTreeSet;
use std::path::PathBuf;

pub use summary::table;

use super::{Format, Inventory, Output};
use crate::engine::Failure;
use crate::error::ExitStatus;
use crate::facts::openpgp::PublicKey;
use crate::inventory::{self, Count};
use crate::model::platform::manifest::Entry;
use crate::model::spec::cluster::{ClusterSpec, RuntimeKind};
use crate::model::{kubernetes::files, value::package::Source};
use crate::platform::programs::{Installed, needs_download};
use crate::platform::{components, manifests};
use crate::ui::{self, json::check::Document};

/// Check an inventory, and with --online its downloads
///
/// Shows the cluster that the inventory describes, without connecting to any machine. If there are problems, it lists all of
/// them, each with its line and a hint, and the exit status is 2.
///
/// With `--online`, it also asks the servers for everything that the inventory downloads. The exit status is 1 if something is
/// missing or wrong, and otherwise 4 if something is unknown, such as after a timeout or a rate limit.
///
/// To check an inventory from standard input, pass `-`.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example: kbootstrap check")]
pub struct Check {
    #[command(flatten)]
    inventory: Inventory,

    #[command(flatten)]
    online: online::Online,
}

impl Check {
    /// Prints the summary, or the problems.
    ///
    /// # Errors
    /// The inventory can't be read or has problems: exit status 2. With `--output json`, the problems are printed to standard
    /// output instead, with the same status.
    pub fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        match self.check(output) {
            Err(Failure::Problems(problems)) if output.format() == Format::Json => {
                output.document(&Document::unsound(&problems))?;
                Ok(ExitStatus::Usage)
            }
            result => result,
        }
    }

    fn check(&self, output: &Output) -> Result<ExitStatus, Failure> {
        let path = self.inventory.file()?;
        let home = std::env::home_dir();
        let spec = match path.to_str() {
            Some("-") => inventory::load_stream("standard input", std::io::stdin(), home)?,
            _ => inventory::load(path, home.as_deref(), Count::Odd)?,
        };
        let is_here =
            |entry: &&Entry| entry.source.paths().iter().all(|path| path.exists()) && !needs_download(&entry.source);
        let here: Vec<Entry> = spec.manifests.iter().filter(is_here).cloned().collect();
        let own: Vec<_> = spec.components.iter().map(|component| components::render(component, Some(&spec))).collect();
        let sets = manifests::read(&own, &here, spec.release.kubernetes, &Installed).map_err(Failure::Problems)?;
        let of_manifests = manifests::warnings(&sets);
        let report = self.online.run(&spec, sets, output)?;
        let warnings = [warnings(&spec), of_manifests].concat();
        match output.format() {
            Format::Json => output.document(&Document::sound(&spec, warnings).with_online(report.as_ref()))?,
            Format::Human => {
                output.result(&summary::of(&spec, output.paint()))?;
                warnings.iter().for_each(|warning| output.warn(warning));
                if let Some(report) = &report {
                    output.result(&ui::online(report, &spec.repository, output.is_verbose(), output.paint()))?;
                }
            }
        }
        Ok(report.as_ref().map_or(ExitStatus::Done, online::exit_status))
    }
}

/// A patch of Kubernetes that kbootstrap doesn't know, and files that the inventory names but this machine doesn't have. Those are
/// no errors, since other machines may run other commands.
fn warnings(spec: &ClusterSpec) -> Vec<String> {
    let keys = spec.nodes.iter().flat_map(|node| &node.ssh.keys);
    let others =
        spec.backup.s3.iter().map(|s3| &s3.credentials).chain(spec.manifests.iter().flat_map(|set| set.source.paths()));
    let others = others.chain(spec.backup.volumes.iter().flat_map(|it| [&it.keys.password, &it.keys.credentials]));
    let images = spec.images.ca.iter().chain(&spec.images.credentials);
    let cas = spec.ca_files().map(|(_, ca)| &ca.path);
    let downloads = spec.repository.key_file.iter().map(|file| &file.path).chain(spec.runtime.cri_dockerd_file());
    let secrets = spec.components.iter().flat_map(|it| &it.secrets).map(|file| &file.path);
    let files: BTreeSet<&PathBuf> =
        keys.chain(others).chain(secrets).chain(images).chain(cas).chain(downloads).collect();
    let missing = files.into_iter().filter(|path| !path.exists());
    let missing = missing.map(|path| format!("{} not found on this machine", path.display()));
    let charts = spec.manifests.iter().filter(|set| needs_download(&set.source));
    let missing = missing
        .chain(charts.map(|set| format!("the chart of {} isn't checked until `plan` has downloaded it", set.name)));
    let wrong = wrong_key(spec).into_iter().chain(wrong_cri_dockerd(spec)).chain(components::wrong_files(spec));
    let wrong = wrong.chain(wrong_backup_keys(spec)).chain(missing_checksums(spec));
    spec.release.notice().into_iter().chain(missing).chain(wrong).collect()
}

/// The architectures of the nodes aren't known here, so the checksums of one are enough.
fn missing_checksums(spec: &ClusterSpec) -> Option<String> {
    let repository = &spec.repository;
    let version = spec.kubernetes();
    let is_pinned = files::ARCHITECTURES.iter().any(|arch| files::has_checksums(repository, version, arch));
    if is_pinned || repository.source != Some(Source::Files) {
        return None;
    }
    let pinned = files::newest_patch(repository, version.minor(), &files::ARCHITECTURES)?.kubernetes;
    Some(format!(
        "the release files of Kubernetes {version} have no checksums, so nodes can't install them: add those that \
         `kbootstrap check --online` prints, or use {pinned} for a new cluster"
    ))
}

fn wrong_key(spec: &ClusterSpec) -> Option<String> {
    let file = spec.repository.key_file.as_ref().filter(|file| file.path.exists())?;
    let wanted = spec.repository.key_fingerprint.as_str();
    let why = match file.content.as_deref().map(PublicKey::parse) {
        Ok(Ok(key)) if key.fingerprint == wanted => return None,
        Ok(Ok(key)) => format!("it has the key {}, not {wanted}", key.fingerprint),
        Ok(Err(why)) => why.to_string(),
        Err(why) => why.clone(),
    };
    Some(format!("can't use {} as `key-file`: {why}", file.path.display()))
}

fn wrong_backup_keys(spec: &ClusterSpec) -> BTreeSet<String> {
    let of_cluster = spec.backup.s3.iter().map(|s3| (&s3.credentials, inventory::credentials::read(&s3.credentials)));
    let of_volumes = spec.backup.volumes.iter().flat_map(|it| {
        [&it.keys.password, &it.keys.credentials].into_iter().zip(inventory::credentials::of_volumes(&it.keys))
    });
    let here = of_cluster.chain(of_volumes).filter(|(path, _)| path.exists());
    here.filter_map(|(_, read)| Some(read.err()?.to_string())).collect()
}

fn wrong_cri_dockerd(spec: &ClusterSpec) -> Option<String> {
    let own = spec.runtime.cri_dockerd.as_ref()?;
    if !spec.nodes.iter().any(|node| spec.runtime_of(node) == RuntimeKind::Docker) {
        return Some("`cri-dockerd` has no effect, because no node uses Docker".to_owned());
    }
    own.file_problem().filter(|_| spec.runtime.cri_dockerd_file().is_some_and(|path| path.exists()))
}
