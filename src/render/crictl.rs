//! The configuration of crictl.

use serde_json::json;

use super::{HEADER, document};
use crate::model::spec::cluster::{ClusterSpec, NodeSpec};

/// The file's path.
pub const PATH: &str = "/etc/crictl.yaml";

/// `crictl.yaml`. Without it, crictl tries several sockets and prints warnings.
pub fn config(spec: &ClusterSpec, node: &NodeSpec) -> String {
    let socket = spec.runtime_of(node).cri_socket();
    let config = json!({"runtime-endpoint": socket, "image-endpoint": socket, "timeout": 10});
    format!("{HEADER}{}", document(&config))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::render::sample;

    #[test]
    fn names_the_socket() {
        let spec = sample::cluster();
        insta::assert_snapshot!(config(&spec, &spec.nodes[0]));
    }
}
