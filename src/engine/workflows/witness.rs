//! Marks etcd's witness in the inventory. Later runs then use the same one, even if no control plane can tell which it is.

use std::path::Path;

use crate::{
    engine::{Session, Survey},
    error::Error,
    inventory::Draft,
    model::{run::plan::Notice, spec::node::NodeSpec, value::name::NodeName},
};

/// The witness, if the inventory doesn't mark it.
fn unmarked(survey: &Survey) -> Option<&NodeSpec> {
    survey.spec.node(survey.spec.witness.as_ref()?).filter(|node| node.etcd_witness.is_none())
}

/// The notice that `up` will mark the witness.
pub fn notice(inventory: &Path, survey: &Survey) -> Option<Notice> {
    unmarked(survey).map(|witness| Notice {
        node: Some(witness.name.clone()),
        text: format!("`up` will set `etcd-witness = true` for it in {}", inventory.display()),
        hint: None,
    })
}

/// Marks the witness before the first change, so an interrupted run continues with the same one. A file that can't be written
/// doesn't stop the run.
pub fn write(session: &Session<'_>, survey: &Survey) {
    let Some(witness) = unmarked(survey) else { return };
    if let Err(why) = mark(session.inventory, &witness.name) {
        session.say(&format!("note: {why}"));
        session.say(&format!("      the run continues; set `etcd-witness = true` on {} yourself", witness.name));
    }
}

fn mark(inventory: &Path, witness: &NodeName) -> Result<(), Error> {
    let mut draft = Draft::open(inventory)?;
    draft.witness(witness)?;
    draft.save()
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn witness_is_marked_in_a_writable_inventory() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("inventory.toml");
        let text = "[[node]] # rack 1\nname = \"w1\"\n";
        fs::write(&path, text).unwrap();
        mark(&path, &"w1".parse().unwrap()).unwrap();
        let marked = fs::read_to_string(&path).unwrap();
        assert_eq!(marked, format!("{text}etcd-witness = true\n"));
        let mut permissions = fs::metadata(&path).unwrap().permissions();
        permissions.set_readonly(true);
        fs::set_permissions(&path, permissions).unwrap();
        let why = mark(&path, &"w1".parse().unwrap()).unwrap_err();
        assert!(why.to_string().contains("the file is read-only"), "{why}");
    }
}
