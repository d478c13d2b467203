//! The certificates on a node, and which of them expire soon.

use time::{Duration, OffsetDateTime};

use super::{kubelet_certificate, kubelet_files::KUBELET};
use crate::{
    model::{
        spec::{cluster::ClusterSpec, etcd::EtcdLayout, node::NodeSpec},
        state::observe::{Read, Seen},
    },
    pki, shell,
};

/// The id of the [`read`].
pub const ASKED: &str = "certificates";
/// Exists from the renewal of a control plane's certificates until its servers have restarted. The files alone don't show
/// that the controller manager and the scheduler still use the old ones.
pub const UNFINISHED: &str = "/var/lib/kbootstrap/stamps/renewal-unfinished";
/// How long before its expiry a certificate is reported and renewed.
const SOON: Duration = Duration::days(60);

/// Prints every file with certificates of the cluster: `@@ PATH`, then PEM.
pub fn script() -> String {
    shell::file(
        include_str!("certificates/list.sh"),
        &[("kb_etcd_folder", &EtcdLayout::SERVICE_FOLDER), ("kb_unfinished", &UNFINISHED)],
    )
}

pub fn read() -> Read {
    Read::Command { id: ASKED.to_owned(), script: script() }
}

/// The files in the script's output. Each has its path, and its certificate that expires first or why it has none.
pub fn files(said: &str) -> impl Iterator<Item = (&str, Result<pki::Certificate, String>)> {
    said.split("@@ ").skip(1).map(|part| {
        let (path, pem) = part.split_once('\n').unwrap_or((part, ""));
        let first = pki::certificates(pem.as_bytes()).and_then(|all| {
            all.into_iter().min_by_key(|it| it.not_after).ok_or_else(|| "no certificate in this file".to_owned())
        });
        (path.trim(), first)
    })
}

/// Whether an interrupted run has renewed this node's certificates, but not restarted what uses them.
pub fn is_unfinished(seen: &Seen) -> bool {
    seen.output(ASKED).is_some_and(|said| said.starts_with("unfinished\n"))
}

/// What replaces a certificate.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Remedy {
    Renew,
    RotateCa,
    /// kbootstrap didn't issue it.
    Owner,
}

/// A file with a certificate that has expired, or soon will.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Expiring {
    pub path: String,
    pub until: OffsetDateTime,
    pub expired: bool,
    pub remedy: Remedy,
}

/// The certificates in use on a node that expire soon, by the node's own clock.
pub fn expiring(spec: &ClusterSpec, node: &NodeSpec, seen: &Seen) -> Vec<Expiring> {
    #[expect(clippy::cast_possible_truncation, reason = "seconds since 1970")]
    let now = OffsetDateTime::from_unix_timestamp(seen.facts.clock.unix as i64);
    let (Ok(now), Some(said)) = (now, seen.output(ASKED)) else { return Vec::new() };
    let soon = |(path, certificate): (&str, Result<pki::Certificate, String>)| {
        let (remedy, certificate) = (remedy(spec, node, path)?, certificate.ok()?);
        let (until, lifetime) = (certificate.not_after, certificate.not_after - certificate.not_before);
        let limit = if path.ends_with("-current.pem") {
            // A kubelet renews these itself, after 70 to 90 % of their lifetime (`jitteryDuration` in client-go).
            SOON.min(lifetime / 11)
        } else if spec.overrides.cluster.contains_key("certificateValidityPeriod") {
            // Otherwise a certificate with a short lifetime would be due as soon as it's issued.
            SOON.min(lifetime / 3)
        } else {
            SOON
        };
        (until - now < limit).then(|| Expiring { path: path.to_owned(), until, expired: until <= now, remedy })
    };
    files(&said).filter_map(soon).collect()
}

/// Why the cluster can't accept the node's kubelet, which then can't renew its certificate either.
pub fn lost_credentials(spec: &ClusterSpec, node: &NodeSpec, seen: &Seen) -> Option<&'static str> {
    let said = seen.output(ASKED)?;
    if !files(&said).any(|(path, certificate)| path == KUBELET && certificate.is_ok()) {
        return Some("it's missing or damaged");
    }
    expiring(spec, node, seen).iter().any(|file| file.path == KUBELET && file.expired).then_some("it has expired")
}

/// What to do if [`keep_servers_down`] holds.
pub const RENEW_FIRST: &str =
    "certificates have expired: run `kbootstrap certs renew`, which needs SSH to all control planes";

/// Whether a certificate that has expired and can be renewed keeps the node's etcd member or API server from answering
/// kbootstrap. A kubelet without valid credentials exits before it starts static pods.
pub fn keep_servers_down(spec: &ClusterSpec, node: &NodeSpec, seen: &Seen) -> bool {
    const OTHERS: [&str; 6] = [
        kubelet_certificate::PATH,
        "/etc/kubernetes/super-admin.conf",
        "/etc/kubernetes/controller-manager.conf",
        "/etc/kubernetes/scheduler.conf",
        "/etc/kubernetes/pki/apiserver-kubelet-client.crt",
        "/etc/kubernetes/pki/front-proxy-client.crt",
    ];
    let is_needed = |path: &str| !OTHERS.contains(&path) && (path != KUBELET || node.is_control_plane());
    expiring(spec, node, seen).iter().any(|file| file.expired && file.remedy == Remedy::Renew && is_needed(&file.path))
}

/// `None` if nothing on this node uses the file.
fn remedy(spec: &ClusterSpec, node: &NodeSpec, path: &str) -> Option<Remedy> {
    let service = EtcdLayout::Service;
    if path == kubelet_certificate::PATH || path == KUBELET {
        return Some(Remedy::Renew);
    }
    if path == service.client_certificate().0 || path == service.ca_certificate() {
        let remedy = if path == service.ca_certificate() { Remedy::RotateCa } else { Remedy::Renew };
        return (spec.etcd == service && spec.is_member(node)).then_some(remedy);
    }
    let Some(name) = path.strip_prefix("/etc/kubernetes/") else { return Some(Remedy::Owner) };
    match name {
        _ if !node.is_control_plane() => None,
        // Only for the kubelet's first start.
        "kubelet.conf" | "bootstrap-kubelet.conf" => None,
        "pki/ca.crt" | "pki/front-proxy-ca.crt" | "pki/etcd/ca.crt" => Some(Remedy::RotateCa),
        "pki/etcd/server.crt" | "pki/etcd/peer.crt" | "pki/etcd/healthcheck-client.crt" => {
            (spec.etcd == EtcdLayout::Stacked).then_some(Remedy::Renew)
        }
        "pki/apiserver.crt"
        | "pki/apiserver-kubelet-client.crt"
        | "pki/apiserver-etcd-client.crt"
        | "pki/front-proxy-client.crt"
        | "admin.conf"
        | "super-admin.conf"
        | "controller-manager.conf"
        | "scheduler.conf" => Some(Remedy::Renew),
        _ => Some(Remedy::Owner),
    }
}
