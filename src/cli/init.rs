//! `kbootstrap init`: writes an inventory for new machines.

mod machine;

use std::{
    collections::BTreeSet,
    ffi::OsStr,
    fs::File,
    io::Write,
    path::{Path, PathBuf},
};

use clap::{ArgAction, Args};

use super::{
    Format, Output, check,
    inventory::{NAME as INVENTORY, name_in_messages},
    prepare, reach,
};
use crate::{
    engine::Failure,
    error::{Error, ExitStatus},
    gather::{self, Ask, Target},
    input,
    inventory::{self, Count, Login, NewInventory, NewMachine, Places},
    model::{
        connection::ssh::SshTarget,
        kubernetes::release::Release,
        spec::node::{NodeSpec, Role},
        state::{
            facts::Facts,
            observe::{ContentRead, Observation, Read, Seen},
        },
        value::name::ClusterName,
    },
    plan::propose::{self, Rename},
    transport::{Remedy, SetIn},
    ui::json::check::Document,
};
use machine::Machine;

/// Write an inventory for new machines
///
/// Connects to the machines, proposes their roles, and writes an inventory that you can edit. The nodes are named after the
/// machines' host names, if they differ. Nothing is changed on the machines.
#[derive(Debug, Args)]
#[command(after_help = "Example: kbootstrap init ubuntu@10.0.0.11 ubuntu@10.0.0.12 ubuntu@10.0.0.13")]
pub struct Init {
    /// Machines, as [USER@]HOST[:PORT]; the default user is root
    #[arg(value_name = "MACHINE", required_unless_present = "from")]
    machines: Vec<Machine>,

    /// Translate another tool's file instead, or - for standard input. TOOL is terraform, ansible, k0sctl, vagrant or multipass
    #[arg(long, value_names = ["TOOL", "FILE"], num_args = 2, action = ArgAction::Set)]
    #[arg(conflicts_with = "machines")]
    from: Vec<String>,

    /// Inventory to write
    #[arg(long, short = 'f', value_name = "FILE", default_value = INVENTORY)]
    inventory: PathBuf,

    /// Name of the cluster, which can't be changed later; default: the name of the inventory's folder, or k8s
    #[arg(long, value_name = "NAME")]
    name: Option<ClusterName>,

    /// Kubernetes version: 1.34.2, or 1.34 for its newest patch; default: the newest
    #[arg(long, value_name = "VERSION")]
    kubernetes: Option<Release>,

    /// Private key for SSH; default: the keys in ssh-agent
    #[arg(long, value_name = "FILE")]
    key: Option<PathBuf>,

    /// Connect through this jump host, as [USER@]HOST[:PORT]
    #[arg(long, short = 'J', value_name = "MACHINE")]
    jump: Option<String>,

    /// Ask for the password that sudo needs on the machines
    #[arg(long)]
    sudo_password: bool,

    /// Accept and record unknown SSH host keys; changed keys are always refused
    #[arg(long)]
    accept_new_host_keys: bool,
}

impl Init {
    /// Writes the inventory, and prints its nodes.
    pub async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        if self.inventory.exists() {
            let error = self.failed("the file already exists").exit(ExitStatus::Usage);
            return Err(error.hint("edit it, or write another file with --inventory").into());
        }
        let mut new = self.given()?;
        let mut warnings = Vec::from_iter(new.notes.clone());
        if !new.has_roles() {
            warnings.extend(self.propose(&mut new).await?);
        }
        File::create_new(&self.inventory)
            .and_then(|mut file| file.write_all(self.text(&new).as_bytes()))
            .map_err(|why| self.failed(why.to_string()))?;
        let file = self.inventory.display().to_string();
        let spec = inventory::load(&self.inventory, std::env::home_dir().as_deref(), Count::Odd).inspect_err(|_| {
            warnings.iter().for_each(|warning| output.warn(warning));
            output.say(&format!("Wrote {file}. Correct these values before you use it:"));
        })?;
        match output.format() {
            Format::Human => {
                output.result(&format!("{}\n", check::table(&spec, output.paint()).join("\n")))?;
                warnings.iter().for_each(|warning| output.warn(warning));
            }
            Format::Json => output.document(&Document::sound(&spec, warnings))?,
        }
        name_in_messages(&self.inventory);
        output.say(&format!("Wrote {file} for Kubernetes {}. To create the cluster, run:", spec.kubernetes()));
        output.say("  kbootstrap up");
        Ok(ExitStatus::Done)
    }

    fn text(&self, new: &NewInventory) -> String {
        let name = self.name.as_ref().map(ClusterName::as_str).or(new.name.as_deref());
        let name = name.map_or_else(|| named_after_folder(&self.inventory), str::to_owned);
        let release = self.kubernetes.clone().unwrap_or_else(Release::latest);
        new.text(&name, release.kubernetes)
    }

    /// The machines of the command line, or of another tool's file.
    fn given(&self) -> Result<NewInventory, Error> {
        let machine = |machine: &Machine| NewMachine {
            address: machine.address.to_string(),
            login: Login {
                user: machine.user.as_ref().map(ToString::to_string),
                port: machine.port,
                ..Login::default()
            },
            ..NewMachine::default()
        };
        let mut new = match self.from.as_slice() {
            [tool, file] => import(tool, file)?,
            _ => NewInventory { machines: self.machines.iter().map(machine).collect(), ..NewInventory::default() },
        };
        let mut given = BTreeSet::new();
        if let Some(again) =
            self.machines.iter().find(|machine| !given.insert((&machine.address, machine.port.unwrap_or(22))))
        {
            let error = self.failed(format!("{} is given twice", again.address));
            return Err(error.hint("pass each machine once").exit(ExitStatus::Usage));
        }
        let key = self.key.as_ref().map(|key| portable(key, std::env::home_dir().as_deref()));
        for NewMachine { login, .. } in &mut new.machines {
            login.key = key.clone().or(login.key.take());
            login.jump = self.jump.clone().or(login.jump.take());
            login.sudo_password = self.sudo_password;
        }
        Ok(new)
    }

    /// Proposes names and roles for the machines. Returns warnings.
    async fn propose(&self, new: &mut NewInventory) -> Result<Vec<String>, Failure> {
        // These are placeholders until the machines have answered.
        let mut trial = new.clone();
        for (at, machine) in trial.machines.iter_mut().enumerate() {
            machine.name = format!("machine{at}");
            machine.role = if at == 0 { Role::ControlPlane } else { Role::Worker }.to_string();
            machine.node_ip = Some(format!("192.0.2.{at}"));
        }
        let (nodes, seen) = self.observe(&trial).await?;
        // What the other tool's file says comes first.
        let mut zones = propose::zones(&seen);
        let mut facts: Vec<Facts> = seen.into_iter().map(|seen| seen.facts).collect();
        for (at, machine) in new.machines.iter().enumerate() {
            zones[at] = machine.zone.as_ref().and_then(|zone| zone.parse().ok()).or(zones[at].take());
            if !machine.name.is_empty() {
                facts[at].identity.hostname.clone_from(&machine.name);
            }
        }
        let roles = propose::roles(&facts, &zones);
        for (at, machine) in new.machines.iter_mut().enumerate() {
            let node_ip = || propose::node_ip(&nodes[at].address, at, &facts).map(|ip| ip.to_string());
            machine.name.clone_from(&facts[at].identity.hostname);
            machine.role = roles[at].to_string();
            machine.zone = zones[at].as_ref().map(ToString::to_string);
            machine.node_ip = machine.node_ip.take().or_else(node_ip);
        }
        let mut warnings = propose::warnings(&facts);
        for Rename { machine, why, to } in propose::renames(&facts) {
            let address = &nodes[machine].address;
            warnings.push(format!("{address}: {why}; `kbootstrap up` renames the machine to {to}"));
            new.machines[machine].name = to;
        }
        Ok(warnings)
    }

    /// Observes the machines, with the SSH settings that `up` will find in the inventory.
    async fn observe(&self, new: &NewInventory) -> Result<(Vec<NodeSpec>, Vec<Seen>), Failure> {
        let home = std::env::home_dir();
        let name = format!("{} (not written yet)", self.inventory.display());
        let places = Places { folder: self.inventory.parent().map(Path::to_path_buf).unwrap_or_default(), home };
        let spec = inventory::parse(&name, &self.text(new), &places);
        let spec = spec.map_err(|problems| Failure::Problems(vec![problems]))?;
        let password = prepare::sudo_password(&spec, &self.inventory)?;
        let cloud = Read::File { path: propose::CLOUD_INIT.to_owned(), content: ContentRead::Always };
        let target = |node: &NodeSpec| Target {
            name: node.name.clone(),
            ssh: SshTarget {
                node: node.address.to_string(),
                ..reach::target(node, self.accept_new_host_keys, password.as_ref())
            },
            ask: Ask::new([&cloud]),
            keep: false,
        };
        let targets = spec.nodes.iter().map(target).collect();
        let gathered = gather::observe(reach::connector(), targets).await;
        let (mut all, mut errors, mut first_hint) = (Vec::new(), Vec::new(), None);
        for node in &spec.nodes {
            match &gathered[&node.name].observation {
                Observation::Seen(seen) => all.push(Seen::clone(seen)),
                Observation::Unknown { error, hint } => {
                    errors.push(error);
                    let remedy =
                        gathered[&node.name].remedy.as_ref().map(|remedy| with_options(remedy, &self.machines));
                    first_hint = first_hint.or(remedy).or_else(|| hint.clone());
                }
            }
        }
        if errors.is_empty() {
            return Ok((spec.nodes, all));
        }
        let why = format!("{} of {} machines can't be inspected", errors.len(), spec.nodes.len());
        let error = self.failed(why).details(errors).exit(ExitStatus::Partial);
        // The other machines usually need the same.
        Err(match first_hint {
            Some(hint) => error.hint(hint).into(),
            None => error.into(),
        })
    }

    fn failed(&self, why: impl Into<String>) -> Error {
        Error::new(format!("create {}", self.inventory.display())).cause(why.into())
    }
}

/// The hint for a failed login. There is no inventory yet where keys could be set.
fn with_options(remedy: &Remedy, machines: &[Machine]) -> String {
    let hint = remedy.hint(SetIn::Options);
    match (remedy, machines.iter().find(|machine| machine.user.is_none())) {
        // Cloud images don't let root log in.
        (Remedy::GiveKey { user }, Some(Machine { address, .. })) if user == "root" => {
            format!("{hint}. For a user other than root, write ubuntu@{address}")
        }
        _ => hint,
    }
}

/// Translates the file of another tool.
fn import(tool: &str, file: &str) -> Result<NewInventory, Error> {
    let failed = || Error::new(format!("import {file}")).exit(ExitStatus::Usage);
    let path = Path::new(if file == "-" { "/dev/stdin" } else { file });
    let text = input::text(path, input::GENERATED).map_err(|why| {
        let hint = if path.is_dir() { "pass the file in it that lists the machines" } else { why.way_out() };
        failed().cause(why).hint(hint)
    })?;
    let variables =
        std::env::vars_os().filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()));
    let around =
        inventory::Surroundings { folder: path.parent().filter(|_| file != "-"), variables: variables.collect() };
    inventory::import(tool, &text, &around).map_err(|why| {
        let error = failed().cause(why.message());
        match why.way_out() {
            Some(hint) => error.hint(hint),
            None => error,
        }
    })
}

/// The name of a new cluster. kubectl's contexts are named after clusters, so two clusters should have different names.
fn named_after_folder(inventory: &Path) -> String {
    let path = std::path::absolute(inventory).unwrap_or_default();
    let folder = path.parent().and_then(Path::file_name).and_then(OsStr::to_str);
    folder.filter(|name| ClusterName::new(*name).is_ok()).unwrap_or("k8s").to_owned()
}

/// The path of a key as the inventory names it: with `~` if it's in the home folder, so that others can use the inventory too.
fn portable(key: &Path, home: Option<&Path>) -> String {
    let key = std::path::absolute(key).unwrap_or_else(|_| key.to_owned());
    match home.and_then(|home| key.strip_prefix(home).ok()) {
        Some(rest) => format!("~/{}", rest.display()),
        None => key.display().to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clusters_are_named_after_their_folders() {
        for (path, name) in [
            ("/srv/staging/kbootstrap.toml", "staging"),
            ("/srv/My clusters/kbootstrap.toml", "k8s"),
            ("/kbootstrap.toml", "k8s"),
        ] {
            assert_eq!(named_after_folder(Path::new(path)), name);
        }
    }

    #[test]
    fn keys_in_the_home_folder_begin_with_a_tilde() {
        let home = Some(Path::new("/home/me"));
        assert_eq!(portable(Path::new("/home/me/.ssh/id"), home), "~/.ssh/id");
        assert_eq!(portable(Path::new("/srv/id"), home), "/srv/id");
        assert!(Path::new(&portable(Path::new("id"), None)).is_absolute());
    }

    #[test]
    fn hints_name_options_and_another_user_than_root() {
        let hint = |user: &str, machine: &str| {
            with_options(&Remedy::GiveKey { user: user.into() }, &[machine.parse().unwrap()])
        };
        let plain = "pass --key with a private key that root can log in with, or load one with ssh-add";
        assert_eq!(hint("root", "root@10.0.0.1"), plain);
        assert_eq!(hint("root", "10.0.0.1"), format!("{plain}. For a user other than root, write ubuntu@10.0.0.1"));
        assert!(!hint("groot", "10.0.0.1").contains("ubuntu@"));
        assert!(with_options(&Remedy::AllowSudo, &[]).ends_with("or pass --sudo-password"));
    }
}
