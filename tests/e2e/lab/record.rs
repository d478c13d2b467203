//! Saves what a killed run has left, if `KBOOTSTRAP_TEST_RECORD` is set. The tier `it` plans from these recordings.

use std::collections::BTreeMap;
use std::io::Write;
use std::path::Path;
use std::process::{Output, Stdio};
use std::sync::Mutex;
use std::time::{Duration, Instant};

use kbootstrap::model::state::{live::Cluster, observe::Observation};

use super::Lab;
use crate::recording::Recording;

/// How long the work of a killed run may continue on the nodes.
const WORKING: Duration = Duration::from_secs(420);
/// How long `up` retries after that, if the cluster doesn't answer or the plan has a refusal.
const STARTING: Duration = Duration::from_secs(60);

/// The number of recordings of each lab.
static COUNTS: Mutex<BTreeMap<String, usize>> = Mutex::new(BTreeMap::new());

impl Lab {
    /// Call this after a command with these arguments was killed, or failed because its work was.
    pub fn record(&self, arguments: &[&str]) {
        if std::env::var_os("KBOOTSTRAP_TEST_RECORD").is_none() {
            return;
        }
        let text = self.recording(arguments).text();
        let number = *COUNTS.lock().unwrap().entry(self.name.clone()).and_modify(|count| *count += 1).or_insert(1);
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/it/recordings");
        let file = folder.join(format!("{}-{number:02}.json", self.name));
        std::fs::create_dir_all(folder).and_then(|()| std::fs::write(&file, text)).expect("a recording is written");
        eprintln!("  recorded {}", file.display());
    }

    /// The observation that the next `up` would plan from.
    fn recording(&self, arguments: &[&str]) -> Recording {
        let given = arguments.iter().find(|argument| argument.ends_with(".toml"));
        let inventory =
            std::fs::read_to_string(given.map_or_else(|| self.inventory(), Into::into)).expect("an inventory");
        let inventory = inventory.replace(&format!("{}/", self.folder().display()), "");
        let is_word = |argument: &&str| argument.starts_with(|first: char| first.is_ascii_lowercase());
        let command = arguments.iter().copied().take_while(is_word).collect::<Vec<_>>().join(" ");
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
        let (began, mut idle) = (Instant::now(), None);
        loop {
            let recording =
                runtime.block_on(Recording::take(&command, &inventory, &|node, script| self.as_root(node, script)));
            let replayed = runtime.block_on(recording.replay());
            let is_working = replayed.observations.values().any(
                |observation| matches!(observation, Observation::Seen(seen) if !seen.facts.runs.active_batches.is_empty()),
            );
            let is_unknown = matches!(replayed.cluster, Cluster::Unknown { .. });
            let is_starting = is_unknown || recording.command == "up" && replayed.plan.refusals().next().is_some();
            if is_working {
                assert!(began.elapsed() < WORKING, "the work of the killed run doesn't end");
            } else if !is_starting || idle.get_or_insert_with(Instant::now).elapsed() > STARTING {
                return recording;
            }
            std::thread::sleep(Duration::from_secs(3));
        }
    }

    fn as_root(&self, node: &str, script: &str) -> Output {
        let mut ssh = self.ssh_client();
        ssh.args(["-o", "ConnectTimeout=10", node, "sudo sh -s"]);
        let mut child =
            ssh.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("ssh starts");
        // A node that can't be reached takes no script, and then has no answer.
        let _ = child.stdin.take().expect("it is piped").write_all(script.as_bytes());
        child.wait_with_output().expect("ssh ends")
    }
}
