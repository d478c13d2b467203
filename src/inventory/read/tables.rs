//! Tables that appear once.

use std::collections::BTreeMap;

use super::ssh::path;
use crate::diag::Problem;
use crate::diag::toml::{At, Table, Value};
use crate::inventory::keys::elsewhere;
use crate::inventory::raw::{
    Authorization, Cluster, Encryption, Endpoint, Etcd, Firewall, Images, Network, Oidc, Overrides, Proxy, Security,
    Time,
};
use crate::inventory::{Places, owned};
use crate::model::spec::authorization::OnFailure;
use crate::model::spec::cluster::{EndpointKind, Mtu, NetworkKind, SecurityProfile};
use crate::model::spec::encryption::EncryptionProvider;
use crate::model::spec::etcd::EtcdLayout;
use crate::model::spec::mirror::{Mirror, RegistryName};
use crate::model::value::invalid::Invalid;
use crate::model::value::net::Cidr;

/// `[cluster]` without its endpoint, which was read before.
pub fn cluster(mut table: Table<'_>, places: &Places) -> Cluster {
    table.need("name", "`name = \"lab\"`");
    table.need("kubernetes", "the version, such as `kubernetes = \"1.37\"`");
    let (pod_cidrs, pods_refused) = cidrs(table.value("pod-cidr"));
    let (service_cidrs, services_refused) = cidrs(table.value("service-cidr"));
    let cluster = Cluster {
        name: table.parsed("name"),
        kubernetes: table.parsed("kubernetes"),
        pod_cidrs,
        service_cidrs,
        networks_refused: pods_refused || services_refused,
        node_mask_v4: table.number("node-mask", 1, 32),
        node_mask_v6: table.number("node-mask-v6", 1, 128),
        dns_domain: table.parsed("dns-domain"),
        extra_sans: table.list("extra-sans"),
        image_repository: table.parsed("image-repository"),
        playbook: path(&mut table, "playbook", places),
        ca: table.one_or_more("ca-sha256"),
    };
    table.finish(elsewhere);
    cluster
}

/// One or more networks, and whether any was refused.
fn cidrs(value: Option<Value<'_>>) -> (Vec<At<Cidr>>, bool) {
    let values = value.map(|value| value.one_or_more()).unwrap_or_default();
    let cidrs: Vec<At<Cidr>> = values.iter().filter_map(Value::parsed).collect();
    let refused = cidrs.len() < values.len();
    (cidrs, refused)
}

/// `[cluster.endpoint]`
pub fn endpoint(mut table: Table<'_>) -> Endpoint {
    let endpoint = Endpoint {
        kind: table.value("kind").and_then(|kind| endpoint_kind(&kind)),
        name: table.parsed("name"),
        port: table.number("port", 1, 65535),
        virtual_ip: table.value("virtual-ip").and_then(|value| super::node::ip(&value)),
    };
    if endpoint.kind.as_ref().is_some_and(|kind| kind.value == EndpointKind::External) {
        table.need("name", "the name of your load balancer, such as `name = \"api.example.com\"`");
    }
    table.finish(elsewhere);
    endpoint
}

fn endpoint_kind(value: &Value<'_>) -> Option<At<EndpointKind>> {
    if value.as_text() == Some("vip") {
        let why = Invalid::new("a virtual IP is not a kind of endpoint: nodes keep their local proxies");
        value.refuse(&why.hint("replace this line with the address: `virtual-ip = \"10.0.0.10\"`"));
        return None;
    }
    value.choice(&[("local-proxy", EndpointKind::LocalProxy), ("external", EndpointKind::External)])
}

/// `[proxy]`
pub fn proxy(mut table: Table<'_>) -> Proxy {
    table.need("url", "`url = \"http://proxy.example.com:3128\"`");
    let proxy = Proxy { url: table.parsed("url"), no_proxy: table.list("no-proxy") };
    table.finish(elsewhere);
    proxy
}

/// `[images]`
pub fn images(mut table: Table<'_>, places: &Places) -> Images {
    let has_login = table.find(&["credentials"]).is_some();
    let images = Images {
        mirrors: table.table("mirrors").map(|table| mirrors(&table, has_login)).unwrap_or_default(),
        ca: path(&mut table, "ca", places),
        credentials: path(&mut table, "credentials", places),
    };
    for key in ["ca", "credentials"] {
        if let (Some((span, _)), None) = (table.find(&[key]), table.find(&["mirrors"])) {
            let problem = Problem::at(span, format!("`{key}` has no effect without `mirrors`"));
            table.document().push(problem.hint("add mirrors = { \"docker.io\" = \"https://registry.example.com\" }"));
        }
    }
    table.finish(elsewhere);
    images
}

fn mirrors(table: &Table<'_>, has_login: bool) -> BTreeMap<RegistryName, Mirror> {
    let mut mirrors = BTreeMap::new();
    for (key, value) in table.entries() {
        let mirror = value.parsed::<Mirror>();
        if has_login && mirror.as_ref().is_some_and(|mirror| !mirror.value.is_encrypted()) {
            let why = Invalid::new("nodes would send the password unencrypted");
            value.refuse(&why.hint("use https://, or remove `credentials`"));
        }
        match RegistryName::new(key.value) {
            Ok(registry) => mirrors.extend(mirror.map(|mirror| (registry, mirror.value))),
            Err(why) => {
                table.document().push(Problem::at(key.span, why.message()).maybe_hint(why.way_out()));
            }
        }
    }
    mirrors
}

/// `[network]`
pub fn network(mut table: Table<'_>) -> Network {
    let kinds = [("flannel", NetworkKind::Flannel), ("routed", NetworkKind::Routed), ("none", NetworkKind::None)];
    let value = table.value("mtu");
    let mtu = value.as_ref().and_then(|value| {
        let bytes = value.number(0, u64::from(u16::MAX))?;
        match Mtu::new(u16::try_from(bytes.value).ok()?) {
            Ok(mtu) => Some(bytes.map(|_| mtu)),
            Err(why) => {
                value.refuse(&why);
                None
            }
        }
    });
    let network = Network {
        kind: table.choice("kind", &kinds),
        mtu,
        flannel: table.parsed("flannel"),
        kube_router: table.parsed("kube-router"),
        kube_proxy: table.boolean("kube-proxy"),
        ports: table.value("ports").map(|value| ports(&value)),
    };
    let kind = network.kind.as_ref().map(|kind| kind.value).unwrap_or_default();
    let idle = [
        network.flannel.as_ref().filter(|_| kind != NetworkKind::Flannel),
        network.kube_router.as_ref().filter(|_| kind == NetworkKind::None),
    ];
    for tag in idle.into_iter().flatten() {
        let problem = Problem::at(tag.span.clone(), "this network kind doesn't use it, so the version has no effect");
        table.document().push(problem.hint("remove it"));
    }
    table.finish(elsewhere);
    network
}

fn ports(value: &Value<'_>) -> At<Vec<u16>> {
    let port = |port: &Value<'_>| u16::try_from(port.number(1, u16::MAX.into())?.value).ok();
    let ports: Vec<u16> = value.one_or_more().iter().filter_map(port).collect();
    // A rule of iptables takes 15.
    if ports.len() > 15 {
        value.refuse(&Invalid::new("these are more than 15 ports").hint("open the others with rules of your own"));
    }
    At { value: ports, span: value.span() }
}

/// `[firewall]`
pub fn firewall(mut table: Table<'_>) -> Firewall {
    let firewall = Firewall { manage: table.boolean("manage") };
    table.finish(elsewhere);
    firewall
}

/// `[time]`
pub fn time(mut table: Table<'_>) -> Time {
    let time = Time { manage: table.boolean("manage"), servers: table.list("servers") };
    if let (Some(At { value: false, span }), Some(server)) = (&time.manage, time.servers.first()) {
        let problem = Problem::at(server.span.clone(), "`servers` has no effect with `manage = false`");
        table.document().push(problem.other(span.clone(), "set here").hint("remove one of the two"));
    }
    table.finish(elsewhere);
    time
}

/// `[etcd]`
pub fn etcd(mut table: Table<'_>) -> Etcd {
    let layouts = [("stacked", EtcdLayout::Stacked), ("service", EtcdLayout::Service)];
    let etcd = Etcd { layout: table.choice("layout", &layouts) };
    table.finish(elsewhere);
    etcd
}

/// `[encryption]`
pub fn encryption(mut table: Table<'_>) -> Encryption {
    let encryption = Encryption { provider: table.choice("provider", &[("secretbox", EncryptionProvider::Secretbox)]) };
    table.finish(elsewhere);
    encryption
}

/// `[security]`
pub fn security(mut table: Table<'_>) -> Security {
    let profiles =
        [("baseline", SecurityProfile::Baseline), ("cis", SecurityProfile::Cis), ("none", SecurityProfile::None)];
    let security = Security { profile: table.choice("profile", &profiles) };
    table.finish(elsewhere);
    security
}

/// `[oidc]`
pub fn oidc(mut table: Table<'_>, places: &Places) -> Oidc {
    table.need("issuer", "`issuer = \"https://login.example.com\"`, the URL of your identity provider");
    table.need("client-id", "`client-id = \"kubernetes\"`, as your identity provider calls this cluster");
    let oidc = Oidc {
        issuer: table.parsed("issuer"),
        client_id: table.parsed("client-id"),
        username_claim: table.parsed("username-claim"),
        username_prefix: table.parsed("username-prefix"),
        groups_claim: table.parsed("groups-claim"),
        groups_prefix: table.parsed("groups-prefix"),
        ca: path(&mut table, "ca", places),
    };
    table.finish(elsewhere);
    oidc
}

/// `[authorization]`
pub fn authorization(mut table: Table<'_>, places: &Places) -> Authorization {
    table.need("webhook", "`webhook = \"https://access.example.com/authorize\"`, the URL that API servers ask");
    let authorization = Authorization {
        webhook: table.parsed("webhook"),
        on_failure: table.choice("on-failure", &[("deny", OnFailure::Deny), ("rbac", OnFailure::Rbac)]),
        ca: path(&mut table, "ca", places),
    };
    table.finish(elsewhere);
    authorization
}

/// `[override.*]`
pub fn overrides(mut table: Table<'_>) -> Overrides {
    let mut json = |key| {
        let table: Option<Table<'_>> = table.table(key);
        if let Some(table) = &table {
            owned::check(key, table);
        }
        table.and_then(|table| table.json()).unwrap_or_default()
    };
    let overrides = Overrides {
        cluster: json("cluster"),
        kubelet: json("kubelet"),
        kube_proxy: json("kube-proxy"),
        containerd: json("containerd"),
        audit_policy: json("audit-policy"),
        admission: json("admission"),
    };
    table.finish(elsewhere);
    overrides
}
