//! The kinds of steps in a playbook, one per file: files, packages, services and so on.
//!
//! `reads` lists what to observe, and `judge` compares the observation with what is wanted and returns a verdict. Both are
//! pure. The ops of a node are shell scripts that a batch runs in their own subshells with `set -eu`, and they can be repeated.
//! Values are only inserted into scripts with [`crate::shell::quote`].

pub mod apt;
pub mod assert;
pub mod block;
mod context;
pub mod diff;
pub mod directory;
pub mod file;
pub mod hostname;
pub mod images;
pub mod modules;
pub mod op;
pub mod packages;
pub mod probe;
pub mod repository;
pub mod script;
pub mod service;
pub mod swap;
pub mod sysctls;
#[cfg(test)]
pub mod testing;
#[cfg(test)]
mod tests;
pub mod time;
pub mod write;

pub use context::Context;
pub use packages::installs;
pub use probe::{REMARK, begins_member};
pub use repository::notice as repository_notice;
