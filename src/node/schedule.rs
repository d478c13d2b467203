//! The timer for scheduled backups on a control plane: installed if the inventory has a schedule, otherwise removed.
//! Archives are never touched here.

use super::timer::{Key, Timer, own_file};
use crate::{
    model::{
        run::{op::Late, plan::Verdict},
        state::observe::Read,
        storage::backup::Schedule,
        value::mode::Mode,
    },
    render::{
        s3::KEY_PATH,
        schedule::{self, FOLDER, SCRIPT_PATH, SERVICE, SERVICE_PATH, SUFFIX, TIMER, TIMER_PATH},
    },
    step::{Context, op},
};

const BACKUPS: Timer =
    Timer { timer: TIMER, service: SERVICE, files: &[SCRIPT_PATH, SERVICE_PATH, TIMER_PATH], keys: &[KEY_PATH] };
/// Counts the archives that stay.
const COUNTED: &str = "backup-schedule.archives";

pub fn reads() -> Vec<Read> {
    let count = format!("ls {FOLDER} | grep -c '{}$' || :", SUFFIX.replace('.', "\\."));
    let mut reads = BACKUPS.reads();
    reads.push(Read::Command { id: COUNTED.to_owned(), script: count });
    reads
}

pub fn judge(context: &Context<'_>) -> Verdict {
    match &context.spec.backup.schedule {
        Some(schedule) => wanted(schedule, context),
        None => unwanted(context),
    }
}

fn wanted(schedule: &Schedule, context: &Context<'_>) -> Verdict {
    let files = [
        own_file(SCRIPT_PATH, schedule::script(context.spec, context.node, schedule), Mode::PRIVATE),
        own_file(SERVICE_PATH, schedule::service(), Mode::PUBLIC),
        own_file(TIMER_PATH, schedule::timer(schedule), Mode::PUBLIC),
    ];
    BACKUPS.install(schedule, vec![key(context)], &files, context)
}

fn key(context: &Context<'_>) -> Verdict {
    let Some(s3) = &context.spec.backup.s3 else {
        let op = op::node("backup.key", format!("remove {KEY_PATH}"), format!("rm -f {KEY_PATH}"), op::QUICK_S);
        let is_there = context.seen.has_file(KEY_PATH);
        return if is_there { op::change(vec![format!("- {KEY_PATH}")], vec![op]) } else { Verdict::Satisfied };
    };
    Key::s3(KEY_PATH, &s3.credentials, s3.digest.as_ref(), Late::S3Key, "s3").judge(context)
}

fn unwanted(context: &Context<'_>) -> Verdict {
    let count = archives(context).filter(|count| *count > 0);
    BACKUPS.remove(count.map(|count| format!("{count} archives stay in {FOLDER}")), context)
}

fn archives(context: &Context<'_>) -> Option<usize> {
    context.seen.output(COUNTED)?.trim().parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        model::{
            state::observe::{CommandSeen, FileSeen, UnitSeen},
            storage::s3::S3Spec,
        },
        step::testing::{World, change, kinds, reason, script},
    };

    fn world(calendar: Option<&str>) -> World {
        let mut world = World::live("cp1");
        let recipient = "age1example0example0example0example0example0example0qqqq4ds6jr";
        world.spec.backup.recipients = vec![recipient.parse().unwrap()];
        world.spec.backup.schedule =
            calendar.map(|calendar| Schedule { calendar: calendar.parse().unwrap(), keep: Schedule::KEEP });
        for path in [SCRIPT_PATH, SERVICE_PATH, TIMER_PATH, KEY_PATH] {
            world.seen.files.insert(path.into(), FileSeen::Absent);
        }
        world.seen.commands.insert(COUNTED.into(), CommandSeen { code: 0, stdout: b"3\n".to_vec() });
        world
    }

    fn install(world: &mut World) {
        let schedule = world.spec.backup.schedule.clone().unwrap();
        let script = schedule::script(&world.spec, &world.spec.nodes[0], &schedule);
        world.file(SERVICE_PATH, &schedule::service());
        world.file(TIMER_PATH, &schedule::timer(&schedule));
        world.file(SCRIPT_PATH, &script);
        if let Some(FileSeen::File { mode, .. }) = world.seen.files.get_mut(SCRIPT_PATH) {
            *mode = 0o600;
        }
        let unit = UnitSeen { active: "active".into(), enabled: "enabled".into(), ..UnitSeen::default() };
        world.seen.units.insert(TIMER.into(), unit);
    }

    fn verdict(world: &World) -> Verdict {
        world.judge("cp1", judge)
    }

    #[test]
    fn schedule_is_installed_once() {
        let mut world = world(Some("daily"));
        let all = change(verdict(&world));
        assert_eq!(kinds(&all), ["backup.calendar", "file.write", "file.write", "file.write", "backup.schedule"]);
        assert_eq!((all.diff.len(), all.disrupts), (4, None));
        install(&mut world);
        assert!(matches!(verdict(&world), Verdict::Satisfied));
        world.spec.nodes[1].address = "10.9.9.9".parse().unwrap();
        let moved = change(verdict(&world));
        assert_eq!(kinds(&moved), ["file.write", "backup.schedule"], "archives name the control planes");
        assert_eq!(moved.diff.len(), 2);
    }

    #[test]
    fn stopped_timer_is_started_again() {
        let mut world = world(Some("daily"));
        install(&mut world);
        world.seen.units.get_mut(TIMER).unwrap().active = "inactive".into();
        let all = change(verdict(&world));
        assert!(script(&all, 0).contains("systemctl restart kube-backup.timer"));
        assert_eq!((kinds(&all), all.diff), (vec!["backup.schedule"], vec![format!("~ {TIMER}: start (daily)")]));
    }

    #[test]
    fn removed_schedule_keeps_its_archives() {
        let mut world = world(Some("daily"));
        install(&mut world);
        world.spec.backup.schedule = None;
        let all = change(verdict(&world));
        assert_eq!(kinds(&all), ["backup.unschedule"]);
        assert_eq!(all.diff.last().unwrap(), &format!("  3 archives stay in {FOLDER}"));
        assert!(!script(&all, 0).contains(FOLDER), "no archive is removed");
        for path in [SCRIPT_PATH, SERVICE_PATH, TIMER_PATH, KEY_PATH] {
            world.seen.files.insert(path.into(), FileSeen::Absent);
        }
        assert!(matches!(verdict(&world), Verdict::Satisfied));
    }

    #[test]
    fn s3_key_is_installed_and_removed_with_its_endpoint() {
        let mut world = world(Some("daily"));
        let s3 = |digest: Option<String>| S3Spec {
            endpoint: "https://s3.example.com".parse().unwrap(),
            bucket: "b".parse().unwrap(),
            region: "us-east-1".parse().unwrap(),
            prefix: Default::default(),
            credentials: "/x".into(),
            digest,
        };
        world.spec.backup.s3 = Some(s3(None));
        assert!(reason(verdict(&world)).contains("the S3 account from /x"));
        let digest = crate::model::value::hex::sha256(b"ID\nSECRET\n");
        world.spec.backup.s3 = Some(s3(Some(digest.clone())));
        install(&mut world);
        let all = change(verdict(&world));
        assert_eq!((kinds(&all), all.late()), (vec!["backup.key", "backup.schedule"], vec![Late::S3Key]));
        let file = |mode| FileSeen::File {
            mode,
            owner: "root".into(),
            group: "root".into(),
            sha256: digest.clone(),
            content: None,
        };
        world.seen.files.insert(KEY_PATH.into(), file(0o644));
        assert_eq!(kinds(&change(verdict(&world)))[0], "backup.key", "anybody could read it");
        world.seen.files.insert(KEY_PATH.into(), file(0o600));
        assert!(matches!(verdict(&world), Verdict::Satisfied));
        world.spec.backup.s3 = None;
        install(&mut world);
        assert_eq!(change(verdict(&world)).diff[0], format!("- {KEY_PATH}"));
    }
}
