//! Ansible's INI format, which isn't that of other programs: lines are hosts, and values are literals of Python.

use std::collections::{BTreeMap, BTreeSet};

use super::inventory::Inventory;
use super::vars::Vars;
use crate::inventory::import::value::Value;
use crate::inventory::import::within;
use crate::inventory::ssh_config::{Rules, words};
use crate::model::value::invalid::Invalid;

/// Reads all lines.
///
/// # Errors
/// The first line that Ansible would refuse too.
pub fn read(text: &str) -> Result<Inventory, Invalid> {
    let mut all = Inventory::new();
    let (mut group, mut kind) = (all.group("ungrouped"), "hosts");
    let mut defined = BTreeSet::from([all.group("all"), group]);
    // The line that first names each group.
    let mut named = BTreeMap::new();
    for (line, number) in text.lines().map(str::trim).zip(1_usize..) {
        if line.is_empty() || line.starts_with(['#', ';']) {
            continue;
        }
        let at = |why: Invalid| within(&format!("line {number}"), &why);
        if let Some((name, its_kind)) = section(line).map_err(at)? {
            (group, kind) = (all.group(name), its_kind);
            named.entry(group).or_insert(number);
            defined.extend(Some(group).filter(|_| kind != "vars"));
            continue;
        }
        match kind {
            "vars" => {
                // Ansible would make a comment part of a value without quotes. Nobody means that in a user or a path.
                let bare = line.split_once(" #").map(|(bare, _)| bare).filter(|bare| !bare.contains(['"', '\'']));
                let (name, value) = variable(bare.filter(|bare| bare.contains('=')).unwrap_or(line)).map_err(at)?;
                all.set(group, &name, value);
            }
            "children" => {
                let name = line.split(['#', ';']).next().unwrap_or_default().trim_end();
                if !is_group(name) {
                    return Err(at(Invalid::new("this is not the name of a group").hint("write one group per line")));
                }
                let child = all.group(name);
                named.entry(child).or_insert(number);
                all.add_child(group, child);
            }
            _ => hosts(&mut all, group, line).map_err(at)?,
        }
    }
    for (group, number) in named.into_iter().filter(|(group, _)| !defined.contains(group)) {
        all.notes.push(format!("line {number}: there is no section [{}] with hosts", all.name(group)));
    }
    Ok(all)
}

fn is_group(name: &str) -> bool {
    !name.is_empty() && !name.contains(|c: char| c == ':' || c == ']' || c.is_whitespace())
}

/// The group and the kind of the section that a line begins. A host can begin with a bracket too.
fn section(line: &str) -> Result<Option<(&str, &str)>, Invalid> {
    let Some(inner) = line.strip_prefix('[') else { return Ok(None) };
    let wrong = || {
        Invalid::new(format!("`{}` is not a section", line.split(' ').next().unwrap_or_default().escape_debug()))
            .hint("write `[NAME]`, `[NAME:children]` or `[NAME:vars]`, without spaces")
    };
    let (header, rest) = inner.split_once(']').ok_or_else(wrong)?;
    if !rest.is_empty() && !rest.trim_start().starts_with(['#', ';']) {
        return Ok(None);
    }
    match header.split_once(':').unwrap_or((header, "hosts")) {
        (name, kind @ ("hosts" | "children" | "vars")) if is_group(name) => Ok(Some((name, kind))),
        _ => Err(wrong()),
    }
}

fn hosts(all: &mut Inventory, group: usize, line: &str) -> Result<(), Invalid> {
    let words = words(line, Rules::Ansible)?;
    let mut words = words.iter().take_while(|word| !word.starts_with(';'));
    let pattern = words.next().map_or("", String::as_str);
    all.add_hosts(group, pattern, words.map(|word| variable(word)).collect::<Result<Vars, _>>()?)
}

/// `name=value`. The error doesn't quote the text, which can be part of a password.
fn variable(text: &str) -> Result<(String, Value), Invalid> {
    let hint = "write `name=value`, with quotes around a value that has spaces";
    let (name, value) = text.split_once('=').ok_or_else(|| Invalid::new("a variable has no `=`").hint(hint))?;
    let value = value.trim();
    Ok((name.trim().to_owned(), literal(value).unwrap_or_else(|| Value::String(value.to_owned()))))
}

/// A string, a number or `None` of Python. Only these can have a comment after them.
fn literal(text: &str) -> Option<Value> {
    let Some(quote) = text.chars().next().filter(|c| matches!(c, '"' | '\'')) else {
        let word = text.split('#').next()?.trim_end();
        return match word {
            "None" => Some(Value::Null),
            _ => word.parse::<i64>().ok().map(|_| Value::String(word.to_owned())),
        };
    };
    let (mut value, mut rest) = (String::new(), text[1..].chars());
    loop {
        match rest.next()? {
            '\\' => match rest.next()? {
                c @ ('\\' | '"' | '\'') => value.push(c),
                c => value.extend(['\\', c]),
            },
            c if c == quote => break,
            c => value.push(c),
        }
    }
    let rest = rest.as_str().trim_start();
    (rest.is_empty() || rest.starts_with('#')).then_some(Value::String(value))
}
