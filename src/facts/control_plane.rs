//! What a control plane's components report: etcd its members, the API server whether it is ready.

use std::{collections::BTreeSet, time::Duration};

use base64::{Engine, engine::general_purpose::STANDARD};
use serde::Deserialize;

use super::section::Section;
use crate::{
    model::{
        spec::etcd::EtcdLayout,
        state::facts::{Etcd, EtcdMember},
    },
    shell,
};

/// The section's name.
pub const NAME: &str = "control-plane";

/// A shell condition: whether there is anything to ask. Workers that aren't the witness never start a process for this.
pub fn condition() -> String {
    let credentials = EtcdLayout::credentials();
    let data = EtcdLayout::Stacked.data_folder();
    let files = format!("[ -e /etc/kubernetes/manifests/kube-apiserver.yaml ] || [ -e {data}/member ]");
    format!("{{ {{ {credentials}; }} || {files}; }} && command -v curl >/dev/null")
}

/// The etcd key of ConfigMap `kube-system/kubeadm-config`.
const KUBEADM_CONFIG: &str = "/registry/configmaps/kube-system/kubeadm-config";

/// The time limit of a script with [`command`] or [`command_with_components`]: more than all their requests may take.
pub const LIMIT: Duration = Duration::from_secs(30);

/// Asks both. Prints each answer, followed by a line with the HTTP status (000 without an answer).
pub fn command() -> String {
    let member = EtcdLayout::local_url() + "/v3";
    let key = STANDARD.encode(KUBEADM_CONFIG);
    shell::function("kb_find_credentials", &EtcdLayout::credentials())
        + &blank_check()
        + &shell::file(
            include_str!("control_plane/ask.sh"),
            &[("kb_member", &member), ("kb_config_key", &key), ("kb_blank", &BLANK)],
        )
}

/// A line before the answers.
const BLANK: &str = "etcd is blank";

/// The shell function `kb_etcd_is_blank`.
pub fn blank_check() -> String {
    let data = EtcdLayout::Stacked.data_folder();
    shell::file(include_str!("control_plane/blank.sh"), &[("kb_stacked_data", &data)]) + "\n"
}

/// Whether etcd's data folder shows that it never stored a cluster.
pub fn is_blank(section: Option<&Section<'_>>) -> bool {
    section.is_some_and(|section| section.out.starts_with(BLANK.as_bytes()))
}

/// Components with their own health ports, which listen on loopback unless the inventory changes that.
const WORKING: [(&str, u16); 2] = [("kube-controller-manager", 10257), ("kube-scheduler", 10259)];

/// [`command`], followed by requests to the components that use the API. The kubelet reports them as ready ten to twenty
/// seconds later, because kubeadm's startup probes wait that long.
pub fn command_with_components() -> String {
    let ports = WORKING.map(|(_, port)| port.to_string()).join(" ");
    let components = shell::file(include_str!("control_plane/ask-components.sh"), &[("kb_ports", &ports)]);
    [command(), components].join("\n")
}

/// The components that reported to be healthy in the answer to [`command_with_components`].
pub fn well_components(section: &Section<'_>) -> Vec<&'static str> {
    let answers = answers(section);
    let well = |index: usize| answers.get(4 + index).is_some_and(|(_, code)| *code == 200);
    WORKING.iter().enumerate().filter(|(index, _)| well(*index)).map(|(_, (name, _))| *name).collect()
}

/// Bodies and HTTP statuses, in the order of the requests.
fn answers(section: &Section<'_>) -> Vec<(String, u16)> {
    let text = String::from_utf8_lossy(section.out);
    let mut answers = Vec::new();
    let mut body = String::new();
    for line in text.lines().filter(|line| *line != BLANK) {
        match line.strip_prefix('#').and_then(|code| code.parse::<u16>().ok()) {
            Some(code) => answers.push((std::mem::take(&mut body), code)),
            None => body.push_str(line),
        }
    }
    answers
}

/// What etcd reports, and the status of `/readyz`; `None` without an answer, whatever the reason.
pub fn parse(section: Option<&Section<'_>>) -> (Option<Etcd>, Option<u16>) {
    let Some(section) = section else {
        return (None, None);
    };
    let answers = answers(section);
    let readyz = answers.get(3).map(|(_, code)| *code).filter(|&code| code != 0);
    let answer = |index: usize| answers.get(index).filter(|(_, code)| *code == 200).map(|(body, _)| body.as_str());
    (etcd(answer(0), answer(1), answer(2)), readyz)
}

/// etcd's JSON has 64-bit numbers as decimal text and omits fields that are zero, false or empty.
#[derive(Deserialize)]
struct MemberList {
    members: Vec<RawMember>,
}

#[derive(Deserialize)]
struct RawMember {
    #[serde(rename = "ID")]
    id: String,
    #[serde(default)]
    name: String,
    #[serde(default, rename = "peerURLs")]
    peer_urls: Vec<String>,
    /// Set when the member first starts. Its name may be known earlier, from the initial cluster.
    #[serde(default, rename = "clientURLs")]
    client_urls: Vec<String>,
    #[serde(default, rename = "isLearner")]
    learner: bool,
}

#[derive(Deserialize)]
struct Status {
    header: Header,
    version: String,
    #[serde(default, rename = "dbSize")]
    db_size: String,
    #[serde(default, rename = "dbSizeInUse")]
    db_size_in_use: String,
    #[serde(default)]
    leader: String,
    /// Includes alarms: `memberID:10501334649042878790 alarm:NOSPACE `.
    #[serde(default)]
    errors: Vec<String>,
}

#[derive(Deserialize)]
struct Header {
    member_id: String,
}

/// The answer to a request for the number of keys.
#[derive(Deserialize)]
struct Range {
    /// Always present, so that the answer of another program isn't taken for "none".
    #[serde(rename = "header")]
    _header: Header,
    #[serde(default)]
    count: String,
}

fn etcd(members: Option<&str>, status: Option<&str>, range: Option<&str>) -> Option<Etcd> {
    let list: MemberList = serde_json::from_str(members?).ok()?;
    let status: Status = serde_json::from_str(status?).ok()?;
    let range: Option<Range> = range.and_then(|range| serde_json::from_str(range).ok());
    let member = |raw: RawMember| {
        let name = if raw.client_urls.is_empty() { String::new() } else { raw.name };
        Some(EtcdMember { id: hex(&raw.id)?, name, peer_urls: raw.peer_urls, learner: raw.learner })
    };
    let alarm = |error: &String| Some(error.split_once("alarm:")?.1.trim().to_owned());
    Some(Etcd {
        members: list.members.into_iter().map(member).collect::<Option<_>>()?,
        leader: hex(&status.leader).filter(|leader| leader != "0"),
        member: hex(&status.header.member_id)?,
        db_bytes: status.db_size.parse().unwrap_or(0),
        db_in_use_bytes: status.db_size_in_use.parse().unwrap_or(0),
        version: status.version,
        // Each member that raises an alarm has its own entry.
        alarms: status.errors.iter().filter_map(alarm).collect::<BTreeSet<_>>().into_iter().collect(),
        kubeadm_config: range.map(|range| !matches!(range.count.as_str(), "" | "0")),
    })
}

/// Converts ids to the format of etcdctl.
fn hex(decimal: &str) -> Option<String> {
    decimal.parse::<u64>().ok().map(|id| format!("{id:x}"))
}

#[cfg(test)]
mod tests {
    use std::{
        io::{BufRead, BufReader, Read, Write},
        net::{TcpListener, TcpStream},
        thread,
    };

    use super::*;
    use crate::step::testing::sh;

    // Made up, with the fields of etcd 3.5.15's member list and status.
    const MEMBERS: &str = r#"{"header":{"cluster_id":"14841639068965178418","member_id":"10276657743932975437","raft_term":"2"},"members":[{"ID":"10276657743932975437","name":"cp1","peerURLs":["https://10.77.0.11:2380"],"clientURLs":["https://10.77.0.11:2379"]},{"ID":"1234","peerURLs":["https://10.77.0.12:2380"],"isLearner":true}]}"#;
    const STATUS: &str = r#"{"header":{"cluster_id":"14841639068965178418","member_id":"10276657743932975437","revision":"9","raft_term":"2"},"version":"3.5.15","dbSize":"2740224","leader":"10276657743932975437","raftIndex":"12","raftTerm":"2","raftAppliedIndex":"12","errors":["memberID:10276657743932975437 alarm:NOSPACE "],"dbSizeInUse":"1503232"}"#;

    const HEADER: &str = r#""header":{"cluster_id":"1","member_id":"2","revision":"9","raft_term":"2"}"#;

    fn read(answers: [(&str, u16); 4]) -> (Option<Etcd>, Option<u16>) {
        let text: String = answers.iter().map(|(body, code)| format!("{body}\n#{code:03}\n")).collect();
        parse(Some(&Section { code: 0, out: text.as_bytes(), err: b"" }))
    }

    /// Runs the command with the real curl. One server stands for etcd and the API server: it answers the request for `slow`
    /// after `delay`, or never. Returns the result and the requested paths.
    fn ask(slow: &str, delay: Option<Duration>) -> ((Option<Etcd>, Option<u16>), Vec<String>) {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let found = format!(r#"{{{HEADER},"count":"1"}}"#);
        let serve = |stream: TcpStream| {
            let (mut stream, mut head) = (BufReader::new(stream), String::new());
            while !head.ends_with("\r\n\r\n") && stream.read_line(&mut head).unwrap() > 0 {}
            let path = head.split(' ').nth(1)?.rsplit('/').next()?.to_owned();
            let bodies = [("list", MEMBERS), ("status", STATUS), ("range", &found), ("readyz", "ok")];
            let (_, body) = bodies.into_iter().find(|(name, _)| *name == path)?;
            if let Some(delay) = if path == slow { delay } else { Some(Duration::ZERO) } {
                thread::sleep(delay);
                let head = format!("HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: {}", body.len());
                let _ = stream.get_mut().write_all(format!("{head}\r\n\r\n{body}").as_bytes());
            }
            let _ = stream.read_to_end(&mut Vec::new());
            Some(path)
        };
        let url = format!("http://{address}");
        let script = command().replace(&EtcdLayout::local_url(), &url).replace("https://127.0.0.1:6443", &url);
        // Newer versions of curl want this file even without TLS.
        let script = script.replace("$kb_etcd_ca", "/dev/null");
        thread::scope(|scope| {
            let server = scope.spawn(|| listener.incoming().map_while(|stream| serve(stream.ok()?)).collect());
            let said = sh(&script);
            // A connection without a request ends the server.
            drop(TcpStream::connect(address));
            (parse(Some(&Section { code: 0, out: said.unwrap().as_bytes(), err: b"" })), server.join().unwrap())
        })
    }

    #[test]
    fn a_slow_answer_is_not_taken_for_silence() {
        thread::scope(|scope| {
            for slow in ["list", "status", "range", "readyz"] {
                scope.spawn(move || {
                    let ((etcd, readyz), _) = ask(slow, Some(Duration::from_millis(2500)));
                    assert_eq!((etcd.and_then(|etcd| etcd.kubeadm_config), readyz), (Some(true), Some(200)), "{slow}");
                });
            }
        });
    }

    #[test]
    fn a_silent_member_is_waited_for_once() {
        let (answers, asked) = ask("list", None);
        assert_eq!(answers, (None, Some(200)));
        assert_eq!(asked, ["list", "readyz"]);
    }

    #[test]
    fn a_member_without_a_quorum_still_gives_its_own_view() {
        let ((etcd, readyz), _) = ask("range", None);
        assert_eq!((etcd.expect("answered").kubeadm_config, readyz), (None, Some(200)));
    }

    /// With an IPv6 node IP, etcd doesn't listen on 127.0.0.1.
    #[test]
    fn etcd_is_queried_on_both_loopback_addresses() {
        let command = command();
        assert!(command.contains("https://localhost:2379/v3") && !command.contains("127.0.0.1:2379"), "{command}");
    }

    #[test]
    fn alarms_and_learners_are_read() {
        let found = format!(r#"{{{HEADER},"count":"1"}}"#);
        let (etcd, readyz) = read([(MEMBERS, 200), (STATUS, 200), (&found, 200), ("", 200)]);
        let etcd = etcd.expect("answered");
        assert_eq!(readyz, Some(200));
        assert_eq!((etcd.member.as_str(), etcd.version.as_str()), ("8e9e05c52164694d", "3.5.15"));
        assert_eq!(etcd.leader.as_deref(), Some("8e9e05c52164694d"));
        assert_eq!((etcd.db_bytes, etcd.alarms), (2_740_224, vec!["NOSPACE".to_owned()]));
        assert_eq!((etcd.members[0].name.as_str(), etcd.members[1].learner), ("cp1", true));
        assert_eq!((etcd.members[1].id.as_str(), etcd.members[1].name.as_str()), ("4d2", ""));
        assert_eq!(etcd.kubeadm_config, Some(true));
    }

    #[test]
    fn missing_answers_are_none() {
        assert_eq!(read([("", 0), ("", 0), ("", 0), ("", 500)]), (None, Some(500)));
        assert_eq!(read([(MEMBERS, 200), ("", 0), ("", 0), ("", 0)]), (None, None));
        assert_eq!(read([("not json", 200), ("neither", 200), ("", 200), ("", 401)]), (None, Some(401)));
        assert_eq!(parse(Some(&Section { code: 0, out: b"", err: b"" })), (None, None));
        assert_eq!(parse(None), (None, None));
    }

    #[test]
    fn components_report_their_own_health() {
        let healthy = |codes: [u16; 6]| {
            let text: String = codes.iter().map(|code| format!("{{}}\n#{code:03}\n")).collect();
            well_components(&Section { code: 0, out: text.as_bytes(), err: b"" })
        };
        assert_eq!(healthy([200, 200, 200, 200, 0, 200]), ["kube-scheduler"]);
        assert_eq!(healthy([0, 0, 0, 0, 200, 500]), ["kube-controller-manager"]);
        assert!(well_components(&Section { code: 0, out: b"", err: b"" }).is_empty());
    }

    #[test]
    fn only_etcd_shows_that_init_is_unfinished() {
        let answer = |body: &str, code| read([(MEMBERS, 200), (STATUS, 200), (body, code), ("", 0)]).0;
        let answer = |body: &str, code| answer(body, code).expect("answered").kubeadm_config;
        assert_eq!(answer(&format!("{{{HEADER}}}"), 200), Some(false));
        assert_eq!(answer("{}", 200), None, "not an answer from etcd");
        assert_eq!(answer(&format!("{{{HEADER}}}"), 503), None);
        assert_eq!(answer("", 0), None, "no quorum");
    }

    #[test]
    fn no_quorum_means_no_leader() {
        let status = STATUS.replace(r#""leader":"10276657743932975437","#, "");
        let (etcd, _) = read([(MEMBERS, 200), (&status, 200), ("", 0), ("", 0)]);
        assert_eq!(etcd.expect("answered").leader, None);
    }
}
