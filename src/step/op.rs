//! Constructors for ops and verdicts.

use crate::{
    model::run::{
        op::{ClusterOp, Late, Op, Work},
        plan::{Change, Refusal, Verdict},
    },
    shell::with_library,
};

/// Time limit of an op that only writes files.
pub const QUICK_S: u32 = 180;

/// A node op without late inputs.
pub fn node(kind: &'static str, what: impl Into<String>, script: impl Into<String>, timeout_s: u32) -> Op {
    node_with(kind, what, script, timeout_s, Vec::new())
}

/// A node op with late inputs. Its script can use the functions of `shell/library.sh`.
pub fn node_with(
    kind: &'static str,
    what: impl Into<String>,
    script: impl Into<String>,
    timeout_s: u32,
    inputs: Vec<Late>,
) -> Op {
    let script = with_library(&script.into());
    Op::new(kind, what, Work::Node { script, inputs }, timeout_s)
}

/// An op that calls the Kubernetes API.
pub fn cluster(kind: &'static str, what: impl Into<String>, call: ClusterOp, timeout_s: u32) -> Op {
    Op::new(kind, what, Work::Cluster(call), timeout_s)
}

/// A change without disruption.
pub fn change(diff: Vec<String>, ops: Vec<Op>) -> Verdict {
    Verdict::Change(Change { diff, ops, disrupts: None })
}

/// Something that kbootstrap won't change.
pub fn refused(reason: impl Into<String>, hint: impl Into<String>) -> Verdict {
    Verdict::Refused(Refusal::new(reason, hint))
}
