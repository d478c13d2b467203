//! What people do to a cluster by hand, from public bug reports. One command repairs it, or refuses before any change.

use std::time::Duration;

use crate::lab::{Lab, Shape, Stages, until};

const DEAD_WEBHOOK: &str = r#"{"apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingWebhookConfiguration",
"metadata": {"name": "dead"}, "webhooks": [{"name": "dead.example.com", "admissionReviewVersions": ["v1"], "sideEffects": "None",
"clientConfig": {"service": {"namespace": "default", "name": "gone"}},
"rules": [{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"]}]}]}"#;

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn changes_by_hand_are_repaired() {
    let lab = &Lab::beside_another("by-hand", Shape::of(1, 2));
    let up = || lab.kb("up --yes").success();
    Stages::on("changes by hand")
        .stage("up", || drop(up()))
        .stage("a dead webhook and a copy of a manifest", || upgrade_is_refused(lab))
        .stage("deleted Node objects", || {
            lab.kubectl("cp1", "delete node cp1 w1").success();
            // It takes a subnet, so that the others get new ones.
            create(lab, r#"{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "filler"}}"#);
            lab.kubectl("cp1", "delete node filler").success();
            up();
            lab.kubectl("cp1", "get node -l node-role.kubernetes.io/control-plane -o name | grep cp1").success();
        })
        .stage("host names and a lost certificate", || {
            lab.root("w1", "hostname w1.corp.example; echo w1.corp.example > /etc/hostname; systemctl restart kubelet");
            lab.root("cp1", "hostname other");
            lab.root("w2", "rm /var/lib/kubelet/pki/kubelet-client-*; systemctl restart kubelet");
            up();
        })
        .stage("a finalizer and another address", || machine_with_another_address_is_moved(lab))
        .stage("nothing is left", || lab.assert_plan_is_empty(&lab.inventory().display().to_string()))
        .end();
}

fn create(lab: &Lab, object: &str) {
    lab.root("cp1", &format!("kubectl --kubeconfig /etc/kubernetes/admin.conf create -f - << 'J'\n{object}\nJ"));
}

fn upgrade_is_refused(lab: &Lab) {
    create(lab, DEAD_WEBHOOK);
    lab.root("cp1", "cd /etc/kubernetes/manifests; cp kube-scheduler.yaml kube-scheduler.yaml.bak");
    let refused = lab.kb("upgrade --to 1.31.4 --yes").failure(1);
    assert!(refused.contains("\"dead.example.com\"") && refused.contains("kube-scheduler.yaml.bak"), "{refused}");
    assert!(lab.kb("plan").success().contains("kube-scheduler.yaml.bak"));
    lab.root("cp1", "rm /etc/kubernetes/manifests/kube-scheduler.yaml.bak");

    lab.root("w1", "sysctl -qw net.ipv4.ip_forward=0");
    let planned = lab.kb("plan").success();
    assert!(planned.contains("none can be created in the namespace kbootstrap-health-check"), "{planned}");
    lab.root("w1", "sysctl -qw net.ipv4.ip_forward=1");
    lab.kubectl("cp1", "delete validatingwebhookconfiguration dead").success();

    create(lab, &DEAD_WEBHOOK.replace(r#"["pods"]"#, r#"["pods/eviction"]"#));
    until("the API server knows the webhook", Duration::from_secs(30), || !lab.kb("reboot --plan").ok());
    let refused = lab.kb("reboot --yes").failure(1);
    assert!(refused.contains("no pod can be evicted in the namespace kube-system"), "{refused}");
    lab.kb("reboot --plan --on-blocked force").success();
    lab.kubectl("cp1", "delete validatingwebhookconfiguration dead").success();
}

fn machine_with_another_address_is_moved(lab: &Lab) {
    let container = r#"{"name": "c", "image": "registry.k8s.io/e2e-test-images/agnhost:2.47", "args": ["pause"]}"#;
    let metadata = r#"{"name": "stuck", "finalizers": ["example.com/hold"]}"#;
    create(
        lab,
        &format!(
            r#"{{"apiVersion": "v1", "kind": "Pod", "metadata": {metadata}, "spec": {{"nodeName": "w2", "containers": [{container}]}}}}"#
        ),
    );
    lab.kubectl("cp1", "wait --for=condition=Ready pod/stuck --timeout=90s").success();
    lab.root(
        "w2",
        "sysctl -qw net.ipv4.conf.eth0.promote_secondaries=1; ip address add 10.77.0.32/24 dev eth0
         systemd-run -q --on-active=1 --timer-property=AccuracySec=1ms ip address del 10.77.0.22/24 dev eth0",
    );
    let old = ["-c", "timeout 1 bash -c 'exec 3<> /dev/tcp/10.77.0.22/22'"];
    until("w2 has lost its old address", Duration::from_secs(30), || !lab.run("sh", &old).ok());
    let tried = lab.kb("up --yes");
    assert!(!tried.ok() && tried.stderr.contains("w2 --address IP"), "{tried}");
    let moved = lab.kb("node replace w2 --address 10.77.0.32 --accept-new-host-keys --delete-unmanaged-pods --yes");
    assert!(moved.ok() && moved.stderr.contains("it has the finalizer example.com/hold"), "{moved}");
    lab.kubectl("cp1", "get node w2 -o wide | grep -F 10.77.0.32").success();
}
