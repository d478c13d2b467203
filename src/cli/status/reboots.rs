//! Which nodes need a reboot.

use std::collections::BTreeMap;

use crate::{
    facts::boot,
    model::{
        run::plan::Notice,
        state::observe::Observation,
        value::{name::NodeName, words::first_of},
    },
    ui::Status,
};

/// How many nodes a warning names.
const NAMED: usize = 10;

/// Adds what these nodes say to the status.
pub fn add<'a>(status: &mut Status, observations: impl Iterator<Item = (&'a NodeName, &'a Observation)>) {
    let mut needing: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    for (name, observation) in observations {
        let Observation::Seen(seen) = observation else { continue };
        let (Some(boot), Some(node)) =
            (boot::of(seen), status.nodes.iter_mut().find(|node| node.name == name.as_str()))
        else {
            continue;
        };
        node.needs_reboot = Some(!boot.reasons.is_empty());
        if let Some(reason) = boot.reasons.into_iter().next() {
            needing.entry(reason).or_default().push(name.as_str());
        }
    }
    for (reason, nodes) in needing {
        let hint = match nodes.len() {
            ..=NAMED => format!("kbootstrap reboot {}", nodes.join(" ")),
            _ => "`kbootstrap patch` installs updates, and reboots the nodes that need it".to_owned(),
        };
        let text = format!("a reboot is needed on {}, because {reason}", first_of(&nodes, NAMED));
        status.warnings.push(Notice { node: None, text, hint: Some(hint) });
    }
}

/// The warning about workers that didn't answer.
pub fn unknown(workers: &BTreeMap<NodeName, Observation>) -> Option<Notice> {
    let silent = workers.iter().filter_map(|(name, observation)| match observation {
        Observation::Unknown { error, hint } => Some((name.as_str(), (error, hint))),
        Observation::Seen(_) => None,
    });
    let (nodes, errors): (Vec<&str>, Vec<_>) = silent.unzip();
    let (error, hint) = errors.first()?;
    let text = format!("it's unknown whether a reboot is needed on {}: {error}", first_of(&nodes, NAMED));
    Some(Notice { node: None, text, hint: (*hint).clone() })
}
