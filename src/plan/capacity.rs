//! Which pods fit on which nodes, what that costs, and which nodes to add or remove. Pure.

pub mod autoscale;
pub mod cost;
pub mod records;
mod rooms;
mod template;
#[cfg(test)]
mod tests;
