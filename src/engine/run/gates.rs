//! Gates: what chains wait for. Each opens or fails exactly once.

use std::{collections::BTreeMap, sync::Mutex};

use tokio::sync::watch;

use crate::model::run::{
    plan::{Gate, Owner, Plan},
    step::StepId,
};

/// The step that failed, for the messages of chains that waited for it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Blocker {
    pub owner: Owner,
    pub step: StepId,
}

#[derive(Clone, Debug)]
enum State {
    Closed,
    Open,
    Failed(Blocker),
}

/// All gates of one run.
pub struct Gates {
    states: BTreeMap<Gate, watch::Sender<State>>,
    /// How many items still have to be done before a gate opens.
    openers: Mutex<BTreeMap<Gate, usize>>,
    /// How many node chains haven't passed preflight, and how many haven't ended.
    left: Mutex<Left>,
    /// How many more workers may fail without stopping a rolling update.
    forgiven: Mutex<usize>,
}

struct Left {
    preflight: usize,
    nodes: usize,
    /// The first node that failed.
    failed: Option<Blocker>,
}

impl Gates {
    /// All gates of a plan, closed.
    pub fn of(plan: &Plan) -> Self {
        let mut states = BTreeMap::new();
        let mut openers = BTreeMap::new();
        for (_, item) in plan.items() {
            for gate in item.opens.gates() {
                *openers.entry(gate.clone()).or_insert(0) += 1;
            }
            for gate in item.waits.iter().chain(item.opens.gates()) {
                states.entry(gate.clone()).or_insert_with(|| watch::Sender::new(State::Closed));
            }
        }
        let nodes = plan.chains.iter().filter(|chain| chain.owner != Owner::Cluster).count();
        let left = Mutex::new(Left { preflight: nodes, nodes, failed: None });
        let gates = Self { states, openers: Mutex::new(openers), left, forgiven: Mutex::new(plan.max_failed) };
        if nodes == 0 {
            gates.open(&Gate::AllPreflightPassed);
            gates.open(&Gate::NodesSettled);
        }
        gates
    }

    /// Counts an item that opens this gate as done. The last one opens it, unless it has failed.
    pub fn open(&self, gate: &Gate) {
        let mut openers = self.openers.lock().expect("the mutex is never poisoned");
        if let Some(left) = openers.get_mut(gate) {
            *left = left.saturating_sub(1);
            if *left > 0 {
                return;
            }
        }
        self.set(gate, State::Open);
    }

    /// Fails a gate, which blocks all chains that wait for it.
    pub fn fail(&self, gate: &Gate, blocker: Blocker) {
        self.set(gate, State::Failed(blocker));
    }

    /// Whether this gate may open although an item failed: within `max_failed`, failed workers don't stop a rolling update.
    pub fn forgives(&self, gate: &Gate) -> bool {
        let mut forgiven = self.forgiven.lock().expect("the mutex is never poisoned");
        let one_more = matches!(gate, Gate::Batch(_)) && *forgiven > 0;
        *forgiven -= usize::from(one_more);
        one_more
    }

    fn set(&self, gate: &Gate, to: State) {
        if let Some(state) = self.states.get(gate) {
            state.send_if_modified(|now| {
                let closed = matches!(now, State::Closed);
                if closed {
                    *now = to;
                }
                closed
            });
        }
    }

    /// Called when a node chain has passed its probes, has none, or does nothing because the node is unknown.
    pub fn preflight_passed(&self) {
        let mut left = self.left.lock().expect("the mutex is never poisoned");
        left.preflight -= 1;
        if left.preflight == 0 {
            self.open(&Gate::AllPreflightPassed);
        }
    }

    /// Called when a node chain has ended; `failed` says why if it didn't succeed.
    pub fn node_settled(&self, failed: Option<Blocker>) {
        let mut left = self.left.lock().expect("the mutex is never poisoned");
        left.nodes -= 1;
        left.failed = left.failed.take().or(failed);
        if left.nodes == 0 {
            self.open(&Gate::NodesSettled);
        }
    }

    /// The first node that has failed so far.
    pub fn failed_node(&self) -> Option<Blocker> {
        self.left.lock().expect("the mutex is never poisoned").failed.clone()
    }

    /// Whether the gate is open.
    pub fn is_open(&self, gate: &Gate) -> bool {
        self.states.get(gate).is_some_and(|state| matches!(*state.borrow(), State::Open))
    }

    /// Waits for a gate.
    ///
    /// # Errors
    /// The step that should have opened it has failed.
    pub async fn wait(&self, gate: &Gate) -> Result<(), Blocker> {
        let Some(state) = self.states.get(gate) else { return Ok(()) };
        let mut watched = state.subscribe();
        let state =
            watched.wait_for(|state| !matches!(state, State::Closed)).await.expect("the gates outlive their waiters");
        match &*state {
            State::Failed(blocker) => Err(blocker.clone()),
            State::Open | State::Closed => Ok(()),
        }
    }
}
