//! `kubeadm join`: all machines become nodes in parallel, and [`promote`](super::promote) then makes some of them control
//! planes. An unfinished join is repeated only if it's certain that nothing gets lost.

use super::{
    etcd::{
        self,
        membership::{Member, member},
    },
    even, kubeadm, kubelet_certificate,
    kubelet_files::{self, kubelet_credentials},
    node_object::await_node,
    pki, register, restore,
};
use crate::{
    model::{
        run::{
            op::{Late, Op},
            plan::{Change, Refusal, Verdict},
            step::{Content, LateFile},
        },
        spec::{cluster::EndpointKind, etcd::EtcdLayout},
        state::{
            believed,
            live::{Cluster, Live},
        },
        value::mode::Mode,
    },
    pki::{SharedPath, is_bundle},
    render::kubeadm::{DISCOVERY_PATH, NodeFacts, ca_path, join, node_conf},
    shell,
    step::{Context, op, write},
};

/// kubeadm waits five minutes for the cluster, four for the kubelet, two for etcd and ten for the API server.
pub(super) const JOIN_S: u32 = 1800;

/// How far this machine has joined.
pub(super) enum State {
    Joined,
    /// It's a node, and has yet to become a control plane.
    Registered,
    /// It has nothing of a cluster.
    Bare,
    /// A join started but didn't finish, with what shows it.
    HalfDone(String),
    Refused(Refusal),
}

pub(super) fn state(context: &Context<'_>) -> State {
    let state = match context.cluster {
        Cluster::Absent | Cluster::HalfFormed { .. } if context.leads() => State::Joined,
        Cluster::Absent | Cluster::HalfFormed { .. } => before_the_cluster(context),
        Cluster::Live(live) => in_the_cluster(live, context),
        Cluster::Unknown { reason } => State::Refused(Refusal::unknown_state(
            format!("the state of the cluster is unknown: {reason}"),
            "check the control planes first: no node can join until the API answers",
        )),
    };
    match state {
        State::Joined | State::Refused(_) => state,
        _ if !context.node.is_control_plane() => state,
        _ if context.ca_crt.is_some_and(is_bundle) => refusal(
            "the cluster's CAs are being rotated, and kube-controller-manager as kubeadm configures it can't use two",
            "finish the rotation first: `kbootstrap certs rotate-ca`. Workers can join in the meantime",
        ),
        _ => even::refusal(context.spec).map_or(state, State::Refused),
    }
}

pub fn judge(context: &Context<'_>) -> Verdict {
    let joins = format!("+ node {} joins as {}", context.node.name, context.node.role);
    match state(context) {
        State::Joined => register::judge(context),
        State::Registered => Verdict::Satisfied,
        State::Refused(refusal) => Verdict::Refused(refusal),
        State::Bare => op::change(vec![joins], ops(context)),
        State::HalfDone(why) => {
            let diff = vec![
                format!("~ unfinished kubeadm join: {why}"),
                format!("- its files, moved to {}", write::ASIDE),
                joins,
            ];
            let check = refuse_voter(context);
            let aside = kubeadm::set_aside(
                "move the files of the unfinished join aside",
                &check,
                context.spec.etcd.of_kubeadm(),
                false,
            );
            let ops = [aside].into_iter().chain(ops(context)).collect();
            let disrupts =
                Some("the files of an unfinished kubeadm join are moved aside, and its pods stop".to_owned());
            Verdict::Change(Change { diff, ops, disrupts })
        }
    }
}

fn refusal(reason: impl Into<String>, hint: impl Into<String>) -> State {
    State::Refused(Refusal::new(reason, hint))
}

/// There is no cluster yet, so any state on a machine belongs to another one.
fn before_the_cluster(context: &Context<'_>) -> State {
    if context.seen.facts.kubernetes.has_state() {
        if let Some(from) = believed::restoring(context.spec, context.live(), context.facts) {
            return refusal(
                format!("a restore on {from} hasn't finished"),
                "run the same `kbootstrap restore` again. It starts over, and keeps everything that was moved aside",
            );
        }
        return refusal(
            "the machine has cluster state, but the inventory's control planes have none",
            "if that cluster no longer exists, reset this machine. Otherwise repair its control planes first",
        );
    }
    State::Bare
}

fn in_the_cluster(live: &Live, context: &Context<'_>) -> State {
    let (name, facts) = (&context.node.name, &context.seen.facts);
    let there = &facts.kubernetes;
    let has_kubelet_conf = context.has_joined();
    let node = live.nodes.get(name);
    if let Some(node) = node
        && node.machine_id != facts.identity.machine_id
    {
        return refusal(
            format!("the cluster's node {name} is another machine (machine-id {})", node.machine_id),
            format!(
                "if the old machine is gone, run `kbootstrap node replace {name} --dead`; otherwise, rename this one"
            ),
        );
    }
    if there.has_state() {
        match (&there.identity, context.identity) {
            (Some(its), Some(ours)) if its.id == ours.id => {}
            _ => return refusal("the machine has state of another cluster", "reset the machine first"),
        }
    }
    // A member that runs as a service has its own step, and continues whatever happens in this one.
    let wants_member = context.node.is_control_plane() && context.spec.etcd == EtcdLayout::Stacked;
    let member = if wants_member { member(context) } else { Member::None };
    let missing = missing_manifests(context);
    match (node.is_some(), has_kubelet_conf) {
        // If etcd can't answer right now, the health check will notice. Nothing of this node is missing.
        (true, true) if missing.is_empty() && (!wants_member || matches!(member, Member::Votes | Member::Unknown)) => {
            State::Joined
        }
        // Only its Node object was deleted.
        (false, true)
            if has_run_as_control_plane(context)
                && missing.is_empty()
                && (!wants_member || member == Member::Votes) =>
        {
            State::Joined
        }
        // A voting member is part of the quorum. Resetting it means removing a control plane, which must be requested.
        _ if member == Member::Votes => refusal(
            match missing.as_slice() {
                [] => format!("{name} is a voting etcd member but lacks its Node object or its kubelet configuration"),
                missing => format!("{name} is a voting etcd member but lacks {}", missing.join(", ")),
            },
            "restore what is missing from a backup, or remove this control plane and join it again",
        ),
        (false, _) if !there.has_state() => State::Bare,
        // Before anything is moved, it must be known whether the quorum depends on this machine.
        _ if member == Member::Unknown => refusal(
            "a kubeadm join didn't finish, and no control plane's etcd reports its members",
            "check etcd on the control planes: `crictl ps -a --name etcd`",
        ),
        (true, true) if member == Member::None && awaits_promotion(context) => State::Registered,
        (true, true) => State::HalfDone(match member {
            Member::Learns => "its etcd member doesn't vote".to_owned(),
            _ if wants_member && missing.is_empty() => "it has no etcd member".to_owned(),
            _ => format!("it lacks {}", missing.join(", ")),
        }),
        (true, false) => {
            State::HalfDone("the cluster has its Node object, but the machine has no kubelet.conf".to_owned())
        }
        (false, _) => State::HalfDone("the machine has kubeadm's files, but the cluster has no such node".to_owned()),
    }
}

fn has_run_as_control_plane(context: &Context<'_>) -> bool {
    context.node.is_control_plane() && context.seen.has_file(kubelet_files::CONFIG)
}

/// Whether a node has its kubelet's configuration and the shared CAs, and nothing else of a control plane.
fn awaits_promotion(context: &Context<'_>) -> bool {
    let there = &context.seen.facts.kubernetes;
    let has_more = there.configs != ["kubelet.conf"] || !there.manifests.is_empty() || there.etcd_data;
    context.seen.has_file(kubelet_files::CONFIG) && there.shared_pki.len() == SharedPath::ALL.len() && !has_more
}

fn missing_manifests(context: &Context<'_>) -> Vec<&'static str> {
    if !context.node.is_control_plane() {
        return Vec::new();
    }
    let mut wanted = vec!["kube-apiserver.yaml", "kube-controller-manager.yaml", "kube-scheduler.yaml"];
    // A member that is being converted is reported by its own step.
    let converting = || etcd::conversion::is_under_way(context.spec, context.live(), context.facts);
    if context.spec.etcd.manifest().is_some() && !converting() {
        wanted.push("etcd.yaml");
    }
    wanted.retain(|name| !context.seen.facts.kubernetes.has_manifest(name));
    wanted
}

/// A control plane gets the CAs first. Without them, the next run would take it for a worker.
fn ops(context: &Context<'_>) -> Vec<Op> {
    let cas = context.node.is_control_plane().then(|| pki::write_op(context.spec.etcd));
    cas.into_iter().chain([join_op(context)]).collect()
}

fn join_op(context: &Context<'_>) -> Op {
    let facts = NodeFacts { resolved_stub: context.seen.facts.os.resolved_stub };
    let mut inputs = vec![Late::Kubelet, Late::KubeletClient];
    let ca = match context.spec.endpoint.kind {
        // Another step writes it.
        EndpointKind::LocalProxy => ":".to_owned(),
        EndpointKind::External => {
            let known = context.text(&Content::Late(LateFile::ClusterCa));
            let source = match &known {
                Some(text) => write::Source::Text(text),
                None => {
                    inputs.push(Late::ClusterCa);
                    write::Source::Input(LateFile::ClusterCa.name())
                }
            };
            write::put(ca_path(context.spec), source, Mode::PUBLIC, write::ROOT)
        }
    };
    let conf = |ca: &str| node_conf(context.spec, ca, kubelet_files::KUBELET);
    // A new Node object gets a new pod subnet.
    let is_new_object = context.has_joined() && context.live_node().is_none();
    let forget = if is_new_object { restore::forget_subnet() + "\n" } else { String::new() };
    let script = [
        kubeadm::PROLOGUE,
        &forget,
        &shell::function("kb_write_certificates", &[kubelet_certificate::bring(), ca].join("\n")),
        &shell::function("kb_write_credentials", &kubelet_credentials()),
        &await_node(context, 240),
        &shell::file(
            include_str!("join/join.sh"),
            &[
                ("kb_role", &context.node.role),
                ("kb_config", &join(context.spec, context.node, facts)),
                ("kb_discovery", &DISCOVERY_PATH),
                ("kb_discovery_conf", &conf(ca_path(context.spec))),
                // On workers, kubeadm writes this CA certificate right before it starts the kubelet.
                ("kb_conf", &conf("/etc/kubernetes/pki/ca.crt")),
                ("kb_node", &context.node.name),
                ("kb_rejoins", &context.live_node().is_some()),
            ],
        ),
    ]
    .concat();
    op::node_with("kubeadm.join", "kubeadm join", script, JOIN_S, inputs)
}

/// Makes sure that the quorum doesn't depend on the files to be moved. If this machine is a voter, or etcd doesn't
/// answer although this control plane has a client certificate, nothing is touched.
fn refuse_voter(context: &Context<'_>) -> String {
    if !context.node.is_control_plane() || context.spec.etcd == EtcdLayout::Service {
        return String::new();
    }
    let (certificate, _) = context.spec.etcd.client_certificate();
    let refuse = shell::file(include_str!("join/refuse_voter.sh"), &[("kb_client_certificate", &certificate)]);
    format!("{}\n{refuse}", etcd::membership::functions(context))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        model::{state::facts::ClusterIdentity, value::net::Families},
        step::testing::{World, change, kinds, programs, reason, script, sh_with},
    };

    fn verdict(world: &World, node: &str) -> Verdict {
        world.judge(node, judge)
    }

    #[test]
    fn bare_nodes_join_by_their_role() {
        let world = World::bare();
        assert!(matches!(verdict(&world, "cp1"), Verdict::Satisfied), "kubeadm init runs there");
        let worker = change(verdict(&world, "w1"));
        assert_eq!(kinds(&worker), ["kubeadm.join"]);
        assert_eq!(worker.late(), [Late::Kubelet, Late::KubeletClient], "a token would be valid for any node's name");
        let control_plane = change(verdict(&world, "cp2"));
        assert_eq!(kinds(&control_plane), ["pki.write", "kubeadm.join"]);
        assert_eq!(control_plane.late(), [Late::SharedPki, Late::Kubelet, Late::KubeletClient]);
    }

    #[test]
    fn join_through_an_external_endpoint_needs_the_ca() {
        let mut world = World::bare();
        world.spec.endpoint.kind = EndpointKind::External;
        let always = [Late::Kubelet, Late::KubeletClient];
        assert_eq!(change(verdict(&world, "w1")).late(), [&[Late::ClusterCa][..], &always].concat());
        world.ca_crt = Some("PEM\n".into());
        assert_eq!(change(verdict(&world, "w1")).late(), always);
    }

    #[test]
    fn a_kubelet_starts_with_credentials_that_only_root_reads() {
        use std::os::unix::fs::PermissionsExt;
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path().to_str().unwrap();
        for name in ["kubelet-client.crt", "kubelet-client.key"] {
            std::fs::write(folder.path().join(name), format!("{name}\n")).unwrap();
        }
        let script = kubelet_credentials().replace("/var/lib", &format!("{root}/var/lib"));
        sh_with(&script, &[("KB_IN", root)]).unwrap();
        let current = format!("{root}{}", kubelet_files::KUBELET);
        assert_eq!(std::fs::read_to_string(&current).unwrap(), "kubelet-client.crt\nkubelet-client.key\n");
        assert_eq!(std::fs::metadata(&current).unwrap().permissions().mode() & 0o777, 0o600);
    }

    /// Its files must be moved aside even if the cluster has no Node object yet: kubeadm refuses to start again over them.
    #[test]
    fn a_join_that_fails_early_starts_over() {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path().to_str().unwrap();
        for name in ["kubelet.crt", "kubelet.key", "kubelet-client.crt", "kubelet-client.key"] {
            std::fs::write(folder.path().join(name), name).unwrap();
        }
        let join = change(verdict(&World::bare(), "w1"));
        let inside = |text: String, path: &str| text.replace(path, &format!("{root}{path}"));
        let script = ["/etc/", "/run/", "/var/lib/"].into_iter().fold(script(&join, 0).to_owned(), inside);
        let kubernetes = folder.path().join("etc/kubernetes");
        for (kubeadm, configured) in
            [("", false), ("mkdir -p \"$KB_IN/var/lib/kubelet\"; : > \"$KB_IN/var/lib/kubelet/config.yaml\"", true)]
        {
            let kubeadm =
                format!("[ -e {}/kubelet.conf ] && echo started >&2\n{kubeadm}\nexit 1", kubernetes.display());
            let path = programs(folder.path(), &[("kubeadm", &kubeadm)]);
            let error = sh_with(&script, &[("KB_IN", root), ("PATH", &path)]).unwrap_err();
            assert!(error.contains("started"), "{error}");
            let names = std::fs::read_dir(&kubernetes).unwrap().map(|file| file.unwrap().file_name());
            let names = names.map(|name| name.into_string().unwrap());
            let mut next = World::live("w1");
            next.seen.facts.kubernetes.manifests.clear();
            next.seen.facts.kubernetes.configs = names.filter(|name| name.ends_with(".conf")).collect();
            assert_eq!(matches!(verdict(&next, "w1"), Verdict::Satisfied), configured);
            next.live_mut().nodes.remove(&"w1".parse().unwrap());
            assert_eq!(kinds(&change(verdict(&next, "w1"))), ["node.set-aside", "kubeadm.join"]);
        }
    }

    #[test]
    fn node_in_the_cluster_does_not_join_again() {
        for node in ["cp2", "w1"] {
            assert!(matches!(verdict(&World::live(node), node), Verdict::Satisfied), "{node}");
        }
        let mut world = World::live("cp2");
        world.facts.clear();
        assert!(matches!(verdict(&world, "cp2"), Verdict::Satisfied), "etcd doesn't answer, but nothing is missing");
    }

    #[test]
    fn new_machine_joins_a_running_cluster() {
        let mut world = World::live("w1");
        world.live_mut().nodes.remove(&"w1".parse().unwrap());
        world.seen.facts.kubernetes = Default::default();
        assert_eq!(kinds(&change(verdict(&world, "w1"))), ["kubeadm.join"]);
    }

    #[test]
    fn interrupted_joins_are_moved_aside_and_repeated() {
        let mut learner = World::live("cp3");
        learner.etcd_mut().members[2].learner = true;
        let mut unstarted = World::live("cp3");
        unstarted.etcd_mut().members[2].name.clear();
        let mut no_member = World::live("cp3");
        no_member.etcd_mut().members.pop();
        let mut no_node = World::live("cp3");
        no_node.etcd_mut().members.pop();
        no_node.live_mut().nodes.remove(&"cp3".parse().unwrap());
        let mut no_kubelet_conf = World::live("cp3");
        no_kubelet_conf.etcd_mut().members.pop();
        no_kubelet_conf.seen.facts.kubernetes.configs.clear();
        for world in [learner, unstarted, no_member, no_node, no_kubelet_conf] {
            let change = change(verdict(&world, "cp3"));
            assert_eq!(kinds(&change), ["node.set-aside", "pki.write", "kubeadm.join"]);
            assert!(change.disrupts.is_some());
            assert!(script(&change, 0).contains("this machine is a voting member of etcd"));
        }
        let mut worker = World::live("w1");
        worker.live_mut().nodes.remove(&"w1".parse().unwrap());
        assert_eq!(kinds(&change(verdict(&worker, "w1"))), ["node.set-aside", "kubeadm.join"]);
    }

    /// A member keeps the address that it joined with, even if the inventory changes it later.
    #[test]
    fn voting_member_is_recognized_despite_another_address() {
        let mut world = World::live("cp2");
        world.spec.nodes[1].node_ips = Families::one("10.9.0.12".parse().unwrap());
        assert!(matches!(verdict(&world, "cp2"), Verdict::Satisfied));
    }

    /// The same check runs on the node itself, before anything is moved aside.
    #[test]
    fn a_voting_member_is_never_moved_aside() {
        let folder = tempfile::tempdir().unwrap();
        let certificate = folder.path().join("client.crt");
        std::fs::write(&certificate, "PEM").unwrap();
        let member = |name: &str, ip: &str, more: &str| {
            format!(r#"{{"ID":"1{ip}","name":"{name}","peerURLs":["https://10.0.0.{ip}:2380"]{more}}}"#)
        };
        let client = r#","clientURLs":["https://x:2379"]"#;
        let others = format!("{},{}", member("cp1", "11", client), member("cp3", "13", client));
        let check = |own: &str, node_ip: &str| {
            let mut world = World::live("cp2");
            world.spec.nodes[1].node_ips = Families::one(node_ip.parse().unwrap());
            let text = world.judge("cp2", refuse_voter);
            let text = text.replace(EtcdLayout::Stacked.client_certificate().0, certificate.to_str().unwrap());
            let curl = format!("printf '%s' '{{\"header\":{{}},\"members\":[{others}{own}]}}'");
            let path = programs(folder.path(), &[("curl", &curl)]);
            sh_with(&text, &[("PATH", &path)])
        };
        let votes = format!(",{}", member("cp2", "12", client));
        for node_ip in ["10.0.0.12", "10.9.0.12"] {
            assert!(check(&votes, node_ip).unwrap_err().contains("voting member of etcd"), "{node_ip}");
        }
        let elsewhere = format!(",{}", member("old", "12", client));
        assert!(check(&elsewhere, "10.0.0.12").is_err(), "a member of another name at this address");
        let learns = format!(",{}", member("cp2", "12", r#","clientURLs":["https://x:2379"],"isLearner":true"#));
        for half_done in ["", &learns, r#",{"ID":"112","peerURLs":["https://10.0.0.12:2380"]}"#] {
            check(half_done, "10.0.0.12").unwrap();
        }
    }

    #[test]
    fn incomplete_node_with_a_voting_member_is_refused() {
        let mut no_manifest = World::live("cp3");
        no_manifest.seen.facts.kubernetes.manifests.retain(|name| name != "etcd.yaml");
        assert_eq!(reason(verdict(&no_manifest, "cp3")), "cp3 is a voting etcd member but lacks etcd.yaml");
        let mut no_node = World::live("cp3");
        no_node.live_mut().nodes.remove(&"cp3".parse().unwrap());
        assert!(reason(verdict(&no_node, "cp3")).starts_with("cp3 is a voting etcd member"));
        let mut unknown = World::live("cp3");
        unknown.facts.clear();
        unknown.live_mut().nodes.remove(&"cp3".parse().unwrap());
        assert!(reason(verdict(&unknown, "cp3")).contains("no control plane's etcd reports"));
    }

    #[test]
    fn other_machines_and_other_clusters_are_refused() {
        let mut replaced = World::live("w1");
        replaced.seen.facts.identity.machine_id = "another".into();
        assert!(reason(verdict(&replaced, "w1")).contains("is another machine"));
        let mut foreign = World::live("w1");
        foreign.seen.facts.kubernetes.identity = Some(ClusterIdentity::lab(2));
        assert_eq!(reason(verdict(&foreign, "w1")), "the machine has state of another cluster");
        foreign.seen.facts.kubernetes.identity = None;
        assert_eq!(reason(verdict(&foreign, "w1")), "the machine has state of another cluster");
        let mut orphan = World::live("w1");
        orphan.cluster = Cluster::Absent;
        assert!(reason(verdict(&orphan, "w1")).contains("control planes have none"));
    }

    #[test]
    fn only_workers_join_during_a_ca_rotation() {
        for (node, joins) in [("cp2", false), ("w1", true)] {
            let mut world = World::live(node);
            world.live_mut().nodes.remove(&node.parse().unwrap());
            world.etcd_mut().members.remove(1);
            world.seen.facts.kubernetes = Default::default();
            world.ca_crt = Some("-----BEGIN CERTIFICATE-----\n".repeat(2));
            match joins {
                true => assert_eq!(kinds(&change(verdict(&world, node))), ["kubeadm.join"]),
                false => assert!(reason(verdict(&world, node)).contains("are being rotated")),
            }
        }
    }

    #[test]
    fn unknown_is_not_absent() {
        let mut world = World::bare();
        world.cluster = Cluster::Unknown { reason: "cp1 timed out".into() };
        assert!(reason(verdict(&world, "w1")).contains("cp1 timed out"));
    }
}
