//! One connection per node for commands that observe the same nodes again and again.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex},
};

use super::{Attempt, Connector, Effect};
use crate::model::connection::ssh::SshTarget;

/// Opens a connection to each node only once.
pub struct Reuse {
    connector: Arc<dyn Connector>,
    open: Mutex<BTreeMap<String, Arc<dyn Effect>>>,
}

impl Reuse {
    pub fn new(connector: Arc<dyn Connector>) -> Self {
        Self { connector, open: Mutex::default() }
    }
}

impl Connector for Reuse {
    fn close(&self, node: &str) {
        self.open.lock().expect("the mutex is never poisoned").remove(node);
    }

    fn connect<'a>(&'a self, target: &'a SshTarget) -> Attempt<'a, Arc<dyn Effect>> {
        Box::pin(async move {
            let open = self.open.lock().expect("the mutex is never poisoned").get(&target.node).cloned();
            if let Some(connection) = open {
                return Ok(connection);
            }
            let connection = self.connector.connect(target).await?;
            let mut open = self.open.lock().expect("the mutex is never poisoned");
            open.insert(target.node.clone(), Arc::clone(&connection));
            Ok(connection)
        })
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;
    use crate::transport::fake::{FakeConnector, FakeNode};

    /// Counts the connections that it opens.
    struct Counter(FakeConnector, AtomicUsize);

    impl Connector for Counter {
        fn connect<'a>(&'a self, target: &'a SshTarget) -> Attempt<'a, Arc<dyn Effect>> {
            self.1.fetch_add(1, Ordering::Relaxed);
            self.0.connect(target)
        }
    }

    #[tokio::test]
    async fn a_connection_is_opened_once_until_it_is_closed() {
        let counter = Arc::new(Counter(FakeConnector::to([FakeNode::new("cp1")]), AtomicUsize::new(0)));
        let (reuse, target) = (Reuse::new(counter.clone()), SshTarget::new("cp1", "10.0.0.11"));
        for (close, opened) in [(false, 1), (false, 1), (true, 2)] {
            if close {
                reuse.close("cp1");
            }
            assert!(reuse.connect(&target).await.is_ok());
            assert_eq!(counter.1.load(Ordering::Relaxed), opened);
        }
    }
}
