//! Uploads of backups to a real S3 server, SeaweedFS. It needs no cluster: server and clients share a network namespace.

use std::fs;
use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use kbootstrap::model::spec::node::{NodeSpec, Role};
use kbootstrap::model::storage::s3::S3Spec;
use kbootstrap::render::s3::{KEY_PATH, upload};
use tempfile::TempDir;

use crate::lab::{Outcome, asset, build_assets, until};

const ENDPOINT: &str = "http://127.0.0.1:8333";
const KEY: [&str; 2] = ["KEYID", "se/cr+et-of-the-bucket"];
const RETENTION: &str = "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention>\
    <Mode>COMPLIANCE</Mode><Days>1</Days></DefaultRetention></Rule></ObjectLockConfiguration>";

/// The server, and a folder for the files of its clients. It's stopped when dropped.
struct Server {
    process: Child,
    folder: TempDir,
}

impl Server {
    fn start() -> Self {
        build_assets(&["seaweedfs"]);
        let mut command = Command::new("unshare");
        command.args(["--net", "--mount", "sh", "-ec", include_str!("s3/server.sh")]).arg(asset("seaweedfs", "weed"));
        command.env("AWS_ACCESS_KEY_ID", KEY[0]).env("AWS_SECRET_ACCESS_KEY", KEY[1]);
        let process = command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().expect("it starts");
        let mut server = Self { process, folder: tempfile::tempdir().expect("a folder") };
        let mut line = String::new();
        BufReader::new(server.process.stdout.as_mut().expect("a pipe")).read_line(&mut line).expect("a line");
        assert_eq!(line, "isolated\n");
        until("SeaweedFS answers", Duration::from_secs(180), || server.request("GET", "/", &[]).ok());
        server
    }

    /// A command that reaches the server, and nothing else.
    fn command(&self, program: &str) -> Command {
        let mut command = Command::new("nsenter");
        command.arg(format!("--net=/proc/{}/ns/net", self.process.id())).arg(program);
        command.current_dir(self.folder.path()).env("LC_ALL", "C").env("no_proxy", "*");
        command
    }

    /// A request that curl signs, so that it shares no code with the upload.
    fn request(&self, method: &str, path: &str, more: &[&str]) -> Outcome {
        let mut curl = self.command("curl");
        curl.args(["-q", "-sS", "--fail-with-body", "--max-time", "60", "--aws-sigv4", "aws:amz:us-east-1:s3"]);
        curl.args(["--user", &KEY.join(":"), "-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD", "-X", method]);
        curl.args(more).arg(format!("{ENDPOINT}{path}"));
        Outcome::of(curl)
    }

    /// Uploads the file `archive` as a control plane does.
    fn upload(&self, bucket: &str, secret: &str) -> Outcome {
        let s3 = S3Spec {
            endpoint: ENDPOINT.parse().expect("an endpoint"),
            bucket: bucket.parse().expect("a bucket"),
            region: "us-east-1".parse().expect("a region"),
            prefix: "prod/".parse().expect("a prefix"),
            credentials: "unused".into(),
            digest: None,
        };
        let node = NodeSpec::new("cp1".parse().expect("a name"), [192, 0, 2, 11].into(), Role::ControlPlane);
        fs::write(self.folder.path().join("key"), format!("{}\n{secret}\n", KEY[0])).expect("written");
        let script = upload(&s3, &node).replace(KEY_PATH, "key");
        let mut shell = self.command("sh");
        shell.args(["-c", &format!("{script}\nkb_upload archive a.backup.age")]);
        Outcome::of(shell)
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

#[test]
#[ignore = "long: `tests/run e2e --long` runs it"]
fn backups_are_stored_in_a_real_bucket() {
    let server = Server::start();
    // Larger than one chunk of the server, and than the size from which curl asks before it sends.
    let archive: Vec<u8> = (0..=250).cycle().take(10_000_000).collect();
    fs::write(server.folder.path().join("archive"), &archive).expect("written");
    server.request("PUT", "/plain", &[]).success();
    server.request("PUT", "/locked", &["-H", "x-amz-bucket-object-lock-enabled: true"]).success();
    server.request("PUT", "/locked?object-lock=", &["-H", "Content-Type: text/xml", "-d", RETENTION]).success();

    // The API answers before the volume server is ready.
    until("SeaweedFS stores data", Duration::from_secs(180), || server.request("PUT", "/plain/x", &["-d", "x"]).ok());

    let refused = server.upload("plain", "wrong");
    assert!(!refused.ok() && refused.stdout.starts_with("HTTP status 403: SignatureDoesNotMatch"), "{refused}");

    let round_trip = |bucket: &str| {
        server.upload(bucket, KEY[1]).success();
        let head = server.request("GET", &format!("/{bucket}/prod/cp1/a.backup.age"), &["-D", "-", "-o", bucket]);
        let head = head.success();
        assert!(fs::read(server.folder.path().join(bucket)).expect("a download") == archive, "{bucket} has other data");
        head
    };
    round_trip("plain");
    let head = round_trip("locked");

    let mut headers = head.lines().filter_map(|line| line.split_once(": "));
    let (_, version) = headers.find(|(name, _)| name.eq_ignore_ascii_case("x-amz-version-id")).expect("a version");
    let deleted = server.request("DELETE", &format!("/locked/prod/cp1/a.backup.age?versionId={version}"), &[]);
    assert!(!deleted.ok() && deleted.stdout.contains("AccessDenied"), "the backup isn't locked: {deleted}");
}
