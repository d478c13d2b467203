//! Sends consecutive ops of a node as one batch, and follows it to its end.

use std::{sync::Arc, time::Instant};

use super::{End, Walk, again};
use crate::{
    exec::{Batch, BatchError, BatchEvent, LateFile, Link, LockError, NOT_LOCKED},
    model::{
        run::{
            event::{Event, Outcome},
            op::{Late, Op},
            plan::{Item, Owner},
            step::StepId,
        },
        value::name::NodeName,
    },
    transport::{Limits, Script},
};

/// The progress of one batch.
#[derive(Default)]
struct Clock {
    step: Option<StepId>,
    step_began: Option<Instant>,
    op: usize,
    op_began: Option<Instant>,
    items: usize,
}

impl Walk<'_> {
    /// Sends the pending items' ops as one batch, and follows it to its end.
    pub(super) async fn flush(&mut self) -> Result<(), End> {
        let items = std::mem::take(&mut self.pending);
        let ops: Vec<(&Item, &Op)> =
            items.iter().flat_map(|item| item.verdict.ops().iter().map(move |op| (*item, op))).collect();
        let Some(&(first, first_op)) = ops.first() else { return Ok(()) };
        if self.run.stop.is_requested() {
            return Err(End::Stopped);
        }
        let Owner::Node(node) = &self.chain.owner else { unreachable!("the cluster has no batches") };
        let inputs = self
            .inputs(&ops, node)
            .await
            .map_err(|(cause, hint)| End::Failed(self.failure(first, first_op, cause, Vec::new(), hint)))?;
        let plain: Vec<Op> = ops.iter().map(|(_, op)| (*op).clone()).collect();
        let link = self.link().clone();
        self.run.locks.keep(node, &link).await.map_err(|error| self.unlocked(first, first_op, &error))?;
        let (mut end, mut at) = self.batch(node, &link, &ops, &plain, inputs.clone()).await;
        // If a connection hangs, the node may notice a lost lock before this machine does.
        if matches!(end, Err(BatchError::NotLocked)) {
            self.run.locks.regain(node, &link).await.map_err(|error| self.unlocked(first, first_op, &error))?;
            (end, at) = self.batch(node, &link, &ops, &plain, inputs).await;
        }
        end.map_err(|error| match error {
            BatchError::Stopped(_) => End::Stopped,
            BatchError::Op(failure) => {
                let (item, op) = ops.get(failure.op).copied().unwrap_or((first, first_op));
                End::Failed(self.failure(item, op, failure.cause, failure.tail, None))
            }
            BatchError::NotLocked => {
                End::Failed(self.failure(first, first_op, NOT_LOCKED.to_owned(), Vec::new(), None))
            }
            BatchError::Refused(why) => End::Failed(self.failure(first, first_op, why, Vec::new(), None)),
            BatchError::Gone { done } => {
                let (item, op) = ops.get(done).copied().unwrap_or((first, first_op));
                let cause = "the node was rebooted during the run".to_owned();
                End::Failed(self.failure(item, op, cause, Vec::new(), Some(again())))
            }
            BatchError::Transport(error) => {
                let hint = error.hint().unwrap_or_else(|| {
                    "the work may still be running there; run the same command again to wait for it and continue"
                        .to_owned()
                });
                let (item, op) = ops[at];
                End::Failed(self.failure(item, op, error.to_string(), Vec::new(), Some(hint)))
            }
        })
    }

    /// Runs one batch to its end. Also returns the index of the op that it was last seen at.
    async fn batch(
        &mut self,
        node: &NodeName,
        link: &Arc<Link>,
        ops: &[(&Item, &Op)],
        plain: &[Op],
        inputs: Vec<LateFile>,
    ) -> (Result<(), BatchError>, usize) {
        let batch = Batch::new(&self.run.id, self.batches, plain, inputs);
        self.batches += 1;
        let stopper = self.stop_file(node, link);
        let mut clock = Clock::default();
        let walk = &*self;
        let told = |event| walk.batch_event(event, ops, node, &mut clock);
        let end = {
            let running = batch.run(link, told);
            tokio::pin!(running);
            tokio::select! {
                end = &mut running => end,
                // The stop file exists, so the batch ends after its current op.
                () = stopper => running.await,
            }
        };
        self.changed += clock.items;
        (end, clock.op)
    }

    /// The late inputs of a batch, without duplicates.
    async fn inputs(&self, ops: &[(&Item, &Op)], node: &NodeName) -> Result<Vec<LateFile>, (String, Option<String>)> {
        let mut wanted: Vec<Late> = ops.iter().flat_map(|(_, op)| op.inputs()).copied().collect();
        wanted.sort();
        wanted.dedup();
        let mut files: Vec<LateFile> = Vec::new();
        for late in wanted {
            let more = self.run.actions.late(late, node).await.map_err(|error| (error.to_string(), error.hint))?;
            files.extend(more.into_iter().map(|file| LateFile { name: file.name, content: file.content }));
        }
        files.sort_by(|a, b| a.name.cmp(&b.name));
        files.dedup_by(|a, b| a.name == b.name);
        Ok(files)
    }

    /// Waits for a stop request, and passes it on to the node.
    async fn stop_file(&self, node: &NodeName, link: &Arc<Link>) {
        self.run.stop.requested().await;
        // A new connection, because one session follows the batch and the other holds the lock.
        let text = crate::shell::wrap(&format!(": > {}/{}/stop", crate::exec::RUN_DIR, self.run.id));
        let told = match link.another().await {
            Ok(connection) => connection.run(&Script::new(text), Limits::default()).await.map(|_| ()),
            Err(error) => Err(error),
        };
        if let Err(error) = told {
            tracing::warn!("{node}: can't ask the running batch to stop: {error}");
        }
    }

    fn batch_event(&self, event: BatchEvent, ops: &[(&Item, &Op)], node: &NodeName, clock: &mut Clock) {
        match event {
            BatchEvent::Started(index) => {
                let (item, op) = ops[index];
                if clock.step.as_ref() != Some(&item.step) {
                    clock.step = Some(item.step.clone());
                    clock.step_began = Some(Instant::now());
                    self.begin(item);
                }
                clock.op = index;
                clock.op_began = Some(Instant::now());
                self.op_started(item, op);
            }
            BatchEvent::Done(index) => {
                let (item, op) = ops[index];
                self.op_finished(item, op, clock.op_began.map_or(0.0, |began| began.elapsed().as_secs_f64()));
                let last = ops.get(index + 1).is_none_or(|(next, _)| !std::ptr::eq(*next, item));
                if last {
                    clock.items += 1;
                    let seconds = clock.step_began.map_or(0.0, |began| began.elapsed().as_secs_f64());
                    self.finished(item, Outcome::Changed, seconds);
                }
            }
            BatchEvent::Reconnecting { error, attempt } => {
                self.run.events.send(Event::Reconnecting { node: node.clone(), error, attempt });
            }
        }
    }

    pub(super) fn unlocked(&self, item: &Item, op: &Op, error: &LockError) -> End {
        End::Failed(self.failure(item, op, error.to_string(), Vec::new(), Some(again())))
    }
}
