//! Sets of manifests need different names, and components a version of Kubernetes that they work with. A pod network of the user
//! rules out that of kbootstrap.

use crate::diag::Problem;
use crate::diag::toml::{At, Document};
use crate::inventory::catalogue;
use crate::inventory::raw::{Inventory, Manifests};
use crate::model::{
    platform::{manifest::Phase, policies},
    spec::cluster::NetworkKind,
    value::name::SetName,
};

pub fn check(document: &Document<'_>, raw: &Inventory) {
    own_network(document, raw);
    isolated_network(document, raw);
    needs(document, raw);
    let components = raw.components.iter().map(|At { value, span }| (&value.name, span));
    let sets = raw.manifests.iter().filter_map(|set| set.name.as_ref()).map(|At { value, span }| (value, span));
    let names: Vec<(&SetName, _)> = components.chain(sets).collect();
    for (index, (name, span)) in names.iter().enumerate() {
        if let Some((_, first)) = names[..index].iter().find(|(first, _)| first == name) {
            let problem = Problem::at((*span).clone(), format!("two sets of manifests are called {name}"));
            document.push(problem.label("again").other((*first).clone(), "first here").hint("choose another name"));
        }
    }
    let Some(kubernetes) = &raw.cluster.kubernetes else { return };
    for At { value: component, span } in &raw.components {
        if let Err(why) = component.check(kubernetes.value.kubernetes) {
            let problem = Problem::at(span.clone(), why.message()).other(kubernetes.span.clone(), "set here");
            document.push(problem.maybe_hint(why.way_out()));
        }
    }
}

fn needs(document: &Document<'_>, raw: &Inventory) {
    let phase = |set: &Manifests| set.phase.as_ref().map(|it| it.value).unwrap_or_default();
    let entry =
        |name: &SetName| raw.manifests.iter().position(|it| it.name.as_ref().is_some_and(|it| it.value == *name));
    let place = |at: usize| (phase(&raw.manifests[at]), at);
    for (index, set) in raw.manifests.iter().enumerate() {
        let is_earlier = |name: &SetName| entry(name).map(|at| place(at) < place(index));
        // A component comes after the entries that it needs.
        let components = raw.components.iter().map(|it| &it.value).filter(|component| {
            phase(set) == Phase::Workloads && component.needs.iter().all(|name| is_earlier(name) != Some(false))
        });
        let is_known = |name| is_earlier(name) == Some(true) || components.clone().any(|it| it.name == *name);
        for At { value, span } in set.needs.iter().flatten().filter(|it| !is_known(&it.value)) {
            let problem = Problem::at(span.clone(), format!("no component or earlier entry is called {value}"));
            document.push(problem.hint("correct the name, turn on that component, or move that entry before this one"));
        }
    }
    for At { value: component, span } in &raw.components {
        let is_own = |name: &SetName| catalogue::find(component.name.as_str()).is_some_and(|offer| offer.needs(name));
        for name in component.needs.iter().filter(|name| entry(name).is_none() && !is_own(name)) {
            let problem =
                Problem::at(span.clone(), format!("{} needs {name}, but no entry has this name", component.name));
            document.push(problem.hint("in `needs`, use names from [[platform.manifests]]"));
        }
    }
}

fn isolated_network(document: &Document<'_>, raw: &Inventory) {
    let Some(kind) = &raw.network.kind else { return };
    let sets = raw.manifests.iter().filter(|set| set.phase.as_ref().is_some_and(|it| it.value == Phase::PodNetwork));
    let network = policies::network_namespaces(kind.value, sets.filter_map(|set| Some(&set.namespace.as_ref()?.value)));
    for At { value: component, span } in &raw.components {
        let isolated = component.settings.get("isolate").and_then(|it| it.as_array()).into_iter().flatten();
        for name in isolated.filter_map(|it| it.as_str()).filter(|it| network.contains(it)) {
            let problem = Problem::at(span.clone(), format!("{name} can't be isolated: the pod network runs there"));
            document.push(problem.hint("remove it from `isolate`"));
        }
    }
}

fn own_network(document: &Document<'_>, raw: &Inventory) {
    let no_proxy = raw.network.kube_proxy.as_ref().filter(|it| !it.value).map(|it| &it.span);
    if let Some(span) = no_proxy.filter(|_| !raw.overrides.kube_proxy.is_empty()) {
        let problem = Problem::at(span.clone(), "without kube-proxy, [override.kube-proxy] has no effect");
        document.push(problem.hint("remove that table"));
    }
    if !document.is_whole() || raw.network.kind.as_ref().is_some_and(|kind| kind.value == NetworkKind::None) {
        return;
    }
    let phases = raw.manifests.iter().filter_map(|set| set.phase.as_ref()).filter(|it| it.value == Phase::PodNetwork);
    for span in phases
        .map(|it| &it.span)
        .chain(no_proxy)
        .chain(raw.network.ports.iter().filter(|it| !it.value.is_empty()).map(|it| &it.span))
    {
        let problem = Problem::at(span.clone(), "this is for a pod network of your own, but kbootstrap installs one");
        document.push(problem.hint("for a new cluster, set `kind = \"none\"` under [network]; otherwise remove it"));
    }
}
