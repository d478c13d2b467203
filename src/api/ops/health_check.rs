//! Waits until the cluster is healthy.

use std::time::Duration;

use ::kube::{Api, Client, api::DeleteParams};
use k8s_openapi::api::core::v1::ConfigMap;
use serde_json::json;
use tokio::time::{Instant, sleep, timeout_at};

use super::{
    ActionError,
    condition::{Condition, Expected, STATIC_PODS, conditions, etcd_condition},
    etcd, probe,
    session::Session,
    waiting::Waiting,
};
use crate::api::view::{self, UNTESTED_MAP};
use crate::api::watch::Watch;
use crate::api::{KubeError, SYSTEM};
use crate::model::facts::Etcd;

/// Waits until every condition holds, and returns each with what was found.
pub(super) async fn run(
    session: &Session,
    expected: Expected<'_>,
    image: Option<&str>,
    mut until: Instant,
    mut waiting: Waiting<'_>,
) -> Result<Vec<String>, ActionError> {
    const WHAT: &str = "confirm that the cluster is healthy";
    if image.is_some() {
        session.call(mark_untested).await.map_err(ActionError::of(WHAT))?;
    }
    // The kubelet first checks a static pod up to 20 s after its start. The test pods can run in the meantime.
    let can_probe = |condition: &Condition| condition.holds || condition.name == STATIC_PODS;
    let holds = |condition: &Condition| condition.holds;
    let mut all = by_api(session, expected, can_probe, until, &mut waiting).await.map_err(ActionError::of(WHAT))?;
    let mut probed = None;
    if all.iter().all(can_probe) {
        if let Some(image) = image {
            let began = Instant::now();
            probed = Some(probe::probe(session, expected.nodes, image).await);
            // They have their own time limit.
            until += began.elapsed();
        }
        if probed.as_ref().is_some_and(holds) {
            session.call(mark_tested).await.map_err(ActionError::of(WHAT))?;
        }
        all = by_api(session, expected, holds, until, &mut waiting).await.map_err(ActionError::of(WHAT))?;
    }
    all.push(by_etcd(session, expected, until).await);
    all.extend(probed);
    let lines = |holds: bool| -> Vec<String> {
        let chosen = all.iter().filter(|condition| condition.holds == holds);
        chosen.map(ToString::to_string).collect()
    };
    let mut missing = lines(false);
    if missing.is_empty() {
        return Ok(lines(true));
    }
    let names: Vec<&str> = all.iter().filter(|condition| !condition.holds).map(|missing| missing.name).collect();
    let cause = format!("{} of {} conditions don't hold: {}", names.len(), all.len(), names.join(", "));
    // A condition names what is missing. The pods say why.
    missing.extend(session.call(|client| async move { view::troubles(&client).await }).await.unwrap_or_default());
    Err(ActionError::new(WHAT, cause).details(missing).hint(format!(
        "correct the cause, and run `kbootstrap up` to check again. To continue without test pods: kubectl -n {SYSTEM} \
             delete configmap {UNTESTED_MAP}"
    )))
}

/// Tells the next run to start test pods. It would find nothing to change, and report success.
async fn mark_untested(client: Client) -> Result<(), KubeError> {
    let metadata = json!({"name": UNTESTED_MAP, "namespace": SYSTEM});
    probe::apply(&client, json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata})).await.map(drop)
}

async fn mark_tested(client: Client) -> Result<(), KubeError> {
    let api: Api<ConfigMap> = Api::namespaced(client, SYSTEM);
    KubeError::deleted(
        format!("delete ConfigMap {UNTESTED_MAP}"),
        api.delete(UNTESTED_MAP, &DeleteParams::default()).await,
    )
}

/// The conditions from the API: returns as soon as all are good enough, or at the time limit.
async fn by_api(
    session: &Session,
    expected: Expected<'_>,
    is_enough: fn(&Condition) -> bool,
    until: Instant,
    waiting: &mut Waiting<'_>,
) -> Result<Vec<Condition>, KubeError> {
    let read = || session.call(|client| async move { view::view(&client, &[]).await });
    let mut live = read().await?;
    let mut watch = None;
    loop {
        let all = conditions(&live, expected);
        if all.iter().all(is_enough) {
            return Ok(all);
        }
        let watch = match &mut watch {
            Some(watch) => watch,
            none => none.insert(Watch::new(&session.client().await?)),
        };
        let missing = all.iter().filter(|condition| !condition.holds);
        waiting.still(missing.map(ToString::to_string));
        match timeout_at(until.min(waiting.next), watch.next(&mut live)).await {
            Ok(Ok(())) => {}
            // The watches restart themselves.
            Ok(Err(error)) => tracing::debug!(%error, "watching the cluster"),
            Err(_) if Instant::now() >= until => return Ok(conditions(&live, expected)),
            Err(_) => {}
        }
        if live.coredns.is_none() {
            // The Deployment isn't watched: it's created only once, in the last phase of `kubeadm init`.
            live.coredns = session.call(|client| async move { view::coredns(&client).await }).await?;
        }
    }
}

/// The etcd condition. etcd's state can't be watched, so the member is asked repeatedly.
async fn by_etcd(session: &Session, expected: Expected<'_>, until: Instant) -> Condition {
    let mut pause = Duration::from_millis(250);
    loop {
        let said = ask_etcd(session).await;
        let condition = etcd_condition(said.as_ref().map_err(String::as_str), expected);
        if condition.holds || Instant::now() + pause > until {
            return condition;
        }
        sleep(pause).await;
        pause = (pause * 2).min(Duration::from_secs(2));
    }
}

/// Asks the member on the control plane whose API server is in use.
async fn ask_etcd(session: &Session) -> Result<Etcd, String> {
    let node = session.link.current().ok_or("there is no control plane to connect to")?;
    etcd::ask(session, node).await
}
