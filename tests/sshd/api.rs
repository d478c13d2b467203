//! A fake API server without a cluster. The test defines its responses, and [`Api::joined`] makes machines that use it.

use std::net::TcpListener;
use std::sync::Arc;

use base64::{Engine, prelude::BASE64_STANDARD};
use bytes::Bytes;
use rcgen::{CertificateParams, CertifiedKey, KeyPair, date_time_ymd, generate_simple_self_signed};
use rustls::ServerConfig;
use rustls::pki_types::PrivateKeyDer;
use serde_json::{Value, json};
use tokio_rustls::TlsAcceptor;

use crate::hostile::Machine;

/// The response for a path; `None` is "not found".
type Answer = dyn Fn(&str) -> Option<Value> + Send + Sync;

pub struct Api {
    port: u16,
    certificate: String,
    admin_conf: String,
}

impl Api {
    /// Starts a server on its own port. It ends with the test process.
    pub fn start(answer: impl Fn(&str) -> Option<Value> + Send + Sync + 'static) -> Self {
        let CertifiedKey { cert, signing_key } = generate_simple_self_signed(["kubernetes".to_owned()]).unwrap();
        let key = PrivateKeyDer::try_from(signing_key.serialize_der()).unwrap();
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let mut tls = ServerConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_no_client_auth()
            .with_single_cert(vec![cert.der().clone()], key)
            .unwrap();
        tls.alpn_protocols = vec![b"h2".to_vec()];
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let port = listener.local_addr().unwrap().port();
        let certificate = cert.pem();
        let [cert, key] = [&certificate, &signing_key.serialize_pem()].map(|pem| BASE64_STANDARD.encode(pem));
        std::thread::spawn(move || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
            runtime.block_on(serve(listener, TlsAcceptor::from(Arc::new(tls)), Arc::new(answer)))
        });
        let admin_conf = json!({
            "current-context": "admin",
            "contexts": [{ "name": "admin", "context": { "cluster": "lab", "user": "admin" } }],
            "clusters": [{ "name": "lab", "cluster": { "server": "https://kubernetes", "certificate-authority-data": cert } }],
            "users": [{ "name": "admin", "user": { "client-certificate-data": cert, "client-key-data": key } }],
        });
        Self { port, certificate, admin_conf: admin_conf.to_string() }
    }

    /// From now on, machines get an `admin.conf` with a certificate that expired on 2020-02-03.
    pub fn expire_admin(&mut self) {
        let mut expired = CertificateParams::default();
        expired.not_after = date_time_ymd(2020, 2, 3);
        let pem = expired.self_signed(&KeyPair::generate().unwrap()).unwrap().pem();
        let mut conf: Value = serde_json::from_str(&self.admin_conf).unwrap();
        conf["users"][0]["user"]["client-certificate-data"] = BASE64_STANDARD.encode(pem).into();
        self.admin_conf = conf.to_string();
    }

    /// Turns the machine into a control plane of this API server's cluster, with credentials. Its port 6443 leads here.
    pub fn joined(&self, mut machine: Machine) -> Machine {
        for name in ["ca", "etcd/ca", "front-proxy-ca"] {
            machine = machine.file(&format!("/etc/kubernetes/pki/{name}.crt"), self.certificate.as_str());
        }
        for name in ["ca.key", "etcd/ca.key", "front-proxy-ca.key", "sa.key", "sa.pub"] {
            machine = machine.file(&format!("/etc/kubernetes/pki/{name}"), "");
        }
        let socat = format!("exec bash -c 'exec 3<>/dev/tcp/127.0.0.1/{}; cat <&3 & cat >&3'", self.port);
        machine.file("/etc/kubernetes/admin.conf", self.admin_conf.as_str()).program("socat", &socat)
    }
}

async fn serve(listener: TcpListener, tls: TlsAcceptor, answer: Arc<Answer>) {
    listener.set_nonblocking(true).unwrap();
    let listener = tokio::net::TcpListener::from_std(listener).unwrap();
    while let Ok((stream, _)) = listener.accept().await {
        let (tls, answer) = (tls.clone(), Arc::clone(&answer));
        tokio::spawn(async move {
            let Ok(stream) = tls.accept(stream).await else { return };
            let Ok(mut connection) = h2::server::handshake(stream).await else { return };
            while let Some(Ok((request, mut respond))) = connection.accept().await {
                let (status, body) = match answer(request.uri().path()) {
                    Some(body) => (200, body),
                    None => {
                        (404, json!({ "kind": "Status", "code": 404, "reason": "NotFound", "message": "not found" }))
                    }
                };
                let head = http::Response::builder().status(status).header("content-type", "application/json");
                if let Ok(mut stream) = respond.send_response(head.body(()).unwrap(), false) {
                    let _ = stream.send_data(Bytes::from(body.to_string()), true);
                }
            }
        });
    }
}

/// The responses of a healthy Kubernetes 1.30.14 cluster to everything that kbootstrap asks. All nodes are Ready.
pub fn healthy(control_planes: &[&str], workers: &[&str], path: &str) -> Option<Value> {
    let nodes = || control_planes.iter().map(|name| (*name, true)).chain(workers.iter().map(|name| (*name, false)));
    let list = |items: Vec<Value>| Some(json!({ "kind": "List", "apiVersion": "v1", "metadata": {}, "items": items }));
    let map = |data: Value| Some(json!({ "kind": "ConfigMap", "apiVersion": "v1", "metadata": {}, "data": data }));
    let ready = json!([{ "type": "Ready", "status": "True" }]);
    let rollout = |namespace: &str, name: &str| {
        json!({
            "metadata": { "namespace": namespace, "name": name, "generation": 1, "labels": { "app.kubernetes.io/managed-by": "kbootstrap" } },
            "spec": { "replicas": 1 },
            "status": {
                "observedGeneration": 1, "desiredNumberScheduled": 4, "updatedNumberScheduled": 4, "numberAvailable": 4,
                "replicas": 1, "updatedReplicas": 1, "availableReplicas": 1,
            },
        })
    };
    match path {
        "/version" => Some(json!({
            "major": "1", "minor": "30", "gitVersion": "v1.30.14", "gitCommit": "", "gitTreeState": "clean",
            "buildDate": "", "goVersion": "", "compiler": "gc", "platform": "linux/amd64",
        })),
        "/api/v1/nodes" => list(
            nodes()
                .map(|(name, control_plane)| {
                    let label = if control_plane { "node-role.kubernetes.io/control-plane" } else { "kubernetes.io/os" };
                    json!({
                        "metadata": { "name": name, "labels": { label: "" }, "annotations": { "kbootstrap/labels": "" } },
                        "spec": { "taints": [{ "key": "node-role.kubernetes.io/control-plane", "effect": "NoSchedule" }] },
                        "status": {
                            "conditions": ready,
                            "addresses": [{ "type": "InternalIP", "address": "10.77.0.1" }],
                            "nodeInfo": { "kubeletVersion": "v1.30.14", "machineID": format!("machine-{name}") },
                        },
                    })
                })
                .collect(),
        ),
        "/api/v1/namespaces/kube-system/pods" | "/api/v1/pods" => list(
            control_planes
                .iter()
                .flat_map(|node| {
                    ["etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"].map(|component| (node, component))
                })
                .map(|(node, component)| {
                    json!({
                        "metadata": {
                            "namespace": "kube-system", "name": format!("{component}-{node}"),
                            "labels": { "component": component }, "creationTimestamp": "2026-01-01T00:00:00Z",
                        },
                        "spec": { "nodeName": node, "containers": [{ "name": component, "image": format!("x/{component}:v1.30.14") }] },
                        "status": { "phase": "Running", "conditions": ready },
                    })
                })
                .collect(),
        ),
        "/api/v1/namespaces/kube-system/configmaps/kubeadm-config" => map(json!({
            "ClusterConfiguration": "{clusterName: lab, kubernetesVersion: v1.30.14, networking: {podSubnet: 10.244.0.0/16}}",
        })),
        "/api/v1/namespaces/kube-system/configmaps/kubelet-config" => map(json!({ "kubelet": "{maxPods: 110}" })),
        "/api/v1/namespaces/kube-system/configmaps/kube-proxy" => map(json!({ "config.conf": "{mode: iptables}" })),
        "/api/v1/namespaces/kube-system/configmaps/kbootstrap" => map(json!({ "cluster.toml": IDENTITY })),
        "/api/v1/namespaces/kube-public/configmaps/cluster-info" => map(json!({})),
        "/apis/apps/v1/namespaces/kube-system/deployments/coredns" => Some(rollout("kube-system", "coredns")),
        "/apis/apps/v1/daemonsets" => list(vec![rollout("kube-system", "kube-proxy"), rollout("kube-flannel", "kube-flannel-ds")]),
        "/api/v1/namespaces/kube-system/secrets"
        | "/api/v1/namespaces/kube-system/configmaps"
        | "/api/v1/namespaces"
        | "/api/v1/configmaps"
        | "/api/v1/persistentvolumes"
        | "/apis/policy/v1/poddisruptionbudgets" => list(Vec::new()),
        "/metrics" => Some(json!("")),
        _ => None,
    }
}

/// `cluster.toml` of that cluster.
pub const IDENTITY: &str = "id = \"00000000000000000000000000000001\"\nname = \"lab\"\n\
    ca_sha256 = \"0000000000000000000000000000000000000000000000000000000000000002\"\n";
