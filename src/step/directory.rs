//! Directories.

use super::{Context, diff, op};
use crate::{
    model::{
        run::{plan::Verdict, step::Directory},
        state::observe::{ContentRead, FileSeen, Read},
    },
    shell,
};

pub fn reads(directory: &Directory) -> Vec<Read> {
    vec![Read::File { path: directory.path.clone(), content: ContentRead::Never }]
}

pub fn judge(directory: &Directory, context: &Context<'_>) -> Verdict {
    let Directory { path, mode, owner } = directory;
    let diff = match context.seen.files.get(path) {
        None => return Verdict::Unknown(format!("{path} was not read")),
        Some(FileSeen::Absent) => vec![format!("+ {path}/ ({mode} {owner})")],
        Some(FileSeen::Directory { mode: its_mode, owner: user, group }) => {
            let mut diff = Vec::new();
            if *its_mode != u32::from(mode.bits()) {
                diff.push(diff::value("mode", &format!("{its_mode:04o}"), &mode.to_string()));
            }
            let its_owner = format!("{user}:{group}");
            if its_owner != *owner {
                diff.push(diff::value("owner", &its_owner, owner));
            }
            diff
        }
        Some(FileSeen::File { .. } | FileSeen::Link { .. } | FileSeen::Other) => {
            return op::refused(
                format!("{path} exists but is not a directory"),
                "check what it is, and move it away if it's not needed",
            );
        }
    };
    if diff.is_empty() {
        return Verdict::Satisfied;
    }
    let script =
        shell::file(include_str!("directory/make.sh"), &[("kb_path", path), ("kb_owner", owner), ("kb_mode", mode)]);
    op::change(diff, vec![op::node("directory.make", format!("create {path}/"), script, op::QUICK_S)])
}
