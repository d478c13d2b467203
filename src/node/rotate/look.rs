//! Reads everything about a node's certificates: those in files, the CAs that kubeconfigs trust, which key belongs to
//! which CA, since when components run, and which certificates the ports use. No key leaves the node, only the digest
//! of its public half.

use std::collections::BTreeMap;

use super::files::{CONFIGS, FOLDER, SERVERS};
use crate::{
    model::{spec::etcd::EtcdLayout, state::observe::Seen, value::hex::Hex},
    node::{
        kubelet_certificate,
        kubelet_files::{self, KUBELET},
    },
    pki::{Trusted, bundle},
    render::{endpoint::CA_PATH, etcd},
    shell,
};

/// The id of this read.
pub const ASKED: &str = "rotation";

/// Certificates in a file, or in a part of it.
#[derive(Clone, Debug, Default)]
pub struct File {
    /// When it was last written, in seconds since 1970 by the node's clock.
    pub written: i64,
    pub certificates: Vec<Trusted>,
}

/// What was read from one node.
#[derive(Clone, Debug, Default)]
pub struct Sight {
    /// By path. For a kubeconfig, the client certificate in it.
    pub files: BTreeMap<String, File>,
    /// The CAs that a kubeconfig trusts, by its path.
    pub trust: BTreeMap<String, File>,
    /// SHA-256 of the public half of a key, by the private key's path.
    pub keys: BTreeMap<String, Hex<32>>,
    /// When a component started, in seconds since 1970 by the node's clock: [`SERVERS`] and `kubelet`.
    pub since: BTreeMap<String, i64>,
    /// The certificate that a loopback port uses.
    pub live: BTreeMap<u16, Trusted>,
    /// Whether kubelet hasn't restarted since its certificates changed, because a run was interrupted.
    pub restart_due: bool,
}

/// Shell code that reads all of this, for the id [`ASKED`].
pub fn script() -> String {
    shell::with_library(&shell::file(
        include_str!("look.sh"),
        &[
            ("kb_service_pki", &EtcdLayout::SERVICE_FOLDER),
            ("kb_rotation", &FOLDER),
            ("kb_endpoint_ca", &CA_PATH),
            ("kb_kubelet", &KUBELET),
            ("kb_kubelet_server", &kubelet_certificate::PATH),
            ("kb_configs", &CONFIGS.join(" ")),
            ("kb_ca_keys", &EtcdLayout::ALL.map(EtcdLayout::ca_key).join(" ")),
            ("kb_service_file", &etcd::UNIT_PATH),
            ("kb_service", &EtcdLayout::UNIT),
            ("kb_servers", &SERVERS.join(" ")),
            ("kb_due", &kubelet_files::DUE),
        ],
    ))
}

impl Sight {
    /// Parses a node's answer.
    ///
    /// # Errors
    /// If the node wasn't asked, or something in the answer isn't a certificate.
    pub fn of(seen: &Seen) -> Result<Self, String> {
        Self::parse(&seen.output(ASKED).ok_or("its certificates weren't read")?)
    }

    fn parse(text: &str) -> Result<Self, String> {
        let mut sight = Self::default();
        for part in text.split("@@ ").skip(1) {
            let (head, body) = part.split_once('\n').unwrap_or((part, ""));
            let mut head = head.trim().splitn(3, ' ');
            let (Some(what), Some(written), Some(name)) = (head.next(), head.next(), head.next()) else {
                return Err("its answer is truncated".to_owned());
            };
            let file = || {
                let certificates = bundle(body).map_err(|why| format!("{name}: {why}"))?;
                Ok::<_, String>(File { written: written.parse().unwrap_or(i64::MAX), certificates })
            };
            match what {
                "file" => drop(sight.files.insert(name.to_owned(), file()?)),
                "trust" => drop(sight.trust.insert(name.to_owned(), file()?)),
                "key" => {
                    let digest = body.trim().parse().map_err(|why| format!("{name}: {why}"))?;
                    sight.keys.insert(name.to_owned(), digest);
                }
                "since" => {
                    if let Ok(since) = body.trim().parse() {
                        sight.since.insert(name.to_owned(), since);
                    }
                }
                "live" => {
                    if let (Ok(port), Some(shown)) = (name.parse(), file()?.certificates.into_iter().next()) {
                        sight.live.insert(port, shown);
                    }
                }
                "due" => sight.restart_due = true,
                _ => return Err(format!("its answer has an unknown part: {what}")),
            }
        }
        Ok(sight)
    }

    /// The certificates in a file. Empty if there is no such file.
    pub fn certificates(&self, path: &str) -> &[Trusted] {
        self.files.get(path).map_or(&[], |file| &file.certificates)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn script_is_valid_and_its_output_is_parsed() {
        let checked = std::process::Command::new("/bin/sh").args(["-n", "-c", &script()]).status();
        assert!(checked.unwrap().success());
        let read = Sight::parse(
            &"noise\n@@ file 17 /etc/kubernetes/pki/ca.crt\n@@ key 18 /etc/kubernetes/pki/ca.key\nDIGEST\n\
              @@ since 0 etcd\n1800000000\n@@ since 0 kubelet\n\n@@ due 0 kubelet\n@@ live 0 6443\n"
                .replace("DIGEST", &"ab".repeat(32)),
        );
        let read = read.unwrap();
        assert_eq!(read.files["/etc/kubernetes/pki/ca.crt"].written, 17);
        assert_eq!(read.keys["/etc/kubernetes/pki/ca.key"], Hex([0xab; 32]));
        assert_eq!(
            (read.since.get("etcd"), read.since.get("kubelet"), read.live.len()),
            (Some(&1_800_000_000), None, 0)
        );
        assert!(read.restart_due);
        assert!(Sight::parse("@@ what 0 x\n").is_err() && Sight::parse("@@ file\n").is_err());
    }
}
