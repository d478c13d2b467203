//! cri-dockerd, through which the kubelet uses Docker.

use super::HEADER;
use crate::model::spec::cluster::{ClusterSpec, RuntimeKind};

/// Its systemd unit. Not `cri-docker.service`, which belongs to its packages.
pub const UNIT: &str = "cri-dockerd.service";
/// The unit's path.
pub const UNIT_PATH: &str = "/etc/systemd/system/cri-dockerd.service";

/// The path of the program. It has the version or the digest, so that the unit changes with the program.
pub fn program(spec: &ClusterSpec) -> String {
    let name = spec.runtime.cri_dockerd.as_ref().map_or("0.3.24".to_owned(), |own| own.sha256.to_string());
    format!("/opt/kbootstrap/cri-dockerd-{name}")
}

/// The unit. cri-dockerd exits if Docker doesn't run, so no number of failures ends the attempts.
///
/// By default, its server for `kubectl exec` listens on all addresses, without TLS. Only the kubelet needs it. The flag for
/// dual-stack also suits pods with one address.
pub fn unit(spec: &ClusterSpec) -> String {
    format!(
        "{HEADER}\
[Unit]
Description=Docker as the container runtime of Kubernetes
Documentation=https://mirantis.github.io/cri-dockerd/
Wants=docker.service
After=docker.service
StartLimitIntervalSec=0

[Service]
Type=notify
ExecStart={program} \\
  --container-runtime-endpoint={socket} \\
  --pod-infra-container-image={pause} \\
  --streaming-bind-addr=127.0.0.1:0 \\
  --ipv6-dual-stack
Restart=always
RestartSec=2

[Install]
WantedBy=multi-user.target
",
        program = program(spec),
        socket = RuntimeKind::Docker.cri_socket(),
        pause = spec.release.pause_image(&spec.image_repository),
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::render::sample;

    #[test]
    fn the_unit() {
        insta::assert_snapshot!(unit(&sample::cluster()));
    }

    #[test]
    fn playbook_installs_the_program_that_the_unit_starts() {
        let unit = unit(&sample::cluster());
        let program = unit.lines().find_map(|line| line.strip_prefix("ExecStart=")).unwrap();
        let program = program.trim_end_matches([' ', '\\']);
        assert!(include_str!("../../playbooks/up.toml").contains(&format!("kb_write {program} 755")), "{program}");
    }
}
