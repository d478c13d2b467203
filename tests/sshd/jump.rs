//! Nodes behind jump hosts, which are just more servers on loopback.

use std::fs;
use std::process::Command;
use std::time::Duration;

use bytes::Bytes;
use kbootstrap::model::connection::ssh::SshTarget;
use kbootstrap::model::value::mode::Mode;
use kbootstrap::transport::ssh::SshConnector;
use kbootstrap::transport::{Cause, Connector, Dial, Limits, Script};
use tokio::io::AsyncReadExt;

use crate::server::{Server, connect, refused, stdout_of};

/// The name of the nodes, which only the jump host can resolve.
const HIDDEN: &str = "node.hidden";

/// Starts a jump host, with additional lines in `sshd_config`.
fn jump_host(lines: &str) -> Server {
    let hosts = "/mnt/hosts";
    let setup =
        format!("mount -t tmpfs tmpfs /mnt\necho '127.0.0.1 {HIDDEN}' > {hosts}\nmount --bind {hosts} /etc/hosts");
    Server::start_on_own_machine(lines, &setup)
}

/// A node behind a jump host.
fn behind(jump: &SshTarget, node: &Server) -> SshTarget {
    let target = SshTarget { host: HIDDEN.into(), jump: Some(Box::new(jump.clone())), ..node.target() };
    fs::write(&target.known_hosts[0], node.known_line(&target.known_as())).unwrap();
    target
}

#[tokio::test]
async fn nodes_share_the_connection_to_their_jump_host() {
    let (jump, nodes) = (jump_host(""), [Server::start(), Server::start()]);
    let logins = || jump.log().matches("Accepted publickey").count();
    let targets = nodes.each_ref().map(|node| behind(&jump.target(), node));
    let connector = SshConnector::new();
    let (first, second) = tokio::join!(connector.connect(&targets[0]), connector.connect(&targets[1]));
    let (first, second) = (first.unwrap(), second.unwrap());
    for node in [&first, &second] {
        assert_eq!(stdout_of(&**node, "id -u").await, "0\n");
    }
    // Streams, as for the API.
    let mut stream = first.dial(Dial::Loopback { port: nodes[0].port() }).await.unwrap();
    let mut greeting = [0; 4];
    stream.read_exact(&mut greeting).await.unwrap();
    assert_eq!((&greeting, logins()), (b"SSH-", 1));

    jump.signal_sessions("KILL");
    let error = second.run(&Script::new("true"), Limits::default()).await.unwrap_err();
    assert!(matches!(error.cause(), Cause::Jump { cause, .. } if matches!(**cause, Cause::Lost { .. })), "{error:?}");
    assert!(error.is_transient());
    assert_eq!(stdout_of(&*connector.connect(&targets[1]).await.unwrap(), "id -u").await, "0\n");
    assert_eq!(logins(), 2);
}

#[tokio::test]
async fn several_jump_hosts_in_a_row() {
    let (outer, inner, node) = (Server::start(), jump_host(""), Server::start());
    let inner_target = SshTarget { jump: Some(Box::new(outer.target())), ..inner.target() };
    let connection = connect(&behind(&inner_target, &node)).await.unwrap();
    assert_eq!(stdout_of(&*connection, "id -u").await, "0\n");
    assert!([outer, inner, node].iter().all(|server| server.log().contains("Accepted publickey")));
}

#[tokio::test]
async fn errors_name_the_machine_that_failed() {
    let (jump, node) = (jump_host(""), Server::start());
    let at_jump = jump.target();
    let address = at_jump.address();

    let down = SshTarget { port: 1, ..at_jump.clone() };
    let error = refused(&behind(&down, &node)).await;
    let expected = "jump host 127.0.0.1:1: can't connect: Connection refused (os error 111)";
    assert!(error.to_string().ends_with(expected) && error.is_transient(), "{error}");
    assert!(error.hint().unwrap().ends_with("listens on 127.0.0.1:1"), "{error:?}");

    let unknown = SshTarget { known_hosts: Vec::new(), ..at_jump.clone() };
    let error = refused(&behind(&unknown, &node)).await;
    assert!(
        matches!(error.cause(), Cause::Jump { cause, .. } if matches!(**cause, Cause::HostKeyUnknown { .. })),
        "{error:?}"
    );

    let unknown = SshTarget { known_hosts: Vec::new(), ..behind(&at_jump, &node) };
    let error = refused(&unknown).await;
    assert!(matches!(error.cause(), Cause::HostKeyUnknown { .. }), "{error:?}");
    let keyscan = format!("ssh -p {} root@127.0.0.1 ssh-keyscan -p {} {HIDDEN}", jump.port(), node.port());
    assert!(error.hint().unwrap().contains(&keyscan), "{error:?}");

    let closed = SshTarget { port: 1, ..behind(&at_jump, &node) };
    let error = refused(&closed).await.to_string();
    assert_eq!(error, format!("node cp1 ({HIDDEN}:1): can't connect: jump host {address} can't reach it"));
}

#[tokio::test]
async fn jump_host_without_forwarding_is_reported() {
    let (jump, node) = (jump_host("AllowTcpForwarding no"), Server::start());
    let error = refused(&behind(&jump.target(), &node)).await;
    let expected = format!("it doesn't allow connections to {HIDDEN}:{}", node.port());
    assert!(error.to_string().ends_with(&expected), "{error}");
    assert!(error.hint().unwrap().contains("AllowTcpForwarding"), "{error:?}");
    assert!(!error.is_transient());
}

/// The connection to the jump host must not stall if a node sends and receives a lot at the same time.
#[tokio::test]
async fn large_amounts_of_data_both_ways_at_once() {
    let (jump, node) = (jump_host(""), Server::start());
    let connection = connect(&behind(&jump.target(), &node)).await.unwrap();
    let path = node.path("file");
    let size = 40 << 20;
    let script = Script::new(format!("head -c {size} /dev/zero"));
    let limits = Limits { stdout: size, ..Limits::within(Duration::from_secs(60)) };
    let content = Bytes::from(vec![7; size]);
    let uploading = connection.upload(path.to_str().unwrap(), Mode::PRIVATE, content);
    let (output, uploaded) = tokio::join!(connection.run(&script, limits), uploading);
    uploaded.unwrap();
    assert_eq!(output.unwrap().stdout.len(), size);
    assert_eq!(fs::metadata(&path).unwrap().len(), size as u64);
}

/// Everything about the connection comes from `~/.ssh/config`, even the address.
#[test]
fn the_program_connects_as_ssh_does() {
    let (jump, node) = (jump_host(""), Server::start());
    let home = tempfile::tempdir().unwrap();
    let write = |name: &str, text: String| fs::write(home.path().join(name), text).unwrap();
    fs::create_dir(home.path().join(".ssh")).unwrap();
    write(
        ".ssh/config",
        format!(
            "Host cp1\nHostName {HIDDEN}\nPort {}\nIdentityFile {}\nProxyJump bastion\n\
             Host bastion\nHostName 127.0.0.1\nPort {}\nIdentityFile {}\n",
            node.port(),
            node.key().display(),
            jump.port(),
            jump.key().display(),
        ),
    );
    let known = [(&node, HIDDEN), (&jump, "127.0.0.1")];
    let known = known.map(|(server, host)| server.known_line(&format!("[{host}]:{}", server.port())));
    write(".ssh/known_hosts", known.concat());
    let cluster = "[cluster]\nname = \"lab\"\nkubernetes = \"1.30.14\"\n";
    let cp1 = "[[node]]\nname = \"cp1\"\naddress = \"cp1\"\nnode-ip = \"10.0.0.1\"\nrole = \"control-plane\"\n";
    write("lab.toml", format!("{cluster}{cp1}"));
    let mut program = Command::new(env!("CARGO_BIN_EXE_kbootstrap"));
    let ran =
        program.args(["facts", "lab.toml"]).current_dir(home.path()).env_clear().env("HOME", home.path()).output();
    assert!([jump, node].iter().all(|server| server.log().contains("Accepted publickey")), "{ran:?}");
}

/// `kbootstrap ssh` starts the system's `ssh`, which must reach the same machine and expect the same host key.
#[test]
fn the_systems_ssh_connects_as_the_program_does() {
    let (outer, inner, node) = (Server::start(), jump_host(""), Server::start());
    let home = tempfile::tempdir().unwrap();
    let known = [(&outer, "127.0.0.1"), (&inner, "127.0.0.1"), (&node, HIDDEN)];
    let known = known.map(|(server, host)| server.known_line(&format!("[{host}]:{}", server.port())));
    fs::write(home.path().join("known_hosts"), known.concat()).unwrap();
    let reach = |host_key: &Server| {
        let inventory = format!(
            "[cluster]\nname = \"lab\"\nkubernetes = \"1.30.14\"\n\
             [ssh]\njump = [\"127.0.0.1:{}\", \"127.0.0.1:{}\"]\nkey = {:?}\n\
             known-hosts = \"known_hosts\"\nagent = false\n\
             [[node]]\nname = \"cp1\"\naddress = \"{HIDDEN}\"\nnode-ip = \"10.0.0.1\"\nrole = \"control-plane\"\n\
             ssh = {{ port = {} }}\nhost-key = {:?}\n",
            outer.port(),
            inner.port(),
            [outer.key(), inner.key(), node.key()],
            node.port(),
            host_key.known_line("").trim(),
        );
        fs::write(home.path().join("lab.toml"), inventory).unwrap();
        let mut program = Command::new(env!("CARGO_BIN_EXE_kbootstrap"));
        program.args(["ssh", "-f", "lab.toml", "cp1", "echo reached"]).current_dir(home.path());
        program.env_clear().env("HOME", home.path()).env("PATH", "/usr/bin:/bin").output().unwrap()
    };
    let ran = reach(&node);
    assert_eq!(ran.stdout, b"reached\n", "{ran:?}");
    // The node's own key is in known_hosts, but the inventory has another one.
    let ran = reach(&outer);
    assert!(!ran.status.success() && ran.stdout.is_empty(), "{ran:?}");
}
