//! Ansible inventories in YAML or JSON, and the output of `ansible-inventory --list`.

use super::inventory::{ALL, Inventory};
use super::vars::Vars;
use crate::inventory::import::value::{self, Mapping, Value};
use crate::inventory::import::within;
use crate::model::value::invalid::Invalid;

/// The key that only the output of `--list` has. There, hosts and children are lists.
pub const META: &str = "_meta";

/// Reads all groups.
///
/// # Errors
/// A group has a form that Ansible would refuse too.
pub fn read(mut groups: Mapping) -> Result<Inventory, Invalid> {
    if groups.get("plugin").and_then(Value::as_str).is_some() {
        return Err(Invalid::new("it configures an inventory plugin, which kbootstrap can't run")
            .hint("import the output of `ansible-inventory -i FILE --list` instead"));
    }
    let mut all = Inventory::new();
    let meta = groups.shift_remove(META);
    for (name, value) in groups {
        group(&mut all, &name, value, meta.is_some())?;
    }
    let hostvars = meta.and_then(value::keys).and_then(|mut meta| value::keys(meta.shift_remove("hostvars")?));
    for (host, vars) in hostvars.unwrap_or_default() {
        hosts(&mut all, ALL, &host, vars).map_err(|why| within("_meta.hostvars", &why))?;
    }
    Ok(all)
}

/// Adds a group, and returns its number.
fn group(all: &mut Inventory, name: &str, value: Value, has_lists: bool) -> Result<usize, Invalid> {
    let group = all.group(name);
    let parts = match value {
        Value::Null => Mapping::new(),
        Value::Mapping(parts) => parts,
        Value::Sequence(_) => Mapping::from([("hosts".to_owned(), value)]),
        _ => {
            all.notes.push(format!("{name} was not imported: it's not a group"));
            Mapping::new()
        }
    };
    for (key, value) in parts {
        let place = format!("{name}.{key}");
        if !["hosts", "children", "vars"].contains(&key.as_str()) {
            all.notes.push(format!("{place} was not imported: a group has only hosts, children and vars"));
            continue;
        }
        let at = |why: Invalid| within(&place.escape_debug().to_string(), &why);
        for (name, value) in entries(value, has_lists).map_err(at)? {
            match key.as_str() {
                "hosts" => hosts(all, group, &name, value).map_err(at)?,
                "vars" => all.set(group, &name, value),
                _ => {
                    let child = self::group(all, &name, value, has_lists)?;
                    all.add_child(group, child);
                }
            }
        }
    }
    Ok(group)
}

fn entries(value: Value, has_lists: bool) -> Result<Mapping, Invalid> {
    let wrong = || Invalid::new("this is a list, but Ansible needs keys").hint("write `NAME:` instead of `- NAME`");
    match value {
        Value::Null => Ok(Mapping::new()),
        Value::String(name) => Ok(Mapping::from([(name, Value::Null)])),
        Value::Mapping(entries) => Ok(entries),
        Value::Sequence(names) if has_lists || names.is_empty() => names
            .into_iter()
            .map(|name| Ok((super::vars::plain(name).as_str().ok_or_else(wrong)?.to_owned(), Value::Null)))
            .collect(),
        _ => Err(wrong()),
    }
}

fn hosts(all: &mut Inventory, group: usize, pattern: &str, vars: Value) -> Result<(), Invalid> {
    let vars = value::keys(vars).ok_or_else(|| {
        Invalid::new(format!("the variables of `{}` aren't keys with values", pattern.escape_debug()))
            .hint("write them below the host, such as `ansible_host: 10.0.0.11`")
    })?;
    all.add_hosts(group, pattern, Vars::from_iter(vars))
}
