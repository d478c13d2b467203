//! One observation of a cluster, as its nodes and its API answered it. The end-to-end tests take recordings after they have
//! killed a run, and `replay.rs` plans from them.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::process::Output;
use std::sync::{Arc, Mutex};

use base64::{Engine, prelude::BASE64_STANDARD};
use kbootstrap::{
    api::{self, Answer, Sight},
    cluster,
    gather::{self, Ask},
    inventory::{self, Places},
    model::{
        run::plan::Plan,
        spec::cluster::ClusterSpec,
        state::{
            live::Cluster,
            observe::{Observation, Read},
        },
        value::{mask, name::NodeName},
    },
    node,
    plan::{self, expand, fixed},
    playbook, shell,
    transport::{self, Attempt, Exit, Limits, Observe, Script},
};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// Runs a script as root on the node with this name.
pub type Shell<'a> = &'a (dyn Fn(&str, &str) -> Output + Sync);

/// Stands for the random word in a node's answer.
const NONCE: &str = "@NONCE@";

#[derive(Serialize, Deserialize)]
pub struct Recording {
    /// The command that was killed, such as `up`.
    pub command: String,
    inventory: String,
    /// Those that answered.
    nodes: BTreeMap<NodeName, NodeAnswer>,
    /// `None` if no control plane has credentials.
    api: Option<ApiAnswers>,
}

/// What follows from a recording.
pub struct Replayed {
    pub observations: BTreeMap<NodeName, Observation>,
    pub cluster: Cluster,
    /// The plan of `up`.
    pub plan: Plan,
}

impl Recording {
    /// Asks the nodes what `up` would, except for the administrator's credentials.
    pub async fn take(command: &str, inventory: &str, shell: Shell<'_>) -> Self {
        let (spec, playbook) = (spec(inventory), playbook::builtin());
        let mut nodes = BTreeMap::new();
        let mut server = None;
        for node in &spec.nodes {
            let steps = expand::node_steps(&playbook, &spec, node);
            let reads = steps.iter().flat_map(node::reads).chain(node::upgrade::reads()).collect();
            let Some(answer) = NodeAnswer::take(node.name.as_str(), reads, shell).await else { continue };
            if let Observation::Seen(seen) = answer.replay().await
                && seen.facts.kubernetes.configs.iter().any(|config| config == "admin.conf")
                && (server.is_none() || seen.facts.kubernetes.readyz == Some(200))
            {
                server = Some(node);
            }
            nodes.insert(node.name.clone(), answer);
        }
        let api = match server {
            Some(node) => Some(ApiAnswers::take(&spec, node.name.as_str(), node.node_ip(), shell).await),
            None => None,
        };
        Self { command: command.to_owned(), inventory: inventory.to_owned(), nodes, api }
    }

    /// Passes the answers through the parsers and the planner.
    pub async fn replay(&self) -> Replayed {
        let (wanted, playbook) = (spec(&self.inventory), playbook::builtin());
        let (mut observations, mut steps) = (BTreeMap::new(), BTreeMap::new());
        for node in &wanted.nodes {
            let observation = match self.nodes.get(&node.name) {
                Some(answer) => answer.replay().await,
                None => Observation::Unknown { error: "it didn't answer".to_owned(), hint: None },
            };
            observations.insert(node.name.clone(), observation);
            steps.insert(node.name.clone(), expand::node_steps(&playbook, &wanted, node));
        }
        let answer = match &self.api {
            Some(answers) => {
                let mut answers = answers.clone();
                answers.0.entry(COREFILE.to_owned()).or_insert_with(|| failure(404, "NotFound"));
                answers.replay(&wanted).await.unwrap_or_else(|path| panic!("{path} wasn't recorded"))
            }
            None => Answer::NotAsked,
        };
        let cluster = api::classify(&Sight::all(&wanted, &observations), answer);
        let input = plan::Input {
            spec: &plan::layout::settled(&wanted, &cluster, &observations),
            steps: &steps,
            cluster_steps: &expand::cluster_steps(&playbook, &wanted),
            observations: &observations,
            cluster: &cluster,
        };
        let conflicts = fixed::conflicts(&input, &fixed::Terms { inventory: "FILE", except: &[], leaving: None });
        let plan = if conflicts.is_empty() { plan::build(&input) } else { fixed::refuse(conflicts, Vec::new()) };
        Replayed { observations, cluster, plan }
    }

    /// The text of its file.
    ///
    /// # Panics
    /// If it has a key.
    pub fn text(&self) -> String {
        let text = serde_json::to_string(self).expect("it is JSON") + "\n";
        assert!(!mask::has_private_key(&text) && !text.contains("client-key-data"), "the recording has a key");
        text
    }
}

/// Recordings may lack this. Their inventories have no `[coredns]`, so their plans don't depend on it.
const COREFILE: &str = "/api/v1/namespaces/kube-system/configmaps/coredns";

fn spec(inventory: &str) -> ClusterSpec {
    inventory::parse("inventory.toml", inventory, &Places::default()).expect("a valid inventory")
}

/// A node's answer. The reads belong to it, so that it still parses when the playbook has changed.
#[derive(Serialize, Deserialize)]
pub struct NodeAnswer {
    reads: Vec<Read>,
    /// The decoded sections, with one character for each byte.
    sections: String,
}

/// A node that answers every script through this function.
struct Answering<F>(F);

impl<F: Fn(&str) -> Vec<u8> + Send + Sync> Observe for Answering<F> {
    fn observe<'a>(&'a self, script: &'a Script, _: Limits) -> Attempt<'a, transport::Output> {
        let output = transport::Output { stdout: self.0(script.expose()), stderr: Vec::new(), exit: Exit::Code(0) };
        Box::pin(std::future::ready(Ok(output)))
    }
}

fn nonce(script: &str) -> &str {
    let (_, rest) = script.split_once("kb_nonce=").expect("a script that observes");
    rest.lines().next().unwrap_or_default().trim_matches('\'')
}

impl NodeAnswer {
    pub async fn take(node: &str, reads: BTreeSet<Read>, shell: Shell<'_>) -> Option<Self> {
        let last = Mutex::new(None);
        let recorded = Answering(|script: &str| {
            let (stdout, nonce) = (shell(node, script).stdout, nonce(script));
            let (text, head) = (String::from_utf8_lossy(&stdout).into_owned(), format!("{nonce} observed 0 "));
            let bytes = text.lines().find_map(|line| BASE64_STANDARD.decode(line.strip_prefix(&head)?).ok());
            let sections = bytes.map(|bytes| bytes.into_iter().map(char::from).collect::<String>());
            *last.lock().unwrap() = sections.map(|sections| sections.replace(nonce, NONCE));
            stdout
        });
        gather::look(&recorded, &Ask::new(&reads)).await;
        let sections: String = last.into_inner().unwrap()?;
        // The lock's holder has the operator's host name and paths.
        let sections =
            sections.split_inclusive('\n').filter(|line| !line.starts_with("/run/kbootstrap/lock\0")).collect();
        let without_script = |read| match read {
            Read::Command { id, .. } => Read::Command { id, script: String::new() },
            other => other,
        };
        Some(Self { reads: reads.into_iter().map(without_script).collect(), sections })
    }

    pub async fn replay(&self) -> Observation {
        let node = Answering(|script: &str| {
            let nonce = nonce(script);
            let bytes: Vec<u8> = self.sections.replace(NONCE, nonce).chars().map(|byte| byte as u8).collect();
            format!("\n{nonce} observed 0 {}\n", BASE64_STANDARD.encode(bytes)).into_bytes()
        });
        let mut observation = gather::look(&node, &Ask::new(&self.reads)).await.observation;
        if let Observation::Seen(seen) = &mut observation {
            // Its clock was right then.
            seen.facts.clock.offset_s = Some(0.0);
        }
        observation
    }
}

/// The status and body of the API's answer, by the path of the request.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct ApiAnswers(BTreeMap<String, (u16, Value)>);

impl ApiAnswers {
    /// Replays what it has, and gets what that lacks, until nothing is missing.
    pub async fn take(spec: &ClusterSpec, node: &str, ip: std::net::IpAddr, shell: Shell<'_>) -> Self {
        let server = std::net::SocketAddr::new(ip, 6443);
        let kubectl = format!("kubectl --kubeconfig /etc/kubernetes/admin.conf --server https://{server}");
        let mut answers = Self::default();
        while let Err(path) = answers.replay(spec).await {
            let output = shell(node, &format!("timeout 20 {kubectl} get --raw {}\n", shell::quote(&path)));
            let answer = match serde_json::from_slice(&output.stdout) {
                Ok(mut body) if output.status.success() => {
                    trim(&mut body);
                    (200, body)
                }
                _ if String::from_utf8_lossy(&output.stderr).contains("(NotFound)") => failure(404, "NotFound"),
                _ => failure(500, "InternalError"),
            };
            answers.0.insert(path, answer);
        }
        answers
    }

    /// The error is a path that is asked for, but has no answer.
    pub async fn replay(&self, spec: &ClusterSpec) -> Result<Answer, String> {
        let missing = Arc::new(Mutex::new(None));
        let (answers, noted) = (self.clone(), Arc::clone(&missing));
        let service = tower::service_fn(move |request: http::Request<kube::client::Body>| {
            let path = request.uri().to_string();
            let (status, body) = answers.0.get(&path).cloned().unwrap_or_else(|| {
                noted.lock().unwrap().get_or_insert(path);
                failure(500, "InternalError")
            });
            let body = kube::client::Body::from(body.to_string().into_bytes());
            std::future::ready(Ok::<_, Infallible>(http::Response::builder().status(status).body(body).unwrap()))
        });
        let view = api::view(&kube::Client::new(service, "default"), &cluster::wanted_objects(spec)).await;
        let has_failed = self.0.values().any(|(status, _)| *status == 500);
        let missing = missing.lock().unwrap().take();
        match (view, missing) {
            (Ok(live), _) => Ok(Answer::Said(Box::new(live))),
            (Err(_), Some(path)) if !has_failed => Err(path),
            (Err(error), _) => Ok(Answer::Failed(error.to_string())),
        }
    }
}

fn failure(code: u16, reason: &str) -> (u16, Value) {
    let status = json!({
        "kind": "Status", "apiVersion": "v1", "status": "Failure", "message": reason, "reason": reason, "code": code,
    });
    (code, status)
}

/// Removes the secrets of bootstrap tokens, what they have signed, and what is only large.
fn trim(value: &mut Value) {
    match value {
        Value::Object(fields) => {
            let goes = ["token-secret", "kubeconfig", "managedFields", "images"];
            fields.retain(|key, _| !goes.contains(&key.as_str()) && !key.starts_with("jws-kubeconfig-"));
            fields.values_mut().for_each(trim);
        }
        Value::Array(values) => values.iter_mut().for_each(trim),
        _ => {}
    }
}
