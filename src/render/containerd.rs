//! The configuration of containerd.

use serde_json::json;

use super::{HEADER, merge::merge};
use crate::model::spec::{
    cluster::ClusterSpec,
    mirror::{ImagesSpec, Mirror},
};

/// The file's path.
pub const PATH: &str = "/etc/containerd/config.toml";
/// The folder with the settings of each registry, which containerd reads whenever it pulls an image.
pub const REGISTRIES: &str = "/etc/containerd/certs.d";
/// Settings of other software. containerd's own default since 2.2, and that of NVIDIA's toolkit.
const DROP_INS: &str = "/etc/containerd/conf.d/*.toml";
/// The CA certificates of mirrors.
pub const CA_PATH: &str = "/etc/kbootstrap/registry-ca.crt";

/// `config.toml` in configuration version 2, which containerd 1.6 and 1.7 read and 2.x converts.
///
/// kbootstrap writes the whole file, because Docker's containerd.io installs one that disables the CRI plugin.
///
/// # Panics
/// Never: overrides come from TOML, so they can be written as TOML.
pub fn config(spec: &ClusterSpec) -> String {
    let mut config = json!({
        "version": 2,
        "imports": [DROP_INS],
        "plugins": {"io.containerd.grpc.v1.cri": {
            // Must be the image that kubeadm pulls. With containerd's default, every pod in an air-gapped network would wait
            // for an image that isn't there.
            "sandbox_image": spec.release.pause_image(&spec.image_repository),
            // Otherwise, a power failure soon after a pull leaves an image with empty files, which is never pulled again.
            // Debian 12's containerd is too old for this, and ignores it.
            "image_pull_with_sync_fs": true,
            // Debian's build looks in /usr/lib/cni, but pod networks install their plugins here.
            "cni": {"bin_dir": "/opt/cni/bin", "conf_dir": "/etc/cni/net.d"},
            "containerd": {
                "default_runtime_name": "runc",
                "runtimes": {"runc": {
                    "runtime_type": "io.containerd.runc.v2",
                    // Must match the kubelet's cgroupDriver: with two drivers, a node becomes unstable under load.
                    "options": {"SystemdCgroup": true},
                }},
            },
            "registry": {"config_path": REGISTRIES},
        }},
    });
    merge(&mut config, &spec.overrides.containerd);
    // containerd 2 doesn't convert any runtime if one is given under its own name for the plugin (`migrateConfig` in
    // plugins/cri/runtime), and runc would lose its cgroup driver.
    let runtimes = |plugin: &str| format!("/plugins/io.containerd.{plugin}/containerd/runtimes");
    let old = config.pointer(&runtimes("grpc.v1.cri")).cloned();
    if let (Some(mut all), Some(new)) = (old, config.pointer_mut(&runtimes("cri.v1.runtime")))
        && let Some(theirs) = new.as_object()
    {
        merge(&mut all, theirs);
        *new = all;
    }
    format!("{HEADER}{}", toml::to_string(&config).expect("overrides come from TOML"))
}

/// `hosts.toml` of a registry with a mirror. The mirror replaces the registry, so nothing else is tried if it fails. With a
/// login, its last table is the one for HTTP headers.
///
/// containerd before 2.0 ignores the file if it has no table `host` (containerd#10027).
pub fn hosts(images: &ImagesSpec, mirror: &Mirror) -> String {
    let ca = images.ca.as_ref().map(|_| format!("ca = \"{CA_PATH}\"\n")).unwrap_or_default();
    let header = if images.credentials.is_some() { "\n[header]\n" } else { "" };
    let server = mirror.images();
    format!(
        "{HEADER}server = \"{server}\"\ncapabilities = [\"pull\", \"resolve\"]\noverride_path = true\n{ca}\n\
         [host]\n{header}"
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::render::sample;

    #[test]
    fn default_configuration() {
        insta::assert_snapshot!(config(&sample::cluster()));
    }

    #[test]
    fn a_runtime_in_the_form_of_containerd_2_does_not_replace_runc() {
        let mut spec = sample::cluster();
        let runtimes = json!({"gvisor": {"runtime_type": "io.containerd.runsc.v1"}});
        let theirs = json!({"io.containerd.cri.v1.runtime": {"containerd": {"runtimes": runtimes}}});
        spec.overrides.containerd.insert("plugins".into(), theirs);
        let read: serde_json::Value = toml::from_str(&config(&spec)).unwrap();
        let all = &read["plugins"]["io.containerd.cri.v1.runtime"]["containerd"]["runtimes"];
        assert_eq!((&all["runc"]["options"]["SystemdCgroup"], &all["gvisor"]), (&json!(true), &runtimes["gvisor"]));
    }

    #[test]
    fn overrides_come_last() {
        let mut spec = sample::cluster();
        let theirs = json!({
            "debug": {"level": "info"},
            "plugins": {"io.containerd.grpc.v1.cri": {"max_concurrent_downloads": 10}},
        });
        spec.overrides.containerd = theirs.as_object().unwrap().clone();
        let text = config(&spec);
        let read: serde_json::Value = toml::from_str(&text).unwrap();
        assert_eq!(read["debug"]["level"], "info");
        let cri = &read["plugins"]["io.containerd.grpc.v1.cri"];
        assert_eq!(
            (&cri["max_concurrent_downloads"], &cri["sandbox_image"]),
            (&json!(10), &json!("registry.k8s.io/pause:3.9"))
        );
    }
}
