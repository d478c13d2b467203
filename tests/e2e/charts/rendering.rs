//! What `check` makes of charts. These tests need Helm, but no lab.

use std::fs;
use std::process::Command;

use super::write;
use crate::lab::{Outcome, asset};

const INVENTORY: &str = "[cluster]\nname = \"lab\"\nkubernetes = \"1.30.3\"\n\
    [[node]]\nname = \"cp1\"\naddress = \"10.0.0.1\"\nrole = \"control-plane\"\n\
    [[platform.manifests]]\nname = \"web\"\nchart = \"web\"\nnamespace = \"shop\"\n";
const MAP: &str = "---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\n";

/// Checks a chart with one template. `keys` are added to its entry, and `a,b.yaml` has the `values`.
fn check(template: &str, keys: &str, values: &str) -> Outcome {
    check_files(&[("templates/a.yaml", template), ("../a,b.yaml", values)], keys)
}

fn check_files(files: &[(&str, &str)], keys: &str) -> Outcome {
    let folder = tempfile::tempdir().unwrap();
    write(&folder.path().join("web"), files);
    fs::write(folder.path().join("kbootstrap.toml"), format!("{INVENTORY}{keys}\n")).unwrap();
    let mut check = Command::new(env!("CARGO_BIN_EXE_kbootstrap"));
    check.arg("check").current_dir(&folder).env_clear().env("HOME", folder.path()).env("PATH", asset("helm", ""));
    Outcome::of(check)
}

#[track_caller]
fn assert_refused(outcome: Outcome, parts: &[&str]) {
    assert!(
        outcome.code == Some(2) && parts.iter().all(|part| outcome.stderr.contains(part)),
        "{parts:?} in {outcome}"
    );
}

fn hook(name: &str, events: &str) -> String {
    MAP.replace("name: a", &format!("name: {name}, annotations: {{helm.sh/hook: '{events}'}}"))
}

#[test]
fn chart_knows_its_cluster_and_its_values() {
    let has = |api: &str| format!("(.Capabilities.APIVersions.Has \"{api}\")");
    let apis = ["policy/v1/PodDisruptionBudget", "v1/Service", "a.example/v1", "b.example/v1"].map(has).join(" ");
    let all = format!(".Release.Name .Release.Namespace .Capabilities.KubeVersion.Version .Values.a .Values.b {apis}");
    let keys = "values = ['a,b.yaml', { b = 'x,y=\"z\"' }]\napi-versions = ['a.example/v1']";
    let said = check(&format!("{{{{ fail (cat {all}) }}}}"), keys, "\u{feff}a: one\r\nb: two\r\n");
    assert_refused(said, &["web shop v1.30.3 one x,y=\"z\" true true true false"]);
}

#[test]
fn random_value_is_refused_by_its_name() {
    let secret = "apiVersion: v1\nkind: Secret\nmetadata: {name: db}\n\
                  stringData: {user: shop, password: hunter{{ .Values.password | default (randAlpha 30) }}}\n";
    let refused = check(secret, "", "");
    assert!(!refused.stderr.contains("hunter"), "{refused}");
    assert_refused(refused, &["changes `stringData.password` of Secret/db", "web/templates/a.yaml"]);
    check(secret, "values.password = 'mine'", "").success();
    check(&format!("{MAP}# {{{{ randAlpha 30 }}}}"), "", "").success();
}

#[test]
fn hooks_need_a_decision() {
    check(&[MAP, &hook("a", "pre-delete"), &hook("a", "test")].concat(), "", "").success();
    // Two objects with one name show whether the hook is applied.
    let template = format!("{MAP}{}", hook("a", "pre-install,pre-upgrade"));
    assert_refused(check(&template, "", ""), &["ConfigMap/a (pre-install,pre-upgrade)", "`hooks = \"skip\"`"]);
    check(&template, "hooks = 'skip'", "").success();
    assert_refused(check(&template, "hooks = 'apply'", ""), &["ConfigMap/shop/a is already defined"]);
}

#[test]
fn chart_may_use_other_namespaces() {
    check(&[MAP, &MAP.replace("name: a", "name: a, namespace: kube-system")].concat(), "", "").success();
    let later = "[[platform.manifests]]\nname = 'base'\npath = 'a,b.yaml'";
    let namespace = "apiVersion: v1\nkind: Namespace\nmetadata: {name: shop}\n";
    assert_refused(check(MAP, later, namespace), &["shop is defined in base, which is applied later"]);
}

#[test]
fn unusable_values_and_empty_charts_are_refused() {
    let with = |values: &str| check(MAP, "values = 'a,b.yaml'", values);
    assert_refused(with("a: [\n"), &["a,b.yaml"]);
    assert_refused(with("- a\n"), &["a,b.yaml: it has no keys"]);
    assert_refused(with("a: ENC[x]\nsops: {mac: y}\n"), &["encrypted with SOPS"]);
    with("# nothing yet\n").success();
    assert_refused(check("{{ if false }}a{{ end }}", "", ""), &["it has no objects"]);
}

#[test]
fn what_helm_accepts_twice_is_accepted() {
    check(&MAP.replace("name: a", "name: a, labels: {app: a, app: b}"), "", "").success();
    let second = "[[platform.manifests]]\nname = 'other'\nchart = 'web'\nnamespace = 'other'";
    check_files(&[("crds/menu.yaml", include_str!("menu.yaml")), ("templates/a.yaml", MAP)], second).success();
}

#[test]
fn errors_of_helm_show_no_values() {
    let template = format!("{MAP}data:\n  a: {{{{ .Values.dsn }}}}\n");
    let schema = r#"{"properties": {"dsn": {"pattern": "^[*]"}}}"#;
    for (value, why) in [("*hunter2", "needs quotes"), ("hunter2", "'/dsn': the value doesn't fit")] {
        let refused = check_files(
            &[("templates/a.yaml", &template), ("values.schema.json", schema)],
            &format!("values.dsn = '{value}'"),
        );
        assert!(!refused.stderr.contains("hunter2"), "{refused}");
        assert_refused(refused, &[why]);
    }
}
