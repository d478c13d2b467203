//! Checks that compare values with each other.

mod endpoint;
mod flags;
mod manifests;
mod networks;
mod nodes;
mod pools;
mod runtime;
mod security;
mod ssh;
mod volumes;
mod workers;

use super::Count;
use super::raw::Inventory;
use crate::diag::toml::Document;

/// Finds every combination of values that can't work. If parts of the document were refused, a missing value proves nothing,
/// so only present values are compared.
pub fn all(document: &Document<'_>, raw: &Inventory, count: Count) {
    nodes::check(document, raw, count);
    pools::check(document, raw);
    workers::check(document, raw);
    networks::check(document, raw);
    endpoint::check(document, raw);
    flags::check(document, raw);
    runtime::check(document, raw);
    security::check(document, raw);
    ssh::check(document, raw);
    manifests::check(document, raw);
    volumes::check(document, raw);
}
