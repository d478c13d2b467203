//! `kubeadm init` on the first control plane only, and the phases that an interrupted init left out.

use super::{etcd, kubeadm, kubelet_certificate, policies, restore};
use crate::{
    facts::control_plane,
    model::{
        run::{
            op::{Late, Op},
            plan::{Change, Refusal, Verdict},
        },
        spec::etcd::EtcdLayout,
        state::live::{Cluster, Live},
    },
    render::etcd::{credentials, seals},
    shell,
    step::{Context, op},
};

/// kubeadm waits four minutes for the kubelet and ten for the API server, and images may have to be pulled first.
const INIT_S: u32 = 1800;

pub fn judge(context: &Context<'_>) -> Verdict {
    if !context.node.is_control_plane() {
        return Verdict::Satisfied;
    }
    match context.cluster {
        // Never initialize while the state is unknown: that could create a second cluster with the same name.
        Cluster::Unknown { reason } => Verdict::Refused(Refusal::unknown_state(
            format!("the state of the cluster is unknown: {reason}"),
            "kbootstrap won't create a cluster until every control plane of the inventory answers",
        )),
        Cluster::Live(live) => finish(live, context),
        Cluster::Absent if context.leads() && context.spec.voters().is_multiple_of(2) => op::refused(
            format!("{} etcd members: a new cluster needs an odd number", context.spec.voters()),
            "add a control plane or a worker for the witness, or make one a worker. `kbootstrap check` explains why",
        ),
        Cluster::Absent if context.leads() => {
            let from = if context.seen.facts.kubernetes.restoring { ", from the snapshot on this node" } else { "" };
            let diff = vec![format!("+ cluster {}, created on this node{from}", context.spec.name)];
            op::change(diff, vec![init_op(context)])
        }
        Cluster::HalfFormed { node, reason } if *node == context.node.name => {
            let diff = vec![
                format!("~ unfinished kubeadm init: {reason}"),
                format!("- its files, moved to {}", crate::step::write::ASIDE),
                format!("+ cluster {}, created on this node", context.spec.name),
            ];
            let check = check_unfinished(context);
            let aside = kubeadm::set_aside(
                "move the files of the unfinished init aside",
                &check,
                context.spec.etcd.of_kubeadm(),
                true,
            );
            let disrupts = Some("the files of an unfinished kubeadm init are moved aside".to_owned());
            Verdict::Change(Change { diff, ops: vec![aside, init_op(context)], disrupts })
        }
        Cluster::Absent | Cluster::HalfFormed { .. } => Verdict::Satisfied,
    }
}

fn init_op(context: &Context<'_>) -> Op {
    let etcd = context.spec.etcd;
    let restoring = context.seen.facts.kubernetes.restoring;
    let before = match (etcd, restoring) {
        (EtcdLayout::Stacked, true) => restore::before_init(context),
        (EtcdLayout::Stacked, false) if seals(context.spec) => etcd::alone::found(context),
        (EtcdLayout::Stacked, false) => String::new(),
        (EtcdLayout::Service, true) => etcd::client::before_kubeadm(context),
        (EtcdLayout::Service, false) => {
            let refuse = shell::file(include_str!("init/refuse_cluster.sh"), &[]);
            let before = [etcd::client::before_kubeadm(context), asking(etcd), refuse];
            before.into_iter().chain(etcd::old_entries::skip_at_founding(context)).collect::<Vec<_>>().join("\n")
        }
    };
    let after = if restoring { restore::after_init(context) } else { String::new() };
    let proxy = if context.spec.network.kube_proxy { "" } else { ",addon/kube-proxy" };
    let options =
        format!("--skip-phases=show-join-command{proxy} --ignore-preflight-errors={}", kubeadm::ETCD_FOLDER_CHECK);
    let use_endpoint = match context.spec.kubernetes().has_kubelet_local_mode() {
        true => shell::file(include_str!("init/use_endpoint.sh"), &[("kb_endpoint", &context.spec.endpoint)]),
        false => String::new(),
    };
    let script = [
        kubeadm::refuse_over_state(
            etcd.of_kubeadm(),
            &["/etc/kubernetes/kubelet.conf", "/etc/kubernetes/manifests/kube-apiserver.yaml"],
        ),
        kubeadm::PROLOGUE.to_owned(),
        kubeadm::config_file(context),
        before,
        kubelet_certificate::bring(),
        policies::write(context.spec),
        kubeadm::run(&format!("init --config \"$KB_IN/kubeadm.yaml\" {options}")),
        use_endpoint,
        after,
    ]
    .join("\n");
    op::node_with("kubeadm.init", "kubeadm init", script, INIT_S, vec![Late::Kubelet, Late::BootstrapToken])
}

/// The shell function `kb_ask_for_config`, which asks this machine's etcd member for kubeadm's configuration.
fn asking(etcd: EtcdLayout) -> String {
    credentials(etcd) + &shell::file(include_str!("init/config.sh"), &[("kb_member", &EtcdLayout::local_url())]) + "\n"
}

/// Shell code that checks again, on the node, that init never finished.
fn check_unfinished(context: &Context<'_>) -> String {
    let etcd = context.spec.etcd;
    let server = std::net::SocketAddr::new(context.node.node_ip(), crate::model::spec::cluster::API_SERVER_PORT);
    let check = shell::file(
        include_str!("init/check_unfinished.sh"),
        &[("kb_etcd_data", &etcd.data_folder()), ("kb_server", &format!("https://{server}"))],
    );
    asking(etcd) + &control_plane::blank_check() + &check
}

/// The late phases of `kubeadm init`, for what a running cluster lacks. Each of them can be repeated.
fn finish(live: &Live, context: &Context<'_>) -> Verdict {
    if !context.leads() {
        return Verdict::Satisfied;
    }
    let (mut diff, mut phases) = (Vec::new(), Vec::new());
    if !live.cluster_info {
        diff.push("+ kube-public/cluster-info and the permissions that joining nodes need".to_owned());
        phases.extend(["upload-config all", "bootstrap-token"]);
    }
    if live.nodes.get(&context.node.name).is_some_and(|node| !node.is_control_plane()) {
        diff.push(format!("~ {}: marked as a control plane", context.node.name));
        phases.push("mark-control-plane");
    }
    let mut addons = Vec::new();
    if live.coredns.is_none() {
        addons.push("coredns");
    }
    if context.spec.network.kube_proxy && !live.daemon_sets.contains_key("kube-system/kube-proxy") {
        addons.push("kube-proxy");
    }
    diff.extend(addons.iter().map(|addon| format!("+ {addon}")));
    let addons: Vec<String> = addons.iter().map(|addon| format!("addon {addon}")).collect();
    phases.extend(addons.iter().map(String::as_str));
    if diff.is_empty() {
        return Verdict::Satisfied;
    }
    let mut script = vec![kubeadm::PROLOGUE.to_owned(), kubeadm::config_file(context)];
    let run = |phase: &str| kubeadm::run(&format!("init phase {phase} --config \"$KB_IN/kubeadm.yaml\""));
    script.extend(phases.into_iter().map(run));
    let what = "finish kubeadm init";
    op::change(diff, vec![op::node_with("kubeadm.finish", what, script.join("\n"), INIT_S, vec![Late::BootstrapToken])])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::step::testing::{World, change, kinds, programs, reason, script, sh_with};

    fn verdict(world: &World, node: &str) -> Verdict {
        world.judge(node, judge)
    }

    #[test]
    fn only_the_leader_of_an_absent_cluster_runs_init() {
        let world = World::bare();
        let init = change(verdict(&world, "cp1"));
        assert_eq!((kinds(&init), init.late()), (vec!["kubeadm.init"], vec![Late::Kubelet, Late::BootstrapToken]));
        for node in ["cp2", "w1"] {
            assert!(matches!(verdict(&world, node), Verdict::Satisfied), "{node}");
        }
        assert!(matches!(verdict(&World::live("cp1"), "cp1"), Verdict::Satisfied));
        let mut unknown = World::bare();
        unknown.cluster = Cluster::Unknown { reason: "cp3: no route".into() };
        assert!(reason(verdict(&unknown, "cp1")).contains("cp3: no route"));
    }

    #[test]
    fn new_service_with_etcd_3_6_takes_a_snapshot_first() {
        let mut world = World::bare();
        world.spec.etcd = EtcdLayout::Service;
        for (release, takes) in [("1.33", false), ("1.34", true), ("1.36", true), ("1.37", false)] {
            world.spec.release = release.parse().unwrap();
            assert_eq!(script(&change(verdict(&world, "cp1")), 0).contains("kb_has_snapshot"), takes, "{release}");
        }
    }

    #[test]
    fn init_starts_from_a_restored_snapshot() {
        let mut world = World::bare();
        world.seen.facts.kubernetes.restoring = true;
        let init = change(verdict(&world, "cp1"));
        assert!(init.diff[0].ends_with("from the snapshot on this node"), "{:?}", init.diff);
        let text = script(&init, 0);
        let at = |word: &str| text.find(word).unwrap_or_else(|| panic!("no {word:?} in {text}"));
        assert!(at("already has a cluster") < at("snapshot restore"), "never overwrites other data");
        assert!(
            at("kb_peer=https://10.0.0.11:2380") < at("kubeadm init --config")
                && at("kubeadm init --config") < at("delete \"$kb_node\"")
        );
        // Flannel restarts only after the old nodes are deleted, so that it doesn't read them again.
        assert!(at("delete \"$kb_node\"") < at("-n kube-flannel delete pods -l 'app.kubernetes.io/name=kube-flannel'"));
        let checked = std::process::Command::new("sh").args(["-n", "-c", text]).status().unwrap();
        assert!(checked.success());
    }

    #[test]
    fn half_formed_cluster_is_moved_aside_on_its_node() {
        let mut world = World::bare();
        world.cluster = Cluster::HalfFormed { node: "cp2".parse().unwrap(), reason: "no kubeadm-config".into() };
        assert!(matches!(verdict(&world, "cp1"), Verdict::Satisfied));
        let again = change(verdict(&world, "cp2"));
        assert_eq!(kinds(&again), ["node.set-aside", "kubeadm.init"]);
        assert!(again.disrupts.is_some());
    }

    #[test]
    fn interrupted_init_is_completed_by_its_phases() {
        let mut world = World::live("cp1");
        world.live_mut().coredns = None;
        world.live_mut().cluster_info = false;
        let finish = change(verdict(&world, "cp1"));
        assert_eq!(kinds(&finish), ["kubeadm.finish"]);
        let text = script(&finish, 0);
        for phase in ["upload-config all", "bootstrap-token", "addon coredns"] {
            assert!(text.contains(&format!("init phase {phase} ")), "{phase}");
        }
        assert!(!text.contains("addon kube-proxy"));
    }

    /// Files are moved aside only after an answer that proves it, never because there was no answer.
    #[test]
    fn only_an_answer_proves_that_init_never_finished() {
        let world = World::bare();
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path().join("root");
        std::fs::create_dir_all(root.join("etcd/member")).unwrap();
        std::fs::write(root.join("admin.conf"), "x").unwrap();
        let check = world
            .judge("cp1", check_unfinished)
            .replace("/var/lib/etcd", root.join("etcd").to_str().unwrap())
            .replace("/etc/kubernetes/admin.conf", root.join("admin.conf").to_str().unwrap());
        let run = |kubectl: &str, curl: &str| {
            let path = programs(folder.path(), &[("kubectl", kubectl), ("curl", curl)]);
            sh_with(&check, &[("PATH", &path)]).is_ok()
        };
        let (silent, down) = ("echo 'connection refused' >&2; exit 1", "exit 7");
        assert!(!run(silent, down), "no answer");
        assert!(!run("echo configmap/kubeadm-config", r#"echo '{"header":{}}'"#), "the API has it");
        assert!(!run(silent, r#"echo '{"header":{},"count":"1"}'"#), "etcd has it");
        assert!(!run(silent, "echo something else"), "not etcd's answer");
        assert!(!run("echo 'Error from server (Forbidden)' >&2; exit 1", down), "forbidden is no answer");
        assert!(run("echo 'Error from server (NotFound): configmaps' >&2; exit 1", down));
        assert!(run(silent, r#"echo '{"header":{}}'"#));
        let member = root.join("etcd/member");
        let log = |written: usize| {
            std::fs::create_dir_all(member.join("wal")).unwrap();
            let bytes = [vec![1; written], vec![0; 2 << 20]].concat();
            std::fs::write(member.join("wal/0000000000000000-0000000000000000.wal"), bytes).unwrap();
        };
        log(5000);
        assert!(!run(silent, down), "etcd has written entries");
        log(100);
        assert!(run(silent, down), "etcd has only created its log");
        std::fs::create_dir(member.join("snap")).unwrap();
        std::fs::write(member.join("snap/db"), "\0/registry/secrets\0").unwrap();
        assert!(!run(silent, down), "only the log is lost");
        std::fs::write(member.join("snap/db"), "\0members\0").unwrap();
        assert!(run(silent, down), "the database has no objects");
        std::fs::write(member.join("snap/1-1.snap"), "").unwrap();
        assert!(!run(silent, down), "etcd was restored");
        std::fs::remove_dir_all(member).unwrap();
        assert!(run(silent, down), "etcd never wrote anything");
    }
}
