//! The event queue of a run, read by the screen and the journal.

use std::time::Instant;

use tokio::sync::mpsc::UnboundedSender;

use crate::model::run::event::{Event, Stamped};

/// The sending end of the queue. Clones share one clock.
#[derive(Clone)]
pub struct Events {
    began: Instant,
    queue: UnboundedSender<Stamped>,
}

impl Events {
    pub fn new(queue: UnboundedSender<Stamped>) -> Self {
        Self { began: Instant::now(), queue }
    }

    /// Seconds since the run started.
    pub fn elapsed(&self) -> f64 {
        self.began.elapsed().as_secs_f64()
    }

    /// Adds the time and sends the event. The run continues even if nothing reads the queue.
    pub fn send(&self, event: Event) {
        let _ = self.queue.send(Stamped { at: self.elapsed(), event });
    }
}
