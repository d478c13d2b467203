//! `kbootstrap check` with valid inventories, and with invalid ones named after their mistake.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;

use crate::blocks::SUBSTITUTED;
use crate::kbootstrap::{folder, run, run_in};

/// Compares the complete output for each fixture in a folder with its snapshot.
fn snapshots_of(kind: &str) -> usize {
    let mut names: Vec<String> = std::fs::read_dir(folder().join("fixtures").join(kind))
        .expect("the folder of fixtures")
        .map(|entry| entry.expect("an entry").file_name().into_string().expect("a plain name"))
        .collect();
    names.sort();
    let exit = if kind == "valid" { "exit 0\n" } else { "exit 2\n" };
    for name in &names {
        let shown = run(&["check", &format!("{kind}/{name}")]);
        assert!(shown.starts_with(exit) && !shown.contains("hunter2"), "{kind}/{name}: {shown}");
        let stem = Path::new(name).file_stem().and_then(|stem| stem.to_str()).expect("a name before the dot");
        insta::assert_snapshot!(format!("{kind}_{stem}"), shown);
    }
    names.len()
}

#[test]
fn valid_inventories() {
    assert!(snapshots_of("valid") > 0);
}

#[test]
fn invalid_inventories() {
    assert!(snapshots_of("invalid") >= 60);
}

#[test]
fn unreadable_paths() {
    insta::assert_snapshot!("check_no_file", run(&["check", "nowhere.toml"]));
    insta::assert_snapshot!("check_folder", run(&["check", "valid"]));
}

#[test]
fn standard_input_is_checked() {
    let check = |fixture: &str| {
        let file = std::fs::File::open(folder().join("fixtures").join(fixture)).expect(fixture);
        let mut program = Command::new(env!("CARGO_BIN_EXE_kbootstrap"));
        program.args(["check", "-"]).stdin(file).output().expect("the program starts")
    };
    assert_eq!(check("valid/smallest.toml").status.code(), Some(0));
    let broken = check("invalid/role_missing.toml");
    let stderr = String::from_utf8_lossy(&broken.stderr);
    assert!(broken.status.code() == Some(2) && stderr.contains(" in standard input\n"), "{stderr}");
}

#[test]
fn json() {
    insta::assert_snapshot!("json_valid", run(&["check", "--output", "json", "valid/every_key.toml"]));
    insta::assert_snapshot!("json_invalid", run(&["check", "--output", "json", "invalid/control_planes_two.toml"]));
}

#[test]
fn quiet_keeps_results_and_errors() {
    let loud = run(&["check", "valid/smallest.toml"]);
    assert_eq!(run(&["check", "--quiet", "valid/smallest.toml"]), loud, "the summary is a result");
    assert!(run(&["check", "--quiet", "invalid/empty.toml"]).contains("error"));
}

#[test]
fn the_example_inventories_are_valid() {
    let shown = run(&["check", "../../../inventory/full.toml"]);
    assert!(shown.starts_with("exit 0\n"), "{shown}");
    // A valid recipient would be copied, and nobody could open those backups.
    let (folder, production) = (tempfile::tempdir().unwrap(), include_str!("../../inventory/production.toml"));
    for (recipient, status) in [("age1…", "exit 2\n"), (SUBSTITUTED, "exit 0\n")] {
        std::fs::write(folder.path().join("kbootstrap.toml"), production.replace("age1…", recipient)).unwrap();
        let shown = run_in(folder.path(), &["check"], &[]);
        assert!(shown.starts_with(status), "{shown}");
    }
}

/// `full.toml` must list every key with its class and default, and be valid.
#[test]
fn the_full_inventory_shows_every_key() {
    let path = folder().join("../../inventory/full.toml");
    let full = std::fs::read_to_string(path).expect("full.toml");
    let mut table = String::new();
    let mut shown = BTreeSet::new();
    let mut everything = String::new();
    for line in full.lines() {
        let live = line.strip_prefix("# ").filter(|rest| rest.contains(" = ")).unwrap_or(line);
        everything.push_str(&live.replace("age1…", crate::blocks::SUBSTITUTED));
        everything.push('\n');
        if let Some(name) = line.strip_prefix('[') {
            table = name.trim_start_matches('[').split(']').next().unwrap_or_default().to_owned();
            shown.insert(table.clone());
        }
        let Some((key, rest)) = live.split_once(" = ") else { continue };
        let path = format!("{table}.{key}");
        // `[override.*]` contains examples of other programs' keys.
        if table.starts_with("override.") {
            continue;
        }
        let known = kbootstrap::inventory::keys::find(&path).unwrap_or_else(|| panic!("{path} is no key"));
        assert!(rest.contains(&format!("# {}", known.class.as_str())), "{path} is {}", known.class.as_str());
        shown.insert(path);
    }
    for key in kbootstrap::inventory::keys::KEYS {
        assert!(shown.contains(key.path), "full.toml does not show {}", key.path);
    }
    for component in kbootstrap::inventory::catalogue::all() {
        let name = &component.name;
        assert!(shown.contains(&format!("platform.{name}")), "full.toml does not show {name}");
    }
    let places = kbootstrap::inventory::Places { home: Some("/home/operator".into()), ..Default::default() };
    let parse = |text: &str| match kbootstrap::inventory::parse("full.toml", text, &places) {
        Ok(spec) => spec,
        Err(problems) => panic!("{}", problems.render(false)),
    };
    let known_hosts = |text: &str| parse(text).nodes[0].ssh.known_hosts.clone();
    let shown = known_hosts(&everything);
    assert_eq!(shown, known_hosts(&full));
    assert_eq!(shown, ["/home/operator/.ssh/known_hosts", "/etc/ssh/ssh_known_hosts"].map(std::path::PathBuf::from));
}

/// API servers need the file's content, so commands that change them stop before they connect to any machine.
#[test]
fn the_ca_of_an_identity_provider_can_be_missing_only_for_other_commands() {
    let folder = tempfile::tempdir().unwrap();
    let oidc = "[oidc]\nissuer = \"https://login.example\"\nclient-id = \"kubernetes\"\nca = \"login.crt\"\n";
    let text = format!("{}\n{oidc}", include_str!("fixtures/valid/smallest.toml"));
    std::fs::write(folder.path().join("kbootstrap.toml"), text).unwrap();
    let check = run_in(folder.path(), &["check"], &[]);
    assert!(check.starts_with("exit 0\n") && check.contains("login.crt not found on this machine"), "{check}");
    let plan = run_in(folder.path(), &["plan"], &[]);
    assert!(plan.starts_with("exit 2\n") && plan.contains("CA certificates from login.crt: No such file"), "{plan}");
}

#[test]
fn wrong_files_for_nodes_are_reported() {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("file"), "hi").unwrap();
    let cri = format!("[runtime]\ncri-dockerd = \"file\"\ncri-dockerd-sha256 = \"{}\"\n", "0".repeat(64));
    let backup = format!(
        "[platform]\nlocal-storage = true\n[backup]\nrecipients = ['{SUBSTITUTED}']\nschedule = 'daily'\n\
         [backup.s3]\nendpoint = 'https://s3.example'\nbucket = 'backups'\ncredentials = 'file'\n"
    );
    for (tables, warning) in [
        ("[repository]\nkey-file = \"file\"\n".to_owned(), "warning: can't use file as `key-file`"),
        (format!("{cri}kind = \"docker\"\n"), "warning: the SHA-256 of file is 8f434346"),
        (cri, "warning: `cri-dockerd` has no effect"),
        (backup.clone(), "read the S3 access key from file"),
        (format!("{backup}[backup.volumes]\npassword-file = 'file'\n"), "at least 16 characters"),
    ] {
        let text = format!("{}\n{tables}", include_str!("fixtures/valid/smallest.toml"));
        std::fs::write(folder.path().join("kbootstrap.toml"), text).unwrap();
        let check = run_in(folder.path(), &["check"], &[]);
        assert!(check.starts_with("exit 0\n") && check.contains(warning), "{check}");
    }
}

/// Every problem needs a next step.
#[test]
fn every_problem_has_a_hint() {
    for entry in std::fs::read_dir(folder().join("fixtures/invalid")).expect("the folder of fixtures") {
        let path = entry.expect("an entry").path();
        let name = path.display().to_string();
        let Ok(text) = std::fs::read_to_string(&path) else { continue };
        let places = kbootstrap::inventory::Places::default();
        let Err(problems) = kbootstrap::inventory::parse(&name, &text, &places) else { panic!("{name} is valid") };
        for problem in problems.list() {
            assert!(problem.hint.is_some(), "{name}: {}", problem.message);
        }
    }
}
