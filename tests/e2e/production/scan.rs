//! `scan`, with the real Trivy and a database of one advisory.

use serde_json::Value;

use super::registry::{ADVISORY, Registry, write_database};
use crate::lab::{Lab, Outcome};

pub fn findings_are_listed_by_workload(lab: &Lab) {
    let registry = Registry::start(lab);
    let kubectl = |arguments: &str| lab.kubectl("cp1", &format!("-n scanned {arguments}")).success();
    lab.apply("{apiVersion: v1, kind: Namespace, metadata: {name: scanned}}").success();
    kubectl("delete deployments --all --cascade=foreground");
    for (name, is_vulnerable) in [("clean", false), ("leaky", true)] {
        kubectl(&format!("create deployment {name} --image={}", registry.push_sample(name, is_vulnerable)));
        kubectl(&format!("rollout status deployment {name} --timeout=120s"));
    }
    // The tag now has the fix, but the pod doesn't.
    registry.push_sample("leaky", false);
    let command = |options: &str| {
        let mut command = registry.command(env!("CARGO_BIN_EXE_kbootstrap"));
        command.arg("scan").arg(lab.inventory()).args(options.split_whitespace());
        // Neither may hide findings.
        command.env("TRIVY_SEVERITY", "LOW").env("TRIVY_SERVER", "");
        command
    };
    let scan = |options: &str| Outcome::of(command(options));
    let found = scan("-n scanned --exit-code");
    println!("{found}");
    assert!(
        found.code == Some(3) && found.stdout.contains(ADVISORY) && found.stdout.contains("in 1 of 2 workloads"),
        "{found}"
    );

    let json: Value = serde_json::from_str(&scan("-n scanned --output json").success()).expect("JSON");
    let [clean, leaky] = [0, 1].map(|at| &json["workloads"][at]);
    assert_eq!(clean["images"][0]["findings"], serde_json::json!([]), "{json}");
    assert_eq!([&leaky["workload"], &leaky["images"][0]["findings"][0]["fixed"]], ["Deployment/leaky", "1.0.1"]);
    let sarif: Value = serde_json::from_str(&scan("-n scanned --sarif").success()).expect("JSON");
    assert_eq!(sarif["runs"][0]["results"][0]["ruleId"], ADVISORY);
    assert!(scan("-n scaned").failure(2).contains("did you mean `scanned`?"));

    let cache = tempfile::tempdir().expect("a folder");
    let with_other_database = || {
        let mut command = command("-n scanned");
        command.env("TRIVY_CACHE_DIR", cache.path());
        Outcome::of(command)
    };
    let missing = with_other_database().failure(1);
    assert!(missing.contains("Trivy's database"), "{missing}");
    write_database(cache.path(), "4 days ago");
    assert!(with_other_database().failure(1).contains("4 days old"));

    kubectl(&format!("create deployment absent --image={}/absent:1", registry.host()));
    kubectl("wait --for=condition=PodScheduled pod -l app=absent --timeout=60s");
    let partial = scan("-n scanned");
    assert!(partial.code == Some(4) && partial.stdout.contains("1 image couldn't be scanned"), "{partial}");
    kubectl("delete deployments --all");
}
