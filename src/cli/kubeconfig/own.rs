//! The user's own kubeconfig, which kubectl uses by default.

use std::{
    env, fs,
    path::{Path, PathBuf},
};

use zeroize::Zeroizing;

use super::{
    replace,
    ways::{self, Reached},
};
use crate::{
    api::{AdminConf, MergeError, Merged, Way, merge},
    cli::Output,
    error::Error,
    input,
    model::{
        spec::cluster::ClusterSpec,
        value::name::{ClusterName, NodeName},
    },
};

/// The file, and what adding the cluster changes.
pub struct Own {
    pub path: PathBuf,
    /// Whether kubectl already knows the cluster.
    pub has_cluster: bool,
    /// The endpoint that its context uses.
    pub way: Way,
    /// The option with which kubectl uses a tunnel, if it needs one.
    pub server: String,
    merged: Merged,
}

/// The first file in `$KUBECONFIG`, or `~/.kube/config`. Also returns the other files, which kubectl reads after it.
///
/// # Errors
/// There is neither.
fn files() -> Result<(PathBuf, Vec<PathBuf>), Error> {
    let listed = env::var_os("KUBECONFIG").unwrap_or_default();
    let mut listed = env::split_paths(&listed).filter(|path| !path.as_os_str().is_empty());
    let first = listed.next().or_else(|| Some(env::home_dir()?.join(".kube/config"))).ok_or_else(|| {
        Error::new("find your kubeconfig").cause("you have no home folder").hint("set KUBECONFIG to a file")
    })?;
    // If it's a link, only its target is replaced.
    Ok((fs::canonicalize(&first).unwrap_or(first), listed.collect()))
}

/// What adding the cluster would change, without writing it.
///
/// # Errors
/// It can't be added: the file isn't a kubeconfig, or has another cluster with this name.
pub fn look(spec: &ClusterSpec, conf: &AdminConf) -> Result<Own, Error> {
    Own::with(spec, conf, Reached { at: 0, server: String::new() }, false)
}

/// Adds the cluster to the file as a context with its name, or updates it. With `switch`, it becomes the current context.
///
/// # Errors
/// The file isn't a kubeconfig, has another cluster with this name, or can't be written.
pub async fn add(
    spec: &ClusterSpec,
    conf: &AdminConf,
    is_ready: impl Fn(&NodeName) -> bool,
    switch: bool,
    output: &Output,
) -> Result<Own, Error> {
    let reached = ways::reached(spec, is_ready, output).await;
    let own = Own::with(spec, conf, reached, switch)?;
    fs::create_dir_all(own.path.parent().unwrap_or(Path::new("")))
        .and_then(|()| replace(&own.path, &own.merged.text))
        .map_err(|why| failed(&own.path, spec).cause(why))?;
    Ok(Own { has_cluster: true, ..own })
}

/// The commands that use the new cluster. If it can't be added to the file, it gets a separate one.
pub fn next(own: &Result<Own, Error>, cluster: &ClusterName) -> Vec<String> {
    match own {
        Ok(own) if own.has_cluster => vec![own.command()],
        Ok(own) => vec!["kbootstrap kubeconfig --merge".to_owned(), own.command()],
        Err(_) => {
            vec!["kbootstrap kubeconfig".to_owned(), format!("kubectl --kubeconfig {cluster}.kubeconfig get nodes")]
        }
    }
}

impl Own {
    /// Reads the file and adds the cluster, without writing it.
    fn with(spec: &ClusterSpec, conf: &AdminConf, reached: Reached, switch: bool) -> Result<Self, Error> {
        let way = Way { name: spec.name.to_string(), ..ways::of(spec).swap_remove(reached.at) };
        let (path, others) = files()?;
        let theirs = read(&path)?;
        let others = others.iter().map(|path| read(path)).collect::<Result<Vec<_>, _>>()?;
        let others: Vec<&str> = others.iter().map(|text| text.as_str()).collect();
        let merged = merge(&theirs, &others, conf, &way, switch).map_err(|why| {
            let (cause, hint) = explained(&why, &way.name);
            failed(&path, spec).cause(cause).hint(hint)
        })?;
        Ok(Self { path, has_cluster: !merged.is_new, way, server: reached.server, merged })
    }

    /// The first command to try when the cluster is in the file.
    pub fn command(&self) -> String {
        let context = if self.merged.is_current { String::new() } else { format!(" --context {}", self.way.name) };
        format!("kubectl{context}{} get nodes", self.server)
    }
}

/// The text of a kubeconfig, which may have private keys. A missing file is empty.
fn read(path: &Path) -> Result<Zeroizing<String>, Error> {
    match input::text(path, input::GENERATED) {
        Err(why) if why.is_missing() => Ok(Zeroizing::default()),
        text => text.map(Zeroizing::new).map_err(|why| Error::new(format!("read {}", path.display())).cause(why)),
    }
}

fn failed(path: &Path, spec: &ClusterSpec) -> Error {
    Error::new(format!("add cluster {} to {}", spec.name, path.display()))
}

/// Why the cluster can't be added, and what to do.
fn explained(why: &MergeError, name: &str) -> (String, String) {
    let separate = "`kbootstrap kubeconfig` without --merge writes a separate file";
    match why {
        MergeError::Invalid => {
            ("the file isn't a valid kubeconfig".to_owned(), format!("`kubectl config view` shows why; {separate}"))
        }
        MergeError::Taken(entries) => {
            let delete = entries.iter().map(|entry| format!("kubectl config delete-{entry} {name}"));
            let delete = delete.collect::<Vec<_>>().join(" && ");
            (
                format!("the {} {name} may belong to another cluster", entries.join(", ")),
                format!("{separate}; if you no longer need the old entries, delete them and try again:\n{delete}"),
            )
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::value::secret::Secret;

    /// A context with the cluster's name would lead to the other cluster.
    #[test]
    fn a_cluster_whose_name_is_taken_gets_its_own_file() {
        let cluster = ClusterName::new("k8s").unwrap();
        let taken = next(&Err(Error::new("add the cluster")), &cluster);
        assert_eq!(taken, ["kbootstrap kubeconfig", "kubectl --kubeconfig k8s.kubeconfig get nodes"]);

        let merged = Merged { text: Secret::new(String::new()), is_new: true, is_current: false };
        let way = Way { name: "k8s".to_owned(), server: String::new(), tls_server_name: None };
        let own = Own { path: PathBuf::new(), has_cluster: false, way, server: String::new(), merged };
        assert_eq!(next(&Ok(own), &cluster), ["kbootstrap kubeconfig --merge", "kubectl --context k8s get nodes"]);
    }
}
