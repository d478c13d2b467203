//! Ops: the smallest units of a run. An op describes the target state ("make it so"), not a difference. Destructive ops check
//! their precondition again in the same script.

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::model::{
    kubernetes::drain::DrainPolicy,
    platform::manifest::SetChange,
    spec::wait::Wait,
    state::{
        facts::ClusterIdentity,
        rolling::{Boots, Settle},
        rotation::Workload,
    },
    storage::volume::{Claim, Volume},
    value::{hex::hex, name::NodeName},
};

/// One change of a node or of the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Op {
    /// The name of the op's kind: `file.write`, `apt.install`, `kubeadm.init`.
    pub kind: &'static str,
    /// One line for the user: "write /etc/containerd/config.toml".
    pub what: String,
    pub work: Work,
    /// Its time limit in seconds, after which it is stopped.
    pub timeout_s: u32,
    pub impact: Impact,
    pub finding: Finding,
}

/// What an op takes out of service. The plan check decides by this which ops may run at the same time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Impact {
    /// Nothing that limits what other nodes may do.
    #[default]
    None,
    /// Its node or that node's servers. It may run only in the node's turn.
    NeedsTurn,
    /// It stops, pauses, adds or removes its node's etcd member. No other member may be affected at the same time.
    StopsMember,
    /// It may run on all members at once.
    Excused(Excuse),
}

/// Why there is no quorum to protect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Excuse {
    /// The members start together, for the first time.
    Founding,
    /// A backup replaces etcd's data.
    Restore,
    /// The cluster is deleted.
    Reset,
    /// The member is down already, or has no quorum.
    Repair,
}

/// What the observation found that makes an op necessary.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Finding {
    /// Differences between the wanted and the current state.
    #[default]
    Differences,
    /// Symptoms of a failed check, which may differ in every observation.
    Symptoms,
    /// This many manifests that the API server rejects, and possibly differences.
    Rejected(usize),
}

/// Where an op runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Work {
    /// A shell script that runs as root in the node's batch (with `set -eu` and standard input from `/dev/null`). Late inputs
    /// are files of mode 0600 in `$KB_IN`, with the names listed at [`Late`].
    Node { script: String, inputs: Vec<Late> },
    /// A shell script that may start a reboot, and then prints `rebooting` as its last line. The run waits until the machine
    /// has another boot id than `boot`, and takes its lock again.
    Reboot { script: String, boot: String },
    /// A call to the Kubernetes API from the operator's machine.
    Cluster(ClusterOp),
}

/// Inputs that aren't known when planning. The plan shows each as "known after STEP".
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Late {
    /// The CAs with their keys: `pki/ca.crt`, `pki/ca.key`, `pki/front-proxy-ca.crt`, `…key`, `pki/etcd/ca.crt`, `…key`,
    /// `pki/sa.key`, `pki/sa.pub`.
    SharedPki,
    /// The cluster's CA certificate: `ca.crt`.
    ClusterCa,
    /// `cluster.toml`: cluster id, name, digest of the CA's public key.
    Identity,
    /// Certificates of an etcd member, signed for this node: `etcd/ca.crt`, `etcd/member.crt`, `etcd/member.key`.
    EtcdMember,
    /// The same, signed by the next CA during a CA rotation: `etcd/member.crt`, `etcd/member.key`.
    NextEtcdMember,
    /// The certificate that a node's kubelet serves with, signed for this node: `kubelet.crt`, `kubelet.key`.
    Kubelet,
    /// The certificate with which a node's kubelet identifies itself to API servers, signed for this node:
    /// `kubelet-client.crt`, `kubelet-client.key`.
    KubeletClient,
    /// The same as [`Kubelet`](Self::Kubelet), signed by the next CA during a CA rotation.
    NextKubelet,
    /// The same as [`KubeletClient`](Self::KubeletClient), signed by the next CA during a CA rotation.
    NextKubeletClient,
    /// The next CAs during a CA rotation, without the service account key pair: `next/ca.crt` and so on.
    NextPki,
    /// The bootstrap token that `kubeadm init` creates: `token` (the text `abcdef.0123456789abcdef`).
    BootstrapToken,
    /// The access key of the S3 account for backups: `s3` (key id and secret, one per line).
    S3Key,
    /// What opens the backups of volumes: `volumes/password`, and `volumes/s3` like [`S3Key`](Self::S3Key).
    VolumeKeys,
    /// The logins of registry mirrors: `logins` (a line for each host: the host, then user and password in base64).
    RegistryLogins,
    /// The operator's file with cri-dockerd: `cri-dockerd`.
    CriDockerd,
    /// The keys that encrypt Secrets.
    Encryption(Keys),
}

/// Files with keys for Secrets, in `encryption/`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Keys {
    /// `config.yaml`: the file of the control planes, or a new one when the cluster is created.
    Present,
    /// `second.yaml`, `first.yaml`: the steps for turning encryption on in a running cluster.
    First,
    /// `before.yaml`, `second.yaml`, `first.yaml`, `only.yaml`: the steps from the current key to the next.
    Next,
}

/// Calls to the Kubernetes API. Objects are changed by server-side apply or patch, never by replacing a typed object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ClusterOp {
    /// Server-side apply of all documents in a YAML text, in order. `set` is its name: `flannel`, `kube-router`.
    Apply { set: String, yaml: String },
    /// Applies the new and changed objects of a set of the user's manifests, deletes those that left it, and waits until the set
    /// is ready.
    ApplySet(SetChange),
    /// Write ConfigMap `kube-system/kbootstrap` from the run's identity.
    WriteIdentity,
    /// Sets kbootstrap's labels and taints on a node. `labels` has all wanted labels with their values, and `None` for those to
    /// remove. `taints` has all wanted taints; other taints of kbootstrap are removed, and foreign ones such as a kubelet's
    /// `not-ready` stay. `None` leaves taints alone. Two annotations of the node record what belongs to kbootstrap.
    PatchNode { node: NodeName, labels: Vec<(String, Option<String>)>, taints: Option<Vec<NodeTaint>> },
    /// Cordons a node. If it isn't cordoned yet, marks it as cordoned by kbootstrap ([`CORDONED`](crate::model::kubernetes::drain::CORDONED)).
    Cordon { node: NodeName },
    /// Evicts every pod that can be evicted and waits until they are gone; the op's time limit applies to the evictions.
    /// `returns` says whether the node accepts pods again afterwards, so that volumes on its disk aren't lost. If the drain
    /// fails, a node that [`Cordon`](Self::Cordon) cordoned is uncordoned.
    Drain { node: NodeName, returns: bool, policy: DrainPolicy },
    /// Uncordons a node if [`Cordon`](Self::Cordon) cordoned it.
    Uncordon { node: NodeName },
    /// Waits until the objects of a storage system are in the wanted state.
    Await(Wait),
    /// Adds or removes the taint [`OUT_OF_SERVICE`](crate::model::kubernetes::drain::OUT_OF_SERVICE). It isn't added to a node that is Ready.
    Fence { node: NodeName, is_off: bool },
    /// Creates a PersistentVolume for a claim. One with its name is replaced, if its node is no longer in the cluster.
    PlaceVolume { claim: Claim, volume: Volume },
    /// Moves the etcd leadership to another voter if this control plane's member is the leader.
    MoveEtcdLeader { from: NodeName },
    /// Removes a node's etcd member through another member, if the rest keeps its quorum, and checks that it's gone. `peer` is
    /// its peer URL, which identifies a member that never started.
    RemoveEtcdMember { node: NodeName, peer: String },
    /// Deletes a Node object. With a machine-id, only if it matches.
    DeleteNode { node: NodeName, machine_id: Option<String> },
    /// Moves one replica of CoreDNS if all of them run on one node and another node could take one.
    SpreadCoredns,
    /// Deletes bootstrap tokens that kbootstrap created.
    DeleteTokens,
    /// Rewrites every Secret, so that it is encrypted with the current key, and checks the result in etcd. That key must be the
    /// same on all control planes.
    RewriteSecrets,
    /// Waits until all health conditions hold; fails with the list of those that don't. With `probe` (an image), also starts
    /// pods that resolve DNS names and connect across nodes, and removes them afterwards. etcd must have this number of
    /// `members`.
    HealthCheck { nodes: Vec<NodeName>, control_planes: Vec<NodeName>, members: usize, probe: Option<String> },
    /// Makes the local proxies of these nodes stop using this control plane's API server and close open connections to it. Each
    /// node reverts this on its own after a while, in case the run is interrupted.
    Divert { server: NodeName, nodes: Vec<NodeName> },
    /// Makes the local proxies of these nodes use all API servers again.
    Return { nodes: Vec<NodeName> },
    /// Makes the cluster's objects trust only these CAs (PEM): `cluster-info`, the ConfigMap for extension API servers, and
    /// `kube-root-ca.crt` in every namespace, which it waits for. With `record`, a certificate's digest, records since when
    /// that CA is trusted.
    Trust { kubernetes: String, front_proxy: String, record: Option<String> },
    /// Restarts these workloads until no pod is older than the trust in this CA (a certificate's digest).
    RestartWorkloads { workloads: Vec<Workload>, ca: String },
    /// Writes ConfigMap `kube-system/kbootstrap` with the digest of a new CA.
    AdoptIdentity(ClusterIdentity),
    /// Removes the record of [`Trust`](Self::Trust).
    ForgetRotation,
    /// Records the nodes of a `reboot` in the cluster. Without any, removes the record.
    RecordBoots(Boots),
    /// Waits until a node is healthy again after a change.
    Settle(Settle),
}

/// A taint as in the API.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct NodeTaint {
    pub key: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<String>,
    pub effect: String,
}

impl Op {
    /// An op without an impact, which removes differences.
    pub fn new(kind: &'static str, what: impl Into<String>, work: Work, timeout_s: u32) -> Self {
        Self { kind, what: what.into(), work, timeout_s, impact: Impact::None, finding: Finding::Differences }
    }

    /// Declares [`Impact::NeedsTurn`].
    pub fn needs_turn(self) -> Self {
        Self { impact: Impact::NeedsTurn, ..self }
    }

    /// Declares [`Impact::StopsMember`].
    pub fn stops_member(self) -> Self {
        Self { impact: Impact::StopsMember, ..self }
    }

    /// The same if `stops` is true. Otherwise the impact stays.
    pub fn stops_member_if(self, stops: bool) -> Self {
        if stops { self.stops_member() } else { self }
    }

    /// Declares [`Impact::Excused`], in place of any other impact.
    pub fn excused(self, excuse: Excuse) -> Self {
        Self { impact: Impact::Excused(excuse), ..self }
    }

    /// Declares what makes the op necessary.
    pub fn found(self, finding: Finding) -> Self {
        Self { finding, ..self }
    }

    /// Its late inputs. Calls of the API have none.
    pub fn inputs(&self) -> &[Late] {
        match &self.work {
            Work::Node { inputs, .. } => inputs,
            Work::Reboot { .. } | Work::Cluster(_) => &[],
        }
    }

    /// SHA-256 (hex) of what the op does: its kind, its script or call, and the names of its late inputs.
    pub fn digest(&self) -> String {
        let mut hash = Sha256::new();
        let mut part = |text: &str| {
            hash.update((text.len() as u64).to_be_bytes());
            hash.update(text);
        };
        part(self.kind);
        part(&self.what);
        match &self.work {
            Work::Node { script, inputs } => {
                part("node");
                part(script);
                part(&format!("{inputs:?}"));
            }
            Work::Reboot { script, .. } => {
                part("reboot");
                part(script);
            }
            Work::Cluster(call) => {
                part("cluster");
                part(&format!("{call:?}"));
            }
        }
        hex(&hash.finalize())
    }
}
