//! New certificates for running components, signed by the existing CAs.

use super::{
    certificates::UNFINISHED,
    etcd, kubeadm,
    kubelet_files::{self, kubelet_credentials},
    rotate,
    static_pods::health,
    upgrade,
};
use crate::{
    model::{
        run::op::{Excuse, Late, Op},
        spec::etcd::EtcdLayout,
    },
    render::static_pods::Component,
    shell,
    step::{Context, op},
};

const RENEW_S: u32 = 180;
const RESTART_S: u32 = 600;

/// Creates [`UNFINISHED`].
pub fn begin() -> Op {
    let script = format!("kb_write {UNFINISHED} 644 root:root true");
    op::node("certs.begin", "record that its servers must restart", script, op::QUICK_S)
}

/// Deletes [`UNFINISHED`].
pub fn end() -> Op {
    op::node("certs.end", "record that its servers have restarted", format!("rm -f {UNFINISHED}"), op::QUICK_S)
}

/// Renews all certificates of a control plane and their keys, and keeps a copy of the old ones. Server certificates get
/// the names and addresses that the inventory has now.
pub fn certificates(context: &Context<'_>) -> Op {
    let (servers, etcd_client) = match context.spec.etcd {
        EtcdLayout::Stacked => ("apiserver etcd/server etcd/peer", None),
        // For kubeadm, etcd is external, so it doesn't renew the client certificate for etcd.
        EtcdLayout::Service => ("apiserver", Some(etcd::client::sign(context))),
    };
    let renew = shell::file(include_str!("renew/certificates.sh"), &[("kb_servers", &servers)]);
    let mut script =
        vec![kubeadm::no_token() + &shell::function("kb_write_config", &kubeadm::config_file(context)) + &renew];
    script.extend(etcd_client);
    script.push(rotate::configs());
    op::node("certs.renew", "renew all certificates of this control plane", script.join("\n"), RENEW_S)
}

/// New credentials for the kubelet of a control plane, which has the CA's key itself, and a restart of kubelet.
pub fn own_kubelet(context: &Context<'_>) -> Vec<Op> {
    let user = format!("system:node:{}", context.node.name);
    let sign = shell::file(include_str!("renew/credentials.sh"), &[("kb_user", &user)]);
    let script = [kubeadm::no_token() + &kubeadm::config_file(context), sign, rotate::configs()].join("\n");
    vec![op::node("kubelet.credentials", "sign new credentials for its kubelet", script, RENEW_S), upgrade::restart()]
}

/// New credentials for the kubelet of a worker, signed by the run. The kubelet must restart afterwards.
pub fn credentials(late: Late) -> Op {
    let script = [kubelet_files::restart_is_due(), kubelet_credentials()].join("\n");
    op::node_with("kubelet.credentials", "install new credentials for its kubelet", script, op::QUICK_S, vec![late])
}

/// Restarts the components of a control plane one at a time, and waits until each is healthy with its new certificates.
pub fn servers(context: &Context<'_>) -> Op {
    match context.spec.etcd {
        EtcdLayout::Stacked => etcd::guard::guarded(restart(context)),
        EtcdLayout::Service => restart(context).needs_turn(),
    }
}

/// The same on all control planes at once. If all certificates have expired, no etcd member is healthy until most have
/// restarted.
pub fn servers_at_once(context: &Context<'_>) -> Op {
    restart(context).excused(Excuse::Repair)
}

fn restart(context: &Context<'_>) -> Op {
    let healthy = |component: Component| {
        let name = format!("kb_healthy_{}", component.name().replace('-', "_"));
        shell::function(&name, &health::well(component))
    };
    let healthy: String = Component::ALL.into_iter().map(healthy).collect();
    let (certificate, key) = context.spec.etcd.client_certificate();
    let restart = shell::file(
        include_str!("renew/restart.sh"),
        &[("kb_layout", &context.spec.etcd), ("kb_client_certificate", &certificate), ("kb_client_key", &key)],
    );
    let what = "restart etcd and the API server with their new certificates";
    op::node("servers.restart", what, healthy + &restart, RESTART_S)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::step::testing::{in_no_time, programs, sh_with};

    /// The machine went down while the API server had no certificate.
    #[test]
    fn an_interrupted_renewal_can_be_repeated() {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path().to_str().unwrap();
        let certificate = folder.path().join("etc/kubernetes/pki/apiserver.crt");
        std::fs::create_dir_all(certificate.parent().unwrap()).unwrap();
        let kubeadm = format!("case $* in *'phase certs apiserver '*) : > {} ;; esac", certificate.display());
        let path = programs(folder.path(), &[("kubeadm", &kubeadm)]);
        let renew = shell::file(include_str!("renew/certificates.sh"), &[("kb_servers", &"apiserver")]);
        let script = shell::with_library(&(shell::function("kb_write_config", ":") + &renew));
        let script = script.replace("/etc/", &format!("{root}/etc/")).replace("/var/lib/", &format!("{root}/var/lib/"));
        sh_with(&script, &[("KB_IN", root), ("PATH", &path)]).unwrap();
        assert!(certificate.exists());
    }

    /// etcd has restarted lately, and the only API server hangs without it.
    #[test]
    fn a_hanging_api_server_does_not_keep_kubelet_from_starting_etcd() {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path().to_str().unwrap();
        let crictl = r#"cd "$KB_IN"; case $1 in ps) cat "$(echo "$4" | tr -d '^$')" ;; stop) : > "${4%-old}" ;; esac"#;
        let systemctl = r#"cd "$KB_IN"; [ -s kube-apiserver ] || echo etcd-new > etcd"#;
        let path = programs(folder.path(), &[("crictl", crictl), ("systemctl", systemctl)]);
        let (functions, _) = include_str!("renew/restart.sh").split_once("# kb_check_port").unwrap();
        let running = r#"for name in etcd kube-apiserver; do echo "$name-old" > "$KB_IN/$name"; done"#;
        let script = shell::with_library(&format!("{running}\n{functions}\nkb_restart etcd true"));
        sh_with(&in_no_time(folder.path(), &script), &[("KB_IN", root), ("PATH", &path)]).unwrap();
    }
}
