//! The application: the chart in `docs/shop` with a volume. It gets into the cluster only through Git.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::{Value, json};

use super::wait;
use crate::charts::SHOP;
use crate::lab::{Lab, Outcome};
use crate::production::dns::{self, Server};
use crate::production::git::Repository;
use crate::production::registry::copy;

const NAME: &str = "shop.example.com";
const FIRST_GREETING: &str = "welcome";
const MIN_PODS: usize = 2;

pub(super) fn repository(lab: &Lab) -> Repository<'_> {
    Repository::create(lab, "deploy")
}

/// The application is in Git before the cluster exists, so Argo CD applies it while `up` still runs.
pub(super) fn add_to_repository(lab: &Lab) {
    let chart = chart_folder(lab);
    fs::create_dir_all(&chart).expect("a folder");
    copy(Path::new(SHOP), &chart);
    let templates = chart.join("templates");
    let deployment = fs::read_to_string(templates.join("deployment.yaml")).expect("a template");
    dns::write(&templates, "deployment.yaml", &(deployment + include_str!("mounts.yaml")));
    dns::write(&templates, "shop.yaml", include_str!("shop.yaml"));
    commit_greeting(lab, FIRST_GREETING);

    let unknown = Outcome::of(curl(lab, "")).failure(6);
    assert!(unknown.contains("Could not resolve host"), "{unknown}");
}

pub(super) fn has_a_name_and_a_certificate(lab: &Lab) {
    let gateway = dns::address(lab, "kube-system", "traefik");
    let resolve = || lab.run("getent", &["hosts", NAME]).stdout;
    wait("the name has the gateway's address", resolve, |found| found.split_whitespace().eq([&gateway, NAME]));
    wait_for_greeting(lab, FIRST_GREETING);
    let log = fs::read_to_string(lab.folder().join("services/pebble.log")).expect("a log");
    assert!(log.contains(&format!("validate w/ HTTP: http://{NAME}:80/.well-known/acme-challenge/")), "{log}");
}

/// Argo CD must find the commit by itself.
pub(super) fn commit_reaches_curl(lab: &Lab) {
    let greeting = unique("offer");
    commit_greeting(lab, &greeting);
    wait_for_greeting(lab, &greeting);
}

pub(super) fn log_line_is_found(lab: &Lab) {
    let item = order(lab);
    let ending = format!("/web: ordered {item}");
    let is_the_line = |line: &str| line.contains(" shop/apps-") && line.ends_with(&ending);
    let search = || lab.kb(&format!("logs {item}")).success();
    wait("`kbootstrap logs` finds the order", search, |found| found.lines().any(is_the_line));
}

pub(super) fn scales_under_load(lab: &Lab) {
    let wanted_pods = || kubectl(lab, "get hpa apps -o 'jsonpath={.status.desiredReplicas}'");
    wait("the idle application has its minimum of pods", wanted_pods, |count| count == MIN_PODS.to_string());

    let _load = Server::start(curl(lab, "[1-99999999]"), &dns::folder(lab, "load"));
    let events = || kubectl(lab, "get events --field-selector reason=SuccessfulRescale");
    wait("the HPA sees the load", events, |events| events.contains("(percentage of request) above target"));
    let has_more_pods = |answers: &str| {
        let pods: BTreeSet<&str> = answers.lines().filter(|line| line.contains(" from apps-")).collect();
        pods.len() > MIN_PODS
    };
    wait("more pods answer", || get(lab, "[1-30]"), has_more_pods);
}

/// It follows `docs/volumes.md`, but resumes Argo CD without a second `up`.
pub(super) fn volume_is_restored(lab: &Lab) {
    let saved = order(lab);
    lab.kb("volume backup").success();
    let listed: Value = serde_json::from_str(&lab.kb("volume ls shop/orders --output json").success()).expect("JSON");
    let newest = listed["claims"][0]["backups"].as_array().and_then(|backups| backups.last());
    // The hourly backup may add a newer one at any time.
    let snapshot = newest.and_then(|backup| backup["id"].as_str()).expect("the claim has a backup");
    // This overwrites the saved order.
    order(lab);

    lab.kubectl("cp1", "-n argocd scale deployment argocd --replicas=0").success();
    wait("Argo CD has stopped", || lab.kubectl("cp1", "-n argocd get pods -o name").success(), str::is_empty);
    kubectl(lab, "delete deployment apps --cascade=foreground");
    lab.kb(&format!("volume restore shop/orders --snapshot {snapshot} --yes")).success();
    lab.kubectl("cp1", "-n argocd scale deployment argocd --replicas=1").success();
    wait("the application has the saved order", || get(lab, "last-order"), |item| item.trim_end() == saved);
}

fn chart_folder(lab: &Lab) -> PathBuf {
    repository(lab).checkout().join("clusters/prod")
}

fn commit_greeting(lab: &Lab, greeting: &str) {
    let values = json!({
        "host": NAME,
        "issuer": "letsencrypt",
        "image": "registry.k8s.io/e2e-test-images/busybox:1.36.1-1",
        "args": ["env", format!("GREETING={greeting}"), "httpd", "-f", "-p", "8080", "-h", "/site"],
        "replicas": {"min": MIN_PODS, "max": MIN_PODS + 1},
        "autoscaling": true,
        "apiKey": "unused",
    });
    dns::write(&chart_folder(lab), "values.yaml", &values.to_string());
    repository(lab).commit(&format!("Greet with {greeting}"));
}

/// Waits for many answers in a row, so that no old pod and no dead gateway gets requests anymore.
fn wait_for_greeting(lab: &Lab, greeting: &str) {
    let start = format!("{greeting} from apps-");
    let all_greet = |answers: &str| answers.lines().filter(|line| line.starts_with(&start)).count() == 20;
    wait(&format!("https://{NAME} answers `{greeting}`"), || get(lab, "[1-20]"), all_greet);
}

/// Makes the application write a new item to its volume and to its log. Returns the item.
fn order(lab: &Lab) -> String {
    let item = unique("item");
    Outcome::of(curl(lab, &format!("order={item}"))).success();
    assert_eq!(get(lab, "last-order").trim_end(), item);
    item
}

/// The answers, and then curl's error, if any. Each request has its own connection.
fn get(lab: &Lab, query: &str) -> String {
    let mut curl = curl(lab, query);
    curl.args(["--http1.1", "--header", "Connection: close", "--fail-early"]);
    let outcome = Outcome::of(curl);
    outcome.stdout + &outcome.stderr
}

/// It gets the address from DNS, and checks the certificate with the CA of the ACME server.
fn curl(lab: &Lab, query: &str) -> Command {
    let mut curl = lab.command("curl");
    curl.args(["--silent", "--show-error", "--fail", "--noproxy", "*", "--max-time", "15"]);
    curl.arg("--cacert").arg(lab.folder().join("pebble/root.crt"));
    curl.arg(format!("https://{NAME}/?{query}"));
    curl
}

fn unique(word: &str) -> String {
    format!("{word}{}", rand::random::<u32>())
}

#[track_caller]
fn kubectl(lab: &Lab, arguments: &str) -> String {
    lab.kubectl("cp1", &format!("-n shop {arguments}")).success()
}
