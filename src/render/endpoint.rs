//! The local endpoint: kbootstrap's own haproxy on every node, reached through the endpoint's name at 127.0.0.1.

use crate::model::spec::cluster::{API_SERVER_PORT, ClusterSpec};
use crate::model::spec::node::NodeSpec;

use super::HEADER;

/// The configuration of haproxy. Not in `/etc/haproxy`, which belongs to the distribution's package and the user.
pub const CONFIG_PATH: &str = "/etc/kbootstrap/haproxy.cfg";

/// The CA certificate that haproxy verifies API servers with. It is a separate file that haproxy's user can read, and workers
/// need it before they join.
pub const CA_PATH: &str = "/etc/kbootstrap/endpoint-ca.crt";

/// The unit's name.
pub const UNIT: &str = "kube-endpoint.service";

/// The unit's path.
pub const UNIT_PATH: &str = "/etc/systemd/system/kube-endpoint.service";

/// The socket for commands to the running haproxy: `set server api-servers/cp1 state drain`.
pub const ADMIN_SOCKET: &str = "/run/kube-endpoint/admin.sock";

/// The backend's name, for commands on the admin socket. Its servers are named after their nodes.
pub const BACKEND: &str = "api-servers";

/// The maximum number of connections. A node has tens of them (kubelet, kube-proxy, pods on the host's network); only user
/// workloads need hundreds.
const MAX_CONNECTIONS: u32 = 4096;

/// haproxy needs two file descriptors per connection and some for checks and listeners, and doesn't start without them (`Cannot
/// raise FD limit`).
const DESCRIPTORS: u32 = 4 * MAX_CONNECTIONS;

/// The backend's settings if there is only one API server.
///
/// haproxy waits a second before it tries the same server again, and client-go sends a GET eleven times, a second apart, if its
/// connection is closed. With three retries, each GET of the kubelet would take 43 s instead of 10 s while the API server is
/// down, which delays the start of that very server. The one attempt gets the time of four, so a lost packet does no harm.
const NO_RETRIES: &str = "    retries 0\n    timeout connect 4s\n";

/// `haproxy.cfg` of one node, valid for haproxy 2.4 (Ubuntu 22.04) and later.
///
/// A control plane uses its own API server, with the others as backups. Workers use all of them. Servers are IP addresses, so
/// there are no DNS lookups.
///
/// Measured with three servers (haproxy 2.6, ten open connections, and continuously new ones): if a server's machine is off,
/// new connections move on to the next server after 1.0 s, and open ones are closed after 2.8 to 3.4 s. If its process hangs,
/// it takes 2.5 to 3.4 s. Health checks resume their TLS session, so a check per second doesn't cost the API server a signature
/// each time.
pub fn config(spec: &ClusterSpec, node: &NodeSpec) -> String {
    let has_one_server = spec.control_planes().count() == 1;
    // With nowhere else to go, a failed check would only cut off an API server that is slow.
    let unchecked = if has_one_server { " no-check" } else { "" };
    let retries = if has_one_server { NO_RETRIES } else { "" };
    let servers: String = spec
        .control_planes()
        .map(|server| {
            let backup = if node.is_control_plane() && server.name != node.name { " backup" } else { "" };
            format!(
                "    server {} {}{backup}{unchecked}\n",
                server.name,
                std::net::SocketAddr::new(server.node_ip(), API_SERVER_PORT)
            )
        })
        .collect();
    let port = spec.endpoint.port;
    format!(
        "{HEADER}\
global
    maxconn {MAX_CONNECTIONS}
    stats socket {ADMIN_SOCKET} mode 600 level admin expose-fd listeners
    # after a reload the old process checks nothing any more: its connections must move to the new one soon
    hard-stop-after 15s

defaults
    mode tcp
    # to a machine that is off: the next server is tried after a second
    timeout connect 1s
    retries 3
    option redispatch 1
    # silence before anything was said
    timeout client 1m
    timeout server 1m
    # silence of an open connection: as long as kubelet keeps a silent `kubectl exec` (streamingConnectionIdleTimeout)
    timeout tunnel 4h
    # a busy API server may think before it answers; one that is off does not get that far
    timeout check 3s

frontend api
    bind 127.0.0.1:{port}
    default_backend {BACKEND}

backend {BACKEND}
    # many proxies decide without knowing of each other: with roundrobin or leastconn all would begin at the same server
    balance random
    # when a control plane's own server is down, the others share its load
    option allbackups
    option httpchk GET /readyz
    http-check expect status 200
    option log-health-checks
    default-server check check-ssl verify required ca-file {CA_PATH} verifyhost kubernetes inter 1s fastinter 500ms fall 2 rise 1 on-marked-down shutdown-sessions
{retries}{servers}"
    )
}

/// `kube-endpoint.service`.
///
/// It never runs as root: the port is above 1023, and systemd sets the limits before it switches to the user `haproxy`, which
/// the distribution's package creates. It only uses systemd's protections that also work without user namespaces and seccomp.
pub fn unit() -> String {
    format!(
        "{HEADER}\
[Unit]
Description=Way of this node to the Kubernetes API servers (haproxy)
Documentation=man:haproxy(1)
After=network.target
Before=kubelet.service
# without it the node has lost its cluster: no number of failures ends the attempts
StartLimitIntervalSec=0

[Service]
Type=notify
User=haproxy
Group=haproxy
RuntimeDirectory=kube-endpoint
RuntimeDirectoryMode=0700
ExecStartPre=/usr/sbin/haproxy -c -q -f {CONFIG_PATH}
ExecStart=/usr/sbin/haproxy -Ws -f {CONFIG_PATH}
# a configuration that is not valid is never loaded: the old one stays active
ExecReload=/usr/sbin/haproxy -c -q -f {CONFIG_PATH}
ExecReload=/bin/kill -USR2 $MAINPID
KillMode=mixed
SuccessExitStatus=143
Restart=always
RestartSec=1s
LimitNOFILE={DESCRIPTORS}
OOMScoreAdjust=-900
NoNewPrivileges=yes
CapabilityBoundingSet=
ProtectSystem=full
ProtectHome=yes
PrivateTmp=yes

[Install]
WantedBy=multi-user.target
"
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::render::sample;

    #[test]
    fn own_server_comes_first_on_a_control_plane() {
        let spec = sample::cluster();
        insta::assert_snapshot!(config(&spec, &spec.nodes[1]));
    }

    #[test]
    fn workers_use_all_servers() {
        let spec = sample::dual_stack();
        let text = config(&spec, &spec.nodes[4]);
        let servers: Vec<&str> = text.lines().filter(|line| line.starts_with("    server ")).collect();
        assert_eq!(
            servers,
            ["    server cp1 10.77.0.11:6443", "    server cp2 10.77.0.12:6443", "    server cp3 10.77.0.13:6443"]
        );
    }

    #[test]
    fn the_only_server_is_never_marked_down() {
        let mut spec = sample::cluster();
        spec.nodes.truncate(1);
        assert!(config(&spec, &spec.nodes[0]).ends_with("server cp1 10.77.0.11:6443 no-check\n"));
    }

    #[test]
    fn the_only_server_gets_one_long_attempt() {
        let mut spec = sample::cluster();
        spec.nodes.truncate(1);
        let text = config(&spec, &spec.nodes[0]);
        let backend = text.split("\nbackend ").nth(1).unwrap();
        assert!(backend.contains("\n    retries 0\n    timeout connect 4s\n"), "{text}");
    }

    #[test]
    fn unit_file() {
        insta::assert_snapshot!(unit());
    }
}
