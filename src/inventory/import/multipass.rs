//! The output of `multipass list --format json`.

use super::value::{self, Value};
use super::{take, take_list};
use crate::inventory::new::{Login, NewInventory, NewMachine};
use crate::model::value::invalid::Invalid;

/// Reads the running VMs. They have no roles.
pub fn read(text: &str) -> Result<NewInventory, Invalid> {
    let mut new = NewInventory::default();
    let vms =
        if let Some(Value::Sequence(vms)) = value::mapping(text)?.shift_remove("list") { vms } else { Vec::new() };
    for mut vm in vms.into_iter().filter_map(value::keys) {
        let name: String = take(&mut vm, "name").unwrap_or_default();
        let Some(address) = take_list(&mut vm, "ipv4").into_iter().next() else {
            new.note(format!("{name} was not imported: it has no address"));
            continue;
        };
        let login = Login { user: Some("ubuntu".to_owned()), ..Login::default() };
        new.machines.push(NewMachine { name, address, login, ..NewMachine::default() });
    }
    if new.machines.is_empty() {
        return Err(Invalid::new("it has no running VMs").hint("pass the output of `multipass list --format json`"));
    }
    Ok(new)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn running_vms_have_their_first_address() {
        let new = read(r#"{"list": [{"name": "a", "ipv4": ["10.1.0.2", "172.17.0.1"]}, {"name": "b", "ipv4": []}]}"#)
            .unwrap();
        assert_eq!(new.machines.iter().map(|vm| &vm.address).collect::<Vec<_>>(), ["10.1.0.2"]);
        assert_eq!(Vec::from_iter(new.notes), ["b was not imported: it has no address"]);
    }
}
