//! Creates kubeconfigs for people from a control plane's `admin.conf`.

mod merge;

use base64::{Engine, prelude::BASE64_STANDARD};
use serde_json::{Value, json};

use crate::api::AdminConf;
use crate::{model::value::secret::Secret, render::yaml};

use merge::trusts;
pub use merge::{MergeError, Merged, merge};

/// One endpoint of the API, which becomes a cluster and a context with this name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Way {
    pub name: String,
    /// `https://10.0.0.1:6443`.
    pub server: String,
    /// The name that the server's certificate is checked for, if it differs from the host in `server`.
    pub tls_server_name: Option<String>,
}

/// A kubeconfig with a context per endpoint, all with the same user. `current` names the default context.
pub fn kubeconfig(conf: &AdminConf, user: &str, ways: &[Way], current: &str) -> Secret<String> {
    let clusters: Vec<Value> = ways.iter().map(|way| cluster(conf, way)).collect();
    let contexts: Vec<Value> = ways.iter().map(|way| context(&way.name, user)).collect();
    Secret::new(yaml::indented(&json!({
        "apiVersion": "v1",
        "kind": "Config",
        "preferences": {},
        "clusters": clusters,
        "contexts": contexts,
        "current-context": current,
        "users": [credentials(conf, user)],
    })))
}

/// An entry of `clusters`.
fn cluster(conf: &AdminConf, way: &Way) -> Value {
    let mut cluster = json!({"server": way.server, "certificate-authority-data": BASE64_STANDARD.encode(&conf.ca)});
    if let Some(name) = &way.tls_server_name {
        cluster["tls-server-name"] = json!(name);
    }
    json!({"name": way.name, "cluster": cluster})
}

/// An entry of `contexts`, with the name of its cluster.
fn context(cluster: &str, user: &str) -> Value {
    json!({"name": cluster, "context": {"cluster": cluster, "user": user}})
}

/// An entry of `users`.
fn credentials(conf: &AdminConf, name: &str) -> Value {
    json!({"name": name, "user": {
        "client-certificate-data": BASE64_STANDARD.encode(&conf.certificate),
        "client-key-data": BASE64_STANDARD.encode(conf.key.expose()),
    }})
}

/// The administrator's user name in the cluster's kubeconfigs.
pub fn admin(cluster: &str) -> String {
    format!("{cluster}-admin")
}

/// Whether a text is a kubeconfig of this cluster, with this user and no other. Only then may a newer one replace it. Another
/// cluster can have the same name.
pub fn is_kubeconfig_of(text: &str, ca: &str, ways: &[Way], user: &str) -> bool {
    let value: Value = yaml::read(text).unwrap_or_default();
    let list = |name: &str| value[name].as_array().map(Vec::as_slice).unwrap_or_default();
    // After a CA rotation or a `reset`, only the addresses are the same.
    let leads_here = |cluster: &Value| ways.iter().any(|way| cluster["server"] == way.server.as_str());
    let is_ours = |entry: &Value| trusts(&entry["cluster"], ca) || leads_here(&entry["cluster"]);
    matches!(list("users"), [only] if only["name"] == user) && list("clusters").iter().any(is_ours)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn written_kubeconfig_can_be_read() {
        let conf = AdminConf {
            ca: "CA".into(),
            bundle: "CA".into(),
            certificate: "CERT".into(),
            key: Secret::new("KEY".into()),
            server: "https://api.lab.internal:7443".into(),
            cluster: "lab".into(),
            user: "kubernetes-admin".into(),
        };
        let way = |node: &str, address: &str| Way {
            name: format!("lab-{node}"),
            server: format!("https://{address}:6443"),
            tls_server_name: Some("api.lab.internal".into()),
        };
        let ways = [way("cp1", "10.0.0.1"), way("cp2", "[fd00::2]")];
        let text = kubeconfig(&conf, "lab-admin", &ways, "lab-cp2");
        let is_ours = |ways: &[Way], user: &str| is_kubeconfig_of(text.expose(), "CA", ways, user);
        assert!(is_ours(&ways[1..], "lab-admin") && !is_ours(&ways, "lab-2-admin"));
        assert!(!is_ours(&[way("cp1", "10.9.0.1")], "lab-admin"), "another cluster with the same name");
        assert_eq!(text.expose().matches("tls-server-name: api.lab.internal").count(), 2);
        let read = AdminConf::parse(&text).unwrap();
        assert_eq!((read.server.as_str(), read.cluster.as_str()), ("https://[fd00::2]:6443", "lab-cp2"));
        assert_eq!((read.ca.as_str(), read.key.expose().as_str()), ("CA", "KEY"));
    }

    #[test]
    fn kubeconfig_with_other_users_is_not_ours() {
        let way = Way { name: "lab".into(), server: "https://a:6443".into(), tls_server_name: None };
        let is_ours = |text: &str| is_kubeconfig_of(text, "CA", std::slice::from_ref(&way), "lab-admin");
        let clusters = "clusters: [{cluster: {server: 'https://a:6443'}}]";
        assert!(is_ours(&format!("{clusters}\nusers: [{{name: lab-admin}}]")));
        for users in ["", "a: 1", "users: 1", "users: [{}]", "\u{0}", "users: [{name: lab-admin}, {name: other}]"] {
            assert!(!is_ours(&format!("{clusters}\n{users}")), "{users:?}");
        }
        assert!(!is_ours("users: [{name: lab-admin}]") && !is_ours("- 1"));
    }
}
