//! The programs of the components `monitoring` and `logs` that commands talk to, and what they answer.

use std::collections::BTreeMap;
use std::net::IpAddr;

use serde::Serialize;

use super::component::{LOGS, MONITORING};
use crate::model::value::name::NodeName;

/// A program with a web page and an HTTP API.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Server {
    pub title: &'static str,
    pub component: &'static str,
    pub namespace: &'static str,
    /// The label `app.kubernetes.io/name` of its pods.
    pub app: &'static str,
    pub port: u16,
    /// The path of its first page.
    pub page: &'static str,
}

impl Server {
    pub const PROMETHEUS: Self = Self {
        title: "Prometheus",
        component: MONITORING,
        namespace: "kube-monitoring",
        app: "prometheus",
        port: 9090,
        page: "/",
    };
    pub const ALERTMANAGER: Self = Self { title: "Alertmanager", app: "alertmanager", port: 9093, ..Self::PROMETHEUS };
    pub const VICTORIA_LOGS: Self = Self {
        title: "VictoriaLogs",
        component: LOGS,
        namespace: "kube-logs",
        app: "victoria-logs",
        port: 9428,
        page: "/select/vmui/",
    };

    pub fn selector(self) -> String {
        format!("app.kubernetes.io/name={}", self.app)
    }
}

/// A pod of a [`Server`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Replica {
    pub node: NodeName,
    pub ip: IpAddr,
}

/// An alert that fires.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Alert {
    pub name: String,
    pub severity: String,
    pub summary: String,
    /// In RFC 3339.
    pub since: String,
    pub runbook: Option<String>,
    pub silenced: bool,
    pub labels: BTreeMap<String, String>,
}

/// A result of a search in the logs: a line with its fields, or a row of statistics.
pub type LogRow = BTreeMap<String, String>;
