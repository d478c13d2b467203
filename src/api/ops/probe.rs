//! Probe pods check what only a pod can: one pod per node connects to DNS and to a pod on another node.

use std::time::Duration;

use ::kube::Client;
use ::kube::api::{Api, DeleteParams, DynamicObject, ListParams, Patch, PatchParams};
use ::kube::runtime::{WatchStreamExt, watcher};
use futures::StreamExt;
use futures::future::try_join_all;
use k8s_openapi::api::core::v1::{Namespace, Service};
use rand::Rng;
use serde_json::{Value, json};
use tokio::time::{Instant, timeout_at};

use super::condition::Condition;
use super::session::Session;
use crate::api::state::partial::Pod;
use crate::api::{FIELD_MANAGER, KubeError, state::view};
use crate::model::former;
use crate::model::kubernetes::drain::HEALTH_CHECK_NAMESPACE;
use crate::model::state::live::ObjectRef;
use crate::model::value::name::NodeName;
use crate::render::test_pod;

/// The label of a probe's pods and Service, with its id. Earlier releases put it on their namespaces.
const MARK: &str = "kbootstrap/health-check";
/// How many nodes get a pod. More would load a large cluster without telling much more.
const MOST: usize = 16;
/// Time limit for the server to start, and then for the clients to finish. On slow machines, pods start only after minutes.
const LIMIT: Duration = Duration::from_secs(240);
const PORT: u16 = 8080;

/// Runs the probe on these nodes and always removes its pods.
pub(super) async fn probe(session: &Session, nodes: &[NodeName], image: &str) -> Condition {
    let nodes = spread(nodes);
    let id = format!("{:05x}", rand::rng().random_range(0..1_u32 << 20));
    let missing = match session.call(|client| ask(client, &id, &nodes, image)).await {
        Ok(missing) => missing,
        Err(error) => vec![error.to_string()],
    };
    if let Err(error) = session.call(remove).await {
        tracing::warn!(%error, "couldn't remove the probe pods");
    }
    Condition::of("probe", &missing, || match nodes.len() {
        1 => "the only node reaches DNS and its own pod".to_owned(),
        count => format!("{count} nodes reach DNS and a pod on another node"),
    })
}

/// At most [`MOST`] of the nodes, evenly spread.
fn spread(nodes: &[NodeName]) -> Vec<&NodeName> {
    nodes.iter().step_by(nodes.len().div_ceil(MOST).max(1)).collect()
}

/// Starts the pods and returns what they couldn't reach.
async fn ask(client: Client, id: &str, nodes: &[&NodeName], image: &str) -> Result<Vec<String>, KubeError> {
    // One at a time: each needs the one before. The pods get their own service account, because the namespace's default
    // one is created a moment later.
    for object in [namespace(), account()] {
        apply(&client, object).await?;
    }
    let service = apply(&client, service(id)).await?;
    let address = service.data.pointer("/spec/clusterIP").and_then(Value::as_str).unwrap_or_default();
    let Some(last) = nodes.last() else { return Ok(Vec::new()) };
    let server = pod(id, "server", last, image, &[("server", serve())]);
    let clients = nodes.iter().map(|node| {
        let asks = [
            ("dns", connect("kubernetes.default.svc:443")),
            ("pods", connect(&format!("{}:{PORT}", bracketed(address)))),
        ];
        pod(id, "client", node, image, &asks)
    });
    // Otherwise, clients on fast machines would give up before the server has started on a slow one.
    apply(&client, server).await?;
    let missing = wait(&client, id, 1).await;
    if !missing.is_empty() {
        return Ok(missing);
    }
    try_join_all(clients.map(|object| apply(&client, object))).await?;
    Ok(wait(&client, id, 1 + nodes.len()).await)
}

/// Waits until this many pods are done, and returns their failures. The server is done when it runs.
async fn wait(client: &Client, id: &str, count: usize) -> Vec<String> {
    let until = Instant::now() + LIMIT;
    let is_done = |pod: &&Pod| match pod.label("role") {
        Some("client") => matches!(pod.phase(), "Succeeded" | "Failed"),
        _ => pod.phase() == "Running",
    };
    let api: Api<Pod> = Api::namespaced(client.clone(), HEALTH_CHECK_NAMESPACE);
    let own = watcher::Config::default().labels(&format!("{MARK}={id}"));
    let mut pods = std::collections::BTreeMap::new();
    let mut events = watcher(api, own).default_backoff().applied_objects().boxed();
    while pods.values().filter(is_done).count() < count {
        match timeout_at(until, events.next()).await {
            Ok(Some(Ok(pod))) => drop(pods.insert(pod.name(), pod)),
            Ok(Some(Err(error))) => tracing::debug!(%error, "watching probe pods"),
            Ok(None) | Err(_) => break,
        }
    }
    let late = pods.values().filter(|pod| !is_done(pod)).map(|pod| {
        let seen = pod.seen();
        let why = seen.why.filter(|why| !why.is_empty()).unwrap_or_else(|| "no result in time".to_owned());
        format!("pod {} on {}: {why}", pod.name(), seen.node.unwrap_or_default())
    });
    let unseen = (pods.len() < count).then(|| format!("the API reported only {} of {count} pods", pods.len()));
    pods.values().flat_map(failures).chain(late).chain(unseen).collect()
}

fn failures(pod: &Pod) -> Vec<String> {
    let node = pod.seen().node.unwrap_or_default();
    let failed = pod.ended().filter(|(_, code, _)| *code != 0);
    failed
        .map(|(container, _, words)| {
            let what = match container {
                "dns" => "kubernetes.default.svc",
                _ => "a pod on another node",
            };
            format!("{node} can't reach {what}: {words}")
        })
        .collect()
}

/// Deletes the pods and Services of all probes. The namespace stays, so that policies can name it, and because none can be
/// deleted while an aggregated API is down.
async fn remove(client: Client) -> Result<(), KubeError> {
    let failed = |error| KubeError::new("remove probe pods", error);
    let (at_once, marked) = (DeleteParams::background(), ListParams::default().labels(MARK));
    let pods: Api<Pod> = Api::namespaced(client.clone(), HEALTH_CHECK_NAMESPACE);
    let services: Api<Service> = Api::namespaced(client.clone(), HEALTH_CHECK_NAMESPACE);
    tokio::try_join!(pods.delete_collection(&at_once, &marked), services.delete_collection(&at_once, &marked))
        .map_err(failed)?;
    let api: Api<Namespace> = Api::all(client);
    let mut namespaces = Vec::new();
    for label in [MARK, former::HEALTH_CHECK_LABEL] {
        namespaces.extend(api.list_metadata(&ListParams::default().labels(label)).await.map_err(failed)?);
    }
    for namespace in namespaces {
        let name = namespace.metadata.name.unwrap_or_default();
        match api.delete(&name, &DeleteParams::background()).await.map_err(failed) {
            Err(error) if !error.is_not_found() && !error.is_conflict() => return Err(error),
            _ => {}
        }
    }
    Ok(())
}

pub(super) async fn apply(client: &Client, object: Value) -> Result<DynamicObject, KubeError> {
    let name = ObjectRef::of(&object).expect("an object with a name");
    let params = PatchParams::apply(FIELD_MANAGER).force();
    let done = view::dynamic(client, &name).patch(&name.name, &params, &Patch::Apply(object)).await;
    done.map_err(|error| KubeError::new(format!("create {name}"), error))
}

fn namespace() -> Value {
    json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": HEALTH_CHECK_NAMESPACE, "labels": test_pod::labels()}})
}

fn account() -> Value {
    json!({
        "apiVersion": "v1",
        "kind": "ServiceAccount",
        "metadata": {"name": "health-check", "namespace": HEALTH_CHECK_NAMESPACE, "labels": test_pod::labels()},
        "automountServiceAccountToken": false,
    })
}

fn service(id: &str) -> Value {
    let mut labels = test_pod::labels();
    labels[MARK] = id.into();
    json!({
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": {"name": format!("server-{id}"), "namespace": HEALTH_CHECK_NAMESPACE, "labels": labels},
        "spec": {"selector": {MARK: id, "role": "server"}, "ports": [{"port": PORT, "protocol": "TCP"}]},
    })
}

fn serve() -> Value {
    json!(["/agnhost", "netexec", format!("--http-port={PORT}"), "--udp-port=-1"])
}

fn connect(to: &str) -> Value {
    json!(["/bin/sh", "-c", include_str!("probe.sh"), to])
}

fn pod(id: &str, role: &str, node: &NodeName, image: &str, containers: &[(&str, Value)]) -> Value {
    let mut pod = test_pod::pod(HEALTH_CHECK_NAMESPACE, image, containers);
    pod["metadata"]["name"] = format!("{role}-{node}-{id}").into();
    pod["metadata"]["labels"][MARK] = id.into();
    pod["metadata"]["labels"]["role"] = role.into();
    pod["spec"]["nodeName"] = node.as_str().into();
    pod["spec"]["serviceAccountName"] = "health-check".into();
    pod["spec"]["restartPolicy"] = if role == "server" { "Always" } else { "Never" }.into();
    pod
}

fn bracketed(address: &str) -> String {
    if address.contains(':') { format!("[{address}]") } else { String::from(address) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(count: usize) -> Vec<NodeName> {
        (0..count).map(|at| NodeName::new(format!("n{at}")).unwrap()).collect()
    }

    #[test]
    fn large_cluster_is_probed_with_a_sample() {
        assert_eq!(spread(&names(0)).len(), 0);
        assert_eq!(spread(&names(5)).len(), 5);
        assert_eq!(spread(&names(16)).len(), 16);
        for count in [17, 33, 1000] {
            let (all, chosen) = (names(count), spread(&names(count)).len());
            assert!((9..=MOST).contains(&chosen), "{chosen} of {}", all.len());
        }
    }

    #[test]
    fn failures_name_source_and_target() {
        let pod: Pod = serde_json::from_value(json!({
            "metadata": {"name": "from-w1"},
            "spec": {"nodeName": "w1"},
            "status": {"phase": "Failed", "containerStatuses": [
                {"name": "dns", "state": {"terminated": {"exitCode": 0, "reason": "Completed"}}},
                {"name": "pods", "state": {"terminated": {"exitCode": 1, "reason": "Error", "message": "x: TIMEOUT\n"}}},
            ]},
        }))
        .unwrap();
        assert_eq!(failures(&pod), ["w1 can't reach a pod on another node: x: TIMEOUT"]);
    }

    #[test]
    fn command_is_valid_shell() {
        let command = connect("a:1");
        let checked = std::process::Command::new("/bin/sh").args(["-n", "-c", command[2].as_str().unwrap()]).status();
        assert!(checked.unwrap().success());
        assert_eq!(command[3], "a:1");
    }
}
