//! Rewrites every Secret unchanged. The API server encrypts what it writes with the current first key.

use ::kube::api::{Api, DynamicObject, ListParams, PostParams};
use ::kube::core::{ApiResource, GroupVersionKind};
use base64::{Engine, prelude::BASE64_STANDARD};
use futures::{StreamExt, TryStreamExt, stream};
use serde::Deserialize;
use tokio::time::Instant;

use super::{ActionError, encryption::writing, etcd, session::Session};
use crate::api::KubeError;
use crate::model::spec::encryption::{KeyName, VALUE_PREFIX};
use crate::model::value::name::NodeName;

/// Secrets per page, from the API and from etcd. One Secret can have 1 MiB.
const PAGE: u32 = 100;
/// Concurrent writes.
const AT_ONCE: usize = 8;
/// How many times a Secret is read again if others keep changing it.
const TRIES: usize = 20;
/// How many passes are made over all Secrets. One is enough, unless an API server has another key.
const ROUNDS: usize = 3;
/// The prefix of Secrets in etcd.
const FOLDER: &str = "/registry/secrets/";
/// The first key after that prefix: `0` comes after `/`.
const FOLDER_END: &str = "/registry/secrets0";

const WHAT: &str = "rewrite every Secret";

/// Rewrites all Secrets, then checks in etcd that each is encrypted with the key that every control plane uses.
pub(super) async fn rewrite(session: &Session, until: Instant) -> Result<Vec<String>, ActionError> {
    let key = writing(&session.link).await?;
    let mut left = Vec::new();
    for _ in 0..ROUNDS {
        let written = round(session, until).await?;
        let Stored { all, others } = stored(session, &key).await?;
        if others.is_empty() {
            if all == 0 && written > 0 {
                return Err(ActionError::new(WHAT, format!("the API has {written}, but etcd has none in {FOLDER}")));
            }
            return Ok(vec![format!("all {written} Secrets are encrypted with {key}")]);
        }
        left = others;
    }
    left.truncate(10);
    Err(ActionError::new(WHAT, format!("etcd still has Secrets that aren't encrypted with {key}"))
        .details(left)
        .hint("check for API servers that aren't in the inventory. The old key stays until no such Secret is left"))
}

fn secrets(client: ::kube::Client, namespace: Option<&str>) -> Api<DynamicObject> {
    let resource = ApiResource::from_gvk(&GroupVersionKind::gvk("", "v1", "Secret"));
    match namespace {
        Some(namespace) => Api::namespaced_with(client, namespace, &resource),
        None => Api::all_with(client, &resource),
    }
}

/// One pass over all Secrets, page by page. Returns their number.
async fn round(session: &Session, until: Instant) -> Result<usize, ActionError> {
    let mut count = 0;
    let mut token: Option<String> = None;
    loop {
        if Instant::now() > until {
            return Err(ActionError::new(WHAT, format!("time ran out after {count} Secrets")));
        }
        let mut params = ListParams::default().limit(PAGE);
        params.continue_token.clone_from(&token);
        let page = session
            .call(|client| {
                let params = params.clone();
                async move {
                    let page = secrets(client, None).list(&params).await;
                    page.map_err(|error| KubeError::new("read Secrets", error))
                }
            })
            .await;
        let page = match page {
            Ok(page) => page,
            // The list expired, so start again. Secrets that are already rewritten cost little: the API server skips
            // unchanged writes.
            Err(KubeError::Refused { code: 410, .. }) if token.is_some() => {
                (count, token) = (0, None);
                continue;
            }
            Err(error) => return Err(ActionError::new(WHAT, error)),
        };
        count += page.items.len();
        stream::iter(page.items)
            .map(|secret| write(session, secret))
            .buffer_unordered(AT_ONCE)
            .try_collect::<Vec<()>>()
            .await?;
        token = page.metadata.continue_.filter(|token| !token.is_empty());
        if token.is_none() {
            return Ok(count);
        }
    }
}

/// Rewrites one Secret as it was read. If it has changed since, reads it again first. A deleted Secret needs nothing.
async fn write(session: &Session, secret: DynamicObject) -> Result<(), ActionError> {
    let (namespace, name) =
        (secret.metadata.namespace.clone().unwrap_or_default(), secret.metadata.name.clone().unwrap_or_default());
    let what = format!("rewrite Secret {namespace}/{name}");
    let mut secret = secret;
    for _ in 0..TRIES {
        // Items of a list come without their type.
        secret.types = Some(::kube::core::TypeMeta { api_version: "v1".into(), kind: "Secret".into() });
        let written = session
            .call(|client| {
                let (namespace, name, secret) = (&namespace, &name, &secret);
                async move {
                    let api = secrets(client, Some(namespace));
                    match api.replace(name, &PostParams::default(), secret).await {
                        Ok(_) => Ok(None),
                        Err(error) => match KubeError::new("write", error) {
                            error if error.is_not_found() => Ok(None),
                            error if error.is_conflict() => match api.get_opt(name).await {
                                Ok(newer) => Ok(newer),
                                Err(error) => Err(KubeError::new("read", error)),
                            },
                            error => Err(error),
                        },
                    }
                }
            })
            .await
            .map_err(ActionError::of(&what))?;
        match written {
            None => return Ok(()),
            Some(newer) => secret = newer,
        }
    }
    Err(ActionError::new(what, format!("it was changed {TRIES} times in the meantime")))
}

/// The Secrets in etcd.
struct Stored {
    all: usize,
    /// Names of those that are encrypted with another key or not at all.
    others: Vec<String>,
}

/// etcd's answer to a range request. It omits values that are zero or empty.
#[derive(Deserialize)]
struct Range {
    /// Always present, so that an empty answer isn't taken for "no Secrets".
    #[serde(rename = "header")]
    _header: serde::de::IgnoredAny,
    #[serde(default)]
    kvs: Vec<Kv>,
    #[serde(default)]
    more: bool,
}

#[derive(Deserialize)]
struct Kv {
    key: String,
    #[serde(default)]
    value: String,
}

/// Truncates each value, so that no Secret leaves its node.
const CUT: &str = r#" | sed 's/"value":"\([A-Za-z0-9+\/=]\{0,120\}\)[A-Za-z0-9+\/=]*"/"value":"\1"/g'"#;

async fn stored(session: &Session, key: &KeyName) -> Result<Stored, ActionError> {
    let failed = |why: String| ActionError::new("check Secrets in etcd", why);
    let nodes = session.link.nodes();
    let node = nodes.first().ok_or_else(|| failed("there is no control plane to connect to".into()))?;
    let prefix = format!("{VALUE_PREFIX}{key}:");
    let mut stored = Stored { all: 0, others: Vec::new() };
    let mut from = FOLDER.as_bytes().to_vec();
    loop {
        let range = page(session, node, &from).await.map_err(failed)?;
        for kv in &range.kvs {
            let name = BASE64_STANDARD.decode(&kv.key).map_err(|_| failed("a key isn't base64".into()))?;
            stored.all += 1;
            if !begins_with(&kv.value, &prefix) {
                stored.others.push(String::from_utf8_lossy(&name).trim_start_matches(FOLDER).to_owned());
            }
            from = name;
        }
        if !range.more || range.kvs.is_empty() {
            return Ok(stored);
        }
        from.push(0);
    }
}

async fn page(session: &Session, node: &NodeName, from: &[u8]) -> Result<Range, String> {
    let request = format!(
        r#"{{"key":"{}","range_end":"{}","limit":"{PAGE}"}}"#,
        BASE64_STANDARD.encode(from),
        BASE64_STANDARD.encode(FOLDER_END),
    );
    let answer = etcd::call_through(session, node, "/v3/kv/range", &request, CUT).await?;
    serde_json::from_str(&answer).map_err(|_| format!("the etcd member on {node} doesn't answer"))
}

/// Whether a truncated base64 value starts with this prefix.
fn begins_with(value: &str, prefix: &str) -> bool {
    let whole = value.get(..value.len() / 4 * 4).unwrap_or_default();
    BASE64_STANDARD.decode(whole).is_ok_and(|bytes| bytes.starts_with(prefix.as_bytes()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_start_of_a_value_is_read() {
        let key: KeyName = "key1-00000001".parse().unwrap();
        let prefix = format!("{VALUE_PREFIX}{key}:");
        let value = |text: &str| {
            let long = BASE64_STANDARD.encode(format!("{text}{}", "x".repeat(300)));
            let answer = format!(r#"{{"header":{{}},"kvs":[{{"key":"QQ==","value":"{long}"}}],"count":"1"}}"#);
            let cut = std::process::Command::new("/bin/sh")
                .args(["-c", &format!("printf %s '{answer}' {CUT}")])
                .output()
                .unwrap();
            let range: Range = serde_json::from_slice(&cut.stdout).unwrap();
            assert_eq!(range.kvs[0].value.len(), 120);
            range.kvs[0].value.clone()
        };
        assert!(begins_with(&value(&prefix), &prefix));
        assert!(!begins_with(&value("k8s\0"), &prefix));
        assert!(!begins_with(&value("k8s:enc:secretbox:v1:key2-00000001:"), &prefix));
        assert!(!begins_with("", &prefix));
        assert!(serde_json::from_str::<Range>("").is_err() && serde_json::from_str::<Range>("{}").is_err());
    }
}
