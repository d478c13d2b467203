//! The way from the running version to the wanted one.

use std::{collections::BTreeSet, str::FromStr};

use crate::{
    error::{Error, ExitStatus},
    model::{
        kubernetes::{files, release::Release, version::KubeVersion},
        spec::cluster::ClusterSpec,
        state::observe::Seen,
        value::invalid::Invalid,
    },
    step::repository::uses_files,
};

/// A version, a minor version for its newest patch, or `latest`.
#[derive(Clone, Debug)]
pub enum Target {
    Exactly(Release),
    /// The newest patch that kbootstrap knows.
    AtLeast(Release),
}

impl FromStr for Target {
    type Err = Invalid;

    fn from_str(text: &str) -> Result<Self, Invalid> {
        match text {
            "latest" => Ok(Self::AtLeast(Release::latest())),
            minor if KubeVersion::minor_of(minor).is_some() => minor.parse().map(Self::AtLeast),
            version => version.parse().map(Self::Exactly),
        }
    }
}

impl Target {
    /// What it means for a cluster, which may run a newer patch than kbootstrap knows.
    pub fn release(&self, now: KubeVersion) -> Release {
        match (self, Release::of(now)) {
            (Self::AtLeast(to), Some(running)) if now.minor() == to.kubernetes.minor() && now > to.kubernetes => {
                running
            }
            (Self::AtLeast(to) | Self::Exactly(to), _) => to.clone(),
        }
    }
}

/// The releases to upgrade to, one after another: the newest patch of each minor version in between, and then the target.
///
/// # Errors
/// The target is older.
pub fn way(now: KubeVersion, to: Release) -> Result<Vec<Release>, Error> {
    let last = to.kubernetes;
    if last < now {
        return Err(Error::new(format!("upgrade from {now} to {last}"))
            .cause(format!("{last} is older than the running {now}, and Kubernetes can't be downgraded"))
            .hint("to go back, restore a backup from before the upgrade")
            .exit(ExitStatus::Usage));
    }
    let between = (now.minor() + 1..last.minor()).filter_map(Release::newest);
    Ok(between.chain([to]).collect())
}

/// Like [`way`], for these nodes. Where the operator hasn't named a patch and a node uses release files, it chooses the newest
/// patch that has checksums.
pub(crate) fn installable_way(
    spec: &ClusterSpec,
    nodes: &[&Seen],
    now: KubeVersion,
    to: &Target,
) -> Result<Vec<Release>, Error> {
    let architectures: BTreeSet<&str> = nodes.iter().map(|seen| seen.facts.os.arch.as_str()).collect();
    let architectures = Vec::from_iter(architectures);
    let installed = |seen: &&Seen| KubeVersion::of_package(seen.packages.get("kubeadm")?.version.as_deref()?);
    let installed: BTreeSet<KubeVersion> = nodes.iter().filter_map(installed).collect();
    let mut way = way(now, to.release(now))?;
    for release in &mut way {
        if matches!(to, Target::Exactly(named) if named == release) {
            continue;
        }
        let newest = release.kubernetes;
        let is_begun =
            |version: &KubeVersion| version.minor() == newest.minor() && now < *version && *version <= newest;
        let chosen = if let Some(begun) = installed.iter().copied().rfind(is_begun) {
            // An interrupted upgrade keeps its patch, even if the source has changed since.
            begun
        } else if nodes.iter().any(|seen| uses_files(spec, seen, newest)) {
            let pinned = files::newest_patch(&spec.repository, newest.minor(), &architectures);
            pinned.map_or(newest, |pinned| pinned.kubernetes.max(now))
        } else {
            newest
        };
        *release = Release::of(chosen).expect("it has the same minor version");
    }
    Ok(way)
}

/// A kubelet may be this many minor versions behind the API servers and kube-proxy.
pub const KUBELET_BEHIND: u16 = 3;

/// Whether a kubelet may keep its version when the API servers get this one.
pub fn may_stay(kubelet: KubeVersion, servers: KubeVersion) -> bool {
    kubelet.minor() + KUBELET_BEHIND >= servers.minor()
}

/// The versions of a way that a worker with this kubelet gets.
pub fn worker_stops(mut kubelet: KubeVersion, way: &[Release]) -> Vec<KubeVersion> {
    let mut stops = Vec::new();
    for (at, release) in way.iter().enumerate() {
        if way.get(at + 1).is_none_or(|next| !may_stay(kubelet, next.kubernetes)) {
            kubelet = release.kubernetes;
            stops.push(kubelet);
        }
    }
    stops
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(now: &str, to: &str) -> Result<Vec<String>, String> {
        let now = now.parse().unwrap();
        let way = way(now, Target::from_str(to).unwrap().release(now)).map_err(|why| format!("{why:?}"))?;
        Ok(way.iter().map(|release| release.kubernetes.to_string()).collect())
    }

    #[test]
    fn no_minor_version_is_skipped() {
        assert_eq!(names("1.30.14", "1.30.14").unwrap(), ["1.30.14"]);
        assert_eq!(names("1.30.5", "1.31.2").unwrap(), ["1.31.2"]);
        assert_eq!(names("1.30.5", "1.33.1").unwrap(), ["1.31.14", "1.32.13", "1.33.1"]);
        assert_eq!(names("1.30.5", "1.31").unwrap(), ["1.31.14"]);
        assert_eq!(names("1.31.20", "1.31").unwrap(), ["1.31.20"]);
        let minors = usize::from(Release::latest().kubernetes.minor() - 30);
        assert_eq!(names("1.30.14", "latest").unwrap().len(), minors);
    }

    #[test]
    fn with_files_the_way_has_only_patches_with_checksums() {
        let mut world = crate::step::testing::World::bare();
        let versions = |world: &crate::step::testing::World, now: &str, to: &str| -> Vec<KubeVersion> {
            let way = installable_way(&world.spec, &[&world.seen], now.parse().unwrap(), &to.parse().unwrap());
            way.unwrap().iter().map(|release| release.kubernetes).collect()
        };
        assert_eq!(versions(&world, "1.35.1", "1.36"), [Release::newest(36).unwrap().kubernetes]);

        world.spec.repository.source = Some(crate::model::value::package::Source::Files);
        for version in [versions(&world, "1.30.3", "latest"), versions(&world, "1.35.1", "1.36")].concat() {
            assert!(files::of(&world.spec.repository, version, "amd64")[0].sha256.is_some(), "{version}");
        }
        assert_eq!(versions(&world, "1.35.1", "1.36.2"), [KubeVersion::new(36, 2)], "a named patch stays");
        assert_eq!(versions(&world, "1.36.8", "1.36"), [KubeVersion::new(36, 8)], "no downgrade");

        world.spec.repository.source = None;
        world.seen.packages.entry("kubeadm".into()).or_default().version = Some("1.36.7-0kb1".into());
        assert_eq!(versions(&world, "1.35.1", "1.36"), [KubeVersion::new(36, 7)], "it was interrupted");
    }

    #[test]
    fn workers_get_every_third_version_and_the_last() {
        let now = "1.30.3".parse().unwrap();
        let stops = worker_stops(now, &way(now, "1.37".parse().unwrap()).unwrap());
        assert_eq!(stops.into_iter().map(KubeVersion::minor).collect::<Vec<_>>(), [33, 36, 37]);
    }

    #[test]
    fn downgrades_and_unknown_versions_are_refused() {
        assert!(names("1.31.2", "1.30").unwrap_err().contains("can't be downgraded"));
        assert!(Target::from_str("1.99.0").is_err() && Target::from_str("1.x").is_err());
    }
}
