//! The ops that install a control plane's key file, change its keys step by step, and check that the API server has
//! loaded it.

use crate::{
    model::{
        run::{
            op::{Keys, Late, Op},
            plan::{Change, Verdict},
        },
        spec::encryption::{PATH, PENDING, Phase},
    },
    node::upgrade,
    shell,
    step::{Context, op, write},
};

/// API servers check the file every minute. One that may not have loaded it is restarted.
const LOAD_S: u32 = 330;

/// Records the SHA-256 digest of the key file that this control plane's API server was last known to have loaded.
fn stamp() -> String {
    format!("{}/encryption", write::STAMPS)
}

/// Copies the other control planes' keys before this one joins.
pub fn bring() -> Op {
    let what = "write the encryption keys for Secrets";
    op::node_with("encryption.write", what, bring_script(), op::QUICK_S, vec![Late::Encryption(Keys::Present)])
}

pub(super) fn bring_script() -> String {
    writing() + "kb_write_keys config"
}

/// The shell function `kb_write_keys`.
fn writing() -> String {
    shell::file(include_str!("steps/write.sh"), &[("kb_keys", &PATH)]) + "\n"
}

/// Restores the file of the other control planes, identified by its digest.
pub(super) fn mend(right: &str) -> Op {
    let mend = shell::file(include_str!("steps/mend.sh"), &[("kb_right", &right)]);
    let script = format!("{}{mend}\n{}", writing(), loaded());
    let what = format!("restore {PATH} from the other control planes");
    op::node_with("encryption.write", what, script, LOAD_S, vec![Late::Encryption(Keys::Present)])
}

/// One step in a sequence of key files: `at` is its index in [`names`]. A node that is already further stays there, and a
/// node that isn't at the previous step isn't changed. With `load`, waits until its API server has loaded the file.
pub(super) fn step(keys: Keys, at: usize, load: bool) -> Op {
    let names = names(keys);
    let from_none = if names[0] == "second" { "yes" } else { "" };
    let advance = shell::file(
        include_str!("steps/advance.sh"),
        &[("kb_names", &names.join(" ")), ("kb_step", &at), ("kb_from_none", &from_none)],
    );
    let load = if load { loaded() } else { String::new() };
    let script = format!("{}{advance}\n{load}", writing());
    let what = match names[at] {
        "second" => "add the new key for reading to this API server",
        "first" => "encrypt with the new key on this API server",
        _ => "remove the old key",
    };
    op::node_with("encryption.step", what, script, LOAD_S, vec![Late::Encryption(keys)])
}

/// The file names of a key rotation, and of turning on encryption, in order.
fn names(keys: Keys) -> &'static [&'static str] {
    match keys {
        Keys::First => &["second", "first"],
        Keys::Present | Keys::Next => &["before", "second", "first", "only"],
    }
}

/// The op for one phase.
pub fn phase(phase: Phase, keys: Keys) -> Op {
    let name = match phase {
        Phase::Second => "second",
        Phase::First => "first",
        Phase::Only => "only",
    };
    let at = names(keys).iter().position(|other| *other == name).expect("a step of this sequence");
    step(keys, at, true)
}

/// Backs up etcd and the keys on this node, and checks that the keys are in the backup.
pub fn backup(generation: u32, context: &Context<'_>) -> Op {
    let check = shell::file(include_str!("steps/check_backup.sh"), &[("kb_keys", &PATH)]);
    upgrade::keep(&format!("encryption-key{generation}"), &check, context)
}

/// Records that existing Secrets haven't been rewritten yet.
pub fn mark() -> Op {
    let what = "record that existing Secrets are unencrypted";
    op::node("encryption.mark", what, format!(": > {PENDING}"), op::QUICK_S)
}

/// Deletes this record.
pub fn unmark() -> Op {
    let what = "record that all Secrets are encrypted";
    op::node("encryption.unmark", what, format!("rm -f {PENDING}"), op::QUICK_S)
}

/// Shell code that waits until this control plane's API server has loaded the current file, and restarts it if necessary.
fn loaded() -> String {
    shell::file(include_str!("steps/load.sh"), &[("kb_keys", &PATH), ("kb_stamp", &stamp())])
}

/// Waits until the API server has loaded the file, whichever it is.
pub fn load(keys: Keys) -> Op {
    let mut op = step(keys, 0, true);
    op.what = "wait until this API server can read with the new key".to_owned();
    op
}

/// A key change with these ops.
pub fn change(diff: &str, ops: Vec<Op>, disrupts: Option<&str>) -> Verdict {
    Verdict::Change(Change { diff: vec![diff.to_owned()], ops, disrupts: disrupts.map(str::to_owned) })
}
