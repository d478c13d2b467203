//! The CAs, files and components that a rotation touches.

use crate::pki::Ca;

/// Where a control plane keeps the old and new CAs until the rotation is finished. It's inside kubeadm's own folder, so
/// resets and backups include it.
pub const FOLDER: &str = "/etc/kubernetes/pki/rotation";

/// The certificate that kube-controller-manager signs with. It exits if the file has more than one (`newCAProvider` in
/// pkg/controller/certificates/signer of 1.30 and 1.31), and `ca.crt` has two during a rotation.
pub const SIGNING: &str = "/etc/kubernetes/pki/rotation/signing.crt";

/// The CAs that are rotated. The key pair for service accounts isn't: tokens signed with it may never expire.
pub const CAS: [Ca; 3] = [Ca::Kubernetes, Ca::FrontProxy, Ca::Etcd];

/// Kubeconfigs that kubeadm writes. The second one exists only where `init` ran.
pub const CONFIGS: [&str; 5] =
    ["admin.conf", "super-admin.conf", "controller-manager.conf", "scheduler.conf", "kubelet.conf"];

/// The components of a control plane, by container name.
pub const SERVERS: [&str; 4] = ["etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"];
