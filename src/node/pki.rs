//! The shared CAs on the leading control plane.

use super::shared;
use crate::{
    model::{
        run::{
            op::{Late, Op},
            plan::Verdict,
        },
        spec::etcd::EtcdLayout,
        state::{
            live::Cluster,
            observe::{ContentRead, Read},
        },
    },
    pki::SharedPath,
    shell,
    step::{Context, op, write},
};

/// Where the shared files are assembled. An interrupted run leaves them there.
pub const DRAFT: &str = "/etc/kubernetes/.pki.kbootstrap";

/// Both places where the etcd CA's key may be.
pub fn reads() -> Vec<Read> {
    EtcdLayout::ALL.map(|etcd| Read::File { path: etcd.ca_key().to_owned(), content: ContentRead::Never }).into()
}

pub fn judge(context: &Context<'_>) -> Verdict {
    if !context.node.is_control_plane() {
        return Verdict::Satisfied;
    }
    if let Some(from) = misplaced(context) {
        let to = context.spec.etcd.ca_key();
        return op::change(
            vec![format!("~ {from} -> {to}: moved out of kubeadm's folder")],
            vec![move_etcd_key(from, context)],
        );
    }
    // In a running cluster, each control plane gets them when it joins.
    if !context.leads() || context.live().is_some() {
        return Verdict::Satisfied;
    }
    if let Cluster::Unknown { reason } = context.cluster {
        return Verdict::Unknown(reason.clone());
    }
    let there = &context.seen.facts.kubernetes.shared_pki;
    if there.len() == SharedPath::ALL.len() {
        return Verdict::Satisfied;
    }
    if !there.is_empty() {
        return op::refused(
            format!("{} has some of the shared CA files ({}), but not all", SharedPath::FOLDER, there.join(", ")),
            format!("add the missing files, or move {} away to get new ones", SharedPath::FOLDER),
        );
    }
    let diff = vec![format!("+ {}: ca, front-proxy-ca, etcd/ca, sa", SharedPath::FOLDER)];
    op::change(diff, vec![write_op(context.spec.etcd)])
}

/// Where the etcd CA's key is, if that is the other layout's place. Earlier versions of kbootstrap left it in the
/// folder that kubeadm reads. If the cluster doesn't answer, it's unknown which layout is right.
fn misplaced(context: &Context<'_>) -> Option<&'static str> {
    if let Cluster::Unknown { .. } = context.cluster {
        return None;
    }
    let others = EtcdLayout::ALL.into_iter().filter(|etcd| *etcd != context.spec.etcd);
    others.map(EtcdLayout::ca_key).find(|path| context.seen.has_file(path))
}

fn move_etcd_key(from: &str, context: &Context<'_>) -> Op {
    let etcd = context.spec.etcd;
    let what = format!("move the etcd CA's key to {}", etcd.ca_key());
    op::node("pki.move", what, moves_etcd_key(from, etcd), op::QUICK_S)
}

/// Shell code that moves the etcd CA's key to where this layout has it.
pub fn moves_etcd_key(from: &str, etcd: EtcdLayout) -> String {
    let put = shared::put_etcd_key(etcd, write::Source::Output("cat \"$kb_key_from\""));
    let move_key =
        shell::file(include_str!("pki/move_etcd_key.sh"), &[("kb_key_from", &from), ("kb_key_to", &etcd.ca_key())]);
    shell::function("kb_put_etcd_key", &put) + &move_key
}

/// Writes the eight files, unless the machine has others.
pub fn write_op(etcd: EtcdLayout) -> Op {
    let inside = SharedPath::ALL.into_iter().filter(|path| path.at(etcd).starts_with(SharedPath::FOLDER));
    let inside: Vec<&str> = inside.map(SharedPath::as_str).collect();
    let apart = match etcd {
        EtcdLayout::Stacked => "",
        EtcdLayout::Service => etcd.ca_key(),
    };
    let put = shared::put_etcd_key(etcd, write::Source::Input(&format!("pki/{}", SharedPath::EtcdCaKey)));
    let files = shell::file(
        include_str!("pki/write.sh"),
        &[
            ("kb_files", &inside.join(" ")),
            ("kb_apart_key", &apart),
            ("kb_pki", &SharedPath::FOLDER),
            ("kb_pki_draft", &DRAFT),
        ],
    );
    let script = shell::function("kb_put_etcd_key", &put) + &files;
    op::node_with("pki.write", "write the shared CAs", script, op::QUICK_S, vec![Late::SharedPki])
}

#[cfg(test)]
mod tests {
    use std::path::{Path, PathBuf};

    use super::*;
    use crate::step::testing::{World, change, kinds, reason, sh_with};

    #[test]
    fn only_the_leader_of_a_new_cluster_gets_new_cas() {
        let mut world = World::bare();
        assert_eq!(change(world.judge("cp1", judge)).late(), [Late::SharedPki]);
        assert!(matches!(world.judge("cp2", judge), Verdict::Satisfied));
        world.seen.facts.kubernetes.shared_pki = vec!["ca.crt".into()];
        assert!(reason(world.judge("cp1", judge)).contains("(ca.crt), but not all"));
        world.seen.facts.kubernetes.shared_pki = SharedPath::ALL.iter().map(ToString::to_string).collect();
        assert!(matches!(world.judge("cp1", judge), Verdict::Satisfied));
        assert!(matches!(World::live("cp1").judge("cp1", judge), Verdict::Satisfied));
    }

    /// Runs an op on a fake machine: its folders are below `root`, its inputs in `root/in`.
    fn run(root: &Path, op: &Op) -> Result<String, String> {
        let crate::model::run::op::Work::Node { script, .. } = &op.work else { panic!() };
        // The test may run without root, and then it can't change owners.
        let mut script = script.replace("-o root -g root", "");
        for folder in ["/etc/kubernetes", "/etc/kbootstrap", "/var/lib/kbootstrap"] {
            script = script.replace(folder, &format!("{}{folder}", root.display()));
        }
        sh_with(&script, &[("KB_IN", root.join("in").to_str().unwrap())])
    }

    fn create(path: &Path, text: &str) {
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, text).unwrap();
    }

    /// The path of a shared file below `root`.
    fn at(root: &Path, path: SharedPath, etcd: EtcdLayout) -> PathBuf {
        root.join(path.at(etcd).trim_start_matches('/'))
    }

    fn mode(path: &Path) -> u32 {
        use std::os::unix::fs::PermissionsExt;
        std::fs::metadata(path).unwrap().permissions().mode() & 0o777
    }

    #[test]
    fn cas_are_written_completely_and_never_overwritten() {
        for etcd in EtcdLayout::ALL {
            let folder = tempfile::tempdir().unwrap();
            let root = folder.path();
            let pki = root.join("etc/kubernetes/pki");
            for path in SharedPath::ALL {
                create(&root.join("in/pki").join(path.as_str()), &format!("new {path}"));
            }
            let run = || run(root, &write_op(etcd));

            std::fs::create_dir_all(pki.join("etcd")).unwrap();
            create(&pki.join("ca.crt"), "other");
            assert!(run().unwrap_err().contains("other CA files (ca.crt)"));
            assert!(SharedPath::ALL[1..].iter().all(|path| !at(root, *path, etcd).exists()));
            std::fs::remove_file(pki.join("ca.crt")).unwrap();

            create(&pki.join("apiserver.crt"), "leaf");
            assert!(run().unwrap_err().contains("is not empty"));
            std::fs::remove_file(pki.join("apiserver.crt")).unwrap();

            run().unwrap();
            for path in SharedPath::ALL {
                let there = at(root, path, etcd);
                assert_eq!(mode(&there), u32::from(path.mode().bits()), "{path}");
                assert_eq!(std::fs::read_to_string(&there).unwrap(), format!("new {path}"));
            }
            run().unwrap();
            assert_eq!(std::fs::read_dir(root.join("etc/kubernetes")).unwrap().count(), 1, "no draft is left");
            create(&at(root, SharedPath::EtcdCaKey, etcd), "other");
            assert!(run().unwrap_err().contains("other CA files (etcd/ca.key)"));
        }
    }

    #[test]
    fn key_without_its_certificate_is_moved_aside() {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path();
        for path in SharedPath::ALL {
            create(&root.join("in/pki").join(path.as_str()), "new");
        }
        let key = at(root, SharedPath::EtcdCaKey, EtcdLayout::Service);
        create(&key, "old");
        run(root, &write_op(EtcdLayout::Service)).unwrap();
        assert_eq!(std::fs::read_to_string(&key).unwrap(), "new");
        let aside = std::fs::read_dir(root.join("var/lib/kbootstrap/aside")).unwrap().next().unwrap().unwrap();
        assert_eq!(std::fs::read_to_string(aside.path().join("etcd-ca.key")).unwrap(), "old");
        assert_eq!(mode(&aside.path()), 0o700);
    }

    #[test]
    fn etcd_ca_key_moves_out_of_the_kubeadm_folder() {
        let (old, new) = (EtcdLayout::Stacked.ca_key(), EtcdLayout::Service.ca_key());
        let mut world = World::live("cp2");
        world.file(old, "key");
        assert!(matches!(world.judge("cp2", judge), Verdict::Satisfied), "kubeadm runs etcd, and reads it");
        world.spec.etcd = EtcdLayout::Service;
        let change = change(world.judge("cp2", judge));
        assert_eq!((kinds(&change), change.disrupts.is_some()), (vec!["pki.move"], false));
        assert!(change.diff[0].contains(old) && change.diff[0].contains(new), "{:?}", change.diff);
        assert!(matches!(world.judge("w1", judge), Verdict::Satisfied));

        let folder = tempfile::tempdir().unwrap();
        let root = folder.path();
        let (from, to) =
            [EtcdLayout::Stacked, EtcdLayout::Service].map(|etcd| at(root, SharedPath::EtcdCaKey, etcd)).into();
        create(&from, "key");
        create(&to, "other");
        assert!(run(root, &change.ops[0]).unwrap_err().contains("are different keys"));
        assert!(from.exists());
        std::fs::remove_dir_all(to.parent().unwrap()).unwrap();
        for _ in 0..2 {
            run(root, &change.ops[0]).unwrap();
            assert_eq!((from.exists(), std::fs::read_to_string(&to).unwrap()), (false, "key".to_owned()));
            assert_eq!((mode(&to), mode(to.parent().unwrap())), (0o600, 0o700));
        }
        world.cluster = Cluster::Unknown { reason: "?".into() };
        assert!(matches!(world.judge("cp2", judge), Verdict::Satisfied), "it's unknown which layout is right");
    }
}
