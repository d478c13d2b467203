//! The programs that create and delete the machines of a pool. Both get the node's name as their last argument.

use std::fs::File;
use std::io::{self, Read, Seek};
use std::net::IpAddr;
use std::path::Path;
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process_group, test_kill_process_group};
use tokio::process::{Child, Command};
use tokio::time::{sleep, timeout};

use crate::error::{Error, ExitStatus};
use crate::model::{
    connection::host_key::HostKey,
    value::name::{ClusterName, NodeName},
};

const LIMIT: Duration = Duration::from_secs(30 * 60);
/// How long an interrupted program has to save its state. systemd waits 90 seconds for us.
const GRACE: Duration = Duration::from_secs(60);
/// How many bytes at the end of a program's output are read.
const TAIL: u64 = 16 << 10;

/// One call of a program.
pub struct Call<'a> {
    pub command: &'a [String],
    pub folder: &'a Path,
    pub cluster: &'a ClusterName,
    pub node: &'a NodeName,
    /// An empty, locked file. As the program's standard input, it stays locked even if kbootstrap is killed.
    pub lock: &'a File,
}

/// The IP of the machine, and its host key if the program tells it. `stop` interrupts the program.
///
/// # Errors
/// The program fails, or its last line isn't that.
pub async fn create(call: &Call<'_>, stop: impl Future<Output = ()>) -> Result<(IpAddr, Option<HostKey>), Error> {
    let failed = || Error::new(format!("create the machine {} with {}", call.node, call.command[0]));
    let again = "the next run calls it again with the same name";
    let said = run(call, stop).await.map_err(|why| because(failed(), why).hint(again))?;
    let line = said.lines().map(str::trim).rfind(|line| !line.is_empty()).unwrap_or_default();
    let (address, key) =
        line.split_once(char::is_whitespace).map_or((line, None), |(address, key)| (address, Some(key)));
    // The line isn't quoted, because such programs handle credentials.
    address.parse().ok().zip(key.map(str::parse).transpose().ok()).ok_or_else(|| {
        failed()
            .cause("the last line of its output isn't an IP and a host key")
            .hint("make it end with a line like `10.0.0.31 ssh-ed25519 AAAA…`")
    })
}

/// # Errors
/// The program fails.
pub async fn delete(call: &Call<'_>, stop: impl Future<Output = ()>) -> Result<(), Error> {
    let failed = |why| {
        because(Error::new(format!("delete the machine {} with {}", call.node, call.command[0])), why)
            .hint("the next run calls it again; it must succeed if the machine doesn't exist")
    };
    run(call, stop).await.map(drop).map_err(failed)
}

fn because(error: Error, why: io::Error) -> Error {
    let exit = if why.kind() == io::ErrorKind::Interrupted { ExitStatus::Interrupted } else { ExitStatus::Failed };
    error.cause(why).exit(exit)
}

/// The end of its standard output. Its standard error goes to ours.
async fn run(
    &Call { command, folder, cluster, node, lock }: &Call<'_>,
    stop: impl Future<Output = ()>,
) -> io::Result<String> {
    let folder = std::path::absolute(folder.join("."))?;
    let program = if command[0].contains('/') { folder.join(&command[0]) } else { command[0].clone().into() };
    // A pipe would stay open in processes that it leaves running.
    let mut output = tempfile::tempfile()?;
    let mut child = Command::new(program)
        .args(&command[1..])
        .arg(node.as_str())
        .env("KBOOTSTRAP_CLUSTER", cluster.as_str())
        .current_dir(folder)
        .stdin(lock.try_clone()?)
        .stdout(output.try_clone()?)
        .process_group(0)
        .spawn()?;
    let ended = tokio::select! {
        status = child.wait() => status,
        () = stop => Err(io::Error::new(io::ErrorKind::Interrupted, "interrupted")),
        () = sleep(LIMIT) => Err(io::Error::other(format!("it hasn't ended within {} minutes", LIMIT.as_secs() / 60))),
    };
    end(&mut child, GRACE).await;
    let status = ended?;
    if !status.success() {
        return Err(io::Error::other(status.to_string()));
    }
    let mut tail = Vec::new();
    output.seek(io::SeekFrom::Start(output.metadata()?.len().saturating_sub(TAIL)))?;
    output.take(TAIL).read_to_end(&mut tail)?;
    Ok(String::from_utf8_lossy(&tail).into_owned())
}

/// Ends a program that is still running, with all that it has started.
async fn end(child: &mut Child, grace: Duration) {
    let Some(group) = child.id().and_then(|id| Pid::from_raw(id.try_into().ok()?)) else { return };
    let _ = kill_process_group(group, Signal::INT);
    // A shell may end before the program that it has called.
    let all = async {
        let _ = child.wait().await;
        while test_kill_process_group(group).is_ok() {
            sleep(Duration::from_millis(100)).await;
        }
    };
    if timeout(grace, all).await.is_err() {
        let _ = kill_process_group(group, Signal::KILL);
        let _ = child.wait().await;
    }
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use tokio::signal::unix::{SignalKind, signal};

    use super::*;

    async fn call(
        script: &str,
        folder: &Path,
        lock: &File,
        stop: impl Future<Output = ()>,
    ) -> Result<(IpAddr, Option<HostKey>), Error> {
        let command = ["sh", "-c", &format!("[ \"$KBOOTSTRAP_CLUSTER $0\" = 'lab web-1' ] || exit 9; {script}")]
            .map(str::to_owned);
        let (cluster, node) = (&"lab".parse().unwrap(), &"web-1".parse().unwrap());
        create(&Call { command: &command, folder, cluster, node, lock }, stop).await
    }

    async fn until_ready(folder: &Path) {
        while !folder.join("ready").exists() {
            sleep(Duration::from_millis(10)).await;
        }
    }

    #[tokio::test]
    async fn an_interrupt_reaches_the_whole_group() {
        // Tests in the background ignore SIGINT, and their children would inherit that.
        let _handler = signal(SignalKind::interrupt()).unwrap();
        let (folder, lock) = (tempfile::tempdir().unwrap(), tempfile::tempfile().unwrap());
        let script = r#"trap : INT; sh -c 'trap "sleep 0.2; touch saved; exit" INT; : > ready; while :; do sleep 0.1; done'; true"#;
        let ended = call(script, folder.path(), &lock, until_ready(folder.path())).await;
        assert_eq!(ended.unwrap_err().exit_status(), ExitStatus::Interrupted);
        assert!(folder.path().join("saved").exists());
    }

    #[tokio::test]
    async fn a_program_that_ignores_it_is_killed() {
        let folder = tempfile::tempdir().unwrap();
        let script = "trap '' INT; : > ready; exec sleep 600";
        let mut child = Command::new("sh").args(["-c", script]).current_dir(&folder).process_group(0).spawn().unwrap();
        until_ready(folder.path()).await;
        end(&mut child, Duration::from_millis(50)).await;
        assert!(child.try_wait().unwrap().is_some());
    }

    #[tokio::test]
    async fn the_program_has_the_lock() {
        let mut lock = tempfile::tempfile().unwrap();
        io::Write::write_all(&mut lock, b"10.0.0.1").unwrap();
        lock.rewind().unwrap();
        call("cat", Path::new(""), &lock, pending()).await.unwrap();
        assert_eq!(lock.stream_position().unwrap(), 8, "a lock belongs to the open file, like this position");
    }

    #[tokio::test]
    async fn the_last_line_describes_the_machine() {
        const KEY: &str = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIG/tzWKyobtx4Ms95dG4XhbB2EoUTUN9f3xyVQA8hoEk";
        let with = async |script: String| {
            let created = call(&script, Path::new(""), &tempfile::tempfile().unwrap(), pending()).await;
            created.map(|(ip, key)| (ip.to_string(), key.map(|key| key.to_string()))).map_err(|why| why.report())
        };
        assert_eq!(
            with(format!("seq 9999; echo 10.0.0.1 {KEY} root; echo")).await,
            Ok(("10.0.0.1".into(), Some(KEY.into())))
        );
        assert_eq!(with("echo fd00::1".into()).await, Ok(("fd00::1".into(), None)));
        assert!(with("echo 10.0.0.1; exit 3".into()).await.unwrap_err().contains("exit status: 3"));
        for script in ["true", "echo hunter2", "echo 10.0.0.1 hunter2"] {
            let report = with(script.into()).await.unwrap_err();
            assert!(report.contains("isn't an IP and a host key") && !report.contains("hunter2"), "{report}");
        }
    }
}
