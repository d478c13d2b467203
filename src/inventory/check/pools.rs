//! Pools must differ from each other, and can only have workers that may go at any time.

use std::collections::BTreeMap;

use super::nodes;
use crate::diag::toml::Document;
use crate::diag::{Problem, suggestion};
use crate::inventory::raw::Inventory;
use crate::model::spec::cluster::Role;

pub fn check(document: &Document<'_>, raw: &Inventory) {
    let (mut names, mut spares) = (BTreeMap::new(), BTreeMap::new());
    for pool in &raw.pools {
        nodes::labels(document, &pool.labels);
        nodes::taints(document, &pool.taints);
        let Some(name) = &pool.name else { continue };
        if let Some(first) = names.insert(name.value.as_str(), name.span.clone()) {
            let problem = Problem::at(name.span.clone(), format!("two pools are called {}", name.value));
            document.push(problem.other(first, "first here").hint("rename one"));
        }
        for spare in &pool.spares {
            if let Some(first) = spares.insert(spare.value, spare.span.clone()) {
                let problem = Problem::at(spare.span.clone(), format!("{} is listed twice", spare.value));
                document.push(problem.other(first, "first here").hint("remove one"));
            }
        }
    }
    for node in &raw.nodes {
        let Some(pool) = &node.pool else { continue };
        let is_worker = node.role.as_ref().is_none_or(|role| role.value == Role::Worker);
        let (why, hint) = if !is_worker || node.etcd_witness.as_ref().is_some_and(|witness| witness.value) {
            ("a node with an etcd member can't be in a pool".to_owned(), "remove `pool`".to_owned())
        } else if names.is_empty() && raw.pools.is_empty() {
            ("the inventory has no [[pool]]".to_owned(), "to keep the node without its pool, remove `pool`".to_owned())
        } else if !names.contains_key(pool.value.as_str()) && document.is_whole() {
            let hint = suggestion(pool.value.as_str(), "pools", names.keys().copied());
            (format!("there is no pool {}", pool.value), hint)
        } else {
            continue;
        };
        document.push(Problem::at(pool.span.clone(), why).hint(hint));
    }
}

#[cfg(test)]
mod tests {
    use crate::inventory::{Places, parse};
    use crate::model::{capacity::price::Price, spec::cluster::ClusterSpec};

    fn with(pool: &str, node: &str) -> Result<ClusterSpec, String> {
        let text = format!(
            "[cluster]\nname = 'a'\nkubernetes = '1.31.13'\n[[pool]]\nname = 'web'\ncpu = 2\nmemory = '4Gi'\n{pool}\n\
             [[node]]\nname = 'a'\naddress = '10.0.0.1'\nrole = 'control-plane'\n\
             [[node]]\nname = 'web-1'\naddress = '10.0.0.2'\n{node}"
        );
        parse("x.toml", &text, &Places::default()).map_err(|problems| problems.render(false))
    }

    #[test]
    fn nodes_get_the_settings_of_their_pool() {
        let pool = "spares = ['10.0.0.2', '10.0.0.3']\nprice = 9.5\nzone = 'a'\nlabels = { a = '1', b = '1' }\ntaints = ['a:NoSchedule']";
        let spec = with(pool, "role = 'worker'\npool = 'web'\nlabels.b = '2'").unwrap();
        let node = &spec.nodes[1];
        assert_eq!((spec.pools[0].min, spec.pools[0].max, node.price), (0, 2, Some(Price(950))));
        assert_eq!(serde_json::json!(node.labels), serde_json::json!({"a": "1", "b": "2", "kbootstrap/pool": "web"}));
        assert_eq!((node.taints.len(), node.zone.is_some(), node.etcd_witness), (1, true, Some(false)));
    }

    #[test]
    fn mistakes_are_refused() {
        let (spare, worker) = ("spares = ['10.0.0.2']", "role = 'worker'");
        for (pool, node, why) in [
            ("", worker, "either `spares`, or both"),
            ("create = 'a'\nmax = 1", worker, "either `spares`, or both"),
            ("create = 'a'\ndelete = 'b'", worker, "`max = 5`"),
            ("create = 'a b'\ndelete = 'b'\nmax = 1", worker, "a list of a program and its arguments"),
            ("create = 'a'\ndelete = 'b'\nmax = 1\nmin = 2", worker, "not between 0 and 1"),
            ("spares = ['10.0.0.2']\nmax = 2", worker, "not between 0 and 1"),
            ("spares = ['10.0.0.2', '10.0.0.2']", worker, "listed twice"),
            (spare, "role = 'worker'\nprice = '5 EUR'", "without quotes and currency"),
            (spare, "role = 'worker'\npool = 'wep'", "did you mean `web`?"),
            (spare, "role = 'control-plane'\npool = 'web'", "etcd member can't be in a pool"),
        ] {
            let refused = with(pool, node).unwrap_err();
            assert!(refused.contains(why), "{pool} {node}: {refused}");
        }
    }
}
