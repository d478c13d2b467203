//! The stamp that shows how far `kubeadm upgrade` got on a node.

use crate::step::write;

/// The stamp of the last `kubeadm upgrade` on a node: `v1.31.13 begun` when it started, `v1.31.13 apply` or `v1.31.13
/// node` when it finished. Until the kubelet package changes, nothing else shows that.
pub(super) fn stamp_path() -> String {
    format!("{}/kubeadm-upgrade", write::STAMPS)
}

/// The stamp's text until kubeadm has finished.
pub(super) const BEGUN: &str = "begun";
