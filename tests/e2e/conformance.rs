//! Clusters with the default security settings pass conformance tests of Kubernetes.

use std::fs;

use crate::lab::{Lab, Outcome, Shape, asset, build_assets, with_version};

/// They cover what the settings could break: tokens of pods, requests to kubelets, and pods of all kinds of controllers. The
/// lab has their images.
const TESTS: [&str; 16] = [
    "ServiceAccounts should mount an API token into pods",
    "ServiceAccounts should mount projected service account token",
    "ServiceAccounts should guarantee kube-root-ca.crt exist in any namespace",
    "ServiceAccountIssuerDiscovery should support OIDC discovery of service account issuer",
    "SubjectReview should support SubjectReview API operations",
    "RecreateDeployment should delete old pods and create new ones",
    "RollingUpdateDeployment should delete old pods and create new ones",
    "ReplicaSet should serve a basic image on each replica with a public image",
    "should run and stop simple daemon",
    "Job should create pods for an Indexed job with completion indexes and specified hostname",
    "DisruptionController should block an eviction until the PDB is updated to allow it",
    "Services should serve a basic endpoint from pods",
    "Services should be able to create a functioning NodePort service",
    "DNS should support configurable pod DNS nameservers",
    "should create and delete Endpoints and EndpointSlices for a Service with a selector specified",
    "A set of valid responses are returned for both pod and service ProxyWithPath",
];

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn conformance_tests_pass_with_the_default_security_settings() {
    build_assets(&["conformance", "release-1.31"]);
    let lab = Lab::up("conformance", Shape::of(1, 2));
    let inventory = lab.inventory().display().to_string();
    let text = fs::read_to_string(&inventory).expect("an inventory");
    fs::write(&inventory, with_version(&text, "1.31.4")).expect("written");
    lab.kbootstrap(&["up", &inventory, "--yes"]).success();
    lab.kbootstrap(&["audit", &inventory]).success();

    let kubeconfig = lab.folder().join("conformance.kubeconfig").display().to_string();
    lab.kbootstrap(&["kubeconfig", &inventory, "--to", &kubeconfig]).success();
    let mut tests = lab.command(asset("conformance", "e2e.test"));
    tests.args(["--kubeconfig", &kubeconfig, "--kubectl-path"]).arg(asset("kubernetes-1.31.4", "kubectl"));
    tests.args(TESTS.map(|name| format!("--ginkgo.focus={name}")));
    tests.args(["--ginkgo.timeout=30m", "--ginkgo.no-color"]);
    let ran = Outcome::of(tests);
    assert!(ran.ok() && ran.stdout.contains(&format!("Ran {} of ", TESTS.len())), "{ran}");
}
