//! systemd units. Whether a restart is due depends on a stamp on the node with the digests of the files at the last restart. So
//! a run that is interrupted between writing a file and restarting the unit loses nothing.

use super::{Context, op, write};
use crate::{
    model::{
        run::{
            plan::{Change, Verdict},
            step::{Service, ServiceState, Watch},
        },
        state::observe::{ContentRead, FileSeen, Read, UnitSeen},
        value::hex::sha256,
    },
    shell::{self, quote, words},
};

/// Time limit of a restart. systemd allows 90 s each for stopping and starting.
const RESTART_S: u32 = 240;

pub fn reads(service: &Service) -> Vec<Read> {
    let mut reads = vec![Read::Unit(service.unit.clone())];
    if has_stamp(service) {
        reads.push(Read::File { path: stamp_path(service), content: ContentRead::Always });
        reads.extend(
            service.watches.iter().map(|watch| Read::File { path: watch.path.clone(), content: ContentRead::Never }),
        );
    }
    reads
}

pub fn judge(service: &Service, context: &Context<'_>) -> Verdict {
    let absent = UnitSeen::default();
    let unit = context.seen.units.get(&service.unit).unwrap_or(&absent);
    match service.state {
        ServiceState::Masked => masked(service, unit),
        ServiceState::Enabled => enabled(service, unit, context),
        ServiceState::Running => running(service, unit, context),
    }
}

fn masked(service: &Service, unit: &UnitSeen) -> Verdict {
    if !matches!(unit.load.as_str(), "" | "not-found") {
        return Verdict::Satisfied;
    }
    let name = &service.unit;
    // Check again, because a unit that appeared since then belongs to someone else.
    let script = format!(
        "if [ \"$(systemctl show -p LoadState --value -- {unit})\" = not-found ]; then systemctl -q --no-reload mask -- {unit}; fi",
        unit = quote(name)
    );
    let diff = vec![format!("+ {name} masked, so that its package doesn't start it")];
    op::change(diff, vec![op::node("service.mask", format!("mask {name}"), script, op::QUICK_S)])
}

/// The kubelet doesn't have to run before the node joins. After that it must. A kubelet that keeps restarting is reported by
/// the cluster's health check.
fn enabled(service: &Service, unit: &UnitSeen, context: &Context<'_>) -> Verdict {
    let name = &service.unit;
    let stands = context.has_joined() && matches!(unit.active.as_str(), "inactive" | "failed");
    let mut diff = Vec::new();
    if !is_enabled(unit) {
        diff.push(format!("~ {name}: {} -> enabled", word(&unit.enabled)));
    }
    if stands {
        diff.push(format!("~ {name}: {} -> active", word(&unit.active)));
    }
    if diff.is_empty() {
        return Verdict::Satisfied;
    }
    let (verb, start) = if stands { ("start", "yes") } else { ("enable", "") };
    let script = shell::file(include_str!("service/enable.sh"), &[("kb_unit", name), ("kb_start", &start)]);
    op::change(diff, vec![op::node("service.enable", format!("{verb} {name}"), script, op::QUICK_S)])
}

fn running(service: &Service, unit: &UnitSeen, context: &Context<'_>) -> Verdict {
    let name = &service.unit;
    let mut diff = Vec::new();
    if !is_enabled(unit) {
        diff.push(format!("~ {name}: {} -> enabled", word(&unit.enabled)));
    }
    let active = unit.active == "active";
    if !active {
        diff.push(format!("~ {name}: {} -> active", word(&unit.active)));
    }
    let mut disrupts = None;
    let due = due(service, context);
    match due {
        Due::No => {}
        _ if !active => diff.push(format!("~ {name}: starts with the new configuration")),
        // A reload keeps connections open, so it doesn't disrupt anything.
        Due::Reload => diff.push(format!("~ {name}: reloads, because its configuration changed")),
        Due::Restart => {
            diff.push(format!("~ {name}: restarts, because its configuration changed"));
            disrupts = context.has_joined().then(|| format!("{name} restarts on a node that has joined"));
        }
    }
    if unit.needs_reload {
        diff.push(format!("~ {name}: unit file changed since systemd read it"));
    }
    if diff.is_empty() {
        return Verdict::Satisfied;
    }
    let verb = match (active, due) {
        (false, _) => "start",
        (true, Due::Reload) => "reload",
        (true, Due::Restart) => "restart",
        (true, Due::No) => "enable",
    };
    let ops = vec![op::node("service.run", format!("{verb} {name}"), run_script(service), RESTART_S)];
    Verdict::Change(Change { diff, ops, disrupts })
}

fn is_enabled(unit: &UnitSeen) -> bool {
    matches!(unit.enabled.as_str(), "enabled" | "static" | "alias" | "indirect" | "generated" | "linked")
}

fn word(state: &str) -> &str {
    if state.is_empty() { "absent" } else { state }
}

fn has_stamp(service: &Service) -> bool {
    service.state == ServiceState::Running && !service.watches.is_empty()
}

fn stamp_path(service: &Service) -> String {
    format!("{}/{}", write::STAMPS, service.unit)
}

/// What a unit needs after its files changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Due {
    No,
    Reload,
    Restart,
}

/// Whether the unit's files differ from those at its last restart. Files that earlier steps of the plan will write count as
/// written.
fn due(service: &Service, context: &Context<'_>) -> Due {
    if !has_stamp(service) {
        return Due::No;
    }
    let Some(stamp) = context.seen.text(&stamp_path(service)) else { return Due::Restart };
    let was: Vec<&str> = stamp.lines().collect();
    let lines: Vec<Option<String>> = service.watches.iter().map(|watch| line(watch, context)).collect();
    let same = |line: &Option<String>| line.as_deref().is_some_and(|line| was.contains(&line));
    if was.len() == lines.len() && lines.iter().all(same) {
        return Due::No;
    }
    let own = own_file(service);
    let own_changed = service.watches.iter().zip(&lines).any(|(watch, line)| watch.path == own && !same(line));
    // Only a restart applies changes of the unit file, such as limits or the user.
    if service.reload && !own_changed { Due::Reload } else { Due::Restart }
}

fn own_file(service: &Service) -> String {
    format!("/etc/systemd/system/{}", service.unit)
}

/// A line of the stamp, as printed by `kb_digest` in the script; `None` if the content is only known during the run.
fn line(watch: &Watch, context: &Context<'_>) -> Option<String> {
    let sum = match (&watch.wanted, context.seen.files.get(&watch.path)) {
        (Some(content), _) => sha256(context.text_at(&watch.path, content)?.as_bytes()),
        (None, Some(FileSeen::File { sha256, .. })) => sha256.clone(),
        (None, _) => "absent".to_owned(),
    };
    Some(format!("{sum}  {}", watch.path))
}

/// Enables the unit and restarts it if the files on the node require it. If that fails, the unit's last log lines are printed
/// to standard error.
fn run_script(service: &Service) -> String {
    let (mut functions, mut stamp) = (String::new(), String::new());
    if has_stamp(service) {
        stamp = stamp_path(service);
        let digests = format!("kb_digest {}", words(service.watches.iter().map(|watch| &watch.path)));
        let check = shell::subshell(service.check.as_deref().unwrap_or_default());
        functions = shell::function("kb_digests", &digests) + &shell::function("kb_check", &check);
    }
    let own = if service.reload { own_file(service) } else { String::new() };
    let script = shell::file(
        include_str!("service/run.sh"),
        &[("kb_unit", &service.unit), ("kb_stamp", &stamp), ("kb_own", &own)],
    );
    functions + &script
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        model::run::step::Content,
        step::testing::{World, change, programs, script as text, sh_with},
    };

    fn service(reload: bool) -> Service {
        let watch = |path: &str, text: &str| Watch { path: path.into(), wanted: Some(Content::Text(text.into())) };
        Service {
            unit: "a.service".into(),
            state: ServiceState::Running,
            watches: vec![watch("/etc/a.conf", "conf\n"), watch("/etc/systemd/system/a.service", "unit\n")],
            reload,
            check: None,
        }
    }

    fn unit(active: &str, enabled: &str) -> UnitSeen {
        UnitSeen { load: "loaded".into(), active: active.into(), enabled: enabled.into(), ..UnitSeen::default() }
    }

    fn stamp(conf: &str, unit: &str) -> String {
        let line = |text: &str, path: &str| format!("{}  {path}\n", sha256(text.as_bytes()));
        line(conf, "/etc/a.conf") + &line(unit, "/etc/systemd/system/a.service")
    }

    #[test]
    fn restart_is_due_if_watched_files_change() {
        let mut world = World::live("w1");
        world.seen.units.insert("a.service".into(), unit("active", "enabled"));
        let mut verdict = |stamp: &str, reload| {
            world.file("/var/lib/kbootstrap/stamps/a.service", stamp);
            world.judge("w1", |context| judge(&service(reload), context))
        };
        assert!(matches!(verdict(&stamp("conf\n", "unit\n"), false), Verdict::Satisfied));
        let restart = change(verdict(&stamp("old\n", "unit\n"), false));
        assert_eq!(restart.disrupts.as_deref(), Some("a.service restarts on a node that has joined"));
        let reload = change(verdict(&stamp("old\n", "unit\n"), true));
        assert_eq!((reload.disrupts.as_deref(), reload.ops[0].what.as_str()), (None, "reload a.service"));
        let own = change(verdict(&stamp("conf\n", "old\n"), true));
        assert_eq!(own.ops[0].what, "restart a.service", "a reload doesn't apply the unit file");
        assert!(matches!(verdict("", false), Verdict::Change(_)));
    }

    #[test]
    fn stopped_unit_is_started_without_disruption() {
        let mut world = World::live("w1");
        world.seen.units.insert("a.service".into(), unit("failed", "disabled"));
        let start = change(world.judge("w1", |context| judge(&service(false), context)));
        assert_eq!((start.disrupts.as_deref(), start.ops[0].what.as_str()), (None, "start a.service"));
        assert_eq!(start.diff[..2], ["~ a.service: disabled -> enabled", "~ a.service: failed -> active"]);
    }

    #[test]
    fn unit_is_masked_only_before_it_is_installed() {
        let masked = Service { state: ServiceState::Masked, watches: Vec::new(), ..service(false) };
        let mut world = World::bare();
        let verdict = |world: &World| world.judge("w1", |context| judge(&masked, context));
        assert_eq!(change(verdict(&world)).ops[0].kind, "service.mask");
        world.seen.units.insert("a.service".into(), unit("active", "enabled"));
        assert!(matches!(verdict(&world), Verdict::Satisfied), "it belongs to someone else");
    }

    /// The script decides by the files on the node and writes the stamp that the judgement expects.
    #[test]
    fn script_restarts_once_and_records_the_watched_files() {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path().to_str().unwrap();
        let path = programs(
            folder.path(),
            &[(
                "systemctl",
                "case $* in *NeedDaemonReload*) echo no;; *restart*) echo \"$1\" >> \"${0%/*}/log\";; esac",
            )],
        );
        std::fs::create_dir_all(folder.path().join("etc/systemd/system")).unwrap();
        std::fs::write(folder.path().join("etc/a.conf"), "conf\n").unwrap();
        std::fs::write(folder.path().join("etc/systemd/system/a.service"), "unit\n").unwrap();
        let script = run_script(&service(true))
            .replace("/etc/", &format!("{root}/etc/"))
            .replace("/var/lib/", &format!("{root}/var/lib/"));
        let log = || std::fs::read_to_string(folder.path().join("log")).unwrap_or_default();
        sh_with(&script, &[("PATH", &path)]).unwrap();
        assert_eq!(log(), "restart\n");
        sh_with(&script, &[("PATH", &path)]).unwrap();
        assert_eq!(log(), "restart\n", "nothing changed");
        std::fs::write(folder.path().join("etc/a.conf"), "new\n").unwrap();
        sh_with(&script, &[("PATH", &path)]).unwrap();
        assert_eq!(log(), "restart\nreload-or-restart\n");
        std::fs::write(folder.path().join("etc/systemd/system/a.service"), "new\n").unwrap();
        sh_with(&script, &[("PATH", &path)]).unwrap();
        assert_eq!(log(), "restart\nreload-or-restart\nrestart\n");
        let stamped = std::fs::read_to_string(folder.path().join("var/lib/kbootstrap/stamps/a.service")).unwrap();
        assert_eq!(stamped.replace(root, ""), stamp("new\n", "new\n"));
    }

    #[test]
    fn invalid_configuration_prevents_the_restart() {
        let folder = tempfile::tempdir().unwrap();
        let path =
            programs(folder.path(), &[("systemctl", "case $* in *restart*) touch \"${0%/*}/restarted\";; esac")]);
        let refused = Service { check: Some("echo 'line 3: no' >&2; false".into()), ..service(true) };
        let world = World::bare();
        let op = change(world.judge("w1", |context| judge(&refused, context)));
        assert_eq!(sh_with(text(&op, 0), &[("PATH", &path)]).unwrap_err(), "line 3: no\n");
        assert!(!folder.path().join("restarted").exists());
    }
}
