//! The input for judging a node's step.

use std::collections::BTreeMap;

use crate::{
    model::{
        run::step::{Content, LateFile},
        spec::cluster::{ClusterSpec, NodeSpec},
        state::{
            facts::{ClusterIdentity, Facts},
            live::{Cluster, Live, LiveNode},
            observe::Seen,
        },
        value::name::NodeName,
    },
    render,
};

/// Everything that a judgement may use: what is wanted, and what was observed on this node, the others and in the cluster.
#[derive(Clone, Copy, Debug)]
pub struct Context<'a> {
    pub spec: &'a ClusterSpec,
    pub node: &'a NodeSpec,
    /// The observation of this node.
    pub seen: &'a Seen,
    pub cluster: &'a Cluster,
    /// The facts of all nodes that answered, including this one.
    pub facts: &'a BTreeMap<NodeName, Facts>,
    /// The cluster's CA certificate (PEM), if a control plane has it; `None` before it is created.
    pub ca_crt: Option<&'a str>,
    /// The control plane that runs `kubeadm init`, or a healthy one in a running cluster.
    pub leader: &'a NodeName,
    /// The cluster's identity; `None` before it is created.
    pub identity: Option<&'a ClusterIdentity>,
}

impl<'a> Context<'a> {
    /// The cluster, if its API answered.
    pub fn live(&self) -> Option<&'a Live> {
        self.cluster.live()
    }

    /// This machine's Node object, matched by name and machine-id.
    pub fn live_node(&self) -> Option<&'a LiveNode> {
        let node = self.live()?.nodes.get(&self.node.name)?;
        (node.machine_id == self.seen.facts.identity.machine_id).then_some(node)
    }

    /// Whether the cluster's workloads may run on this machine: true once the kubelet is configured, whatever the API reports.
    pub fn has_joined(&self) -> bool {
        self.seen.facts.kubernetes.has_joined()
    }

    /// Whether the machine has the systemd unit of an etcd member.
    pub fn has_etcd_unit(&self) -> bool {
        self.seen.has_file(render::etcd::UNIT_PATH)
    }

    /// Whether this node is the leader.
    pub fn leads(&self) -> bool {
        self.node.name == *self.leader
    }

    /// What a file will have after the run. It keeps the comments of an earlier release if nothing else differs.
    pub fn text_at(&self, path: &str, content: &'a Content) -> Option<String> {
        let text = self.text(content)?;
        Some(self.seen.former_text(path, &text).unwrap_or(text))
    }

    /// The content of a file, if it's known when planning.
    pub fn text(&self, content: &'a Content) -> Option<String> {
        match content {
            Content::Text(text) => Some(text.clone()),
            Content::Late(LateFile::ClusterCa) => self.ca_crt.map(String::from),
            Content::Late(LateFile::Identity) => self.identity.map(render::identity::text),
            Content::Absent => None,
        }
    }
}
