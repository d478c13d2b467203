//! The flags that kubeadm sets for control plane components. They follow kubeadm's code (`kubeadm/app/phases/controlplane` and
//! `phases/etcd`). Only those of etcd differ between 1.30 and 1.37.

use std::{collections::BTreeMap, net::SocketAddr};

use serde_json::Value;

use super::{extra_args, images, kubeadm};
use crate::model::spec::{
    cluster::{API_SERVER_PORT, ClusterSpec},
    etcd::EtcdLayout,
    node::NodeSpec,
};

/// A component that kubeadm runs as a static pod.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Component {
    Etcd,
    ApiServer,
    ControllerManager,
    Scheduler,
}

impl Component {
    /// In restart order: each component comes after those that it depends on.
    pub const ALL: [Self; 4] = [Self::Etcd, Self::ApiServer, Self::ControllerManager, Self::Scheduler];

    /// The name of the program, the container and the manifest.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Etcd => "etcd",
            Self::ApiServer => "kube-apiserver",
            Self::ControllerManager => "kube-controller-manager",
            Self::Scheduler => "kube-scheduler",
        }
    }

    /// The manifest's path on a control plane.
    pub fn manifest(self) -> String {
        format!("/etc/kubernetes/manifests/{}.yaml", self.name())
    }

    /// Flags that only matter for a member's first start. They differ between members, and stay unless they are set.
    pub const fn historical(self) -> &'static [&'static str] {
        match self {
            Self::Etcd => &["initial-cluster", "initial-cluster-state"],
            Self::ApiServer | Self::ControllerManager | Self::Scheduler => &[],
        }
    }

    /// Its part of `ClusterConfiguration`.
    pub const fn section(self) -> &'static str {
        match self {
            Self::Etcd => "/etcd/local",
            Self::ApiServer => "/apiServer",
            Self::ControllerManager => "/controllerManager",
            Self::Scheduler => "/scheduler",
        }
    }
}

/// All flags of a component on a node, without dashes. For etcd, also on a witness and as a service.
pub fn flags(spec: &ClusterSpec, node: &NodeSpec, component: Component) -> BTreeMap<String, String> {
    flags_with(spec, node, component, images::etcd_tag(spec))
}

/// The same for an etcd with another tag than wanted: its flags depend on its version.
pub fn flags_with(
    spec: &ClusterSpec,
    node: &NodeSpec,
    component: Component,
    etcd_tag: &str,
) -> BTreeMap<String, String> {
    let mut flags: BTreeMap<String, String> = match component {
        Component::Etcd => etcd(spec, node, etcd_tag),
        Component::ApiServer => api_server(spec, node),
        Component::ControllerManager => controller_manager(spec),
        Component::Scheduler => client("scheduler"),
    };
    // The user's flags for etcd are always in the section for kubeadm's own etcd, even if kubeadm doesn't run it.
    let config = match (component, spec.etcd) {
        (Component::Etcd, EtcdLayout::Service) => Value::Object(spec.overrides.cluster.clone()),
        _ => kubeadm::cluster(spec),
    };
    let own = config.pointer(component.section()).map(|section| extra_args::flags(&section["extraArgs"]));
    let own: BTreeMap<String, String> =
        own.into_iter().flatten().filter_map(|(name, value)| Some((name, value.as_str()?.to_owned()))).collect();
    // As kubeadm does it: an API server with both doesn't start.
    if own.contains_key("authorization-config") {
        flags.remove("authorization-mode");
    }
    flags.extend(own);
    flags
}

/// The volumes that a component has in addition to kubeadm's own, in the format of `ClusterConfiguration`.
pub fn volumes(spec: &ClusterSpec, component: Component) -> Vec<Value> {
    let config = kubeadm::cluster(spec);
    let volumes = config.pointer(component.section()).and_then(|section| section["extraVolumes"].as_array());
    volumes.cloned().unwrap_or_default()
}

fn of<const N: usize>(flags: [(&str, String); N]) -> BTreeMap<String, String> {
    flags.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()
}

fn pki(file: &str) -> String {
    format!("/etc/kubernetes/pki/{file}")
}

fn etcd(spec: &ClusterSpec, node: &NodeSpec, tag: &str) -> BTreeMap<String, String> {
    let client = SocketAddr::new(node.node_ip(), EtcdLayout::CLIENT_PORT);
    let peer = SocketAddr::new(node.node_ip(), EtcdLayout::PEER_PORT);
    let loopback = node.loopback();
    let (ca, server, peers) = match spec.etcd {
        EtcdLayout::Stacked => (pki("etcd/ca.crt"), pki("etcd/server"), pki("etcd/peer")),
        EtcdLayout::Service => {
            let member = format!("{}/member", EtcdLayout::SERVICE_FOLDER);
            (spec.etcd.ca_certificate().to_owned(), member.clone(), member)
        }
    };
    // etcd 3.6 replaced the two `--experimental-*` flags, and 3.7 removed them.
    let [corrupt, progress] = match tag.starts_with("3.5.") {
        true => [
            ("experimental-initial-corrupt-check", "true".to_owned()),
            ("experimental-watch-progress-notify-interval", "5s".to_owned()),
        ],
        false => [
            ("feature-gates", "InitialCorruptCheck=true".to_owned()),
            ("watch-progress-notify-interval", "5s".to_owned()),
        ],
    };
    of([
        corrupt,
        progress,
        ("advertise-client-urls", format!("https://{client}")),
        ("cert-file", format!("{server}.crt")),
        ("client-cert-auth", "true".to_owned()),
        ("data-dir", spec.etcd.data_folder().to_owned()),
        ("initial-advertise-peer-urls", format!("https://{peer}")),
        ("key-file", format!("{server}.key")),
        ("listen-client-urls", format!("https://{loopback}:{},https://{client}", EtcdLayout::CLIENT_PORT)),
        ("listen-metrics-urls", format!("http://{loopback}:2381")),
        ("listen-peer-urls", format!("https://{peer}")),
        ("name", node.name.to_string()),
        ("peer-cert-file", format!("{peers}.crt")),
        ("peer-client-cert-auth", "true".to_owned()),
        ("peer-key-file", format!("{peers}.key")),
        ("peer-trusted-ca-file", ca.clone()),
        ("snapshot-count", "10000".to_owned()),
        ("trusted-ca-file", ca),
    ])
}

fn api_server(spec: &ClusterSpec, node: &NodeSpec) -> BTreeMap<String, String> {
    of([
        ("advertise-address", node.node_ip().to_string()),
        ("allow-privileged", "true".to_owned()),
        ("authorization-mode", "Node,RBAC".to_owned()),
        ("client-ca-file", pki("ca.crt")),
        ("enable-admission-plugins", "NodeRestriction".to_owned()),
        ("enable-bootstrap-token-auth", "true".to_owned()),
        ("etcd-cafile", pki("etcd/ca.crt")),
        ("etcd-certfile", pki("apiserver-etcd-client.crt")),
        ("etcd-keyfile", pki("apiserver-etcd-client.key")),
        ("etcd-servers", super::etcd::loopback_url(node)),
        ("kubelet-client-certificate", pki("apiserver-kubelet-client.crt")),
        ("kubelet-client-key", pki("apiserver-kubelet-client.key")),
        ("kubelet-preferred-address-types", "InternalIP,ExternalIP,Hostname".to_owned()),
        ("proxy-client-cert-file", pki("front-proxy-client.crt")),
        ("proxy-client-key-file", pki("front-proxy-client.key")),
        ("requestheader-allowed-names", "front-proxy-client".to_owned()),
        ("requestheader-client-ca-file", pki("front-proxy-ca.crt")),
        ("requestheader-extra-headers-prefix", "X-Remote-Extra-".to_owned()),
        ("requestheader-group-headers", "X-Remote-Group".to_owned()),
        ("requestheader-username-headers", "X-Remote-User".to_owned()),
        ("secure-port", API_SERVER_PORT.to_string()),
        ("service-account-issuer", format!("https://kubernetes.default.svc.{}", spec.dns_domain)),
        ("service-account-key-file", pki("sa.pub")),
        ("service-account-signing-key-file", pki("sa.key")),
        ("service-cluster-ip-range", spec.service_cidrs.to_string()),
        ("tls-cert-file", pki("apiserver.crt")),
        ("tls-private-key-file", pki("apiserver.key")),
    ])
}

fn controller_manager(spec: &ClusterSpec) -> BTreeMap<String, String> {
    let mut flags = client("controller-manager");
    flags.extend(of([
        ("allocate-node-cidrs", "true".to_owned()),
        ("client-ca-file", pki("ca.crt")),
        ("cluster-cidr", spec.pod_cidrs.to_string()),
        ("cluster-name", spec.name.to_string()),
        ("cluster-signing-cert-file", pki("ca.crt")),
        ("cluster-signing-key-file", pki("ca.key")),
        ("controllers", "*,bootstrapsigner,tokencleaner".to_owned()),
        ("requestheader-client-ca-file", pki("front-proxy-ca.crt")),
        ("root-ca-file", pki("ca.crt")),
        ("service-account-private-key-file", pki("sa.key")),
        ("service-cluster-ip-range", spec.service_cidrs.to_string()),
        ("use-service-account-credentials", "true".to_owned()),
    ]));
    flags
}

/// Common flags of the two components that use the API server.
fn client(name: &str) -> BTreeMap<String, String> {
    let config = format!("/etc/kubernetes/{name}.conf");
    of([
        ("authentication-kubeconfig", config.clone()),
        ("authorization-kubeconfig", config.clone()),
        ("bind-address", "127.0.0.1".to_owned()),
        ("kubeconfig", config),
        ("leader-elect", "true".to_owned()),
    ])
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::render::sample;

    fn shown(spec: &ClusterSpec) -> String {
        let of = |component: Component| {
            let flags = flags(spec, &spec.nodes[0], component);
            let lines = flags.iter().map(|(name, value)| format!("  --{name}={value}\n"));
            format!("{}\n{}", component.name(), lines.collect::<String>())
        };
        Component::ALL.map(of).concat()
    }

    #[test]
    fn flags_match_kubeadm() {
        insta::assert_snapshot!(shown(&sample::cluster()));
    }

    /// Both versions of kubeadm's API result in the same flags, and only those of etcd ever changed.
    #[test]
    fn flags_are_the_same_in_all_versions() {
        let first = shown(&sample::cluster());
        for version in ["1.31.13", "1.32.13", "1.33.13"] {
            assert_eq!(first, shown(&sample::of_version(version)), "{version}");
        }
        let since_etcd_3_6 = first.replace(
            "--experimental-initial-corrupt-check=true\n  --experimental-watch-progress-notify-interval=5s",
            "--feature-gates=InitialCorruptCheck=true",
        );
        for version in ["1.34.13", "1.35.12", "1.36.8", "1.37.3"] {
            let shown = shown(&sample::of_version(version)).replace("  --watch-progress-notify-interval=5s\n", "");
            assert_eq!(since_etcd_3_6, shown, "{version}");
        }
    }

    #[test]
    fn encryption_adds_two_flags_to_the_api_server() {
        for version in ["1.30.14", "1.31.13"] {
            let plain = sample::of_version(version);
            let mut spec = plain.clone();
            spec.encryption = Some(crate::model::spec::encryption::EncryptionProvider::Secretbox);
            let of_server = |spec: &ClusterSpec| flags(spec, &spec.nodes[0], Component::ApiServer);
            let (mut with, without) = (of_server(&spec), of_server(&plain));
            with.retain(|flag, _| !without.contains_key(flag));
            let path = "/etc/kubernetes/pki/encryption/config.yaml".to_owned();
            let reload = "encryption-provider-config-automatic-reload";
            assert_eq!(with, of([("encryption-provider-config", path), (reload, "true".to_owned())]));
        }
    }

    #[test]
    fn user_flags_come_last() {
        let mut spec = sample::cluster();
        let table = json!({"apiServer": {"extraArgs": {"v": 4, "authorization-mode": "Node"}}});
        spec.overrides.cluster = table.as_object().unwrap().clone();
        let flags = flags(&spec, &spec.nodes[0], Component::ApiServer);
        assert_eq!((flags["v"].as_str(), flags["authorization-mode"].as_str()), ("4", "Node"));
    }

    #[test]
    fn an_authorization_file_replaces_the_modes() {
        let mut spec = sample::cluster();
        let table = json!({"apiServer": {"extraArgs": {"authorization-config": "/etc/kubernetes/policies/a.yaml"}}});
        spec.overrides.cluster = table.as_object().unwrap().clone();
        assert!(!flags(&spec, &spec.nodes[0], Component::ApiServer).contains_key("authorization-mode"));
    }
}
