//! `kbootstrap kubeconfig`: writes a kubeconfig that works from this machine.

pub mod own;
mod ways;

use std::{
    fs,
    io::{self, Write},
    os::unix::fs::{MetadataExt, fchown},
    path::{Path, PathBuf},
    slice,
    sync::Arc,
    time::Duration,
};

use clap::Args;

use super::{Format, Machines, Output, control_planes::ControlPlanes};
use crate::{
    api::{AdminConf, Way, admin, client, is_kubeconfig_of, kubeconfig, user_certificate},
    engine::Failure,
    error::{Error, ExitStatus},
    input,
    model::value::{secret::Secret, timeout::Timeout},
    pki, ui,
};

/// Write a kubeconfig for an administrator, or a temporary one for another user
///
/// The administrator's kubeconfig gives full control over the cluster, so don't share it. For others, pass --user: the cluster
/// signs a client certificate that expires after --ttl, and RBAC decides what the user may do.
#[derive(Debug, Args)]
#[command(after_help = "Example: kbootstrap kubeconfig --user alice --ttl 8h")]
pub struct Kubeconfig {
    #[command(flatten)]
    machines: Machines,

    /// File to write, or `-` for standard output; default: CLUSTER.kubeconfig, or CLUSTER-USER.kubeconfig with --user
    #[arg(long, value_name = "FILE")]
    to: Option<PathBuf>,

    /// Add the cluster to your own kubeconfig instead, as a context with its name: $KUBECONFIG, or ~/.kube/config
    #[arg(long, conflicts_with_all = ["to", "user"])]
    merge: bool,

    /// With --merge, also make it the current context
    #[arg(long = "use", requires = "merge")]
    switch: bool,

    /// Create a certificate for this user
    #[arg(long, value_name = "NAME")]
    user: Option<String>,

    /// Group of the user
    #[arg(long, value_name = "NAME", requires = "user")]
    group: Option<String>,

    /// Lifetime of the user's certificate, from 10m to 24h
    #[arg(long, value_name = "TIME", requires = "user", default_value = "8h")]
    ttl: Timeout,
}

/// The shortest lifetime that Kubernetes signs certificates for.
const SHORTEST: Duration = Duration::from_secs(600);

impl Kubeconfig {
    pub async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        let seen = ControlPlanes::look(&self.machines).await?;
        let spec = &seen.spec;
        let mut conf = match &seen.admin_conf {
            Ok(Some(conf)) => conf.clone(),
            Ok(None) => return Err(no_credentials(&seen).into()),
            Err(why) => return Err(Error::new("find the administrator's credentials").cause(why.as_str()).into()),
        };
        // The user's kubeconfig may still have a valid one.
        if let Some(expired) = conf.expired() {
            let hint = "run `kbootstrap certs renew`, then the same command again";
            return Err(Error::new("write a kubeconfig").cause(expired).hint(hint).into());
        }
        if self.merge {
            self.add(&seen, &conf, output).await?;
            return Ok(ExitStatus::Done);
        }
        let ways = ways::of(spec);
        let reached = ways::reached(spec, |node| seen.is_ready(node), output).await;
        let current = &ways[reached.at].name;
        let (user, file) = match &self.user {
            None => (admin(spec.name.as_str()), format!("{}.kubeconfig", spec.name)),
            Some(name) => {
                self.sign(&seen, &mut conf, name).await?;
                let user = format!("{}-{name}", spec.name);
                (user.clone(), format!("{}.kubeconfig", user.replace(['/', ':'], "-")))
            }
        };
        let text = kubeconfig(&conf, &user, &ways, current);
        let path = self.to.clone().unwrap_or_else(|| PathBuf::from(file));
        if path.as_os_str() == "-" {
            output.result(text.expose())?;
            return Ok(ExitStatus::Done);
        }
        write(&path, &text, |there| is_kubeconfig_of(there, &conf.ca, &ways, &user))?;
        match output.format() {
            Format::Json => output.document(&ui::json::kubeconfig(&path.display().to_string(), current, &ways))?,
            Format::Human => remark(output, &path, &ways, &reached, self.user.as_deref().map(|name| (name, self.ttl))),
        }
        Ok(ExitStatus::Done)
    }

    /// Adds the cluster to the user's own kubeconfig.
    async fn add(&self, seen: &ControlPlanes, conf: &AdminConf, output: &Output) -> Result<(), Failure> {
        let own = own::add(&seen.spec, conf, |node| seen.is_ready(node), self.switch, output).await?;
        let (path, way) = (own.path.display().to_string(), &own.way);
        if output.format() == Format::Json {
            return output.document(&ui::json::kubeconfig(&path, &way.name, slice::from_ref(way)));
        }
        output.say(&format!(
            "Added the context {} to {path}. It gives full control over the cluster, so don't share this file.",
            way.name
        ));
        output.say(&format!("  {}", own.command()));
        // Only the way to a single control plane needs another name for TLS.
        if own.server.is_empty() && way.tls_server_name.is_some() && seen.spec.control_planes().count() > 1 {
            output.say(&format!("It uses {}. If that control plane is down, run the same command again.", way.server));
        }
        Ok(())
    }

    /// Replaces the administrator's certificate and key with new ones for the user.
    async fn sign(&self, seen: &ControlPlanes, conf: &mut AdminConf, name: &str) -> Result<(), Failure> {
        let failed = || Error::new(format!("create a certificate for {name}"));
        if self.ttl.duration() < SHORTEST {
            return Err(failed()
                .cause(format!("{} is too short", self.ttl))
                .hint("the shortest lifetime is ten minutes: --ttl 10m")
                .exit(ExitStatus::Usage)
                .into());
        }
        let client = client(Arc::clone(&seen.link), conf).map_err(|why| failed().cause(why))?;
        let (request, key) = pki::request(name, self.group.as_deref()).map_err(|why| failed().cause(why))?;
        let signed = user_certificate(&client, name, &request, self.ttl.duration()).await;
        conf.certificate = signed.map_err(|why| failed().cause(why))?;
        conf.key = key;
        Ok(())
    }
}

fn no_credentials(seen: &ControlPlanes) -> Error {
    let silent = seen.spec.control_planes().filter(|node| seen.facts(&node.name).is_none());
    let silent: Vec<&str> = silent.map(|node| node.name.as_str()).collect();
    let error = Error::new("find the administrator's credentials");
    if silent.is_empty() {
        return error
            .cause("no control plane has /etc/kubernetes/admin.conf")
            .hint("create the cluster first: kbootstrap up");
    }
    error
        .cause(format!(
            "no answer from {}, and no other control plane has /etc/kubernetes/admin.conf",
            silent.join(", ")
        ))
        .hint("`kbootstrap status` shows why")
        .exit(ExitStatus::Partial)
}

/// Writes the file. An existing one is replaced only if its text `is_ours`.
fn write(path: &Path, text: &Secret<String>, is_ours: impl Fn(&str) -> bool) -> Result<(), Error> {
    let failed = |why: io::Error| Error::new(format!("write {}", path.display())).cause(why);
    match input::text(path, input::GENERATED) {
        Ok(there) if !is_ours(&there) => {
            return Err(failed(io::Error::other(
                "the file exists, and isn't a kubeconfig for only this cluster and user",
            ))
            .hint("pass another file with --to, or add the cluster to your own kubeconfig with --merge"));
        }
        Ok(_) => {}
        Err(why) if why.is_missing() => {}
        Err(why) => return Err(failed(io::Error::other(why))),
    }
    replace(path, text).map_err(failed)
}

/// Creates or replaces a file. It's never readable for others or incomplete.
fn replace(path: &Path, text: &Secret<String>) -> io::Result<()> {
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));
    // Created with mode 0600 and renamed.
    let mut file = tempfile::NamedTempFile::new_in(folder)?;
    file.write_all(text.expose().as_bytes())?;
    if let Ok(there) = fs::metadata(path) {
        // Under sudo, keep the file's owner.
        let _ = fchown(file.as_file(), Some(there.uid()), Some(there.gid()));
    }
    file.as_file().sync_all()?;
    file.persist(path)?;
    Ok(())
}

fn remark(output: &Output, path: &Path, ways: &[Way], reached: &ways::Reached, visitor: Option<(&str, Timeout)>) {
    let path = path.display();
    match visitor {
        None => output.say(&format!("Wrote {path}. It gives full control over the cluster, so don't share it.")),
        Some((name, ttl)) => output.say(&format!(
            "Wrote {path} for {name}. It expires in {ttl} and can't be revoked earlier. RBAC decides what {name} may do."
        )),
    }
    output.say(&format!("  kubectl --kubeconfig {path}{} get nodes", reached.server));
    let current = &ways[reached.at].name;
    if let Some(other) = ways.iter().find(|way| way.name != *current)
        && ways[reached.at].tls_server_name.is_some()
        && reached.server.is_empty()
    {
        output.say(&format!("It uses {current}. If that one is down, use another: --context {}", other.name));
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn only_our_own_file_is_replaced() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("k");
        let write = |path: &Path, text: &str| write(path, &Secret::new(text.to_owned()), |there| there == "ours");
        write(&path, "ours").unwrap();
        assert_eq!(std::fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
        write(&path, "other").unwrap();
        assert!(write(&path, "ours").is_err());
        assert_eq!(std::fs::read_to_string(&path).unwrap(), "other");
        assert!(write(&folder.path().join("no/such"), "ours").is_err());
    }
}
