//! A shell function that uploads a file to an S3 endpoint, signed with AWS signature version 4.
//!
//! curl's own signing isn't used, because some versions on nodes (7.81 on Ubuntu 22.04) don't sign everything that S3 requires.
//! Instead, sha256sum and awk compute HMAC-SHA256.

use crate::{
    model::{spec::node::NodeSpec, storage::s3::S3Spec},
    shell,
};

/// Where a node stores the access key: key id and secret, one per line, readable by root only.
pub const KEY_PATH: &str = "/etc/kbootstrap/backup-s3";

/// `kb_mac KEY`: HMAC-SHA256 of standard input. Key and result are in hex.
const MAC: &str = include_str!("s3/hmac.sh");

/// The shell function `kb_upload FILE NAME`, which uploads a file as `PREFIX/NODE/NAME`. The limit for one file is 5 GiB.
/// Unless the answer has a status of 2xx, it fails and prints the reason.
pub fn upload(s3: &S3Spec, node: &NodeSpec) -> String {
    let upload = shell::file(
        include_str!("s3/upload.sh"),
        &[
            ("kb_s3_key", &KEY_PATH),
            ("kb_s3_endpoint", &s3.endpoint),
            ("kb_s3_host", &s3.endpoint.host()),
            ("kb_s3_region", &s3.region),
            ("kb_s3_folder", &format!("/{}/{}{}", s3.bucket, s3.prefix, node.name)),
        ],
    );
    [MAC, &upload].join("\n")
}

#[cfg(test)]
mod tests;
