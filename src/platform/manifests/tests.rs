use std::{fs, path::Path};

use serde_json::json;

use super::*;
use crate::model::platform::chart::Rendering;

/// Kustomize "renders" the file `rendered`.
struct Fake;

impl Programs for Fake {
    fn kustomize(&self, folder: &Path) -> Result<String, Invalid> {
        Ok(fs::read_to_string(folder.join("rendered")).unwrap())
    }

    fn helm(&self, _: &Rendering<'_>) -> Result<String, Invalid> {
        unreachable!("tests/e2e/charts/rendering.rs runs the real Helm")
    }
}

/// Reads one set.
fn read_path(path: &Path, namespace: Option<&str>, minor: u16) -> Result<Vec<UserSet>, Vec<Problems>> {
    let namespace = namespace.map(|namespace| namespace.parse().unwrap());
    let set = Entry {
        name: "shop".parse().unwrap(),
        source: Source::Path(path.to_owned()),
        namespace,
        phase: Phase::Workloads,
        needs: None,
    };
    read(&[], &[set], KubeVersion::new(minor, 0), &Fake)
}

/// Reads one set from a folder with these files.
fn read_files(files: &[(&str, &str)]) -> Result<Vec<Manifest>, String> {
    read_entry(files, "", None, 37)
}

fn read_entry(
    files: &[(&str, &str)],
    path: &str,
    namespace: Option<&str>,
    minor: u16,
) -> Result<Vec<Manifest>, String> {
    let folder = tempfile::tempdir().unwrap();
    for (name, text) in files {
        let path = folder.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }
    match read_path(&folder.path().join(path), namespace, minor) {
        Ok(mut sets) => Ok(sets.remove(0).objects),
        Err(problems) => {
            let all: Vec<String> = problems.iter().map(|problems| problems.render(false)).collect();
            Err(all.join("\n\n").replace(folder.path().to_str().unwrap(), "shop"))
        }
    }
}

fn read_text(text: &str) -> Result<Vec<Manifest>, String> {
    read_files(&[("a.yaml", text)])
}

fn names(manifests: Result<Vec<Manifest>, String>) -> Vec<String> {
    manifests.unwrap().iter().map(|manifest| manifest.name.to_string()).collect()
}

#[track_caller]
fn assert_refused(manifests: Result<Vec<Manifest>, String>, parts: &[&str]) {
    let shown = manifests.unwrap_err();
    assert!(parts.iter().all(|part| shown.contains(part)), "{parts:?} in {shown}");
}

/// The start of a manifest.
fn head(api_version: &str, kind: &str, metadata: &str) -> String {
    format!("apiVersion: {api_version}\nkind: {kind}\nmetadata: {{{metadata}}}\n")
}

const MAP: &str = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a, namespace: shop}\n";

#[test]
fn every_document_is_an_object_with_its_place() {
    let second = MAP.replace("name: a", "name: b");
    let text = format!("# comment\n---\n# more\n{MAP}data:\n  x: |\n    ---\n    y\n--- # next\n\n{second}---\n");
    let below = MAP.replace("name: a", "name: c");
    let files = [("b.yaml", text.as_str()), ("a/c.yml", &below), ("README.md", "no manifest")];
    let objects = read_files(&files).unwrap();
    let places: Vec<String> = objects.iter().map(|one| format!("{} {}", one.name.name, one.place.line)).collect();
    assert_eq!(places, ["c 1", "a 4", "b 13"]);
    assert_eq!(objects[1].object["data"]["x"], "---\ny\n");
}

#[test]
fn all_mistakes_are_reported_with_file_and_line() {
    let web = "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: web}\n";
    let role = "apiVersion: rbac.authorization.k8s.io/v1\nkind: ClusterRole\nmetadata: {name: r, labels: {r: 1}}\n";
    let typo = "apiVersion: apps/v1\nkind: Deploymnet\nmetadata: {name: web}\n";
    let many = format!("{MAP}---\n{web}---\n{role}---\nkind: Pod\n---\n{MAP}---\n{typo}");
    let shown = read_files(&[("many.yaml", &many), ("syntax.yaml", &format!("{MAP}---\na: [\n"))]).unwrap_err();
    for (what, place) in [
        ("Deployment/web has no namespace", "many.yaml:5:1"),
        ("`r` in `labels` of ClusterRole/r isn't text", "many.yaml:9:1"),
        ("this object has no `apiVersion`", "many.yaml:13:1"),
        ("ConfigMap/shop/a is already defined at shop/many.yaml:1", "many.yaml:15:1"),
        ("there is no kind Deploymnet in apps/v1", "many.yaml:19:1"),
        ("ConfigMap/shop/a is already defined at shop/many.yaml:15", "syntax.yaml:1:1"),
    ] {
        let problem = shown.split("error: ").find(|problem| problem.starts_with(what));
        assert!(problem.is_some_and(|problem| problem.contains(place)), "{what}: {shown}");
    }
    let syntax = shown.split("error: ").last().unwrap();
    assert!(syntax.contains("shop/syntax.yaml:") && syntax.contains("at line "), "{shown}");
}

#[test]
fn files_without_objects_are_refused() {
    let refused = |files: &[(&str, &str)]| read_files(files).unwrap_err();
    assert!(refused(&[]).contains("this folder is empty"));
    assert!(refused(&[("README.md", "later")]).contains("no manifests here"));
    // `helm template … > web.yaml` has failed.
    let shown = refused(&[("a.yaml", MAP), ("web.yaml", ""), ("later.yaml", "# later\n---\n")]);
    assert!(shown.contains("shop/web.yaml") && shown.contains("shop/later.yaml"), "{shown}");
    assert!(!shown.contains("shop/a.yaml"), "{shown}");
    assert!(read_path(Path::new("/nowhere"), None, 37).unwrap_err()[0].render(false).contains("--> /nowhere"));
}

#[test]
fn empty_folders_and_broken_links_are_refused_and_hidden_files_are_ignored() {
    let folder = tempfile::tempdir().unwrap();
    let at = |name: &str| folder.path().join(name);
    fs::write(at("a.yaml"), MAP).unwrap();
    fs::create_dir_all(at(".git/refs")).unwrap();
    assert_eq!(read_path(folder.path(), None, 37).unwrap()[0].objects.len(), 1);
    fs::create_dir(at("submodule")).unwrap();
    std::os::unix::fs::symlink("/nowhere", at("base")).unwrap();
    let problems = read_path(folder.path(), None, 37).unwrap_err();
    let shown: Vec<String> = problems.iter().map(|problems| problems.render(false)).collect();
    assert_eq!(shown.len(), 2, "{shown:?}");
    assert!(shown[0].contains("/base") && shown[1].contains("/submodule"), "{shown:?}");
}

#[test]
fn hooks_that_do_not_install_are_refused() {
    let hook = |events: &str| {
        let metadata = format!("{{name: a, namespace: shop, annotations: {{helm.sh/hook: \"{events}\"}}}}");
        read_files(&[("a.yaml", &format!("apiVersion: batch/v1\nkind: Job\nmetadata: {metadata}\n"))])
    };
    assert!(hook("pre-install, pre-delete").is_ok() && hook("post-upgrade").is_ok());
    assert!(hook("pre-delete,post-rollback").unwrap_err().contains("--no-hooks"));
    assert!(hook("test").is_err());
}

#[test]
fn the_text_of_a_secret_is_not_shown() {
    let text = "apiVersion: v1\nkind: Secret\nstringData: {password: hunter2}\nmetadata: {}\n";
    let shown = read_files(&[("a.yaml", text), ("b.yaml", "kind: Secret\n\tpassword: hunter2\n")]).unwrap_err();
    assert!(shown.contains("a.yaml:1") && shown.contains("b.yaml:") && !shown.contains("hunter2"), "{shown}");
}

#[test]
fn objects_are_read_as_kubernetes_does() {
    let object = |kind: &str, rest: &str| {
        read_text(&(head("v1", kind, "name: a, namespace: b") + rest)).unwrap().remove(0).object
    };
    assert_eq!(object("Secret", "data: {x: QQ==}\nstringData: {z: B}\n")["data"], json!({"x": "QQ==", "z": "Qg=="}));
    assert_eq!(
        object("ConfigMap", "data: {3306: db/mysql, mode: \"0640\"}\n")["data"],
        json!({"3306": "db/mysql", "mode": "0640"})
    );
    let pod = object(
        "Pod",
        "spec:\n  hostPID: yes\n  hostIPC: off\n  containers: [&one {name: one, image: x}, &two {<<: *one, name: two}, {<<: *two, name: z}]\n  \
         volumes: [{secret: {defaultMode: 0640, items: [{mode: \"0400\"}]}}, {csi: {volumeAttributes: {mode: \"0400\"}}}]\n",
    );
    let spec = &pod["spec"];
    assert_eq!((&spec["hostPID"], &spec["hostIPC"]), (&json!(true), &json!(false)));
    assert_eq!(spec["containers"][2], json!({"name": "z", "image": "x"}));
    assert_eq!(spec["volumes"][0]["secret"], json!({"defaultMode": 0o640, "items": [{"mode": 0o400}]}));
    assert_eq!(spec["volumes"][1]["csi"]["volumeAttributes"]["mode"], "0400");
    let merged = "a: &a {namespace: shop}\nb: &b {<<: *a}\napiVersion: v1\nkind: Pod\nmetadata: {<<: *b, name: web}\n";
    assert_eq!(names(read_text(merged)), ["Pod/shop/web"]);
}

/// Running clusters have these digests: another one applies the object again, and runs a finished Job again.
#[test]
fn digests_depend_only_on_the_object() {
    let text = head("batch/v1", "Job", "name: a, namespace: shop, creationTimestamp: null")
        + "spec:\n  cpu: [1.0, 0.5, 1e3, 0x10, 500m]\n  day: 2026-01-31\n  volumes: [{mode: 0644}]\n  run: |\n    a\n\n    ü\n  say: >-\n    b\n    c\n";
    let sent = r#"{"apiVersion":"batch/v1","kind":"Job","metadata":{"creationTimestamp":null,"name":"a","namespace":"shop"},"spec":{"cpu":[1.0,0.5,1000.0,16,"500m"],"day":"2026-01-31","run":"a\n\nü\n","say":"b c","volumes":[{"mode":420}]}}"#;
    let digest = &crate::model::value::hex::sha256(sent)[..16];
    for text in [text.clone(), format!("\u{feff}{text}"), text.replace('\n', "\r\n"), sent.to_owned()] {
        assert_eq!(read_text(&text).unwrap()[0].digest(), digest, "{text}");
    }
    let without = text.replace("namespace: shop, ", "");
    assert_eq!(read_entry(&[("a.yaml", &without)], "", Some("shop"), 37).unwrap()[0].digest(), digest);
}

#[test]
fn lists_and_json_streams_have_several_objects() {
    let text = "apiVersion: v1\nkind: List\nitems:\n- {apiVersion: v1, kind: Namespace, metadata: {name: shop}}\n\
                - {apiVersion: v1, kind: PodList, items: [{metadata: {name: p, namespace: shop}}]}\n---\n\
                apiVersion: rbac.authorization.k8s.io/v1\nkind: RoleList\nitems:\n- metadata: {name: r, namespace: shop}\n\
                ---\napiVersion: v1\nkind: List\nitems: []\n";
    let found: Vec<String> =
        read_text(text).unwrap().iter().map(|it| format!("{} {}", it.name, it.place.line)).collect();
    assert_eq!(found, ["Namespace/shop 4", "Pod/shop/p 5", "Role/shop/r 10"]);
    assert_refused(read_text(&text.replace("name: r,", "")), &["no `metadata.name`", "a.yaml:10"]);
    let namespace = |name: &str| json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}});
    let stream = format!("{}\n{:#}", namespace("a"), namespace("b"));
    assert_eq!(names(read_files(&[("a.json", &stream)])), ["Namespace/a", "Namespace/b"]);
}

#[test]
fn an_entry_can_set_the_namespace() {
    let definition = head("apiextensions.k8s.io/v1", "CustomResourceDefinition", "name: d")
        + "spec: {group: example.com, names: {kind: Tenant}, scope: Cluster}\n";
    let text = [
        head("v1", "Service", "name: a"),
        head("v1", "Service", "name: b, namespace: shop"),
        head("v1", "Service", "name: c, namespace: ''"),
        head("rbac.authorization.k8s.io/v1", "ClusterRole", "name: 'shop:Read', namespace: other"),
        head("example.com/v1", "Tenant", "name: t"),
        head("example.com/v1", "Unknown", "name: u"),
        definition,
    ]
    .join("---\n");
    let read = |text: &str| read_entry(&[("a.yaml", text)], "", Some("shop"), 37);
    let wanted = "Service/shop/a Service/shop/b Service/shop/c ClusterRole/shop:Read Tenant/t Unknown/shop/u CustomResourceDefinition/d";
    assert_eq!(names(read(&text)).join(" "), wanted);
    for manifest in read(&text).unwrap() {
        assert_eq!(ObjectRef::of(&manifest.object), Some(manifest.name));
    }
    assert_refused(read(&head("v1", "Pod", "name: a, namespace: x")), &["Pod/x/a isn't in shop"]);
    assert_refused(read(&format!("{MAP}---\n{}", head("v1", "ConfigMap", "name: a"))), &["already defined"]);
    assert_refused(read_text(&text), &["Service/a has no namespace", "[[platform.manifests]]"]);
}

#[test]
fn only_the_kustomization_of_the_entry_is_rendered() {
    for name in ["kustomization.yaml", "kustomization.yml", "Kustomization"] {
        let name = format!("prod/{name}");
        let files =
            [(name.as_str(), "resources: [patch.yaml]\n"), ("prod/patch.yaml", "- op: add\n"), ("prod/rendered", MAP)];
        for path in ["prod", &name] {
            assert_eq!(names(read_entry(&files, path, None, 37)), ["ConfigMap/shop/a"]);
        }
        assert_refused(read_files(&files), &["shop/prod", "`kubectl kustomize`"]);
    }
    assert_refused(read_text(&head("kustomize.config.k8s.io/v1beta1", "Kustomization", "name: a")), &["for Kustomize"]);
    let flux = head("kustomize.toolkit.fluxcd.io/v1", "Kustomization", "name: a, namespace: flux");
    assert_eq!(names(read_files(&[("kustomization.yaml", &flux)])), ["Kustomization/flux/a"]);
}

#[test]
fn what_is_not_ready_to_apply_is_named() {
    let secret = head("v1", "Secret", "name: a, namespace: shop");
    for (text, why) in [
        (format!("{secret}data: {{key: 'ENC[AES256_GCM,data:x]'}}\nsops: {{mac: x}}\n"), "encrypted with SOPS"),
        ("kind: ENC[x]\nsops: {mac: x}\n".to_owned(), "encrypted with SOPS"),
        (head("v1", "Pod", "name: a, namespace: '${TEAM}'"), "`${TEAM}` isn't a namespace"),
        (head("v1", "Pod", "name: '{{ app }}', namespace: a"), "unfilled placeholder"),
        (head("v1", "Pod", "name: a, namespace: a, labels: {v: 'v${V}'}"), "unfilled placeholder"),
        (head("v1", "Pod", "name: {{ .Release.Name }}"), "render it first"),
        (format!("{MAP}{{{{- if .Values.data }}}}\ndata: {{}}\n"), "render it first"),
        (head("v1", "Pod", "name: Web_1, namespace: a"), "`Web_1` isn't a valid name"),
        (head("v1", "Pod", "name: a, namespace: A"), "a namespace can only have"),
        (head("v1", "Pod", "name: on, namespace: a"), "`metadata.name` isn't text"),
        (head("v1", "Pod", "name: 0755, namespace: a"), "`metadata.name` isn't text"),
        (head("v1", "Pod", "name: a, namespace: no"), "`metadata.namespace` isn't text"),
        (format!("{secret}stringData: {{pin: 0123}}\n"), "`pin` in `stringData` of Secret/shop/a isn't text"),
        (head("batch/v1", "Job", "generateName: a-"), "`generateName`"),
        (format!("{MAP}data: {{a: b, a: c}}\n"), "the key `a` has two different values"),
    ] {
        assert_refused(read_text(&text), &[why]);
    }
    let for_operator = head("example.com/v1", "SopsSecret", "name: a") + "sops: {mac: x}\n";
    assert_eq!(names(read_text(&for_operator)), ["SopsSecret/a"]);
    let chart = [("Chart.yaml", "apiVersion: v2\nname: web\n"), ("templates/a.yaml", "{{ x }}")];
    for path in ["", "Chart.yaml"] {
        assert_refused(read_entry(&chart, path, None, 37), &["Helm chart", "`chart` instead of `path`"]);
    }
}

#[test]
fn removed_versions_of_the_api_are_refused_from_their_release_on() {
    let read = |version: &str, kind: &str, minor| {
        read_entry(&[("a.yaml", &head(version, kind, "name: a, namespace: b"))], "", None, minor)
    };
    assert_refused(read("policy/v1beta1", "PodDisruptionBudget", 30), &["removed in Kubernetes 1.25", "policy/v1`"]);
    assert_refused(read("policy/v1beta1", "PodSecurityPolicy", 30), &["Pod Security Admission"]);
    assert_refused(read("extensions/v1beta1", "Ingress", 37), &["1.22", "networking.k8s.io/v1`"]);
    assert_refused(read("batch/v1beta1", "CronJob", 37), &["batch/v1`"]);
    assert!(read("flowcontrol.apiserver.k8s.io/v1beta3", "FlowSchema", 31).is_ok());
    assert_refused(read("flowcontrol.apiserver.k8s.io/v1beta3", "FlowSchema", 32), &["1.32"]);
}

#[test]
fn placeholders_in_values_are_warnings_except_in_scripts() {
    let warned = |kind: &str, rest: &str| {
        let objects = read_text(&(head("v1", kind, "name: a, namespace: b") + rest)).unwrap();
        warnings(&[UserSet { name: "shop".parse().unwrap(), phase: Phase::Workloads, needs: Vec::new(), objects }])
            .concat()
    };
    assert!(
        warned("Pod", "spec: {containers: [{image: 'web:${TAG}'}]}")
            .contains("a.yaml:1: Pod/b/a has the placeholder `${TAG}`")
    );
    assert!(warned("Secret", "stringData: {key: '${KEY}'}").contains("`${KEY}`"));
    assert_eq!(warned("Secret", "stringData: {key: 'x${hunter2}'}"), "");
    assert_eq!(warned("Pod", "spec: {containers: [{args: ['${HOME}']}]}"), "");
    assert_eq!(warned("ConfigMap", "data: {a: 'cd ${HOME}', b: '${1}:80', c: '${', d: '$(A)'}"), "");
}

#[test]
fn limits_count_for_all_files_of_an_entry() {
    let folder = tempfile::tempdir().unwrap();
    let shown = || read_path(folder.path(), None, 37).unwrap_err()[0].render(false);
    let copies = format!("{MAP}x: [&a {}{}]\n", "x".repeat(100_000), ", *a".repeat(100));
    fs::write(folder.path().join("a.yaml"), &copies).unwrap();
    assert!(read_path(folder.path(), None, 37).is_ok());
    fs::write(folder.path().join("b.yaml"), &copies).unwrap();
    assert!(shown().contains("copy more than 16 MiB"), "{}", shown());
    for name in ["a.yaml", "b.yaml"] {
        fs::File::create(folder.path().join(name)).unwrap().set_len(40 << 20).unwrap();
    }
    assert!(shown().contains("larger than 64 MiB"), "{}", shown());
}

#[test]
fn links_in_a_loop_are_refused() {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("a.yaml"), MAP).unwrap();
    for link in ["one", "two"] {
        std::os::unix::fs::symlink(".", folder.path().join(link)).unwrap();
    }
    let problems = read_path(folder.path(), None, 37).unwrap_err();
    assert!(problems.len() == 2 && problems[0].render(false).contains("more than once"), "{problems:?}");
}

#[test]
fn fuzz_manifests() {
    let list =
        "apiVersion: v1\nkind: SecretList\nitems:\n- metadata: {name: a, labels: {a: b}}\n  stringData: {k: '${K}'}\n";
    let pod = head("v1", "Pod", "name: a, namespace: shop")
        + "spec: {volumes: [{mode: '0644'}], image: 'ä${T}'}\n---\n"
        + MAP;
    let file = tempfile::NamedTempFile::new().unwrap();
    crate::input::testing::fuzz(&[list, &pod], |bytes| {
        fs::write(file.path(), bytes).unwrap();
        match read_path(file.path(), Some("shop"), 37) {
            Ok(sets) => {
                assert!(!sets[0].objects.is_empty() && warnings(&sets).len() <= sets[0].objects.len());
                for manifest in &sets[0].objects {
                    assert_eq!(ObjectRef::of(&manifest.object).as_ref(), Some(&manifest.name));
                    assert!(manifest.name.namespace.as_deref().is_none_or(|namespace| namespace == "shop"));
                }
            }
            Err(problems) => assert!(problems[0].render(false).starts_with("error: ")),
        }
    });
}

#[test]
fn fields_that_controllers_fill_in_are_left_out() {
    let role = head("rbac.authorization.k8s.io/v1", "ClusterRole", "name: a") + "aggregationRule: {}\nrules: []\n";
    let hooks = head("admissionregistration.k8s.io/v1", "ValidatingWebhookConfiguration", "name: a")
        + "webhooks: [{clientConfig: {caBundle: ''}}, {clientConfig: {caBundle: QQ==}}]\n";
    let read = read_files(&[("a.yaml", &role), ("b.yaml", &hooks)]).unwrap();
    assert_eq!(read[0].object.get("rules"), None);
    assert_eq!(read[1].object["webhooks"], json!([{"clientConfig": {}}, {"clientConfig": {"caBundle": "QQ=="}}]));
}
