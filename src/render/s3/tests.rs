//! The upload's scripts in a real shell, with the real curl and a server on the loopback interface.

use std::{
    fs,
    io::{BufRead, BufReader, Read, Write},
    net::{TcpListener, TcpStream},
    process::{Command, Stdio},
    thread,
};

use super::*;
use crate::render::sample;

/// Test cases 1, 2 and 6 of RFC 4231: a binary key, a text key, and a key longer than a block.
#[test]
fn it_is_hmac_sha256() {
    for (key, message, wanted) in [
        ("0b".repeat(20), "Hi There", "b0344c61d8db38535ca8afceaf0bf12b881dc200c9833da726e9376c2e32cff7"),
        (
            "4a656665".into(),
            "what do ya want for nothing?",
            "5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843",
        ),
        (
            "aa".repeat(131),
            "Test Using Larger Than Block-Size Key - Hash Key First",
            "60e431591ee0b67f0d8a26aacbf5b77f8e0bc6213728c5140546040f0ee37f54",
        ),
    ] {
        let mut shell = std::process::Command::new("/bin/sh");
        let script = format!("{MAC}\nkb_mac {key}");
        shell.args(["-c", &script]).env("LC_ALL", "C").stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut child = shell.spawn().unwrap();
        child.stdin.take().unwrap().write_all(message.as_bytes()).unwrap();
        assert_eq!(String::from_utf8(child.wait_with_output().unwrap().stdout).unwrap().trim(), wanted);
    }
}

/// The archive's content and its MD5 in base64. The digest (RFC 1321, A.5) has bytes above 127.
const ARCHIVE: [&str; 2] = ["message digest", "+WtpfXy3k41SWi8xqvFh0A=="];

/// What is left of an attempt to upload the archive `a`.
struct Attempt {
    /// The head of the request.
    request: String,
    /// The list of uploaded archives.
    sent: String,
    /// The recorded failure.
    failure: String,
}

/// Answers one request with these bytes, and returns the request's head.
fn serve(listener: &TcpListener, answer: &[u8]) -> String {
    let mut stream = BufReader::new(listener.accept().unwrap().0);
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        assert_ne!(stream.read_line(&mut head).unwrap(), 0, "{head}");
    }
    if head.contains("Expect: 100-continue") {
        stream.get_mut().write_all(b"HTTP/1.1 100 Continue\r\n\r\n").unwrap();
    }
    let mut body = vec![0; ARCHIVE[0].len()];
    stream.read_exact(&mut body).unwrap();
    assert_eq!(body, ARCHIVE[0].as_bytes());
    stream.get_mut().write_all(answer).unwrap();
    head
}

/// Runs the end of a scheduled backup against a server with this answer.
fn attempt(answer: Vec<u8>) -> Attempt {
    let folder = tempfile::tempdir().unwrap();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let s3 = S3Spec {
        endpoint: format!("http://{}", listener.local_addr().unwrap()).parse().unwrap(),
        bucket: "backups".parse().unwrap(),
        region: "us-east-1".parse().unwrap(),
        prefix: "prod/".parse().unwrap(),
        credentials: "unused".into(),
        digest: None,
    };
    let shared = listener.try_clone().unwrap();
    let server = thread::spawn(move || serve(&shared, &answer));
    fs::write(folder.path().join("key"), "KEYID\nsecret\n").unwrap();
    fs::write(folder.path().join("a"), ARCHIVE[0]).unwrap();
    let script = [
        "set -eu\nkb_folder=.\nkb_archives() { echo a; }\nkb_failed() { printf %s \"$1\"; }",
        &upload(&s3, &sample::cluster().nodes[0]).replace(KEY_PATH, "key"),
        include_str!("../schedule/send.sh"),
    ];
    let mut shell = Command::new("/bin/sh");
    shell.args(["-c", &script.join("\n")]).current_dir(folder.path()).env("LC_ALL", "C").env("no_proxy", "*");
    let output = shell.output().unwrap();
    assert!(output.status.success(), "{output:?}");
    // Without this, the test would wait forever for a request that was never sent.
    drop(TcpStream::connect(listener.local_addr().unwrap()));
    Attempt {
        request: server.join().unwrap_or_else(|_| panic!("no complete request: {output:?}")),
        sent: fs::read_to_string(folder.path().join("sent")).unwrap(),
        failure: String::from_utf8(output.stdout).unwrap(),
    }
}

fn answer(status: u16, body: impl AsRef<[u8]>) -> Vec<u8> {
    let body = body.as_ref();
    [format!("HTTP/1.1 {status} X\r\nContent-Length: {}\r\n\r\n", body.len()).as_bytes(), body].concat()
}

#[test]
fn an_upload_has_a_signed_md5() {
    let Attempt { request, sent, failure } = attempt(answer(200, ""));
    assert_eq!((sent.as_str(), failure.as_str()), ("a\n", ""));
    assert!(request.starts_with("PUT /backups/prod/cp1/a "), "{request}");
    assert!(request.contains(&format!("\r\nContent-MD5: {}\r\n", ARCHIVE[1])), "{request}");
    assert!(request.contains("SignedHeaders=content-md5;host;"), "{request}");
}

#[test]
fn only_a_2xx_answer_is_a_stored_backup() {
    assert_eq!(attempt(answer(204, "")).sent, "a\n");
    for (status, code, is_region) in [
        (301, "PermanentRedirect", true),
        (307, "TemporaryRedirect", true),
        (400, "AuthorizationHeaderMalformed", true),
        (403, "AccessDenied", false),
        (503, "SlowDown", false),
    ] {
        let body = format!("<?xml version=\"1.0\"?>\n<Error><Code>{code}</Code><Message>No.</Message></Error>");
        let Attempt { sent, failure, .. } = attempt(answer(status, body));
        assert_eq!(sent, "", "{status}");
        assert!(failure.contains(&format!(": HTTP status {status}: {code} No.")), "{failure}");
        assert_eq!(failure.contains("set endpoint and region under [backup.s3]"), is_region, "{failure}");
    }
}

#[test]
fn a_broken_connection_is_a_failure() {
    for answer in ["", "HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n"] {
        let Attempt { sent, failure, .. } = attempt(answer.into());
        assert!(sent.is_empty() && failure.contains("curl: ("), "{failure}");
    }
}

#[test]
fn the_body_of_an_answer_is_only_shown() {
    let odd = b"\x1b[2J\0\xff$(echo run)\r\n200 0";
    let Attempt { sent, failure, .. } = attempt(answer(403, odd));
    assert!(sent.is_empty() && failure.ends_with("HTTP status 403: [2J $(echo run) 200 0"), "{failure}");
    let Attempt { sent, failure, .. } = attempt(answer(500, "long\n".repeat(200_000)));
    assert!(sent.is_empty() && failure.len() < 500 && !failure.contains('\n'), "{failure}");
}
