//! The current state of a cluster, as a table and a list of conditions.

use serde::Serialize;

use super::{Paint, indented, print, table};
use crate::{
    api::ops::Condition,
    model::{platform::server::Alert, run::plan::Notice, value::words::counted},
};

/// The state of a node according to the cluster.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum NodeState {
    Ready,
    NotReady,
    NotJoined,
    /// The cluster didn't answer.
    #[default]
    Unknown,
}

/// Whether there is a cluster.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ClusterState {
    Live,
    Absent,
    HalfFormed,
    #[default]
    Unknown,
}

impl ClusterState {
    /// Its name in text and in JSON.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Live => "live",
            Self::Absent => "absent",
            Self::HalfFormed => "half-formed",
            Self::Unknown => "unknown",
        }
    }
}

/// One row of the table.
#[derive(Clone, Debug, Default)]
pub struct NodeStatus {
    pub name: String,
    /// `control-plane` or `worker`, from the API if the node isn't in the inventory.
    pub role: &'static str,
    pub in_inventory: bool,
    pub state: NodeState,
    /// Why it isn't ready, or can't be reached over SSH.
    pub why: Option<String>,
    pub kubelet: Option<String>,
    /// How many static pods are ready, and how many there are; `None` on workers.
    pub static_pods: Option<(usize, usize)>,
    pub etcd: Option<EtcdStatus>,
    /// `None` if the machine didn't tell.
    pub needs_reboot: Option<bool>,
}

/// An etcd member, as it reports itself.
#[derive(Clone, Debug, Default)]
pub struct EtcdStatus {
    pub member: String,
    pub leader: bool,
    pub learner: bool,
    pub db_bytes: u64,
    pub version: String,
    pub alarms: Vec<String>,
}

/// Everything that `status` shows.
#[derive(Clone, Debug, Default)]
pub struct Status {
    pub cluster: String,
    /// The cluster's random ID, if it has one.
    pub id: Option<String>,
    pub state: ClusterState,
    /// Why it isn't live.
    pub reason: Option<String>,
    /// The API server's version.
    pub version: Option<String>,
    pub nodes: Vec<NodeStatus>,
    pub conditions: Vec<Condition>,
    /// What needs attention soon, but doesn't make the cluster unhealthy.
    pub warnings: Vec<Notice>,
    /// Those that fire; `None` without monitoring, or if they are unknown.
    pub alerts: Option<Vec<Alert>>,
}

impl Status {
    /// Whether the cluster is running and every condition holds.
    pub fn is_healthy(&self) -> bool {
        self.state == ClusterState::Live && self.conditions.iter().all(|condition| condition.holds)
    }
}

/// The status as readable text.
pub fn status(status: &Status, paint: Paint) -> String {
    joined([head(status, paint), nodes(status, paint), conditions(status, paint), alerts(status, paint)])
}

/// The same with problems first, for a terminal that may be too small for all of it.
pub fn problems_first(status: &Status, paint: Paint) -> String {
    let mut status = status.clone();
    status.nodes.sort_by_key(|node| node.state == NodeState::Ready);
    status.conditions.sort_by_key(|condition| condition.holds);
    joined([head(&status, paint), conditions(&status, paint), alerts(&status, paint), nodes(&status, paint)])
}

fn joined(mut parts: [String; 4]) -> String {
    parts.iter_mut().skip(1).filter(|part| !part.is_empty()).for_each(|part| part.insert(0, '\n'));
    parts.concat()
}

fn head(status: &Status, paint: Paint) -> String {
    let version = status.version.as_deref().map(|version| format!(", Kubernetes {version}")).unwrap_or_default();
    let id = status.id.as_deref().map(|id| paint.dim(format!("  {id}"))).unwrap_or_default();
    let reason = status.reason.as_deref().map(|reason| format!("  {}\n", indented(reason, 2))).unwrap_or_default();
    format!("{}: {}{version}{id}\n{reason}", paint.bold(&status.cluster), status.state.as_str())
}

fn nodes(status: &Status, paint: Paint) -> String {
    let rows: Vec<[String; 6]> = status.nodes.iter().map(cells).collect();
    let (head, lines) = table::lines(["NODE", "ROLE", "STATE", "VERSION", "STATIC PODS", "ETCD"], &rows);
    let mut text = paint.dim(head) + "\n";
    for (row, node) in lines.into_iter().zip(&status.nodes) {
        text += &if node.state == NodeState::Ready { row } else { paint.red(row) };
        text += "\n";
        if let Some(why) = &node.why {
            text += &format!("  {}\n", indented(why, 2));
        }
    }
    text
}

fn conditions(status: &Status, paint: Paint) -> String {
    let line = |condition: &Condition| {
        let mark = if condition.holds { paint.green("ok  ") } else { paint.red("FAIL") };
        format!("{mark}  {}: {}\n", condition.name, indented(&condition.detail, 6))
    };
    let warning = |notice: &Notice| {
        let hint = notice.hint.as_deref().map(|hint| format!("      hint: {hint}\n")).unwrap_or_default();
        format!("{}  {}\n{hint}", paint.yellow("WARN"), indented(&notice.text, 6))
    };
    status.conditions.iter().map(line).chain(status.warnings.iter().map(warning)).collect()
}

/// How many alerts with the same name are shown.
const ALIKE: usize = 5;

fn alerts(status: &Status, paint: Paint) -> String {
    let Some(alerts) = &status.alerts else { return String::new() };
    let (silenced, alerts): (Vec<&Alert>, Vec<&Alert>) = alerts.iter().partition(|alert| alert.silenced);
    let mut text = match silenced.len() {
        0 if alerts.is_empty() => "No alerts are firing.\n".to_owned(),
        0 => String::new(),
        count => format!("Silenced: {}. See `kbootstrap open alerts`.\n", counted(count, "alert")),
    };
    for alike in alerts.chunk_by(|a, b| (&a.name, &a.severity) == (&b.name, &b.severity)) {
        let Alert { name, severity, runbook, .. } = &alike[0];
        let mark = if severity == "critical" { paint.red("ALERT") } else { paint.yellow("ALERT") };
        let more = (alike.len() > ALIKE).then(|| format!("and {} more: kbootstrap open alerts", alike.len() - ALIKE));
        let summaries = alike.iter().take(ALIKE).map(|alert| print::verbatim(&alert.summary).into_owned());
        let lines = summaries.chain(more).chain(runbook.iter().map(|link| format!("what to do: {link}")));
        let head = if severity.is_empty() { name.clone() } else { format!("{name} ({severity})") };
        let all: Vec<String> = [head].into_iter().chain(lines).filter(|line| !line.is_empty()).collect();
        text += &format!("{mark} {}\n", indented(&all.join("\n"), 6));
    }
    text
}

fn cells(node: &NodeStatus) -> [String; 6] {
    let none = || String::from("-");
    let state = match node.state {
        NodeState::Ready => "Ready",
        NodeState::NotReady => "NotReady",
        NodeState::NotJoined => "not joined",
        NodeState::Unknown => "unknown",
    };
    let state = if node.in_inventory { String::from(state) } else { format!("{state}, not in the inventory") };
    [
        node.name.clone(),
        String::from(node.role),
        state,
        node.kubelet.clone().unwrap_or_else(none),
        node.static_pods.map_or_else(none, |(ready, all)| format!("{ready}/{all}")),
        node.etcd.as_ref().map_or_else(none, etcd),
    ]
}

fn etcd(etcd: &EtcdStatus) -> String {
    let role = match etcd {
        EtcdStatus { leader: true, .. } => "leader",
        EtcdStatus { learner: true, .. } => "learner",
        _ => "voter",
    };
    let alarms = etcd.alarms.iter().map(|alarm| format!(", {alarm}")).collect::<String>();
    format!("{role}, {}{alarms}", table::mib(etcd.db_bytes))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn silenced_alerts_are_counted() {
        let shown = |silenced| {
            let text = |text: &str| text.to_owned();
            let (name, severity, summary, since) = (text("A"), text("warning"), text("b\nok"), text(""));
            let alert = Alert { name, severity, summary, since, runbook: None, silenced, labels: Default::default() };
            alerts(&Status { alerts: Some(vec![alert]), ..Status::default() }, Paint { colour: false })
        };
        assert_eq!(shown(false), "ALERT A (warning)\n      b\n      ok\n");
        assert_eq!(shown(true), "Silenced: 1 alert. See `kbootstrap open alerts`.\n");
    }

    #[test]
    fn table_with_conditions() {
        let node = |name: &str, state, why: Option<&str>| NodeStatus {
            name: name.into(),
            role: "worker",
            in_inventory: true,
            state,
            why: why.map(String::from),
            kubelet: [NodeState::Ready, NodeState::NotReady].contains(&state).then(|| "v1.30.14".into()),
            ..NodeStatus::default()
        };
        let etcd = EtcdStatus { leader: true, db_bytes: 3 << 20, ..EtcdStatus::default() };
        let cp1 = NodeStatus {
            role: "control-plane",
            static_pods: Some((4, 4)),
            etcd: Some(etcd),
            ..node("cp1", NodeState::Ready, None)
        };
        let condition = |name, holds, detail: &str| Condition { name, holds, detail: detail.into() };
        let all = Status {
            cluster: "lab".into(),
            id: Some("00ff".into()),
            state: ClusterState::Live,
            version: Some("v1.30.14".into()),
            nodes: vec![
                cp1,
                node("w1", NodeState::NotReady, Some("Kubelet stopped posting node status.")),
                node("w2", NodeState::NotJoined, None),
                node("w3", NodeState::Unknown, Some("can't connect: Connection refused")),
                NodeStatus { in_inventory: false, ..node("w9", NodeState::Ready, None) },
            ],
            conditions: vec![condition("nodes-ready", false, "w1 is not ready"), condition("etcd", true, "1 voter")],
            ..Status::default()
        };
        insta::assert_snapshot!(status(&all, Paint { colour: false }));
        let urgent = problems_first(&all, Paint { colour: false });
        let first = |word: &str| urgent.lines().position(|line| line.starts_with(word)).unwrap();
        let order = ["lab", "FAIL", "ok", "w1", "w2", "w3", "cp1", "w9"].map(first);
        assert!(order.is_sorted(), "{urgent}");
        assert!(!all.is_healthy());
    }

    #[test]
    fn absent_cluster_has_a_reason() {
        let absent = Status {
            cluster: "lab".into(),
            state: ClusterState::Absent,
            reason: Some("no control plane carries cluster state".into()),
            ..Status::default()
        };
        let text = status(&absent, Paint { colour: false });
        assert!(text.starts_with("lab: absent\n  no control plane carries cluster state\n"));
        assert!(!absent.is_healthy());
    }

    #[test]
    fn a_warning_leaves_the_cluster_healthy() {
        let warning = Notice { node: None, text: "it expires".into(), hint: Some("renew it".into()) };
        let all = Status { state: ClusterState::Live, warnings: vec![warning], ..Status::default() };
        assert!(status(&all, Paint { colour: false }).ends_with("WARN  it expires\n      hint: renew it\n"));
        assert!(all.is_healthy());
    }
}
