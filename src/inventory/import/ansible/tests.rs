mod like_ansible;

use super::*;
use crate::input::testing::fuzz_with;

fn imported(text: &str) -> NewInventory {
    read(text, Some(Path::new("/nonexistent"))).unwrap()
}

#[test]
fn the_nearest_group_decides() {
    let text = "[masters]\ncp1\n[masters:vars]\nansible_user=right\n[site:children]\nmasters\n\
                [site:vars]\nansible_user=wrong\n[access]\ncp1\n[access:vars]\nansible_port=1\n[all:vars]\nansible_port=2";
    let login = imported(text).machines.remove(0).login;
    assert_eq!((login.user.as_deref(), login.port), (Some("right"), Some(1)));
}

#[test]
fn hosts_are_written_in_many_ways() {
    let host = |lines: &str| {
        let NewMachine { name, address, login, .. } = imported(&format!("[master]\n{lines}")).machines.remove(0);
        let jump = login.jump.map(|jump| format!(" through {jump}")).unwrap_or_default();
        format!("{name}={}{jump}", jump_host(login.user, &address, login.port))
    };
    for (lines, wanted) in [
        ("cp1 ansible_ssh_host=10.0.0.1 ansible_ssh_user=me ansible_ssh_port='23'", "cp1=me@10.0.0.1:23"),
        ("cp1\n[all:vars]\nansible_user = me  # not root", "cp1=me@cp1"),
        ("10.0.0.1:23 ; the first", "=10.0.0.1:23"),
        ("cp1 ansible_user=None\n[all:vars]\nansible_user=me\nansible_port=23 # not 22", "cp1=cp1:23"),
        ("cp1\n[bastion]\nbastion-0 ansible_host=192.0.2.1", "cp1=cp1 through 192.0.2.1"),
        ("cp1\n[bastion]\ninner ansible_ssh_extra_args=-Jouter", "cp1=cp1 through outer,inner"),
        ("cp1 ansible_ssh_common_args='-o ProxyJump=me@b -o User=x'", "cp1=x@cp1 through me@b"),
        ("cp1 ansible_user=me ansible_ssh_args=-p23 ansible_port=24 ansible_ssh_extra_args=-lx", "cp1=me@cp1:23"),
        ("cp1\n[all:vars]\nansible_ssh_common_args='-o ProxyCommand=\"ssh -W %h:%p -q b\"'", "cp1=cp1 through b"),
        // The host's name could be another machine.
        ("cp1 ansible_host='{{ address }}'", "cp1="),
    ] {
        assert_eq!(host(lines), wanted, "{lines}");
    }
}

#[test]
fn what_is_not_imported_gets_a_note_without_its_value() {
    for (lines, note) in [
        ("cp1 ansible_password=hunter2", "ansible_password was not imported"),
        ("cp1 ansible_user=", "ansible_user was not imported: it's empty"),
        ("cp1 ansible_port=ssh", "ansible_port was not imported: `ssh` is not a port"),
        ("cp1 ip=10.0.0.1 access_ip=192.0.2.1", "access_ip was not imported"),
        ("cp1 ansible_ssh_common_args='-F hunter2'", "the option -F in ansible_ssh_common_args was not imported"),
        ("cp1 ansible_ssh_common_args='-o \"ProxyCommand sshpass -p hunter2 ssh b\"'", "so `jump` is missing"),
        ("cp1\n[bastion]\na\nb", "b was not imported: only the first bastion is used"),
        ("cp1 ansible_ssh_common_args=-Jb\n[bastion]\na", "a was not imported: the arguments for ssh say how"),
        ("cp1\n[bastion]\na ansible_private_key_file=/gate", "the jump host's key /gate was not imported"),
        ("cp1\n[mastre:vars]\nansible_user=me", "line 3: there is no section [mastre] with hosts"),
    ] {
        let notes = Vec::from_iter(imported(&format!("[master]\n{lines}")).notes);
        assert!(notes.len() == 1 && notes[0].contains(note) && !notes[0].contains("hunter2"), "{lines}: {notes:?}");
    }
    assert!(imported("[master]\ncp1 ip=10.0.0.1 access_ip=10.0.0.1").notes.is_empty());
    let templated = imported("[master]\ncp1\n[bastion]\ngate ansible_host='{{ address }}'");
    assert!(templated.notes.iter().any(|note| note.starts_with("gate was not") && note.contains("`jump` is missing")));
    assert_eq!(templated.machines[0].login.jump, None);
}

#[test]
fn mistakes_are_refused_with_their_place() {
    for (text, why) in [
        ("[master]\ncp1 ansible_user='me", "line 2: a `'` isn't closed"),
        ("[master]\ncp1 10.0.0.1", "line 2: a variable has no `=`"),
        ("[master]\ncp1\n[kube node]\nw1", "line 3: `[kube` is not a section"),
        ("[master:hosts]\ncp1\n[master:var]", "line 3: `[master:var]` is not a section"),
        ("[master:children]\ncp1 ip=10.0.0.1", "line 2: this is not the name of a group"),
        ("[master:children]\nall", "groups contain each other: all is in master is in all"),
        ("master:\n  hosts:\n    cp1: 10.0.0.1", "master.hosts: the variables of `cp1` aren't keys with values"),
        ("plugin: amazon.aws.aws_ec2", "it configures an inventory plugin, which kbootstrap can't run"),
        ("$ANSIBLE_VAULT;1.1;AES256\n3030", "it's encrypted with Ansible Vault"),
    ] {
        assert_eq!(read(text, None).unwrap_err().message(), why);
    }
}

#[test]
fn groups_can_be_nested_deeply() {
    let nested = |depth: usize| {
        let groups = String::from_iter((0..depth).map(|at| format!("g{at}\n[g{at}:children]\n")));
        read(&format!("[master:children]\n{groups}last\n[last]\ncp1"), None)
    };
    assert_eq!(nested(900).unwrap().machines[0].role, "control-plane");
    assert_eq!(nested(1100).unwrap_err().message(), "cp1 is in more than 1000 groups");
}

#[test]
fn a_link_back_to_its_folder_ends() {
    let folder = tempfile::tempdir().unwrap();
    let all = folder.path().join("group_vars/all");
    std::fs::create_dir_all(&all).unwrap();
    std::os::unix::fs::symlink(".", all.join("again")).unwrap();
    assert!(read("[master]\ncp1", Some(folder.path())).unwrap_err().message().contains("more than 16 levels"));
}

/// Each host becomes a node or the jump host, or is named in a note, and the new file is TOML whatever the values are.
#[test]
fn fuzz_ini() {
    let samples = [
        "[master]\ncp[1:3] ansible_host=10.0.0.1 ip='10.1.0.1' # first\n[node]\n[a:c].lab:23\n[web]\nweb\n[bastion]\ngate\n",
        "solo ansible_user=\"a b\"\n[kube_node:children]\nbig\n[big]\n[fd00::1]:22\n[big:vars]\nansible_group_priority=2\n\
         [all:vars]\nansible_ssh_common_args='-i k -o ProxyCommand=\"ssh -p 2 -i g -W %h:%p me@gate\"'\nansible_port = 22\n",
    ];
    let pieces = [
        "[master]\n",
        ":children]\n",
        ":vars]\n",
        "all",
        "[1:3]",
        " ansible_ssh_user=",
        "{{",
        "None",
        " -J ",
        "=",
        ":",
        ";",
    ];
    fuzz_with(&samples, &pieces, |input| {
        let text = String::from_utf8_lossy(input);
        let (Ok(new), Ok((all, _))) = (read(&text, None), parse(&text)) else { return };
        assert!(all.hosts.len() <= hosts::IN_RANGES + text.len());
        let noted = new.notes.iter().filter_map(|note| Some(note.rsplit_once(" was not imported: ")?.0));
        let noted: std::collections::BTreeSet<&str> = noted.collect();
        let left_out = all.hosts.keys().filter(|host| noted.contains(host.as_str())).count();
        let has_jump = new.machines.iter().any(|machine| machine.login.jump.is_some());
        assert!(new.machines.len() + left_out + usize::from(has_jump) >= all.hosts.len());
        let written: toml::Table =
            new.text("lab", crate::model::kubernetes::version::KubeVersion::new(30, 14)).parse().unwrap();
        let nodes = written["node"].as_array().unwrap();
        let addresses = nodes.iter().map(|node| node["address"].as_str().unwrap());
        assert!(addresses.eq(new.machines.iter().map(|machine| machine.address.as_str())));
    });
}

#[test]
fn fuzz_ranges() {
    let samples = ["node[01:14].lab:2222", "[a:f:2]-[1:3]", "[fd00::[1:4]]:22", "10.0.[:2].[9:11]"];
    fuzz_with(&samples, &["[1:9]", "[a:Z]", "00", "[", "]", ":", ":7", "18446744073709551615"], |input| {
        let (pattern, before) = (String::from_utf8_lossy(input), hosts::IN_RANGES - 500);
        let mut used = before;
        let Ok((names, port)) = hosts::expand(&pattern, &mut used) else { return };
        assert!(used <= hosts::IN_RANGES && names.len() == (used - before).max(1));
        assert!(names.iter().all(|name| !name.is_empty() && !name.contains('[') && name.len() <= pattern.len()));
        assert!(port.is_none_or(|port| pattern.ends_with(&format!(":{port}"))));
    });
}
