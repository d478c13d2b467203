//! Components of the platform work, and what's removed from the inventory leaves only data.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::thread;
use std::time::Duration;

use crate::lab::running::{Running, is};
use crate::lab::{Lab, Outcome, Shape, asset, build_assets, cache, until};
use crate::platform::up;

const METRICS: &str = "metrics-server = true\n";
const STORAGE: &str = "local-storage = true\n";

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn components_are_installed_and_removed() {
    build_assets(&["image-metrics", "image-storage"]);
    let lab = Lab::up("catalogue", Shape::of(1, 1));
    let inventory = fs::read_to_string(lab.inventory()).expect("an inventory");
    let write = |components: &str| {
        fs::write(lab.inventory(), format!("{inventory}\n[platform]\n{components}")).expect("written");
    };
    write(&format!("{METRICS}{STORAGE}"));
    up(&lab, &[]);

    until("kubectl top knows both nodes", Duration::from_secs(60), || {
        let nodes = lab.kubectl("cp1", "top nodes --no-headers").stdout;
        nodes.lines().count() == 2 && !nodes.contains("unknown")
    });

    volume_keeps_its_data(&lab);

    lab.kubectl("cp1", "delete apiservice v1beta1.metrics.k8s.io").success();
    let plan = lab.kbootstrap(&["plan", &lab.inventory().display().to_string()]).success();
    assert!(plan.contains("+ APIService/v1beta1.metrics.k8s.io") && !plan.contains("Deployment/"), "{plan}");
    up(&lab, &[]);

    write(STORAGE);
    let mut run = Running::up(&lab, &["--prune"]);
    assert!(run.until(Duration::from_secs(120), |event| is(event, "op-started", "cluster", "platform.manifests")));
    // Long enough for the first requests.
    thread::sleep(Duration::from_millis(30));
    run.kill();
    up(&lab, &["--prune"]);
    let labelled = "-l kbootstrap/manifests=metrics-server -o name";
    let kinds = "deployments,services,serviceaccounts,clusterroles,clusterrolebindings,rolebindings,apiservices";
    assert_eq!(lab.kubectl("cp1", &format!("get {kinds} -A {labelled}")).success(), "");
    write("");
    up(&lab, &["--prune"]);
    assert_eq!(lab.kubectl("cp1", "get storageclasses -o name").success(), "");
    assert_eq!(starts(&lab), "db-0\ndb-0", "volumes stay");
}

pub fn volume_keeps_its_data(lab: &Lab) {
    lab.kubectl("cp1", &format!("apply -f - <<'Y'\n{}\nY", include_str!("catalogue/store.yaml"))).success();
    assert_eq!(starts(lab), "db-0");
    lab.kubectl("cp1", "-n store delete pod db-0").success();
    assert_eq!(starts(lab), "db-0\ndb-0", "the volume has kept its data");
}

/// The file on the database's volume, with a line for each start.
pub fn starts(lab: &Lab) -> String {
    let is_ready = || lab.kubectl("cp1", "-n store wait --for=condition=Ready pod/db-0 --timeout=5s").ok();
    until("the database is ready", Duration::from_secs(120), is_ready);
    lab.kubectl("cp1", "-n store exec db-0 -- cat /data/starts").success()
}

/// Builds the images of `load-balancer`, `gateway` and `certificates`, and saves their downloads.
pub fn save_published_manifests() {
    build_assets(&["metallb", "traefik", "cert-manager"]);
    save(&asset("metallb", "metallb-native.yaml"));
    for name in ["traefik", "cert-manager"] {
        let definitions = fs::read_dir(asset(name, "crds")).expect("a folder");
        definitions.for_each(|file| save(&file.expect("a file").path()));
    }
}

/// Puts a published manifest into the cache, as users do without internet access.
pub fn save(published: &Path) {
    let mut sum = Command::new("sha256sum");
    sum.arg(published);
    let digest = Outcome::of(sum).success()[..64].to_owned();
    let folder = cache().join("kbootstrap");
    fs::create_dir_all(&folder).expect("a folder");
    fs::copy(published, folder.join(format!("{digest}.yaml"))).expect("copied");
}

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn load_balancer_services_get_addresses() {
    build_assets(&["metallb"]);
    save(&asset("metallb", "metallb-native.yaml"));

    let lab = Lab::up("load-balancer", Shape::of(1, 1));
    let inventory = fs::read_to_string(lab.inventory()).expect("an inventory");
    let addresses = "\n[platform.load-balancer]\naddresses = [\"10.77.0.200-10.77.0.201\"]\n";
    fs::write(lab.inventory(), inventory + addresses).expect("written");
    up(&lab, &[]);

    let image = "registry.k8s.io/e2e-test-images/agnhost:2.47";
    lab.kubectl("cp1", &format!("create deployment web --image={image} -- /agnhost netexec")).success();
    lab.kubectl("cp1", "expose deployment web --port=80 --target-port=8080 --type=LoadBalancer").success();
    let answers = || lab.run("curl", &["--silent", "--fail", "--max-time", "2", "http://10.77.0.200/hostname"]).ok();
    until("the service answers at its address", Duration::from_secs(90), answers);
}
