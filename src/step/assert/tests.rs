//! Tests each condition: what passes, what is refused, and why.

use crate::{
    model::{
        spec::{
            cluster::{Mtu, NetworkKind},
            etcd::EtcdLayout,
        },
        state::{
            facts::{ClusterIdentity, Disk, Facts, Link, ListeningPort},
            live::Cluster,
            observe::{CommandSeen, PackageSeen},
        },
        value::net::Families,
    },
    step::{
        assert::*,
        testing::{World, reason, sh_with},
    },
};

fn verdict(world: &World, node: &str, assert: Assert) -> Verdict {
    world.judge(node, |context| judge(assert, context))
}

/// A machine that meets all conditions.
fn suitable() -> World {
    let mut world = World::bare();
    let facts = &mut world.seen.facts;
    facts.os.id = "ubuntu".into();
    facts.os.version = "24.04".into();
    facts.os.arch = "arm64".into();
    facts.os.systemd = Some(255);
    facts.hardware.cpus = 2;
    facts.hardware.memory_bytes = 4 << 30;
    facts.disks.insert("/var/lib".into(), Disk { size_bytes: 40 << 30, free_bytes: 20 << 30 });
    facts.clock.offset_s = Some(0.1);
    facts.links = vec![link("eth0", "52:54:00:00:00:02", "10.0.0.12/24")];
    facts.ports = vec![ListeningPort { port: 22, program: Some("sshd".into()) }];
    world.facts.insert("cp2".parse().unwrap(), world.seen.facts.clone());
    world
}

fn link(name: &str, mac: &str, address: &str) -> Link {
    Link { name: name.into(), mac: mac.into(), mtu: 1500, addresses: vec![address.into()] }
}

const ALL: [Assert; 16] = [
    Assert::Os,
    Assert::Systemd,
    Assert::Kernel,
    Assert::Identity,
    Assert::Clock,
    Assert::Memory,
    Assert::Cpus,
    Assert::Disk,
    Assert::Ports,
    Assert::OtherKubernetes,
    Assert::NodeIp,
    Assert::Networks,
    Assert::Dns,
    Assert::Mtu,
    Assert::Apt,
    Assert::Apparmor,
];

#[test]
fn suitable_machine_passes_all_checks() {
    for assert in ALL {
        assert!(matches!(verdict(&suitable(), "cp2", assert), Verdict::Satisfied), "{assert:?}");
    }
}

/// The reason for refusing a machine with changed facts.
fn refused(assert: Assert, change: impl FnOnce(&mut Facts)) -> String {
    let mut world = suitable();
    change(&mut world.seen.facts);
    reason(verdict(&world, "cp2", assert))
}

#[test]
fn missing_resources_are_reported() {
    assert!(refused(Assert::Os, |facts| facts.os.version = "20.04".into()).starts_with("ubuntu is not supported"));
    assert!(refused(Assert::Os, |facts| facts.os.arch = "riscv64".into()).contains("riscv64"));
    assert!(refused(Assert::Systemd, |facts| facts.os.systemd = None).contains("is not systemd"));
    let small = refused(Assert::Memory, |facts| facts.hardware.memory_bytes = 1 << 30);
    assert_eq!(small, "1024 MiB of memory; a control-plane needs 1700 MiB");
    assert_eq!(refused(Assert::Cpus, |facts| facts.hardware.cpus = 1), "1 CPU; a control-plane needs 2");
    let full = refused(Assert::Disk, |facts| facts.disks.values_mut().for_each(|disk| disk.free_bytes = 1 << 30));
    assert_eq!(full, "/var/lib has 1024 MiB free; a control-plane needs 4096 MiB");
    let nat = refused(Assert::NodeIp, |facts| facts.links = vec![link("eth0", "", "10.0.2.15/24")]);
    assert_eq!(nat, "no network interface has the address 10.0.0.12; the machine has 10.0.2.15");
    let vpn = refused(Assert::Networks, |facts| facts.links.push(link("tun0", "", "10.100.0.2/24")));
    assert_eq!(vpn, "the address 10.100.0.2 of tun0 is in the cluster's service-cidr 10.96.0.0/12");
    assert!(refused(Assert::Dns, |facts| facts.os.local_resolver = true).starts_with("/etc/resolv.conf names"));
    let cni = refused(Assert::OtherKubernetes, |facts| facts.kubernetes.cni = vec!["10-calico.conflist".into()]);
    assert_eq!(cni, "/etc/cni/net.d/10-calico.conflist is from another pod network, and pods would use it");
}

#[test]
fn flannel_with_ipv6_needs_one_link_and_a_smaller_mtu() {
    let mut world = suitable();
    world.spec.pod_cidrs = Families::new(["10.244.0.0/16", "fd00:244::/56"].map(|cidr| cidr.parse().unwrap())).unwrap();
    world.spec.nodes[1].node_ips = "10.0.0.12,fd00::12".parse().unwrap();
    world.seen.facts.links = vec![link("eth0", "", "10.0.0.12/24"), link("eth1", "", "fd00::12/64")];
    let split = reason(verdict(&world, "cp2", Assert::NodeIp));
    assert!(split.starts_with("10.0.0.12 is on eth0 and fd00::12 on eth1"), "{split}");

    world.seen.facts.links[0].addresses.push("fd00::12/64".into());
    assert!(matches!(verdict(&world, "cp2", Assert::NodeIp), Verdict::Satisfied));
    world.seen.facts.links[0].mtu = 1500;
    world.spec.network.mtu = Some(Mtu::new(1500).unwrap());
    let mtu = format!("{:?}", verdict(&world, "cp2", Assert::Mtu));
    assert!(mtu.contains("set `mtu = 1430`"), "{mtu}");
}

#[test]
fn missing_kernel_modules_are_found() {
    let folder = tempfile::tempdir().unwrap();
    let root = folder.path().to_str().unwrap();
    let kernel = std::fs::read_to_string("/proc/sys/kernel/osrelease").unwrap();
    let modules = folder.path().join("lib/modules").join(kernel.trim());
    std::fs::create_dir_all(&modules).unwrap();
    std::fs::create_dir_all(folder.path().join("sys/module/overlay")).unwrap();
    let loadable = "kernel/net/bridge/br_netfilter.ko.zst: kernel/net/llc.ko.zst\n";
    std::fs::write(modules.join("modules.dep"), loadable).unwrap();
    let Read::Command { id, script } = reads(Assert::Kernel).remove(0) else { panic!() };
    let script = script.replace("/lib/", &format!("{root}/lib/")).replace("/sys/module", &format!("{root}/sys/module"));
    let lacks = sh_with(&script, &[]).unwrap();
    assert_eq!(lacks, "vxlan\n");

    let mut world = suitable();
    world.seen.commands.insert(id, CommandSeen { code: 0, stdout: lacks.into_bytes() });
    assert_eq!(reason(verdict(&world, "cp2", Assert::Kernel)), "this kernel has no module vxlan");
    world.spec.network.kind = NetworkKind::Routed;
    assert!(matches!(verdict(&world, "cp2", Assert::Kernel), Verdict::Satisfied), "only flannel needs it");
}

#[test]
fn only_routes_into_the_clusters_networks_are_refused() {
    let with = |route: &str| {
        let mut world = suitable();
        world.seen.commands.insert(":routes".into(), CommandSeen { code: 0, stdout: route.into() });
        verdict(&world, "cp2", Assert::Networks)
    };
    let vpn = reason(with("10.100.0.0/16 via 10.0.0.1 dev eth0 proto static"));
    assert_eq!(vpn, "the route to 10.100.0.0/16 is in the cluster's service-cidr 10.96.0.0/12");
    assert!(reason(with("blackhole 10.244.7.7")).ends_with("pod-cidr 10.244.0.0/16"));
    for fine in [
        "default via 10.0.0.1 dev eth0",
        "10.0.0.0/8 via 10.0.0.1 dev eth0",
        "10.96.0.0/12 dev eth1 scope link",
        "10.244.1.0/24 dev cni0 proto kernel scope link",
        "10.244.2.0/24 via 10.0.0.13 dev eth0 proto 17",
    ] {
        assert!(matches!(with(fine), Verdict::Satisfied), "{fine}");
    }
}

/// Interfaces and files of the pod network itself, after an interrupted run, and what never matters.
#[test]
fn our_own_pod_network_is_accepted() {
    let mut world = suitable();
    let facts = &mut world.seen.facts;
    facts.links.push(link("cni0", "", "10.244.1.1/24"));
    facts.kubernetes.cni = vec!["10-flannel.conflist".into(), "87-podman-bridge.conflist".into()];
    // Pods don't use the machine's own file.
    facts.os.local_resolver = true;
    world.spec.overrides.kubelet.insert("resolvConf".into(), "/etc/pods.conf".into());
    for assert in [Assert::Networks, Assert::OtherKubernetes, Assert::Dns] {
        assert!(matches!(verdict(&world, "cp2", assert), Verdict::Satisfied), "{assert:?}");
    }
}

#[test]
fn only_ports_of_other_programs_are_refused() {
    let taken = refused(Assert::Ports, |facts| {
        facts.ports.push(ListeningPort { port: 6443, program: Some("haproxy".into()) });
        facts.ports.push(ListeningPort { port: 10250, program: None });
    });
    assert_eq!(taken, "ports that Kubernetes needs are in use: 6443 (haproxy), 10250 (an unknown program)");
    let mut world = suitable();
    for (port, program) in [(6443, "kube-apiserver"), (2379, "etcd"), (7443, "haproxy"), (10257, "kube-controller")] {
        world.seen.facts.ports.push(ListeningPort { port, program: Some(program.into()) });
    }
    assert!(matches!(verdict(&world, "cp2", Assert::Ports), Verdict::Satisfied));
}

#[test]
fn cloned_machines_are_detected() {
    let with_other = |change: fn(&mut Facts)| {
        let mut world = suitable();
        let mut other = Facts::default();
        other.identity.machine_id = "another".into();
        other.links =
            vec![link("eth0", "52:54:00:00:00:03", "10.0.0.13/24"), link("docker0", "02:42:00", "172.17.0.1/16")];
        world.seen.facts.links.push(link("docker0", "02:42:00", "172.17.0.1/16"));
        change(&mut other);
        world.facts.insert("cp3".parse().unwrap(), other);
        verdict(&world, "cp2", Assert::Identity)
    };
    assert!(matches!(with_other(|_| {}), Verdict::Satisfied), "bridges may share a MAC");
    let cloned = with_other(|facts| facts.identity.machine_id = "own".into());
    assert!(reason(cloned).contains("cp3 has the same machine-id"));
    let mac = with_other(|facts| facts.links[0].mac = "52:54:00:00:00:02".into());
    assert!(reason(mac).contains("52:54:00:00:00:02"));
}

#[test]
fn clocks_are_compared_with_each_other_and_with_ours() {
    let with = |own: f64, others: f64| {
        let mut world = suitable();
        world.seen.facts.clock.offset_s = Some(own);
        world.facts.insert("cp2".parse().unwrap(), world.seen.facts.clone());
        for name in ["cp1", "cp3"] {
            let mut facts = Facts::default();
            facts.clock.offset_s = Some(others);
            world.facts.insert(name.parse().unwrap(), facts);
        }
        verdict(&world, "cp2", Assert::Clock)
    };
    assert!(matches!(with(1.5, 0.0), Verdict::Satisfied));
    assert!(reason(with(5.0, 0.0)).contains("differs from the other nodes by +5.0 s"));
    assert!(matches!(with(0.0, 5.0), Verdict::Refused(_)));
    assert!(reason(with(60.0, 60.0)).contains("from this machine's"));
}

#[test]
fn another_kubernetes_is_never_touched() {
    let with = |own: Option<u8>, cluster: Option<u8>| {
        let mut world = suitable();
        world.seen.facts.kubernetes.manifests = vec!["etcd.yaml".into()];
        world.seen.facts.kubernetes.identity = own.map(ClusterIdentity::lab);
        world.identity = cluster.map(ClusterIdentity::lab);
        world
    };
    let verdict = |world: &World| verdict(world, "cp2", Assert::OtherKubernetes);
    assert!(matches!(verdict(&with(Some(1), Some(1))), Verdict::Satisfied));
    assert!(reason(verdict(&with(Some(1), Some(2)))).contains("belongs to cluster lab (0101"));
    assert!(reason(verdict(&with(Some(1), None))).contains("which no control plane knows"));
    assert!(reason(verdict(&with(None, Some(2)))).contains("kbootstrap didn't create"));
    let mut unknown = with(Some(1), None);
    unknown.cluster = Cluster::Unknown { reason: "no route".into() };
    assert!(matches!(verdict(&unknown), Verdict::Satisfied), "it may be ours");
}

/// Leftover etcd data, depending on the cluster's state and what else is on the machine.
#[test]
fn leftover_etcd_data_gets_a_hint() {
    let why = |mut world: World, node: &str| {
        world.seen.facts.kubernetes.etcd_service = true;
        match verdict(&world, node, Assert::OtherKubernetes) {
            Verdict::Satisfied => String::new(),
            Verdict::Refused(refusal) => format!("{}: {}", refusal.reason, refusal.hint),
            other => panic!("{other:?}"),
        }
    };
    let forming = |own: Option<u8>, cluster: Option<u8>| {
        let mut world = suitable();
        world.seen.facts.kubernetes.identity = own.map(ClusterIdentity::lab);
        world.identity = cluster.map(ClusterIdentity::lab);
        world
    };
    let refused = "/var/lib/kbootstrap/etcd contains etcd data, but w1 isn't a member of this cluster's etcd: \
                   if the data is no longer needed, run on w1: sudo mv /var/lib/kbootstrap/etcd /var/lib/kbootstrap/etcd.old";
    assert_eq!(why(forming(None, None), "w1"), refused);
    assert_eq!(why(forming(Some(1), None), "w1"), refused);
    assert_eq!(why(forming(Some(1), Some(2)), "w1"), refused);
    assert_eq!(why(forming(Some(1), Some(1)), "w1"), "", "an interrupted run's");
    assert!(why(forming(None, None), "cp2").contains("cp2 isn't a member"));
    assert_eq!(why(forming(Some(1), None), "cp2"), "", "an interrupted restore's");

    assert_eq!(why(World::live("w1"), "w1"), refused);
    assert_eq!(why(World::live("cp2"), "cp2"), "", "it is being converted");
    let service = || {
        let mut world = World::live("w1");
        world.spec.etcd = EtcdLayout::Service;
        world
    };
    assert_eq!(why(service(), "w1"), refused);
    let mut witness = service();
    witness.spec.witness = Some("w1".parse().unwrap());
    assert_eq!(why(witness, "w1"), "");
    let mut leaving = service();
    leaving.file(crate::render::etcd::UNIT_PATH, "");
    assert_eq!(why(leaving, "w1"), "", "another step stops it");
}

#[test]
fn joined_machine_is_not_checked_again() {
    let mut world = World::live("cp2");
    world.seen.facts.clock.offset_s = Some(100.0);
    for assert in [Assert::Os, Assert::Memory, Assert::Cpus, Assert::Disk, Assert::Ports, Assert::Clock] {
        assert!(matches!(verdict(&world, "cp2", assert), Verdict::Satisfied), "{assert:?}");
    }
}

#[test]
fn different_mtus_need_one_for_pods_that_fits() {
    let mut world = suitable();
    let jumbo = Link { mtu: 9000, ..link("eth0", "52:54:00:00:00:01", "10.0.0.11/24") };
    world.facts.insert("cp1".parse().unwrap(), Facts { links: vec![jumbo], ..Facts::default() });
    assert_eq!(reason(verdict(&world, "cp2", Assert::Mtu)), "the MTU of eth0 is 1500, but cp1 has 9000");
    world.spec.network.mtu = Mtu::new(1451).ok();
    assert_eq!(reason(verdict(&world, "cp2", Assert::Mtu)), "the MTU of eth0 is 1500, but `mtu = 1451` needs 1501");
    world.spec.network.mtu = Mtu::new(1450).ok();
    assert!(matches!(verdict(&world, "cp2", Assert::Mtu), Verdict::Satisfied));
}

#[test]
fn only_holds_at_other_versions_are_refused() {
    let held = |version: Option<&str>| {
        let mut world = suitable();
        let seen = PackageSeen { version: version.map(Into::into), held: true, ..PackageSeen::default() };
        world.seen.packages.insert("kubectl".into(), seen);
        verdict(&world, "cp2", Assert::Apt)
    };
    assert!(reason(held(Some("1.28.2-1.1"))).ends_with("than the cluster needs: kubectl"));
    for ours in [None, Some("1.30.14-1.1")] {
        assert!(matches!(held(ours), Verdict::Satisfied), "{ours:?}");
    }
}

#[test]
fn confined_curl_is_refused_where_it_needs_files() {
    let folder = tempfile::tempdir().unwrap();
    let with = |node: &str, profiles: &str| {
        std::fs::write(folder.path().join("profiles"), profiles).unwrap();
        let [Read::Command { id, script }] = &reads(Assert::Apparmor)[..] else { panic!("one command") };
        let script = script.replace("/sys/kernel/security/apparmor", folder.path().to_str().unwrap());
        let stdout = sh_with(&script, &[]).unwrap_or_default().into_bytes();
        let mut world = suitable();
        world.seen.commands.insert(id.clone(), CommandSeen { code: 0, stdout });
        verdict(&world, node, Assert::Apparmor)
    };
    let enforced = "runc (unconfined)\ncurl (enforce)\n";
    assert_eq!(reason(with("cp2", enforced)), "AppArmor confines curl, which kbootstrap needs to reach etcd");
    assert!(matches!(with("w1", enforced), Verdict::Satisfied));
    assert!(matches!(with("cp2", "curl (complain)\nsnap.curl.curl (enforce)\n"), Verdict::Satisfied));
}
