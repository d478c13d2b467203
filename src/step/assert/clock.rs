//! Clocks must agree, because certificates aren't valid before they were created.

use super::Context;
use crate::model::run::plan::Verdict;
use crate::step::op;

/// kubeadm and kbootstrap backdate certificates by five minutes, but leases and logs need a much smaller difference.
const FROM_OPERATOR_S: f64 = 10.0;
/// Difference to the median of all nodes, so that only nodes with a wrong clock are reported.
const FROM_OTHERS_S: f64 = 2.0;

pub fn offset(context: &Context<'_>) -> Verdict {
    let Some(own) = context.seen.facts.clock.offset_s else { return Verdict::Satisfied };
    // In a cluster, the time step fixes a wrong clock.
    if context.has_joined() {
        return Verdict::Satisfied;
    }
    let mut all: Vec<f64> = context.facts.values().filter_map(|facts| facts.clock.offset_s).collect();
    all.sort_by(f64::total_cmp);
    let middle = all.get(all.len() / 2).copied().unwrap_or(own);
    let hint = "run `timedatectl set-ntp true` on the machine, or set its clock by hand";
    if (own - middle).abs() > FROM_OTHERS_S {
        return op::refused(format!("its clock differs from the other nodes by {:+.1} s", own - middle), hint);
    }
    if own.abs() > FROM_OPERATOR_S {
        return op::refused(
            format!("its clock differs by {own:+.1} s from this machine's, which sets the dates of certificates"),
            "correct this machine's clock, or the clocks of all nodes",
        );
    }
    Verdict::Satisfied
}
