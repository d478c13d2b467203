//! Questions to the user. Each begins with the cluster that it's about.

use std::{
    io::{IsTerminal, stderr, stdin},
    path::Path,
    thread,
};

use tokio::{signal, sync::oneshot};

use crate::{
    error::{Error, ExitStatus},
    model::spec::cluster::ClusterSpec,
    ui::print,
};

/// The line that tells clusters with the same name apart: `Cluster: k8s (prod.toml, cp1 at 10.0.0.11)`.
pub fn cluster(name: &str, spec: &ClusterSpec, inventory: &Path) -> String {
    let first = spec.control_planes().next().map(|node| format!(", {} at {}", node.name, node.address));
    format!("Cluster: {name} ({}{})", inventory.display(), first.unwrap_or_default())
}

/// Asks for the name of a [`cluster`]. Without a terminal, it must be passed with `option`.
///
/// # Errors
/// Not confirmed.
pub fn by_name(attempted: &str, option: &str, wanted: &str, cluster: &str) -> Result<(), Error> {
    let refused = |cause: &str, exit| Error::new(attempted).cause(cause.to_owned()).exit(exit);
    if !can_ask() {
        return Err(refused("no terminal to confirm on", ExitStatus::Usage)
            .details([cluster])
            .hint(format!("pass {option} with the cluster's name, {wanted:?}")));
    }
    let question = format!("{cluster}\nAll changes above will be made to it. Type its name to continue: ");
    if print::ask(&question) == wanted {
        return Ok(());
    }
    Err(refused("not confirmed; nothing was changed", ExitStatus::Interrupted))
}

/// Offers something at the end of a run. Ctrl-C means no: it no longer ends the program by itself, because the run has listened
/// for it.
pub async fn offer(question: String) -> bool {
    let (send, answer) = oneshot::channel();
    // The program can end although this thread is still waiting for an answer.
    thread::spawn(move || send.send(print::ask(&format!("{question} [y/N] "))));
    tokio::select! {
        answer = answer => answer.is_ok_and(|answer| ["y", "yes"].contains(&answer.to_lowercase().as_str())),
        _ = signal::ctrl_c() => {
            print::talk("");
            false
        }
    }
}

/// Whether there is a terminal to ask on.
pub fn can_ask() -> bool {
    stdin().is_terminal() && stderr().is_terminal()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::step::testing;

    #[test]
    fn clusters_with_the_same_name_can_be_told_apart() {
        let shown = cluster("k8s", &testing::spec(), Path::new("staging.toml"));
        assert_eq!(shown, "Cluster: k8s (staging.toml, cp1 at 10.0.0.11)");
    }
}
