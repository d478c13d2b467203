//! `--output json`: types that are only serialized. Each document names its schema; within a version, fields are only added.

mod audit;
mod backup;
mod certificates;
pub mod check;
mod etcd;
mod exec;
pub mod facts;
mod kubeconfig;
mod plan;
mod platform;
pub mod playbook;
mod report;
mod status;

pub use audit::audit;
pub use backup::{backup, backup_schedule, backups, fetched};
pub use certificates::certificates;
pub use etcd::etcd_members;
pub use exec::exec;
pub use kubeconfig::kubeconfig;
pub use plan::plan;
pub use platform::{images, platform};
pub use report::{report, runs};
pub use status::status;

use serde::Serialize;

use crate::model::{
    former,
    platform::{scan::Scan, server::LogRow},
    run::event::Stamped,
    value::name::NodeName,
};
use crate::plan::capacity::{autoscale::Decision, cost::Cost};

/// One event (`kbootstrap.event/v1`).
#[derive(Serialize)]
pub struct EventLine<'a> {
    schema: &'static str,
    #[serde(flatten)]
    event: &'a Stamped,
    /// The id of its step in the first release, if that was another one.
    #[serde(skip_serializing_if = "Option::is_none")]
    former_step: Option<&'static str>,
}

/// One line for each row (`kbootstrap.log/v1`).
pub fn logs(rows: &[LogRow]) -> String {
    rows.iter().map(|row| format!("{}\n", serde_json::json!({"schema": "kbootstrap.log/v1", "fields": row}))).collect()
}

/// A result, with the name of its schema.
#[derive(Serialize)]
pub struct Document<'a, T> {
    schema: &'static str,
    #[serde(flatten)]
    content: &'a T,
}

pub fn autoscale(content: &Decision) -> serde_json::Value {
    serde_json::json!(Document { schema: "kbootstrap.autoscale/v1", content })
}

pub fn cost(content: &Cost) -> Document<'_, Cost> {
    Document { schema: "kbootstrap.cost/v1", content }
}

pub fn scan(content: &Scan) -> Document<'_, Scan> {
    Document { schema: "kbootstrap.scan/v1", content }
}

pub fn volumes(rows: &[super::VolumeRow<'_>]) -> serde_json::Value {
    serde_json::json!({"schema": "kbootstrap.volumes/v1", "claims": rows})
}

/// How many volumes each node has saved, or why it has failed.
pub fn volume_backup(results: &[(&NodeName, Result<u64, String>)]) -> serde_json::Value {
    let nodes = results.iter().map(
        |(node, result)| serde_json::json!({"node": node, "saved": result.as_ref().ok(), "error": result.as_ref().err()}),
    );
    serde_json::json!({"schema": "kbootstrap.volume-backup/v1", "nodes": nodes.collect::<Vec<_>>()})
}

/// Adds the schema to an event.
pub fn event(event: &Stamped) -> EventLine<'_> {
    let former_step = event.event.step().and_then(|step| former::step(step.as_str()));
    EventLine { schema: "kbootstrap.event/v1", event, former_step }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::{
        model::run::{
            event::Event,
            plan::{Chain, Item, Owner, Plan},
            step::StepId,
        },
        step::op,
    };

    #[test]
    fn renamed_steps_and_ops_also_have_their_former_names() {
        let (owner, step) = (Owner::Cluster, StepId::new("remove.preflight"));
        let started = Stamped { at: 0.0, event: Event::StepStarted { owner: owner.clone(), step: step.clone() } };
        assert_eq!(json!(event(&started))["former_step"], "remove.guard");
        let verdict = op::change(Vec::new(), vec![op::node("ca.stage", "stage", String::new(), 1)]);
        let items = vec![Item::new(step, "", verdict)];
        let shown = json!(plan(&Plan { chains: vec![Chain { owner, items }], ..Plan::default() }));
        let step = &shown["chains"][0]["steps"][0];
        assert_eq!([&step["step"], &step["former_step"]], ["remove.preflight", "remove.guard"]);
        assert_eq!(step["ops"][0]["former_kind"], "authorities.stage");
    }
}
