//! Calls etcd members and moves the leadership, over SSH to a control plane and its loopback address.

use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::{ActionError, session::Session};
use crate::facts::control_plane;
use crate::facts::section::Section;
use crate::model::spec::etcd::{EtcdLayout, Voters};
use crate::model::state::facts::{Etcd, EtcdMember};
use crate::model::value::name::NodeName;
use crate::shell::{quote, with_library, wrap};
use crate::transport::{Limits, Script};

const LIMIT: Duration = Duration::from_secs(15);

/// The state that a control plane's member reports.
pub(super) async fn ask(session: &Session, node: &NodeName) -> Result<Etcd, String> {
    let script = Script::new(wrap(&control_plane::command()));
    let limits = Limits::within(control_plane::LIMIT);
    let output = session.link.look(node, &script, limits).await.map_err(|error| error.to_string())?;
    let section = Section { code: 0, out: &output.stdout, err: &output.stderr };
    control_plane::parse(Some(&section)).0.ok_or_else(|| format!("the etcd member on {node} doesn't answer"))
}

/// Calls a member's HTTP gateway on loopback and returns the answer.
pub(super) async fn call(session: &Session, node: &NodeName, path: &str, request: &str) -> Result<String, String> {
    call_through(session, node, path, request, "").await
}

/// The same with a filter for the answer (`| sed …`) that runs on the node. A failed call may then look like an empty
/// answer.
pub(super) async fn call_through(
    session: &Session,
    node: &NodeName,
    path: &str,
    request: &str,
    filter: &str,
) -> Result<String, String> {
    let call = format!(
        "kb_etcd_fail=--fail-with-body; kb_etcd {}{path} -d {}{filter}",
        EtcdLayout::local_url(),
        quote(request)
    );
    let script = Script::new(wrap(&with_library(&[EtcdLayout::credentials(), call].join("\n"))));
    let output = session.link.run(node, &script, Limits::within(LIMIT)).await.map_err(|error| error.to_string())?;
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).trim().to_owned();
    if output.exit.is_success() {
        return Ok(text(&output.stdout));
    }
    Err(format!("{} {}", text(&output.stdout), text(&output.stderr)).trim().to_owned())
}

/// Moves the leadership to another voter if this node's member has it, and checks that the move worked.
pub(super) async fn move_leader(
    session: &Session,
    from: &NodeName,
    until: Instant,
) -> Result<Vec<String>, ActionError> {
    let what = format!("move etcd's leadership away from {from}");
    let mut tried = 0;
    let mut pause = Duration::from_millis(250);
    loop {
        let outcome = match ask(session, from).await {
            Ok(etcd) => match heir(&etcd, tried) {
                Heir::NotNeeded if tried == 0 => return Ok(Vec::new()),
                Heir::NotNeeded => return Ok(vec![format!("etcd is led by {}", leader(&etcd))]),
                Heir::None => {
                    let hint = "it's the only voter, or the others haven't started";
                    return Err(ActionError::new(what, "no other voter can lead").hint(hint));
                }
                Heir::Voter(heir) => {
                    tried += 1;
                    transfer(session, from, heir).await
                }
            },
            Err(error) => Err(error),
        };
        if let Err(error) = outcome
            && Instant::now() + pause > until
        {
            return Err(ActionError::new(what, error));
        }
        sleep(pause).await;
        pause = (pause * 2).min(Duration::from_secs(2));
    }
}

/// The next leader.
#[derive(Debug, PartialEq, Eq)]
enum Heir<'a> {
    /// The member that was asked isn't the leader.
    NotNeeded,
    None,
    Voter(&'a EtcdMember),
}

/// The next voter in turn, from the member list of the leader.
fn heir(etcd: &Etcd, turn: usize) -> Heir<'_> {
    if !etcd.leads() {
        return Heir::NotNeeded;
    }
    let able = |member: &&EtcdMember| member.id != etcd.member && !member.learner && !member.name.is_empty();
    let voters: Vec<&EtcdMember> = etcd.members.iter().filter(able).collect();
    match voters.len() {
        0 => Heir::None,
        count => Heir::Voter(voters[turn % count]),
    }
}

fn leader(etcd: &Etcd) -> &str {
    let leads = |member: &&EtcdMember| etcd.leader.as_ref() == Some(&member.id);
    etcd.members.iter().find(leads).map_or("no member yet", |member| &member.name)
}

async fn transfer(session: &Session, from: &NodeName, to: &EtcdMember) -> Result<(), String> {
    let id = decimal(&to.id).ok_or_else(|| format!("member id {} isn't a number", to.id))?;
    let request = format!(r#"{{"targetID":"{id}"}}"#);
    call(session, from, "/v3/maintenance/transfer-leadership", &request).await.map(drop)
}

/// Removes a member through another one, and checks the member list afterwards.
pub(super) async fn remove_member(
    session: &Session,
    node: &NodeName,
    peer: &str,
    until: Instant,
) -> Result<Vec<String>, ActionError> {
    let what = format!("remove the etcd member of {node}");
    let mut pause = Duration::from_millis(250);
    let mut removed = false;
    loop {
        let error = match remove_once(session, node, peer).await {
            Ok(Removal::Asked) => {
                removed = true;
                "it's still listed".to_owned()
            }
            Ok(Removal::Gone { left }) => {
                let verb = if removed { "removed" } else { "was already gone" };
                return Ok(vec![format!("etcd member of {node} {verb}, {left} left")]);
            }
            Ok(Removal::Refused(why)) => {
                let hint = "bring the other members back first. `kbootstrap status` shows them";
                return Err(ActionError::new(what, why).hint(hint));
            }
            Err(error) => error,
        };
        if Instant::now() + pause > until {
            return Err(ActionError::new(what, error));
        }
        sleep(pause).await;
        pause = (pause * 2).min(Duration::from_secs(2));
    }
}

enum Removal {
    Asked,
    Gone { left: usize },
    Refused(String),
}

async fn remove_once(session: &Session, node: &NodeName, peer: &str) -> Result<Removal, String> {
    let mut silent = Vec::new();
    for via in session.link.nodes().iter().filter(|via| *via != node) {
        let etcd = match ask(session, via).await {
            Ok(etcd) if etcd.leader.is_some() => etcd,
            Ok(_) => {
                silent.push(format!("the etcd member on {via} has no leader"));
                continue;
            }
            Err(error) => {
                silent.push(error);
                continue;
            }
        };
        let Some(member) = etcd.member_of(node, peer) else { return Ok(Removal::Gone { left: etcd.members.len() }) };
        if !member.learner && !member.name.is_empty() {
            let voters: Vec<&EtcdMember> = etcd.members.iter().filter(|member| !member.learner).collect();
            let healthy = healthy(session, via, &voters).await?;
            let its = healthy.contains(&member.id);
            let voters = Voters { total: voters.len(), healthy: healthy.len() };
            if let Err(why) = voters.can_lose(node, its) {
                return Ok(Removal::Refused(why));
            }
        }
        let id = decimal(&member.id).ok_or_else(|| format!("member id {} isn't a number", member.id))?;
        call(session, via, "/v3/cluster/member/remove", &format!(r#"{{"ID":"{id}"}}"#)).await?;
        return Ok(Removal::Asked);
    }
    Err(if silent.is_empty() { "there is no other member to connect to".to_owned() } else { silent.join("; ") })
}

/// The ids of the members that report themselves healthy, checked from one control plane.
async fn healthy(session: &Session, via: &NodeName, voters: &[&EtcdMember]) -> Result<Vec<String>, String> {
    let script = Script::new(wrap(&health_checks(voters)));
    let output = session.link.look(via, &script, Limits::within(LIMIT)).await.map_err(|error| error.to_string())?;
    Ok(String::from_utf8_lossy(&output.stdout).lines().map(String::from).collect())
}

/// A script that asks all voters at once, so that silent ones don't add up to [`LIMIT`].
fn health_checks(voters: &[&EtcdMember]) -> String {
    let urls = voters.iter().filter_map(|voter| Some((voter.id.as_str(), client_url(voter.peer_urls.first()?)?)));
    let checks: Vec<String> = urls.map(|(id, url)| format!("kb_check {} {} &", quote(id), quote(&url))).collect();
    [&EtcdLayout::credentials(), include_str!("etcd/health.sh"), &checks.join("\n"), "wait"].join("\n")
}

/// A member's client URL: its peer URL with the client port.
fn client_url(peer: &str) -> Option<String> {
    let host = peer.strip_suffix(&format!(":{}", EtcdLayout::PEER_PORT))?;
    Some(format!("{host}:{}", EtcdLayout::CLIENT_PORT))
}

/// Converts an id from etcdctl's notation to the one in etcd's JSON.
pub(super) fn decimal(hex: &str) -> Option<u64> {
    u64::from_str_radix(hex, 16).ok()
}

#[cfg(test)]
mod tests {
    use std::{
        io::{BufRead, BufReader, Write},
        net::TcpListener,
        process::Command,
        thread,
    };

    use super::*;

    fn member(id: &str, name: &str, learner: bool) -> EtcdMember {
        EtcdMember { id: id.into(), name: name.into(), peer_urls: vec![], learner }
    }

    #[test]
    fn slow_voters_are_healthy() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let voters = ["a1", "b2"].map(|id| EtcdMember { peer_urls: vec!["peer:2380".into()], ..member(id, id, false) });
        let script = health_checks(&voters.each_ref()).replace("peer:2379", &url).replace("$kb_etcd_ca", "/dev/null");
        // Neither gets an answer before both have asked.
        thread::spawn(move || {
            let streams: Vec<_> = listener.incoming().take(2).map(Result::unwrap).collect();
            thread::sleep(Duration::from_millis(3200));
            for mut stream in streams {
                BufReader::new(&stream).lines().map_while(Result::ok).find(String::is_empty);
                let _ = stream.write_all(b"HTTP/1.0 200 OK\r\n\r\n{\"health\":\"true\"}");
            }
        });
        let said = String::from_utf8(Command::new("/bin/sh").args(["-c", &script]).output().unwrap().stdout).unwrap();
        assert!(["a1\nb2\n", "b2\na1\n"].contains(&said.as_str()), "{said}");
    }

    #[test]
    fn client_url_follows_from_the_peer_url() {
        assert_eq!(client_url("https://[fd00::1]:2380").as_deref(), Some("https://[fd00::1]:2379"));
        assert_eq!(client_url("http://x"), None);
    }

    #[test]
    fn leadership_moves_to_the_next_voter() {
        let mut etcd = Etcd {
            members: vec![
                member("a", "cp1", false),
                member("b", "cp2", false),
                member("c", "", false),
                member("d", "cp4", true),
                member("e", "cp3", false),
            ],
            leader: Some("a".into()),
            member: "a".into(),
            ..Etcd::default()
        };
        let name = |heir: Heir<'_>| match heir {
            Heir::Voter(member) => member.name.clone(),
            other => format!("{other:?}"),
        };
        assert_eq!([0, 1, 2].map(|turn| name(heir(&etcd, turn))), ["cp2", "cp3", "cp2"]);
        etcd.leader = Some("e".into());
        assert_eq!(heir(&etcd, 0), Heir::NotNeeded);
        assert_eq!(leader(&etcd), "cp3");
        etcd.leader = Some("a".into());
        etcd.members.truncate(1);
        assert_eq!(heir(&etcd, 0), Heir::None);
        assert_eq!(decimal("8e9e05c52164694d"), Some(10_276_657_743_932_975_437));
    }
}
