//! kubelet's configuration on a node that has joined: the cluster's, which kubeadm writes when the node joins, with the
//! inventory's settings merged in. Also the certificate that it serves with.

use std::collections::BTreeMap;

use serde_json::Value;

use super::{
    certificates, kubelet_certificate,
    kubelet_files::{CONFIG, DUE, KUBELET, kubelet_credentials, restart_is_due},
    upgrade,
};
use crate::{
    cluster::config,
    model::{
        kubernetes::version::KubeVersion,
        run::{
            op::Late,
            plan::{Change, Verdict},
        },
        state::observe::{ContentRead, Read},
        value::mode::Mode,
    },
    render,
    step::{Context, diff, op, write},
};

const FLAGS: &str = "/var/lib/kubelet/kubeadm-flags.env";
/// kubeadm sets these for each node.
const NODES_OWN: [&str; 2] = ["containerRuntimeEndpoint", "resolvConf"];
/// Flags that only matter when a node registers itself.
const REGISTRATION: [&str; 2] = ["register-with-taints", "node-labels"];

pub fn reads() -> Vec<Read> {
    let file = |path: &str| Read::File { path: path.to_owned(), content: ContentRead::Always };
    let due = Read::File { path: DUE.to_owned(), content: ContentRead::Never };
    vec![file(CONFIG), file(FLAGS), kubelet_certificate::read(), certificates::read(), due]
}

pub fn judge(context: &Context<'_>) -> Verdict {
    let Some(live) = context.live() else { return Verdict::Satisfied };
    if !context.has_joined() || context.live_node().is_none() {
        return Verdict::Satisfied;
    }
    let Some(cluster) = &live.kubelet_config else { return Verdict::Satisfied };
    let (mut diff, mut puts) = (Vec::new(), Vec::new());
    let mut wanted = config::merged(cluster, &config::kubelet(context.spec));
    let found = context.seen.text(CONFIG).and_then(|text| render::yaml::read::<Value>(&text).ok());
    for key in NODES_OWN {
        if let Some(own) = found.as_ref().and_then(|found| found.get(key)) {
            wanted[key] = own.clone();
        }
    }
    // In an upgrade, the file that was found is from before kubeadm moved the flag there.
    if !context.spec.kubernetes().has_runtime_flag() {
        wanted["containerRuntimeEndpoint"] = context.spec.runtime_of(context.node).cri_socket().to_string().into();
    }
    let changes = match &found {
        Some(found) => config::both_ways(&wanted, found),
        None => vec![format!("+ {CONFIG}")],
    };
    if !changes.is_empty() {
        diff.extend(changes.iter().map(|change| format!("~ kubelet {change}")));
        let yaml = render::document(&wanted);
        puts.push(write::put(CONFIG, write::Source::Text(&yaml), Mode::PRIVATE, write::ROOT));
    }
    let (flags, changes) = flags(context);
    if !changes.is_empty() {
        diff.extend(changes);
        let line = format!("KUBELET_KUBEADM_ARGS=\"{flags}\"\n");
        puts.push(write::put(FLAGS, write::Source::Text(&line), Mode::PUBLIC, write::ROOT));
    }
    let mut inputs = Vec::new();
    if let Some(why) = kubelet_certificate::problem(context) {
        diff.push(format!("~ {}: {why}", kubelet_certificate::PATH));
        puts.push(kubelet_certificate::bring());
        inputs.push(Late::Kubelet);
    }
    if let Some(why) = certificates::lost_credentials(context.spec, context.node, context.seen) {
        diff.push(format!("~ {KUBELET}: {why}"));
        puts.push(kubelet_credentials());
        inputs.push(Late::KubeletClient);
    }
    let running = context.live_node().and_then(|node| node.kubelet.parse::<KubeVersion>().ok());
    // Its package goes back in an earlier step, or that step refuses.
    let ahead = running
        .filter(|running| *running > context.spec.kubernetes() && running.minor() == context.spec.kubernetes().minor());
    let due = context.seen.has_file(DUE) || ahead.is_some();
    if puts.is_empty() && !due {
        return Verdict::Satisfied;
    }
    if let Some(running) = ahead {
        diff.push(format!("~ restart kubelet: it runs {running}"));
    } else if puts.is_empty() {
        diff.push("~ restart kubelet: an interrupted run changed its configuration".to_owned());
    }
    let script = std::iter::once(restart_is_due()).chain(puts).collect::<Vec<_>>().join("\n");
    let write = op::node_with("kubelet.config", "write kubelet's configuration", script, op::QUICK_S, inputs);
    let ops = vec![write, upgrade::restart()];
    Verdict::Change(Change { diff, ops, disrupts: Some("kubelet restarts on a running node".to_owned()) })
}

/// The wanted flags, and how they differ from the current ones.
fn flags(context: &Context<'_>) -> (String, Vec<String>) {
    let facts = render::kubeadm::NodeFacts { resolved_stub: context.seen.facts.os.resolved_stub };
    let mut wanted = render::kubeadm::kubelet_flags(context.spec, context.node, facts);
    let text = context.seen.text(FLAGS).unwrap_or_default();
    let line = text.lines().find_map(|line| line.strip_prefix("KUBELET_KUBEADM_ARGS=")).unwrap_or_default();
    let found: BTreeMap<String, String> = line
        .trim_matches('"')
        .split_whitespace()
        .map(|word| {
            let (flag, value) = word.split_once('=').unwrap_or((word, "true"));
            (flag.trim_start_matches('-').to_owned(), value.to_owned())
        })
        .collect();
    for flag in REGISTRATION {
        if let Some(value) = found.get(flag) {
            wanted.insert(flag.to_owned(), value.clone());
        }
    }
    let words: Vec<String> = wanted.iter().map(|(flag, value)| format!("--{flag}={value}")).collect();
    (words.join(" "), diff::flags("kubelet", &found, &wanted))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::{
        model::{kubernetes::release::Release, spec::cluster::SecurityProfile},
        pki::SharedPki,
        step::testing::{World, change, script},
    };

    const ENV: &str = "KUBELET_KUBEADM_ARGS=\"--container-runtime-endpoint=unix:///run/containerd/containerd.sock \
                       --node-ip=10.0.0.21 --pod-infra-container-image=registry.k8s.io/pause:3.9 --resolv-conf=/etc/resolv.conf\"\n";

    fn world() -> World {
        let mut world = World::live("w1");
        world.spec.security = SecurityProfile::None;
        let config = json!({
            "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
            "cgroupDriver": "systemd", "rotateCertificates": true, "clusterDNS": ["10.96.0.10"], "syncFrequency": "0s",
            "authentication": {"anonymous": {"enabled": false}}, "authorization": {"mode": "Webhook"},
            "imageGCHighThresholdPercent": 75, "imageGCLowThresholdPercent": 70,
        });
        world.file(CONFIG, &render::document(&config));
        world.file(FLAGS, ENV);
        world.live_mut().kubelet_config = Some(config);
        world
    }

    #[test]
    fn config_written_by_kubeadm_is_satisfied() {
        assert!(matches!(world().judge("w1", judge), Verdict::Satisfied));
        let mut bare = world();
        bare.seen.facts.kubernetes.configs.clear();
        bare.seen.files.clear();
        assert!(matches!(bare.judge("w1", judge), Verdict::Satisfied), "kubeadm writes it during the join");
    }

    #[test]
    fn manual_changes_are_reported_and_reverted() {
        let mut world = world();
        let text = world.seen.text(CONFIG).unwrap().replace("systemd", "cgroupfs") + "maxPods: 5\nresolvConf: /x\n";
        world.file(CONFIG, &text);
        world.file(FLAGS, &ENV.replace("--node-ip=10.0.0.21 ", "--v=9 "));
        let repair = change(world.judge("w1", judge));
        assert_eq!(
            repair.diff,
            [
                "~ kubelet cgroupDriver: found cgroupfs, wanted systemd",
                "~ kubelet maxPods: found 5, wanted nothing",
                "+ kubelet --node-ip=10.0.0.21",
                "- kubelet --v=9",
            ]
        );
        let script = script(&repair, 0);
        assert!(script.contains("resolvConf: /x") && !script.contains("maxPods"), "{script}");
    }

    /// The cluster's configuration has the `resolvConf` of the node where `kubeadm init` ran. On a node with another
    /// one, only the flag overrides it, so an upgrade must keep the flag.
    #[test]
    fn every_version_keeps_the_nodes_own_resolv_conf() {
        for (version, pause) in [("1.30.14", "3.9"), ("1.31.13", "3.10")] {
            let mut world = world();
            world.spec.release = Release::of(version.parse().unwrap()).unwrap();
            world.file(FLAGS, &ENV.replace("pause:3.9", &format!("pause:{pause}")));
            assert!(matches!(world.judge("w1", judge), Verdict::Satisfied), "{version}");
        }
    }

    #[test]
    fn inventory_overrides_the_cluster_config() {
        let mut world = world();
        world.spec.overrides.kubelet = json!({"maxPods": 200}).as_object().unwrap().clone();
        assert_eq!(change(world.judge("w1", judge)).diff, ["~ kubelet maxPods: found nothing, wanted 200"]);
    }

    #[test]
    fn certificate_from_another_ca_is_replaced() {
        let mut world = world();
        let made = SharedPki::generate(time::OffsetDateTime::now_utc(), &mut rand::rng()).unwrap();
        world.ca_crt = Some(made.kubernetes.certificate);
        world.file(kubelet_certificate::PATH, &made.etcd.certificate);
        let renewal = change(world.judge("w1", judge));
        assert_eq!(renewal.diff, ["~ /var/lib/kubelet/pki/kubelet.crt: it isn't signed by the cluster's CA"]);
        assert_eq!((renewal.late(), renewal.ops[1].kind), (vec![Late::Kubelet], upgrade::RESTART));
    }

    #[test]
    fn restart_left_by_an_interrupted_run_is_due() {
        let mut world = world();
        world.file(DUE, "");
        assert!(change(world.judge("w1", judge)).diff[0].contains("restart kubelet"));
    }
}
