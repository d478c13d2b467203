//! `[coredns]`

use std::collections::BTreeMap;

use super::node::ip;
use crate::diag::Problem;
use crate::diag::toml::{At, Table, Value};
use crate::inventory::keys::elsewhere;
use crate::model::spec::coredns::{CorednsSpec, Cpu, Memory, Resolver, Resources};
use crate::model::value::invalid::Invalid;
use crate::model::value::name::DnsName;
use crate::model::value::net::Cidr;

/// CoreDNS doesn't start with more servers for one zone (`max` in plugin/forward/setup.go).
const MOST_SERVERS: usize = 15;

/// `domain` and `services` are the cluster's own.
pub fn coredns(mut table: Table<'_>, domain: &str, services: &Cidr) -> CorednsSpec {
    let servers = |value: &Value<'_>| servers(value, services);
    let is_own = |zone: &str| zone == domain || zone.ends_with(&format!(".{domain}"));
    let zones = table.table("stub-zones");
    for (zone, _) in zones.iter().flat_map(Table::entries).filter(|(zone, _)| is_own(zone.value)) {
        let problem = Problem::at(zone.span, format!("names in {domain} belong to the cluster's Services"));
        table.document().push(problem.hint("remove this zone"));
    }
    let addresses = |value: &Value<'_>| some(value).iter().filter_map(ip).map(|ip| ip.value).collect();
    let coredns = CorednsSpec {
        replicas: table.number("replicas", 1, 1000).and_then(|count| count.value.try_into().ok()),
        resources: resources(&mut table),
        forwarders: table
            .value("forwarders")
            .filter(|it| !it.is_empty_list())
            .map(|it| servers(&it))
            .unwrap_or_default(),
        stub_zones: zones.map(|zones| by_name(&zones, servers)).unwrap_or_default(),
        hosts: table.table("hosts").map(|hosts| by_name(&hosts, addresses)).unwrap_or_default(),
    };
    table.finish(elsewhere);
    coredns
}

/// `None` if no key for them is set.
fn resources(table: &mut Table<'_>) -> Option<Resources> {
    let cpu: Option<At<Cpu>> = table.parsed("cpu-request");
    let (request, limit): (Option<At<Memory>>, Option<At<Memory>>) =
        (table.parsed("memory-request"), table.parsed("memory-limit"));
    let span =
        limit.as_ref().or(request.as_ref()).map(|it| it.span.clone()).or(cpu.as_ref().map(|it| it.span.clone()))?;
    let usual = Resources::default();
    let (memory_request, memory_limit) =
        (request.map_or(usual.memory_request, |it| it.value), limit.map_or(usual.memory_limit, |it| it.value));
    if memory_request.exceeds(&memory_limit) {
        let problem =
            Problem::at(span, format!("the request of {memory_request} is above the limit of {memory_limit}"));
        table.document().push(problem.hint("set both `memory-request` and `memory-limit`"));
    }
    Some(Resources { cpu_request: cpu.map_or(usual.cpu_request, |it| it.value), memory_request, memory_limit })
}

fn by_name<T>(table: &Table<'_>, read: impl Fn(&Value<'_>) -> T) -> BTreeMap<DnsName, T> {
    let mut all = BTreeMap::new();
    for (key, value) in table.entries() {
        match DnsName::new(key.value) {
            Ok(_) if value.as_table().is_some() => {
                value.refuse(
                    &Invalid::new("a name with dots needs quotes")
                        .hint("write it like \"corp.example\" = \"10.0.0.53\""),
                );
            }
            Ok(name) => drop(all.insert(name, read(&value))),
            Err(why) => table.document().push(Problem::at(key.span, why.message()).maybe_hint(why.way_out())),
        }
    }
    all
}

fn servers(value: &Value<'_>, services: &Cidr) -> Vec<Resolver> {
    let all = some(value);
    if all.len() > MOST_SERVERS {
        value.refuse(&Invalid::new(format!("CoreDNS accepts at most {MOST_SERVERS} servers")).hint("remove some"));
    }
    let server = |value: &Value<'_>| {
        let server: Resolver = value.parsed()?.value;
        if server.is_coredns(services) {
            value.refuse(
                &Invalid::new(format!("{server} is CoreDNS itself")).hint("use a DNS server outside of the cluster"),
            );
        }
        Some(server)
    };
    all.iter().filter_map(server).collect()
}

/// One value, or a list that isn't empty.
fn some<'d>(value: &Value<'d>) -> Vec<Value<'d>> {
    if value.is_empty_list() {
        value.refuse(&Invalid::new("it needs at least one address").hint("add one, or remove this name"));
    }
    value.one_or_more()
}

#[cfg(test)]
mod tests {
    use crate::inventory::{Places, parse};

    #[test]
    fn coredns_does_not_forward_to_itself() {
        let is_valid = |cluster: &str, coredns: &str| {
            let node = "[[node]]\nname = 'a'\naddress = '10.0.0.1'\nrole = 'control-plane'";
            let text =
                format!("[cluster]\nname = 'a'\nkubernetes = '1.31.13'\n{cluster}\n[coredns]\n{coredns}\n{node}");
            parse("x.toml", &text, &Places::default()).is_ok()
        };
        assert!(!is_valid("", "forwarders = ['10.96.0.10']"));
        assert!(is_valid("", "stub-zones.consul = '10.96.0.53'"));
        assert!(is_valid("service-cidr = '10.32.0.0/16'", "forwarders = ['10.96.0.10']"));
        assert!(!is_valid("service-cidr = '10.32.0.0/16'", "stub-zones.a = '10.32.0.10:53'"));
    }
}
