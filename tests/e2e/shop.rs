//! The sample application in `docs/shop` runs on the platform's components, and answers outside of the cluster.

use std::fs;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use crate::catalogue::save_published_manifests;
use crate::lab::{Lab, Outcome, Shape, asset, build_assets, until, with_version};
use crate::platform::up;
use crate::versions::{NEWEST, release};

const PLATFORM: &str = r#"
[platform]
metrics-server = true
gateway = true
certificates = { acme-email = "ops@example.com", acme-server = "https://acme.example.com/directory" }
load-balancer.addresses = ["10.77.0.200-10.77.0.201"]

[[platform.manifests]]
name = "shop"
path = "shop"
"#;

const NAMESPACE: &str = "apiVersion: v1\nkind: Namespace\nmetadata: {name: shop}\n";

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn sample_application_has_a_certificate_and_scales() {
    build_assets(&["helm", "image-metrics", "image-storage"]);
    save_published_manifests();
    build_assets(&[&release(NEWEST)]);
    let lab = Lab::up("shop", Shape::of(1, 2));
    let folder = lab.folder().join("shop");
    fs::create_dir(&folder).expect("a folder");
    fs::write(folder.join("namespace.yaml"), NAMESPACE).expect("written");
    fs::write(folder.join("shop.yaml"), rendered()).expect("written");
    let inventory = with_version(&fs::read_to_string(lab.inventory()).expect("an inventory"), NEWEST);
    fs::write(lab.inventory(), inventory + PLATFORM).expect("written");
    up(&lab, &[]);

    lab.kubectl("cp1", "-n kube-system wait --for=condition=Ready certificate/cluster-ca --timeout=180s").success();
    let ca = lab.folder().join("ca.crt");
    let secret = "-n kube-system get secret cluster-ca -o jsonpath='{.data.tls\\.crt}' | base64 -d";
    fs::write(&ca, lab.kubectl("cp1", secret).success()).expect("written");
    let curl = |url: &str| {
        let mut curl = lab.command("curl");
        curl.args(["--silent", "--fail", "--max-time", "5", "--cacert"]).arg(&ca);
        curl.args(["--connect-to", "::10.77.0.200:", "--write-out", "\n%{redirect_url}", url]);
        Outcome::of(curl)
    };
    let answers = |url: &str| curl(url).stdout.starts_with("shop-");
    until("the application answers", Duration::from_secs(120), || answers("https://shop.example.com/"));

    lab.kubectl("cp1", &format!("apply -f - <<'Y'\n{}\nY", include_str!("shop/more.yaml"))).success();
    until("the route answers", Duration::from_secs(60), || answers("https://routes.example.com/"));
    let challenge = "http://shop.example.com/.well-known/acme-challenge/token";
    until("the ACME server would get its page", Duration::from_secs(30), || answers(challenge));
    let redirected = curl("http://shop.example.com/").success();
    assert!(redirected.ends_with("\nhttps://shop.example.com/"), "{redirected}");

    scales(&lab);

    // Without its pods, cert-manager's webhooks would refuse all certificates.
    let inventory = fs::read_to_string(lab.inventory()).expect("an inventory");
    let wanted: Vec<&str> = inventory.lines().filter(|line| !line.starts_with("certificates")).collect();
    fs::write(lab.inventory(), wanted.join("\n")).expect("written");
    up(&lab, &["--prune"]);
    let kinds = "validatingwebhookconfigurations,mutatingwebhookconfigurations";
    let webhooks = lab.kubectl("cp1", &format!("get {kinds} -o name")).success();
    assert!(!webhooks.contains("cert-manager"), "{webhooks}");
    until("certificates stay", Duration::from_secs(30), || answers("https://shop.example.com/"));

    announcing_node_fails(&lab, || answers("https://shop.example.com/"));
}

/// The chart as `helm template` renders it, with one to three pods.
fn rendered() -> String {
    let mut helm = Command::new(asset("helm", "helm"));
    helm.args(["template", "shop", crate::charts::SHOP, "--namespace", "shop"]);
    helm.args(["--set", "replicas.min=1,replicas.max=3"]);
    Outcome::of(helm).success()
}

/// The number of the application's pods that are ready.
fn pods(lab: &Lab) -> String {
    lab.kubectl("cp1", "-n shop get deployment shop -o jsonpath='{.status.readyReplicas}'").stdout
}

fn scales(lab: &Lab) {
    // By default, five minutes must pass without load.
    let soon = r#"{"spec": {"behavior": {"scaleDown": {"stabilizationWindowSeconds": 15}}}}"#;
    lab.kubectl("cp1", &format!("-n shop patch hpa shop --type=merge -p '{soon}'")).success();
    let client = |_| {
        let mut curl = lab.command("curl");
        curl.args(["--silent", "--insecure", "--connect-to", "::10.77.0.200:", "--output", "/dev/null"]);
        curl.arg("https://shop.example.com/[1-99999999]").stdin(Stdio::null()).stdout(Stdio::null());
        curl.spawn().expect("curl starts")
    };
    let mut clients: Vec<Child> = (0..4).map(client).collect();
    until("three pods share the load", Duration::from_secs(240), || pods(lab) == "3");
    for client in &mut clients {
        client.kill().and_then(|()| client.wait()).expect("curl ends");
    }
    until("one pod is enough again", Duration::from_secs(240), || pods(lab) == "1");
}

/// Powers off the node that answers for the gateway's IP, and prints how long that affects the application.
fn announcing_node_fails(lab: &Lab, answers: impl Fn() -> bool) {
    // One pod on each worker.
    lab.kubectl("cp1", r#"-n shop patch hpa shop --type=merge -p '{"spec": {"minReplicas": 2}}'"#).success();
    until("there are two pods", Duration::from_secs(120), || pods(lab) == "2");
    let path = r#"{.items[?(@.status.serviceName=="traefik")].status.node}"#;
    let node = lab.kubectl("cp1", &format!("get servicel2statuses -A -o jsonpath='{path}'")).success();

    let begin = Instant::now();
    lab.kill(&node);
    let (mut last_failure, mut in_a_row) = (begin, 0);
    until("the application answers without its node", Duration::from_secs(300), || {
        let asked = Instant::now();
        if answers() {
            in_a_row += 1;
        } else {
            (last_failure, in_a_row) = (asked, 0);
        }
        in_a_row == 50
    });
    println!("  requests failed for {:.0} s after {node} was off", (last_failure - begin).as_secs_f32());
}
