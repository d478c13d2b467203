//! Pools: workers of one kind, which `autoscale` adds and removes.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::{Path, PathBuf};

use serde::Serialize;

use super::load::Size;
use super::price::Price;
use crate::model::spec::label::{LabelKey, LabelValue, Taint};
use crate::model::spec::node::NodeSpec;
use crate::model::value::invalid::{Invalid, checked_text};
use crate::model::value::name::NodeName;
use crate::model::value::timeout::Timeout;

/// The label of a pool's nodes, with its name.
pub const LABEL: &str = "kbootstrap/pool";

/// The beginning of the names of a pool's nodes.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct PoolName(String);
checked_text!(PoolName);

impl PoolName {
    fn check(text: &str) -> Result<(), Invalid> {
        if NodeName::new(format!("{text}-10000")).is_ok() && LabelValue::new(text).is_ok() && !text.contains('.') {
            return Ok(());
        }
        Err(Invalid::new(format!("`{}` can't be the name of a pool", text.escape_debug()))
            .hint("use up to 57 lower-case letters, digits and `-`: its nodes are called NAME-1, NAME-2 and so on"))
    }

    /// The names that its nodes get.
    ///
    /// # Panics
    /// Never: the name leaves room for the number.
    pub fn nodes(&self) -> impl Iterator<Item = NodeName> {
        (1..=u16::MAX).map(move |number| NodeName::new(format!("{self}-{number}")).expect("it was checked"))
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Pool {
    pub name: PoolName,
    pub min: usize,
    pub max: usize,
    /// Of one machine.
    pub size: Size,
    /// How long a node must be idle before it's removed.
    pub idle: Timeout,
    pub source: Source,
    pub zone: Option<LabelValue>,
    pub labels: BTreeMap<LabelKey, LabelValue>,
    pub taints: Vec<Taint>,
    pub price: Option<Price>,
}

/// Where a pool's machines come from.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub enum Source {
    Spares(Vec<IpAddr>),
    /// Programs with their arguments, which run in this folder.
    Commands {
        create: Vec<String>,
        delete: Vec<String>,
        folder: PathBuf,
    },
}

impl Pool {
    /// The program that deletes its machines, and its folder.
    pub fn delete(&self) -> Option<(&[String], &Path)> {
        match &self.source {
            Source::Commands { delete, folder, .. } => Some((delete, folder)),
            Source::Spares(_) => None,
        }
    }

    /// Gives one of its nodes all that the node doesn't set itself.
    ///
    /// # Panics
    /// Never: the name is a label value.
    pub fn apply_to(&self, node: &mut NodeSpec) {
        let own = std::mem::replace(&mut node.labels, self.labels.clone());
        node.labels.extend(own);
        let label = LabelKey::new(LABEL).expect("a constant");
        node.labels.insert(label, LabelValue::new(self.name.as_str()).expect("it was checked"));
        let is_new =
            |taint: &&Taint| !node.taints.iter().any(|own| (&own.key, own.effect) == (&taint.key, taint.effect));
        let taints: Vec<Taint> = self.taints.iter().filter(is_new).cloned().collect();
        node.taints.extend(taints);
        node.zone = node.zone.take().or_else(|| self.zone.clone());
        node.price = node.price.or(self.price);
        node.etcd_witness = Some(false);
    }
}
