//! Recordings give back what was answered, without its secrets.

use std::os::unix::process::ExitStatusExt;
use std::process::{Command, ExitStatus, Output};

use kbootstrap::{
    api::Answer,
    inventory::{self, Places},
    model::state::{
        live::Cluster,
        observe::{ContentRead, FileSeen, Observation, Read},
    },
};
use serde_json::json;

use crate::recording::{ApiAnswers, NodeAnswer, Recording};

const INVENTORY: &str = r#"
[cluster]
name = "lab"
kubernetes = "1.30.14"

[ssh]
user = "ubuntu"
key = "id_ed25519"

[[node]]
name = "cp1"
address = "10.0.0.11"
role = "control-plane"
"#;

fn output(code: i32, stdout: &str, stderr: &str) -> Output {
    Output { status: ExitStatus::from_raw(code << 8), stdout: stdout.into(), stderr: stderr.into() }
}

#[tokio::test]
async fn answer_of_a_node_is_replayed_byte_by_byte() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let (path, bytes) = (file.path().to_str().unwrap().to_owned(), (0..=255).collect::<Vec<u8>>());
    std::fs::write(&path, &bytes).unwrap();
    let reads = [
        Read::File { path: path.clone(), content: ContentRead::Always },
        Read::Command { id: "word".into(), script: "echo hello".into() },
    ];
    let here = |_: &str, script: &str| Command::new("sh").args(["-c", script]).output().unwrap();
    let text = serde_json::to_string(&NodeAnswer::take("cp1", reads.into(), &here).await.unwrap()).unwrap();
    let seen = match serde_json::from_str::<NodeAnswer>(&text).unwrap().replay().await {
        Observation::Seen(seen) => seen,
        Observation::Unknown { error, .. } => panic!("{error}"),
    };
    assert!(matches!(&seen.files[&path], FileSeen::File { content: Some(content), .. } if *content == bytes));
    assert_eq!(seen.output("word").unwrap(), "hello\n");
}

#[tokio::test]
async fn answers_of_the_api_are_replayed_without_secrets() {
    let spec = inventory::parse("", INVENTORY, &Places::default()).unwrap();
    let kubectl = |_: &str, script: &str| {
        let list = |items| json!({"metadata": {}, "items": items});
        let body = if script.contains("/version") {
            let empty =
                ["major", "minor", "gitCommit", "gitTreeState", "buildDate", "goVersion", "compiler", "platform"];
            empty.map(|key| (key, "")).into_iter().chain([("gitVersion", "v1.30.14")]).collect()
        } else if script.contains("/secrets?") {
            list(json!([{"metadata": {"name": "bootstrap-token-abcdef"}, "data": {"token-secret": "c2VjcmV0"}}]))
        } else if script.contains("/nodes?") {
            list(json!([{"metadata": {"name": "cp1"}, "spec": {}, "status": {}}]))
        } else if script.contains('?') {
            list(json!([]))
        } else {
            return output(1, "", "Error from server (NotFound): not found");
        };
        output(0, &body.to_string(), "")
    };
    let ip = [10, 0, 0, 11].into();
    let text = serde_json::to_string(&ApiAnswers::take(&spec, "cp1", ip, &kubectl).await).unwrap();
    assert!(text.contains("bootstrap-token-abcdef") && !text.contains("c2VjcmV0"), "{text}");
    let answer = serde_json::from_str::<ApiAnswers>(&text).unwrap().replay(&spec).await;
    let Ok(Answer::Said(live)) = answer else { panic!("{answer:?}") };
    assert_eq!((live.version.as_str(), live.nodes.len(), live.kubeadm_config), ("v1.30.14", 1, None));

    let down = ApiAnswers::take(&spec, "cp1", ip, &|_, _| output(1, "", "connection refused")).await;
    assert!(matches!(down.replay(&spec).await, Ok(Answer::Failed(_))));
}

#[tokio::test]
async fn node_that_did_not_answer_is_replayed_as_unknown() {
    let text = Recording::take("up", INVENTORY, &|_, _| output(255, "", "timed out")).await.text();
    let recording: Recording = serde_json::from_str(&text).unwrap();
    let replayed = recording.replay().await;
    assert_eq!(recording.command, "up");
    assert!(replayed.observations.values().all(|observation| matches!(observation, Observation::Unknown { .. })));
    assert!(matches!(replayed.cluster, Cluster::Unknown { .. }) && !replayed.plan.has_changes());
}
