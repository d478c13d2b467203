//! Restores a cluster from a backup: moves old state aside, puts the archive's CAs and snapshot in place, and runs an
//! init that starts from them.
//!
//! One control plane gets the snapshot, and the others join it like any other cluster. The documentation of Kubernetes
//! and etcd recommends this for lost members ("restore on one, reset the others, join again").

use super::{
    etcd,
    kubeadm::{SET_ASIDE_S, refuse_over_state, set_aside_script},
    shared,
};
use crate::{
    model::{
        run::op::Op,
        spec::cluster::ClusterSpec,
        storage::backup::{Part, Snapshot},
    },
    pki::SharedPath,
    render,
    shell::{self, quote},
    step::{Context, op, write},
};

/// Where the archive's snapshot is until init has started from it. Only root can read it.
const FOLDER: &str = crate::facts::listing::RESTORE;
/// Where the parts of an archive are uploaded.
pub const INCOMING: &str = "/var/lib/kbootstrap/restore.new";

const FENCE_S: u32 = 120;
const LAY_S: u32 = 600;
/// Disk space that is left for everything else.
const LEAST: u64 = 64 << 20;

/// Disk space that an archive needs: for itself, for the restored data next to it, and to grow.
pub fn room(parts: &[Part]) -> u64 {
    parts.iter().map(|part| part.bytes).sum::<u64>() * 3 + LEAST
}

/// Disk space that a machine needs if it gets etcd's data by joining.
pub fn room_of_a_member(snapshot: Snapshot) -> u64 {
    snapshot.bytes + LEAST
}

/// Stops etcd and the API server of a control plane, and moves all their files aside.
pub fn fence(spec: &ClusterSpec) -> Op {
    let forget = forget_subnet();
    // Scheduled backups accept the restored data, whatever etcd had at their last run.
    let accept = format!("rm -f {}", render::schedule::EXPECTED);
    let script = [set_aside_script("", Some(spec.etcd), false), accept, forget].join("\n");
    op::node("node.set-aside", "stop etcd and the API server, and move their data aside", script, SET_ASIDE_S)
}

/// Stops the etcd member on a machine that isn't a control plane, and moves its data aside. Everything else there keeps
/// running. If the member stayed, it would have no quorum, and the restored API servers would get errors from it.
pub fn fence_witness() -> Op {
    let script = ["kb_new_aside", &etcd::service::end()].join("\n");
    op::node("etcd.end", "stop its etcd member, and move its data aside", script, FENCE_S)
}

/// Puts the uploaded CAs, identity and snapshot where `init` expects them.
pub fn lay(spec: &ClusterSpec, parts: &[Part]) -> Op {
    let refuse = refuse_over_state(
        Some(spec.etcd),
        &["/etc/kubernetes/kubelet.conf", "/etc/kubernetes/manifests/kube-apiserver.yaml"],
    );
    let put = shared::put_etcd_key(spec.etcd, write::Source::Output("cat \"$kb_found_key\""));
    let parts: Vec<String> = parts.iter().map(|part| format!("{}:{}", part.sha256, part.name)).collect();
    let others: Vec<&str> =
        SharedPath::ALL.into_iter().filter(|path| *path != SharedPath::EtcdCaKey).map(SharedPath::as_str).collect();
    let lay = shell::file(
        include_str!("restore/lay.sh"),
        &[
            ("kb_parts", &parts.join(" ")),
            ("kb_incoming", &INCOMING),
            ("kb_files", &others.join(" ")),
            ("kb_restore", &FOLDER),
        ],
    );
    let script = refuse + &shell::function("kb_put_etcd_key", &put) + &lay;
    op::node("restore.files", "put the backup's CAs and snapshot in place for kubeadm init", script, LAY_S)
}

/// Shell code that creates a member's data from the snapshot, before init.
pub fn before_init(context: &Context<'_>) -> String {
    etcd::alone::of_image(context) + &etcd::alone::from_snapshot(context, FOLDER)
}

/// Shell code for after init: deletes the Node objects of the old control planes, restarts the pod network on the
/// workers, and deletes the snapshot, which has every Secret in it.
///
/// The restart is needed because the running network pods list all nodes again, and see new nodes before they notice
/// that old ones are gone. If a new node has the pod subnet of an old one, flannel would then remove the new node's
/// route together with the old one's.
pub fn after_init(context: &Context<'_>) -> String {
    let delete = shell::file(include_str!("restore/after_init.sh"), &[("kb_own_name", &context.node.name)]);
    let restart = |(namespace, selector): (String, String)| {
        format!("kb_kubectl -n {namespace} delete pods -l {} --wait=false > /dev/null", quote(&selector))
    };
    let mut script = vec![String::new(), delete];
    script.extend(render::network::pods(context.spec).into_iter().map(restart));
    script.push(format!("rm -rf {FOLDER}"));
    script.join("\n")
}

/// The plan line about the old state.
pub fn kept() -> String {
    format!("- etcd and API server, their files moved to {}", write::ASIDE)
}

/// The same for an etcd member on a machine that isn't a control plane.
pub fn kept_of_witness() -> String {
    format!("- its etcd member, its data moved to {}", write::ASIDE)
}

/// Shell code that removes what has the node's old pod subnet.
pub(super) fn forget_subnet() -> String {
    shell::file(include_str!("restore/forget_subnet.sh"), &[])
}

#[cfg(test)]
mod tests {
    use std::{fs, path::Path, process::Command};

    use super::*;
    use crate::{
        model::spec::{encryption, etcd::EtcdLayout},
        render::identity,
        step::testing::{self, sh_with},
    };

    /// Creates an uploaded archive below `root`, with the etcd CA's key where this layout has it.
    fn arrived(root: &Path, etcd: EtcdLayout) {
        let (incoming, machine) = (root.join(INCOMING.trim_start_matches('/')), root.join("machine"));
        let lay = |path: &str, text: &str| {
            let path = machine.join(path.trim_start_matches('/'));
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        };
        SharedPath::ALL.iter().for_each(|path| lay(&path.at(etcd), path.as_str()));
        lay(identity::PATH, "id");
        lay(encryption::PATH, "keys");
        lay("/etc/kbootstrap/haproxy.cfg", "of that machine");
        fs::create_dir_all(&incoming).unwrap();
        let files = ["etc/kubernetes", "etc/kbootstrap", identity::PATH.trim_start_matches('/')];
        let mut tar = Command::new("tar");
        let tar = tar.arg("-C").arg(&machine).arg("-cf").arg(incoming.join("files.tar")).args(files);
        assert!(tar.status().unwrap().success());
    }

    #[test]
    fn archive_of_either_layout_fits_the_current_one() {
        for (of, wanted) in EtcdLayout::ALL.into_iter().flat_map(|of| EtcdLayout::ALL.map(|wanted| (of, wanted))) {
            let folder = tempfile::tempdir().unwrap();
            let root = folder.path();
            arrived(root, of);
            let spec = ClusterSpec { etcd: wanted, ..testing::spec() };
            let crate::model::run::op::Work::Node { script, .. } = lay(&spec, &[]).work else { panic!() };
            let at = root.to_str().unwrap();
            let script = ["/etc/k", "/var/lib/k"]
                .iter()
                .fold(script, |text, path| text.replace(path, &format!("{at}{path}")))
                .replace(&format!("$kb_incoming{at}/"), "$kb_incoming/");
            sh_with(&script, &[]).unwrap_or_else(|said| panic!("{of} to {wanted}: {said}"));
            for path in SharedPath::ALL {
                let there = root.join(path.at(wanted).trim_start_matches('/'));
                assert_eq!(fs::read_to_string(&there).unwrap(), path.as_str(), "{of} to {wanted}");
            }
            for (path, text) in [(identity::PATH, "id"), (encryption::PATH, "keys")] {
                assert_eq!(fs::read_to_string(root.join(path.trim_start_matches('/'))).unwrap(), text);
            }
            let other = root.join(of.ca_key().trim_start_matches('/'));
            assert_eq!(other.exists(), of == wanted, "{of} to {wanted}");
            assert!(!root.join("etc/kbootstrap/haproxy.cfg").exists(), "files of another machine aren't restored");
        }
    }
}
