//! Nodes that only a jump host can reach: `up`, a pull request, `node add`, and kubectl through a tunnel.

use std::fs;
use std::time::Duration;

use crate::lab::{Lab, Outcome, Shape, asset, until};

/// The operator's machine can't open connections to the nodes.
const PRIVATE: &str = "table ip private { chain output { type filter hook output priority 0; \
                       ip daddr { 10.77.0.11, 10.77.0.21, 10.77.0.22 } tcp flags & (syn | ack) == syn drop; }; }";

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn private_nodes_are_managed_through_a_jump_host() {
    let lab = Lab::up("jump", Shape::of(1, 3));
    lab.ssh("w2", "sudo hostnamectl set-hostname ubuntu").success();
    lab.run("nft", &[PRIVATE]).success();
    let text = fs::read_to_string(lab.inventory()).expect("an inventory");
    // w2 is added later, and w3 is the jump host.
    let (text, _) = text.split_once("\n[[node]]\nname = \"w2\"").expect("w2 and w3 come last");
    let text = text.replace("[ssh]\n", "[ssh]\njump = \"ubuntu@10.77.0.23\"\n");
    fs::write(lab.inventory(), text).expect("written");
    let inventory = lab.inventory().display().to_string();
    lab.kbootstrap(&["up", &inventory, "--yes"]).success();
    only_the_reviewed_plan_of_a_pull_request_runs(&lab, &inventory);
    lab.kbootstrap(&["node", "add", &inventory, "--name", "w2", "--address", "10.77.0.22", "--yes"]).success();
    assert_eq!(lab.kbootstrap(&["ssh", "-f", &inventory, "w2", "hostname"]).success(), "w2");
    kubectl_uses_a_tunnel(&lab, &inventory);
}

/// The workflow of `docs/ci.md`, while somebody changes w1 between the review and the run.
fn only_the_reviewed_plan_of_a_pull_request_runs(lab: &Lab, inventory: &str) {
    let text = fs::read_to_string(inventory).expect("an inventory");
    // The last table is w1's.
    fs::write(inventory, format!("{text}labels = {{ tier = \"web\" }}\n")).expect("written");
    let (comment, reviewed) = planned(lab, inventory);
    assert!(comment.contains("tier: absent") && comment.contains(&reviewed), "{comment}");

    let by_hand = "echo 'debug: true' | sudo tee -a /etc/crictl.yaml";
    lab.kbootstrap(&["ssh", "-f", inventory, "w1", by_hand]).success();
    let up = |digest: &str| lab.kbootstrap(&["up", inventory, "--yes", "--expect", digest]);
    let refused = up(&reviewed).failure(1);
    assert!(refused.contains("something has changed since you reviewed it"), "{refused}");

    let (comment, reviewed) = planned(lab, inventory);
    assert!(comment.contains("tier: absent") && comment.contains("- debug: true"), "{comment}");
    // The file is rewritten either way, but nobody has agreed to lose this line.
    lab.kbootstrap(&["ssh", "-f", inventory, "w1", "echo '# hotfix' | sudo tee -a /etc/crictl.yaml"]).success();
    up(&reviewed).failure(1);

    let (_, reviewed) = planned(lab, inventory);
    up(&reviewed).success();
    let (comment, reviewed) = planned(lab, inventory);
    assert!(comment.contains("Nothing to change.") && reviewed.is_empty(), "{comment}");
}

/// Runs `.github/actions/plan` for a pull request. Returns its comment, and the digest that it passes to the next job.
fn planned(lab: &Lab, inventory: &str) -> (String, String) {
    let runner = lab.folder().join("runner");
    let _ = fs::remove_dir_all(&runner);
    fs::create_dir(&runner).expect("a folder");
    let file = |name: &str| runner.join(name).display().to_string();
    let mut action = lab.command(concat!(env!("CARGO_MANIFEST_DIR"), "/.github/actions/plan/plan"));
    // The action is a bash script, so exported functions can replace programs.
    action.env("BASH_FUNC_gh%%", "() { cat > \"$RUNNER_TEMP/comment\"; }");
    action.env("BASH_FUNC_kbootstrap%%", concat!("() { '", env!("CARGO_BIN_EXE_kbootstrap"), "' \"$@\"; }"));
    action.env("INVENTORY", inventory).env("PULL_REQUEST", "7").env("RUNNER_TEMP", &runner);
    action.env("GITHUB_STEP_SUMMARY", file("summary")).env("GITHUB_OUTPUT", file("output"));
    action.env("GITHUB_SERVER_URL", "https://github.com").env("GITHUB_REPOSITORY", "owner/cluster");
    action.env("GITHUB_RUN_ID", "1");
    Outcome::of(action).success();
    let read = |name: &str| fs::read_to_string(file(name)).expect(name);
    (read("comment"), read("output").trim_end().trim_start_matches("digest=").to_owned())
}

/// `kubeconfig` shows how to open the tunnel.
fn kubectl_uses_a_tunnel(lab: &Lab, inventory: &str) {
    let file = lab.folder().join("admin.kubeconfig").display().to_string();
    let written = lab.kbootstrap(&["kubeconfig", inventory, "--to", &file]);
    let tunnel = written.stderr.lines().find_map(|line| line.strip_prefix("  kbootstrap "));
    let tunnel = tunnel.unwrap_or_else(|| panic!("no tunnel: {written}"));
    let mut ssh = lab.command(env!("CARGO_BIN_EXE_kbootstrap")).args(tunnel.split(' ')).spawn().expect("ssh starts");
    let kubectl = asset("kubernetes-1.30.3", "kubectl");
    let ask = ["--kubeconfig", &file, "--server", "https://127.0.0.1:6443", "get", "nodes", "--no-headers"];
    until("kubectl reaches the API through the tunnel", Duration::from_secs(30), || {
        lab.run(&kubectl, &ask).stdout.matches(" Ready ").count() == 3
    });
    ssh.kill().expect("it is running");
    ssh.wait().expect("it has ended");
}
