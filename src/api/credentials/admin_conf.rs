//! Kubeconfigs of administrators, as kubeadm writes them to `/etc/kubernetes/admin.conf`.

use base64::{Engine, prelude::BASE64_STANDARD};
use serde::{Deserialize, Deserializer};
use time::OffsetDateTime;
use zeroize::Zeroizing;

use crate::api::KubeError;
use crate::model::value::secret::Secret;
use crate::pki;
use crate::yaml::{self, Dialect};

/// The parts of an `admin.conf` that are needed here.
#[derive(Clone, Debug)]
pub struct AdminConf {
    /// The CA certificates that the API server's certificate is verified with, PEM.
    pub ca: String,
    /// All CA certificates in the file, PEM. `ca` has fewer if not all of them are trusted.
    pub bundle: String,
    /// The client's certificate, PEM.
    pub certificate: String,
    /// Its key, PEM: PKCS#1, SEC1 or PKCS#8.
    pub key: Secret<String>,
    /// `https://api.lab.internal:7443`.
    pub server: String,
    /// The cluster's name.
    pub cluster: String,
    /// The user's name.
    pub user: String,
}

#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct Raw {
    current_context: String,
    contexts: Vec<Named<Context>>,
    clusters: Vec<Named<Cluster>>,
    users: Vec<Named<User>>,
}

#[derive(Deserialize)]
struct Named<T> {
    name: String,
    #[serde(alias = "context", alias = "cluster", alias = "user")]
    value: T,
}

#[derive(Deserialize)]
struct Context {
    cluster: String,
    user: String,
}

#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct Cluster {
    server: String,
    certificate_authority_data: String,
}

#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct User {
    client_certificate_data: String,
    #[serde(deserialize_with = "secret")]
    client_key_data: Secret<String>,
}

fn secret<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Secret<String>, D::Error> {
    String::deserialize(deserializer).map(Secret::new)
}

impl AdminConf {
    /// Parses a kubeconfig. Its current context must have embedded certificates.
    ///
    /// # Errors
    /// [`KubeError::AdminConf`] with the reason. It never quotes the text, which has a private key.
    pub fn parse(text: &Secret<String>) -> Result<Self, KubeError> {
        let bad = |reason: &str| KubeError::AdminConf(String::from(reason));
        // The parser's own message could quote the key.
        let value = yaml::value(text.expose(), Dialect::Configuration)
            .map_err(|error| bad(&format!("line {} isn't as kubeadm writes it", error.line)))?;
        let raw: Raw =
            serde_json::from_value(value.into()).map_err(|_| bad("it isn't a kubeconfig written by kubeadm"))?;
        let context = named(raw.contexts, &raw.current_context).ok_or_else(|| bad("its current context is missing"))?;
        let cluster = named(raw.clusters, &context.cluster).ok_or_else(|| bad("its cluster is missing"))?;
        let user = named(raw.users, &context.user).ok_or_else(|| bad("its user is missing"))?;
        let pem = |what: &str, text: &str| -> Result<Zeroizing<String>, KubeError> {
            let bytes = Zeroizing::new(BASE64_STANDARD.decode(text).map_err(|_| bad(&format!("{what} isn't base64")))?);
            let text = std::str::from_utf8(&bytes).map_err(|_| bad(&format!("{what} isn't PEM")))?;
            Ok(Zeroizing::new(String::from(text)))
        };
        let bundle = pem("its CA", &cluster.certificate_authority_data)?.to_string();
        Ok(Self {
            ca: bundle.clone(),
            bundle,
            certificate: pem("its certificate", &user.client_certificate_data)?.to_string(),
            key: Secret::new(pem("its key", user.client_key_data.expose())?.to_string()),
            server: cluster.server,
            cluster: context.cluster,
            user: context.user,
        })
    }

    /// Says that the client's certificate has expired, if it has by this machine's clock.
    pub fn expired(&self) -> Option<String> {
        let until = pki::certificates(self.certificate.as_bytes()).ok()?.first()?.not_after;
        (until <= OffsetDateTime::now_utc())
            .then(|| format!("the certificate in admin.conf expired on {}", until.date()))
    }
}

/// The CA certificates that the current context of a kubeconfig trusts, PEM. `None` if they aren't embedded.
pub fn trusted_ca(text: &str) -> Option<String> {
    #[derive(Deserialize)]
    #[serde(rename_all = "kebab-case")]
    struct Config {
        current_context: String,
        contexts: Vec<Named<Context>>,
        clusters: Vec<Named<Trusting>>,
    }
    #[derive(Deserialize)]
    #[serde(rename_all = "kebab-case")]
    struct Trusting {
        certificate_authority_data: Option<String>,
    }
    let config: Config = yaml::read(text).ok()?;
    let context = named(config.contexts, &config.current_context)?;
    let data = named(config.clusters, &context.cluster)?.certificate_authority_data?;
    String::from_utf8(BASE64_STANDARD.decode(data).ok()?).ok()
}

fn named<T>(list: Vec<Named<T>>, name: &str) -> Option<T> {
    list.into_iter().find(|entry| entry.name == name).map(|entry| entry.value)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text(key: &str) -> Secret<String> {
        let encode = |text: &str| BASE64_STANDARD.encode(text);
        Secret::new(format!(
            "apiVersion: v1\nkind: Config\npreferences: {{}}\ncurrent-context: kubernetes-admin@lab\nclusters:\n\
             - cluster:\n    certificate-authority-data: {}\n    server: https://api.lab.internal:7443\n  name: lab\n\
             contexts:\n- context: {{cluster: lab, user: kubernetes-admin}}\n  name: kubernetes-admin@lab\n\
             users:\n- name: kubernetes-admin\n  user:\n    client-certificate-data: {}\n    client-key-data: {key}\n",
            encode("CA"),
            encode("CERT"),
        ))
    }

    #[test]
    fn reads_what_kubeadm_writes() {
        let conf = AdminConf::parse(&text(&BASE64_STANDARD.encode("KEY"))).unwrap();
        assert_eq!((conf.ca.as_str(), conf.certificate.as_str(), conf.key.expose().as_str()), ("CA", "CERT", "KEY"));
        assert_eq!((conf.server.as_str(), conf.cluster.as_str()), ("https://api.lab.internal:7443", "lab"));
        assert_eq!(conf.user, "kubernetes-admin");
    }

    #[test]
    fn the_ca_of_any_kubeconfig_is_found() {
        let ca = BASE64_STANDARD.encode("CA");
        let text = format!(
            "current-context: b\ncontexts:\n- {{name: a, context: {{cluster: a, user: u}}}}\n- {{name: b, context: {{cluster: b, user: u}}}}\n\
             clusters:\n- {{name: a, cluster: {{insecure-skip-tls-verify: true}}}}\n- {{name: b, cluster: {{certificate-authority-data: {ca}}}}}\n\
             users:\n- {{name: u, user: {{token: x}}}}\n"
        );
        assert_eq!(trusted_ca(&text).as_deref(), Some("CA"));
        assert_eq!(trusted_ca(&text.replace("current-context: b", "current-context: a")), None);
        assert_eq!(trusted_ca("hello"), None);
    }

    #[test]
    fn errors_reveal_no_content() {
        for bad in [text("hunter2?"), Secret::new("users: hunter2".into()), Secret::new("hunter2: [".into())] {
            let error = AdminConf::parse(&bad).unwrap_err().to_string();
            assert!(!error.contains("hunter2"), "{error}");
        }
    }
}
