//! `node add`: joins new machines to a running cluster, and adds them to its inventory.

use crate::{
    engine::{Change, Connections, Desired, Failure, Keep, Session, Survey, Workflow, ending::has_refusals},
    error::{Error, ExitStatus},
    inventory::{Draft, NewNode},
    model::{
        run::plan::{Notice, Plan},
        spec::node::NodeSpec,
        state::{live::Cluster, observe::Observation},
        value::name::NodeName,
    },
    plan::{self, Move, Scope},
};

/// The nodes to add.
pub struct Add<'a> {
    /// All that the operator has named. An interrupted run may have put some into the inventory already.
    pub names: &'a [NodeName],
    /// Those that aren't in the inventory yet.
    pub new: &'a [NewNode],
    /// The inventory with all of them.
    pub draft: Draft,
}

impl Add<'_> {
    /// Joins the nodes. `desired` is the cluster with them.
    ///
    /// # Errors
    /// What prevents the change, or what failed.
    pub async fn run(mut self, session: &Session<'_>, mut desired: Desired) -> Result<ExitStatus, Failure> {
        let nodes: Vec<&NodeSpec> = self.names.iter().filter_map(|name| desired.spec.node(name)).collect();
        desired.scope = Scope::around(&desired.spec, &nodes, Move::Join);
        session.run(&desired, &mut self).await
    }
}

/// Checks whether the cluster would accept new workers, before there are machines for them.
///
/// # Errors
/// It needs `up` first, a newer kbootstrap, or checksums of release files.
pub async fn check_cluster(mut desired: Desired) -> Result<(), Error> {
    desired.scope = Scope::around(&desired.spec, &[], Move::Join);
    let survey = desired.observe(Connections::new(), Keep::ControlPlanes).await;
    let input = desired.input(&survey);
    if let Some(refusal) = plan::signing_keys::refusal_for_new_nodes(&input) {
        return Err(Error::new("add a node").cause(refusal.reason).hint(refusal.hint));
    }
    let refusal = plan::newer::refusal(&survey.spec, &survey.observations)
        .or_else(|| plan::pending::before_join(&input, &plan::build(&input), &[]));
    refusal.map_or(Ok(()), |plan| Err(has_refusals(&plan)))
}

impl Workflow for Add<'_> {
    async fn plan(&mut self, change: &Change<'_>, survey: &Survey) -> Result<Plan, Failure> {
        let desired = change.desired;
        if matches!(survey.cluster, Cluster::Absent | Cluster::HalfFormed { .. }) {
            return Err(Error::new("add a node")
                .cause("there is no cluster yet")
                .hint("add the node to the inventory, and create the cluster with `kbootstrap up`")
                .into());
        }
        for node in self.new {
            if let Some(Observation::Unknown { error, .. }) = survey.observations.get(&node.name) {
                return Err(Error::new(format!("add node {}", node.name))
                    .cause(format!("can't inspect its machine: {error}"))
                    .hint("neither the machines nor the inventory were changed")
                    .into());
            }
        }
        let mut plan = plan::build(&desired.input(survey));
        if let Some(refusal) = plan::pending::before_join(&desired.input(survey), &plan, self.names) {
            return Ok(refusal);
        }
        plan.notices.extend(self.new.iter().map(|node| Notice {
            node: Some(node.name.clone()),
            text: format!("will be added to {}", change.session.inventory.display()),
            hint: None,
        }));
        Ok(plan)
    }

    /// Saves the inventory before any change, so `up` can finish this run if it is interrupted.
    async fn before(&mut self, _: &Change<'_>, _: &Survey, _: &Plan) -> Result<(), Failure> {
        Ok(self.draft.save()?)
    }
}
