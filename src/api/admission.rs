//! Finds admission webhooks that don't answer. With one, pods couldn't be evicted or wouldn't come back, and kubeadm would wait in
//! vain for the mirror pods of a control plane.

use std::collections::{BTreeMap, BTreeSet};

use ::kube::Client;
use ::kube::api::{Api, DeleteParams, DynamicObject, PostParams};
use futures::{StreamExt, stream};
use serde_json::json;

use super::{eviction, view};
use crate::{model::live::ObjectRef, render::test_pod};

/// Requests in flight at once.
const AT_ONCE: usize = 32;
/// No pod has this name.
const NAME: &str = "kbootstrap-dry-run";

/// Tries to create a pod in each namespace, in a dry run. Returns the API server's message for those where a webhook failed.
/// Other refusals prove nothing, because they are about this pod.
pub async fn dead_webhooks(client: &Client, namespaces: BTreeSet<String>, image: &str) -> BTreeMap<String, String> {
    let create = |namespace: String| async move {
        let mut pod = test_pod::pod(&namespace, image, &[("test", json!(["/agnhost", "pause"]))]);
        pod["metadata"]["name"] = NAME.into();
        let api: Api<DynamicObject> = view::dynamic(client, &ObjectRef::of(&pod).expect("it has a name"));
        let dry_run = PostParams { dry_run: true, ..PostParams::default() };
        api.create(&dry_run, &serde_json::from_value(pod).expect("an object")).await.err()
    };
    failures(namespaces, create).await
}

/// The same for evictions. Some webhooks move a pod as soon as they are asked, so this asks for one that doesn't exist.
pub(super) async fn dead_eviction_webhooks(client: &Client, namespaces: BTreeSet<String>) -> BTreeMap<String, String> {
    let evict = |namespace: String| async move {
        eviction::evict(client, &namespace, NAME, &DeleteParams::default().dry_run()).await.err()
    };
    let mut failed = failures(namespaces, evict).await;
    // A running webhook may answer that with an error. Go's HTTP client words it like this if there was no answer.
    failed.retain(|_, message| message.contains("Post \"https://"));
    failed
}

async fn failures<F>(namespaces: BTreeSet<String>, request: impl Fn(String) -> F) -> BTreeMap<String, String>
where
    F: Future<Output = Option<::kube::Error>>,
{
    let tried = stream::iter(namespaces).map(|namespace| {
        let error = request(namespace.clone());
        async move {
            let ::kube::Error::Api(status) = error.await? else { return None };
            status.message.contains("failed calling webhook").then_some((namespace, status.message))
        }
    });
    tried.buffer_unordered(AT_ONCE).filter_map(std::future::ready).collect().await
}
