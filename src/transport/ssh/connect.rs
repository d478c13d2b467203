//! Opens a connection, directly or through a jump host, and logs in.

use std::borrow::Cow;
use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use russh::client::{self, Handle};
use russh::{Error, Preferred, compression};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;

use crate::model::connection::ssh::SshTarget;
use crate::transport::{Cause, Stage};

use super::auth::{self, Failed};
use super::handler::{Handler, Seen};
use super::host_key::Verifier;
use super::jump::Jumps;

/// How many bytes each side may send on a channel before the other has read them. Large enough for fast connections with high
/// latency.
const WINDOW: u32 = 4 << 20;
/// How many connections one login may need. More could get this machine banned by the server.
const TRIES: u32 = 3;

/// A byte stream to an SSH server.
trait Socket: AsyncRead + AsyncWrite + Unpin + Send + 'static {}
impl<S: AsyncRead + AsyncWrite + Unpin + Send + 'static> Socket for S {}

/// An authenticated connection, and what its task has observed.
pub(super) struct Login {
    pub(super) handle: Handle<Handler>,
    pub(super) seen: Arc<Seen>,
}

/// Connects, verifies the host key and logs in, each with its own timeout. If the server closes the connection during the
/// handshake, for example because of its `MaxStartups`, tries again. If it does so after too many keys, continues with the
/// next one.
pub(super) async fn login(target: &SshTarget, jumps: &Jumps) -> Result<Login, Cause> {
    let (mut tries, mut failed) = (1, Failed::default());
    loop {
        match attempt(target, jumps, &mut failed).await {
            Err(Cause::Auth { cut_off: true, .. }) if tries < TRIES => tries += 1,
            Err(Cause::Handshake { .. }) if tries < TRIES => {
                // 100 to 300 ms, then twice that, which gives other connections time to finish.
                let pause = Duration::from_millis(100).mul_f32(1.0 + 2.0 * rand::random::<f32>());
                tokio::time::sleep(pause * tries).await;
                tries += 1;
            }
            result => return result,
        }
    }
}

async fn attempt(target: &SshTarget, jumps: &Jumps, failed: &mut Failed) -> Result<Login, Cause> {
    let verifier = Verifier::load(target).await?;
    let limit = target.timeouts.connect;
    match &target.jump {
        None => {
            let socket = within(Stage::Connect, limit, tcp(target)).await?;
            enter(target, verifier, socket, Seen::default(), failed).await
        }
        Some(host) => {
            let jump = jumps.get(host).await?;
            let stream = within(Stage::Connect, limit, jump.dial(target)).await?;
            enter(target, verifier, stream, Seen::behind(jump), failed).await
        }
    }
}

/// Verifies the host key and logs in over an open stream.
async fn enter(
    target: &SshTarget,
    verifier: Verifier,
    stream: impl Socket,
    seen: Seen,
    failed: &mut Failed,
) -> Result<Login, Cause> {
    let limits = target.timeouts;
    let seen = Arc::new(seen);
    let config = Arc::new(config(target, &verifier));
    let handler = Handler::new(verifier, seen.clone());
    let handshake = async {
        client::connect_stream(config, stream, handler)
            .await
            .map_err(|error| seen.refusal().unwrap_or_else(|| broken_handshake(&error)))
    };
    let mut handle = within(Stage::Handshake, limits.handshake, handshake).await?;
    within(Stage::Auth, limits.auth, auth::authenticate(&mut handle, &seen, target, failed)).await?;
    Ok(Login { handle, seen })
}

/// Runs one stage with its timeout.
async fn within<T>(stage: Stage, after: Duration, work: impl Future<Output = Result<T, Cause>>) -> Result<T, Cause> {
    match tokio::time::timeout(after, work).await {
        Ok(result) => result,
        Err(_) => Err(Cause::Timeout { stage, after, stderr: String::new() }),
    }
}

async fn tcp(target: &SshTarget) -> Result<TcpStream, Cause> {
    let unreachable = |error: std::io::Error| Cause::Unreachable { message: error.to_string() };
    let socket = TcpStream::connect((target.host.as_str(), target.port)).await.map_err(unreachable)?;
    // The protocol only sends small packets and waits for answers, so don't delay them.
    socket.set_nodelay(true).map_err(unreachable)?;
    Ok(socket)
}

fn config(target: &SshTarget, verifier: &Verifier) -> client::Config {
    client::Config {
        window_size: WINDOW,
        preferred: Preferred {
            key: Cow::Owned(verifier.algorithms()),
            host_key_certificates: Cow::Owned(verifier.certificate_algorithms()),
            compression: Cow::Borrowed(&[compression::NONE]),
            ..Preferred::DEFAULT
        },
        keepalive_interval: Some(target.keepalive.interval),
        keepalive_max: target.keepalive.count.into(),
        // No keepalives are sent before login or while a write is blocked. This timeout ends such connections.
        inactivity_timeout: Some(target.keepalive.patience()),
        nodelay: true,
        ..client::Config::default()
    }
}

fn broken_handshake(error: &Error) -> Cause {
    match error {
        Error::NoCommonAlgo { kind, ours, theirs } => Cause::NoCommonAlgorithm {
            kind: format!("{kind:?}").to_lowercase(),
            ours: ours.join(","),
            theirs: theirs.join(","),
        },
        Error::Disconnect | Error::HUP => {
            Cause::Handshake { message: "the server closed the connection before the key exchange".into() }
        }
        error => Cause::Handshake { message: error.to_string() },
    }
}
