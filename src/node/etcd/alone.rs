//! Creates the data of an etcd cluster with one member, before that member starts: an empty one, or from a snapshot.

use crate::{
    model::spec::etcd::EtcdLayout,
    render::{self, etcd, images, static_pods::Component},
    shell,
    step::Context,
};

/// The shell functions that run etcd's programs in `$kb_bin` for this node's member.
pub fn functions(context: &Context<'_>) -> String {
    let owner = match context.spec.etcd {
        EtcdLayout::Stacked => String::new(),
        EtcdLayout::Service => format!("{0}:{0}", etcd::USER),
    };
    let functions = shell::file(
        include_str!("alone/functions.sh"),
        &[("kb_name", &context.node.name), ("kb_data", &context.spec.etcd.data_folder()), ("kb_owner", &owner)],
    );
    shell::assign(&[("kb_peer", &etcd::peer_url(context.node))]) + &functions + "\n"
}

/// The [`functions`], with the programs of the wanted image.
pub fn of_image(context: &Context<'_>) -> String {
    let image = images::of_component(context.spec, Component::Etcd);
    functions(context) + &shell::file(include_str!("alone/image.sh"), &[("kb_image", &image)]) + "\n"
}

/// Shell code that creates an empty etcd.
pub fn found(context: &Context<'_>) -> String {
    of_image(context) + include_str!("alone/found.sh")
}

/// Shell code that creates an etcd from `etcd.db` in a folder, for below the [`functions`].
pub fn from_snapshot(context: &Context<'_>, folder: &str) -> String {
    let create = shell::file(include_str!("alone/from_snapshot.sh"), &[("kb_restore", &folder)]);
    render::snapshot::etcdutl(&context.spec.image_repository) + &create + "\n"
}

#[cfg(test)]
mod tests {
    use crate::step::testing::sh_with;

    const NOW: u64 = 1_800_000_000;

    /// The revision that etcd starts with, if a snapshot with this one is restored at this time.
    fn restored(revision: u64, time: u64) -> u64 {
        let folder = tempfile::tempdir().unwrap();
        let fakes = format!(
            r#"date() {{ echo {time}; }}
kb_put_member() {{ sed 's/.*--bump-revision \([^ ]*\) --mark-compacted$/\1/' "$KB_IN/restore.log"; }}
kb_etcdutl() {{
  if [ "$2" = status ]; then echo '{{"hash":7,"revision":{revision},"totalKey":3,"totalSize":4096}}'; else echo "$@"; fi
}}
"#
        );
        let at = folder.path().to_str().unwrap();
        let variables = [("KB_IN", at), ("kb_restore", at), ("kb_name", "cp1"), ("kb_peer", "https://10.0.0.11:2380")];
        let step = sh_with(&(fakes + include_str!("alone/from_snapshot.sh")), &variables).unwrap();
        revision + step.trim().parse::<u64>().unwrap()
    }

    #[test]
    fn each_restore_starts_above_all_revisions_that_clients_have_seen() {
        let first = restored(9000, NOW);
        let (newer_snapshot, seen) = (first + 100, first + 600_000);
        for snapshot in [9000, 10, newer_snapshot] {
            let second = restored(snapshot, NOW + 60);
            assert!(second > seen, "{snapshot}");
            assert!(restored(snapshot, NOW + 120) > second + 600_000, "{snapshot}");
        }
        assert!(first < 1 << 53);
    }

    #[test]
    fn a_clock_that_is_behind_still_raises_the_revision() {
        let snapshot = restored(9000, NOW);
        assert_eq!(restored(snapshot, 0), snapshot + 1_000_000_000);
    }
}
