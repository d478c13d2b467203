//! Makes a node that has [joined](super::join) a control plane. Only this part needs a turn, because it changes etcd's members.

use super::{
    encryption, etcd,
    join::{self, JOIN_S, State},
    kubeadm, policies,
};
use crate::{
    model::{
        run::{op::Op, plan::Verdict},
        spec::etcd::EtcdLayout,
    },
    render::kubeadm::{NodeFacts, promotion},
    shell,
    step::{Context, op},
};

/// The certificates that kubeadm creates for each control plane.
const PAIRS: &str = "apiserver apiserver-etcd-client apiserver-kubelet-client front-proxy-client etcd/healthcheck-client \
                     etcd/peer etcd/server";

pub fn judge(context: &Context<'_>) -> Verdict {
    // The join reports why it's refused.
    if !context.node.is_control_plane() || matches!(join::state(context), State::Joined | State::Refused(_)) {
        return Verdict::Satisfied;
    }
    let keys = context.spec.encryption.is_some().then(encryption::bring);
    let ops = keys.into_iter().chain([promote_op(context), etcd::membership::settle_op(context)]);
    op::change(vec![format!("+ {} becomes a control plane", context.node.name)], ops.collect())
}

fn promote_op(context: &Context<'_>) -> Op {
    let etcd = context.spec.etcd;
    let prepare = match etcd {
        EtcdLayout::Stacked => {
            etcd::membership::functions(context) + "kb_healthcheck; kb_drop_learner; kb_settle || exit 1"
        }
        EtcdLayout::Service => etcd::client::before_kubeadm(context),
    };
    let facts = NodeFacts { resolved_stub: context.seen.facts.os.resolved_stub };
    let config = promotion(context.spec, context.node, facts);
    let script = [
        kubeadm::refuse_over_state(etcd.of_kubeadm(), &["/etc/kubernetes/manifests/kube-apiserver.yaml"]),
        kubeadm::PROLOGUE.to_owned(),
        policies::write(context.spec),
        shell::function("kb_prepare_etcd", &prepare),
        shell::file(
            include_str!("promote/promote.sh"),
            &[("kb_pairs", &PAIRS), ("kb_config", &config), ("kb_folder_check", &kubeadm::ETCD_FOLDER_CHECK)],
        ),
    ];
    op::node("kubeadm.promote", "kubeadm join as control plane", script.join("\n"), JOIN_S)
        .needs_turn()
        .stops_member_if(etcd == EtcdLayout::Stacked)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        pki::SharedPath,
        step::testing::{World, change, kinds, programs, script, sh_with},
    };

    #[test]
    fn only_further_control_planes_are_promoted() {
        let world = World::bare();
        let promotion = change(world.judge("cp2", judge));
        assert_eq!(kinds(&promotion), ["kubeadm.promote", "etcd.settle"]);
        assert!(script(&promotion, 0).contains("kb_url=https://10.0.0.11:2379"));
        for (world, node) in [(&world, "cp1"), (&world, "w1"), (&World::live("cp2"), "cp2")] {
            assert!(matches!(world.judge(node, judge), Verdict::Satisfied), "{node}");
        }
    }

    #[test]
    fn late_answer_of_etcd_does_not_fail_the_join() {
        let join = |error: &str| {
            let folder = tempfile::tempdir().unwrap();
            let kubeadm = format!(
                "case $2 in phase) echo \"$4\" > \"$KB_IN/phase\" ;; *) echo 'etcdserver: {error}' >&2; exit 1 ;; esac"
            );
            let path = programs(folder.path(), &[("kubeadm", &kubeadm)]);
            let values: [(&str, &dyn std::fmt::Display); 3] =
                [("kb_pairs", &""), ("kb_config", &""), ("kb_folder_check", &"")];
            let promote = shell::file(include_str!("promote/promote.sh"), &values);
            let script = format!(
                "{}kb_prepare_etcd() {{ :; }}\nkb_flush() {{ :; }}\n{promote}\ncat \"$KB_IN/phase\"",
                kubeadm::PROLOGUE
            );
            sh_with(&script, &[("PATH", &path), ("KB_IN", folder.path().to_str().unwrap())])
        };
        assert_eq!(join("can only promote a learner member").unwrap(), "mark-control-plane\n");
        let behind = "can only promote a learner member which is in sync with leader";
        assert!(join(behind).unwrap_err().contains(behind));
    }

    /// Every run that is interrupted while a control plane waits for its turn leaves this.
    #[test]
    fn a_node_that_waited_for_its_turn_does_not_join_again() {
        let mut world = World::live("cp3");
        world.etcd_mut().members.pop();
        let there = &mut world.seen.facts.kubernetes;
        (there.configs, there.manifests, there.etcd_data) = (vec!["kubelet.conf".into()], Vec::new(), false);
        there.shared_pki = SharedPath::ALL.map(|path| path.as_str().to_owned()).into();
        assert!(world.judge("cp3", join::judge).is_change(), "the Node object is from an earlier join");
        world.file(crate::node::kubelet_files::CONFIG, "kind: KubeletConfiguration");
        assert!(matches!(world.judge("cp3", join::judge), Verdict::Satisfied));
        assert_eq!(change(world.judge("cp3", judge)).disrupts, None);

        world.seen.facts.kubernetes.configs.push("admin.conf".into());
        assert_eq!(kinds(&change(world.judge("cp3", join::judge)))[0], "node.set-aside");
        assert!(world.judge("cp3", judge).is_change());
    }
}
