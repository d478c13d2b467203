//! `node replace`: two runs in a row. The first removes the old node, and the second joins its successor as `up` would.

use std::net::IpAddr;

use super::remove::Removal;
use crate::{
    engine::{Change, Connections, Desired, Failure, Keep, Means, Rules, Session, Survey, Workflow},
    error::{Error, ExitStatus},
    inventory::Draft,
    model::{
        run::plan::Plan,
        spec::{cluster::ClusterSpec, node::NodeSpec},
        state::{live::LiveNode, observe::Observation},
        value::{
            name::{Host, NodeName},
            net::Families,
        },
    },
    plan::{self, Move, Scope, remove::Terms},
    shell,
};

/// The node to replace, with the operator's options.
pub struct Replace<'a> {
    pub name: &'a NodeName,
    /// The new machine's address for SSH, if it differs.
    pub address: Option<&'a Host>,
    /// The new node IPs, if they differ.
    pub node_ips: Option<&'a Families<IpAddr>>,
    /// How the old node is removed.
    pub terms: Terms,
}

impl Replace<'_> {
    /// The node to replace.
    ///
    /// # Errors
    /// The inventory has no such node.
    pub fn old_node<'a>(&self, session: &Session<'_>, spec: &'a ClusterSpec) -> Result<&'a NodeSpec, Error> {
        spec.node(self.name).ok_or_else(|| {
            self.failed()
                .cause(format!("{} has no such node", session.inventory.display()))
                .hint("add a new machine with `kbootstrap node add`")
                .exit(ExitStatus::Usage)
        })
    }

    /// Replaces the node. `spec` is the cluster of `draft`.
    ///
    /// # Errors
    /// What prevents the change, or what failed.
    pub async fn run(
        &self,
        session: &Session<'_>,
        means: &Means,
        spec: ClusterSpec,
        mut draft: Draft,
    ) -> Result<ExitStatus, Failure> {
        let node = self.old_node(session, &spec)?.clone();
        if let Some(address) = self.address {
            draft.readdress(self.name, address)?;
        }
        if let Some(ips) = self.node_ips {
            draft.set_node_ips(self.name, ips)?;
        }
        // Checked first, so that problems with the new node are reported before the old one is removed.
        let mut with_new = means.desired(draft.spec(std::env::home_dir().as_deref())?);
        let has_joined = (self.address.is_some() || self.terms.dead) && self.answers(&mut with_new).await?;
        // The same machine with another address, as after a new lease. The removal compares its machine-id with the node's.
        let has_moved = has_joined && !self.terms.dead && self.answers(&mut means.desired(spec.clone())).await.is_err();
        with_new.scope = Scope::around(&with_new.spec, &[&node], Move::Join);
        let (mut with_old, removal) =
            Removal::prepare(spec, node, Terms { replaced: true, ..self.terms.clone() }, means)?;
        if has_moved {
            session.say(&format!("{} doesn't answer at its old address, so it's cleaned at its new one.", self.name));
            with_old.targets.insert(self.name.clone(), with_new.targets[self.name].clone());
        }
        let mut leave = Leave { replace: self, removal, gone: false };
        let ended = session.run(&with_old, &mut leave).await?;
        // The new machine joins even if another one is down.
        if !leave.gone {
            return Ok(ended);
        }
        session.say(&format!("{} has left the cluster. The new machine joins now.", self.name));
        // From here on, `up` can finish an interrupted run.
        let command = format!("kbootstrap up -f {}", shell::quote(&session.inventory.display().to_string()));
        Session { command, ..session.planned_like_up() }.run(&with_new, &mut Join { replace: self, draft }).await
    }

    /// The new machine must answer and have a source of Kubernetes before the old node is removed.
    /// Returns whether it has joined a cluster.
    async fn answers(&self, desired: &mut Desired) -> Result<bool, Error> {
        desired.scope = Scope::Only([self.name.clone()].into());
        let survey = desired.observe(Connections::new(), Keep::ControlPlanes).await;
        if let Some(refusal) = plan::signing_keys::refusal_for(&desired.input(&survey), self.name) {
            let why = format!("the new machine can't be used: {}; nothing was changed", refusal.reason);
            return Err(self.failed().cause(why).hint(refusal.hint));
        }
        match survey.observations.get(self.name) {
            Some(Observation::Unknown { error, hint }) => {
                let failed =
                    self.failed().cause(format!("the new machine can't be used: {error}; nothing was changed"));
                Err(hint.iter().fold(failed, |failed, hint| failed.hint(hint)))
            }
            Some(Observation::Seen(seen)) => Ok(seen.facts.kubernetes.has_joined()),
            None => Ok(false),
        }
    }

    /// A machine that stays must have its new address before it leaves the cluster. Otherwise it couldn't join again.
    fn has_new_address(&self, survey: &Survey) -> Result<(), Error> {
        let stays = !self.terms.dead && self.address.is_none();
        let Some(Observation::Seen(seen)) = survey.observations.get(self.name).filter(|_| stays) else {
            return Ok(());
        };
        match self.node_ips.into_iter().flat_map(Families::iter).find(|ip| !seen.facts.has_address(ip)) {
            None => Ok(()),
            Some(missing) => Err(self
                .failed()
                .cause(format!("no network interface of the machine has the address {missing}; nothing was changed"))
                .hint("add that address to the machine first, next to the current one")),
        }
    }

    /// Whether the node already runs with the wanted addresses, because an earlier run was interrupted after it had joined.
    fn has_moved(&self, survey: &Survey) -> bool {
        let node = survey.cluster.live().and_then(|live| live.nodes.get(self.name));
        let has = |node: &LiveNode, ip: &IpAddr| node.internal_ips.iter().any(|there| *there == ip.to_string());
        self.address.is_none() && node.zip(self.node_ips).is_some_and(|(node, ips)| ips.iter().all(|ip| has(node, ip)))
    }

    fn failed(&self) -> Error {
        Error::new(format!("replace node {}", self.name))
    }

    /// No second question between removal and join: an operator who is gone by then would leave the cluster without the node.
    fn rules(&self) -> Rules {
        Rules { named: Some(self.name.clone()), ..Rules::default() }
    }
}

/// Removes the old node from the cluster, but not from the inventory.
struct Leave<'a> {
    replace: &'a Replace<'a>,
    removal: Removal,
    gone: bool,
}

impl Workflow for Leave<'_> {
    fn rules(&self) -> Rules {
        self.replace.rules()
    }

    async fn plan(&mut self, change: &Change<'_>, survey: &Survey) -> Result<Plan, Failure> {
        let plan = self.removal.plan(change.desired, survey).await?;
        self.replace.has_new_address(survey)?;
        Ok(if self.replace.has_moved(survey) { Plan::default() } else { plan })
    }

    fn after(&mut self, _: &Change<'_>) -> Result<(), Failure> {
        self.gone = true;
        Ok(())
    }
}

/// Joins the new machine.
struct Join<'a> {
    replace: &'a Replace<'a>,
    /// The inventory with the new machine.
    draft: Draft,
}

impl Workflow for Join<'_> {
    fn rules(&self) -> Rules {
        self.replace.rules()
    }

    async fn plan(&mut self, change: &Change<'_>, survey: &Survey) -> Result<Plan, Failure> {
        Ok(plan::build(&change.desired.input(survey)))
    }

    async fn before(&mut self, _: &Change<'_>, _: &Survey, _: &Plan) -> Result<(), Failure> {
        Ok(self.draft.save()?)
    }
}
