//! What nodes offer and cost, what pods request, and the pools that `autoscale` resizes.

pub mod ledger;
pub mod load;
pub mod pool;
pub mod price;
