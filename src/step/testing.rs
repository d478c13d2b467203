//! Test helpers for steps: a small cluster, and a shell that runs scripts like a node's batch.

use std::{
    collections::BTreeMap,
    process::{Command, Stdio},
};

use base64::{Engine as _, engine::general_purpose::STANDARD};

use super::Context;
use crate::{
    model::{
        kubernetes::release::Release,
        run::{
            op::Work,
            plan::{Chain, Change, Item, Owner, Plan, Verdict},
            step::StepId,
        },
        spec::cluster::{ClusterSpec, NodeSpec, Role},
        state::{
            facts::{ClusterIdentity, Facts},
            live::{Cluster, Live, LiveNode},
            observe::{CommandSeen, FileSeen, Seen},
        },
        value::{
            hex::sha256,
            name::{ClusterName, NodeName},
        },
    },
    shell::with_library,
};

/// Three control planes and a worker with default settings and Kubernetes 1.30.14.
pub fn spec() -> ClusterSpec {
    let node = |name: &str, ip: &str, role| NodeSpec::new(name.parse().unwrap(), ip.parse().unwrap(), role);
    let nodes = vec![
        node("cp1", "10.0.0.11", Role::ControlPlane),
        node("cp2", "10.0.0.12", Role::ControlPlane),
        node("cp3", "10.0.0.13", Role::ControlPlane),
        node("w1", "10.0.0.21", Role::Worker),
    ];
    let release = Release::of("1.30.14".parse().unwrap()).unwrap();
    ClusterSpec::new(ClusterName::new("lab").unwrap(), release, nodes)
}

/// A cluster that matches [`spec`], for judging one of its nodes.
pub struct World {
    pub spec: ClusterSpec,
    pub seen: Seen,
    pub cluster: Cluster,
    pub facts: BTreeMap<NodeName, Facts>,
    pub ca_crt: Option<String>,
    pub identity: Option<ClusterIdentity>,
}

impl World {
    /// New machines without a cluster.
    pub fn bare() -> Self {
        let mut seen = Seen::default();
        seen.facts.identity.machine_id = "own".into();
        seen.facts.os.arch = "amd64".into();
        Self { spec: spec(), seen, cluster: Cluster::Absent, facts: BTreeMap::new(), ca_crt: None, identity: None }
    }

    /// The same machines in a running cluster with three etcd members.
    pub fn live(node: &str) -> Self {
        let mut world = Self::bare();
        let identity = ClusterIdentity::lab(1);
        let mut live = Live { cluster_info: true, coredns: Some(Default::default()), ..Live::default() };
        live.daemon_sets.insert("kube-system/kube-proxy".into(), Default::default());
        for spec in &world.spec.nodes {
            let machine_id = if spec.name.as_str() == node { "own".into() } else { spec.name.to_string() };
            let mut object = LiveNode { machine_id, ready: true, ..LiveNode::default() };
            if spec.is_control_plane() {
                object.labels.insert("node-role.kubernetes.io/control-plane".into(), String::new());
            }
            live.nodes.insert(spec.name.clone(), object);
        }
        world.cluster = Cluster::Live(Box::new(live));
        let there = &mut world.seen.facts.kubernetes;
        there.identity = Some(identity.clone());
        there.configs = vec!["kubelet.conf".into()];
        let components = ["etcd.yaml", "kube-apiserver.yaml", "kube-controller-manager.yaml", "kube-scheduler.yaml"];
        there.manifests = components.map(String::from).into();
        let mut leader = Facts::default();
        leader.kubernetes.etcd = Some(etcd(&world.spec));
        world.facts.insert("cp1".parse().unwrap(), leader);
        world.identity = Some(identity);
        world.ca_crt = Some("CA\n".into());
        world
    }

    pub fn live_mut(&mut self) -> &mut Live {
        match &mut self.cluster {
            Cluster::Live(live) => live,
            _ => panic!("no running cluster"),
        }
    }

    /// What cp1's etcd reports.
    pub fn etcd_mut(&mut self) -> &mut crate::model::state::facts::Etcd {
        self.facts.values_mut().next().unwrap().kubernetes.etcd.as_mut().unwrap()
    }

    /// Creates a text file on the judged machine.
    pub fn file(&mut self, path: &str, text: &str) {
        self.seen.files.insert(path.into(), text_file(text));
    }

    /// Judges the node with this name.
    pub fn judge<T>(&self, node: &str, judge: impl FnOnce(&Context<'_>) -> T) -> T {
        let leader: NodeName = "cp1".parse().unwrap();
        let node = self.spec.node(&node.parse().unwrap()).expect("a node of the world");
        judge(&Context {
            spec: &self.spec,
            node,
            seen: &self.seen,
            cluster: &self.cluster,
            facts: &self.facts,
            ca_crt: self.ca_crt.as_deref(),
            leader: &leader,
            identity: self.identity.as_ref(),
        })
    }
}

fn etcd(spec: &ClusterSpec) -> crate::model::state::facts::Etcd {
    let members = spec.control_planes().map(|node| crate::model::state::facts::EtcdMember {
        id: node.name.to_string(),
        name: node.name.to_string(),
        peer_urls: vec![format!("https://{}:2380", node.node_ip())],
        learner: false,
    });
    crate::model::state::facts::Etcd { members: members.collect(), ..Default::default() }
}

/// Makes these copies of a key available in the Kubernetes repository.
pub fn offer_keys(seen: &mut Seen, copies: &[&str]) {
    let line = |(index, copy): (usize, &&str)| format!("key {index} {}\n", STANDARD.encode(copy));
    let stdout = copies.iter().enumerate().map(line).collect::<String>().into_bytes();
    seen.commands.insert("repository.kubernetes.key".into(), CommandSeen { code: 0, stdout });
}

/// The key of pkgs.k8s.io, valid until 2026-12-29.
pub const KUBERNETES_KEY: &str = crate::model::value::package::KEY_OF_2024;

/// A file with this content that belongs to root.
pub fn text_file(text: &str) -> FileSeen {
    FileSeen::File {
        mode: 0o644,
        owner: "root".into(),
        group: "root".into(),
        sha256: sha256(text.as_bytes()),
        content: Some(text.as_bytes().to_vec()),
    }
}

/// The change in a verdict. Also checks that a shell can parse all of its scripts.
pub fn change(verdict: Verdict) -> Change {
    let Verdict::Change(change) = verdict else { panic!("not a change: {verdict:?}") };
    for op in &change.ops {
        if let Work::Node { script, .. } = &op.work {
            parses(script).unwrap_or_else(|said| panic!("{}: {said}\n{script}", op.what));
            // A shell also accepts a control character such as the one that `\1` becomes in a plain Rust string.
            let odd = script.chars().find(|letter| letter.is_control() && *letter != '\n' && *letter != '\t');
            assert_eq!(odd, None, "{}: {script}", op.what);
        }
    }
    change
}

/// Checks that a shell can parse all scripts of a change.
pub fn change_parses(verdict: &Verdict) {
    if let Verdict::Change(its) = verdict {
        change(Verdict::Change(its.clone()));
    }
}

/// The reason of a refusal.
pub fn reason(verdict: Verdict) -> String {
    let Verdict::Refused(refusal) = verdict else { panic!("not refused: {verdict:?}") };
    assert!(!refusal.hint.is_empty());
    refusal.reason
}

/// The kinds of a change's ops.
pub fn kinds(change: &Change) -> Vec<&'static str> {
    change.ops.iter().map(|op| op.kind).collect()
}

/// The script of a node op.
pub fn script(change: &Change, op: usize) -> &str {
    match &change.ops[op].work {
        Work::Node { script, .. } | Work::Reboot { script, .. } => script,
        Work::Cluster(_) => panic!("not an op of a node"),
    }
}

/// Runs a script in a real shell with `set -eu`, in a subshell like a batch does. `chown` does nothing, because it needs root. The
/// error is its output.
pub fn sh(script: &str) -> Result<String, String> {
    sh_with(script, &[])
}

/// The same with environment variables such as `PATH` or `KB_IN`.
pub fn sh_with(script: &str, variables: &[(&str, &str)]) -> Result<String, String> {
    let output = Command::new("/bin/sh")
        .arg("-c")
        .arg(format!("set -eu\nchown() {{ :; }}\n(\n{}\n)", with_library(script)))
        .envs(variables.iter().copied())
        .stdin(Stdio::null())
        .output()
        .expect("/bin/sh runs");
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    if output.status.success() { Ok(text(&output.stdout)) } else { Err(text(&output.stderr)) }
}

/// Replaces the script's clock with one in a folder of [`programs`], so that `sleep` takes no time.
pub fn in_no_time(folder: &std::path::Path, script: &str) -> String {
    let clock = folder.join("uptime");
    let clock = clock.to_str().unwrap();
    std::fs::write(clock, "0.00 0.00\n").unwrap();
    let sleep = format!("read -r now rest < {clock}\necho \"$((${{now%.*}} + 1)).00 0.00\" > {clock}");
    programs(folder, &[("sleep", &sleep)]);
    script.replace("/proc/uptime", clock)
}

/// Whether a shell can parse the script. Runs nothing.
fn parses(script: &str) -> Result<(), String> {
    let output = Command::new("/bin/sh").args(["-n", "-c", script]).output().expect("/bin/sh runs");
    if output.status.success() { Ok(()) } else { Err(String::from_utf8_lossy(&output.stderr).into_owned()) }
}

/// Writes programs to a folder and returns a `PATH` that starts with it.
pub fn programs(folder: &std::path::Path, programs: &[(&str, &str)]) -> String {
    use std::os::unix::fs::PermissionsExt;
    for (name, body) in programs {
        let path = folder.join(name);
        std::fs::write(&path, format!("#!/bin/sh\n{body}\n")).unwrap();
        std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o755)).unwrap();
    }
    format!("{}:{}", folder.display(), std::env::var("PATH").unwrap())
}

/// The digest of a plan with only this verdict.
pub fn digest_of(verdict: Verdict) -> String {
    let item = Item::new(StepId::new("a.b"), "", verdict);
    Plan { chains: vec![Chain { owner: Owner::Cluster, items: vec![item] }], ..Plan::default() }.digest()
}
