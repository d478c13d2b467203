//! `exec` on several machines.

use crate::hostile::{Cluster, INVENTORY, Machine};

#[test]
fn each_line_has_the_name_of_its_node() {
    let mut cluster = Cluster::new();
    cluster.add(Machine::control_plane("cp1").program("answer", "printf 'one\\ntwo \\033[2K\\n'"));
    cluster.add(Machine::worker("w1").program("answer", "echo one; echo why >&2; exit 3"));
    let ran = cluster.run(&["exec", INVENTORY, "--", "answer"]);
    let (cp1, w1) = ("cp1  one\ncp1  two \\u{1b}[2K\n", "w1   one\n");
    assert!([[cp1, w1].concat(), [w1, cp1].concat()].contains(&ran.stdout), "{ran}");
    assert_eq!((ran.code, ran.stderr.as_str()), (Some(4), "w1   why\nw1   exit status 3\n"), "{ran}");

    let ran = cluster.run(&["exec", INVENTORY, "--control-planes", "--", "printf", "%s|", "a  b", "$HOME"]);
    assert_eq!((ran.code, ran.stdout.as_str()), (Some(0), "cp1  a  b|$HOME|\n"), "several words stay as they are");
    let ran =
        cluster.run(&["exec", INVENTORY, "--on", "w1", "--output", "json", "--", "echo $((1 + 1)) | cat; exit 5"]);
    let document: serde_json::Value = serde_json::from_str(&ran.stdout).expect("JSON");
    assert_eq!(document["nodes"][0]["stdout"], "2\n", "one word is shell text: {ran}");
    assert_eq!((ran.code, &document["nodes"][0]["exit_status"]), (Some(4), &5.into()));
}

/// Hints get `-f cluster.toml`, and once the output of nodes and diffs got it too.
#[test]
fn commands_in_the_output_stay_as_they_are() {
    let mut cluster = Cluster::new();
    cluster.add(Machine::control_plane("cp1"));
    let ran = cluster.run(&["exec", INVENTORY, "--", "echo", "kbootstrap up --yes"]);
    assert_eq!(ran.stdout, "cp1  kbootstrap up --yes\n", "{ran}");
}
