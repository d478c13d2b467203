//! Changes a cluster for any command: observe, plan, lock, observe again, confirm, run, and observe once more.
//!
//! The engine knows no command line and no terminal. It talks to an [`Operator`]. A command opens a [`Session`], and runs
//! one [`Workflow`] or several in it.

mod backend;
pub mod ca;
mod change;
mod desired;
mod ending;
mod execute;
mod failure;
mod faults;
mod locks;
mod operator;
mod preflight;
pub mod run;
mod session;
mod survey;
#[cfg(test)]
mod tests;
mod workflow;
pub mod workflows;

pub use backend::{Asking, Backend, Real};
pub use change::{Change, refuse_in_between};
pub use desired::{Desired, Means, Reach};
pub use execute::Connections;
pub use failure::Failure;
pub use locks::{Quorum, refuse_during_a_run};
pub use operator::Operator;
pub use session::{Approval, Mode, Session};
pub use survey::{Keep, Survey, ask_patiently};
pub use workflow::{MayChange, Needs, Rules, Workflow};
