//! A proxy on loopback that answers for every host itself. By default, every download exists.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::{fs, thread};

use kbootstrap::model::value::hex::sha256;
use rustls::pki_types::PrivateKeyDer;
use rustls::{ServerConfig, ServerConnection, StreamOwned};
use serde_json::json;

const HOSTS: &str = "registry.k8s.io pkgs.k8s.io dl.k8s.io registry-1.docker.io ghcr.io quay.io github.com \
                     raw.githubusercontent.com build.opensuse.org mirror.test own.test";
/// The content of every release file and package.
pub const PROGRAM: &str = "a program";

#[derive(Clone)]
pub enum Answer {
    Body(String),
    Status(u16, &'static str),
    /// Without the first as its `Authorization`, a request gets the second as a challenge.
    Login(&'static str, &'static str),
    Silence,
}

#[derive(Default)]
struct State {
    rules: Vec<(String, Answer)>,
    requests: Vec<String>,
}

pub struct Internet {
    pub proxy: String,
    pub certificate: String,
    state: Arc<Mutex<State>>,
}

impl Internet {
    pub fn start() -> Self {
        let hosts: Vec<String> = HOSTS.split(' ').map(str::to_owned).collect();
        let identity = rcgen::generate_simple_self_signed(hosts).unwrap();
        let key = PrivateKeyDer::try_from(identity.signing_key.serialize_der()).unwrap();
        let tls =
            ServerConfig::builder().with_no_client_auth().with_single_cert(vec![identity.cert.der().clone()], key);
        let tls = Arc::new(tls.unwrap());
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let proxy = format!("http://{}", listener.local_addr().unwrap());
        let internet = Self { proxy, certificate: identity.cert.pem(), state: Arc::default() };
        let state = Arc::clone(&internet.state);
        thread::spawn(move || {
            for connection in listener.incoming().flatten() {
                let tls = Arc::clone(&tls);
                let state = Arc::clone(&state);
                thread::spawn(move || serve(connection, tls, &state));
            }
        });
        internet
    }

    /// Sets the answer for URLs that contain this text. Later rules win.
    pub fn on(&self, part: &str, answer: Answer) {
        self.state.lock().unwrap().rules.insert(0, (part.to_owned(), answer));
    }

    pub fn was_asked(&self, part: &str) -> bool {
        self.state.lock().unwrap().requests.iter().any(|url| url.contains(part))
    }
}

/// A file of the signed repository.
pub fn signed(name: &str) -> String {
    fs::read_to_string(crate::kbootstrap::folder().join("online/repository").join(name)).unwrap()
}

/// An index in which each architecture has the digest of its own name.
pub fn index(architectures: &[&str]) -> Answer {
    let entry = |arch: &&str| json!({"digest": format!("sha256:{}", sha256(arch)), "platform": {"os": "linux", "architecture": arch}});
    Answer::Body(json!({"manifests": architectures.iter().map(entry).collect::<Vec<_>>()}).to_string())
}

fn usual(url: &str) -> Answer {
    if let Some(arch) = ["amd64", "arm64"].into_iter().find(|arch| url.ends_with(&sha256(arch))) {
        return Answer::Body(arch.to_owned());
    }
    match url.rsplit('/').next().unwrap() {
        _ if url.contains("/manifests/") && url.contains("/v2/") => index(&["amd64", "arm64"]),
        "Release.key" => Answer::Body(signed("renewed.asc")),
        name @ ("InRelease" | "Release" | "Release.gpg" | "Packages") => Answer::Body(signed(name)),
        name if name.ends_with(".sha256") => Answer::Body(format!("{}  {name}\n", sha256(PROGRAM))),
        _ => Answer::Body(PROGRAM.to_owned()),
    }
}

fn read_head(connection: impl Read) -> String {
    let lines = BufReader::new(connection).lines().map_while(Result::ok);
    lines.take_while(|line| !line.is_empty()).collect::<Vec<_>>().join("\n")
}

fn target(head: &str) -> &str {
    head.split(' ').nth(1).unwrap_or_default()
}

fn serve(mut connection: TcpStream, tls: Arc<ServerConfig>, state: &Mutex<State>) -> io::Result<()> {
    connection.set_nodelay(true)?;
    let outer = read_head(&connection);
    if !outer.starts_with("CONNECT") {
        return respond(connection, target(&outer), &outer, state);
    }
    connection.write_all(b"HTTP/1.1 200 OK\r\n\r\n")?;
    let mut connection = StreamOwned::new(ServerConnection::new(tls).unwrap(), connection);
    let head = read_head(&mut connection);
    let url = format!("https://{}{}", target(&outer).trim_end_matches(":443"), target(&head));
    respond(connection, &url, &head, state)
}

fn respond(mut connection: impl Read + Write, url: &str, head: &str, state: &Mutex<State>) -> io::Result<()> {
    let answer = {
        let mut state = state.lock().unwrap();
        state.requests.push(url.to_owned());
        let mut answers = state.rules.iter().filter(|(part, _)| url.contains(part)).map(|(_, answer)| answer.clone());
        answers.find(|answer| !matches!(answer, Answer::Login(login, _) if head.contains(login)))
    };
    let (status, header, body) = match answer.unwrap_or_else(|| usual(url)) {
        Answer::Body(body) if body.starts_with('<') => (200, "Content-Type: text/html\r\n".to_owned(), body),
        Answer::Body(body) => (200, format!("Docker-Content-Digest: sha256:{}\r\n", sha256(&body)), body),
        Answer::Status(status, body) => (status, String::new(), body.to_owned()),
        // The body repeats the login, which must not reach the output.
        Answer::Login(_, challenge) => (401, format!("WWW-Authenticate: {challenge}\r\n"), head.to_owned()),
        Answer::Silence => return io::copy(&mut connection, &mut io::sink()).map(drop),
    };
    let length = body.len();
    let body = if head.starts_with("HEAD") { "" } else { &body };
    let response =
        format!("HTTP/1.1 {status} X\r\n{header}Content-Length: {length}\r\nConnection: close\r\n\r\n{body}");
    connection.write_all(response.as_bytes())?;
    connection.flush()
}
