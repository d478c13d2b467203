//! The receivers of alerts and logs, and the forwarded ports of `open`.

use std::fs;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use rcgen::{CertifiedKey, generate_simple_self_signed};
use serde_json::Value;

use crate::lab::{Lab, until};

/// It's in every URL and token.
pub const SECRET: &str = "hunter2";

/// A program that ends when this is dropped.
struct Process(Child);

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// The program with all receivers. This writes their URLs, token and certificate to the folder `outside`.
pub(crate) fn receiver(lab: &Lab) -> Command {
    let folder = lab.folder().join("outside");
    let write = |name: &str, text: &str| fs::write(folder.join(name), text).expect("written");
    // A test that is continued keeps the certificate that its cluster trusts.
    if !folder.exists() {
        fs::create_dir(&folder).expect("a folder");
        let CertifiedKey { cert, signing_key } = generate_simple_self_signed(["10.77.0.1".to_owned()]).unwrap();
        write("server.crt", &cert.pem());
        write("server.key", &signing_key.serialize_pem());
    }
    write("token", &format!("dt0c01.{SECRET}\n"));
    for name in ["webhook", "slack", "heartbeat"] {
        write(&format!("{name}-url"), &format!("http://10.77.0.1:9080/{name}/{SECRET}\n"));
    }
    let mut command = lab.command("python3");
    command.args(["-c", include_str!("receiver.py")]).arg(&folder);
    command
}

/// What a receiver has written to that folder so far.
pub(crate) fn received(folder: &Path, name: &str) -> Vec<Value> {
    let text = fs::read_to_string(folder.join(format!("{name}.jsonl"))).unwrap_or_default();
    text.lines().filter_map(|line| serde_json::from_str(line).ok()).collect()
}

pub struct Outside {
    pub folder: PathBuf,
    _server: Process,
}

impl Outside {
    pub fn start(lab: &Lab) -> Self {
        let server = receiver(lab).spawn().expect("it starts");
        Self { folder: lab.folder().join("outside"), _server: Process(server) }
    }

    /// What a receiver has got so far.
    pub fn received(&self, name: &str) -> Vec<Value> {
        received(&self.folder, name)
    }

    /// All alerts of all notifications, each as `STATUS NAME: SUMMARY`.
    pub fn alerts(&self) -> Vec<String> {
        let line = |alert: &Value| {
            let parts = [&alert["status"], &alert["labels"]["alertname"], &alert["annotations"]["summary"]];
            let [status, name, summary] = parts.map(|part| part.as_str().unwrap_or_default());
            format!("{status} {name}: {summary}")
        };
        self.received("webhook").iter().flat_map(|sent| sent["alerts"].as_array().unwrap()).map(line).collect()
    }

    /// Waits until alerts begin with each of these texts, and prints when they came.
    pub fn expect(&self, wanted: &[&str]) {
        let (began, mut left) = (std::time::Instant::now(), wanted.to_vec());
        until(&format!("the receiver gets {wanted:?}"), Duration::from_secs(600), || {
            std::thread::sleep(Duration::from_secs(1));
            let alerts = self.alerts();
            for found in left.extract_if(.., |wanted| alerts.iter().any(|alert| alert.starts_with(*wanted))) {
                eprintln!("{:4} s  {found}", began.elapsed().as_secs());
            }
            left.is_empty()
        });
    }
}

/// A running `kbootstrap open`.
pub struct Page<'a> {
    lab: &'a Lab,
    pub url: String,
    _program: Process,
}

impl<'a> Page<'a> {
    pub fn open(lab: &'a Lab, page: &str) -> Self {
        let mut command = lab.command(env!("CARGO_BIN_EXE_kbootstrap"));
        command.args(["open", page, "--port", "0", "-f"]).arg(lab.inventory()).stdout(Stdio::piped());
        let (mut program, mut url) = (Process(command.spawn().expect("it starts")), String::new());
        BufReader::new(program.0.stdout.as_mut().expect("a pipe")).read_line(&mut url).expect("a line");
        assert!(url.starts_with("http://localhost:"), "`open {page}` has failed");
        Self { lab, url: url.trim_end().to_owned(), _program: program }
    }

    /// The series that Prometheus returns.
    pub fn query(&self, expression: &str) -> Vec<Value> {
        let (url, query) = (format!("{}api/v1/query", self.url), format!("query={expression}"));
        let answer =
            self.lab.run("curl", &["-sS", "--fail-with-body", "--noproxy", "*", "--data-urlencode", &query, &url]);
        let answer: Value = serde_json::from_str(&answer.success()).expect("JSON");
        answer["data"]["result"].as_array().expect("a vector").clone()
    }
}
