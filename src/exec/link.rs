//! The connection to one node during a run: opened when needed, and reopened when lost.

use std::{sync::Arc, time::Duration};

use tokio::{sync::Mutex, time::Instant};

use crate::{
    model::connection::ssh::SshTarget,
    transport::{Connector, Effect, TransportError},
};

/// How long to try to reconnect before a node counts as unreachable.
const PATIENCE: Duration = Duration::from_secs(180);

/// A node and how to reach it.
pub struct Link {
    connector: Arc<dyn Connector>,
    target: SshTarget,
    open: Mutex<Option<Arc<dyn Effect>>>,
}

impl Link {
    pub fn new(connector: Arc<dyn Connector>, target: SshTarget, open: Option<Arc<dyn Effect>>) -> Self {
        Self { connector, target, open: Mutex::new(open) }
    }

    /// The open connection, or a new one.
    ///
    /// # Errors
    /// The node is unreachable or refuses the login.
    pub async fn get(&self) -> Result<Arc<dyn Effect>, TransportError> {
        let mut open = self.open.lock().await;
        if let Some(connection) = &*open {
            return Ok(connection.clone());
        }
        let connection = self.connector.connect(&self.target).await?;
        *open = Some(connection.clone());
        Ok(connection)
    }

    /// A second connection, for work that can't wait for one of the first connection's two sessions.
    ///
    /// # Errors
    /// As [`get`](Self::get).
    pub async fn another(&self) -> Result<Arc<dyn Effect>, TransportError> {
        self.connector.connect(&self.target).await
    }

    /// Drops a failed connection, so that the next [`get`](Self::get) opens a new one.
    pub async fn drop_connection(&self) {
        *self.open.lock().await = None;
    }

    /// Closes the connection unless something else uses it, too. The number of open connections is limited, so a command
    /// that contacts hundreds of nodes would otherwise wait forever for the next one.
    pub async fn release(&self) {
        self.open.lock().await.take_if(|connection| Arc::strong_count(connection) == 1);
    }

    /// Reconnects after a lost connection, with growing pauses, for up to three minutes. `told` is called after each failed
    /// attempt.
    ///
    /// # Errors
    /// The last attempt's error. Errors that won't go away are returned immediately.
    pub async fn reopen(&self, mut told: impl FnMut(&TransportError, u32)) -> Result<Arc<dyn Effect>, TransportError> {
        self.drop_connection().await;
        let end = Instant::now() + PATIENCE;
        let mut pause = Duration::from_millis(200);
        for attempt in 1.. {
            match self.get().await {
                Ok(connection) => return Ok(connection),
                Err(error) if !error.is_transient() || Instant::now() + pause > end => return Err(error),
                Err(error) => told(&error, attempt),
            }
            tokio::time::sleep(pause.mul_f64(0.75 + rand::random::<f64>() / 2.0)).await;
            pause = (pause * 2).min(Duration::from_secs(5));
        }
        unreachable!("the loop ends by returning")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::transport::fake::{FakeConnector, FakeNode};

    #[tokio::test]
    async fn only_a_connection_that_nothing_else_uses_is_closed() {
        let elsewhere: Arc<dyn Effect> = Arc::new(FakeNode::new("w1"));
        let connector = Arc::new(FakeConnector::default());
        let link = Link::new(connector, SshTarget::new("w1", "w1"), Some(Arc::clone(&elsewhere)));
        link.release().await;
        assert!(link.get().await.is_ok());
        drop(elsewhere);
        link.release().await;
        assert!(link.get().await.is_err(), "the connector can't open a new one");
    }
}
