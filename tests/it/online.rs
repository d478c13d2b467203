//! `check --online`, with a proxy on loopback in place of all servers.

mod internet;

use std::{fs, process::Command};

use kbootstrap::inventory::catalogue;
use kbootstrap::model::kubernetes::release::Release;
use kbootstrap::model::value::hex::sha256;
use serde_json::{Value, json};

use crate::kbootstrap::{folder, run_in};
use internet::Answer::{Body, Login, Silence, Status};
use internet::{Internet, PROGRAM, index, signed};

const MANIFESTS: &str = "[[platform.manifests]]\nname = 'own'\nnamespace = 'default'\npath = 'pods.yaml'\n";

struct Operator {
    internet: Internet,
    home: tempfile::TempDir,
}

impl Operator {
    /// `rest` continues the inventory in the table `[repository]`.
    fn new(rest: &str) -> Self {
        let operator = Self { internet: Internet::start(), home: tempfile::tempdir().unwrap() };
        let node = "node = [{name = 'cp1', address = '127.0.0.2', node-ip = '10.0.0.1', role = 'control-plane'}]";
        let cluster = "[cluster]\nname = 'a'\nkubernetes = '1.30.3'";
        let repository = format!("[repository]\nkey-fingerprint = '{}'", signed("fingerprint"));
        operator.write("kbootstrap.toml", &format!("{node}\n{cluster}\n{repository}\n{rest}\n"));
        operator.write("ca.crt", &operator.internet.certificate);
        operator.write("pods.yaml", include_str!("online/pods.yaml"));
        operator
    }

    fn write(&self, name: &str, content: &str) {
        let path = self.home.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, content).unwrap();
    }

    fn edit(&self, edit: impl FnOnce(String) -> String) {
        self.write("kbootstrap.toml", &edit(fs::read_to_string(self.home.path().join("kbootstrap.toml")).unwrap()));
    }

    fn run(&self, command: &str) -> String {
        let programs = folder().join("online");
        let variables = [
            ("HOME", self.home.path().to_str().unwrap()),
            ("PATH", programs.to_str().unwrap()),
            ("HTTP_PROXY", &self.internet.proxy),
            ("HTTPS_PROXY", &self.internet.proxy),
            ("SSL_CERT_FILE", "ca.crt"),
        ];
        run_in(self.home.path(), &command.split_whitespace().collect::<Vec<_>>(), &variables)
    }

    /// Runs the check. Each pattern must match a line of the output, where `…` stands for any text.
    #[track_caller]
    fn check(&self, options: &str, exit: u8, patterns: &[&str]) -> String {
        let shown = self.run(&format!("check --online -v {options}"));
        assert!(shown.starts_with(&format!("exit {exit}\n")), "{shown}");
        for pattern in patterns {
            let glob = glob::Pattern::new(&glob::Pattern::escape(pattern).replace('…', "*")).unwrap();
            assert!(shown.lines().any(|line| glob.matches(line)), "no `{pattern}` in {shown}");
        }
        shown
    }

    /// Pins the checksums that the release files have on these servers.
    fn pin_release_files(&self) {
        let listed = Self::new("source = 'files'").run("platform images --downloads");
        let version_after = |prefix: &str| listed.split_once(prefix).expect(&listed).1.split('/').next().unwrap();
        let mut table = "\n[repository.sha256]\n".to_owned();
        for (name, version) in [
            ("kubelet", version_after("dl.k8s.io/release/v")),
            ("kubeadm", "1.30.3"),
            ("kubectl", "1.30.3"),
            ("crictl", version_after("cri-tools/releases/download/v")),
            ("cni-plugins", version_after("plugins/releases/download/v")),
        ] {
            table += &format!("'{name}-{version}-amd64' = '{}'\n", sha256(PROGRAM));
        }
        self.edit(|inventory| inventory + &table);
    }
}

fn stdout(shown: &str) -> &str {
    shown.split_once("--- stdout\n").unwrap().1.split("--- stderr").next().unwrap()
}

#[test]
fn checks_only_what_the_inventory_uses() {
    let operator = Operator::new("[platform]\nmetrics-server = true");
    let offline: Value = serde_json::from_str(stdout(&operator.run("check -o json"))).unwrap();
    assert!(!operator.internet.was_asked(""));
    let expected = ["ok…/kube-apiserver:v1.30.3", "ok…/metrics-server:…", "ok…package kubelet:arm64=1.30.3-*"];
    operator.check("--arch amd64,arm64", 0, &expected);
    for unused in ["traefik", "dl.k8s.io", "cri-dockerd", "opensuse"] {
        assert!(!operator.internet.was_asked(unused), "{unused}");
    }
    let mut document: Value = serde_json::from_str(stdout(&operator.check("-o json", 0, &[]))).unwrap();
    let online = document.as_object_mut().unwrap().remove("online").unwrap();
    assert_eq!(document, offline);
    assert_eq!(online["status"], "ok");
    assert_eq!(online["architectures"], json!(["amd64"]));
    let pause = json!({"kind": "image", "name": "registry.k8s.io/pause:3.9", "status": "ok",
        "message": null, "hint": null, "checksum_line": null});
    assert!(online["downloads"].as_array().unwrap().contains(&pause), "{online}");
}

#[test]
fn names_all_problems_in_one_run() {
    let operator =
        Operator::new("[runtime]\nkind = 'docker'\n[platform]\nload-balancer.addresses = ['10.0.0.8-10.0.0.9']");
    operator.internet.on("/pause/", Status(404, r#"{"errors": [{"code": "MANIFEST_UNKNOWN"}]}"#));
    operator.internet.on("/kube-proxy/", index(&["amd64"]));
    operator.internet.on(&format!("/etcd/manifests/sha256:{}", sha256("arm64")), Status(404, ""));
    operator.internet.on("/coredns/", Status(429, r#"{"errors": [{"code": "TOOMANYREQUESTS"}]}"#));
    operator.internet.on("arm64/kubeadm.deb", Status(403, ""));
    let expected = [
        "failed…/pause:3.9: not found",
        "failed…/kube-proxy:v1.30.3: missing architecture: arm64",
        "failed…/etcd:…: its image for arm64: not found",
        "unknown…/coredns:…429 Too Many Requests",
        "failed…package kubeadm:arm64…403 Forbidden",
        "failed…cri-dockerd…arm64.tgz: wrong checksum…",
        "failed…file…metallb…: wrong checksum…",
    ];
    operator.check("--arch amd64,arm64", 1, &expected);
}

#[test]
fn no_clear_answer_is_unknown() {
    for (answer, options, message) in [
        (Status(429, ""), "", "429 Too Many Requests"),
        (Status(503, "not found"), "", "503 Service Unavailable"),
        (Body("<html>Log in</html>".into()), "", "the answer isn't …"),
        (Silence, "--timeout 300ms", "no answer within 300ms"),
    ] {
        for (source, kind) in [("packages", "repository"), ("files", "file")] {
            let operator = Operator::new(&format!("source = '{source}'"));
            operator.internet.on("", answer.clone());
            let image = format!("unknown  image…{message}");
            operator.check(options, 4, &[&image, &format!("unknown  {kind}…{message}"), "…: 0 ok, 0 failed, …"]);
        }
    }
}

#[test]
fn finds_the_images_of_manifests_for_their_architectures() {
    let operator = Operator::new(MANIFESTS);
    let config = json!({"os": "linux", "architecture": "amd64"}).to_string();
    let manifest = json!({"config": {"digest": format!("sha256:{}", sha256(&config))}});
    operator.internet.on("/single/manifests/", Body(manifest.to_string()));
    operator.internet.on("/single/blobs/", Body(config));
    let expected = ["failed…single:1: missing architecture: arm64", "ok…single:2", "ok…single:3"];
    operator.check("--arch arm64 --arch amd64", 1, &expected);
    assert!(operator.internet.was_asked("https://registry-1.docker.io/v2/library/busybox/manifests/latest"));
    assert!(!operator.internet.was_asked("/local/"));
    operator.edit(|inventory| inventory.replace("pods.yaml", "elsewhere.yaml"));
    operator.check("", 4, &["unknown  manifest own: …"]);
}

#[test]
fn checks_the_steps_of_playbooks_for_future_nodes_too() {
    let operator = Operator::new("[[pool]]\nname = 'web'\ncpu = 2\nmemory = '4Gi'\nspares = ['10.0.0.2']");
    operator.edit(|inventory| inventory.replace("[cluster]", "[cluster]\nplaybook = 'steps'"));
    let steps = format!(
        "[[step]]\nid = 'runtime.own'\ntitle = 'a'\nkind = 'images'\nimages = ['own.test/step:1']\n\
         when = {{role = 'worker', arch = 'arm64'}}\n\
         [[step]]\nid = 'packages.own'\ntitle = 'b'\nkind = 'repository'\nname = 'own'\nfingerprint = '{}'\n\
         source = 'https://own.test/apt noble main'\nkey-url = 'https://own.test/Release.key'",
        signed("fingerprint")
    );
    operator.write("steps/own.toml", &steps);
    operator.internet.on("/step/", Status(404, ""));
    operator.check("", 0, &["ok…repository https://own.test/apt noble main"]);
    assert!(operator.internet.was_asked("https://own.test/apt/dists/noble/InRelease"));
    operator.check("--arch arm64", 1, &["failed…own.test/step:1: not found"]);
}

#[test]
fn one_chart_does_not_hide_another() {
    let entry = |name| {
        format!(
            "[[platform.manifests]]\nname = '{name}'\nnamespace = 'default'\nchart = '{name}'\n\
             repository = 'https://own.test'\nversion = '1.0.0'\n"
        )
    };
    let operator = Operator::new(&["gone", "busy", "broken", "shop"].map(entry).concat());
    let expected =
        ["failed…chart gone…", "unknown…chart busy…", "failed…a value is required", "ok…image own.test/shop:1"];
    operator.check("", 1, &expected);
}

#[test]
fn uses_mirrors_and_logins_without_showing_them() {
    let mirrors = "[images]\ncredentials = 'nodes.json'\nmirrors.'registry.k8s.io' = 'https://mirror.test/k8s'";
    let operator = Operator::new(&format!("{MANIFESTS}{mirrors}"));
    let logins = |host: &str, login: &str| json!({"auths": {host: {"auth": login}}}).to_string();
    operator.internet.on("mirror.test", Login("Basic bm9kZTpvbmU=", "Basic realm=\"a\""));
    operator.internet.on("own.test/v2", Login("Bearer granted", "Bearer realm=\"https://own.test/token\""));
    operator.internet.on("own.test/token", Body(r#"{"token": "granted"}"#.into()));
    operator.internet.on("own.test/token", Login("Basic dXNlcjp0d28=", "Basic realm=\"a\""));
    operator.write("nodes.json", &logins("mirror.test", "bm9kZTpvbmU="));
    operator.write("own.json", &logins("own.test", "dXNlcjp0d28="));
    operator.check("--credentials own.json", 0, &["ok…own.test/single:1"]);
    assert!(operator.internet.was_asked("https://mirror.test/v2/k8s/pause/manifests/3.9"));
    assert!(!operator.internet.was_asked("registry.k8s.io"));

    let wrong = "dXNlcjp3cm9uZw==";
    operator.write("nodes.json", &logins("mirror.test", wrong));
    operator.write("own.json", &logins("own.test", wrong));
    let expected = ["unknown…pause:3.9: mirror https://mirror.test/k8s: access denied…", "unknown…single:1…no token…"];
    assert!(!operator.check("-v --credentials own.json", 4, &expected).contains(wrong));
    operator.internet.on("own.test/token", Body(r#"{"token": "two\nlines"}"#.into()));
    operator.check("", 4, &["unknown…single:1: the answer isn't a token"]);
}

#[test]
fn uses_the_proxy_of_the_inventory() {
    let of_nodes = Internet::start();
    let operator = Operator::new(&format!("[proxy]\nurl = '{}'", of_nodes.proxy));
    operator.check("--ignore-proxy", 0, &[]);
    assert!(!of_nodes.was_asked(""));
    operator.check("", 4, &["unknown  image…certificate…", "unknown  repository…certificate…"]);
    operator.write("ca.crt", &of_nodes.certificate);
    operator.check("", 0, &[]);
    operator.write("ca.crt", "");
    operator.check("", 1, &["…could not set up HTTPS…"]);
}

#[test]
fn missing_checksums_can_be_pasted() {
    let operator = Operator::new("source = 'files'");
    operator.pin_release_files();
    operator.edit(|inventory| inventory.replace("'1.30.3'", "'1.30.99'"));
    assert!(operator.run("platform images --downloads").contains("amd64/kubelet is left out"));
    assert!(operator.run("check").contains("the release files of Kubernetes 1.30.99 have no checksums"));
    let shown = operator.check("", 1, &[&format!("\"kubelet-1.30.99-amd64\" = \"{}\"", sha256(PROGRAM))]);
    let (_, lines) = stdout(&shown).split_once("add these checksums to [repository.sha256]:\n").unwrap();
    operator.edit(|inventory| inventory + lines);
    operator.check("", 0, &[]);
    assert!(!operator.internet.was_asked("pkgs.k8s.io"));
}

#[test]
fn a_mirror_is_not_believed_about_its_files() {
    let operator = Operator::new("source = 'files'\nfiles-url = 'http://mirror.test/files'");
    operator.pin_release_files();
    operator.internet.on("/kubelet", Body("damaged".into()));
    operator.internet.on("/kubelet.sha256", Body(sha256(PROGRAM)));
    operator.check("", 1, &["failed…http://mirror.test/files/…kubelet: wrong checksum…", "… 1 failed, 0 unknown"]);
}

#[test]
fn with_an_expired_key_the_release_files_decide() {
    let operator = Operator::new("");
    operator.internet.on("Release.key", Body(signed("expired.asc")));
    operator.check("", 1, &["failed…kubelet: wrong checksum…"]);
    operator.pin_release_files();
    operator.check("", 0, &["ok…expired on 2020-01-02…so nodes use release files"]);
    operator.internet.on("build.opensuse.org", Body(signed("renewed.asc")));
    assert!(!operator.check("", 0, &["ok…package kubelet…"]).contains("dl.k8s.io"));
}

#[test]
fn nothing_else_leads_to_release_files() {
    let another_key = include_str!("../../src/facts/testdata/pkgs.k8s.io-2022.asc").to_owned();
    for (setting, file, content, expected) in [
        ("source = 'packages'", "InRelease", signed("InRelease"), "failed…key…expired…"),
        ("url = 'https://mirror.test'", "InRelease", signed("InRelease"), "failed…key…expired…"),
        ("", "InRelease", signed("InRelease").replace("Origin", "Label"), "failed…no valid signature…"),
        ("", "InRelease", signed("InRelease.v3").replace("Origin", "Label"), "failed…no valid signature…"),
        ("", "v1.30/deb/Release.key", another_key, "failed…another key…"),
    ] {
        let operator = Operator::new(setting);
        operator.internet.on("Release.key", Body(signed("expired.asc")));
        operator.internet.on(file, Body(content));
        operator.check("", 1, &[expected]);
        assert!(!operator.internet.was_asked("dl.k8s.io"), "{expected}");
    }
}

#[test]
fn packages_need_a_signed_index() {
    let operator = Operator::new("");
    operator.pin_release_files();
    operator.internet.on("InRelease", Body(signed("InRelease.v3")));
    operator.check("", 0, &["ok…Debian 13 refuses…", "ok…package kubelet…", "ok…file…kubelet"]);
    operator.internet.on("InRelease", Status(404, ""));
    operator.edit(|inventory| inventory.replace("'1.30.3'", "'1.30.4'"));
    operator.check("", 1, &["failed…package kubelet:amd64=1.30.4-*: not found…", "ok…package cri-tools…"]);
    operator.internet.on("/Packages", Body(signed("Packages").replace("1.30.3", "1.30.4")));
    operator.check("", 1, &["failed…/Packages: wrong checksum…"]);
}

#[test]
fn the_nightly_check_has_every_minor_version_and_component() {
    let workflow = include_str!("../../.github/workflows/acceptance.yml");
    let inventory = include_str!("../../.github/workflows/downloads.toml");
    let table: toml::Table = inventory.parse().unwrap();
    for offer in catalogue::all() {
        assert!(table["platform"].get(&offer.name).is_some(), "add {} to downloads.toml", offer.name);
    }
    let minors = workflow.lines().find(|line| line.trim_start().starts_with("minor:")).unwrap();
    for version in Release::known() {
        assert!(minors.contains(&format!("1.{}", version.minor())), "add {} to acceptance.yml", version.series());
    }
    let operator = Operator::new("");
    let minor = format!("1.{}", Release::latest().kubernetes.minor());
    let mut script = Command::new(folder().join("../../.github/workflows/check-downloads"));
    script.args([env!("CARGO_BIN_EXE_kbootstrap"), &minor, "files"]).current_dir(operator.home.path()).env_clear();
    script.envs([("PATH", "/usr/bin:/bin"), ("HTTPS_PROXY", &operator.internet.proxy), ("SSL_CERT_FILE", "ca.crt")]);
    let ended = script.output().unwrap();
    // These servers don't have the real files, so every pin must be reported as wrong, and none as missing.
    let shown = String::from_utf8_lossy(&ended.stdout);
    assert!(shown.contains("arm64/kubelet: wrong checksum") && !shown.contains("no checksum"), "{ended:?}");
    assert_eq!(ended.status.code(), Some(1));
}
