//! Which pods fit on which nodes, what that costs, and which nodes to add or remove. Pure.

pub mod autoscale;
pub mod cost;
mod records;
mod rooms;
#[cfg(test)]
mod tests;
