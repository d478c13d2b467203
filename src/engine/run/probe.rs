//! Runs a probe, which leaves nothing behind on its node.

use std::time::Duration;

use crate::{
    exec::Link,
    model::run::op::{Op, Work},
    shell,
    step::REMARK,
    transport::{Limits, Script, TransportError},
};

/// Why a probe failed.
pub struct Failed {
    pub cause: String,
    /// What it printed to standard error.
    pub stderr: Vec<String>,
    pub hint: Option<String>,
}

/// Runs a probe's op and returns its remarks.
///
/// # Errors
/// The probe found a problem, or it couldn't run.
pub async fn run(link: &Link, op: &Op) -> Result<Vec<String>, Failed> {
    let Work::Node { script, .. } = &op.work else { unreachable!("probes run on nodes") };
    let limits = Limits::within(Duration::from_secs(op.timeout_s.into()));
    let failed = |error: TransportError| Failed { cause: error.to_string(), stderr: Vec::new(), hint: error.hint() };
    let connection = link.get().await.map_err(failed)?;
    let output = connection.probe(&Script::new(shell::wrap(script)), limits).await.map_err(failed)?;
    if !output.exit.is_success() {
        let words = String::from_utf8_lossy(output.stderr.trim_ascii());
        return Err(Failed {
            cause: output.exit.to_string(),
            stderr: words.lines().map(str::to_owned).collect(),
            hint: None,
        });
    }
    let words = String::from_utf8_lossy(output.stdout.trim_ascii());
    Ok(words.lines().filter_map(|line| line.strip_prefix(REMARK)).map(str::to_owned).collect())
}
