//! Gets machines and joins them, or removes them and gives them back. The ledger has each one before this begins.

use std::fs::File;

use time::OffsetDateTime;
use tokio::signal::unix::Signal;

use super::{candidates, interrupted, unless_interrupted};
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
        capacity::{ledger::Ledger, load::Load, pool::Source},
        spec::cluster::ClusterSpec,
        state::facts::ClusterIdentity,
        value::name::NodeName,
    },
    plan::{
        capacity::{
            autoscale::{self, Move},
            records,
        },
        remove::Terms,
    },
    platform::programs::machines::{self, Call},
};

pub struct Work<'a> {
    pub session: &'a Session<'a>,
    pub means: &'a Means,
    pub inventory: &'a Inventory,
    pub access: &'a Access,
    pub identity: Option<&'a ClusterIdentity>,
    pub lock: &'a File,
    pub ledger: StoredLedger,
    pub interrupt: &'a mut Signal,
    pub output: &'a Output,
    /// The first one that isn't `Done`.
    pub status: ExitStatus,
}

impl Work<'_> {
    /// New machines join together. Those that have failed before join alone, so that they can't hold up others.
    pub async fn add(&mut self, nodes: &[Move]) -> Result<(), Failure> {
        let (spec, mut nodes) = (&self.access.spec, Vec::from_iter(nodes));
        if nodes.iter().any(|it| spec.node(&it.node).is_none()) {
            let checked =
                unless_interrupted(self.interrupt, add::check_cluster(self.means.desired(spec.clone()))).await?;
            if self.noted(checked.map_err(Failure::from))?.is_none() {
                nodes.retain(|it| spec.node(&it.node).is_some());
            }
        }
        let has_failed =
            |it: &&Move| self.ledger.get().machines.get(&it.node).is_some_and(|it| it.failed_since.is_some());
        let (failed, fresh): (Vec<&Move>, Vec<&Move>) = nodes.into_iter().partition(has_failed);
        for group in [fresh.as_slice()].into_iter().chain(failed.chunks(1)).filter(|group| !group.is_empty()) {
            let (joined, nodes) = self.join(group).await?;
            let recorded = self.ledger.change(|ledger| {
                for Move { node, pool, .. } in group {
                    let Some(machine) = ledger.machines.get_mut(node) else { continue };
                    let has_joined = joined.contains(node);
                    match has_joined {
                        true => machine.make_member(),
                        false => machine.failed_since = machine.failed_since.or(Some(now())),
                    }
                    if let Some(spare) = nodes.node(node).filter(|_| !machine.created).and_then(|it| it.address.ip()) {
                        ledger.tried(pool, spare, has_joined);
                    }
                }
            });
            recorded.await?;
        }
        Ok(())
    }

    /// Returns the nodes that have joined, and the cluster with all that have tried.
    async fn join(&mut self, group: &[&Move]) -> Result<(Vec<NodeName>, ClusterSpec), Failure> {
        let mut draft = self.inventory.draft()?;
        let (mut names, mut new) = (Vec::new(), Vec::new());
        for wanted in group {
            if self.access.spec.node(&wanted.node).is_none() {
                let got = self.get(&draft, wanted).await;
                let Some(node) = self.noted(got)? else { continue };
                draft.add(&node)?;
                new.push(node);
            }
            names.push(wanted.node.clone());
        }
        let spec = draft.spec(std::env::home_dir().as_deref())?;
        if names.is_empty() {
            return Ok((names, spec));
        }
        let ended =
            add::Add { names: &names, new: &new, draft }.run(self.session, self.means.desired(spec.clone())).await;
        Ok((if self.is_done(ended)? { names } else { Vec::new() }, spec))
    }

    /// A machine that answers over SSH.
    async fn get(&mut self, draft: &Draft, wanted: &Move) -> Result<NewNode, Failure> {
        let (access, Move { node, pool, .. }) = (self.access, wanted);
        let (command, folder) = match &access.spec.pool(pool).expect("only pools of the inventory grow").source {
            Source::Commands { create, folder, .. } => (create, folder),
            Source::Spares(spares) => {
                let spares = self.ledger.get().best_first(pool, spares);
                return unless_interrupted(self.interrupt, candidates::spare(access, draft, wanted, &spares)).await?;
            }
        };
        self.ledger.change(|ledger| ledger.machines.get_mut(node).expect("it was recorded").created = true).await?;
        self.output.say(&format!("Creating the machine {node}"));
        let call = Call { command, folder, cluster: &access.spec.name, node, lock: self.lock };
        let (address, host_key) = machines::create(&call, self.stop()).await?;
        let new = NewNode { host_key, ..candidates::node(wanted, address) };
        self.output.say(&format!("Waiting for SSH on {address}"));
        let seen = unless_interrupted(self.interrupt, candidates::booted(access, draft, &new)).await??;
        if !records::is_foreign(&seen.facts.kubernetes, self.identity) {
            return Ok(new);
        }
        let forget = |ledger: &mut Ledger| {
            ledger.machines.remove(node);
            ledger.pause(pool, now());
        };
        self.ledger.change(forget).await?;
        Err(Error::new(format!("get a machine for {node}"))
            .cause(format!("`create` has returned {address}, which is part of another cluster; it won't be deleted"))
            .hint("make the names of machines unique, for example with $KBOOTSTRAP_CLUSTER")
            .into())
    }

    pub async fn remove(&mut self, Move { node, pool, .. }: &Move) -> Result<(), Failure> {
        let draft = self.inventory.draft()?;
        let spec = draft.spec(std::env::home_dir().as_deref())?;
        if spec.node(node).is_some() {
            let Some(load) = self.unless_kept(&spec, node).await? else { return Ok(()) };
            let terms =
                Terms { drain: autoscale::drain(&spec, &load, node), purge: false, dead: false, replaced: false };
            // Waiting for another run would outdate that check.
            let session = Session { wait: None, ..self.session.clone() };
            let ended = remove::Remove { name: node, terms }.run(&session, self.means, spec, draft).await;
            self.is_done(ended)?;
        }
        let spec = self.inventory.spec()?;
        if spec.node(node).is_some() || self.unless_kept(&spec, node).await?.is_none() {
            return Ok(());
        }
        let is_created = self.ledger.get().machines[node].created;
        if let Some((command, folder)) = spec.pool(pool).and_then(|pool| pool.delete()).filter(|_| is_created) {
            self.output.say(&format!("Deleting the machine {node}"));
            let call = Call { command, folder, cluster: &spec.name, node, lock: self.lock };
            let deleted = machines::delete(&call, self.stop()).await;
            if self.noted(deleted.map_err(Failure::from))?.is_none() {
                return Ok(());
            }
        }
        Ok(self.ledger.change(|ledger| drop(ledger.machines.remove(node))).await?)
    }

    /// Observes again, because a prompt or the work on other machines may have taken long. `None` if the node must stay.
    async fn unless_kept(&mut self, spec: &ClusterSpec, node: &NodeName) -> Result<Option<Load>, Failure> {
        let (_, load) =
            unless_interrupted(self.interrupt, async { self.access.look(&[]).await.load().await }).await??;
        let Some(problem) = records::obstacle(spec, &load, node, &self.ledger.get().machines[node]) else {
            return Ok(Some(load));
        };
        self.output.warn(&format!("{node}: {}", problem.why));
        Ok(None)
    }

    /// Waits for Ctrl-C while a program runs.
    async fn stop(&mut self) {
        self.interrupt.recv().await;
        self.output.say("interrupting the program; it has a minute to end");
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

fn now() -> i64 {
    OffsetDateTime::now_utc().unix_timestamp()
}
