//! What would stop a rolling change halfway, and is found before it begins.

use std::collections::BTreeSet;

use super::Roll;
use crate::{
    model::{
        kubernetes::drain::OnBlocked,
        platform::policies::ALLOW_IMAGES,
        run::plan::{Item, Notice, Refusal},
        spec::cluster::ClusterSpec,
        state::{
            facts::Kubernetes,
            faults::REPAIR_WEBHOOK,
            rolling::{Budget, DeadWebhook, Stops},
        },
        value::{
            name::NodeName,
            words::{counted, first_of},
        },
    },
    plan::checked,
};

/// How many pods a message names.
const NAMED: usize = 8;

impl Roll<'_> {
    /// Checks of the workloads on the nodes that are drained.
    pub fn workload_checks(&self, drained: &BTreeSet<NodeName>) -> Vec<Item> {
        let webhook = self.admission(drained).filter(|_| !self.is_resumed());
        vec![
            checked(&self.id("local-data"), "no pod loses data when its node is drained", self.local_data(drained)),
            checked(&self.id("webhooks"), "pods can be evicted, and created again", webhook),
        ]
    }

    /// What may hold up the drains.
    pub fn workload_notices(&self, drained: &BTreeSet<NodeName>) -> Vec<Notice> {
        let budgets = self.rolling.budgets.iter().filter_map(|budget| self.blocking(budget, drained));
        // The webhook's own pod may be waiting for the node that was left cordoned.
        let webhook = self.admission(drained).filter(|_| self.is_resumed());
        budgets.chain(webhook.map(|dead| Notice { node: None, text: dead.reason, hint: Some(dead.hint) })).collect()
    }

    fn is_resumed(&self) -> bool {
        self.live.nodes.values().any(|node| node.is_left_cordoned())
    }

    fn local_data(&self, drained: &BTreeSet<NodeName>) -> Option<Refusal> {
        let pods = self.rolling.losing.iter().filter(|(node, _)| drained.contains(node)).map(|(_, pod)| pod);
        let losing = self.terms.drain.unaccepted(pods, true)?;
        let reason = format!(
            "pods would lose data or not come back if their nodes were drained: {}",
            first_of(&losing.pods, NAMED)
        );
        Some(Refusal::new(reason, losing.hint))
    }

    fn admission(&self, drained: &BTreeSet<NodeName>) -> Option<Refusal> {
        self.dead_webhook(drained).or_else(|| self.refused_images(drained))
    }

    fn refused_images(&self, drained: &BTreeSet<NodeName>) -> Option<Refusal> {
        let refused = self.rolling.refused.iter().filter(|(node, _)| drained.contains(node));
        let pods: Vec<&str> = refused.map(|(_, pod)| pod.as_str()).collect();
        let reason = format!(
            "pods wouldn't come back after a drain, because their images aren't from an allowed registry: {}",
            first_of(&pods, NAMED)
        );
        (!pods.is_empty()).then(|| Refusal::new(reason, ALLOW_IMAGES))
    }

    fn dead_webhook(&self, drained: &BTreeSet<NodeName>) -> Option<Refusal> {
        let matters = |dead: &&DeadWebhook| match dead.stops {
            Stops::SystemPods => !drained.is_empty(),
            Stops::Evictions if self.terms.drain.on_blocked == OnBlocked::Force => false,
            Stops::Pods | Stops::Evictions => !dead.nodes.is_disjoint(drained),
        };
        let dead = self.rolling.dead_webhooks.iter().find(matters)?;
        let verb = if dead.stops == Stops::Evictions { "evicted" } else { "created" };
        Some(Refusal::new(
            format!("no pod can be {verb} in the namespace {}: {}", dead.namespace, dead.message),
            REPAIR_WEBHOOK,
        ))
    }

    /// Not a refusal: many operators keep such a PodDisruptionBudget, and move their pod when its node is cordoned.
    fn blocking(&self, budget: &Budget, drained: &BTreeSet<NodeName>) -> Option<Notice> {
        let evicted = |(pod, node): &(String, Option<String>)| {
            let node = node.as_deref()?.parse().ok().filter(|node| drained.contains(node))?;
            Some(format!("{pod} on {node}"))
        };
        let pods: Vec<String> = budget.pods.iter().filter_map(evicted).collect();
        if pods.is_empty() || budget.allowed > 0 {
            return None;
        }
        let (name, pods) =
            (format!("PodDisruptionBudget {}/{}", budget.namespace, budget.name), first_of(&pods, NAMED));
        let text = match budget.never {
            true => format!("{name} never allows an eviction of {pods}, unless an operator moves them"),
            false => format!("{name} allows no eviction of {pods} at the moment"),
        };
        let timeout = self.terms.drain.timeout;
        let then = match self.terms.drain.on_blocked {
            OnBlocked::Abort => "the run stops, unless you pass `--on-blocked force`",
            OnBlocked::Force => "they are deleted anyway",
        };
        Some(Notice { node: None, text, hint: Some(format!("each drain waits for up to {timeout}. Then {then}")) })
    }
}

/// What is wrong with a machine's etcd member, so that no other one may stop.
pub fn member_fault(spec: &ClusterSpec, name: &NodeName, there: &Kubernetes) -> Option<Refusal> {
    let refuse = |reason: String, hint: &str| Some(Refusal::new(reason, hint));
    let look = "check etcd on the control planes: `kbootstrap status`";
    let Some(etcd) = &there.etcd else { return refuse(format!("the etcd member on {name} doesn't answer"), look) };
    if etcd.leader.is_none() || etcd.kubeadm_config != Some(true) {
        return refuse(format!("the etcd member on {name} has no quorum"), look);
    }
    if let Some(alarm) = etcd.alarms.first() {
        return refuse(format!("etcd has the alarm {alarm}"), look);
    }
    if let Some(learner) = etcd.members.iter().find(|member| member.learner || member.name.is_empty()) {
        let who = if learner.name.is_empty() { &learner.id } else { &learner.name };
        return refuse(format!("etcd member {who} doesn't vote"), "finish its join or remove it with `kbootstrap up`");
    }
    let (found, wanted) = (etcd.members.len(), spec.voters());
    let hint = "repair that first. `kbootstrap status` shows the members";
    (found != wanted).then(|| Refusal::new(format!("etcd has {} instead of {wanted}", counted(found, "member")), hint))
}
