//! The load of the cluster, and the machines of its pools.

pub(super) mod ledger;
pub(super) mod load;
