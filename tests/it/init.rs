//! `kbootstrap init --from`, which needs no machines. `tests/sshd` runs `init` against some.

use std::fs;

use crate::kbootstrap::{folder, run, run_in};

/// Translates a fixture. The result must be a valid inventory.
fn imported(tool: &str, file: &str) -> String {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("new.toml");
    let inventory = path.to_str().unwrap();
    let ran = run(&["init", "--from", tool, &format!("import/{file}"), "-f", inventory, "--kubernetes", "1.30.14"]);
    assert!(ran.starts_with("exit 0\n") && ran.contains(&format!("kbootstrap up -f {inventory}")), "{ran}");
    let checked = run(&["check", inventory]);
    assert!(checked.starts_with("exit 0\n"), "{checked}");
    fs::read_to_string(path).unwrap()
}

#[test]
fn files_of_other_tools_are_translated() {
    insta::assert_snapshot!("import_kubespray_ini", imported("ansible", "kubespray.ini"));
    insta::assert_snapshot!("import_k0sctl", imported("k0sctl", "k0sctl.yaml"));
    insta::assert_snapshot!("import_terraform", imported("terraform", "terraform.json"));
}

/// Otherwise, the printed command would change the cluster that the variable names.
#[test]
fn the_next_command_uses_the_new_inventory() {
    let file = folder().join("fixtures/import/k0sctl.yaml");
    let folder = tempfile::tempdir().unwrap();
    let init = ["init", "--from", "k0sctl", file.to_str().unwrap()];
    let ran = run_in(folder.path(), &init, &[("KBOOTSTRAP_INVENTORY", "/srv/prod.toml")]);
    assert!(ran.ends_with("\n  kbootstrap up -f kbootstrap.toml\n"), "{ran}");
    fs::remove_file(folder.path().join("kbootstrap.toml")).unwrap();
    let ran = run_in(folder.path(), &init, &[]);
    assert!(ran.ends_with("\n  kbootstrap up\n"), "{ran}");
}

/// A name that can't be one is written as it is, and then reported with its line.
#[test]
fn import_errors_are_reported_in_the_new_file() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("new.toml");
    let ran = run(&["init", "--from", "ansible", "import/kubespray.yaml", "-f", path.to_str().unwrap()]);
    assert!(ran.starts_with("exit 2\n") && ran.contains("name = \"Node_3\""), "{ran}");
    let text = fs::read_to_string(path).unwrap();
    let worker = r#"{ name = "node2", address = "10.0.0.12", role = "worker", ssh = { port = 2222 } },"#;
    assert!(text.contains(worker) && text.contains("# - node_labels was not imported\n"), "{text}");
}

#[test]
fn nothing_is_overwritten_or_guessed() {
    for (command, reason) in [
        ("init 10.0.0.1 -f valid/smallest.toml", "the file already exists"),
        ("init --from helm import/k0sctl.yaml", "use terraform, ansible, k0sctl"),
        ("init --from k0sctl import/kubespray.yaml", "it has no list `spec.hosts`"),
        ("init --from terraform import/kubespray.yaml", "it has no output `nodes`"),
        ("init --from terraform import/terraform_with_key.json", "it has a private key"),
        ("init --from ansible import/terraform.json", "it has no hosts"),
        ("init --from vagrant import/k0sctl.yaml", "it has no VMs"),
        ("init --from multipass import/kubespray.yaml", "it has no running VMs"),
        ("init --from ansible nowhere.ini", "No such file"),
        ("init --from ansible import/kubespray.ini 10.0.0.1", "cannot be used with"),
        ("init 10.0.0.1 root@10.0.0.1:22", "10.0.0.1 is given twice"),
        ("init 10.0.0.1:ssh", "`ssh` is not a port number"),
        ("init", "required"),
    ] {
        let ran = run(&command.split(' ').collect::<Vec<_>>());
        assert!(ran.starts_with("exit 2\n") && ran.contains(reason), "{command}: {ran}");
    }
}

#[test]
fn all_unreachable_machines_are_listed() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("new.toml");
    // Nothing listens on these ports.
    let ran = run(&["init", "127.0.0.1:1", "127.0.0.1:2", "-f", path.to_str().unwrap()]);
    assert!(ran.starts_with("exit 4\n") && ran.contains("2 of 2 machines can't be inspected"), "{ran}");
    assert!(ran.contains("127.0.0.1:1") && ran.contains("127.0.0.1:2") && !path.exists(), "{ran}");
}
