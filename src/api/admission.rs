//! Finds admission webhooks that don't answer. With one, evicted pods wouldn't come back, and kubeadm would wait in vain for the
//! mirror pods of a control plane.

use std::collections::{BTreeMap, BTreeSet};

use ::kube::Client;
use ::kube::api::{Api, DynamicObject, PostParams};
use futures::{StreamExt, stream};
use serde_json::json;

use super::view;
use crate::{model::live::ObjectRef, render::test_pod};

/// Requests in flight at once.
const AT_ONCE: usize = 32;

/// Tries to create a pod in each namespace, in a dry run. Returns the API server's message for those where a webhook failed.
/// Other refusals prove nothing, because they are about this pod.
pub(super) async fn dead_webhooks(
    client: &Client,
    namespaces: BTreeSet<String>,
    image: &str,
) -> BTreeMap<String, String> {
    let tried = stream::iter(namespaces).map(|namespace| async move {
        let mut pod = test_pod::pod(&namespace, image, &[("test", json!(["/agnhost", "pause"]))]);
        pod["metadata"]["name"] = "kbootstrap-dry-run".into();
        let api: Api<DynamicObject> = view::dynamic(client, &ObjectRef::of(&pod).expect("it has a name"));
        let pod = serde_json::from_value(pod).expect("an object");
        match api.create(&PostParams { dry_run: true, ..PostParams::default() }, &pod).await {
            Err(::kube::Error::Api(status)) if status.message.contains("failed calling webhook") => {
                Some((namespace, status.message))
            }
            _ => None,
        }
    });
    tried.buffer_unordered(AT_ONCE).filter_map(std::future::ready).collect().await
}
