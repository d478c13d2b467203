//! Verifies the host key.

use std::path::{Path, PathBuf};
use std::time::SystemTime;

use russh::keys::{Algorithm, Certificate, EcdsaCurve, HashAlg, PublicKey, PublicKeyOrCertificate};

use crate::model::ssh::SshTarget;
use crate::transport::Cause;

use super::known_hosts::{Record, Verdict};
use super::{host_certificate, record};

/// Checks one host's key against the inventory and the known_hosts files of its target.
#[derive(Debug)]
pub(super) struct Verifier {
    /// The host as written in known_hosts.
    host: String,
    /// The host as written in its certificate.
    principal: String,
    record: Record,
    /// Where to record unknown keys; `None` to refuse them.
    accept_into: Option<PathBuf>,
    /// The command that prints the host's keys, for hints.
    keyscan: Box<str>,
}

impl Verifier {
    /// Reads the files' entries for the host. Missing files are skipped.
    pub(super) async fn load(target: &SshTarget) -> Result<Self, Cause> {
        let host = target.known_as();
        let mut record = Record::of(&target.host_keys);
        for path in &target.known_hosts {
            match tokio::fs::read(path).await {
                Ok(text) => record.read(&host, path, &text),
                Err(error) if error.kind() == std::io::ErrorKind::NotFound => {}
                Err(error) => return Err(unusable(path, &error)),
            }
        }
        for note in &record.notes {
            tracing::warn!(host, "{note}");
        }
        let accept_into = target.known_hosts.first().filter(|_| target.accept_new_host_keys).cloned();
        let principal = target.host_key_alias.clone().unwrap_or_else(|| target.host.clone());
        Ok(Self { host, principal, record, accept_into, keyscan: keyscan(target).into() })
    }

    /// Host key algorithms to offer, with the types of recorded keys first, so that the server uses such a key if it has one.
    ///
    /// The others are offered too: a host that no longer has its recorded key then presents its new one and is refused with its
    /// fingerprint, instead of with "no common algorithm". `ssh-rsa` with SHA-1 is never offered.
    pub(super) fn algorithms(&self) -> Vec<Algorithm> {
        let mut all = vec![
            Algorithm::Ed25519,
            Algorithm::Ecdsa { curve: EcdsaCurve::NistP256 },
            Algorithm::Ecdsa { curve: EcdsaCurve::NistP384 },
            Algorithm::Ecdsa { curve: EcdsaCurve::NistP521 },
            Algorithm::Rsa { hash: Some(HashAlg::Sha512) },
            Algorithm::Rsa { hash: Some(HashAlg::Sha256) },
        ];
        all.sort_by_key(|algorithm| !self.is_recorded(algorithm));
        all
    }

    /// The algorithms for which to ask for a certificate; none if no CA is trusted for the host.
    ///
    /// If the host has recorded keys, only their types: with another CA's certificate for a key of a different type, a known host
    /// would look changed.
    pub(super) fn certificate_algorithms(&self) -> Vec<Algorithm> {
        let is_new = self.record.algorithms().next().is_none();
        let mut all = if self.record.cas().is_empty() { Vec::new() } else { self.algorithms() };
        all.retain(|algorithm| is_new || self.is_recorded(algorithm));
        all
    }

    fn is_recorded(&self, algorithm: &Algorithm) -> bool {
        let key_type = if algorithm.clone().is_rsa() { "ssh-rsa" } else { algorithm.as_str() };
        self.record.algorithms().any(|recorded| recorded == key_type)
    }

    /// Accepts or refuses the key of the host. As for `ssh`, a key with an invalid certificate counts like one without any.
    pub(super) async fn verify(&self, offered: &PublicKeyOrCertificate) -> Result<(), Cause> {
        let key = offered.public_key();
        let blob = blob_of(&key)?;
        let mut verdict = self.record.judge(&blob);
        if let Some(certificate) = offered.certificate() {
            verdict = self.with_certificate(verdict, certificate)?;
        }
        match (verdict, &self.accept_into) {
            (Verdict::Unknown, Some(path)) => {
                let (path, host, line) = (path.clone(), self.host.clone(), blob.clone());
                let algorithm = key.algorithm().as_str().to_owned();
                let recorded = tokio::task::spawn_blocking(move || {
                    record::add(&path, &host, &algorithm, &line).map_err(|error| unusable(&path, &error))
                });
                let verdict = recorded.await.map_err(|error| Cause::Handshake { message: error.to_string() })??;
                self.refuse_unless_known(verdict, &key)
            }
            (verdict, _) => self.refuse_unless_known(verdict, &key),
        }
    }

    /// What a certificate changes about the verdict on its key.
    fn with_certificate(&self, verdict: Verdict, certificate: &Certificate) -> Result<Verdict, Cause> {
        let ca = blob_of(&certificate.signature_key().clone().into())?;
        if let Some(at) = self.record.revoked_at(&ca) {
            return Ok(Verdict::Revoked(at.to_owned()));
        }
        if matches!(verdict, Verdict::Known | Verdict::Revoked(_)) {
            return Ok(verdict);
        }
        let now = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_secs();
        let checked = match self.record.cas().iter().any(|trusted| trusted.blob == ca) {
            true => host_certificate::check(certificate, &self.principal, now),
            false => Err("is from a CA that known_hosts doesn't have for it".to_owned()),
        };
        let Err(why) = checked else { return Ok(Verdict::Known) };
        tracing::warn!("the SSH certificate of {} {why}", self.host);
        Ok(verdict)
    }

    fn refuse_unless_known(&self, verdict: Verdict, key: &PublicKey) -> Result<(), Cause> {
        let host = self.host.clone();
        let fingerprint = key.fingerprint(HashAlg::Sha256).to_string();
        let algorithm = key.algorithm().as_str().to_owned();
        let keyscan = self.keyscan.clone();
        Err(match verdict {
            Verdict::Known => return Ok(()),
            Verdict::Unknown => Cause::HostKeyUnknown { host, fingerprint, algorithm, keyscan },
            Verdict::Changed(at) => Cause::HostKeyChanged { host, fingerprint, algorithm, known_at: at, keyscan },
            Verdict::Revoked(at) => Cause::HostKeyRevoked { host, fingerprint, algorithm, known_at: at },
        })
    }
}

fn blob_of(key: &PublicKey) -> Result<Vec<u8>, Cause> {
    key.to_bytes().map_err(|error| Cause::Handshake { message: error.to_string() })
}

/// `ssh-keyscan` can't use a jump host, so it must run there.
fn keyscan(target: &SshTarget) -> String {
    let port = if target.port == 22 { String::new() } else { format!("-p {} ", target.port) };
    let scan = format!("ssh-keyscan {port}{}", target.host);
    let jump = target.jump.as_ref().map(|jump| format!("ssh {} ", jump.arguments())).unwrap_or_default();
    let rename = target.host_key_alias.as_ref().map(|alias| format!(" | sed -E 's/^[^# ]+/{alias}/'"));
    format!("{jump}{scan}{}", rename.unwrap_or_default())
}

fn unusable(path: &Path, error: &std::io::Error) -> Cause {
    Cause::KnownHosts { path: path.into(), message: error.to_string() }
}
