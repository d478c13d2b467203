//! Takes an API server out of every node's local proxy before a planned restart of it or its etcd, and puts it back
//! afterwards.
//!
//! A proxy's own health check needs one to two seconds to notice that a server is gone, and requests in that time fail.
//! A planned restart can avoid that. Its control plane also hands over the virtual IP.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;

use super::ActionError;
use crate::exec::Link;
use crate::model::value::name::NodeName;
use crate::render::endpoint::{ADMIN_SOCKET, BACKEND};
use crate::render::virtual_ip;
use crate::shell::{self, wrap};
use crate::transport::{Limits, Script, TransportError};

/// Nodes that are contacted at once.
const AT_ONCE: usize = 32;

/// The nodes of a run and how to reach them.
pub type Fleet = BTreeMap<NodeName, Arc<Link>>;

/// Makes every node's proxy stop using `server`, or use all servers again (`None`).
///
/// Nodes that can't be reached are reported and skipped: their own health checks must notice the restart.
pub(super) async fn divert(
    fleet: &Fleet,
    server: Option<&NodeName>,
    nodes: &[NodeName],
) -> Result<Vec<String>, ActionError> {
    let script = Script::new(wrap(&script(server)));
    let mut failed = Vec::new();
    for some in nodes.chunks(AT_ONCE) {
        let told = join_all(some.iter().map(|node| tell(fleet, node, &script))).await;
        let errors = some.iter().zip(told).filter_map(|(node, told)| Some((node, told.err()?)));
        failed.extend(errors.map(|(node, why)| format!("{node}: its proxy wasn't updated: {why}")));
    }
    match server {
        Some(server) if !failed.is_empty() && failed.len() == nodes.len() => Err(ActionError::new(
            format!("take the API server of {server} out of the proxies"),
            "no node could be updated",
        )
        .details(failed)),
        _ => Ok(failed),
    }
}

async fn tell(fleet: &Fleet, node: &NodeName, script: &Script) -> Result<(), String> {
    let link = fleet.get(node).ok_or("it isn't in the inventory")?;
    let limits = Limits::within(Duration::from_secs(20));
    let text = |error: TransportError| error.to_string();
    let mut outcome = link.get().await.map_err(text)?.run(script, limits).await;
    if outcome.is_err() {
        // The connection was lost while the node had nothing to do, or both its sessions are busy, for example because
        // apt waits for a lock. What runs there keeps its own connection.
        link.drop_connection().await;
        outcome = link.get().await.map_err(text)?.run(script, limits).await;
    }
    link.release().await;
    let output = outcome.map_err(text)?;
    if output.exit.is_success() {
        return Ok(());
    }
    Err(String::from_utf8_lossy(&output.stderr).trim().to_owned())
}

/// The script for one node. `None` makes its proxy use all servers.
fn script(server: Option<&NodeName>) -> String {
    let use_all = shell::file(
        include_str!("divert/use_all.sh"),
        &[("kb_socket", &ADMIN_SOCKET), ("kb_backend", &BACKEND), ("kb_away", &virtual_ip::AWAY)],
    );
    let update = shell::file(
        include_str!("divert/update.sh"),
        &[
            ("kb_socket", &ADMIN_SOCKET),
            ("kb_backend", &BACKEND),
            ("kb_use_all", &use_all),
            ("kb_server", &server.map_or("", NodeName::as_str)),
            ("kb_away", &virtual_ip::AWAY),
            ("kb_keepalived", &virtual_ip::CONFIG_PATH),
        ],
    );
    shell::with_library(&update)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        model::connection::ssh::SshTarget,
        step::testing::{programs, sh_with},
        transport::{
            Cause,
            fake::{FakeConnector, FakeNode, says},
        },
    };

    #[test]
    fn scripts_are_valid_shell() {
        let cp1 = NodeName::new("cp1").unwrap();
        for script in [script(None), script(Some(&cp1))] {
            let checked = std::process::Command::new("/bin/sh").args(["-n", "-c", &wrap(&script)]).status();
            assert!(checked.unwrap().success(), "{script}");
        }
    }

    #[tokio::test]
    async fn a_proxy_is_updated_over_a_new_connection_if_the_old_one_fails() {
        let lost = Err(Cause::Lost { message: "timeout".into() });
        let old = FakeNode::new("w1").on_run("state drain", lost);
        let new = FakeNode::new("w1").on_run("state drain", says(""));
        let connector = Arc::new(FakeConnector::to([new]));
        let link = Link::new(connector, SshTarget::new("w1", "w1"), Some(Arc::new(old)));
        let (cp1, w1) = (NodeName::new("cp1").unwrap(), NodeName::new("w1").unwrap());
        let fleet = Fleet::from([(w1.clone(), Arc::new(link))]);
        assert_eq!(divert(&fleet, Some(&cp1), &[w1]).await, Ok(Vec::new()));
    }

    #[test]
    fn requests_in_progress_can_end_before_connections_are_closed() {
        let folder = tempfile::tempdir().unwrap();
        let at = |name: &str| folder.path().join(name).display().to_string();
        let (socket, log) = (at("admin.sock"), at("log"));
        let _haproxy = std::os::unix::net::UnixListener::bind(&socket).unwrap();
        let (say, sleep) = (format!("cat >> {log}"), format!("echo sleep >> {log}"));
        let all = [("systemctl", ":"), ("systemd-run", ":"), ("socat", say.as_str()), ("sleep", sleep.as_str())];
        let path = programs(folder.path(), &all);
        let script = script(Some(&NodeName::new("cp1").unwrap())).replace(ADMIN_SOCKET, &socket);
        sh_with(&script, &[("PATH", &path)]).unwrap();
        let said = std::fs::read_to_string(&log).unwrap();
        let wanted = [
            "show servers state api-servers",
            "set server api-servers/cp1 state drain",
            "sleep",
            "shutdown sessions server api-servers/cp1",
        ];
        assert_eq!(said.lines().collect::<Vec<_>>(), wanted);
    }
}
