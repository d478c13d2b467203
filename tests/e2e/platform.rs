//! `up` applies the user's own manifests, and repairs what was changed by hand. Only `up --prune` deletes what left them.

use std::fs;
use std::time::Duration;

use base64::{Engine, prelude::BASE64_STANDARD};
use rcgen::{CertifiedKey, generate_simple_self_signed};

use crate::lab::running::{Running, is};
use crate::lab::{Lab, until};

const SET: &str = "\n[[platform.manifests]]\nname = \"shop\"\npath = \"shop\"\n";

/// Runs `up`, which must leave nothing to do.
pub fn up(lab: &Lab, options: &[&str]) {
    let inventory = lab.inventory().display().to_string();
    let up = lab.kbootstrap(&[&["up", &inventory, "--yes"][..], options].concat());
    assert!(up.ok(), "{up}");
    let plan = lab.kbootstrap(&["plan", &inventory, "--exit-code"]);
    assert_eq!(plan.code, Some(0), "the plan is not empty: {plan}");
}

/// A webhook for one of the custom resources.
fn webhook() -> String {
    let CertifiedKey { cert, signing_key } = generate_simple_self_signed(["webhook.shop.svc".to_owned()]).unwrap();
    let [cert, key] = [cert.pem(), signing_key.serialize_pem()].map(|pem| BASE64_STANDARD.encode(pem));
    include_str!("platform/webhook.yaml").replace("@CERTIFICATE@", &cert).replace("@KEY@", &key)
}

/// Runs `up`, and kills it after it has created the first objects.
fn up_is_interrupted(lab: &Lab) {
    let mut run = Running::up(lab, &[]);
    let begins = run.until(Duration::from_secs(600), |event| is(event, "op-started", "cluster", "platform.manifests"));
    assert!(begins, "the manifests were never applied");
    until("the namespace exists", Duration::from_secs(60), || lab.kubectl("cp1", "get namespace shop").ok());
    run.kill();
}

/// The lines of the plan that begin with a change of an object.
fn planned(lab: &Lab) -> Vec<String> {
    let plan = lab.kbootstrap(&["plan", &lab.inventory().display().to_string()]).success();
    let lines = plan.lines().map(str::trim).filter(|line| line.contains("/shop") || line.contains("menu.example.com"));
    lines.map(str::to_owned).collect()
}

/// The plan reads only the metadata of definitions, so this shows that the API server records each kind of change there.
fn changed_definition_is_repaired(lab: &Lab) {
    let schema = "/spec/versions/0/schema/openAPIV3Schema/properties/spec/properties/dishes/type";
    for (patch, shown) in [
        (format!(r#"{{"op":"replace","path":"{schema}","value":"number"}}"#), "type: found number, wanted integer"),
        (r#"{"op":"remove","path":"/spec/names/shortNames"}"#.to_owned(), "spec.names.shortNames: found nothing"),
    ] {
        lab.kubectl("cp1", &format!("patch crd menu.example.com --type json -p '[{patch}]'")).success();
        let planned = planned(lab);
        assert!(planned.len() == 1 && planned[0].contains(shown), "{planned:?}");
        up(lab, &[]);
    }
    let plan = lab.kb("plan -vv");
    assert!(plan.stderr.contains("/customresourcedefinitions") && !plan.stderr.contains("/menu.example.com"), "{plan}");
}

/// The spec of a pod can't change, and the API server quotes the old and the new one.
fn rejected_manifest_fails_the_plan(lab: &Lab) {
    let pod = "-n shop run once --image=none --env=CODE=hunter2";
    lab.kubectl("cp1", pod).success();
    let changed = lab.kubectl("cp1", &format!("{pod}2 --dry-run=client -o yaml")).success();
    let file = lab.folder().join("shop/once.yaml");
    fs::write(&file, changed).expect("written");
    let plan = lab.kbootstrap(&["plan", "-vv", &lab.inventory().display().to_string()]);
    assert!(plan.code == Some(1) && plan.stdout.contains("The API server rejects 1 manifest."), "{plan}");
    assert!(plan.stdout.contains("pod updates may not change") && plan.stderr.contains("/pods/once"), "{plan}");
    assert!(!plan.stdout.contains("hunter2") && !plan.stderr.contains("hunter2"), "{plan}");
    fs::remove_file(file).expect("removed");
    lab.kubectl("cp1", "-n shop delete pod once --now").success();
}

pub fn a_folder_of_manifests_is_applied_repaired_and_removed(lab: &Lab) {
    let folder = lab.folder().join("shop");
    fs::create_dir(&folder).expect("a folder");
    fs::write(folder.join("shop.yaml"), include_str!("platform/shop.yaml")).expect("written");
    fs::write(folder.join("more.yaml"), include_str!("platform/more.yaml")).expect("written");
    fs::write(folder.join("webhook.yaml"), webhook()).expect("written");
    let inventory = fs::read_to_string(lab.inventory()).expect("an inventory");
    fs::write(lab.inventory(), inventory + SET).expect("written");
    let get = |what: &str| lab.kubectl("cp1", &format!("-n shop get {what} --ignore-not-found")).success();

    up_is_interrupted(lab);
    up(lab, &[]);
    assert_eq!(get("deployment web -o jsonpath='{.status.availableReplicas}'"), "2");
    assert_eq!(get("menu lunch -o jsonpath='{.spec.dishes}'"), "3");

    // Only the object that was changed is applied.
    let version = || get("configmap settings -o jsonpath='{.metadata.resourceVersion}'");
    let before = version();
    lab.kubectl("cp1", "-n shop scale deployment web --replicas=1").success();
    assert_eq!(planned(lab), ["~ Deployment/shop/web spec.replicas: found 1, wanted 2"]);
    up(lab, &[]);
    assert_eq!((get("deployment web -o jsonpath='{.spec.replicas}'"), version()), ("2".to_owned(), before));

    changed_definition_is_repaired(lab);
    rejected_manifest_fails_the_plan(lab);

    // A field that leaves its manifest leaves the cluster.
    let shop = include_str!("platform/shop.yaml")
        .replace("  size: \"3\"\n", "")
        .replace("            - { name: settings, mountPath: /settings/size, subPath: size }\n", "");
    fs::write(folder.join("shop.yaml"), shop).expect("written");
    assert!(planned(lab).contains(&"~ ConfigMap/shop/settings data.size: another value".to_owned()));
    up(lab, &[]);
    assert_eq!(get("configmap settings -o jsonpath='{.data}'"), "{\"colour\":\"blue\"}");

    // Whatever leaves the manifests stays until it's pruned, and its data stay even then.
    fs::remove_file(folder.join("more.yaml")).expect("removed");
    assert_eq!(planned(lab), ["note: no longer in the manifests: ConfigMap/shop/offer"]);
    up(lab, &[]);
    assert!(get("configmap offer").contains("offer"));
    up(lab, &["--prune"]);
    assert_eq!(get("configmap offer"), "");
    assert!(get("persistentvolumeclaim data").contains("data"));

    let inventory = fs::read_to_string(lab.inventory()).expect("an inventory");
    fs::write(lab.inventory(), inventory.replace(SET, "")).expect("written");
    up(lab, &[]);
    assert_eq!(get("deployment web -o jsonpath='{.status.availableReplicas}'"), "2");
    up(lab, &["--prune"]);
    assert_eq!(get("deployments,services,menu -o name"), "");
    assert!(get("persistentvolumeclaim data").contains("data"));
    let records = lab.kubectl("cp1", "-n kube-system get configmap -l kbootstrap/record -o name").success();
    assert_eq!(records, "", "the record is deleted, too");
}
