//! Reads from a control plane what is created only once per cluster: the CAs and the cluster's identity.

use std::time::Duration;

use base64::{Engine, prelude::BASE64_STANDARD};
use zeroize::Zeroizing;

use super::ActionError;
use crate::api::Link;
use crate::model::spec::etcd::EtcdLayout;
use crate::model::state::facts::ClusterIdentity;
use crate::model::value::name::NodeName;
use crate::model::value::secret::Secret;
use crate::node::rotate;
use crate::pki::{SharedFile, SharedPath};
use crate::render::identity::PATH as IDENTITY;
use crate::shell::{self, wrap};
use crate::transport::{Limits, Script};

/// What was found on one node.
#[derive(Debug, Default)]
pub(super) struct Found {
    pub(super) pki: Vec<SharedFile>,
    pub(super) identity: Option<ClusterIdentity>,
}

/// Reads a control plane's shared files and identity with one SSH command.
pub(super) async fn read(link: &Link, node: &NodeName) -> Result<Found, ActionError> {
    read_from(link, node, &script(SharedPath::FOLDER, Some(EtcdLayout::Service.ca_key()))).await
}

/// Reads the new CAs that a control plane has ready to replace the current ones, in the order of [`SharedPath::ALL`].
/// Empty if there are none.
pub(super) async fn read_next(link: &Link, node: &NodeName) -> Result<Vec<SharedFile>, ActionError> {
    Ok(read_from(link, node, &script(&format!("{}/new", rotate::FOLDER), None)).await?.pki)
}

async fn read_from(link: &Link, node: &NodeName, script: &Script) -> Result<Found, ActionError> {
    let what = format!("read the CAs of {node}");
    let limits = Limits::within(Duration::from_secs(15));
    let output = link.look(node, script, limits).await.map_err(|error| ActionError::new(&what, error))?;
    let stdout = Zeroizing::new(output.stdout);
    if !output.exit.is_success() {
        let said = String::from_utf8_lossy(&output.stderr);
        return Err(ActionError::new(&what, &output.exit).details(said.lines().map(String::from)));
    }
    parse(&stdout).map_err(|cause| ActionError::new(&what, cause))
}

/// Prints the shared files in this folder, and the identity. The key of etcd's CA may also be `elsewhere`.
fn script(folder: &str, elsewhere: Option<&str>) -> Script {
    Script::new(wrap(&shell::file(
        include_str!("found/read.sh"),
        &[
            ("kb_files", &SharedPath::ALL.map(SharedPath::as_str).join(" ")),
            ("kb_folder", &folder),
            ("kb_key", &SharedPath::EtcdCaKey),
            ("kb_certificate", &SharedPath::EtcdCaCrt),
            ("kb_elsewhere", &elsewhere.unwrap_or_default()),
            ("kb_identity", &IDENTITY),
        ],
    )))
}

fn parse(stdout: &[u8]) -> Result<Found, String> {
    let mut found = Found::default();
    for line in std::str::from_utf8(stdout).map_err(|_| "the answer isn't text")?.lines() {
        let (name, content) = line.split_once(' ').ok_or("the answer is truncated")?;
        let bytes = Zeroizing::new(BASE64_STANDARD.decode(content).map_err(|_| format!("{name} is truncated"))?);
        let content = std::str::from_utf8(&bytes).map_err(|_| format!("{name} isn't text"))?;
        if name == "identity" {
            let identity = toml::from_str(content).map_err(|error| format!("{IDENTITY}: {}", error.message()))?;
            found.identity = Some(identity);
        } else if let Some(path) = SharedPath::of(name) {
            found.pki.push(SharedFile { path, content: Secret::new(String::from(content)) });
        }
    }
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn existing_files_are_read() {
        let encode = |text: &str| BASE64_STANDARD.encode(text);
        let identity = &crate::render::identity::text(&ClusterIdentity::lab(1));
        let stdout =
            format!("ca.crt {}\netcd/ca.key {}\nidentity {}\n", encode("CRT"), encode("KEY"), encode(identity));
        let found = parse(stdout.as_bytes()).unwrap();
        let paths: Vec<SharedPath> = found.pki.iter().map(|file| file.path).collect();
        assert_eq!(paths, [SharedPath::CaCrt, SharedPath::EtcdCaKey]);
        assert_eq!(found.pki[1].content.expose(), "KEY");
        assert_eq!(found.identity, Some(ClusterIdentity::lab(1)));
        assert!(parse(b"").unwrap().pki.is_empty());
        for bad in ["ca.crt", "ca.crt A", "identity aGE="] {
            assert!(parse(bad.as_bytes()).is_err(), "{bad}");
        }
    }

    #[test]
    fn etcd_ca_key_in_another_folder_is_read() {
        let root = tempfile::tempdir().unwrap();
        let (folder, key) = (root.path().join("pki"), root.path().join("etcd-ca.key"));
        std::fs::create_dir_all(folder.join("etcd")).unwrap();
        let read = || {
            let script = script(folder.to_str().unwrap(), key.to_str());
            let output = std::process::Command::new("/bin/sh").args(["-c", script.expose()]).output().unwrap();
            assert!(output.status.success(), "{output:?}");
            parse(&output.stdout)
                .unwrap()
                .pki
                .into_iter()
                .map(|file| (file.path, file.content.expose().clone()))
                .collect::<Vec<_>>()
        };
        std::fs::write(&key, "NEW").unwrap();
        assert!(read().is_empty(), "a run was interrupted before it wrote the certificate");
        std::fs::write(folder.join("etcd/ca.crt"), "CRT").unwrap();
        let both = |key: &str| vec![(SharedPath::EtcdCaCrt, "CRT".to_owned()), (SharedPath::EtcdCaKey, key.to_owned())];
        assert_eq!(read(), both("NEW"));
        std::fs::remove_file(&key).unwrap();
        std::fs::write(folder.join("etcd/ca.key"), "OLD").unwrap();
        assert_eq!(read(), both("OLD"), "where an older version of kbootstrap put it");
    }
}
