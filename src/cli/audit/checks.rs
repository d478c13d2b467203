//! The checks of the CIS Kubernetes Benchmark 1.11 that apply to clusters of kbootstrap, as data.

use crate::{facts::listing::CNI, render::static_pods::Component};

/// One check.
#[derive(Clone, Copy, Debug)]
pub struct Check {
    /// Its number in the benchmark.
    pub id: &'static str,
    pub place: Place,
    /// The name of a flag, the JSON pointer to a field, the path of a file or folder, or a name for the value.
    pub key: &'static str,
    pub wanted: Wanted,
    /// Why our clusters may deviate from it.
    pub reason: Option<&'static str>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Place {
    /// Flags of a component.
    Flag(Component),
    /// Fields of kubelet's configuration, and the flag that overrides each.
    Kubelet(&'static str),
    /// Mode and owner of a file or folder.
    File,
    /// Mode and owner of everything in a folder whose name matches this pattern.
    Files(&'static str),
    /// The authorizers of the API server, from its flag or from the file that replaces it.
    Authorizers,
    /// What encrypts new Secrets: `identity`, or the name of a key.
    Encryption,
    /// What a command prints on the node.
    Output(&'static str),
}

#[derive(Clone, Copy, Debug)]
pub enum Wanted {
    Set,
    Unset,
    Is(&'static str),
    IsOrUnset(&'static str),
    /// Unset counts, too.
    IsNot(&'static str),
    /// A list with this element.
    Has(&'static str),
    /// A list without this element. Unset counts, too.
    Lacks(&'static str),
    AtLeast(u32),
    /// One of these.
    Among(&'static [&'static str]),
    /// A list of strong cipher suites.
    Ciphers,
    /// No more permissions than these.
    Mode(u32),
    Owner(&'static str),
}

use Component::{ApiServer, ControllerManager, Etcd, Scheduler};
use Place::{Authorizers, Encryption, File, Files, Flag, Kubelet, Output};
use Wanted::{Among, AtLeast, Ciphers, Has, Is, IsNot, IsOrUnset, Lacks, Mode, Owner, Set, Unset};

const fn check(id: &'static str, place: Place, key: &'static str, wanted: Wanted) -> Check {
    Check { id, place, key, wanted, reason: None }
}

impl Check {
    /// The check may fail, for this reason.
    const fn unless(self, reason: &'static str) -> Self {
        Self { reason: Some(reason), ..self }
    }
}

const ROOT: &str = "root:root";
const PKI: &str = "/etc/kubernetes/pki";
/// kubelet's configuration.
pub const CONFIG: &str = "/var/lib/kubelet/config.yaml";
const CIS: &str = "it may refuse or delay pods; `profile = \"cis\"` in [security] turns it on";

#[rustfmt::skip]
pub const CHECKS: &[Check] = &[
    check("1.1.1", File, "/etc/kubernetes/manifests/kube-apiserver.yaml", Mode(0o600)),
    check("1.1.2", File, "/etc/kubernetes/manifests/kube-apiserver.yaml", Owner(ROOT)),
    check("1.1.3", File, "/etc/kubernetes/manifests/kube-controller-manager.yaml", Mode(0o600)),
    check("1.1.4", File, "/etc/kubernetes/manifests/kube-controller-manager.yaml", Owner(ROOT)),
    check("1.1.5", File, "/etc/kubernetes/manifests/kube-scheduler.yaml", Mode(0o600)),
    check("1.1.6", File, "/etc/kubernetes/manifests/kube-scheduler.yaml", Owner(ROOT)),
    check("1.1.7", File, "/etc/kubernetes/manifests/etcd.yaml", Mode(0o600)),
    check("1.1.8", File, "/etc/kubernetes/manifests/etcd.yaml", Owner(ROOT)),
    check("1.1.9", Files("*.conf*"), CNI, Mode(0o600)).unless("the settings of a pod network aren't secret"),
    check("1.1.9", Files("*kubeconfig*"), CNI, Mode(0o600)),
    check("1.1.10", Files("*"), CNI, Owner(ROOT)),
    check("1.1.11", File, "/var/lib/etcd", Mode(0o700)),
    check("1.1.11", File, "/var/lib/kbootstrap/etcd", Mode(0o700)),
    check("1.1.12", File, "/var/lib/etcd", Owner("etcd:etcd")).unless("kubeadm runs etcd as root, in a container"),
    check("1.1.12", File, "/var/lib/kbootstrap/etcd", Owner("kbootstrap-etcd:kbootstrap-etcd")),
    check("1.1.13", File, "/etc/kubernetes/admin.conf", Mode(0o600)),
    check("1.1.13", File, "/etc/kubernetes/super-admin.conf", Mode(0o600)),
    check("1.1.14", File, "/etc/kubernetes/admin.conf", Owner(ROOT)),
    check("1.1.14", File, "/etc/kubernetes/super-admin.conf", Owner(ROOT)),
    check("1.1.15", File, "/etc/kubernetes/scheduler.conf", Mode(0o600)),
    check("1.1.16", File, "/etc/kubernetes/scheduler.conf", Owner(ROOT)),
    check("1.1.17", File, "/etc/kubernetes/controller-manager.conf", Mode(0o600)),
    check("1.1.18", File, "/etc/kubernetes/controller-manager.conf", Owner(ROOT)),
    check("1.1.19", Files("*"), PKI, Owner(ROOT)),
    check("1.1.20", Files("*.crt"), PKI, Mode(0o644)),
    check("1.1.21", Files("*.key"), PKI, Mode(0o600)),
    check("1.1.21", Files("*.key"), "/etc/kbootstrap", Mode(0o600)),
    check("1.2.1", Flag(ApiServer), "anonymous-auth", Is("false"))
        .unless("health checks of kubeadm and kubelet are anonymous, and RBAC allows little else"),
    check("1.2.2", Flag(ApiServer), "token-auth-file", Unset),
    check("1.2.3", Flag(ApiServer), "enable-admission-plugins", Has("DenyServiceExternalIPs"))
        .unless("clusters without a load balancer use external IPs, and RBAC decides who may create Services"),
    check("1.2.4", Flag(ApiServer), "kubelet-client-certificate", Set),
    check("1.2.4", Flag(ApiServer), "kubelet-client-key", Set),
    check("1.2.5", Flag(ApiServer), "kubelet-certificate-authority", Set),
    check("1.2.6", Authorizers, "authorization-mode", Lacks("AlwaysAllow")),
    check("1.2.7", Authorizers, "authorization-mode", Has("Node")),
    check("1.2.8", Authorizers, "authorization-mode", Has("RBAC")),
    check("1.2.9", Flag(ApiServer), "enable-admission-plugins", Has("EventRateLimit")).unless(CIS),
    check("1.2.10", Flag(ApiServer), "enable-admission-plugins", Lacks("AlwaysAdmit")),
    check("1.2.11", Flag(ApiServer), "enable-admission-plugins", Has("AlwaysPullImages")).unless(CIS),
    check("1.2.12", Flag(ApiServer), "disable-admission-plugins", Lacks("ServiceAccount")),
    check("1.2.13", Flag(ApiServer), "disable-admission-plugins", Lacks("NamespaceLifecycle")),
    check("1.2.14", Flag(ApiServer), "enable-admission-plugins", Has("NodeRestriction")),
    check("1.2.15", Flag(ApiServer), "profiling", Is("false")),
    check("1.2.16", Flag(ApiServer), "audit-log-path", Set),
    check("1.2.17", Flag(ApiServer), "audit-log-maxage", AtLeast(30)),
    check("1.2.18", Flag(ApiServer), "audit-log-maxbackup", AtLeast(10)),
    check("1.2.19", Flag(ApiServer), "audit-log-maxsize", AtLeast(100)),
    check("1.2.21", Flag(ApiServer), "service-account-lookup", IsNot("false")),
    check("1.2.22", Flag(ApiServer), "service-account-key-file", Set),
    check("1.2.23", Flag(ApiServer), "etcd-certfile", Set),
    check("1.2.23", Flag(ApiServer), "etcd-keyfile", Set),
    check("1.2.24", Flag(ApiServer), "tls-cert-file", Set),
    check("1.2.24", Flag(ApiServer), "tls-private-key-file", Set),
    check("1.2.25", Flag(ApiServer), "client-ca-file", Set),
    check("1.2.26", Flag(ApiServer), "etcd-cafile", Set),
    check("1.2.27", Flag(ApiServer), "encryption-provider-config", Set)
        .unless("it can't be turned off again; `provider = \"secretbox\"` in [encryption] turns it on"),
    check("1.2.28", Encryption, "encryption provider", IsNot("identity")),
    check("1.2.29", Flag(ApiServer), "tls-cipher-suites", Ciphers),
    check("1.2.30", Flag(ApiServer), "service-account-extend-token-expiration", Is("false"))
        .unless("programs that read their token only once lose access; `profile = \"cis\"` in [security] turns it on"),
    check("1.3.1", Flag(ControllerManager), "terminated-pod-gc-threshold", Set),
    check("1.3.2", Flag(ControllerManager), "profiling", Is("false")),
    check("1.3.3", Flag(ControllerManager), "use-service-account-credentials", Is("true")),
    check("1.3.4", Flag(ControllerManager), "service-account-private-key-file", Set),
    check("1.3.5", Flag(ControllerManager), "root-ca-file", Set),
    check("1.3.6", Flag(ControllerManager), "feature-gates", Lacks("RotateKubeletServerCertificate=false")),
    check("1.3.7", Flag(ControllerManager), "bind-address", Is("127.0.0.1")),
    check("1.4.1", Flag(Scheduler), "profiling", Is("false")),
    check("1.4.2", Flag(Scheduler), "bind-address", Is("127.0.0.1")),
    check("2.1", Flag(Etcd), "cert-file", Set),
    check("2.1", Flag(Etcd), "key-file", Set),
    check("2.2", Flag(Etcd), "client-cert-auth", Is("true")),
    check("2.3", Flag(Etcd), "auto-tls", IsNot("true")),
    check("2.4", Flag(Etcd), "peer-cert-file", Set),
    check("2.4", Flag(Etcd), "peer-key-file", Set),
    check("2.5", Flag(Etcd), "peer-client-cert-auth", Is("true")),
    check("2.6", Flag(Etcd), "peer-auto-tls", IsNot("true")),
    check("2.7", Flag(Etcd), "trusted-ca-file", IsNot("/etc/kubernetes/pki/ca.crt")),
    check("3.2.1", Flag(ApiServer), "audit-policy-file", Set),
    check("4.1.1", File, "/lib/systemd/system/kubelet.service", Mode(0o600))
        .unless("it contains no secrets, and systemd shows it to everyone"),
    check("4.1.2", File, "/lib/systemd/system/kubelet.service", Owner(ROOT)),
    check("4.1.5", File, "/etc/kubernetes/kubelet.conf", Mode(0o600)),
    check("4.1.6", File, "/etc/kubernetes/kubelet.conf", Owner(ROOT)),
    check("4.1.7", File, "/etc/kubernetes/pki/ca.crt", Mode(0o644)),
    check("4.1.8", File, "/etc/kubernetes/pki/ca.crt", Owner(ROOT)),
    check("4.1.9", File, CONFIG, Mode(0o600)),
    check("4.1.10", File, CONFIG, Owner(ROOT)),
    check("4.2.1", Kubelet("anonymous-auth"), "/authentication/anonymous/enabled", Is("false")),
    check("4.2.2", Kubelet("authorization-mode"), "/authorization/mode", Is("Webhook")),
    check("4.2.3", Kubelet("client-ca-file"), "/authentication/x509/clientCAFile", Set),
    check("4.2.4", Kubelet("read-only-port"), "/readOnlyPort", IsOrUnset("0")),
    check("4.2.5", Kubelet("streaming-connection-idle-timeout"), "/streamingConnectionIdleTimeout", IsNot("0")),
    check("4.2.6", Kubelet("make-iptables-util-chains"), "/makeIPTablesUtilChains", IsNot("false")),
    check("4.2.7", Kubelet("hostname-override"), "/hostnameOverride", Unset),
    check("4.2.9", Kubelet("tls-cert-file"), "/tlsCertFile", Set)
        .unless("the cluster's CA signs it, and it's where kubelets look by default"),
    check("4.2.10", Kubelet("rotate-certificates"), "/rotateCertificates", IsNot("false")),
    check("4.2.11", Kubelet("feature-gates"), "/featureGates", Lacks("RotateKubeletServerCertificate=false")),
    check("4.2.12", Kubelet("tls-cipher-suites"), "/tlsCipherSuites", Ciphers),
    check("4.2.13", Kubelet("pod-max-pids"), "/podPidsLimit", AtLeast(1)),
    check("4.2.14", Kubelet("seccomp-default"), "/seccompDefault", Is("true")),
    check("4.3.1", Output("ss -Hltn 'sport = :10249' | awk '{ print $4 }'"), "address of kube-proxy's metrics",
        Among(&["127.0.0.1:10249", "[::1]:10249"])),
];
