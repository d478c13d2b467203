//! The settings of a security profile: flags of the control plane, kubelet's configuration, and the policies that API servers
//! read from files. `docs/security.md` has a reason for each.

use serde_json::{Map, Value, json};

use super::{HEADER, authentication, authorization, extra_args, merge::merge, yaml};
use crate::model::{
    spec::cluster::{ClusterSpec, SecurityProfile},
    value::hex::sha256,
};

/// The folder of policies on a control plane.
pub const POLICIES: &str = "/etc/kubernetes/policies";
/// The folder of audit logs on a control plane.
pub const AUDIT_LOGS: &str = "/var/log/kubernetes/audit";

/// The cipher suites of TLS 1.2 with forward secrecy that the CIS benchmark accepts everywhere. Older versions of TLS are off
/// by default, and the suites of TLS 1.3 are fixed.
pub const CIPHERS: [&str; 4] = [
    "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256",
    "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384",
    "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
    "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384",
];

/// The keys of `KubeletConfiguration` that are removed from a cluster when neither its profile nor its inventory sets them.
pub const KUBELET_KEYS: [&str; 5] =
    ["podPidsLimit", "protectKernelDefaults", "readOnlyPort", "seccompDefault", "tlsCipherSuites"];

const ENABLE_PLUGINS: &str = "enable-admission-plugins";

/// A file that API servers read when they start.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Policy {
    /// `None` if another policy names the file.
    flag: Option<&'static str>,
    pub path: String,
    pub text: String,
}

impl Policy {
    /// The name has a digest of the content, so a changed policy is a changed flag: API servers get it one at a time, and if
    /// one doesn't start with it, the file that its last manifest names still exists.
    fn new(flag: Option<&'static str>, name: &str, policy: &Value) -> Self {
        let text = format!("{HEADER}{}", yaml::document(policy));
        let path = format!("{POLICIES}/{name}-{}.yaml", &sha256(&text)[..8]);
        Self { flag, path, text }
    }
}

/// A policy of ours with the user's settings.
fn merged(ours: &str, theirs: &Map<String, Value>) -> Value {
    let mut policy: Value = yaml::read(ours).expect("a policy of ours is valid YAML");
    merge(&mut policy, theirs);
    policy
}

/// Our admission configuration with the user's settings. Plugins are merged by name, so that settings for one don't turn
/// another one off.
fn merged_admission(ours: &str, theirs: &Map<String, Value>) -> Value {
    let Some(Value::Array(named)) = theirs.get("plugins") else { return merged(ours, theirs) };
    let mut rest = theirs.clone();
    rest.remove("plugins");
    let mut policy = merged(ours, &rest);
    let plugins = policy["plugins"].as_array_mut().expect("ours has plugins");
    for plugin in named {
        match (plugins.iter_mut().find(|ours| ours["name"] == plugin["name"]), plugin.as_object()) {
            // API servers would ignore the user's file if our settings stayed.
            (Some(ours), Some(settings)) if settings.contains_key("path") => *ours = plugin.clone(),
            (Some(ours), Some(settings)) => merge(ours, settings),
            _ => plugins.push(plugin.clone()),
        }
    }
    policy
}

/// Adds our admission plugins to the user's in the flags of API servers, except those that the user disables.
pub fn keep_admission_plugins(spec: &ClusterSpec, args: &mut Value) {
    let all = extra_args::flags(args);
    let listed = |flag: &str| -> Vec<&str> {
        let values = all.iter().filter(|(name, _)| name == flag).filter_map(|(_, value)| value.as_str());
        values.flat_map(|value| value.split(',')).filter(|plugin| !plugin.is_empty()).collect()
    };
    let (mut enabled, disabled) = (listed(ENABLE_PLUGINS), listed("disable-admission-plugins"));
    for plugin in admission_plugins(spec) {
        if !enabled.contains(plugin) {
            enabled.push(plugin);
        }
    }
    enabled.retain(|plugin| !disabled.contains(plugin));
    for flag in args.as_array_mut().into_iter().flatten().filter(|flag| flag["name"] == ENABLE_PLUGINS) {
        flag["value"] = json!(enabled.join(","));
    }
}

/// The first one is kubeadm's default.
fn admission_plugins(spec: &ClusterSpec) -> &'static [&'static str] {
    match spec.security {
        SecurityProfile::Cis => &["NodeRestriction", "AlwaysPullImages", "EventRateLimit"],
        SecurityProfile::None | SecurityProfile::Baseline => &["NodeRestriction"],
    }
}

/// The policies of API servers.
pub fn policies(spec: &ClusterSpec) -> Vec<Policy> {
    let login =
        |oidc| Policy::new(Some("authentication-config"), "authentication", &authentication::configuration(oidc));
    let mut policies: Vec<Policy> = spec.oidc.iter().map(login).collect();
    if let Some(webhook) = &spec.authorization {
        let kubeconfig = Policy::new(None, "webhook", &authorization::kubeconfig(webhook));
        let authorizers = authorization::configuration(webhook, &kubeconfig.path);
        policies.extend([kubeconfig, Policy::new(Some("authorization-config"), "authorization", &authorizers)]);
    }
    let admission = match spec.security {
        SecurityProfile::None => return policies,
        SecurityProfile::Baseline => include_str!("security/admission.yaml"),
        SecurityProfile::Cis => include_str!("security/admission-cis.yaml"),
    };
    let admission = merged_admission(admission, &spec.overrides.admission);
    let audit = merged(include_str!("security/audit-policy.yaml"), &spec.overrides.audit_policy);
    policies.extend([
        Policy::new(Some("admission-control-config-file"), "admission", &admission),
        Policy::new(Some("audit-policy-file"), "audit", &audit),
    ]);
    policies
}

/// Flags of API servers.
pub fn api_server(spec: &ClusterSpec) -> Vec<(&'static str, String)> {
    let files = policies(spec).into_iter().filter_map(|policy| Some((policy.flag?, policy.path)));
    let mut flags: Vec<(&str, String)> = files.collect();
    if spec.security == SecurityProfile::None {
        return flags;
    }
    flags.extend([
        // At most 1.1 GB, and usually a tenth of it, because older logs are compressed.
        ("audit-log-compress", "true".to_owned()),
        ("audit-log-maxage", "30".to_owned()),
        ("audit-log-maxbackup", "10".to_owned()),
        ("audit-log-maxsize", "100".to_owned()),
        ("audit-log-path", format!("{AUDIT_LOGS}/audit.log")),
        ("profiling", "false".to_owned()),
        ("tls-cipher-suites", CIPHERS.join(",")),
    ]);
    if spec.security == SecurityProfile::Cis {
        flags.extend([
            (ENABLE_PLUGINS, admission_plugins(spec).join(",")),
            // A program that reads its token only once loses access an hour after its next start.
            ("service-account-extend-token-expiration", "false".to_owned()),
        ]);
    }
    flags
}

/// Volumes of API servers, in kubeadm's format.
pub fn volumes(spec: &ClusterSpec) -> Vec<Value> {
    let volume = |name: &str, path: &str| json!({"name": name, "hostPath": path, "mountPath": path, "pathType": "DirectoryOrCreate"});
    let mut volumes = Vec::new();
    if !policies(spec).is_empty() {
        let mut policies = volume("policies", POLICIES);
        // Not `false` in the other one, because kubeadm doesn't store that.
        policies["readOnly"] = json!(true);
        volumes.push(policies);
    }
    if spec.security != SecurityProfile::None {
        volumes.push(volume("audit-logs", AUDIT_LOGS));
    }
    volumes
}

/// Flags of the controller manager. The threshold is its default, which audits want to see.
pub fn controller_manager(spec: &ClusterSpec) -> Vec<(&'static str, String)> {
    match spec.security {
        SecurityProfile::None => Vec::new(),
        _ => vec![("profiling", "false".to_owned()), ("terminated-pod-gc-threshold", "12500".to_owned())],
    }
}

/// Flags of the scheduler.
pub fn scheduler(spec: &ClusterSpec) -> Vec<(&'static str, String)> {
    match spec.security {
        SecurityProfile::None => Vec::new(),
        _ => vec![("profiling", "false".to_owned())],
    }
}

/// The part of `KubeletConfiguration`.
pub fn kubelet(spec: &ClusterSpec) -> Map<String, Value> {
    let settings = match spec.security {
        SecurityProfile::None => json!({}),
        // A limit that only a runaway process reaches. It keeps one pod from using up the process ids of its node.
        _ => json!({"podPidsLimit": 4096, "seccompDefault": true, "tlsCipherSuites": CIPHERS}),
    };
    let Value::Object(mut settings) = settings else { unreachable!("it's an object") };
    if spec.security == SecurityProfile::Cis {
        settings.insert("protectKernelDefaults".to_owned(), json!(true));
    }
    settings
}

/// The kernel parameters that a kubelet with `protectKernelDefaults` expects. Otherwise, it sets them itself.
pub fn sysctls(spec: &ClusterSpec) -> &'static [(&'static str, &'static str)] {
    match spec.security {
        SecurityProfile::Cis => &[
            ("kernel.keys.root_maxbytes", "25000000"),
            ("kernel.keys.root_maxkeys", "1000000"),
            ("kernel.panic", "10"),
            ("kernel.panic_on_oops", "1"),
            ("vm.overcommit_memory", "1"),
            ("vm.panic_on_oom", "0"),
        ],
        SecurityProfile::None | SecurityProfile::Baseline => &[],
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::render::{kubeadm, sample};

    #[test]
    fn a_changed_policy_is_another_file() {
        let mut spec = sample::cluster();
        let before = policies(&spec);
        spec.overrides.audit_policy = json!({"rules": [{"level": "Request"}]}).as_object().unwrap().clone();
        let after = policies(&spec);
        assert_eq!(before[0], after[0]);
        assert!(before[1].path != after[1].path && after[1].text.contains("- level: Request\n"), "{}", after[1].text);
        assert!(after[1].text.contains("kind: Policy"), "the rest stays");
    }

    #[test]
    fn every_flag_with_a_file_has_a_policy_in_a_volume() {
        let all = [
            (SecurityProfile::None, None, 0),
            (SecurityProfile::None, Some(sample::oidc()), 1),
            (SecurityProfile::Baseline, Some(sample::oidc()), 2),
            (SecurityProfile::Cis, None, 2),
        ];
        for (security, oidc, count) in all {
            let spec = ClusterSpec { security, oidc, ..sample::cluster() };
            let config = kubeadm::cluster(&spec);
            let volumes = config["apiServer"]["extraVolumes"].as_array().cloned().unwrap_or_default();
            for (flag, value) in api_server(&spec).iter().filter(|(_, value)| value.starts_with('/')) {
                let mounted = volumes.iter().any(|volume| value.starts_with(volume["mountPath"].as_str().unwrap()));
                assert!(mounted, "{flag}={value}");
            }
            assert_eq!(volumes.len(), count);
        }
    }

    #[test]
    fn plugins_with_limits_are_configured() {
        let spec = ClusterSpec { security: SecurityProfile::Cis, ..sample::cluster() };
        let flags = api_server(&spec);
        let (_, plugins) = flags.iter().find(|(flag, _)| *flag == "enable-admission-plugins").unwrap();
        assert!(plugins.contains("EventRateLimit") && policies(&spec)[0].text.contains("name: EventRateLimit"));
    }

    #[test]
    fn settings_for_one_plugin_leave_the_others_on() {
        let mut spec = ClusterSpec { security: SecurityProfile::Cis, ..sample::cluster() };
        let limits = json!({"name": "EventRateLimit", "configuration": {"limits": [{"type": "Server", "qps": 777}]}});
        spec.overrides.admission = json!({"plugins": [limits]}).as_object().unwrap().clone();
        let text = &policies(&spec)[0].text;
        assert!(text.contains("qps: 777") && text.contains("enforce: baseline"), "{text}");

        let flags = json!({ENABLE_PLUGINS: "DenyServiceExternalIPs", "disable-admission-plugins": "AlwaysPullImages"});
        spec.overrides.cluster = json!({"apiServer": {"extraArgs": flags}}).as_object().unwrap().clone();
        let enabled = &kubeadm::cluster(&spec)["apiServer"]["extraArgs"][ENABLE_PLUGINS];
        assert_eq!(enabled, "DenyServiceExternalIPs,NodeRestriction,EventRateLimit");
    }

    #[test]
    fn users_settings_come_first() {
        let mut spec = sample::cluster();
        let volume = json!({"name": "audit-logs", "hostPath": "/srv/audit", "mountPath": "/srv/audit"});
        let table = json!({"apiServer": {"extraArgs": {"profiling": "true"}, "extraVolumes": [volume]}});
        spec.overrides.cluster = table.as_object().unwrap().clone();
        spec.overrides.kubelet = json!({"podPidsLimit": 100}).as_object().unwrap().clone();
        let config = kubeadm::cluster(&spec);
        assert_eq!(config["apiServer"]["extraArgs"]["profiling"], "true");
        let volumes = config["apiServer"]["extraVolumes"].as_array().unwrap();
        assert!(volumes.len() == 2 && volumes.contains(&volume), "{volumes:?}");
        spec.overrides.cluster["apiServer"]["extraVolumes"] =
            json!([{"name": "mine", "hostPath": "/srv/audit", "mountPath": format!("{AUDIT_LOGS}/")}]);
        assert_eq!(kubeadm::cluster(&spec)["apiServer"]["extraVolumes"].as_array().unwrap().len(), 2);
        assert_eq!(kubeadm::kubelet(&spec)["podPidsLimit"], 100);
    }
}
