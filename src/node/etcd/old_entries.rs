//! Keeps etcd from replaying log entries from the time of an older minor version.
//!
//! At each start, a member replays its log from its newest snapshot. In a young or quiet cluster, two kinds of entries break it:
//!
//! - 3.6 takes the entry that once set an older cluster version for a downgrade, and saves a snapshot in the middle of the
//!   replay, with today's members. At the next start it rejects all later changes of members, so it counts the wrong voters.
//! - Each start with 3.5 adds an entry in the format of API v2, and 3.7 panics on those.

use super::version;
use crate::{
    model::{kubernetes::etcd_version::EtcdVersion, run::op::Op, spec::etcd::EtcdLayout},
    render::{
        images::etcd_tag,
        static_pods::{Component, flags},
    },
    shell,
    step::{Context, op},
};

/// Enough for 10,000 writes on a slow disk.
const SNAPSHOT_S: u32 = 600;

/// Puts a snapshot behind those entries, if this node's running member is about to get a newer minor version.
pub fn skip(context: &Context<'_>) -> Option<Op> {
    skip_from(context, version::running(&context.seen.facts)?)
}

/// The same for a member that will run this version by then.
pub(super) fn skip_from(context: &Context<'_>, from: EtcdVersion) -> Option<Op> {
    (from.minor < EtcdVersion::of(etcd_tag(context.spec))?.minor).then(|| {
        let script = snapshot(context, &format!("{}[.]{}[.]", from.minor.0, from.minor.1));
        let what = "let etcd take a snapshot of its log, if its next version needs one";
        op::node("etcd.log-snapshot", what, script, SNAPSHOT_S + 60)
    })
}

/// Shell code for a new cluster of several members. If one of them started late, its first cluster version was 3.0.
pub fn skip_at_founding(context: &Context<'_>) -> Option<String> {
    (EtcdVersion::of(etcd_tag(context.spec))?.minor == (3, 6)).then(|| snapshot(context, ""))
}

fn snapshot(context: &Context<'_>, version: &str) -> String {
    // The user's flags can move the data.
    let flags = flags(context.spec, context.node, Component::Etcd);
    let data = flags.get("data-dir").map_or(context.spec.etcd.data_folder(), String::as_str);
    EtcdLayout::credentials() + "\n" + &script(data, version, SNAPSHOT_S)
}

fn script(data: &str, version: &str, seconds: u32) -> String {
    shell::file(
        include_str!("old_entries/skip.sh"),
        &[
            ("kb_data", &data),
            ("kb_version", &version),
            ("kb_member", &EtcdLayout::local_url()),
            ("kb_seconds", &seconds),
        ],
    )
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::step::testing::{self, World, change, programs, sh_with};

    /// The part of a snapshot that has the cluster's version.
    fn snapshot(version: &str) -> String {
        format!(r#"{{"Path":"/0/version","CreatedIndex":3,"ModifiedIndex":3,"Value":"{version}","Children":null}}"#)
    }

    /// Runs the script on a member with snapshots of these versions. `curl` runs in their folder. Returns how often it ran.
    fn rounds(versions: &[&str], curl: &str, seconds: u32) -> Result<usize, String> {
        let curl = format!("cd \"$DATA/member/snap\"; echo >> rounds; {curl}");
        let folder = tempfile::tempdir().unwrap();
        let path = programs(folder.path(), &[("curl", &curl)]);
        let (data, snap) = (folder.path().to_str().unwrap(), folder.path().join("member/snap"));
        fs::create_dir_all(&snap).unwrap();
        fs::write(snap.join("rounds"), "").unwrap();
        for (index, version) in versions.iter().enumerate() {
            fs::write(snap.join(format!("{index}.snap")), snapshot(version)).unwrap();
        }
        let script = format!("kb_etcd_ca= kb_etcd_crt= kb_etcd_key=\n{}", script(data, "3[.]6[.]", seconds));
        sh_with(&script, &[("PATH", &path), ("DATA", data)])?;
        Ok(fs::read_to_string(snap.join("rounds")).unwrap().len())
    }

    #[test]
    fn snapshots_are_looked_for_where_the_data_is() {
        let mut world = World::live("cp1");
        world.spec.release = "1.37".parse().unwrap();
        let moved = r#"{"etcd":{"local":{"extraArgs":{"data-dir":"/var/lib/etcd/data"}}}}"#;
        world.spec.overrides.cluster = serde_json::from_str(moved).unwrap();
        world.etcd_mut().version = "3.6.16".into();
        world.seen.facts.kubernetes.etcd = Some(world.etcd_mut().clone());
        let skips = change(world.judge("cp1", |context| op::change(Vec::new(), skip(context).into_iter().collect())));
        assert!(testing::script(&skips, 0).contains("kb_data=/var/lib/etcd/data"));
    }

    #[test]
    fn log_grows_only_until_there_is_a_snapshot_of_3_6() {
        let third = format!("[ $(wc -l < rounds) = 3 ] && echo '{}' > 9.snap", snapshot("3.6.0"));
        assert_eq!(rounds(&["3.5.0", "3.6.0"], &third, 60), Ok(0));
        assert_eq!(rounds(&["3.5.0"], &third, 60), Ok(3));
        assert_eq!(rounds(&[], &third, 60), Ok(3));
        assert!(rounds(&["3.5.0"], "exit 7", 0).unwrap_err().contains("etcd took no new snapshot"));
    }
}
