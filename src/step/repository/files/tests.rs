//! Release files with the real apt and dpkg.

use std::fs;

use super::*;
use crate::{
    model::{
        run::{op::Work, step::PackageWish},
        state::observe::PackageSeen,
        value::{hex::sha256, package::Source},
    },
    step::{
        apt::testing::Machine,
        packages, repository,
        testing::{World, change, offer_keys, reason},
    },
};

const LIST: &str = "/etc/apt/sources.list.d/kubernetes.list";

fn world(version: &str) -> World {
    let mut world = World::bare();
    world.spec.release = version.parse().unwrap();
    world.spec.repository.source = Some(Source::Files);
    world
}

fn verdict(world: &World) -> Verdict {
    world.judge("w1", |context| repository::judge(&render::packages::repository(&world.spec), context))
}

/// A machine with a server of release files in its folder. Its own repository has upstream's kubelet 1.30.3.
struct Node {
    machine: Machine,
    world: World,
}

impl Node {
    fn new() -> Self {
        let offered =
            [("iptables", "1", ""), ("mount", "1", ""), ("util-linux", "1", ""), ("kubelet", "1.30.3-1.1", "")];
        let machine = Machine::offering(&offered);
        let mut world = world("1.30.3");
        world.seen.facts.os.arch = machine.run("dpkg --print-architecture").unwrap().trim().to_owned();
        let mut node = Self { machine, world };
        node.publish("1.30.3");
        node
    }

    fn files(&self) -> Vec<ReleaseFile> {
        self.world.judge("w1", needed)
    }

    fn on_server(&self, text: &str) -> String {
        text.replace("https://", &format!("{}/", self.machine.at("server").display()))
    }

    /// Publishes the files of a version, and puts it and its checksums into the inventory.
    fn publish(&mut self, version: &str) {
        self.world.spec.release = version.parse().unwrap();
        for file in self.files() {
            let path = self.on_server(&file.url);
            let (folder, name) = path.rsplit_once('/').unwrap();
            let make = match file.package {
                "cri-tools" => format!("echo {version} > crictl; tar -czf {name} crictl"),
                "kubernetes-cni" => format!("mkdir all; echo {version} > all/bridge; tar -czf {name} -C all ."),
                _ => format!("echo {version} > {name}"),
            };
            self.machine.run(&format!("mkdir -p {folder}; cd {folder}; {make}")).unwrap();
            self.world.spec.repository.sha256.insert(file.key, sha256(fs::read(path).unwrap()).parse().unwrap());
        }
    }

    fn run(&self, op: &Op) -> Result<String, String> {
        let Work::Node { script, .. } = &op.work else { panic!("{op:?}") };
        self.machine.run(&self.on_server(&script.replace("https://", "copy:https://")))
    }

    fn download(&self) -> Result<String, String> {
        self.run(&change(verdict(&self.world)).ops[0])
    }

    /// Runs both steps, and observes the packages.
    fn install(&mut self) {
        self.download().unwrap();
        let wish = |package| PackageWish { package, hold: true, unless: None };
        let wishes: Vec<PackageWish> = render::packages::kubernetes(&self.world.spec).into_iter().map(wish).collect();
        let install = change(self.world.judge("w1", |context| packages::judge(&wishes, context)));
        self.run(&install.ops[0]).unwrap();
        observe(&mut self.world, &self.machine.installed().join("\n"));
        assert!(matches!(self.world.judge("w1", |context| packages::judge(&wishes, context)), Verdict::Satisfied));
    }

    fn read(&self, path: &str) -> String {
        fs::read_to_string(self.machine.at(path)).unwrap()
    }
}

/// `installed` has lines such as `kubelet 1.30.3-1.1 hold`.
fn observe(world: &mut World, installed: &str) {
    for line in installed.lines() {
        let words: Vec<&str> = line.split(' ').collect();
        let package = PackageSeen { version: Some(words[1].into()), held: words.contains(&"hold"), broken: None };
        world.seen.packages.insert(words[0].into(), package);
    }
}

#[test]
fn files_are_installed_held_and_upgraded() {
    let mut node = Node::new();
    node.install();
    assert!(node.machine.installed().contains(&"kubelet 1.30.3-0kb1 hold".to_owned()));
    for program in ["usr/bin/kubelet", "usr/bin/kubeadm", "usr/bin/kubectl", "usr/bin/crictl", "opt/cni/bin/bridge"] {
        assert_eq!(node.read(program), "1.30.3\n");
    }
    fs::write(node.machine.at("etc/default/kubelet"), "KUBELET_EXTRA_ARGS=--v=2\n").unwrap();

    node.publish("1.37.3");
    node.install();
    assert_eq!(node.read("usr/bin/kubelet"), "1.37.3\n");
    assert_eq!(node.read("usr/bin/crictl"), "1.37.3\n");
    assert_eq!(node.read("etc/default/kubelet"), "KUBELET_EXTRA_ARGS=--v=2\n");
    assert!(!node.machine.run(&format!("ls {FOLDER}")).unwrap().contains("1.30"), "old packages are deleted");
    let update = node.machine.run("apt-get update --error-on=any 2>&1").unwrap();
    assert!(!update.contains("W: "), "{update}");
}

#[test]
fn a_changed_file_is_refused_and_the_next_run_continues() {
    let mut node = Node::new();
    let files = node.files();
    let kubectl = node.on_server(&files[2].url);
    fs::write(&kubectl, "changed").unwrap();
    let error = node.download().unwrap_err();
    assert!(error.contains(&format!("kubectl is {}, but", sha256("changed"))), "{error}");
    assert!(!node.machine.at(&LIST[1..]).exists());
    assert!(!node.machine.run(&format!("ls {FOLDER}")).unwrap().contains("kubectl"));

    fs::write(&kubectl, "1.30.3\n").unwrap();
    fs::remove_file(node.on_server(&files[0].url)).unwrap();
    node.install();
    assert_eq!(node.read("usr/bin/kubelet"), "1.30.3\n", "it isn't downloaded twice");
}

#[test]
fn the_probe_names_a_missing_file() {
    let node = Node::new();
    node.machine.run("mkdir -p /etc/ssl/certs; echo . > /etc/ssl/certs/ca-certificates.crt").unwrap();
    let files = node.files();
    let probe = node.world.judge("w1", |context| probe(&files, context));
    assert_eq!(node.run(&probe).unwrap(), "");
    let crictl = node.on_server(&files[3].url);
    fs::remove_file(&crictl).unwrap();
    assert!(node.run(&probe).unwrap_err().contains(&format!("can't download copy:{crictl}")));
}

#[test]
fn only_a_version_that_must_be_installed_needs_checksums() {
    let mut world = world("1.30.2");
    let missing = "kubelet-1.30.2-amd64, kubeadm-1.30.2-amd64, kubectl-1.30.2-amd64";
    assert_eq!(reason(verdict(&world)), format!("these release files have no checksum: {missing}"));

    let installed =
        "kubelet 1.30.2-1.1\nkubeadm 1.30.2-1.1\nkubectl 1.30.2-1.1\ncri-tools 1.30.0-1.1\nkubernetes-cni 1";
    observe(&mut world, installed);
    assert!(matches!(verdict(&world), Verdict::Satisfied));
    world.file(LIST, "deb https://pkgs.k8s.io/core:/stable:/v1.30/deb/ /\n");
    let turn_off = change(verdict(&world));
    assert_eq!(turn_off.diff, [format!("- {LIST}: the installed packages stay")]);
    assert_eq!(turn_off.disrupts, None);
}

#[test]
fn a_node_of_format_4_stays_as_it_is_unless_its_repository_is_gone() {
    let mut world = world("1.30.3");
    observe(&mut world, include_str!("format-4/installed.txt"));
    world.file(LIST, include_str!("format-4/kubernetes.list"));
    assert!(change(verdict(&world)).diff[0].starts_with(&format!("- {LIST}")));
    world.file("/var/lib/kbootstrap-packages/Release", "Origin: kbootstrap\n");
    assert!(matches!(verdict(&world), Verdict::Satisfied));
}

#[test]
fn a_node_that_has_fallen_back_does_not_depend_on_the_repository() {
    let mut world = world("1.30.3");
    world.spec.repository.source = None;
    offer_keys(&mut world.seen, &[]);
    assert!(reason(verdict(&world)).starts_with("no signing key"), "a new node does");
    observe(&mut world, include_str!("format-4/installed.txt"));
    assert!(matches!(verdict(&world), Verdict::Satisfied));
}
