//! The observed state of a CA rotation, prepared for the plans.

use std::collections::BTreeMap;

use super::{super::basis::Basis, Input, item};
use crate::{
    model::{
        run::plan::{Chain, Owner, Refusal, Verdict},
        spec::{
            cluster::{ClusterSpec, NodeSpec},
            etcd::EtcdLayout,
        },
        state::{
            facts::ClusterIdentity,
            live::{Cluster, Live},
            observe::{Observation, Seen},
        },
    },
    node::rotate::{CAS, FOLDER, Sight},
    pki::{Ca, SharedPath, Trusted},
    step::Context,
};

/// A CA, and the one that replaces it.
#[derive(Clone, Debug)]
pub struct Pair {
    pub old: Trusted,
    pub new: Trusted,
}

/// A node with its complete state.
pub struct Node<'a> {
    pub spec: &'a NodeSpec,
    pub etcd: EtcdLayout,
    /// Whether it has an etcd member that runs as a service.
    pub has_service: bool,
    pub seen: &'a Seen,
    pub sight: Sight,
}

pub struct World<'a> {
    pub input: &'a Input<'a>,
    pub spec: &'a ClusterSpec,
    pub live: &'a Live,
    pub nodes: Vec<Node<'a>>,
    /// `None` if no control plane has new ones.
    pub pairs: Option<BTreeMap<Ca, Pair>>,
    basis: Basis<'a>,
}

impl<'a> World<'a> {
    /// Prepares the state, or returns for each node what is unknown about it.
    pub fn of(input: &'a Input<'a>) -> Result<Self, Vec<Chain>> {
        let base = &input.base;
        let Cluster::Live(live) = base.cluster else {
            let hint = "`kbootstrap status` shows what is wrong";
            let refusal = match base.cluster {
                Cluster::Unknown { reason } => Refusal::unknown_state(reason, hint),
                _ => Refusal::new("there is no cluster yet", hint),
            };
            return Err(vec![refused(Owner::Cluster, vec![refusal])]);
        };
        let (mut nodes, mut unknown) = (Vec::new(), Vec::new());
        for spec in &base.spec.nodes {
            let sight = match base.observations.get(&spec.name) {
                Some(Observation::Seen(seen)) => Sight::of(seen).map(|sight| (seen, sight)),
                Some(Observation::Unknown { error, .. }) => Err(error.clone()),
                None => Err("it wasn't observed".to_owned()),
            };
            match sight {
                Ok((seen, sight)) => {
                    let etcd = base.spec.etcd;
                    let has_service = etcd == EtcdLayout::Service && base.spec.is_member(spec);
                    nodes.push(Node { spec, etcd, has_service, seen, sight });
                }
                Err(why) => {
                    let refusal = Refusal::new(
                        format!("it's unknown which CAs it trusts: {why}"),
                        "bring it back. If it's gone for good, remove it with `kbootstrap node remove --dead`",
                    );
                    unknown.push(refused(Owner::Node(spec.name.clone()), vec![refusal]));
                }
            }
        }
        if !unknown.is_empty() {
            return Err(unknown);
        }
        let pairs = pairs(&nodes)?;
        Ok(Self { input, spec: base.spec, live, nodes, pairs, basis: Basis::of(base) })
    }

    pub fn control_planes(&self) -> impl Iterator<Item = &Node<'a>> {
        self.nodes.iter().filter(|node| node.spec.is_control_plane())
    }

    /// The identity that the cluster has now.
    pub fn identity(&self) -> Option<&ClusterIdentity> {
        self.basis.identity.as_ref()
    }

    /// What a node's steps are judged with, if it should trust this CA and have this identity.
    pub fn context<'c>(
        &'c self,
        node: &'c Node<'c>,
        ca_crt: &'c str,
        identity: Option<&'c ClusterIdentity>,
    ) -> Context<'c> {
        Context { ca_crt: Some(ca_crt), identity, ..self.basis.context(node.spec, node.seen) }
    }
}

impl Node<'_> {
    pub fn owner(&self) -> Owner {
        Owner::Node(self.spec.name.clone())
    }

    /// The path of a shared file on this node.
    pub fn at(&self, path: SharedPath) -> String {
        path.at(self.etcd)
    }

    /// The certificates in a shared file.
    pub fn certificates(&self, path: SharedPath) -> &[Trusted] {
        self.sight.certificates(&self.at(path))
    }

    /// Whether a port uses the certificate in this file.
    pub fn shows(&self, port: u16, path: &str) -> bool {
        let own = self.sight.certificates(path).first();
        own.is_some() && self.sight.live.get(&port) == own
    }

    /// Whether it has all old and new CAs with their keys.
    pub fn is_staged(&self) -> bool {
        ["old", "new"].iter().all(|which| {
            CAS.iter().all(|ca| {
                let (crt, key) = ca.files();
                let certificate = self.sight.certificates(&format!("{FOLDER}/{which}/{crt}")).first();
                let key = self.sight.keys.get(&format!("{FOLDER}/{which}/{key}"));
                certificate.is_some_and(|certificate| key == Some(&certificate.key_sha256))
            })
        })
    }

    /// Whether this control plane signs with this CA's key.
    pub fn signs_with(&self, ca: Ca, certificate: &Trusted) -> bool {
        self.sight.keys.get(&self.at(ca.files().1)) == Some(&certificate.key_sha256)
    }
}

/// The old and new CAs that the control planes have. All that have any must have the same ones.
fn pairs(nodes: &[Node<'_>]) -> Result<Option<BTreeMap<Ca, Pair>>, Vec<Chain>> {
    let mut all: BTreeMap<Ca, Pair> = BTreeMap::new();
    for node in nodes.iter().filter(|node| node.spec.is_control_plane()) {
        for ca in CAS {
            let path = |which: &str| format!("{FOLDER}/{which}/{}", ca.files().0);
            let first = |which: &str| node.sight.certificates(&path(which)).first().cloned();
            let (Some(old), Some(new)) = (first("old"), first("new")) else { continue };
            let known = all.entry(ca).or_insert_with(|| Pair { old: old.clone(), new: new.clone() });
            if known.new != new || known.old != old {
                let reason = format!("{ca} in its {FOLDER} differs from the one on other control planes");
                let hint = format!("find out which is right, and move the other {FOLDER} away");
                return Err(vec![refused(node.owner(), vec![Refusal::new(reason, hint)])]);
            }
        }
    }
    Ok((all.len() == CAS.len()).then_some(all))
}

/// A chain with the reasons why nothing is done, and with hints.
pub fn refused(owner: Owner, refusals: Vec<Refusal>) -> Chain {
    let refused = |refusal| item("rotate.preflight", "it's ready for this phase", Verdict::Refused(refusal));
    Chain { owner, items: refusals.into_iter().map(refused).collect() }
}
