//! Generated configurations and command lines must mean the same as for the real `ssh -G`, which connects to nothing.

use std::fs;
use std::process::Command;

use rand::{Rng, SeedableRng, rngs::StdRng, seq::IndexedRandom, seq::SliceRandom};

use super::*;

const NAMES: [&str; 6] = ["cp1", "cp2", "CP1", "lab_w1", "w1.lab", "10.0.0.1"];
const PATTERNS: [&str; 12] =
    ["cp1", "cp2", "CP1", "lab_w1", "*", "cp?", "*.lab", "10.0.*", "!cp2", "!*.lab", "*_*", "C*"];

fn seeds() -> std::ops::Range<u64> {
    0..if std::env::var_os("KBOOTSTRAP_TEST_LONG").is_some() { 1000 } else { 50 }
}

/// The values that a command prints for each keyword.
fn printed(command: &mut Command) -> BTreeMap<String, Vec<String>> {
    let output = command.output().expect("ssh is installed");
    assert!(output.status.success(), "{command:?}: {}", String::from_utf8_lossy(&output.stderr));
    let mut values = BTreeMap::<String, Vec<String>>::new();
    for (keyword, value) in String::from_utf8(output.stdout).unwrap().lines().filter_map(|line| line.split_once(' ')) {
        // Without the default keys.
        if !value.starts_with("~/.ssh/id_") {
            values.entry(keyword.to_owned()).or_default().push(value.to_owned());
        }
    }
    values
}

fn pick<'a>(random: &mut StdRng, from: &[&'a str]) -> &'a str {
    from.choose(random).unwrap()
}

fn patterns(random: &mut StdRng, between: &str) -> String {
    let count = random.random_range(1..4);
    PATTERNS.choose_multiple(random, count).copied().collect::<Vec<_>>().join(between)
}

fn criterion(random: &mut StdRng) -> String {
    let not = pick(random, &["", "", "", "!"]);
    match random.random_range(0..8) {
        0 => "final".to_owned(),
        1 => format!("{not}canonical"),
        2 => format!("{not}user u1,u2"),
        3 | 4 => format!("{not}originalhost {}", patterns(random, ",")),
        _ => format!("{not}host {}", patterns(random, ",")),
    }
}

/// The text of a file, which may include those in `folder`.
fn file(random: &mut StdRng, folder: Option<&Path>) -> String {
    let mut text = String::new();
    for _ in 0..random.random_range(2..16) {
        let number = random.random_range(1..4);
        let (keyword, value) = match (random.random_range(0..18), folder) {
            (0..=3, _) => ("Host", patterns(random, " ")),
            (4, _) => ("Match", format!("{} {}", criterion(random), criterion(random))),
            (5, _) => ("Match", if number == 1 { "all".to_owned() } else { criterion(random) }),
            (6 | 7, _) => ("HostName", pick(random, &["10.0.0.1", "10.0.0.2", "cp2", "Big.LAB", "\"w1.lab\""]).into()),
            (8, _) => ("HostKeyAlias", format!("Key{number}")),
            (9 | 10, _) => ("Port", format!("220{number}")),
            (11, _) => {
                ("IdentityFile", pick(random, &["/k/a", r"/k/b\ c", "'/k/d e'", "/k/f#g", r#"/k/"h i""#]).into())
            }
            (12, _) => ("IdentitiesOnly", pick(random, &["yes", "no", "True"]).into()),
            (13, _) => ("ProxyJump", pick(random, &["gate", "me@lab_gate:23", "outer,you@inner", "none"]).into()),
            (14, _) => ("CanonicalizeHostname", pick(random, &["yes", "no", "no"]).into()),
            (15 | 16, Some(folder)) => {
                let name = pick(random, &["*.conf", "[0-9]*", "[!1]*.conf", "?0-a.conf", "b.conf", "missing"]);
                ("Include", folder.join(name).display().to_string())
            }
            (15, None) => ("Compression", "yes".to_owned()),
            _ => ("User", format!("u{number}")),
        };
        let keyword = if random.random_bool(0.2) { keyword.to_uppercase() } else { keyword.to_owned() };
        let between = pick(random, &[" ", " ", "=", " = ", "\t"]);
        let end = pick(random, &["\n", "\n", "\n  ", " \r\n", " # note\n", "\n\n# Host *\n\t"]);
        text.push_str(&format!("{keyword}{between}{value}{end}"));
    }
    // With a comment after it, `ssh` takes `none` for the name of a jump host.
    text.replace("none # note", "none")
}

#[test]
fn configurations_mean_the_same_as_for_ssh() {
    for seed in seeds() {
        let (random, home) = (&mut StdRng::seed_from_u64(seed), tempfile::tempdir().unwrap());
        let folder = home.path().join(".ssh/conf.d");
        fs::create_dir_all(&folder).unwrap();
        let mut all = String::new();
        for name in ["../config", "10-a.conf", "20-a.conf", "b.conf", ".hidden.conf"] {
            let text = file(random, Some(&*folder).filter(|_| name == "../config"));
            all.push_str(&format!("--- {name}\n{text}\n"));
            fs::write(folder.join(name), text).unwrap();
        }
        let config = SshConfig::load(home.path()).unwrap();
        for name in NAMES {
            let user = random.random_bool(0.3).then(|| UserName::new("u1").unwrap());
            let mut ssh = Command::new("ssh");
            ssh.arg("-GF").arg(home.path().join(".ssh/config")).args(user.iter().map(|user| format!("-l{user}")));
            let theirs = printed(ssh.arg(name));
            let said = config.about(&Host::or_alias(name).unwrap(), Given { user: user.as_ref(), ..Given::default() });
            let same = |keyword: &str, ours: Vec<String>| {
                let theirs = theirs.get(keyword).cloned().unwrap_or_default();
                assert_eq!(ours, theirs, "{keyword} of {name} as {user:?}, seed {seed}:\n{all}");
            };
            // Nobody here is called u1 or u2, so a `Match user` that was skipped only differs if it's negated.
            if user.is_none() && all.contains("!user") {
                continue;
            }
            same("hostname", vec![said.host.map_or_else(|| name.to_lowercase(), |host| host.unwrap().to_string())]);
            same("port", vec![said.port.map_or(22, Result::unwrap).to_string()]);
            same("hostkeyalias", said.host_key_alias.map(|alias| alias.unwrap().to_string()).into_iter().collect());
            same("identitiesonly", vec![if said.only_keys == Some(true) { "yes" } else { "no" }.to_owned()]);
            same("identityfile", said.keys.iter().map(|key| key.display().to_string()).collect());
            let hops: Vec<String> =
                said.jump.into_iter().flat_map(Result::unwrap).map(|hop| hop.to.to_string()).collect();
            same("proxyjump", (!hops.is_empty()).then(|| hops.join(",")).into_iter().collect());
            match user.clone().or(said.user.map(Result::unwrap)) {
                Some(user) => same("user", vec![user.to_string()]),
                None => assert!(!["u1", "u2", "u3"].contains(&theirs["user"][0].as_str()), "seed {seed}:\n{all}"),
            }
        }
    }
}

#[test]
fn proxy_commands_mean_the_same_as_for_ssh() {
    let folder = tempfile::tempdir().unwrap();
    // `ssh` skips the keys of `-i` that don't exist.
    fs::write(folder.path().join("a key"), "").unwrap();
    let options = [
        ["-q", "-qA", "-X"],
        ["-p 23", "-p24", "-o Port=25"],
        ["-qp 26", "-o 'port 27'", "-oStrictHostKeyChecking=no"],
        ["-l one", "-ltwo", "-o \"User = three\""],
        ["-i 'a key'", r"-ia\ key", "-o IdentityFile=/k"],
        ["-J outer", "-o ProxyJump=me@outer:28,inner", "-oProxyJump=none"],
    ];
    for seed in seeds() {
        let random = &mut StdRng::seed_from_u64(seed);
        let count = random.random_range(0..5);
        let mut words: Vec<&str> = options.choose_multiple(random, count).map(|one| pick(random, one)).collect();
        words.push(pick(random, &["-W %h:%p", "-qW %h:%p", "-W'[%h]:%p'"]));
        words.push(pick(random, &["gate", "four@gate", "ssh://five@gate:29"]));
        words.shuffle(random);
        let arguments = words.join(" ").replace("%h", "10.0.0.1").replace("%p", "22");
        let script = format!("exec ssh -G -F /dev/null {arguments} -l default");
        let theirs = printed(Command::new("sh").args(["-c", &script]).current_dir(folder.path()));
        let expand = |text: &str| expand(text, &[('h', "10.0.0.1"), ('p', "22")]);
        let mut hops = Proxy::Command(format!("ssh {}", words.join(" "))).hops(&expand).unwrap();
        let Hop { to, keys, .. } = hops.pop().unwrap();
        let before: Vec<String> = hops.iter().map(|hop| hop.to.to_string()).collect();
        let user = to.user.map_or("default".to_owned(), |user| user.to_string());
        let ours = [user, to.host.to_string(), to.port.unwrap_or(22).to_string(), keys.concat(), before.join(",")];
        let keywords = ["user", "hostname", "port", "identityfile", "proxyjump"];
        let theirs = keywords.map(|keyword| theirs.get(keyword).map(|values| values.concat()).unwrap_or_default());
        assert_eq!(ours, theirs, "{arguments}");
    }
}
