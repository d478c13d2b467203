//! Observes one node over an open connection.

use std::{
    fmt,
    time::{Duration, SystemTime},
};

use tokio::time::{Instant, sleep};
use zeroize::Zeroizing;

use super::{answer, ask::Ask, script};
use crate::{
    facts::error::FactError,
    model::state::observe::{Observation, SeenSecrets},
    transport::{Limits, Observe, Output, Remedy, Script, TransportError},
};

/// The largest answer. Forty files of 256 KiB would be 14 MiB; most answers are below 100 KiB.
const LIMITS: Limits = Limits { stdout: 16 << 20, stderr: 64 << 10, timeout: Duration::from_secs(30) };

/// How long to retry if files change while they are read. An interrupted run may still be working on the node.
const CHANGING: Duration = Duration::from_secs(3);

/// The result of one observation.
#[derive(Debug)]
pub struct Looked {
    pub observation: Observation,
    pub secrets: SeenSecrets,
    /// If another SSH setting would let the node answer.
    pub remedy: Option<Remedy>,
}

/// Observes a node: all facts and an answer to every read, or [`Observation::Unknown`] with the reason.
pub async fn look(node: &dyn Observe, ask: &Ask) -> Looked {
    let nonce = format!("{:032x}", rand::random::<u128>());
    let script = Script::new(script::compile(ask, &nonce));
    let mut until = None;
    loop {
        let asked = SystemTime::now();
        let output =
            match node.observe(&script, Limits { timeout: ask.timeout.unwrap_or(LIMITS.timeout), ..LIMITS }).await {
                Ok(output) => output,
                Err(error) => return Looked::unreached(&error),
            };
        let (answered, now) = (SystemTime::now(), Instant::now());
        match understand(output, &nonce, ask) {
            Ok((mut seen, secrets, reading)) => {
                seen.facts.clock.offset_s = Some(reading.offset_s(unix(asked), unix(answered)));
                return Looked { observation: Observation::Seen(Box::new(seen)), secrets, remedy: None };
            }
            Err(error) if error.is_transient && now < *until.get_or_insert(now + CHANGING) => {
                sleep(CHANGING / 10).await
            }
            Err(error) => return Looked::unknown(&error, error.hint.clone()),
        }
    }
}

fn understand(output: Output, nonce: &str, ask: &Ask) -> Result<answer::Answer, FactError> {
    // The answer may contain a client key.
    let stdout = Zeroizing::new(output.stdout);
    if output.exit.is_success() {
        return answer::parse(&stdout, nonce, ask);
    }
    let said = String::from_utf8_lossy(&output.stderr);
    let last = said.trim().lines().last().map(|line| format!(": {line}")).unwrap_or_default();
    Err(FactError::new("the node", format!("the observation script failed ({}){last}", output.exit)))
}

fn unix(time: SystemTime) -> f64 {
    time.duration_since(SystemTime::UNIX_EPOCH).map_or(0.0, |since| since.as_secs_f64())
}

impl Looked {
    /// The result for an unreachable node.
    pub(super) fn unreached(error: &TransportError) -> Self {
        Self { remedy: error.remedy(), ..Self::unknown(error, error.hint()) }
    }

    fn unknown(error: &dyn fmt::Display, hint: Option<String>) -> Self {
        let error = error.to_string();
        Self { observation: Observation::Unknown { error, hint }, secrets: SeenSecrets::default(), remedy: None }
    }
}
