//! Runs whole changes against fake nodes. The modules below run real workflows.

mod gates;
mod maintain;
mod nodes;
mod recorder;
mod restore;
mod simulation;
mod upgrade;

use std::{
    cell::RefCell,
    collections::{BTreeMap, VecDeque},
    path::Path,
    rc::Rc,
    sync::{Arc, Mutex},
};

use futures::{
    FutureExt,
    future::{BoxFuture, LocalBoxFuture},
};
use tokio::sync::mpsc::UnboundedReceiver;

pub use self::recorder::Recorder;
use super::{
    run::{Ops, Report, Stop},
    *,
};
use crate::{
    api::ops::Setup,
    error::{Error, ExitStatus},
    exec::{Holder, NOT_LOCKED},
    model::{
        connection::ssh::SshTarget,
        format::Record,
        kubernetes::drain::{NodePod, NodeVolume},
        platform::manifest::SetChange,
        run::{
            event::{Event, Outcome, Stamped},
            op::{ClusterOp, Op, Work},
            plan::{Chain, Change as Changes, Gate, Item, Notice, Owner, Plan, Refusal, Verdict},
            step::StepId,
        },
        spec::{cluster::ClusterSpec, node::NodeSpec},
        state::{
            facts::{Etcd, EtcdMember},
            live::Cluster,
            observe::{Observation, Seen},
            rolling::Rolling,
        },
        value::name::NodeName,
    },
    playbook,
    step::testing,
    transport::{
        Connector, FollowEvent,
        fake::{FakeConnector, FakeNode, says},
    },
};

/// A cluster of `cp1` and `w1`, with the state and the plan of each observation.
struct World {
    connector: Arc<FakeConnector>,
    observed: Vec<(Cluster, Plan)>,
    /// etcd's voters, as the nodes report them. Without any, these are the control planes.
    voters: &'static [&'static str],
    format: Option<Record>,
    needs: Needs,
}

/// Reports the states of a [`World`].
struct States {
    left: RefCell<VecDeque<Cluster>>,
    voters: &'static [&'static str],
    format: Option<Record>,
}

/// Makes the plans of a [`World`].
struct Plans {
    left: VecDeque<Plan>,
    needs: Needs,
}

impl<C: Connector + 'static> Reach for Arc<C> {
    fn connector(&self) -> Arc<dyn Connector> {
        Arc::<C>::clone(self)
    }

    fn target(&self, node: &NodeSpec) -> SshTarget {
        SshTarget::new(&node.name, &node.address)
    }
}

fn spec() -> ClusterSpec {
    let mut spec = testing::spec();
    spec.nodes.retain(|node| ["cp1", "w1"].contains(&node.name.as_str()));
    spec
}

fn live() -> Cluster {
    Cluster::Live(Box::default())
}

pub fn item(step: &str, verdict: Verdict) -> Item {
    Item::new(StepId::new(step), "", verdict)
}

/// One change on each of these nodes.
fn changes(nodes: &[&str]) -> Plan {
    let chain = |name: &&str| {
        let work = Work::Node { script: "true".to_owned(), inputs: Vec::new() };
        let op = Op::new("test", format!("change {name}"), work, 1);
        let change = Changes { diff: Vec::new(), ops: vec![op], disrupts: None };
        Chain { owner: Owner::Node(name.parse().unwrap()), items: vec![item("os.test", Verdict::Change(change))] }
    };
    Plan { chains: nodes.iter().map(chain).collect(), ..Plan::default() }
}

fn refused() -> Plan {
    let refusal = Refusal::new("no room", "make some");
    let items = vec![item("preflight.disk", Verdict::Refused(refusal))];
    Plan { chains: vec![Chain { owner: Owner::Node("cp1".parse().unwrap()), items }], ..Plan::default() }
}

impl Backend for States {
    /// As with many nodes, only the connection to the control plane stays open.
    fn observe<'a>(
        &'a self,
        desired: &'a Desired,
        mut connections: Connections,
        _: Keep,
    ) -> LocalBoxFuture<'a, Survey> {
        let cluster = self.left.borrow_mut().pop_front().expect("one observation more than expected");
        async move {
            let cp1 = &desired.spec.nodes[0].name;
            if let Ok(connection) = desired.connector.connect(&desired.targets[cp1]).await {
                connections.insert(cp1.clone(), connection);
            }
            let member = |name: &&str| EtcdMember { name: (*name).to_owned(), ..EtcdMember::default() };
            let mut seen = Seen::default();
            seen.facts.kubernetes.format = self.format;
            seen.facts.kubernetes.etcd =
                Some(Etcd { members: self.voters.iter().map(member).collect(), ..Etcd::default() });
            let seen = |name: &NodeName| (name.clone(), Observation::Seen(Box::new(seen.clone())));
            let observations: BTreeMap<NodeName, Observation> = desired.targets.keys().map(seen).collect();
            Survey { spec: desired.spec.clone(), observations, cluster, connections, admin_conf: None }
        }
        .boxed_local()
    }

    fn rolling<'a>(&'a self, desired: &'a Desired, survey: &'a Survey) -> Asking<'a, Rolling> {
        Real.rolling(desired, survey)
    }

    fn pods<'a>(&'a self, desired: &'a Desired, survey: &'a Survey, node: &'a NodeName) -> Asking<'a, Vec<NodePod>> {
        Real.pods(desired, survey, node)
    }

    fn volumes<'a>(
        &'a self,
        desired: &'a Desired,
        survey: &'a Survey,
        node: &'a NodeName,
    ) -> Asking<'a, Vec<NodeVolume>> {
        Real.volumes(desired, survey, node)
    }

    fn claims<'a>(&'a self, _: &'a Desired, _: &'a Survey) -> Asking<'a, crate::model::storage::volume::Claims> {
        async { Ok(BTreeMap::new()) }.boxed_local()
    }

    fn webhooks<'a>(&'a self, desired: &'a Desired, survey: &'a Survey) -> Asking<'a, BTreeMap<String, String>> {
        Real.webhooks(desired, survey)
    }

    fn ops(&self, desired: &Desired, setup: Setup) -> Arc<dyn Ops> {
        Real.ops(desired, setup)
    }
}

impl Workflow for Plans {
    fn rules(&self) -> Rules {
        Rules { needs: self.needs, ..Rules::default() }
    }

    async fn plan(&mut self, _: &Change<'_>, _: &Survey) -> Result<Plan, Failure> {
        Ok(self.left.pop_front().expect("each observation has a plan"))
    }
}

impl World {
    fn new(nodes: impl IntoIterator<Item = FakeNode>, observed: impl IntoIterator<Item = (Cluster, Plan)>) -> Self {
        let connector = Arc::new(FakeConnector::to(nodes));
        Self { connector, observed: observed.into_iter().collect(), voters: &[], format: None, needs: Needs::Cluster }
    }

    async fn run(self, operator: &Recorder) -> Result<ExitStatus, String> {
        let (states, plans): (VecDeque<_>, VecDeque<_>) = self.observed.into_iter().unzip();
        let backend = Rc::new(States { left: RefCell::new(states), voters: self.voters, format: self.format });
        let means = Means { playbook: playbook::builtin(), reach: Box::new(self.connector), backend };
        let mut plans = Plans { left: plans, needs: self.needs };
        let ended = operator.session(Path::new("prod.toml")).run(&means.desired(spec()), &mut plans).await;
        assert!(plans.left.is_empty(), "an observation was left out");
        ended.map_err(report)
    }
}

fn report(failure: Failure) -> String {
    match failure {
        Failure::Error(error) => error.report(),
        Failure::Problems(problems) => panic!("{problems:?}"),
    }
}

/// The lines in which a batch reports its progress.
fn frames(lines: &[&str]) -> Vec<FollowEvent> {
    lines.iter().map(|line| FollowEvent::Stdout(format!("NONCE {line}\n").into())).collect()
}

const DONE: [&str; 3] = ["start 0", "done 0 0", "end success exited 0"];

fn locked(name: &str) -> FakeNode {
    FakeNode::new(name).on_hold("flock", &["locked 1"])
}

#[tokio::test]
async fn a_change_is_observed_locked_observed_again_and_run() {
    let node = locked("cp1").on_follow("systemd-run", frames(&DONE));
    let world = World::new([node], [(live(), changes(&["cp1"])), (live(), changes(&["cp1"])), (live(), changes(&[]))]);
    let operator = Recorder::default();
    assert_eq!(world.run(&operator).await, Ok(ExitStatus::Done));
    assert_eq!(*operator.messages.borrow(), ["preview", "confirm", "summary"]);
}

#[tokio::test]
async fn nothing_is_locked_when_nothing_changes() {
    let world = World::new([FakeNode::new("cp1")], [(live(), changes(&[]))]);
    let operator = Recorder::default();
    assert_eq!(world.run(&operator).await, Ok(ExitStatus::Done));
    assert_eq!(*operator.messages.borrow(), ["unchanged"]);
}

#[tokio::test]
async fn cluster_of_a_newer_kbootstrap_is_not_even_locked() {
    let format = Some(Record { format: 99, ..Record::own() });
    let world = World { format, ..World::new([FakeNode::new("cp1")], [(live(), changes(&["cp1"]))]) };
    let error = world.run(&Recorder::default()).await.unwrap_err();
    assert!(error.contains("(format 99) manages this cluster"), "{error}");
}

#[tokio::test]
async fn unconfirmed_plan_does_not_run() {
    let world = World::new([locked("cp1")], [(live(), changes(&["cp1"])), (live(), changes(&["cp1"]))]);
    let operator = Recorder { refuses: true, ..Recorder::default() };
    assert!(world.run(&operator).await.is_err());
    assert_eq!(*operator.messages.borrow(), ["preview", "confirm"]);
}

/// Also if it's etcd's witness.
#[tokio::test]
async fn worker_without_an_open_connection_is_locked_too() {
    for voters in [&["cp1"][..], &["cp1", "w1"]] {
        let nodes = [locked("cp1"), locked("w1").on_follow("systemd-run", frames(&DONE))];
        let plans = [(live(), changes(&["w1"])), (live(), changes(&["w1"])), (live(), changes(&[]))];
        let world = World { voters, ..World::new(nodes, plans) };
        assert_eq!(world.run(&Recorder::default()).await, Ok(ExitStatus::Done));
    }
}

/// Another run may have changed something before the lock was free.
#[tokio::test]
async fn plan_is_made_again_after_locking() {
    let world = World::new([locked("cp1")], [(live(), changes(&["cp1"])), (live(), refused())]);
    let error = world.run(&Recorder::default()).await.unwrap_err();
    assert!(error.contains("no room") && error.contains("make some"), "{error}");
}

#[tokio::test]
async fn only_one_run_changes_a_cluster_at_a_time() {
    let other = r#"held {"run":"r","operator":"ann","command":"kbootstrap up","since":"8:00"}"#;
    let node = FakeNode::new("cp1").on_short_hold("flock", &[other]);
    let world = World::new([node], [(live(), changes(&["cp1"]))]);
    let error = world.run(&Recorder::default()).await.unwrap_err();
    assert!(error.contains("another run is in progress: ann"), "{error}");
}

#[tokio::test(start_paused = true)]
async fn lost_connection_is_resumed() {
    let node = locked("cp1")
        .on_follow("systemd-run", frames(&DONE[..1]))
        // The batch isn't started again, only followed from the last byte that was read.
        .on_follow("gone", frames(&DONE[1..]));
    let world = World::new([node], [(live(), changes(&["cp1"])), (live(), changes(&["cp1"])), (live(), changes(&[]))]);
    let operator = Recorder::default();
    assert_eq!(world.run(&operator).await, Ok(ExitStatus::Done));
    let events = operator.events.lock().unwrap();
    assert!(events.iter().any(|event| matches!(event, Event::Reconnecting { .. })), "{events:?}");
}

#[tokio::test]
async fn one_failing_node_does_not_stop_the_others() {
    let fails = frames(&["start 0", "done 0 100 RTogbm8K", "end exit-code exited 1"]);
    let nodes = [locked("cp1").on_follow("systemd-run", frames(&DONE)), locked("w1").on_follow("systemd-run", fails)];
    let plan = || (live(), changes(&["cp1", "w1"]));
    // The third observation finds the cluster's CA.
    let world = World::new(nodes, [plan(), plan(), plan()]);
    let operator = Recorder::default();
    assert_eq!(world.run(&operator).await, Ok(ExitStatus::Partial));
    let events = operator.events.lock().unwrap();
    let failure = events.iter().find_map(|event| match event {
        Event::Failed { failure, .. } => Some(failure.clone()),
        _ => None,
    });
    assert_eq!(failure.unwrap().stderr, ["E: no"]);
}

/// kubeadm's configuration isn't changed without that control plane, but the user's manifests don't depend on it.
#[tokio::test]
async fn manifests_are_applied_although_a_control_plane_failed() {
    let fails = frames(&["start 0", "done 0 100 RTogbm8K", "end exit-code exited 1"]);
    let node = locked("cp1").on_follow("systemd-run", fails).on_observe("admin.conf", says("no kubeconfig"));
    let waits = |step: &str, gate: Gate, call: ClusterOp| {
        let op = Op::new("test", step, Work::Cluster(call), 1);
        let change = Changes { diff: Vec::new(), ops: vec![op], disrupts: None };
        Item { waits: vec![gate], ..item(step, Verdict::Change(change)) }
    };
    let set = SetChange { finishes: true, ..SetChange::default() };
    let turn = Gate::Turn("cp1".parse().unwrap());
    let mut plan = changes(&["cp1"]);
    plan.chains[0].items[0].opens.add(turn.clone());
    let items = vec![
        waits("cluster.config", turn, ClusterOp::DeleteTokens),
        waits("cluster.tokens", Gate::NodesSettled, ClusterOp::DeleteTokens),
        waits("platform.manifests", Gate::NodesSettled, ClusterOp::ApplySet(set)),
    ];
    plan.chains.push(Chain { owner: Owner::Cluster, items });
    let world = World::new([node], [(live(), plan.clone()), (live(), plan.clone()), (live(), plan)]);
    let operator = Recorder::default();
    assert_eq!(world.run(&operator).await, Ok(ExitStatus::Failed));
    let events = operator.events.lock().unwrap();
    let started = events.iter().filter_map(|event| match event {
        Event::StepStarted { owner: Owner::Cluster, step } => Some(step.as_str()),
        _ => None,
    });
    assert_eq!(started.collect::<Vec<_>>(), ["platform.manifests"]);
}

/// Without a kubeconfig, every set fails.
#[tokio::test]
async fn a_failed_set_stops_only_those_that_need_it() {
    let apply = |(set, needs): (&str, &[&str])| {
        let needs = needs.iter().map(|it| (*it).into()).collect();
        let change = SetChange { set: set.into(), needs, finishes: true, ..SetChange::default() };
        Op::new("test", set, Work::Cluster(ClusterOp::ApplySet(change)), 1)
    };
    let ops = [("db", &[][..]), ("api", &["db"]), ("web", &["api"]), ("logs", &["unchanged"])].map(apply).into();
    let items = vec![item("platform.manifests", Verdict::Change(Changes { diff: Vec::new(), ops, disrupts: None }))];
    let plan = Plan { chains: vec![Chain { owner: Owner::Cluster, items }], ..Plan::default() };
    let node =
        locked("cp1").on_observe("admin.conf", says("no kubeconfig")).on_observe("admin.conf", says("no kubeconfig"));
    let world = World::new([node], [(live(), plan.clone()), (live(), plan.clone()), (live(), plan)]);
    let operator = Recorder::default();
    assert_eq!(world.run(&operator).await, Ok(ExitStatus::Failed));
    let events = operator.events.lock().unwrap();
    let failure =
        events.iter().find_map(|event| if let Event::Failed { failure, .. } = event { Some(failure) } else { None });
    let (what, rest) = failure.map(|it| (it.what.as_str(), it.stderr.join("\n"))).unwrap();
    assert_eq!(what, "db");
    assert!(
        rest.contains("skipped: api, because it needs db (see `needs`)\nskipped: web, because it needs api (see `needs`)\nalso failed: logs"),
        "{rest}"
    );
}

#[tokio::test(start_paused = true)]
async fn an_interrupted_run_finishes_the_current_op_only() {
    let node = locked("cp1")
        .on_follow("systemd-run", frames(&["start 0", "done 0 0", "stopped 1", "end success exited 0"]))
        .on_run("/stop", says(""));
    let mut plan = changes(&["cp1"]);
    let next = Item { step: StepId::new("os.next"), ..plan.chains[0].items[0].clone() };
    plan.chains[0].items.push(next);
    let world = World::new([node], [(live(), plan.clone()), (live(), plan)]);
    let operator = Recorder { interrupts: true, ..Recorder::default() };
    let error = world.run(&operator).await.unwrap_err();
    assert!(error.contains("interrupted") && error.contains("run `kbootstrap up -f prod.toml` again"), "{error}");
    let finished = |event: &Event| matches!(event, Event::StepFinished { outcome: Outcome::Changed, .. });
    let events = operator.events.lock().unwrap();
    assert_eq!(events.iter().filter(|event| finished(event)).count(), 1);
    assert!(matches!(events.last(), Some(Event::RunFinished { outcome: Outcome::NotReached, .. })), "{events:?}");
}

/// The node refuses work from a run that has lost its lock. That run must not take the lock back if another run had it since.
#[tokio::test]
async fn run_that_lost_its_lock_changes_nothing() {
    let refused = format!("refused {NOT_LOCKED}");
    let node = locked("cp1")
        .on_follow("systemd-run", frames(&[&refused, "end exit-code exited 1"]))
        .on_hold("flock", &["overtaken"]);
    let plan = || (live(), changes(&["cp1"]));
    let world = World::new([node], [plan(), plan(), plan()]);
    let operator = Recorder::default();
    assert_eq!(world.run(&operator).await, Ok(ExitStatus::Failed));
    let events = format!("{:?}", operator.events.lock().unwrap());
    assert!(events.contains("another run took it"), "{events}");
}

#[tokio::test]
async fn damaged_batch_ends_without_a_final_frame() {
    let node = locked("cp1").on_follow("systemd-run", frames(&["refused the files arrived altered"]));
    let plan = || (live(), changes(&["cp1"]));
    let operator = Recorder::default();
    assert_eq!(World::new([node], [plan(), plan(), plan()]).run(&operator).await, Ok(ExitStatus::Failed));
    let events = format!("{:?}", operator.events.lock().unwrap());
    assert!(events.contains("the files arrived altered") && !events.contains("Reconnecting"), "{events}");
}

/// Refusals that only repeat the unknown state give way to one message. Others are reported, whatever they quote.
#[tokio::test(start_paused = true)]
async fn unknown_state_is_reported_once() {
    let error = async |refusal: Refusal| {
        let mut plan = refused();
        plan.chains[0].items[0].verdict = Verdict::Refused(refusal);
        plan.notices.push(Notice::unknown_state("timed out"));
        let unknown = (Cluster::Unknown { reason: "timed out".to_owned() }, plan);
        let operator = Recorder::default();
        let error = World::new([FakeNode::new("cp1")], vec![unknown; 21]).run(&operator).await.unwrap_err();
        (error, operator.messages.take().len())
    };
    let (repeats, messages) = error(Refusal::unknown_state("no init", "wait")).await;
    assert!(repeats.contains("the cluster's state is unknown: timed out") && messages == 1, "{repeats}");
    let (other, _) = error(Refusal::new("apt timed out", "check the mirror")).await;
    assert!(other.contains("check the mirror"), "{other}");
}

/// After a reboot, the API server may still be starting. Unknown isn't absent, so no new cluster is created.
#[tokio::test(start_paused = true)]
async fn unreachable_api_is_retried_for_a_minute() {
    let unknown = || (Cluster::Unknown { reason: "connection refused".to_owned() }, changes(&["cp1"]));
    let world = World::new([FakeNode::new("cp1")], (0..21).map(|_| unknown()));
    let operator = Recorder::default();
    let error = world.run(&operator).await.unwrap_err();
    assert!(error.contains("connection refused"), "{error}");
    assert_eq!(operator.messages.borrow().len(), 1, "{:?}", operator.messages.borrow());
}

/// A repair over SSH must not wait for the cluster that it repairs.
#[tokio::test]
async fn plan_that_needs_only_the_machines_runs_although_the_state_is_unknown() {
    let unknown = || (Cluster::Unknown { reason: "no quorum".to_owned() }, changes(&["cp1"]));
    let node = locked("cp1").on_follow("systemd-run", frames(&DONE));
    let world = World { needs: Needs::Machines, ..World::new([node], [unknown(), unknown(), (live(), changes(&[]))]) };
    let operator = Recorder::default();
    assert_eq!(world.run(&operator).await, Ok(ExitStatus::Done));
    assert_eq!(*operator.messages.borrow(), ["preview", "confirm", "summary"]);
}

#[tokio::test(start_paused = true)]
async fn pod_that_misses_a_probe_after_the_run_gets_a_minute() {
    let run = async |after: Vec<Plan>| {
        let plans = [changes(&["cp1"]), changes(&["cp1"])].into_iter().chain(after);
        let node = locked("cp1").on_follow("systemd-run", frames(&DONE));
        World::new([node], plans.map(|plan| (live(), plan))).run(&Recorder::default()).await
    };
    let call = ClusterOp::HealthCheck { nodes: Vec::new(), control_planes: Vec::new(), members: 1, probe: None };
    let (diff, ops) = (vec!["~ kube-apiserver isn't ready".into()], vec![Op::new("test", "", Work::Cluster(call), 1)]);
    let items = vec![item("cluster.health-check", Verdict::Change(Changes { diff, ops, disrupts: None }))];
    let unhealthy = Plan { chains: vec![Chain { owner: Owner::Cluster, items }], ..Plan::default() };
    assert_eq!(run(vec![unhealthy.clone(), unhealthy.clone(), changes(&[])]).await, Ok(ExitStatus::Done));
    assert!(run(vec![unhealthy; 21]).await.unwrap_err().contains("still differ: cluster cluster.health-check"));
    assert!(run(vec![changes(&["cp1"])]).await.unwrap_err().contains("still differ: cp1 os.test"));
}
