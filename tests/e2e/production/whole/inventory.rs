//! Turns `inventory/production.toml` into the lab's inventory. Every difference from that file is here.

use std::fs;

use kbootstrap::model::value::hex::sha256;
use toml_edit::{Array, DocumentMut, table, value};

use super::application;
use crate::lab::{Lab, s3};
use crate::production::{acme, dns};

const PRODUCTION: &str = include_str!("../../../../inventory/production.toml");

pub(super) fn write(lab: &Lab, cri_dockerd: &str) {
    let mut inventory: DocumentMut = PRODUCTION.replace("10.0.0.", "10.77.0.").parse().expect("TOML");
    copy_lab_settings(&mut inventory, lab);
    use_reference_setup(&mut inventory, cri_dockerd);
    use_stand_ins(&mut inventory, lab);
    fs::write(lab.inventory(), inventory.to_string()).expect("written");
    write_secrets(lab);
    lab.kb("check").success();
}

/// The SSH keys, the checksums of the lab's builds, and the overrides for nodes that share a kernel.
fn copy_lab_settings(inventory: &mut DocumentMut, lab: &Lab) {
    let text = fs::read_to_string(lab.inventory()).expect("an inventory");
    let of_lab: DocumentMut = text.parse().expect("TOML");
    for name in ["ssh", "repository", "override"] {
        inventory[name] = of_lab[name].clone();
    }
}

fn use_reference_setup(inventory: &mut DocumentMut, cri_dockerd: &str) {
    inventory["cluster"]["kubernetes"] = value("1.30.3");
    inventory["repository"]["source"] = value("files");
    inventory["runtime"] = table();
    inventory["runtime"]["kind"] = value("docker");
    inventory["runtime"]["cri-dockerd"] = value(cri_dockerd);
    inventory["runtime"]["cri-dockerd-sha256"] = value(sha256(fs::read(cri_dockerd).expect("cri-dockerd")));
}

fn use_stand_ins(inventory: &mut DocumentMut, lab: &Lab) {
    let (recipient, _) = lab.age_key("cluster.key");
    let backup = &mut inventory["backup"];
    backup["recipients"] = value(Array::from_iter([recipient]));
    backup["s3"]["endpoint"] = value(format!("http://{}", s3::ADDRESS));
    backup["s3"]["bucket"] = value("backups");

    let platform = &mut inventory["platform"];
    platform["certificates"]["acme-server"] = value(acme::DIRECTORY);
    platform["certificates"]["acme-ca-file"] = value("pebble/server.crt");
    platform["dns"]["endpoint"] = value(dns::MOTO);
    platform["gitops"]["repository"] = value(application::repository(lab).url());
}

/// The files that `docs/production.md` lists.
fn write_secrets(lab: &Lab) {
    let secrets = dns::folder(lab, "secrets");
    dns::write(&secrets, "s3-cluster", &s3::credentials());
    dns::write(&secrets, "s3-volumes", &s3::credentials());
    dns::write(&secrets, "volumes.key", "the password of the volumes\n");
    dns::write(&secrets, "dns-key-id", "AKIAEXAMPLE\n");
    dns::write(&secrets, "dns-key", "key-of-the-zone\n");

    let repository = application::repository(lab);
    let copies = [
        ("slack-url", lab.folder().join("outside/slack-url")),
        ("heartbeat-url", lab.folder().join("outside/heartbeat-url")),
        ("deploy-key", repository.key()),
        ("git-hosts", repository.known_hosts()),
    ];
    for (name, original) in copies {
        fs::copy(original, secrets.join(name)).expect(name);
    }
}
