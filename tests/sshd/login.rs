//! Logs in with the configured keys, and reports which ones were tried.

use std::fs;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use kbootstrap::model::connection::ssh::{Agent, SshTarget};
use kbootstrap::transport::Cause;

use crate::server::{Server, connect, keygen, refused, stdout_of};

/// The test's own ssh-agent.
struct SshAgent(Child);

impl SshAgent {
    fn start(socket: &Path) -> Self {
        let child = Command::new("ssh-agent").arg("-D").arg("-a").arg(socket).stdout(Stdio::null()).spawn().unwrap();
        while !socket.exists() {
            std::thread::sleep(std::time::Duration::from_millis(5));
        }
        Self(child)
    }
}

impl Drop for SshAgent {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

fn add(socket: &Path, key: &Path) {
    let output = Command::new("ssh-add").arg(key).env("SSH_AUTH_SOCK", socket).output().unwrap();
    assert!(output.status.success(), "{output:?}");
}

async fn tried(target: &SshTarget) -> String {
    let error = refused(target).await;
    assert!(!error.is_transient());
    match error.cause() {
        Cause::Auth { tried, .. } => tried.join("\n"),
        other => panic!("{other:?}"),
    }
}

#[tokio::test]
async fn every_type_of_key_file() {
    let server = Server::start();
    for kind in ["ed25519", "ecdsa", "rsa"] {
        keygen(&server.path(kind), kind);
        fs::copy(server.path(&format!("{kind}.pub")), server.path("authorized")).unwrap();
        let mut target = server.target();
        target.identity_files = vec![server.path(kind)];
        match connect(&target).await {
            Ok(node) => assert_eq!(stdout_of(&*node, "id -u").await, "0\n"),
            Err(error) => panic!("{kind}: {error}\n{}", server.log()),
        }
    }
    let log = server.log();
    assert!(log.contains("Accepted publickey for root") && !log.contains("Failed none"), "{log}");
}

#[tokio::test]
async fn tried_keys_are_listed() {
    let server = Server::start();
    keygen(&server.path("stranger"), "ed25519");
    let mut target = server.target();
    target.identity_files = vec![server.path("missing"), server.path("host.pub"), server.path("stranger")];
    target.agent = Agent::Socket(server.path("no-agent"));
    let tried = tried(&target).await;
    let expected = ["missing: No such file", "host.pub: ", "stranger: not accepted", "no-agent: "];
    for (line, part) in tried.lines().zip(expected) {
        assert!(line.contains(part), "{part} in\n{tried}");
    }
    assert_eq!(tried.lines().count(), expected.len(), "{tried}");
}

#[tokio::test]
async fn an_encrypted_key_is_used_through_the_agent() {
    let server = Server::start();
    let plain = server.path("plain");
    let locked = server.path("locked");
    keygen(&plain, "ed25519");
    fs::copy(&plain, &locked).unwrap();
    let lock =
        Command::new("ssh-keygen").args(["-q", "-p", "-P", "", "-N", "secret", "-f"]).arg(&locked).output().unwrap();
    assert!(lock.status.success());
    fs::copy(server.path("plain.pub"), server.path("authorized")).unwrap();
    let mut target = server.target();
    target.identity_files = vec![locked];
    let without = tried(&target).await;
    assert!(without.contains("encrypted") && without.contains("ssh-add"), "{without}");

    // The agent has more keys than the server accepts attempts, so the named key must come first.
    let socket = server.path("agent");
    let _agent = SshAgent::start(&socket);
    for n in 0..8 {
        let other = server.path(&format!("other{n}"));
        keygen(&other, "ed25519");
        add(&socket, &other);
    }
    add(&socket, &plain);
    target.agent = Agent::Socket(socket);
    // The public key is enough to name it, as for keys on hardware tokens.
    for file in ["locked", "plain.pub"] {
        target.identity_files = vec![server.path(file)];
        match connect(&target).await {
            Ok(node) => assert_eq!(stdout_of(&*node, "id -u").await, "0\n"),
            Err(error) => panic!("{file}: {error}"),
        }
    }
    // Other keys of the agent can be left out.
    target.identity_files = vec![server.path("other0.pub")];
    target.identities_only = true;
    let tried = tried(&target).await;
    assert_eq!(tried.matches("ssh-agent key").count(), 1, "{tried}");
}

#[tokio::test]
async fn default_keys_are_tried_last() {
    let server = Server::start();
    let mut target = server.target();
    target.default_files = std::mem::take(&mut target.identity_files);
    target.agent = Agent::Socket(server.path("no-agent"));
    assert!(connect(&target).await.is_ok());
}

#[tokio::test]
async fn a_certificate_next_to_the_key_is_used() {
    let folder = tempfile::tempdir().unwrap();
    let ca = folder.path().join("ca");
    keygen(&ca, "ed25519");
    let server = Server::start_with(&format!("TrustedUserCAKeys {}.pub", ca.display()));
    // Only the certificate lets us in.
    fs::write(server.path("authorized"), "").unwrap();
    let target = server.target();
    assert!(tried(&target).await.ends_with("key: not accepted"));
    let mut sign = Command::new("ssh-keygen");
    let signed =
        sign.args(["-q", "-I", "test", "-n", "root", "-s"]).arg(&ca).arg(server.path("key.pub")).output().unwrap();
    assert!(signed.status.success(), "{signed:?}");
    if let Err(error) = connect(&target).await {
        panic!("{error}\n{}", server.log());
    }
}

#[tokio::test]
async fn agent_signs_with_rsa_keys_and_may_be_empty() {
    let server = Server::start();
    let socket = server.path("agent");
    let _agent = SshAgent::start(&socket);
    let mut target = server.target();
    target.agent = Agent::Socket(socket.clone());
    assert!(connect(&target).await.is_ok());
    target.identity_files.clear();
    assert_eq!(tried(&target).await, "ssh-agent has no keys");
    keygen(&server.path("rsa"), "rsa");
    fs::copy(server.path("rsa.pub"), server.path("authorized")).unwrap();
    add(&socket, &server.path("rsa"));
    assert!(connect(&target).await.is_ok());
}

#[tokio::test]
async fn more_keys_than_the_server_allows_need_more_connections() {
    let server = Server::start_with("MaxAuthTries 2");
    let strangers: Vec<_> = (0..6).map(|n| server.path(&format!("stranger{n}"))).collect();
    strangers.iter().for_each(|stranger| keygen(stranger, "ed25519"));
    let after = |count: usize| {
        let mut target = server.target();
        target.identity_files.splice(..0, strangers[..count].iter().cloned());
        target
    };
    for count in 1..6 {
        if let Err(error) = connect(&after(count)).await {
            panic!("after {count} other keys: {error}\n{}", server.log());
        }
    }
    let error = refused(&after(6)).await;
    assert!(error.to_string().contains("Too many authentication failures"), "{error}");
    assert!(error.hint().unwrap().contains("set `key` to the right key file"), "{error:?}");
}
