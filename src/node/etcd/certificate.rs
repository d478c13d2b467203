//! Certificates of an etcd member that runs as a service: its own, and its copy of the CA certificate.

use super::service::{RESTART_S, restart_unchanged, variables};
use crate::{
    model::{
        run::op::{Excuse, Late, Op},
        spec::etcd::EtcdLayout,
    },
    shell,
    step::{Context, op},
};

/// Shell code that installs certificate and key, for below [`variables`].
fn own() -> String {
    shell::file(include_str!("certificate/own.sh"), &[])
}

/// Shell code that installs all files of [`Late::EtcdMember`], for below [`variables`].
pub(super) fn bring() -> String {
    [shell::file(include_str!("certificate/ca.sh"), &[]), own()].join("\n")
}

/// Gives the member a new certificate and restarts it. `lives` means that the other members are running: then the
/// guard applies, and it must be healthy afterwards. If all certificates have expired, no
/// member is healthy until most have a new one.
pub fn renew(context: &Context<'_>, lives: bool) -> Op {
    let restart = match lives {
        true => restart_unchanged(context),
        false => format!("systemctl restart --no-block {}", EtcdLayout::UNIT),
    };
    let what = "renew the certificate of its etcd member and restart it";
    let script = [variables(), bring(), restart].join("\n");
    let op = op::node_with("etcd.renew", what, script, RESTART_S, vec![Late::EtcdMember]);
    if lives { op.stops_member() } else { op.excused(Excuse::Repair) }
}

/// A certificate from the new CA. The file with the trusted CAs isn't written: its modification time shows whether the
/// member has read it.
pub fn reissue() -> Op {
    let what = "sign the certificate of its etcd member with the new CA";
    op::node_with("etcd.reissue", what, variables() + &own(), op::QUICK_S, vec![Late::NextEtcdMember])
}

/// The member reads the CAs that it trusts only at startup.
pub fn reread(context: &Context<'_>) -> Op {
    let script = restart_unchanged(context);
    op::node("etcd.restart", "restart its etcd member while the others are healthy", script, RESTART_S).stops_member()
}
