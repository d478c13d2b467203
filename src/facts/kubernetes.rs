//! Traces of Kubernetes on a node's disk.

use super::{
    error::FactError,
    listing::{CNI, KUBERNETES, Listing, RESTORE},
    texts::Texts,
};
use crate::model::{
    format,
    spec::etcd::EtcdLayout,
    state::facts::{ClusterIdentity, Kubernetes},
};

const IDENTITY: &str = "/var/lib/kbootstrap/cluster.toml";
const CA: &str = "/etc/kubernetes/pki/ca.crt";

/// The eight files under `/etc/kubernetes/pki` that all control planes share.
const SHARED_PKI: [&str; 8] =
    ["ca.crt", "ca.key", "etcd/ca.crt", "etcd/ca.key", "front-proxy-ca.crt", "front-proxy-ca.key", "sa.key", "sa.pub"];

/// containerd reads only these files in [`CNI`].
const CNI_SUFFIXES: [&str; 3] = [".conf", ".conflist", ".json"];

/// The small files that [`parse`] needs.
pub const TEXTS: &[&str] = &[IDENTITY, CA, format::PATH];

/// Everything except what the components report themselves, see [`super::control_plane`].
///
/// # Errors
/// A file could not be read, or `cluster.toml` has another format.
pub fn parse(texts: &Texts, listing: &Listing) -> Result<Kubernetes, FactError> {
    let manifests = format!("{KUBERNETES}/manifests");
    Ok(Kubernetes {
        identity: texts.get(IDENTITY)?.map(identity).transpose()?,
        // A damaged record is drift, which `up` repairs.
        format: texts.get(format::PATH)?.and_then(|text| toml::from_str(text).ok()),
        configs: owned(listing.names(KUBERNETES).filter(|name| name.ends_with(".conf"))),
        // Like the kubelet, ignore names that start with a dot, such as unfinished files.
        manifests: owned(listing.names(&manifests).filter(|name| !name.starts_with('.'))),
        cni: owned(listing.names(CNI).filter(|name| CNI_SUFFIXES.iter().any(|suffix| name.ends_with(suffix)))),
        ca_crt: texts.get(CA)?.map(str::to_owned),
        shared_pki: owned(SHARED_PKI.into_iter().filter(|name| has_shared(listing, name))),
        etcd_data: has_member(listing, EtcdLayout::Stacked),
        etcd_service: has_member(listing, EtcdLayout::Service),
        etcd_taken: listing.has(EtcdLayout::KEPT_MANIFEST),
        restoring: listing.has(&format!("{RESTORE}/etcd.db")),
        etcd_blank: false,
        etcd: None,
        etcd_state: Default::default(),
        readyz: None,
        encryption: None,
    })
}

/// The etcd CA's key has a different path for each layout. With the service layout, it only counts together with its
/// certificate: the key is written first, and the run may have been interrupted in between.
fn has_shared(listing: &Listing, name: &str) -> bool {
    let in_folder = |name: &str| listing.has(&format!("{KUBERNETES}/pki/{name}"));
    let elsewhere = name == "etcd/ca.key" && listing.has(EtcdLayout::Service.ca_key());
    in_folder(name) || (elsewhere && in_folder("etcd/ca.crt"))
}

fn has_member(listing: &Listing, etcd: EtcdLayout) -> bool {
    listing.has(&format!("{}/member", etcd.data_folder()))
}

fn owned<'a>(names: impl Iterator<Item = &'a str>) -> Vec<String> {
    names.map(str::to_owned).collect()
}

fn identity(text: &str) -> Result<ClusterIdentity, FactError> {
    toml::from_str(text).map_err(|error| {
        FactError::new(IDENTITY, error.message())
            .hint("another program or a newer version of kbootstrap wrote this file; check it on the node")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn listed(paths: &[&str]) -> Kubernetes {
        parse(&Texts::default(), &paths.iter().copied().collect()).expect("read")
    }

    #[test]
    fn a_bare_machine() {
        let seen = listed(&[]);
        assert_eq!(seen, Kubernetes::default());
        assert!(!seen.has_state());
    }

    #[test]
    fn a_control_plane() {
        let seen = listed(&[
            "/etc/cni/net.d/10-flannel.conflist",
            "/etc/cni/net.d/README",
            "/etc/kubernetes",
            "/etc/kubernetes/kubelet.conf",
            "/etc/kubernetes/admin.conf",
            "/etc/kubernetes/tmp",
            "/etc/kubernetes/manifests",
            "/etc/kubernetes/manifests/etcd.yaml",
            "/etc/kubernetes/manifests/.kube-apiserver.yaml.new",
            "/etc/kubernetes/pki",
            "/etc/kubernetes/pki/ca.crt",
            "/etc/kubernetes/pki/apiserver.crt",
            "/etc/kubernetes/pki/etcd",
            "/etc/kubernetes/pki/etcd/ca.key",
            "/var/lib/etcd",
            "/var/lib/etcd/member",
        ]);
        assert_eq!(seen.configs, ["admin.conf", "kubelet.conf"]);
        assert_eq!(seen.manifests, ["etcd.yaml"]);
        assert_eq!(seen.cni, ["10-flannel.conflist"]);
        assert_eq!(seen.shared_pki, ["ca.crt", "etcd/ca.key"]);
        assert!(seen.etcd_data && seen.has_state());
    }

    #[test]
    fn etcd_ca_key_is_found_in_both_layouts() {
        let (key, crt) = (EtcdLayout::Service.ca_key(), "/etc/kubernetes/pki/etcd/ca.crt");
        assert_eq!(listed(&[key, crt]).shared_pki, ["etcd/ca.crt", "etcd/ca.key"]);
        assert!(listed(&[key]).shared_pki.is_empty());
    }

    #[test]
    fn unfinished_etcd_conversion_is_detected() {
        let seen = listed(&["/etc/kubernetes/etcd.yaml.kbootstrap", "/var/lib/kbootstrap/etcd/member"]);
        assert!(seen.etcd_taken && seen.etcd_service && !seen.etcd_data);
    }

    #[test]
    fn the_record_of_a_later_release_is_read() {
        let read = |text: &str| parse(&Texts::of([(format::PATH, text)]), &Listing::default()).expect("read").format;
        assert_eq!(read(&crate::render::identity::format()), Some(format::Record::own()));
        let later = read("format = 9\nkbootstrap = \"1.2.3\"\nmore = true\n").expect("a record");
        assert_eq!(later.to_string(), "kbootstrap 1.2.3 (format 9)");
        assert_eq!(read("format = "), None);
    }

    #[test]
    fn invalid_identities_are_refused() {
        let read = |text: &str| parse(&Texts::of([(IDENTITY, text)]), &Listing::default());
        let text = |id: &str, name: &str| format!("id = \"{id}\"\nname = \"{name}\"\nca_sha256 = \"{:064}\"\n", 0);
        let id = "01".repeat(16);
        assert_eq!(read(&text(&id, "lab")).expect("read").identity, Some(ClusterIdentity::lab(1)));
        for bad in ["id = 1\n", &text("a\\u0000b", "lab"), &text(&id[1..], "lab"), &text(&id, "../lab")] {
            assert!(read(bad).is_err(), "{bad}");
        }
    }
}
