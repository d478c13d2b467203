//! The cluster itself: its only `up`, and the loss of a control plane.

use std::fs::{self, File};

use super::{alerts, application, wait};
use crate::lab::{Lab, Outcome};

/// It takes many minutes, so its progress is in `services/up.log` of the lab's folder.
pub(super) fn up(lab: &Lab) {
    let log = lab.folder().join("services/up.log");
    let mut command = lab.command(env!("CARGO_BIN_EXE_kbootstrap"));
    command.args(["up", "inventory.toml", "--yes"]).current_dir(lab.folder());
    command.env("XDG_STATE_HOME", lab.state_home());
    command.stderr(File::create(&log).expect("a log"));
    let up = Outcome::of(command);
    assert!(up.ok(), "{up}{}", fs::read_to_string(log).expect("a log"));
}

pub(super) fn plan_is_empty(lab: &Lab) {
    lab.kb("plan --exit-code").success();
}

pub(super) fn is_the_reference(lab: &Lab) {
    for node in lab.nodes() {
        let fields = "{.status.nodeInfo.kubeletVersion} {.status.nodeInfo.containerRuntimeVersion}";
        let versions = lab.kubectl("cp1", &format!("get node {node} -o 'jsonpath={fields}'")).success();
        assert!(versions.starts_with("v1.30.3 docker://"), "{node}: {versions}");
        let origins = lab.root(&node, "apt-cache policy kubelet");
        assert!(origins.contains("Installed: 1.30.3") && !origins.contains("://"), "{node}: {origins}");
    }
    let control_planes = lab.kubectl("cp1", "get nodes -l node-role.kubernetes.io/control-plane -o name").success();
    assert_eq!(control_planes, "node/cp1\nnode/cp2");
    assert_eq!(lab.etcd_members("w1").len(), 3);
}

/// It powers off the one that runs Argo CD, which must move before a commit can be deployed.
pub(super) fn works_without_a_control_plane(lab: &Lab) {
    let node = lab.kubectl("cp1", "-n argocd get pods -o 'jsonpath={.items[*].spec.nodeName}'").success();
    assert!(lab.control_planes().contains(&node), "Argo CD runs on `{node}`");
    fs::write(lab.folder().join("powered-off"), &node).expect("written");
    lab.kill(&node);
    application::commit_reaches_curl(lab);
    application::log_line_is_found(lab);
    alerts::slack_reports_node_down(lab, &node);
}

pub(super) fn recovers(lab: &Lab) {
    let node = fs::read_to_string(lab.folder().join("powered-off")).expect("the stage before has written it");
    lab.start(&node);
    let readiness = || lab.kubectl(&node, &format!("get node {node} --no-headers")).stdout;
    wait("the node is ready", readiness, |row| row.contains(" Ready "));
    lab.wait_for_empty_plan();
}
