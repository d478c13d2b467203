//! Runs one chain: its items in order, with consecutive ops of a node as one batch, and waits at gates.

mod batch;
mod progress;
mod reboot;
mod sets;

use std::{
    sync::{Arc, atomic::AtomicUsize},
    time::{Duration, Instant},
};

use super::{
    Run,
    forecast::Forecast,
    gates::{Blocker, Gates},
    probe,
    report::ChainReport,
};
use crate::{
    exec::Link,
    model::{
        run::{
            event::{Event, Failure, Outcome},
            op::{ClusterOp, Op, Work},
            plan::{Chain, Gate, Item, Owner, Verdict},
        },
        value::name::NodeName,
    },
    plan::away::DIVERT_S,
};

/// Why a chain ended early.
enum End {
    Failed(Failure),
    Blocked(Blocker),
    Stopped,
}

/// Runs a chain to its end, and sends events on the way.
pub(super) async fn run(run: &Run, chain: &Chain, gates: &Gates, forecast: &Forecast) -> ChainReport {
    let began = Instant::now();
    let mut walk = Walk {
        run,
        chain,
        gates,
        forecast,
        pending: Vec::new(),
        batches: 0,
        changed: 0,
        preflight_told: false,
        skipped: None,
        diverted: None,
        opened: AtomicUsize::new(0),
    };
    let end = walk.items().await;
    if end.is_err() {
        walk.return_traffic().await;
    }
    let (outcome, forgiven) = walk.conclude(&end);
    let is_node = chain.owner != Owner::Cluster;
    if is_node {
        gates.node_settled(match &end {
            Ok(()) | Err(End::Stopped) => None,
            Err(End::Failed(failure)) => Some(Blocker { owner: chain.owner.clone(), step: failure.step.clone() }),
            Err(End::Blocked(blocker)) => Some(blocker.clone()),
        });
    }
    run.events.send(Event::ChainFinished { owner: chain.owner.clone(), outcome: outcome.clone() });
    let failure = match end {
        Err(End::Failed(failure)) => Some(failure),
        _ => None,
    };
    let seconds = began.elapsed().as_secs_f64();
    for (at, gate) in forgiven {
        walk.pass_on(at, gate).await;
    }
    ChainReport { owner: chain.owner.clone(), outcome, changed: walk.changed, seconds, failure }
}

struct Walk<'a> {
    run: &'a Run,
    chain: &'a Chain,
    gates: &'a Gates,
    forecast: &'a Forecast,
    /// Items with ops that will be sent as one batch.
    pending: Vec<&'a Item>,
    batches: usize,
    changed: usize,
    preflight_told: bool,
    /// The failed node because of which steps of the cluster were skipped.
    skipped: Option<Blocker>,
    /// The item that has taken this node's API server out of the proxies of these nodes.
    diverted: Option<(&'a Item, &'a [NodeName])>,
    /// How many gates the chain has opened. It opens them in the order of its items.
    opened: AtomicUsize,
}

impl<'a> Walk<'a> {
    async fn items(&mut self) -> Result<(), End> {
        if let Some((item, error)) = self.chain.unknown() {
            self.pass_preflight();
            return Err(End::Failed(Failure {
                step: item.step.clone(),
                what: "observe the node".into(),
                cause: error.to_owned(),
                stderr: Vec::new(),
                hint: None,
            }));
        }
        for item in &self.chain.items {
            if let Verdict::Probe(ops) = &item.verdict {
                self.probe(item, ops).await?;
            }
        }
        self.pass_preflight();
        for item in &self.chain.items {
            self.item(item).await?;
        }
        self.flush().await?;
        self.skipped.take().map_or(Ok(()), |blocker| Err(End::Blocked(blocker)))
    }

    fn pass_preflight(&mut self) {
        if !self.preflight_told && self.chain.owner != Owner::Cluster {
            self.gates.preflight_passed();
        }
        self.preflight_told = true;
    }

    async fn item(&mut self, item: &'a Item) -> Result<(), End> {
        // One failed node must not keep the user's manifests out of the cluster.
        if self.skipped.is_some() && !sets::applies_sets(item) {
            return Ok(());
        }
        if item.waits.iter().any(|gate| !self.gates.is_open(gate)) {
            self.flush().await?;
            for gate in &item.waits {
                match (self.wait(item, gate).await, &self.chain.owner, gate) {
                    // kubeadm's configuration waits for the control planes' turns.
                    (Err(End::Blocked(blocker)), Owner::Cluster, Gate::Turn(_)) => {
                        self.skip(blocker);
                        return Ok(());
                    }
                    (passed, ..) => passed?,
                }
            }
        }
        item.waits.iter().for_each(|gate| self.forecast.passed(gate));
        let change = match &item.verdict {
            Verdict::Change(change) if !change.ops.is_empty() => change,
            Verdict::Change(_) | Verdict::Satisfied | Verdict::Probe(_) => return self.pass(item).await,
            Verdict::Refused(_) | Verdict::Unknown(_) => unreachable!("a plan with a refusal is not run"),
        };
        if change.ops.iter().all(|op| matches!(op.work, Work::Node { .. })) {
            self.pending.push(item);
            if item.opens.contains(&Gate::ApiAnswers) {
                self.flush().await?;
                self.api_answers(item).await?;
            }
            return Ok(());
        }
        self.flush().await?;
        // A failed node makes the health check fail anyway, so skip it.
        if let Some(blocker) = self.gates.failed_node().filter(|_| item.checks_health()) {
            self.skip(blocker);
            return Ok(());
        }
        self.begin(item);
        let began = Instant::now();
        if sets::applies_sets(item) { self.sets(item).await } else { self.ops(item).await }?;
        self.changed += 1;
        self.finished(item, Outcome::Changed, began.elapsed().as_secs_f64());
        Ok(())
    }

    /// Runs ops that aren't part of a batch, up to the first that fails.
    async fn ops(&mut self, item: &'a Item) -> Result<(), End> {
        for op in item.verdict.ops() {
            let call = match &op.work {
                Work::Cluster(call) => call,
                Work::Reboot { script, boot } => {
                    self.reboot(item, op, script, boot).await?;
                    continue;
                }
                Work::Node { .. } => unreachable!("an item is a batch as a whole, or not at all"),
            };
            if let ClusterOp::Divert { nodes, .. } = call {
                self.diverted = Some((item, nodes));
            }
            self.cluster_op(item, op, call).await?;
            if let ClusterOp::Return { .. } = call {
                self.diverted = None;
            }
        }
        Ok(())
    }

    /// If the chain ends early, the proxies' own health checks decide again whether its API server gets requests.
    async fn return_traffic(&self) {
        let Some((item, nodes)) = self.diverted else { return };
        let (call, tell) = (ClusterOp::Return { nodes: nodes.to_vec() }, |text| self.remark(item, text));
        match self.run.actions.cluster(&call, Duration::from_secs(DIVERT_S.into()), &tell).await {
            Ok(remarks) => remarks.into_iter().for_each(tell),
            Err(error) => tell(format!("the local proxies skip this API server for up to 20 more minutes: {error}")),
        }
    }

    /// Passes an item with nothing left to run. Its gates open only after the items before it are done.
    async fn pass(&mut self, item: &Item) -> Result<(), End> {
        if !item.opens.gates().is_empty() {
            self.flush().await?;
        }
        if !matches!(item.verdict, Verdict::Probe(_)) {
            self.report(item, Outcome::Satisfied, 0.0);
        }
        self.open_gates(item);
        Ok(())
    }

    /// Skips the remaining steps of the cluster because a node has failed. Nodes that wait for them are blocked, too.
    fn skip(&mut self, blocker: Blocker) {
        for gate in self.chain.items.iter().flat_map(|item| item.opens.gates()) {
            self.gates.fail(gate, blocker.clone());
        }
        self.skipped = Some(blocker);
    }

    /// Opens the gate for steps that need the API, once it answers after the init.
    async fn api_answers(&self, item: &Item) -> Result<(), End> {
        let Owner::Node(node) = &self.chain.owner else { unreachable!("the cluster's chain has no init") };
        if let Err(error) = self.run.actions.api_ready(node).await {
            let op = item.verdict.ops().last().expect("init has an op");
            return Err(End::Failed(self.failure(item, op, error.to_string(), error.details, error.hint)));
        }
        self.open(item, &Gate::ApiAnswers);
        Ok(())
    }

    async fn wait(&self, item: &Item, gate: &Gate) -> Result<(), End> {
        if !self.gates.is_open(gate) {
            let owner = self.chain.owner.clone();
            self.run.events.send(Event::Waiting { owner, step: item.step.clone(), gate: gate.clone() });
        }
        tokio::select! {
            passed = self.gates.wait(gate) => passed.map_err(End::Blocked),
            () = self.run.stop.requested() => Err(End::Stopped),
        }
    }

    async fn cluster_op(&self, item: &Item, op: &Op, call: &ClusterOp) -> Result<(), End> {
        if let Err((node, error)) = self.run.locks.keep_quorum(&self.run.links).await {
            let cause = format!("lost the majority of the locks; {node}: {error}");
            return Err(End::Failed(self.failure(item, op, cause, Vec::new(), Some(again()))));
        }
        self.op_started(item, op);
        let began = Instant::now();
        let limit = Duration::from_secs(op.timeout_s.into());
        let tell = |text| self.remark(item, text);
        let done = tokio::select! {
            done = self.run.actions.cluster(call, limit, &tell) => done,
            () = self.run.stop.requested() => return Err(End::Stopped),
        };
        match done {
            Ok(remarks) => {
                remarks.into_iter().for_each(tell);
                self.op_finished(item, op, began.elapsed().as_secs_f64());
                Ok(())
            }
            Err(error) => {
                // The failure already says what the op does.
                let cause = if error.what == op.what { error.cause } else { error.to_string() };
                Err(End::Failed(self.failure(item, op, cause, error.details, error.hint)))
            }
        }
    }

    /// Runs probes, which leave nothing behind on the node, before anything is changed anywhere.
    async fn probe(&mut self, item: &Item, ops: &[Op]) -> Result<(), End> {
        self.begin(item);
        let began = Instant::now();
        for op in ops {
            self.op_started(item, op);
            let remarks = probe::run(self.link(), op)
                .await
                .map_err(|failed| End::Failed(self.failure(item, op, failed.cause, failed.stderr, failed.hint)))?;
            remarks.into_iter().for_each(|text| self.remark(item, text));
            self.op_finished(item, op, began.elapsed().as_secs_f64());
        }
        self.report(item, Outcome::Satisfied, began.elapsed().as_secs_f64());
        Ok(())
    }

    fn link(&self) -> &Arc<Link> {
        self.run.link(&self.chain.owner).expect("every chain with work has a link")
    }
}

/// The hint for most interruptions.
fn again() -> String {
    "run the same command again to continue".to_owned()
}
