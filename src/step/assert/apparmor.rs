//! AppArmor must not confine curl. Its profile for curl (profiles/apparmor.d/curl in AppArmor 5) allows neither the certificates
//! of etcd nor Docker's socket.

use super::{Context, skip_hint};
use crate::model::{run::plan::Verdict, spec::cluster::RuntimeKind, state::observe::Read};
use crate::step::op;

/// The command that prints curl's profile if it is enforced.
const ENFORCED: &str = ":apparmor-curl";

pub fn reads() -> Vec<Read> {
    let script = r"grep -xE '(/usr/bin/)?curl \((enforce|kill)\)' /sys/kernel/security/apparmor/profiles";
    vec![Read::Command { id: ENFORCED.to_owned(), script: script.to_owned() }]
}

pub fn judge(context: &Context<'_>) -> Verdict {
    if context.has_joined() || context.seen.output(ENFORCED).unwrap_or_default().is_empty() {
        return Verdict::Satisfied;
    }
    let blocked = if context.spec.is_member(context.node) {
        "etcd"
    } else if context.spec.runtime_of(context.node) == RuntimeKind::Docker {
        "Docker"
    } else {
        return Verdict::Satisfied;
    };
    op::refused(
        format!("AppArmor confines curl, which kbootstrap needs to reach {blocked}"),
        format!(
            "run on the machine: sudo ln -sf /etc/apparmor.d/curl /etc/apparmor.d/disable/ && sudo apparmor_parser -R \
             /etc/apparmor.d/curl; {}",
            skip_hint("apparmor")
        ),
    )
}
