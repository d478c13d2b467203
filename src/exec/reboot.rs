//! Reboots a machine, and waits until it answers with another boot id.

use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::Link;
use crate::{
    facts::boot::{self, BOOT_ID},
    shell::wrap,
    step::REMARK,
    transport::{Limits, Script, TransportError},
};

/// Time limit of the script, which may wait for etcd's other members.
const SCRIPT: Duration = Duration::from_secs(180);
const PAUSE: Duration = Duration::from_secs(1);
/// Time between two messages while the machine is away.
const SILENCE: Duration = Duration::from_secs(30);

/// Why a reboot failed.
#[derive(Debug)]
pub enum RebootError {
    /// The script failed, so the reboot hasn't started.
    Script { exit: String, stderr: Vec<String> },
    /// It may have started.
    Transport(TransportError),
    /// The time is up; the result of the last attempt.
    NotBack(String),
}

/// Runs the script of a [`Work::Reboot`](crate::model::run::op::Work::Reboot), and waits for at most `limit` if it starts a
/// reboot. Returns whether it did.
///
/// # Errors
/// See [`RebootError`].
pub async fn reboot(
    link: &Link,
    script: &str,
    boot: &str,
    limit: Duration,
    tell: impl Fn(String),
) -> Result<bool, RebootError> {
    let connection = link.get().await.map_err(RebootError::Transport)?;
    let output =
        connection.run(&Script::new(wrap(script)), Limits::within(SCRIPT)).await.map_err(RebootError::Transport)?;
    drop(connection);
    if !output.exit.is_success() {
        let stderr = String::from_utf8_lossy(output.stderr.trim_ascii()).lines().map(str::to_owned).collect();
        return Err(RebootError::Script { exit: output.exit.to_string(), stderr });
    }
    let said = String::from_utf8_lossy(&output.stdout).into_owned();
    said.lines().filter_map(|line| line.strip_prefix(REMARK)).for_each(|remark| tell(remark.to_owned()));
    if said.lines().last() != Some("rebooting") {
        return Ok(false);
    }
    let (until, mut next) = (Instant::now() + limit, Instant::now() + SILENCE);
    loop {
        sleep(PAUSE).await;
        // Every error may pass: a system that starts or stops refuses logins, too.
        let why = match boot_id(link).await {
            Ok(Some(now)) if now != boot => return Ok(true),
            Ok(Some(_)) => "it hasn't shut down".to_owned(),
            Ok(None) => "it doesn't tell its boot id".to_owned(),
            Err(error) => error.to_string(),
        };
        if Instant::now() >= until {
            return Err(RebootError::NotBack(why));
        }
        if Instant::now() >= next {
            next = Instant::now() + SILENCE;
            tell(format!("still waiting: {why}"));
        }
    }
}

/// Asks over a new connection, because an old one may hang.
async fn boot_id(link: &Link) -> Result<Option<String>, TransportError> {
    link.drop_connection().await;
    let script = Script::new(wrap(&format!("cat {BOOT_ID}")));
    let output = link.get().await?.observe(&script, Limits::within(Duration::from_secs(15))).await?;
    Ok(String::from_utf8_lossy(&output.stdout).lines().last().and_then(boot::id))
}
