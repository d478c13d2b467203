//! What differs between the commands that change a cluster.

use super::{Change, Failure, Quorum, Survey};
use crate::model::{run::plan::Plan, value::name::NodeName};

/// One run of a command: how it plans, and what it does before and after the changes. The engine does the rest, see
/// [`Session::run`](super::Session::run).
#[expect(async_fn_in_trait, reason = "a workflow stays on the thread of its command")]
pub trait Workflow {
    /// What the run needs. The engine asks again after each plan, so the answer may depend on what was observed.
    fn rules(&self) -> Rules {
        Rules::default()
    }

    /// Makes the plan for one observation. The last call comes after the run, and must find nothing left to change.
    ///
    /// # Errors
    /// The command makes no sense for this cluster.
    async fn plan(&mut self, change: &Change<'_>, survey: &Survey) -> Result<Plan, Failure>;

    /// Runs before the first change, with the locks held and the plan confirmed. It also runs if there is nothing to change,
    /// but not if the plan is only shown.
    ///
    /// # Errors
    /// The plan must not run.
    async fn before(&mut self, _change: &Change<'_>, _survey: &Survey, _plan: &Plan) -> Result<(), Failure> {
        Ok(())
    }

    /// Runs when the machines are in the wanted state.
    ///
    /// # Errors
    /// The result can't be recorded.
    fn after(&mut self, _change: &Change<'_>) -> Result<(), Failure> {
        Ok(())
    }
}

/// What a run needs, and what it may do. The default fits a change of a running cluster.
#[derive(Clone, Debug, Default)]
pub struct Rules {
    pub needs: Needs,
    pub quorum: Quorum,
    pub may_change: MayChange,
    /// The node that the command removes or replaces. Naming it is enough confirmation.
    pub named: Option<NodeName>,
}

/// What must answer before a plan may run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Needs {
    /// The cluster's state must be known. The engine waits a minute for a cluster that may be starting.
    #[default]
    Cluster,
    /// SSH is enough: the plan may run while the cluster's state is unknown.
    Machines,
}

/// What a command may change, although it's `fixed` for all others.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum MayChange {
    #[default]
    Nothing,
    /// The layout of etcd. Such a command may also continue an unfinished conversion.
    EtcdLayout,
    /// The CA and the machines: a backup's nodes may now be other machines with other addresses.
    Machines,
}

impl MayChange {
    /// The keys of the inventory.
    pub fn keys(self) -> &'static [&'static str] {
        match self {
            Self::Nothing => &[],
            Self::EtcdLayout => &["etcd.layout"],
            Self::Machines => &["cluster.ca-sha256", "node.name", "node.role", "node.node-ip"],
        }
    }
}
