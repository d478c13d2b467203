//! Sample clusters for the tests in this folder.

use std::net::IpAddr;

use crate::model::kubernetes::release::Release;
use crate::model::spec::ca::CaFile;
use crate::model::spec::cluster::ClusterSpec;
use crate::model::spec::node::{NodeSpec, Role};
use crate::model::spec::oidc::{ClaimMapping, Issuer, NamePrefix, OidcSpec, TokenText};
use crate::model::value::name::{ClusterName, NodeName};
use crate::model::value::net::Families;

/// Three control planes and two workers with default settings and Kubernetes 1.30.14.
pub fn cluster() -> ClusterSpec {
    of_version("1.30.14")
}

/// The same cluster with another version.
pub fn of_version(version: &str) -> ClusterSpec {
    let node = |name: &str, last: u8, role: Role| {
        NodeSpec::new(NodeName::new(name).unwrap(), IpAddr::from([10, 77, 0, last]), role)
    };
    let nodes = vec![
        node("cp1", 11, Role::ControlPlane),
        node("cp2", 12, Role::ControlPlane),
        node("cp3", 13, Role::ControlPlane),
        node("w1", 21, Role::Worker),
        node("w2", 22, Role::Worker),
    ];
    let release = Release::of(version.parse().unwrap()).unwrap();
    ClusterSpec::new(ClusterName::new("demo").unwrap(), release, nodes)
}

/// An identity provider with its own CA, whose users have no prefix.
pub fn oidc() -> OidcSpec {
    let mapping = |claim: &str, prefix: &str| ClaimMapping {
        claim: TokenText::new(claim).unwrap(),
        prefix: NamePrefix::new(prefix).unwrap(),
    };
    OidcSpec {
        issuer: Issuer::new("https://login.example.com/").unwrap(),
        client_id: TokenText::new("kubernetes").unwrap(),
        username: mapping("email", ""),
        groups: mapping("groups", "oidc:"),
        ca: Some(CaFile {
            path: "ca.crt".into(),
            pem: Some("-----BEGIN CERTIFICATE-----\nMII=\n-----END CERTIFICATE-----\n".to_owned()),
        }),
    }
}

/// The same cluster with IPv4 and IPv6.
pub fn dual_stack() -> ClusterSpec {
    let mut spec = cluster();
    let both = |v4: &str, v6: &str| Families::new([v4.parse().unwrap(), v6.parse().unwrap()]).unwrap();
    spec.pod_cidrs = both("10.244.0.0/16", "fd00:10:244::/56");
    spec.service_cidrs = both("10.96.0.0/12", "fd00:10:96::/112");
    for node in &mut spec.nodes {
        let v4 = node.node_ip();
        let v6: IpAddr = format!("fd00:77::{}", v4.to_string().rsplit('.').next().unwrap()).parse().unwrap();
        node.node_ips = Families::new([v4, v6]).unwrap();
    }
    spec
}
