//! The ops that replace a node's CAs. Certificates are part of the scripts. Keys come as late inputs, or are already on
//! the control plane.

use super::files::{CAS, CONFIGS, FOLDER, SIGNING};
use crate::{
    model::{
        run::op::{Late, Op},
        spec::etcd::EtcdLayout,
        value::mode::Mode,
    },
    node::{shared, upgrade},
    pki::{SharedPath, Trusted, bundle_text},
    shell,
    step::{Context, op, write},
};

const CHECK_S: u32 = 180;
/// The name of the backup that a control plane keeps from before the rotation.
const KEPT: &str = "rotate-ca";

/// The names of the CAs that are replaced, as in `NAME.crt` and `NAME.key`.
fn names() -> String {
    CAS.map(|ca| ca.files().0.as_str().trim_end_matches(".crt")).join(" ")
}

/// Backs up etcd and `/etc/kubernetes` before anything changes.
pub fn backup(context: &Context<'_>) -> Op {
    upgrade::keep(KEPT, "", context)
}

/// Stores the old and new CAs next to each other.
pub fn stage(etcd: EtcdLayout) -> Op {
    let stage = shell::file(include_str!("ops/stage.sh"), &[("kb_rotation", &FOLDER), ("kb_cas", &names())]);
    let what = "store the new CAs next to the old ones";
    op::node_with("ca.stage", what, shared::places(etcd) + &stage, op::QUICK_S, vec![Late::NextPki])
}

/// Writes these certificates into these CA files, and makes every kubeconfig trust what `ca.crt` then has.
pub fn trust(files: &[(String, Vec<Trusted>)]) -> Op {
    let mut script: Vec<String> = files.iter().map(|(path, certificates)| put(path, certificates)).collect();
    script.push(configs());
    op::node("trust.write", "update the CAs that this node trusts", script.join("\n"), op::QUICK_S)
}

fn put(path: &str, certificates: &[Trusted]) -> String {
    write::put(path, write::Source::Text(&bundle_text(certificates)), Mode::PUBLIC, write::ROOT)
}

/// Shell code that makes the node's kubeconfigs trust all CAs in its `ca.crt`.
pub fn configs() -> String {
    shell::file(include_str!("ops/configs.sh"), &[("kb_configs", &CONFIGS.join(" "))])
}

/// Checks that this control plane's servers have loaded the new CAs.
pub fn check_servers() -> Op {
    let script = shell::file(
        include_str!("ops/check_servers.sh"),
        &[("kb_rotation", &FOLDER), ("kb_member", &EtcdLayout::local_url())],
    );
    op::node("trust.check", "check that its servers accept certificates of the new CAs", script, CHECK_S)
}

/// Makes the new CAs sign from now on. Their keys are written before their certificates.
pub fn switch(files: &[(SharedPath, Vec<Trusted>)], etcd: EtcdLayout) -> Op {
    let switch = shell::file(
        include_str!("ops/switch.sh"),
        &[("kb_rotation", &FOLDER), ("kb_cas", &names()), ("kb_signing", &SIGNING)],
    );
    let mut script = vec![shared::places(etcd) + &switch];
    script.extend(files.iter().map(|(path, certificates)| put(&path.at(etcd), certificates)));
    op::node("ca.switch", "sign with the new CAs", script.join("\n"), op::QUICK_S)
}

/// Deletes the old keys and all copies of them that kbootstrap made.
pub fn clean() -> Op {
    let script = shell::file(
        include_str!("ops/clean.sh"),
        &[
            ("kb_rotation", &FOLDER),
            ("kb_cas", &names()),
            ("kb_asides", &write::ASIDE),
            ("kb_backup", &format!("{}/{KEPT}", upgrade::FOLDER)),
        ],
    );
    op::node("ca.clean", "delete the old CAs and their keys", script, op::QUICK_S)
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use base64::{Engine, prelude::BASE64_STANDARD};
    use rand::{SeedableRng, rngs::StdRng};
    use time::OffsetDateTime;

    use super::*;
    use crate::{
        model::run::op::Work,
        pki::{SharedPki, bundle},
        step::testing::sh_with,
    };

    fn run(op: &Op, root: &Path, input: &Path) -> Result<String, String> {
        let Work::Node { script, .. } = &op.work else { panic!("an op of a node") };
        let root = root.to_str().unwrap();
        let script = script.replace("/etc/kubernetes", &format!("{root}/etc/kubernetes"));
        let script = script.replace("/var/lib/kbootstrap", &format!("{root}/var/lib/kbootstrap"));
        let script = script.replace("/etc/kbootstrap", &format!("{root}/etc/kbootstrap"));
        // The test may run without root, and then it can't change owners.
        let script = script.replace(" -o root -g root", "");
        sh_with(&script, &[("KB_IN", input.to_str().unwrap())])
    }

    fn made(seed: u64) -> SharedPki {
        let now = OffsetDateTime::from_unix_timestamp(1_700_000_000 + i64::try_from(seed).unwrap()).unwrap();
        SharedPki::generate(now, &mut StdRng::seed_from_u64(seed)).unwrap()
    }

    fn install(pki: &SharedPki, folder: &Path) {
        for file in pki.files() {
            let path = folder.join(file.path.as_str());
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, file.content.expose()).unwrap();
        }
    }

    #[test]
    fn control_plane_changes_from_the_old_to_the_new_cas() {
        EtcdLayout::ALL.into_iter().for_each(rotate);
    }

    fn rotate(etcd: EtcdLayout) {
        let folder = tempfile::tempdir().unwrap();
        let (root, input) = (folder.path().join("root"), folder.path().join("in"));
        let (old, new) = (made(1), made(2));
        let pki = root.join("etc/kubernetes/pki");
        install(&old, &pki);
        let etcd_key = root.join(etcd.ca_key().trim_start_matches('/'));
        std::fs::create_dir_all(etcd_key.parent().unwrap()).unwrap();
        std::fs::rename(pki.join("etcd/ca.key"), &etcd_key).unwrap();
        install(&new, &input.join("next"));
        let text = |path: &str| std::fs::read_to_string(root.join("etc/kubernetes").join(path)).unwrap();
        for (name, line) in
            [("admin.conf", "certificate-authority-data: QQ=="), ("kubelet.conf", "certificate-authority: /x")]
        {
            let config = format!("clusters:\n- cluster:\n    {line}\n    server: s\n");
            std::fs::write(root.join("etc/kubernetes").join(name), config).unwrap();
        }
        run(&stage(etcd), &root, &input).unwrap();
        assert_eq!(text("pki/rotation/new/etcd/ca.key"), *new.etcd.key.expose());
        assert_eq!(text("pki/rotation/old/ca.key"), *old.kubernetes.key.expose());
        assert_eq!(bundle(&text("pki/rotation/signing.crt")).unwrap(), bundle(&old.kubernetes.certificate).unwrap());

        let both = |first: &str, second: &str| bundle(&format!("{first}{second}")).unwrap();
        let (ours, theirs) = (&old.kubernetes.certificate, &new.kubernetes.certificate);
        run(&trust(&[(SharedPath::CaCrt.at(etcd), both(ours, theirs))]), &root, &input).unwrap();
        let encoded = BASE64_STANDARD.encode(text("pki/ca.crt"));
        for name in ["admin.conf", "kubelet.conf"] {
            let wanted = format!("clusters:\n- cluster:\n    certificate-authority-data: {encoded}\n    server: s\n");
            assert_eq!(text(name), wanted, "{name}");
        }
        assert_eq!(text("pki/ca.key"), *old.kubernetes.key.expose(), "it still signs");

        run(&switch(&[(SharedPath::CaCrt, both(theirs, ours))], etcd), &root, &input).unwrap();
        assert_eq!(text("pki/ca.key"), *new.kubernetes.key.expose());
        assert_eq!(std::fs::read_to_string(&etcd_key).unwrap(), *new.etcd.key.expose());
        assert_eq!(pki.join("etcd/ca.key").exists(), etcd == EtcdLayout::Stacked);
        assert_eq!(bundle(&text("pki/ca.crt")).unwrap(), both(theirs, ours));
        assert_eq!(bundle(&text("pki/rotation/signing.crt")).unwrap(), bundle(theirs).unwrap());

        let aside = root.join("var/lib/kbootstrap/aside/1-certificates/kubernetes");
        install(&old, &aside.join("pki"));
        run(&clean(), &root, &input).unwrap();
        assert!(
            !pki.join("rotation").exists() && !aside.join("pki/ca.key").exists() && aside.join("pki/sa.key").exists()
        );
        assert_eq!(text("pki/ca.key"), *new.kubernetes.key.expose());
    }

    #[test]
    fn rotation_needs_a_key_that_matches_its_certificate() {
        let folder = tempfile::tempdir().unwrap();
        let (root, input) = (folder.path().join("root"), folder.path().join("in"));
        install(&made(1), &root.join("etc/kubernetes/pki"));
        install(&made(2), &input.join("next"));
        std::fs::write(root.join("etc/kubernetes/pki/etcd/ca.key"), made(3).etcd.key.expose()).unwrap();
        let error = run(&stage(EtcdLayout::Stacked), &root, &input).unwrap_err();
        assert!(error.contains("etcd/ca.key is not the key of the first certificate"), "{error}");
        assert!(!root.join("etc/kubernetes/pki/rotation").exists());
    }
}
