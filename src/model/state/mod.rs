//! The observed state of the machines and of the cluster.

pub mod believed;
pub mod facts;
pub mod faults;
pub mod live;
pub mod observe;
pub mod rolling;
pub mod rotation;
pub mod trouble;
