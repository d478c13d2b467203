//! How to reach a node over SSH, and how to recognize it.

pub mod access;
pub mod host_key;
pub mod jump;
pub mod pattern;
pub mod ssh;
