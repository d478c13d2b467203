//! The plan that restores volumes from their backups. Pure.

use std::collections::{BTreeMap, BTreeSet};

use super::{Input, item};
use crate::{
    facts::volumes::{self as facts, Folders},
    model::{
        platform::component::LOCAL_STORAGE,
        run::{
            op::ClusterOp,
            plan::{Chain, Change, Extent, Notice, Owner, Plan, Refusal, Verdict},
        },
        spec::cluster::ClusterSpec,
        state::{
            live::Live,
            observe::{Observation, Read},
        },
        storage::{
            backup::moment_text,
            volume::{Backing, Claim, Claims, Snapshot, Snapshots, Volume},
        },
        value::{hex::Hex, name::NodeName},
    },
    node::volumes,
    render::volumes::RESTIC_PATH,
    step::op,
};

/// How the name of a volume begins that was created for a backup.
const RESTORED: &str = "restored-";

/// What the operator has asked for.
#[derive(Clone, Debug, Default)]
pub struct Wanted {
    /// Their data is replaced. Without any, only volumes that have lost their data are restored.
    pub claims: Vec<Claim>,
    pub snapshot: Option<Hex<4>>,
    /// The node for volumes that have none.
    pub to: Option<NodeName>,
}

/// Everything that the plan is made from.
pub struct Restoring<'a> {
    pub input: &'a Input<'a>,
    pub live: &'a Live,
    pub claims: &'a Claims,
    pub snapshots: &'a Snapshots,
    pub wanted: &'a Wanted,
    /// Whether this command has replaced the data already.
    pub has_replaced: bool,
}

/// What to read on every node.
pub fn read(spec: &ClusterSpec, claims: &Claims) -> Read {
    let parents = locals(claims).filter_map(|(_, volume)| Some(volume.path.rsplit_once('/')?.0));
    facts::read_folders(&parents.chain([root(spec)]).collect(), RESTIC_PATH)
}

/// The folder for new volumes.
fn root(spec: &ClusterSpec) -> &str {
    let component = spec.components.iter().find(|it| it.name.as_str() == LOCAL_STORAGE);
    component.and_then(|it| it.settings["path"].as_str()).expect("the inventory was checked").trim_end_matches('/')
}

fn locals(claims: &Claims) -> impl Iterator<Item = (&Claim, &Volume)> {
    claims.iter().filter_map(|(claim, backing)| match backing {
        Backing::Local(volume) => Some((claim, volume)),
        _ => None,
    })
}

/// A problem with a named claim stops all. Without names, the other volumes are restored.
///
/// Volumes get their nodes first. Their pods then wait for the folders, and so does the next run if this one is interrupted.
pub fn build(restoring: &Restoring<'_>) -> Plan {
    let named: BTreeSet<&Claim> = restoring.wanted.claims.iter().collect();
    let (mut plan, mut changes) = (Plan::default(), BTreeMap::<NodeName, [Change; 2]>::new());
    let mut planner = Planner::new(restoring);
    let mut refused = Vec::new();
    for claim in if named.is_empty() { restoring.claims.keys().collect() } else { named.clone() } {
        match planner.claim(claim, !named.is_empty()) {
            Ok(None) if named.is_empty() => plan.notices.extend(created_again(restoring, claim)),
            Ok(None) => {}
            Ok(Some((node, own))) => {
                for (all, change) in changes.entry(node).or_default().iter_mut().zip(own) {
                    all.diff.extend(change.diff);
                    all.ops.extend(change.ops);
                    all.disrupts = all.disrupts.take().or(change.disrupts);
                }
            }
            Err(Refusal { reason, hint, .. }) if named.is_empty() => {
                if restoring.input.spec.backup.volumes.as_ref().is_some_and(|it| it.covers(claim)) {
                    plan.extent = Extent::Postpones;
                }
                plan.notices.push(Notice { node: None, text: format!("{claim}: {reason}"), hint: Some(hint) });
            }
            Err(Refusal { reason, hint, .. }) => refused.push(op::refused(format!("{claim}: {reason}"), hint)),
        }
    }
    for (node, changes) in changes {
        let steps = [("volume.place", "its volumes exist"), ("volume.restore", "they have their data")];
        let due = steps.into_iter().zip(changes).filter(|(_, change)| !change.ops.is_empty());
        let items = due.map(|((step, title), change)| item(step, title, Verdict::Change(change))).collect();
        plan.chains.push(Chain { owner: Owner::Node(node), items });
    }
    let items = refused.into_iter().map(|verdict| item("volume.preflight", "it can be restored", verdict));
    plan.chains.push(Chain { owner: Owner::Cluster, items: items.collect() });
    plan
}

/// A claim that was deleted and created again, such as by Argo CD, has a healthy but empty volume.
fn created_again(of: &Restoring<'_>, claim: &Claim) -> Option<Notice> {
    let Backing::Local(volume) = of.claims.get(claim)? else { return None };
    let earlier = of.snapshots.get(claim)?.iter().rfind(|it| it.volume != volume.name)?;
    (!volume.name.as_str().starts_with(RESTORED)).then(|| Notice {
        node: None,
        text: format!("{claim} was created again, and its earlier volume has a backup of {}", moment_text(earlier.at)),
        hint: Some(format!("if its data is missing: kbootstrap volume restore {claim} --snapshot {}", earlier.id)),
    })
}

struct Planner<'a> {
    of: &'a Restoring<'a>,
    folders: BTreeMap<&'a NodeName, Folders>,
    /// Which node takes the place of one that is gone. A pod needs all its volumes on one node.
    heirs: BTreeMap<&'a NodeName, &'a NodeName>,
}

impl<'a> Planner<'a> {
    fn new(of: &'a Restoring<'a>) -> Self {
        let folders = of.input.observations.iter().filter_map(|(name, observation)| match observation {
            Observation::Seen(seen) if of.live.nodes.get(name)?.machine_id == seen.facts.identity.machine_id => {
                Some((name, facts::folders(seen)?))
            }
            _ => None,
        });
        // An interrupted run has moved these.
        let moved = locals(of.claims).filter(|(_, volume)| of.live.nodes.contains_key(&volume.node));
        let heirs = moved.filter_map(|(claim, volume)| Some((&of.snapshots.get(claim)?.last()?.node, &volume.node)));
        Self { of, folders: folders.collect(), heirs: heirs.filter(|(old, new)| old != new).collect() }
    }

    fn claim(&mut self, claim: &Claim, is_named: bool) -> Result<Option<(NodeName, [Change; 2])>, Refusal> {
        let (old, name) = match self.of.claims.get(claim) {
            Some(Backing::Local(volume)) => (Some(volume), Some(&volume.name)),
            Some(Backing::Missing(name)) => (None, Some(name)),
            Some(Backing::Other) if is_named => {
                return Err(Refusal::new(
                    "its volume isn't from local-storage",
                    "use the backups of its storage system",
                ));
            }
            _ if is_named => (None, None),
            _ => return Ok(None),
        };
        let in_place = old.filter(|volume| self.of.live.nodes.contains_key(&volume.node));
        if let Some(volume) = in_place {
            let folders = self.folders(&volume.node)?;
            if folders.paths.contains(&volume.path) && (!is_named || self.of.has_replaced) {
                return Ok(None);
            }
            if folders.mounted.contains(volume.name.as_str()) {
                let mut hint = format!("stop that pod first: kubectl -n {} scale --replicas=0 …", claim.parts().0);
                if self.of.input.spec.has_component("gitops") {
                    hint += ". Argo CD would start it again, so before that: kubectl -n argocd scale deployment argocd \
                             --replicas=0. After the restore, `kbootstrap up` resumes Argo CD";
                }
                return Err(Refusal::new(format!("a pod on {} uses its volume", volume.node), hint));
            }
            if is_named && self.of.wanted.to.as_ref().is_some_and(|to| *to != volume.node) {
                return Err(Refusal::new(format!("its volume is on {}", volume.node), "leave out --to"));
            }
        }
        // Only the operator may decide that a volume gets the data of another one.
        let snapshot = self.snapshot(claim, |it| is_named || Some(&it.volume) == name)?;
        let volume = match in_place {
            Some(volume) => volume.clone(),
            None => {
                let restored = || format!("{RESTORED}{}", snapshot.id).parse().expect("a name");
                let (name, (namespace, claim)) = (name.cloned().unwrap_or_else(restored), claim.parts());
                Volume {
                    node: self.heir(old.map_or(&snapshot.node, |it| &it.node))?.clone(),
                    path: format!("{}/{name}_{namespace}_{claim}", root(self.of.input.spec)),
                    terms: old.map_or(&snapshot.terms, |it| &it.terms).clone(),
                    name,
                }
            }
        };
        let change = self.change(claim, &volume, snapshot, in_place.is_none())?;
        Ok(Some((volume.node, change)))
    }

    /// The changes in the API and on the node.
    fn change(
        &self,
        claim: &Claim,
        volume: &Volume,
        snapshot: &Snapshot,
        is_new: bool,
    ) -> Result<[Change; 2], Refusal> {
        let folders = self.folders(&volume.node)?;
        if !folders.has_restic {
            return Err(Refusal::new(format!("{} can't read backups yet", volume.node), "run `kbootstrap up` first"));
        }
        let replaces = folders.paths.contains(&volume.path);
        if replaces && is_new {
            let reason = format!("{} has an old folder {}, which its pod would use", volume.node, volume.path);
            return Err(Refusal::new(reason, "move it away, or choose another node with --to"));
        }
        let (sign, time) = (if replaces { '~' } else { '+' }, moment_text(snapshot.at));
        let mut change = Change {
            diff: vec![format!("{sign} {claim}: backup {} of {time}, from {}", snapshot.id, snapshot.node)],
            ops: vec![volumes::restore(claim, volume, snapshot, replaces)],
            disrupts: replaces.then(|| "the data of volumes is replaced; the old folders stay beside them".to_owned()),
        };
        change.diff.extend(replaces.then(|| format!("  its data is moved to {}.replaced-TIME", volume.path)));
        let mut place = Change::default();
        if is_new {
            place.diff.push(format!("+ PersistentVolume/{} for {claim}, in {}", volume.name, volume.path));
            let call = ClusterOp::PlaceVolume { claim: claim.clone(), volume: volume.clone() };
            place.ops.push(op::cluster("volume.place", format!("create the volume of {claim}"), call, 120));
        }
        Ok([place, change])
    }

    fn folders(&self, node: &NodeName) -> Result<&Folders, Refusal> {
        self.folders.get(node).ok_or_else(|| {
            let hint =
                format!("bring it back. If it's gone for good, first run `kbootstrap node remove {node} --dead`");
            Refusal::new(format!("the volumes on {node} can't be listed"), hint)
        })
    }

    fn snapshot(&self, claim: &Claim, fits: impl Fn(&Snapshot) -> bool) -> Result<&'a Snapshot, Refusal> {
        let (all, id) = (self.of.snapshots.get(claim).map(Vec::as_slice).unwrap_or_default(), self.of.wanted.snapshot);
        all.iter().rfind(|it| fits(it) && id.is_none_or(|id| id == it.id)).ok_or_else(|| match (all, id) {
            ([], _) if !self.of.claims.contains_key(claim) => {
                Refusal::new("there is no such claim, and no backup of one", "`kbootstrap volume ls` lists both")
            }
            ([], _) => Refusal::new(
                "there is no backup of its data",
                "`kbootstrap volume ls` lists the backups. To start with an empty volume, delete the claim and its pod",
            ),
            (_, Some(id)) => Refusal::new(format!("it has no backup {id}"), format!("kbootstrap volume ls {claim}")),
            (_, None) => Refusal::new(
                "its data is lost, and all backups are of an earlier volume",
                format!("to use the newest of them: kbootstrap volume restore {claim}"),
            ),
        })
    }

    /// The node for a volume that was on this one. Different nodes get different heirs if possible, as replicas need.
    fn heir(&mut self, old: &'a NodeName) -> Result<&'a NodeName, Refusal> {
        let Restoring { input, live, claims, wanted, .. } = self.of;
        let stays = live.nodes.contains_key(old).then_some(old);
        if let Some(node) = wanted.to.as_ref().or(stays).or_else(|| self.heirs.get(old).copied()) {
            return Ok(node);
        }
        let is_open = |name: &NodeName| {
            let node = &live.nodes[name];
            node.ready && !node.unschedulable && node.taints.iter().all(|taint| taint.effect == "PreferNoSchedule")
        };
        let open = input.spec.nodes.iter().filter(|it| self.folders.contains_key(&it.name) && is_open(&it.name));
        let heir = open.min_by_key(|node| {
            let inherited = self.heirs.values().filter(|heir| ***heir == node.name).count();
            (node.pool.is_some(), inherited, locals(claims).filter(|(_, it)| it.node == node.name).count())
        });
        let heir = heir.ok_or_else(|| Refusal::new("no node accepts ordinary pods", "choose one with --to"))?;
        self.heirs.insert(old, &heir.name);
        Ok(&heir.name)
    }
}

#[cfg(test)]
mod tests;
