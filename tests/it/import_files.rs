//! `kbootstrap init --from` with files as people really write them.

use std::fs;

use crate::kbootstrap::run_in;

const FIRST: &str = "[kube_control_plane]\nalpha ansible_host=10.2.0.1\n";
const ALPHA: &str = r#"{ name = "alpha", address = "10.2.0.1", role = "control-plane" }"#;
const K0SCTL: &str = "kind: Cluster\nspec:\n  hosts:\n  - role: controller\n    hostname: alpha\n    ssh: &one\n      address: 10.2.0.1\n";

/// What the program shows for the first of these files, and then the inventory that it has written.
fn import_from(tool: &str, files: &[(&str, &[u8])]) -> String {
    let folder = tempfile::tempdir().unwrap();
    for (name, bytes) in files {
        let path = folder.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, bytes).unwrap();
    }
    let ran = run_in(folder.path(), &["init", "--from", tool, files[0].0], &[("LAB_USER", "tester")]);
    ran + &fs::read_to_string(folder.path().join("kbootstrap.toml")).unwrap_or_default()
}

#[track_caller]
fn has(shown: &str, parts: &[&str]) {
    parts.iter().for_each(|part| assert!(shown.contains(part), "{part} is not in:\n{shown}"));
}

#[track_caller]
fn imports(tool: &str, text: impl AsRef<[u8]>, parts: &[&str]) -> String {
    let shown = import_from(tool, &[("file", text.as_ref())]);
    has(&shown, &[&["exit 0\n"], parts].concat());
    shown
}

#[track_caller]
fn refuses(tool: &str, text: &str, parts: &[&str]) {
    let shown = import_from(tool, &[("file", text.as_bytes())]);
    has(&shown, &[&["exit 2\n"], parts].concat());
    assert!(!shown.contains("[cluster]"), "{shown}");
}

#[test]
fn a_bastion_can_be_a_node() {
    let text = format!("{FIRST}[kube_node]\nbeta ansible_host=10.2.0.2\n[bastion]\nalpha\n");
    imports("ansible", text, &[ALPHA, r#"role = "worker", ssh = { jump = "10.2.0.1" } }"#]);
}

#[test]
fn no_host_of_a_yaml_inventory_is_lost() {
    let workers =
        |hosts: &str| format!("master:\n  hosts:\n    alpha: {{ansible_host: 10.2.0.1}}\nworkers:\n  hosts:{hosts}\n");
    let worker = r#"address = "10.2.0.2", role = "worker""#;
    imports("ansible", workers(" 10.2.0.2"), &[ALPHA, worker]);
    imports("ansible", workers("\n    204: {ansible_host: 10.2.0.2}"), &[r#"name = "204""#, worker]);
    imports("ansible", format!("\u{feff}{}", workers("\n    10.2.0.2:")), &[ALPHA, worker]);
    refuses("ansible", &workers("\n  - 10.2.0.2"), &["workers.hosts: this is a list"]);
}

#[test]
fn ranges_are_expanded() {
    let shown =
        imports("ansible", format!("{FIRST}[node]\n10.2.0.[8:9]\n[db]\ndb[01:02]\n"), &["10.2.0.8", "10.2.0.9"]);
    has(&shown, &["db01 was not imported: it's neither in", "db02 was not imported"]);
    // These need a `node-ip`, which is reported in the new file.
    let text = format!("{FIRST}[kube_node]\n[e:f].lab\n[fd00::5]:2200\n");
    let parts = ["name = \"e.lab\"", "name = \"f.lab\"", "\"fd00::5\", role = \"worker\", ssh = { port = 2200 }"];
    has(&import_from("ansible", &[("hosts", text.as_bytes())]), &parts);
}

#[test]
fn the_folders_beside_an_inventory_count() {
    let hosts = format!("{FIRST}[kube_node]\nbeta ansible_host=10.2.0.2\n");
    let all = "ansible_user: deploy\nansible_port: 2200\nansible_ssh_common_args: -J me@192.0.2.9\n\
               kube_pods_subnet: 10.60.0.0/16\nntp: true\nsecret: !vault |\n  $ANSIBLE_VAULT;1.1;AES256\n  3030\n";
    let files: [(&str, &[u8]); 5] = [
        ("prod/hosts", hosts.as_bytes()),
        ("prod/group_vars/all/main.yml", all.as_bytes()),
        ("prod/group_vars/all/vault.yml", b"$ANSIBLE_VAULT;1.1;AES256\n3030\n"),
        ("prod/group_vars/k8s_cluster.yml", b"dns_domain: lab"),
        ("prod/host_vars/beta.yaml", b"ip: 10.3.0.9\nip: 10.3.0.2"),
    ];
    let parts = [
        "exit 0\n",
        "role = \"worker\", node-ip = \"10.3.0.2\" }",
        "user = \"deploy\"",
        "port = 2200\njump = \"me@192.0.2.9\"\n",
        "# - kube_pods_subnet was not imported; set `pod-cidr` under [cluster]",
        "# - not imported from group_vars/all/main.yml: ntp, secret\n",
        "# - group_vars/all/vault.yml was not imported: it's encrypted",
        "the last value counts",
        "# - group_vars/k8s_cluster.yml was not imported",
    ];
    has(&import_from("ansible", &files), &parts);
    has(&import_from("ansible", &[files[0], ("prod/host_vars/beta", b"ip: [")]), &["exit 2\n", "host_vars/beta: "]);
    let folder = tempfile::tempdir().unwrap();
    has(&run_in(folder.path(), &["init", "--from", "ansible", "."], &[]), &["exit 2\n", "pass the file in it"]);
}

#[test]
fn logins_are_those_that_ansible_would_use() {
    let with = |vars: &str| format!("{FIRST}[all:vars]\n{vars}\n");
    let both = "[all:vars]\nansible_user=shared\n[master]\n10.2.0.1 ansible_ssh_user=own\n";
    imports("ansible", both, &["user = \"own\"", "ansible_ssh_user overrides ansible_user"]);
    let gate = with("ansible_private_key_file=/k/node\n[bastion]\n192.0.2.9 ansible_private_key_file=/k/gate");
    imports("ansible", gate, &["key = [\"/k/node\", \"/k/gate\"]\njump = \"192.0.2.9\""]);
    let shown = imports("ansible", with("ansible_private_key_file='{{ keys }}/id'"), &["templates aren't evaluated"]);
    assert!(!shown.contains("key ="), "{shown}");
    imports("ansible", with("ansible_ssh_common_args=-oProxyJump=none"), &["jump = []"]);
    let proxy = with("ansible_ssh_common_args='-o ProxyCommand=\"ssh -p 2200 -i /k/gate -qW %h:%p me@192.0.2.9\"'");
    imports("ansible", proxy, &["jump = \"me@192.0.2.9:2200\"", "the jump host's key /k/gate was not imported"]);
    imports("ansible", with("ansible_user=1001"), &["user = \"1001\""]);
}

#[test]
fn files_from_any_editor_are_read() {
    let utf16 = |text: &str| format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<u8>>();
    let terraform = r#"{"nodes": {"value": [{"name": "alpha", "address": "10.2.0.1", "role": "control-plane"}]},
                        "motto": {"value": "\ud83d\ude80"}}"#;
    for (tool, text) in [("ansible", FIRST), ("k0sctl", K0SCTL), ("terraform", terraform)] {
        imports(tool, format!("\u{feff}{text}"), &[ALPHA]);
        imports(tool, utf16(&text.replace('\n', "\r\n")), &[ALPHA]);
        imports(tool, text.replace('\n', "\r"), &[ALPHA]);
        imports(tool, format!("  {}", text.replace('\n', "\n  ")), &[ALPHA]);
        refuses(tool, "\n", &["it's empty"]);
    }
}

#[test]
fn the_list_of_ansible_inventory_is_read() {
    let listed = r#"{"_meta": {"hostvars": {"alpha": {"ansible_host": {"__ansible_unsafe": "10.2.0.1"}}}},
        "all": {"children": ["master", "ungrouped"]}, "master": {"hosts": ["alpha"]}, "ungrouped": {"hosts": ["nas"]}}"#;
    imports("ansible", listed, &[ALPHA, "nas was not imported"]);
}

#[test]
fn k0sctl_files_have_merges_variables_and_more_documents() {
    let merged = "      user: deploy\n      port: \"2200\"\n  - role: worker\n    ssh: &two {<<: *one, address: 10.2.0.2}\n  \
                  - role: worker\n    ssh: {<<: *two, address: 10.2.0.3}\n";
    imports(
        "k0sctl",
        format!("{K0SCTL}{merged}"),
        &["\"10.2.0.3\", role = \"worker\" }", "[ssh]\nuser = \"deploy\"", "port = 2200"],
    );
    let variables = "      user: $LAB_USER\n      port: ${LAB_PORT:-2201}\n      keyPath: ${HOME}/keys/${LAB_KEY}\n";
    let parts = ["user = \"tester\"", "port = 2201", "key = \"~/keys/${LAB_KEY}\"", "$LAB_KEY has no value here"];
    imports("k0sctl", format!("{K0SCTL}{variables}"), &parts);
    let other = "kind: ClusterConfig\nspec: {network: {podCIDR: 10.60.0.0/16}}\n";
    imports("k0sctl", format!("{K0SCTL}---\n{other}"), &[ALPHA, "document 2 (ClusterConfig) was not imported"]);
    imports("k0sctl", format!("{other}---\n{K0SCTL}"), &[ALPHA, "document 1 (ClusterConfig) was not imported"]);
}

#[test]
fn terraform_has_maps_and_outputs_for_kubeone() {
    let map = r#"{"nodes": {"value": {"alpha": {"address": "10.2.0.1", "role": "control-plane", "port": 2200.0, "zone": null}}}}"#;
    assert!(!imports("terraform", map, &[ALPHA, "port = 2200"]).contains("not imported"));
    let more = map.replacen('{', r#"{"spare": {"value": ["10.2.0.9"]}, "region": {"value": "north"}, "#, 1);
    assert!(!imports("terraform", more, &["the output spare was not imported"]).contains("region"));
    for one_output in [r#"[{"address": "10.2.0.1"}]"#, r#"{"alpha": {"address": "10.2.0.1"}}"#] {
        refuses("terraform", one_output, &["without the name of an output"]);
    }
    let kubeone = r#"{
        "kubeone_api": {"value": {"endpoint": "192.0.2.100"}},
        "kubeone_hosts": {"value": {"control_plane": {"cluster_name": "shop", "cloud_provider": "none", "hostnames": ["alpha"],
            "public_address": ["192.0.2.1"], "private_address": ["10.2.0.1"], "ssh_user": "deploy", "ssh_private_key_file": ""}}},
        "kubeone_static_workers": {"value": {"pool": {"private_address": ["10.2.0.2"], "ssh_user": "deploy",
            "bastion": "192.0.2.9", "bastion_port": 2200, "bastion_user": "me"}}},
        "kubeone_workers": {"value": {"scaled": {"replicas": 2}}}}"#;
    let parts = [
        r#"{ name = "alpha", address = "192.0.2.1", role = "control-plane", node-ip = "10.2.0.1" }"#,
        r#"{ name = "w1", address = "10.2.0.2", role = "worker", ssh = { jump = "me@192.0.2.9:2200" } }"#,
        "name = \"shop\"",
        "kubeone_workers.scaled was not imported",
        "kubeone_api.endpoint was not imported",
        "kubeone_hosts.control_plane.cloud_provider was not imported",
    ];
    imports("terraform", kubeone, &parts);
}

#[test]
fn limits_are_named() {
    let everyone = String::from_iter((0..15).map(|group| format!("team{group}\n")));
    let all_in_all = String::from_iter(
        (0..15).map(|group| format!("[team{group}:children]\n{}", everyone.replace(&format!("team{group}\n"), ""))),
    );
    refuses("ansible", &format!("{FIRST}{all_in_all}"), &["groups contain each other: team0 is in team1 is in team0"]);
    refuses("ansible", &format!("{FIRST}w[1:4000000000]\n"), &["line 3: ", "more than 100000 hosts"]);
    refuses("k0sctl", &format!("spec: {}", "[".repeat(100_000)), &["100"]);
    refuses("k0sctl", &format!("a: &a {}\nb: [{}]", "x".repeat(100_000), "*a,".repeat(20_000)), &["16 MiB"]);
    let folder = tempfile::tempdir().unwrap();
    fs::File::create(folder.path().join("huge")).unwrap().set_len(1 << 30).unwrap();
    has(&run_in(folder.path(), &["init", "--from", "ansible", "huge"], &[]), &["exit 2\n", "larger than 64 MiB"]);
}
