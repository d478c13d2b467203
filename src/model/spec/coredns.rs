//! The settings of CoreDNS. What the inventory doesn't set is left to kubeadm and the user.

use std::{
    collections::BTreeMap,
    net::{IpAddr, SocketAddr},
};

use serde::Serialize;

use crate::model::value::net::Cidr;
use crate::model::{
    kubernetes::quantity::Quantity,
    value::{
        invalid::{Invalid, checked_text},
        name::DnsName,
    },
};

/// `[coredns]`
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct CorednsSpec {
    pub replicas: Option<u32>,
    pub resources: Option<Resources>,
    /// The servers for names outside the cluster; empty for those of the nodes.
    pub forwarders: Vec<Resolver>,
    /// Domains with their own servers.
    pub stub_zones: BTreeMap<DnsName, Vec<Resolver>>,
    pub hosts: BTreeMap<DnsName, Vec<IpAddr>>,
}

impl CorednsSpec {
    /// Whether kbootstrap writes the Corefile.
    pub fn has_corefile(&self) -> bool {
        !self.forwarders.is_empty() || !self.stub_zones.is_empty() || !self.hosts.is_empty()
    }
}

/// The resources of each replica.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Resources {
    pub cpu_request: Cpu,
    pub memory_request: Memory,
    pub memory_limit: Memory,
}

impl Default for Resources {
    /// kubeadm's.
    fn default() -> Self {
        Self {
            cpu_request: Cpu("100m".into()),
            memory_request: Memory("70Mi".into()),
            memory_limit: Memory("170Mi".into()),
        }
    }
}

/// An amount of CPU. Like [`Memory`], it refuses what can only be a mistaken unit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cpu(String);
checked_text!(Cpu);

impl Cpu {
    fn check(text: &str) -> Result<(), Invalid> {
        between(text, "1m", "16")
    }
}

/// An amount of memory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Memory(String);
checked_text!(Memory);

impl Memory {
    fn check(text: &str) -> Result<(), Invalid> {
        between(text, "32Mi", "64Gi")
    }

    pub fn exceeds(&self, other: &Self) -> bool {
        Quantity::parse(&self.0) > Quantity::parse(&other.0)
    }
}

fn between(text: &str, least: &str, most: &str) -> Result<(), Invalid> {
    if (Quantity::parse(least)..=Quantity::parse(most)).contains(&Quantity::parse(text)) {
        return Ok(());
    }
    let why = Invalid::new(format!("`{}` is not an amount from {least} to {most}", text.escape_debug()));
    Err(why.hint("write it as in a pod's resources: \"250m\" of CPU, \"512Mi\" of memory"))
}

/// A DNS server: an IP, with a port if that isn't 53.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Resolver(String);
checked_text!(Resolver);

fn ip_of(text: &str) -> Option<IpAddr> {
    text.parse().or_else(|_| text.parse::<SocketAddr>().map(|address| address.ip())).ok()
}

impl Resolver {
    /// Whether it's the Service of CoreDNS, which kubeadm gives the tenth address of the service network.
    pub fn is_coredns(&self, services: &Cidr) -> bool {
        ip_of(&self.0).is_some_and(|ip| services.index_of(ip) == Some(10))
    }

    fn check(text: &str) -> Result<(), Invalid> {
        match ip_of(text) {
            Some(ip) if ip.is_loopback() || ip.is_unspecified() => {
                Err(Invalid::new(format!("in a pod, {ip} is the pod itself"))
                    .hint("use an address that pods can reach"))
            }
            Some(_) => Ok(()),
            None => Err(Invalid::new(format!("`{}` is not the IP of a DNS server", text.escape_debug()))
                .hint("write it like \"10.0.0.53\", \"10.0.0.53:5353\" or \"[fd00::53]:5353\"")),
        }
    }
}
