//! The check after each node of a rolling change: named conditions that must hold several times in a row.
//!
//! Checking once isn't enough: an API server answers for a moment before kubelet restarts it again, and a node stays
//! Ready for 40 s after its kubelet has stopped.

use std::time::Duration;

use ::kube::Client;
use ::kube::api::{Api, ListParams};
use tokio::time::{Instant, sleep};

use super::{
    ActionError, Setup,
    condition::{Condition, Expected, STATIC_PODS, etcd_condition},
    divert::Fleet,
    session::Session,
    waiting::Waiting,
};
use crate::api::state::partial::{Node, Pod};
use crate::api::{KubeError, maintenance::rolling};
use crate::facts::boot::BOOT_ID;
use crate::facts::control_plane;
use crate::facts::section::Section;
use crate::model::kubernetes::version::KubeVersion;
use crate::model::state::facts::Etcd;
use crate::model::state::live::{LiveNode, PodSeen};
use crate::model::state::rolling::{HealthSource, Settle};
use crate::model::value::words::counted;
use crate::shell::wrap;
use crate::transport::{Limits, Output, Script};

const DAEMON_PODS: &str = "daemon-pods";

/// Time between two checks.
const PAUSE: Duration = Duration::from_secs(1);

/// Waits until all conditions have held `wanted.checks` times in a row.
pub(super) async fn settle(
    session: &Session,
    setup: &Setup,
    wanted: &Settle,
    until: Instant,
    mut waiting: Waiting<'_>,
) -> Result<Vec<String>, ActionError> {
    let mut held = 0;
    loop {
        let all = look(session, setup, wanted).await;
        let missing: Vec<&Condition> = all.iter().filter(|condition| !condition.holds).collect();
        held = if missing.is_empty() { held + 1 } else { 0 };
        if held >= wanted.checks {
            return Ok(Vec::new());
        }
        if Instant::now() + PAUSE > until {
            let names: Vec<&str> = missing.iter().map(|condition| condition.name).collect();
            let cause = match names.as_slice() {
                [] => "its conditions didn't hold long enough".to_owned(),
                names => format!("{} of {} conditions don't hold: {}", names.len(), all.len(), names.join(", ")),
            };
            let details = missing.iter().map(ToString::to_string);
            return Err(ActionError::new(format!("confirm that {} is healthy again", wanted.node), cause)
                .details(details)
                .hint(hint(wanted, &names)));
        }
        waiting.still(missing.iter().map(ToString::to_string));
        sleep(PAUSE).await;
    }
}

fn hint(wanted: &Settle, missing: &[&str]) -> String {
    let again = "check the node, then run the same command again to continue";
    match missing {
        [DAEMON_PODS] => format!(
            "{again}. To continue without these pods, uncordon the node first: kubectl uncordon {}",
            wanted.node
        ),
        _ => again.to_owned(),
    }
}

async fn look(session: &Session, setup: &Setup, wanted: &Settle) -> Vec<Condition> {
    let fleet = &setup.fleet;
    let (mut by_api, by_node, booted) =
        tokio::join!(by_api(session, wanted), by_node(fleet, wanted), booted(fleet, wanted));
    if let Ok(seen) = &mut by_api {
        let is_excused = |set: String| setup.excused.contains(&(wanted.node.clone(), set));
        seen.pods.retain(|pod| !pod.daemon_set().is_some_and(is_excused));
    }
    let reported = booted.zip(by_api.as_ref().ok()).map(|(booted, seen)| reported_condition(booted, seen));
    let well = match (&by_node, wanted.source) {
        (Ok(answers), HealthSource::Any) => answers.well(wanted),
        _ => Vec::new(),
    };
    let mut all = by_api.map_or_else(
        |error| vec![Condition::of("api", &[error.to_string()], String::new)],
        |seen| seen.conditions(wanted, &well),
    );
    match by_node {
        Ok(answers) => all.extend(answers.conditions(wanted)),
        Err(why) => all.push(Condition::of("readyz", &[why], String::new)),
    }
    all.extend(reported);
    all
}

/// The API's information about the node.
struct ByApi {
    node: Option<LiveNode>,
    pods: Vec<Pod>,
    /// Pending certificate signing requests of the node.
    requests: Vec<String>,
}

async fn by_api(session: &Session, wanted: &Settle) -> Result<ByApi, KubeError> {
    let (node, pods, requests) = session
        .call(|client| async move {
            tokio::try_join!(
                node(&client, wanted),
                pods(&client, wanted),
                rolling::pending_requests(&client, &wanted.node)
            )
        })
        .await?;
    Ok(ByApi { node, pods, requests })
}

impl ByApi {
    fn conditions(&self, wanted: &Settle, well: &[&str]) -> Vec<Condition> {
        let mut all = vec![node_condition(self.node.as_ref(), wanted), daemons_condition(&self.pods)];
        if wanted.control_plane {
            all.push(static_condition(&self.pods, wanted, well));
        }
        all.push(Condition::of("certificate-requests", &self.requests, || "none pending".into()));
        all
    }
}

async fn node(client: &Client, wanted: &Settle) -> Result<Option<LiveNode>, KubeError> {
    let api: Api<Node> = Api::all(client.clone());
    let found = api.get_opt(wanted.node.as_str()).await;
    Ok(found.map_err(|error| KubeError::new(format!("read node {}", wanted.node), error))?.map(Node::live))
}

async fn pods(client: &Client, wanted: &Settle) -> Result<Vec<Pod>, KubeError> {
    let api: Api<Pod> = Api::all(client.clone());
    let list = api.list(&ListParams::default().fields(&format!("spec.nodeName={}", wanted.node))).await;
    list.map(|list| list.items).map_err(|error| KubeError::new(format!("read the pods of {}", wanted.node), error))
}

fn node_condition(node: Option<&LiveNode>, wanted: &Settle) -> Condition {
    let missing = match node {
        None => vec!["it isn't in the cluster".to_owned()],
        Some(node) => {
            let mut missing = Vec::new();
            if !node.ready {
                missing.push(format!("it isn't Ready: {}", node.why.as_deref().unwrap_or("?")));
            }
            if let Some(version) = wanted.kubelet
                && node.kubelet != version.tag()
            {
                missing.push(format!("its kubelet is {} instead of {}", node.kubelet, version.tag()));
            }
            missing
        }
    };
    Condition::of("node-ready", &missing, || node.map(|node| node.kubelet.clone()).unwrap_or_default())
}

/// Pods of DaemonSets. The pod network is one of them: without it, no pod on the node reaches any other.
fn daemons_condition(pods: &[Pod]) -> Condition {
    let daemons: Vec<(String, PodSeen)> =
        pods.iter().filter(|pod| pod.daemon_set().is_some()).map(|pod| (pod.name(), pod.seen())).collect();
    let missing: Vec<String> = daemons
        .iter()
        .filter(|(_, pod)| !pod.ready)
        .map(|(name, pod)| format!("{name}: {}", pod.why.as_deref().unwrap_or("?")))
        .collect();
    Condition::of(DAEMON_PODS, &missing, || counted(daemons.len(), "pod"))
}

/// Static pods must be ready and have the wanted version. Ready means that kubelet says so, or, before kubelet's first
/// probe is due, the component itself (`well`).
fn static_condition(pods: &[Pod], wanted: &Settle, well: &[&str]) -> Condition {
    let version = wanted.servers.map(KubeVersion::tag);
    let other = |pod: &PodSeen| version.as_deref().filter(|version| pod.tag() != *version);
    let mut missing = Vec::new();
    for component in ["etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"] {
        let found = pods
            .iter()
            .find(|pod| pod.label("component") == Some(component) && pod.label("tier") == Some("control-plane"));
        match found.map(Pod::seen) {
            // etcd may run as a service.
            None if component == "etcd" => {}
            None => missing.push(format!("{component} is missing")),
            Some(pod) if !pod.ready && !well.contains(&component) => {
                missing.push(format!("{component}: {}", pod.why.as_deref().unwrap_or("?")));
            }
            // etcd has its own version.
            Some(_) if component == "etcd" => {}
            Some(pod) => {
                missing.extend(other(&pod).map(|version| format!("{component} is {} instead of {version}", pod.tag())))
            }
        }
    }
    Condition::of(STATIC_PODS, &missing, || version.clone().unwrap_or_default())
}

/// What the node's own components report: the etcd member, the API server, and the others.
#[derive(Default)]
struct ByNode {
    etcd: Option<Etcd>,
    readyz: Option<u16>,
    components: Vec<&'static str>,
}

impl ByNode {
    /// The components that report themselves healthy. An etcd member is healthy if it can read with a quorum.
    fn well(&self, wanted: &Settle) -> Vec<&'static str> {
        let etcd = self.etcd.as_ref().is_some_and(|etcd| etcd.kubeadm_config == Some(true));
        let mut well = self.components.clone();
        well.extend((etcd && wanted.members.is_some()).then_some("etcd"));
        well.extend((self.readyz == Some(200)).then_some("kube-apiserver"));
        well
    }

    fn conditions(&self, wanted: &Settle) -> Vec<Condition> {
        let mut all = Vec::new();
        if wanted.control_plane {
            let missing = match self.readyz {
                Some(200) => None,
                Some(code) => Some(format!("the API server of {} answers {code}", wanted.node)),
                None => Some(format!("the API server of {} doesn't answer", wanted.node)),
            };
            all.push(Condition::of("readyz", missing.as_slice(), || "200".into()));
        }
        if let Some(members) = wanted.members {
            let expected = Expected { nodes: &[], control_planes: &[], members };
            all.push(match &self.etcd {
                None => etcd_condition(Err("its member doesn't answer"), expected),
                // Reading this value needs a quorum.
                Some(etcd) if etcd.kubeadm_config != Some(true) => {
                    etcd_condition(Err("its member has no quorum"), expected)
                }
                Some(etcd) => etcd_condition(Ok(etcd), expected),
            });
        }
        all
    }
}

async fn by_node(fleet: &Fleet, wanted: &Settle) -> Result<ByNode, String> {
    if !wanted.control_plane && wanted.members.is_none() {
        return Ok(ByNode::default());
    }
    let output = ask(fleet, wanted, &control_plane::command_with_components(), control_plane::LIMIT).await?;
    let section = Section { code: 0, out: &output.stdout, err: &output.stderr };
    let (etcd, readyz) = control_plane::parse(Some(&section));
    Ok(ByNode { etcd, readyz, components: control_plane::well_components(&section) })
}

async fn ask(fleet: &Fleet, wanted: &Settle, script: &str, limit: Duration) -> Result<Output, String> {
    let link = fleet.get(&wanted.node).ok_or("it isn't in the inventory")?;
    let connection = link.get().await.map_err(|error| error.to_string())?;
    let output = connection.observe(&Script::new(wrap(script)), Limits::within(limit)).await;
    if output.is_err() {
        link.drop_connection().await;
    }
    output.map_err(|error| error.to_string())
}

/// The machine's boot id and the ids of its running containers, one per line. `None` if the node wasn't rebooted.
async fn booted(fleet: &Fleet, wanted: &Settle) -> Option<Result<String, String>> {
    if !wanted.rebooted {
        return None;
    }
    let script = format!("cat {BOOT_ID}; crictl ps -q --state Running");
    let output = ask(fleet, wanted, &script, Duration::from_secs(15)).await;
    Some(output.map(|output| String::from_utf8_lossy(&output.stdout).into_owned()))
}

/// After a quick reboot, the API still shows the node and its pods as ready. That only counts once it's about this boot.
fn reported_condition(booted: Result<String, String>, seen: &ByApi) -> Condition {
    let missing = match booted {
        Err(why) => vec![why],
        Ok(ids) => {
            let is_current = |id: &str| !id.is_empty() && ids.lines().any(|line| line == id);
            let kubelet = seen.node.iter().filter(|node| !is_current(&node.boot_id));
            let kubelet = kubelet.map(|_| "its kubelet hasn't reported since the reboot".to_owned());
            let daemons = seen.pods.iter().filter(|pod| pod.daemon_set().is_some() && pod.seen().ready);
            let stale = daemons.filter(|pod| !pod.container_ids().all(is_current));
            kubelet.chain(stale.map(|pod| format!("{} hasn't started since the reboot", pod.name()))).collect()
        }
    };
    Condition::of("booted", &missing, String::new)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn wanted() -> Settle {
        Settle {
            node: "cp1".parse().unwrap(),
            kubelet: Some(KubeVersion::new(31, 13)),
            control_plane: true,
            servers: Some(KubeVersion::new(31, 13)),
            members: Some(1),
            checks: 3,
            source: HealthSource::Any,
            rebooted: false,
        }
    }

    fn pod(component: &str, image: &str, ready: &str) -> Pod {
        serde_json::from_value(json!({
            "metadata": {"name": component, "labels": {"component": component, "tier": "control-plane"}},
            "spec": {"containers": [{"name": "c", "image": image}]},
            "status": {"conditions": [{"type": "Ready", "status": ready}]},
        }))
        .unwrap()
    }

    #[test]
    fn static_pods_must_be_ready_in_the_new_version() {
        let mut pods = vec![
            pod("etcd", "r/etcd:3.5.15-0", "True"),
            pod("kube-apiserver", "r/a:v1.31.13", "True"),
            pod("kube-controller-manager", "r/b:v1.30.14", "True"),
            pod("kube-scheduler", "r/c:v1.31.13", "False"),
        ];
        let condition = static_condition(&pods, &wanted(), &[]);
        assert_eq!(
            condition.detail,
            "kube-controller-manager is v1.30.14 instead of v1.31.13; kube-scheduler: it isn't ready yet"
        );
        pods.truncate(2);
        pods.push(pod("kube-controller-manager", "r/b:v1.31.13", "True"));
        assert_eq!(static_condition(&pods, &wanted(), &[]).detail, "kube-scheduler is missing");
        pods.push(pod("kube-scheduler", "r/c:v1.31.13", "True"));
        assert!(static_condition(&pods, &wanted(), &[]).holds);
    }

    #[test]
    fn component_is_ready_before_kubelet_reports_it() {
        let mut pods = vec![
            pod("kube-apiserver", "r/a:v1.31.13", "True"),
            pod("kube-controller-manager", "r/b:v1.31.13", "False"),
            pod("kube-scheduler", "r/c:v1.31.13", "False"),
        ];
        let healthy = ["kube-scheduler", "kube-controller-manager"];
        assert_eq!(
            static_condition(&pods, &wanted(), &healthy[..1]).detail,
            "kube-controller-manager: it isn't ready yet"
        );
        assert!(static_condition(&pods, &wanted(), &healthy).holds);
        // The old version is the one that answers.
        pods[2] = pod("kube-scheduler", "r/c:v1.30.14", "False");
        assert_eq!(
            static_condition(&pods, &wanted(), &healthy).detail,
            "kube-scheduler is v1.30.14 instead of v1.31.13"
        );
    }

    #[test]
    fn readiness_from_before_a_reboot_does_not_count() {
        let flannel = serde_json::from_value(json!({
            "metadata": {"name": "flannel-1", "namespace": "a", "ownerReferences": [
                {"apiVersion": "apps/v1", "kind": "DaemonSet", "name": "flannel", "uid": "1"},
            ]},
            "status": {
                "conditions": [{"type": "Ready", "status": "True"}],
                "containerStatuses": [{"name": "c", "containerID": "containerd://c1"}],
            },
        }));
        let node = LiveNode { ready: true, boot_id: "b1".into(), ..LiveNode::default() };
        let seen = ByApi { node: Some(node), pods: vec![flannel.unwrap()], requests: Vec::new() };
        let detail = |machine: &str| reported_condition(Ok(machine.to_owned()), &seen).detail;
        assert!(detail("b2\n").starts_with("its kubelet hasn't reported since the reboot"));
        assert_eq!(detail("b1\nc2\n"), "flannel-1 hasn't started since the reboot");
        assert!(reported_condition(Ok("b1\nc1\n".into()), &seen).holds);
    }

    #[test]
    fn node_must_be_ready_with_the_new_version() {
        let node =
            LiveNode { ready: false, why: Some("no CNI".into()), kubelet: "v1.30.14".into(), ..LiveNode::default() };
        let condition = node_condition(Some(&node), &wanted());
        assert_eq!(condition.detail, "it isn't Ready: no CNI; its kubelet is v1.30.14 instead of v1.31.13");
        assert!(!node_condition(None, &wanted()).holds);
    }
}
