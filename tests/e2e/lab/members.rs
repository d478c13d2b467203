//! A cluster with three etcd members in either layout, and what tests do to them.

use std::{cell::RefCell, time::Duration};

use super::{Lab, Outcome, Shape, until};

/// Three control planes with static pods, or two and the witness with the service.
pub struct Members {
    pub lab: Lab,
    pub names: [&'static str; 3],
    /// The folder of each member's data.
    pub data: &'static str,
    /// The line of the inventory that [`Members::set_flag`] has written.
    flag: RefCell<String>,
}

impl Members {
    pub fn stacked(test: &str) -> Self {
        Self::of(Lab::up(test, Shape::of(3, 0)))
    }

    pub fn service(test: &str) -> Self {
        Self::of(Lab::up(test, Shape::of(2, 1)))
    }

    pub fn of(lab: Lab) -> Self {
        let (third, data) = match lab.nodes().iter().any(|node| node == "cp3") {
            true => ("cp3", "/var/lib/etcd"),
            false => ("w1", "/var/lib/kbootstrap/etcd"),
        };
        let flag = "# no flags for etcd".to_owned();
        // The inventory of a test that is continued has this table already.
        if super::stages::continued().is_none() {
            lab.edit_inventory(|text| text.replacen("[[node]]", &format!("[override.cluster]\n{flag}\n\n[[node]]"), 1));
        }
        Self { lab, names: ["cp1", "cp2", third], data, flag: RefCell::new(flag) }
    }

    pub fn is_stacked(&self) -> bool {
        self.names[2] == "cp3"
    }

    /// Makes this the only flag for etcd in the inventory.
    pub fn set_flag(&self, name: &str, value: &str) {
        let line = format!("etcd.local.extraArgs.{name} = \"{value}\"");
        let old = self.flag.replace(line.clone());
        self.lab.edit_inventory(|text| text.replacen(&old, &line, 1));
    }

    /// Runs shell code as root, with the member's folder in `$data`.
    #[track_caller]
    pub fn on(&self, node: &str, script: &str) -> String {
        self.lab.lab("enter", &[node, "sh", "-euc", &format!("data={}\n{script}", self.data)]).success()
    }

    /// Runs shell code while the node's member is stopped.
    #[track_caller]
    pub fn while_stopped(&self, node: &str, script: &str) {
        let (stop, unit) = match self.is_stacked() {
            true => ("systemctl stop kubelet; crictl ps -q --name '^etcd$' | xargs -r crictl stop -t 5", "kubelet"),
            false => ("systemctl stop kbootstrap-etcd", "kbootstrap-etcd"),
        };
        self.on(node, &format!("{stop}\n{script}\nsystemctl start --no-block {unit}"));
    }

    /// Whether all three members vote and have a leader.
    pub fn are_healthy(&self) -> bool {
        let members = self.lab.kb("etcd members");
        members.ok() && self.names.iter().all(|name| members.stdout.contains(name))
    }

    pub fn wait_until_healthy(&self) {
        until("all members are healthy", Duration::from_secs(300), || self.are_healthy());
    }

    /// Runs kubectl on any control plane, until it succeeds.
    pub fn kubectl(&self, arguments: &str) -> String {
        let mut answer = None;
        until(arguments, Duration::from_secs(300), || {
            let ask =
                |node| Some(self.lab.kubectl(node, &format!("--request-timeout 10s {arguments}"))).filter(Outcome::ok);
            answer = ["cp1", "cp2"].into_iter().find_map(ask);
            answer.is_some()
        });
        answer.expect("it has succeeded").stdout
    }
}
