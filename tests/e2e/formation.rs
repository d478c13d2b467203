//! `kbootstrap up` on five bare machines: what must be true for every new cluster.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use serde_json::Value;

use crate::lab::{self, Lab, until};

const NODES: [&str; 5] = ["cp1", "cp2", "cp3", "w1", "w2"];

pub fn up_creates_a_healthy_cluster(lab: &Lab, inventory: &str) {
    let planned = plan_changes_nothing(lab, inventory);
    up_runs_the_reviewed_plan(lab, inventory, &planned);
    all_nodes_are_ready_and_etcd_has_three_voters(lab);
    kubelets_can_be_verified(lab);
    settings_are_hardened(lab, inventory);
    plan_after_up_is_empty(lab, inventory);
    a_second_up_changes_nothing(lab, inventory);
    no_secrets_are_left(lab);
}

/// A digest of a node's disk, without files that change when it's read: logs, and the state of sudo and systemd.
fn disk_digest(lab: &Lab, node: &str) -> String {
    let find = "sudo find / -xdev \\( -path /proc -o -path /sys -o -path /run -o -path /tmp -o -path /var/log \
                -o -path /var/lib/systemd -o -path /var/lib/sudo -o -path /var/tmp -o -path /home/ubuntu/.cache \\) -prune \
                -o -printf '%p %y %m %U %G %s %T@ %l\\n' | LC_ALL=C sort | sha256sum";
    lab.ssh(node, find).success()
}

fn json(text: &str) -> Value {
    serde_json::from_str(text).unwrap_or_else(|error| panic!("no JSON: {error}\n{text}"))
}

/// The plan has every step of every node, and planning changes nothing on any disk.
fn plan_changes_nothing(lab: &Lab, inventory: &str) -> Value {
    let before: Vec<String> = NODES.iter().map(|node| disk_digest(lab, node)).collect();
    let text = lab.kbootstrap(&["plan", inventory, "--output", "json"]).success();
    let after: Vec<String> = NODES.iter().map(|node| disk_digest(lab, node)).collect();
    assert_eq!(before, after, "planning changed a disk");
    let plan = json(&text);
    assert_eq!(plan["schema"], "kbootstrap.plan/v1");
    let steps = |owner: usize| -> BTreeSet<String> {
        let steps = plan["chains"][owner]["steps"].as_array().expect("a chain has steps");
        steps.iter().map(|step| step["step"].as_str().expect("a step has a name").to_owned()).collect()
    };
    assert_eq!(plan["chains"].as_array().map(Vec::len), Some(NODES.len() + 1), "five nodes and the cluster");
    assert_eq!(steps(3), steps(4), "two workers have the same steps");
    assert!(steps(0).is_superset(&["preflight.os", "os.swap", "kubernetes.init"].map(String::from).into()));
    let code = lab.kbootstrap(&["plan", inventory, "--exit-code"]).code;
    assert_eq!(code, Some(3), "changes are pending");
    plan
}

/// `(owner, step, op digest)` of every change in a plan.
fn planned_ops(plan: &Value) -> BTreeSet<(String, String, String)> {
    let mut all = BTreeSet::new();
    for chain in plan["chains"].as_array().expect("chains") {
        for step in chain["steps"].as_array().expect("steps") {
            for op in step["ops"].as_array().into_iter().flatten() {
                all.insert((
                    chain["owner"].to_string(),
                    step["step"].as_str().expect("a name").to_owned(),
                    op["digest"].as_str().expect("a digest").to_owned(),
                ));
            }
        }
    }
    all
}

/// `up` runs only the reviewed plan, and its events contain exactly the ops of that plan.
fn up_runs_the_reviewed_plan(lab: &Lab, inventory: &str, plan: &Value) {
    let other = lab.kbootstrap(&["up", inventory, "--expect", &"0".repeat(64)]);
    assert_eq!(other.code, Some(1), "a plan with another digest must be refused: {}", other.stderr);
    let began = Instant::now();
    let digest = plan["digest"].as_str().expect("a digest");
    let up = lab.kbootstrap(&["up", inventory, "--yes", "--expect", digest, "--output", "json"]);
    println!("created and checked in {:.1} s", began.elapsed().as_secs_f64());
    assert!(up.stderr.contains("The cluster is ready: 3 control planes, 2 workers, "), "{up}");
    assert!(up.stderr.ends_with(" --merge\n  kubectl get nodes\n"), "{up}");
    let text = up.success();
    let events: Vec<Value> = text.lines().map(json).collect();
    let ran: BTreeSet<(String, String, String)> = events
        .iter()
        .filter(|event| event["event"] == "op-finished")
        .map(|event| {
            let text = |key: &str| event[key].as_str().expect("a text").to_owned();
            (event["owner"].to_string(), text("step"), text("op"))
        })
        .collect();
    assert_eq!(ran, planned_ops(plan), "the run must match the plan");
}

fn all_nodes_are_ready_and_etcd_has_three_voters(lab: &Lab) {
    let nodes = lab.kubectl("cp1", "get nodes --no-headers").success();
    assert_eq!(nodes.lines().filter(|line| line.contains(" Ready ")).count(), 5, "{nodes}");
    let members = lab.etcd_members("cp1");
    assert_eq!(members.len(), 3);
    assert!(members.iter().all(|member| member["isLearner"] != true && member["name"] != Value::Null));
}

/// API servers verify kubelets with the cluster's CA, and so can anyone else.
fn kubelets_can_be_verified(lab: &Lab) {
    let manifest = "/etc/kubernetes/manifests/kube-apiserver.yaml";
    lab.ssh("cp1", &format!("sudo grep -q kubelet-certificate-authority {manifest}")).success();
    let addresses = "get nodes -o jsonpath='{.items[*].status.addresses[?(@.type==\"InternalIP\")].address}'";
    let addresses = lab.kubectl("cp1", addresses).success();
    assert_eq!(addresses.split_whitespace().count(), NODES.len(), "{addresses}");
    for address in addresses.split_whitespace() {
        // The kubelet refuses the request, but only after curl has accepted its certificate.
        let ask = "sudo curl -s --noproxy '*' --cacert /etc/kubernetes/pki/ca.crt -o /dev/null -w '%{http_code}'";
        let code = lab.ssh("cp1", &format!("{ask} https://{address}:10250/healthz")).success();
        assert!(["401", "403"].contains(&code.trim()), "{address}: {code}");
    }
    for node in NODES {
        let run = |arguments: &str| lab.kubectl("cp1", &format!("-n kube-system {arguments}")).success();
        let pod = run(&format!("get pods -l k8s-app=kube-proxy --field-selector spec.nodeName={node} -o name"));
        run(&format!("logs --tail 1 {}", pod.trim()));
        run(&format!("exec {} -- /usr/local/bin/kube-proxy --version", pod.trim()));
    }
}

/// The audit has no failures, and every API server writes its audit log.
fn settings_are_hardened(lab: &Lab, inventory: &str) {
    let audit = lab.kbootstrap(&["audit", inventory]);
    assert!(audit.ok() && audit.stdout.ends_with(", 0 failed\n"), "{audit}");
    for node in &NODES[..3] {
        lab.ssh(node, "sudo grep -q '\"kind\":\"Event\"' /var/log/kubernetes/audit/audit.log").success();
    }
}

fn plan_after_up_is_empty(lab: &Lab, inventory: &str) {
    let outcome = lab.kbootstrap(&["plan", inventory, "--exit-code"]);
    assert_eq!(outcome.code, Some(0), "{}{}", outcome.stdout, outcome.stderr);
    assert!(outcome.stdout.contains("Nothing to change."), "{}", outcome.stdout);
}

fn a_second_up_changes_nothing(lab: &Lab, inventory: &str) {
    let before: Vec<String> = ["w1", "w2"].iter().map(|node| managed_digest(lab, node)).collect();
    let began = Instant::now();
    let outcome = lab.kbootstrap(&["up", inventory]);
    println!("a second up took {:.2} s", began.elapsed().as_secs_f64());
    assert!(outcome.ok() && outcome.stderr.contains("Nothing to change"), "{outcome}");
    let after: Vec<String> = ["w1", "w2"].iter().map(|node| managed_digest(lab, node)).collect();
    assert_eq!(before, after);
}

/// A digest of the files that kbootstrap manages. On a running node, other files change all the time.
fn managed_digest(lab: &Lab, node: &str) -> String {
    let find = "sudo find /etc /opt /usr /var/lib/kbootstrap /var/lib/dpkg -xdev -printf '%p %y %m %U %G %s %T@ %l\\n' \
                | LC_ALL=C sort | sha256sum";
    lab.ssh(node, find).success()
}

/// Two pods on two nodes, a Service, DNS, and a NetworkPolicy that blocks access.
pub fn pods_connect_and_network_policies_work(lab: &Lab) {
    let manifest = include_str!("formation/pods.yaml");
    let apply = format!(
        "sudo tee /root/pods.yaml > /dev/null <<'Y'\n{manifest}\nY\nsudo kubectl --kubeconfig \
                         /etc/kubernetes/admin.conf apply -f /root/pods.yaml"
    );
    lab.ssh("cp1", &apply).success();
    lab.kubectl("cp1", "-n formation wait pod --all --for=condition=Ready --timeout=90s").success();
    let nodes = lab.kubectl("cp1", "-n formation get pods -o jsonpath='{.items[*].spec.nodeName}'").success();
    assert_eq!(nodes.split_whitespace().collect::<BTreeSet<_>>().len(), 2, "two pods on two nodes: {nodes}");
    let ask = "-n formation exec client -- wget -q -T 3 -O - http://server.formation.svc.cluster.local/hostname";
    until("the client reaches the server by its name", Duration::from_secs(30), || {
        lab.kubectl("cp1", ask).code == Some(0)
    });
    let deny = "-n formation patch networkpolicy server --type merge -p '{\"spec\":{\"ingress\":[]}}'";
    lab.kubectl("cp1", deny).success();
    until("the policy denies", Duration::from_secs(30), || lab.kubectl("cp1", ask).code != Some(0));
    lab.kubectl("cp1", "delete namespace formation --wait=false").success();
}

/// There are no secrets in the journal, or in files on the nodes that others can read.
fn no_secrets_are_left(lab: &Lab) {
    for node in NODES {
        let readable = "sudo find /etc/kubernetes/pki /etc/kbootstrap /var/lib/kbootstrap -name '*.key' -perm /077";
        assert_eq!(lab.ssh(node, readable).success(), "", "private keys that others can read on {node}");
        let inputs = lab.ssh(node, "sudo find /run/kbootstrap -path '*/in/*'").success();
        assert_eq!(inputs, "", "late inputs left on {node}");
    }
    let tokens = lab.kubectl("cp1", "-n kube-system get secrets -o name").success();
    assert!(!tokens.contains("bootstrap-token"), "{tokens}");
}

/// Runs `kubectl` on the operator's machine. It's on the lab's network, but can't resolve any names there.
fn kubectl_works(lab: &Lab, file: &str, control_planes: &[&str]) {
    let kubectl = lab::asset("kubernetes-1.30.3", "kubectl");
    for name in control_planes {
        let context = format!("{}-{name}", lab.cluster());
        let ask = ["--kubeconfig", file, "--context", &context, "--request-timeout=5s", "get", "nodes", "--no-headers"];
        let nodes = lab.run(&kubectl, &ask).success();
        assert_eq!(nodes.lines().count(), 5, "{nodes}");
    }
}

/// Any control plane can fail: workers use another one through their local proxy, and operators switch to another context.
pub fn cluster_survives_the_loss_of_a_control_plane(lab: &Lab, inventory: &str) {
    let file = lab.folder().join("admin.kubeconfig").display().to_string();
    lab.kbootstrap(&["kubeconfig", inventory, "--to", &file]).success();
    lab.kill("cp1");
    let began = Instant::now();
    // Use the endpoint's name as kbootstrap wrote it into /etc/hosts.
    let ask = "curl -sk --max-time 2 -o /dev/null -w '%{http_code}' \
               https://$(awk '/^127.0.0.1 api[.]/ { print $2 }' /etc/hosts):7443/readyz";
    // The kubeconfig has a context per control plane, and every running one works.
    kubectl_works(lab, &file, &["cp2", "cp3"]);
    until("w1 reaches the API through its proxy", Duration::from_secs(30), || {
        lab.ssh("w1", ask).stdout.trim() == "200"
    });
    println!("the API answers w1 again {:.1} s after cp1 lost its power", began.elapsed().as_secs_f64());
    // The API accepts writes, so the first control plane has no role that another one can't take over.
    until("cp2 takes writes", Duration::from_secs(60), || {
        lab.kubectl("cp2", "create configmap written-without-cp1 -n default").code == Some(0)
    });
    let status = lab.kbootstrap(&["status", inventory]);
    assert_eq!(status.code, Some(4), "one node is missing: {}{}", status.stdout, status.stderr);
    let plan = lab.kbootstrap(&["plan", inventory]);
    assert_eq!(plan.code, Some(4), "unknown is not absent: {}{}", plan.stdout, plan.stderr);
    assert!(!plan.stdout.contains("kubeadm init"), "{}", plan.stdout);
    lab.start("cp1");
    until("the plan is empty again", Duration::from_secs(120), || {
        lab.kbootstrap(&["plan", inventory, "--exit-code"]).code == Some(0)
    });
}
