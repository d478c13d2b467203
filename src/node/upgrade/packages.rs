//! The packages of another version. They are held again afterwards, whatever happens.

use crate::{
    model::{
        run::{op::Op, step::Package},
        spec::cluster::ClusterSpec,
    },
    render,
    shell::{self, words},
    step::{Context, apt, op, repository::files},
};

const PROBE_S: u32 = 300;

/// Installs only the kubeadm package: it must have the version that it upgrades the node to.
pub fn kubeadm_package(context: &Context<'_>) -> Op {
    let packages = files::with_local_versions(render::packages::kubernetes(context.spec), context);
    let kubeadm = packages.into_iter().find(|package| package.name == "kubeadm");
    let version = kubeadm.and_then(|package| package.version).expect("kubeadm is wanted in a version");
    let install = shell::file(include_str!("packages/kubeadm.sh"), &[("kb_version", &version)]);
    let script = format!("{}\n{install}", apt::FUNCTIONS);
    op::node("apt.install", format!("install kubeadm {version}"), script, apt::INSTALL_S)
}

/// Downloads packages without installing them, so that slow connections and missing packages show before anything is
/// out of service.
pub fn fetch(wanted: &[Package]) -> Op {
    let packages: Vec<String> =
        wanted.iter().filter_map(|package| Some(format!("{}={}", package.name, package.version.as_ref()?))).collect();
    let options = "--no-install-recommends --no-remove --allow-downgrades --allow-change-held-packages";
    let fetch = format!("kb_twice kb_apt install --download-only {options} {}", words(&packages));
    let script = format!("{}\n{fetch}", apt::FUNCTIONS);
    op::node("apt.fetch", format!("fetch {}", packages.join(" ")), script, apt::INSTALL_S)
}

/// Checks whether the new version's repository has its packages. The machine's own package lists don't change.
pub fn offered(spec: &ClusterSpec) -> Op {
    let url = spec.repository.deb_url(spec.kubernetes());
    let wanted: Vec<String> = render::packages::kubernetes(spec)
        .into_iter()
        .filter_map(|Package { name, version }| Some(format!("{name}={}", version?)))
        .collect();
    let wanted = wanted.join(" ");
    let script = shell::file(include_str!("packages/offered.sh"), &[("kb_url", &url), ("kb_wanted", &wanted)]);
    let script = render::proxy::exports(spec) + &script;
    op::node("probe.packages", format!("check for {wanted} in {url}"), script, PROBE_S)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        model::run::op::Work,
        step::{apt::testing::Machine, testing::World},
    };

    fn text(op: Op) -> String {
        let Work::Node { script, .. } = op.work else { panic!("an op of a node") };
        script
    }

    #[test]
    fn any_revision_is_found_fetched_and_installed() {
        let machine = Machine::offering(&[
            ("kubeadm", "1.30.1-1.1", ""),
            ("kubeadm", "1.30.1-2.1", ""),
            ("kubeadm", "1.30.14-1.1", ""),
            ("kubelet", "1.30.1-2.1", ""),
            ("kubectl", "1.30.1-2.1", ""),
            ("cri-tools", "1.30.1-1.1", ""),
        ]);
        let mut world = World::bare();
        let check = |spec: &ClusterSpec| {
            let url = spec.repository.deb_url(spec.kubernetes());
            machine.run(&text(offered(spec)).replace(&url, &format!("file://{}/", machine.at("repository").display())))
        };
        let said = check(&world.spec).unwrap_err();
        let missing: Vec<&str> = said.lines().filter_map(|line| Some(line.split_once(" has no ")?.1)).collect();
        assert_eq!(missing, ["kubelet=1.30.14-*", "kubectl=1.30.14-*"]);

        world.spec.release.kubernetes = "1.30.1".parse().unwrap();
        check(&world.spec).unwrap();
        machine.run(&text(fetch(&render::packages::kubernetes(&world.spec)))).unwrap();
        assert!(machine.at("var/cache/apt/archives/kubelet_1.30.1-2.1_all.deb").exists());
        machine.run_locked(&text(world.judge("w1", kubeadm_package))).unwrap();
        assert_eq!(machine.installed(), ["kubeadm 1.30.1-2.1 hold"]);
    }
}
