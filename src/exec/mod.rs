//! Runs work on a node that survives the connection: batches as transient units, and locks.
//!
//! A batch consists of the ops of one node between two gates. Its files are in `/run/kbootstrap/RUN/BATCH/`, and it runs as the
//! transient unit `kbootstrap-batch-RUN-BATCH.service`. It reports its progress by appending frames to a small file, which is
//! followed from a byte offset. So a batch finishes even if the connection or kbootstrap fails, and the next run finds it by
//! its unit name.

mod batch;
mod files;
mod frame;
mod link;
mod lock;
mod locks;
mod reboot;
mod wait;

pub use batch::{Batch, BatchError, BatchEvent, OpFailure};
pub use files::{LateFile, NOT_LOCKED};
pub use link::Link;
pub use lock::{Holder, LockError, NodeLock};
pub use locks::Locks;
pub use reboot::{RebootError, reboot};
pub use wait::wait_for_batches;

/// Where runs keep their files on a node: in memory, readable by root only, and gone after a reboot.
pub const RUN_DIR: &str = "/run/kbootstrap";

/// The prefix of every batch's unit. Nothing else may use it.
pub const UNIT_PREFIX: &str = "kbootstrap-batch-";
