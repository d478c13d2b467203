//! What `kbootstrap check` makes of `~/.ssh/config`.

use std::fs;

use crate::kbootstrap::run_in;

/// Checks an inventory with one node. Runs of spaces are single ones in the result.
fn check(node: &str, config: impl AsRef<[u8]>) -> String {
    let home = tempfile::tempdir().unwrap();
    fs::create_dir_all(home.path().join(".ssh/parts")).unwrap();
    fs::write(home.path().join(".ssh/config"), config).unwrap();
    fs::write(home.path().join(".ssh/parts/5-port"), "Port 2205\n").unwrap();
    let inventory = format!(
        "node = [{{ name = \"alpha\", role = \"control-plane\", {node} }}]\n[cluster]\nname = \"lab\"\nkubernetes = \"1.30.14\"\n"
    );
    fs::write(home.path().join("kbootstrap.toml"), inventory).unwrap();
    let path = home.path().to_str().unwrap();
    let shown = run_in(home.path(), &["check"], &[("HOME", path)]).replace(path, "~");
    shown.split(' ').filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ")
}

const NAMED: &str = "address = \"alpha\", node-ip = \"10.2.0.1\"";
const ALPHA: &str = "Host alpha\n HostName 192.0.2.1\n";

#[track_caller]
fn has(shown: &str, parts: &[&str]) {
    parts.iter().for_each(|part| assert!(shown.contains(part), "{part} is not in:\n{shown}"));
}

#[test]
fn the_result_is_that_of_ssh() {
    let other = "HostName 192.0.2.66\n User other\n";
    for (config, part) in [
        (format!("CanonicalizeHostname yes\n{ALPHA}Host 192.0.2.*\n ProxyJump edge\n"), "via edge"),
        (format!("Include parts/[1-9]-*\n{ALPHA}"), "2205"),
        (format!("\u{feff}Host nas\n {other}{ALPHA}"), "root"),
        (format!("Host ALPHA\n {other}{ALPHA}"), "root"),
        (format!("{ALPHA} IdentityFile ~/Old\\ Keys/id\n"), "~/Old Keys/id not found"),
        (format!("{ALPHA} ProxyJump my_edge\nHost my_edge\n HostName 192.0.2.9\n"), "via 192.0.2.9"),
        (format!("{ALPHA} ProxyCommand ssh -p2200 me@edge -W %h:%p\n"), "via edge (me port 2200)"),
        (format!("{ALPHA} ProxyCommand /usr/bin/ssh -X edge -qW %h:%p\n"), "via edge"),
    ] {
        has(&check(NAMED, config), &["exit 0\n", "alpha (192.0.2.1)", part]);
    }
    has(&check(NAMED, [b"# B\xfcro\n", ALPHA.as_bytes()].concat()), &["exit 0\n", "alpha (192.0.2.1)"]);
}

#[test]
fn an_address_can_be_any_alias() {
    for alias in ["prod_alpha", "Alpha", "77"] {
        let node = NAMED.replace("alpha", alias);
        has(&check(&node, ALPHA.replace("alpha", alias)), &["exit 0\n", &format!("{alias} (192.0.2.1)")]);
    }
    has(&check(&NAMED.replace("alpha", "prod_alpha"), ALPHA), &["exit 2\n", "has no `HostName` for it"]);
    has(&check("address = \"alpha\"", ALPHA), &["exit 2\n", "add `node-ip = \"192.0.2.1\"`"]);
}

/// Such inventories are older than kbootstrap's support for the file.
#[test]
fn a_proxy_command_that_needs_running_is_named_and_ignored() {
    let config = "Host *\n ProxyCommand tunnel %h %p\n HostName 127.0.0.1\n Port 2205\n";
    for node in ["address = \"10.2.0.1\"", NAMED] {
        let shown = check(node, config);
        has(&shown, &["exit 0\n", "~/.ssh/config:2: kbootstrap can't follow this `ProxyCommand`", "connects directly"]);
        assert!(!shown.contains("127.0.0.1)") && !shown.contains("2205"), "{shown}");
    }
    let direct = check(&format!("{NAMED}, ssh = {{ jump = [] }}"), config);
    assert!(direct.contains("2205") && !direct.contains("ProxyCommand"), "{direct}");
    // Only that file can say what an alias means.
    has(&check(&NAMED.replace("alpha", "prod_alpha"), config), &["exit 2\n", "config:2: kbootstrap can't follow"]);
}

#[test]
fn files_that_include_each_other_are_refused() {
    has(&check(NAMED, "Include config config config\n"), &["exit 2\n", "config:1: `Include` is nested more than 16"]);
}
