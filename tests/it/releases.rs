//! What earlier releases offered still works, and what they stored still opens. `fixtures/releases` has a folder for each.

mod format_3;

use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
};

use clap::{Command, CommandFactory};
use kbootstrap::{
    cli::Cli,
    error::ExitStatus,
    inventory::{catalogue, keys::KEYS},
    model::{former, run::step::StepId},
    playbook::{self, Name, Playbook},
};
use serde_json::Value;

use crate::kbootstrap::{folder, run, run_in, run_with};

/// What was removed on purpose. The changelog's upgrade steps say why.
const REMOVED: [&str; 2] = ["id renew.tokens", "id rotate.tokens"];

/// Besides those in `ui/json`, these files have types that are printed or stored as JSON.
const WITH_JSON: [&str; 4] =
    ["model/storage/backup.rs", "model/run/event.rs", "model/state/facts.rs", "model/run/plan.rs"];

/// The commands whose steps aren't in a playbook.
const PLANS: [&str; 9] = ["convert", "encryption", "etcd", "remove", "renew", "reset", "restore", "rotate", "upgrade"];

fn fixture(path: &str) -> String {
    folder().join("fixtures/releases").join(path).display().to_string()
}

fn entries(folder: impl AsRef<Path>) -> Vec<PathBuf> {
    fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()).collect()
}

fn releases() -> Vec<PathBuf> {
    let all: Vec<PathBuf> = entries(fixture("")).into_iter().filter(|path| path.is_dir()).collect();
    assert!(all.len() >= 3, "{all:?}");
    all
}

fn merged(text: &str) -> Option<Playbook> {
    playbook::check(&vec![("site.toml".to_owned(), text.to_owned())]).ok()
}

/// Everything that users can rely on, one line each.
fn surface() -> BTreeSet<String> {
    let mut all = BTreeSet::new();
    commands(&Cli::command(), "kbootstrap", &mut all);
    all.extend(KEYS.iter().chain(catalogue::keys()).map(|key| format!("key {}", key.path)));
    all.extend(Name::ALL.iter().map(|name| format!("from {}", name.as_str())));
    let built_in = playbook::builtin();
    all.extend(built_in.stages.iter().map(|stage| format!("stage {}", stage.id)));
    for id in built_in.steps.iter().map(|step| step.id.as_str()) {
        all.extend([Some(id), former::step(id)].into_iter().flatten().map(|id| format!("step {id}")));
    }
    use ExitStatus::{Done, Failed, Interrupted, Partial, Pending, Usage};
    all.extend(
        [Done, Failed, Usage, Pending, Partial, Interrupted].map(|exit| format!("exit {exit:?} {}", exit.code())),
    );
    sources(&folder().join("../../src"), "", &mut all);
    all
}

fn commands(command: &Command, name: &str, all: &mut BTreeSet<String>) {
    all.insert(format!("command {name}"));
    for argument in command.get_arguments() {
        let long = argument.get_long().into_iter().chain(argument.get_all_aliases().unwrap_or_default());
        all.extend(long.map(|long| format!("flag {name} --{long}")));
        all.extend(argument.get_short().map(|short| format!("flag {name} -{short}")));
        if argument.get_action().takes_values() {
            all.extend(argument.get_possible_values().iter().map(|value| format!("value {name} {}", value.get_name())));
        }
    }
    for below in command.get_subcommands() {
        for word in [below.get_name()].into_iter().chain(below.get_all_aliases()) {
            commands(below, &format!("{name} {word}"), all);
        }
    }
}

/// Most JSON and most plans need a cluster, so their words are read from the code.
fn sources(folder: &Path, prefix: &str, all: &mut BTreeSet<String>) {
    for path in entries(folder) {
        let name = format!("{prefix}{}", path.file_name().unwrap().display());
        if path.is_dir() {
            sources(&path, &format!("{name}/"), all);
        } else if path.extension().is_some_and(|extension| extension == "rs") && !name.contains("test") {
            let text = fs::read_to_string(&path).unwrap();
            let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap();
            words(&name, code, all);
            if name.starts_with("ui/json/") || WITH_JSON.contains(&name.as_str()) {
                json_fields(path.file_stem().unwrap().to_str().unwrap(), code, all);
            }
        }
    }
}

fn words(file: &str, code: &str, all: &mut BTreeSet<String>) {
    let is_word = |text: &&str| text.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || "./-".contains(c));
    let pieces: Vec<&str> = code.split('"').collect();
    for word in pieces.iter().copied().filter(is_word) {
        if word.starts_with("kbootstrap.") && word.contains("/v") {
            all.insert(format!("schema {word}"));
        }
        if word.split_once('.').is_some_and(|(plan, _)| PLANS.contains(&plan)) {
            all.extend((file.starts_with("plan/") || file == "model/former.rs").then(|| format!("id {word}")));
        }
    }
    // The rolling engine puts the command's prefix before these.
    for pair in pieces.windows(2).filter(|pair| file.starts_with("plan/roll/") && pair[0].ends_with(".id(")) {
        all.extend(["upgrade", "patch", "reboot"].map(|command| format!("id {command}.{}", pair[1])));
    }
    for pair in pieces.windows(2).filter(|_| file == "playbook/fields.rs") {
        let lists = [(", Assert::", "assert"), (", Action::", "action")];
        let list = lists.iter().find(|(next, _)| pair[1].starts_with(next)).map(|(_, list)| *list);
        let list =
            list.or((pair[1] == ", " && code.contains(&format!("(\"{0}\", \"{0}\")", pair[0]))).then_some("kind"));
        all.extend(list.map(|list| format!("{list} {}", pair[0])));
    }
}

/// The fields and variants of the types that derive `Serialize`.
fn json_fields(file: &str, code: &str, all: &mut BTreeSet<String>) {
    fn first_word(text: &str) -> Option<&str> {
        text.split(|c: char| !c.is_alphanumeric() && c != '_').next().filter(|word| !word.is_empty())
    }
    let (mut serializes, mut inside) = (false, None);
    for line in code.lines() {
        if line.starts_with("#[derive(") {
            serializes = line.contains("Serialize");
        } else if line.starts_with('}') {
            inside = None;
        } else if line.ends_with('{') && !line.starts_with(' ') {
            let name = line.split_once("struct ").or(line.split_once("enum ")).and_then(|(_, rest)| first_word(rest));
            inside = name.filter(|_| std::mem::take(&mut serializes));
        } else if let (Some(name), Some(field)) = (inside, first_word(line.trim_start().trim_start_matches("pub "))) {
            all.insert(format!("json {file} {name}.{field}"));
        }
    }
}

#[test]
fn nothing_that_a_release_offered_is_gone() {
    let now = surface();
    // A new release copies this file to its fixtures.
    let text: String = now.iter().flat_map(|line| [line.as_str(), "\n"]).collect();
    fs::write(Path::new(env!("CARGO_TARGET_TMPDIR")).join("surface.txt"), text).unwrap();
    for release in releases() {
        let then = fs::read_to_string(release.join("surface.txt")).unwrap();
        let gone: Vec<&str> = then.lines().filter(|line| !now.contains(*line) && !REMOVED.contains(line)).collect();
        assert!(gone.is_empty(), "keep these of {}, as aliases if they were renamed: {gone:#?}", release.display());
    }
}

#[test]
fn playbooks_can_name_the_steps_of_every_release() {
    for release in releases() {
        let then = fs::read_to_string(release.join("surface.txt")).unwrap();
        for id in then.lines().filter_map(|line| line.strip_prefix("step ")) {
            let (stage, _) = id.split_once('.').unwrap();
            let kind = if ["cluster", "platform"].contains(&stage) { "action = 'proof'" } else { "that = 'hostname'" };
            let word = if kind.starts_with("action") { "action" } else { "assert" };
            let text = format!(
                "[[step]]\nid = '{stage}.mine'\ntitle = 'a'\nafter = '{id}'\nkind = '{word}'\n{kind}\n\
                 [[patch]]\nstep = '{id}'\ntitle = 'b'\n[[skip]]\nstep = '{id}'\nwhy = 'c'\n"
            );
            let skipped = merged(&text).unwrap_or_else(|| panic!("{text}")).skipped;
            assert_eq!(skipped[0].step, StepId::new(former::renamed_step(id).unwrap_or(id)));
        }
    }
}

/// Any id that the first release left free may be in a user's playbook.
#[test]
fn later_steps_and_stages_leave_their_ids_to_users() {
    let first = fs::read_to_string(fixture("6aee122/surface.txt")).unwrap();
    let is_later = |what: &str, id: &str| !first.lines().any(|line| line == format!("{what} {id}"));
    let built_in = playbook::builtin();
    let later: Vec<_> = built_in.steps.iter().filter(|step| is_later("step", step.id.as_str())).collect();
    assert!(later.len() > 20);
    for step in later {
        let (id, stage) = (&step.id, &step.stage);
        let kind = if stage == "cluster" { "kind = 'action'\naction = 'tokens'" } else { "kind = 'swap-off'" };
        let own_stage = is_later("stage", stage).then(|| format!("[[stage]]\nid = '{stage}'\ntitle = 'mine'\n"));
        let text = format!("{}[[step]]\nid = '{id}'\ntitle = 'mine'\n{kind}\n", own_stage.unwrap_or_default());
        let both = merged(&text).unwrap_or_else(|| panic!("add {id} to LATER in src/playbook/merge/former.rs"));
        assert_eq!(both.step(id.as_str()).unwrap().title, "mine");
        let chain = built_in.stages.iter().find(|its| its.id == *stage).unwrap().chain;
        assert!(both.steps_of(chain).any(|kept| kept.title == step.title && kept.kind == step.kind), "{id}");
        assert!(merged(&format!("{text}{text}")).is_none(), "the user's own ids are unique: {id}");
    }
}

#[test]
fn inventories_and_playbooks_of_every_release_are_valid() {
    for release in releases() {
        for inventory in entries(release.join("inventories")) {
            let shown = run(&["check", inventory.to_str().unwrap()]);
            assert!(shown.starts_with("exit 0\n"), "{shown}");
        }
        let shown = run(&["playbook", "check", release.join("playbook").to_str().unwrap()]);
        assert!(shown.starts_with("exit 0\n"), "{shown}");
    }
}

#[test]
fn overrides_that_are_refused_now_may_keep_their_default() {
    let temporary = tempfile::tempdir().unwrap();
    let smallest = fs::read_to_string(folder().join("fixtures/valid/smallest.toml")).unwrap();
    for (line, exit) in [
        ("cluster.apiServer.extraArgs.anonymous-auth = 'true'", "exit 0"),
        ("cluster.apiServer.extraArgs.anonymous-auth = 'false'", "exit 2"),
        ("kubelet.serverTLSBootstrap = false", "exit 0"),
        ("kubelet.serverTLSBootstrap = true", "exit 2"),
    ] {
        fs::write(temporary.path().join("kbootstrap.toml"), format!("{smallest}\n[override]\n{line}\n")).unwrap();
        let shown = run_in(temporary.path(), &["check"], &[]);
        assert!(shown.starts_with(exit), "{line}: {shown}");
    }
}

#[test]
fn backups_of_every_release_open() {
    let verify = |release: &str, more: &[&str]| {
        let (archive, key) = (fixture(&format!("{release}/demo.backup.age")), fixture("throwaway.age-key"));
        run(&[&["backup", "verify", &archive, "--identity", &key], more].concat())
    };
    let unsigned = verify("6aee122", &[]);
    assert!(unsigned.starts_with("exit 0\n") && unsigned.contains("is intact, and NOT signed"), "{unsigned}");
    for release in ["125e1a7", "e584bb34"] {
        let signed = verify(release, &["--ca", &fixture(&format!("{release}/ca.crt"))]);
        assert!(signed.starts_with("exit 0\n") && signed.contains("signed by the CA of cluster demo"), "{signed}");
    }
}

#[test]
fn without_an_inventory_the_backups_in_the_current_folder_are_listed() {
    let temporary = tempfile::tempdir().unwrap();
    fs::copy(fixture("6aee122/demo.backup.age"), temporary.path().join("demo.backup.age")).unwrap();
    let shown = run_in(temporary.path(), &["backup", "ls"], &[]);
    assert!(shown.starts_with("exit 0\n") && shown.contains("./demo.backup.age"), "{shown}");
}

/// Whether a document has all fields of an earlier one, with the same values.
fn extends(now: &Value, then: &Value) -> bool {
    match (now, then) {
        (Value::Object(now), Value::Object(then)) => {
            then.iter().all(|(key, then)| now.get(key).is_some_and(|now| extends(now, then)))
        }
        (Value::Array(now), Value::Array(then)) => {
            now.len() == then.len() && now.iter().zip(then).all(|(now, then)| extends(now, then))
        }
        _ => now == then,
    }
}

#[test]
fn journals_of_earlier_releases_give_the_same_json() {
    for command in [&["runs"][..], &["report", "20260301-0815"]] {
        let arguments = [command, &["--output", "json"]].concat();
        let shown = run_with(&arguments, &[("XDG_STATE_HOME", &fixture("6aee122/journals"))]);
        let now = serde_json::from_str(shown.strip_prefix("exit 0\n--- stdout\n").unwrap()).unwrap();
        let then = fs::read_to_string(fixture(&format!("6aee122/json/{}.json", command[0]))).unwrap();
        assert!(extends(&now, &serde_json::from_str(&then).unwrap()), "{shown}");
    }
}
