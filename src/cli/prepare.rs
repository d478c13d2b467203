//! What commands that connect to machines need first: the inventory, the playbook, and sometimes sudo's password.

use std::{
    io::{IsTerminal, stderr, stdin},
    path::Path,
    rc::Rc,
    sync::Arc,
};

use super::{Machines, confirm, reach};
use crate::{
    diag::suggestion,
    engine::{Desired, Failure, Means, Reach, Real},
    error::{Error, ExitStatus},
    model::{
        connection::{access::SudoMode, ssh::SshTarget},
        spec::{
            ca::CaFile,
            cluster::{ClusterSpec, NodeSpec},
        },
        value::secret::Secret,
    },
    platform::{components, manifests, programs::Installed},
    playbook::{self, LoadError, Playbook},
    transport::Connector,
    ui::print,
};

/// The nodes with these names, in the inventory's order. All nodes if there are no names.
///
/// # Errors
/// The inventory has no such node.
pub fn nodes<'a>(spec: &'a ClusterSpec, names: &[String], inventory: &Path) -> Result<Vec<&'a NodeSpec>, Error> {
    let known = || spec.nodes.iter().map(|node| node.name.as_str());
    if let Some(name) = names.iter().find(|name| known().all(|node| node != name.as_str())) {
        return Err(Error::new(format!("find node `{}`", name.escape_debug()))
            .cause(format!("{} has no such node", inventory.display()))
            .hint(suggestion(name, "nodes", known()))
            .exit(ExitStatus::Usage));
    }
    let is_chosen = |node: &&NodeSpec| names.is_empty() || names.iter().any(|name| name == node.name.as_str());
    Ok(spec.nodes.iter().filter(is_chosen).collect())
}

/// The wanted cluster, with its steps and the SSH settings of its machines.
///
/// # Errors
/// The inventory or the playbook has problems, or there is no way to ask for a password that is needed.
pub fn desired(machines: &Machines) -> Result<Desired, Failure> {
    let spec = machines.inventory.spec()?;
    Ok(means(&spec, machines)?.desired(spec))
}

/// The same with components and the user's own manifests, which other commands than `up` and `plan` leave alone.
///
/// # Errors
/// As [`desired`], or manifests can't be downloaded or have problems.
pub fn desired_with_manifests(machines: &Machines) -> Result<Desired, Failure> {
    let mut spec = machines.inventory.spec()?;
    let sets = manifests::read(&components::complete(&spec)?, &spec.manifests, spec.release.kubernetes, &Installed);
    spec.sets = Some(sets.map_err(Failure::Problems)?.into());
    Ok(means(&spec, machines)?.desired(spec))
}

/// Reaches machines over SSH. A command asks for the password only once, even if it compares several clusters.
struct OverSsh {
    password: Option<Secret<String>>,
    accept_new_host_keys: bool,
}

/// The means of a command. `spec` tells whether a password is needed.
///
/// # Errors
/// The operator may mean another inventory, a file is missing, the playbook has problems, or there is no way to ask for a password
/// that is needed.
pub fn means(spec: &ClusterSpec, machines: &Machines) -> Result<Means, Failure> {
    means_with(spec, machines, || sudo_password(spec, &machines.inventory))
}

/// The same for a command that has asked for the password already.
///
/// # Errors
/// As [`means`].
pub fn means_with(
    spec: &ClusterSpec,
    machines: &Machines,
    password: impl FnOnce() -> Result<Option<Secret<String>>, Failure>,
) -> Result<Means, Failure> {
    machines.inventory.for_changes()?;
    require_ca(spec)?;
    let mut playbook = match (&machines.playbook, &spec.playbook) {
        (Some(folder), _) => playbook::load(folder)?,
        (None, Some(folder)) => playbook_of(&machines.inventory, folder)?,
        (None, None) => playbook::builtin(),
    };
    skip_checks(&mut playbook, &machines.skip_check)?;
    let reach = Box::new(OverSsh { password: password()?, accept_new_host_keys: machines.accept_new_host_keys });
    Ok(Means { playbook, reach, backend: Rc::new(Real) })
}

/// The playbook that the inventory names. After a disaster, the inventory may be all that is left.
fn playbook_of(inventory: &Path, folder: &Path) -> Result<Playbook, LoadError> {
    playbook::load(folder).map_err(|error| match error {
        LoadError::Read(error) if !folder.exists() => LoadError::Read(error.hint(format!(
            "`playbook` in {} names this folder: put it back, or pass its new place with --playbook. If it's lost, delete \
             that line. Then only the built-in steps run, and they may undo your changes to them",
            inventory.display()
        ))),
        other => other,
    })
}

/// Removes preflight checks. Journals have the command line, so reports show which ones.
fn skip_checks(playbook: &mut Playbook, names: &[String]) -> Result<(), Error> {
    let is_skipped = |check: &str| names.iter().any(|name| name == check);
    let known = || playbook.steps.iter().filter_map(|step| step.id.check());
    if let Some(name) = names.iter().find(|name| known().all(|check| check != name.as_str())) {
        return Err(Error::new(format!("skip check `{}`", name.escape_debug()))
            .cause("there is no such check")
            .hint(suggestion(name, "checks", known()))
            .exit(ExitStatus::Usage));
    }
    playbook.steps.retain(|step| !step.id.check().is_some_and(is_skipped));
    Ok(())
}

/// The policies of API servers contain these CA certificates. Without them, users would be locked out.
fn require_ca(spec: &ClusterSpec) -> Result<(), Error> {
    let Some((table, CaFile { path, .. })) = spec.ca_files().find(|(_, ca)| ca.pem.is_none()) else { return Ok(()) };
    let error = Error::new(format!("read the CA certificates from {}", path.display()))
        .hint(format!("`ca` in [{table}] must name a file with certificates in PEM format, without keys"))
        .exit(ExitStatus::Usage);
    Err(match crate::input::verbatim(path, crate::input::SETTINGS) {
        Ok(_) => error,
        Err(why) => error.cause(why),
    })
}

impl Reach for OverSsh {
    fn connector(&self) -> Arc<dyn Connector> {
        reach::connector()
    }

    fn target(&self, node: &NodeSpec) -> SshTarget {
        reach::target(node, self.accept_new_host_keys, self.password.as_ref())
    }
}

/// Asks for sudo's password if any node needs one. Reads it from the terminal without echo, or from the first line of standard
/// input if there is no terminal.
///
/// # Errors
/// No password.
pub fn sudo_password(spec: &ClusterSpec, inventory: &Path) -> Result<Option<Secret<String>>, Failure> {
    if spec.nodes.iter().all(|node| node.ssh.sudo != SudoMode::Password) {
        return Ok(None);
    }
    let failed = |why: std::io::Error| {
        Error::new("read sudo's password")
            .cause(why)
            .hint("type it at the prompt, or pass it as the first line of standard input")
            .exit(ExitStatus::Usage)
    };
    let password = if stdin().is_terminal() && stderr().is_terminal() {
        // An inventory of somebody else could ask for it, too.
        print::talk(&confirm::cluster(spec.name.as_str(), spec, inventory));
        rpassword::prompt_password("sudo password on the nodes: ").map_err(failed)?
    } else {
        let mut line = String::new();
        stdin().read_line(&mut line).map_err(failed)?;
        line.trim_end_matches(['\r', '\n']).to_owned()
    };
    if password.is_empty() {
        return Err(failed(std::io::Error::other("the password is empty")).into());
    }
    Ok(Some(Secret::new(password)))
}
