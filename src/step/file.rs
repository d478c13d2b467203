//! Files that kbootstrap manages completely.

use super::{Context, diff, op, write};
use crate::{
    model::{
        run::{
            plan::Verdict,
            step::{Content, File, LateFile},
        },
        state::observe::{ContentRead, FileSeen, Read},
        value::{hex::sha256, words::counted},
    },
    shell::quote,
};

pub fn reads(file: &File) -> Vec<Read> {
    let content = match &file.content {
        Content::Text(text) => ContentRead::Unless(sha256(text.as_bytes())),
        Content::Late(_) => ContentRead::Always,
        Content::Absent => ContentRead::Never,
    };
    vec![Read::File { path: file.path.clone(), content }]
}

pub fn judge(file: &File, context: &Context<'_>) -> Verdict {
    let Some(there) = context.seen.files.get(&file.path) else {
        return Verdict::Unknown(format!("{} was not read", file.path));
    };
    if file.content == Content::Absent {
        return removed(&file.path, there);
    }
    let wanted = context.text_at(&file.path, &file.content);
    let (user, group) = file.owner.split_once(':').unwrap_or((&file.owner, &file.owner));
    let diff = match there {
        FileSeen::Absent => created(file, wanted.as_deref()),
        FileSeen::File { mode, owner, group: its_group, sha256: digest, content } => {
            let mut diff = match &wanted {
                Some(text) if sha256(text.as_bytes()) == *digest => Vec::new(),
                Some(text) => {
                    if let Some(refusal) = foreign_identity(file, context, content.as_deref()) {
                        return refusal;
                    }
                    let is_private = mode & u32::from(file.mode.bits()) & 0o004 == 0;
                    changed(&file.path, content.as_deref(), text, is_private)
                }
                None => vec![format!("~ {}: rewritten, content known during the run", file.path)],
            };
            if *mode != u32::from(file.mode.bits()) {
                diff.push(diff::value("mode", &format!("{mode:04o}"), &file.mode.to_string()));
            }
            if (owner.as_str(), its_group.as_str()) != (user, group) {
                diff.push(diff::value("owner", &format!("{owner}:{its_group}"), &file.owner));
            }
            diff
        }
        FileSeen::Link { target } => {
            let mut diff = vec![format!("- a symbolic link to {target}")];
            diff.extend(created(file, wanted.as_deref()));
            diff
        }
        FileSeen::Directory { .. } | FileSeen::Other => {
            return op::refused(
                format!("{} exists but is not a regular file", file.path),
                "check what it is, and move it away if it's not needed",
            );
        }
    };
    if diff.is_empty() {
        return Verdict::Satisfied;
    }
    op::change(diff, vec![write_op(file, wanted.as_deref())])
}

fn removed(path: &str, there: &FileSeen) -> Verdict {
    if *there == FileSeen::Absent {
        return Verdict::Satisfied;
    }
    let script = format!("rm -f {}", quote(path));
    op::change(vec![format!("- {path}")], vec![op::node("file.remove", format!("remove {path}"), script, op::QUICK_S)])
}

/// The op that writes the file. The script contains the content if it is known, otherwise a late input provides it.
fn write_op(file: &File, wanted: Option<&str>) -> crate::model::run::op::Op {
    let (source, inputs) = match (&file.content, wanted) {
        (Content::Late(late), None) => (write::Source::Input(late.name()), vec![late.late()]),
        (_, text) => (write::Source::Text(text.unwrap_or_default()), Vec::new()),
    };
    let script = write::put(&file.path, source, file.mode, &file.owner);
    op::node_with("file.write", format!("write {}", file.path), script, op::QUICK_S, inputs)
}

/// A summary line, followed by the content. Short views show only the first line.
fn created(file: &File, wanted: Option<&str>) -> Vec<String> {
    let head = |size: String| format!("+ {} ({size}, {} {})", file.path, file.mode, file.owner);
    match wanted {
        Some(text) => {
            let mut lines = vec![head(counted(text.lines().count(), "line"))];
            lines.extend(diff::lines("", text));
            lines
        }
        None => vec![head("content known during the run".to_owned())],
    }
}

fn changed(path: &str, there: Option<&[u8]>, wanted: &str, is_private: bool) -> Vec<String> {
    match there.map(std::str::from_utf8) {
        Some(Ok(there)) if is_private => diff::private_lines(there, wanted),
        Some(Ok(there)) => diff::lines(there, wanted),
        Some(Err(_)) => vec![format!("~ {path}: binary data -> {}", counted(wanted.lines().count(), "line"))],
        None => vec![format!("~ {path}: different content -> {}", counted(wanted.lines().count(), "line"))],
    }
}

/// Never overwrites the identity of a machine that runs Kubernetes in another cluster.
fn foreign_identity(file: &File, context: &Context<'_>, there: Option<&[u8]>) -> Option<Verdict> {
    let is_identity = file.content == Content::Late(LateFile::Identity);
    if !is_identity || !context.seen.facts.kubernetes.has_state() {
        return None;
    }
    // The same cluster with a different CA: a CA rotation is in progress.
    let its = context.seen.facts.kubernetes.identity.as_ref().map(|its| &its.id);
    if its.is_some() && its == context.identity.map(|ours| &ours.id) {
        return None;
    }
    let name = context.seen.facts.kubernetes.identity.as_ref().map_or("another cluster", |it| it.name.as_str());
    let size = there.map_or(0, <[u8]>::len);
    Some(op::refused(
        format!("this machine belongs to another cluster: {} says {name} ({size} bytes)", file.path),
        "remove it from the inventory, or reset the machine first",
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        model::{run::op::Late, state::facts::ClusterIdentity, value::mode::Mode},
        step::testing::{World, change, digest_of, reason, sh_with, text_file},
    };

    fn file(content: Content) -> File {
        File { path: "/etc/x/a.conf".into(), content, mode: Mode::PUBLIC, owner: "root:root".into() }
    }

    #[test]
    fn content_mode_and_owner_are_compared() {
        let file = file(Content::Text("a\nb\n".into()));
        let mut world = World::bare();
        world.file(&file.path, "a\nb\n");
        assert!(matches!(world.judge("w1", |context| judge(&file, context)), Verdict::Satisfied));
        world.file(&file.path, "a\nc\n");
        assert_eq!(change(world.judge("w1", |context| judge(&file, context))).diff, ["- c", "+ b"]);
        let FileSeen::File { sha256, content, .. } = text_file("a\nb\n") else { panic!() };
        let there = FileSeen::File { mode: 0o600, owner: "root".into(), group: "adm".into(), sha256, content };
        world.seen.files.insert(file.path.clone(), there);
        let diff = change(world.judge("w1", |context| judge(&file, context))).diff;
        assert_eq!(diff, ["~ mode: 0600 -> 0644", "~ owner: root:adm -> root:root"]);
        world.seen.files.insert(file.path.clone(), FileSeen::Absent);
        let diff = change(world.judge("w1", |context| judge(&file, context))).diff;
        assert_eq!(diff[0], "+ /etc/x/a.conf (2 lines, 0644 root:root)");
        world.seen.files.insert(file.path.clone(), FileSeen::Other);
        assert!(reason(world.judge("w1", |context| judge(&file, context))).contains("is not a regular file"));
    }

    #[test]
    fn an_unwanted_file_is_removed() {
        let file = file(Content::Absent);
        let mut world = World::bare();
        world.seen.files.insert(file.path.clone(), FileSeen::Absent);
        assert!(matches!(world.judge("w1", |context| judge(&file, context)), Verdict::Satisfied));
        world.file(&file.path, "");
        assert_eq!(change(world.judge("w1", |context| judge(&file, context))).diff, ["- /etc/x/a.conf"]);
    }

    #[test]
    fn late_content_is_an_input_until_it_is_known() {
        let file = file(Content::Late(LateFile::ClusterCa));
        let mut world = World::bare();
        world.seen.files.insert(file.path.clone(), FileSeen::Absent);
        assert_eq!(change(world.judge("w1", |context| judge(&file, context))).late(), [Late::ClusterCa]);
        world.ca_crt = Some("PEM\n".into());
        assert!(change(world.judge("w1", |context| judge(&file, context))).late().is_empty());
        world.file(&file.path, "PEM\n");
        assert!(matches!(world.judge("w1", |context| judge(&file, context)), Verdict::Satisfied));
    }

    #[test]
    fn identity_of_an_active_cluster_is_not_overwritten() {
        let file = file(Content::Late(LateFile::Identity));
        let mut world = World::live("w1");
        world.file(&file.path, "id = \"other\"\n");
        world.seen.facts.kubernetes.identity = Some(ClusterIdentity::lab(2));
        assert!(reason(world.judge("w1", |context| judge(&file, context))).contains("another cluster"));
        // The same cluster with a different CA: a CA rotation is in progress.
        let own = world.seen.facts.kubernetes.identity.replace(world.identity.clone().unwrap());
        change(world.judge("w1", |context| judge(&file, context)));
        world.seen.facts.kubernetes.identity = own;
        world.seen.facts.kubernetes.configs.clear();
        world.seen.facts.kubernetes.manifests.clear();
        change(world.judge("w1", |context| judge(&file, context)));
    }

    #[test]
    fn the_script_leaves_the_file_and_nothing_else() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("sub/a.conf");
        let me = folder.path().to_str().unwrap();
        std::fs::write(folder.path().join("input"), "late\n").unwrap();
        for (source, expected) in [
            (write::Source::Text("it's\n$(x) `y` \\n %s"), "it's\n$(x) `y` \\n %s"),
            (write::Source::Input("input"), "late\n"),
            (write::Source::Output("echo said"), "said\n"),
        ] {
            let text = write::put(path.to_str().unwrap(), source, Mode::PRIVATE, write::ROOT);
            sh_with(&text, &[("KB_IN", me)]).unwrap();
            assert_eq!(std::fs::read_to_string(&path).unwrap(), expected);
        }
        assert_eq!(std::fs::read_dir(path.parent().unwrap()).unwrap().count(), 1);
        use std::os::unix::fs::PermissionsExt;
        assert_eq!(std::fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
        let folder_mode = std::fs::metadata(path.parent().unwrap()).unwrap().permissions().mode() & 0o777;
        assert_eq!(folder_mode & 0o700, 0o700);
    }

    #[test]
    fn digest_changes_with_the_content_that_is_overwritten() {
        let digest = |there: &str| {
            let (mut world, file) = (World::bare(), file(Content::Text("a\n".into())));
            world.seen.files.insert(file.path.clone(), text_file(there));
            digest_of(world.judge("w1", |context| judge(&file, context)))
        };
        assert_ne!(digest("reviewed\n"), digest("reviewed\nhotfix\n"));
    }
}
