//! Proposes a cluster for `kbootstrap init`: names, roles, zones and IPs of new machines, from their facts.

use std::{collections::BTreeSet, net::IpAddr};

use serde_json::Value;

use crate::model::{
    spec::{label::LabelValue, node::Role},
    state::{facts::Facts, observe::Seen},
    value::name::{Host, NodeName},
};

/// What cloud-init knows about a machine, without secrets.
pub const CLOUD_INIT: &str = "/run/cloud-init/instance-data.json";

/// Host names that come with an image. The next machine has the same.
const OF_IMAGES: [&str; 4] = ["debian", "localhost", "localhost.localdomain", "ubuntu"];

/// A machine that needs another host name, because it is also the node's name.
#[derive(Debug, PartialEq, Eq)]
pub struct Rename {
    /// The machine's position in the list.
    pub machine: usize,
    pub why: String,
    /// A name that no machine has.
    pub to: String,
}

/// The machines that need another host name.
pub fn renames(machines: &[Facts]) -> Vec<Rename> {
    let names: Vec<&str> = machines.iter().map(|facts| facts.identity.hostname.as_str()).collect();
    let why = |at: usize| match names[at] {
        name if OF_IMAGES.contains(&name) => Some(format!("`{name}` is the default name of its image")),
        name if names[..at].contains(&name) => Some(format!("another machine has the host name {name:?} too")),
        name => NodeName::new(name).err().map(|why| format!("its host name is {name:?}, but {why}")),
    };
    let mut free = (1..).map(|number| format!("node{number}")).filter(|name| !names.contains(&name.as_str()));
    (0..names.len()).filter_map(|machine| Some(Rename { machine, why: why(machine)?, to: free.next()? })).collect()
}

/// The machines' zones in their cloud; none if all are in the same.
pub fn zones(machines: &[Seen]) -> Vec<Option<LabelValue>> {
    let zone = |seen: &Seen| {
        let data: Value = serde_json::from_str(&seen.text(CLOUD_INIT)?).ok()?;
        data["v1"]["availability_zone"].as_str().filter(|zone| !zone.is_empty())?.parse().ok()
    };
    let zones: Vec<Option<LabelValue>> = machines.iter().map(zone).collect();
    let several = zones.iter().flatten().collect::<BTreeSet<_>>().len() > 1;
    if several { zones } else { vec![None; machines.len()] }
}

/// Three control planes if that many machines are big enough. More are rarely worth it. Two need a worker as witness for etcd, and
/// another one, because pods on the witness are a risk for the cluster.
fn control_planes(machines: &[Facts]) -> usize {
    match (machines.iter().filter(|facts| can_be_control_plane(facts)).count(), machines.len()) {
        (3.., _) => 3,
        (2, 4..) => 2,
        _ => 1,
    }
}

/// The role of each machine. Control planes are in different zones if possible.
pub fn roles(machines: &[Facts], zones: &[Option<LabelValue>]) -> Vec<Role> {
    let fit: Vec<usize> = (0..machines.len()).filter(|at| can_be_control_plane(&machines[*at])).collect();
    let before = |at: usize| fit.iter().filter(|other| **other < at && zones[**other] == zones[at]).count();
    let mut chosen = fit.clone();
    // The first machine of each zone, then the second ones, and so on.
    chosen.sort_by_key(|at| before(*at));
    chosen.truncate(control_planes(machines));
    if chosen.is_empty() {
        chosen.push(0);
    }
    let role = |at| if chosen.contains(&at) { Role::ControlPlane } else { Role::Worker };
    (0..machines.len()).map(role).collect()
}

fn can_be_control_plane(facts: &Facts) -> bool {
    let (hardware, role) = (&facts.hardware, Role::ControlPlane);
    hardware.cpus >= role.least_cpus() && hardware.memory_bytes >= role.least_memory()
}

/// The IP that other nodes reach a machine by; `None` if it's the address that SSH uses.
///
/// Behind a NAT, that address isn't the machine's own. Then it's the first one that no other machine has, because Docker and
/// Vagrant give every machine the same address in their networks.
pub fn node_ip(address: &Host, machine: usize, machines: &[Facts]) -> Option<IpAddr> {
    let usable = |ip: &IpAddr| ip.is_ipv4() && !ip.is_loopback();
    let own = &machines[machine];
    if address.ip().is_some_and(|ip| usable(&ip) && own.has_address(&ip)) {
        return None;
    }
    let is_shared = |ip: &IpAddr| machines.iter().enumerate().any(|(at, other)| at != machine && other.has_address(ip));
    let mut ips = own.addresses().filter_map(|address| address.parse::<IpAddr>().ok());
    ips.find(|ip| usable(ip) && !is_shared(ip))
}

/// What the operator should know before `kbootstrap up`.
pub fn warnings(machines: &[Facts]) -> Vec<String> {
    let role = Role::ControlPlane;
    let least = format!("{} CPUs and {} MiB of memory", role.least_cpus(), role.least_memory() >> 20);
    let few = match control_planes(machines) {
        _ if !machines.iter().any(can_be_control_plane) => {
            Some(format!("no machine is big enough for a control plane, which needs {least}"))
        }
        1 if machines.len() >= 3 => Some(format!(
            "there is only one control plane, so the cluster won't survive its loss: three need {least} each"
        )),
        2 => Some(format!(
            "there are only two control planes, so one worker will store all of etcd's data: three need {least} each"
        )),
        _ => None,
    };
    few.into_iter().chain(machines.iter().filter_map(kubernetes)).collect()
}

/// Whether a machine already runs Kubernetes.
fn kubernetes(facts: &Facts) -> Option<String> {
    let (name, there) = (&facts.identity.hostname, &facts.kubernetes);
    let what = match &there.identity {
        Some(identity) => format!("is part of the cluster {}", identity.name),
        None => "already runs Kubernetes".to_owned(),
    };
    there.has_anything().then(|| format!("{name} {what}; `kbootstrap up` doesn't change machines of other clusters"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::state::{
        facts::{ClusterIdentity, Link},
        observe::FileSeen,
    };

    /// A machine with 2 CPUs and this much memory.
    fn machine(name: &str, gib: u64, addresses: &[&str]) -> Facts {
        let mut facts = Facts::default();
        facts.identity.hostname = name.into();
        facts.hardware.cpus = 2;
        facts.hardware.memory_bytes = gib << 30;
        let addresses = addresses.iter().map(|address| format!("{address}/24")).collect();
        facts.links = vec![Link { name: "eth0".into(), addresses, ..Link::default() }];
        facts
    }

    /// A machine for each digit, with that many GiB of memory: `m1`, `m2` and so on.
    fn machines(gib: &str) -> Vec<Facts> {
        let gib = gib.chars().map(|digit| u64::from(digit.to_digit(10).unwrap()));
        gib.zip(1..).map(|(gib, number)| machine(&format!("m{number}"), gib, &[])).collect()
    }

    /// Machines that cloud-init has told these zones.
    fn placed(zones: &str) -> Vec<Seen> {
        let seen = |zone: char| {
            let content = format!(r#"{{"v1": {{"availability_zone": "{zone}"}}}}"#).into_bytes();
            let file = FileSeen::File {
                mode: 0o644,
                owner: "root".into(),
                group: "root".into(),
                sha256: String::new(),
                content: Some(content),
            };
            Seen { files: [(CLOUD_INIT.to_owned(), file)].into(), ..Seen::default() }
        };
        zones.chars().map(seen).collect()
    }

    #[test]
    fn enough_control_planes_are_chosen_in_different_zones() {
        // Memory and zone of each machine; `c` for each control plane, `w` for each worker.
        for (gib, places, wanted) in [
            ("4", "a", "c"),
            ("44", "ab", "cw"),
            ("14", "aa", "wc"),
            ("444", "aaa", "ccc"),
            ("4444", "aaaa", "cccw"),
            ("4444", "aabc", "cwcc"),
            ("44444", "aaabb", "ccwcw"),
            ("414444", "aaaaaa", "cwccww"),
            ("4411", "aaaa", "ccww"),
            ("441", "abc", "cww"),
            ("411", "aaa", "cww"),
            ("11", "aa", "cw"),
        ] {
            let roles = roles(&machines(gib), &zones(&placed(places)));
            let roles: String = roles.iter().map(|role| role.as_str().chars().next().unwrap()).collect();
            assert_eq!(roles, wanted, "{gib} {places}");
        }
    }

    #[test]
    fn a_zone_is_proposed_only_if_there_are_several() {
        let zone = |name: &str| Some(LabelValue::new(name).unwrap());
        assert_eq!(zones(&placed("aba")), ["a", "b", "a"].map(zone));
        assert!(zones(&placed("aa")).iter().all(Option::is_none));
        assert!(zones(&[Seen::default()]).iter().all(Option::is_none), "without cloud-init");
    }

    #[test]
    fn small_and_used_machines_are_reported() {
        assert_eq!(warnings(&machines("444")), [""; 0]);
        assert_eq!(warnings(&machines("41")), [""; 0]);
        assert!(warnings(&machines("411"))[0].contains("three need 2 CPUs and 1700 MiB of memory each"));
        assert!(warnings(&machines("441"))[0].contains("only one control plane"));
        assert!(warnings(&machines("4411"))[0].contains("one worker will store all of etcd's data"));
        assert!(warnings(&machines("1"))[0].contains("no machine is big enough"));
        let mut used = machines("44");
        used[0].kubernetes.configs = vec!["admin.conf".into()];
        used[1].kubernetes.etcd_data = true;
        used[1].kubernetes.identity = Some(ClusterIdentity::lab(1));
        let warnings = warnings(&used);
        assert!(warnings[0].starts_with("m1 already runs Kubernetes;"), "{warnings:?}");
        assert!(warnings[1].starts_with("m2 is part of the cluster lab;"), "{warnings:?}");
    }

    #[test]
    fn invalid_names_are_replaced() {
        let machines = ["cp1", "node1", "debian", "cp1", "My_Host"].map(|name| machine(name, 4, &[]));
        let renames = renames(&machines);
        let to: Vec<(usize, &str)> = renames.iter().map(|rename| (rename.machine, rename.to.as_str())).collect();
        assert_eq!(to, [(2, "node2"), (3, "node3"), (4, "node4")]);
        assert!(renames[1].why.contains("another machine") && renames[2].why.contains("lower-case"), "{renames:?}");
    }

    #[test]
    fn node_ip_is_proposed_behind_nat() {
        let machines = [
            machine("a", 4, &["172.17.0.1", "10.0.0.1", "192.0.2.1"]),
            machine("b", 4, &["172.17.0.1", "10.0.0.2", "fd00::2"]),
        ];
        let ip = |address: &str, at| node_ip(&address.parse().unwrap(), at, &machines).map(|ip| ip.to_string());
        assert_eq!(ip("192.0.2.1", 0), None, "it's the machine's own");
        assert_eq!(ip("198.51.100.1", 0).as_deref(), Some("10.0.0.1"), "the address of a NAT");
        for address in ["127.0.0.1", "b.example", "fd00::2"] {
            assert_eq!(ip(address, 1).as_deref(), Some("10.0.0.2"), "{address}");
        }
    }
}
