//! Fills in the templates of a component. `CONTRIBUTING.md` describes what they can use.

use std::collections::BTreeMap;

use minijinja::syntax::SyntaxConfig;
use minijinja::value::{Rest, Serde};
use minijinja::{Environment, Error, ErrorKind, State, UndefinedBehavior, Value};
use serde_json::{Value as Json, json};

use crate::model::platform::component::{Component, files};
use crate::model::platform::{manifest::Phase, policies};
use crate::model::spec::cluster::{ClusterSpec, NodeSpec, RuntimeKind};
use crate::model::value::hex::sha256;
use crate::render::{proxy, taints};

/// Where the folder `docs` of this version is published. Only a release knows that.
const DOCS: &str = match option_env!("KBOOTSTRAP_DOCS") {
    Some(url) => url,
    None => "docs",
};

/// The manifests of a component, without files that are empty with its settings.
///
/// # Panics
/// Never: tests render all templates, and no value becomes part of one.
pub fn files(component: &Component, spec: Option<&ClusterSpec>, secret_digest: &str) -> Vec<(String, String)> {
    let mut environment = environment(component.name.as_str());
    for (name, value) in settings(component) {
        environment.add_global(name, Value::from(Serde(value)));
    }
    environment.add_global("cluster", Value::from(Serde(cluster(spec))));
    environment.add_global("docs", DOCS);
    environment.add_global("secret_digest", secret_digest.to_owned());
    let filled = files::manifests(component.name.as_str()).into_iter().map(|path| {
        let yaml = render(&environment, &path).unwrap_or_else(|why| panic!("{path}: {why:#}"));
        (path, yaml)
    });
    filled.filter(|(_, yaml)| !yaml.trim().is_empty()).collect()
}

fn settings(component: &Component) -> BTreeMap<String, &Json> {
    component.settings.iter().map(|(name, value)| (name.replace('-', "_"), value)).collect()
}

/// What templates know about the cluster. It has no names of nodes, because `node add` and `node remove` leave components alone.
fn cluster(spec: Option<&ClusterSpec>) -> Json {
    let nodes = || spec.into_iter().flat_map(|spec| spec.nodes.iter().map(move |node| (spec, node)));
    let is_open = |(spec, node): &(&ClusterSpec, &NodeSpec)| {
        taints::of(spec, node)
            .iter()
            .all(|taint| taint.key == taints::CONTROL_PLANE || taint.effect == "PreferNoSchedule")
    };
    let components = spec.iter().flat_map(|spec| &spec.components).map(|it| (it.name.as_str(), settings(it)));
    let proxy = spec
        .and_then(|spec| spec.proxy.as_ref().map(|it| json!({"url": it.url, "exceptions": proxy::no_proxy(spec, it)})));
    let network = spec.iter().flat_map(|spec| &spec.manifests).filter(|entry| entry.phase == Phase::PodNetwork);
    let network = network.filter_map(|entry| entry.namespace.as_ref());
    json!({
        "network_namespaces": spec.map(|spec| policies::network_namespaces(spec.network.kind, network)).unwrap_or_default(),
        "name": spec.map_or("example", |spec| spec.name.as_str()),
        "dns_domain": spec.map_or("cluster.local", |spec| spec.dns_domain.as_str()),
        "components": components.collect::<BTreeMap<_, _>>(),
        "docker": nodes().any(|(spec, node)| spec.runtime_of(node) == RuntimeKind::Docker),
        "loopback": nodes().next().map_or("127.0.0.1".to_owned(), |(_, node)| node.loopback().to_string()),
        // Nodes of pools come and go.
        "open_nodes": spec.map_or(2, |_| nodes().filter(is_open).filter(|(_, node)| node.pool.is_none()).count()),
        "pools": spec.is_some_and(|spec| !spec.pools.is_empty()),
        "proxy": proxy,
        "volume_backups": spec.is_some_and(|spec| spec.backup.volumes.is_some()),
    })
}

/// The usual delimiters are those of Prometheus, Alertmanager and the collector.
fn environment(component: &str) -> Environment<'static> {
    let mut syntax = SyntaxConfig::builder();
    syntax.variable_delimiters("<<", ">>").block_delimiters("<%", "%>").comment_delimiters("<#", "#>");
    syntax.trim_blocks(true).lstrip_blocks(true).keep_trailing_newline(true);
    let mut environment = Environment::new();
    environment.set_syntax(syntax.build().expect("the delimiters differ"));
    environment.set_undefined_behavior(UndefinedBehavior::Strict);
    // JSON is YAML, too. So no text can become structure.
    environment.set_formatter(|out, _, value| {
        let text = if value.is_safe() { Ok(value.to_string()) } else { serde_json::to_string(value) };
        let text = text.ok().filter(|_| !value.is_undefined() && !value.is_none()).ok_or(ErrorKind::UndefinedError)?;
        Ok(out.write_str(&text)?)
    });
    let folder = component.to_owned();
    let other = move |state: &State<'_, '_>, path: &str| {
        render(state.env(), &path.strip_prefix("../").map_or_else(|| format!("{folder}/{path}"), str::to_owned))
    };
    let read = other.clone();
    environment.add_function("file", move |state: &State<'_, '_>, path: &str, indent: usize| {
        let text = read(state, path)?.trim_end().replace('\n', &format!("\n{:indent$}", ""));
        Ok::<_, Error>(Value::from_safe_string(text.lines().map(str::trim_end).collect::<Vec<_>>().join("\n")))
    });
    environment.add_function("digest", move |state: &State<'_, '_>, paths: Rest<String>| {
        let all: Result<String, Error> = paths.iter().map(|path| other(state, path)).collect();
        all.map(|all| sha256(all)[..16].to_owned())
    });
    environment
}

fn render(environment: &Environment<'_>, path: &str) -> Result<String, Error> {
    let text = files::text(path).ok_or_else(|| Error::new(ErrorKind::TemplateNotFound, path.to_owned()))?;
    environment.render_named_str(path, &text, ())
}
