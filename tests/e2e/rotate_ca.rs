//! All CAs of a cluster are replaced, in spite of kills and without downtime. Afterwards, nothing of the old CAs is left or
//! trusted.

use crate::lab::{
    Lab,
    kills::{self, Moment},
    probe::Prober,
    workload::SERVICE,
};

/// Sends five requests per second to the API, and verifies it against the node's current CA, as programs do when they
/// start. A request counts as failed if it also fails when repeated immediately.
const VERIFYING: &str = r#"api=$(awk '/^127.0.0.1 api[.]/ { print $2 }' /etc/hosts)
cat > /tmp/verify.sh <<V
: > /tmp/verify.log
ask() { curl -q -sS --noproxy '*' --max-time 5 --cacert /etc/kubernetes/pki/ca.crt -o /dev/null https://$api:7443/api/v1/namespaces/kube-public/configmaps/cluster-info 2>> /tmp/verify.last; }
asked=0
while [ ! -e /tmp/verify-stop ]; do
  asked=\$((asked + 1))
  ask || ask || { date +%T >> /tmp/verify.log; tail -n 1 /tmp/verify.last >> /tmp/verify.log; }
  echo \$asked > /tmp/verify.asked
  sleep 0.2
done
V
systemd-run -q --collect --unit=verify sh /tmp/verify.sh"#;

fn arguments<'a>(inventory: &'a str, step: &'a str, more: &[&'a str]) -> Vec<&'a str> {
    [&["certs", "rotate-ca", inventory, step, "--yes"], more].concat()
}

/// Kills a phase at each of these moments, and resumes it.
fn through_kills(lab: &Lab, step: &str, more: &[&str], kills: &[Moment]) {
    let inventory = lab.inventory().display().to_string();
    // The locks of a killed run expire within 20 seconds.
    kills::through_kills(lab, &arguments(&inventory, step, &[more, &["--wait"]].concat()), kills);
}

fn assert_refused(lab: &Lab, step: &str, words: &[&str]) {
    let inventory = lab.inventory().display().to_string();
    let outcome = lab.kbootstrap(&arguments(&inventory, step, &[]));
    assert_eq!(outcome.code, Some(1), "{outcome}");
    for word in words {
        assert!(outcome.stderr.contains(word), "{word:?} is missing: {outcome}");
    }
}

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn ca_rotation_keeps_the_cluster_available() {
    let lab = Lab::formed("rotate-ca");
    let inventory = lab.inventory().display().to_string();
    let old = remember_old_cas(&lab);
    lab.start_workload();
    assert_refused(&lab, "continue", &["the rotation hasn't started"]);
    let (recipient, identity) = lab.age_key("rotate.key");
    let backup = |name: &str| {
        let file = lab.folder().join(name).display().to_string();
        lab.kbootstrap(&["backup", &inventory, "--to", &file, "--recipient", &recipient]).success();
        file
    };
    let verify = |file: &str| lab.kbootstrap(&["backup", "verify", file, "--identity", &identity, "--ca", &inventory]);
    let before = backup("before.backup.age");
    let prober = Prober::with(&lab, "w1", &[("service", SERVICE)]);
    lab.root("w1", VERIFYING);

    through_kills(
        &lab,
        "start",
        &[],
        &[("op-finished", "cp2", "rotate.stage"), ("op-finished", "cp2", "rotate.trust")],
    );
    // An unfinished rotation doesn't count as drift.
    let plan = lab.kbootstrap(&["plan", &inventory, "--exit-code"]);
    assert_eq!(plan.code, Some(0), "{plan}");
    assert_refused(
        &lab,
        "continue",
        &[
            "Deployment rolling/web (3)",
            "Deployment kube-system/coredns (2)",
            "DaemonSet kube-system/kube-proxy (5)",
            "--restart",
        ],
    );
    assert_refused(&lab, "finish", &["is still the old one here", "its kubelet has a certificate from the old CA"]);

    through_kills(&lab, "continue", &["--restart"], &[("op-started", "cp2", "rotate.servers")]);
    // The new CA signs already, but backups signed by the old one are still valid.
    verify(&backup("between.backup.age")).success();
    verify(&before).success();
    let plan = lab.kbootstrap(&["plan", &inventory, "--exit-code"]);
    assert_eq!(plan.code, Some(0), "{plan}");
    assert_refused(&lab, "start", &["the new CAs already sign here"]);

    through_kills(&lab, "finish", &[], &[("op-finished", "cp1", "rotate.trust")]);
    prober.assert_available(1000);
    let asked: u64 = lab.root("w1", "touch /tmp/verify-stop; sleep 1; cat /tmp/verify.asked").trim().parse().unwrap();
    let failed = lab.root("w1", "cat /tmp/verify.log");
    println!("  verifying: {asked} asked");
    assert!(asked > 500 && failed.is_empty(), "{asked} asked, failed:\n{failed}");

    verify(&backup("after.backup.age")).success();
    let old_backup = verify(&before).failure(1);
    assert!(old_backup.contains("is signed by another CA"), "{old_backup}");

    assert_new_cas_are_used(&lab);
    assert_old_cas_are_gone(&lab, &old);
    lab.assert_converged();
    let proven = lab.kbootstrap(&["status", &inventory, "--test"]);
    assert!(proven.ok(), "{proven}");
    let again = lab.kbootstrap(&arguments(&inventory, "finish", &[]));
    assert!(again.ok(), "{again}");
}

/// The three phases without interruptions.
pub fn all_cas_are_replaced(lab: &Lab) {
    let old = remember_old_cas(lab);
    for phase in ["start", "continue --restart", "finish"] {
        lab.kb(&format!("certs rotate-ca {phase} --yes")).success();
    }
    assert_new_cas_are_used(lab);
    assert_old_cas_are_gone(lab, &old);
    lab.assert_converged();
}

/// Keeps a copy of the admin's kubeconfig, and returns the digests of the CAs' keys.
fn remember_old_cas(lab: &Lab) -> Vec<String> {
    lab.root("cp1", "cp /etc/kubernetes/admin.conf /root/old.conf");
    let digests = "cd /etc/kubernetes/pki; sha256sum ca.key front-proxy-ca.key etcd/ca.key | cut -d ' ' -f 1";
    lab.root("cp1", digests).lines().map(str::to_owned).collect()
}

fn assert_new_cas_are_used(lab: &Lab) {
    for node in &lab.control_planes() {
        let verified = lab.root(node,
            r#"cd /etc/kubernetes/pki
for name in apiserver apiserver-kubelet-client; do openssl verify -CAfile ca.crt $name.crt; done
openssl verify -CAfile front-proxy-ca.crt front-proxy-client.crt
for name in apiserver-etcd-client etcd/server etcd/peer etcd/healthcheck-client; do openssl verify -CAfile etcd/ca.crt $name.crt; done
for name in admin controller-manager scheduler; do
  sed -n 's/^ *client-certificate-data: //p' /etc/kubernetes/$name.conf | base64 -d > /tmp/own.crt
  openssl verify -CAfile ca.crt /tmp/own.crt
done
cat ca.crt front-proxy-ca.crt etcd/ca.crt | grep -c BEGIN"#,
        );
        assert_eq!(verified.lines().filter(|line| line.ends_with(": OK")).count(), 10, "{node}: {verified}");
        assert_eq!(verified.lines().last(), Some("3"), "{node}");
    }
    for node in lab.nodes() {
        let own = lab.root(
            &node,
            "cd /var/lib/kubelet/pki\n\
             openssl verify -CAfile /etc/kubernetes/pki/ca.crt kubelet-client-current.pem kubelet.crt\n\
             sha256sum /etc/kubernetes/pki/ca.crt | cut -d ' ' -f 1",
        );
        let first = lab.root("cp1", "sha256sum /etc/kubernetes/pki/ca.crt | cut -d ' ' -f 1");
        assert!(own.contains(": OK") && own.ends_with(&first), "{node}: {own}");
    }
}

fn assert_old_cas_are_gone(lab: &Lab, old: &[String]) {
    for node in &lab.control_planes() {
        let keys = lab.root(node, "find /etc/kubernetes /var/lib/kbootstrap -name '*.key' -exec sha256sum {} +");
        assert!(old.iter().all(|digest| !keys.contains(digest)), "{node}: {keys}");
    }
    // An old admin kubeconfig doesn't trust the API server, and isn't accepted by it.
    let code = lab.root(
        "cp1",
        r#"sed -n 's/^ *client-certificate-data: //p' /root/old.conf | base64 -d > /tmp/old.crt
sed -n 's/^ *client-key-data: //p' /root/old.conf | base64 -d > /tmp/old.key
kubectl --kubeconfig /root/old.conf get nodes 2>&1 | grep -o 'unknown authority' || :
curl -s -k -o /dev/null -w '%{http_code}' --cert /tmp/old.crt --key /tmp/old.key https://127.0.0.1:6443/api"#,
    );
    assert_eq!(code.split_whitespace().collect::<Vec<_>>(), ["unknown", "authority", "401"]);
    for (namespace, map) in [("kube-public", "cluster-info"), ("kube-system", "extension-apiserver-authentication")] {
        let text = lab.kubectl("cp1", &format!("-n {namespace} get configmap {map} -o yaml")).success();
        assert!(text.matches("BEGIN CERTIFICATE").count() <= 2, "{text}");
    }
}
