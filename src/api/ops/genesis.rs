//! Creates what exists once per cluster: the CAs and the identity.

use rand::CryptoRng;
use time::OffsetDateTime;

use super::{ActionError, found::Found};
use crate::model::state::facts::ClusterIdentity;
use crate::model::value::hex::Hex;
use crate::model::value::name::{ClusterName, NodeName};
use crate::pki::{Ca, PkiError, SharedFile, SharedPki, bundle};

/// CAs and identity of one cluster. They belong together: the identity includes the CA's digest.
#[derive(Clone, Debug)]
pub(super) struct Genesis {
    pub(super) pki: SharedPki,
    pub(super) identity: ClusterIdentity,
}

impl Genesis {
    /// CAs and identity for a cluster that is being created. Whatever an interrupted attempt left on the first control
    /// plane is used again, the rest is generated. Nothing that another node may already have is ever generated again,
    /// because nothing is handed out before the first control plane has it on disk.
    pub(super) fn form(
        leader: &NodeName,
        name: &ClusterName,
        found: Found,
        now: OffsetDateTime,
        rng: &mut impl CryptoRng,
    ) -> Result<Self, ActionError> {
        if let Some(other) = found.identity.as_ref().filter(|identity| identity.name != *name) {
            return Err(ActionError::new(
                format!("create cluster {name}"),
                format!("{leader} has the identity of cluster {}", other.name),
            )
            .hint("check that this is the right machine. If it is, reset it first"));
        }
        let pki = complete(found.pki, now, rng).map_err(|cause| unfit(leader, cause))?;
        let ca_sha256 = pki.ca_sha256().map_err(|error| unfit(leader, error.to_string()))?;
        let id = found.identity.map_or_else(|| cluster_id(rng), |identity| identity.id);
        Ok(Self { pki, identity: ClusterIdentity { id, name: name.clone(), ca_sha256 } })
    }

    /// CAs and identity of a running cluster, as found on one of its control planes. `known` is the identity from the
    /// API.
    pub(super) fn take(
        node: &NodeName,
        found: Found,
        known: Option<&ClusterIdentity>,
        now: OffsetDateTime,
    ) -> Result<Self, ActionError> {
        let pki = SharedPki::parse(&found.pki, now).map_err(|error| unfit(node, error.to_string()))?;
        // While the CA is being replaced, the file has the old and the new one, and the identity still names the old
        // one.
        let trusted = bundle(&pki.kubernetes.certificate).map_err(|why| unfit(node, why))?;
        let identity = known.cloned().or(found.identity).ok_or_else(|| {
            unfit(node, String::from("no identity in the API or on disk: kbootstrap didn't create this cluster"))
        })?;
        if trusted.iter().all(|one| one.key_sha256 != identity.ca_sha256) {
            return Err(unfit(node, format!("its ca.crt isn't the CA of cluster {}", identity.name)));
        }
        Ok(Self { pki, identity })
    }
}

fn unfit(node: &NodeName, cause: String) -> ActionError {
    ActionError::new(format!("use the CAs of {node}"), cause)
}

/// Keeps every complete pair, and generates pairs of which neither file exists.
fn complete(mut found: Vec<SharedFile>, now: OffsetDateTime, rng: &mut impl CryptoRng) -> Result<SharedPki, String> {
    let made = SharedPki::generate(now, rng).map_err(|error| error.to_string())?;
    for ca in [Ca::Kubernetes, Ca::FrontProxy, Ca::Etcd, Ca::ServiceAccounts] {
        let (public, key) = ca.files();
        let has = |path| found.iter().any(|file| file.path == path);
        match (has(public), has(key)) {
            (true, true) => {}
            (false, false) => {
                found.extend([public, key].map(|path| SharedFile { path, content: made.content(path) }));
            }
            (true, false) => return Err(format!("{} (but {public} exists)", PkiError::Missing(key))),
            (false, true) => return Err(format!("{} (but {key} exists)", PkiError::Missing(public))),
        }
    }
    SharedPki::parse(&found, now).map_err(|error| error.to_string())
}

fn cluster_id(rng: &mut impl CryptoRng) -> Hex<16> {
    let mut bytes = [0; 16];
    rng.fill_bytes(&mut bytes);
    Hex(bytes)
}

#[cfg(test)]
mod tests {
    use rand::{SeedableRng, rngs::StdRng};

    use super::*;
    use crate::pki::SharedPath;

    fn now() -> OffsetDateTime {
        OffsetDateTime::from_unix_timestamp(1_800_000_000).unwrap()
    }

    fn form(found: Found, seed: u64) -> Result<Genesis, ActionError> {
        let (leader, name) = (NodeName::new("cp1").unwrap(), ClusterName::new("lab").unwrap());
        Genesis::form(&leader, &name, found, now(), &mut StdRng::seed_from_u64(seed))
    }

    #[test]
    fn existing_cas_and_identity_are_kept() {
        let first = form(Found::default(), 1).unwrap();
        let left = |pki| Found { pki, identity: Some(first.identity.clone()) };
        let second = form(left(first.pki.files()), 2).unwrap();
        assert_eq!(second.pki, first.pki);
        assert_eq!(second.identity, first.identity);

        // The first control plane has only some of the pairs: it keeps those, and the digest matches the CA in use.
        let mut some = first.pki.files();
        some.retain(|file| !matches!(file.path, SharedPath::CaCrt | SharedPath::CaKey));
        let third = form(left(some), 3).unwrap();
        assert_eq!(third.pki.etcd, first.pki.etcd);
        assert_ne!(third.pki.kubernetes, first.pki.kubernetes);
        assert_eq!(third.identity.id, first.identity.id);
        assert_eq!(third.identity.ca_sha256, third.pki.ca_sha256().unwrap());
    }

    #[test]
    fn incomplete_pairs_and_other_clusters_are_refused() {
        let first = form(Found::default(), 1).unwrap();
        let mut files = first.pki.files();
        files.retain(|file| file.path != SharedPath::EtcdCaKey);
        let error = form(Found { pki: files, identity: None }, 2).unwrap_err();
        assert_eq!(error.cause, "etcd/ca.key is missing (but etcd/ca.crt exists)");
        let identity = Some(ClusterIdentity { name: "other".parse().unwrap(), ..first.identity });
        assert!(form(Found { pki: vec![], identity }, 2).unwrap_err().cause.ends_with("of cluster other"));
    }

    #[test]
    fn running_cluster_must_have_the_known_ca() {
        let (first, other) = (form(Found::default(), 1).unwrap(), form(Found::default(), 2).unwrap());
        let cp1 = NodeName::new("cp1").unwrap();
        let found = || Found { pki: first.pki.files(), identity: None };
        assert!(Genesis::take(&cp1, found(), Some(&first.identity), now()).is_ok());
        assert!(Genesis::take(&cp1, found(), Some(&other.identity), now()).is_err());
        assert!(Genesis::take(&cp1, found(), None, now()).is_err());
        // While one CA replaces the other, the cluster is recognized by either.
        let mut files = found();
        let crt = files.pki.iter_mut().find(|file| file.path == SharedPath::CaCrt).unwrap();
        let both = format!("{}{}", crt.content.expose(), other.pki.kubernetes.certificate);
        crt.content = crate::model::value::secret::Secret::new(both);
        assert!(Genesis::take(&cp1, files, Some(&other.identity), now()).is_ok());
    }
}
