//! Edits an inventory's text. Comments, order and everything else stay as they are. Pure.

use std::net::IpAddr;

use toml_edit::{Array, ArrayOfTables, DocumentMut, InlineTable, Item, Table, TableLike, Value};

use crate::model::capacity::pool::PoolName;
use crate::model::connection::host_key::HostKey;
use crate::model::kubernetes::version::KubeVersion;
use crate::model::spec::ca::CaDigest;
use crate::model::spec::etcd::EtcdLayout;
use crate::model::spec::label::LabelValue;
use crate::model::spec::node::Role;
use crate::model::storage::backup::Schedule;
use crate::model::value::name::{Host, NodeName};
use crate::model::value::net::Families;

/// A node to add to an inventory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewNode {
    pub name: NodeName,
    pub address: Host,
    /// The IPs that other nodes reach it by; `None` if that's its address.
    pub node_ips: Option<Families<IpAddr>>,
    pub role: Role,
    pub zone: Option<LabelValue>,
    pub pool: Option<PoolName>,
    pub host_key: Option<HostKey>,
}

impl NewNode {
    /// A node with only the required keys.
    pub fn new(name: NodeName, address: Host, role: Role) -> Self {
        Self { name, address, role, node_ips: None, zone: None, pool: None, host_key: None }
    }

    fn pairs(&self) -> impl Iterator<Item = (&'static str, Value)> {
        let all: [(_, Option<Value>); 7] = [
            ("name", Some(self.name.to_string().into())),
            ("address", Some(self.address.to_string().into())),
            ("role", Some(self.role.to_string().into())),
            ("zone", self.zone.as_ref().map(|zone| zone.to_string().into())),
            ("node-ip", self.node_ips.as_ref().map(node_ip)),
            ("pool", self.pool.as_ref().map(|pool| pool.to_string().into())),
            ("host-key", self.host_key.as_ref().map(|key| key.to_string().into())),
        ];
        all.into_iter().filter_map(|(key, value)| Some((key, value?)))
    }
}

/// Adds a node after the existing ones, in the same style.
///
/// # Errors
/// Why the text is not an inventory.
pub fn add(text: &str, node: &NewNode) -> Result<String, String> {
    let mut document = parse(text)?;
    match document.get_mut("node") {
        Some(Item::ArrayOfTables(tables)) => tables.push(Table::from_iter(node.pairs())),
        Some(Item::Value(Value::Array(array))) => push(array, InlineTable::from_iter(node.pairs())),
        _ => return Err("it has no list of nodes".to_owned()),
    }
    if let Some(Item::ArrayOfTables(tables)) = document.get_mut("node") {
        let blank = tables.len() > 1;
        let last = tables.iter_mut().last().expect("one was pushed");
        last.decor_mut().set_prefix(if blank { "\n" } else { "" });
    }
    Ok(document.to_string())
}

/// Removes the node with this name, if it exists.
///
/// Its comment is removed too, unless a blank line separates them.
///
/// # Errors
/// As [`add`].
pub fn remove(text: &str, name: &NodeName) -> Result<String, String> {
    let mut document = parse(text)?;
    let mut left_over = None;
    match document.get_mut("node") {
        Some(Item::ArrayOfTables(tables)) => {
            let at = tables.iter().position(|table| is(table.get("name"), name));
            if let Some(at) = at {
                left_over = drop_table(tables, at);
            }
        }
        Some(Item::Value(Value::Array(array))) => {
            let named = |table: &InlineTable| table.get("name").and_then(Value::as_str) == Some(name.as_str());
            let at = array.iter().position(|item| item.as_inline_table().is_some_and(named));
            if let Some(at) = at {
                drop_element(array, at);
            }
        }
        _ => return Err("it has no list of nodes".to_owned()),
    }
    if let Some(comment) = left_over {
        let trailing = document.trailing().as_str().unwrap_or_default().to_owned();
        document.set_trailing(format!("{comment}{trailing}"));
    }
    Ok(document.to_string())
}

/// Sets or removes the backup schedule and keeps the other keys of `[backup]`.
///
/// # Errors
/// Why the text is not an inventory.
pub fn schedule(text: &str, schedule: Option<&Schedule>) -> Result<String, String> {
    let mut document = parse(text)?;
    let Some(schedule) = schedule else {
        if let Some(table) = document.get_mut("backup").and_then(Item::as_table_like_mut) {
            table.remove("schedule");
            table.remove("keep");
        }
        return Ok(document.to_string());
    };
    let table = document.entry("backup").or_insert_with(|| Item::Table(Table::new()));
    let table = table.as_table_like_mut().ok_or("its `backup` is no table")?;
    put(table, "schedule", Value::from(schedule.calendar.as_str()));
    // Don't write the default, unless the key is there already.
    if schedule.keep != Schedule::KEEP || table.contains_key("keep") {
        put(table, "keep", Value::from(i64::from(schedule.keep)));
    }
    // An inline table needs spaces between its entries.
    if let Some(Item::Value(Value::InlineTable(table))) = document.get_mut("backup") {
        table.fmt();
    }
    Ok(document.to_string())
}

/// Sets the Kubernetes version.
///
/// # Errors
/// Why the text is not an inventory.
pub fn kubernetes(text: &str, version: KubeVersion) -> Result<String, String> {
    let mut document = parse(text)?;
    let table = document.get_mut("cluster").and_then(Item::as_table_like_mut).ok_or("it has no table `cluster`")?;
    put(table, "kubernetes", Value::from(version.to_string()));
    Ok(document.to_string())
}

/// Records or removes the cluster's CA.
///
/// # Errors
/// Why the text is not an inventory.
pub fn ca(text: &str, digests: &[CaDigest]) -> Result<String, String> {
    let mut document = parse(text)?;
    let table = document.get_mut("cluster").and_then(Item::as_table_like_mut).ok_or("it has no table `cluster`")?;
    match digests {
        [] => drop(table.remove("ca-sha256")),
        [one] => put(table, "ca-sha256", Value::from(one.to_string())),
        all => put(table, "ca-sha256", Value::from(Array::from_iter(all.iter().map(CaDigest::to_string)))),
    }
    if let Some(Item::Value(Value::InlineTable(table))) = document.get_mut("cluster") {
        table.fmt();
    }
    Ok(document.to_string())
}

/// Sets the etcd layout to `service`.
///
/// # Errors
/// Why the text is not an inventory.
pub fn etcd_service(text: &str) -> Result<String, String> {
    let mut document = parse(text)?;
    let table = document.entry("etcd").or_insert_with(|| Item::Table(Table::new()));
    let table = table.as_table_like_mut().ok_or("its `etcd` is no table")?;
    put(table, "layout", Value::from(EtcdLayout::Service.to_string()));
    Ok(document.to_string())
}

/// Replaces a value and keeps the comment next to it; adds a new key at the end.
fn put(table: &mut dyn TableLike, key: &str, mut new: Value) {
    match table.get_mut(key) {
        Some(Item::Value(old)) => {
            *new.decor_mut() = old.decor().clone();
            *old = new;
        }
        _ => drop(table.insert(key, Item::Value(new))),
    }
}

/// Sets a node's `address`.
///
/// # Errors
/// As [`add`], or there is no such node.
pub fn readdress(text: &str, name: &NodeName, address: &Host) -> Result<String, String> {
    set(text, name, "address", Value::from(address.to_string()))
}

/// Marks this worker as the etcd witness.
///
/// # Errors
/// As [`readdress`].
pub fn witness(text: &str, name: &NodeName) -> Result<String, String> {
    set(text, name, "etcd-witness", Value::from(true))
}

/// Sets a node's `node-ip`.
///
/// # Errors
/// As [`readdress`].
pub fn set_node_ips(text: &str, name: &NodeName, ips: &Families<IpAddr>) -> Result<String, String> {
    set(text, name, "node-ip", node_ip(ips))
}

/// One IP, or a list with one for each IP family.
fn node_ip(ips: &Families<IpAddr>) -> Value {
    let ips: Vec<String> = ips.iter().map(ToString::to_string).collect();
    match ips.as_slice() {
        [one] => Value::from(one),
        both => Value::from(Array::from_iter(both)),
    }
}

/// Sets a key of a node.
fn set(text: &str, name: &NodeName, key: &str, new: Value) -> Result<String, String> {
    let mut document = parse(text)?;
    match document.get_mut("node") {
        Some(Item::ArrayOfTables(tables)) => {
            let table = tables.iter_mut().find(|table| is(table.get("name"), name));
            table.map(|table| put(table, key, new))
        }
        Some(Item::Value(Value::Array(array))) => {
            let named = |table: &InlineTable| table.get("name").and_then(Value::as_str) == Some(name.as_str());
            let table = array.iter_mut().filter_map(Value::as_inline_table_mut).find(|table| named(table));
            table.map(|table| {
                let is_new = !table.contains_key(key);
                put(table, key, new);
                // An inline table needs spaces between its entries.
                if is_new {
                    table.fmt();
                }
            })
        }
        _ => None,
    }
    .ok_or_else(|| format!("it has no node {name}"))?;
    Ok(document.to_string())
}

fn parse(text: &str) -> Result<DocumentMut, String> {
    text.parse().map_err(|error: toml_edit::TomlError| error.message().to_owned())
}

fn is(item: Option<&Item>, name: &NodeName) -> bool {
    item.and_then(Item::as_str) == Some(name.as_str())
}

/// Removes a table. Returns a comment to keep if no table follows that could carry it.
fn drop_table(tables: &mut ArrayOfTables, at: usize) -> Option<String> {
    let text = |table: &Table| table.decor().prefix().and_then(|prefix| prefix.as_str()).unwrap_or_default().to_owned();
    let before = text(tables.get(at)?);
    tables.remove(at);
    // A comment followed by a blank line is about more than this node.
    let kept = before.rfind("\n\n").map(|end| before[..=end].to_owned()).filter(|kept| !kept.trim().is_empty())?;
    match tables.get_mut(at) {
        Some(next) => {
            let own = text(next);
            next.decor_mut().set_prefix(format!("{kept}{own}"));
            None
        }
        None => Some(kept),
    }
}

/// In an array, `toml_edit` attaches a comment after an element to what follows the comma: the next element or the array's end.
fn drop_element(array: &mut Array, at: usize) {
    let prefix =
        |value: &Value| value.decor().prefix().and_then(|prefix| prefix.as_str()).unwrap_or_default().to_owned();
    let before = array.get(at).map(prefix).unwrap_or_default();
    array.remove(at);
    let line = |text: &str| text.split('\n').next().unwrap_or_default().to_owned();
    let rest = |text: &str| text.find('\n').map_or_else(String::new, |end| text[end..].to_owned());
    let trailing_comma = array.trailing_comma();
    match array.get_mut(at) {
        Some(next) => {
            let own = prefix(next);
            if own.contains('\n') {
                next.decor_mut().set_prefix(format!("{}{}", line(&before), rest(&own)));
            } else {
                next.decor_mut().set_prefix(before);
            }
        }
        None if trailing_comma => {
            let own = array.trailing().as_str().unwrap_or_default().to_owned();
            if own.contains('\n') {
                array.set_trailing(format!("{}{}", line(&before), rest(&own)));
            }
        }
        None => {
            if let Some(last) = array.iter_mut().last() {
                last.decor_mut().set_suffix(if before.contains('\n') { "\n" } else { " " });
            }
        }
    }
}

/// Appends an element, on its own line if the other elements have theirs.
fn push(array: &mut Array, table: InlineTable) {
    let prefix = array.iter().last().and_then(|last| last.decor().prefix()?.as_str()).unwrap_or_default();
    let mut value = Value::InlineTable(table);
    match prefix.rsplit_once('\n') {
        Some((_, indent)) => {
            let indent: String = indent.chars().take_while(|c| c.is_whitespace()).collect();
            let trailing = array.trailing().as_str().unwrap_or_default().trim_end().to_owned();
            value.decor_mut().set_prefix(format!("{trailing}\n{indent}"));
            value.decor_mut().set_suffix("");
            if !array.trailing_comma()
                && let Some(last) = array.iter_mut().last()
            {
                let suffix = last.decor().suffix().and_then(|suffix| suffix.as_str()).unwrap_or_default();
                let comment = suffix.trim_end().to_owned();
                last.decor_mut().set_suffix("");
                value.decor_mut().set_prefix(format!("{comment}\n{indent}"));
            }
            array.push_formatted(value);
            array.set_trailing("\n");
            array.set_trailing_comma(true);
        }
        None => {
            value.decor_mut().set_prefix(" ");
            array.push_formatted(value);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::value::hex::Hex;

    const TABLES: &str = "# mine\n[cluster]\nname = \"lab\" # fixed\n\n[[node]]\nname = \"cp1\"\naddress = \"10.0.0.1\" # rack 1\nrole = \"control-plane\"\n\n\
        # --- workers ---\n\n# the old one\n[[node]]\nname = \"w1\"\naddress = \"10.0.0.2\"\nrole = \"worker\"\n\n[[node]]\nname = \"w2\"\naddress = \"10.0.0.3\"\nrole = \"worker\"\n\n[time]\nmanage = true\n";
    const INLINE: &str = "node = [ # all\n  { name = \"cp1\", address = \"10.0.0.1\", role = \"control-plane\" }, # rack 1\n  # workers\n  { name = \"w1\", address = \"10.0.0.2\", role = \"worker\" }, # rack 2\n]\n# end\n";

    fn name(text: &str) -> NodeName {
        text.parse().unwrap()
    }

    fn new() -> NewNode {
        NewNode {
            pool: None,
            host_key: None,
            name: name("w3"),
            address: "10.0.0.9".parse().unwrap(),
            node_ips: None,
            role: Role::Worker,
            zone: Some("b".parse().unwrap()),
        }
    }

    #[test]
    fn table_is_added_after_the_others() {
        let wanted = "role = \"worker\"\n\n[[node]]\nname = \"w3\"\naddress = \"10.0.0.9\"\nrole = \"worker\"\nzone = \"b\"\n\n[time]";
        let text = add(TABLES, &new()).unwrap();
        assert!(text.contains(wanted), "{text}");
        assert_eq!(
            text.replace("[[node]]\nname = \"w3\"\naddress = \"10.0.0.9\"\nrole = \"worker\"\nzone = \"b\"\n\n", ""),
            TABLES
        );
        assert_eq!(remove(&text, &name("w3")).unwrap(), TABLES);
    }

    #[test]
    fn a_line_is_added_to_a_list() {
        let text = add(INLINE, &new()).unwrap();
        let line = "  { name = \"w3\", address = \"10.0.0.9\", role = \"worker\", zone = \"b\" },\n";
        assert_eq!(text, INLINE.replace("]\n# end", &format!("{line}]\n# end")));
        assert_eq!(remove(&text, &name("w3")).unwrap(), INLINE);
        let bare = "node = [\n  { name = \"a\" },\n  { name = \"b\" } # last\n]\n";
        let text = add(bare, &new()).unwrap();
        assert_eq!(text, format!("node = [\n  {{ name = \"a\" }},\n  {{ name = \"b\" }}, # last\n{line}]\n"));
        let flat = "node = [{ name = \"a\" }]";
        assert!(add(flat, &new()).unwrap().starts_with("node = [{ name = \"a\" }, { name = \"w3\""));
    }

    #[test]
    fn a_new_node_can_have_its_own_node_ips() {
        let one = NewNode { node_ips: Some("10.0.0.9".parse().unwrap()), ..new() };
        assert!(add(TABLES, &one).unwrap().contains("zone = \"b\"\nnode-ip = \"10.0.0.9\"\n\n[time]"));
        let two = NewNode { node_ips: Some("10.0.0.9,fd00::9".parse().unwrap()), ..new() };
        assert!(add(INLINE, &two).unwrap().contains("zone = \"b\", node-ip = [\"10.0.0.9\", \"fd00::9\"] },\n"));
    }

    #[test]
    fn comment_is_removed_with_its_node() {
        let text = remove(TABLES, &name("w1")).unwrap();
        assert!(text.contains("# --- workers ---\n\n[[node]]\nname = \"w2\""), "{text}");
        assert!(!text.contains("the old one") && !text.contains("w1"), "{text}");
        let text = remove(INLINE, &name("cp1")).unwrap();
        assert_eq!(
            text,
            "node = [ # all\n  # workers\n  { name = \"w1\", address = \"10.0.0.2\", role = \"worker\" }, # rack 2\n]\n# end\n"
        );
        let text = remove(INLINE, &name("w1")).unwrap();
        assert_eq!(text.lines().nth(1), INLINE.lines().nth(1));
        assert!(!text.contains("rack 2") && text.ends_with("\n]\n# end\n"), "{text}");
        assert_eq!(remove(INLINE, &name("w9")).unwrap(), INLINE);
    }

    #[test]
    fn the_last_tables_heading_is_not_lost() {
        let text = "[cluster]\nname = \"lab\"\n\n# --- workers ---\n\n[[node]]\nname = \"w1\"\n";
        let text = remove(text, &name("w1")).unwrap();
        assert!(text.contains("# --- workers ---") && !text.contains("w1"), "{text}");
    }

    #[test]
    fn schedule_is_added_and_removed() {
        let daily = Schedule { calendar: "daily".parse().unwrap(), keep: Schedule::KEEP };
        let three = Schedule { calendar: "Mon 03:00".parse().unwrap(), keep: 3 };
        let text = "[backup] # mine\nrecipients = [\"age1\"] # the safe's\n\n[time]\nmanage = true\n";
        let with = schedule(text, Some(&daily)).unwrap();
        assert_eq!(with, text.replace("safe's\n", "safe's\nschedule = \"daily\"\n"));
        let with = schedule(&with.replace("daily\"", "daily\" # by night"), Some(&three)).unwrap();
        assert!(with.contains("schedule = \"Mon 03:00\" # by night\nkeep = 3\n"), "{with}");
        assert!(schedule(&with, Some(&daily)).unwrap().contains("keep = 7\n"));
        assert_eq!(schedule(&with, None).unwrap(), text);
        assert!(schedule(TABLES, Some(&daily)).unwrap().contains("[backup]\nschedule = \"daily\"\n"));
        assert_eq!(schedule(TABLES, None).unwrap(), TABLES);
        let inline = "backup = { recipients = [] }\n";
        assert!(schedule(inline, Some(&daily)).unwrap().contains("recipients = [], schedule = \"daily\""), "{inline}");
    }

    #[test]
    fn only_the_version_changes() {
        let text = "# ours\n[cluster]\nname = \"prod\"\nkubernetes = '1.30.14'   # pinned, see #12\n";
        let new = kubernetes(text, KubeVersion::new(31, 13)).unwrap();
        assert_eq!(new, text.replace("'1.30.14'", "\"1.31.13\""));
        assert_eq!(kubernetes(&new, KubeVersion::new(31, 13)).unwrap(), new);
        let inline = "cluster = { name = \"a\", kubernetes = \"1.30.14\" }\n";
        assert_eq!(kubernetes(inline, KubeVersion::new(31, 13)).unwrap(), inline.replace("1.30.14", "1.31.13"));
        assert!(kubernetes("", KubeVersion::new(31, 13)).is_err());
    }

    #[test]
    fn ca_is_updated_in_place() {
        let [one, two] = [0xab, 0xcd].map(|byte| CaDigest(Hex([byte; 32])));
        let text = ca(TABLES, std::slice::from_ref(&one)).unwrap();
        assert_eq!(text, TABLES.replace("# fixed\n", &format!("# fixed\nca-sha256 = \"{one}\"\n")));
        let both = ca(&text, &[one, two]).unwrap();
        assert!(both.contains(&format!("ca-sha256 = [\"{one}\", \"{two}\"]\n")), "{both}");
        assert_eq!(ca(&both, &[one]).unwrap(), text);
        assert!(ca("cluster = { name = \"a\" }\n", &[two]).unwrap().contains("name = \"a\", ca-sha256 = \"cd"));
        assert_eq!(ca(&text, &[]).unwrap(), TABLES);
        assert!(ca(INLINE, &[]).is_err());
    }

    #[test]
    fn etcd_layout_is_updated_in_place() {
        let text = "# mine\n[etcd] # of kubeadm\nlayout = \"stacked\" # for now\n\n[time]\nmanage = true\n";
        let with = etcd_service(text).unwrap();
        assert_eq!(with, text.replace("stacked", "service"));
        assert_eq!(etcd_service(&with).unwrap(), with);
        let added = etcd_service(TABLES).unwrap();
        assert_eq!(added, format!("{TABLES}\n[etcd]\nlayout = \"service\"\n"));
        assert!(etcd_service(INLINE).unwrap().ends_with("[etcd]\nlayout = \"service\"\n# end\n"));
    }

    #[test]
    fn address_is_replaced_in_place() {
        let address = "10.9.9.9".parse().unwrap();
        for text in [TABLES, INLINE] {
            assert_eq!(readdress(text, &name("cp1"), &address).unwrap(), text.replace("10.0.0.1", "10.9.9.9"));
            assert!(readdress(text, &name("w9"), &address).is_err());
        }
    }

    #[test]
    fn witness_is_marked_once() {
        let marked = witness(TABLES, &name("w1")).unwrap();
        let line = "address = \"10.0.0.2\"\nrole = \"worker\"\n";
        assert_eq!(marked, TABLES.replace(line, &format!("{line}etcd-witness = true\n")));
        assert_eq!(witness(&marked, &name("w1")).unwrap(), marked);
        let inline = witness(INLINE, &name("w1")).unwrap();
        let end = "\"10.0.0.2\", role = \"worker\"";
        assert_eq!(inline, INLINE.replace(end, &format!("{end}, etcd-witness = true")));
        let given = "[[node]]\nname = \"w1\"\netcd-witness = false # for now\n";
        assert_eq!(witness(given, &name("w1")).unwrap(), given.replace("false", "true"));
        assert!(witness(TABLES, &name("w9")).is_err());
    }

    #[test]
    fn a_node_gets_another_node_ip() {
        let one = Families::one("10.9.9.9".parse().unwrap());
        let two = Families::new(["10.9.9.9".parse().unwrap(), "fd00::9".parse().unwrap()]).unwrap();
        for text in [TABLES, INLINE] {
            let with = set_node_ips(text, &name("cp1"), &one).unwrap();
            let given = "node-ip = \"10.9.9.9\"";
            assert!(with.contains(given), "{with}");
            assert_eq!(with.lines().filter(|line| !text.contains(line)).count(), 1, "the rest stays: {with}");
            let both = set_node_ips(&with, &name("cp1"), &two).unwrap();
            assert_eq!(both, with.replace(given, "node-ip = [\"10.9.9.9\", \"fd00::9\"]"));
        }
    }
}
