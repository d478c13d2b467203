//! Whether running members of etcd can change to the wanted version.

use crate::{
    model::{
        kubernetes::{etcd_version::EtcdVersion, release::Release},
        run::plan::Refusal,
        spec::cluster::ClusterSpec,
        state::facts::Facts,
        value::name::NodeName,
    },
    render::images::etcd_tag,
};

/// Where users choose the version.
pub const PIN: &str = "it's `etcd.local.imageTag` under [override.cluster] in the inventory";

/// The member with the oldest version. etcd's data has its format.
pub struct Oldest<'a> {
    pub version: EtcdVersion,
    pub node: &'a NodeName,
}

impl<'a> Oldest<'a> {
    /// `None` if no member runs on these nodes.
    pub fn of(nodes: impl Iterator<Item = (&'a NodeName, &'a Facts)>) -> Option<Self> {
        let running = nodes.filter_map(|(node, facts)| Some((running(facts)?, node)));
        running.min().map(|(version, node)| Self { version, node })
    }

    pub fn too_old(&self, spec: &ClusterSpec) -> Option<Refusal> {
        let (Self { version, node }, tag) = (self, etcd_tag(spec));
        let least = EtcdVersion::of(tag)?.needs().filter(|least| version < least)?;
        let (major, minor) = least.minor;
        Some(Refusal::new(
            format!("{node} runs etcd {version}, but an upgrade to {tag} is only safe from {least} or newer"),
            match tag == spec.release.etcd {
                false => format!("upgrade etcd to the newest {major}.{minor} first: {PIN}"),
                true => format!(
                    "upgrade etcd first: set `etcd.local.imageTag` under [override.cluster] to a newer {major}.{minor}, such \
                     as \"{}\", run `kbootstrap up`, and remove it again",
                    newest_tag(least.minor).unwrap_or_default()
                ),
            },
        ))
    }

    pub fn too_new(&self, spec: &ClusterSpec) -> Option<Refusal> {
        let (Self { version, node }, tag) = (self, etcd_tag(spec));
        (EtcdVersion::of(tag)?.minor < version.minor).then(|| {
            Refusal::new(
                format!("{node} runs etcd {version}, and {tag} doesn't start with the data of a newer minor version"),
                format!("set `etcd.local.imageTag` under [override.cluster] in the inventory to \"{version}-0\""),
            )
        })
    }
}

fn newest_tag(minor: (u32, u32)) -> Option<&'static str> {
    let mut tags =
        (0..=Release::latest().kubernetes.minor()).rev().filter_map(Release::newest).map(|release| release.etcd);
    tags.find(|tag| EtcdVersion::of(tag).is_some_and(|version| version.minor == minor))
}

/// The version of a node's member, if that answers.
pub fn running(facts: &Facts) -> Option<EtcdVersion> {
    EtcdVersion::of(&facts.kubernetes.etcd.as_ref()?.version)
}
