//! The observed cluster of these tests.

use super::*;

/// Three control planes and three workers, all at 1.30.14.
pub struct World {
    pub spec: ClusterSpec,
    pub observations: BTreeMap<NodeName, Observation>,
    pub live: Live,
    pub rolling: Rolling,
    pub terms: RollTerms,
    pub later: Vec<Release>,
}

impl World {
    pub fn new(target: &str) -> Self {
        let worker = |name: &str, ip: &str| NodeSpec::new(name.parse().unwrap(), ip.parse().unwrap(), Role::Worker);
        let mut nodes = crate::step::testing::spec().nodes;
        nodes.extend([worker("w2", "10.0.0.22"), worker("w3", "10.0.0.23")]);
        let release = Release::of(target.parse().unwrap()).unwrap();
        let spec = ClusterSpec::new(ClusterName::new("lab").unwrap(), release, nodes);
        let mut world = Self {
            observations: BTreeMap::new(),
            live: Live::default(),
            rolling: Rolling::default(),
            terms: RollTerms::default(),
            later: Vec::new(),
            spec,
        };
        let members: Vec<EtcdMember> = world
            .spec
            .control_planes()
            .map(|node| EtcdMember { id: node.name.to_string(), name: node.name.to_string(), ..EtcdMember::default() })
            .collect();
        for node in world.spec.nodes.clone() {
            let mut seen = Seen::default();
            crate::step::testing::offer_keys(&mut seen, &[crate::step::testing::KUBERNETES_KEY]);
            seen.facts.disks.insert("/".into(), Disk { size_bytes: 20 << 30, free_bytes: 10 << 30 });
            seen.facts.kubernetes.configs = vec!["kubelet.conf".into()];
            let mut object = LiveNode { ready: true, ..LiveNode::default() };
            if node.is_control_plane() {
                object.labels.insert("node-role.kubernetes.io/control-plane".into(), String::new());
                seen.facts.kubernetes.readyz = Some(200);
                seen.facts.kubernetes.etcd = Some(Etcd {
                    members: members.clone(),
                    leader: Some("cp1".into()),
                    member: node.name.to_string(),
                    kubeadm_config: Some(true),
                    ..Etcd::default()
                });
            }
            world.observations.insert(node.name.clone(), Observation::Seen(Box::new(seen)));
            world.live.nodes.insert(node.name.clone(), object);
            world.kubelet(node.name.as_str(), "1.30.14");
            world.pods(node.name.as_str(), "1.30.14");
        }
        world.live.coredns_pods.insert("a".into(), pod("registry.k8s.io/coredns/coredns:v1.11.3"));
        world
    }

    pub fn seen(&mut self, node: &str) -> &mut Seen {
        match self.observations.get_mut(&name(node)).unwrap() {
            Observation::Seen(seen) => seen,
            Observation::Unknown { .. } => panic!(),
        }
    }

    pub fn package(&mut self, node: &str, version: &str) {
        let seen = PackageSeen { version: Some(format!("{version}-1.1")), held: true, broken: None };
        for package in ["kubelet", "kubeadm", "kubectl"] {
            self.seen(node).packages.insert(package.into(), seen.clone());
        }
    }

    /// Package and running kubelet.
    pub fn kubelet(&mut self, node: &str, version: &str) {
        self.package(node, version);
        self.live.nodes.get_mut(&name(node)).unwrap().kubelet = format!("v{version}");
    }

    pub fn pods(&mut self, node: &str, version: &str) {
        if self.spec.node(&name(node)).unwrap().is_control_plane() {
            for component in node::upgrade::COMPONENTS {
                let image = format!("registry.k8s.io/{component}:v{version}");
                self.live.static_pods.insert((name(node), component.into()), pod(&image));
            }
        }
    }

    pub fn stamp(&mut self, node: &str, text: &str) {
        let file = FileSeen::File {
            mode: 0o644,
            owner: "root".into(),
            group: "root".into(),
            sha256: String::new(),
            content: Some(text.as_bytes().to_vec()),
        };
        self.seen(node).files.insert(STAMP.into(), file);
    }

    pub fn rolled(&mut self, node: &str) {
        self.kubelet(node, "1.31.13");
        self.pods(node, "1.31.13");
    }

    /// The spec wants another containerd than all nodes have.
    pub fn with_another_runtime() -> Self {
        let mut world = Self::new("1.30.14");
        world.spec.runtime.version = Some(NEWER.parse().unwrap());
        for node in world.spec.nodes.clone() {
            world.runtime(node.name.as_str(), OLDER);
        }
        world
    }

    pub fn runtime(&mut self, node: &str, version: &str) {
        let seen = PackageSeen { version: Some(version.into()), held: true, broken: None };
        self.seen(node).packages.insert("containerd".into(), seen);
    }

    /// Only the playbook's steps that depend on versions, because these machines have nothing else.
    pub fn steps(&self) -> BTreeMap<NodeName, Vec<Step>> {
        let playbook = playbook::builtin();
        let wanted = ["packages.repository", "packages.install", "runtime.images", "preflight.repository"];
        let steps = self.spec.nodes.iter().map(|node| {
            let mut steps = expand::node_steps(&playbook, &self.spec, node);
            steps.retain(|step| wanted.contains(&step.id.as_str()));
            for step in &mut steps {
                // These machines have only Kubernetes' own packages, and the runtime where it matters.
                if let crate::model::run::step::StepKind::Packages(wishes) = &mut step.kind {
                    wishes.retain(|wish| {
                        let package = &wish.package;
                        let runtime = package.name == "containerd" && package.version.is_some();
                        runtime || ["kubelet", "kubeadm", "kubectl"].contains(&package.name.as_str())
                    });
                }
            }
            (node.name.clone(), steps)
        });
        steps.collect()
    }

    pub fn is_due(&self) -> bool {
        let cluster = Cluster::Live(Box::new(self.live.clone()));
        is_due(&self.base(&self.steps(), &cluster))
    }

    pub fn base<'a>(&'a self, steps: &'a BTreeMap<NodeName, Vec<Step>>, cluster: &'a Cluster) -> build::Input<'a> {
        build::Input { spec: &self.spec, steps, cluster_steps: &[], observations: &self.observations, cluster }
    }

    pub fn plan(&self) -> Plan {
        let (steps, cluster) = (self.steps(), Cluster::Live(Box::new(self.live.clone())));
        let input =
            Input { base: self.base(&steps, &cluster), rolling: &self.rolling, later: &self.later, terms: self.terms };
        crate::plan::check::passed(build(&input).unwrap())
    }

    #[track_caller]
    pub fn refused(&self, step: &str) -> String {
        let plan = self.plan();
        let found: Vec<_> = plan.refusals().map(|(_, item, refusal)| (item.step.as_str(), refusal)).collect();
        assert_eq!(found.iter().map(|(step, _)| *step).collect::<Vec<_>>(), [step]);
        assert!(!found[0].1.hint.is_empty());
        found[0].1.reason.clone()
    }
}
