//! Nodes that are VMs, with their own kernel and cgroup v2. Unlike containers, they can really reboot, and they lose
//! unflushed writes when their power fails.

use std::{fs, time::Duration};

use crate::lab::{
    Lab, Shape,
    running::{Running, is},
    until,
};

/// The time limit for one run. The VM's CPU is emulated.
const RUN: Duration = Duration::from_secs(1800);

/// The time limit for a boot and for the start of a pod.
const START: Duration = Duration::from_secs(600);

const BOOT_ID: &str = "cat /proc/sys/kernel/random/boot_id";

/// What only a real kernel shows. It ends before the packages, which take an emulated CPU minutes.
#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn kernel_settings_survive_a_power_failure() {
    let lab = Lab::up("machine", Shape { vms: vec!["cp1"], variants: vec![("cp1", "swap-fstab")], ..Shape::of(1, 0) });
    lab.allow_old_signatures("cp1");
    let inventory = lab.inventory().display().to_string();
    let swaps = || lab.ssh("cp1", "tail -n +2 /proc/swaps").success();
    assert_ne!(swaps(), "");
    let mut run = Running::up(&lab, &[]);
    assert!(run.until(RUN, |event| is(event, "op-finished", "cp1", "packages.repository")), "{:?}", run.seen.last());
    lab.kill("cp1");
    drop(run);
    lab.start("cp1");

    assert_eq!(swaps(), "");
    assert_eq!(
        lab.ssh("cp1", "cat /proc/sys/net/bridge/bridge-nf-call-iptables /proc/sys/net/ipv4/ip_forward").success(),
        "1\n1"
    );
    let plan = lab.kbootstrap(&["plan", &inventory]).success();
    for step in ["os.hosts", "os.modules", "os.sysctls", "os.swap"] {
        assert!(plan.contains(&format!("= {step} ")), "{step} was lost: {plan}");
    }
}

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn a_worker_survives_power_failures() {
    let lab = Lab::up("machine-worker", Shape { vms: vec!["w1"], ..Shape::of(1, 1) });
    lab.allow_old_signatures("w1");
    assert_eq!(lab.ssh("w1", "stat -fc %T /sys/fs/cgroup").success(), "cgroup2fs");
    faults_work(&lab);
    // The brackets keep pgrep from finding this shell.
    let unpacks = "pgrep -f [f]sys-tarfile";
    lose_power(&lab, Running::up(&lab, &[]), ("w1", "packages.install"), unpacks);
    let audit = lab.ssh("w1", "sudo dpkg --audit");
    assert!(!audit.stdout.is_empty(), "dpkg was not interrupted: {audit}");
    finish(&lab, "up", &[]);

    start_pod(&lab);
    reboot(&lab, "w1");
    wait_for_pod(&lab);
    upgrade_through_a_power_failure(&lab, ("w1", "packages.install"), unpacks);
    reset(&lab);
}

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn a_control_plane_survives_power_failures() {
    let lab = Lab::up("machine-control-plane", Shape { vms: vec!["cp1"], ..Shape::of(1, 1) });
    lab.allow_old_signatures("cp1");
    let stores = "[ -e /var/lib/etcd/member/wal/0.tmp ]";
    lose_power(&lab, Running::up(&lab, &[]), ("cp1", "kubernetes.init"), stores);
    finish(&lab, "up", &[]);
    reboot(&lab, "cp1");
    let is_half_done = "grep -qs v1.31 /etc/kubernetes/manifests/kube-apiserver.yaml";
    upgrade_through_a_power_failure(&lab, ("cp1", "upgrade.kubeadm"), is_half_done);
    reset(&lab);
}

/// An imitation of Ubuntu 24.04 with ufw. While it joins, it upgrades libc, and needrestart restarts all services.
#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn ubuntu_joins_during_an_unattended_upgrade() {
    let shape = Shape { vms: vec!["w1=ubuntu"], variants: vec![("w1", "swap-fstab")], ..Shape::of(1, 1) };
    let lab = Lab::up("machine-ubuntu", shape);
    lab.ssh("w1", "sudo ufw allow 22/tcp && sudo ufw --force enable && sudo apt-get update").success();
    let inventory = lab.inventory().display().to_string();
    let refused = lab.kbootstrap(&["up", "--yes", &inventory]);
    let words = "cp1 can't reach w1 (10.77.0.21) on TCP port 10250: ufw may block it. Set `manage = true`";
    assert!(!refused.ok() && refused.to_string().contains(words), "{refused}");

    let text = fs::read_to_string(&inventory).expect("an inventory");
    fs::write(&inventory, format!("[firewall]\nmanage = true\n\n{text}")).expect("written");
    let mut run = Running::up(&lab, &[]);
    assert!(run.until(RUN, |event| is(event, "op-finished", "w1", "packages.install")), "{}", run.kill());
    lab.ssh("w1", "sudo unattended-upgrade").success();
    run.end(RUN).with(0);
    let libc = lab.ssh("w1", "dpkg-query -W -f='${Version}' libc6:amd64").success();
    assert!(!libc.ends_with("~lab"), "libc was not upgraded: {libc}");
    lab.assert_converged();

    // Every running service uses the old file.
    let replace = "cd /usr/lib/x86_64-linux-gnu && sudo cp libc.so.6 libc.new && sudo mv libc.new libc.so.6";
    let pid = |unit: &str| lab.ssh("w1", &format!("systemctl show -p MainPID --value {unit}")).success();
    let running = || ["containerd", "kubelet", "kube-endpoint"].map(pid);
    let (ours, resolved) = (running(), pid("systemd-resolved"));
    lab.ssh("w1", &format!("{replace} && sudo needrestart -r a")).success();
    assert_eq!(running(), ours, "needrestart restarted a service of Kubernetes");
    assert_ne!(pid("systemd-resolved"), resolved, "needrestart restarted nothing");
    // cloud-init writes /etc/hosts again, and the swap file must stay off.
    reboot(&lab, "w1");
    let hosts = lab.ssh("w1", "cat /etc/hosts").success();
    assert!(hosts.contains("127.0.1.1") && !hosts.contains("{{"), "cloud-init didn't render its template: {hosts}");
}

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn ubuntu_with_rust_tools_joins() {
    let shape = Shape { vms: vec!["w1=ubuntu"], variants: vec![("w1", "ubuntu-26-04")], ..Shape::of(1, 1) };
    let lab = Lab::up("machine-rust-tools", shape);
    assert!(lab.ssh("w1", "sudo --version 2>&1").success().contains("sudo-rs"));
    Running::up(&lab, &[]).end(RUN).with(0);
    lab.assert_converged();
}

/// What unattended upgrades do at any time: they restart systemd-networkd, and lock dpkg.
#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn routes_survive_networkd_and_reset_waits_for_dpkg() {
    let shape = Shape { vms: vec!["w1"], variants: vec![("w1", "apt-lock")], ..Shape::of(1, 1) };
    let lab = Lab::up("machine-routed", shape);
    lab.allow_old_signatures("w1");
    let mut inventory: toml_edit::DocumentMut =
        fs::read_to_string(lab.inventory()).expect("an inventory").parse().expect("TOML");
    inventory["network"]["kind"] = toml_edit::value("routed");
    fs::write(lab.inventory(), inventory.to_string()).expect("written");
    Running::up(&lab, &[]).end(RUN).with(0);

    // kube-router is stopped, because it would add the route again.
    let route = || lab.ssh("w1", "ip -4 route show via 10.77.0.11").success();
    lab.ssh("w1", "sudo pkill -STOP -x kube-router").success();
    let before = route();
    assert_ne!(before, "");
    let online = "sudo /usr/lib/systemd/systemd-networkd-wait-online -i eth0";
    lab.ssh("w1", &format!("sudo systemctl restart systemd-networkd && {online}")).success();
    assert_eq!(route(), before);
    lab.ssh("w1", "sudo pkill -CONT -x kube-router").success();

    lab.ssh("w1", "sudo systemd-run /usr/local/sbin/lab-apt-lock 120").success();
    reset(&lab);
    assert_eq!(lab.ssh("w1", "apt-mark showhold").success(), "");
}

/// The lab's faults also affect VMs. What needs the node's processes is refused.
fn faults_work(lab: &Lab) {
    let reached = || lab.ssh("cp1", "ping -c 1 -W 5 10.77.0.21").ok();
    let soon = Duration::from_secs(60);
    assert!(reached(), "a VM doesn't respond");
    lab.pause("w1");
    assert!(!reached(), "a paused VM responds");
    lab.resume("w1");
    until("a resumed VM responds", soon, reached);
    lab.cut("w1");
    assert!(!reached(), "a VM without a network responds");
    lab.heal("w1");
    until("a VM is connected again", soon, reached);
    for command in ["enter", "disk"] {
        let refused = lab.lab(command, &["w1"]).failure(1);
        assert!(refused.contains("w1 is a VM"), "{command}: {refused}");
    }
}

/// Cuts a node's power when a shell condition becomes true during a step, and starts it again. The run must fail.
fn lose_power(lab: &Lab, mut run: Running, (node, step): (&str, &str), condition: &str) {
    let begins = run.until(RUN, |event| is(event, "op-started", node, step));
    assert!(begins, "{step} doesn't run on {node}: {:?}", run.seen.last());
    lab.ssh(node, &format!("sudo timeout 900 sh -c 'until {condition}; do sleep 0.1; done'")).success();
    lab.kill(node);
    lab.start(node);
    let ended = run.end(RUN);
    assert!(matches!(ended.code, Some(1 | 4)), "{ended:?}");
}

/// Repeats a command until it succeeds. After a boot, an emulated API server may need longer than a run waits for it.
fn finish(lab: &Lab, command: &str, more: &[&str]) {
    let inventory = lab.inventory().display().to_string();
    let arguments = [&[command, &inventory, "--yes"], more].concat();
    until(command, RUN, || {
        let ended = Running::start(lab, &arguments).end(RUN);
        eprintln!("  {command}: {ended:?}");
        ended.code == Some(0)
    });
    lab.assert_converged();
}

fn upgrade_through_a_power_failure(lab: &Lab, step: (&str, &str), condition: &str) {
    let inventory = lab.inventory().display().to_string();
    let to = ["--to", "1.31.4"];
    let run = Running::start(lab, &[&["upgrade", &inventory, "--yes"], &to[..]].concat());
    lose_power(lab, run, step, condition);
    finish(lab, "upgrade", &to);
    let kubelets = lab.kubectl("cp1", "get nodes -o jsonpath='{.items[*].status.nodeInfo.kubeletVersion}'").success();
    assert_eq!(kubelets, "v1.31.4 v1.31.4");
}

fn reset(lab: &Lab) {
    let inventory = lab.inventory().display().to_string();
    lab.kbootstrap(&["reset", &inventory, "--yes-delete", lab.cluster()]).success();
    for node in lab.nodes() {
        assert!(!lab.ssh(&node, "ls /etc/kubernetes/*.conf").ok(), "{node} still has credentials");
    }
}

/// Reboots a node, and waits until the plan is empty.
fn reboot(lab: &Lab, node: &str) {
    let before = lab.ssh(node, BOOT_ID).success();
    // This may fail, because the reboot also ends its connection.
    lab.ssh(node, "sudo systemctl reboot");
    until("the VM has rebooted", START, || {
        let now = lab.ssh(node, BOOT_ID);
        now.ok() && now.success() != before
    });
    lab.wait_for_empty_plan();
    lab.assert_converged();
}

/// The control plane has a taint, so the pod can only run on w1.
fn start_pod(lab: &Lab) {
    let image = "registry.k8s.io/e2e-test-images/agnhost:2.47";
    lab.kubectl("cp1", &format!("create deployment web --image={image} -- /agnhost pause")).success();
}

/// Waits until the pod runs on the kernel of w1 as it is now.
fn wait_for_pod(lab: &Lab) {
    let kernel = lab.ssh("w1", BOOT_ID).success();
    until("a pod runs on w1", START, || {
        let pod = lab.kubectl("cp1", &format!("exec deployment/web -- {BOOT_ID}"));
        pod.ok() && pod.success() == kernel
    });
}
