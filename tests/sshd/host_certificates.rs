//! A host is known if a CA from known_hosts has signed its key.

use std::fs;
use std::process::Command;

use kbootstrap::model::connection::ssh::SshTarget;
use kbootstrap::transport::Cause;
use tempfile::TempDir;

use crate::server::{Server, connect, keygen, refused};

/// Options of ssh-keygen for a certificate that is right.
const VALID: &str = "-h -n other,127.0.0.1";

/// A server with the key `signed` and its certificate from the key `ca`, beside its usual key.
struct Signed {
    server: Server,
    folder: TempDir,
}

impl Signed {
    fn start(key_type: &str, options: &str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let at = |name: &str| folder.path().join(name);
        for name in ["ca", "signed", "other"] {
            keygen(&at(name), key_type);
        }
        let mut sign = Command::new("ssh-keygen");
        sign.args(["-q", "-I", "test", "-s", "ca"]).args(options.split(' ')).arg("signed.pub");
        assert!(sign.current_dir(&folder).status().unwrap().success());
        let lines = format!("HostKey {0}\nHostCertificate {0}-cert.pub", at("signed").display());
        Self { server: Server::start_with(&lines), folder }
    }

    fn public(&self, name: &str) -> String {
        fs::read_to_string(self.folder.path().join(format!("{name}.pub"))).unwrap()
    }

    /// A target with these lines in known_hosts, each with the name of a key.
    fn knowing(&self, lines: &[(&str, &str)]) -> SshTarget {
        let target = self.server.target();
        let text: String = lines.iter().map(|(hosts, key)| format!("{hosts} {}", self.public(key))).collect();
        fs::write(&target.known_hosts[0], text).unwrap();
        target
    }
}

const CA: (&str, &str) = ("@cert-authority 127.0.0.*", "ca");

/// Even if new keys are accepted.
async fn assert_refused(target: &SshTarget, why: &str) {
    let error = refused(&SshTarget { accept_new_host_keys: true, ..target.clone() }).await;
    assert!(matches!(error.cause(), Cause::HostKeyUncertified { .. }) && error.to_string().ends_with(why), "{error}");
}

#[tokio::test]
async fn a_valid_certificate_is_enough() {
    for key_type in ["ed25519", "ecdsa", "rsa"] {
        let signed = Signed::start(key_type, VALID);
        // The second is a machine that was reinstalled.
        for lines in [&[CA][..], &[CA, ("*", "other")]] {
            if let Err(error) = connect(&signed.knowing(lines)).await {
                panic!("{key_type}: {error}");
            }
        }
    }
}

#[tokio::test]
async fn an_invalid_certificate_needs_a_recorded_key() {
    for (key_type, options, why) in [
        ("ed25519", "-h -n other", "doesn't name 127.0.0.1"),
        ("ed25519", "-h -n *", "doesn't name 127.0.0.1"),
        ("ed25519", "-h", "doesn't name 127.0.0.1"),
        ("ed25519", "-h -n 127.0.0.1 -V -2d:-1d", "has expired"),
        ("ed25519", "-h -n 127.0.0.1 -V +1d:+2d", "isn't valid yet"),
        ("ed25519", "-h -n 127.0.0.1 -O critical:x@example.com", "has critical options"),
        ("rsa", "-h -n 127.0.0.1 -t ssh-rsa", "is signed with SHA-1"),
    ] {
        let signed = Signed::start(key_type, options);
        assert_refused(&signed.knowing(&[CA]), why).await;
        assert!(connect(&signed.knowing(&[CA, ("*", "signed")])).await.is_ok(), "{options}");
    }
}

#[tokio::test]
async fn only_the_ca_of_the_host_counts() {
    let signed = Signed::start("ed25519", VALID);
    assert_refused(&signed.knowing(&[("@cert-authority *", "other")]), "another CA").await;
    let elsewhere = [("@cert-authority 10.*", "ca"), ("@cert-authority *", "other")];
    assert_refused(&signed.knowing(&elsewhere), "another CA").await;
    let pinned = SshTarget { host_keys: vec![signed.public("other").parse().unwrap()], ..signed.knowing(&[CA]) };
    assert!(matches!(refused(&pinned).await.cause(), Cause::HostKeyChanged { .. }));
}

#[tokio::test]
async fn a_certificate_must_name_the_alias() {
    let signed = Signed::start("ed25519", VALID);
    let with = |alias: &str| SshTarget {
        host_key_alias: Some(alias.into()),
        ..signed.knowing(&[("@cert-authority *", "ca")])
    };
    assert!(connect(&with("other")).await.is_ok());
    assert_refused(&with("third"), "doesn't name third").await;
}

#[tokio::test]
async fn keys_and_cas_can_be_revoked() {
    let signed = Signed::start("ed25519", VALID);
    for key in ["ca", "signed", "signed-cert"] {
        let error = refused(&signed.knowing(&[CA, ("@revoked *", key)])).await;
        assert!(matches!(error.cause(), Cause::HostKeyRevoked { .. }), "{key}: {error:?}");
    }
}

#[tokio::test]
async fn a_certificate_for_another_key_type_does_not_hide_a_known_key() {
    let signed = Signed::start("ecdsa", VALID);
    let target = signed.knowing(&[("@cert-authority *", "other")]);
    let known = fs::read_to_string(&target.known_hosts[0]).unwrap() + &signed.server.known_line("*");
    fs::write(&target.known_hosts[0], known).unwrap();
    assert!(connect(&target).await.is_ok());
}

#[tokio::test]
async fn a_host_without_a_certificate_cannot_replace_one_with() {
    let server = Server::start();
    let target = server.target();
    keygen(&server.path("ca"), "ed25519");
    let ca = fs::read_to_string(server.path("ca.pub")).unwrap();
    fs::write(&target.known_hosts[0], format!("@cert-authority * {ca}")).unwrap();
    assert_refused(&target, "it has no certificate").await;
}
