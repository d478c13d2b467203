//! Generated inventories must mean the same as for the real `ansible-inventory`. It starts slowly, so they are few and large.

use std::fs;
use std::process::Command;

use rand::{Rng, SeedableRng, rngs::StdRng, seq::IndexedRandom, seq::SliceRandom};
use serde_json::Value as Json;

use super::*;

/// A group can be a child only of those before it, so there are no loops.
const GROUPS: [&str; 12] =
    ["site", "k8s", "zone_b", "zone_a", "kube_control_plane", "kube_node", "gpu", "big", "Big", "old", "new", "web"];

type Variables = Vec<(&'static str, String)>;

/// Each value is different, so it shows which one has won.
fn variables(random: &mut StdRng, share: f64) -> Variables {
    let number: u16 = random.random_range(1000..60000);
    let all = [
        ("ansible_host", format!("10.0.{}.{}", number / 256, number % 256)),
        ("ip", format!("10.1.{}.{}", number / 256, number % 256)),
        ("ansible_user", if number.is_multiple_of(4) { number.to_string() } else { format!("u{number}") }),
        ("ansible_port", number.to_string()),
        ("ansible_ssh_private_key_file", format!("~/my keys/{number}")),
        ("ansible_ssh_common_args", format!("-J gate{number}")),
    ];
    all.into_iter().filter(|_| random.random_bool(share)).collect()
}

fn pattern(random: &mut StdRng) -> String {
    let (stem, first) = (random.random_range(0..6), random.random_range(0..12));
    let port = if random.random_bool(0.2) { format!(":{}", random.random_range(100..999)) } else { String::new() };
    match random.random_range(0..9) {
        0 => format!("n{stem}-[{first:02}:{:02}]{port}", first + 2),
        1 => format!("n{stem}-[{first}:{}:3]{port}", first + 7),
        2 => format!("[a:c]{stem}.example{port}"),
        // After a range without a beginning, Ansible takes a port for a part of the name.
        3 => format!("r[x:z:2]n[:{stem}]"),
        4 => format!("192.0.{stem}.[{first}:12]{port}"),
        5 => format!("[2001:db8::{first}]:2222"),
        6 => format!("2001:db8::{first}"),
        _ => format!("n{stem}-{first}{port}"),
    }
}

struct Group {
    name: &'static str,
    hosts: Vec<(String, Variables)>,
    children: Vec<&'static str>,
    vars: Variables,
}

fn groups(random: &mut StdRng) -> Vec<Group> {
    let mut groups = Vec::new();
    for (at, name) in ["all"].into_iter().chain(GROUPS).enumerate() {
        let hosts: BTreeMap<_, _> = (0..5).map(|_| (pattern(random), variables(random, 0.15))).collect();
        let children = GROUPS[at..].iter().copied().filter(|_| random.random_bool(0.25)).collect();
        let mut vars = variables(random, 0.4);
        vars.extend(random.random_bool(0.3).then(|| ("ansible_group_priority", random.random_range(0..4).to_string())));
        groups.push(Group { name, hosts: hosts.into_iter().collect(), children, vars });
    }
    groups.shuffle(random);
    groups
}

fn ini(groups: &[Group], random: &mut StdRng) -> String {
    let mut sections = Vec::new();
    for Group { name, hosts, children, vars } in groups {
        let quote = *["'", "\""].choose(random).unwrap();
        let end = *["\n", "  # note\n", "\r\n", "\n; note\n  "].choose(random).unwrap();
        let inline = |vars: &Variables| String::from_iter(vars.iter().map(|(k, v)| format!(" {k}={quote}{v}{quote}")));
        let hosts = String::from_iter(hosts.iter().map(|(host, vars)| format!("{host}{}{end}", inline(vars))));
        let plain = |(key, value): &(&str, String)| format!("{key} = {value}\n");
        let quoted = |(key, value): &(&str, String)| format!("{key}={quote}{value}{quote}{end}");
        let vars = String::from_iter(vars.iter().map(|one| if random.random() { plain(one) } else { quoted(one) }));
        sections.push(format!("[{name}]{end}{hosts}[{name}:vars]\n{vars}"));
        sections.push(format!("[{name}:children]\n{}\n", children.join(end)));
    }
    sections.shuffle(random);
    sections.concat()
}

fn yaml_of(vars: &Variables, indent: &str) -> String {
    vars.iter().map(|(key, value)| format!("{indent}{key}: {value}\n")).collect()
}

fn yaml(groups: &[Group]) -> String {
    let mut text = String::new();
    for Group { name, hosts, children, vars } in groups {
        text.push_str(&format!("{name}:\n  vars:\n{}  children:\n", yaml_of(vars, "    ")));
        text.extend(children.iter().map(|child| format!("    {child}:\n      hosts: in-{name}-{child}\n")));
        text.push_str("  hosts:\n");
        text.extend(hosts.iter().map(|(host, vars)| format!("    \"{host}\":\n{}", yaml_of(vars, "      "))));
    }
    text
}

/// Writes `group_vars/` and `host_vars/`, also with files that Ansible doesn't read.
fn write_folders(folder: &Path, random: &mut StdRng) {
    let groups = GROUPS.iter().chain(&["all"]).map(|group| format!("group_vars/{group}"));
    let hosts = (0..6).flat_map(|stem| [format!("host_vars/n{stem}-10"), format!("host_vars/b{stem}.example")]);
    for owner in groups.chain(hosts) {
        for ending in [".yaml", ".yml", ".txt", "/b.yml", "/a", "/c.yml~", "/d/e.yaml", "/.f.yml", "/g.md"] {
            if random.random_bool(0.12) {
                let path = folder.join(format!("{owner}{ending}"));
                fs::create_dir_all(path.parent().unwrap()).unwrap();
                fs::write(path, format!("---\n{}", yaml_of(&variables(random, 0.25), ""))).unwrap();
            }
        }
    }
}

fn members<'a>(listed: &'a Json, group: &str) -> Vec<&'a str> {
    let names = |key: &str| listed[group][key].as_array().into_iter().flatten().map(|name| name.as_str().unwrap());
    names("hosts").chain(names("children").flat_map(|child| members(listed, child))).collect()
}

/// The nodes by the output of `ansible-inventory --list`, as text.
fn expected(listed: &Json) -> Vec<String> {
    let mut roles = BTreeMap::new();
    for (group, role) in [("kube_node", "worker"), ("kube_control_plane", "control-plane")] {
        roles.extend(members(listed, group).into_iter().map(|host| (host, role)));
    }
    let machine = |(host, role): (&str, &str)| {
        let text = |name: &str| {
            let value = listed["_meta"]["hostvars"][host].get(name)?;
            Some(value.as_str().map_or_else(|| value.to_string(), str::to_owned))
        };
        NewMachine {
            name: if host.parse::<IpAddr>().is_ok() { String::new() } else { host.to_owned() },
            address: text("ansible_host").unwrap_or_else(|| host.to_owned()),
            role: role.to_owned(),
            zone: None,
            node_ip: text("ip"),
            login: crate::inventory::Login {
                user: text("ansible_user"),
                port: text("ansible_port").map(|port| port.parse().unwrap()),
                key: text("ansible_ssh_private_key_file"),
                jump: text("ansible_ssh_common_args").map(|arguments| arguments.replace("-J ", "")),
                ..Default::default()
            },
        }
    };
    sorted(&roles.into_iter().map(machine).collect::<Vec<_>>())
}

fn sorted(machines: &[NewMachine]) -> Vec<String> {
    let mut lines: Vec<String> = machines.iter().map(|machine| format!("{machine:?}")).collect();
    lines.sort();
    lines
}

#[test]
fn inventories_mean_the_same_as_for_ansible() {
    for seed in 0..if std::env::var_os("KBOOTSTRAP_TEST_LONG").is_some() { 100_u64 } else { 6 } {
        let (random, folder) = (&mut StdRng::seed_from_u64(seed), tempfile::tempdir().unwrap());
        let groups = groups(random);
        let (file, text) =
            if seed.is_multiple_of(2) { ("hosts.ini", ini(&groups, random)) } else { ("hosts.yaml", yaml(&groups)) };
        fs::write(folder.path().join(file), &text).unwrap();
        write_folders(folder.path(), random);
        let mut ansible = Command::new("ansible-inventory");
        ansible.args(["--list", "-i", file]).current_dir(folder.path()).env("HOME", folder.path());
        ansible.envs([("LC_ALL", "C.UTF-8"), ("ANSIBLE_INVENTORY_UNPARSED_FAILED", "true")]);
        let output = ansible.output().expect("ansible-core is installed");
        assert!(output.status.success(), "seed {seed}: {}\n{text}", String::from_utf8_lossy(&output.stderr));
        let output = String::from_utf8(output.stdout).unwrap();
        let listed: Json = serde_json::from_str(&output).unwrap();
        let (wanted, hosts) = (expected(&listed), std::collections::BTreeSet::from_iter(members(&listed, "all")));
        assert!(wanted.len() > 5, "seed {seed}: {output}");
        for source in [&text, &output] {
            let new = read(source, Some(folder.path())).unwrap();
            let found = sorted(&new.machines);
            found.iter().zip(&wanted).for_each(|(ours, theirs)| assert_eq!(ours, theirs, "seed {seed}:\n{source}"));
            let left_out = new.notes.iter().filter(|note| note.contains("it's neither in")).count();
            assert_eq!((found.len(), found.len() + left_out), (wanted.len(), hosts.len()), "seed {seed}:\n{source}");
        }
    }
}
