//! `kbootstrap ssh`: opens a shell on a node with the system's `ssh`.

use std::{
    ffi::OsString,
    fs::DirBuilder,
    io::{self, Write},
    os::unix::{fs::DirBuilderExt, process::CommandExt},
    path::PathBuf,
    process::Command,
    slice,
};

use clap::{Args, ValueHint};
use tempfile::NamedTempFile;

use super::{Inventory, inventory::InventoryOption, prepare, reach, runs};
use crate::{
    engine::Failure,
    error::{Error, ExitStatus},
    model::connection::ssh::{Agent, SshTarget},
    shell,
};

/// Open a shell on a node, or run a command there
///
/// Starts `ssh` with the inventory's user, address, port, jump hosts, keys and known hosts. Unknown host keys are refused. To run
/// a command on several nodes, see `kbootstrap exec`.
#[derive(Debug, Args)]
#[command(after_help = "Example: kbootstrap ssh cp1")]
pub struct Ssh {
    #[command(flatten)]
    inventory: InventoryOption,

    /// Forward a local port through the node instead of opening a shell, until Ctrl-C
    #[arg(long, short = 'L', value_name = "PORT:HOST:PORT", conflicts_with = "command")]
    forward: Vec<String>,

    /// Run the command in a terminal, for example an editor
    #[arg(long, short = 't')]
    tty: bool,

    /// Name of the node
    #[arg(value_name = "NODE", value_hint = ValueHint::Hostname)]
    node: String,

    /// Command to run instead of a shell
    #[arg(value_name = "COMMAND", trailing_var_arg = true)]
    command: Vec<OsString>,
}

impl Ssh {
    /// Replaces this process with `ssh`, so it only returns if that fails.
    pub fn run(&self) -> Result<ExitStatus, Failure> {
        let inventory = Inventory::from(self.inventory.clone());
        let spec = inventory.spec()?;
        inventory.for_changes()?;
        let node = prepare::nodes(&spec, slice::from_ref(&self.node), &inventory)?[0];
        let mut target = reach::target(node, false, None);
        if !target.host_keys.is_empty() {
            let pinned = pin(&target).map_err(|why| Error::new("write the node's host key to a file").cause(why))?;
            target.known_hosts = vec![pinned];
        }
        let mut ssh = Command::new("ssh");
        ssh.args(self.forward.iter().flat_map(|ports| ["-N", "-o", "ExitOnForwardFailure=yes", "-L", ports]));
        ssh.args(self.tty.then_some("-t"));
        let why = ssh.args(arguments(&target, &node.address.to_string())).args(&self.command).exec();
        Err(Error::new("start ssh").cause(why).hint("install the package openssh-client").into())
    }
}

/// Writes a known_hosts file with only the inventory's `host-key`, and what other files revoke.
///
/// It can't be deleted afterwards, because `ssh` replaces this process. So there is one per address, next to the journals.
fn pin(target: &SshTarget) -> io::Result<PathBuf> {
    let mut text: String = target.host_keys.iter().map(|key| format!("* {key}\n")).collect();
    for path in &target.known_hosts {
        let known = crate::input::bytes(path, crate::input::GENERATED).unwrap_or_default();
        for line in String::from_utf8_lossy(&known).lines().filter(|line| line.trim_start().starts_with("@revoked")) {
            text += &format!("{line}\n");
        }
    }
    let runs = runs::folder().map_err(io::Error::other)?;
    let folder = runs.with_file_name("known_hosts");
    DirBuilder::new().recursive(true).mode(0o700).create(&folder)?;
    let path = folder.join(target.known_as());
    let mut file = NamedTempFile::new_in(&folder)?;
    file.write_all(text.as_bytes())?;
    file.persist(&path)?;
    Ok(path)
}

/// The arguments that make `ssh` connect like kbootstrap. They take precedence over the user's own configuration. Other settings
/// there apply if they are for `name`.
fn arguments(target: &SshTarget, name: &str) -> Vec<String> {
    let quoted = |path: &PathBuf| format!("\"{}\"", path.display());
    let known_hosts: Vec<String> = target.known_hosts.iter().map(quoted).collect();
    let proxy = target.jump.as_ref().map_or_else(|| "none".to_owned(), |jump| proxy(jump, target));
    let agent = match &target.agent {
        Agent::Off => "none".to_owned(),
        Agent::Environment => "SSH_AUTH_SOCK".to_owned(),
        Agent::Socket(path) => quoted(path),
    };
    let mut options = vec![
        format!("HostName={}", target.host),
        format!("User={}", target.user),
        format!("Port={}", target.port),
        format!("ProxyCommand={proxy}"),
        // A connection that is already open may lead to another machine with this address, behind another jump host.
        "ControlPath=none".to_owned(),
        format!("ConnectTimeout={}", target.timeouts.connect.as_secs().max(1)),
        "StrictHostKeyChecking=yes".to_owned(),
        "GlobalKnownHostsFile=/dev/null".to_owned(),
        // ssh refuses an empty list.
        format!("UserKnownHostsFile=/dev/null {}", known_hosts.join(" ")),
        format!("IdentityAgent={agent}"),
        format!("IdentitiesOnly={}", if target.identities_only { "yes" } else { "no" }),
    ];
    options.extend(target.host_key_alias.iter().map(|alias| format!("HostKeyAlias={alias}")));
    // `ssh` would look for the default keys in the home folder of /etc/passwd, not in $HOME.
    options.extend(
        target.identity_files.iter().chain(&target.default_files).map(|key| format!("IdentityFile={}", quoted(key))),
    );
    let options = options.into_iter().flat_map(|option| ["-o".to_owned(), option]);
    options.chain(["--".to_owned(), name.to_owned()]).collect()
}

/// The command that connects to a machine through its jump host. `ssh -J` would ignore the inventory's keys and known hosts for the
/// jump host.
fn proxy(jump: &SshTarget, target: &SshTarget) -> String {
    let forward = ["ssh".to_owned(), "-W".to_owned(), target.address()];
    // `ssh` expands `%h` and others in this command.
    shell::words(forward.into_iter().chain(arguments(jump, &jump.host))).replace('%', "%%")
}
