//! Shell scripts that take and verify an etcd snapshot with a control plane's own member, and prepare all parts of a backup.

use super::{etcd, images, s3};
use crate::{
    model::{
        spec::{encryption, etcd::EtcdLayout, node::NodeSpec},
        storage::backup::{MANIFEST, SIGNATURE, SIGNER},
        value::image::ImageRepository,
    },
    shell,
};

/// The key of the cluster's CA.
const CA_KEY: &str = "/etc/kubernetes/pki/ca.key";

/// The lock that a script holds while it takes a snapshot.
pub const LOCK: &str = "/run/kbootstrap-snapshot.lock";

/// Where a member writes a snapshot: next to its data, because it can't access anything else.
pub fn draft(etcd: EtcdLayout) -> String {
    format!("{}/kbootstrap-snapshot.db", etcd.data_folder())
}

/// Defines the function `kb_etcdutl`, which works with every image of etcd. It expects the function `kb_tool`.
pub fn etcdutl(repository: &ImageRepository) -> String {
    shell::file(include_str!("snapshot/etcdutl.sh"), &[("kb_etcdutl_image", &images::etcdutl(repository))]) + "\n"
}

/// Creates a verified snapshot in `$kb_new/etcd.db` with the node's own member. `$kb_new` must be a folder on the disk of etcd's
/// data that only root can read.
pub fn take(etcd: EtcdLayout, repository: &ImageRepository, node: &NodeSpec) -> String {
    let unit = match etcd {
        EtcdLayout::Stacked => "",
        EtcdLayout::Service => etcd::UNIT_PATH,
    };
    etcd::credentials(etcd)
        + &etcdutl(repository)
        + &shell::file(
            include_str!("snapshot/take.sh"),
            &[
                ("kb_etcd_url", &etcd::loopback_url(node)),
                ("kb_lock", &LOCK),
                ("kb_draft", &draft(etcd)),
                ("kb_unit", &unit),
            ],
        )
}

/// Defines the function `kb_prepare_parts`, which creates all parts of a backup in `$kb_new`, an empty folder that only root
/// can read.
pub fn parts(etcd: EtcdLayout, repository: &ImageRepository, node: &NodeSpec) -> String {
    let excluded = s3::KEY_PATH.trim_start_matches('/');
    shell::function("kb_take_snapshot", &take(etcd, repository, node))
        + &shell::file(
            include_str!("snapshot/parts.sh"),
            &[("kb_data", &etcd.data_folder()), ("kb_excluded", &excluded), ("kb_encryption", &encryption::PATH)],
        )
}

/// Defines the function `kb_origin`, which prints what identifies the data in the node's own member.
pub fn origin(etcd: EtcdLayout, node: &NodeSpec) -> String {
    let function = shell::file(include_str!("snapshot/origin.sh"), &[("kb_etcd_url", &etcd::loopback_url(node))]);
    etcd::credentials(etcd) + &function + "\n"
}

/// Defines the function `kb_sign`, which signs the manifest in `$kb_new` with the key of the cluster's CA.
pub fn sign() -> String {
    shell::file(
        include_str!("snapshot/sign.sh"),
        &[("kb_ca_key", &CA_KEY), ("kb_manifest", &MANIFEST), ("kb_signature", &SIGNATURE), ("kb_signer", &SIGNER)],
    )
}

#[cfg(test)]
mod tests;
