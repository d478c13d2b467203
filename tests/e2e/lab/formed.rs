//! A running cluster for tests that start from one. The program under test creates it once, and later tests restore its
//! disks.

use std::time::{Duration, Instant};

use sha2::{Digest, Sha256};

use super::{Lab, Shape, Turn, lab_command, until};

/// Saved disks of clusters have this prefix, followed by a digest of the program that created them.
const PREFIX: &str = "e2e-formed-";

fn kept() -> Vec<String> {
    let output = lab_command(&["save", "--list"]).output().expect("tests/lab/lab runs");
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    text.lines().filter_map(|line| line.split_whitespace().next()).map(str::to_owned).collect()
}

impl Lab {
    /// Three control planes and two workers in a cluster that the current program created. Its plan is empty.
    ///
    /// With `KBOOTSTRAP_TEST_KEPT=1`, a cluster of any earlier program will do. This saves two minutes while you develop.
    pub fn formed(name: &str) -> Lab {
        let program = std::fs::read(env!("CARGO_BIN_EXE_kbootstrap")).expect("the program is there");
        let digest = Sha256::digest(program);
        let turn = Turn::wait();
        let id = turn.id.clone();
        // The lab's name is also the cluster's name, and its folder has the keys that the nodes know.
        let save = format!("{PREFIX}{id}-{:02x}{:02x}{:02x}{:02x}", digest[0], digest[1], digest[2], digest[3]);
        let kept = kept();
        let any = std::env::var_os("KBOOTSTRAP_TEST_KEPT").is_some_and(|value| value == "1");
        let fits = |old: &&String| **old == save || any && old.starts_with(&format!("{PREFIX}{id}-"));
        if let Some(found) = kept.iter().find(fits) {
            let lab = Lab::in_turn(name, Shape { restore: Some(found.clone()), ..Shape::of(3, 2) }, turn);
            lab.wait_for_empty_plan();
            // The lab's inventory is new, so `up` must write the cluster's CA into it again.
            lab.kbootstrap(&["up", &lab.inventory().display().to_string()]).success();
            return lab;
        }
        for old in kept.iter().filter(|old| old.starts_with(&format!("{PREFIX}{id}-"))) {
            let _ = lab_command(&["save", "--delete", old]).output();
        }
        let lab = Lab::in_turn(name, Shape::of(3, 2), turn);
        let inventory = lab.inventory().display().to_string();
        let up = lab.kbootstrap(&["up", &inventory, "--yes"]);
        assert!(up.ok(), "{up}");
        // Saving only makes later tests faster. Without space for a second copy of the disks, they create their own cluster.
        let saved = lab.lab("save", &[&save]);
        assert!(saved.ok() || saved.stderr.contains("too little disk space"), "{saved}");
        lab.wait_for_empty_plan();
        lab
    }

    /// Waits until the plan was empty several times in a row. After a boot, the API shows old states of nodes and pods
    /// until their kubelets report. VMs are slow, so the limit is generous.
    pub fn wait_for_empty_plan(&self) {
        let inventory = self.inventory().display().to_string();
        let mut empty_since = None;
        until("the cluster has come up again", Duration::from_secs(900), || {
            let began = Instant::now();
            let is_empty = self.kbootstrap(&["plan", &inventory, "--exit-code"]).code == Some(0);
            empty_since = is_empty.then(|| empty_since.unwrap_or(began));
            if empty_since.is_some_and(|since| began - since > Duration::from_secs(14)) {
                return true;
            }
            // A plan takes much of an emulated CPU, which the pods need to start.
            std::thread::sleep((began.elapsed() * 2).max(Duration::from_secs(2)));
            false
        });
    }
}
