use std::{fs, os::unix::fs::PermissionsExt};

use super::*;
use crate::{
    model::{
        spec::cluster::{ClusterSpec, SecurityProfile},
        state::observe::CommandSeen,
    },
    render::{
        self,
        static_pods::{Component, flags},
    },
    step::testing::{sh, spec, text_file},
};

/// A control plane with the flags and settings that kbootstrap renders.
fn control_plane(spec: &ClusterSpec) -> Seen {
    let mut seen = Seen::default();
    for component in Component::ALL {
        let flags = flags(spec, &spec.nodes[0], component);
        let lines: String = flags.iter().map(|(name, value)| format!("    - --{name}={value}\n")).collect();
        seen.files.insert(component.manifest(), text_file(&lines));
    }
    let mut kubelet = render::kubeadm::kubelet(spec);
    // What kubeadm adds.
    kubelet["authentication"]["x509"] = serde_json::json!({"clientCAFile": "x"});
    seen.files.insert(CONFIG.to_owned(), text_file(&render::document(&kubelet)));
    for file in seen.files.values_mut() {
        if let FileSeen::File { mode, .. } = file {
            *mode = 0o600;
        }
    }
    seen
}

fn ids(spec: &ClusterSpec, is: fn(AuditOutcome) -> bool) -> Vec<&'static str> {
    let rows = rows(spec, &[("cp1", &control_plane(spec))]);
    rows.iter().filter(|row| is(row.outcome)).map(|row| row.id).collect()
}

#[test]
fn new_cluster_fails_no_check() {
    let failed = |outcome: AuditOutcome| outcome == AuditOutcome::Failed;
    let accepted = |outcome: AuditOutcome| matches!(outcome, AuditOutcome::Accepted(_));
    let mut spec = spec();
    assert_eq!(ids(&spec, failed), [""; 0]);
    assert_eq!(ids(&spec, accepted), ["1.2.1", "1.2.3", "1.2.9", "1.2.11", "1.2.27", "1.2.30", "4.2.9"]);
    spec.security = SecurityProfile::Cis;
    assert_eq!(ids(&spec, failed), [""; 0]);
    assert_eq!(ids(&spec, accepted), ["1.2.1", "1.2.3", "1.2.27", "4.2.9"]);
    spec.security = SecurityProfile::None;
    assert!(ids(&spec, failed).len() > 10);
}

/// How many checks each section has. Sections 3.1 and 5 are about users and what runs on the cluster.
const SECTIONS: [(&str, u8); 9] =
    [("1.1", 21), ("1.2", 30), ("1.3", 7), ("1.4", 2), ("2", 7), ("3.2", 2), ("4.1", 10), ("4.2", 15), ("4.3", 1)];

#[test]
fn every_check_of_the_configuration_is_covered() {
    let ids = SECTIONS.iter().flat_map(|(section, count)| (1..=*count).map(move |id| format!("{section}.{id}")));
    let others: Vec<String> = ids.filter(|id| CHECKS.iter().all(|check| check.id != id)).collect();
    // 4.1.3 and 4.1.4 are about a file that kubeadm doesn't create. For the others, no value is right for everyone.
    assert_eq!(others, ["1.2.20", "3.2.2", "4.1.3", "4.1.4", "4.2.8", "4.2.15"]);
}

#[test]
fn the_documentation_lists_every_accepted_deviation() {
    let page = include_str!("../../../../docs/security.md");
    let (_, table) = page.split_once("| check | reason |\n").unwrap();
    let first_cells = table.lines().skip(1).map_while(|row| row.strip_prefix("| ")?.split(" | ").next());
    let is_id = |word: &&str| word.starts_with(|first: char| first.is_ascii_digit());
    let documented: BTreeSet<&str> = first_cells.flat_map(|cell| cell.split([' ', ','])).filter(is_id).collect();
    let accepted: BTreeSet<&str> = CHECKS.iter().filter(|it| it.reason.is_some()).map(|it| it.id).collect();
    assert_eq!(documented, accepted);
}

#[test]
fn what_differs_is_shown_with_its_node() {
    let mut seen = control_plane(&spec());
    let open = FileSeen::Directory { mode: 0o755, owner: "root".into(), group: "adm".into() };
    seen.files.insert("/var/lib/etcd".into(), open);
    let rows = rows(&spec(), &[("cp1", &control_plane(&spec())), ("cp2", &seen)]);
    let row = rows.iter().find(|row| row.id == "1.1.11").unwrap();
    assert_eq!(row.setting, "/var/lib/etcd has mode 0700 or less");
    assert_eq!((row.outcome, row.found.as_slice()), (AuditOutcome::Failed, &[("cp2".into(), "0755".into())][..]));
    let fix = "run `kbootstrap exec --on cp2 -- chmod 0700 /var/lib/etcd`";
    assert_eq!(row.fix.as_deref(), Some(fix));
}

#[test]
fn one_open_key_fails_the_check_of_its_folder() {
    let folder = tempfile::tempdir().unwrap();
    for (name, mode) in [("ca.crt", 0o666), ("ca.key", 0o600), ("front-proxy-ca.key", 0o600), ("sa.key", 0o644)] {
        let path = folder.path().join(name);
        fs::write(&path, "").unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(mode)).unwrap();
    }
    let listed = sh(&listing(folder.path().to_str().unwrap(), "*.key")).unwrap();
    let mut seen = Seen::default();
    let answer = CommandSeen { code: 0, stdout: listed.into_bytes() };
    seen.commands.insert(listing("/etc/kubernetes/pki", "*.key"), answer);
    let rows = rows(&spec(), &[("cp1", &seen)]);
    assert_eq!(rows.len(), 1, "{rows:?}");
    assert_eq!(rows[0].found[0].1, format!("0644 ({}/sa.key)", folder.path().display()));
    let fix = "run `kbootstrap exec --on cp1 -- find -L /etc/kubernetes/pki -name '*.key' -exec chmod 0600 {} +`";
    assert_eq!(rows[0].fix.as_deref(), Some(fix));
}

#[test]
fn flags_override_the_configuration_of_a_kubelet() {
    let mut seen = control_plane(&spec());
    let found =
        |seen: &Seen, id: &str| rows(&spec(), &[("w1", seen)]).into_iter().find(|row| row.id == id).unwrap().found;
    let [(kubeadm, _), (own, _)] = KUBELET_FLAGS;
    seen.files.insert(kubeadm.into(), text_file("KUBELET_KUBEADM_ARGS=\"--anonymous-auth --node-ip=10.0.0.21\"\n"));
    let anonymous = "true (--anonymous-auth in /var/lib/kubelet/kubeadm-flags.env)";
    assert_eq!(found(&seen, "4.2.1"), [("w1".to_owned(), anonymous.to_owned())]);
    let text = "# KUBELET_EXTRA_ARGS=--anonymous-auth\n\
        KUBELET_EXTRA_ARGS='--read-only-port 10255 --v=2 --anonymous-auth=false'\n";
    seen.files.insert(own.into(), text_file(text));
    assert!(found(&seen, "4.2.1").is_empty());
    assert_eq!(found(&seen, "4.2.4")[0].1, "10255 (--read-only-port in /etc/default/kubelet)");
}

#[test]
fn the_last_flag_counts() {
    let text = "    - --profiling=false\n    - --profiling=true\n    - --auto-tls\n";
    for name in ["profiling", "auto-tls"] {
        assert_eq!(flag(text, name).as_deref(), Some("true"), "{name}");
    }
}

#[test]
fn lists_and_modes() {
    assert!(Has("b").fits(Some("a,b")) && !Has("b").fits(Some("ab")) && !Has("b").fits(None));
    assert!(Lacks("b").fits(None) && Mode(0o644).fits(Some("0600")) && !Mode(0o600).fits(Some("0640")));
    assert!(Among(&["a", "b"]).fits(Some("b")) && !Among(&["a", "b"]).fits(Some("a,b")));
}

#[test]
fn old_ciphers_are_refused() {
    assert!(Ciphers.fits(Some("TLS_AES_128_GCM_SHA256,TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256")));
    for old in ["TLS_RSA_WITH_AES_128_GCM_SHA256", "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA", ""] {
        assert!(!Ciphers.fits(Some(old)), "{old}");
    }
}

#[test]
fn a_deviation_from_the_inventory_is_never_accepted() {
    let cis = ClusterSpec { security: SecurityProfile::Cis, ..spec() };
    let rows = rows(&cis, &[("cp1", &control_plane(&spec()))]);
    let failed: Vec<&str> = rows.iter().filter(|row| row.outcome == AuditOutcome::Failed).map(|row| row.id).collect();
    assert_eq!(failed, ["1.2.9", "1.2.11", "1.2.30"]);
}

#[test]
fn missing_files_are_noticed() {
    let spec = spec();
    let mut seen = control_plane(&spec);
    assert_eq!(missing(&spec.nodes[0], &seen), None);
    seen.files.remove(&ApiServer.manifest());
    assert_eq!(missing(&spec.nodes[0], &seen), Some(ApiServer.manifest()));
    let worker = spec.workers().next().unwrap();
    assert_eq!(missing(worker, &seen), None);
    assert_eq!(missing(worker, &Seen::default()).as_deref(), Some(CONFIG));
}
