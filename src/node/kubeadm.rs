//! Helpers to run kubeadm: files with the token filled in, and a reset of a node that loses nothing.

use super::etcd;
use crate::{
    model::{
        run::op::Op,
        spec::{encryption, etcd::EtcdLayout},
    },
    pki::SharedPath,
    render::{
        self,
        kubeadm::{NodeFacts, init},
    },
    shell::{self, quote},
    step::{Context, op},
};

/// Shell code that writes a private file from a rendered text, with the run's token filled in.
pub fn file_with_token(path: &str, text: &str) -> String {
    let parts: Vec<String> = text.split(render::kubeadm::TOKEN).map(quote).collect();
    format!("(umask 077; printf %s {} > {path})", parts.join(" \"$kb_token\" "))
}

/// Shell code that writes kubeadm's configuration of this node to `$KB_IN/kubeadm.yaml`. It needs `$kb_token`.
pub fn config_file(context: &Context<'_>) -> String {
    let facts = NodeFacts { resolved_stub: context.seen.facts.os.resolved_stub };
    file_with_token("\"$KB_IN/kubeadm.yaml\"", &init(context.spec, context.node, facts))
}

/// Sets `$kb_token` where kubeadm reads a token but doesn't use it.
pub fn no_token() -> String {
    shell::assign(&[("kb_token", &"000000.0000000000000000")])
}

/// Turns off proxies between kubeadm and the cluster, reads the run's token into `$kb_token`, and defines the function for
/// [`run`].
pub const PROLOGUE: &str = include_str!("kubeadm/prologue.sh");

/// kubeadm's check that etcd's folder is empty, which fails for `lost+found`. [`refuse_over_state`] checks for data instead.
pub const ETCD_FOLDER_CHECK: &str = "DirAvailable--var-lib-etcd";

/// Runs kubeadm with its output in a private file, because `init` prints the token. Needs [`PROLOGUE`].
pub fn run(arguments: &str) -> String {
    format!("kb_kubeadm {arguments}")
}

/// Shell code that checks on the machine, right before a change, that it has no cluster: neither etcd's data nor these
/// files. `etcd` is `None` if a member already runs as a service there.
pub fn refuse_over_state(etcd: Option<EtcdLayout>, files: &[&str]) -> String {
    let member = etcd.map(|etcd| format!("{}/member", etcd.data_folder()));
    let state: Vec<&str> = member.as_deref().into_iter().chain(files.iter().copied()).collect();
    shell::file(include_str!("kubeadm/refuse_over_state.sh"), &[("kb_state", &state.join(" "))]) + "\n"
}

/// Resets a node without deleting anything.
pub fn set_aside(what: &str, check: &str, etcd: Option<EtcdLayout>, keep_pki: bool) -> Op {
    op::node("node.set-aside", what, set_aside_script(check, etcd, keep_pki), SET_ASIDE_S)
}

/// The time limit for [`set_aside_script`].
pub const SET_ASIDE_S: u32 = 300;

/// Shell code that stops a node's pods, and moves the files of kubeadm, kubelet and etcd to a new folder, `$kb_aside`.
/// With `keep_pki` the shared CAs stay in place. `etcd` is the kind of member that is stopped, or `None` if one runs as
/// a service and should continue. `check` is shell code that must succeed before anything is touched.
///
/// `kubeadm reset` isn't used, because it deletes etcd's data and needs an API that answers.
pub fn set_aside_script(check: &str, etcd: Option<EtcdLayout>, keep_pki: bool) -> String {
    let keys = [encryption::PATH, encryption::PENDING]
        .map(|path| path.trim_start_matches(SharedPath::FOLDER).trim_start_matches('/'));
    let (kept, apart): (Vec<&str>, &str) = match keep_pki {
        true => (SharedPath::ALL.iter().map(|path| path.as_str()).chain(keys).collect(), ""),
        false => (Vec::new(), EtcdLayout::Service.ca_key()),
    };
    let script = shell::file(
        include_str!("kubeadm/set_aside.sh"),
        &[
            ("kb_layout", &etcd.map_or_else(String::new, |etcd| etcd.to_string())),
            ("kb_stacked_data", &EtcdLayout::Stacked.data_folder()),
            ("kb_service_data", &EtcdLayout::Service.data_folder()),
            ("kb_kept_manifest", &EtcdLayout::KEPT_MANIFEST),
            ("kb_kept_pki", &kept.join(" ")),
            ("kb_apart_key", &apart),
        ],
    );
    let end = etcd.map_or_else(String::new, |_| shell::function("kb_end_etcd_service", &etcd::service::end()));
    format!("{check}\n{end}{script}")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        node::kubelet_files,
        step::testing::{programs, sh_with},
    };

    #[test]
    fn token_is_only_in_the_config_file() {
        let folder = tempfile::tempdir().unwrap();
        let input = folder.path().to_str().unwrap();
        std::fs::write(folder.path().join("token"), "abcdef.0123456789abcdef").unwrap();
        let grep = "echo \"$*\" > \"${0%/*}/arguments\"; exec /bin/grep \"$@\"";
        let path = programs(folder.path(), &[("kubeadm", "cat \"$KB_IN/config\"; echo wrong; exit 3"), ("grep", grep)]);
        let text = format!("a: '{0}'\nb: {0}$(x)\n", render::kubeadm::TOKEN);
        let script = format!("{PROLOGUE}{}\n{}", file_with_token("\"$KB_IN/config\"", &text), run("init --config x"));
        let error = sh_with(&script, &[("KB_IN", input), ("PATH", &path)]).unwrap_err();
        assert_eq!(error, "wrong\n");
        let arguments = std::fs::read_to_string(folder.path().join("arguments")).unwrap();
        assert!(!arguments.contains("0123456789abcdef"), "{arguments}");
        let written = std::fs::read_to_string(folder.path().join("config")).unwrap();
        assert_eq!(written, "a: 'abcdef.0123456789abcdef'\nb: abcdef.0123456789abcdef$(x)\n");
        assert_eq!(mode(&folder.path().join("config")), 0o600);
    }

    fn mode(path: &std::path::Path) -> u32 {
        use std::os::unix::fs::PermissionsExt;
        std::fs::metadata(path).unwrap().permissions().mode() & 0o777
    }

    #[test]
    fn files_are_moved_aside_and_cas_stay() {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path().join("root");
        let write = |path: &str| {
            let path = root.join(path);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(&path, path.to_str().unwrap()).unwrap();
        };
        for path in ["kubernetes/admin.conf", "kubernetes/manifests/etcd.yaml", "kubernetes/pki/ca.crt"] {
            write(&format!("etc/{path}"));
        }
        write("etc/kubernetes/pki/apiserver.crt");
        write("etc/kubernetes/pki/etcd/ca.key");
        write("etc/kubernetes/pki/encryption/config.yaml");
        write("var/lib/etcd/member/wal/0");
        write("var/lib/kubelet/config.yaml");
        // Left by an unfinished conversion.
        write("etc/kubernetes/etcd.yaml.kbootstrap");
        write("var/lib/kbootstrap/etcd/member/wal/1");
        write("etc/kbootstrap/etcd/member.key");
        // Left by an interrupted upgrade.
        let restart_due = kubelet_files::DUE.trim_start_matches('/');
        write(restart_due);
        let path = programs(folder.path(), &[("systemctl", ":"), ("crictl", "echo \"$*\" >> \"${0%/*}/crictl.log\"")]);
        let prefix = |text: &str| {
            let root = root.to_str().unwrap();
            text.replace("/etc/kubernetes", &format!("{root}/etc/kubernetes"))
                .replace("/var/lib/", &format!("{root}/var/lib/"))
                .replace("/etc/kbootstrap", &format!("{root}/etc/kbootstrap"))
                .replace("/etc/systemd", &format!("{root}/etc/systemd"))
                .replace("/opt/", &format!("{root}/opt/"))
        };
        let op = set_aside("x", "", Some(EtcdLayout::Stacked), true);
        let crate::model::run::op::Work::Node { script, .. } = &op.work else { panic!() };
        sh_with(&prefix(script), &[("PATH", &path)]).unwrap();
        let aside: Vec<_> = std::fs::read_dir(root.join("var/lib/kbootstrap/aside")).unwrap().collect();
        let aside = aside[0].as_ref().unwrap().path();
        for path in [
            "etcd/member/wal/0",
            "service/etcd/member/wal/1",
            "kubelet/config.yaml",
            "kubernetes/pki/apiserver.crt",
            "kubernetes/admin.conf",
        ] {
            assert!(aside.join(path).exists(), "{path}");
        }
        assert_eq!(mode(&aside), 0o700);
        for (path, stays) in [
            ("etc/kubernetes/pki/ca.crt", true),
            ("etc/kubernetes/pki/etcd/ca.key", true),
            ("etc/kubernetes/pki/encryption/config.yaml", true),
            ("etc/kubernetes/pki/apiserver.crt", false),
            ("etc/kubernetes/admin.conf", false),
            ("etc/kubernetes/manifests", false),
            ("var/lib/etcd/member", false),
            ("etc/kubernetes/etcd.yaml.kbootstrap", false),
            ("var/lib/kbootstrap/etcd/member", false),
            ("etc/kbootstrap/etcd", false),
            ("var/lib/kubelet/config.yaml", false),
            (restart_due, false),
        ] {
            assert_eq!(root.join(path).exists(), stays, "{path}");
        }
    }

    #[test]
    fn only_the_member_leaves_a_linked_disk() {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path().canonicalize().unwrap();
        for path in ["disk/member/wal", "disk/lost+found", "disk/photos", "var/lib"] {
            std::fs::create_dir_all(root.join(path)).unwrap();
        }
        std::os::unix::fs::symlink(root.join("disk"), root.join("var/lib/etcd")).unwrap();
        let (at, path) = (root.to_str().unwrap(), programs(&root, &[("systemctl", ":"), ("crictl", ":")]));
        let crate::model::run::op::Work::Node { script, .. } =
            set_aside("x", "", Some(EtcdLayout::Stacked), false).work
        else {
            panic!()
        };
        let folders = ["/etc/", "/var/lib/", "/opt/", "/proc/mounts"];
        let script = folders.iter().fold(script, |text, path| text.replace(path, &format!("{at}{path}")));
        std::fs::create_dir(root.join("proc")).unwrap();
        std::fs::write(root.join("proc/mounts"), format!("/dev/c {at}/disk/member/wal ext4 rw 0 0\n")).unwrap();
        assert!(sh_with(&script, &[("PATH", &path)]).unwrap_err().contains("unmount it first"));
        assert!(root.join("disk/member/wal").exists());
        std::fs::write(root.join("proc/mounts"), format!("/dev/b {at}/disk ext4 rw 0 0\n")).unwrap();
        std::fs::remove_dir_all(root.join("var/lib/kbootstrap/aside")).unwrap();
        sh_with(&script, &[("PATH", &path)]).unwrap();
        let left = ["member", "lost+found", "photos"].map(|name| root.join("var/lib/etcd").join(name).exists());
        assert_eq!(left, [false, true, true]);
    }

    #[test]
    fn etcd_ca_key_is_moved_aside_in_both_layouts() {
        for keep in [false, true] {
            let folder = tempfile::tempdir().unwrap();
            let root = folder.path().join("root");
            let key = root.join(EtcdLayout::Service.ca_key().trim_start_matches('/'));
            std::fs::create_dir_all(key.parent().unwrap()).unwrap();
            std::fs::write(&key, "key").unwrap();
            let path = programs(folder.path(), &[("systemctl", ":"), ("crictl", ":")]);
            let op = set_aside("x", "", None, keep);
            let crate::model::run::op::Work::Node { script, .. } = &op.work else { panic!() };
            let script = ["/etc/k", "/var/lib/k"]
                .iter()
                .fold(script.clone(), |text, at| text.replace(at, &format!("{}{at}", root.to_str().unwrap())));
            sh_with(&script, &[("PATH", &path)]).unwrap();
            let aside = std::fs::read_dir(root.join("var/lib/kbootstrap/aside")).unwrap().next().unwrap().unwrap();
            assert_eq!((key.exists(), aside.path().join("kubernetes/pki/etcd/ca.key").exists()), (keep, !keep));
        }
    }

    #[test]
    fn volumes_below_a_linked_kubelet_folder_are_unmounted_first() {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path().canonicalize().unwrap();
        let at = root.to_str().unwrap();
        let prepare = "mkdir -p data/pods/a var/lib; touch data/pods/a/rows; ln -s ../../data var/lib/kubelet";
        sh_with(&format!("cd {at}; {prepare}; echo nfs {at}/data/pods/a nfs > mounts"), &[]).unwrap();
        let op = set_aside("x", "", None, false);
        let crate::model::run::op::Work::Node { script, .. } = &op.work else { panic!() };
        let script = ["/etc/k", "/var/lib/k"]
            .iter()
            .fold(script.clone(), |text, path| text.replace(path, &format!("{at}{path}")));
        let run = |umount: &str| {
            let path = programs(&root, &[("systemctl", ":"), ("crictl", ":"), ("umount", umount)]);
            sh_with(
                &format!("rm -rf {at}/var/lib/kbootstrap\n{}", script.replace("/proc/mounts", &format!("{at}/mounts"))),
                &[("PATH", &path)],
            )
        };
        assert_eq!(run("echo busy >&2; exit 32"), Err("busy\n".to_owned()));
        assert!(root.join("data/pods/a/rows").exists());
        assert_eq!(run("echo \"$1\""), Ok(format!("{at}/data/pods/a\n")));
        assert!(!root.join("data/pods").exists());
    }

    #[test]
    fn nothing_is_moved_aside_if_the_check_fails() {
        let folder = tempfile::tempdir().unwrap();
        let path = programs(folder.path(), &[("systemctl", "touch \"${0%/*}/touched\""), ("mkdir", "exit 9")]);
        let op = set_aside("x", "echo no >&2\nexit 1", Some(EtcdLayout::Stacked), false);
        let crate::model::run::op::Work::Node { script, .. } = &op.work else { panic!() };
        assert_eq!(sh_with(script, &[("PATH", &path)]).unwrap_err(), "no\n");
        assert!(!folder.path().join("touched").exists());
    }
}
