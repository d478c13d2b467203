//! `kbootstrap reboot` and `kbootstrap patch`: maintain the machines of a running cluster.

use clap::{Args, ValueHint};

use super::{Machines, Output, changing::Changing, drain::RollOptions, inventory::InventoryOption, prepare};
use crate::{
    engine::{
        Failure,
        workflows::maintain::{Maintain, Task},
    },
    error::{Error, ExitStatus},
    model::value::timeout::Timeout,
    shell,
};

/// Reboot nodes, one at a time
///
/// Control planes come first, then workers. Each node is drained, and must be healthy again before the next one starts. If the
/// command is interrupted, run it again within a day: it continues with the nodes that are left.
#[derive(Debug, Args)]
#[command(after_help = "Example: kbootstrap reboot w1 w2")]
pub struct Reboot {
    #[command(flatten)]
    options: Options,
}

/// Install the updates of the operating system, node by node
///
/// First, all nodes download their updates. Then each node is drained, gets them, reboots if it needs that, and must be healthy
/// again before the next one starts. Kubernetes and the container runtime keep their versions. To see the updates of each node,
/// pass --plan. If the command is interrupted, run it again.
#[derive(Debug, Args)]
#[command(after_help = "Example: kbootstrap patch --security-only")]
pub struct Patch {
    /// Update only packages with a fix in the distribution's archive for security updates, and what they need
    #[arg(long)]
    security_only: bool,

    #[command(flatten)]
    options: Options,
}

#[derive(Debug, Args)]
struct Options {
    #[command(flatten)]
    inventory: InventoryOption,

    /// Names of the nodes; default: all
    #[arg(value_name = "NODE", value_hint = ValueHint::Hostname)]
    nodes: Vec<String>,

    /// Accept and record unknown SSH host keys; changed keys are always refused
    #[arg(long, help_heading = "Cluster options")]
    accept_new_host_keys: bool,

    /// How long a machine may take to come back
    #[arg(long, value_name = "TIME", default_value = "10m")]
    reboot_timeout: Timeout,

    #[command(flatten)]
    roll: RollOptions,

    #[command(flatten)]
    changing: Changing,
}

impl Reboot {
    pub async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        self.options.run(Task::Reboot, output).await
    }
}

impl Patch {
    pub async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        self.options.run(Task::Patch { security_only: self.security_only }, output).await
    }
}

impl Options {
    async fn run(&self, task: Task, output: &Output) -> Result<ExitStatus, Failure> {
        let machines = Machines {
            inventory: self.inventory.clone().into(),
            playbook: None,
            skip_check: Vec::new(),
            accept_new_host_keys: self.accept_new_host_keys,
        };
        if let Some(file) = self.nodes.iter().find(|word| word.ends_with(".toml")) {
            let error = Error::new(format!("find node `{}`", file.escape_debug())).cause("that is the name of a file");
            return Err(error
                .hint(format!("pass the inventory as an option: -f {}", shell::quote(file)))
                .exit(ExitStatus::Usage)
                .into());
        }
        let spec = machines.inventory.spec()?;
        let nodes =
            prepare::nodes(&spec, &self.nodes, &machines.inventory)?.iter().map(|node| node.name.clone()).collect();
        let maintain = Maintain { task, nodes, terms: self.roll.terms(&spec), reboot_timeout: self.reboot_timeout };
        let desired = prepare::means(&spec, &machines)?.desired(spec);
        maintain.run(&self.changing.session(&machines, output), desired).await
    }
}
