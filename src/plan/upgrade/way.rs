//! The way from the running version to the wanted one.

use std::str::FromStr;

use crate::{
    error::{Error, ExitStatus},
    model::{
        kubernetes::{release::Release, version::KubeVersion},
        value::invalid::Invalid,
    },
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
