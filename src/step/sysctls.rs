//! Kernel parameters: now, and after a reboot.

use super::{Context, diff, op, write};
use crate::{
    model::{
        run::{op::Op, plan::Verdict, step::Sysctls},
        state::observe::{ContentRead, Read},
        value::{hex::sha256, mode::Mode},
    },
    shell::{self, quote},
};

/// Read last: `99-sysctl.conf`, which is `/etc/sysctl.conf`, sorts before it. These exact values must win.
const EXACT: &str = "/etc/sysctl.d/99-zz-kbootstrap.conf";
/// Read first, so that higher values in other files win.
const AT_LEAST: &str = "/etc/sysctl.d/10-kbootstrap.conf";

pub fn reads(sysctls: &Sysctls) -> Vec<Read> {
    let mut reads: Vec<Read> = names(sysctls).map(|name| Read::Sysctl(name.to_owned())).collect();
    for (path, text) in files(sysctls) {
        reads.push(Read::File { path: path.into(), content: ContentRead::Unless(sha256(text.as_bytes())) });
    }
    reads.push(locked_read(sysctls));
    reads
}

pub fn judge(sysctls: &Sysctls, context: &Context<'_>) -> Verdict {
    let locked = locked(sysctls, context);
    let value = |name: &String| context.seen.sysctls.get(name).cloned().flatten();
    let (mut diff, mut set) = (Vec::new(), Vec::new());
    for (name, wanted) in &sysctls.exact {
        let there = value(name);
        if there.as_deref().is_some_and(|there| same(there, wanted)) {
            continue;
        }
        if locked.contains(&name.as_str()) {
            return op::refused(
                format!("{name} is read-only on this machine (a container?)"),
                format!("set {name}={wanted} on the machine's host"),
            );
        }
        diff.push(diff::value(name, there.as_deref().unwrap_or("absent"), wanted));
        set.push((name.clone(), wanted.clone()));
    }
    for (name, wanted) in &sysctls.at_least {
        let there = value(name);
        let number = there.as_deref().and_then(|there| there.trim().parse::<u64>().ok());
        // If the machine can't set a value, it depends on the host.
        if number.is_some_and(|number| number >= *wanted) || locked.contains(&name.as_str()) {
            continue;
        }
        diff.push(diff::value(name, there.as_deref().unwrap_or("absent"), &format!("{wanted} (at least)")));
        set.push((name.clone(), wanted.to_string()));
    }
    let mut ops = Vec::new();
    for (path, text) in files(sysctls) {
        if context.seen.has_text(path, &text) {
            continue;
        }
        diff.extend(diff::lines(&context.seen.text(path).unwrap_or_default(), &text));
        let script = write::put(path, write::Source::Text(&text), Mode::PUBLIC, write::ROOT);
        ops.push(op::node("file.write", format!("write {path}"), script, op::QUICK_S));
    }
    if !set.is_empty() {
        ops.push(set_op(&set));
    }
    if diff.is_empty() { Verdict::Satisfied } else { op::change(diff, ops) }
}

fn names(sysctls: &Sysctls) -> impl Iterator<Item = &str> {
    let exact = sysctls.exact.iter().map(|(name, _)| name.as_str());
    exact.chain(sysctls.at_least.iter().map(|(name, _)| name.as_str()))
}

/// The files and their content; none for an empty list.
fn files(sysctls: &Sysctls) -> Vec<(&'static str, String)> {
    let text = |lines: Vec<String>| format!("# Written by kbootstrap.\n{}\n", lines.join("\n"));
    let mut files = Vec::new();
    if !sysctls.at_least.is_empty() {
        let lines = sysctls.at_least.iter().map(|(name, value)| format!("{name} = {value}")).collect();
        files.push((AT_LEAST, text(lines)));
    }
    if !sysctls.exact.is_empty() {
        let lines = sysctls.exact.iter().map(|(name, value)| format!("{name} = {value}")).collect();
        files.push((EXACT, text(lines)));
    }
    files
}

/// The kernel's path for a parameter. As in sysctl.d, a dot separates path parts, and a slash stands for a dot in a name
/// (`eth0/1` is the interface `eth0.1`).
fn proc_path(name: &str) -> String {
    let swapped = name.chars().map(|letter| match letter {
        '.' => '/',
        '/' => '.',
        other => other,
    });
    format!("/proc/sys/{}", swapped.collect::<String>())
}

/// The kernel separates several numbers in one value with tabs.
fn same(there: &str, wanted: &str) -> bool {
    there.split_whitespace().eq(wanted.split_whitespace())
}

fn locked_read(sysctls: &Sysctls) -> Read {
    let paths: Vec<String> = names(sysctls).map(proc_path).collect();
    let script = shell::file(include_str!("sysctls/locked.sh"), &[("kb_paths", &paths.join(" "))]);
    // The id includes the script's digest, because two steps may check different parameters.
    Read::Command { id: format!(":sysctls {}", &sha256(script.as_bytes())[..12]), script }
}

/// Names of the parameters that are read-only on this machine.
fn locked<'a>(sysctls: &'a Sysctls, context: &Context<'_>) -> Vec<&'a str> {
    let Read::Command { id, .. } = locked_read(sysctls) else { return Vec::new() };
    let answer = context.seen.output(&id).unwrap_or_default();
    names(sysctls).filter(|name| answer.lines().any(|path| path == proc_path(name))).collect()
}

fn set_op(set: &[(String, String)]) -> Op {
    let call = |(name, value): &(String, String)| {
        format!("kb_set {} {} {}", quote(name), quote(&proc_path(name)), quote(value))
    };
    let calls: Vec<String> = set.iter().map(call).collect();
    let script = include_str!("sysctls/set.sh").to_owned() + &calls.join("\n");
    let names: Vec<&str> = set.iter().map(|(name, _)| name.as_str()).collect();
    op::node("sysctl.set", format!("set {}", names.join(", ")), script, op::QUICK_S)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        model::state::observe::CommandSeen,
        step::testing::{World, change, kinds, reason, script, sh},
    };

    fn sysctls() -> Sysctls {
        Sysctls {
            exact: vec![("net.ipv4.ip_forward".into(), "1".into())],
            at_least: vec![("fs.inotify.max_user_watches".into(), 512)],
        }
    }

    fn world(forward: &str, watches: &str) -> World {
        let mut world = World::bare();
        for (name, value) in [("net.ipv4.ip_forward", forward), ("fs.inotify.max_user_watches", watches)] {
            world.seen.sysctls.insert(name.into(), Some(value.into()));
        }
        for (path, text) in files(&sysctls()) {
            world.file(path, &text);
        }
        world
    }

    fn lock(world: &mut World, path: &str) {
        let Read::Command { id, .. } = locked_read(&sysctls()) else { panic!() };
        world.seen.commands.insert(id, CommandSeen { code: 0, stdout: format!("{path}\n").into_bytes() });
    }

    fn verdict(world: &World) -> Verdict {
        world.judge("w1", |context| judge(&sysctls(), context))
    }

    #[test]
    fn higher_values_are_kept_and_lower_ones_raised() {
        assert!(matches!(verdict(&world("1", "512")), Verdict::Satisfied));
        assert!(matches!(verdict(&world("1", "100000")), Verdict::Satisfied));
        let less = change(verdict(&world("0", "128")));
        let expected = ["~ net.ipv4.ip_forward: 0 -> 1", "~ fs.inotify.max_user_watches: 128 -> 512 (at least)"];
        assert_eq!((kinds(&less), less.diff.as_slice()), (vec!["sysctl.set"], &expected.map(String::from)[..]));
        assert!(script(&less, 0).contains("kb_set net.ipv4.ip_forward /proc/sys/net/ipv4/ip_forward '1'"));
    }

    #[test]
    fn read_only_parameters_are_not_changed() {
        let mut low = world("1", "128");
        lock(&mut low, "/proc/sys/fs/inotify/max_user_watches");
        assert!(matches!(verdict(&low), Verdict::Satisfied));
        let mut off = world("0", "512");
        lock(&mut off, "/proc/sys/net/ipv4/ip_forward");
        assert!(reason(verdict(&off)).starts_with("net.ipv4.ip_forward is read-only"));
    }

    #[test]
    fn a_lost_file_is_written_again() {
        let mut world = world("1", "512");
        world.seen.files.clear();
        assert_eq!(kinds(&change(verdict(&world))), ["file.write", "file.write"]);
    }

    #[test]
    fn missing_parameter_is_reported() {
        let op = set_op(&[("no.such".into(), "1".into())]);
        let crate::model::run::op::Work::Node { script, .. } = op.work else { panic!() };
        assert_eq!(sh(&script).unwrap_err(), "the kernel has no parameter no.such\n");
        assert_eq!(proc_path("net.ipv4.conf.eth0/1.rp_filter"), "/proc/sys/net/ipv4/conf/eth0.1/rp_filter");
        assert!(same("4096\t131072\t6291456", "4096 131072 6291456"));
    }
}
