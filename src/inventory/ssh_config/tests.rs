mod like_ssh;

use std::fs;

use tempfile::TempDir;

use super::*;

/// A home folder with these files in `.ssh`.
fn home(files: &[(&str, &str)]) -> TempDir {
    let home = tempfile::tempdir().unwrap();
    for (name, text) in files {
        let path = home.path().join(".ssh").join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }
    home
}

fn settings(text: &str, host: &str) -> Said {
    SshConfig::load(home(&[("config", text)]).path()).unwrap().about(&host.parse().unwrap(), Given::default())
}

fn user(text: &str, host: &str) -> Option<String> {
    settings(text, host).user.map(|user| user.unwrap().to_string())
}

/// The jump hosts, or why there is an error.
fn jump(text: &str) -> Result<Vec<String>, Invalid> {
    settings(text, "cp1").jump.unwrap().map(|hosts| hosts.iter().map(|hop| hop.to.to_string()).collect())
}

#[test]
fn first_value_wins_and_keys_accumulate() {
    let text = "
        # A comment
        IdentityFile ~/.ssh/first
        Host cp1 cp2
            HostName=10.0.0.1
            user \"admin\"   # the first one
            Port = 2222
            IdentityFile '/keys/a b'
            CertificateFile /cert
            IdentitiesOnly yes
        Host *
            IdentitiesOnly no
            HostName other
            User nobody
            IdentityFile none
            UserKnownHostsFile ~/.ssh/known /etc/known
    ";
    let home = home(&[("config", text)]);
    let found = SshConfig::load(home.path()).unwrap().about(&"cp1".parse().unwrap(), Given::default());
    assert_eq!(found.host, Some("10.0.0.1".parse()));
    assert_eq!((found.user, found.port), (Some("admin".parse()), Some(Ok(2222))));
    assert_eq!(found.keys, ["/cert".into(), home.path().join(".ssh/first"), "/keys/a b".into()]);
    assert_eq!(found.only_keys, Some(true));
    assert_eq!(found.known_hosts.unwrap(), [home.path().join(".ssh/known"), "/etc/known".into()]);
    assert_eq!(user(text, "w1").unwrap(), "nobody");
}

#[test]
fn missing_file_is_ignored() {
    let found = SshConfig::load(Path::new("/nonexistent")).unwrap().about(&"cp1".parse().unwrap(), Given::default());
    assert!(found.host.is_none() && found.jump.is_none() && found.keys.is_empty());
}

#[test]
fn hosts_are_patterns() {
    let text = "Host *.lab !db.lab\nHostName %h.example\nUser lab";
    assert_eq!(settings(text, "cp1.lab").host, Some("cp1.lab.example".parse()));
    assert_eq!(user(text, "db.lab"), None);
}

#[test]
fn included_files_count_where_they_are_included() {
    let home = home(&[
        ("config", "Include config.d/*.conf\nHost cp*\n  Include only-cp\nUser last"),
        ("config.d/20.conf", "Host cp1\nUser second"),
        ("config.d/10.conf", "Host cp1\nUser first"),
        ("config.d/other", "User never"),
        ("only-cp", "Port 23\nHost *\nUser included"),
    ]);
    let config = SshConfig::load(home.path()).unwrap();
    let settings = |host: &str| {
        let found = config.about(&host.parse().unwrap(), Given::default());
        (found.user.map(|user| user.unwrap().to_string()), found.port.map(Result::unwrap))
    };
    assert_eq!(settings("cp1"), (Some("first".into()), Some(23)));
    assert_eq!(settings("cp2"), (Some("included".into()), Some(23)));
    assert_eq!(settings("w1"), (None, None));
}

#[test]
fn includes_have_limits() {
    let why = |files: &[(&str, &str)]| SshConfig::load(home(files).path()).unwrap_err().to_string();
    assert!(why(&[("config", "Include config")]).ends_with("config:1: `Include` is nested more than 16 deep"));
    let many = |name: &str| format!("Include {}", format!("{name} ").repeat(200));
    assert!(why(&[("config", &many("a")), ("a", &many("b"))]).ends_with("leads to more than 20000 files"));
    assert!(why(&[("config", &many("a")), ("a", &"#".repeat(1 << 20))]).ends_with("larger than 4 MiB"));
}

#[test]
fn a_match_is_evaluated_once_for_its_section() {
    assert_eq!(user("Match host cp1\nHostName 10.0.0.1\nUser me", "cp1").unwrap(), "me");
}

#[test]
fn only_host_names_are_evaluated_in_match() {
    let text = "
        Host cp1
            HostName 10.0.0.1
        Match host 10.0.0.* exec \"touch /tmp/never\"
            User exec
        Match host 10.0.0.1
            User host
        Match all
            User all
    ";
    assert_eq!(user(text, "cp1").unwrap(), "host");
    assert_eq!(user(text, "cp2").unwrap(), "all");
}

#[test]
fn jump_hosts() {
    assert_eq!(jump("ProxyJump me@outer:22,ssh://inner\nProxyCommand never").unwrap(), ["me@outer:22", "inner"]);
    assert_eq!(jump("ProxyJump none\nProxyJump other").unwrap(), [""; 0]);
    assert_eq!(jump("Host *\nProxyJump cp1").unwrap(), [""; 0]);
    assert_eq!(jump("ProxyCommand ssh -q -W %h:%p me@bastion").unwrap(), ["me@bastion"]);
    assert_eq!(jump("ProxyCommand ssh bastion -W '[%h]:%p'").unwrap(), ["bastion"]);
    assert_eq!(jump("ProxyCommand none").unwrap(), [""; 0]);
}

#[test]
fn common_proxy_commands_are_jump_hosts() {
    for (command, hosts) in [
        ("exec /usr/bin/ssh -p 2200 -l me -W %h:%p gate 2>/dev/null", "me@gate:2200"),
        ("ssh -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -W cp1:22 %r@%n-gate", "root@cp1-gate"),
        ("ssh -J outer lab_gate nc -q0 -w 5 %h %p", "outer lab_gate"),
        ("ssh -i $HOME/key gate 'exec nc %h %p'", "gate"),
    ] {
        assert_eq!(jump(&format!("ProxyCommand {command}")).unwrap().join(" "), hosts);
    }
}

#[test]
fn lines_that_are_not_followed_are_named() {
    for (line, why) in [
        ("ProxyCommand nc -x socks %h %p", "it runs another program than `ssh`"),
        ("ProxyCommand ssh gate nc -x socks %h %p", "it does something else than"),
        ("ProxyCommand ssh -W other:%p gate", "it does something else than"),
        ("ProxyCommand ssh -F other -W %h:%p gate", "it has the option `-F`"),
        ("ProxyCommand ssh -o HostName=other -W %h:%p gate", "it has the option `hostname`"),
        ("ProxyCommand ssh -W %h:%p $(pick-gate)", "it needs a shell"),
        ("Match exec true\nUser me", "can't evaluate `Match exec`"),
        ("Match !user me\nUser me", "can't evaluate `Match user`"),
        ("CanonicalDomains lab\nCanonicalizeHostname yes", "doesn't look up other names for cp1"),
        ("IdentityFile ~/keys/%u", "can't expand `~/keys/%u`"),
        ("Include ${WORK}/config", "can't expand `${WORK}/config`"),
        ("Hots cp2", "`hots` is not a keyword"),
    ] {
        let config = SshConfig::load(home(&[("config", &format!("UseKeychain yes\n{line}"))]).path()).unwrap();
        config.about(&"cp1".parse().unwrap(), Given::default());
        let warnings = config.warnings();
        assert!(warnings.len() == 1 && warnings[0].contains("config:2: ") && warnings[0].contains(why), "{warnings:?}");
    }
}

/// Whatever the file says, every refusal names a line, and a section for another host changes nothing.
#[test]
fn fuzz_ssh_config() {
    let home = home(&[("part", "Host cp*\nPort 23\nMatch final\nUser late"), ("loop", "Include loop")]);
    let samples = [
        "Include p[a-z]*\nHost cp1 !db*\n HostName=%h.lab\n IdentityFile \"~/a b\"\n ProxyJump me@a:2,[fd00::1]\nHost *\n User u\n",
        "Match host *.lab,cp? !user x\n Port 22 # usual\n IdentityAgent none\nCanonicalizeHostname yes\nUserKnownHostsFile a b\n",
        "ProxyCommand ssh -qp 2 -i 'a key' -o User=me -J outer -W [%h]:%p gate\n",
        "Host cp1\nProxyCommand exec ssh ssh://me@gate:2 -oProxyCommand=none nc -w1 %h %p 2>/dev/null\n",
    ];
    let pieces = [
        "\nHost ",
        "\nMatch ",
        "\nInclude ",
        "loop",
        " final",
        " exec ",
        "%h",
        "%%",
        " -o",
        " -W",
        "none",
        "*",
        "!",
        "=",
        "@",
        ":",
        "%",
        "-",
    ];
    let path: std::rc::Rc<Path> = Path::new("config").into();
    let about = |text: &str| {
        let (mut reader, mut sections) = (Reader::new(home.path()), Sections::default());
        reader.text(&path, text, &mut sections, 0).ok()?;
        Some(SshConfig::of(reader, sections).about(&"cp1".parse().unwrap(), Given::default()))
    };
    crate::input::testing::fuzz_with(&samples, &pieces, |input| {
        let text = String::from_utf8_lossy(input);
        // Only files of the temporary folder may be included.
        let leaves = |line: &&str| line.to_lowercase().contains("include") && line.contains('/');
        let text = text.lines().filter(|line| !leaves(line)).collect::<Vec<_>>().join("\n");
        let Some(said) = about(&text) else { return };
        let more = about(&format!("{text}\nHost someone-else\nHostName other\nUser other\nProxyJump other")).unwrap();
        let shown = format!("{said:?}");
        assert!(shown == format!("{more:?}") && shown.len() < 1000 + 300 * text.len());
        let errors =
            [said.host.and_then(Result::err), said.port.and_then(Result::err), said.jump.and_then(Result::err)];
        assert!(errors.iter().flatten().all(|why| why.message().starts_with("config:") && why.way_out().is_some()));
    });
}

#[test]
fn included_folders_can_have_wildcards() {
    let home = home(&[("config", "Include ${HOME}/.ssh/*/config"), ("work/config", "IdentityFile /id")]);
    let found = SshConfig::load(home.path()).unwrap().about(&"cp1".parse().unwrap(), Given::default());
    assert_eq!(found.keys, [PathBuf::from("/id")]);
}
