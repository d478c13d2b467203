//! A pod network of the user, without kbootstrap's kube-proxy.

use std::fs;

use kbootstrap::inventory::{self, Count};
use kbootstrap::render::network;

use crate::charts::{self, kb};
use crate::lab::{Lab, Shape};

const OVERRIDE: &str = "[override.kube-proxy.conntrack]\nmaxPerCore = 0\nmin = 0\n";

/// flannel is a chart, and a kube-proxy under another name stands in for a network that implements Services.
pub fn first_up_succeeds(lab: &Lab) {
    let spec = inventory::load(&lab.inventory(), None, Count::Odd).expect("the lab's inventory");
    let flannel = network::manifests(&spec)[0].yaml().replace("managed-by: kbootstrap", "managed-by: Helm");
    charts::write(&lab.folder().join("flannel"), &[("templates/all.yaml", &flannel)]);
    let services = include_str!("own_network/services.yaml").replace("@API@", spec.endpoint.name.as_str());
    fs::write(lab.folder().join("services.yaml"), services).expect("written");
    lab.edit_inventory(|text| text.replace(OVERRIDE, "") + include_str!("own_network/inventory.toml"));
    charts::up(lab, "");
    assert_only_ours(lab);

    lab.kubectl("cp1", "-n kube-flannel delete daemonset kube-flannel").success();
    let planned = kb(lab, "plan").success();
    let (_, step) = planned.split_once("cluster.network").expect("a change of the network");
    assert!(step.contains("+ DaemonSet/kube-flannel/kube-flannel"), "{planned}");
    charts::up(lab, "");

    lab.edit_inventory(|text| {
        text.replace("name = \"flannel\"", "name = \"renamed\"").replace("\"flannel\"", "\"nothing\"")
    });
    charts::write(
        &lab.folder().join("nothing"),
        &[("templates/a.yaml", "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}")],
    );
    let planned = kb(lab, "up --plan --prune").success();
    assert!(planned.contains("+ ConfigMap/kube-flannel/a") && !planned.contains("- DaemonSet"), "{planned}");
    lab.edit_inventory(|text| text.replace("\"renamed\"", "\"flannel\"").replace("\"nothing\"", "\"flannel\""));
}

fn assert_only_ours(lab: &Lab) {
    let sets = lab.kubectl("cp1", "get daemonsets -A -o jsonpath='{.items[*].metadata.name}'").success();
    assert_eq!(sets, "kube-flannel services");
}

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn upgrade_leaves_out_kube_proxy() {
    let lab = &Lab::beside_another("own-network-upgrade", Shape::of(1, 1));
    first_up_succeeds(lab);
    kb(lab, "upgrade --to 1.31.4 --yes").success();
    assert_only_ours(lab);
    kb(lab, "plan --exit-code").success();
}
