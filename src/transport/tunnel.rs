//! Any number of streams to one address behind a node. A connection carries only two, and browsers open more.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex, PoisonError};

use super::{Connector, Dial, Effect, Stream, TransportError};
use crate::model::connection::ssh::SshTarget;

/// Each entry is a free session of a connection.
type Idle = Arc<Mutex<Vec<Arc<dyn Effect>>>>;

pub struct Tunnel {
    connector: Arc<dyn Connector>,
    target: SshTarget,
    to: SocketAddr,
    idle: Idle,
}

/// The session of a stream. Keep it as long as the stream.
pub struct Lease {
    connection: Arc<dyn Effect>,
    idle: Idle,
}

impl Drop for Lease {
    fn drop(&mut self) {
        self.idle.lock().unwrap_or_else(PoisonError::into_inner).push(Arc::clone(&self.connection));
    }
}

impl Tunnel {
    /// Doesn't connect yet.
    pub fn new(connector: Arc<dyn Connector>, target: SshTarget, to: SocketAddr) -> Self {
        Self { connector, target, to, idle: Idle::default() }
    }

    pub fn to(&self) -> SocketAddr {
        self.to
    }

    /// Opens a stream, and a new connection if all others are busy or lost.
    ///
    /// # Errors
    /// The node can't be reached. If only the address can't, reading the stream fails.
    pub async fn open(&self) -> Result<(Stream, Lease), TransportError> {
        let lease = |connection| Lease { connection, idle: Arc::clone(&self.idle) };
        let free = || self.idle.lock().unwrap_or_else(PoisonError::into_inner).pop();
        while let Some(connection) = free() {
            if let Ok(stream) = connection.dial(Dial::Address(self.to)).await {
                return Ok((stream, lease(connection)));
            }
        }
        let connection = self.connector.connect(&self.target).await?;
        let stream = connection.dial(Dial::Address(self.to)).await?;
        // Its second session.
        drop(lease(Arc::clone(&connection)));
        Ok((stream, lease(connection)))
    }
}
