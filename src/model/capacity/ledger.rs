//! The machines of pools, as `autoscale` records them in the cluster. A machine is recorded before it's created, and until it's
//! deleted, so no interrupted run can lose one.

use std::collections::BTreeMap;
use std::net::IpAddr;

use serde::{Deserialize, Serialize};

use super::load::{Resources, Size};
use super::pool::{Pool, PoolName};
use crate::model::kubernetes::placement::Labels;
use crate::model::value::name::NodeName;

/// For how many seconds a pool gets no new machine after it has given up on one.
const PAUSE: i64 = 10 * 60;

/// An unknown key is refused, because it may hold machines.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Ledger {
    pub machines: BTreeMap<NodeName, Machine>,
    pub pools: BTreeMap<PoolName, Experience>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Machine {
    pub pool: PoolName,
    pub state: State,
    /// Whether `create` was called for it. Only then is `delete` called, whatever its pool is by now.
    pub created: bool,
    /// The pool's `cpu` and `memory` when it was added.
    pub size: Size,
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

/// What a pool's machines have shown. It outlasts them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub struct Experience {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub measured: Option<Measured>,
    /// When it may get new machines again, in Unix time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub retry_at: Option<i64>,
    /// Spares whose last join has failed. The latest comes last.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub failed_spares: Vec<IpAddr>,
}

/// What the nodes of a pool really offer.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Measured {
    /// The pool's `cpu` and `memory` at that time.
    pub of: Size,
    pub allocatable: Resources,
    /// What DaemonSets request there.
    pub daemons: Size,
    pub labels: Labels,
}

impl Ledger {
    pub fn pause(&mut self, pool: &PoolName, now: i64) {
        self.pools.entry(pool.clone()).or_default().retry_at = Some(now + PAUSE);
    }

    /// Records how the join of a spare has ended.
    pub fn tried(&mut self, pool: &PoolName, spare: IpAddr, has_joined: bool) {
        let failed = &mut self.pools.entry(pool.clone()).or_default().failed_spares;
        failed.retain(|it| *it != spare);
        failed.extend((!has_joined).then_some(spare));
    }

    /// The order in which to try spares, so that a broken one can't block its pool.
    pub fn best_first(&self, pool: &PoolName, spares: &[IpAddr]) -> Vec<IpAddr> {
        let mut spares = spares.to_vec();
        spares.sort_by_key(|spare| self.pools.get(pool)?.failed_spares.iter().position(|it| it == spare));
        spares
    }
}

impl Machine {
    pub fn new(pool: &Pool, state: State) -> Self {
        Self { pool: pool.name.clone(), state, created: false, size: pool.size, idle_since: None, failed_since: None }
    }

    pub fn make_member(&mut self) {
        (self.state, self.idle_since, self.failed_since) = (State::Member, None, None);
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Clusters have this text, so later releases must read it.
    #[test]
    fn the_stored_form_stays() {
        let size = json!({"cpu_millis": 1, "memory_bytes": 2});
        let allocatable = json!({"size": size, "other": {"pods": 110}});
        let stored = json!({
            "machines": {
                "web-1": {"pool": "web", "state": "member", "created": true, "size": size, "idle-since": 7},
                "web-2": {"pool": "web", "state": "joining", "created": false, "size": size, "failed-since": 8},
                "web-3": {"pool": "web", "state": "leaving", "created": false, "size": size},
            },
            "pools": {"web": {
                "measured": {"of": size, "allocatable": allocatable, "daemons": size, "labels": {"a": "b"}},
                "retry-at": 9,
                "failed-spares": ["10.0.0.1"],
            }},
        });
        assert_eq!(json!(serde_json::from_str::<Ledger>(&stored.to_string()).unwrap()), stored);
    }

    #[test]
    fn failed_spares_are_tried_last() {
        let (mut ledger, pool) = (Ledger::default(), "web".parse().unwrap());
        let [a, b, c] = [1, 2, 3].map(|last| IpAddr::from([10, 0, 0, last]));
        for spare in [a, b, a] {
            ledger.tried(&pool, spare, false);
        }
        assert_eq!(ledger.best_first(&pool, &[a, b, c]), [c, b, a]);
        ledger.tried(&pool, a, true);
        assert_eq!(ledger.best_first(&pool, &[a, b, c]), [a, c, b]);
    }
}
