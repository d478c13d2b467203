//! The commands that change a cluster. Each makes one run or several in a row, and each run has a [`Workflow`](super::Workflow).

pub mod add;
pub mod convert;
pub mod defrag;
pub mod fence;
pub mod maintain;
pub mod recover;
pub mod remove;
pub mod replace;
pub mod reset;
pub mod restore;
pub mod rotate_ca;
pub mod rotate_key;
pub mod schedule;
pub mod up;
pub mod upgrade;
pub mod volumes;
mod witness;
