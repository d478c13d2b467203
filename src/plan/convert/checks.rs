//! Checks whether the cluster's etcd can be converted, before anything changes.

use super::{Conversion, Stage};
use crate::{
    model::{
        run::{
            plan::{Item, Notice, Refusal, Verdict},
            step::Action,
        },
        spec::{etcd::EtcdLayout, node::NodeSpec},
        state::facts::EtcdMember,
    },
    node::{self, etcd::takeover},
    pki,
    plan::{basis::refuse_unlisted, checked},
    render::{etcd, images},
    step::Context,
};

/// The check that may fail for a moment after a restart.
pub const ETCD: &str = "convert.etcd";

fn refuse(reason: impl Into<String>, hint: impl Into<String>) -> Option<Refusal> {
    Some(Refusal::new(reason, hint))
}

/// Checks of the whole cluster.
pub fn cluster(conversion: &Conversion<'_>) -> Vec<Item> {
    vec![
        checked("convert.control-planes", "every control plane is in the inventory", control_planes(conversion)),
        checked("convert.ca-rotation", "no CA is being rotated", ca_rotation(conversion)),
        checked(ETCD, "every etcd member votes and is healthy", healthy(conversion)),
    ]
}

/// A control plane that isn't in the inventory would keep a static pod that the cluster's configuration no longer has.
fn control_planes(conversion: &Conversion<'_>) -> Option<Refusal> {
    refuse_unlisted(conversion.spec, conversion.live).or_else(|| {
        let known = &conversion.live.nodes;
        let absent = conversion.spec.control_planes().find(|node| !known.contains_key(&node.name))?;
        refuse(format!("{} isn't in the cluster", absent.name), "finish its join first: `kbootstrap up`")
    })
}

fn ca_rotation(conversion: &Conversion<'_>) -> Option<Refusal> {
    if conversion.basis.ca_crt.as_deref().is_some_and(pki::is_bundle) {
        return refuse(
            "the cluster's CAs are being rotated",
            "finish the rotation first: `kbootstrap certs rotate-ca`",
        );
    }
    None
}

/// While one member is down, all others are needed.
fn healthy(conversion: &Conversion<'_>) -> Option<Refusal> {
    let look = "check etcd on the control planes: `kbootstrap etcd members`";
    for (name, stage) in &conversion.stages {
        // The conversion brings this member up.
        if *stage == Stage::Between {
            continue;
        }
        let Some(etcd) = conversion.basis.facts.get(name).and_then(|facts| facts.kubernetes.etcd.as_ref()) else {
            return refuse(format!("the etcd member on {name} doesn't answer"), look);
        };
        if etcd.leader.is_none() || etcd.kubeadm_config != Some(true) {
            return refuse(format!("the etcd member on {name} has no quorum"), look);
        }
        if let Some(alarm) = etcd.alarms.first() {
            return refuse(
                format!("etcd has the alarm {alarm}"),
                "see `kbootstrap etcd alarms` and `kbootstrap etcd defrag`",
            );
        }
        // The witness's own join removes what an earlier one left.
        let of = |member: &EtcdMember, node: &NodeSpec| {
            member.name == node.name.as_str() || member.peer_urls.contains(&etcd::peer_url(node))
        };
        let witness = conversion.end.witness.as_ref().and_then(|name| conversion.end.node(name));
        let others = || etcd.members.iter().filter(|member| !witness.is_some_and(|node| of(member, node)));
        if let Some(odd) = others().find(|member| member.learner || member.name.is_empty()) {
            let who = if odd.name.is_empty() { &odd.id } else { &odd.name };
            return refuse(
                format!("etcd member {who} doesn't vote"),
                "finish its join or remove it with `kbootstrap up`",
            );
        }
        let foreign = others().find(|member| !conversion.spec.control_planes().any(|node| of(member, node)));
        if let Some(foreign) = foreign {
            return refuse(format!("etcd member {} isn't in the inventory", foreign.name), look);
        }
        let lacking = conversion.spec.control_planes().find(|node| !others().any(|member| of(member, node)));
        if let Some(lacking) = lacking {
            return refuse(format!("{} has no etcd member", lacking.name), "repair that first: `kbootstrap up`");
        }
    }
    None
}

/// Checks of one control plane.
pub fn node(conversion: &Conversion<'_>, context: &Context<'_>, stage: Stage) -> Option<Refusal> {
    if let Some(refusal) = takeover::refusal(context) {
        return Some(refusal);
    }
    if stage != Stage::Pod {
        return None;
    }
    let name = &context.node.name;
    let there = &context.seen.facts.kubernetes;
    if let Some(node) = conversion.live.nodes.get(name).filter(|node| !node.ready) {
        let why = node.why.as_deref().map(|why| format!(": {why}")).unwrap_or_default();
        return refuse(format!("{name} isn't Ready{why}"), "repair it first. `kbootstrap status` shows what is wrong");
    }
    if there.readyz != Some(200) {
        return refuse(format!("the API server of {name} isn't ready"), "`kbootstrap status` shows what is wrong");
    }
    version(conversion, context).or_else(|| flags(conversion, context))
}

/// An upgrade changes a member's version, not the conversion.
fn version(conversion: &Conversion<'_>, context: &Context<'_>) -> Option<Refusal> {
    let name = &context.node.name;
    if node::upgrade::is_behind(conversion.input.spec, context.node, context.seen, conversion.live) {
        return refuse(format!("{name} has an older version than wanted"), "run `kbootstrap upgrade` first");
    }
    let pod = conversion.live.static_pods.get(&(name.clone(), "etcd".to_owned()))?;
    let wanted = images::etcd_tag(conversion.spec);
    if pod.tag() == wanted {
        return None;
    }
    refuse(
        format!("etcd on {name} is {}, but the service would be {wanted}", pod.tag()),
        "run `kbootstrap upgrade` first, or set etcd.local.imageTag in [override.cluster] to the running version",
    )
}

/// Changes that somebody made to the static pod by hand would be lost in the service.
fn flags(conversion: &Conversion<'_>, context: &Context<'_>) -> Option<Refusal> {
    let step = conversion.step(context.node, Action::StaticPods)?;
    let Verdict::Change(change) = node::judge(step, &conversion.before.context(context.node, context.seen)) else {
        return None;
    };
    let of_etcd = change.diff.iter().find(|line| line.split(' ').nth(1) == Some("etcd"))?;
    refuse(
        format!("etcd on {} differs from the inventory: {of_etcd}", context.node.name),
        "repair it with `kbootstrap up`. To keep a flag, add it to etcd.local.extraArgs in [override.cluster]",
    )
}

/// What the operator should know, although nothing is done about it.
pub fn notices(conversion: &Conversion<'_>) -> Vec<Notice> {
    let text = "etcd becomes a service, and can't be converted back to static pods";
    let mut notices = vec![Notice { node: None, text: text.to_owned(), hint: None }];
    let (old, new) = (EtcdLayout::Stacked.data_folder(), EtcdLayout::Service.data_folder());
    for (name, _) in conversion.stages.iter().filter(|(_, stage)| **stage == Stage::Pod) {
        let Some(facts) = conversion.basis.facts.get(name) else { continue };
        let disk = |path: &str| facts.disks.get(path);
        let other = disk("/var/lib").or(disk("/"));
        if disk(old).zip(other).is_some_and(|(old, other)| old.size_bytes != other.size_bytes) {
            notices.push(Notice {
                node: Some(name.clone()),
                text: format!("{old} is on its own disk, but its data is copied to the disk of {new}"),
                hint: Some(format!("to give etcd its own disk again, mount one at {new} first")),
            });
        }
    }
    notices
}
