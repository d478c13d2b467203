//! Public key authentication: named key files first, then the agent, then the default key files.

use std::path::PathBuf;
use std::sync::Arc;

use russh::AgentAuthError;
use russh::client::{AuthResult, Handle};
use russh::keys::agent::AgentIdentity;
use russh::keys::agent::client::AgentClient;
use russh::keys::{Certificate, HashAlg, PrivateKey, PrivateKeyWithHashAlg, PublicKey};
use tokio::net::UnixStream;

use crate::model::connection::ssh::{Agent, SshTarget};
use crate::transport::Cause;

use super::handler::{Handler, Seen};
use super::key_file::{self, KeyFile};

/// What has failed so far, on all connections to a machine.
#[derive(Default)]
pub(super) struct Failed {
    /// Each key that was tried or skipped, with the result.
    notes: Vec<String>,
    /// Keys and certificates that weren't accepted. The agent often has the same keys as the files, and each attempt counts for
    /// the server.
    refused: Vec<Vec<u8>>,
}

/// Logs in with a key that hasn't failed yet, or returns everything that was tried.
pub(super) async fn authenticate(
    handle: &mut Handle<Handler>,
    seen: &Seen,
    target: &SshTarget,
    failed: &mut Failed,
) -> Result<(), Cause> {
    let mut attempt = Login { handle, seen, user: &target.user, failed, named: Vec::new() };
    let done = attempt.files(&target.identity_files).await
        || attempt.agent(&target.agent, target.identities_only).await
        || attempt.files(&target.default_files).await;
    if done {
        return Ok(());
    }
    let farewell = seen.farewell();
    if attempt.handle.is_closed() && farewell.is_none() {
        return Err(seen.lost("the server closed the connection during login"));
    }
    // After too many keys, the server sends a message and closes the connection.
    let cut_off = farewell.is_some();
    let tried = failed.notes.iter().cloned().chain(farewell).collect();
    Err(Cause::Auth { user: target.user.clone(), tried, cut_off })
}

struct Login<'a> {
    handle: &'a mut Handle<Handler>,
    seen: &'a Seen,
    user: &'a str,
    failed: &'a mut Failed,
    /// Keys from files that only an agent can use. It tries them first.
    named: Vec<PublicKey>,
}

impl Login<'_> {
    /// Tries the key files in order. Returns true once one is accepted.
    async fn files(&mut self, paths: &[PathBuf]) -> bool {
        let mut certificates = Vec::new();
        for path in paths {
            let name = format!("key file {}", path.display());
            match key_file::load(path).await {
                Ok(KeyFile::Certificate(certificate)) => certificates.push(*certificate),
                Ok(KeyFile::Public(key, why)) => {
                    self.named.push(*key);
                    self.note(&format!("{name}: {why}"));
                }
                Ok(KeyFile::Private(key)) => {
                    certificates.extend(key_file::certificate(path).await);
                    if self.key(&name, key, &certificates).await {
                        return true;
                    }
                }
                Err(why) => {
                    self.note(&format!("{name}: {why}"));
                }
            }
        }
        false
    }

    /// Tries a private key, first with its certificates, then alone.
    async fn key(&mut self, name: &str, key: Arc<PrivateKey>, certificates: &[Certificate]) -> bool {
        let public = key.public_key().clone();
        for certificate in certificates.iter().filter(|certificate| certificate.public_key() == public.key_data()) {
            let name = format!("certificate of {name}");
            // russh signs RSA certificates only through an agent in a way that today's servers accept.
            if public.algorithm().is_rsa() {
                self.note(&format!("{name}: for RSA, it must be loaded into ssh-agent with its key (ssh-add)"));
                continue;
            }
            if !self.may_try(certificate.to_bytes()) {
                continue;
            }
            let result = self.handle.authenticate_openssh_cert(self.user, key.clone(), certificate.clone()).await;
            if self.accepted(&name, result.map_err(|error| error.to_string())) {
                return true;
            }
        }
        if !self.may_try(public.to_bytes()) {
            return false;
        }
        let hash = self.hash_for(&public).await;
        let result = self.handle.authenticate_publickey(self.user, PrivateKeyWithHashAlg::new(key, hash)).await;
        self.accepted(name, result.map_err(|error| error.to_string()))
    }

    /// Tries the agent's keys, or only those that are named by files. Returns true once one is accepted. A missing agent isn't an
    /// error.
    async fn agent(&mut self, agent: &Agent, only_named: bool) -> bool {
        let socket = match agent {
            Agent::Off => return false,
            Agent::Socket(path) => path.clone(),
            Agent::Environment => match std::env::var_os("SSH_AUTH_SOCK") {
                Some(path) if !path.is_empty() => path.into(),
                _ => return self.note("no ssh-agent: SSH_AUTH_SOCK is not set"),
            },
        };
        let mut agent = match AgentClient::connect_uds(&socket).await {
            Ok(agent) => agent,
            Err(error) => return self.note(&format!("ssh-agent at {}: {error}", socket.display())),
        };
        let mut keys = match agent.request_identities().await {
            Ok(keys) if keys.is_empty() => return self.note("ssh-agent has no keys"),
            Ok(keys) => keys,
            Err(error) => return self.note(&format!("ssh-agent at {}: {error}", socket.display())),
        };
        keys.retain(|key| !only_named || has(&self.named, &key.public_key()));
        keys.sort_by_key(|key| !has(&self.named, &key.public_key()));
        for key in keys {
            if self.agent_key(&mut agent, key).await {
                return true;
            }
        }
        false
    }

    async fn agent_key(&mut self, agent: &mut AgentClient<UnixStream>, key: AgentIdentity) -> bool {
        let bytes = match &key {
            AgentIdentity::PublicKey { key, .. } => key.to_bytes(),
            AgentIdentity::Certificate { certificate, .. } => certificate.to_bytes(),
        };
        if !self.may_try(bytes) {
            return false;
        }
        let public = key.public_key().into_owned();
        let hash = self.hash_for(&public).await;
        let name = format!("ssh-agent key {} {}", public.algorithm(), public.fingerprint(HashAlg::Sha256));
        let result: Result<AuthResult, AgentAuthError> = match key {
            AgentIdentity::PublicKey { key, .. } => {
                self.handle.authenticate_publickey_with(self.user, key, hash, agent).await
            }
            AgentIdentity::Certificate { certificate, .. } => {
                self.handle.authenticate_certificate_with(self.user, certificate, hash, agent).await
            }
        };
        self.accepted(&name, result.map_err(|error| error.to_string()))
    }

    /// Whether the connection is open, and this key or certificate is new. It then counts as refused.
    fn may_try<E>(&mut self, bytes: Result<Vec<u8>, E>) -> bool {
        let is_open = !self.handle.is_closed() && self.seen.farewell().is_none();
        let Some(bytes) = bytes.ok().filter(|bytes| is_open && !self.failed.refused.contains(bytes)) else {
            return false;
        };
        self.failed.refused.push(bytes);
        true
    }

    /// The hash for an RSA signature: the server's choice, or SHA-512. Other keys don't need one.
    async fn hash_for(&self, key: &PublicKey) -> Option<HashAlg> {
        if !key.algorithm().is_rsa() {
            return None;
        }
        let named = self.handle.best_supported_rsa_hash().await.ok().flatten().flatten();
        Some(named.unwrap_or(HashAlg::Sha512))
    }

    fn accepted(&mut self, name: &str, result: Result<AuthResult, String>) -> bool {
        let outcome = match result {
            Ok(AuthResult::Success) => return true,
            Ok(AuthResult::Failure { partial_success: true, remaining_methods }) => {
                format!("accepted, but the server also requires {remaining_methods:?}")
            }
            Ok(AuthResult::Failure { .. }) => "not accepted".into(),
            Err(error) => error,
        };
        self.note(&format!("{name}: {outcome}"))
    }

    /// Records a failed attempt. Always returns false.
    fn note(&mut self, outcome: &str) -> bool {
        if self.failed.notes.iter().all(|known| known != outcome) {
            self.failed.notes.push(outcome.into());
        }
        false
    }
}

/// Whether the key is in this list, whatever its comment is.
fn has(keys: &[PublicKey], key: &PublicKey) -> bool {
    keys.iter().any(|known| known.key_data() == key.key_data())
}
