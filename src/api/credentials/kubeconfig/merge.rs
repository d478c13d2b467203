//! Adds a cluster to a kubeconfig that may have others.

use std::iter;

use base64::{Engine, prelude::BASE64_STANDARD};
use serde_json::{Value, json};

use super::{AdminConf, Way, cluster, context, credentials};
use crate::{model::value::secret::Secret, pki, render::yaml};

/// A kubeconfig with the cluster in it.
#[derive(Debug)]
pub struct Merged {
    pub text: Secret<String>,
    /// Whether it had no context for the cluster before.
    pub is_new: bool,
    /// Whether the cluster's context is the current one.
    pub is_current: bool,
}

/// Why a cluster can't be added.
#[derive(Debug, PartialEq, Eq)]
pub enum MergeError {
    /// The text isn't a kubeconfig. The parser's own message could quote a key.
    Invalid,
    /// These entries have the cluster's name, and may belong to another cluster: `context`, `cluster`, `user`.
    Taken(Vec<&'static str>),
}

/// Adds a context, a cluster and a user, all with the name of the way, or updates them. Nothing else changes, except that the
/// context becomes the current one if there is none, or with `switch`.
///
/// `others` are the files that kubectl reads after this one. Of entries with the same name, it uses the first.
///
/// # Errors
/// See [`MergeError`].
pub fn merge(theirs: &str, others: &[&str], conf: &AdminConf, way: &Way, switch: bool) -> Result<Merged, MergeError> {
    let name = way.name.as_str();
    let mut config: Value = yaml::read(theirs).map_err(|_| MergeError::Invalid)?;
    if config.is_null() {
        config = json!({ "apiVersion": "v1", "kind": "Config" });
    }
    if !config.is_object() {
        return Err(MergeError::Invalid);
    }
    // Others that can't be read are kubectl's problem.
    let others: Vec<Value> = others.iter().map(|text| yaml::read(text).unwrap_or_default()).collect();
    let all = || iter::once(&config).chain(&others);
    let known =
        |list: &str| all().filter_map(|file| file[list].as_array()).flatten().find(|entry| entry["name"] == name);
    let there = [("context", known("contexts")), ("cluster", known("clusters")), ("user", known("users"))];
    let [(_, context_there), (_, cluster_there), _] = there;
    let is_ours = cluster_there.is_some_and(|entry| trusts(&entry["cluster"], &conf.ca))
        && context_there.is_none_or(|entry| entry["context"]["cluster"] == name && entry["context"]["user"] == name);
    let taken: Vec<&str> = there.iter().filter(|(_, entry)| entry.is_some()).map(|(what, _)| *what).collect();
    if !is_ours && !taken.is_empty() {
        return Err(MergeError::Taken(taken));
    }
    let is_new = context_there.is_none();
    // An existing context may have a namespace that the user has set.
    let context = context_there.cloned().unwrap_or_else(|| context(name, name));
    let current = all().filter_map(|file| file["current-context"].as_str()).find(|current| !current.is_empty());
    let becomes_current = switch || current.is_none();
    let is_current = becomes_current || current == Some(name);
    put(&mut config, "clusters", cluster(conf, way))?;
    put(&mut config, "users", credentials(conf, name))?;
    put(&mut config, "contexts", context)?;
    if becomes_current {
        config["current-context"] = json!(name);
    }
    Ok(Merged { text: Secret::new(yaml::indented(&config)), is_new, is_current })
}

/// Whether a cluster's entry trusts one of these CAs. During a CA rotation, the cluster has two.
pub fn trusts(cluster: &Value, ca: &str) -> bool {
    let data = cluster["certificate-authority-data"].as_str().and_then(|data| BASE64_STANDARD.decode(data).ok());
    data.and_then(|data| String::from_utf8(data).ok()).is_some_and(|theirs| pki::overlap(&theirs, ca))
}

/// Adds an entry to a list, or replaces the one with the same name.
fn put(config: &mut Value, list: &str, entry: Value) -> Result<(), MergeError> {
    let entries = &mut config[list];
    if entries.is_null() {
        *entries = json!([]);
    }
    let entries = entries.as_array_mut().ok_or(MergeError::Invalid)?;
    match entries.iter_mut().find(|old| old["name"] == entry["name"]) {
        Some(old) => *old = entry,
        None => entries.push(entry),
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::sync::LazyLock;

    use rand::{SeedableRng, rngs::StdRng};
    use time::OffsetDateTime;

    use super::*;

    /// The CA certificates of two clusters.
    static CAS: LazyLock<[String; 2]> = LazyLock::new(|| {
        let now = OffsetDateTime::from_unix_timestamp(1_800_000_000).unwrap();
        [1, 2]
            .map(|seed| pki::SharedPki::generate(now, &mut StdRng::seed_from_u64(seed)).unwrap().kubernetes.certificate)
    });

    /// The credentials of cluster 1 or 2.
    fn conf(cluster: usize) -> AdminConf {
        let ca = CAS[cluster - 1].clone();
        AdminConf {
            bundle: ca.clone(),
            ca,
            certificate: format!("certificate {cluster}"),
            key: Secret::new("KEY".into()),
            server: String::new(),
            cluster: String::new(),
            user: String::new(),
        }
    }

    fn way(server: &str) -> Way {
        Way { name: "prod".into(), server: server.into(), tls_server_name: Some("api.prod.internal".into()) }
    }

    fn value(text: &str) -> Value {
        yaml::read(text).unwrap()
    }

    const THEIRS: &str = "
apiVersion: v1
kind: Config
clusters:
- {name: \"no\", cluster: {server: 'https://a', proxy-url: 'http://b'}}
contexts:
- {name: \"no\", context: {cluster: \"no\", user: ann, namespace: \"on\"}}
current-context: \"no\"
users:
- {name: ann, user: {exec: {command: aws, args: [eks, '1'], env: null, provideClusterInfo: false}}}
extra: [1, 2.5]
";

    #[test]
    fn other_entries_stay_unchanged() {
        let merged = merge(THEIRS, &[], &conf(1), &way("https://10.0.0.1:6443"), false).unwrap();
        assert!(merged.is_new && !merged.is_current);
        let (mut after, before) = (value(merged.text.expose()), value(THEIRS));
        for list in ["clusters", "contexts", "users"] {
            let added = after[list].as_array_mut().unwrap().pop().unwrap();
            assert_eq!(added["name"], "prod");
        }
        assert_eq!(after, before);
        assert!(merge(THEIRS, &[], &conf(1), &way("https://10.0.0.1:6443"), true).unwrap().is_current);
    }

    #[test]
    fn kubectl_finds_the_cluster_in_a_new_file() {
        for empty in ["", "\n# mine\n", "clusters: null\ncontexts: []\ncurrent-context: \"\"\n"] {
            let merged = merge(empty, &[], &conf(1), &way("https://10.0.0.1:6443"), false).unwrap();
            assert!(merged.is_new && merged.is_current, "{empty:?}");
            let read = AdminConf::parse(&merged.text).unwrap();
            assert_eq!((read.server.as_str(), read.cluster.as_str()), ("https://10.0.0.1:6443", "prod"));
            assert_eq!((read.ca, read.certificate), (conf(1).ca, "certificate 1".to_owned()));
        }
    }

    #[test]
    fn the_same_cluster_is_updated() {
        let first = merge("", &[], &conf(1), &way("https://10.0.0.1:6443"), false).unwrap();
        let theirs = first.text.expose().replace("user: prod", "user: prod\n      namespace: dev");
        // In the middle of a CA rotation.
        let rotating = AdminConf { ca: conf(1).ca + &conf(2).ca, ..conf(2) };
        let second = merge(&theirs, &[], &rotating, &way("https://10.0.0.2:6443"), false).unwrap();
        assert!(!second.is_new && second.is_current);
        let all = value(second.text.expose());
        assert_eq!(all["contexts"][0]["context"], json!({"cluster": "prod", "user": "prod", "namespace": "dev"}));
        assert_eq!(all["clusters"][0]["cluster"]["server"], "https://10.0.0.2:6443");
        assert!(["clusters", "contexts", "users"].iter().all(|list| all[list].as_array().unwrap().len() == 1));
    }

    #[test]
    fn entries_of_another_cluster_are_never_replaced() {
        let refused = |theirs: &str| merge(theirs, &[], &conf(1), &way("https://10.0.0.1:6443"), true).unwrap_err();
        let other = merge("", &[], &conf(2), &way("https://10.0.0.1:6443"), false).unwrap();
        assert_eq!(refused(other.text.expose()), MergeError::Taken(vec!["context", "cluster", "user"]));
        let context = "contexts: [{name: prod, context: {cluster: gke, user: ann}}]";
        assert_eq!(refused(context), MergeError::Taken(vec!["context"]));
        assert_eq!(refused("users: [{name: prod, user: {token: x}}]"), MergeError::Taken(vec!["user"]));
        let ours = merge("", &[], &conf(1), &way("https://10.0.0.1:6443"), false).unwrap();
        let elsewhere = ours.text.expose().replace("user: prod", "user: ann");
        assert_eq!(refused(&elsewhere), MergeError::Taken(vec!["context", "cluster", "user"]));
        for broken in ["clusters: 1", "hello", "- 1", "a: [", "\0"] {
            assert_eq!(refused(broken), MergeError::Invalid, "{broken:?}");
        }
    }

    /// `KUBECONFIG=new.yaml:main.yaml`
    #[test]
    fn other_kubeconfig_files_are_considered() {
        let way = way("https://10.0.0.1:6443");
        let merged = merge("", &[THEIRS], &conf(1), &way, false).unwrap();
        assert!(merged.is_new && !merged.is_current);
        assert!(!merged.text.expose().contains("current-context"), "the current context is in the other file");
        assert!(merge("", &[THEIRS], &conf(1), &way, true).unwrap().is_current);

        let [ours, other] = [1, 2].map(|cluster| merge("", &[], &conf(cluster), &way, false).unwrap().text);
        let again = merge("", &[ours.expose()], &conf(1), &way, false).unwrap();
        assert!(!again.is_new && again.is_current);
        let hidden = merge("", &["a: [", other.expose()], &conf(1), &way, false).unwrap_err();
        assert_eq!(hidden, MergeError::Taken(vec!["context", "cluster", "user"]));
    }
}
