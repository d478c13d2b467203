//! Finds admission webhooks that don't answer. With one, pods couldn't be evicted or wouldn't come back, and kubeadm would wait in
//! vain for the mirror pods of a control plane. Also finds pods that wouldn't come back because of their images.

use std::collections::{BTreeMap, BTreeSet};

use ::kube::Client;
use ::kube::api::{Api, DeleteParams, DynamicObject, PostParams};
use futures::{StreamExt, stream};
use k8s_openapi::api::admissionregistration::v1::ValidatingAdmissionPolicyBinding;
use serde_json::json;

use super::eviction;
use crate::api::state::view;
use crate::model::{kubernetes::drain::NodePod, platform::policies, state::live::ObjectRef};
use crate::render::test_pod;

/// Requests in flight at once.
const AT_ONCE: usize = 32;
/// No pod has this name. The component `policies` lets it pass in a dry run, whatever its image.
const NAME: &str = "kbootstrap-dry-run";

/// Tries to create a pod in each namespace, in a dry run. Returns the API server's message for those where a webhook failed.
/// Other refusals prove nothing, because they are about this pod.
pub async fn dead_webhooks(client: &Client, namespaces: BTreeSet<String>, image: &str) -> BTreeMap<String, String> {
    let create = |namespace: String| async move { try_pod(client, &namespace, NAME, image).await };
    failures(namespaces, create, is_dead).await
}

/// The pods whose replacements the component `policies` would refuse: by their uids, each with the image.
pub(in crate::api) async fn refused_pods(client: &Client, pods: &[&NodePod]) -> BTreeMap<String, String> {
    let bindings: Api<ValidatingAdmissionPolicyBinding> = Api::all(client.clone());
    if matches!(bindings.get_opt(policies::REGISTRIES).await, Ok(None)) {
        return BTreeMap::new();
    }
    let images: BTreeSet<(String, String)> = pods.iter().flat_map(|pod| needed_images(pod)).collect();
    let create = |(namespace, image): (String, String)| async move {
        try_pod(client, &namespace, "kbootstrap-image-check", &image).await
    };
    let refused = failures(images, create, policies::refuses_image).await;
    let line = |pod: &&NodePod| {
        let (_, image) = needed_images(pod).find(|it| refused.contains_key(it))?;
        Some((pod.uid.clone(), format!("{pod} ({image})")))
    };
    pods.iter().filter_map(line).collect()
}

/// The namespace and each image of the pod that replaces this one after a drain, if any does.
fn needed_images(pod: &NodePod) -> impl Iterator<Item = (String, String)> {
    let is_replaced = pod.controller.is_some() && !pod.going && !pod.ended;
    pod.images.iter().filter(move |_| is_replaced).map(|image| (pod.namespace.clone(), image.clone()))
}

async fn try_pod(client: &Client, namespace: &str, name: &str, image: &str) -> Option<::kube::Error> {
    let mut pod = test_pod::pod(namespace, image, &[("test", json!(["/agnhost", "pause"]))]);
    pod["metadata"]["name"] = name.into();
    let api: Api<DynamicObject> = view::dynamic(client, &ObjectRef::of(&pod).expect("it has a name"));
    let dry_run = PostParams { dry_run: true, ..PostParams::default() };
    api.create(&dry_run, &serde_json::from_value(pod).expect("an object")).await.err()
}

/// Like [`dead_webhooks`], for evictions. Some webhooks move a pod as soon as they are asked, so this asks for one that doesn't exist.
pub(super) async fn dead_eviction_webhooks(client: &Client, namespaces: BTreeSet<String>) -> BTreeMap<String, String> {
    let evict = |namespace: String| async move {
        eviction::evict(client, &namespace, NAME, &DeleteParams::default().dry_run()).await.err()
    };
    let mut failed = failures(namespaces, evict, is_dead).await;
    // A running webhook may answer that with an error. Go's HTTP client words it like this if there was no answer.
    failed.retain(|_, message| message.contains("Post \"https://"));
    failed
}

fn is_dead(message: &str) -> bool {
    message.contains("failed calling webhook")
}

/// The messages that count, by what was tried.
async fn failures<K, F>(keys: BTreeSet<K>, request: impl Fn(K) -> F, counts: fn(&str) -> bool) -> BTreeMap<K, String>
where
    K: Clone + Ord,
    F: Future<Output = Option<::kube::Error>>,
{
    let tried = stream::iter(keys).map(|key| {
        let error = request(key.clone());
        async move {
            let ::kube::Error::Api(status) = error.await? else { return None };
            counts(&status.message).then_some((key, status.message))
        }
    });
    tried.buffer_unordered(AT_ONCE).filter_map(std::future::ready).collect().await
}
