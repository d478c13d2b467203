//! `kbootstrap exec`: runs a command on several nodes.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use clap::{Args, ValueHint};
use tokio::task::JoinSet;

use super::{Format, Inventory, Output, prepare, reach};
use crate::{
    engine::Failure,
    error::{Error, ExitStatus},
    model::{spec::node::NodeSpec, value::name::NodeName},
    shell,
    transport::{self, Limits, Script, TransportError},
    ui::{self, print},
};

/// Run a command as root on all nodes, in parallel
///
/// Prints the output of each node when the command has finished there, with the node's name in front of every line. The
/// command gets no input. Ctrl-C doesn't stop it on the nodes, but a time limit of one hour does. The exit status is 4 if it
/// fails on a node, or a node can't be reached.
#[derive(Debug, Args)]
#[command(override_usage = "kbootstrap exec [OPTIONS] [INVENTORY] -- <COMMAND>...")]
#[command(after_help = "Example: kbootstrap exec --workers -- systemctl is-active kubelet")]
pub struct Exec {
    #[command(flatten)]
    inventory: Inventory,

    /// Run it only on these nodes, separated by commas
    #[arg(long, value_name = "NAMES", value_delimiter = ',', value_hint = ValueHint::Hostname)]
    on: Vec<String>,

    /// Run it only on workers
    #[arg(long, conflicts_with_all = ["on", "control_planes"])]
    workers: bool,

    /// Run it only on control planes
    #[arg(long, conflicts_with = "on")]
    control_planes: bool,

    /// Accept and record unknown SSH host keys; changed keys are always refused
    #[arg(long, help_heading = "Cluster options")]
    accept_new_host_keys: bool,

    /// Program with its arguments; or a single argument with shell text, such as 'df -h | grep /var'
    #[arg(value_name = "COMMAND", last = true, required = true)]
    command: Vec<String>,
}

/// When nodes stop the command.
const LIMIT: Duration = Duration::from_secs(3600);

impl Exec {
    pub async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        let spec = self.inventory.spec().map_err(|why| self.node_as_inventory().unwrap_or(why))?;
        self.inventory.for_changes()?;
        let mut nodes = prepare::nodes(&spec, &self.on, &self.inventory)?;
        nodes.retain(|node| if node.is_control_plane() { !self.workers } else { !self.control_planes });
        if nodes.is_empty() {
            let error = Error::new("run the command").cause("the inventory has no workers");
            return Err(error.hint("leave out --workers").exit(ExitStatus::Usage).into());
        }
        let password = prepare::sudo_password(&spec, &self.inventory)?;
        let connector = reach::connector();
        let script = Script::new(shell::wrap(&self.text()));
        let start = |(at, node): (usize, &&NodeSpec)| {
            let (connector, script) = (Arc::clone(&connector), script.clone());
            let target = reach::target(node, self.accept_new_host_keys, password.as_ref());
            async move {
                let run = async { connector.connect(&target).await?.run(&script, Limits::within(LIMIT)).await };
                (at, run.await)
            }
        };
        let mut running: JoinSet<_> = nodes.iter().enumerate().map(start).collect();
        let width = nodes.iter().map(|node| node.name.as_str().len()).max().unwrap_or(0);
        let mut results = BTreeMap::new();
        while let Some(ended) = running.join_next().await {
            let (at, result) = ended.expect("a command doesn't panic");
            let node = nodes[at];
            if output.format() == Format::Human {
                show(&format!("{:<width$}  ", node.name.as_str()), &result, output)?;
            }
            results.insert(at, (node.name.as_str(), result));
        }
        let results: Vec<_> = results.into_values().collect();
        if output.format() == Format::Json {
            output.document(&ui::json::exec(&results))?;
        }
        let succeeded = results.iter().all(|(_, result)| result.as_ref().is_ok_and(|ran| ran.exit.is_success()));
        Ok(if succeeded { ExitStatus::Done } else { ExitStatus::Partial })
    }

    /// The error for `exec w1 -- uptime`.
    fn node_as_inventory(&self) -> Option<Failure> {
        let name = self.inventory.to_str().filter(|name| !name.contains('.') && !self.inventory.exists())?;
        let name: NodeName = name.parse().ok()?;
        let error = Error::new(format!("read the inventory {name}")).cause("there is no such file");
        Some(error.hint(format!("to choose a node, pass --on {name}")).exit(ExitStatus::Usage).into())
    }

    /// The command as shell text. Several words stay separate, whatever characters they contain.
    fn text(&self) -> String {
        match &self.command[..] {
            [text] => text.clone(),
            words => shell::words(words),
        }
    }
}

/// Prints a node's output and errors, each line with `name` in front.
fn show(name: &str, result: &Result<transport::Output, TransportError>, output: &Output) -> Result<(), Failure> {
    let prefixed = |text: &[u8]| -> String {
        String::from_utf8_lossy(text).lines().map(|line| format!("{name}{}\n", print::verbatim(line))).collect()
    };
    let errors = match result {
        Ok(ran) => {
            output.result(&prefixed(&ran.stdout))?;
            let exit = if ran.exit.is_success() { String::new() } else { format!("{name}{}\n", ran.exit) };
            prefixed(&ran.stderr) + &exit
        }
        Err(error) => {
            let hint = error.hint().map(|hint| format!("\nhint: {hint}")).unwrap_or_default();
            prefixed(format!("{}{hint}", error.cause()).as_bytes())
        }
    };
    if !errors.is_empty() {
        print::talk(errors.trim_end());
    }
    Ok(())
}
