//! Counts round trips on a connection with high latency.

use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;

use kbootstrap::model::connection::ssh::SshTarget;

use crate::server::{Server, connect, stdout_of};

/// Latency in each direction.
const DELAY: Duration = Duration::from_millis(50);

/// Forwards a port with latency, but without a limit on bytes in transit.
async fn long_line(to: u16) -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    tokio::spawn(async move {
        loop {
            let (near, _) = listener.accept().await.unwrap();
            let far = TcpStream::connect(("127.0.0.1", to)).await.unwrap();
            near.set_nodelay(true).unwrap();
            far.set_nodelay(true).unwrap();
            let (near_read, near_write) = near.into_split();
            let (far_read, far_write) = far.into_split();
            tokio::spawn(delayed(near_read, far_write));
            tokio::spawn(delayed(far_read, near_write));
        }
    });
    port
}

async fn delayed(mut read: impl AsyncReadExt + Unpin + Send + 'static, mut write: impl AsyncWriteExt + Unpin) {
    let (sender, mut receiver) = mpsc::unbounded_channel();
    tokio::spawn(async move {
        let mut buffer = vec![0; 64 << 10];
        while let Ok(len @ 1..) = read.read(&mut buffer).await {
            let _ = sender.send((tokio::time::Instant::now() + DELAY, buffer[..len].to_vec()));
        }
    });
    while let Some((due, bytes)) = receiver.recv().await {
        tokio::time::sleep_until(due).await;
        if write.write_all(&bytes).await.is_err() {
            return;
        }
    }
}

async fn ours(target: &SshTarget) -> (Duration, Duration) {
    let begun = Instant::now();
    let node = connect(target).await.unwrap();
    let connected = begun.elapsed();
    stdout_of(&*node, "true").await;
    (connected, begun.elapsed() - connected)
}

async fn openssh(server: &Server, target: &SshTarget) -> Duration {
    let mut command = Command::new("ssh");
    command.args(["-F", "none", "-o", "IdentitiesOnly=yes", "-o", "BatchMode=yes", "-o"]);
    command.arg(format!("UserKnownHostsFile={}", target.known_hosts[0].display()));
    command.arg("-i").arg(server.key()).arg("-p").arg(target.port.to_string()).args(["root@127.0.0.1", "true"]);
    let begun = Instant::now();
    let status = tokio::task::spawn_blocking(move || command.stdin(Stdio::null()).status()).await.unwrap();
    assert!(status.expect("ssh runs: install the Debian package openssh-client").success());
    begun.elapsed()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_login_and_a_command_take_no_more_round_trips_than_openssh() {
    let server = Server::start();
    let mut target = server.target();
    target.port = long_line(server.port()).await;
    let known = server.known_line(&target.known_as());
    std::fs::write(&target.known_hosts[0], known).unwrap();
    let trips = |time: Duration| time.as_secs_f64() / (2.0 * DELAY.as_secs_f64());
    // This machine's own delays add to each measurement, so the minimum of three counts.
    let mut least = (f64::MAX, f64::MAX, f64::MAX);
    for _ in 0..3 {
        let (connected, ran) = ours(&target).await;
        let theirs = openssh(&server, &target).await;
        least = (least.0.min(trips(connected)), least.1.min(trips(ran)), least.2.min(trips(theirs)));
    }
    let (connected, ran, theirs) = least;
    // On an idle machine, it's five and three, while ssh needs nine. A command needs three instead of two, because
    // OpenSSH's server opens a session's window only after it has started the command.
    println!("round trips: {connected:.1} to log in, {ran:.1} for a command; ssh {theirs:.1} for both");
    assert!(connected + ran < theirs + 1.0, "{connected} + {ran} against {theirs}");
}
