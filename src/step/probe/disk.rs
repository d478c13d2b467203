//! Measures how long the disk of an etcd member needs to sync a write. etcd answers only after the sync, and a member with a
//! slow disk keeps losing its leadership, which slows down the whole cluster.

use crate::{
    model::{
        run::{op::Op, plan::Change},
        spec::etcd::EtcdLayout,
    },
    shell,
    step::{Context, op},
};

/// Prefix of output lines that are shown to the user although the probe passed.
pub const REMARK: &str = "remark: ";

/// Time limit of the probe. The script has a shorter one for its writes.
const PROBE_S: u32 = 60;

/// The ops that start a new etcd member on their node.
const fn beginnings(etcd: EtcdLayout) -> [&'static str; 2] {
    match etcd {
        EtcdLayout::Stacked => ["kubeadm.init", "kubeadm.promote"],
        EtcdLayout::Service => ["etcd.start", "etcd.join"],
    }
}

/// Whether a change starts a new etcd member on this node.
pub fn begins_member(context: &Context<'_>, change: &Change) -> bool {
    let beginnings = beginnings(context.spec.etcd);
    context.spec.is_member(context.node) && change.ops.iter().any(|op| beginnings.contains(&op.kind))
}

/// Writes to the folder of the member's data or the closest existing parent.
pub fn probe(etcd: EtcdLayout) -> Op {
    let folder = etcd.data_folder();
    let script = shell::file(include_str!("disk.sh"), &[("kb_folder", &folder), ("kb_remark", &REMARK)]);
    op::node("probe.disk", format!("measure the disk latency of {folder}"), script, PROBE_S)
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::{
        model::run::op::Work,
        step::testing::{programs, sh_with},
    };

    /// The output for a disk that needs this time for all writes; `None` for a disk that hangs.
    fn output_for(root: &Path, milliseconds: Option<u32>) -> Result<String, String> {
        let Work::Node { script, .. } = probe(EtcdLayout::Service).work else { panic!() };
        let clock = root.join("clock");
        let _ = std::fs::remove_file(&clock);
        let took = milliseconds.unwrap_or_default();
        let (date, timeout) = (
            format!("if [ -e {0} ]; then echo {1}000000; else : > {0}; echo 1000000; fi", clock.display(), took + 1),
            if milliseconds.is_some() { "shift\nexec \"$@\"" } else { "exit 124" },
        );
        let path = programs(root, &[("date", &date), ("timeout", timeout)]);
        sh_with(&script.replace("/var/lib", &format!("{}/lib", root.display())), &[("PATH", &path)])
    }

    #[test]
    fn slow_disks_are_reported_or_refused() {
        let folder = tempfile::tempdir().unwrap();
        let lib = folder.path().join("lib");
        std::fs::create_dir_all(lib.join(".kbootstrap-disk.cutoff")).unwrap();
        assert_eq!(output_for(folder.path(), Some(400)).unwrap(), "");
        let slow = output_for(folder.path(), Some(600)).unwrap();
        assert!(slow.starts_with(&format!("{REMARK}a synced write to {} takes 12.0 ms", lib.display())), "{slow}");
        let hopeless = output_for(folder.path(), Some(13000)).unwrap_err();
        assert!(hopeless.contains("takes 260.0 ms") && hopeless.contains("etcd can't work"), "{hopeless}");
        assert!(output_for(folder.path(), None).unwrap_err().contains("the disk is too slow"));
        assert_eq!(std::fs::read_dir(&lib).unwrap().count(), 0, "nothing of it is left, nor of one that was cut off");
    }

    #[test]
    fn it_writes_to_a_real_disk() {
        let folder = tempfile::tempdir().unwrap();
        let Work::Node { script, .. } = probe(EtcdLayout::Stacked).work else { panic!() };
        std::fs::create_dir_all(folder.path().join("etcd")).unwrap();
        let result = sh_with(&script.replace("/var/lib", folder.path().to_str().unwrap()), &[]);
        assert!(result.is_ok_and(|result| result.is_empty() || result.starts_with(REMARK)));
    }
}
