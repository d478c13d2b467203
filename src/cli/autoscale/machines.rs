//! Gets machines and joins them, or removes them and gives them back. The ledger has each one before this begins.

use std::net::IpAddr;
use std::time::{Duration, Instant};

use time::OffsetDateTime;
use tokio::signal::unix::Signal;

use super::{interrupted, unless_interrupted};
use crate::{
    api::StoredLedger,
    cli::{Inventory, Output, control_planes::Access},
    engine::{
        Failure, Means, Session,
        workflows::{add, remove},
    },
    error::{Error, ExitStatus},
    inventory::{Draft, NewNode},
    model::{
        drain::{DrainPolicy, OnBlocked},
        ledger::{Machine, State},
        name::{Host, NodeName},
        node::Role,
        observe::Observation,
        pool::Source,
    },
    plan::{capacity::autoscale::Move, remove::Terms},
    platform::programs::machines,
};

/// How long a new machine may take to answer over SSH.
const BOOT: Duration = Duration::from_secs(300);

pub struct Work<'a> {
    pub session: &'a Session<'a>,
    pub means: &'a Means,
    pub inventory: &'a Inventory,
    pub access: &'a Access,
    pub ledger: StoredLedger,
    pub interrupt: &'a mut Signal,
    pub output: &'a Output,
    /// The first one that isn't `Done`.
    pub status: ExitStatus,
}

impl Work<'_> {
    /// New machines join together. Those that have failed before join alone, so that they can't hold up others.
    pub async fn add(&mut self, nodes: &[Move]) -> Result<(), Failure> {
        let has_failed = |it: &&Move| self.ledger.machines().get(&it.node).is_some_and(|it| it.failed_since.is_some());
        let (failed, fresh): (Vec<&Move>, Vec<&Move>) = nodes.iter().partition(has_failed);
        for group in [fresh.as_slice()].into_iter().chain(failed.chunks(1)).filter(|group| !group.is_empty()) {
            let joined = self.join(group).await?;
            let now = OffsetDateTime::now_utc().unix_timestamp();
            let recorded = self.ledger.change(|machines| {
                for Move { node, pool, .. } in group {
                    let Some(machine) = machines.get_mut(node) else { continue };
                    match joined.contains(node) {
                        true => *machine = Machine::new(pool, State::Member),
                        false => machine.failed_since = machine.failed_since.or(Some(now)),
                    }
                }
            });
            recorded.await?;
        }
        Ok(())
    }

    /// Returns the nodes that have joined.
    async fn join(&mut self, group: &[&Move]) -> Result<Vec<NodeName>, Failure> {
        let mut draft = self.inventory.draft()?;
        let (mut names, mut new) = (Vec::new(), Vec::new());
        for wanted in group {
            if self.access.spec.node(&wanted.node).is_none() {
                let got = unless_interrupted(self.interrupt, get(self.access, self.output, &draft, wanted)).await?;
                let Some(node) = self.noted(got)? else { continue };
                draft.add(&node)?;
                new.push(node);
            }
            names.push(wanted.node.clone());
        }
        if names.is_empty() {
            return Ok(names);
        }
        let desired = self.means.desired(draft.spec(std::env::home_dir().as_deref())?);
        let ended = add::Add { names: &names, new: &new, draft }.run(self.session, desired).await;
        Ok(if self.is_done(ended)? { names } else { Vec::new() })
    }

    pub async fn remove(&mut self, Move { node, pool, .. }: &Move) -> Result<(), Failure> {
        let draft = self.inventory.draft()?;
        let spec = draft.spec(std::env::home_dir().as_deref())?;
        if spec.node(node).is_some() {
            // Saving a node is no reason to break a PodDisruptionBudget.
            let drain = DrainPolicy { on_blocked: OnBlocked::Abort, ..spec.drain };
            let terms = Terms { drain, purge: false, dead: false, replaced: false };
            let ended = remove::Remove { name: node, terms }.run(self.session, self.means, spec, draft).await;
            self.is_done(ended)?;
            if self.inventory.spec()?.node(node).is_some() {
                return Ok(());
            }
        }
        if let Some(Source::Commands { delete, folder, .. }) = self.access.spec.pool(pool).map(|pool| &pool.source) {
            self.output.say(&format!("Deleting the machine {node}"));
            let deleted = unless_interrupted(self.interrupt, machines::delete(delete, folder, node)).await?;
            if self.noted(deleted.map_err(Failure::from))?.is_none() {
                return Ok(());
            }
        }
        Ok(self.ledger.change(|machines| drop(machines.remove(node))).await?)
    }

    /// Shows a failure, which doesn't stop the work on other machines.
    fn noted<T>(&mut self, result: Result<T, Failure>) -> Result<Option<T>, Failure> {
        match result {
            Err(failure) if failure.exit_status() != ExitStatus::Interrupted => {
                self.output.failure(&failure);
                self.fail(ExitStatus::Failed);
                Ok(None)
            }
            result => result.map(Some),
        }
    }

    fn is_done(&mut self, ended: Result<ExitStatus, Failure>) -> Result<bool, Failure> {
        match self.noted(ended)? {
            Some(ExitStatus::Done) => return Ok(true),
            Some(ExitStatus::Interrupted) => return Err(interrupted().into()),
            Some(status) => self.fail(status),
            None => {}
        }
        Ok(false)
    }

    fn fail(&mut self, status: ExitStatus) {
        if self.status == ExitStatus::Done {
            self.status = status;
        }
    }
}

/// A machine that answers over SSH.
async fn get(access: &Access, output: &Output, draft: &Draft, wanted: &Move) -> Result<NewNode, Failure> {
    let node = |address: IpAddr| NewNode {
        pool: Some(wanted.pool.clone()),
        ..NewNode::new(wanted.node.clone(), Host::Ip(address), Role::Worker)
    };
    let failed = || Error::new(format!("get a machine for {}", wanted.node));
    match &access.spec.pool(&wanted.pool).expect("only pools of the inventory grow").source {
        Source::Spares(spares) => {
            let spec = draft.spec(std::env::home_dir().as_deref())?;
            let mut problems = Vec::new();
            for spare in spares.iter().filter(|ip| spec.nodes.iter().flat_map(|it| it.addresses()).all(|it| it != **ip))
            {
                match inspect(access, draft, &node(*spare)).await? {
                    Observation::Seen(seen) if !seen.facts.kubernetes.has_anything() => return Ok(node(*spare)),
                    Observation::Seen(_) => problems.push(format!("{spare}: it's part of a cluster")),
                    Observation::Unknown { error, hint, .. } => {
                        problems.extend([format!("{spare}: {error}")].into_iter().chain(hint))
                    }
                }
            }
            let why = format!("pool {} has no free spare that can be used", wanted.pool);
            Err(failed().cause(why).details(problems).hint("repair one, or add another to `spares`").into())
        }
        Source::Commands { create, folder, .. } => {
            output.say(&format!("Creating the machine {}", wanted.node));
            let (address, host_key) = machines::create(create, folder, &wanted.node).await?;
            let (node, end) = (NewNode { host_key, ..node(address) }, Instant::now() + BOOT);
            output.say(&format!("Waiting for SSH on {address}"));
            loop {
                match inspect(access, draft, &node).await? {
                    Observation::Seen(_) => return Ok(node),
                    Observation::Unknown { error, hint, .. } if Instant::now() >= end => {
                        let hint = hint.unwrap_or_else(|| "check the machine; the next run tries again".to_owned());
                        return Err(failed().cause(error).hint(hint).into());
                    }
                    Observation::Unknown { .. } => tokio::time::sleep(Duration::from_secs(3)).await,
                }
            }
        }
    }
}

/// Observes a machine with the SSH settings that it would have in the inventory.
async fn inspect(access: &Access, draft: &Draft, node: &NewNode) -> Result<Observation, Failure> {
    let mut draft = draft.clone();
    draft.add(node)?;
    let spec = draft.spec(std::env::home_dir().as_deref())?;
    let mut seen = access.look_at(spec.node(&node.name).into_iter(), &[]).await;
    Ok(seen.remove(&node.name).expect("it was added"))
}
