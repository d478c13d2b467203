//! How etcd members run, and which worker is the witness: read from the cluster if there is one, otherwise chosen.

use std::collections::BTreeMap;

use crate::{
    model::{
        run::plan::Notice,
        spec::{
            cluster::{ClusterSpec, NodeSpec},
            etcd::EtcdLayout,
        },
        state::{
            believed,
            facts::{EtcdMember, Facts, Kubernetes},
            live::{Cluster, Live},
            observe::{Observation, facts},
        },
        value::name::NodeName,
    },
    render::etcd,
};

/// A worker with less free disk space isn't chosen: it needs room for the first GiB of etcd's data.
const ROOM: u64 = 1 << 30;

/// The wanted cluster with the etcd layout and witness that it already has, even if the inventory's number of control
/// planes would give another layout.
pub fn settled(spec: &ClusterSpec, cluster: &Cluster, observations: &BTreeMap<NodeName, Observation>) -> ClusterSpec {
    of_layout(layout(spec, cluster, observations).unwrap_or(spec.etcd), spec, cluster, observations)
}

/// The wanted cluster with this etcd layout, and with the witness that it then has.
pub fn of_layout(
    etcd: EtcdLayout,
    spec: &ClusterSpec,
    cluster: &Cluster,
    observations: &BTreeMap<NodeName, Observation>,
) -> ClusterSpec {
    let mut settled = spec.clone();
    settled.etcd = etcd;
    settled.witness = match settled.etcd {
        EtcdLayout::Service if spec.control_planes().count().is_multiple_of(2) => witness(spec, cluster, observations),
        EtcdLayout::Service | EtcdLayout::Stacked => None,
    };
    settled
}

/// The layout on the control planes. `None` if there is no etcd yet.
fn layout(spec: &ClusterSpec, cluster: &Cluster, observations: &BTreeMap<NodeName, Observation>) -> Option<EtcdLayout> {
    if let Some(config) = cluster.live().and_then(|live| live.kubeadm_config.as_ref()) {
        return Some(EtcdLayout::configured(config));
    }
    let any = |has: fn(&Kubernetes) -> bool| {
        let believed = |name: &NodeName| believed::is_control_plane(spec, cluster.live(), name);
        facts(observations).any(|(name, facts)| believed(name) && has(&facts.kubernetes))
    };
    if any(|there| there.has_manifest("etcd.yaml") || there.etcd_data) {
        return Some(EtcdLayout::Stacked);
    }
    any(|there| there.etcd_service).then_some(EtcdLayout::Service)
}

/// The worker that the inventory marks, else the one that control planes list as an etcd member, else a chosen one.
///
/// `None` if no control plane can tell: another worker may be the witness, so none is chosen.
fn witness(spec: &ClusterSpec, cluster: &Cluster, observations: &BTreeMap<NodeName, Observation>) -> Option<NodeName> {
    let marked = spec.workers().find(|node| node.etcd_witness == Some(true)).map(|node| node.name.clone());
    marked.or_else(|| present(spec, cluster.live(), observations)).or_else(|| {
        let has_none = match cluster {
            Cluster::Absent | Cluster::HalfFormed { .. } => true,
            Cluster::Live(live) => !believed::etcd(spec, Some(live), facts(observations)).is_empty(),
            Cluster::Unknown { .. } => false,
        };
        has_none.then(|| chosen(spec, observations)).flatten()
    })
}

/// The worker that control planes list as an etcd member. A worker's own claim doesn't count: the witness gets a
/// certificate that can read and write all of etcd.
pub fn present(
    spec: &ClusterSpec,
    live: Option<&Live>,
    observations: &BTreeMap<NodeName, Observation>,
) -> Option<NodeName> {
    let told = believed::etcd(spec, live, facts(observations));
    let members = &told.first()?.members;
    let is = |member: &EtcdMember, node: &NodeSpec| {
        // One that hasn't started has no name yet.
        let named = member.name.is_empty() || member.name == node.name.as_str();
        named && member.peer_urls.contains(&etcd::peer_url(node))
    };
    let listed = spec.workers().find(|node| members.iter().any(|member| is(member, node)))?;
    Some(listed.name.clone())
}

/// The first worker of the inventory in a zone without a control plane, else the first one. A worker can only rule
/// itself out, by not answering or by lack of space. If it could apply for the role, a compromised one would.
fn chosen(spec: &ClusterSpec, observations: &BTreeMap<NodeName, Observation>) -> Option<NodeName> {
    let fits = |node: &NodeSpec| {
        let facts = facts(observations).find(|(name, _)| **name == node.name).map(|(_, facts)| facts);
        let disk = |facts: &Facts| facts.disks.get("/var/lib").or_else(|| facts.disks.get("/")).cloned();
        facts.is_some_and(|facts| disk(facts).is_none_or(|disk| disk.free_bytes >= ROOM))
    };
    let allowed = spec.workers().filter(|node| node.etcd_witness != Some(false));
    let worker = allowed.min_by_key(|node| (!fits(node), !has_own_zone(spec, node)))?;
    Some(worker.name.clone())
}

/// Whether a worker is in a zone without a control plane.
fn has_own_zone(spec: &ClusterSpec, worker: &NodeSpec) -> bool {
    worker.zone.is_some() && spec.control_planes().all(|node| node.zone != worker.zone)
}

/// The notice about a worker that becomes the witness: why this one, and what data it gets.
pub fn becomes_witness(
    spec: &ClusterSpec,
    cluster: &Cluster,
    observations: &BTreeMap<NodeName, Observation>,
) -> Option<Notice> {
    let witness = spec.node(spec.witness.as_ref()?)?;
    let is_one = match cluster {
        Cluster::Absent | Cluster::HalfFormed { .. } => false,
        Cluster::Live(live) => {
            let told = believed::etcd(spec, Some(live), facts(observations));
            told.is_empty() || present(spec, Some(live), observations).as_ref() == Some(&witness.name)
        }
        Cluster::Unknown { .. } => true,
    };
    if is_one {
        return None;
    }
    let marked = witness.etcd_witness == Some(true);
    let why = match (marked, has_own_zone(spec, witness)) {
        (true, _) => "",
        (false, true) => " (the first worker in a zone without a control plane)",
        (false, false) => " (the first worker that answers and has room)",
    };
    let text = format!(
        "becomes etcd's witness for {} control planes{why}: it gets all of etcd's data, including every Secret, and a \
         client certificate that can read and write them",
        spec.control_planes().count(),
    );
    let hint = "to choose another worker, set `etcd-witness = true` on it in the inventory".to_owned();
    Some(Notice { node: Some(witness.name.clone()), text, hint: (!marked).then_some(hint) })
}

/// The notice if a worker must be the witness, but neither the inventory nor a control plane tells which one.
pub fn unknown_witness(settled: &ClusterSpec) -> Option<Notice> {
    let lacks_one = settled.etcd == EtcdLayout::Service && settled.voters().is_multiple_of(2);
    (lacks_one && settled.workers().any(|node| node.etcd_witness != Some(false))).then(|| Notice {
        node: None,
        text: "no control plane's etcd answers, so it is unknown which worker is etcd's witness".to_owned(),
        hint: Some("run the same command again once it does, or set `etcd-witness = true` on the witness".to_owned()),
    })
}

/// The zone that etcd's quorum depends on, as text with a hint. `None` if there is no such zone, or if zones aren't
/// set.
pub fn zone_of_too_many(spec: &ClusterSpec) -> Option<(String, String)> {
    let members: Vec<&NodeSpec> = spec.members().collect();
    let mut zones: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for member in &members {
        zones.entry(member.zone.as_ref()?.as_str()).or_default().push(member.name.as_str());
    }
    let quorum = crate::model::spec::etcd::quorum(members.len());
    let (zone, names) = zones.iter().max_by_key(|(_, names)| names.len())?;
    if members.len() < 3 || members.len() - names.len() >= quorum {
        return None;
    }
    let text = format!(
        "zone {zone} has {} of {} etcd members ({}): without it there is no quorum",
        names.len(),
        members.len(),
        names.join(", ")
    );
    let free = spec.workers().find(|node| node.zone.as_ref().is_some_and(|zone| !zones.contains_key(zone.as_str())));
    let hint = match (&spec.witness, free) {
        (Some(_), Some(node)) => format!(
            "mark {} with `etcd-witness = true`: zone {} has no member",
            node.name,
            node.zone.as_ref().map_or("", |zone| zone.as_str())
        ),
        (Some(_), None) => "put the witness on a worker of a third zone".to_owned(),
        (None, _) => "spread the control planes over three zones".to_owned(),
    };
    Some((text, hint))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::{
        model::{
            spec::label::LabelValue,
            state::{
                facts::{Disk, Etcd},
                live::LiveNode,
                observe::Seen,
            },
            value::net::Families,
        },
        step::testing,
    };

    /// Two control planes, and the workers w1 and w2.
    fn spec() -> ClusterSpec {
        let mut spec = testing::spec();
        spec.nodes.retain(|node| node.name.as_str() != "cp3");
        let mut other = spec.nodes[2].clone();
        other.name = "w2".parse().unwrap();
        other.node_ips = Families::one("10.0.0.22".parse().unwrap());
        spec.nodes.push(other);
        spec.etcd = EtcdLayout::Service;
        spec
    }

    fn seen(spec: &ClusterSpec, change: impl Fn(&str, &mut Facts)) -> BTreeMap<NodeName, Observation> {
        let one = |node: &NodeSpec| {
            let mut seen = Seen::default();
            change(node.name.as_str(), &mut seen.facts);
            (node.name.clone(), Observation::Seen(Box::new(seen)))
        };
        spec.nodes.iter().map(one).collect()
    }

    fn witness_of(spec: &ClusterSpec, cluster: &Cluster, change: impl Fn(&str, &mut Facts)) -> Option<String> {
        settled(spec, cluster, &seen(spec, change)).witness.map(|name| name.to_string())
    }

    fn witness(spec: &ClusterSpec, change: impl Fn(&str, &mut Facts)) -> String {
        witness_of(spec, &Cluster::Absent, change).unwrap()
    }

    /// A running cluster with etcd as a service, which knows the inventory's nodes.
    fn running(spec: &ClusterSpec) -> Cluster {
        let mut live = Live { kubeadm_config: Some(json!({"etcd": {"external": {}}})), ..Live::default() };
        for node in &spec.nodes {
            let label = ("node-role.kubernetes.io/control-plane".to_owned(), String::new());
            let labels = node.is_control_plane().then_some(label).into_iter().collect();
            live.nodes.insert(node.name.clone(), LiveNode { labels, ..LiveNode::default() });
        }
        Cluster::Live(Box::new(live))
    }

    /// An answer of etcd with these members, each at its node's address.
    fn members(spec: &ClusterSpec, names: &[&str]) -> Option<Etcd> {
        let member = |name: &&str| {
            let node = spec.node(&name.parse().unwrap()).unwrap();
            EtcdMember { name: (*name).into(), peer_urls: vec![etcd::peer_url(node)], ..EtcdMember::default() }
        };
        let members = names.iter().map(member).collect();
        Some(Etcd { members, leader: Some("1".into()), ..Etcd::default() })
    }

    fn zone(spec: &mut ClusterSpec, zones: [&str; 4]) {
        for (node, zone) in spec.nodes.iter_mut().zip(zones) {
            node.zone = Some(zone.parse::<LabelValue>().unwrap());
        }
    }

    #[test]
    fn witness_is_marked_or_existing_or_chosen() {
        let mut spec = spec();
        assert_eq!(witness(&spec, |_, _| {}), "w1", "the inventory's order");
        zone(&mut spec, ["a", "b", "a", "c"]);
        assert_eq!(witness(&spec, |_, _| {}), "w2", "a zone of its own");
        let listed = |name: &str, facts: &mut Facts| {
            facts.kubernetes.etcd = members(&spec, &["cp1", "cp2", "w1"]).filter(|_| name == "cp1");
        };
        assert_eq!(witness(&spec, listed), "w1", "etcd has it as a member");
        let mut marked = spec.clone();
        marked.nodes[3].etcd_witness = Some(true);
        assert_eq!(witness(&marked, listed), "w2", "the inventory marks it");
        marked.nodes[3].etcd_witness = Some(false);
        assert_eq!(witness(&marked, |_, _| {}), "w1", "the inventory rules w2 out");
    }

    #[test]
    fn worker_cannot_make_itself_the_witness() {
        let spec = spec();
        let free = |on_w1: u64, on_w2: u64| {
            witness(&spec, |name, facts| {
                let free_bytes = if name == "w2" { on_w2 } else { on_w1 };
                facts.disks.insert("/".into(), Disk { size_bytes: u64::MAX, free_bytes });
            })
        };
        assert_eq!(free(20 << 30, u64::MAX), "w1");
        assert_eq!(free(20 << 20, 20 << 30), "w2");
        let mut silent = seen(&spec, |_, _| {});
        silent.insert("w1".parse().unwrap(), Observation::Unknown { error: "timed out".into(), hint: None });
        assert_eq!(settled(&spec, &Cluster::Absent, &silent).witness.unwrap().as_str(), "w2");
    }

    #[test]
    fn member_list_of_a_worker_is_ignored() {
        let spec = spec();
        let has_data = |name: &str, facts: &mut Facts| facts.kubernetes.etcd_service = name == "w2";
        assert_eq!(witness(&spec, has_data), "w1", "a folder exists");
        let forged = |name: &str, facts: &mut Facts| {
            facts.kubernetes.etcd = match name {
                "w1" => members(&spec, &["cp1", "cp2", "w1"]),
                "cp2" => members(&spec, &["cp1", "cp2", "w2"]),
                _ => None,
            };
        };
        assert_eq!(witness_of(&spec, &running(&spec), forged).unwrap(), "w2");
        // Its address alone doesn't make it the member of another name.
        let renamed = |name: &str, facts: &mut Facts| {
            let mut list = members(&spec, &["cp1", "cp2", "w2"]).unwrap();
            list.members[2].name = "w9".into();
            facts.kubernetes.etcd = (name == "cp1").then_some(list);
        };
        assert_eq!(witness_of(&spec, &running(&spec), renamed).unwrap(), "w1");
    }

    #[test]
    fn member_list_of_a_new_control_plane_is_ignored() {
        let mut spec = spec();
        let cluster = running(&spec);
        let mut new = spec.nodes[0].clone();
        new.name = "cp0".parse().unwrap();
        spec.nodes.push(new.clone());
        new.name = "cp9".parse().unwrap();
        spec.nodes.push(new);
        let forged = |name: &str, facts: &mut Facts| {
            facts.kubernetes.etcd = match name {
                "cp0" => members(&spec, &["cp1", "cp2", "w1"]),
                "cp1" => members(&spec, &["cp1", "cp2", "w2"]),
                _ => None,
            };
        };
        assert_eq!(witness_of(&spec, &cluster, forged).unwrap(), "w2");
    }

    #[test]
    fn no_witness_is_chosen_while_the_current_one_is_unknown() {
        let spec = spec();
        let has_data = |name: &str, facts: &mut Facts| facts.kubernetes.etcd_service = name != "w1";
        let unknown = Cluster::Unknown { reason: "certificates have expired".into() };
        for cluster in [running(&spec), unknown] {
            assert_eq!(witness_of(&spec, &cluster, has_data), None);
        }
    }

    #[test]
    fn running_cluster_keeps_its_layout() {
        let mut spec = spec();
        let live = |config| Cluster::Live(Box::new(Live { kubeadm_config: Some(config), ..Live::default() }));
        let none = BTreeMap::new();
        let stacked = settled(&spec, &live(json!({"etcd": {"local": {}}})), &none);
        assert_eq!((stacked.etcd, stacked.witness), (EtcdLayout::Stacked, None));
        let mut third = spec.nodes[0].clone();
        third.name = "cp3".parse().unwrap();
        spec.nodes.push(third);
        spec.etcd = EtcdLayout::Stacked;
        let service = settled(&spec, &live(json!({"etcd": {"external": {}}})), &none);
        assert_eq!((service.etcd, service.witness), (EtcdLayout::Service, None), "three need no witness");
        let begun = |on: &str| {
            let begun = seen(&spec, |name, facts| facts.kubernetes.etcd_service = name == on);
            settled(&spec, &Cluster::Absent, &begun).etcd
        };
        assert_eq!(begun("cp1"), EtcdLayout::Service, "an interrupted run continues");
        assert_eq!(begun("w1"), EtcdLayout::Stacked, "a leftover on a worker changes nothing");
    }

    #[test]
    fn plan_describes_the_new_witness() {
        let mut spec = spec();
        zone(&mut spec, ["a", "b", "a", "c"]);
        let notice = |spec: &ClusterSpec, cluster: &Cluster, listed: &[&str]| {
            let list = |_: &str, facts: &mut Facts| facts.kubernetes.etcd = members(spec, listed);
            let observations = seen(spec, list);
            becomes_witness(&settled(spec, cluster, &observations), cluster, &observations)
        };
        let chosen = notice(&spec, &Cluster::Absent, &[]).unwrap();
        assert_eq!(chosen.node.unwrap().as_str(), "w2");
        assert!(
            chosen.text.contains("(the first worker in a zone without a control plane): it gets all of etcd's data")
        );
        assert!(chosen.hint.unwrap().contains("etcd-witness = true"));
        assert!(notice(&spec, &running(&spec), &["cp1", "cp2"]).is_some(), "two left of three");
        assert_eq!(notice(&spec, &running(&spec), &["cp1", "cp2", "w1"]), None, "it already is one");
        spec.nodes[2].etcd_witness = Some(true);
        assert_eq!(notice(&spec, &Cluster::Absent, &[]).unwrap().hint, None);
    }

    #[test]
    fn quorum_in_a_single_zone_is_reported() {
        let mut spec = spec();
        spec.witness = Some("w1".parse().unwrap());
        assert_eq!(zone_of_too_many(&spec), None, "no zones are set");
        zone(&mut spec, ["a", "b", "a", "c"]);
        let (text, hint) = zone_of_too_many(&spec).unwrap();
        assert_eq!(text, "zone a has 2 of 3 etcd members (cp1, w1): without it there is no quorum");
        assert_eq!(hint, "mark w2 with `etcd-witness = true`: zone c has no member");
        spec.witness = Some("w2".parse().unwrap());
        assert_eq!(zone_of_too_many(&spec), None);
    }
}
