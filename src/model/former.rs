//! What earlier releases called differently. Users' playbooks and scripts, and the files on their nodes, still have these words.

/// Steps that have another id than in the first release: today's, and the former one.
const STEPS: &[(&str, &str)] = &[
    ("cluster.health-check", "cluster.proof"),
    ("convert.all-healthy", "convert.well"),
    ("convert.ca-rotation", "convert.authorities"),
    ("convert.control-planes", "convert.members"),
    ("convert.divert-traffic", "convert.divert"),
    ("convert.etcd-leader", "convert.leader"),
    ("convert.etcd-member", "convert.takeover"),
    ("convert.healthy", "convert.settled"),
    ("convert.others-healthy", "convert.others"),
    ("convert.return-traffic", "convert.return"),
    ("encryption.add-key", "encryption.second"),
    ("encryption.remove-key", "encryption.only"),
    ("encryption.use-key", "encryption.first"),
    ("etcd.healthy", "etcd.settled"),
    ("etcd.others-healthy", "etcd.others"),
    ("os.hostname", "preflight.hostname"),
    ("preflight.other-kubernetes", "preflight.foreign-state"),
    ("remove.etcd-leader", "remove.leadership"),
    ("remove.etcd-member", "remove.member"),
    ("remove.node-object", "remove.object"),
    ("remove.preflight", "remove.guard"),
    ("renew.divert-traffic", "renew.divert"),
    ("renew.etcd-leader", "renew.leader"),
    ("renew.healthy", "renew.settled"),
    ("renew.others-healthy", "renew.others"),
    ("renew.return-traffic", "renew.return"),
    ("reset.preflight", "reset.guard"),
    ("restore.disk", "restore.room"),
    ("restore.files", "restore.lay"),
    ("restore.preflight", "restore.guard"),
    ("restore.stop", "restore.fence"),
    ("rotate.certificates", "rotate.leaves"),
    ("rotate.divert-traffic", "rotate.divert"),
    ("rotate.etcd-leader", "rotate.leader"),
    ("rotate.healthy", "rotate.settled"),
    ("rotate.others-healthy", "rotate.others"),
    ("rotate.preflight", "rotate.guard"),
    ("rotate.record", "rotate.forget"),
    ("rotate.return-traffic", "rotate.return"),
    ("rotate.signing-ca", "rotate.authority"),
    ("upgrade.ca-rotation", "upgrade.authorities"),
    ("upgrade.config", "upgrade.etcd-image"),
    ("upgrade.control-planes", "upgrade.members"),
    ("upgrade.disruption-budgets", "upgrade.budgets"),
    ("upgrade.divert-traffic", "upgrade.divert"),
    ("upgrade.etcd-leader", "upgrade.leader"),
    ("upgrade.healthy", "upgrade.settled"),
    ("upgrade.others-healthy", "upgrade.others"),
    ("upgrade.return-traffic", "upgrade.return"),
    ("upgrade.server-divert-traffic", "upgrade.server-divert"),
    ("upgrade.server-etcd-leader", "upgrade.server-leader"),
    ("upgrade.server-healthy", "upgrade.server-settled"),
    ("upgrade.server-others-healthy", "upgrade.server-others"),
    ("upgrade.server-return-traffic", "upgrade.server-return"),
];

/// The same for kinds of ops.
const OPS: &[(&str, &str)] = &[
    ("ca.clean", "authorities.clean"),
    ("ca.stage", "authorities.stage"),
    ("ca.switch", "authorities.switch"),
    ("cluster.health-check", "cluster.prove"),
    ("trust.check", "trust.prove"),
];

/// The same for comments in files on nodes. Rewriting such a file would restart its service for nothing.
const COMMENTS: &[(&str, &str)] = &[
    (
        "# Written by kbootstrap, which overwrites changes: edit the inventory instead.\n",
        "# Written by kbootstrap, which writes it anew: change the inventory instead.\n",
    ),
    (
        "# a configuration that is not valid is never loaded: the old one stays active\n",
        "# a configuration that is not valid is never loaded: the running one goes on\n",
    ),
];

/// The former label of the namespaces of test pods.
pub const HEALTH_CHECK_LABEL: &str = "kbootstrap/proof";
/// The former prefix of their names.
pub const HEALTH_CHECK_NAMESPACE: &str = "kbootstrap-proof-";

/// The former id of a step that was renamed.
pub fn step(id: &str) -> Option<&'static str> {
    STEPS.iter().find(|(now, _)| *now == id).map(|(_, former)| *former)
}

/// Today's id of the step that had this one.
pub fn renamed_step(id: &str) -> Option<&'static str> {
    STEPS.iter().find(|(_, former)| *former == id).map(|(now, _)| *now)
}

/// The former name of a kind of op that was renamed.
pub fn op(kind: &str) -> Option<&'static str> {
    OPS.iter().find(|(now, _)| *now == kind).map(|(_, former)| *former)
}

/// A file with the comments that the first release wrote.
pub fn text(now: &str) -> String {
    COMMENTS.iter().fold(now.to_owned(), |text, (now, former)| text.replace(now, former))
}
