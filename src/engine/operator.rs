//! The operator, who runs a command: a person at a terminal, a program that reads JSON, or a test.

use futures::future::BoxFuture;
use tokio::sync::mpsc::UnboundedReceiver;

use super::{
    Approval, Failure, Survey,
    run::{Report, Stop},
};
use crate::{
    error::Error,
    exec::Holder,
    model::{
        run::{
            event::Stamped,
            plan::{Notice, Plan},
        },
        spec::cluster::ClusterSpec,
        value::name::NodeName,
    },
};

/// Receives messages from the engine, and answers its questions.
pub trait Operator {
    /// Shows a message that isn't part of the result.
    fn say(&self, line: &str);

    /// Shows a notice of the plan.
    fn note(&self, notice: &Notice);

    /// Prints the plan as the result of the command.
    ///
    /// # Errors
    /// It can't be written.
    fn plan(&self, plan: &Plan) -> Result<(), Failure>;

    /// Shows the changes before they are made, or those that are left at the end.
    fn preview(&self, plan: &Plan);

    /// Asks whether the plan may run. `named` is a node that the command itself names, which needs no confirmation.
    ///
    /// # Errors
    /// It may not.
    fn confirm(&self, survey: &Survey, plan: &Plan, approval: Approval, named: Option<&NodeName>) -> Result<(), Error>;

    /// Asks for the cluster's `name` before its data is lost. `attempted` is what the command does, and `option` is its way to
    /// give the name in advance.
    ///
    /// # Errors
    /// The name wasn't given.
    fn confirm_by_name(&self, attempted: &str, option: &str, name: &str, spec: &ClusterSpec) -> Result<(), Error>;

    /// Shows a transfer until the result is dropped. It's called with the bytes that are done, and with all.
    fn progress(&self) -> Box<dyn Fn(u64, u64)>;

    /// Follows a run until its events end. `stop` lets every node finish its current op.
    ///
    /// # Errors
    /// The run can't be recorded, so it must not start.
    fn follow(
        &self,
        holder: &Holder,
        plan: &Plan,
        events: UnboundedReceiver<Stamped>,
        stop: Stop,
    ) -> Result<BoxFuture<'static, ()>, Failure>;

    /// Shows how the run ended on every node.
    fn summarise(&self, report: &Report);

    /// Says that there is nothing to change, or nothing on the nodes that answered.
    fn unchanged(&self, plan: &Plan);
}
