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
    SshConfig::load(home(&[("config", text)]).path()).about(&host.parse().unwrap())
}

fn user(text: &str, host: &str) -> Option<String> {
    settings(text, host).user.map(|user| user.unwrap().to_string())
}

/// The jump hosts, or why there is an error.
fn jump(text: &str) -> Result<Vec<String>, Invalid> {
    settings(text, "cp1").jump.unwrap().map(|hosts| hosts.iter().map(|jump| jump.host.to_string()).collect())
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
    let found = SshConfig::load(home.path()).about(&"cp1".parse().unwrap());
    assert_eq!(found.host, Some("10.0.0.1".parse()));
    assert_eq!((found.user, found.port), (Some("admin".parse()), Some(Ok(2222))));
    assert_eq!(found.keys, ["/cert".into(), home.path().join(".ssh/first"), "/keys/a b".into()]);
    assert_eq!(found.only_keys, Some(true));
    assert_eq!(found.known_hosts.unwrap(), [home.path().join(".ssh/known"), "/etc/known".into()]);
    assert_eq!(user(text, "w1").unwrap(), "nobody");
}

#[test]
fn missing_file_is_ignored() {
    let found = SshConfig::load(Path::new("/nonexistent")).about(&"cp1".parse().unwrap());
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
    let config = SshConfig::load(home.path());
    let settings = |host: &str| {
        let found = config.about(&host.parse().unwrap());
        (found.user.map(|user| user.unwrap().to_string()), found.port.map(Result::unwrap))
    };
    assert_eq!(settings("cp1"), (Some("first".into()), Some(23)));
    assert_eq!(settings("cp2"), (Some("included".into()), Some(23)));
    assert_eq!(settings("w1"), (None, None));
}

#[test]
fn a_file_that_includes_itself_ends() {
    assert_eq!(user("Include config\nUser me", "cp1").unwrap(), "me");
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
    assert_eq!(jump("ProxyJump me@outer:22,ssh://inner\nProxyCommand never").unwrap(), ["outer", "inner"]);
    assert_eq!(jump("ProxyJump none\nProxyJump other").unwrap(), [""; 0]);
    assert_eq!(jump("Host *\nProxyJump cp1").unwrap(), [""; 0]);
    assert_eq!(jump("ProxyCommand ssh -q -W %h:%p me@bastion").unwrap(), ["bastion"]);
    assert_eq!(jump("ProxyCommand ssh bastion -W '[%h]:%p'").unwrap(), ["bastion"]);
    assert_eq!(jump("ProxyCommand none").unwrap(), [""; 0]);
}

#[test]
fn commands_are_refused_with_their_line() {
    let why = jump("User me\nProxyCommand ssh -i key -W %h:%p bastion").unwrap_err();
    assert!(why.message().ends_with(".ssh/config:2: kbootstrap doesn't run the `ProxyCommand` for cp1"), "{why}");
    assert!(why.way_out().unwrap().contains("ProxyJump"));
}

#[test]
fn included_folders_can_have_wildcards() {
    let home = home(&[("config", "Include ${HOME}/.ssh/*/config"), ("work/config", "IdentityFile /id")]);
    let found = SshConfig::load(home.path()).about(&"cp1".parse().unwrap());
    assert_eq!(found.keys, [PathBuf::from("/id")]);
}
