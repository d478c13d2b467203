//! Jump hosts: one connection to each, shared by all nodes behind it.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures::FutureExt;
use futures::future::{BoxFuture, Shared};
use russh::client::Msg;
use russh::{Channel, ChannelMsg, ChannelOpenFailure, Error};
use tokio::io::{ReadHalf, SimplexStream};
use tokio::time::{sleep, timeout};

use crate::model::connection::ssh::SshTarget;
use crate::transport::stream::{self, EventSender};
use crate::transport::{Cause, FollowEvent, Stream};

use super::connect::{self, Login};
use super::exec;

/// How many bytes may wait to be sent to a node.
const BUFFER: usize = 256 << 10;
/// How long the last bytes to a node may take after its connection was closed.
const CLOSING: Duration = Duration::from_secs(5);

/// An attempt to connect to a jump host. Everyone who waits for it gets its result.
type Opening = Shared<BoxFuture<'static, Result<Arc<Jump>, Cause>>>;

/// The connections to jump hosts.
#[derive(Clone, Default)]
pub(super) struct Jumps(Arc<Mutex<Vec<(SshTarget, Opening)>>>);

impl Jumps {
    /// The open connection to a jump host, or a new one.
    pub(super) fn get(&self, host: &SshTarget) -> Opening {
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        all.retain(|(_, opening)| match opening.peek() {
            Some(Ok(jump)) => !jump.login.handle.is_closed(),
            Some(Err(_)) => false,
            None => true,
        });
        if let Some((_, opening)) = all.iter().find(|(known, _)| known == host) {
            return opening.clone();
        }
        // It has its own task, so that it isn't cancelled with the first node that needs it.
        let task = tokio::spawn(open(host.clone(), self.clone()));
        let crashed = |_| Err(Cause::Lost { message: "its task ended".into() });
        let opening = task.map(move |result| result.unwrap_or_else(crashed)).boxed().shared();
        all.push((host.clone(), opening.clone()));
        opening
    }
}

async fn open(host: SshTarget, jumps: Jumps) -> Result<Arc<Jump>, Cause> {
    let address = host.address();
    match connect::login(&host, &jumps).await {
        Ok(login) => Ok(Arc::new(Jump { address, login })),
        Err(cause) => Err(error_at(&address, cause)),
    }
}

/// An error at a jump host, unless it already names the one before it.
fn error_at(address: &str, cause: Cause) -> Cause {
    match cause {
        Cause::Jump { .. } => cause,
        cause => Cause::Jump { address: address.to_owned(), cause: Box::new(cause) },
    }
}

/// An open connection to a jump host.
pub(super) struct Jump {
    address: String,
    login: Login,
}

impl Jump {
    /// The error if the connection was lost.
    pub(super) fn lost(&self) -> Option<Cause> {
        let is_lost = self.login.handle.is_closed();
        is_lost.then(|| error_at(&self.address, self.login.seen.lost("the server closed the connection")))
    }

    /// Opens a TCP connection from the jump host to the target.
    pub(super) async fn dial(&self, target: &SshTarget) -> Result<Stream, Cause> {
        // The jump host only logs the address that a connection comes from.
        let opening =
            self.login.handle.channel_open_direct_tcpip(target.host.as_str(), target.port.into(), "127.0.0.1", 0);
        let channel = opening.await.map_err(|error| match error {
            Error::ChannelOpenFailure(ChannelOpenFailure::ConnectFailed) => {
                Cause::Unreachable { message: format!("jump host {} can't reach it", self.address) }
            }
            Error::ChannelOpenFailure(_) => error_at(&self.address, Cause::ForwardingRefused { to: target.address() }),
            _ => error_at(&self.address, self.login.seen.lost("the server closed the connection")),
        })?;
        let (written, writer) = tokio::io::simplex(BUFFER);
        let (received, events) = stream::events();
        tokio::spawn(carry(channel, written, received));
        Ok(Stream::new(writer, events))
    }
}

/// Carries bytes between a channel and a stream until one of them ends.
///
/// russh delivers the data of all channels in one task, which stops while a channel's reader waits. So this never waits for
/// the node's connection: what arrives is queued, and a node that floods the queue is cut off.
async fn carry(channel: Channel<Msg>, written: ReadHalf<SimplexStream>, received: EventSender) {
    let (mut incoming, outgoing) = channel.split();
    let receive = async {
        while let Some(message) = incoming.wait().await {
            let ended = match message {
                ChannelMsg::Data { data } => received.send(FollowEvent::Stdout(data)).is_err(),
                ChannelMsg::Eof | ChannelMsg::Close => true,
                _ => false,
            };
            if ended {
                break;
            }
        }
    };
    let abandoned = async {
        received.closed().await;
        sleep(CLOSING).await;
    };
    tokio::select! {
        () = receive => {}
        () = exec::send(written, &outgoing) => {}
        () = abandoned => {}
    }
    drop(received);
    let _ = timeout(CLOSING, outgoing.close()).await;
}
