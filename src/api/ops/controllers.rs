//! Waits until the cluster's controllers run.
//!
//! When the leading controller manager restarts, all others wait 15 s for its lease to expire, and report themselves healthy
//! in the meantime. Pods that are evicted then stay in their Services after they have stopped.

use std::time::Duration;

use ::kube::Api;
use k8s_openapi::api::coordination::v1::{Lease, LeaseSpec};
use tokio::time::{Instant, sleep};

use super::session::Session;
use crate::api::KubeError;

/// Enough for a restart and an election.
const LIMIT: Duration = Duration::from_secs(60);
const POLL: Duration = Duration::from_millis(250);
/// A new leader needs a moment to start its controllers.
const START_S: i64 = 4;

/// Returns `false` if no controller manager has renewed its lease in time. Leaves half of the time until `end` to the caller.
pub(super) async fn wait(session: &Session, end: Instant) -> Result<bool, KubeError> {
    let until = Instant::now() + LIMIT.min(end.duration_since(Instant::now()) / 2);
    // Without leader election, there is no lease.
    let Some(first) = lease(session).await? else { return Ok(true) };
    while Instant::now() < until {
        sleep(POLL).await;
        if lease(session).await?.is_some_and(|now| leads(&first, &now)) {
            return Ok(true);
        }
    }
    Ok(false)
}

async fn lease(session: &Session) -> Result<Option<LeaseSpec>, KubeError> {
    let read = session.call(|client| async move {
        let lease = Api::<Lease>::namespaced(client, "kube-system").get_opt("kube-controller-manager").await;
        lease.map_err(|error| KubeError::new("read the controller manager's lease", error))
    });
    Ok(read.await?.and_then(|lease| lease.spec))
}

/// Uses only the leader's own times, because our clock may differ.
fn leads(first: &LeaseSpec, now: &LeaseSpec) -> bool {
    let (Some(acquired), Some(renewed)) = (&now.acquire_time, &now.renew_time) else { return false };
    now.renew_time != first.renew_time && renewed.0.as_second() - acquired.0.as_second() >= START_S
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_leader_renews_its_lease_and_had_time_to_start() {
        let lease = |acquired: u8, renewed: u8| -> LeaseSpec {
            let at = |second: u8| format!("2026-01-01T00:00:{second:02}.000000Z");
            serde_json::from_value(serde_json::json!({"acquireTime": at(acquired), "renewTime": at(renewed)})).unwrap()
        };
        let first = lease(0, 10);
        assert!(leads(&first, &lease(0, 12)));
        assert!(!leads(&first, &first), "its holder may be gone");
        assert!(!leads(&first, &lease(30, 32)));
        assert!(leads(&first, &lease(30, 34)));
    }
}
