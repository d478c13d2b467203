//! A cluster in memory that real plans run against.
//!
//! Its machines take locks and batches like real ones, and check that a batch carries the planned scripts. They don't run
//! the scripts: each step has its intended effect on what is observed next. So tests here can show the order of ops, what is
//! refused, and how a command resumes, but not that a script works.

mod backend;

use std::{
    collections::BTreeMap,
    fs,
    path::PathBuf,
    rc::Rc,
    sync::{Arc, Mutex, MutexGuard},
    time::Duration,
};

use bytes::Bytes;
use futures::{FutureExt, future::LocalBoxFuture};
use serde_json::json;

use super::{Recorder, frames, locked, report};
use crate::{
    api::ops::{ActionError, LateContent, Setup, Tell},
    engine::{
        Asking, Backend, Connections, Desired, Failure, Keep, Means, Session, Survey,
        run::{Acting, Ops},
    },
    error::ExitStatus,
    facts::{boot, updates},
    inventory::Draft,
    model::{
        connection::ssh::SshTarget,
        kubernetes::{
            drain::{NodePod, NodeVolume},
            version::KubeVersion,
        },
        run::{
            op::{ClusterOp, Late, Work},
            plan::{Owner, Plan, Verdict},
        },
        spec::cluster::ClusterSpec,
        state::{
            facts::{ClusterIdentity, Etcd, EtcdMember, Kubernetes},
            live::{Cluster, Live, LiveNode, PodSeen, Rollout},
            observe::{CommandSeen, FileSeen, Observation, PackageSeen, Seen},
            rolling::{Boots, Rolling},
        },
        value::{mode::Mode, name::NodeName},
    },
    node::{leave, upgrade},
    pki::SharedPath,
    plan::layout,
    playbook,
    render::network,
    shell,
    step::write,
    transport::{
        Attempt, Cause, Connector, Dial, Effect, Follow, Held, Limits, Observe, Output, Probe, Script, Stream,
        TransportError,
        fake::{FakeNode, says},
    },
};

const INVENTORY: &str = r#"node = [
  { name = "cp1", address = "10.0.0.11", role = "control-plane" },
  { name = "cp2", address = "10.0.0.12", role = "control-plane" },
  { name = "cp3", address = "10.0.0.13", role = "control-plane" },
  { name = "w1", address = "10.0.0.21", role = "worker" },
  { name = "w2", address = "10.0.0.22", role = "worker" },
]

[cluster]
name = "lab"
kubernetes = "1.30.14"
"#;

/// The address of a bare machine that isn't in the inventory.
pub const SPARE: &str = "10.0.0.99";

/// The steps of the built-in playbook whose effects are simulated.
const STEPS: [&str; 4] = ["kubernetes.init", "kubernetes.join", "kubernetes.control-plane", "cluster.coredns"];

/// A running cluster with its inventory and its operator.
pub struct Simulation {
    state: Shared,
    pub folder: tempfile::TempDir,
    inventory: PathBuf,
    pub operator: Recorder,
    pub means: Means,
}

#[derive(Clone)]
struct Shared(Arc<Mutex<State>>);

pub struct State {
    /// By address.
    machines: BTreeMap<String, Machine>,
    /// What the API has, or had when the backup was taken.
    pub live: Live,
    members: Vec<EtcdMember>,
    pub pods: BTreeMap<NodeName, Vec<NodePod>>,
    /// The record of a `reboot`.
    pub boots: Boots,
    /// The version that packages and images come in.
    wanted: KubeVersion,
    /// The plan that is running, without the ops that machines have got.
    running: Arc<Mutex<Plan>>,
    /// What was done, in order: `w1 remove.reset` on a machine, `drain w1` in the API.
    done: Vec<String>,
    /// This is not done, but fails once.
    pub fails: Option<&'static str>,
    /// A lock lasts only as long as its node.
    locks: Vec<Arc<FakeNode>>,
}

struct Machine {
    seen: Seen,
    is_on: bool,
}

impl Simulation {
    pub fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let inventory = folder.path().join("lab.toml");
        fs::write(&inventory, INVENTORY).unwrap();
        let spec = Draft::open(&inventory).unwrap().spec(None).unwrap();
        let operator = Recorder::default();
        let state = Shared(Arc::new(Mutex::new(State::running(&spec, Arc::clone(&operator.running)))));
        let mut playbook = playbook::builtin();
        playbook.steps.retain(|step| STEPS.contains(&step.id.as_str()));
        let means = Means { playbook, reach: Box::new(Arc::new(state.clone())), backend: Rc::new(state.clone()) };
        Self { state, folder, inventory, operator, means }
    }

    pub fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock()
    }

    pub fn session(&self) -> Session<'_> {
        self.operator.session(&self.inventory)
    }

    pub fn draft(&self) -> Draft {
        Draft::open(&self.inventory).unwrap()
    }

    /// The inventory as it is on disk now.
    pub fn spec(&self) -> ClusterSpec {
        self.draft().spec(None).unwrap()
    }

    pub fn inventory_is_unchanged(&self) -> bool {
        fs::read_to_string(&self.inventory).unwrap() == INVENTORY
    }

    /// What was done since the last call.
    pub fn done(&self) -> Done {
        Done(std::mem::take(&mut self.state().done))
    }

    /// Checks that a command was refused for this reason, and has changed nothing.
    #[track_caller]
    pub fn assert_refused(&self, ended: Result<ExitStatus, Failure>, reason: &str) {
        let error = report(ended.unwrap_err());
        assert!(error.contains(reason), "{error}");
        assert_eq!(self.done().0, [""; 0]);
        assert!(self.inventory_is_unchanged());
    }
}

/// A part of the history.
#[derive(Debug)]
pub struct Done(pub Vec<String>);

impl Done {
    pub fn count(&self, part: &str) -> usize {
        self.0.iter().filter(|line| line.contains(part)).count()
    }

    /// Checks that each of these happened, and for the first time after the one before it.
    #[track_caller]
    pub fn assert_order(&self, lines: &[&str]) {
        let at = |line: &&str| self.0.iter().position(|done| done == line);
        let places: Vec<Option<usize>> = lines.iter().map(at).collect();
        assert!(places.iter().all(Option::is_some) && places.is_sorted(), "{places:?} in {:#?}", self.0);
    }
}

impl Machine {
    fn bare(address: &str) -> Self {
        let mut seen = Seen::default();
        seen.facts.identity.machine_id = address.to_owned();
        let mut machine = Self { seen, is_on: true };
        machine.leftovers("");
        machine.says(boot::ASKED, &format!("{:036}\n", 0));
        machine.says(updates::ASKED, "");
        machine
    }

    fn leftovers(&mut self, found: &str) {
        self.says(leave::FOUND, found);
    }

    fn says(&mut self, asked: &str, text: &str) {
        self.seen.commands.insert(asked.into(), CommandSeen { code: 0, stdout: text.into() });
    }

    fn install(&mut self, package: &str, version: KubeVersion) {
        let seen = PackageSeen { version: Some(format!("{version}-1.1")), held: true, broken: None };
        self.seen.packages.insert(package.into(), seen);
    }

    fn serves(&self) -> bool {
        self.is_on && self.seen.facts.kubernetes.readyz.is_some()
    }
}

impl State {
    fn running(spec: &ClusterSpec, running: Arc<Mutex<Plan>>) -> Self {
        let rollout = Rollout { observed: true, desired: 2, updated: 2, available: 2 };
        let live = Live {
            identity: Some(ClusterIdentity::lab(1)),
            kubeadm_config: Some(json!({})),
            cluster_info: true,
            daemon_sets: ["kube-system/kube-proxy", network::FLANNEL].map(|name| (name.into(), rollout.clone())).into(),
            coredns: Some(rollout),
            ..Live::default()
        };
        let mut state = Self {
            machines: [(SPARE.to_owned(), Machine::bare(SPARE))].into(),
            live,
            members: Vec::new(),
            pods: BTreeMap::new(),
            boots: Boots::new(),
            wanted: spec.kubernetes(),
            running,
            done: Vec::new(),
            fails: None,
            locks: Vec::new(),
        };
        for node in &spec.nodes {
            let address = node.address.to_string();
            state.machines.insert(address.clone(), Machine::bare(&address));
            state.on_machine(&node.name, &address, "kubernetes.join");
            if node.is_control_plane() {
                state.on_machine(&node.name, &address, "kubernetes.control-plane");
            }
        }
        state.in_api(&ClusterOp::SpreadCoredns);
        state.done.clear();
        state
    }

    pub fn power_off(&mut self, address: &str) {
        self.machines.get_mut(address).unwrap().is_on = false;
        self.live.nodes.values_mut().filter(|node| node.machine_id == address).for_each(|node| node.ready = false);
    }

    /// Sets a machine's answer to a command.
    pub fn says(&mut self, address: &str, asked: &str, text: &str) {
        self.machines.get_mut(address).unwrap().says(asked, text);
    }

    /// Runs the script of a reboot, and returns its output. If the reboot fails, the machine keeps its boot id.
    fn reboot(&mut self, name: &NodeName, address: &str, script: &str) -> &'static str {
        if script.contains("kb_always=false") {
            return "";
        }
        if self.attempt(format!("{name} reboots")) {
            self.says(address, boot::ASKED, &format!("{:036}\n", rand::random::<u64>()));
        }
        "rebooting\n"
    }

    /// Records something, unless it must fail. Returns whether it succeeds.
    fn attempt(&mut self, what: String) -> bool {
        let fails = self.fails.take_if(|fails| **fails == *what).is_some();
        self.done.extend((!fails).then_some(what));
        !fails
    }

    /// The effect of a step on a machine.
    fn on_machine(&mut self, name: &NodeName, address: &str, step: &str) {
        let (machine, version) = (self.machines.get_mut(address).unwrap(), self.wanted);
        let there = &mut machine.seen.facts.kubernetes;
        match step {
            "kubernetes.init" => {
                there.restoring = false;
                self.members.clear();
                self.live.coredns_pods.clear();
                self.on_machine(name, address, "kubernetes.join");
                self.on_machine(name, address, "kubernetes.control-plane");
            }
            "kubernetes.join" => {
                (there.identity, there.configs) = (self.live.identity.clone(), vec!["kubelet.conf".into()]);
                machine.leftovers("link cni0\n");
                let (machine_id, internal_ips) = (address.to_owned(), vec![address.to_owned()]);
                let object = LiveNode { machine_id, internal_ips, ready: true, ..LiveNode::default() };
                self.live.nodes.insert(name.clone(), object);
                self.on_machine(name, address, "upgrade.kubelet");
            }
            "kubernetes.control-plane" => {
                there.manifests =
                    upgrade::COMPONENTS.iter().chain(&["etcd"]).map(|pod| format!("{pod}.yaml")).collect();
                there.configs.push("admin.conf".into());
                (there.etcd_data, there.readyz) = (true, Some(200));
                let labels = &mut self.live.nodes.get_mut(name).unwrap().labels;
                labels.insert("node-role.kubernetes.io/control-plane".into(), String::new());
                let peer_urls = vec![format!("https://{address}:2380")];
                self.members.push(EtcdMember { id: address.into(), name: name.to_string(), peer_urls, learner: false });
                self.start_static_pods(name);
            }
            "upgrade.kubeadm-package" => machine.install("kubeadm", version),
            "upgrade.kubeadm" => {
                let content = Some(format!("{} apply", version.tag()).into_bytes());
                let (owner, group) = ("root".into(), "root".into());
                let stamp = FileSeen::File { mode: 0o644, owner, group, sha256: String::new(), content };
                machine.seen.files.insert(format!("{}/kubeadm-upgrade", write::STAMPS), stamp);
                if machine.serves() {
                    self.start_static_pods(name);
                }
            }
            "upgrade.kubelet" => {
                machine.install("kubeadm", version);
                machine.install("kubelet", version);
                self.live.nodes.get_mut(name).unwrap().kubelet = version.tag();
            }
            "patch.updates" => machine.says(updates::ASKED, ""),
            "remove.api-server" => (there.manifests, there.readyz) = (Vec::new(), None),
            "remove.reset" | "restore.stop" => {
                *there = Kubernetes { identity: there.identity.take(), ..Kubernetes::default() };
            }
            "remove.clean" => {
                there.identity = None;
                machine.leftovers("");
            }
            "restore.files" => {
                there.shared_pki = SharedPath::ALL.map(|path| path.as_str().to_owned()).into();
                (there.identity, there.restoring) = (self.live.identity.clone(), true);
            }
            _ => {}
        }
    }

    fn start_static_pods(&mut self, node: &NodeName) {
        for component in upgrade::COMPONENTS {
            let image = format!("registry.k8s.io/{component}:{}", self.wanted.tag());
            let pod = PodSeen { image, ready: true, ..PodSeen::default() };
            self.live.static_pods.insert((node.clone(), component.into()), pod);
        }
    }

    /// The effect of an op on the API. Returns whether it succeeds.
    fn in_api(&mut self, op: &ClusterOp) -> bool {
        let what = match op {
            ClusterOp::Cordon { node } => format!("cordon {node}"),
            ClusterOp::Drain { node, .. } => format!("drain {node}"),
            ClusterOp::Uncordon { node } => format!("uncordon {node}"),
            ClusterOp::RemoveEtcdMember { node, .. } => format!("remove member {node}"),
            ClusterOp::DeleteNode { node, .. } => format!("delete {node}"),
            ClusterOp::SpreadCoredns => "spread CoreDNS".to_owned(),
            ClusterOp::Return { .. } => "return traffic".to_owned(),
            ClusterOp::RecordBoots(boots) => {
                self.boots.clone_from(boots);
                return true;
            }
            _ => return true,
        };
        if !self.attempt(what) {
            return false;
        }
        match op {
            ClusterOp::Cordon { node } | ClusterOp::Uncordon { node } => {
                let (object, closed) = (self.live.nodes.get_mut(node).unwrap(), matches!(op, ClusterOp::Cordon { .. }));
                (object.unschedulable, object.cordoned) = (closed, closed);
            }
            ClusterOp::Drain { node, .. } => drop(self.pods.remove(node)),
            ClusterOp::RemoveEtcdMember { node, .. } => self.members.retain(|member| member.name != node.as_str()),
            ClusterOp::DeleteNode { node, .. } => drop(self.live.nodes.remove(node)),
            _ => {
                let pod = |node: &str| (node.to_owned(), PodSeen { node: Some(node.into()), ..PodSeen::default() });
                self.live.coredns_pods = ["cp1", "cp2"].map(pod).into();
            }
        }
        true
    }

    /// Takes the next op for a node out of the running plan. Returns its script, its step, and whether it ends that step.
    fn next_op(&self, node: &NodeName) -> (String, String, bool) {
        let mut plan = self.running.lock().unwrap();
        let chain = plan.chains.iter_mut().find(|chain| chain.owner == Owner::Node(node.clone())).unwrap();
        for item in &mut chain.items {
            if let Verdict::Change(change) = &mut item.verdict
                && let Some(Work::Node { script, .. }) = change.ops.first().map(|op| op.work.clone())
            {
                change.ops.remove(0);
                return (script, item.step.to_string(), change.ops.is_empty());
            }
        }
        panic!("{node} got more ops than the plan has");
    }

    /// Runs a batch, and returns its frames.
    fn batch(&mut self, node: &NodeName, address: &str, text: &str) -> Vec<String> {
        let mut frames = Vec::new();
        for number in (0..).take_while(|number| text.contains(&format!(".new/{number}.sh"))) {
            let (script, step, ends_step) = self.next_op(node);
            let sent = shell::print_bytes(script.as_bytes(), "");
            assert!(text.contains(sent.lines().nth(1).unwrap()), "{node} didn't get the script of {step}");
            frames.push(format!("start {number}"));
            if ends_step {
                if !self.attempt(format!("{node} {step}")) {
                    frames.extend([format!("done {number} 1"), "end exit-code exited 1".to_owned()]);
                    return frames;
                }
                self.on_machine(node, address, &step);
            }
            frames.push(format!("done {number} 0"));
        }
        frames.push("end success exited 0".to_owned());
        frames
    }

    /// The ID of etcd's leader, if a majority of the members runs.
    fn leader(&self) -> Option<String> {
        let runs = |member: &&EtcdMember| {
            let machine = &self.machines[&member.id];
            machine.is_on && machine.seen.facts.kubernetes.etcd_data
        };
        let running: Vec<&EtcdMember> = self.members.iter().filter(runs).collect();
        (running.len() * 2 > self.members.len()).then(|| running[0].id.clone())
    }

    fn observation(&self, address: &str) -> Observation {
        let Some(machine) = self.machines.get(address).filter(|machine| machine.is_on) else {
            return Observation::Unknown { error: format!("no route to {address}"), hint: None };
        };
        let mut seen = machine.seen.clone();
        let there = &mut seen.facts.kubernetes;
        if there.etcd_data && self.members.iter().any(|member| member.id == address) {
            let (members, leader) = (self.members.clone(), self.leader());
            let kubeadm_config = leader.is_some().then_some(true);
            there.etcd = Some(Etcd { members, leader, member: address.into(), kubeadm_config, ..Etcd::default() });
        }
        Observation::Seen(Box::new(seen))
    }

    fn cluster(&self) -> Cluster {
        if self.leader().is_some() && self.machines.values().any(Machine::serves) {
            Cluster::Live(Box::new(self.live.clone()))
        } else if self.machines.values().any(|machine| machine.seen.facts.kubernetes.etcd_data) {
            Cluster::Unknown { reason: "etcd has no quorum".to_owned() }
        } else {
            Cluster::Absent
        }
    }
}

impl Shared {
    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap()
    }
}
