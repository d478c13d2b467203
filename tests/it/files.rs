//! Files as people save them: other encodings, huge ones, and folders for Kustomize.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use tempfile::TempDir;

use crate::kbootstrap::run_in;

const INVENTORY: &str = "[cluster]\nname = \"lab\"\nkubernetes = \"1.34\"\n\n\
                         [[node]]\nname = \"cp1\"\naddress = \"10.0.0.1\"\nrole = \"control-plane\"\n\n\
                         [[platform.manifests]]\nname = \"web\"\npath = \"web\"\nnamespace = \"web\"\n";
const POD: &str = "apiVersion: v1\nkind: Pod\nmetadata: {name: a}\nspec: {containers: [{image: 'web:${TAG}'}]}\n";

struct Project(TempDir);

impl Project {
    fn new() -> Self {
        let project = Self(tempfile::tempdir().unwrap());
        project.write("kbootstrap.toml", INVENTORY);
        project
    }

    fn write(&self, name: &str, content: impl AsRef<[u8]>) -> fs::File {
        let path = self.0.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&path, content).unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(0o700)).unwrap();
        fs::File::options().write(true).open(path).unwrap()
    }

    #[track_caller]
    fn expect(&self, args: &[&str], parts: &[&str]) {
        let shown = run_in(self.0.path(), args, &[("PATH", self.0.path().join("bin").to_str().unwrap())]);
        assert!(parts.iter().all(|part| shown.contains(part)), "{parts:?} in {shown}");
    }
}

/// As PowerShell 5 saves it.
fn utf16(text: &str) -> Vec<u8> {
    format!("\u{feff}{}", text.replace('\n', "\r\n")).encode_utf16().flat_map(u16::to_le_bytes).collect()
}

#[test]
fn files_from_windows_are_read() {
    let project = Project::new();
    project.write("kbootstrap.toml", utf16(INVENTORY));
    project.write("web/a.yaml", utf16(POD));
    project.write("web/b.yaml", format!("\u{feff}---\n{}", POD.replace("name: a", "name: b")));
    project.expect(
        &["check", "kbootstrap.toml"],
        &["exit 0", "a.yaml:1: Pod/web/a has the placeholder", "b.yaml:2: Pod/web/b"],
    );
}

#[test]
fn an_edited_inventory_keeps_its_encoding() {
    let project = Project::new();
    project.write("kbootstrap.toml", utf16(INVENTORY));
    let path = project.0.path().join("kbootstrap.toml");
    assert!(kbootstrap::inventory::pin_version(&path, "1.34.3".parse().unwrap()).unwrap());
    assert_eq!(fs::read(path).unwrap(), utf16(&INVENTORY.replace("1.34", "1.34.3")));
}

#[test]
fn huge_files_are_refused_with_their_limit() {
    let project = Project::new();
    for name in ["web/log.yaml", "site/log.toml"] {
        project.write(name, "").set_len(1 << 30).unwrap();
    }
    project.expect(&["check", "kbootstrap.toml"], &["exit 2", "larger than 64 MiB"]);
    project.expect(&["playbook", "check", "site"], &["exit 2", "larger than 4 MiB"]);
    project.write("web/log.yaml", format!("{POD}x: {}", "[".repeat(100_000)));
    project.expect(&["check", "kbootstrap.toml"], &["exit 2", "nested more than 100 levels", "log.yaml:5"]);
}

#[test]
fn thousands_of_documents_are_read_with_their_lines() {
    let project = Project::new();
    let map = |number| format!("---\napiVersion: v1\nkind: ConfigMap\nmetadata: {{name: m{number}}}\n");
    project.write("web/all.yaml", (0..5000).map(map).collect::<String>() + "---\n" + POD);
    project.expect(&["check", "kbootstrap.toml"], &["exit 0", "all.yaml:20002: Pod/web/a"]);
}

#[test]
fn a_kustomization_is_rendered_with_kubectl_or_kustomize() {
    let project = Project::new();
    let check = |parts: &[&str]| project.expect(&["check", "kbootstrap.toml"], parts);
    let program = |name: &str, command: &str, then: &str| {
        let script =
            format!("#!/bin/sh\n[ \"$1\" = {command} ] && [ -f \"$2/kustomization.yaml\" ] || exit 9\n{then}\n");
        project.write(&format!("bin/{name}"), script);
    };
    let print = |name: &str| format!("echo '{}'", POD.replace('\'', "\"").replace("name: a", &format!("name: {name}")));
    project.write("web/kustomization.yaml", "resources: [../base]\n");
    check(&["exit 2", "neither kubectl nor kustomize is installed"]);
    program("kustomize", "build", &print("one"));
    check(&["exit 0", "web (output of Kustomize):1: Pod/web/one"]);
    program("kubectl", "kustomize", &print("two"));
    check(&["exit 0", "Pod/web/two"]);
    // Part of the output, or none, must not look as if objects were removed.
    program("kubectl", "kustomize", &format!("{}; echo 'no base' >&2; exit 1", print("two")));
    check(&["exit 2", "`kubectl kustomize` failed: no base"]);
    program("kubectl", "kustomize", "");
    check(&["exit 2", "no objects"]);
}
