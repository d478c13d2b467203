//! A repository on the node itself, with packages that the node makes from upstream's release files.
//!
//! It takes the place of the apt source, so all steps that install, hold or remove packages work with both.

use super::{Paths, source};
use crate::{
    model::{
        kubernetes::{
            files::{self, ReleaseFile},
            version::KubeVersion,
        },
        run::{
            op::Op,
            plan::{Refusal, Verdict},
            step::Package,
        },
        spec::cluster::ClusterSpec,
        state::live::Cluster,
        state::observe::{ContentRead, Read, Seen},
    },
    render, shell,
    step::{Context, apt, diff, op, packages::matches, probe},
};

/// The repository's folder. It isn't in kbootstrap's own folder, because apt reads it as another user.
pub(crate) const FOLDER: &str = "/var/lib/kbootstrap-packages";

/// The time limit for downloading about 300 MB.
const DOWNLOAD_S: u32 = 3600;

/// The function `kb_download`.
const DOWNLOAD: &str = include_str!("files/download.sh");

/// Only root can write to the folder, so it needs no signature. Its date must not count, because the clock may be set later.
fn line() -> String {
    format!("deb [trusted=yes check-date=no] file:{FOLDER} ./\n")
}

fn index_path() -> String {
    format!("{FOLDER}/Release")
}

pub(super) fn read() -> Read {
    Read::File { path: index_path(), content: ContentRead::Always }
}

/// The files of the packages that the node lacks. A package with the wanted version stays, wherever it's from.
pub(crate) fn needed(context: &Context<'_>) -> Vec<ReleaseFile> {
    let is_installed = |package: &Package| {
        let seen = context.seen.packages.get(&package.name).filter(|seen| seen.broken.is_none());
        seen.and_then(|seen| seen.version.as_deref()).is_some_and(|version| matches(package, version))
    };
    let mut missing = render::packages::kubernetes(context.spec);
    missing.retain(|package| !is_installed(package));
    if missing.is_empty() {
        return Vec::new();
    }
    let mut files = files::of(&context.spec.repository, context.spec.kubernetes(), &context.seen.facts.os.arch);
    files.retain(|file| missing.iter().any(|package| package.name == file.package));
    files
}

/// The packages as apt should get them. Those from release files have their full version, or apt would prefer upstream's
/// revision if it still knows that, from another source or an interrupted installation.
pub(crate) fn with_local_versions(mut packages: Vec<Package>, context: &Context<'_>) -> Vec<Package> {
    if packages.is_empty() || !source::uses_files(context.spec, context.seen, context.spec.kubernetes()) {
        return packages;
    }
    let needed = needed(context);
    for package in &mut packages {
        if let Some(file) = needed.iter().find(|file| file.package == package.name && matches(package, &file.version)) {
            package.version = Some(file.version.clone());
        }
    }
    packages
}

/// Refuses files of the wanted version that have no checksum.
fn missing_checksums(files: &[ReleaseFile], version: KubeVersion, arch: &str) -> Option<Refusal> {
    let missing: Vec<&str> = files.iter().filter(|file| file.sha256.is_none()).map(|file| file.key.as_str()).collect();
    if missing.is_empty() {
        return None;
    }
    let hint = format!(
        "add them to [repository.sha256]: `kbootstrap check --online --arch {arch}` prints the lines for an inventory with \
         `kubernetes = \"{version}\"`"
    );
    Some(Refusal::new(format!("these release files have no checksum: {}", missing.join(", ")), hint))
}

/// Why a new machine that is like this node couldn't install Kubernetes from release files.
pub(crate) fn refusal_for_new_nodes(spec: &ClusterSpec, seen: &Seen) -> Option<Refusal> {
    let version = spec.kubernetes();
    let arch = &seen.facts.os.arch;
    let refusal = missing_checksums(&files::of(&spec.repository, version, arch), version, arch)?;
    let reason = format!("new nodes can't install Kubernetes, because {}", refusal.reason);
    source::uses_files(spec, seen, version).then(|| Refusal::new(reason, refusal.hint))
}

/// Why this node can't install these files of the wanted version.
pub(crate) fn refusal(files: &[ReleaseFile], context: &Context<'_>) -> Option<Refusal> {
    let version = context.spec.kubernetes();
    let arch = &context.seen.facts.os.arch;
    let mut refusal = missing_checksums(files, version, arch)?;
    // A running cluster can't go back, and its new nodes can't choose their version.
    let running = context.live_node().and_then(|node| node.kubelet.parse::<KubeVersion>().ok());
    if let Some(pinned) = files::newest_patch(&context.spec.repository, version.minor(), &[arch])
        && (matches!(context.cluster, Cluster::Absent) || running.is_some_and(|running| running < pinned.kubernetes))
    {
        refusal.hint += &format!(". Or use Kubernetes {}, which has checksums", pinned.kubernetes);
    }
    Some(refusal)
}

/// An op that tests whether the node can download these files.
pub(crate) fn probe(files: &[ReleaseFile], context: &Context<'_>) -> Op {
    let urls: Vec<&str> = files.iter().map(|file| file.url.as_str()).collect();
    let names: Vec<&str> = files.iter().map(|file| file.key.as_str()).collect();
    let script = shell::file(include_str!("files/probe.sh"), &[("kb_urls", &urls.join(" "))]);
    let script = [&probe::proxy(context.spec), DOWNLOAD, &script].concat();
    op::node("probe.files", format!("check for {}", names.join(", ")), script, probe::PROBE_S)
}

pub(super) fn judge(paths: &Paths, context: &Context<'_>) -> Verdict {
    let needed = needed(context);
    if needed.is_empty() {
        return turn_off_source(paths, context);
    }
    if let Some(refusal) = refusal(&needed, context) {
        return Verdict::Refused(refusal);
    }
    let line = line();
    let mut diff = match context.seen.text(&paths.list) {
        Some(current) if current == line => Vec::new(),
        Some(current) => diff::lines(&current, &line),
        None => vec![format!("+ {}: {}", paths.list, line.trim_end())],
    };
    let mut rows = Vec::new();
    for ReleaseFile { package, version, url, sha256, .. } in &needed {
        let sha256 = sha256.expect("files without a checksum were refused");
        diff.push(format!("+ {package} {version}, from {url}"));
        rows.push(format!("{package} {version} {sha256} {url}"));
    }
    let script = shell::file(
        include_str!("files/build.sh"),
        &[
            ("kb_files", &rows.join("\n")),
            ("kb_arch", &context.seen.facts.os.arch),
            ("kb_repository", &FOLDER),
            ("kb_list", &paths.list),
            ("kb_line", &line),
            ("kb_unit", &include_str!("files/kubelet.service")),
            ("kb_drop_in", &include_str!("files/10-kubeadm.conf")),
        ],
    );
    let script = [&render::proxy::exports(context.spec), apt::FUNCTIONS, DOWNLOAD, &script].concat();
    let what = "download and verify the release files, and make packages of them";
    op::change(diff, vec![op::node("apt.files", what, script, DOWNLOAD_S + apt::LOCK_S)])
}

/// Whether the node has no source of Kubernetes, or only its local repository.
pub(super) fn source_is_off(paths: &Paths, seen: &Seen) -> bool {
    let is_local = seen.has_text(&paths.list, &line()) && seen.has_file(&index_path());
    is_local || !seen.has_file(&paths.list)
}

/// A source that apt can't read makes every update of the package lists fail. The keyring stays: after a renewal, apt may
/// need its self-signatures.
fn turn_off_source(paths: &Paths, context: &Context<'_>) -> Verdict {
    if source_is_off(paths, context.seen) {
        return Verdict::Satisfied;
    }
    let script = format!("rm -f {}", shell::quote(&paths.list));
    let remove = op::node("apt.repository", "turn off the apt source", script, op::QUICK_S);
    op::change(vec![format!("- {}: the installed packages stay", paths.list)], vec![remove])
}

#[cfg(test)]
mod tests;
