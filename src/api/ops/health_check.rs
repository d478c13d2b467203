//! Waits until the cluster is healthy.

use std::{collections::BTreeMap, time::Duration};

use ::kube::Client;
use serde_json::json;
use tokio::time::{Instant, sleep, timeout_at};

use super::{
    ActionError,
    condition::{Condition, Expected, STATIC_PODS, conditions, etcd_condition},
    coredns, etcd, probe,
    session::Session,
    waiting::Waiting,
};
use crate::api::state::view::{self, TESTED_MAP};
use crate::api::state::watch::Watch;
use crate::api::{KubeError, SYSTEM};
use crate::model::{state::facts::Etcd, value::name::NodeName};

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
        session.call(|client| record(client, expected.nodes, false)).await.map_err(ActionError::of(WHAT))?;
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
            session.call(|client| record(client, expected.nodes, true)).await.map_err(ActionError::of(WHAT))?;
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
             delete configmap {TESTED_MAP}"
    )))
}

/// Records whether these nodes are tested. If not, the next run starts test pods, even if it finds nothing to change.
async fn record(client: Client, names: &[NodeName], is_tested: bool) -> Result<(), KubeError> {
    let (nodes, before) = tokio::try_join!(view::nodes(&client), view::config_map(&client, TESTED_MAP))?;
    let untested = view::untested(&nodes, before.as_ref());
    let tested =
        nodes.iter().filter(|(name, _)| if names.contains(name) { is_tested } else { !untested.contains(name) });
    let data: BTreeMap<&str, &str> = tested.map(|(name, node)| (name.as_str(), node.uid.as_str())).collect();
    let metadata = json!({"name": TESTED_MAP, "namespace": SYSTEM});
    let object = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": data});
    probe::apply(&client, object).await.map(drop)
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
    let (mut watch, mut moved) = (None, Vec::new());
    loop {
        let all = conditions(&live, expected);
        if all.iter().all(is_enough) {
            return Ok(all);
        }
        let watch = match &mut watch {
            Some(watch) => watch,
            none => none.insert(Watch::new(&session.client().await?)),
        };
        // Replicas that have restarted during the run may share a node, and would never spread by themselves.
        coredns::move_if_crowded(session, &mut live, &mut moved).await?;
        let missing = all.iter().filter(|condition| !condition.holds);
        waiting.still(missing.map(ToString::to_string));
        match timeout_at(until.min(waiting.next), watch.next(&mut live)).await {
            Ok(Ok(())) => {}
            // The watches restart themselves.
            Ok(Err(error)) => tracing::debug!(%error, "watching the cluster"),
            Err(_) if Instant::now() >= until => return Ok(conditions(&live, expected)),
            Err(_) => {}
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
