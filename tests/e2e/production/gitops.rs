//! The component `gitops`. Each stage starts by making the cluster follow its own files, so any of them can run alone.

use std::fs;
use std::process::Command;
use std::time::{Duration, Instant};

use base64::{Engine, prelude::BASE64_STANDARD};

use super::git::{Repository, without_gitops};
use crate::lab::{Lab, Outcome, until};
use crate::platform::up;

const NAMESPACE: &str = "gitops";
const LIMIT: Duration = Duration::from_secs(240);

/// A commit changes the cluster, a revert restores it, and a change by hand is undone.
pub fn follows_the_repository(lab: &Lab) {
    let repository = plain(lab);
    write(&repository, "plain/greeting.yaml", &config_map("greeting", "changed"));
    write(&repository, "plain/.argocd-source.yaml", "directory:\n  recurse: true\n");
    write(&repository, "plain/more/offer.yaml", &config_map("offer", "new"));
    publish(lab, &repository, "Change the greeting, and add an offer");
    assert_eq!([text(lab, "greeting"), text(lab, "offer")], ["changed", "new"]);

    repository.git(&["revert", "--no-commit", "HEAD"]);
    publish(lab, &repository, "Revert that");
    assert_eq!([text(lab, "greeting"), text(lab, "offer")], ["hello", ""]);

    kubectl(lab, r#"patch configmap greeting -p '{"data": {"text": "by hand"}}'"#);
    wait(lab, "the change by hand is undone", || text(lab, "greeting") == "hello");
    lab.kb("plan --exit-code").success();

    // The pause in `docs/gitops.md`.
    lab.kubectl("cp1", "-n argocd scale deployment argocd --replicas=0").success();
    wait(lab, "Argo CD has stopped", || lab.kubectl("cp1", "-n argocd get pods -o name").success().is_empty());
    kubectl(lab, r#"patch configmap greeting -p '{"data": {"text": "by hand"}}'"#);
    up(lab, &[]);
    wait(lab, "Argo CD works again", || text(lab, "greeting") == "hello");
}

/// A chart with its own values in a new namespace, and a kustomization.
pub fn renders_charts_and_kustomizations(lab: &Lab) {
    let repository = Repository::create(lab, "gitops");
    let shop = concat!(env!("CARGO_MANIFEST_DIR"), "/docs/shop");
    lab.run("cp", &["-rT", shop, &repository.checkout().join("chart").display().to_string()]).success();
    let kustomization = "namePrefix: my-\nresources: [greeting.yaml]\n";
    write(&repository, "overlay/kustomization.yaml", kustomization);
    write(&repository, "overlay/greeting.yaml", &config_map("greeting", "kustomized"));
    repository.commit("Add a chart and a kustomization");

    repository.follow("chart", "gitops-chart");
    wait_for_sync(lab, &repository);
    let deployments = || lab.kubectl("cp1", "-n gitops-chart get deployments -o name").success();
    wait(lab, "the chart is installed", || deployments() == "deployment.apps/gitops-chart");

    repository.follow("overlay", NAMESPACE);
    wait(lab, "the kustomization replaces the chart", || {
        text(lab, "my-greeting") == "kustomized" && deployments().is_empty()
    });
}

/// Neither an empty folder nor a claim that left the repository deletes data.
pub fn keeps_data(lab: &Lab) {
    let repository = plain(lab);
    let claim = "apiVersion: v1\nkind: PersistentVolumeClaim\nmetadata: {name: data}\n\
                 spec: {accessModes: [ReadWriteOnce], storageClassName: none, resources: {requests: {storage: 1Gi}}}\n";
    write(&repository, "plain/claim.yaml", claim);
    publish(lab, &repository, "Add a claim");

    repository.git(&["rm", "plain/claim.yaml"]);
    repository.commit("Remove the claim");
    repository.refresh();
    wait(lab, "the claim is refused", || status(lab).contains("Argo CD may not delete this"));
    assert_eq!(kubectl(lab, "get pvc data -o 'jsonpath={.metadata.deletionTimestamp}'"), "");
    kubectl(lab, "delete pvc data");
    wait_for_sync(lab, &repository);

    write(&repository, "plain/greeting.yaml", "");
    repository.commit("Remove everything");
    repository.refresh();
    wait(lab, "the empty folder is refused", || status(lab).contains("wipe out all resources"));
    assert_eq!(text(lab, "greeting"), "hello");
    write(&repository, "plain/greeting.yaml", &config_map("greeting", "hello"));
    publish(lab, &repository, "Restore the greeting");
}

/// An object moves from `[[platform.manifests]]` to Git.
pub fn objects_have_one_owner(lab: &Lab) {
    let repository = plain(lab);
    let (manifest, yaml) = (lab.folder().join("handed-over.yaml"), config_map("handed-over", "both"));
    fs::write(&manifest, &yaml).expect("written");
    let entry = format!(
        "\n[[platform.manifests]]\nname = 'handed-over'\nnamespace = '{NAMESPACE}'\npath = '{}'\n",
        manifest.display()
    );
    lab.edit_inventory(|text| text.replace(&entry, "") + &entry);
    up(lab, &[]);

    write(&repository, "plain/handed-over.yaml", &yaml);
    publish(lab, &repository, "Take over an object");
    let plan = lab.kb("plan --exit-code");
    assert!(plan.ok() && plan.to_string().contains("ConfigMap/gitops/handed-over (Argo CD)"), "{plan}");

    // Argo CD would create a deleted object again, but with another uid.
    let uid = || kubectl(lab, "get configmap handed-over -o 'jsonpath={.metadata.uid}'");
    let before = uid();
    lab.edit_inventory(|text| text.replace(&entry, ""));
    up(lab, &["--prune"]);
    assert_eq!(uid(), before);
}

/// A changed key takes effect, a wrong one shows in the Application, and neither is in any output or journal.
pub fn key_is_replaced_and_stays_secret(lab: &Lab) {
    let repository = plain(lab);
    let other = lab.folder().join("unknown.key");
    if !other.exists() {
        let mut command = Command::new("ssh-keygen");
        command.args(["-q", "-t", "ed25519", "-N", "", "-f"]).arg(&other);
        Outcome::of(command).success();
    }
    let [right, wrong] = [repository.key(), other].map(|path| fs::read_to_string(path).expect("a key"));
    let mut shown = String::new();
    let mut install = |key: &str| {
        fs::write(repository.key(), key).expect("written");
        for command in ["plan", "up --yes", "platform show gitops"] {
            let outcome = lab.kb(command);
            assert!(outcome.ok(), "{outcome}");
            shown += &outcome.to_string();
        }
        repository.refresh();
    };
    install(&wrong);
    wait(lab, "the wrong key is reported", || status(lab).contains("unable to authenticate"));
    assert_eq!(text(lab, "greeting"), "hello");
    install(&right);
    wait_for_sync(lab, &repository);

    let journals = lab.state_home().display().to_string();
    shown += &lab.run("find", &[&journals, "-type", "f", "-exec", "cat", "{}", "+"]).success();
    shown += &lab.root("cp1", "journalctl --no-pager --output cat");
    shown += &lab.kubectl("cp1", "-n argocd logs deployment/argocd --all-containers").success();
    shown += &lab.kubectl("cp1", "-n argocd get applications,deployments,events -o yaml").success();
    for key in [right, wrong] {
        // The first lines are the same in all keys.
        let (line, encoded) = (key.lines().nth(4).expect("a long key"), BASE64_STANDARD.encode(&key));
        assert!(!shown.contains(line) && !shown.contains(&encoded[340..400]), "the key is visible");
    }
}

/// `up --prune` removes Argo CD, but nothing that it has applied. The component is gone afterwards.
pub fn removal_keeps_the_applications(lab: &Lab) {
    plain(lab);
    lab.edit_inventory(without_gitops);
    up(lab, &["--prune"]);
    let left = || lab.kubectl("cp1", "-n argocd get pods,secrets -o name").success();
    until("Argo CD and its key are gone", LIMIT, || left().is_empty());
    assert_eq!(text(lab, "greeting"), "hello");
}

/// Makes the cluster follow a folder with one ConfigMap.
fn plain(lab: &Lab) -> Repository<'_> {
    let repository = Repository::create(lab, "gitops");
    repository.git(&["rm", "-rf", "--ignore-unmatch", "plain"]);
    write(&repository, "plain/greeting.yaml", &config_map("greeting", "hello"));
    repository.commit("Start with a greeting");
    let inventory = fs::read_to_string(lab.inventory()).expect("an inventory");
    if !inventory.contains("/gitops.git'\npath = 'plain'") {
        repository.follow("plain", NAMESPACE);
    }
    wait_for_sync(lab, &repository);
    assert_eq!(text(lab, "greeting"), "hello");
    repository
}

fn config_map(name: &str, text: &str) -> String {
    format!("apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: {name}\ndata:\n  text: {text}\n")
}

fn write(repository: &Repository<'_>, path: &str, content: &str) {
    let path = repository.checkout().join(path);
    fs::create_dir_all(path.parent().expect("in the clone")).expect("a folder");
    fs::write(path, content).expect("written");
}

fn publish(lab: &Lab, repository: &Repository<'_>, message: &str) {
    repository.commit(message);
    wait_for_sync(lab, repository);
}

/// Waits until the cluster has the newest commit, and no sync is running.
fn wait_for_sync(lab: &Lab, repository: &Repository<'_>) {
    repository.refresh();
    let wanted = format!("Synced {}", repository.git(&["rev-parse", "HEAD"]));
    let get = "-n argocd get application apps -o 'jsonpath={.status.sync.status} {.status.sync.revision}{.operation}'";
    wait(lab, "the cluster has the newest commit", || lab.kubectl("cp1", get).success() == wanted);
}

/// Like [`until`], but a failure shows what Argo CD says.
#[track_caller]
fn wait(lab: &Lab, what: &str, mut answer: impl FnMut() -> bool) {
    let began = Instant::now();
    until(what, Duration::MAX, || {
        assert!(began.elapsed() < LIMIT, "timed out: {what}\n{}", status(lab));
        answer()
    });
}

/// The output of the command in `docs/gitops.md`.
fn status(lab: &Lab) -> String {
    lab.kubectl("cp1", "-n argocd get applications").success()
}

/// The text in a ConfigMap. It's empty if there is none.
fn text(lab: &Lab, name: &str) -> String {
    kubectl(lab, &format!("get configmap {name} --ignore-not-found -o 'jsonpath={{.data.text}}'"))
}

#[track_caller]
fn kubectl(lab: &Lab, arguments: &str) -> String {
    lab.kubectl("cp1", &format!("-n {NAMESPACE} {arguments}")).success()
}
