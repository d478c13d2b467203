//! The output of `vagrant ssh-config`.

use crate::inventory::new::{NewInventory, NewMachine};
use crate::inventory::ssh_config::split;
use crate::model::invalid::Invalid;

/// Reads the VMs. They have no roles.
pub fn read(text: &str) -> Result<NewInventory, Invalid> {
    let mut machines: Vec<NewMachine> = Vec::new();
    for (keyword, values) in text.lines().map(split) {
        let Some(value) = values.into_iter().next() else { continue };
        match (keyword.as_str(), machines.last_mut()) {
            // Vagrant's name for a VM without one.
            ("host", _) if value == "default" => machines.push(NewMachine::default()),
            ("host", _) => machines.push(NewMachine { name: value, ..NewMachine::default() }),
            ("hostname", Some(vm)) => vm.address = value,
            ("user", Some(vm)) => vm.login.user = Some(value),
            ("port", Some(vm)) => vm.login.port = value.parse().ok(),
            ("identityfile", Some(vm)) if vm.login.key.is_none() => vm.login.key = Some(value),
            _ => {}
        }
    }
    if machines.is_empty() {
        return Err(Invalid::new("it has no VMs").hint("pass the output of `vagrant ssh-config`"));
    }
    Ok(NewInventory { machines, ..NewInventory::default() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_vm_has_its_own_port_and_key() {
        let vm = |name, port| {
            format!("Host {name}\n  HostName 127.0.0.1\n  Port {port}\n  IdentityFile \"/my vms/{name}\"\n\n")
        };
        let second = read(&(vm("a", 2222) + &vm("b", 2200))).unwrap().machines.remove(1);
        assert_eq!((second.address.as_str(), second.login.port), ("127.0.0.1", Some(2200)));
        assert_eq!(second.login.key.unwrap(), "/my vms/b");
    }
}
