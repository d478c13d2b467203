//! Networks other than the default: the `routed` pod network, dual stack, and an external endpoint.

use std::fs;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use toml_edit::{Array, DocumentMut, value};

use crate::lab::{Lab, Outcome, Shape, until};

const ENDPOINT: &str = "api.lab.test";
const LIMIT: Duration = Duration::from_secs(120);

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn routed_dual_stack_behind_a_load_balancer() {
    let lab = Lab::up("networks-routed", Shape { dual_stack: true, load_balancer: true, ..Shape::of(2, 1) });
    let inventory = create(&lab, |inventory| {
        dual_stack(inventory, false);
        inventory["network"]["kind"] = value("routed");
        inventory["cluster"]["endpoint"]["kind"] = value("external");
        inventory["cluster"]["endpoint"]["name"] = value(ENDPOINT);
    });
    start_pods(&lab);
    pods_connect(&lab);
    for (ip, node_ip) in addresses(&lab, "pod/server").iter().zip(["10.77.0.21", "fd00:77:1::21"]) {
        let route = lab.ssh("cp1", &format!("ip route get {ip}")).success();
        assert!(route.contains(&format!("via {node_ip} dev eth0")), "{route}");
    }
    policies_apply_to_both_families(&lab);
    lab.assert_plan_is_empty(&inventory);
    everything_uses_the_load_balancer(&lab, &inventory);
}

/// The nodes are in two subnets that drop packets of pods, so only the tunnel can carry them.
#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn flannel_dual_stack_with_ipv6_first() {
    let shape = Shape { dual_stack: true, subnets: 2, strict_sources: true, ..Shape::of(1, 1) };
    let lab = Lab::up("networks-flannel", shape);
    // Machines often have several IPv6 addresses. Other nodes can't reach this one.
    lab.ssh("w1", "sudo ip address add 2001:db8::21/64 dev eth0 nodad").success();
    let inventory = create(&lab, |inventory| {
        dual_stack(inventory, true);
        inventory["node"][1]["taints"] = value(Array::from_iter(["spot=on:PreferNoSchedule"]));
    });
    let taint = lab.kubectl("cp1", "get node w1 -o jsonpath='{.spec.taints[?(@.key==\"spot\")].value}'").success();
    assert_eq!(taint, "on");
    start_pods(&lab);
    assert!(addresses(&lab, "pod/server")[0].is_ipv6());
    pods_connect(&lab);
    policies_apply_to_both_families(&lab);
    lab.assert_plan_is_empty(&inventory);
}

/// Edits the lab's inventory, creates the cluster, and returns the inventory's path.
fn create(lab: &Lab, edit: impl FnOnce(&mut DocumentMut)) -> String {
    let mut inventory: DocumentMut = fs::read_to_string(lab.inventory()).expect("an inventory").parse().expect("TOML");
    edit(&mut inventory);
    fs::write(lab.inventory(), inventory.to_string()).expect("written");
    let path = lab.inventory().display().to_string();
    lab.kbootstrap(&["up", "--yes", &path]).success();
    path
}

fn dual_stack(inventory: &mut DocumentMut, ipv6_first: bool) {
    let both = |v4: &str, v6: &str| value(Array::from_iter(if ipv6_first { [v6, v4] } else { [v4, v6] }));
    inventory["cluster"]["pod-cidr"] = both("10.244.0.0/16", "fd00:10:244::/56");
    inventory["cluster"]["service-cidr"] = both("10.96.0.0/16", "fd00:10:96::/112");
    for node in inventory["node"].as_array_of_tables_mut().expect("nodes").iter_mut() {
        let v4 = node["address"].as_str().expect("an address").to_owned();
        let [_, _, subnet, host] = v4.parse::<std::net::Ipv4Addr>().expect("an IP").octets();
        node["node-ip"] = both(&v4, &format!("fd00:77:{}::{host}", subnet + 1));
    }
}

/// A client on cp1 and a server on w1.
fn start_pods(lab: &Lab) {
    lab.kubectl("cp1", &format!("apply -f - <<'Y'\n{}\nY", include_str!("networks/pods.yaml"))).success();
    lab.kubectl("cp1", "-n networks wait pod --all --for=condition=Ready --timeout=180s").success();
}

/// The two IPs of a pod or a Service.
fn addresses(lab: &Lab, object: &str) -> Vec<IpAddr> {
    let get = format!("-n networks get {object} -o jsonpath='{{.status.podIPs[*].ip}} {{.spec.clusterIPs[*]}}'");
    let text = lab.kubectl("cp1", &get).success();
    let ips: Vec<IpAddr> = text.split_whitespace().map(|ip| ip.parse().expect("an IP")).collect();
    assert!(ips.len() == 2 && ips[0].is_ipv4() != ips[1].is_ipv4(), "{object} has {text}");
    ips
}

fn curl(lab: &Lab, arguments: &str) -> Outcome {
    lab.kubectl("cp1", &format!("-n networks exec client -- curl -gfsS -m 5 {arguments}"))
}

fn url(ip: IpAddr, path: &str) -> String {
    format!("'http://{}/{path}'", SocketAddr::new(ip, 8080))
}

fn pods_connect(lab: &Lab) {
    for (server, client) in addresses(lab, "pod/server").into_iter().zip(addresses(lab, "pod/client")) {
        until(&format!("the client reaches {server}"), LIMIT, || curl(lab, &url(server, "hostname")).ok());
        let seen: SocketAddr = curl(lab, &url(server, "clientip")).success().parse().expect("an address");
        assert_eq!(seen.ip(), client, "addresses of pods must not be translated");
        // Several full packets in each direction, which a wrong MTU would stop.
        let long = "x".repeat(8000);
        assert_eq!(curl(lab, &url(server, &format!("echo?msg={long}"))).success(), long);
    }
    for family in ["-4", "-6"] {
        let by_name = format!("{family} http://server.networks.svc.cluster.local:8080/hostname");
        until(&format!("the Service answers curl {family}"), LIMIT, || curl(lab, &by_name).stdout == "server");
    }
}

/// The policy allows nothing, because the lab's kube-router is v2.1.0, which can't allow pods by their labels with IPv6.
fn policies_apply_to_both_families(lab: &Lab) {
    let policy =
        "apiVersion: networking.k8s.io/v1\nkind: NetworkPolicy\nmetadata: {name: deny}\nspec: {podSelector: {}}";
    lab.kubectl("cp1", &format!("-n networks apply -f - <<'Y'\n{policy}\nY")).success();
    for ip in addresses(lab, "pod/server") {
        // curl's exit status if a connection is refused, or times out.
        let is_blocked = || matches!(curl(lab, &url(ip, "hostname")).code, Some(7 | 28));
        until(&format!("the policy blocks {ip}"), LIMIT, is_blocked);
    }
}

fn everything_uses_the_load_balancer(lab: &Lab, inventory: &str) {
    let server = format!("server: https://{ENDPOINT}:6443\n");
    for node in lab.nodes() {
        let conf = lab.ssh(&node, "sudo cat /etc/kubernetes/kubelet.conf").success();
        assert!(conf.contains(&server), "{node}: {conf}");
        let connections = lab.ssh(&node, "sudo ss -Htnp state established dst 10.77.0.4:6443").success();
        assert!(connections.contains("\"kubelet\""), "{node}: {connections}");
        assert!(!lab.ssh(&node, "test -e /usr/sbin/haproxy").ok(), "{node} has a local proxy");
    }
    let file = lab.folder().join("admin.kubeconfig").display().to_string();
    lab.kbootstrap(&["kubeconfig", inventory, "--to", &file]).success();
    assert!(fs::read_to_string(&file).expect("a kubeconfig").contains(&server));

    let kubectl = lab.folder().join("kubectl").display().to_string();
    let mut copy = lab.command("scp");
    copy.arg("-F").arg(lab.folder().join("ssh_config")).args(["cp1:/usr/bin/kubectl", &kubectl]);
    Outcome::of(copy).success();
    let lease = ["--kubeconfig", &file, "--request-timeout=5s", "-n", "kube-node-lease", "get", "lease", "w1"];
    let renewed = || lab.run(&kubectl, &[&lease[..], &["-o", "jsonpath={.spec.renewTime}"]].concat());
    lab.kill("cp1");
    let mut first = None;
    until("w1 renews its lease without cp1", LIMIT, || {
        let now = renewed();
        now.ok() && *first.get_or_insert_with(|| now.stdout.clone()) != now.stdout
    });
}
