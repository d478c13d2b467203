//! How a script asks a component of its control plane whether it's healthy.

use crate::{node::etcd, render::static_pods::Component};

/// Shell condition that is true if a component of this control plane reports itself healthy.
pub fn well(component: Component) -> String {
    match component {
        Component::Etcd => etcd::guard::HAS_QUORUM.to_owned(),
        Component::ApiServer => ask(6443, "readyz"),
        Component::ControllerManager => ask(10257, "healthz"),
        Component::Scheduler => ask(10259, "healthz"),
    }
}

/// Anonymous, like the checks of kubelets and proxies: a server that refuses those gets no traffic, and is restarted.
fn ask(port: u16, path: &str) -> String {
    let curl = "curl -s -k --max-time 3 --noproxy '*' -o /dev/null -w '%{http_code}'";
    format!("[ \"$({curl} https://127.0.0.1:{port}/{path})\" = 200 ]")
}
