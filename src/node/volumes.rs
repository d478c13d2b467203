//! Backups of volumes on a node: their timer, and restoring a folder.

use super::timer::{Key, Timer, own_file};
use crate::{
    model::{
        run::{
            op::{Late, Op},
            plan::Verdict,
        },
        state::observe::Read,
        storage::volume::{Claim, Snapshot, Volume},
        value::mode::Mode,
    },
    render::volumes::{
        self, KEY_PATH, PASSWORD_PATH, RESTIC_PATH, SCRIPT_PATH, SERVICE, SERVICE_PATH, TIMER, TIMER_PATH,
    },
    shell,
    step::{Context, op},
};

const BACKUPS: Timer = Timer {
    timer: TIMER,
    service: SERVICE,
    files: &[RESTIC_PATH, SCRIPT_PATH, SERVICE_PATH, TIMER_PATH],
    keys: &[PASSWORD_PATH, KEY_PATH],
};

const OPEN_S: u32 = 240;
const RESTORE_S: u32 = 24 * 3600;

pub fn reads() -> Vec<Read> {
    BACKUPS.reads()
}

pub fn judge(context: &Context<'_>) -> Verdict {
    let backup = &context.spec.backup;
    let (Some(wanted), Some(s3)) = (&backup.volumes, &backup.s3) else {
        return BACKUPS.remove(Some("the backups stay in the bucket".to_owned()), context);
    };
    let password = Key {
        path: PASSWORD_PATH,
        what: "password for backups of volumes",
        from: &wanted.keys.password,
        digest: wanted.digests[0].as_ref(),
        hint: "`password-file` under [backup.volumes] must name a file with one line of at least 16 characters",
        input: (Late::VolumeKeys, "volumes/password"),
    };
    let key = Key::s3(KEY_PATH, &wanted.keys.credentials, wanted.digests[1].as_ref(), Late::VolumeKeys, "volumes/s3");
    let mut keys = vec![password.judge(context), key.judge(context)];
    let restic = volumes::restic(context.spec, s3);
    let is_new = keys.iter().any(Verdict::is_change) || !context.seen.has_text(RESTIC_PATH, &restic);
    // Only one node, because two that create the repository at once would damage it.
    let is_first = context.spec.control_planes().next().is_some_and(|first| first.name == context.node.name);
    if is_new && is_first && wanted.digests.iter().all(Option::is_some) {
        keys.insert(0, op::change(Vec::new(), vec![open(&restic, needs_old_format(context))]));
    }
    let files = [
        own_file(RESTIC_PATH, restic, Mode::of(0o700)),
        own_file(SCRIPT_PATH, volumes::script(context.node, wanted), Mode::PRIVATE),
        own_file(SERVICE_PATH, volumes::service(), Mode::PUBLIC),
        own_file(TIMER_PATH, volumes::timer(wanted), Mode::PUBLIC),
    ];
    BACKUPS.install(&wanted.schedule, keys, &files, context)
}

/// Ubuntu 22.04 has restic 0.12, which can't open the format that later versions create by default.
fn needs_old_format(context: &Context<'_>) -> bool {
    context.facts.values().any(|facts| facts.os.id == "ubuntu" && facts.os.version == "22.04")
}

/// Tries the new keys before they replace the old ones. `/run` may not allow programs, so the draft is elsewhere.
fn open(restic: &str, old_format: bool) -> Op {
    let draft = format!("{RESTIC_PATH}.new");
    let open = shell::file(include_str!("volumes/open.sh"), &[("kb_program", &restic), ("kb_old_format", &old_format)]);
    let script = volumes::functions(&draft) + &open;
    op::node_with("volumes.open", "open or create the repository", script, OPEN_S, vec![Late::VolumeKeys])
}

/// Downloads a backup, and then makes it the volume's folder. `replaces`: whether there may be one already.
pub fn restore(claim: &Claim, volume: &Volume, snapshot: &Snapshot, replaces: bool) -> Op {
    let restore = shell::file(
        include_str!("volumes/restore.sh"),
        &[
            ("kb_snapshot", &snapshot.id),
            ("kb_volume", &volume.name),
            ("kb_path", &volume.path),
            ("kb_need", &(snapshot.bytes >> 10)),
            ("kb_replaces", &replaces),
        ],
    );
    let script = volumes::functions(RESTIC_PATH) + &restore;
    op::node("volume.restore", format!("restore the files of {claim}"), script, RESTORE_S)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        model::state::observe::FileSeen,
        render::volumes::tests::spec,
        step::testing::{World, change, kinds, reason, script},
    };

    #[test]
    fn one_node_with_ubuntu_22_04_needs_the_old_format() {
        let mut world = World::live("cp1");
        world.spec.backup = spec().backup;
        world.spec.backup.volumes.as_mut().unwrap().digests = [Some("1".into()), Some("2".into())];
        for path in [BACKUPS.files, BACKUPS.keys].concat() {
            world.seen.files.insert(path.into(), FileSeen::Absent);
        }
        for (version, expected) in [("24.04", "kb_old_format=false"), ("22.04", "kb_old_format=true")] {
            let os = &mut world.facts.entry("w1".parse().unwrap()).or_default().os;
            os.id = "ubuntu".to_owned();
            os.version = version.to_owned();
            assert!(script(&change(world.judge("cp1", judge)), 1).contains(expected), "{version}");
        }
    }

    #[test]
    fn one_node_tries_the_keys_before_it_stores_them() {
        let mut world = World::live("cp1");
        world.spec.backup = spec().backup;
        for path in [BACKUPS.files, BACKUPS.keys].concat() {
            world.seen.files.insert(path.into(), FileSeen::Absent);
        }
        assert_eq!(reason(world.judge("cp1", judge)), "can't read the password for backups of volumes from /p");
        world.spec.backup.volumes.as_mut().unwrap().digests = [Some("1".into()), Some("2".into())];
        assert_eq!(kinds(&change(world.judge("cp1", judge)))[1..4], ["volumes.open", "backup.key", "backup.key"]);
        assert_eq!(kinds(&change(world.judge("cp2", judge)))[1..3], ["backup.key", "backup.key"]);

        world.spec.backup.volumes = None;
        assert!(matches!(world.judge("w1", judge), Verdict::Satisfied));
        world.file(KEY_PATH, "");
        assert_eq!(change(world.judge("w1", judge)).diff[0], format!("- {KEY_PATH}"));
    }
}
