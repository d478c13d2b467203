//! What backups of the cluster and of volumes have on a node: a timer with its service, scripts and keys.

use std::path::Path;

use crate::{
    model::{
        run::{
            op::{Late, Op},
            plan::{Change, Verdict},
            step::{Content, File},
        },
        state::observe::{ContentRead, FileSeen, Read, UnitSeen},
        storage::backup::Schedule,
        value::mode::Mode,
    },
    shell::{self, quote},
    step::{Context, file, op, write},
};

/// systemd's own limit for stopping is 90 s.
const STOP_S: u32 = 180;

pub struct Timer {
    pub timer: &'static str,
    pub service: &'static str,
    /// The paths of its scripts and units.
    pub files: &'static [&'static str],
    pub keys: &'static [&'static str],
}

pub fn own_file(path: &str, text: String, mode: Mode) -> File {
    File { path: path.to_owned(), content: Content::Text(text), mode, owner: write::ROOT.to_owned() }
}

impl Timer {
    pub fn reads(&self) -> Vec<Read> {
        let file =
            |content: ContentRead| move |path: &&str| Read::File { path: (*path).to_owned(), content: content.clone() };
        let files = self.files.iter().map(file(ContentRead::Always));
        files.chain(self.keys.iter().map(file(ContentRead::Never))).chain([Read::Unit(self.timer.to_owned())]).collect()
    }

    /// Makes the changes in `first`, writes the files, and starts the timer.
    pub fn install(&self, schedule: &Schedule, first: Vec<Verdict>, files: &[File], context: &Context<'_>) -> Verdict {
        let (timer, mut all) = (self.timer, Change::default());
        let judge = |file: &File| {
            let mut verdict = file::judge(file, context);
            // A plan doesn't show a new script in full, only changes in an existing one.
            if let (Verdict::Change(change), Some(FileSeen::Absent)) =
                (&mut verdict, context.seen.files.get(&file.path))
            {
                change.diff.truncate(1);
            }
            verdict
        };
        if files.iter().any(|file| file.path.ends_with(timer) && judge(file).is_change()) {
            all.ops.push(understood(schedule));
        }
        for verdict in first.into_iter().chain(files.iter().map(judge)) {
            match verdict {
                Verdict::Satisfied => {}
                Verdict::Change(change) => {
                    all.diff.extend(change.diff);
                    all.ops.extend(change.ops);
                }
                other => return other,
            }
        }
        let absent = UnitSeen::default();
        let unit = context.seen.units.get(timer).unwrap_or(&absent);
        if unit.enabled != "enabled" || unit.active != "active" || unit.needs_reload {
            all.diff.push(format!("~ {timer}: start ({})", schedule.calendar));
        }
        if all.diff.is_empty() {
            return Verdict::Satisfied;
        }
        let script = format!("systemctl daemon-reload && systemctl -q enable {timer} && systemctl restart {timer}");
        all.ops.push(op::node("backup.schedule", format!("run {timer}"), script, op::QUICK_S));
        Verdict::Change(all)
    }

    /// Stops it, and removes its files. `stays` tells what happens to the backups.
    pub fn remove(&self, stays: Option<String>, context: &Context<'_>) -> Verdict {
        let files = [self.files, self.keys].concat();
        let there = |path: &&&str| !matches!(context.seen.files.get(**path), None | Some(FileSeen::Absent));
        let mut diff: Vec<String> = files.iter().filter(there).map(|path| format!("- {path}")).collect();
        if diff.is_empty() {
            return Verdict::Satisfied;
        }
        diff.extend(stays.map(|text| format!("  {text}")));
        let script = shell::file(
            include_str!("timer/remove.sh"),
            &[("kb_timer", &self.timer), ("kb_service", &self.service), ("kb_files", &files.join(" "))],
        );
        op::change(diff, vec![op::node("backup.unschedule", format!("remove {}", self.timer), script, STOP_S)])
    }
}

/// Makes sure that the node's systemd understands the schedule before it's written.
fn understood(schedule: &Schedule) -> Op {
    let calendar = quote(schedule.calendar.as_str());
    let script = format!("systemd-analyze calendar {calendar} > /dev/null");
    op::node("backup.calendar", format!("check the schedule {} with systemd", schedule.calendar), script, op::QUICK_S)
}

/// A secret from the operator's machine. A plan knows only its digest. If that machine doesn't have it, nodes that have one
/// keep it.
pub struct Key<'a> {
    pub path: &'static str,
    pub what: &'static str,
    pub from: &'a Path,
    pub digest: Option<&'a String>,
    /// What its file must have.
    pub hint: &'static str,
    /// The late input, and its file.
    pub input: (Late, &'static str),
}

impl<'a> Key<'a> {
    pub fn s3(path: &'static str, from: &'a Path, digest: Option<&'a String>, late: Late, name: &'static str) -> Self {
        let hint = "`credentials` must name a file in the AWS CLI's format: aws_access_key_id = … and \
                    aws_secret_access_key = …";
        Self { path, what: "secret key of the S3 account", from, digest, hint, input: (late, name) }
    }

    pub fn judge(&self, context: &Context<'_>) -> Verdict {
        let Self { path, what, input: (late, name), .. } = *self;
        let there = match context.seen.files.get(path) {
            None => return Verdict::Unknown(format!("{path} wasn't read")),
            Some(FileSeen::Absent) => None,
            Some(FileSeen::File { sha256, mode, owner, .. }) => Some((sha256, *mode, owner.as_str())),
            Some(_) => {
                return op::refused(format!("{path} exists but isn't a file"), "check what it is, and move it away");
            }
        };
        let sign = match (self.digest, there) {
            (None, Some(_)) => return Verdict::Satisfied,
            (None, None) => {
                return op::refused(format!("can't read the {what} from {}", self.from.display()), self.hint);
            }
            (Some(wanted), Some((found, 0o600, "root"))) if wanted == found => return Verdict::Satisfied,
            (Some(_), Some(_)) => '~',
            (Some(_), None) => '+',
        };
        let script = write::put(path, write::Source::Input(name), Mode::PRIVATE, write::ROOT);
        let op = op::node_with("backup.key", format!("write {path}"), script, op::QUICK_S, vec![late]);
        op::change(vec![format!("{sign} {path}: {what}, for root only")], vec![op])
    }
}
