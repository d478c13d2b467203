//! An Ansible inventory in any format: hosts, groups, and their variables.

use std::collections::BTreeSet;
use std::rc::Rc;

use indexmap::IndexMap;

use super::hosts;
use super::vars::Vars;
use crate::inventory::import::value::Value;
use crate::model::value::invalid::Invalid;

/// The group that all others are in.
pub const ALL: usize = 0;
/// The group of the hosts that have no other.
const UNGROUPED: usize = 1;
/// How many groups a host may be in, also through others.
const GROUPS_OF_A_HOST: usize = 1000;

pub struct Inventory {
    /// In the file's order.
    pub hosts: IndexMap<String, Host>,
    pub groups: IndexMap<String, Group>,
    /// What was skipped.
    pub notes: Vec<String>,
    /// How many hosts came from ranges.
    in_ranges: usize,
}

#[derive(Default)]
pub struct Host {
    /// The groups that list it.
    pub groups: BTreeSet<usize>,
    /// Its own variables. Later ones override earlier ones.
    pub vars: Vec<Rc<Vars>>,
}

#[derive(Default)]
pub struct Group {
    pub vars: Vars,
    parents: BTreeSet<usize>,
    /// `ansible_group_priority`
    priority: Option<i64>,
    /// The longest way from `all`.
    depth: usize,
}

impl Inventory {
    pub fn new() -> Self {
        let groups = ["all", "ungrouped"].map(|name| (name.to_owned(), Group::default())).into();
        Self { hosts: IndexMap::new(), groups, notes: Vec::new(), in_ranges: 0 }
    }

    /// The number of a group, which is added if it's new.
    pub fn group(&mut self, name: &str) -> usize {
        self.groups.get_index_of(name).unwrap_or_else(|| self.groups.insert_full(name.to_owned(), Group::default()).0)
    }

    pub fn name(&self, group: usize) -> &str {
        self.groups.get_index(group).map_or("", |(name, _)| name.as_str())
    }

    pub fn add_child(&mut self, parent: usize, child: usize) {
        self.groups[child].parents.insert(parent);
    }

    /// Sets a variable of a group.
    pub fn set(&mut self, group: usize, name: &str, value: Value) {
        match value.as_str().and_then(|number| number.parse().ok()).filter(|_| name == "ansible_group_priority") {
            Some(priority) => self.groups[group].priority = Some(priority),
            None => self.groups[group].vars.set(name, value),
        }
    }

    /// Adds the hosts of a pattern to a group.
    ///
    /// # Errors
    /// The pattern is invalid.
    pub fn add_hosts(&mut self, group: usize, pattern: &str, vars: Vars) -> Result<(), Invalid> {
        let (names, port) = hosts::expand(pattern, &mut self.in_ranges)?;
        let port = port.map(|port| Rc::new(Vars::from_iter([("ansible_port".to_owned(), Value::String(port.into()))])));
        let vars = (!vars.is_empty()).then(|| Rc::new(vars));
        for name in names {
            // Ansible takes the port only from the line that names a host first.
            let new = || Host { vars: port.iter().cloned().collect(), ..Host::default() };
            let host = self.hosts.entry(name).or_insert_with(new);
            host.groups.extend(Some(group).filter(|group| *group > UNGROUPED));
            host.vars.extend(vars.clone());
        }
        Ok(())
    }

    /// Puts all groups below `all`, and finds their depths.
    ///
    /// # Errors
    /// Groups contain each other.
    pub fn settle(&mut self) -> Result<(), Invalid> {
        let mut children = vec![Vec::new(); self.groups.len()];
        for (index, group) in self.groups.values_mut().enumerate() {
            group.parents.extend(Some(ALL).filter(|_| index != ALL));
            group.parents.iter().for_each(|parent| children[*parent].push(index));
        }
        let mut waiting: Vec<usize> = self.groups.values().map(|group| group.parents.len()).collect();
        let mut ready: Vec<usize> = Some(ALL).filter(|all| waiting[*all] == 0).into_iter().collect();
        while let Some(parent) = ready.pop() {
            for &child in &children[parent] {
                self.groups[child].depth = self.groups[child].depth.max(self.groups[parent].depth + 1);
                waiting[child] -= 1;
                ready.extend(Some(child).filter(|child| waiting[*child] == 0));
            }
        }
        let Some(mut group) = waiting.iter().position(|parents| *parents > 0) else { return Ok(()) };
        // Each group that is left has a parent that is left too, so the way up ends in a loop.
        let mut way = indexmap::IndexSet::new();
        while way.insert(group) {
            group = self.groups[group].parents.iter().copied().find(|parent| waiting[*parent] > 0).unwrap_or(group);
        }
        let round: Vec<&str> =
            way.iter().skip_while(|at| **at != group).chain([&group]).map(|at| self.name(*at)).collect();
        let why = format!("groups contain each other: {}", round.join(" is in ").escape_debug());
        Err(Invalid::new(why).hint("remove one of them from the children of the next"))
    }

    /// All groups of a host. The variables of later ones override those of earlier ones, and `all` is the first.
    ///
    /// # Errors
    /// They are too many.
    pub fn groups_of(&self, name: &str, host: &Host) -> Result<Vec<usize>, Invalid> {
        let mut next: Vec<usize> =
            if host.groups.is_empty() { vec![UNGROUPED] } else { Vec::from_iter(host.groups.clone()) };
        let mut found = BTreeSet::new();
        while let Some(group) = next.pop() {
            if found.insert(group) {
                next.extend(&self.groups[group].parents);
            }
            if found.len() > GROUPS_OF_A_HOST {
                let why = format!("{} is in more than {GROUPS_OF_A_HOST} groups", name.escape_debug());
                return Err(Invalid::new(why).hint("remove the groups that have nothing to do with the cluster"));
            }
        }
        let mut found = Vec::from_iter(found);
        found.sort_by_key(|at| (self.groups[*at].depth, self.groups[*at].priority.unwrap_or(1), self.name(*at)));
        Ok(found)
    }
}
