//! The names that `{ from = NAME }` accepts in a playbook.

/// The type of a value. Each field accepts one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shape {
    /// The content of a file.
    Text,
    /// Lines, or a list of words.
    Lines,
    /// Kernel parameters.
    Sysctls,
    Packages,
    Repository,
    Images,
    Urls,
}

impl Shape {
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Text => "text",
            Self::Lines => "lines",
            Self::Sysctls => "sysctls",
            Self::Packages => "packages",
            Self::Repository => "repository",
            Self::Images => "images",
            Self::Urls => "urls",
        }
    }
}

macro_rules! names {
    ($($variant:ident, $text:literal, $shape:ident, $about:literal;)+) => {
        /// A value that kbootstrap computes.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum Name {
            $(#[doc = $about] $variant,)+
        }

        impl Name {
            pub const ALL: &'static [Self] = &[$(Self::$variant,)+];

            /// The name in playbooks.
            pub const fn as_str(self) -> &'static str {
                match self { $(Self::$variant => $text,)+ }
            }

            pub const fn shape(self) -> Shape {
                match self { $(Self::$variant => Shape::$shape,)+ }
            }

            /// What it is, in one line.
            pub const fn about(self) -> &'static str {
                match self { $(Self::$variant => $about,)+ }
            }
        }
    };
}

names! {
    AddonImages, "addon-images", Images, "The images of kube-proxy and CoreDNS.";
    AptProxy, "apt-proxy", Text, "The proxy for apt; no file without a proxy.";
    BackupPackages, "backup-packages", Packages, "The tool that encrypts scheduled backups; empty without a backup schedule.";
    BasePackages, "base-packages", Packages, "Tools that kubelet, kubeadm and kbootstrap need.";
    ClusterCa, "cluster-ca", Text, "The cluster's CA certificate; known once it is created.";
    ClusterFormat, "cluster-format", Text, "The version of kbootstrap, and the number of the format that it stores.";
    ClusterIdentity, "cluster-identity", Text, "The cluster's identity, stored on every node; known once it is created.";
    ContainerdConfig, "containerd-config", Text, "containerd's config.toml, merged with [override.containerd].";
    ContainerdProxy, "containerd-proxy", Text, "The proxy for the systemd unit of containerd or Docker; no file without a proxy.";
    CriDockerdUnit, "cri-dockerd-unit", Text, "The systemd unit of cri-dockerd.";
    CrictlConfig, "crictl-config", Text, "crictl.yaml for the container runtime.";
    EndpointConfig, "endpoint-config", Text, "The local proxy's haproxy.cfg.";
    EndpointPackages, "endpoint-packages", Packages, "Packages for the local proxy; empty with an external endpoint.";
    EndpointUnit, "endpoint-unit", Text, "The local proxy's systemd unit.";
    FirewallScript, "firewall-script", Text, "Opens the cluster's ports in the node's own firewall, and closes them.";
    FirewallUnit, "firewall-unit", Text, "The systemd unit that runs that script.";
    HostsLines, "hosts-lines", Lines, "/etc/hosts lines for the node's name and, with the local proxy, the endpoint's.";
    Images, "images", Images, "The images that kubeadm needs to start Kubernetes on the node.";
    KernelModules, "kernel-modules", Lines, "Kernel modules that the container runtime and the pod network need.";
    KernelSysctls, "kernel-sysctls", Sysctls, "Kernel parameters that Kubernetes and the pod network need.";
    KubernetesPackages, "kubernetes-packages", Packages, "kubelet, kubeadm, kubectl and related packages.";
    KubernetesRepository, "kubernetes-repository", Repository, "The Kubernetes package repository and its signing key.";
    MetricsScript, "metrics-script", Text, "Writes metrics of certificates and backups, for the component monitoring.";
    NeedrestartConfig, "needrestart-config", Text, "Excludes Kubernetes services from automatic restarts.";
    NetworkImages, "network-images", Images, "The pod network's images; empty with `kind = \"none\"` in `[network]`.";
    RegistryUrls, "registry-urls", Urls, "URLs of the registries that the images come from.";
    RuntimePackages, "runtime-packages", Packages, "The container runtime.";
    TimePackages, "time-packages", Packages, "A time daemon; empty with `manage = false` in [time].";
    VolumeBackupPackages, "volume-backup-packages", Packages, "restic; empty without `[backup.volumes]`.";
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_sorted_and_described() {
        assert!(Name::ALL.is_sorted_by_key(|name| name.as_str()));
        assert!(Name::ALL.iter().all(|name| name.about().ends_with('.')));
    }
}
