//! The output of `vagrant ssh-config`.

use super::{add_key, go_through, within};
use crate::inventory::new::{NewInventory, NewMachine};
use crate::inventory::ssh_config::{Proxy, Rules, keyword, port, words};
use crate::model::value::invalid::Invalid;

/// Reads the VMs. They have no roles.
pub fn read(text: &str) -> Result<NewInventory, Invalid> {
    let (mut machines, mut new) = (Vec::<NewMachine>::new(), NewInventory::default());
    for (line, number) in text.lines().zip(1_usize..) {
        let Some((keyword, rest)) = keyword(line) else { continue };
        let at = |why: Invalid| within(&format!("line {number}"), &why);
        // Vagrant's own messages can be between the lines, so only those with a known keyword are split.
        let value = || words(rest, Rules::Ssh).map(|words| words.into_iter().next().unwrap_or_default()).map_err(at);
        match (keyword.as_str(), machines.last_mut()) {
            // Vagrant's name for a VM without one.
            ("host", _) if rest == "default" => machines.push(NewMachine::default()),
            ("host", _) => machines.push(NewMachine { name: value()?, ..NewMachine::default() }),
            ("hostname", Some(vm)) => vm.address = value()?,
            ("user", Some(vm)) => vm.login.user = Some(value()?),
            ("port", Some(vm)) => vm.login.port = Some(port(&value()?).map_err(at)?),
            ("identityfile", Some(vm)) => add_key(&mut vm.login, &value()?),
            ("proxyjump", Some(vm)) => go_through(&mut vm.login, &Proxy::Jump(value()?), "ProxyJump", &mut new),
            ("proxycommand", Some(vm)) => {
                go_through(&mut vm.login, &Proxy::Command(rest.to_owned()), "ProxyCommand", &mut new);
            }
            _ => {}
        }
    }
    if machines.is_empty() {
        return Err(Invalid::new("it has no VMs").hint("pass the output of `vagrant ssh-config`"));
    }
    Ok(NewInventory { machines, ..new })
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

    #[test]
    fn all_keys_are_written() {
        let text =
            "Host box\n IdentityFile /rsa\n IdentityFile /ed\n ProxyCommand ssh 'kvm' -l 'me' -i '/kvm' nc %h %p";
        let text = read(text).unwrap().text("lab", crate::model::kubernetes::version::KubeVersion::new(30, 14));
        assert!(text.ends_with("key = [\"/rsa\", \"/ed\", \"/kvm\"]\njump = \"me@kvm\"\n"), "{text}");
    }
}
