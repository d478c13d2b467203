//! `kbootstrap status`: the current health of the cluster.

mod alerts;
mod reboots;
mod volumes;

use std::{
    io::{IsTerminal, stdout},
    sync::Arc,
    time::Duration,
};

use clap::Args;
use time::{OffsetDateTime, macros::format_description};

use super::{
    Format, Machines, Output,
    control_planes::{Access, ControlPlanes},
    reach,
};
use crate::{
    api::ops::{Actions, Condition, Expected, Setup, conditions, etcd_condition},
    backup,
    engine::Failure,
    error::{Error, ExitStatus},
    facts::boot,
    model::{
        spec::{
            cluster::ClusterSpec,
            node::{NodeSpec, Role},
        },
        state::{
            believed,
            facts::Etcd,
            live::{Cluster, Live},
            observe::{Observation, facts},
        },
        value::name::NodeName,
    },
    node::{certificates, etcd},
    plan::{convert, damage::Members, expiry, layout, repair::FULL},
    render::images,
    transport::{Connector, Reuse},
    ui::{self, ClusterState, EtcdStatus, Live as Screen, NodeState, NodeStatus, Status as Shown, print},
};

/// Show the health of the cluster, its nodes and etcd
///
/// The exit status is 0 if the cluster is healthy, 4 if it runs but nodes are missing or not ready, or a control plane
/// can't be reached, and 1 otherwise. It also warns of nodes that need a reboot. With the component `monitoring`, it lists
/// firing alerts, which don't change the exit status. With --watch, it logs in only to etcd's members and Alertmanager's node.
#[derive(Debug, Args)]
#[command(after_help = "Example: kbootstrap status --test")]
pub struct Status {
    #[command(flatten)]
    machines: Machines,

    /// Also test DNS and connections across nodes, with temporary pods
    #[arg(long, alias = "prove")]
    test: bool,

    /// Update every few seconds, until Ctrl-C
    #[arg(long, short, conflicts_with = "test")]
    watch: bool,
}

/// The time between two updates of `--watch`.
const PAUSE: Duration = Duration::from_secs(5);

impl Status {
    pub async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        if self.watch {
            return self.watch(output).await;
        }
        let access = Access::new(&self.machines, reach::connector())?;
        let (seen, cluster, mut shown) = look(&access).await;
        let is_left = |node: &&NodeSpec| {
            let is_ready = cluster.live().is_some_and(|live| live.is_ready(&node.name));
            is_ready && !seen.observations.contains_key(&node.name)
        };
        let reads: Vec<_> = [boot::read()].into_iter().chain(volumes::read(&seen.spec)).collect();
        let workers = access.look_at(seen.spec.workers().filter(is_left), &reads).await;
        volumes::add(&mut shown, &seen.spec, seen.observations.iter().chain(&workers));
        reboots::add(&mut shown, seen.observations.iter().chain(&workers));
        shown.warnings.extend(reboots::unknown(&workers));
        if self.test
            && let Cluster::Live(live) = &cluster
        {
            shown.conditions.push(probe(&seen, live).await);
        }
        match output.format() {
            Format::Human => {
                output.result(&ui::status(&shown, output.paint()))?;
                output.hint(seen.observations.values());
            }
            Format::Json => output.document(&ui::json::status(&shown))?,
        }
        Ok(end(&shown, &seen))
    }

    /// Shows the status until Ctrl-C. If the output is no terminal, prints it whenever it has changed, as `kubectl get --watch`
    /// does.
    async fn watch(&self, output: &Output) -> Result<ExitStatus, Failure> {
        let connector = Arc::new(Reuse::new(reach::connector()));
        let modified = || self.machines.inventory.metadata().and_then(|file| file.modified()).ok();
        let mut read_at = modified();
        let mut access = Access::new(&self.machines, connector.clone())?;
        let screen =
            (output.format() == Format::Human && stdout().is_terminal() && !console::is_dumb()).then(Screen::default);
        let mut last = String::new();
        loop {
            let (seen, _, mut shown) = look(&access).await;
            reboots::add(&mut shown, seen.observations.iter());
            let text = match output.format() {
                Format::Human => ui::problems_first(&shown, output.paint()),
                Format::Json => {
                    let json = serde_json::to_string(&ui::json::status(&shown));
                    json.map_err(|why| Error::new("write JSON").cause(why))? + "\n"
                }
            };
            let printed = match (&screen, output.format()) {
                (Some(screen), _) => {
                    screen.show(&format!("Updated at {}. Press Ctrl-C to end.\n\n{text}", now()));
                    Ok(())
                }
                _ if text == last => Ok(()),
                (None, Format::Human) => print::result(&format!("{text}\n")),
                (None, Format::Json) => print::json(&text),
            };
            // Nobody reads the output any more, as with `| head`.
            if printed.is_err() {
                return Ok(end(&shown, &seen));
            }
            last = text;
            for (node, _) in seen.observations.iter().filter(|(_, node)| matches!(node, Observation::Unknown { .. })) {
                connector.close(node.as_str());
            }
            tokio::time::sleep(PAUSE).await;
            // `node add` and `node remove` change the inventory.
            let now = modified();
            if std::mem::replace(&mut read_at, now) != now
                && let Ok(spec) = self.machines.inventory.spec()
            {
                access.spec.nodes.iter().for_each(|node| connector.close(node.name.as_str()));
                access.spec = spec;
            }
        }
    }
}

fn now() -> String {
    let format = format_description!("[hour]:[minute]:[second] UTC");
    OffsetDateTime::now_utc().format(format).expect("the current time can be formatted")
}

/// Observes the cluster once.
async fn look(access: &Access) -> (ControlPlanes, Cluster, Shown) {
    let scheduled = access.spec.backup.schedule.is_some();
    let mut reads = vec![certificates::read(), boot::read()];
    reads.extend(scheduled.then(backup::kept_read));
    reads.extend(volumes::read(&access.spec));
    let seen = access.look(&reads).await;
    let cluster = seen.cluster().await;
    let mut shown = shown(&seen, &cluster);
    if scheduled && matches!(cluster, Cluster::Live(_)) {
        let now = OffsetDateTime::now_utc().unix_timestamp();
        let (kept, errors) = seen.kept();
        let (holds, mut detail) = backup::health(&kept, now);
        for (node, error) in &errors {
            detail.push_str(&format!("; {node}: {error}"));
        }
        shown.conditions.push(Condition { name: "backups", holds: holds && errors.is_empty(), detail });
    }
    alerts::add(&mut shown, access, &seen).await;
    (seen, cluster, shown)
}

/// 4 if the cluster answers but nodes are missing, 1 for any other problem.
fn end(shown: &Shown, seen: &ControlPlanes) -> ExitStatus {
    let silent = seen.observations.values().any(|node| matches!(node, Observation::Unknown { .. }));
    let lacking = shown.nodes.iter().any(|node| node.in_inventory && node.state != NodeState::Ready);
    match shown.state {
        ClusterState::Live if silent || lacking => ExitStatus::Partial,
        _ if shown.is_healthy() => ExitStatus::Done,
        _ => ExitStatus::Failed,
    }
}

async fn probe(seen: &ControlPlanes, live: &Live) -> Condition {
    let setup = Setup {
        cluster: seen.spec.name.clone(),
        forming: None,
        routes: seen.routes.clone(),
        fleet: Default::default(),
        nodes: Vec::new(),
        admin_conf: seen.admin_conf.clone().unwrap_or_default(),
        identity: live.identity.clone(),
        excused: Default::default(),
        test_image: images::health_check(&seen.spec).to_string(),
        s3_key: None,
        images: Default::default(),
        cri_dockerd: None,
        volume_keys: None,
    };
    let actions = Actions::new(Arc::clone(&seen.connector), setup);
    let ready: Vec<NodeName> = live.nodes.iter().filter(|(_, node)| node.ready).map(|(name, _)| name.clone()).collect();
    actions.probe(&ready).await
}

fn shown(seen: &ControlPlanes, cluster: &Cluster) -> Shown {
    let spec = &seen.spec;
    let empty = Live::default();
    let settled = layout::settled(spec, cluster, &seen.observations);
    let (state, reason, live) = match cluster {
        Cluster::Live(live) => (ClusterState::Live, between(&settled, cluster, seen), &**live),
        Cluster::Absent => (
            ClusterState::Absent,
            Some("no control plane of the inventory is part of a cluster; create it with `kbootstrap up`".into()),
            &empty,
        ),
        Cluster::HalfFormed { node, reason } => {
            (ClusterState::HalfFormed, Some(format!("{node}: {reason}; run `kbootstrap up` to continue")), &empty)
        }
        Cluster::Unknown { reason } => (ClusterState::Unknown, Some(reason.clone()), &empty),
    };
    let names: Vec<NodeName> = spec.nodes.iter().map(|node| node.name.clone()).collect();
    let control_planes: Vec<NodeName> = spec.control_planes().map(|node| node.name.clone()).collect();
    let foreign = live.nodes.keys().filter(|name| spec.node(name).is_none());
    let nodes = names.iter().chain(foreign).map(|name| node(seen, cluster, live, name)).collect();
    let told = believed::etcd(spec, cluster.live(), facts(&seen.observations));
    let members = Members::of(&settled, cluster, &seen.observations);
    let found = members.findings().map(|(.., found)| found).chain(members.silent_majority());
    let found = found.map(|found| (found.reason, found.hint));
    let full = told.iter().any(|etcd| etcd.is_full()).then(|| (FULL.0.to_owned(), FULL.1.to_owned()));
    let causes: Vec<String> = found.chain(full).map(|(cause, hint)| format!("{cause}. To repair: {hint}")).collect();
    let mut all = Vec::new();
    if state == ClusterState::Live {
        let expected = Expected { nodes: &names, control_planes: &control_planes, members: settled.voters() };
        all = conditions(live, expected);
        let word = told.first().copied().ok_or("no member answers");
        // The membership alone doesn't tell that a member is down.
        let answers = |name: &NodeName| seen.facts(name).is_some_and(|facts| facts.kubernetes.etcd.is_some());
        let is_named = |name: &NodeName| members.findings().any(|(named, ..)| named == name);
        let silent = settled.members().filter(|node| !answers(&node.name) && !is_named(&node.name));
        let silent = silent.map(|node| format!("the member on {} does not answer", node.name)).collect();
        all.push(etcd_condition(word, expected).and(silent).and(causes));
    } else if !causes.is_empty() {
        all.push(Condition { name: "etcd", holds: false, detail: causes.join("; ") });
    }
    Shown {
        cluster: spec.name.to_string(),
        id: live.identity.as_ref().map(|identity| identity.id.to_string()),
        state,
        reason,
        version: (!live.version.is_empty()).then(|| live.version.clone()),
        nodes,
        conditions: all,
        alerts: None,
        warnings: [expiry::notices(&settled, &seen.observations), live.faults.notices(), volumes::fenced(live)]
            .concat(),
    }
}

/// The reason shown while a conversion of etcd is unfinished.
fn between(settled: &ClusterSpec, cluster: &Cluster, seen: &ControlPlanes) -> Option<String> {
    let (what, next) = etcd::conversion::UNDER_WAY;
    convert::is_under_way(settled, cluster, &seen.observations).then(|| format!("{what}: {next}"))
}

fn node(seen: &ControlPlanes, cluster: &Cluster, live: &Live, name: &NodeName) -> NodeStatus {
    let spec = seen.spec.node(name);
    let there = live.nodes.get(name);
    let control_plane =
        spec.map_or_else(|| there.is_some_and(|node| node.is_control_plane()), |node| node.is_control_plane());
    let role = if control_plane { Role::ControlPlane } else { Role::Worker };
    let silent = match seen.observations.get(name) {
        Some(Observation::Unknown { error, .. }) => Some(error.clone()),
        _ => None,
    };
    let pods = || live.static_pods.iter().filter(|((node, _), _)| node == name);
    NodeStatus {
        name: name.to_string(),
        role: role.as_str(),
        in_inventory: spec.is_some(),
        state: match there {
            Some(node) if node.ready => NodeState::Ready,
            Some(_) => NodeState::NotReady,
            // Workers aren't observed, so only the cluster knows their state.
            None if matches!(cluster, Cluster::Unknown { .. })
                || seen.facts(name).is_none() && cluster.live().is_none() =>
            {
                NodeState::Unknown
            }
            None => NodeState::NotJoined,
        },
        why: there.and_then(|node| node.why.clone()).or(silent),
        kubelet: there.map(|node| node.kubelet.clone()),
        static_pods: (control_plane && there.is_some())
            .then(|| (pods().filter(|(_, pod)| pod.ready).count(), pods().count())),
        needs_reboot: None,
        etcd: seen.facts(name).and_then(|facts| facts.kubernetes.etcd.as_ref()).map(etcd),
    }
}

fn etcd(etcd: &Etcd) -> EtcdStatus {
    EtcdStatus {
        member: etcd.member.clone(),
        leader: etcd.leads(),
        learner: etcd.members.iter().any(|member| member.id == etcd.member && member.learner),
        db_bytes: etcd.db_bytes,
        version: etcd.version.clone(),
        alarms: etcd.alarms.clone(),
    }
}
