//! Waits until a storage system is healthy.

use std::time::Duration;

use ::kube::api::{Api, ApiResource, DynamicObject, GroupVersionKind};
use ::kube::{Client, ResourceExt};
use tokio::time::{Instant, sleep};

use super::{ActionError, session::Session, waiting::Waiting};
use crate::api::{KubeError, state::view::each};
use crate::model::spec::wait::Wait;

const PAUSE: Duration = Duration::from_secs(5);
/// How many objects an error lists.
const MOST: usize = 20;

pub(super) async fn wait(
    session: &Session,
    wait: &Wait,
    until: Instant,
    mut waiting: Waiting<'_>,
) -> Result<Vec<String>, ActionError> {
    let what = format!("wait until {wait}");
    loop {
        let others = match session.call(|client| others(client, wait)).await {
            Err(KubeError::Refused { code: 404, .. }) => {
                let hint = "correct `resource` under [drain.wait]: `kubectl api-resources` lists them";
                return Err(ActionError::new(what, "the cluster has no such resource").hint(hint));
            }
            others => others.map_err(ActionError::of(&what))?,
        };
        if others.is_empty() {
            return Ok(Vec::new());
        }
        if Instant::now() + PAUSE > until {
            let error =
                ActionError::new(what, format!("after {}, {} of them still differ", wait.timeout, others.len()));
            let hint = "repair the storage, or raise `timeout` under [drain.wait]. Then run the same command again";
            return Err(error.details(others.into_iter().take(MOST)).hint(hint));
        }
        waiting.still(others);
        sleep(PAUSE).await;
    }
}

/// A line for each object that isn't in the wanted state.
async fn others(client: Client, wait: &Wait) -> Result<Vec<String>, KubeError> {
    let [group, version, plural] = wait.resource.parts();
    let resource = ApiResource::from_gvk_with_plural(&GroupVersionKind::gvk(group, version, ""), plural);
    let mut lines = Vec::new();
    each(&Api::<DynamicObject>::all_with(client, &resource), plural, |it| {
        lines.extend(wait.differs(&it.data).map(|why| format!("{} {why}", it.name_any())));
    })
    .await?;
    Ok(lines)
}
