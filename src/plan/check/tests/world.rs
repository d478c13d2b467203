//! Random clusters: any shape, with nodes that are down or that an interrupted run left half done.

use std::collections::BTreeMap;

use rand::{
    Rng,
    rngs::StdRng,
    seq::{IndexedRandom, SliceRandom},
};
use serde_json::json;

use crate::{
    model::{
        kubernetes::release::Release,
        run::step::{Action, Step, StepKind},
        spec::{
            cluster::{ClusterSpec, NodeSpec, Role},
            encryption::EncryptionProvider,
            etcd::EtcdLayout,
        },
        state::{
            facts::{ClusterIdentity, Disk, Encryption, EncryptionFile, Etcd, EtcdMember},
            live::{Cluster, Live, LiveNode, PodSeen},
            observe::{CommandSeen, Observation, PackageSeen, Seen, UnitSeen},
        },
        value::name::{ClusterName, NodeName},
    },
    node,
    pki::SharedPath,
    plan::{Input, expand},
    playbook::{self, Playbook},
    render::{self, static_pods::Component},
    step::testing::text_file,
};

pub const OLD: &str = "1.30.14";
pub const NEW: &str = "1.31.13";

/// One to five control planes and up to four workers in any order, with either layout of etcd.
pub fn shape(random: &mut StdRng) -> ClusterSpec {
    let (control_planes, workers) = (random.random_range(1..=5_u8), random.random_range(0..=4_u8));
    let node = |name: String, host: u8, role| NodeSpec::new(name.parse().unwrap(), [10, 0, 0, host].into(), role);
    let mut nodes: Vec<_> = (1..=control_planes).map(|at| node(format!("cp{at}"), at, Role::ControlPlane)).collect();
    nodes.extend((1..=workers).map(|at| node(format!("w{at}"), 20 + at, Role::Worker)));
    nodes.shuffle(random);
    let mut spec = ClusterSpec::new(ClusterName::new("lab").unwrap(), release(OLD), nodes);
    spec.etcd = *EtcdLayout::ALL.choose(random).unwrap();
    choose_witness(&mut spec, random);
    spec
}

pub fn release(version: &str) -> Release {
    Release::of(version.parse().unwrap()).unwrap()
}

pub fn choose_witness(spec: &mut ClusterSpec, random: &mut StdRng) {
    let needs_one = spec.etcd == EtcdLayout::Service && spec.control_planes().count().is_multiple_of(2);
    let workers: Vec<NodeName> = spec.workers().map(|node| node.name.clone()).collect();
    spec.witness = workers.choose(random).filter(|_| needs_one).cloned();
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    Healthy,
    Silent,
    Bare,
    HalfJoined,
    MemberDown,
}

pub struct World {
    pub spec: ClusterSpec,
    pub observations: BTreeMap<NodeName, Observation>,
    pub cluster: Cluster,
    pub steps: BTreeMap<NodeName, Vec<Step>>,
    pub cluster_steps: Vec<Step>,
}

impl World {
    fn new(spec: ClusterSpec) -> Self {
        let bare = |node: &NodeSpec| {
            let mut seen = Seen::default();
            seen.facts.identity.machine_id = node.name.to_string();
            seen.facts.disks.insert("/".into(), Disk { size_bytes: 99 << 30, free_bytes: 50 << 30 });
            seen.commands.insert(node::leave::FOUND.into(), CommandSeen { code: 0, stdout: b"link cni0\n".to_vec() });
            (node.name.clone(), Observation::Seen(Box::new(seen)))
        };
        let observations = spec.nodes.iter().map(bare).collect();
        Self { spec, observations, cluster: Cluster::Absent, steps: BTreeMap::new(), cluster_steps: Vec::new() }
    }

    /// Before the API answers for the first time: from bare machines to an unfinished init or restore.
    pub fn forming(random: &mut StdRng) -> Self {
        let mut world = Self::new(shape(random));
        world.spec.encryption = random.random_bool(0.3).then_some(EncryptionProvider::Secretbox);
        let spec = world.spec.clone();
        let first = spec.control_planes().next().unwrap();
        if random.random_bool(0.7) {
            let there = &mut world.seen(&first.name).unwrap().facts.kubernetes;
            there.identity = Some(ClusterIdentity::lab(1));
            there.shared_pki = SharedPath::ALL.map(|path| path.to_string()).into();
            there.ca_crt = Some("CA\n".into());
            there.restoring = random.random_bool(0.4);
            if random.random_bool(0.4) {
                there.configs = vec!["admin.conf".into()];
                world.cluster = Cluster::HalfFormed { node: first.name.clone(), reason: "killed".into() };
            }
        }
        for node in &spec.nodes {
            if spec.etcd == EtcdLayout::Service && random.random_bool(0.3) {
                run_service(world.seen(&node.name).unwrap(), &render::etcd::unit(&spec, node));
            }
            if !node.is_control_plane() && random.random_bool(0.15) {
                world.silence(&node.name);
            }
        }
        world.expand(random);
        world
    }

    /// A running cluster. Each node has this chance of trouble, and each member that of a changed setting.
    pub fn running(spec: ClusterSpec, random: &mut StdRng, trouble: f64, drift: f64) -> Self {
        let mut world = Self::new(spec.clone());
        let service = spec.etcd == EtcdLayout::Service;
        let first = spec.control_planes().next().unwrap();
        let state = |node: &NodeSpec| match node.name != first.name && random.random_bool(trouble) {
            true => *[State::Silent, State::Bare, State::HalfJoined, State::MemberDown].choose(random).unwrap(),
            false => State::Healthy,
        };
        let states: Vec<State> = spec.nodes.iter().map(state).collect();
        let mut members = Vec::new();
        for (node, state) in spec.nodes.iter().zip(&states) {
            // The witness may be moving to another worker.
            let moves = service && !node.is_control_plane() && random.random_bool(trouble);
            if *state != State::Bare && spec.is_member(node) != moves {
                let (name, peer_urls) = (node.name.to_string(), vec![render::etcd::peer_url(node)]);
                members.push(EtcdMember { id: name.clone(), name, peer_urls, learner: *state == State::HalfJoined });
            }
        }
        let mut live = Live {
            identity: Some(ClusterIdentity::lab(1)),
            kubeadm_config: Some(render::kubeadm::cluster(&spec)),
            kubelet_config: random.random_bool(0.5).then(|| json!({})),
            cluster_info: true,
            ..Live::default()
        };
        for (node, state) in spec.nodes.iter().zip(states).filter(|(_, state)| *state != State::Bare) {
            let name = &node.name;
            let mut object =
                LiveNode { machine_id: name.to_string(), ready: state != State::Silent, ..LiveNode::default() };
            let seen = world.seen(name).unwrap();
            if random.random_bool(0.5) {
                // They have no stamps, so they restart.
                seen.units.extend(["containerd.service", "kube-endpoint.service"].map(|unit| (unit.into(), active())));
            }
            let there = &mut seen.facts.kubernetes;
            there.identity = Some(ClusterIdentity::lab(1));
            there.configs = vec!["kubelet.conf".into()];
            if node.is_control_plane() {
                there.shared_pki = SharedPath::ALL.map(|path| path.to_string()).into();
                there.ca_crt = Some("CA\n".into());
            }
            if node.is_control_plane() && state != State::HalfJoined {
                object.labels.insert("node-role.kubernetes.io/control-plane".into(), String::new());
                let pods = Component::ALL.into_iter().filter(|component| !service || *component != Component::Etcd);
                there.manifests = pods.map(|component| format!("{}.yaml", component.name())).collect();
                (there.etcd_data, there.readyz) = (!service, Some(200));
            }
            if members.iter().any(|member| member.name == name.as_str()) {
                there.etcd = (state == State::Healthy).then(|| Etcd {
                    members: members.clone(),
                    leader: Some(first.name.to_string()),
                    member: name.to_string(),
                    kubeadm_config: Some(true),
                    db_bytes: 400 << 20,
                    db_in_use_bytes: if random.random_bool(0.7) { 100 << 20 } else { 400 << 20 },
                    ..Etcd::default()
                });
                match (service, random.random_bool(drift)) {
                    (true, true) => run_service(seen, "another unit"),
                    (true, false) => run_service(seen, &render::etcd::unit(&spec, node)),
                    (false, true) => {
                        let manifest = "spec:\n  containers:\n  - command: [etcd]\n    image: etcd:3.5.21-0\n";
                        seen.files.insert(Component::Etcd.manifest(), text_file(manifest));
                    }
                    (false, false) => {}
                }
            }
            live.nodes.insert(name.clone(), object);
            if state == State::Silent {
                world.silence(name);
            }
        }
        world.cluster = Cluster::Live(Box::new(live));
        world.expand(random);
        world
    }

    /// Gives each node the steps of the built-in playbook that decide the order, and some of the others. The machines have
    /// none of their files and packages, so a step that is left out stands for one that is satisfied.
    pub fn expand(&mut self, random: &mut StdRng) {
        thread_local!(static PLAYBOOK: Playbook = playbook::builtin());
        PLAYBOOK.with(|playbook| {
            self.cluster_steps = expand::cluster_steps(playbook, &self.spec);
            for node in &self.spec.nodes {
                let mut steps = expand::node_steps(playbook, &self.spec, node);
                steps.retain(|step| match step.kind {
                    // Nothing was read for it, so its state is unknown.
                    StepKind::Action(Action::ImageMirrors) => random.random_bool(0.02),
                    StepKind::Action(action) => !matches!(action, Action::BackupSchedule | Action::VolumeBackups),
                    StepKind::Service(_) | StepKind::Images(_) => random.random_bool(0.5),
                    StepKind::File(_) => random.random_bool(0.2),
                    _ => false,
                });
                self.steps.insert(node.name.clone(), steps);
            }
        });
    }

    /// Wants encryption, and gives each control plane one of these lists of providers.
    pub fn encrypt(&mut self, random: &mut StdRng, lists: &[&[&str]]) {
        self.spec.encryption = Some(EncryptionProvider::Secretbox);
        let (spec, pending) = (self.spec.clone(), random.random_bool(0.2));
        self.live().kubeadm_config = Some(render::kubeadm::cluster(&spec));
        for node in spec.control_planes() {
            let providers = lists.choose(random).unwrap();
            let file = (!providers.is_empty()).then(|| EncryptionFile {
                providers: providers.iter().map(ToString::to_string).collect(),
                sha256: providers.join(","),
                mode: "600 root:root".into(),
            });
            if let Some(seen) = self.seen(&node.name) {
                seen.facts.kubernetes.encryption = Some(Encryption { flag: file.is_some(), file, pending });
            }
        }
    }

    /// Gives a node's servers, and its kubelet, these versions.
    pub fn run_versions(&mut self, node: &NodeSpec, servers: &str, kubelet: &str) {
        let Some(seen) = self.seen(&node.name) else { return };
        let package = PackageSeen { version: Some(format!("{kubelet}-1.1")), held: true, broken: None };
        seen.packages.extend(["kubelet", "kubeadm", "kubectl"].map(|name| (name.into(), package.clone())));
        seen.files.insert("/var/lib/kbootstrap/stamps/kubeadm-upgrade".into(), text_file(&format!("v{servers} node")));
        let live = self.live();
        live.nodes.entry(node.name.clone()).and_modify(|object| object.kubelet = format!("v{kubelet}"));
        for component in node::upgrade::COMPONENTS.into_iter().filter(|_| node.is_control_plane()) {
            let pod = PodSeen { image: format!("{component}:v{servers}"), ready: true, ..PodSeen::default() };
            live.static_pods.insert((node.name.clone(), component.into()), pod);
        }
    }

    pub fn seen(&mut self, node: &NodeName) -> Option<&mut Seen> {
        match self.observations.get_mut(node)? {
            Observation::Seen(seen) => Some(seen),
            Observation::Unknown { .. } => None,
        }
    }

    pub fn live(&mut self) -> &mut Live {
        let Cluster::Live(live) = &mut self.cluster else { panic!("no running cluster") };
        live
    }

    pub fn silence(&mut self, node: &NodeName) {
        self.observations.insert(node.clone(), Observation::Unknown { error: "timed out".into(), hint: None });
        if let Cluster::Live(live) = &mut self.cluster {
            live.nodes.entry(node.clone()).and_modify(|object| object.ready = false);
        }
    }

    pub fn input(&self) -> Input<'_> {
        let Self { spec, observations, cluster, steps, cluster_steps } = self;
        Input { spec, steps, cluster_steps, observations, cluster }
    }
}

fn active() -> UnitSeen {
    UnitSeen { active: "active".into(), enabled: "enabled".into(), ..UnitSeen::default() }
}

/// Makes etcd run as a service with this unit.
pub fn run_service(seen: &mut Seen, unit: &str) {
    seen.files.insert(render::etcd::UNIT_PATH.into(), text_file(unit));
    seen.units.insert(EtcdLayout::UNIT.into(), active());
    seen.facts.kubernetes.etcd_service = true;
}
