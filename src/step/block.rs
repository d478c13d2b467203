//! Lines between two markers, in a file that kbootstrap doesn't own.

use super::{Context, diff, op};
use crate::{
    model::{
        run::{plan::Verdict, step::Block},
        state::observe::{ContentRead, FileSeen, Read},
    },
    shell,
};

pub fn reads(block: &Block) -> Vec<Read> {
    vec![Read::File { path: block.path.clone(), content: ContentRead::Always }]
}

pub fn judge(block: &Block, context: &Context<'_>) -> Verdict {
    let path = &block.path;
    let (there, remark) = match context.seen.files.get(path) {
        None => return Verdict::Unknown(format!("{path} was not read")),
        Some(FileSeen::Absent) if block.optional => return Verdict::Satisfied,
        Some(FileSeen::Absent) => (String::new(), Some(format!("+ {path}"))),
        Some(FileSeen::File { content: Some(content), .. }) => (String::from_utf8_lossy(content).into_owned(), None),
        Some(FileSeen::File { content: None, .. }) => {
            return op::refused(format!("{path} is too large to edit"), "reduce it to less than 256 KiB");
        }
        // Writing would follow the link, but its target wasn't read, so the current state is unknown.
        Some(FileSeen::Link { target }) => {
            return op::refused(
                format!("{path} is a symbolic link to {target}"),
                "replace the link with a regular file",
            );
        }
        Some(FileSeen::Directory { .. } | FileSeen::Other) => {
            return op::refused(format!("{path} exists but is not a regular file"), "check what it is");
        }
    };
    let wanted = with_block(&there, &block.name, &block.lines);
    if wanted == there {
        return Verdict::Satisfied;
    }
    let mut diff: Vec<String> = remark.into_iter().collect();
    let is_private = matches!(context.seen.files.get(path), Some(FileSeen::File { mode, .. }) if mode & 0o004 == 0);
    diff.extend(if is_private { diff::private_lines(&there, &wanted) } else { diff::lines(&there, &wanted) });
    let what = format!("update block {} in {path}", block.name);
    op::change(diff, vec![op::node("block.write", what, script(block), op::QUICK_S)])
}

fn marks(name: &str) -> (String, String) {
    (format!("# BEGIN kbootstrap {name}"), format!("# END kbootstrap {name}"))
}

/// The text with the block replaced in place, or added at the start: in `/etc/hosts`, the first line that matches a name wins.
/// A block without an end marker ends at the end of the text. A template's header stays the first line, or becomes it again.
fn with_block(text: &str, name: &str, lines: &[String]) -> String {
    let mut old: Vec<&str> = text.lines().collect();
    let header = header_at(&old).map(|at| format!("{}\n", old.remove(at))).unwrap_or_default();
    let (begin, end) = marks(name);
    let mut block = String::new();
    for line in [&begin].into_iter().chain(lines).chain([&end]) {
        block.push_str(line);
        block.push('\n');
    }
    let (mut out, mut inside, mut done) = (String::new(), false, false);
    for line in old {
        if line == begin {
            inside = true;
            if !std::mem::replace(&mut done, true) {
                out.push_str(&block);
            }
        } else if inside {
            inside = line != end;
        } else {
            out.push_str(line);
            out.push('\n');
        }
    }
    if done { header + &out } else { header + &block + &out }
}

/// The index of a line such as `## template:jinja`, if only kbootstrap's blocks are above it. cloud-init looks for it only in the
/// first line (`detect_template` in cloudinit/templater.py).
fn header_at(lines: &[&str]) -> Option<usize> {
    let mut inside = false;
    let at = lines.iter().position(|line| {
        let is_ours = inside || line.starts_with("# BEGIN kbootstrap ");
        inside = is_ours && !line.starts_with("# END kbootstrap ");
        !is_ours
    })?;
    let rest = lines[at].strip_prefix("##")?.trim_start_matches([' ', '\t']);
    rest.to_ascii_lowercase().starts_with("template:").then_some(at)
}

/// The same on the node. The file may have changed since it was read, so the script keeps everything that others wrote.
fn script(block: &Block) -> String {
    let (begin, end) = marks(&block.name);
    let text: String = block.lines.iter().map(|line| format!("{line}\n")).collect();
    shell::file(
        include_str!("block/write.sh"),
        &[("kb_path", &block.path), ("kb_begin", &begin), ("kb_end", &end), ("kb_text", &text)],
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::step::testing::{self, World, change, sh};

    fn block(path: &str, lines: &[&str]) -> Block {
        let lines = lines.iter().map(ToString::to_string).collect();
        Block { path: path.into(), name: "hosts".into(), lines, optional: false }
    }

    /// The script and the plan produce the same text.
    #[test]
    fn script_writes_the_text_of_the_plan() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("hosts");
        let begin = "# BEGIN kbootstrap hosts\n";
        let end = "# END kbootstrap hosts\n";
        for text in [
            String::new(),
            "127.0.0.1 localhost\n".into(),
            "no newline at the end".into(),
            format!("a\n{begin}old\nolder\n{end}b\n"),
            format!("a\n{begin}{end}b\n{begin}twice\n{end}"),
            format!("a\n{begin}never ended\n"),
            "##Template: basic".into(),
            "a\n## template:jinja\n".into(),
            format!("## template:jinja\na\n{begin}old\n{end}"),
            format!("# BEGIN kbootstrap site\n# END kbootstrap site\n{begin}old\n{end}## template:jinja\na\n"),
        ] {
            for lines in [&["10.0.0.1 cp1", "127.0.0.1 api.\\lab $(x) 'q'"][..], &[]] {
                std::fs::write(&path, &text).unwrap();
                let block = block(path.to_str().unwrap(), lines);
                let shown = with_block(&text, &block.name, &block.lines);
                sh(&script(&block)).unwrap();
                assert_eq!(std::fs::read_to_string(&path).unwrap(), shown, "{text:?}");
                sh(&script(&block)).unwrap();
                assert_eq!(std::fs::read_to_string(&path).unwrap(), shown, "twice: {text:?}");
                assert_eq!(with_block(&shown, &block.name, &block.lines), shown);
            }
        }
        assert_eq!(std::fs::read_dir(folder.path()).unwrap().count(), 1, "no draft is left");
    }

    #[test]
    fn missing_file_is_created() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("etc/hosts");
        let block = block(path.to_str().unwrap(), &["x"]);
        sh(&script(&block)).unwrap();
        assert_eq!(std::fs::read_to_string(path).unwrap(), with_block("", "hosts", &block.lines));
    }

    #[test]
    fn header_of_a_template_is_its_first_line() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("hosts.debian.tmpl");
        let block = block(path.to_str().unwrap(), &["10.0.0.1 cp1"]);
        let (header, rest) = ("## template:jinja\n", "127.0.1.1 {{fqdn}}\n");
        let ours = with_block("", "hosts", &block.lines);
        // Older releases put the block above the header.
        for text in [[header, rest].concat(), [&ours, header, rest].concat()] {
            std::fs::write(&path, &text).unwrap();
            let mut world = World::bare();
            world.file(&block.path, &text);
            sh(testing::script(&change(world.judge("w1", |context| judge(&block, context))), 0)).unwrap();
            assert_eq!(std::fs::read_to_string(&path).unwrap(), [header, &ours, rest].concat());
        }
    }

    #[test]
    fn old_lines_of_a_private_file_are_masked() {
        let (mut world, block) = (World::bare(), block("/etc/agent", &["new"]));
        world.file(&block.path, &with_block("", "hosts", &["hunter2".to_owned()]));
        let Some(FileSeen::File { mode, .. }) = world.seen.files.get_mut(&block.path) else { panic!("a file") };
        *mode = 0o600;
        assert_eq!(change(world.judge("w1", |context| judge(&block, context))).diff, ["- ***", "+ new"]);
    }
}
