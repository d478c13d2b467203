//! The flags, policies and additional volumes of a control plane's components, as kubeadm writes them and the inventory wants
//! them. Manual changes are reverted in the manifest, everything else in it stays, and kubelet restarts only that component.
//! If it doesn't become healthy, it gets its last manifest back.

pub(super) mod health;
mod manifest;
pub(super) mod rewrite;

use super::{etcd, policies, strays};
use crate::{
    model::{
        run::plan::{Change, Verdict},
        spec::etcd::EtcdLayout,
        state::observe::{ContentRead, Read},
    },
    render::static_pods::Component,
    step::{Context, op},
};
use rewrite::{last_good, mend};

pub fn reads() -> Vec<Read> {
    let files = |component: Component| {
        let last_good = Read::File { path: last_good(component), content: ContentRead::Never };
        [Read::File { path: component.manifest(), content: ContentRead::Always }, last_good]
    };
    Component::ALL.into_iter().flat_map(files).chain([policies::read(), strays::read()]).collect()
}

pub fn judge(context: &Context<'_>) -> Verdict {
    judge_only(context, &Component::ALL)
}

/// Judges only these components.
pub fn judge_only(context: &Context<'_>, components: &[Component]) -> Verdict {
    // Until the node is in the cluster, kubeadm still writes the manifests.
    if !context.node.is_control_plane() || !context.has_joined() || context.live_node().is_none() {
        return Verdict::Satisfied;
    }
    let (mut diff, mut ops, mut restarts) = (Vec::new(), Vec::new(), Vec::new());
    let missing = policies::missing(context);
    if !missing.is_empty() && components.contains(&Component::ApiServer) {
        diff.extend(missing.iter().map(|path| format!("+ {path}")));
        let write = policies::write(context.spec);
        ops.push(op::node("policies.write", "write the API server's policies", write, op::QUICK_S));
    }
    for &component in components {
        let is_etcd = component == Component::Etcd;
        if is_etcd && (context.spec.etcd != EtcdLayout::Stacked || etcd::guard::must_wait(context).is_some()) {
            continue;
        }
        let change = match is_etcd && context.seen.facts.kubernetes.etcd_state.trouble.is_some() {
            true => Ok(etcd::repair::of_pod(context)),
            false => mend(context, component),
        };
        match change {
            Ok(None) => {}
            Ok(Some(change)) => {
                diff.extend(change.diff);
                ops.extend(change.ops);
                ops.extend(etcd::maintenance::make_room(context).filter(|_| is_etcd));
                restarts.push(component.name());
            }
            Err(why) => {
                return op::refused(
                    format!("{} isn't a valid manifest: {why}", component.manifest()),
                    "let kubeadm write it again: see `kubeadm init phase control-plane --help`",
                );
            }
        }
    }
    if ops.is_empty() {
        return Verdict::Satisfied;
    }
    if let Some(refusal) = strays::refusal(context).filter(|_| !restarts.is_empty()) {
        return Verdict::Refused(refusal);
    }
    let disrupts = (!restarts.is_empty()).then(|| format!("{} restarts on a control plane", restarts.join(", ")));
    Verdict::Change(Change { diff, ops, disrupts })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::{manifest::Manifest, rewrite::LAST_GOOD, *};
    use crate::{
        model::kubernetes::release::Release,
        node::rotate,
        render::{
            images,
            static_pods::{flags, volumes},
        },
        step::testing::{World, change, in_no_time, kinds, programs, reason, script, sh_with},
    };

    fn manifest(world: &World, component: Component, edit: impl Fn(&mut Vec<String>)) -> String {
        let node = world.spec.node(&"cp2".parse().unwrap()).unwrap();
        let flags = flags(&world.spec, node, component);
        let mut words: Vec<String> = flags.iter().map(|(flag, value)| format!("--{flag}={value}")).collect();
        edit(&mut words);
        let image = images::of_component(&world.spec, component);
        let command: String = words.iter().map(|word| format!("    - {word}\n")).collect();
        let text = format!(
            "apiVersion: v1\nkind: Pod\nspec:\n  containers:\n  - command:\n    - {name}\n{command}    image: {image}\n    \
             name: {name}\n  hostNetwork: true\n",
            name = component.name()
        );
        let mut manifest = Manifest::read(&text).unwrap();
        for volume in volumes(&world.spec, component) {
            manifest.mount(&volume);
        }
        manifest.text()
    }

    #[test]
    fn another_repository_brings_no_other_minor_version_of_etcd() {
        let mut world = World::live("cp2");
        world.spec.release = "1.36".parse().unwrap();
        let text = manifest(&world, Component::Etcd, |_| {}).replace("registry.k8s.io", "old.example");
        world.file(&Component::Etcd.manifest(), &text);
        assert!(change(world.judge("cp2", judge)).diff.concat().contains("etcd image"));
        world.spec.release = "1.37".parse().unwrap();
        let verdict = world.judge("cp2", judge);
        assert!(matches!(verdict, Verdict::Satisfied), "{verdict:?}");
    }

    fn world() -> World {
        let mut world = World::live("cp2");
        for component in Component::ALL {
            let text = manifest(&world, component, |_| {});
            world.file(&component.manifest(), &text);
        }
        world
    }

    #[test]
    fn manifests_written_by_kubeadm_are_satisfied() {
        let mut world = world();
        assert!(matches!(world.judge("cp2", judge), Verdict::Satisfied));
        let text = manifest(&world, Component::Etcd, |words| {
            words.push("--initial-cluster=cp1=https://10.0.0.11:2380".into());
        });
        world.file(&Component::Etcd.manifest(), &text);
        assert!(matches!(world.judge("cp2", judge), Verdict::Satisfied));
    }

    #[test]
    fn first_member_may_not_start_a_new_cluster() {
        let mut world = world();
        let text = manifest(&world, Component::Etcd, |words| words.retain(|word| !word.contains("cluster-state")));
        world.file(&Component::Etcd.manifest(), &text);
        assert_eq!(change(world.judge("cp2", judge)).diff, ["+ etcd --initial-cluster-state=existing"]);
    }

    #[test]
    fn manual_flag_changes_are_reported_and_reverted() {
        let mut world = world();
        let text = manifest(&world, Component::ApiServer, |words| {
            words.retain(|word| !word.starts_with("--shutdown-delay"));
            words.push("--anonymous-auth=false".into());
            for word in words.iter_mut().filter(|word| word.starts_with("--authorization-mode")) {
                *word = "--authorization-mode=AlwaysAllow".into();
            }
        });
        world.file(&Component::ApiServer.manifest(), &text);
        let repair = change(world.judge("cp2", judge));
        assert_eq!(
            repair.diff,
            [
                "~ kube-apiserver --authorization-mode: AlwaysAllow -> Node,RBAC",
                "+ kube-apiserver --shutdown-delay-duration=10s",
                "- kube-apiserver --anonymous-auth=false",
            ]
        );
        assert_eq!(kinds(&repair), ["static-pod.write"]);
        assert!(repair.disrupts.is_some(), "one control plane at a time");
        let script = script(&repair, 0);
        assert!(script.contains("--authorization-mode=Node,RBAC") && script.contains("hostNetwork: true"), "{script}");
        assert!(!script.contains("anonymous-auth"));
    }

    /// The script that reverts `--v=9` of the scheduler, in a folder instead of on a node. Every manifest gets a new container
    /// at once, and the component is healthy if `curl` prints 200.
    struct Restart {
        folder: tempfile::TempDir,
        script: String,
    }

    impl Restart {
        fn new() -> Self {
            let mut world = world();
            let changed = manifest(&world, Component::Scheduler, |words| words.push("--v=9".into()));
            world.file(&Component::Scheduler.manifest(), &changed);
            let repair = change(world.judge("cp2", judge));
            let folder = tempfile::tempdir().unwrap();
            let at = folder.path().to_str().unwrap();
            std::fs::write(folder.path().join("kube-scheduler.yaml"), changed).unwrap();
            let script = script(&repair, 0)
                .replace(LAST_GOOD, &format!("{at}/good"))
                .replace("/etc/kubernetes/manifests", at)
                .replace("/run/kbootstrap", at);
            let script = in_no_time(folder.path(), &script.replace("kb_until 300", "kb_until 3"));
            Self { folder, script }
        }

        fn run(&self, script: &str, curl: &str) -> Result<String, String> {
            let manifest = self.folder.path().join("kube-scheduler.yaml");
            let crictl = format!("stat -c %z {} | tr -d ' '", manifest.display());
            let curl = curl.replace("MANIFEST", manifest.to_str().unwrap());
            let path = programs(self.folder.path(), &[("crictl", &crictl), ("curl", &curl)]);
            sh_with(script, &[("PATH", &path)])
        }

        /// Whether the manifest has the old flag, and whether a last good one is kept.
        fn left(&self) -> (bool, bool) {
            let text = std::fs::read_to_string(self.folder.path().join("kube-scheduler.yaml")).unwrap();
            (text.contains("--v=9"), self.folder.path().join("good/kube-scheduler.yaml").exists())
        }
    }

    #[test]
    fn broken_manifest_is_replaced_by_the_last_good_one() {
        let restart = Restart::new();
        restart.run(&restart.script, "echo 200").unwrap();
        assert_eq!(restart.left(), (false, false));

        let restart = Restart::new();
        let only_old = "if grep -q -e --v=9 MANIFEST; then echo 200; else echo 500; fi";
        let error = restart.run(&restart.script, only_old).unwrap_err();
        assert!(error.contains("/kube-scheduler.yaml is back, and kube-scheduler works again"), "{error}");
        assert_eq!(restart.left(), (true, false));

        let restart = Restart::new();
        let error = restart.run(&restart.script, "echo 500").unwrap_err();
        assert!(error.contains("kube-scheduler isn't healthy with its new manifest"), "{error}");
        assert_eq!(restart.left(), (false, false), "the old one didn't work either");
    }

    #[test]
    fn kubelet_that_does_not_start_the_new_pod_is_restarted() {
        let restart = Restart::new();
        let log = restart.folder.path().join("restarts");
        let [systemctl, crictl] = ["echo \"$*\" >> LOG", "[ ! -e LOG ] || echo new"]
            .map(|program| program.replace("LOG", log.to_str().unwrap()));
        let fakes = [("systemctl", systemctl.as_str()), ("crictl", &crictl), ("curl", "echo 200")];
        let path = programs(restart.folder.path(), &fakes);
        sh_with(&restart.script.replace("kb_until 3 ", "kb_until 40 "), &[("PATH", &path)]).unwrap();
        assert_eq!(std::fs::read_to_string(log).unwrap(), "restart kubelet.service\n");
    }

    #[test]
    fn the_manifest_of_a_busy_component_is_kept() {
        let restart = Restart::new();
        let busy =
            "echo >> MANIFEST.asked; [ $(wc -l < MANIFEST.asked) -gt 20 ] && grep -q -e --v=9 MANIFEST && echo 200";
        restart.run(&restart.script, busy).unwrap_err();
        assert_eq!(restart.left(), (true, false));
    }

    /// A run that was interrupted after it had written the manifest: the next one must not wait for yet another container, and
    /// still knows the last good manifest.
    #[test]
    fn second_run_detects_whether_the_restart_is_complete() {
        for (curl, is_back) in [("echo 200", false), ("grep -q -e --v=9 MANIFEST && echo 200", true)] {
            let restart = Restart::new();
            let interrupted = restart.script.replace("if kb_until 3", "exit 9\nif kb_until 3");
            restart.run(&interrupted, "echo 200").unwrap_err();
            assert_eq!(restart.left(), (false, true));
            assert_eq!(restart.run(&restart.script, curl).is_err(), is_back);
            assert_eq!(restart.left(), (is_back, false));
        }
        let mut world = world();
        world.file(&last_good(Component::Scheduler), "");
        let repair = change(world.judge("cp2", judge));
        assert_eq!(repair.diff, ["~ kube-scheduler: an interrupted run changed its manifest"]);
    }

    /// A changed policy is another file, which only the restarted API server uses.
    #[test]
    fn policies_are_written_before_the_flag_that_needs_them() {
        let mut world = world();
        let digests = |spec: &crate::model::spec::cluster::ClusterSpec| {
            let line = |policy: crate::render::security::Policy| {
                format!("{}  {}\n", crate::model::value::hex::sha256(policy.text.as_bytes()), policy.path)
            };
            let stdout = crate::render::security::policies(spec).into_iter().map(line).collect::<String>().into_bytes();
            crate::model::state::observe::CommandSeen { code: 0, stdout }
        };
        let there = digests(&world.spec);
        world.seen.commands.insert("policies".into(), there);
        assert!(matches!(world.judge("cp2", judge), Verdict::Satisfied));
        let table = json!({"rules": [{"level": "Request"}]});
        world.spec.overrides.audit_policy = table.as_object().unwrap().clone();
        let repair = change(world.judge("cp2", judge));
        assert_eq!(kinds(&repair), ["policies.write", "static-pod.write"]);
        assert!(repair.diff[0].starts_with("+ /etc/kubernetes/policies/audit-"), "{:?}", repair.diff);
        assert!(repair.diff[1].starts_with("~ kube-apiserver --audit-policy-file: "), "{:?}", repair.diff);
    }

    /// Somebody upgraded the component after the interruption.
    #[test]
    fn another_version_is_never_restored() {
        let restart = Restart::new();
        let interrupted = restart.script.replace("if kb_until 3 1 kb_decided", "exit 9\nif kb_until 3 1 kb_decided");
        restart.run(&interrupted, "echo 200").unwrap_err();
        let good = restart.folder.path().join("good/kube-scheduler.yaml");
        std::fs::write(&good, std::fs::read_to_string(&good).unwrap().replace(":v1.", ":v0.")).unwrap();
        let error = restart.run(&restart.script, "echo 500").unwrap_err();
        assert!(error.contains("kube-scheduler isn't healthy with its new manifest"), "{error}");
        assert_eq!(restart.left(), (false, true));
    }

    #[test]
    fn manual_volume_with_the_same_path_is_replaced() {
        let mut world = world();
        let text = manifest(&world, Component::ApiServer, |_| {}).replace("name: audit-logs", "name: by-hand");
        let text = text.replace("mountPath: /var/log/kubernetes/audit", "mountPath: /var/log/kubernetes/audit/");
        world.file(&Component::ApiServer.manifest(), &text);
        let repair = change(world.judge("cp2", judge));
        assert_eq!(repair.diff, ["+ kube-apiserver volume /var/log/kubernetes/audit"]);
        assert_eq!(script(&repair, 0).matches("mountPath: /var/log/kubernetes/audit").count(), 1);
    }

    #[test]
    fn additional_volumes_are_mounted() {
        let mut world = world();
        let path = "/etc/oidc";
        let volume =
            json!({"name": "oidc", "hostPath": path, "mountPath": path, "readOnly": true, "pathType": "Directory"});
        let table = json!({"scheduler": {"extraVolumes": [volume]}});
        world.spec.overrides.cluster = table.as_object().unwrap().clone();
        let repair = change(world.judge("cp2", judge));
        assert_eq!(repair.diff, ["+ kube-scheduler volume /etc/oidc"]);
        let script = script(&repair, 0);
        assert!(script.contains("readOnly: true") && script.contains("path: /etc/oidc"), "{script}");
        let text = script.split_once("kb_text='").unwrap().1.split_once('\'').unwrap().0.to_owned();
        world.file(&Component::Scheduler.manifest(), &text);
        assert!(matches!(world.judge("cp2", judge), Verdict::Satisfied));
    }

    #[test]
    fn other_images_are_repaired_but_versions_are_not() {
        let mut world = world();
        let path = Component::Scheduler.manifest();
        let text = manifest(&world, Component::Scheduler, |_| {});
        world.file(&path, &text.replace("v1.30.14", "v1.30.13"));
        assert!(matches!(world.judge("cp2", judge), Verdict::Satisfied));
        world.file(&path, &text.replace("registry.k8s.io/", "evil.example:5000/"));
        let repair = change(world.judge("cp2", judge));
        assert_eq!(
            repair.diff,
            ["~ kube-scheduler image: evil.example:5000/kube-scheduler:v1.30.14 -> \
                 registry.k8s.io/kube-scheduler:v1.30.14"]
        );
    }

    /// Between the two turns of a control plane during an upgrade, and if `up` runs with a newer version than the cluster has.
    #[test]
    fn older_etcd_keeps_its_flags() {
        let mut world = world();
        world.spec.release = Release::of("1.34.13".parse().unwrap()).unwrap();
        assert!(flags(&world.spec, &world.spec.nodes[0], Component::Etcd).contains_key("feature-gates"));
        assert!(matches!(world.judge("cp2", judge), Verdict::Satisfied));
    }

    #[test]
    fn etcd_moves_its_leadership_before_it_restarts() {
        let mut world = world();
        let text = manifest(&world, Component::Etcd, |words| {
            words.push("--quota-backend-bytes=1".into());
        });
        world.file(&Component::Etcd.manifest(), &text);
        let repair = change(world.judge("cp2", judge));
        assert_eq!(repair.diff, ["- etcd --quota-backend-bytes=1"]);
        assert_eq!(kinds(&repair), ["static-pod.write"]);
        assert!(script(&repair, 0).contains("--initial-cluster-state=existing"));
        assert!(script(&repair, 0).contains("transfer-leadership"));
    }

    #[test]
    fn only_one_ca_signs_during_a_ca_rotation() {
        let mut world = world();
        world.ca_crt = Some("-----BEGIN CERTIFICATE-----\n".repeat(2));
        let there = change(world.judge("cp2", judge));
        let line = "~ kube-controller-manager --cluster-signing-cert-file: /etc/kubernetes/pki/ca.crt -> \
                    /etc/kubernetes/pki/rotation/signing.crt";
        assert_eq!((there.diff.as_slice(), kinds(&there)), ([line.to_owned()].as_slice(), vec!["static-pod.write"]));
        let text = manifest(&world, Component::ControllerManager, |words| {
            for word in words.iter_mut().filter(|word| word.starts_with("--cluster-signing-cert-file=")) {
                *word = format!("--cluster-signing-cert-file={}", rotate::SIGNING);
            }
        });
        world.file(&Component::ControllerManager.manifest(), &text);
        assert!(matches!(world.judge("cp2", judge), Verdict::Satisfied));
        world.ca_crt = Some("-----BEGIN CERTIFICATE-----\n".to_owned());
        assert_eq!(kinds(&change(world.judge("cp2", judge))), ["static-pod.write"], "and back");
    }

    #[test]
    fn invalid_manifest_is_refused_after_the_join() {
        let mut world = world();
        world.file(&Component::Scheduler.manifest(), "a: [");
        assert!(reason(world.judge("cp2", judge)).contains("kube-scheduler.yaml isn't a valid manifest"));
        world.live_mut().nodes.clear();
        assert!(matches!(world.judge("cp2", judge), Verdict::Satisfied));
        assert!(matches!(World::live("w1").judge("w1", judge), Verdict::Satisfied));
    }
}
