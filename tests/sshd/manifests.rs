//! The user's manifests in a running cluster: how they are compared, and objects that left them.

use std::fs;

use kbootstrap::model::{
    platform::manifest::{Manifest, Place},
    state::live::ObjectRef,
};
use serde_json::{Value, json};

use crate::api::{self, Api};
use crate::hostile::{Cluster, INVENTORY, Machine};

/// A cluster with a set that isn't in the inventory: a Service, a database that owns its data, and a Secret that Flux applies.
fn answer(path: &str) -> Option<Value> {
    let list = |item: Value| Some(json!({"kind": "List", "apiVersion": "v1", "metadata": {}, "items": [item]}));
    let object = |kind: &str, name: &str, manager: &str| {
        let labels = json!({"kbootstrap/manifests": "shop"});
        let managed = json!([{"manager": manager, "operation": "Apply"}]);
        let metadata = json!({"name": name, "uid": name, "labels": labels, "managedFields": managed});
        Some(json!({"apiVersion": "v1", "kind": kind, "metadata": metadata}))
    };
    match path {
        "/api/v1/namespaces/kube-system/configmaps" => list(json!({
            "metadata": {"name": "kbootstrap-manifests-shop", "labels": {"kbootstrap/record": "shop"}},
            "data": {"objects": "v1 Service shop 0a web\napps/v1 StatefulSet shop 0b db\nv1 Secret shop 0c key\n"},
        })),
        "/api/v1/namespaces/shop/services/web" => object("Service", "web", "kbootstrap"),
        "/apis/apps/v1/namespaces/shop/statefulsets/db" => object("StatefulSet", "db", "kbootstrap"),
        "/api/v1/namespaces/shop/secrets/key" => object("Secret", "key", "kustomize-controller"),
        "/api/v1/persistentvolumeclaims" => {
            let owner = json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "db", "uid": "db"});
            list(json!({"metadata": {"name": "data-db-0", "namespace": "shop", "ownerReferences": [owner]}}))
        }
        path => api::healthy(&["cp1"], &[], path),
    }
}

#[test]
fn plan_lists_only_unused_objects() {
    let api = Api::start(answer);
    let mut cluster = Cluster::new();
    cluster.add(api.joined(Machine::control_plane("cp1")));
    let plan = cluster.run(&["plan", INVENTORY]);
    let note = "note: no longer in the manifests: Service/shop/web\n      to delete them: `kbootstrap up -f cluster.toml --prune`\n";
    assert!(plan.stdout.contains(note), "{plan}");
    let prune = cluster.run(&["up", INVENTORY, "--prune", "--plan"]);
    assert!(!prune.stdout.is_empty() && !prune.stdout.contains("no longer in the manifests"), "{prune}");
}

#[test]
fn objects_are_compared_with_one_request_per_kind() {
    let map = |name: &str| {
        let metadata = json!({"name": name, "namespace": "shop"});
        json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata})
    };
    let place = Place { file: String::new(), line: 1 };
    let old = Manifest::new(&"shop".parse().unwrap(), ObjectRef::of(&map("old")).unwrap(), map("old"), place);
    // As in Kubernetes, the objects in a list don't have their kind.
    let items = json!([{"metadata": old.object["metadata"]}]);
    let list = json!({"kind": "List", "apiVersion": "v1", "metadata": {}, "items": items});
    let api = Api::start(move |path| match path {
        "/api/v1/configmaps" => Some(list.clone()),
        path => api::healthy(&["cp1"], &[], path),
    });
    let mut cluster =
        Cluster::with("[network]\nkind = \"none\"\n[[platform.manifests]]\nname = \"shop\"\npath = \"shop.yaml\"");
    fs::write(cluster.here().join("shop.yaml"), format!("{}\n---\n{}\n", map("old"), map("new"))).unwrap();
    cluster.add(api.joined(Machine::control_plane("cp1")));
    let plan = cluster.run(&["plan", INVENTORY]);
    let has = |text: &str| plan.stdout.contains(text);
    assert!(has("+ ConfigMap/shop/new") && !has("ConfigMap/shop/old"), "{plan}");
}
