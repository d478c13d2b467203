//! The component `dns` with a real BIND, and with a mock of Route 53. Each stage runs its own server.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use crate::lab::{Lab, Outcome, asset, until};

/// Base64, so that it's a TSIG secret, too.
const SECRET: &str = "aHVudGVyMmh1bnRlcjJodW50ZXIyaHVudGVyMmh1bnRlcjIh";
const OBJECTS: &str = include_str!("dns/objects.yaml");
const LOG: &str = "-n kube-external-dns logs deployment/external-dns --all-containers";
pub(super) const MOTO: &str = "http://10.77.0.1:5053";
pub const BIND: &str = "10.77.0.1:5300";

pub fn names_appear_in_route53(lab: &Lab) {
    let folder = folder(lab, "route53");
    let _moto = Server::start(moto(lab), &folder);
    wait(lab, "moto answers", || route53(lab, "hostedzone", None).ok());
    let [public, twin, private, unlisted] =
        [("corp.test", false), ("corp.test", true), ("private.test", true), ("unlisted.test", false)]
            .map(|(name, is_private)| hosted_zone(lab, name, is_private));
    // The cluster gets this name in the public zone only.
    let foreign = "<ChangeResourceRecordSetsRequest><ChangeBatch><Changes><Change><Action>CREATE</Action>\
        <ResourceRecordSet><Name>taken.corp.test.</Name><Type>A</Type><TTL>5</TTL><ResourceRecords><ResourceRecord>\
        <Value>192.0.2.2</Value></ResourceRecord></ResourceRecords></ResourceRecordSet>\
        </Change></Changes></ChangeBatch></ChangeResourceRecordSetsRequest>";
    route53(lab, &twin, Some(foreign)).success();

    let (id, key) = (write(&folder, "id", "AKIAEXAMPLE\n"), write(&folder, "key", SECRET));
    let settings = format!(
        "provider = 'route53'\nzones = ['corp.test', 'private.test']\nzone-type = 'both'\nendpoint = '{MOTO}'\n\
         access-key-id-file = '{id}'\nsecret-access-key-file = '{key}'"
    );
    set_table(lab, "platform.dns", &settings);
    up(lab);
    // Unlike Route 53, moto can't delete wildcards.
    apply(lab, &OBJECTS.replace("*.any", "any"));

    let gateway = address(lab, "kube-system", "traefik");
    let find = |zone: &str, name: &str| {
        let (records, start) = (route53(lab, zone, None).success(), format!("<Name>{name}.</Name>"));
        let record = records.split("<ResourceRecordSet>").find(|it| it.contains(&start) && it.contains("<Type>A<"));
        record.map(|record| element(record, "Value").to_owned())
    };
    let names = [
        (&public, "ingress.corp.test"),
        (&public, "taken.corp.test"),
        (&twin, "ingress.corp.test"),
        (&private, "web.private.test"),
    ];
    for (zone, name) in names {
        wait(lab, &format!("{name} is in {zone}"), || find(zone, name).as_ref() == Some(&gateway));
    }
    assert_eq!(find(&unlisted, "web.unlisted.test"), None);

    delete(lab, OBJECTS);
    for (zone, name) in names {
        wait(lab, &format!("{name} has left {zone}"), || find(zone, name).is_none());
    }
    assert_eq!(find(&twin, "taken.corp.test").as_deref(), Some("192.0.2.2"));
    assert_secret_is_hidden(lab);
}

pub fn names_appear_in_bind(lab: &Lab) {
    let _bind = bind(lab);
    up(lab);
    apply(lab, OBJECTS);

    let (gateway, service) = (address(lab, "kube-system", "traefik"), address(lab, "names", "balanced"));
    let of_ingress = ["ingress.corp.test", "corp.test", "a.any.corp.test"];
    for name in of_ingress.into_iter().chain(["route.corp.test"]) {
        wait(lab, &format!("{name} has the gateway's address"), || dig(lab, name, "A") == gateway);
    }
    wait(lab, "the Service has its name", || dig(lab, "service.corp.test", "A") == service);
    let owner = dig(lab, "_owner-a.ingress.corp.test", "TXT");
    assert!(owner.contains(&format!("external-dns/owner={},", lab.cluster())), "{owner}");
    assert_foreign_records_stay(lab);

    lab.kubectl("cp1", "-n names delete ingress web").success();
    for name in of_ingress {
        wait(lab, &format!("{name} is gone"), || dig(lab, name, "A").is_empty());
    }
    assert_eq!(dig(lab, "_owner-a.ingress.corp.test", "TXT"), "");
    assert_eq!(dig(lab, "route.corp.test", "A"), gateway);

    delete(lab, OBJECTS);
    for name in ["route.corp.test", "service.corp.test"] {
        wait(lab, &format!("{name} is gone"), || dig(lab, name, "A").is_empty());
    }
    assert_foreign_records_stay(lab);
    assert_secret_is_hidden(lab);
}

fn assert_foreign_records_stay(lab: &Lab) {
    for (name, address) in [("foreign", "192.0.2.1"), ("taken", "192.0.2.2"), ("other", "192.0.2.3")] {
        assert_eq!(dig(lab, &format!("{name}.corp.test"), "A"), address, "{name}");
    }
}

fn assert_secret_is_hidden(lab: &Lab) {
    let log = lab.kubectl("cp1", LOG).success();
    assert!(log.contains("config: ") && !log.contains(SECRET), "{log}");
    let pods = lab.kubectl("cp1", "-n kube-external-dns get deployments,pods -o yaml").success();
    let arguments = ["cp1", "w1"].map(|node| lab.root(node, "ps -eww -o args")).concat();
    assert!(arguments.contains("/ko-app/external-dns"), "{arguments}");
    for text in [pods, arguments, lab.kb("platform show dns").success()] {
        assert!(!text.contains(SECRET), "{text}");
    }
    let mut grep = Command::new("grep");
    grep.args(["-rlF", SECRET]).arg(lab.state_home());
    let journals = Outcome::of(grep);
    assert_eq!(journals.code, Some(1), "{journals}");
}

/// A program that ends when this is dropped.
pub struct Server {
    child: Child,
    log: PathBuf,
}

impl Server {
    pub fn start(mut command: Command, folder: &Path) -> Self {
        let log = folder.join("log");
        let file = File::create(&log).expect("a file");
        command.stdin(Stdio::null()).stdout(file.try_clone().expect("a file")).stderr(file);
        Self { child: command.spawn().expect("it starts"), log }
    }

    pub fn log(&self) -> String {
        fs::read_to_string(&self.log).unwrap_or_default()
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
        if std::thread::panicking() {
            eprintln!("--- {}\n{}", self.log.display(), self.log());
        }
    }
}

/// Starts BIND with a new zone `corp.test`, and puts it into the inventory.
pub fn bind(lab: &Lab) -> Server {
    let folder = folder(lab, "bind");
    write(&folder, "zone", include_str!("dns/zone"));
    let config = include_str!("dns/named.conf").replace("@FOLDER@", &folder.display().to_string());
    let mut named = lab.command(asset("bind-pebble", "named"));
    named.args(["-g", "-n", "1", "-c", &write(&folder, "named.conf", &config.replace("@SECRET@", SECRET))]);
    let server = Server::start(named, &folder);
    until("BIND answers", Duration::from_secs(30), || ask(lab, "ns.corp.test", "A").stdout.trim() == "10.77.0.1");
    let secret = write(&folder, "secret", &format!("{SECRET}\n"));
    let settings = format!(
        "provider = 'rfc2136'\nzones = ['corp.test']\nserver = '{BIND}'\ntsig-key = 'kbootstrap'\n\
         tsig-secret-file = '{secret}'"
    );
    set_table(lab, "platform.dns", &settings);
    server
}

fn ask(lab: &Lab, name: &str, kind: &str) -> Outcome {
    lab.run(asset("bind-pebble", "dig"), &["-r", "@10.77.0.1", "-p", "5300", "+short", "+time=2", name, kind])
}

/// BIND's records, one per line.
pub fn dig(lab: &Lab, name: &str, kind: &str) -> String {
    ask(lab, name, kind).success()
}

/// The mock of Route 53.
pub(super) fn moto(lab: &Lab) -> Command {
    let mut moto = lab.command("python3");
    moto.args(["-B", "-m", "moto.server", "--host", "10.77.0.1", "--port", "5053"]);
    moto.env("PYTHONPATH", asset("moto", "packages"));
    moto
}

/// A request to the mock: POST with a body, otherwise GET.
pub(super) fn route53(lab: &Lab, path: &str, body: Option<&str>) -> Outcome {
    let mut curl = lab.command("curl");
    curl.args(["-sS", "--fail-with-body", "--noproxy", "*", "--max-time", "60"]);
    curl.args(["--aws-sigv4", "aws:amz:us-east-1:route53", "--user", "test:test"]);
    if let Some(body) = body {
        curl.args(["--header", "Content-Type: application/xml", "--data-binary", body]);
    }
    curl.arg(format!("{MOTO}/2013-04-01/{path}"));
    Outcome::of(curl)
}

/// Creates it, and returns the path of its records.
pub(super) fn hosted_zone(lab: &Lab, name: &str, is_private: bool) -> String {
    let vpc = if is_private { "<VPC><VPCRegion>us-east-1</VPCRegion><VPCId>vpc-1</VPCId></VPC>" } else { "" };
    let body = format!(
        "<CreateHostedZoneRequest><Name>{name}.</Name>{vpc}<CallerReference>{name}-{is_private}</CallerReference>\
         <HostedZoneConfig><PrivateZone>{is_private}</PrivateZone></HostedZoneConfig></CreateHostedZoneRequest>"
    );
    let created = route53(lab, "hostedzone", Some(&body)).success();
    let zone = created.split_once("<HostedZone>").expect("a zone").1;
    format!("{}/rrset", element(zone, "Id").trim_start_matches('/'))
}

/// The text of the first element with this name.
fn element<'a>(xml: &'a str, name: &str) -> &'a str {
    let text = xml.split_once(&format!("<{name}>")).and_then(|(_, rest)| rest.split('<').next());
    text.unwrap_or_else(|| panic!("no {name} in {xml}"))
}

/// The external IP of a Service.
pub fn address(lab: &Lab, namespace: &str, service: &str) -> String {
    let get = format!("-n {namespace} get service {service} -o jsonpath='{{.status.loadBalancer.ingress[0].ip}}'");
    let mut address = String::new();
    until(&format!("{service} has an address"), Duration::from_secs(60), || {
        address = lab.kubectl("cp1", &get).success();
        !address.is_empty()
    });
    address
}

/// Shows the log of external-dns if it times out. A failed change is repeated after a minute.
#[track_caller]
pub fn wait(lab: &Lab, what: &str, mut is_done: impl FnMut() -> bool) {
    let began = Instant::now();
    while !is_done() {
        assert!(began.elapsed() < Duration::from_secs(120), "timed out: {what}\n{}", lab.kubectl("cp1", LOG));
        std::thread::sleep(Duration::from_millis(500));
    }
}

/// Runs `up`. It must not print the secret, and must leave an empty plan.
pub fn up(lab: &Lab) {
    let up = lab.kb("up --yes");
    assert!(up.ok() && !up.to_string().contains(SECRET), "{up}");
    lab.assert_plan_is_empty(&lab.inventory().display().to_string());
}

/// Applies these objects, and the application that they publish.
pub fn apply(lab: &Lab, yaml: &str) {
    let application = include_str!("dns/application.yaml");
    // In a new namespace, pods are refused until it has its service account.
    let script = format!("apply -f - <<'Y'\n{application}---\n{yaml}\nY");
    if !lab.kubectl("cp1", &script).ok() {
        lab.kubectl("cp1", "-n names wait --for=create serviceaccount/default --timeout=60s").success();
        lab.kubectl("cp1", &script).success();
    }
}

pub fn delete(lab: &Lab, yaml: &str) {
    lab.kubectl("cp1", &format!("delete --ignore-not-found -f - <<'Y'\n{yaml}\nY")).success();
}

/// Adds a table to the inventory, or replaces it.
pub fn set_table(lab: &Lab, name: &str, keys: &str) {
    let header = format!("[{name}]");
    lab.edit_inventory(|text| {
        let (mut is_inside, mut others) = (false, Vec::new());
        for line in text.lines() {
            if line.starts_with('[') {
                is_inside = line.trim_end() == header;
            }
            if !is_inside {
                others.push(line);
            }
        }
        format!("{}\n{header}\n{keys}\n", others.join("\n"))
    });
}

/// An empty folder in that of the lab.
pub fn folder(lab: &Lab, name: &str) -> PathBuf {
    let folder = lab.folder().join(name);
    let _ = fs::remove_dir_all(&folder);
    fs::create_dir(&folder).expect("a folder");
    folder
}

/// Returns the file's path.
pub fn write(folder: &Path, name: &str, text: &str) -> String {
    let path = folder.join(name);
    fs::write(&path, text).expect("written");
    path.display().to_string()
}
