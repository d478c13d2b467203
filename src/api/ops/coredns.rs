//! Runs CoreDNS on more than one node.
//!
//! kubeadm's Deployment prefers different nodes, but both replicas wait for the first node that is ready, so they
//! usually end up on the same one. As soon as another node can take a replica, one is deleted, and its replacement
//! starts on that node.

use ::kube::api::{Api, DeleteParams};
use tokio::time::{Instant, timeout_at};

use super::{ActionError, session::Session, waiting::Waiting};
use crate::api::state::partial::Pod;
use crate::api::state::watch::Watch;
use crate::api::{KubeError, SYSTEM, view};
use crate::model::state::live::{Live, PodSeen};

/// How many times a replica is moved before giving up: another pod may take its place each time.
const MOVES: usize = 3;

/// What to do about the replicas.
#[derive(Debug, PartialEq, Eq)]
enum Verdict {
    Spread,
    /// Nothing to do: there is only one node for them, or one replica.
    Alone(&'static str),
    /// Too early to decide.
    Wait(&'static str),
    /// Delete this pod.
    Move(String),
}

/// Spreads the replicas over two nodes, if there are two that can take them.
pub(super) async fn spread(
    session: &Session,
    until: Instant,
    mut waiting: Waiting<'_>,
) -> Result<Vec<String>, ActionError> {
    const WHAT: &str = "spread CoreDNS over two nodes";
    let mut live =
        session.call(|client| async move { view(&client, &[]).await }).await.map_err(ActionError::of(WHAT))?;
    let mut watch = Watch::new(&session.client().await.map_err(ActionError::of(WHAT))?);
    let mut moved = Vec::new();
    loop {
        let waits = match verdict(&live) {
            Verdict::Spread if moved.is_empty() => return Ok(Vec::new()),
            Verdict::Spread => return Ok(vec![format!("moved {}", moved.join(", "))]),
            Verdict::Alone(why) => return Ok(vec![String::from(why)]),
            Verdict::Wait(why) => why,
            Verdict::Move(_) if moved.len() == MOVES => {
                return Err(ActionError::new(WHAT, "its replicas keep starting on the same node"));
            }
            Verdict::Move(_) => {
                move_if_crowded(session, &mut live, &mut moved).await.map_err(ActionError::of(WHAT))?;
                "the moved replica isn't on a node yet"
            }
        };
        waiting.still([waits.to_owned()]);
        match timeout_at(until.min(waiting.next), watch.next(&mut live)).await {
            Ok(Ok(())) => {}
            // The watch restarts itself.
            Ok(Err(error)) => tracing::debug!(%error, "watching CoreDNS"),
            Err(_) if Instant::now() >= until => {
                return Err(ActionError::new(WHAT, waits).hint("run the same command again to wait longer"));
            }
            Err(_) => {}
        }
    }
}

/// Moves one replica if all are on one node, and adds it to `moved`, unless that has too many already.
pub(super) async fn move_if_crowded(
    session: &Session,
    live: &mut Live,
    moved: &mut Vec<String>,
) -> Result<(), KubeError> {
    let (Verdict::Move(pod), true) = (verdict(live), moved.len() < MOVES) else { return Ok(()) };
    delete(session, &pod).await?;
    // The watch will report this too. Until then, don't move another replica.
    if let Some(seen) = live.coredns_pods.get_mut(&pod) {
        seen.going = true;
    }
    moved.push(pod);
    Ok(())
}

fn verdict(live: &Live) -> Verdict {
    if live.coredns.as_ref().is_some_and(|deployment| deployment.desired < 2) {
        return Verdict::Alone("CoreDNS has only one replica");
    }
    if live.nodes.len() < 2 {
        return Verdict::Alone("there is only one node");
    }
    // Only kbootstrap's own cordons end by themselves.
    if live.nodes.values().filter(|node| !node.is_reserved() && (!node.unschedulable || node.cordoned)).count() < 2 {
        return Verdict::Alone("taints and cordons leave CoreDNS fewer than two nodes");
    }
    if live.nodes.values().filter(|node| node.takes_system_pods()).count() < 2 {
        return Verdict::Wait("fewer than two nodes can run CoreDNS");
    }
    let pods: Vec<(&String, &PodSeen)> = live.coredns_replicas().filter(|(_, pod)| !pod.going).collect();
    let Some(nodes) = pods.iter().map(|(_, pod)| pod.node.as_deref()).collect::<Option<Vec<&str>>>() else {
        return Verdict::Wait("a replica isn't on a node yet");
    };
    match nodes.first() {
        Some(first) if nodes.iter().any(|node| node != first) => return Verdict::Spread,
        Some(_) if nodes.len() > 1 => {}
        _ => return Verdict::Wait("there are fewer than two replicas"),
    }
    // Move the younger one, and only while the other one is ready.
    let youngest = pods.iter().max_by_key(|(name, pod)| (&pod.created, *name));
    match youngest {
        Some((name, _)) if pods.iter().any(|(other, pod)| other != name && pod.ready) => Verdict::Move((*name).clone()),
        _ => Verdict::Wait("none of its replicas is ready"),
    }
}

async fn delete(session: &Session, pod: &str) -> Result<(), KubeError> {
    session
        .call(|client| async move {
            let api: Api<Pod> = Api::namespaced(client, SYSTEM);
            KubeError::deleted(format!("delete pod {pod}"), api.delete(pod, &DeleteParams::default()).await)
        })
        .await
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::run::op::NodeTaint;
    use crate::model::state::live::{LiveNode, Rollout};
    use crate::model::value::name::NodeName;

    fn live(nodes: &[(&str, bool)], pods: &[(&str, Option<&str>, bool, &str)]) -> Live {
        Live {
            nodes: (nodes.iter())
                .map(|(name, ready)| (NodeName::new(*name).unwrap(), LiveNode { ready: *ready, ..LiveNode::default() }))
                .collect(),
            coredns_pods: (pods.iter())
                .map(|(name, node, ready, created)| {
                    let seen = PodSeen {
                        node: node.map(String::from),
                        ready: *ready,
                        created: (*created).into(),
                        ..PodSeen::default()
                    };
                    (String::from(*name), seen)
                })
                .collect(),
            coredns: Some(Rollout { desired: 2, ..Rollout::default() }),
            ..Live::default()
        }
    }

    const TWO: [(&str, bool); 2] = [("a", true), ("b", true)];

    #[test]
    fn newer_of_two_pods_on_one_node_is_moved() {
        let pods = [("x", Some("a"), true, "2"), ("y", Some("a"), true, "1")];
        assert_eq!(verdict(&live(&TWO, &pods)), Verdict::Move("x".into()));
        let pods = [("x", Some("a"), true, "1"), ("y", Some("a"), true, "1")];
        assert_eq!(verdict(&live(&TWO, &pods)), Verdict::Move("y".into()));
    }

    #[test]
    fn only_taints_that_go_away_are_waited_for() {
        let with = |key: &str, effect: &str| {
            let mut live = live(&TWO, &[("x", Some("a"), true, "2"), ("y", Some("a"), true, "1")]);
            let taint = NodeTaint { key: key.into(), value: None, effect: effect.into() };
            live.nodes.values_mut().last().unwrap().taints.push(taint);
            verdict(&live)
        };
        assert!(matches!(with("spot", "PreferNoSchedule"), Verdict::Alone(_)));
        assert!(matches!(with("gpu", "NoSchedule"), Verdict::Alone(_)));
        assert!(matches!(with("node.kubernetes.io/not-ready", "NoSchedule"), Verdict::Wait(_)));
    }

    #[test]
    fn one_pod_keeps_serving() {
        let pods = [("x", Some("a"), true, "2"), ("y", Some("a"), false, "1")];
        assert!(matches!(verdict(&live(&TWO, &pods)), Verdict::Wait(_)));
        let mut moving = live(&TWO, &[("x", Some("a"), true, "2"), ("y", Some("a"), true, "1")]);
        moving.coredns_pods.get_mut("x").unwrap().going = true;
        assert!(matches!(verdict(&moving), Verdict::Wait(_)));
    }

    #[test]
    fn spread_or_single_pods_are_not_moved() {
        let apart = [("x", Some("a"), false, "2"), ("y", Some("b"), true, "1")];
        assert_eq!(verdict(&live(&TWO, &apart)), Verdict::Spread);
        let same = [("x", Some("a"), true, "2"), ("y", Some("a"), true, "1")];
        assert!(matches!(verdict(&live(&[("a", true)], &same)), Verdict::Alone(_)));
        assert!(matches!(verdict(&live(&[("a", true), ("b", false)], &same)), Verdict::Wait(_)));
        assert!(matches!(verdict(&live(&TWO, &[("x", None, false, "")])), Verdict::Wait(_)));
        let mut single = live(&TWO, &same[..1]);
        single.coredns.as_mut().unwrap().desired = 1;
        assert!(matches!(verdict(&single), Verdict::Alone(_)));
    }
}
