//! Nodes that reach package servers and registries only through a proxy.

use std::fs;
use std::process::Child;
use std::time::Duration;

use crate::lab::{Lab, Shape, until};

const ADDRESS: &str = "10.77.0.1";
const SETTINGS: &str = "[proxy]\nurl = \"http://10.77.0.1:3128\"\n\n\
    [images.mirrors]\n\"docker.io\" = \"https://registry.k8s.io\"\n\n";

/// tinyproxy on the lab's own address. It's stopped when dropped.
pub struct Proxy(Child);

impl Proxy {
    /// From now on, the services see only what comes from the lab itself. The proxy is there.
    pub fn block_other_ways(lab: &Lab) {
        let rule = "add rule bridge faults input ether type ip ip daddr { 10.77.0.2, 10.77.0.3 } drop";
        lab.run("nft", &[rule]).success();
    }

    pub fn start(lab: &Lab) -> Self {
        let path = |name: &str| lab.folder().join(name).display().to_string();
        let settings = format!(
            "Port 3128\nListen {ADDRESS}\nTimeout 600\nMaxClients 200\nLogLevel Connect\nLogFile \"{}\"\n",
            path("proxy.log")
        );
        fs::write(path("proxy.conf"), settings).expect("written");
        let mut command = lab.command("tinyproxy");
        command.args(["-d", "-c", &path("proxy.conf")]);
        let proxy = Self(command.spawn().expect("it starts"));
        let connect = format!("exec 3<> /dev/tcp/{ADDRESS}/3128");
        until("tinyproxy accepts connections", Duration::from_secs(30), || lab.run("bash", &["-c", &connect]).ok());
        proxy
    }
}

impl Drop for Proxy {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn up_works_behind_a_proxy() {
    let lab = Lab::up("proxy", Shape::of(1, 1));
    let inventory = lab.inventory().display().to_string();
    Proxy::block_other_ways(&lab);
    let refused = lab.kbootstrap(&["up", "--yes", &inventory]);
    assert_eq!(refused.code, Some(1), "{refused}");

    let proxy = Proxy::start(&lab);
    let text = fs::read_to_string(lab.inventory()).expect("an inventory");
    fs::write(lab.inventory(), format!("{SETTINGS}{text}")).expect("written");
    lab.kbootstrap(&["up", "--yes", &inventory]).success();
    lab.assert_converged();
    let log = fs::read_to_string(lab.folder().join("proxy.log")).expect("a log");
    assert!(log.contains("registry.k8s.io") && log.contains("pkgs.k8s.io"), "{log}");
    assert!(!log.contains("docker.io"), "it has a mirror: {log}");
    let found = "sudo grep -rl 10.77.0.1:3128 /etc/kubernetes /var/lib/kubelet/config.yaml";
    assert_eq!(lab.ssh("cp1", found).stdout, "", "Kubernetes doesn't get the proxy");

    // `up` wrote the cluster's CA into the inventory.
    let text = fs::read_to_string(lab.inventory()).expect("an inventory");
    fs::write(lab.inventory(), text.replace(SETTINGS, "")).expect("written");
    drop(proxy);
    // Without the mirror, flannel's images come from another registry, so the nodes must reach it.
    lab.run("nft", &["flush chain bridge faults input"]).success();
    lab.kbootstrap(&["up", "--yes", &inventory]).success();
    lab.assert_converged();
    let settings = "sudo grep -rlE '10.77.0.1:3128|override_path' /etc/apt /etc/containerd /etc/systemd/system";
    for node in ["cp1", "w1"] {
        assert_eq!(lab.ssh(node, settings).stdout, "", "settings left on {node}");
        let environment = lab.ssh(node, "systemctl show -p Environment --value containerd").success();
        assert!(!environment.contains("PROXY"), "{node}: {environment}");
    }
}
