//! The command line, one file per command.

mod audit;
mod autoscale;
mod backup;
mod certs;
mod changing;
mod check;
mod completions;
mod confirm;
mod control_planes;
mod cost;
mod drain;
mod etcd;
mod exec;
mod facts;
mod help;
mod hints;
mod init;
mod inventory;
mod kubeconfig;
mod logs;
mod maintain;
mod man;
mod node;
mod open;
mod output;
mod parse;
mod period;
mod plan;
mod platform;
mod playbook;
mod preflight;
mod prepare;
mod reach;
mod report;
mod reset;
mod restore;
mod runs;
mod scan;
mod secrets;
mod servers;
mod ssh;
mod status;
mod terminal;
mod up;
mod upgrade;
mod volume;

use std::path::PathBuf;

use clap::{Args, Parser, Subcommand, ValueEnum};
use rustix::process::{Resource, Rlimit, setrlimit};
use serde_json::json;

pub use crate::engine::Failure;
pub use inventory::Inventory;
pub use output::Output;
pub use parse::parse;

use crate::{
    error::{Error, ExitStatus},
    ui::print,
};

/// Create and maintain highly available Kubernetes clusters on Ubuntu and Debian machines, over SSH
#[derive(Debug, Parser)]
#[command(name = "kbootstrap", version)]
#[command(after_help = "\
Example: kbootstrap init ubuntu@10.0.0.{11,12,13,21}, and then: kbootstrap up\n\n\
For the options of a command, run `kbootstrap help COMMAND`.\n\n\
Exit status: 0 done; 1 failed; 2 invalid arguments or inventory; 3 changes or findings (--exit-code); \
4 some nodes failed or could not be reached; 130 interrupted.")]
pub struct Cli {
    #[command(flatten)]
    pub global: Global,
    #[command(subcommand)]
    pub command: Command,
}

/// Options of all commands.
#[derive(Debug, Clone, Args)]
pub struct Global {
    /// Print only results and errors
    #[arg(long, short, global = true, conflicts_with = "verbose", help_heading = "Global options")]
    pub quiet: bool,

    /// Print more details; use -vv for debug output
    #[arg(long, short, global = true, action = clap::ArgAction::Count, help_heading = "Global options")]
    pub verbose: u8,

    /// Output format
    #[arg(long, short, global = true, value_enum, default_value_t = Format::Human, value_name = "FORMAT")]
    #[arg(help_heading = "Global options")]
    pub output: Format,
}

/// The format of results on standard output.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Format {
    /// Readable text
    Human,
    /// JSON for programs: one document, or one per event during a run; each names its schema
    Json,
}

/// Options of all commands that connect to machines.
#[derive(Debug, Clone, Args)]
pub struct Machines {
    #[command(flatten)]
    pub inventory: Inventory,

    /// Folder with your own playbooks; default: `playbook` in the inventory
    #[arg(long, value_name = "FOLDER", help_heading = "Cluster options")]
    pub playbook: Option<PathBuf>,

    /// Skip a preflight check by its name, as shown by `kbootstrap preflight`; can be repeated
    #[arg(long, value_name = "NAME", help_heading = "Cluster options")]
    pub skip_check: Vec<String>,

    /// Accept and record unknown SSH host keys; changed keys are always refused
    #[arg(long, help_heading = "Cluster options")]
    pub accept_new_host_keys: bool,
}

impl From<inventory::InventoryOption> for Machines {
    fn from(option: inventory::InventoryOption) -> Self {
        Inventory::from(option).into()
    }
}

impl From<Inventory> for Machines {
    fn from(inventory: Inventory) -> Self {
        Self { inventory, playbook: None, skip_check: Vec::new(), accept_new_host_keys: false }
    }
}

/// All commands, one file each. The hidden aliases are what users of similar tools type.
#[derive(Debug, Subcommand)]
pub enum Command {
    Init(init::Init),
    Check(check::Check),
    Facts(facts::Facts),
    Preflight(preflight::Preflight),
    Plan(plan::Plan),
    #[command(alias = "apply")]
    Up(up::Up),
    Node(node::Node),
    Autoscale(autoscale::Autoscale),
    #[command(alias = "destroy")]
    Reset(reset::Reset),
    Upgrade(upgrade::Upgrade),
    Patch(maintain::Patch),
    Reboot(maintain::Reboot),
    Status(status::Status),
    Open(open::Open),
    Logs(logs::Logs),
    Cost(cost::Cost),
    Scan(scan::Scan),
    Audit(audit::Audit),
    Ssh(ssh::Ssh),
    Exec(exec::Exec),
    Backup(backup::Backup),
    Restore(restore::Restore),
    Volume(volume::Volume),
    Etcd(etcd::Etcd),
    Certs(certs::Certs),
    Secrets(secrets::Secrets),
    Kubeconfig(kubeconfig::Kubeconfig),
    Platform(platform::Platform),
    Runs(runs::Runs),
    Report(report::Report),
    Playbook(playbook::Playbook),
    #[command(alias = "completion")]
    Completions(completions::Completions),
    Man(man::Man),
    /// Print the version
    Version,
}

impl Command {
    fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        match self {
            Self::Init(init) => talking(init.run(output)),
            Self::Check(check) => check.run(output),
            Self::Facts(facts) => talking(facts.run(output)),
            Self::Preflight(preflight) => talking(preflight.run(output)),
            Self::Plan(plan) => talking(plan.run(output)),
            Self::Up(up) => talking(up.run(output)),
            Self::Node(node) => talking(node.run(output)),
            Self::Autoscale(autoscale) => talking(autoscale.run(output)),
            Self::Reset(reset) => talking(reset.run(output)),
            Self::Upgrade(upgrade) => talking(upgrade.run(output)),
            Self::Patch(patch) => talking(patch.run(output)),
            Self::Reboot(reboot) => talking(reboot.run(output)),
            Self::Status(status) => talking(status.run(output)),
            Self::Open(open) => talking(open.run(output)),
            Self::Logs(logs) => talking(logs.run(output)),
            Self::Cost(cost) => talking(cost.run(output)),
            Self::Scan(scan) => talking(scan.run(output)),
            Self::Audit(audit) => talking(audit.run(output)),
            Self::Ssh(ssh) => ssh.run(),
            Self::Exec(exec) => talking(exec.run(output)),
            Self::Backup(backup) => talking(backup.run(output)),
            Self::Restore(restore) => talking(restore.run(output)),
            Self::Volume(volume) => talking(volume.run(output)),
            Self::Etcd(etcd) => talking(etcd.run(output)),
            Self::Certs(certs) => talking(certs.run(output)),
            Self::Secrets(secrets) => talking(secrets.run(output)),
            Self::Kubeconfig(kubeconfig) => talking(kubeconfig.run(output)),
            Self::Platform(platform) => platform.run(output),
            Self::Runs(runs) => runs.run(output),
            Self::Report(report) => report.run(output),
            Self::Playbook(playbook) => playbook.run(output),
            Self::Completions(completions) => completions.run(output),
            Self::Man(man) => man.run(),
            Self::Version => {
                let version = env!("CARGO_PKG_VERSION");
                match output.format() {
                    Format::Human => output.result(&format!("kbootstrap {version}\n"))?,
                    Format::Json => output.document(&json!({"schema": "kbootstrap.version/v1", "version": version}))?,
                }
                Ok(ExitStatus::Done)
            }
        }
    }
}

/// Runs a command that connects to machines.
fn talking(command: impl Future<Output = Result<ExitStatus, Failure>>) -> Result<ExitStatus, Failure> {
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build();
    runtime.map_err(|why| Error::new("start").cause(why))?.block_on(command)
}

/// The keys of a cluster's CAs pass through this process: a crash must not write them to disk, and other programs of the same
/// user must not read its memory.
fn keep_memory_private() {
    // Neither can fail: every process may lower its own limits.
    let _ = setrlimit(Resource::Core, Rlimit { current: Some(0), maximum: Some(0) });
    #[cfg(target_os = "linux")]
    let _ = rustix::process::set_dumpable_behavior(rustix::process::DumpableBehavior::NotDumpable);
}

/// Runs the program with its command line.
pub fn main() -> ExitStatus {
    keep_memory_private();
    let cli = match parse(std::env::args_os()) {
        Ok(cli) => cli,
        Err(stop) => return stopped(&stop),
    };
    let output = Output::new(&cli.global);
    log(cli.global.verbose);
    match cli.command.run(&output) {
        Ok(status) => status,
        Err(failure) => {
            output.failure(&failure);
            failure.exit_status()
        }
    }
}

/// Logs warnings to standard error, and more with `--verbose`. `KBOOTSTRAP_LOG` overrides this with a filter of
/// `tracing-subscriber`.
fn log(verbose: u8) {
    // Not the crate `kube`: it logs the API server's answers, which may quote Secrets.
    let level = ["kbootstrap=warn", "kbootstrap=info", "kbootstrap=debug,russh=info"];
    let default = level[usize::from(verbose).min(level.len() - 1)];
    let filter = tracing_subscriber::EnvFilter::try_from_env("KBOOTSTRAP_LOG")
        .unwrap_or_else(|_| tracing_subscriber::EnvFilter::new(default));
    let log = tracing_subscriber::fmt().with_env_filter(filter).with_writer(|| print::Log);
    log.with_ansi(false).with_target(verbose > 0).without_time().init();
}

/// Prints the help text or the usage error.
fn stopped(stop: &clap::Error) -> ExitStatus {
    // Nothing is left to do if this can't be written.
    let _ = stop.print();
    if stop.use_stderr() { ExitStatus::Usage } else { ExitStatus::Done }
}

#[cfg(test)]
mod tests {
    use rustix::process::{DumpableBehavior, dumpable_behavior, getrlimit};

    use super::*;

    #[test]
    fn memory_is_private() {
        keep_memory_private();
        assert_eq!(getrlimit(Resource::Core), Rlimit { current: Some(0), maximum: Some(0) });
        assert_eq!(dumpable_behavior(), Ok(DumpableBehavior::NotDumpable));
    }
}
