//! The plan that continues with the data of one etcd member, after the majority is gone for good. Pure.
//!
//! It ends where `up` can go on: etcd has a quorum, and the API has forgotten the machines that no longer exist.

use super::{
    Input,
    basis::Basis,
    damage::{Members, State},
    item,
};
use crate::{
    model::{
        run::plan::{Chain, Change, Extent, Gate, Owner, Plan, Refusal, Verdict},
        spec::{etcd::quorum, node::NodeSpec},
        state::{
            live::Live,
            observe::{Observation, Seen},
            trouble::Trouble,
        },
        value::name::NodeName,
    },
    node::etcd,
    step::{Context, op, write::ASIDE},
};

/// What the operator has said.
#[derive(Clone, Debug, Default)]
pub struct Terms {
    /// The member whose data counts.
    pub from: Option<NodeName>,
    /// Members that never come back.
    pub destroyed: Vec<NodeName>,
}

/// Makes the plan.
pub fn build(input: &Input<'_>, terms: &Terms) -> Plan {
    let members = Members::of(input.spec, input.cluster, input.observations);
    let chains = match (input.cluster.live(), members.has_quorum) {
        (Some(live), _) => return forget(input, live, terms),
        (None, true) => Err(Refusal::new("etcd has a quorum, but the API doesn't answer", "run `kbootstrap status`")),
        (None, false) => survivor(input, &members, terms).and_then(|name| continue_with(input, name)),
    };
    let chains = chains.unwrap_or_else(|refusal| {
        let refused = item("recover.preflight", "one member can continue", Verdict::Refused(refusal));
        vec![Chain { owner: Owner::Cluster, items: vec![refused] }]
    });
    Plan { chains, extent: Extent::Repair, settling: members.has_quorum, ..Plan::default() }
}

/// The member whose data counts, if there is no way back to a majority.
fn survivor<'a>(input: &Input<'_>, members: &Members<'a>, terms: &Terms) -> Result<&'a NodeName, Refusal> {
    let is_out_of_reach = |state: &State| matches!(state, State::Silent | State::Down(Trouble::Unmounted(_)));
    let unnamed = members.all.iter().filter(|(name, state)| is_out_of_reach(state) && !terms.destroyed.contains(name));
    let unnamed: Vec<&str> = unnamed.map(|(name, _)| name.as_str()).collect();
    if !unnamed.is_empty() {
        return Err(Refusal::new(
            format!("the data of the etcd member on {} can't be reached, and may be newer", unnamed.join(" and ")),
            format!(
                "bring it back if you can. If the machine is powered off for good or its disk is destroyed, pass \
                 --destroyed {}: old members that return would act as the same cluster",
                unnamed.join(" --destroyed ")
            ),
        ));
    }
    for (name, state) in &members.all {
        match (state, terms.destroyed.contains(name)) {
            // The operator may know that its data is the cause.
            (State::Down(Trouble::Crashes(_)), true) => {}
            (state, true) if state.has_data() => {
                return Err(Refusal::new(
                    format!("{name} answers and has its data"),
                    format!("omit --destroyed {name}"),
                ));
            }
            _ => {}
        }
    }
    let left: Vec<&NodeName> = members
        .all
        .iter()
        .filter(|(name, state)| state.has_data() && !terms.destroyed.contains(name))
        .map(|(name, _)| *name)
        .collect();
    let names = left.iter().map(|name| name.as_str()).collect::<Vec<_>>().join(", ");
    // An interrupted run may have recovered the witness, and begun to join a control plane to it.
    let resumes = terms.from.as_ref().is_some_and(|from| is_recovered_witness(input, from));
    if left.len() >= quorum(members.all.len()) && !resumes {
        return Err(Refusal::new(
            format!("a majority of etcd's members still has its data: {names}"),
            "`kbootstrap up` starts them and loses nothing, and `kbootstrap status` shows why they don't work. If one \
             crashes because of its data, name it with --destroyed",
        ));
    }
    let is_control_plane = |name: &NodeName| input.spec.node(name).is_some_and(NodeSpec::is_control_plane);
    match (left.as_slice(), &terms.from) {
        ([], _) => Err(Refusal::new("no etcd member has the cluster's data", "run `kbootstrap restore` with a backup")),
        (left, Some(from)) => left.iter().copied().find(|name| *name == from).ok_or_else(|| {
            Refusal::new(format!("{from} has no data of etcd"), format!("pass one of these to --from: {names}"))
        }),
        ([only], None) if is_control_plane(only) => Ok(only),
        ([only], None) => Err(Refusal::new(
            format!("only the witness {only} has the data, and a worker isn't believed without your word"),
            format!("if you trust that machine, pass --from {only}"),
        )),
        (_, None) => Err(Refusal::new(
            format!("several members have data: {names}"),
            "choose the one that worked last with --from",
        )),
    }
}

fn is_recovered_witness(input: &Input<'_>, name: &NodeName) -> bool {
    let Some((node, seen)) = seen(input, name) else { return false };
    !node.is_control_plane()
        && seen.facts.kubernetes.etcd.as_ref().is_some_and(|etcd| etcd.kubeadm_config == Some(true))
}

fn seen<'a>(input: &Input<'a>, name: &NodeName) -> Option<(&'a NodeSpec, &'a Seen)> {
    match input.observations.get(name)? {
        Observation::Seen(seen) => Some((input.spec.node(name)?, seen)),
        Observation::Unknown { .. } => None,
    }
}

fn continue_with(input: &Input<'_>, name: &NodeName) -> Result<Vec<Chain>, Refusal> {
    let basis = Basis::of(input);
    let is_ours = |seen: &Seen| {
        let ids = seen.facts.kubernetes.identity.as_ref().zip(basis.identity.as_ref());
        ids.is_some_and(|(its, ours)| its.id == ours.id && its.name == input.spec.name)
    };
    let mut control_planes = input.spec.control_planes().filter_map(|node| seen(input, &node.name));
    let whole = control_planes.find(|(_, seen)| is_ours(seen) && seen.facts.kubernetes.is_whole_control_plane());
    let (Some((node, survivor)), Some((first, first_seen))) =
        (seen(input, name).filter(|(_, seen)| is_ours(seen)), whole)
    else {
        return Err(Refusal::new(
            format!("no control plane has the CAs of cluster {} and the same identity as {name}", input.spec.name),
            "check the inventory's addresses. Without a control plane, run `kbootstrap restore` with a backup",
        ));
    };
    let mut ops = vec![etcd::recovery::recover(&basis.context(node, survivor))];
    ops.extend(node.is_control_plane().then(etcd::repair::wake_api_server));
    let recover = match is_recovered_witness(input, name) {
        true => Verdict::Satisfied,
        false => Verdict::Change(Change {
            diff: vec![
                format!("~ etcd continues with the data of {name} alone, and a copy is kept in {ASIDE}"),
                "- writes that this member hadn't received, and the data of all other members".to_owned(),
            ],
            ops,
            disrupts: Some("the other etcd members can't return; they join again without their data".to_owned()),
        }),
    };
    let mut recover = item("recover.etcd", "etcd has a quorum", recover);
    if node.is_control_plane() {
        return Ok(vec![Chain { owner: Owner::Node(name.clone()), items: vec![recover] }]);
    }
    recover.opens.add(Gate::MembersStarted);
    let context = Context { leader: name, ..basis.context(first, first_seen) };
    let ops = vec![etcd::recovery::join(&context), etcd::repair::wake_api_server()];
    let mut join =
        item("recover.join", "an API server uses it", op::change(vec![format!("+ etcd member {}", first.name)], ops));
    join.waits.push(Gate::MembersStarted);
    Ok([(name, recover), (&first.name, join)]
        .map(|(name, item)| Chain { owner: Owner::Node(name.clone()), items: vec![item] })
        .into())
}

/// The nodes that should have an etcd member, but have no vote.
pub fn former<'a>(input: &Input<'a>) -> impl Iterator<Item = &'a NodeSpec> + use<'a> {
    let voters = Members::of(input.spec, input.cluster, input.observations).all;
    input.spec.members().filter(move |node| voters.iter().all(|(name, _)| **name != node.name))
}

/// Deletes the Node objects of former members that are destroyed or replaced. Their pods start elsewhere, and new machines can
/// take their names.
fn forget(input: &Input<'_>, live: &Live, terms: &Terms) -> Plan {
    let items = former(input).filter_map(|node| {
        let (name, object) = (&node.name, live.nodes.get(&node.name)?);
        let is_gone = match seen(input, name) {
            Some((_, seen)) => {
                seen.facts.identity.machine_id != object.machine_id && !seen.facts.kubernetes.has_state()
            }
            None => terms.destroyed.contains(name),
        };
        is_gone.then(|| super::delete_node(name, object))
    });
    let (diff, ops): (Vec<_>, Vec<_>) = items.unzip();
    let disrupts = Some("the pods of these nodes start elsewhere, and volumes on their disks are lost".to_owned());
    let verdict = if ops.is_empty() { Verdict::Satisfied } else { Verdict::Change(Change { diff, ops, disrupts }) };
    let items = vec![item("recover.nodes", "the cluster has only machines that exist", verdict)];
    Plan { chains: vec![Chain { owner: Owner::Cluster, items }], ..Plan::default() }
}
