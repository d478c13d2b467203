//! The cluster's identity, which is stored on every node and in the cluster.

use super::HEADER;
use crate::model::{format::Record, state::facts::ClusterIdentity};

/// The file's path on a node.
pub const PATH: &str = "/var/lib/kbootstrap/cluster.toml";

/// The text of `cluster.toml`.
///
/// # Panics
/// Never: an identity consists of three strings.
pub fn text(identity: &ClusterIdentity) -> String {
    format!("{HEADER}{}", toml::to_string(identity).expect("strings are TOML"))
}

/// The text of `format.toml`.
///
/// # Panics
/// Never: it consists of a number and a string.
pub fn format() -> String {
    format!("{HEADER}{}", toml::to_string(&Record::own()).expect("it's TOML"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn identity_round_trips() {
        let identity = ClusterIdentity::lab(0xab);
        let text = text(&identity);
        let (id, digest) = ("ab".repeat(16), "00".repeat(32));
        assert_eq!(text, format!("{HEADER}id = \"{id}\"\nname = \"lab\"\nca_sha256 = \"{digest}\"\n"));
        assert_eq!(toml::from_str::<ClusterIdentity>(&text).unwrap(), identity);
    }
}
