//! The documentation's commands for other programs, checked by these programs.

use std::fs;
use std::process::Command;

use crate::blocks::blocks;
use crate::lab::{Outcome, asset};

/// With `--help`, kubectl refuses unknown commands and options, and does nothing else.
#[test]
fn kubectl_understands_its_commands() {
    let mut tried = 0;
    for block in blocks() {
        for words in block.commands().iter().filter(|words| words[0] == "kubectl") {
            let mut command = Command::new(asset("kubernetes-1.30.3", "kubectl"));
            command.args(&words[1..]).arg("--help");
            let help = Outcome::of(command);
            // For an unknown subcommand, it lists the known ones.
            assert!(help.ok() && !help.stdout.contains("Available Commands:"), "{}: {help}", block.place);
            tried += 1;
        }
    }
    assert!(tried > 0, "no commands for kubectl are found");
}

/// Runs the commands that open a backup without kbootstrap, and compares what their comments say.
pub fn backup_can_be_opened_by_hand(archive: &str, identity: &str, verified: &str) {
    let block = blocks().into_iter().find(|block| block.text.starts_with("age -d ")).expect("it is documented");
    let folder = tempfile::tempdir().unwrap();
    fs::copy(archive, folder.path().join("FILE")).unwrap();
    fs::copy(identity, folder.path().join("cluster.key")).unwrap();
    let etcdutl = asset("etcd-3.5.24", "etcdutl");
    let mut bash = Command::new("bash");
    bash.args(["-e", "-o", "pipefail", "-c", &block.script()]).current_dir(&folder);
    bash.env("PATH", format!("{}:/usr/bin:/bin", etcdutl.parent().expect("a folder").display()));
    let output = Outcome::of(bash).success();
    let manifest = fs::read_to_string(folder.path().join("manifest.json")).unwrap();
    for (name, text) in [("-", verified), ("etcd.db", &manifest), ("files.tar", &manifest)] {
        let digest = output.lines().find_map(|line| line.strip_suffix(&format!("  {name}")));
        assert!(digest.is_some_and(|digest| text.contains(digest)), "{name}: {output}\n{text}");
    }
    assert!(folder.path().join("default.etcd/member/snap/db").exists());
}
