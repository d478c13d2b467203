//! The component `certificates` with Pebble, a real ACME server. It finds the name in BIND, where `dns` has put it, and reads
//! its challenge through the gateway.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use rcgen::{CertifiedKey, generate_simple_self_signed};
use serde_json::json;

use super::dns::{BIND, Server, address, apply, bind, delete, dig, folder, set_table, up, wait, write};
use crate::lab::{Lab, Outcome, asset, until};

pub(super) const DIRECTORY: &str = "https://10.77.0.1:14000/dir";
const INGRESS: &str = include_str!("acme/ingress.yaml");

pub fn pebble_issues_a_certificate(lab: &Lab) {
    let _bind = bind(lab);
    let folder = folder(lab, "pebble");
    let pebble = Server::start(pebble(lab, &folder, BIND), &folder);
    let server_ca = folder.join("server.crt").display().to_string();
    let root = save_root(lab, &folder);
    delete(lab, INGRESS);
    lab.kubectl("cp1", "-n names delete --ignore-not-found certificate/acme secret/acme").success();
    lab.kubectl("cp1", "delete --ignore-not-found clusterissuer letsencrypt").success();

    let settings = format!("acme-email = 'ops@example.com'\nacme-server = '{DIRECTORY}'\nacme-ca-file = '{server_ca}'");
    set_table(lab, "platform.certificates", &settings);
    // cert-manager reads the challenge itself, before it asks the server to.
    set_table(lab, "coredns.stub-zones", &format!("'corp.test' = ['{BIND}']"));
    up(lab);
    assert_ready(lab, "clusterissuer/letsencrypt");

    apply(lab, INGRESS);
    let gateway = address(lab, "kube-system", "traefik");
    wait(lab, "the name is in BIND", || dig(lab, "acme.corp.test", "A") == gateway);
    lab.kubectl("cp1", "-n names wait --for=create certificate/acme --timeout=60s").success();
    assert_ready(lab, "certificate/acme");
    let log = pebble.log();
    assert!(log.contains("validate w/ HTTP: http://acme.corp.test:80/.well-known/acme-challenge/"), "{log}");

    let resolved = format!("acme.corp.test:443:{gateway}");
    until("curl trusts the application", Duration::from_secs(60), || {
        curl(lab, &root, &["--resolve", &resolved, "https://acme.corp.test/hostname"]).stdout == "web"
    });
    delete(lab, INGRESS);
}

/// The server's program. This writes its configuration and its certificate `server.crt` to the folder.
pub(super) fn pebble(lab: &Lab, folder: &Path, name_server: &str) -> Command {
    let CertifiedKey { cert, signing_key } = generate_simple_self_signed(["10.77.0.1".to_owned()]).unwrap();
    let server_ca = write(folder, "server.crt", &cert.pem());
    let config = json!({"pebble": {
        "listenAddress": "10.77.0.1:14000",
        "managementListenAddress": "10.77.0.1:15000",
        "certificate": server_ca,
        "privateKey": write(folder, "server.key", &signing_key.serialize_pem()),
        "httpPort": 80,
        "tlsPort": 443,
    }});
    let mut pebble = lab.command(asset("bind-pebble", "pebble"));
    pebble.args(["-dnsserver", name_server, "-config", &write(folder, "config.json", &config.to_string())]);
    pebble.env("PEBBLE_VA_NOSLEEP", "1");
    pebble
}

/// At each start, Pebble creates a CA and has no accounts. This saves that CA as `root.crt`, and returns the path.
pub(super) fn save_root(lab: &Lab, folder: &Path) -> String {
    let server_ca = folder.join("server.crt").display().to_string();
    let root = || curl(lab, &server_ca, &["https://10.77.0.1:15000/roots/0"]);
    until("Pebble answers", Duration::from_secs(60), || root().ok());
    write(folder, "root.crt", &root().success())
}

fn curl(lab: &Lab, ca: &str, more: &[&str]) -> Outcome {
    lab.run("curl", &[&["-sS", "--fail", "--noproxy", "*", "--max-time", "5", "--cacert", ca][..], more].concat())
}

fn assert_ready(lab: &Lab, object: &str) {
    let ready = lab.kubectl("cp1", &format!("-n names wait --for=condition=Ready {object} --timeout=240s"));
    assert!(ready.ok(), "{ready}\n{}", lab.kubectl("cp1", "-n names describe clusterissuers,orders,challenges,pods"));
}
