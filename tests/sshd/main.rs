//! Tests the SSH transport against a real OpenSSH server on loopback.
//!
//! Each test starts its own server, with its own keys and configuration. `hostile` starts clusters of malicious machines
//! and runs the program against them. The tests need root and the Debian packages openssh-server, openssh-client and sudo.

mod api;
mod hostile;
mod server;

mod backups;
mod bulk;
mod confirm;
mod exec;
mod expired;
mod faults;
mod host_certificates;
mod host_keys;
mod hostile_text;
mod init;
mod jump;
mod kubeconfig;
mod lies;
mod login;
mod manifests;
mod preflight;
mod scripts;
mod scripts_of_a_plan;
mod sessions;
mod shells;
mod status;
mod sudo;
mod trips;
mod witness;
