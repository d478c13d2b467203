use std::fs;

use super::*;
use crate::{
    model::value::net::Families,
    render::sample,
    step::testing::{programs, sh_with},
};

const STATUS: &str = r#"{"hash":1,"revision":2,"totalKey":3,"totalSize":4}"#;

/// Unlike curl, etcdctl doesn't try both loopback addresses.
#[test]
fn etcdctl_connects_to_where_the_member_listens() {
    let mut node = sample::cluster().nodes.remove(0);
    let script = |node: &NodeSpec| take(EtcdLayout::Stacked, &ImageRepository::default(), node);
    assert!(script(&node).contains("https://127.0.0.1:2379"));
    node.node_ips = Families::one("fd00::11".parse().unwrap());
    assert!(script(&node).contains("https://[::1]:2379"));
}

/// Takes a snapshot with a member of this version. `checker` is the only program that can check it: one in the member's image,
/// or `pulled` for that of another image. Returns etcd's description of the snapshot.
fn taken(version: &str, checker: &str, check: &str) -> Result<String, String> {
    let folder = tempfile::tempdir().unwrap();
    let at = folder.path().to_str().unwrap();
    let etcdctl = format!(
        r#"case $* in
             version) echo 'etcdctl version: {version}' ;;
             *' save '*) {{ printf data; printf data | openssl dgst -sha256 -binary; }} > {at}/kbootstrap-snapshot.db ;;
             *) echo Deprecated >&2; {at}/checks-etcdctl ;;
           esac"#
    );
    let etcdutl = format!("[ -e {at}/checks-etcdutl ] || exit 127\n[ $1 = version ] || {at}/checks-etcdutl");
    let crictl = format!(
        "case $1 in ps) echo id ;; exec) shift 3; {at}/\"$@\" ;; inspecti) exit 1 ;; pull) echo \"$2\" > {at}/image ;; esac"
    );
    let ctr = format!(
        r#"case $4 in
             mount) [ "$(cat {at}/image)" = "$5" ] && install -D {at}/checks-pulled "$6/usr/local/bin/etcdutl" ;;
             unmount) rm -rf "$6/usr" ;;
           esac"#
    );
    let checker = format!("checks-{checker}");
    let fakes = [("etcdctl", &etcdctl), ("etcdutl", &etcdutl), ("crictl", &crictl), ("ctr", &ctr)];
    programs(folder.path(), &fakes.map(|(name, text)| (name, text.as_str())));
    let path = programs(folder.path(), &[(&checker, check)]);
    let script = take(EtcdLayout::Stacked, &ImageRepository::default(), &sample::cluster().nodes[0])
        .replace(EtcdLayout::Stacked.data_folder(), at)
        .replace(LOCK, &format!("{at}/lock"));
    sh_with(&script, &[("PATH", &path), ("kb_new", at)])?;
    assert!(fs::read(folder.path().join("etcd.db")).unwrap().starts_with(b"data"));
    assert_eq!(folder.path().join("image").exists(), checker == "checks-pulled", "only then an image is pulled");
    Ok(fs::read_to_string(folder.path().join("etcd.json")).unwrap())
}

const IMAGES: [(&str, &str); 4] =
    [("3.5.12", "etcdctl"), ("3.5.24", "etcdutl"), ("3.6.4", "pulled"), ("3.6.5", "etcdutl")];

#[test]
fn snapshots_are_checked_with_every_published_image() {
    // From 3.6, the tools log in JSON.
    let check = format!("echo '{{\"level\":\"info\"}}' >&2; echo '{STATUS}'");
    for (version, checker) in IMAGES {
        assert_eq!(taken(version, checker, &check), Ok(format!("{STATUS}\n")), "{version}");
    }
}

#[test]
fn error_of_the_check_is_shown() {
    for (version, checker) in IMAGES {
        let error = taken(version, checker, "echo 'page 3: unreachable' >&2; exit 1").unwrap_err();
        assert!(error.starts_with("can't check the etcd snapshot:\n"), "{version}: {error}");
        assert!(error.ends_with("page 3: unreachable\n"), "{version}: {error}");
    }
}
