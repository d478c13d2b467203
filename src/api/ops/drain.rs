//! Drains a node through the eviction API. A refused eviction is repeated until the time is up, because an operator may be
//! moving the pod: many do so as soon as its node is cordoned.

mod evict;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use ::kube::Client;
use ::kube::api::Api;
use ::kube::runtime::watcher::{self, watcher};
use ::kube::runtime::{WatchStreamExt, watcher::Config};
use futures::{FutureExt, StreamExt};
use tokio::time::{Instant, sleep, timeout_at};

use super::{ActionError, controllers, cordon, session::Session, waiting::Waiting};
use crate::api::maintenance::admission::{dead_webhooks, refused_pods};
use crate::api::state::partial::Pod;
use crate::api::{KubeError, node_pods};
use crate::model::kubernetes::drain::{DrainPolicy, Fate, NodePod, OnBlocked};
use crate::model::value::words::counted;
use crate::model::{platform::policies::ALLOW_IMAGES, value::name::NodeName};

/// Retry a refused eviction after this time, or earlier if a pod of the node changes.
const RETRY: Duration = Duration::from_secs(2);
/// How long pods may take to terminate after they were deleted by force.
const FORCED: Duration = Duration::from_secs(120);
/// How many pods an error lists.
const MOST: usize = 20;

/// Evicts all pods that can be evicted, and waits until they are gone. If that fails, uncordons the node if kbootstrap
/// cordoned it, and says in which state it is. `image` is that of test pods.
pub(super) async fn drain(
    session: &Session,
    image: &str,
    node: &NodeName,
    returns: bool,
    policy: DrainPolicy,
    until: Instant,
    waiting: Waiting<'_>,
) -> Result<Vec<String>, ActionError> {
    let mut error = match empty(session, image, node, returns, policy, until, waiting).await {
        Ok(remarks) => return Ok(remarks),
        Err(error) => error,
    };
    let state = match cordon::patch(session, node, false).await {
        Ok(cordon::Now::Open) => format!("{node} accepts pods again"),
        Ok(cordon::Now::Cordoned) => format!("{node} stays cordoned, as it was before"),
        Err(why) => format!("{node} is still cordoned ({why}): `kubectl uncordon {node}`"),
    };
    error.details.push(state);
    Err(error)
}

async fn empty(
    session: &Session,
    image: &str,
    node: &NodeName,
    returns: bool,
    policy: DrainPolicy,
    mut until: Instant,
    mut waiting: Waiting<'_>,
) -> Result<Vec<String>, ActionError> {
    let what = format!("drain node {node}");
    let mut changes: Option<Changes> = None;
    let (mut remarks, mut evicted, mut is_forced) = (Vec::new(), BTreeSet::new(), false);
    let mut first: Option<BTreeSet<String>> = None;
    loop {
        let pods = session.call(|client| async move { node_pods(&client, node).await }).await;
        let mut pods = pods.map_err(ActionError::of(&what))?;
        // The replacement of a pod that tolerates the cordon may start here again, however often it's evicted.
        let first = first.get_or_insert_with(|| pods.iter().map(|pod| pod.uid.clone()).collect());
        let newcomers: Vec<NodePod> = pods.extract_if(.., |pod| !first.contains(&pod.uid)).collect();
        if let Some(losing) = policy.unaccepted(&pods, returns) {
            let cause = format!("{} of its pods would lose data or not come back", losing.pods.len());
            return Err(ActionError::new(&what, cause).details(losing.pods.into_iter().take(MOST)).hint(losing.hint));
        }
        let (lingering, leaving): (Vec<&NodePod>, Vec<&NodePod>) =
            pods.iter().filter(|pod| pod.fate(returns) != Fate::Stays).partition(|pod| lingers(pod));
        let is_late = Instant::now() >= until;
        if leaving.is_empty() || is_late && is_forced {
            remarks.insert(0, format!("{} evicted", counted(evicted.len(), "pod")));
            remarks.extend(lingering.into_iter().chain(leaving).map(terminating));
            let back = newcomers.iter().filter(|pod| pod.fate(returns) != Fate::Stays);
            remarks.extend(back.map(|pod| format!("{pod}: it has started here despite the cordon, and stays")));
            return Ok(remarks);
        }
        let is_first_attempt = changes.is_none();
        if is_first_attempt && policy.on_blocked == OnBlocked::Abort {
            let refused = refused_pods(&session.client().await.map_err(ActionError::of(&what))?, &leaving).await;
            if !refused.is_empty() {
                let cause = "pods wouldn't come back, because their images aren't from an allowed registry";
                return Err(ActionError::new(&what, cause)
                    .details(refused.into_values().take(MOST))
                    .hint(ALLOW_IMAGES));
            }
        }
        if is_first_attempt && returns {
            // The pods need time to leave, too.
            let half = Instant::now() + until.saturating_duration_since(Instant::now()) / 2;
            let dead = wait_for_webhooks(session, image, &leaving, half, &mut waiting)
                .await
                .map_err(ActionError::of(&what))?;
            if let Some(why) = dead.filter(|_| policy.on_blocked == OnBlocked::Abort) {
                let error = ActionError::new(&what, "its pods couldn't be created again").details([why]);
                return Err(error.hint("repair that webhook, then run the same command again"));
            }
        }
        if is_first_attempt && !controllers::wait(session, until).await.map_err(ActionError::of(&what))? {
            // Replacing a node may be what repairs the cluster.
            tracing::warn!("no controller manager leads, so Services may still use the pods that leave {node}");
        }
        let (slow, asked): (Vec<&NodePod>, Vec<&NodePod>) = leaving.iter().partition(|pod| pod.going);
        let blocked = evict::evict(session, &asked).await.map_err(ActionError::of(&what))?;
        evicted.extend(asked.iter().map(|pod| pod.uid.clone()).filter(|uid| !blocked.contains_key(uid)));
        if is_late {
            if policy.on_blocked == OnBlocked::Abort {
                return Err(left(&what, &slow, &blocked));
            }
            evict::delete(session, &leaving).await.map_err(ActionError::of(&what))?;
            let reasons = blocked.values().cloned().chain(slow.iter().copied().map(terminating));
            remarks.extend(reasons.map(|why| format!("deleted by force: {why}")));
            (until, is_forced) = (Instant::now() + FORCED, true);
        }
        waiting.still(blocked.into_values().chain(slow.into_iter().map(terminating)));
        let changes = match &mut changes {
            Some(changes) => changes,
            none => none.insert(Changes::of(&session.client().await.map_err(ActionError::of(&what))?, node)),
        };
        changes.next(until.min(Instant::now() + RETRY)).await;
    }
}

/// Waits until the namespaces of these pods accept new ones: an earlier drain may have evicted a webhook's only pod. Returns the
/// reason if the time is up first.
async fn wait_for_webhooks(
    session: &Session,
    image: &str,
    pods: &[&NodePod],
    until: Instant,
    waiting: &mut Waiting<'_>,
) -> Result<Option<String>, KubeError> {
    let namespaces: BTreeSet<String> = pods.iter().filter(|pod| !pod.going).map(|pod| pod.namespace.clone()).collect();
    loop {
        let dead = dead_webhooks(&session.client().await?, namespaces.clone(), image).await.into_values().next();
        if dead.is_none() || Instant::now() >= until {
            return Ok(dead);
        }
        waiting.still(dead);
        sleep(RETRY).await;
    }
}

/// Whether only finalizers keep a pod in the API. It doesn't need its node any more.
fn lingers(pod: &NodePod) -> bool {
    pod.going && pod.ended && !pod.finalizers.is_empty()
}

fn terminating(pod: &NodePod) -> String {
    let state = if pod.ended { "its containers have stopped" } else { "still terminating" };
    match pod.finalizers.as_slice() {
        [] => format!("{pod}: {state}"),
        names => format!("{pod}: {state}; it has the finalizer {}", names.join(", ")),
    }
}

/// The error after the time limit: which evictions are refused, and which pods are slow to terminate.
fn left(what: &str, slow: &[&NodePod], blocked: &BTreeMap<String, String>) -> ActionError {
    let details = blocked.values().cloned().chain(slow.iter().copied().map(terminating));
    let cause = match blocked.len() {
        0 => "its pods didn't terminate in time".to_owned(),
        1 => "a PodDisruptionBudget or a webhook blocks the eviction of 1 pod".to_owned(),
        count => format!("PodDisruptionBudgets or webhooks block the eviction of {count} pods"),
    };
    let hint = "correct what blocks these pods, or move them yourself. If they only need time, pass a longer --drain-timeout. \
                `--on-blocked force` deletes them anyway. [drain] in the inventory can hold both";
    ActionError::new(what, cause).details(details.take(MOST)).hint(hint)
}

/// Reports changes to the pods of a node.
struct Changes(futures::stream::BoxStream<'static, Result<watcher::Event<Pod>, watcher::Error>>);

impl Changes {
    fn of(client: &Client, node: &NodeName) -> Self {
        let config = Config::default().fields(&format!("spec.nodeName={node}"));
        Self(watcher(Api::all(client.clone()), config).default_backoff().boxed())
    }

    /// Waits for a change, but at most until `until`.
    async fn next(&mut self, until: Instant) {
        if let Ok(Some(Err(error))) = timeout_at(until, self.0.next()).await {
            tracing::debug!(%error, "watching a node's pods");
        }
        // The caller reads all pods again anyway, so one wake-up is enough for several changes.
        while let Some(Some(_)) = self.0.next().now_or_never() {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn going(name: &str) -> NodePod {
        NodePod { namespace: "default".into(), name: name.into(), going: true, ..NodePod::default() }
    }

    #[test]
    fn error_names_pods_with_their_reasons() {
        let slow = NodePod { finalizers: vec!["example.com/hold".into()], ..going("db-0") };
        let blocked = BTreeMap::from([("1".to_owned(), "default/web-1: The disruption budget web needs 1".to_owned())]);
        let error = left("drain node w1", &[&slow], &blocked);
        assert_eq!(error.cause, "a PodDisruptionBudget or a webhook blocks the eviction of 1 pod");
        let finalizer = "default/db-0: still terminating; it has the finalizer example.com/hold";
        assert_eq!(error.details, [blocked["1"].as_str(), finalizer]);
    }

    #[test]
    fn finalizer_holds_up_a_drain_only_while_containers_run() {
        let held = NodePod { finalizers: vec!["example.com/hold".into()], ..going("db-0") };
        assert!(!lingers(&held) && !lingers(&NodePod { ended: true, ..going("db-0") }));
        assert!(lingers(&NodePod { ended: true, ..held }));
    }
}
