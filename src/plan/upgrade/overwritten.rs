//! What `kubeadm upgrade` takes away: it replaces CoreDNS's Deployment and kube-proxy's DaemonSet.

use crate::{
    cluster::coredns,
    model::{
        run::plan::Notice,
        spec::cluster::ClusterSpec,
        state::{live::Live, rolling::Edited},
    },
};

pub fn notices(spec: &ClusterSpec, live: &Live, edited: &[Edited]) -> Vec<Notice> {
    let notice = |text, hint: &str| Notice { node: None, text, hint: Some(hint.to_owned()) };
    let objects = edited.iter().filter_map(|Edited { object, fields }| {
        let is_coredns = *object == coredns::objects()[1];
        // Those are the inventory's, and another step shows them.
        let is_lost =
            |field: &&String| !(is_coredns && spec.coredns.resources.is_some() && field.contains(".resources."));
        let lost: Vec<&str> = fields.iter().filter(is_lost).map(String::as_str).collect();
        let hint = match is_coredns {
            true => {
                "to keep its resources, set them under [coredns] in the inventory. Make other changes again afterwards"
            }
            false => "make these changes again afterwards",
        };
        (!lost.is_empty())
            .then(|| notice(format!("the upgrade overwrites what was changed in {object}:\n{}", lost.join("\n")), hint))
    });
    // kubeadm takes a Corefile for its own if only the forwarder differs.
    let forwards = |line: &&str| line.split_whitespace().next() == Some("forward");
    let lines: Vec<&str> =
        coredns::corefile(live).unwrap_or_default().lines().map(str::trim).filter(forwards).collect();
    let forwarder = match lines[..] {
        [line] if !spec.coredns.has_corefile() && !line.contains("/etc/resolv.conf") => Some(notice(
            format!("the upgrade may reset `{}` in CoreDNS's Corefile", line.trim_end_matches([' ', '{'])),
            "to keep it, set `forwarders` under [coredns] in the inventory",
        )),
        _ => None,
    };
    objects.chain(forwarder).collect()
}
