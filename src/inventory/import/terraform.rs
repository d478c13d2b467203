//! The output of `terraform output -json`: our own output `nodes`, or those for KubeOne.

use super::value::{self, Mapping, Value};
use super::{jump_host, note_rest, take, take_list, take_mapping, take_port};
use crate::inventory::new::{Login, NewInventory, NewMachine};
use crate::model::value::invalid::Invalid;

const WHOLE: &str = "pass all of `terraform output -json`, without the name of an output";

/// Reads the machines. Other outputs with a list or a map may have more, so they get a note.
pub fn read(text: &str) -> Result<NewInventory, Invalid> {
    let mut outputs = match value::documents(text)?.into_iter().next() {
        Some(Value::Mapping(outputs)) if outputs.values().all(|output| output.get("value").is_some()) => outputs,
        _ => return Err(Invalid::new("it has no output `nodes`, and isn't a list of outputs at all").hint(WHOLE)),
    };
    let mut output = |name: &str| take_mapping(&mut outputs, name).shift_remove("value");
    let mut new = NewInventory::default();
    let nodes = output("nodes");
    let hosts = nodes.is_none().then(|| output("kubeone_hosts")).flatten();
    match (nodes, hosts) {
        (Some(Value::Sequence(nodes)), _) => nodes.into_iter().for_each(|one| node(None, one, &mut new)),
        // From `for_each`.
        (Some(Value::Mapping(nodes)), _) => nodes.into_iter().for_each(|(key, one)| node(Some(key), one, &mut new)),
        (None, Some(Value::Mapping(mut hosts))) => {
            let mut control_plane = take_mapping(&mut hosts, "control_plane");
            new.name = take(&mut control_plane, "cluster_name");
            kubeone("kubeone_hosts.control_plane.", "control-plane", control_plane, &mut new);
            note_rest(&mut new, "kubeone_hosts.", &hosts);
            let mut groups = |name: &str| output(name).and_then(value::keys).unwrap_or_default();
            for (name, group) in groups("kubeone_static_workers") {
                let place = format!("kubeone_static_workers.{name}");
                match value::keys(group) {
                    Some(group) => kubeone(&format!("{place}."), "worker", group, &mut new),
                    None => new.note(format!("{place} was not imported")),
                }
            }
            for name in groups("kubeone_workers").keys() {
                new.note(format!("kubeone_workers.{name} was not imported: kbootstrap doesn't create machines"));
            }
            ["kubeone_api", "proxy"].iter().for_each(|name| note_rest(&mut new, &format!("{name}."), &groups(name)));
        }
        _ => {
            return Err(Invalid::new("it has no output `nodes` with a list or a map of machines").hint(
                "add `output \"nodes\" { value = [for vm in MY_VMS : { address = vm.IP }] }`, apply it, and pass the \
                 result of `terraform output -json`",
            ));
        }
    }
    for (name, output) in &outputs {
        if matches!(output.get("value"), Some(Value::Sequence(_) | Value::Mapping(_))) {
            new.note(format!("the output {name} was not imported"));
        }
    }
    Ok(new)
}

/// Adds an object, or only an address. The key in a map is the default for its name.
fn node(key: Option<String>, node: Value, new: &mut NewInventory) {
    let mut node = match node {
        Value::Mapping(node) => node,
        address => Mapping::from([("address".to_owned(), address)]),
    };
    new.machines.push(NewMachine {
        name: take(&mut node, "name").or(key).unwrap_or_default(),
        address: take(&mut node, "address").unwrap_or_default(),
        role: take(&mut node, "role").unwrap_or_default(),
        zone: take(&mut node, "zone"),
        node_ip: take(&mut node, "node_ip"),
        login: Login {
            user: take(&mut node, "user"),
            port: take_port(&mut node, "port"),
            key: take(&mut node, "key"),
            jump: take(&mut node, "jump"),
            ..Login::default()
        },
    });
    note_rest(new, "nodes.", &node);
}

/// Adds a group of KubeOne, which has one list per attribute (`hostsSpec` in its pkg/terraform).
fn kubeone(place: &str, role: &str, mut group: Mapping, new: &mut NewInventory) {
    let lists = ["public_address", "private_address", "hostnames"].map(|key| take_list(&mut group, key));
    let jump = take(&mut group, "bastion")
        .map(|host| jump_host(take(&mut group, "bastion_user"), &host, take_port(&mut group, "bastion_port")));
    let login = Login {
        user: take(&mut group, "ssh_user"),
        port: take_port(&mut group, "ssh_port"),
        key: take(&mut group, "ssh_private_key_file"),
        jump,
        ..Login::default()
    };
    for at in 0..lists.iter().map(Vec::len).max().unwrap_or(0) {
        let [public, private, name] =
            lists.each_ref().map(|list| list.get(at).filter(|text| !text.is_empty()).cloned());
        new.machines.push(NewMachine {
            name: name.unwrap_or_default(),
            address: public.or_else(|| private.clone()).unwrap_or_default(),
            role: role.to_owned(),
            zone: None,
            node_ip: private,
            login: login.clone(),
        });
    }
    note_rest(new, place, &group);
}
