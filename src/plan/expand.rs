//! Turns a playbook and the wanted cluster into the steps of each node: evaluates `when` and fills in all values.

use super::values;
use crate::{
    model::{
        run::step::{
            Action, Block, Content, File, Images, PackageWish, Probe, Repository, Service, ServiceState, Step,
            StepKind, Sysctls, Time, Watch,
        },
        spec::{cluster::ClusterSpec, node::NodeSpec},
    },
    playbook::{Chain, Given, PackageItem, Playbook, Template, TemplateKind},
    render,
};

/// The steps of a node, in order.
///
/// Steps whose `when` depends on a machine's own facts are included, with that condition in [`Step::only`].
pub fn node_steps(playbook: &Playbook, spec: &ClusterSpec, node: &NodeSpec) -> Vec<Step> {
    let mut steps: Vec<Step> = Vec::new();
    for template in playbook.steps_of(Chain::Node).filter(|template| template.when.holds(spec, Some(node))) {
        let kind = resolve(template, spec, node, &steps);
        steps.push(step(template, kind));
    }
    steps
}

/// The steps of the cluster as a whole. Most commands leave the user's manifests alone.
pub fn cluster_steps(playbook: &Playbook, spec: &ClusterSpec) -> Vec<Step> {
    let is_left_alone = |kind: &TemplateKind| *kind == TemplateKind::Action(Action::Manifests) && spec.sets.is_none();
    playbook
        .steps_of(Chain::Cluster)
        .filter(|template| !is_left_alone(&template.kind))
        .filter(|template| template.when.holds(spec, None))
        .filter_map(|template| match &template.kind {
            TemplateKind::Action(action) => Some(step(template, StepKind::Action(*action))),
            // A playbook with any other kind here is refused when it's read.
            _ => None,
        })
        .collect()
}

fn step(template: &Template, kind: StepKind) -> Step {
    Step { id: template.id.clone(), title: template.title.clone(), only: template.when.machine.clone(), kind }
}

fn resolve(template: &Template, spec: &ClusterSpec, node: &NodeSpec, before: &[Step]) -> StepKind {
    match &template.kind {
        TemplateKind::File { path, content, mode, owner } => {
            let content = match content {
                Given::Literal(text) => Content::Text(text.clone()),
                Given::From(name) => values::text(*name, spec, node),
            };
            StepKind::File(File { path: path.clone(), content, mode: *mode, owner: owner.clone() })
        }
        TemplateKind::Directory(directory) => StepKind::Directory(directory.clone()),
        TemplateKind::Block { path, name, lines, optional } => StepKind::Block(Block {
            path: path.clone(),
            name: name.clone(),
            lines: given(lines, |name| values::lines(name, spec, node)),
            optional: *optional,
        }),
        TemplateKind::Hostname => StepKind::Hostname,
        TemplateKind::Packages(items) => StepKind::Packages(packages(items, spec, node)),
        TemplateKind::Repository(repository) => {
            let repository = given(repository, |name| values::repository(name, spec));
            StepKind::Repository(Repository { proxy: render::proxy::exports(spec), ..repository })
        }
        TemplateKind::Service { unit, state, watches, reload, check } => StepKind::Service(Service {
            unit: unit.clone(),
            state: *state,
            watches: if *state == ServiceState::Running { watched(watches, before) } else { Vec::new() },
            reload: *reload,
            check: check.clone(),
        }),
        TemplateKind::Sysctls { exact, at_least } => {
            let mut exact = given(exact, |name| values::sysctls(name, spec));
            // A minimum in the playbook wins over the usual exact value.
            exact.retain(|(name, _)| !at_least.iter().any(|(named, _)| named == name));
            StepKind::Sysctls(Sysctls { exact, at_least: at_least.clone() })
        }
        TemplateKind::Modules(modules) => StepKind::Modules(given(modules, |name| values::lines(name, spec, node))),
        TemplateKind::SwapOff => StepKind::SwapOff,
        TemplateKind::Time => {
            StepKind::Time(Time { servers: spec.time.servers.iter().map(ToString::to_string).collect() })
        }
        TemplateKind::Images(images) => {
            let mut all: Vec<String> = Vec::new();
            for image in images {
                let images = match image {
                    Given::Literal(image) => vec![image.clone()],
                    Given::From(name) => values::images(*name, spec, node),
                };
                all.extend(images.into_iter().filter(|image| !all.contains(image)).collect::<Vec<_>>());
            }
            StepKind::Images(Images { runtime: spec.runtime_of(node), names: all })
        }
        TemplateKind::Assert(assert) => StepKind::Assert(*assert),
        TemplateKind::ProbeRepository(name) => StepKind::Probe(Probe::Repository(values::repository(*name, spec))),
        TemplateKind::ProbeRegistry(urls) => {
            StepKind::Probe(Probe::Registry { urls: given(urls, |name| values::urls(name, spec, node)) })
        }
        TemplateKind::ProbeEtcdDisk => StepKind::Probe(Probe::EtcdDisk),
        TemplateKind::ProbeConnections => StepKind::Probe(Probe::Connections),
        TemplateKind::Script(script) => StepKind::Script(script.clone()),
        TemplateKind::Action(action) => StepKind::Action(*action),
    }
}

fn given<T: Clone>(value: &Given<T>, from: impl FnOnce(crate::playbook::Name) -> T) -> T {
    match value {
        Given::Literal(value) => value.clone(),
        Given::From(name) => from(*name),
    }
}

fn packages(items: &[PackageItem], spec: &ClusterSpec, node: &NodeSpec) -> Vec<PackageWish> {
    let mut wishes: Vec<PackageWish> = Vec::new();
    for item in items {
        let packages = match &item.what {
            Given::Literal(package) => vec![package.clone()],
            Given::From(name) => values::packages(*name, spec, node),
        };
        for package in packages {
            // The last entry for a package wins.
            wishes.retain(|wish| wish.package.name != package.name);
            wishes.push(PackageWish { package, hold: item.hold, unless: item.unless });
        }
    }
    wishes
}

/// Watched files with the content that earlier steps write: whether a restart is due depends on the new content, not on
/// the current one. A file that must not exist isn't watched.
fn watched(paths: &[String], before: &[Step]) -> Vec<Watch> {
    let content = |path: &str| {
        before.iter().rev().find_map(|step| match &step.kind {
            StepKind::File(file) if file.path == path => Some(file.content.clone()),
            _ => None,
        })
    };
    let watches = paths.iter().map(|path| Watch { path: path.clone(), wanted: content(path) });
    watches.filter(|watch| watch.wanted != Some(Content::Absent)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        model::{
            kubernetes::release::Release,
            run::step::{LateFile, StepId},
            spec::{
                cluster::{EndpointKind, RuntimeKind},
                node::Role,
                proxy::ProxySpec,
            },
            value::name::ClusterName,
        },
        node, playbook,
        step::testing::{programs, sh_with},
    };

    fn spec() -> ClusterSpec {
        let node = |name: &str, ip: &str, role| NodeSpec::new(name.parse().unwrap(), ip.parse().unwrap(), role);
        let nodes = vec![node("cp1", "10.0.0.11", Role::ControlPlane), node("w1", "10.0.0.21", Role::Worker)];
        let release = Release::of("1.30.14".parse().unwrap()).unwrap();
        ClusterSpec::new(ClusterName::new("lab").unwrap(), release, nodes)
    }

    fn steps(spec: &ClusterSpec, node: usize) -> Vec<Step> {
        node_steps(&playbook::builtin(), spec, &spec.nodes[node])
    }

    fn has(steps: &[Step], id: &str) -> bool {
        steps.iter().any(|step| step.id == StepId::new(id))
    }

    #[test]
    fn when_decides_by_role_and_endpoint() {
        let mut spec = spec();
        assert!(has(&steps(&spec, 0), "kubernetes.init") && !has(&steps(&spec, 1), "kubernetes.init"));
        assert!(has(&steps(&spec, 1), "endpoint.service"));
        spec.endpoint.kind = EndpointKind::External;
        assert!(!has(&steps(&spec, 1), "endpoint.service"));
        spec.time.manage = false;
        assert!(!has(&steps(&spec, 1), "packages.time"));
    }

    #[test]
    fn each_node_gets_its_own_runtime() {
        let mut spec = spec();
        spec.nodes[1].runtime = Some(RuntimeKind::Docker);
        let (containerd, docker) = (steps(&spec, 0), steps(&spec, 1));
        assert!(has(&containerd, "runtime.service") && !has(&containerd, "runtime.docker"));
        assert!(has(&docker, "runtime.docker") && !has(&docker, "runtime.service"));
    }

    /// The digest in the playbook decides, and the unit starts the program that the script installs.
    #[test]
    fn only_the_known_cri_dockerd_is_installed() {
        let mut spec = spec();
        spec.runtime.kind = RuntimeKind::Docker;
        let kinds: Vec<StepKind> = steps(&spec, 1).into_iter().map(|step| step.kind).collect();
        let script =
            kinds.iter().find_map(|kind| if let StepKind::Script(it) = kind { Some(it) } else { None }).unwrap();
        let program = script.check.strip_prefix("test -x ").unwrap();
        let starts = format!("ExecStart={program} ");
        let is_unit = |file: &File| matches!(&file.content, Content::Text(text) if text.contains(&starts));
        assert!(kinds.iter().any(|kind| matches!(kind, StepKind::File(file) if is_unit(file))));

        let folder = tempfile::tempdir().unwrap();
        let root = folder.path().to_str().unwrap();
        let path =
            programs(folder.path(), &[("dpkg", "echo arm64"), ("curl", "echo other > \"$KB_IN/cri-dockerd.tgz\"")]);
        let installed = format!("{root}/program");
        let run = script.run.replace(program, &installed);
        assert!(run.contains(&installed));
        let error = sh_with(&run, &[("PATH", &path), ("KB_IN", root)]).unwrap_err();
        assert!(error.contains("sha256sum: WARNING"), "{error}");
        assert!(!folder.path().join("program").exists());
    }

    /// Whether a restart is due depends on what earlier steps write, so the built-in playbook writes every file that it
    /// watches.
    #[test]
    fn content_of_watched_files_is_known() {
        let spec = spec();
        let mut watches = Vec::new();
        for step in steps(&spec, 1) {
            if let StepKind::Service(service) = step.kind {
                watches.extend(service.watches);
            }
        }
        assert_eq!(watches.len(), 4);
        assert!(watches.iter().all(|watch| watch.wanted.is_some()));
        assert!(watches.iter().any(|watch| watch.wanted == Some(Content::Late(LateFile::ClusterCa))));
    }

    /// A cluster without a proxy must not restart containerd because of one.
    #[test]
    fn only_a_wanted_file_is_watched() {
        let watched = |spec: &ClusterSpec| -> usize {
            let kinds = steps(spec, 1).into_iter().map(|step| step.kind);
            let services = kinds.filter_map(|kind| if let StepKind::Service(it) = kind { Some(it) } else { None });
            services.filter(|it| it.unit == "containerd.service").map(|it| it.watches.len()).sum()
        };
        let mut spec = spec();
        assert_eq!(watched(&spec), 1);
        spec.proxy = Some(ProxySpec { url: "http://proxy:3128".parse().unwrap(), no_proxy: Vec::new() });
        assert_eq!(watched(&spec), 2);
    }

    #[test]
    fn at_least_replaces_the_exact_value() {
        let kinds = steps(&spec(), 0).into_iter().map(|step| step.kind);
        let sysctls: Vec<Sysctls> =
            kinds.filter_map(|kind| if let StepKind::Sysctls(it) = kind { Some(it) } else { None }).collect();
        assert!(sysctls[0].exact.iter().all(|(name, _)| !name.starts_with("fs.inotify")));
        assert_eq!(sysctls[0].at_least.len(), 2);
    }

    /// An id stands for one script, so that reads of different steps never get each other's answers.
    #[test]
    fn each_command_id_has_one_script() {
        let mut scripts = std::collections::BTreeMap::new();
        for step in steps(&spec(), 0) {
            for read in node::reads(&step) {
                if let crate::model::state::observe::Read::Command { id, script } = read {
                    let known = scripts.insert(id.clone(), script.clone()).unwrap_or_else(|| script.clone());
                    assert_eq!(known, script, "{id}");
                }
            }
        }
        assert!(scripts.len() >= 3);
    }

    #[test]
    fn the_clusters_steps_are_actions() {
        let mut spec = spec();
        let ids = |spec: &ClusterSpec| -> Vec<String> {
            cluster_steps(&playbook::builtin(), spec).into_iter().map(|step| step.id.0).collect()
        };
        let own = ["network", "identity", "config", "coredns", "tokens", "health-check"]
            .map(|name| format!("cluster.{name}"));
        assert_eq!(ids(&spec), own);
        spec.sets = Some([].into());
        assert_eq!(ids(&spec), [&own[..], &["platform.manifests".to_owned()]].concat());
    }
}
