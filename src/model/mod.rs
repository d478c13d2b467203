//! Pure types: newtypes that can't hold invalid values, the wanted cluster, observations, and the plan.

pub mod capacity;
pub mod connection;
pub mod format;
pub mod former;
pub mod kubernetes;
pub mod platform;
pub mod run;
pub mod spec;
pub mod state;
pub mod storage;
pub mod value;
