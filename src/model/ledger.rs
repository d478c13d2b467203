//! The machines of pools, as `autoscale` records them in the cluster. A machine is recorded before it's created, and until it's
//! deleted, so no interrupted run can lose one.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::name::NodeName;
use super::pool::PoolName;

pub type Ledger = BTreeMap<NodeName, Machine>;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Machine {
    pub pool: PoolName,
    pub state: State,
    /// Unix time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub idle_since: Option<i64>,
    /// When it first failed to join, in Unix time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failed_since: Option<i64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum State {
    Joining,
    Member,
    Leaving,
}

impl Machine {
    pub fn new(pool: &PoolName, state: State) -> Self {
        Self { pool: pool.clone(), state, idle_since: None, failed_since: None }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Clusters have this text, so later releases must read it.
    #[test]
    fn the_stored_form_stays() {
        let stored = r#"{"web-1":{"pool":"web","state":"member","idle-since":7},"web-2":{"pool":"web","state":"joining","failed-since":8},"web-3":{"pool":"web","state":"leaving"}}"#;
        let ledger: Ledger = serde_json::from_str(stored).unwrap();
        assert_eq!(serde_json::to_string(&ledger).unwrap(), stored);
    }
}
