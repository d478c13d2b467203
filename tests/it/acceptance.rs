//! The logic of `tests/acceptance`, without machines: `acceptance/kbootstrap` stands in for them.

use std::{
    fs,
    io::Write,
    os::unix::fs::symlink,
    path::PathBuf,
    process::{Command, Stdio},
};

use tempfile::TempDir;

use crate::kbootstrap::folder;

const REFERENCE: &str = include_str!("../../inventory/reference.toml");
const SMALLEST: &str = include_str!("fixtures/valid/smallest.toml");
const STAGES: [&str; 7] = ["up", "application", "backup", "restore", "node add", "upgrade", "reset"];

/// A user's folder with an inventory, and the state of the fake machines.
struct Test(TempDir);

struct Ran {
    code: Option<i32>,
    table: String,
    stderr: String,
}

impl Test {
    fn new(inventory: &str) -> Self {
        let test = Self(tempfile::tempdir().unwrap());
        for name in ["my cluster", "state", "tmp"] {
            fs::create_dir(test.path(name)).unwrap();
        }
        symlink(folder().join("../acceptance"), test.path("acceptance")).unwrap();
        symlink(folder().join("acceptance"), test.path("fake")).unwrap();
        fs::write(test.path("my cluster/a.toml"), inventory).unwrap();
        test
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap_or_default()
    }

    fn count(&self, folder: &str) -> usize {
        fs::read_dir(self.path(folder)).unwrap().count()
    }

    /// Runs a shell command in which `$ACCEPTANCE` is the script with the fake program.
    fn shell(&self, command: &str, input: &str) -> Ran {
        // Tests that run as a background job inherit an ignored SIGINT, which bash can't trap.
        let mut child = Command::new("env")
            .args(["--default-signal=INT", "sh", "-c", command])
            .current_dir(self.0.path())
            .env_clear()
            .env("PATH", "/usr/bin:/bin")
            .env("HOME", self.0.path())
            .env("TMPDIR", self.path("tmp"))
            .env("STATE", self.path("state"))
            .env("REAL", env!("CARGO_BIN_EXE_kbootstrap"))
            .env("ACCEPTANCE", "./acceptance --kbootstrap fake/kbootstrap --timeout=1")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        child.stdin.take().unwrap().write_all(input.as_bytes()).unwrap();
        let output = child.wait_with_output().unwrap();
        let text = |bytes| String::from_utf8(bytes).unwrap();
        Ran { code: output.status.code(), table: text(output.stdout), stderr: text(output.stderr) }
    }

    fn run(&self, fault: &str, options: &str) -> Ran {
        self.shell(&format!("FAULT='{fault}' $ACCEPTANCE {options} 'my cluster/a.toml'"), "")
    }

    /// The commands that would have changed machines.
    fn changes(&self) -> Vec<String> {
        let calls = self.read("state/calls");
        let commands = calls.lines().filter_map(|line| Some(line.split_once(" -f ")?.0));
        let changes = commands.filter(|command| STAGES.contains(command));
        changes.map(str::to_owned).collect()
    }
}

impl Ran {
    #[track_caller]
    fn assert(&self, code: i32, words: &str) {
        let all = format!("{}{}", self.table, self.stderr);
        assert!(
            self.code == Some(code) && all.contains(words),
            "expected {code} and {words:?}: {:?}\n{all}",
            self.code
        );
    }

    fn results(&self) -> [&str; 7] {
        STAGES.map(|stage| {
            let row = self.table.lines().find_map(|line| line.strip_prefix(&format!("| {stage} | ")));
            row.and_then(|row| row.split(" | ").next()).unwrap_or_else(|| panic!("{}{}", self.table, self.stderr))
        })
    }

    fn log(&self) -> String {
        fs::read_to_string(self.stderr.lines().rev().find_map(|line| line.strip_prefix("Log: ")).unwrap()).unwrap()
    }
}

#[test]
fn reference_cluster_goes_through_all_stages() {
    let inventory = REFERENCE.replace("[ssh]\n", "[ssh]\nkey = \"../key\"\n");
    let test = Test::new(&inventory);
    fs::write(test.path("key"), "").unwrap();
    let ran = test.run("", "--yes --upgrade-to 1.31.4");
    ran.assert(0, "w2    worker         10.0.0.22");
    assert_eq!(ran.results(), ["passed"; 7]);
    assert_eq!(test.changes(), ["up", "backup", "restore", "node add", "upgrade", "reset"]);
    assert_eq!(test.read("state/first-nodes"), "cp1\ncp2\nw1\n");
    assert!(test.read("state/calls").contains(" --name w2 --address 10.0.0.22 "));
    ran.assert(
        0,
        "| nodes | control planes: 2, workers: 2 |\n| OS | Ubuntu 24.04.3 bLTS |\n| kernel | 6.8.0-90-generic |\n\
         | architecture | arm64 |\n| runtime | containerd://2.2.1 |\n| Kubernetes | 1.30.3 → 1.31.4 |\n| etcd | 3.5.24 |\n",
    );
    assert!(!ran.table.contains("10.0.0.") && ran.log().contains(&ran.table), "{}", ran.table);

    assert!(!test.read("state/warnings").contains("not found"), "paths in the copy lead elsewhere");
    assert_eq!(test.read("my cluster/a.toml"), inventory);
    assert_eq!((test.count("my cluster"), test.count("tmp")), (1, 1), "only the inventory and the log stay");
    for object in test.read("state/application").split("\n---\n") {
        assert!(kbootstrap::yaml::read::<serde_json::Map<_, _>>(object).unwrap().contains_key("kind"));
    }
}

#[test]
fn the_backup_key_fits_its_recipient() {
    let value = |name| include_str!("../acceptance").lines().find_map(|line| line.strip_prefix(name)).unwrap();
    let identity: age::x25519::Identity = value("identity=").parse().unwrap();
    assert_eq!(identity.to_public().to_string(), value("recipient="));
}

#[test]
fn nothing_happens_without_consent() {
    let test = Test::new(SMALLEST);
    test.run("", "").assert(2, "no terminal to confirm on");
    let on_terminal = |answer| test.shell("script -qec \"$ACCEPTANCE 'my cluster/a.toml'\" /dev/null", answer);
    on_terminal("\n").assert(2, "10.77.0.11");
    on_terminal("no\n").assert(2, "Nothing was changed");
    assert_eq!((test.read("state/calls").as_str(), test.count("my cluster"), test.count("tmp")), ("", 1, 0));
    on_terminal("y\n").assert(0, "| reset | passed |");
}

#[test]
fn machines_that_may_run_a_cluster_are_refused() {
    let test = Test::new(REFERENCE);
    test.run("k3s", "--yes").assert(2, "already runs Kubernetes");
    test.run("facts fails", "--yes").assert(2, "it broke");
    test.run("facts does nothing", "--yes").assert(2, "nothing was changed");
    // This is the worker that joins later.
    fs::write(test.path("state/nodes"), "w2\n").unwrap();
    test.run("", "--yes").assert(2, "already runs Kubernetes");
    assert!(test.changes().is_empty(), "{:?}", test.changes());
}

#[test]
fn invalid_arguments_are_refused() {
    let test = Test::new(REFERENCE);
    for (options, words) in [
        ("--force", "unknown option --force"),
        ("b.toml", "two inventories"),
        ("--timeout 5m", "number of seconds"),
        ("--upgrade-to=", "--upgrade-to needs a value"),
        ("--upgrade-to next", "such as 1.31.4"),
        ("--upgrade-to 1.99", "doesn't support Kubernetes 1.99"),
        ("--upgrade-to 1.30.3", "can't upgrade from 1.30.3 to 1.30.3"),
        ("--upgrade-to 1.30.2", "can't upgrade from 1.30.3 to 1.30.2"),
        ("--kbootstrap ./missing", "there is no program ./missing"),
    ] {
        test.run("", &format!("--yes {options}")).assert(2, words);
    }
    test.shell("$ACCEPTANCE --yes", "").assert(2, "the inventory is missing");
    test.shell("$ACCEPTANCE --yes missing.toml", "").assert(2, "could not read missing.toml");
    test.shell("$ACCEPTANCE --help", "").assert(0, "--upgrade-to VERSION");
    assert_eq!(test.read("state/calls"), "");
}

#[test]
fn impossible_stages_are_skipped_with_the_reason() {
    let newest = kbootstrap::model::kubernetes::release::Release::latest().kubernetes;
    let test = Test::new(&SMALLEST.replace("v1.30.14", &newest.to_string()));
    let ran = test.run("", "--yes");
    ran.assert(0, "| node add | skipped: the inventory has no worker |");
    ran.assert(0, &format!("| upgrade | skipped: {newest} is the newest version"));
    assert_eq!(test.changes(), ["up", "backup", "restore", "reset"]);

    let marked = include_str!("fixtures/valid/two_and_a_witness.toml");
    for inventory in [marked, &marked.replace("etcd-witness = true", "")] {
        let ran = Test::new(inventory).run("", "--yes");
        ran.assert(0, "| node add | skipped: each worker is needed as etcd's witness");
        ran.assert(0, "| Kubernetes | 1.30.14 → 1.31.");
    }
}

#[test]
fn the_late_worker_keeps_its_settings() {
    let list = r#"node = [
  { name = "cp1", address = "10.0.0.1", role = "control-plane" },
  { name = "w1", address = "10.0.0.2", role = "worker" },
  { name = "w10", address = "10.0.0.3", role = "worker", ssh = { user = "vagrant" } }
]
[cluster]
name = "a"
kubernetes = "1.30"
"#;
    let witness_last = REFERENCE
        .replace("etcd-witness = true\n", "[node.ssh]\nport = 2222\n[node.labels]\nname = \"w2\"\n")
        + "etcd-witness = true\n";
    for (inventory, first) in [(list, "cp1\nw1\n"), (&witness_last, "cp1\ncp2\nw2\n")] {
        let test = Test::new(inventory);
        test.run("", "--yes").assert(0, "| node add | passed |");
        assert_eq!(test.read("state/first-nodes"), first);
        assert_eq!(test.read("state/last-inventory"), format!("{inventory}# changed by up\n"));
    }
}

#[test]
fn failures_and_interruptions_end_with_the_table() {
    for (fault, code, stage, result) in [
        ("up fails", 1, 0, "**failed**: kbootstrap ended with status 4"),
        ("plan fails", 1, 0, "**failed**: waited 1 s until `kbootstrap plan` has no changes"),
        ("backup is interrupted", 130, 2, "**interrupted**"),
        ("restore does nothing", 1, 3, "**failed**: waited 1 s until the data from before the backup is back"),
        ("restore keeps later data", 1, 3, "**failed**: waited 1 s until the data from before the backup is back"),
        ("restore changes data", 1, 3, "**failed**: waited 1 s until the application answers a pod on cp1"),
        ("node does nothing", 1, 4, "**failed**: waited 1 s until all nodes have joined"),
        ("upgrade does nothing", 1, 5, "**failed**: waited 1 s until all nodes have joined, and run 1.31."),
        ("reset does nothing", 1, 6, "**failed**: a machine still has parts of the cluster"),
    ] {
        let test = Test::new(REFERENCE);
        let ran = test.run(fault, "--yes");
        ran.assert(code, "reset -f my\\ cluster/a.toml");
        let results = ran.results();
        assert!(results[stage].starts_with(result), "{fault}: {results:?}");
        assert!(results[..stage].iter().all(|result| *result == "passed"), "{fault}: {results:?}");
        assert!(results[stage + 1..].iter().all(|result| *result == "not run"), "{fault}: {results:?}");
        assert!(ran.log().contains(&format!("=== {}\n", STAGES[stage])), "{fault}");
        assert_eq!((test.count("my cluster"), test.count("tmp")), (1, 1), "{fault}");
    }
}

#[test]
fn the_sudo_password_is_read_once_and_never_shown() {
    let test = Test::new(&format!("{SMALLEST}[ssh]\nuser = \"ubuntu\"\nsudo = \"password\"\n"));
    let ran = test.shell("PASSWORD=hunter2 $ACCEPTANCE --yes 'my cluster/a.toml'", "hunter2\n");
    ran.assert(0, "| reset | passed |");
    assert!(![ran.log(), test.read("state/calls"), ran.stderr].concat().contains("hunter2"));
}
