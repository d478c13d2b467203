//! What a run is made of: steps, their ops, the plan, and the events while it runs.

pub mod event;
pub mod op;
pub mod plan;
pub mod step;
