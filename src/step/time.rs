//! Time synchronisation, which certificates and leases depend on.

use super::{Context, op, write};
use crate::{
    facts::clock::DAEMONS,
    model::{
        run::{op::Op, plan::Verdict, step::Time},
        state::observe::{ContentRead, Read},
        value::mode::Mode,
    },
    shell,
};

/// Whether this machine may set its clock.
const OWN_CLOCK: &str = ":own-clock";
const OWN_CLOCK_SCRIPT: &str = include_str!("time/own-clock.sh");

/// Where chrony and systemd-timesyncd read our servers from.
const CHRONY: &str = "/etc/chrony/sources.d/kbootstrap.sources";
const TIMESYNCD: &str = "/etc/systemd/timesyncd.conf.d/kbootstrap.conf";

/// By default, chrony follows plain servers only while it also reaches an authenticated one, if it has any (chrony.conf(5)).
/// Ubuntu 26.04 has some, and the networks that need `time.servers` block them.
const CHRONY_MODE: (&str, &str) = ("/etc/chrony/conf.d/kbootstrap.conf", "authselectmode ignore\n");

/// The packages of time daemons.
fn packages() -> impl Iterator<Item = &'static str> {
    DAEMONS.iter().filter_map(|unit| unit.strip_suffix(".service"))
}

/// Reads for finding out what sets the clock, or could. The facts include the active time daemon.
pub fn keeper_reads() -> Vec<Read> {
    let own_clock = Read::Command { id: OWN_CLOCK.into(), script: OWN_CLOCK_SCRIPT.into() };
    packages().map(|name| Read::Package(name.into())).chain([own_clock]).collect()
}

/// Whether a time daemon is running, or the host sets the clock, as in a container.
fn is_kept(context: &Context<'_>) -> bool {
    let answer = context.seen.commands.get(OWN_CLOCK);
    let not_ours = answer.is_some_and(|answer| answer.code == 0 && answer.stdout.trim_ascii() == b"0");
    not_ours || context.seen.facts.clock.daemon.is_some()
}

/// The installed time daemon, running or not. There is at most one, because their packages conflict.
fn installed(context: &Context<'_>) -> Option<&'static str> {
    packages().find(|name| context.seen.packages.get(*name).is_some_and(|seen| seen.version.is_some()))
}

/// Whether nothing sets the clock, and there is no daemon to start.
pub fn needs_a_package(context: &Context<'_>) -> bool {
    !is_kept(context) && installed(context).is_none()
}

pub fn reads(time: &Time) -> Vec<Read> {
    let mut reads = keeper_reads();
    if !time.servers.is_empty() {
        reads.extend(
            [CHRONY, CHRONY_MODE.0, TIMESYNCD]
                .map(|path| Read::File { path: path.into(), content: ContentRead::Always }),
        );
    }
    reads
}

pub fn judge(time: &Time, context: &Context<'_>) -> Verdict {
    let active = context.seen.facts.clock.daemon.as_deref();
    let daemon = active.or_else(|| installed(context)).unwrap_or("chrony");
    let (mut diff, mut ops) = (Vec::new(), Vec::new());
    if !is_kept(context) {
        let unit = format!("{daemon}.service");
        let is_masked = context.seen.units.get(&unit).is_some_and(|seen| seen.load == "masked");
        diff.push(format!("+ {unit}, {}enabled and active", if is_masked { "unmasked, " } else { "" }));
        let script = shell::file(include_str!("time/start.sh"), &[("kb_unit", &unit)]);
        ops.push(op::node("service.run", format!("start {daemon}"), script, 120));
    }
    // If the host sets the clock, no servers are needed either.
    if active.is_some() || !ops.is_empty() {
        match servers(time, daemon, context) {
            Ok(None) => {}
            Ok(Some((lines, change))) => {
                diff.extend(lines);
                ops.push(change);
            }
            Err(refusal) => return refusal,
        }
    }
    if diff.is_empty() { Verdict::Satisfied } else { op::change(diff, ops) }
}

/// Configures the inventory's servers in a time daemon.
fn servers(time: &Time, daemon: &str, context: &Context<'_>) -> Result<Option<(Vec<String>, Op)>, Verdict> {
    if time.servers.is_empty() {
        return Ok(None);
    }
    let all = time.servers.join(" ");
    // Each file with its text, its summary, and the command that makes the daemon read it.
    let mut files = match daemon {
        "chrony" | "chronyd" => {
            let text = time.servers.iter().map(|server| format!("server {server} iburst\n")).collect();
            let (path, mode) = CHRONY_MODE;
            vec![
                (CHRONY, text, all.as_str(), "chronyc reload sources"),
                (path, mode.to_owned(), mode.trim_end(), "systemctl restart chrony.service"),
            ]
        }
        "systemd-timesyncd" => {
            let text = format!("[Time]\nNTP={all}\n");
            vec![(TIMESYNCD, text, all.as_str(), "systemctl restart systemd-timesyncd.service")]
        }
        other => {
            return Err(op::refused(
                format!("{other} sets this machine's clock, and kbootstrap can't configure its servers"),
                "configure them there and remove `time.servers`, or switch to chrony or systemd-timesyncd",
            ));
        }
    };
    files.retain(|(path, text, ..)| !context.seen.has_text(path, text));
    // A restart reads all files, so the last command is enough.
    let Some(&(.., tell)) = files.last() else { return Ok(None) };
    let put =
        files.iter().map(|(path, text, ..)| write::put(path, write::Source::Text(text), Mode::PUBLIC, write::ROOT));
    let script = put.chain([tell.to_owned()]).collect::<Vec<_>>().join("\n");
    let diff = files.iter().map(|(path, _, summary, _)| format!("~ {path}: {summary}")).collect();
    Ok(Some((diff, op::node("time.servers", format!("use {all} as time servers"), script, 120))))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        model::state::observe::{CommandSeen, PackageSeen, UnitSeen},
        step::testing::{World, change, kinds, programs, reason, script, sh, sh_with},
    };

    fn verdict(world: &World, servers: &[&str]) -> Verdict {
        let time = Time { servers: servers.iter().map(ToString::to_string).collect() };
        world.judge("w1", |context| judge(&time, context))
    }

    #[test]
    fn time_daemon_runs_unless_the_host_sets_the_clock() {
        let mut world = World::bare();
        assert_eq!(kinds(&change(verdict(&world, &[]))), ["service.run"]);
        world.seen.facts.clock.daemon = Some("chrony".into());
        assert!(matches!(verdict(&world, &[]), Verdict::Satisfied));
        world.seen.facts.clock.daemon = None;
        world.seen.commands.insert(OWN_CLOCK.into(), CommandSeen { code: 0, stdout: b"0\n".to_vec() });
        assert!(matches!(verdict(&world, &["ntp.example"]), Verdict::Satisfied), "the host's clock");
    }

    #[test]
    fn servers_are_set_for_the_running_daemon() {
        let mut world = World::bare();
        assert_eq!(kinds(&change(verdict(&world, &["ntp.example"]))), ["service.run", "time.servers"]);
        world.file(CHRONY_MODE.0, CHRONY_MODE.1);
        for (daemon, path) in [("chrony", CHRONY), ("systemd-timesyncd", TIMESYNCD)] {
            world.seen.facts.clock.daemon = Some(daemon.into());
            assert_eq!(change(verdict(&world, &["ntp.example"])).diff, [format!("~ {path}: ntp.example")]);
        }
        world.file(TIMESYNCD, "[Time]\nNTP=ntp.example\n");
        assert!(matches!(verdict(&world, &["ntp.example"]), Verdict::Satisfied));
        world.seen.facts.clock.daemon = Some("ntpsec".into());
        assert!(reason(verdict(&world, &["ntp.example"])).starts_with("ntpsec sets"));
    }

    #[test]
    fn script_needs_only_a_shell() {
        assert!(matches!(sh(OWN_CLOCK_SCRIPT).unwrap().as_str(), "0\n" | "1\n"));
    }

    /// Runs all ops below a folder, and returns how they change services.
    fn run(verdict: Verdict, root: &std::path::Path, state: &str) -> String {
        let systemctl = format!(
            "case $* in *is-enabled*) echo {state}; exit 1 ;; *is-active*) exit 3 ;; esac\n[ $1 != -q ] || shift\necho \"$*\""
        );
        let path = programs(root, &[("systemctl", &systemctl), ("chronyc", "echo chronyc \"$@\"")]);
        let change = change(verdict);
        let moved = |op| script(&change, op).replace("/etc/", &format!("{}/", root.display()));
        (0..change.ops.len()).map(|op| sh_with(&moved(op), &[("PATH", &path)]).unwrap()).collect()
    }

    #[test]
    fn installed_daemon_is_started_and_configured() {
        let folder = tempfile::tempdir().unwrap();
        let mut world = World::bare();
        let package = PackageSeen { version: Some("255".into()), ..PackageSeen::default() };
        world.seen.packages.insert("systemd-timesyncd".into(), package);
        let verbs = |said: String| {
            let calls = said.lines().map(|line| line.strip_suffix(" systemd-timesyncd.service").unwrap().trim());
            calls.collect::<Vec<_>>().join(", ")
        };
        assert_eq!(verbs(run(verdict(&world, &["ntp.example"]), folder.path(), "disabled")), "enable, start, restart");
        let masked = UnitSeen { load: "masked".into(), ..UnitSeen::default() };
        world.seen.units.insert("systemd-timesyncd.service".into(), masked);
        assert_eq!(change(verdict(&world, &[])).diff, ["+ systemd-timesyncd.service, unmasked, enabled and active"]);
        assert_eq!(
            verbs(run(verdict(&world, &[]), folder.path(), "masked")),
            "unmask, unmask --runtime, enable, start"
        );
    }

    #[test]
    fn chrony_follows_the_servers_without_authenticated_ones() {
        let folder = tempfile::tempdir().unwrap();
        let mut world = World::bare();
        world.seen.facts.clock.daemon = Some("chrony".into());
        world.file(CHRONY, "server ntp.example iburst\n");
        assert_eq!(run(verdict(&world, &["ntp.example"]), folder.path(), "enabled"), "restart chrony.service\n");
        let mode = std::fs::read_to_string(folder.path().join("chrony/conf.d/kbootstrap.conf")).unwrap();
        assert_eq!(mode, "authselectmode ignore\n");
        world.file(CHRONY_MODE.0, &mode);
        assert!(matches!(verdict(&world, &["ntp.example"]), Verdict::Satisfied));
        assert_eq!(run(verdict(&world, &["other.example"]), folder.path(), "enabled"), "chronyc reload sources\n");
    }
}
