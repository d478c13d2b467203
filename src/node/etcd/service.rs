//! Shell code for the systemd service of an etcd member: it writes the unit, restarts or stops it, and waits for it.

use super::guard;
use crate::node::static_pods::rewrite;
use crate::{
    facts::etcd_member::FATAL,
    model::spec::etcd::EtcdLayout,
    render::{etcd, identity},
    shell,
    step::Context,
};

/// The guard, and for each of two units 90 s to stop and three minutes to start.
pub const RESTART_S: u32 = guard::GUARD_S + 600;

/// Shell variables with the service's unit, files and user, for all scripts about it.
pub fn variables() -> String {
    shell::assign(&[
        ("kb_service", &EtcdLayout::UNIT),
        ("kb_service_file", &etcd::UNIT_PATH),
        ("kb_service_start", &etcd::START_PATH),
        ("kb_service_data", &EtcdLayout::Service.data_folder()),
        ("kb_service_pki", &EtcdLayout::SERVICE_FOLDER),
        ("kb_service_user", &etcd::USER),
    ])
}

/// Shell code that stops the service for good and moves its data to `$kb_aside/etcd`.
pub fn end() -> String {
    variables() + &shell::file(include_str!("service/end.sh"), &[("kb_all_programs", &etcd::PROGRAMS)])
}

/// The [`variables`], and shell functions that write the unit file (`kb_put_unit`) and the parameters of the first start
/// (`kb_put_start`, `kb_seal`).
pub fn unit(context: &Context<'_>) -> String {
    functions(context, &etcd::unit(context.spec, context.node))
}

fn functions(context: &Context<'_>, unit: &str) -> String {
    let functions = shell::file(
        include_str!("service/unit.sh"),
        &[
            ("kb_unit", &unit),
            ("kb_identity_file", &identity::PATH),
            ("kb_own_entry", &etcd::initial_cluster(std::iter::once(context.node))),
            ("kb_fatal", &FATAL),
        ],
    );
    variables() + &functions + "\n"
}

/// Shell code that restarts the member if the guard allows it, and ends the script. If the member doesn't work with this unit,
/// it gets the last good one again.
pub fn restart_text(context: &Context<'_>, unit: &str) -> String {
    let good = format!("{}/{}", rewrite::LAST_GOOD, EtcdLayout::UNIT);
    let restart = shell::file(include_str!("service/restart.sh"), &[("kb_good", &good)]);
    guard::functions() + &functions(context, unit) + &restart
}

/// The same with the unit that the member has at that time. The inventory may name a version that isn't installed.
pub fn restart_unchanged(context: &Context<'_>) -> String {
    restart_text(context, "")
}

/// The shell function `kb_await_member`, which waits until this machine's member is healthy.
pub fn healthy() -> String {
    let functions = shell::file(
        include_str!("service/healthy.sh"),
        &[("kb_service", &EtcdLayout::UNIT), ("kb_member", &EtcdLayout::local_url())],
    );
    etcd::credentials(EtcdLayout::Service) + &functions + "\n"
}
