//! What a cluster leaves on a node apart from its state: how to find it and how to remove it.

use super::rules;
use crate::{
    model::{
        spec::{
            cluster::{ClusterSpec, NetworkKind},
            etcd::EtcdLayout,
        },
        storage::backup::ArchiveName,
    },
    node::metrics,
    render::{
        containerd, cri_dockerd, crictl, endpoint, firewall, identity, network::LINKS, packages, proxy, schedule,
        security, virtual_ip, volumes,
    },
    shell,
    step::{apt, repository, write},
};

/// Shell functions that delete nothing through a mount.
pub(super) const FOLDERS: &str = include_str!("folders.sh");

/// Files and folders that belong only to kbootstrap or its pod network.
const OWN: &[&str] = &[
    "/etc/kbootstrap",
    crate::facts::listing::RESTORE,
    crate::node::restore::INCOMING,
    crate::node::PKI_DRAFT,
    crate::render::etcd::UNIT_PATH,
    crate::render::etcd::START_PATH,
    "/opt/kbootstrap",
    endpoint::UNIT_PATH,
    firewall::UNIT_PATH,
    virtual_ip::UNIT_PATH,
    metrics::UNIT_PATH,
    // Of the components `monitoring` and `logs`.
    "/run/kube-relay",
    "/var/lib/kube-logs",
    schedule::SERVICE_PATH,
    schedule::TIMER_PATH,
    volumes::SERVICE_PATH,
    volumes::TIMER_PATH,
    volumes::FOLDER,
    volumes::CACHE,
    "/run/kube-volume-backup",
    "/etc/sysctl.d/99-zz-kbootstrap.conf",
    "/etc/sysctl.d/10-kbootstrap.conf",
    "/etc/modules-load.d/kbootstrap.conf",
    packages::NEEDRESTART_PATH,
    proxy::APT_PATH,
    proxy::CONTAINERD_PATH,
    proxy::DOCKER_PATH,
    cri_dockerd::UNIT_PATH,
    "/etc/chrony/conf.d/kbootstrap.conf",
    "/etc/chrony/sources.d/kbootstrap.sources",
    "/etc/systemd/networkd.conf.d/kbootstrap.conf",
    "/etc/systemd/timesyncd.conf.d/kbootstrap.conf",
    // Only the files: containerd watches the folder of the first one.
    "/etc/cni/net.d/10-flannel.conflist",
    "/etc/cni/net.d/10-kuberouter.conflist",
    "/var/lib/cni/networks/cbr0",
    "/var/lib/cni/networks/kubernetes",
    "/var/lib/cni/flannel",
    "/run/flannel",
    crate::node::static_pods::rewrite::LAST_GOOD,
    security::POLICIES,
    crate::node::certificates::UNFINISHED,
];

/// Folders of the kubelet that may be links, or disks of their own.
const LOGS: &str = "/var/log/pods /var/log/containers";

/// Files that belong to the packages, and are removed with them.
const OF_PACKAGES: &[&str] = &[
    containerd::PATH,
    crictl::PATH,
    "/etc/apt/sources.list.d/kubernetes.list",
    "/etc/apt/keyrings/kubernetes-apt-keyring.gpg",
    repository::files::FOLDER,
];

/// Files of others that have lines from kbootstrap.
const WITH_LINES: &[&str] = &["/etc/hosts", "/etc/cloud/templates/hosts.debian.tmpl"];

/// Packages that kbootstrap holds on any node. With its replacement, a node may get another container runtime.
fn held(spec: &ClusterSpec) -> Vec<String> {
    let kinds = std::iter::once(spec.runtime.kind).chain(spec.nodes.iter().filter_map(|node| node.runtime));
    let runtimes = kinds.flat_map(|kind| packages::runtime(spec, kind));
    runtimes.chain(packages::kubernetes(spec)).map(|package| package.name).collect()
}

/// Read-only shell code that prints a line for each thing that exists.
pub fn finding(spec: &ClusterSpec, purge: bool) -> String {
    let own: Vec<&str> = OWN.iter().copied().chain([identity::PATH]).collect();
    let fate = if purge { "deleted".to_owned() } else { format!("moved to {}", write::ASIDE) };
    let mut parts = vec![
        FOLDERS.to_owned(),
        shell::function("kb_find_rules", &rules::finding()),
        shell::file(
            include_str!("clean/find.sh"),
            &[
                ("kb_own", &own.join(" ")),
                ("kb_logs", &LOGS),
                ("kb_audit", &security::AUDIT_LOGS),
                ("kb_audit_fate", &fate),
                ("kb_with_lines", &WITH_LINES.join(" ")),
                ("kb_links", &LINKS.join(" ")),
                ("kb_unit", &endpoint::UNIT),
                ("kb_packages", &held(spec).join(" ")),
            ],
        ),
    ];
    if purge {
        parts.push(secrets());
        parts.push(shell::file(include_str!("clean/find_purged.sh"), &[("kb_purged", &purged(spec).join(" "))]));
    }
    // What is missing is no error.
    parts.push(":".to_owned());
    parts.join("\n")
}

/// Packages to remove if the packages must go too. The container runtime stays, because others may use it.
fn purged(spec: &ClusterSpec) -> Vec<String> {
    let all = packages::kubernetes(spec).into_iter().chain(packages::endpoint(spec));
    all.map(|package| package.name).collect()
}

/// Shell code that removes all of it.
pub fn script(spec: &ClusterSpec, purge: bool) -> String {
    // Only `routed` has routes to other nodes' pods that don't use a pod network's link. All others disappear with their
    // links.
    let routed: Vec<String> = match spec.network.kind {
        NetworkKind::Routed => spec.pod_cidrs.iter().map(ToString::to_string).collect(),
        _ => Vec::new(),
    };
    let mut parts = vec![
        apt::FUNCTIONS.to_owned(),
        FOLDERS.to_owned(),
        shell::function("kb_remove_rules", &rules::removing()),
        shell::file(
            include_str!("clean/remove.sh"),
            &[
                ("kb_unit", &endpoint::UNIT),
                ("kb_firewall", &firewall::UNIT),
                ("kb_virtual_ip", &virtual_ip::UNIT),
                ("kb_cri", &cri_dockerd::UNIT),
                ("kb_metrics", &metrics::UNIT),
                ("kb_backups", &[schedule::TIMER, schedule::SERVICE, volumes::TIMER, volumes::SERVICE].join(" ")),
                ("kb_links", &LINKS.join(" ")),
                ("kb_routed", &routed.join(" ")),
                ("kb_with_lines", &WITH_LINES.join(" ")),
                ("kb_own", &OWN.join(" ")),
                ("kb_logs", &LOGS),
                ("kb_audit", &security::AUDIT_LOGS),
                ("kb_purge", &purge),
                ("kb_packages", &held(spec).join(" ")),
                ("kb_stamps", &write::STAMPS),
            ],
        ),
    ];
    if purge {
        parts.push(secrets());
        parts.push(shell::file(
            include_str!("clean/purge.sh"),
            &[("kb_purged", &purged(spec).join(" ")), ("kb_of_packages", &OF_PACKAGES.join(" "))],
        ));
    }
    parts.push(format!("rm -f {}", identity::PATH));
    parts.join("\n")
}

/// The shell function `kb_with_secrets`, which runs a command for each path with old keys, certificates, Secrets or etcd
/// data. Expects [`FOLDERS`].
pub(super) fn secrets() -> String {
    shell::file(
        include_str!("clean/secrets.sh"),
        &[
            ("kb_identity_file", &identity::PATH),
            ("kb_encrypted", &ArchiveName::SUFFIX),
            ("kb_service_data", &EtcdLayout::Service.data_folder()),
        ],
    )
}
