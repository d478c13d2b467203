//! Security settings change on a running cluster while clients use it.

use std::fs;

use crate::lab::{CONTROL_PLANES, Lab, Outcome, probe::Prober};

/// Accepted by kbootstrap, but not by API servers: a rule can't be about both.
const BROKEN: &str = "[override.audit-policy]
rules = [{ level = \"Metadata\", nonResourceURLs = [\"/x\"], namespaces = [\"y\"] }]
";

/// Runs `up` with the original inventory and more lines.
fn up_with(lab: &Lab, original: &str, more: &str) -> Outcome {
    fs::write(lab.inventory(), format!("{original}\n{more}")).expect("written");
    lab.kbootstrap(&["up", &lab.inventory().display().to_string(), "--yes"])
}

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn broken_policy_stops_at_the_first_api_server() {
    let lab = Lab::formed("security");
    let inventory = lab.inventory().display().to_string();
    let original = fs::read_to_string(&inventory).expect("an inventory");
    let up = |more: &str| up_with(&lab, &original, more);
    let started = |node: &str| lab.ssh(node, "sudo crictl ps -q --name '^kube-apiserver$'").success();

    let prober = Prober::start(&lab, "w1");
    // API servers start even if the identity provider and the webhook don't answer, and anonymous health checks still work.
    let oidc = "[oidc]\nissuer = \"https://login.example\"\nclient-id = \"kubernetes\"\n\
                [authorization]\nwebhook = \"https://access.example\"\n";
    up(&format!("[security]\nprofile = \"none\"\n{oidc}")).success();
    assert_eq!(lab.ssh("cp1", "curl -sk --noproxy '*' https://127.0.0.1:6443/readyz").success(), "ok");
    assert_eq!(lab.kbootstrap(&["audit", &inventory]).code, Some(1));

    let config = || lab.kubectl("cp1", "-n kube-system get configmap kubeadm-config -o yaml").success();
    let before = config();
    let others: Vec<String> = CONTROL_PLANES[1..].iter().map(|node| started(node)).collect();
    let failed = up(BROKEN);
    assert!(!failed.ok(), "{failed}");
    for text in ["/etc/kubernetes/manifests/kube-apiserver.yaml is back", "/etc/kubernetes/policies/audit-"] {
        assert!(failed.stderr.contains(text), "{text}: {failed}");
    }
    let after: Vec<String> = CONTROL_PLANES[1..].iter().map(|node| started(node)).collect();
    assert_eq!(others, after, "the other API servers are never restarted");
    assert_eq!(before, config(), "nodes that join later don't get the broken policy");

    up("").success();
    lab.kbootstrap(&["audit", &inventory]).success();
    prober.assert_available(1000);
    lab.assert_converged();
}

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn cis_profile_can_be_turned_on_and_off() {
    let lab = Lab::formed("security-cis");
    let inventory = lab.inventory().display().to_string();
    let original = fs::read_to_string(&inventory).expect("an inventory");
    let prober = Prober::start(&lab, "w1");
    up_with(&lab, &original, "[security]\nprofile = \"cis\"\n").success();
    lab.kbootstrap(&["audit", &inventory]).success();
    let run = |more: &str| lab.kubectl("cp1", &format!("run a --image=a --dry-run=server {more}"));
    run("").success();
    let refused = run("--overrides='{\"spec\":{\"hostNetwork\":true}}'");
    assert!(refused.stderr.contains("violates PodSecurity"), "{refused}");
    for node in lab.nodes() {
        lab.ssh(&node, "sudo iptables -w -t mangle -S KUBE-METADATA | grep -q 169.254.169.254").success();
    }

    up_with(&lab, &original, "").success();
    let left = "-n kube-system get daemonset kube-router -o jsonpath={.spec.template.spec.initContainers}";
    assert_eq!(lab.kubectl("cp1", left).success(), "");
    prober.assert_available(1000);
    lab.assert_converged();
}
