//! Helm charts in the inventory, with the real Helm.

mod rendering;

use std::fs;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use crate::lab::{Lab, Outcome, asset, until};

pub const SHOP: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/docs/shop");

/// Writes a chart with these files.
pub fn write(folder: &Path, files: &[(&str, &str)]) {
    let name = folder.file_name().expect("a name").display();
    for (path, text) in
        [("Chart.yaml", &*format!("apiVersion: v2\nname: {name}\nversion: 1.0.0\n"))].iter().chain(files)
    {
        let path = folder.join(path);
        fs::create_dir_all(path.parent().expect("a folder")).and_then(|()| fs::write(path, text)).expect("written");
    }
}

/// Runs a program in the lab's folder, where it finds Helm, trusts the lab's CA and has an empty cache.
pub(crate) fn with_helm(lab: &Lab, program: &str, words: &str) -> Outcome {
    let helm = asset("helm", "");
    let mut command = lab.command("env");
    command
        .arg(format!("PATH={}:/usr/bin", helm.display()))
        .arg(format!("SSL_CERT_FILE={}", asset("tls", "ca.crt").display()));
    command.args(["CACHE", "CONFIG", "STATE"].map(|kind| format!("XDG_{kind}_HOME={}", lab.state_home().display())));
    command.arg(program).args(words.split(' ')).current_dir(lab.folder());
    Outcome::of(command)
}

/// Like [`Lab::kb`], with Helm.
pub fn kb(lab: &Lab, words: &str) -> Outcome {
    with_helm(lab, env!("CARGO_BIN_EXE_kbootstrap"), &format!("{words} -f inventory.toml"))
}

/// Runs `up`, which must leave nothing to do.
pub fn up(lab: &Lab, options: &str) {
    kb(lab, format!("up --yes {options}").trim_end()).success();
    kb(lab, "plan --exit-code").success();
}

pub fn sample_application_is_installed_changed_and_pruned(lab: &Lab) {
    lab.run("cp", &["-r", SHOP, &lab.folder().display().to_string()]).success();
    let entry = "[[platform.manifests]]\nname = \"shop\"\nchart = \"shop\"\nnamespace = \"shop\"\n\
                 values = { host = \"a.example.com\", apiKey = \"hunter2\", replicas.min = 1 }\n";
    lab.edit_inventory(|text| format!("{text}\n{entry}"));
    let get = |what: &str| lab.kubectl("cp1", &format!("-n shop get {what} --ignore-not-found")).success();
    up(lab, "");
    assert_eq!(get("deployment shop -o jsonpath='{.status.availableReplicas}'"), "1");
    assert_eq!(get("secrets -o name"), "secret/shop", "Helm has stored no release");

    lab.edit_inventory(|text| text.replace("a.example.com", "b.example.com").replace("hunter2", "hunter3"));
    let planned = kb(lab, "plan").success();
    assert!(planned.contains("found a.example.com, wanted b.example.com"), "{planned}");
    assert!(
        planned.contains("Secret/shop/shop data.api-key: another value") && !planned.contains("hunter"),
        "{planned}"
    );
    fs::remove_file(lab.folder().join("shop/templates/disruptions.yaml")).expect("removed");
    let planned = kb(lab, "up --plan --prune").success();
    let digest = planned.split("Digest ").nth(1).and_then(|rest| rest.split_whitespace().next()).expect("a digest");
    up(lab, &format!("--prune --expect {digest}"));
    assert_eq!(get("ingress shop -o jsonpath='{.spec.rules[0].host}'"), "b.example.com");
    assert_eq!(get("poddisruptionbudgets"), "");
}

/// One chart comes from a repository and defines a kind, the other from a registry and asks for that kind.
pub fn published_charts_work_at_the_first_try(lab: &Lab) {
    let menu = "apiVersion: example.com/v1\nkind: Menu\nmetadata: {name: {{ .Release.Name }}}\n";
    let if_known = format!("{{{{ if .Capabilities.APIVersions.Has \"example.com/v1/Menu\" }}}}\n{menu}{{{{ end }}}}");
    write(
        &lab.folder().join("kitchen"),
        &[("crds/menu.yaml", include_str!("charts/menu.yaml")), ("templates/a.yaml", menu)],
    );
    write(&lab.folder().join("bar"), &[("templates/a.yaml", &if_known)]);
    let helm = |words: &str| with_helm(lab, "helm", words);
    helm("package kitchen bar --destination www/charts").success();
    helm("repo index www/charts").success();
    // The lab's own registry is read-only.
    let (config, tls, data) = (lab.folder().join("registry.yml"), asset("tls", ""), lab.folder().join("pushed"));
    let registry = include_str!("charts/registry.yml").replace("@TLS@", &tls.display().to_string());
    fs::write(&config, registry.replace("@DATA@", &data.display().to_string())).expect("written");
    let mut registry = lab.command("docker-registry");
    let mut registry =
        registry.arg("serve").arg(config).stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("it starts");
    until("it's pushed", Duration::from_secs(30), || {
        helm("push www/charts/bar-1.0.0.tgz oci://10.77.0.2:5000/charts").ok()
    });

    lab.edit_inventory(|text| format!("{text}\n{}", include_str!("charts/published.toml")));
    up(lab, "");
    let menus = lab.kubectl("cp1", "-n food get menus -o jsonpath='{.items[*].metadata.name}'").success();
    assert_eq!(menus, "bar kitchen");

    registry.kill().and_then(|()| registry.wait()).expect("it ends");
    fs::remove_dir_all(lab.folder().join("www/charts")).expect("removed");
    lab.kubectl("cp1", "-n food delete menus --all").success();
    up(lab, "");
    lab.kubectl("cp1", "-n food get menu bar kitchen").success();
}
