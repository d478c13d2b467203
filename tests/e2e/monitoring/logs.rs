//! The component `logs`.

use std::collections::BTreeSet;
use std::fs;
use std::time::Duration;

use serde_json::{Value, json};

use super::{MINUTES, Outside, apply};
use crate::lab::{Lab, until};

/// The fields of all lines that match. Empty while the store is down.
fn search(lab: &Lab, query: &str) -> Vec<Value> {
    let found = lab.kbootstrap(&["logs", query, "--output", "json", "-f", &lab.inventory().display().to_string()]);
    found.stdout.lines().map(|line| serde_json::from_str::<Value>(line).expect("JSON")["fields"].take()).collect()
}

fn stored(lab: &Lab) -> u64 {
    let rows = search(lab, "k8s.pod.name:=numbers | stats count_uniq(_msg) as lines");
    rows.first().map_or(0, |row| row["lines"].as_str().unwrap().parse().unwrap())
}

/// Dynatrace is down all the time, so its backlog has to survive the restarts of the collector, too.
pub fn no_line_is_lost(lab: &Lab, outside: &Outside) {
    let down = outside.folder.join("down");
    fs::write(&down, "").expect("written");
    apply(lab, include_str!("numbers.yaml"));
    let restart = |app: &str| {
        let pods = format!("-l app.kubernetes.io/name={app} --field-selector spec.nodeName=w1");
        assert!(lab.kubectl("cp1", &format!("-n kube-logs delete pod {pods}")).success().contains("deleted"));
    };
    for (lines, apps) in
        [(5_000, &["collector"][..]), (25_000, &["victoria-logs"]), (50_000, &["victoria-logs", "collector"])]
    {
        until(&format!("{lines} lines are stored"), MINUTES, || stored(lab) >= lines);
        apps.iter().copied().for_each(restart);
    }
    until("the store has all lines", MINUTES, || {
        std::thread::sleep(Duration::from_secs(5));
        stored(lab) == 100_000
    });
    let forwarded = || -> BTreeSet<u64> {
        outside
            .received("dynatrace")
            .iter()
            .flat_map(|sent| sent.as_array().unwrap())
            .filter_map(Value::as_u64)
            .collect()
    };
    assert!(forwarded().is_empty());
    fs::remove_file(down).expect("removed");
    until("Dynatrace has all lines", MINUTES, || forwarded().len() == 100_000);
    eprintln!("lines with duplicates: {}", search(lab, "k8s.pod.name:=numbers | stats count() as lines")[0]["lines"]);
}

pub fn intrusions_raise_alerts(lab: &Lab, outside: &Outside) {
    apply(lab, include_str!("pods.yaml"));
    lab.kubectl("cp1", "wait --for=condition=Ready pod/shop --timeout=120s").success();
    lab.kubectl("cp1", "exec shop -- true").success();
    for options in ["--dry-run=server --group=nobody", "--group='<!mallory>'"] {
        lab.kubectl("cp1", &format!("create clusterrolebinding friends --clusterrole=cluster-admin {options}"))
            .success();
    }
    let denied = "for _ in $(seq 70); do curl -sk -o /dev/null https://127.0.0.1:6443/api/v1/secrets; done";
    lab.ssh("cp1", denied).success();
    let failed = "for _ in $(seq 10); do ssh -F /dev/null -o BatchMode=yes -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null mallory@10.77.0.21; done";
    assert!(!lab.run("sh", &["-c", failed]).ok());
    outside.expect(&[
        "firing ExecIntoPod: kubernetes-admin ran a command in default/shop.",
        "firing NewAdministrator: kubernetes-admin gave the role cluster-admin to Group <!mallory>,",
        "firing RequestsDenied: The API denied ",
        "firing SshLoginsFailed: 10 SSH logins on w1 ",
    ]);
    assert_eq!(outside.alerts().len(), 4, "one of each: {:?}", outside.alerts());
    until("Slack gets a name as text", MINUTES, || {
        json!(outside.received("slack")).to_string().contains("&lt;!mallory&gt;")
    });
}

pub fn one_query_finds_all_sources(lab: &Lab) {
    let shown = lab.kb("logs --since 1h mallory").success();
    for line in [
        "w1 default/shop/web: hello from mallory",
        "w1 sshd: Invalid user mallory",
        "audit: kubernetes-admin create clusterrolebindings friends 201",
    ] {
        assert!(shown.contains(line), "{line}: {shown}");
    }
    assert!(lab.kb("logs (").failure(2).contains("cannot parse"));
}
