//! Decides whether a node gets Kubernetes from upstream's packages or from its release files.

use super::key::{Copies, day, until};
use crate::{
    model::{
        kubernetes::version::KubeVersion,
        run::{
            plan::Notice,
            step::{ReleaseFiles, Repository},
        },
        spec::cluster::ClusterSpec,
        state::observe::Seen,
    },
    render,
};

/// The last minor version that pkgs.k8s.io has signed in the old format (kubernetes/release#3869).
const LAST_WITH_OLD_FORMAT: u16 = 31;

/// Why a node uses release files.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reason {
    Inventory,
    /// The repository's key expired at this Unix time.
    KeyExpired(i64),
    /// The node's apt refuses the format of the repository's signature.
    OldFormat,
}

/// Why this node uses release files instead of this repository, if it does.
pub(super) fn reason(repository: &Repository, seen: &Seen) -> Option<Reason> {
    match repository.release_files {
        ReleaseFiles::Never => None,
        ReleaseFiles::Always => Some(Reason::Inventory),
        ReleaseFiles::Fallback(_) => fallback(&Copies::of(repository, seen)?),
    }
}

/// Release files must never hide that somebody has tampered with the repository, so all else about it has to be right.
fn fallback(copies: &Copies<'_>) -> Option<Reason> {
    let key = copies.newest().ok()?;
    if copies.doubt(&key).is_some() {
        None
    } else if copies.has_expired(&key) {
        Some(Reason::KeyExpired(until(&key)))
    } else {
        copies.format_is_refused.then_some(Reason::OldFormat)
    }
}

/// Whether a node that was observed for this cluster will install this version, or a later one, from release files.
pub(crate) fn uses_files(spec: &ClusterSpec, seen: &Seen, version: KubeVersion) -> bool {
    match reason(&render::packages::repository(spec), seen) {
        Some(Reason::OldFormat) => version.minor() <= LAST_WITH_OLD_FORMAT.max(spec.kubernetes().minor()),
        Some(Reason::Inventory | Reason::KeyExpired(_)) => true,
        None => false,
    }
}

impl Reason {
    /// Tells the operator about a choice that the inventory hasn't made.
    pub(super) fn notice(self, repository: &Repository, seen: &Seen) -> Option<Notice> {
        let url = repository.url();
        let why = match self {
            Self::Inventory => return None,
            Self::KeyExpired(time) => {
                let search = match Copies::of(repository, seen)?.search_failure {
                    Some(why) => format!("the search for a renewed copy failed: {why}"),
                    None => "no renewed copy was found".to_owned(),
                };
                format!("the signing key of {url} expired on {}, and {search}", day(time))
            }
            Self::OldFormat => format!("apt refuses the old signature format of {url}"),
        };
        Some(Notice {
            node: None,
            text: format!("Kubernetes is installed from release files with pinned checksums, because {why}"),
            hint: Some("to use them without asking pkgs.k8s.io first, set `source = \"files\"` in [repository]".into()),
        })
    }
}
