//! What other code must know about the component `policies`.

use crate::model::{spec::cluster::NetworkKind, value::name::Namespace};

/// The name of the policy for `registries`, and of its binding.
pub const REGISTRIES: &str = "kbootstrap-registries";

/// The hint for pods that it wouldn't let come back. `up` can't change the policy while it has to drain nodes itself.
pub const ALLOW_IMAGES: &str = "add these images to `registries` under [platform.policies], and run `kbootstrap up`. Or lift the \
    policy until the next `up`: `kubectl delete validatingadmissionpolicybinding kbootstrap-registries`";

/// Calico's operator creates the first two itself, so no entry names them.
const CALICO: [&str; 3] = ["calico-apiserver", "calico-system", "tigera-operator"];

/// Whether this message of the API server is a refusal by that policy.
pub fn refuses_image(message: &str) -> bool {
    message.contains(&format!("ValidatingAdmissionPolicy '{REGISTRIES}'"))
}

/// The namespaces of the user's pod network, where no policy applies. `named` are those of its entries.
pub fn network_namespaces<'a>(kind: NetworkKind, named: impl Iterator<Item = &'a Namespace>) -> Vec<&'a str> {
    if kind == NetworkKind::None { named.map(Namespace::as_str).chain(CALICO).collect() } else { Vec::new() }
}
