//! Takes a backup: a control plane prepares the parts, and kbootstrap downloads them in chunks.

use std::{collections::BTreeMap, path::Path, time::Duration};

use base64::{Engine, prelude::BASE64_STANDARD};
use serde::Deserialize;

use super::{
    BackupError, Verified,
    write::{Head, Writer},
};
use crate::{
    model::{
        kubernetes::version::KubeVersion,
        spec::{ca::CaDigest, etcd::EtcdLayout, node::NodeSpec},
        storage::backup::{
            AgeRecipient, MANIFEST, Machine, Manifest, Part, PartName, SCHEMA, SIGNATURE, SIGNER, Snapshot,
        },
        value::{hex::Hex, image::ImageRepository, name::ClusterName},
    },
    pki::signer,
    render::snapshot,
    shell::{self, print_bytes, quote, wrap},
    transport::{Effect, Limits, Script},
};

/// Where a control plane stores the parts during the download, readable by root only.
const DRAFTS: &str = "/var/lib/kbootstrap/backup/drafts";
/// Bytes per transfer.
const CHUNK: u64 = 8 << 20;
/// Time limit for preparing the parts, enough for a snapshot of many GiB on a slow disk.
const PREPARE: Duration = Duration::from_secs(900);

/// The parameters of a backup.
pub struct Taken<'a> {
    pub cluster: &'a ClusterName,
    pub id: Hex<16>,
    pub kubernetes: KubeVersion,
    pub node: &'a NodeSpec,
    pub etcd: EtcdLayout,
    pub images: &'a ImageRepository,
    /// RFC 3339.
    pub at: String,
    /// Unique among backups.
    pub name: String,
    pub recipients: &'a [AgeRecipient],
    pub control_planes: Vec<Machine>,
    /// Names of the keys that Secrets may be encrypted with.
    pub keys: Vec<String>,
    pub fixed: BTreeMap<String, String>,
    /// The cluster's CA. During a CA rotation, the old and the new one.
    pub ca: &'a [CaDigest],
}

#[derive(Deserialize)]
struct Prepared {
    snapshot: Snapshot,
    parts: Vec<Part>,
}

/// Takes a backup of the cluster through this control plane and writes it to `path`, which must not exist. Always cleans up on
/// the node, including leftovers of earlier backups. `told` is called with the bytes transferred and the total.
///
/// # Errors
/// The node's output, or why the archive could not be written, or the node signed with a key that isn't the CA's.
pub async fn take(
    connection: &dyn Effect,
    taken: &Taken<'_>,
    path: &Path,
    mut told: impl FnMut(u64, u64),
) -> Result<Verified, BackupError> {
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let result = async {
        let said = run(connection, &prepare(taken), PREPARE).await?;
        let prepared: Prepared = serde_json::from_slice(&said)
            .map_err(|why| BackupError(format!("invalid answer from {}: {why}", taken.node.name)))?;
        let manifest = Manifest {
            schema: SCHEMA.to_owned(),
            cluster: taken.cluster.clone(),
            id: taken.id,
            kubernetes: taken.kubernetes,
            node: taken.node.name.clone(),
            taken: taken.at.clone(),
            program: env!("CARGO_PKG_VERSION").to_owned(),
            control_planes: taken.control_planes.clone(),
            keys: taken.keys.clone(),
            fixed: taken.fixed.clone(),
            etcd: prepared.snapshot,
            parts: prepared.parts,
        };
        let head = sign(connection, taken, &manifest).await?;
        let signer = signer(&head.manifest, &head.signature, &head.signer)
            .map_err(|why| BackupError(format!("{} signed the backup, but {why}", taken.node.name)))?;
        if !taken.ca.contains(&signer) {
            return Err(BackupError(format!(
                "/etc/kubernetes/pki/ca.key on {} isn't the key of the cluster's CA: its SHA-256 is {signer}",
                taken.node.name
            )));
        }
        let all: u64 = manifest.parts.iter().map(|part| part.bytes).sum();
        let mut here = 0;
        let mut writer = Writer::begin(folder, taken.recipients, &head, manifest.parts.clone())?;
        while let Some(part) = writer.next()? {
            let mut offset = 0;
            while offset < part.bytes {
                let bytes = run(connection, &fetch(taken, part.name, offset), Duration::from_secs(120)).await?;
                if bytes.is_empty() {
                    return Err(BackupError(format!("{} ended early on {}", part.name, taken.node.name)));
                }
                writer.more(&bytes)?;
                offset += bytes.len() as u64;
                here += bytes.len() as u64;
                told(here, all);
            }
        }
        writer.finish(path)?;
        Ok(Verified { path: path.to_owned(), manifest, signer: Some(signer), managed_by: None })
    }
    .await;
    let _ = run(connection, &format!("rm -rf {DRAFTS}"), Duration::from_secs(60)).await;
    result
}

pub(super) async fn run(connection: &dyn Effect, body: &str, within: Duration) -> Result<Vec<u8>, BackupError> {
    let output = connection.run(&Script::new(wrap(body)), Limits::within(within)).await;
    let output = output.map_err(|error| BackupError(error.to_string()))?;
    if output.exit.is_success() {
        return Ok(output.stdout);
    }
    let words = String::from_utf8_lossy(&output.stderr);
    Err(BackupError(format!("{}: {}", output.exit, words.trim())))
}

/// A shell script that prepares the parts and describes them as JSON.
fn prepare(taken: &Taken<'_>) -> String {
    let prepare = shell::file(
        include_str!("take/prepare.sh"),
        &[("kb_drafts", &DRAFTS), ("kb_new", &format!("{DRAFTS}/{}", taken.name))],
    );
    shell::with_library(&[snapshot::parts(taken.etcd, taken.images, taken.node), prepare].join("\n"))
}

/// Lets the node sign the manifest, so that the CA's key stays there.
async fn sign(connection: &dyn Effect, taken: &Taken<'_>, manifest: &Manifest) -> Result<Head, BackupError> {
    let manifest = serde_json::to_vec_pretty(manifest).expect("a manifest is JSON");
    let said = run(connection, &signing(taken, &manifest), Duration::from_secs(60)).await?;
    let broken = || BackupError(format!("{} returned an invalid signature", taken.node.name));
    let end = said.iter().position(|byte| *byte == b'\n').ok_or_else(broken)?;
    let signature = BASE64_STANDARD.decode(&said[..end]).map_err(|_| broken())?;
    Ok(Head { manifest, signature, signer: said[end + 1..].to_vec() })
}

/// A shell script that signs the manifest and prints the signature as a line of base64, followed by the public key.
fn signing(taken: &Taken<'_>, manifest: &[u8]) -> String {
    let sign = shell::file(
        include_str!("take/sign.sh"),
        &[
            ("kb_new", &format!("{DRAFTS}/{}", taken.name)),
            ("kb_manifest", &MANIFEST),
            ("kb_signature", &SIGNATURE),
            ("kb_signer", &SIGNER),
        ],
    );
    [shell::function("kb_print_manifest", &print_bytes(manifest, "")), snapshot::sign(), sign].join("\n")
}

fn fetch(taken: &Taken<'_>, part: PartName, offset: u64) -> String {
    let path = quote(&format!("{DRAFTS}/{}/{part}", taken.name));
    format!("tail -c +{} {path} | head -c {CHUNK}", offset + 1)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::spec::node::Role;

    #[test]
    fn scripts_are_valid_shell() {
        let node = NodeSpec::new("cp1".parse().unwrap(), "10.0.0.11".parse().unwrap(), Role::ControlPlane);
        let taken = Taken {
            cluster: &"lab".parse().unwrap(),
            id: Hex([1; 16]),
            kubernetes: KubeVersion::new(30, 14),
            node: &node,
            etcd: EtcdLayout::Stacked,
            images: &ImageRepository::default(),
            at: String::new(),
            name: "20261121-190000-abcd".into(),
            recipients: &[],
            control_planes: Vec::new(),
            keys: Vec::new(),
            fixed: BTreeMap::new(),
            ca: &[],
        };
        for script in [prepare(&taken), signing(&taken, b"{}"), fetch(&taken, PartName::Snapshot, 8 << 20)] {
            let checked = std::process::Command::new("/bin/sh").args(["-n", "-c", &wrap(&script)]).status();
            assert!(checked.unwrap().success(), "{script}");
        }
    }
}
