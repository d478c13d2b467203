//! Connections to nodes: the only module that names `transport::ssh`.

use std::{fmt::Display, path::PathBuf, sync::Arc};

use crate::{
    model::{
        connection::{
            access::{SshSettings, SudoMode},
            ssh::{SshTarget, SshTimeouts, Sudo},
        },
        spec::node::NodeSpec,
        value::{name::Host, secret::Secret},
    },
    transport::{Connector, ssh::SshConnector},
};

/// Opens SSH connections to nodes.
pub fn connector() -> Arc<dyn Connector> {
    Arc::new(SshConnector::new())
}

/// The SSH settings of a node. `sudo_password` is used only if the inventory says that sudo asks for one.
pub fn target(node: &NodeSpec, accept_new_host_keys: bool, sudo_password: Option<&Secret<String>>) -> SshTarget {
    let sudo = match (node.ssh.sudo, sudo_password) {
        (SudoMode::None, _) => Sudo::Root,
        (SudoMode::Password, Some(password)) => Sudo::Password(password.clone()),
        (SudoMode::Passwordless, _) | (SudoMode::Password, None) => Sudo::Passwordless,
    };
    let host_keys = node.host_keys.clone();
    SshTarget { sudo, host_keys, ..login(&node.name, &node.host, &node.ssh, accept_new_host_keys) }
}

/// How to log in to a node or to a jump host.
fn login(name: &dyn Display, host: &Host, ssh: &SshSettings, accept_new_host_keys: bool) -> SshTarget {
    let limit = ssh.timeout.duration();
    let mut identity_files = ssh.keys.clone();
    let mut default_files = if identity_files.is_empty() { default_keys() } else { Vec::new() };
    if ssh.only_keys {
        // Otherwise, the agent couldn't use the default keys.
        identity_files.append(&mut default_files);
    }
    let jump = ssh.jump.as_deref().map(|jump| login(&jump.host, &jump.host, &jump.ssh, accept_new_host_keys));
    SshTarget {
        port: ssh.port,
        user: ssh.user.to_string(),
        identity_files,
        identities_only: ssh.only_keys,
        default_files,
        agent: ssh.agent.clone(),
        known_hosts: ssh.known_hosts.clone(),
        host_key_alias: ssh.host_key_alias.as_ref().map(ToString::to_string),
        accept_new_host_keys,
        timeouts: SshTimeouts { connect: limit, handshake: limit, auth: limit },
        jump: jump.map(Box::new),
        ..SshTarget::new(name, host)
    }
}

/// The key files that `ssh` tries if none is named.
fn default_keys() -> Vec<PathBuf> {
    let Some(home) = std::env::home_dir() else { return Vec::new() };
    let names = ["id_rsa", "id_ecdsa", "id_ecdsa_sk", "id_ed25519", "id_ed25519_sk"];
    names.iter().map(|name| home.join(".ssh").join(name)).filter(|path| path.exists()).collect()
}
