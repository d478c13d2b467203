//! What others have installed in the way of the packages of a node.

use crate::{
    model::{run::plan::Refusal, state::observe::Read},
    render::packages,
    step::{Context, assert::skip_hint, packages::matches},
};

const ASKED: &str = ":apt-others";

/// Docker's own packages, and those of the distributions. apt removes one kind to install the other.
const RIVALS: [&[&str]; 2] = [&["containerd.io", "docker-ce"], &["containerd", "runc", "docker.io"]];

/// kbootstrap overwrites this file, whoever wrote it.
const OWN_SOURCE: &str = "/etc/apt/sources.list.d/kubernetes.list";
const OWN_KEY: &str = "/etc/apt/keyrings/kubernetes-apt-keyring.gpg";

pub fn reads() -> Vec<Read> {
    let packages = RIVALS.into_iter().flatten().map(|name| Read::Package((*name).to_owned()));
    packages.chain([Read::Command { id: ASKED.to_owned(), script: include_str!("others.sh").to_owned() }]).collect()
}

/// `None` if nothing is in the way, or if no package of Kubernetes has to be installed.
pub fn refusal(context: &Context<'_>) -> Option<Refusal> {
    let version = |name: &str| context.seen.packages.get(name)?.version.as_deref();
    let wanted = packages::kubernetes(context.spec);
    if context.has_joined() && wanted.iter().all(|it| version(&it.name).is_none_or(|found| matches(it, found))) {
        return None;
    }
    let said = context.seen.output(ASKED).unwrap_or_default();
    let found = program(&said).or_else(|| source(&said, context)).or_else(|| rival(context));
    found.map(|(reason, hint)| Refusal::new(reason, format!("{hint}; {}", skip_hint("apt"))))
}

fn program(said: &str) -> Option<(String, String)> {
    let path = said.lines().find_map(|line| line.strip_prefix("program "))?;
    Some((format!("{path} would run in place of the package's program"), "remove it from the machine".to_owned()))
}

/// With two keys for one source, apt fails for everything on the machine.
fn source(said: &str, context: &Context<'_>) -> Option<(String, String)> {
    let url = context.spec.repository.deb_url(context.spec.kubernetes());
    let mut sources = said.lines().filter_map(|line| line.strip_prefix("source ")?.split_once(':'));
    let (file, _) = sources.find(|(file, line)| {
        *file != OWN_SOURCE && line.contains(url.trim_end_matches('/')) && !line.contains(OWN_KEY)
    })?;
    let reason =
        format!("{file} names the repository {url} with another key file, so apt would refuse all its sources");
    Some((reason, "remove that entry, because kbootstrap adds its own".to_owned()))
}

fn rival(context: &Context<'_>) -> Option<(String, String)> {
    let wanted = packages::runtime(context.spec, context.spec.runtime_of(context.node));
    let name = &wanted.first()?.name;
    let own = RIVALS.iter().position(|kind| kind.contains(&name.as_str()))?;
    let is_installed = |name: &&&str| context.seen.packages.get(**name).is_some_and(|seen| seen.version.is_some());
    let found = RIVALS[1 - own].iter().find(is_installed)?;
    let instead = match (own, name.starts_with("docker")) {
        (1, false) => "containerd.io",
        (1, true) => "docker-ce",
        (_, false) => "containerd",
        (_, true) => "docker.io",
    };
    let hint =
        format!("set `package = \"{instead}\"` under [runtime], or run on the machine: sudo apt-get remove {found}");
    Some((format!("the package {found} is installed, which conflicts with {name}"), hint))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        model::state::observe::{CommandSeen, PackageSeen},
        step::testing::World,
    };

    fn reason(mut world: World, said: &str, installed: &[(&str, &str)]) -> Option<String> {
        world.seen.commands.insert(ASKED.into(), CommandSeen { code: 0, stdout: said.into() });
        for (name, version) in installed {
            world
                .seen
                .packages
                .insert((*name).into(), PackageSeen { version: Some((*version).into()), ..PackageSeen::default() });
        }
        world.judge("w1", refusal).map(|refusal| format!("{}: {}", refusal.reason, refusal.hint))
    }

    #[test]
    fn conflicts_are_found_before_an_installation() {
        let source = |file: &str, key: &str, minor: u16| {
            let line =
                format!("source {file}:deb [signed-by={key}] https://pkgs.k8s.io/core:/stable:/v1.{minor}/deb/ /");
            reason(World::bare(), &line, &[])
        };
        assert!(
            source("/etc/apt/sources.list.d/k8s.list", "/k8s.gpg", 30)
                .unwrap()
                .starts_with("/etc/apt/sources.list.d/k8s.list")
        );
        assert_eq!(
            [source(OWN_SOURCE, "/k8s.gpg", 30), source("/a.list", OWN_KEY, 30), source("/a.list", "/b", 29)],
            [None, None, None]
        );
        let docker = reason(World::bare(), "", &[("containerd.io", "1.7")]).unwrap();
        assert!(
            docker.contains("package = \"containerd.io\"") && docker.contains("apt-get remove containerd.io"),
            "{docker}"
        );
        let stray = |kubelet| reason(World::live("w1"), "program /usr/local/bin/kubeadm", &[("kubelet", kubelet)]);
        assert_eq!(stray("1.30.14-1.1"), None, "nothing is installed");
        assert!(stray("1.30.3-1.1").unwrap().starts_with("/usr/local/bin/kubeadm would run"));
    }
}
