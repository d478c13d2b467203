//! Verifies the host key.

use std::path::{Path, PathBuf};
use std::time::SystemTime;

use russh::keys::{Algorithm, Certificate, EcdsaCurve, HashAlg, PublicKey, PublicKeyOrCertificate};

use crate::input;
use crate::model::connection::ssh::SshTarget;
use crate::shell;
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
    /// The command that records the host's keys, or prints them for the inventory.
    keyscan: Box<str>,
}

impl Verifier {
    /// Reads the files' entries for the host. Missing files are skipped.
    pub(super) async fn load(target: &SshTarget) -> Result<Self, Cause> {
        let host = target.known_as();
        let mut record = Record::of(&target.host_keys);
        for path in &target.known_hosts {
            let own = path.clone();
            // As bytes, like ssh: an invalid one spoils only its line.
            let bytes = tokio::task::spawn_blocking(move || input::bytes(&own, input::GENERATED)).await;
            match bytes.unwrap_or_else(|error| Err(std::io::Error::other(error).into())) {
                Ok(text) => record.read(&host, path, &text),
                Err(error) if error.is_missing() => {}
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

    /// Accepts or refuses the key of the host. As for `ssh`, a recorded key needs no valid certificate.
    pub(super) async fn verify(&self, offered: &PublicKeyOrCertificate) -> Result<(), Cause> {
        let key = offered.public_key();
        let blob = blob_of(&key)?;
        let mut verdict = self.record.judge(&blob);
        let mut certified = Err("it has no certificate".to_owned());
        if let Some(certificate) = offered.certificate() {
            let ca = blob_of(&certificate.signature_key().clone().into())?;
            verdict = self.record.revoked_at(&ca).map_or(verdict, |at| Verdict::Revoked(at.to_owned()));
            certified = self.check(certificate, &ca).map_err(|why| format!("its certificate {why}"));
        }
        match (verdict, certified, &self.accept_into) {
            (Verdict::Unknown | Verdict::Changed(_), Ok(()), _) => Ok(()),
            // Certified keys aren't recorded. If new ones were accepted here, they could replace those in every run.
            (Verdict::Unknown, Err(why), _) if !self.record.cas().is_empty() => Err(Cause::HostKeyUncertified {
                host: self.host.clone(),
                fingerprint: key.fingerprint(HashAlg::Sha256).to_string(),
                why,
                keyscan: self.keyscan.clone(),
            }),
            (Verdict::Unknown, _, Some(path)) => {
                let (path, host, line) = (path.clone(), self.host.clone(), blob.clone());
                let algorithm = key.algorithm().as_str().to_owned();
                let recorded = tokio::task::spawn_blocking(move || {
                    record::add(&path, &host, &algorithm, &line).map_err(|error| unusable(&path, &error))
                });
                let verdict = recorded.await.map_err(|error| Cause::Handshake { message: error.to_string() })??;
                self.refuse_unless_known(verdict, &key)
            }
            (verdict, ..) => self.refuse_unless_known(verdict, &key),
        }
    }

    /// Checks a certificate that claims to be from `ca`.
    fn check(&self, certificate: &Certificate, ca: &[u8]) -> Result<(), String> {
        if self.record.cas().iter().all(|trusted| trusted.blob != ca) {
            return Err("is from another CA".to_owned());
        }
        let now = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_secs();
        host_certificate::check(certificate, &self.principal, now)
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
    let file = target.known_hosts.first().filter(|_| target.host_keys.is_empty());
    let append = file.map(|file| format!(" >> {}", shell::quote(&file.display().to_string())));
    format!("{jump}{scan}{}{}", rename.unwrap_or_default(), append.unwrap_or_default())
}

fn unusable(path: &Path, error: &dyn std::error::Error) -> Cause {
    Cause::KnownHosts { path: path.into(), message: error.to_string() }
}
