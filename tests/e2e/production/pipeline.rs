//! The pipeline of `examples/shop`, in a repository that is set up as `docs/pipeline.md` says.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use super::git::Repository;
use super::registry::{ADVISORY, Registry, SAMPLE, add_leaky_module, copy, write_database};
use crate::lab::{Lab, Outcome, until};

const HOST: &str = "pipeline.example.com";
const GREETING: &str = "Welcome to the shop";

/// The name of the images that the pipeline must not push.
const REFUSED: &str = "refused";

pub fn changed_source_reaches_the_gateway(lab: &Lab) {
    let (registry, repository) = (Registry::start(lab), Repository::create(lab, "pipeline"));
    let name = format!("{}/shop", registry.host());
    // The pods of an earlier run must not pass for new ones.
    let [first, second] = [(); 2].map(|()| format!("Offer {}", rand::random::<u32>()));
    add_sample(&repository);
    replace(&repository, "main.go", GREETING, &first);
    repository.commit("Add the shop");
    Outcome::of(pipeline(&registry, &repository, &["release", &name])).success();
    repository.follow("chart", "pipeline");
    wait_for_greeting(lab, &first);

    let branch = git(lab, &repository, &["branch", "--show-current"]);
    git(lab, &repository, &["pull", "--ff-only", "origin", &branch]);
    replace(&repository, "main.go", &first, &second);
    repository.commit("Change the offer");
    let before = git(lab, &repository, &["ls-remote", "origin"]);
    let image = Outcome::of(pipeline(&registry, &repository, &["publish", &name])).success();
    assert_eq!(git(lab, &repository, &["ls-remote", "origin"]), before, "nothing is committed before the approval");

    Outcome::of(pipeline(&registry, &repository, &["deploy", &image])).success();
    repository.refresh();
    wait_for_greeting(lab, &second);
    let path = "{.items[*].spec.template.spec.containers[*].image}";
    assert_eq!(lab.kubectl("cp1", &format!("-n pipeline get deployments -o jsonpath='{path}'")).success(), image);

    // The same source gives the same digest, so there is nothing to commit.
    let deployed = git(lab, &repository, &["ls-remote", "origin"]);
    Outcome::of(pipeline(&registry, &repository, &["release", &name])).success();
    assert_eq!(git(lab, &repository, &["ls-remote", "origin"]), deployed);
}

pub fn failing_test_changes_nothing(lab: &Lab) {
    let (registry, repository) = (Registry::start(lab), Repository::create(lab, "failing-test"));
    add_sample(&repository);
    replace(&repository, "main.go", "GET /{$}", "GET /elsewhere");
    repository.commit("Break the home page");
    let error = refused_release(lab, &registry, &repository, None);
    assert!(error.contains("--- FAIL: TestHomePageGreets"), "{error}");
}

pub fn vulnerable_image_changes_nothing(lab: &Lab) {
    let (registry, repository) = (Registry::start(lab), Repository::create(lab, "vulnerable-image"));
    add_sample(&repository);
    add_leaky_module(&repository.checkout(), true);
    repository.commit("Use a vulnerable module");
    let error = refused_release(lab, &registry, &repository, None);
    assert!(error.contains(ADVISORY) && error.contains("the image has vulnerabilities"), "{error}");

    add_leaky_module(&repository.checkout(), false);
    repository.commit("Update the module");
    Outcome::of(pipeline(&registry, &repository, &["check"])).success();
}

pub fn missing_or_old_database_changes_nothing(lab: &Lab) {
    let (registry, repository) = (Registry::start(lab), Repository::create(lab, "no-database"));
    add_sample(&repository);
    repository.commit("Add the shop");
    let cache = tempfile::tempdir().expect("a folder");
    let error = refused_release(lab, &registry, &repository, Some(cache.path()));
    assert!(error.contains("cannot be specified on the first run") && error.contains("couldn't scan"), "{error}");

    write_database(cache.path(), "4 days ago");
    let error = refused_release(lab, &registry, &repository, Some(cache.path()));
    assert!(error.contains("database is older than 3 days"), "{error}");
}

pub fn late_approval_changes_nothing(lab: &Lab) {
    let (registry, repository) = (Registry::start(lab), Repository::create(lab, "late-approval"));
    add_sample(&repository);
    repository.commit("Add the shop");
    replace(&repository, "main.go", GREETING, "Welcome back");
    repository.commit("Change the greeting");
    let before = git(lab, &repository, &["ls-remote", "origin"]);

    git(lab, &repository, &["reset", "--hard", "HEAD~"]);
    let image = format!("{}/shop@sha256:{}", registry.host(), "0".repeat(64));
    let error = Outcome::of(pipeline(&registry, &repository, &["deploy", &image])).failure(1);
    assert!(error.contains("has other source code than this checkout"), "{error}");
    assert_eq!(git(lab, &repository, &["ls-remote", "origin"]), before);
}

fn add_sample(repository: &Repository) {
    copy(Path::new(SAMPLE), &repository.checkout());
    copy(Path::new(crate::charts::SHOP), &repository.checkout().join("chart"));
    replace(repository, "chart/values.yaml", "shop.example.com", HOST);
    replace(repository, "chart/values.yaml", "[serve-hostname, --port=8080]", "[]");
    replace(repository, "chart/values.yaml", "autoscaling: true", "autoscaling: false");
}

fn replace(repository: &Repository, file: &str, old: &str, new: &str) {
    let path = repository.checkout().join(file);
    let text = fs::read_to_string(&path).expect("a file of the sample");
    assert!(text.contains(old), "{file} has no `{old}`");
    fs::write(path, text.replace(old, new)).expect("written");
}

fn git(lab: &Lab, repository: &Repository, arguments: &[&str]) -> String {
    let mut git = lab.command("git");
    git.arg("-C").arg(repository.checkout()).args(arguments);
    Outcome::of(git).success()
}

fn pipeline(registry: &Registry, repository: &Repository, arguments: &[&str]) -> Command {
    let mut pipeline = registry.command(repository.checkout().join("pipeline"));
    pipeline.args(arguments);
    for role in ["AUTHOR", "COMMITTER"] {
        pipeline.env(format!("GIT_{role}_NAME"), "CI").env(format!("GIT_{role}_EMAIL"), "ci@example.com");
    }
    pipeline
}

/// Runs the whole pipeline, which must fail without a push or a commit. Returns its messages.
fn refused_release(lab: &Lab, registry: &Registry, repository: &Repository, trivy_cache: Option<&Path>) -> String {
    let before = git(lab, repository, &["ls-remote", "origin"]);
    let mut release = pipeline(registry, repository, &["release", &format!("{}/{REFUSED}", registry.host())]);
    release.envs(trivy_cache.map(|cache| ("TRIVY_CACHE_DIR", cache)));
    let error = Outcome::of(release).failure(1);
    assert_eq!(git(lab, repository, &["ls-remote", "origin"]), before, "{error}");
    let pushed = registry.crane(&["catalog", &registry.host()]).success();
    assert!(!pushed.lines().any(|name| name == REFUSED), "{error}");
    error
}

/// Asks the gateway over HTTPS, and trusts only the cluster's CA.
fn wait_for_greeting(lab: &Lab, greeting: &str) {
    lab.kubectl("cp1", "-n kube-system wait --for=condition=Ready certificate/cluster-ca --timeout=180s").success();
    let ca = lab.folder().join("pipeline-ca.crt");
    let secret = "-n kube-system get secret cluster-ca -o jsonpath='{.data.tls\\.crt}' | base64 -d";
    fs::write(&ca, lab.kubectl("cp1", secret).success()).expect("written");
    let service = "-n kube-system get service traefik -o jsonpath='{.status.loadBalancer.ingress[0].ip}'";
    let gateway = lab.kubectl("cp1", service).success();
    until(&format!("https://{HOST} answers `{greeting}`"), Duration::from_secs(300), || {
        let mut curl = lab.command("curl");
        curl.args(["--silent", "--fail", "--max-time", "5", "--cacert"]).arg(&ca);
        curl.args(["--resolve", &format!("{HOST}:443:{gateway}"), &format!("https://{HOST}/")]);
        Outcome::of(curl).stdout.starts_with(&format!("{greeting}, from "))
    });
}
