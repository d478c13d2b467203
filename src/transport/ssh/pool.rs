//! Opens connections: not too many at a time, and spread over time.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use futures::FutureExt;
use tokio::sync::Semaphore;

use crate::model::connection::ssh::SshTarget;
use crate::transport::{Attempt, Cause, Connector, Effect};

use super::connect::{self, Login};
use super::connection::{Connection, error_at};
use super::jump::Jumps;
use super::node::Node;

/// How many connections may be open at a time, not counting those that hold a script.
const OPEN: usize = 128;
/// With more connection attempts than this in progress, each new one first waits for a short random time.
const CROWD: usize = 16;
/// The longest such wait.
const SPREAD: Duration = Duration::from_millis(300);

/// Opens SSH connections.
///
/// At most 128 are open at a time, and further ones wait. Connections that hold a script don't count, and neither do those to
/// jump hosts, which all nodes behind them share. A handshake that breaks off, for example because of a server's `MaxStartups`,
/// is tried three times. A refused host key or login is never retried.
pub struct SshConnector {
    open: Arc<Semaphore>,
    connecting: AtomicUsize,
    jumps: Jumps,
}

impl Default for SshConnector {
    fn default() -> Self {
        Self { open: Arc::new(Semaphore::new(OPEN)), connecting: AtomicUsize::new(0), jumps: Jumps::default() }
    }
}

impl SshConnector {
    /// A connector without open connections.
    pub fn new() -> Self {
        Self::default()
    }

    async fn login(&self, target: &SshTarget) -> Result<Login, Cause> {
        let crowd = Counted::new(&self.connecting);
        if crowd.size > CROWD {
            tokio::time::sleep(SPREAD.mul_f32(rand::random())).await;
        }
        connect::login(target, &self.jumps).await
    }
}

impl Connector for SshConnector {
    fn connect<'a>(&'a self, target: &'a SshTarget) -> Attempt<'a, Arc<dyn Effect>> {
        async move {
            let closed = |_| error_at(target, Cause::Lost { message: "the program is ending".into() });
            let place = self.open.clone().acquire_owned().await.map_err(closed)?;
            let login = self.login(target).await.map_err(|cause| error_at(target, cause))?;
            Ok(Arc::new(Node::new(Connection::new(login, target.clone(), place))) as Arc<dyn Effect>)
        }
        .boxed()
    }
}

/// A connection attempt in progress, until it is dropped.
struct Counted<'a> {
    count: &'a AtomicUsize,
    size: usize,
}

impl<'a> Counted<'a> {
    fn new(count: &'a AtomicUsize) -> Self {
        Self { count, size: count.fetch_add(1, Ordering::Relaxed) + 1 }
    }
}

impl Drop for Counted<'_> {
    fn drop(&mut self) {
        self.count.fetch_sub(1, Ordering::Relaxed);
    }
}
