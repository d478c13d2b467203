//! `kbootstrap certs status`: every certificate on every node, when it expires, and what uses it.

use std::{collections::BTreeMap, str::FromStr};

use clap::Args;
use time::{Duration, OffsetDateTime};

use crate::{
    cli::{Format, Machines, Output, prepare, reach},
    engine::Failure,
    error::ExitStatus,
    gather::{self, Ask, Target},
    model::{spec::etcd::EtcdLayout, state::observe::Observation, value::invalid::Invalid},
    node::certificates::{self, ASKED},
    ui::{self, CertificateRow},
};

/// Show all certificates, when they expire, and what uses them
///
/// Works over SSH only, even if everything has expired. The exit status is 1 if a certificate has expired or expires within
/// --fail-under, and 4 if a node can't be reached.
#[derive(Debug, Args)]
#[command(after_help = "Example: kbootstrap certs status --fail-under 30d")]
pub struct Status {
    #[command(flatten)]
    machines: Machines,

    /// Fail if a certificate expires sooner than this, in days (30d) or hours (12h)
    #[arg(long, value_name = "TIME", default_value = "0h")]
    fail_under: Left,
}

/// Remaining time, in days or hours.
#[derive(Debug, Clone, Copy)]
struct Left(Duration);

impl FromStr for Left {
    type Err = Invalid;

    fn from_str(text: &str) -> Result<Self, Invalid> {
        let refused = || {
            Invalid::new(format!("`{}` isn't a duration", text.escape_debug()))
                .hint("use days such as 30d, or hours such as 12h")
        };
        let (number, hours) = match (text.strip_suffix('d'), text.strip_suffix('h')) {
            (Some(days), _) => (days, 24),
            (None, Some(hours)) => (hours, 1),
            (None, None) => return Err(refused()),
        };
        let number: u32 = number.parse().map_err(|_| refused())?;
        Ok(Self(Duration::hours(i64::from(number) * hours)))
    }
}

/// What uses the certificate in a file.
fn user(path: &str) -> &'static str {
    let path = path.strip_prefix("/etc/kubernetes/").unwrap_or(path);
    if path == EtcdLayout::Service.ca_certificate() {
        return "CA of etcd, for its member";
    }
    if path == EtcdLayout::Service.client_certificate().0 {
        return "etcd, for clients and other members";
    }
    match path {
        "pki/ca.crt" => "CA of servers, users and kubelets",
        "pki/front-proxy-ca.crt" => "CA of the aggregation layer",
        "pki/etcd/ca.crt" => "CA of etcd",
        "pki/apiserver.crt" => "API server, as server",
        "pki/apiserver-kubelet-client.crt" => "API server, as client of kubelets",
        "pki/apiserver-etcd-client.crt" => "API server, as client of etcd",
        "pki/front-proxy-client.crt" => "API server, as client of API extensions",
        "pki/etcd/server.crt" => "etcd, for clients",
        "pki/etcd/peer.crt" => "etcd, for other members",
        "pki/etcd/healthcheck-client.crt" => "health checks of etcd",
        "admin.conf" => "administrators",
        "super-admin.conf" => "administrators, without RBAC checks",
        "controller-manager.conf" => "controller manager",
        "scheduler.conf" => "scheduler",
        "kubelet.conf" => "kubelet, for its first start",
        "/var/lib/kubelet/pki/kubelet.crt" => "kubelet, as server",
        "/var/lib/kubelet/pki/kubelet-client-current.pem" => "kubelet, as client; renewed automatically",
        "/var/lib/kubelet/pki/kubelet-server-current.pem" => "kubelet, as server; renewed automatically",
        _ => "",
    }
}

impl Status {
    pub async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        let spec = self.machines.inventory.spec()?;
        let password = prepare::sudo_password(&spec, &self.machines.inventory)?;
        let read = [certificates::read()];
        let targets = spec.nodes.iter().map(|node| Target {
            name: node.name.clone(),
            ssh: reach::target(node, self.machines.accept_new_host_keys, password.as_ref()),
            ask: Ask::new(&read),
            keep: false,
        });
        let gathered = gather::observe(reach::connector(), targets.collect()).await;
        let now = OffsetDateTime::now_utc();
        let (mut rows, mut silent) = (Vec::new(), BTreeMap::new());
        for node in &spec.nodes {
            match &gathered[&node.name].observation {
                Observation::Seen(seen) => {
                    let said = seen.commands.get(ASKED).map(|answer| answer.stdout.as_slice()).unwrap_or_default();
                    rows.extend(files(node.name.as_str(), said, now));
                }
                Observation::Unknown { error, .. } => drop(silent.insert(node.name.to_string(), error.clone())),
            }
        }
        match output.format() {
            Format::Human => {
                output.result(&ui::certificates(&rows, &silent, output.paint()))?;
                output.hint(gathered.values().map(|node| &node.observation));
            }
            Format::Json => output.document(&ui::json::certificates(&rows, &silent))?,
        }
        let short = |row: &CertificateRow| match (row.until, &row.problem) {
            (Some(until), None) => until - now < self.fail_under.0.max(Duration::SECOND),
            _ => true,
        };
        Ok(match (rows.iter().any(short), silent.is_empty()) {
            (true, _) => ExitStatus::Failed,
            (false, false) => ExitStatus::Partial,
            (false, true) => ExitStatus::Done,
        })
    }
}

/// One row per file of a node's answer. If a file has several certificates, the row shows the first to expire.
pub(super) fn files(node: &str, said: &[u8], now: OffsetDateTime) -> Vec<CertificateRow> {
    let text = String::from_utf8_lossy(said);
    let mut rows = Vec::new();
    for (path, first) in certificates::files(&text) {
        let mut row = CertificateRow {
            node: node.to_owned(),
            path: path.to_owned(),
            user: user(path),
            ..CertificateRow::default()
        };
        match first {
            Ok(first) => {
                row.days = Some((first.not_after - now).whole_days());
                row.until = Some(first.not_after);
                row.serial = first.serial;
                row.issuer = first.issuer;
                row.subject = first.subject;
                row.ca = first.ca;
                row.expired = first.not_after <= now;
            }
            Err(why) => row.problem = Some(why),
        }
        rows.push(row);
    }
    rows
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn script_is_valid_shell() {
        let checked = std::process::Command::new("/bin/sh").args(["-n", "-c", &certificates::script()]).status();
        assert!(checked.unwrap().success());
    }

    #[test]
    fn limit_is_in_days_or_hours() {
        let of = |text: &str| text.parse::<Left>().map(|left| left.0.whole_hours());
        assert_eq!((of("30d").unwrap(), of("12h").unwrap()), (720, 12));
        for bad in ["", "30", "d", "-1d", "1w"] {
            assert!(of(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn files_without_certificates_are_reported() {
        let rows = files("cp1", b"@@ /etc/kubernetes/pki/ca.crt\n@@ /x\nno pem\n", OffsetDateTime::UNIX_EPOCH);
        assert_eq!(rows.len(), 2);
        assert!(rows.iter().all(|row| row.problem.is_some() && row.until.is_none()));
        assert_eq!(rows[0].user, "CA of servers, users and kubelets");
    }
}
