use std::{fs, process::Command};

use base64::{Engine, prelude::BASE64_STANDARD};
use serde_json::{Value as Json, json};

use super::*;
use crate::inventory::{Places, catalogue, parse};
use crate::model::{capacity::pool, platform::manifest::UserSet};
use crate::platform::{manifests, programs::Installed};
use crate::yaml::{Dialect, Reader};

const BOTH: &str = "local-storage = true\nlogs = true\nmonitoring = true";
/// They exclude the settings for HTTPS.
const FOR_SSH: [&str; 2] = ["key-file", "known-hosts-file"];
const EVERYTHING: &str = include_str!("everything.toml");

fn spec(platform: &str) -> ClusterSpec {
    spec_of("1.30.3", platform)
}

fn spec_of(kubernetes: &str, platform: &str) -> ClusterSpec {
    let text = format!(
        "[cluster]\nname = 'a'\nkubernetes = '{kubernetes}'\n[[node]]\nname = 'a'\naddress = '10.0.0.1'\nrole = 'control-plane'\n\
         [platform]\n{platform}"
    );
    parse("x.toml", &text, &Places::default()).unwrap_or_else(|problems| panic!("{}", problems.render(false)))
}

fn read(components: &[Rendered], spec: &ClusterSpec) -> Vec<UserSet> {
    let sets = manifests::read(components, &spec.manifests, spec.kubernetes(), &Installed);
    sets.unwrap_or_else(|problems| panic!("{}", problems[0].render(false)))
}

/// Without downloads and Secrets.
fn sets(spec: &ClusterSpec) -> Vec<UserSet> {
    read(&spec.components.iter().map(|component| render(component, Some(spec))).collect::<Vec<_>>(), spec)
}

fn objects(sets: &[UserSet], kind: &str) -> Vec<Json> {
    sets.iter().flat_map(|set| &set.objects).filter(|it| it.name.kind == kind).map(|it| it.object.clone()).collect()
}

/// A file in a ConfigMap.
fn config(sets: &[UserSet], file: &str) -> Json {
    let maps = objects(sets, "ConfigMap");
    let text = maps.iter().find_map(|map| map["data"][file].as_str()).expect(file);
    Reader::new(Dialect::Manifest).documents(text).remove(0).expect(file).value.into()
}

#[test]
fn every_component_is_valid_and_lists_its_images() {
    let spec = spec(EVERYTHING);
    assert_eq!(sets(&spec).len(), catalogue::all().len());
    for (offer, component) in catalogue::all().iter().zip(&spec.components) {
        let has_steps = crate::model::platform::component::files::text(&format!("{}/steps.toml", offer.name)).is_some();
        let has_objects = !read(&[render(&offer.by_default(), None)], &spec)[0].objects.is_empty();
        assert!(has_objects || has_steps, "{}", offer.name);
        assert!(
            component.settings.iter().all(|(name, value)| !value.is_null()
                || offer.ignores(name, component)
                || FOR_SSH.contains(&name.as_str())),
            "everything.toml sets all of {}",
            offer.name
        );
        assert!(component.secrets.is_empty() || offer.namespace.is_some(), "{}", offer.name);
        let yaml: String = render(component, Some(&spec)).files.into_iter().map(|(_, yaml)| yaml).collect();
        for image in yaml.lines().filter_map(|line| line.split_once("image: ")).map(|(_, image)| image) {
            assert!(offer.images.iter().any(|listed| listed.as_str() == image), "{}: {image}", offer.name);
        }
    }
}

/// A node can use the service accounts of its pods. With these permissions, a compromised worker could take over the cluster:
/// a new pod can have any account and run on any node, and a new Secret can ask for any account's token.
#[test]
fn powerful_pods_run_only_on_control_planes() {
    let powers = [("pods", "create"), ("secrets", "create"), ("mutatingwebhookconfigurations", "patch")];
    let has = |list: &Json, text: &str| list.as_array().is_some_and(|list| list.iter().any(|one| one == text));
    let is_powerful =
        |rule: &Json| powers.iter().any(|(what, may)| has(&rule["resources"], what) && has(&rule["verbs"], may));
    let mut found = Vec::new();
    for set in sets(&spec(EVERYTHING)) {
        let objects = || set.objects.iter().map(|manifest| &manifest.object);
        let is_granted = |binding: &Json| {
            let role = objects().find(|role| {
                role["kind"] == binding["roleRef"]["kind"] && role["metadata"]["name"] == binding["roleRef"]["name"]
            });
            role.and_then(|role| role["rules"].as_array()).is_some_and(|rules| rules.iter().any(is_powerful))
        };
        for pod in objects().map(|object| &object["spec"]["template"]["spec"]) {
            let account = &pod["serviceAccountName"];
            if objects().any(|binding| binding["subjects"][0]["name"] == *account && is_granted(binding)) {
                assert_eq!(pod["nodeSelector"], json!({"node-role.kubernetes.io/control-plane": ""}), "{account}");
                found.extend(account.as_str().map(str::to_owned));
            }
        }
    }
    found.sort();
    assert_eq!(found, ["cert-manager", "cert-manager-cainjector", "cert-manager-webhook", "local-storage"]);
}

/// Each would stop `upgrade` and `reboot`.
#[test]
fn monitoring_and_logs_never_block_a_drain() {
    let sets = sets(&spec(BOTH));
    assert!(objects(&sets, "PodDisruptionBudget").is_empty());
    assert!(objects(&sets, "Deployment").iter().all(|it| !it.to_string().contains("emptyDir")));
}

#[test]
fn values_stay_text() {
    let sets = sets(&spec(EVERYTHING));
    let mail = &config(&sets, "alertmanager.yml")["receivers"][1]["email_configs"][0];
    assert_eq!(mail["auth_username"], "a\": << b >> ${c} #d");
    assert_eq!(mail["to"], r#"{{ "{" }}{{ "{" }}.a}}@example.com"#);
    assert_eq!(config(&sets, "config.json")["nodePathMap"][0]["paths"], json!(["/srv/a"]));
}

#[test]
fn optional_parts_follow_the_inventory() {
    let has = |platform: &str, kind| objects(&sets(&spec(platform)), kind).len();
    assert_eq!(
        has("certificates.acme-email = 'a@example.com'", "ClusterIssuer"),
        has("certificates = true", "ClusterIssuer") + 1
    );
    assert_eq!(has(BOTH, "ValidatingAdmissionPolicy"), 1);
    assert_eq!(has("local-storage = true\nlogs = true", "ValidatingAdmissionPolicy"), 0, "nobody would get its alerts");
    let worker = |more| format!("{BOTH}\n[[node]]\nname = 'b'\naddress = '10.0.0.2'\nrole = 'worker'\n{more}");
    assert_eq!(has(&worker(""), "PersistentVolumeClaim"), 3);
    assert_eq!(
        has(&worker("taints = ['gpu:NoSchedule']"), "PersistentVolumeClaim"),
        2,
        "no room for a second Prometheus"
    );
}

#[test]
fn local_volumes_stay_out_of_pools() {
    let pool = "[[pool]]\nname = 'web'\ncpu = 2\nmemory = '4Gi'\nspares = ['10.0.0.2']\n\
                [[node]]\nname = 'b'\naddress = '10.0.0.2'\nrole = 'worker'\npool = 'web'";
    let rule = json!({"nodeSelectorTerms": [{"matchExpressions": [{"key": pool::LABEL, "operator": "DoesNotExist"}]}]});
    let kept_out = |platform: &str| {
        let mut all = objects(&sets(&spec(platform)), "Deployment");
        let path = "/spec/template/spec/affinity/nodeAffinity/requiredDuringSchedulingIgnoredDuringExecution";
        all.retain(|it| it.pointer(path) == Some(&rule));
        let mut names: Vec<String> = all.iter().map(|it| it["metadata"]["name"].as_str().unwrap().into()).collect();
        names.sort();
        names
    };
    assert_eq!(kept_out(&format!("{BOTH}\n{pool}")), ["prometheus-a", "victoria-logs"]);
    assert!(kept_out(BOTH).is_empty() && kept_out(&format!("logs.storage-class = 'fast'\n{pool}")).is_empty());
}

#[test]
fn every_alert_links_to_its_section() {
    let (page, sets) = (include_str!("../../../docs/alerts.md"), sets(&spec(BOTH)));
    let mut names = Vec::new();
    for file in ["alerts.yml", "intrusions.yml"] {
        for rule in config(&sets, file)["groups"][0]["rules"].as_array().unwrap() {
            let Some(name) = rule["alert"].as_str() else { continue };
            let link = rule["annotations"]["runbook_url"].as_str().unwrap();
            assert!(link.ends_with(&format!("docs/alerts.md#{}", name.to_lowercase())), "{link}");
            names.push(name.to_owned());
        }
    }
    assert_eq!(page.lines().filter_map(|line| line.strip_prefix("### ")).collect::<Vec<_>>(), names);
}

#[test]
fn a_component_follows_the_entries_that_it_needs() {
    let folder = tempfile::tempdir().unwrap();
    let entry = |name: &str| {
        let path = folder.path().join(format!("{name}.yaml"));
        fs::write(&path, format!("apiVersion: v1\nkind: Namespace\nmetadata: {{name: {name}}}\n")).unwrap();
        format!("[[platform.manifests]]\nname = '{name}'\npath = {path:?}\n")
    };
    let platform = "local-storage = true\nmonitoring = true\nlogs = { storage-class = 'fast', needs = 'csi' }";
    let sets = sets(&spec(&format!("{platform}\n{}{}", entry("csi"), entry("web"))));
    let shown = |set: &UserSet| set.needs.iter().fold(format!("{}:", set.name), |line, name| format!("{line} {name}"));
    let wanted = [
        "local-storage:",
        "monitoring: local-storage",
        "csi: local-storage monitoring",
        "logs: local-storage csi",
        "web: local-storage monitoring csi logs",
    ];
    assert_eq!(sets.iter().map(shown).collect::<Vec<_>>(), wanted);
}

#[test]
fn argo_cd_runs_on_control_planes_and_never_blocks_a_drain() {
    let deployments = objects(&sets(&spec(EVERYTHING)), "Deployment");
    let pod = &deployments.iter().find(|it| it["metadata"]["name"] == "argocd").unwrap()["spec"]["template"]["spec"];
    assert_eq!(pod["nodeSelector"], json!({"node-role.kubernetes.io/control-plane": ""}));
    let volumes = pod["volumes"].as_array().unwrap();
    assert!(volumes.iter().all(|it| it["emptyDir"].is_null() || it["emptyDir"]["medium"] == "Memory"));
    assert_eq!(volumes.last().unwrap()["secret"]["items"], json!([{"key": "ca-file", "path": "example.com"}]));
}

#[test]
fn deploy_key_becomes_the_secret_of_a_repository() {
    let folder = tempfile::tempdir().unwrap();
    let generate = |name: &str, passphrase: &str| {
        let path = folder.path().join(name);
        let mut command = Command::new("ssh-keygen");
        command.args(["-q", "-t", "ed25519", "-a", "1", "-N", passphrase, "-f"]).arg(&path);
        assert!(command.status().unwrap().success());
        [path.clone(), path.with_extension("pub")].map(|path| fs::read_to_string(path).unwrap())
    };
    let ([private, public], [encrypted, _]) = (generate("plain", ""), generate("encrypted", "hunter2"));
    let (key, hosts) = (folder.path().join("key"), folder.path().join("hosts"));
    let url = "git@example.com:a.git";
    let spec = spec(&format!("gitops = {{ repository = '{url}', key-file = {key:?}, known-hosts-file = {hosts:?} }}"));
    let with = |key_text: &str, hosts_text: &str| {
        fs::write(&key, key_text).unwrap();
        fs::write(&hosts, hosts_text).unwrap();
        complete(&spec)
    };
    let known = format!("# a comment\nexample.com {public}");
    for (key, hosts, why) in [
        (public.as_str(), known.as_str(), "isn't a private key"),
        (encrypted.as_str(), known.as_str(), "has a passphrase"),
        (&private[..200], known.as_str(), "no complete private key"),
        (private.as_str(), "# no answer", "no host keys"),
        (private.as_str(), public.as_str(), "no host keys"),
        (private.as_str(), private.as_str(), "no host keys"),
    ] {
        let report = with(key, hosts).unwrap_err().report();
        assert!(report.contains(why) && !report.contains("AAAA"), "{report}");
    }
    let secrets = objects(&read(&with(&private.replace('\n', "\r\n"), &known).unwrap(), &spec), "Secret");
    let secret = secrets.iter().find(|it| it["metadata"]["name"] == SECRET).unwrap();
    assert_eq!(secret["metadata"]["labels"]["argocd.argoproj.io/secret-type"], "repository");
    let [url, private, known] = [url, private.as_str(), known.as_str()].map(|text| BASE64_STANDARD.encode(text));
    assert_eq!(secret["data"], json!({"url": url, "sshPrivateKey": private, "known-hosts-file": known}));
}

#[test]
fn argo_cd_starts_after_the_policies_and_before_the_intrusion_alerts() {
    let sets = sets(&spec(EVERYTHING));
    let wanted = ["policies", "gitops", "logs"];
    let order: Vec<&str> = sets.iter().map(|set| set.name.as_str()).filter(|name| wanted.contains(name)).collect();
    assert_eq!(order, wanted);
}

fn registry_policy(sets: &[UserSet]) -> Json {
    let policies = objects(sets, "ValidatingAdmissionPolicy");
    policies.into_iter().find(|policy| policy["metadata"]["name"] == "kbootstrap-registries").unwrap()
}

#[test]
fn policies_exempt_the_namespaces_of_all_components() {
    let sets = sets(&spec(EVERYTHING));
    let policy = registry_policy(&sets);
    let exempt = policy["spec"]["matchConditions"][0]["expression"].as_str().unwrap();
    for object in sets.iter().filter(|set| set.name.as_str() != "policies").flat_map(|set| &set.objects) {
        let namespace = object.name.namespace.as_deref().unwrap_or("kube-system");
        assert!(namespace.starts_with("kube-") || exempt.contains(&format!("{namespace:?}")), "{}", object.name);
    }
}

#[test]
fn policies_allow_what_certificates_and_the_pod_network_need() {
    let has = |more: &str, text: &str| {
        let sets = sets(&spec(&format!("policies.registries = ['example.com']\n{more}")));
        registry_policy(&sets).to_string().contains(text)
    };
    let solver = catalogue::find("certificates").unwrap().images.iter().find(|it| it.as_str().contains("acmesolver"));
    let (solver, _) = solver.unwrap().as_str().split_once(':').unwrap();
    assert!(has("certificates = true", solver) && !has("", solver));
    assert!(has("[network]\nkind = 'none'", "calico-system") && !has("", "calico-system"));
}

#[test]
fn an_isolated_namespace_keeps_the_definition_of_the_user() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("a.yaml");
    fs::write(&path, "{apiVersion: v1, kind: Namespace, metadata: {name: shop, labels: {team: a}}}").unwrap();
    let spec =
        spec(&format!("policies.isolate = ['shop', 'web']\n[[platform.manifests]]\nname = 'a'\npath = {path:?}"));
    let first = &sets(&spec)[..1];
    let teams: Vec<Json> =
        objects(first, "Namespace").iter().map(|it| it["metadata"]["labels"]["team"].clone()).collect();
    assert_eq!(teams, [Json::Null, json!("a")]);
}

#[test]
fn files_go_only_into_the_secret() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("url");
    let spec = spec(&format!("local-storage = true\nmonitoring.slack-url-file = {path:?}"));
    assert!(complete(&spec).unwrap_err().report().contains("read `monitoring.slack-url-file` from"));
    assert!(wrong_files(&spec).is_empty(), "another machine may have it");
    for (text, why) in
        [(" \n", "empty"), ("https://a/hunter2\nb", "more than one line"), ("'https://a/hunter2'", "no URL")]
    {
        fs::write(&path, text).unwrap();
        let report = complete(&spec).unwrap_err().report();
        assert!(report.contains(why) && !report.contains("hunter2") && wrong_files(&spec).len() == 1, "{report}");
    }
    fs::write(&path, "\u{feff}https://example.com/hunter2\r\n").unwrap();
    assert!(!format!("{spec:?}{:?}", public(&spec).unwrap()).contains("hunter2"));
    let secret = &objects(&read(&complete(&spec).unwrap(), &spec), "Secret")[0];
    assert_eq!(secret["metadata"]["namespace"], "kube-monitoring");
    assert_eq!(secret["data"], json!({"slack-url-file": BASE64_STANDARD.encode("https://example.com/hunter2")}));
}

fn dns_by_rfc2136(secret: &std::path::Path) -> String {
    format!(
        "dns = {{ provider = 'rfc2136', zones = ['example.com', 'myexample.com'], server = '[fd00::53]:5353', \
         tsig-key = 'Key', tsig-secret-file = '{}' }}",
        secret.display()
    )
}

#[test]
fn dns_reads_routes_only_with_the_gateway() {
    let dns = dns_by_rfc2136("secret".as_ref());
    let alone = objects(&sets(&spec(&dns)), "Deployment")[0].to_string();
    let server = r#""--rfc2136-host=fd00::53","--rfc2136-port=5353","--rfc2136-zone=myexample.com""#;
    assert!(alone.contains(server) && alone.contains("--txt-owner-id=a") && !alone.contains("httproute"), "{alone}");
    let both = sets(&spec(&format!("{dns}\ngateway = true")));
    assert_eq!(both.iter().map(|set| set.name.as_str()).collect::<Vec<_>>(), ["gateway", "dns"]);
    assert!(objects(&both, "Deployment")[1].to_string().contains("--source=gateway-httproute"));
}

#[test]
fn a_new_key_restarts_dns() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("secret");
    let spec = spec(&dns_by_rfc2136(&path));
    let pod = |secret: &str| {
        fs::write(&path, secret).unwrap();
        objects(&read(&complete(&spec).unwrap(), &spec), "Deployment")[0]["spec"]["template"].to_string()
    };
    assert_eq!(pod("hunter2"), pod("hunter2\n"));
    assert_ne!(pod("hunter2"), pod("hunter3"));
    assert!(!pod("hunter2").contains("hunter2"));
}

#[test]
fn every_component_is_valid_on_every_version_with_both_runtimes() {
    for minor in 30..=37 {
        for runtime in ["containerd", "docker"] {
            let spec = spec_of(&format!("1.{minor}"), &EVERYTHING.replace("docker", runtime));
            assert_eq!(sets(&spec).len(), catalogue::all().len(), "1.{minor} with {runtime}");
        }
    }
}
