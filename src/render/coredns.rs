//! CoreDNS's configuration, and the part of its Deployment that the inventory decides.

use serde_json::{Value, json};

use crate::model::{
    spec::{
        cluster::ClusterSpec,
        coredns::{Resolver, Resources},
    },
    value::hex::sha256,
};

/// Annotations of its pods, with a digest of what kbootstrap has set. When the inventory no longer sets it, it goes back to
/// kubeadm's default once, and the annotation becomes [`RELEASED`].
pub const COREFILE: &str = "kbootstrap/corefile";
pub const RESOURCES: &str = "kbootstrap/resources";
pub const RELEASED: &str = "default";

/// The Corefile. Without settings, it has the effect of kubeadm's.
pub fn corefile(spec: &ClusterSpec) -> String {
    let (settings, domain) = (&spec.coredns, spec.dns_domain.as_str());
    let entries = settings.hosts.iter().flat_map(|(name, ips)| ips.iter().map(move |ip| format!("{ip} {name}")));
    // Without a file, the plugin would also read the pod's /etc/hosts.
    let hosts =
        (!settings.hosts.is_empty()).then(|| block("hosts /dev/null", entries.chain(["fallthrough".to_owned()])));
    let kubernetes = ["pods insecure", "fallthrough in-addr.arpa ip6.arpa", "ttl 30"];
    let mut main = vec![
        "errors".to_owned(),
        block("health", ["lameduck 5s".to_owned()]),
        "ready".to_owned(),
        block(&format!("kubernetes {domain} in-addr.arpa ip6.arpa"), kubernetes.map(str::to_owned)),
        "prometheus :9153".to_owned(),
        forward(&settings.forwarders),
        block("cache 30", ["success", "denial"].map(|kind| format!("disable {kind} {domain}"))),
    ];
    main.extend(hosts.clone().into_iter().chain(["loop", "reload", "loadbalance"].map(str::to_owned)));
    let stubs = settings.stub_zones.iter().map(|(zone, servers)| {
        let plugins = ["errors".to_owned(), "prometheus :9153".to_owned(), forward(servers), "cache 30".to_owned()];
        block(&format!("{zone}:53"), plugins.into_iter().chain(hosts.clone()))
    });
    std::iter::once(block(".:53", main)).chain(stubs).map(|server| server + "\n").collect()
}

fn forward(servers: &[Resolver]) -> String {
    let limit = "max_concurrent 1000".to_owned();
    if servers.is_empty() {
        return block("forward . /etc/resolv.conf", [limit]);
    }
    let servers: Vec<&str> = servers.iter().map(Resolver::as_str).collect();
    // That policy is the default. Without a second option, kubeadm takes a Corefile with one forwarder for its own, and
    // replaces it in an upgrade (`Default` in github.com/coredns/corefile-migration).
    block(&format!("forward . {}", servers.join(" ")), [limit, "policy random".to_owned()])
}

fn block(head: &str, parts: impl IntoIterator<Item = String>) -> String {
    let body: String = parts.into_iter().map(|part| format!("    {}\n", part.replace('\n', "\n    "))).collect();
    format!("{head} {{\n{body}}}")
}

/// As in a container.
pub fn resources(wanted: &Resources) -> Value {
    json!({"requests": {"cpu": wanted.cpu_request, "memory": wanted.memory_request}, "limits": {"memory": wanted.memory_limit}})
}

/// The annotations for what the inventory sets. With the first one, pods restart when the Corefile changes.
pub fn annotations(spec: &ClusterSpec) -> serde_json::Map<String, Value> {
    let corefile = spec.coredns.has_corefile().then(|| (COREFILE, corefile(spec)));
    let resources = spec.coredns.resources.as_ref().map(|wanted| (RESOURCES, resources(wanted).to_string()));
    corefile.into_iter().chain(resources).map(|(key, text)| (key.to_owned(), sha256(text).into())).collect()
}

/// The patch for `kubeadm upgrade`, which replaces the Deployment. `None` if there is nothing to keep.
pub fn patch(spec: &ClusterSpec) -> Option<Value> {
    let mut annotations = annotations(spec);
    if annotations.is_empty() {
        return None;
    }
    // The Corefile is applied at the end of the upgrade. Its digest then restarts the pods, so that they use it at once.
    annotations.entry(COREFILE).and_modify(|digest| *digest = "upgrading".into());
    let mut template = json!({"metadata": {"annotations": annotations}});
    if let Some(wanted) = &spec.coredns.resources {
        template["spec"] = json!({"containers": [{"name": "coredns", "resources": resources(wanted)}]});
    }
    Some(json!({"spec": {"template": template}}))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::render::sample;

    #[test]
    fn kubeadm_does_not_claim_that_pods_have_the_corefile() {
        let mut spec = sample::cluster();
        spec.coredns.forwarders = vec!["10.0.0.53".parse().unwrap()];
        let patched = &patch(&spec).unwrap()["spec"]["template"]["metadata"]["annotations"][COREFILE];
        assert!(patched.is_string() && *patched != annotations(&spec)[COREFILE]);
    }

    #[test]
    fn forwarders_zones_and_hosts() {
        let mut spec = sample::cluster();
        spec.coredns.forwarders = vec!["10.0.0.53".parse().unwrap()];
        spec.coredns.stub_zones.insert("corp.example".parse().unwrap(), vec!["[fd00::53]:5353".parse().unwrap()]);
        spec.coredns.hosts.insert("db.corp.example".parse().unwrap(), vec![[10, 0, 0, 7].into()]);
        insta::assert_snapshot!(corefile(&spec));
    }
}
