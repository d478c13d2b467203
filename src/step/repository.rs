//! An apt source and the only key that is trusted for it. For Kubernetes, release files can take its place.

pub(crate) mod files;
mod key;
mod source;

use base64::{Engine as _, engine::general_purpose::STANDARD};

use super::{Context, apt, diff, op, write};
use crate::{
    model::{
        kubernetes::version::KubeVersion,
        run::{
            plan::{Notice, Verdict},
            step::{ReleaseFiles, Repository},
        },
        state::observe::{ContentRead, FileSeen, Read, Seen},
        value::hex::sha256,
    },
    render, shell,
};
pub(crate) use key::share_copies;
use key::{Copies, day, until};
pub(crate) use source::uses_files;

/// The functions `kb_explain` and `kb_is_version_3`.
const EXPLAIN: &str = include_str!("repository/explain.sh");
/// The function `kb_try_source`.
const TRY: &str = include_str!("repository/try.sh");

struct Paths {
    list: String,
    keyring: String,
    /// Fingerprint, digest and expiry of the installed key. With them, a node knows whether it has to look for a newer copy.
    stamp: String,
}

fn paths(repository: &Repository) -> Paths {
    let name = &repository.name;
    Paths {
        list: format!("/etc/apt/sources.list.d/{name}.list"),
        keyring: format!("/etc/apt/keyrings/{name}-apt-keyring.gpg"),
        stamp: format!("{}/apt-{name}", write::STAMPS),
    }
}

fn line(repository: &Repository, paths: &Paths) -> String {
    format!("deb [signed-by={}] {}\n", paths.keyring, repository.source)
}

pub fn reads(repository: &Repository) -> Vec<Read> {
    let paths = paths(repository);
    if repository.release_files == ReleaseFiles::Always {
        return vec![Read::File { path: paths.list, content: ContentRead::Always }, files::read()];
    }
    let line = line(repository, &paths);
    let key = key::read(repository, &paths, &line);
    vec![
        Read::File { path: paths.list, content: ContentRead::Always },
        Read::File { path: paths.keyring, content: ContentRead::Always },
        Read::File { path: paths.stamp, content: ContentRead::Always },
        key,
        files::read(),
    ]
}

pub fn judge(repository: &Repository, context: &Context<'_>) -> Verdict {
    let paths = paths(repository);
    if source::reason(repository, context.seen).is_some() {
        return files::judge(&paths, context);
    }
    if stays_off(repository, context) {
        return Verdict::Satisfied;
    }
    let Some(copies) = Copies::of(repository, context.seen) else {
        return Verdict::Unknown(format!("the key of {} was not checked", repository.url()));
    };
    let key = match copies.merged() {
        Ok(key) => key,
        Err(refusal) => return Verdict::Refused(refusal),
    };
    let file = |path: &str| context.seen.files.get(path).unwrap_or(&FileSeen::Absent);
    let (mut diff, mut new_key) = (Vec::new(), String::new());
    let valid = format!("key {} (expires: {})", key.fingerprint, day(until(&key)));
    // A keyring with this key stays, also if it has signatures by other keys, as the published file does.
    let kept = match file(&paths.keyring) {
        FileSeen::File { mode, sha256, .. } if mode & 0o444 == 0o444 && copies.own.as_ref() == Some(&key) => {
            Some(sha256)
        }
        _ => None,
    };
    let digest = kept.cloned().unwrap_or_else(|| sha256(key.packets()));
    if kept.is_none() {
        diff.push(match (&copies.own, file(&paths.keyring)) {
            (Some(own), _) if until(own) != until(&key) => {
                diff::value(&format!("{}: key expires", paths.keyring), &day(until(own)), &day(until(&key)))
            }
            (Some(own), _) if *own != key => format!("~ {}: more self-signatures of {valid}", paths.keyring),
            (_, FileSeen::Absent) => format!("+ {}: {valid}", paths.keyring),
            _ => format!("~ {}: {valid}", paths.keyring),
        });
        new_key = STANDARD.encode(key.packets());
    }
    let wanted = line(repository, &paths);
    match context.seen.text(&paths.list) {
        _ if context.seen.has_text(&paths.list, &wanted) => {}
        Some(there) => diff.extend(diff::lines(&there, &wanted)),
        None => diff.push(format!("+ {}: {}", paths.list, wanted.trim_end())),
    }
    let stamp = format!("{} {digest} {}\n", key.fingerprint, until(&key));
    if diff.is_empty() && !context.seen.has_text(&paths.stamp, &stamp) {
        diff.push(format!("~ {}: {valid}", paths.stamp));
    }
    if diff.is_empty() {
        return Verdict::Satisfied;
    }
    let what = format!("trust {} only for {}", repository.fingerprint, repository.source);
    op::change(
        diff,
        vec![op::node("apt.repository", what, script(repository, &new_key, &wanted, &stamp), 600 + apt::LOCK_S)],
    )
}

/// Whether the repository doesn't answer, and a node that has turned it off needs nothing from it.
pub(super) fn stays_off(repository: &Repository, context: &Context<'_>) -> bool {
    matches!(repository.release_files, ReleaseFiles::Fallback(_))
        && files::source_is_off(&paths(repository), context.seen)
        && files::needed(context).is_empty()
        && Copies::of(repository, context.seen).is_some_and(|copies| copies.index.is_none())
}

/// A script that tests whether apt accepts the repository with the key that the step will install. `None` without such a key,
/// and if the node has this source and the packages of Kubernetes: then it doesn't depend on the answer.
pub fn trial(repository: &Repository, context: &Context<'_>) -> Option<String> {
    let (paths, seen) = (paths(repository), context.seen);
    let is_installed = |name: &&str| {
        let package = seen.packages.get(*name).filter(|package| package.broken.is_none());
        package.and_then(|package| KubeVersion::of_package(package.version.as_deref()?))
            == Some(context.spec.kubernetes())
    };
    if seen.has_text(&paths.list, &line(repository, &paths))
        && ["kubeadm", "kubelet", "kubectl"].iter().all(is_installed)
    {
        return None;
    }
    let key = STANDARD.encode(Copies::of(repository, seen)?.merged().ok()?.packets());
    let script =
        shell::file(include_str!("repository/trial.sh"), &[("kb_source", &repository.source), ("kb_key", &key)]);
    Some([EXPLAIN, TRY, &script].concat())
}

/// A remark about the key that the step can't act on, or why release files are used.
pub fn notice(repository: &Repository, seen: &Seen) -> Option<Notice> {
    match source::reason(repository, seen) {
        Some(reason) => reason.notice(repository, seen),
        None => Copies::of(repository, seen)?.notice(),
    }
}

/// The key is in base64, and empty if the node has it.
fn script(repository: &Repository, key: &str, line: &str, stamp: &str) -> String {
    let paths = paths(repository);
    let replaced = if repository.name == render::packages::REPOSITORY_NAME { files::FOLDER } else { "" };
    let script = shell::file(
        include_str!("repository/add.sh"),
        &[
            ("kb_list", &paths.list),
            ("kb_line", &line),
            ("kb_keyring", &paths.keyring),
            ("kb_key", &key),
            ("kb_stamp", &paths.stamp),
            ("kb_stamped", &stamp),
            ("kb_replaced", &replaced),
        ],
    );
    [apt::FUNCTIONS, EXPLAIN, &script].concat()
}

#[cfg(test)]
mod tests;
