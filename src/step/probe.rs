//! Tests that run on the node before any change: repositories, registries, disks, connections to other nodes.

mod connections;
mod disk;

pub use disk::{REMARK, begins_member};

use super::{Context, op, repository};
use crate::{
    model::{
        run::{plan::Verdict, step::Probe},
        spec::cluster::ClusterSpec,
    },
    render, shell,
};

/// Time limit of a probe, enough for slow connections and one retry.
pub(super) const PROBE_S: u32 = 120;

/// Shell text that makes a probe use the same proxy as the steps that follow.
pub(super) fn proxy(spec: &ClusterSpec) -> String {
    include_str!("probe/login.sh").to_owned() + &render::proxy::exports(spec)
}

pub fn judge(probe: &Probe, context: &Context<'_>) -> Verdict {
    let proxy = proxy(context.spec);
    let (kind, what, script) = match probe {
        Probe::Repository(_) if repository::uses_files(context.spec, context.seen, context.spec.kubernetes()) => {
            return match repository::files::needed(context).as_slice() {
                [] => Verdict::Satisfied,
                files => Verdict::Probe(vec![repository::files::probe(files, context)]),
            };
        }
        Probe::Repository(repository) if repository::stays_off(repository, context) => return Verdict::Satisfied,
        Probe::Repository(repository) => {
            let index = format!("{}InRelease", repository.url());
            let script = repository::trial(repository, context)
                .unwrap_or_else(|| shell::file(include_str!("probe/repository.sh"), &[("kb_index", &index)]));
            ("probe.repository", format!("fetch {index}"), proxy + &script)
        }
        Probe::EtcdDisk if context.spec.is_member(context.node) => {
            return Verdict::Probe(vec![disk::probe(context.spec.etcd)]);
        }
        Probe::EtcdDisk => return Verdict::Satisfied,
        Probe::Connections => return connections::judge(context),
        Probe::Registry { urls } => {
            let ca = context.spec.images.ca_pem.as_deref().unwrap_or_default();
            let script =
                shell::file(include_str!("probe/registry.sh"), &[("kb_urls", &urls.join(" ")), ("kb_ca", &ca)]);
            ("probe.registry", format!("connect to {}", urls.join(", ")), proxy + &script)
        }
    };
    Verdict::Probe(vec![op::node(kind, what, script, PROBE_S)])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        model::run::op::Work,
        step::testing::{World, programs, sh_with},
    };

    #[test]
    fn proxies_of_a_login_are_not_used_but_mentioned() {
        let folder = tempfile::tempdir().unwrap();
        let registry = Probe::Registry { urls: vec!["https://registry.example.com/v2/".into()] };
        let Verdict::Probe(ops) = World::bare().judge("w1", |context| judge(&registry, context)) else { panic!() };
        let Work::Node { script, .. } = &ops[0].work else { panic!() };
        let curl = "[ -n \"${https_proxy-}\" ] || exit 7\necho 200";
        let path = programs(folder.path(), &[("curl", curl)]);
        let script = script.replace("/etc/ssl/certs/ca-certificates.crt", folder.path().join("curl").to_str().unwrap());
        let said = sh_with(&script, &[("PATH", &path), ("https_proxy", "http://me:secret@proxy:3128")]).unwrap_err();
        assert!(said.contains("set it under [proxy]") && !said.contains("secret"), "{said}");
    }
}
