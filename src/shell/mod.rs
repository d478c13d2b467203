//! Quoting and composing shell scripts, so that values are never interpreted as code.
//!
//! Everything that runs on a node is a script for `/bin/sh` (dash on Debian and Ubuntu). Scripts of more than one line
//! are `.sh` files next to the Rust code that uses them. [`file()`] puts their values on top, quoted. In shorter ones, values are
//! inserted with [`quote`] or [`words`]. Scripts that don't run in a batch are wrapped with [`wrap`].

mod bytes;
mod file;
mod quote;
mod script;

pub use bytes::print_bytes;
pub use file::{assign, file, function, with_library};
pub use quote::{NulByte, quote, try_quote, words};
pub use script::{all_of, subshell, wrap, wrap_listening};

#[cfg(test)]
mod tests;
