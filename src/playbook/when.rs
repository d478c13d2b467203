//! `when`: a fixed set of conditions, decided before the plan is shown.

use std::sync::LazyLock;

use crate::{
    diag::{
        Problem,
        toml::{At, Table, Value},
    },
    model::{
        kubernetes::release::Minor,
        platform::component,
        run::step::Only,
        spec::{
            cluster::{ClusterSpec, EndpointKind, NetworkKind, RuntimeKind},
            node::{NodeSpec, Role},
        },
    },
};

/// Which nodes of which clusters a step applies to. An empty list matches any value; all lists must match.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct When {
    pub role: Vec<Role>,
    /// Conditions that depend on the machine's facts.
    pub machine: Only,
    pub runtime: Vec<RuntimeKind>,
    /// Whether the inventory names its own cri-dockerd.
    pub own_cri_dockerd: Option<bool>,
    /// Minor versions.
    pub kubernetes: Vec<u16>,
    pub endpoint: Vec<EndpointKind>,
    pub network: Vec<NetworkKind>,
    /// Whether kbootstrap manages time synchronisation.
    pub time_managed: Option<bool>,
    /// Whether kbootstrap manages the nodes' own firewalls.
    pub firewall_managed: Option<bool>,
    /// Whether the inventory has a virtual IP.
    pub virtual_ip: Option<bool>,
    /// The inventory must have one of these components.
    pub component: Vec<String>,
}

const OS: [(&str, &str); 7] = [
    ("debian", "debian"),
    ("debian-12", "debian-12"),
    ("debian-13", "debian-13"),
    ("ubuntu", "ubuntu"),
    ("ubuntu-22.04", "ubuntu-22.04"),
    ("ubuntu-24.04", "ubuntu-24.04"),
    ("ubuntu-26.04", "ubuntu-26.04"),
];

const MANAGED: [(&str, bool); 2] = [("managed", true), ("unmanaged", false)];

impl When {
    /// Reads the table `when`; errors are added to the document.
    pub fn read(mut table: Table<'_>) -> Self {
        let texts = |words: Vec<&str>| words.into_iter().map(str::to_owned).collect();
        static COMPONENTS: LazyLock<Vec<String>> = LazyLock::new(component::files::names);
        let components: Vec<(&str, &str)> = COMPONENTS.iter().map(|name| (name.as_str(), name.as_str())).collect();
        let when = Self {
            role: words(&mut table, "role", &[("control-plane", Role::ControlPlane), ("worker", Role::Worker)]),
            machine: Only {
                os: texts(words(&mut table, "os", &OS)),
                arch: texts(words(&mut table, "arch", &[("amd64", "amd64"), ("arm64", "arm64")])),
            },
            runtime: words(&mut table, "runtime", &RuntimeKind::WORDS),
            own_cri_dockerd: table.choice("cri-dockerd", &[("own", true), ("published", false)]).map(|at| at.value),
            kubernetes: all(&mut table, "kubernetes", |value| value.parsed())
                .into_iter()
                .map(|Minor(minor)| minor)
                .collect(),
            endpoint: words(
                &mut table,
                "endpoint",
                &[("local-proxy", EndpointKind::LocalProxy), ("external", EndpointKind::External)],
            ),
            network: words(
                &mut table,
                "network",
                &[("flannel", NetworkKind::Flannel), ("routed", NetworkKind::Routed), ("none", NetworkKind::None)],
            ),
            time_managed: table.choice("time", &MANAGED).map(|at| at.value),
            firewall_managed: table.choice("firewall", &MANAGED).map(|at| at.value),
            virtual_ip: table.choice("virtual-ip", &[("set", true), ("unset", false)]).map(|at| at.value),
            component: texts(words(&mut table, "component", &components)),
        };
        table.finish(|_| None);
        when
    }

    /// Each condition in words, such as `role control-plane`.
    pub fn words(&self) -> Vec<String> {
        fn list<T: ToString>(name: &str, words: impl IntoIterator<Item = T>) -> Option<String> {
            let words: Vec<String> = words.into_iter().map(|word| word.to_string()).collect();
            (!words.is_empty()).then(|| format!("{name} {}", words.join(" or ")))
        }
        let managed = |is: Option<bool>| is.map(|is| if is { "managed" } else { "unmanaged" });
        [
            list("role", &self.role),
            list("os", &self.machine.os),
            list("arch", &self.machine.arch),
            list("runtime", &self.runtime),
            list("cri-dockerd", self.own_cri_dockerd.map(|is| if is { "own" } else { "published" })),
            list("kubernetes", self.kubernetes.iter().map(|minor| format!("1.{minor}"))),
            list("endpoint", &self.endpoint),
            list("network", &self.network),
            list("time", managed(self.time_managed)),
            list("firewall", managed(self.firewall_managed)),
            list("virtual-ip", self.virtual_ip.map(|is| if is { "set" } else { "unset" })),
            list("component", &self.component),
        ]
        .into_iter()
        .flatten()
        .collect()
    }

    /// Whether the conditions on the inventory hold. Those on the machine stay with the step.
    pub fn holds(&self, spec: &ClusterSpec, node: Option<&NodeSpec>) -> bool {
        fn fits<T: PartialEq>(list: &[T], value: &T) -> bool {
            list.is_empty() || list.contains(value)
        }
        node.is_none_or(|node| fits(&self.role, &node.role) && fits(&self.runtime, &spec.runtime_of(node)))
            && self.own_cri_dockerd.is_none_or(|own| own == spec.runtime.cri_dockerd.is_some())
            && fits(&self.kubernetes, &spec.kubernetes().minor())
            && fits(&self.endpoint, &spec.endpoint.kind)
            && fits(&self.network, &spec.network.kind)
            && self.time_managed.is_none_or(|managed| managed == spec.time.manage)
            && self.firewall_managed.is_none_or(|managed| managed == spec.firewall.manage)
            && self.virtual_ip.is_none_or(|set| set == spec.endpoint.virtual_ip.is_some())
            && (self.component.is_empty() || self.component.iter().any(|name| spec.has_component(name)))
    }
}

/// One word or a list of words.
fn words<T: Copy>(table: &mut Table<'_>, key: &'static str, known: &[(&'static str, T)]) -> Vec<T> {
    all(table, key, |value| value.choice(known))
}

/// One value or a list of values.
fn all<T>(table: &mut Table<'_>, key: &'static str, read: impl Fn(&Value<'_>) -> Option<At<T>>) -> Vec<T> {
    let Some(value) = table.value(key) else { return Vec::new() };
    let values = value.one_or_more();
    if values.is_empty() {
        // An empty list would match anything, the opposite of what it says.
        let problem = Problem::at(value.span(), format!("{}: an empty condition never matches", value.path()));
        table.document().push(problem.hint("add at least one value, or remove the condition"));
    }
    values.iter().filter_map(read).map(|at| at.value).collect()
}
