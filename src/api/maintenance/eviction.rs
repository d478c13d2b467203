//! The request that evicts a pod. That of the `kube` crate misspells `deleteOptions`, so API servers ignore them.

use ::kube::{Client, api::DeleteParams, core::Status};
use http::{Request, header::CONTENT_TYPE};
use serde_json::json;

/// Some webhooks look for a dry run in the query and others in the options, so it's in both.
pub(in crate::api) async fn evict(
    client: &Client,
    namespace: &str,
    name: &str,
    options: &DeleteParams,
) -> ::kube::Result<()> {
    let eviction = json!({
        "apiVersion": "policy/v1",
        "kind": "Eviction",
        "metadata": {"namespace": namespace, "name": name},
        "deleteOptions": options,
    });
    let query = if options.dry_run { "?dryRun=All" } else { "" };
    let request = Request::post(format!("/api/v1/namespaces/{namespace}/pods/{name}/eviction{query}"))
        .header(CONTENT_TYPE, "application/json")
        .body(eviction.to_string().into_bytes())
        .map_err(::kube::Error::HttpError)?;
    client.request::<Status>(request).await.map(drop)
}
