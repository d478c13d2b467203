use crate::{
    model::run::op::Work,
    node::leave::*,
    step::{
        apt::testing::Machine,
        testing::{World, programs, sh_with},
    },
};

mod folders;

const SAVED: &str = r#"*filter
:INPUT ACCEPT [0:0]
:FORWARD ACCEPT [0:0]
:KUBE-FORWARD - [0:0]
:KUBER - [0:0]
:FLANNEL-FWD - [0:0]
:KBOOTSTRAP - [0:0]
-A INPUT -p tcp -m tcp --dport 22 -m comment --comment "mine, not KUBE-FORWARD" -j ACCEPT
-A INPUT -j KBOOTSTRAP
-A FORWARD -m comment --comment "kubernetes forwarding rules" -j KUBE-FORWARD
-A FORWARD -m comment --comment "rule to explicitly ACCEPT traffic that comply to network policies" -m mark --mark 0x20000/0x20000 -j ACCEPT
-A FORWARD -j KUBER
-A KUBE-FORWARD -m conntrack --ctstate INVALID -j DROP
COMMIT
*nat
:PREROUTING ACCEPT [0:0]
-A PREROUTING -p tcp -m tcp --dport 80 -j REDIRECT --to-ports 8080
COMMIT
"#;

const ID: Hex<16> = Hex([1; 16]);

fn text(op: &Op) -> &str {
    let Work::Node { script, .. } = &op.work else { panic!("an op of a node") };
    script
}

/// Only Kubernetes' chains and the rules that jump to them are removed. A rule that merely mentions one stays.
#[test]
fn rules_of_others_are_not_touched() {
    let folder = tempfile::tempdir().unwrap();
    let root = folder.path();
    std::fs::write(root.join("saved"), SAVED).unwrap();
    let path = programs(
        root,
        &[
            ("iptables-nft-save", "cat \"${0%/*}/saved\""),
            ("iptables-nft-restore", "cat > \"${0%/*}/restored\"; echo \"$*\" > \"${0%/*}/args\""),
            ("ip6tables-nft-save", ":"),
            ("ip6tables-nft-restore", "exit 9"),
            ("iptables-legacy-save", ":"),
            ("ip6tables-legacy-save", ":"),
            (
                "ipset",
                "[ \"$1\" = list ] && printf '%s\\n' KUBE-SRC-1 mine inet6:KUBE-DST-2 || echo \"$*\" >> \"${0%/*}/sets\"",
            ),
        ],
    );
    let found = sh_with(&rules::finding(), &[("PATH", &path)]).unwrap();
    assert_eq!(found, "iptables-nft: 3 chains of Kubernetes, 3 rules that use them\n");
    let work = root.to_str().unwrap();
    sh_with(&rules::removing(), &[("PATH", &path), ("kb_work", work)]).unwrap();
    let restored = std::fs::read_to_string(root.join("restored")).unwrap();
    let wanted = "*filter\n-D INPUT -j KBOOTSTRAP\n\
        -D FORWARD -m comment --comment \"kubernetes forwarding rules\" -j KUBE-FORWARD\n\
        -D FORWARD -m comment --comment \"rule to explicitly ACCEPT traffic that comply to network policies\" -m mark --mark 0x20000/0x20000 -j ACCEPT\n\
        -F KUBE-FORWARD\n-F FLANNEL-FWD\n-F KBOOTSTRAP\n-X KUBE-FORWARD\n-X FLANNEL-FWD\n-X KBOOTSTRAP\nCOMMIT\n";
    assert_eq!(restored, wanted);
    assert_eq!(std::fs::read_to_string(root.join("args")).unwrap(), "--noflush\n");
    assert_eq!(std::fs::read_to_string(root.join("sets")).unwrap(), "destroy KUBE-SRC-1\ndestroy inet6:KUBE-DST-2\n");
}

#[test]
fn scripts_are_valid_shell() {
    let spec = World::bare().spec;
    let mut texts = vec![finding(&spec, true)];
    for op in [
        stop_api_server(ID),
        reset(ID, EtcdLayout::Stacked, false),
        reset(ID, EtcdLayout::Stacked, true),
        clean(&spec, Some(ID), true),
        clean(&spec, None, false),
    ] {
        texts.push(text(&op).to_owned());
    }
    for text in texts {
        let out = std::process::Command::new("sh").args(["-n", "-c", &text]).output().unwrap();
        assert!(out.status.success(), "{}\n{text}", String::from_utf8_lossy(&out.stderr));
    }
}

/// Nothing destructive starts on a machine of another cluster, or on one without an identity.
#[test]
fn machine_of_another_cluster_is_not_changed() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("cluster.toml");
    let at = |text: &str| text.replace(render::identity::PATH, path.to_str().unwrap());
    for (content, fits) in
        [(format!("id = \"{ID}\"\nname = \"lab\"\n"), true), ("id = \"9999\"\n".into(), false), (String::new(), false)]
    {
        std::fs::write(&path, &content).unwrap();
        assert_eq!(sh_with(&at(&check_cluster(ID)), &[]).is_ok(), fits, "{content:?}");
    }
    std::fs::remove_file(&path).unwrap();
    assert!(sh_with(&at(&check_cluster(ID)), &[]).unwrap_err().contains("nothing was changed"));
}

/// A machine that is passed on must not keep the cluster's keys.
#[test]
fn purge_deletes_all_secrets() {
    let folder = tempfile::tempdir().unwrap();
    let root = folder.path().join("var/lib/kbootstrap");
    let secrets = ["aside/20261121T190000Z/kubernetes/pki/ca.key", "backup/rotate-ca/kubernetes.tar.gz", "stamps/x"];
    // A power cut during a scheduled backup leaves unencrypted files.
    let secrets = secrets.into_iter().chain(["backup/scheduled/.new/etcd.db"]).collect::<Vec<_>>();
    let others = ["backup/scheduled/lab-20261121-190000.backup.age", "cluster.toml"];
    for path in secrets.iter().chain(&others) {
        let path = root.join(path);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, "").unwrap();
    }
    let run = |action: &str| {
        let (function, call) = (clean::secrets(), format!("kb_with_secrets {action}\n"));
        let spec = World::bare().spec;
        let whole = if action == "echo" { finding(&spec, true) } else { clean::script(&spec, true) };
        assert!(whole.contains(&function) && whole.contains(&call));
        assert!(!clean::script(&spec, false).contains("kb_with_secrets"));
        let text = format!("{FOLDERS}\n{function}\n{call}").replace("/var/lib/kbootstrap", root.to_str().unwrap());
        sh_with(&text, &[]).unwrap()
    };
    let wanted = ["aside", "stamps", "backup/rotate-ca", "backup/scheduled/.new"]
        .map(|path| format!("{}\n", root.join(path).display()));
    assert_eq!(run("echo"), wanted.concat());
    run("rm -rf");
    assert_eq!(run("echo"), "");
    assert!(secrets.iter().all(|path| !root.join(path).exists()));
    assert!(others.iter().all(|path| root.join(path).exists()), "encrypted backups stay, and the identity goes last");
}

/// Programs that do nothing, instead of those that would change this machine.
fn silent(folder: &std::path::Path) -> String {
    let quiet = ["systemctl", "ip", "dpkg-query", "apt-mark", "ipset", "rm", "rmdir", "find"];
    let saves = rules::TOOLS.split(' ').map(|tool| format!("{tool}-save")).collect::<Vec<_>>();
    let all: Vec<(&str, &str)> =
        quiet.into_iter().chain(saves.iter().map(String::as_str)).map(|name| (name, ":")).collect();
    programs(folder, &all)
}

/// systemd marks a running unit with a link to its ID, which is no file.
#[test]
fn a_running_proxy_is_found() {
    let folder = tempfile::tempdir().unwrap();
    let root = folder.path();
    let script = finding(&World::bare().spec, false).replace("/run/systemd/units", root.to_str().unwrap());
    let found = || sh_with(&script, &[("PATH", &silent(root))]).unwrap();
    assert!(!found().contains("unit "));
    std::os::unix::fs::symlink("0f0f", root.join("invocation:kube-endpoint.service")).unwrap();
    assert!(found().contains("unit kube-endpoint.service\n"));
}

/// On most nodes, no backups are scheduled, so their units have no files.
#[test]
fn the_proxy_stops_although_other_units_are_missing() {
    let folder = tempfile::tempdir().unwrap();
    let root = folder.path();
    let path = silent(root);
    programs(root, &[("systemctl", "echo \"$*\" >> \"${0%/*}/log\"\ncase $* in *disable*) exit 1 ;; esac")]);
    let script =
        clean::script(&World::bare().spec, false).replace("/etc/hosts", "/nowhere").replace("/var/log/", "/nowhere/");
    sh_with(&script, &[("PATH", &path)]).unwrap();
    let log = std::fs::read_to_string(root.join("log")).unwrap();
    assert!(log.contains("stop kube-endpoint.service\n") && log.contains("stop kube-firewall.service\n"), "{log}");
}

/// kbootstrap's lines are removed from files of others. The rest of these files stays.
#[test]
fn only_our_lines_are_removed() {
    let folder = tempfile::tempdir().unwrap();
    let root = folder.path();
    std::fs::create_dir(root.join("etc")).unwrap();
    let hosts = root.join("etc/hosts");
    std::fs::write(
        &hosts,
        "127.0.0.1 localhost\n# BEGIN kbootstrap hosts\n1.2.3.4 a\n# END kbootstrap hosts\n5.6.7.8 b\n",
    )
    .unwrap();
    let path = silent(root);
    let script = clean::script(&World::bare().spec, false)
        .replace("/etc/hosts", hosts.to_str().unwrap())
        .replace("/var/log/", "/nowhere/");
    sh_with(&script, &[("PATH", &path)]).unwrap();
    assert_eq!(std::fs::read_to_string(&hosts).unwrap(), "127.0.0.1 localhost\n5.6.7.8 b\n");
}

#[test]
fn holds_and_packages_are_removed_when_dpkg_is_free() {
    let machine = Machine::offering(&[("kubelet", "1.30.14-1.1", "")]);
    machine.run("apt-get update && apt-get -y install kubelet && apt-mark hold kubelet").unwrap();
    silent(&machine.at("bin"));
    for real in ["bin/dpkg-query", "bin/apt-mark"] {
        std::fs::remove_file(machine.at(real)).unwrap();
    }
    let spec = World::bare().spec;
    machine.run_locked(&clean::script(&spec, false).replace("/var/log/", "/nowhere/")).unwrap();
    assert_eq!(machine.installed(), ["kubelet 1.30.14-1.1"]);
    machine.run_locked(&clean::script(&spec, true)).unwrap();
    assert!(machine.installed().is_empty());
}
