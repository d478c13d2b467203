//! Components of the platform, without a cluster.

use std::{env, fs, process::Command};

use crate::kbootstrap::run_in;

#[test]
fn components_are_exported_to_folders() {
    let folder = tempfile::tempdir().unwrap();
    let inventory = format!("{}\n[platform]\nmetrics-server = true\n", include_str!("fixtures/valid/smallest.toml"));
    fs::write(folder.path().join("kbootstrap.toml"), inventory).unwrap();
    let shown = run_in(folder.path(), &["platform", "export", "git"], &[]);
    assert!(shown.starts_with("exit 0\n") && shown.contains("Wrote git/metrics-server"), "{shown}");
    let yaml = fs::read_to_string(folder.path().join("git/metrics-server/objects.yaml")).unwrap();
    assert!(yaml.contains("kind: APIService"), "{yaml}");
}

/// With Debian's promtool. The lab shows what real faults do; this has those that take hours, and what must not fire.
#[test]
fn alerts_fire_for_their_faults() {
    let folder = tempfile::tempdir().unwrap();
    let platform = "[platform]\nlocal-storage = true\nlogs = true\nmonitoring = true\n";
    let inventory = format!("{}\n{platform}", include_str!("fixtures/valid/smallest.toml"));
    fs::write(folder.path().join("kbootstrap.toml"), inventory).unwrap();
    let shown = run_in(folder.path(), &["platform", "show", "monitoring"], &[]);
    let rules = shown.split_once("  alerts.yml: |\n").and_then(|(_, rest)| rest.split_once("\n---\n")).expect(&shown).0;
    fs::write(folder.path().join("alerts.yml"), rules).unwrap();
    fs::write(folder.path().join("test.yml"), include_str!("platform/alerts.yml")).unwrap();
    promtool(folder.path());
}

fn promtool(folder: &std::path::Path) {
    let promtool = env::var_os("KBOOTSTRAP_TEST_PROMTOOL").unwrap_or_else(|| "promtool".into());
    let ended = Command::new(promtool).args(["test", "rules", "test.yml"]).current_dir(folder).output();
    let ended = ended.expect("promtool is installed: `tests/run it` does that");
    assert!(ended.status.success(), "{}", String::from_utf8_lossy(&[ended.stdout, ended.stderr].concat()));
}

/// A Deployment gets new pods after four hours, and one container is younger than half of the history.
#[test]
fn history_of_a_workload_outlasts_its_pods() {
    let folder = tempfile::tempdir().unwrap();
    let [cpu, memory] = kbootstrap::platform::servers::metrics::history_queries(6 * 3600);
    let test =
        include_str!("platform/history.yml").replace("@CPU@", &format!("round({cpu})")).replace("@MEMORY@", &memory);
    fs::write(folder.path().join("test.yml"), test).unwrap();
    promtool(folder.path());
}

#[test]
fn images_are_those_of_the_inventory_if_it_can_be_used() {
    let folder = tempfile::tempdir().unwrap();
    let inventory = include_str!("fixtures/valid/smallest.toml");
    for (text, has_flannel) in [(format!("{inventory}\n[network]\nkind = \"routed\"\n"), false), ("[".to_owned(), true)]
    {
        fs::write(folder.path().join("kbootstrap.toml"), text).unwrap();
        let shown = run_in(folder.path(), &["platform", "images"], &[]);
        assert!(
            shown.starts_with("exit 0\n") && shown.contains("/kube-apiserver:") && shown.contains("/prometheus:"),
            "{shown}"
        );
        assert_eq!(shown.contains("/flannel:"), has_flannel, "{shown}");
    }
}
