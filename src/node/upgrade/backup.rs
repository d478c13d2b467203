//! The backup that a control plane makes of itself before a change: a snapshot of etcd and `/etc/kubernetes`.

use crate::{
    model::{kubernetes::version::KubeVersion, run::op::Op, spec::etcd::EtcdLayout},
    render::snapshot,
    shell,
    step::{Context, op},
};

const BACKUP_S: u32 = 600;

/// Where these backups are kept. Only root can read them.
pub const FOLDER: &str = "/var/lib/kbootstrap/backup";

/// Takes a snapshot through this node's member, checks it, and stores it with `/etc/kubernetes`. It replaces an earlier
/// backup of the same data for the same upgrade, which stays until the new one is complete.
pub fn backup(from: KubeVersion, to: KubeVersion, context: &Context<'_>) -> Op {
    keep(&format!("upgrade-{from}-{to}"), "", context)
}

/// The same with this name. `check` is shell code that must succeed on the files in `$kb_new` before they are kept.
pub fn keep(name: &str, check: &str, context: &Context<'_>) -> Op {
    let folder = format!("{FOLDER}/{name}");
    let script = [
        snapshot::origin(context.spec.etcd, context.node),
        shell::function(
            "kb_take_snapshot",
            &snapshot::take(context.spec.etcd, &context.spec.image_repository, context.node),
        ),
        shell::function("kb_check_backup", if check.is_empty() { ":" } else { check }),
        shell::file(
            include_str!("backup.sh"),
            &[
                ("kb_backup", &folder),
                ("kb_backups", &FOLDER),
                ("kb_apart_pki", &EtcdLayout::CA_KEY_FOLDER.trim_start_matches('/')),
            ],
        ),
    ];
    op::node("backup.take", format!("back up etcd and /etc/kubernetes to {folder}"), script.concat(), BACKUP_S)
}
