//! The services outside the cluster. They end with the lab and not with the test, because a test that is continued needs
//! what they keep in memory: the bucket, the zone and Pebble's CA.

use std::fs::{self, File};
use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};
use std::thread;
use std::time::Duration;

use crate::lab::{Lab, s3, until};
use crate::monitoring::outside;
use crate::production::{acme, dns};

const ZONE: &str = "example.com";
const RESOLVER: &str = "10.77.0.3";

pub(super) fn start(lab: &Lab) {
    start_service(lab, "s3", s3::command(lab, "memory".as_ref()));
    start_service(lab, "receiver", outside::receiver(lab));
    start_service(lab, "moto", dns::moto(lab));

    let pebble = dns::folder(lab, "pebble");
    start_service(lab, "pebble", acme::pebble(lab, &pebble, &format!("{RESOLVER}:53")));
    acme::save_root(lab, &pebble);

    until("moto answers", Duration::from_secs(120), || dns::route53(lab, "hostedzone", None).ok());
    start_resolver(lab, &dns::hosted_zone(lab, ZONE, false));
}

/// moto has only the API of Route 53. This name server answers with the zone's records, and asks the lab's for other names.
/// The nodes and the test's programs use it.
fn start_resolver(lab: &Lab, records_path: &str) {
    let hosts = dns::folder(lab, "zone");
    let mut copy = lab.command("python3");
    copy.args(["-c", include_str!("copy-zone.py")]);
    copy.arg(format!("{}/2013-04-01/{records_path}", dns::MOTO)).arg(&hosts);
    start_service(lab, "copy-zone", copy);

    let mut dnsmasq = lab.command("dnsmasq");
    dnsmasq.args(["--no-daemon", "--conf-file=/dev/null", "--no-hosts", "--no-resolv", "--server=10.77.0.1"]);
    dnsmasq.args(["--bind-interfaces", &format!("--listen-address={RESOLVER}")]);
    dnsmasq.args([format!("--local=/{ZONE}/"), format!("--hostsdir={}", hosts.display())]);
    start_service(lab, "resolver", dnsmasq);

    fs::write(lab.folder().join("resolv.conf"), format!("nameserver {RESOLVER}\n")).expect("written");
    for node in lab.nodes() {
        lab.root(&node, &format!("echo nameserver {RESOLVER} > /etc/resolv.conf"));
    }
    until("the resolver answers", Duration::from_secs(60), || lab.run("getent", &["hosts", "registry.k8s.io"]).ok());
}

fn start_service(lab: &Lab, name: &str, mut command: Command) {
    let log = File::create(lab.folder().join(format!("services/{name}.log"))).expect("a log");
    command.stdin(Stdio::null()).stdout(log.try_clone().expect("a log")).stderr(log);
    // In its own group, it also survives Ctrl-C.
    let mut child = command.process_group(0).spawn().expect("it starts");
    thread::spawn(move || child.wait());
}
