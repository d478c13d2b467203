//! Shell code that waits for the Node object which a kubelet registers.

use crate::{shell, step::Context};

/// The shell function `kb_await_node`. `patience` is the limit of its `kb_until`.
pub fn await_node(context: &Context<'_>, patience: u32) -> String {
    let body = shell::file(
        include_str!("node_object/await_node.sh"),
        &[("kb_node", &context.node.name), ("kb_patience", &patience)],
    );
    shell::function("kb_await_node", &body)
}
