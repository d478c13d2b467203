//! Asks the API for the state of the cluster.

use std::sync::Arc;

use futures::FutureExt;

use super::faults::faults;
use crate::api::{AdminConf, Answer, KubeError, Link, client, platform::manifests, view};
use crate::model::platform::manifest::{LiveSets, UserSet};
use crate::model::state::live::{Live, ObjectRef};

/// Reads the state of the cluster through `link`, with the credentials found on a control plane. Compares the user's manifests,
/// if the running command changes them.
///
/// Every error becomes [`Answer::Failed`]: [`classify`](crate::api::classify) decides what it means.
pub async fn ask(
    link: Arc<Link>,
    admin_conf: Option<&AdminConf>,
    asked: &[ObjectRef],
    sets: Option<&[UserSet]>,
) -> Answer {
    let Some(conf) = admin_conf else { return Answer::NotAsked };
    let answer = async {
        let client = client(link, conf)?;
        let compared = async {
            match sets {
                Some(sets) => manifests::sets(&client, sets).await,
                None => Ok(LiveSets::default()),
            }
        };
        let (live, sets, faults) = tokio::try_join!(view(&client, asked), compared, faults(&client).map(Ok))?;
        Ok::<_, KubeError>(Live { sets, faults, ..live })
    };
    match answer.await {
        Ok(live) => Answer::Said(Box::new(live)),
        Err(error) => Answer::Failed(error.to_string()),
    }
}

impl Answer {
    /// Adds to a failure that the credentials have expired. Those of the servers usually expire on the same day.
    #[must_use]
    pub fn explained(mut self, credentials: Option<&AdminConf>) -> Self {
        if let Self::Failed(reason) = &mut self
            && let Some(expired) = credentials.and_then(AdminConf::expired)
        {
            *reason = format!("{reason}; {expired}");
        }
        self
    }
}
