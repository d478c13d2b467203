//! Copies of a control plane's manifests, such as `kube-apiserver.yaml.bak`. The kubelet reads every file in that folder, whatever
//! its extension, and the last one with a pod's name wins. So a changed manifest has no effect, and a reboot may start an old one.

use crate::{
    model::{
        run::plan::{Notice, Refusal},
        state::observe::Read,
    },
    render::static_pods::Component,
    shell::quote,
    step::Context,
};

/// The title of the check.
pub const TITLE: &str = "no copies among the manifests of static pods";

const ASKED: &str = ":stray-manifests";

pub fn read() -> Read {
    let names = Component::ALL.map(Component::name).join("|");
    let script = format!("grep -lsE '^  name: \"?({names})\"? *$' /etc/kubernetes/manifests/*");
    Read::Command { id: ASKED.to_owned(), script }
}

/// Why this control plane's static pods can't be changed or restarted.
pub fn refusal(context: &Context<'_>) -> Option<Refusal> {
    let said = context.seen.output(ASKED)?;
    let copies: Vec<&str> =
        said.lines().filter(|path| Component::ALL.iter().all(|own| own.manifest() != *path)).collect();
    let (first, name) = (copies.first()?, &context.node.name);
    let reason =
        format!("the kubelet also runs {}, which has the name of one of kubeadm's static pods", copies.join(" and "));
    let hint = format!(
        "move it out of that folder, on one control plane at a time, because the pod restarts: kbootstrap exec --on {name} -- \
         mv {} /root/",
        quote(first)
    );
    Some(Refusal::new(reason, hint))
}

/// The same for a plan that doesn't touch them.
pub fn notice(context: &Context<'_>) -> Option<Notice> {
    let Refusal { reason, hint, .. } = refusal(context)?;
    Some(Notice { node: Some(context.node.name.clone()), text: reason, hint: Some(hint) })
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::{
        model::state::observe::CommandSeen,
        step::testing::{World, sh_with},
    };

    #[test]
    fn only_copies_of_kubeadms_pods_are_strays() {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path().to_str().unwrap();
        let pod =
            |name: &str| format!("metadata:\n  name: {name}\nspec:\n  containers:\n  - image: a\n    name: etcd\n");
        for (file, name) in
            [("etcd.yaml", "etcd"), ("etcd.yaml.bak", "etcd"), (".etcd.yaml.swp", "etcd"), ("own.yaml", "own")]
        {
            fs::write(folder.path().join(file), pod(name)).unwrap();
        }
        let Read::Command { script, .. } = read() else { panic!("a command") };
        let said = sh_with(&script.replace("/etc/kubernetes/manifests", root), &[]).unwrap();
        let mut world = World::live("cp1");
        let stdout = said.replace(root, "/etc/kubernetes/manifests").into_bytes();
        world.seen.commands.insert(ASKED.into(), CommandSeen { code: 0, stdout });
        let refusal = world.judge("cp1", refusal).unwrap();
        assert!(
            refusal.reason.starts_with("the kubelet also runs /etc/kubernetes/manifests/etcd.yaml.bak, which"),
            "{refusal:?}"
        );
    }
}
