//! Override keys that kbootstrap sets itself, and what to use instead.
//!
//! Overriding such a key would either do nothing or contradict what kbootstrap assumes, so it is an error.

mod list;

use list::{Instead, OWNED};

use crate::diag::toml::{Table, Value};
use crate::diag::{Problem, did_you_mean};

/// Fields of kubeadm's `ClusterConfiguration`, v1beta3 and v1beta4. kubeadm ignores unknown fields with a warning that is easy
/// to miss.
const CLUSTER_FIELDS: &[&str] = &[
    "apiServer",
    "apiVersion",
    "caCertificateValidityPeriod",
    "certificateValidityPeriod",
    "certificatesDir",
    "clusterName",
    "controlPlaneEndpoint",
    "controllerManager",
    "dns",
    "encryptionAlgorithm",
    "etcd",
    "featureGates",
    "imageRepository",
    "kind",
    "kubernetesVersion",
    "networking",
    "proxy",
    "scheduler",
];

/// Checks the override table with this name.
pub fn check(name: &str, table: &Table<'_>) {
    for owned in OWNED.iter().filter(|owned| owned.table == name) {
        let Some((span, value)) = table.find(owned.path) else { continue };
        if is_default(owned.path, &value) {
            continue;
        }
        let problem = Problem::at(span, format!("`{}` can't be overridden", owned.path.join(".")));
        table.document().push(match owned.instead {
            Instead::Key(key) => problem.label("kbootstrap sets it").hint(format!("use `{key}`")),
            Instead::Reason(reason) => problem.label(reason).hint("remove it"),
        });
    }
    if name == "cluster" {
        fields(table);
        extra_args(table, &["apiServer", "extraArgs"]);
        extra_args(table, &["controllerManager", "extraArgs"]);
        extra_args(table, &["scheduler", "extraArgs"]);
        extra_args(table, &["etcd", "local", "extraArgs"]);
    }
}

/// The first release let users set these keys. Their default values do no harm.
fn is_default(path: &[&str], value: &Value<'_>) -> bool {
    match path {
        [.., "anonymous-auth"] => value.json().is_some_and(|value| value == "true"),
        ["serverTLSBootstrap"] => value.json().is_some_and(|value| value == false),
        _ => false,
    }
}

/// Refuses unknown top-level fields of `ClusterConfiguration`.
fn fields(table: &Table<'_>) {
    for (key, _) in table.entries() {
        if !CLUSTER_FIELDS.contains(&key.value) {
            let message = format!("ClusterConfiguration has no field `{}`", key.value.escape_debug());
            let meant = did_you_mean(key.value, CLUSTER_FIELDS.iter().copied());
            let hint = meant.map(|meant| format!("did you mean `{meant}`?"));
            table.document().push(Problem::at(key.span, message).maybe_hint(hint));
        }
    }
}

/// kubeadm accepts only strings as flag values, and flag names without leading dashes.
fn extra_args(table: &Table<'_>, path: &[&str]) {
    let Some(args) = table.find(path).and_then(|(_, args)| args.table()) else { return };
    for (key, value) in args.entries() {
        value.text();
        if key.value.starts_with('-') {
            let bare = key.value.trim_start_matches('-');
            let problem = Problem::at(key.span, "write flags without leading dashes");
            args.document().push(problem.hint(format!("use `{}`", bare.escape_debug())));
        }
    }
}
