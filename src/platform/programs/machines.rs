//! The programs that create and delete the machines of a pool. Both get the node's name as their last argument.

use std::io::{self, Read, Seek};
use std::net::IpAddr;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use tokio::process::Command;

use crate::error::Error;
use crate::model::{host_key::HostKey, name::NodeName};

const LIMIT: Duration = Duration::from_secs(30 * 60);
/// How many bytes at the end of a program's output are read.
const TAIL: u64 = 16 << 10;

/// The IP of the machine, and its host key if the program tells it.
///
/// # Errors
/// The program fails, or its last line isn't that.
pub async fn create(command: &[String], folder: &Path, name: &NodeName) -> Result<(IpAddr, Option<HostKey>), Error> {
    let failed = || Error::new(format!("create the machine {name} with {}", command[0]));
    let again = "the next run calls it again with the same name";
    let said = run(command, folder, name).await.map_err(|why| failed().cause(why).hint(again))?;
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
pub async fn delete(command: &[String], folder: &Path, name: &NodeName) -> Result<(), Error> {
    let failed = |why| {
        Error::new(format!("delete the machine {name} with {}", command[0]))
            .cause(why)
            .hint("the next run calls it again; it must succeed if the machine doesn't exist")
    };
    run(command, folder, name).await.map(drop).map_err(failed)
}

/// The end of its standard output. Its standard error goes to ours.
async fn run(command: &[String], folder: &Path, name: &NodeName) -> io::Result<String> {
    let folder = std::path::absolute(folder.join("."))?;
    let program = if command[0].contains('/') { folder.join(&command[0]) } else { command[0].clone().into() };
    // A pipe would stay open in processes that it leaves running.
    let mut output = tempfile::tempfile()?;
    let mut child = Command::new(program);
    child.args(&command[1..]).arg(name.as_str()).current_dir(folder).stdin(Stdio::null()).stdout(output.try_clone()?);
    let late = |_| io::Error::other(format!("it hasn't ended within {} minutes", LIMIT.as_secs() / 60));
    let status = tokio::time::timeout(LIMIT, child.kill_on_drop(true).status()).await.map_err(late)??;
    if !status.success() {
        return Err(io::Error::other(status.to_string()));
    }
    let mut tail = Vec::new();
    output.seek(io::SeekFrom::Start(output.metadata()?.len().saturating_sub(TAIL)))?;
    output.take(TAIL).read_to_end(&mut tail)?;
    Ok(String::from_utf8_lossy(&tail).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_last_line_describes_the_machine() {
        const KEY: &str = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIG/tzWKyobtx4Ms95dG4XhbB2EoUTUN9f3xyVQA8hoEk";
        let with = async |script: String| {
            let command = ["sh".to_owned(), "-c".to_owned(), format!("[ \"$0\" = web-1 ] && {script}")];
            let created = create(&command, Path::new(""), &"web-1".parse().unwrap()).await;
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
