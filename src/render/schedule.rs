//! Scheduled backups: the script on control planes, and the service and timer that run it.
//!
//! The archives are the same as those of the command `backup`: the manifest is signed with the key of the cluster's CA, and
//! `age` encrypts the archive on the node, which can't decrypt it. Each control plane takes and keeps its own, so any surviving
//! one is enough.

use serde_json::json;

use super::{HEADER, proxy, s3, snapshot};
use crate::{
    model::{
        spec::{cluster::ClusterSpec, node::NodeSpec},
        storage::{
            backup::{AgeRecipient, ArchiveName, MANIFEST, PartName, SCHEMA, SIGNATURE, SIGNER, Schedule},
            s3::S3Spec,
        },
    },
    shell,
};

/// The folder of the archives and of the results of the last attempts. Readable by root only.
pub const FOLDER: &str = "/var/lib/kbootstrap/backup/scheduled";
/// The suffix of all archives.
pub const SUFFIX: &str = ArchiveName::SUFFIX;
/// One line about the last successful backup: Unix time, name, revision, keys.
pub const GOOD: &str = "/var/lib/kbootstrap/backup/scheduled/last-good";
/// A line for each archive: its name, and the [origin](snapshot::origin) of its data.
pub const ORIGINS: &str = "/var/lib/kbootstrap/backup/scheduled/origins";
/// The cluster's id and the origin of its data at the last successful backup. A restore deletes it.
pub const EXPECTED: &str = "/var/lib/kbootstrap/backup/scheduled/last-origin";
/// Why the last attempt failed: Unix time and message. It is written to memory first, because the disk may be full.
pub const FAILURES: [&str; 2] = ["/run/kube-backup/failure", "/var/lib/kbootstrap/backup/scheduled/last-failure"];

pub const SCRIPT_PATH: &str = "/etc/kbootstrap/backup.sh";
// Not `kbootstrap-…`: units with that prefix are work of a run, and the next run waits for them.
pub const SERVICE: &str = "kube-backup.service";
pub const SERVICE_PATH: &str = "/etc/systemd/system/kube-backup.service";
pub const TIMER: &str = "kube-backup.timer";
pub const TIMER_PATH: &str = "/etc/systemd/system/kube-backup.timer";

/// The script of one control plane.
pub fn script(spec: &ClusterSpec, node: &NodeSpec, schedule: &Schedule) -> String {
    let machines: Vec<serde_json::Value> = spec
        .control_planes()
        .map(|node| json!({ "name": node.name.as_str(), "address": node.address.to_string() }))
        .collect();
    let recipients: Vec<&str> = spec.backup.recipients.iter().map(AgeRecipient::as_str).collect();
    let files: Vec<&str> =
        [MANIFEST, SIGNATURE, SIGNER].into_iter().chain(PartName::ALL.map(PartName::as_str)).collect();
    let back_up = shell::file(
        include_str!("schedule/backup.sh"),
        &[
            ("kb_folder", &FOLDER),
            ("kb_good", &GOOD),
            ("kb_failure", &FAILURES[0]),
            ("kb_kept_failure", &FAILURES[1]),
            ("kb_lock", &snapshot::LOCK),
            ("kb_draft", &snapshot::draft(spec.etcd)),
            ("kb_identity", &super::identity::PATH),
            ("kb_origins", &ORIGINS),
            ("kb_expected", &EXPECTED),
            ("kb_manifest", &MANIFEST),
            ("kb_schema", &SCHEMA),
            ("kb_cluster", &spec.name),
            ("kb_node", &node.name),
            ("kb_control_planes", &serde_json::Value::from(machines)),
            ("kb_fixed", &serde_json::to_string(&spec.stored()).expect("texts are JSON")),
            ("kb_files", &files.join(" ")),
            ("kb_recipients", &recipients.join(" ")),
            ("kb_suffix", &SUFFIX),
            ("kb_suffix_pattern", &SUFFIX.replace('.', "\\.")),
            ("kb_keep", &schedule.keep),
        ],
    );
    let mut parts = vec![
        snapshot::origin(spec.etcd, node),
        snapshot::parts(spec.etcd, &spec.image_repository, node),
        snapshot::sign(),
        back_up,
    ];
    parts.extend(spec.backup.s3.as_ref().map(|s3| proxy::exports(spec) + &send(s3, node)));
    ["#!/bin/sh\n", HEADER, &shell::with_library(&parts.join("\n")), "\n"].concat()
}

/// The part of the script that uploads archives.
fn send(s3: &S3Spec, node: &NodeSpec) -> String {
    [s3::upload(s3, node).as_str(), include_str!("schedule/send.sh").trim_end()].join("\n")
}

/// `kube-backup.service`. A failed backup is retried every half hour, which is enough for a restarting member or an upgrade.
/// There is no start limit, because systemd would otherwise refuse manual starts without any record of the missing backup.
pub fn service() -> String {
    format!(
        "{HEADER}\
[Unit]
Description=Encrypted backup of the cluster, kept on this control plane
After=network.target containerd.service kubelet.service
StartLimitIntervalSec=0

[Service]
Type=oneshot
ExecStart=/bin/sh {SCRIPT_PATH}
ExecStopPost=/bin/sh {SCRIPT_PATH} ended
Restart=on-failure
RestartSec=30min
TimeoutStartSec=1h
RuntimeDirectory=kube-backup
RuntimeDirectoryMode=0700
RuntimeDirectoryPreserve=yes
UMask=0077
Nice=10
IOSchedulingPriority=7
NoNewPrivileges=yes
"
    )
}

/// `kube-backup.timer`. Each machine has its own fixed delay of up to a quarter of an hour, so that not all members write a
/// snapshot at the same time. If a machine was off at the scheduled time, it catches up later.
pub fn timer(schedule: &Schedule) -> String {
    timer_for("the cluster", schedule)
}

pub(super) fn timer_for(what: &str, schedule: &Schedule) -> String {
    format!(
        "{HEADER}\
[Unit]
Description=When backups of {what} are taken

[Timer]
OnCalendar={}
RandomizedDelaySec=15min
FixedRandomDelay=yes
Persistent=yes

[Install]
WantedBy=timers.target
",
        schedule.calendar
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::render::sample;

    fn scheduled() -> (ClusterSpec, Schedule) {
        let mut spec = sample::cluster();
        let schedule = Schedule { calendar: "daily".parse().unwrap(), keep: 7 };
        let recipient = "age1example0example0example0example0example0example0qqqq4ds6jr";
        spec.backup.recipients = vec![recipient.parse().unwrap()];
        spec.backup.schedule = Some(schedule.clone());
        (spec, schedule)
    }

    #[test]
    fn script_of_a_control_plane() {
        let (spec, schedule) = scheduled();
        let text = script(&spec, &spec.nodes[1], &schedule);
        let understood = std::process::Command::new("/bin/sh").args(["-n", "-c", &text]).status();
        assert!(understood.unwrap().success(), "{text}");
        insta::assert_snapshot!(text);
    }

    #[test]
    fn upload_script() {
        let (mut spec, schedule) = scheduled();
        spec.backup.s3 = Some(S3Spec {
            endpoint: "https://s3.example.com:9000".parse().unwrap(),
            bucket: "backups".parse().unwrap(),
            region: "us-east-1".parse().unwrap(),
            prefix: "clusters/".parse().unwrap(),
            credentials: "/home/operator/.aws/credentials".into(),
            digest: None,
        });
        let text = script(&spec, &spec.nodes[0], &schedule);
        let understood = std::process::Command::new("/bin/sh").args(["-n", "-c", &text]).status();
        assert!(understood.unwrap().success(), "{text}");
        assert!(!text.contains("/home/operator"));
        insta::assert_snapshot!(send(spec.backup.s3.as_ref().unwrap(), &spec.nodes[0]));
    }

    #[test]
    fn units() {
        insta::assert_snapshot!(format!("{}\n{}", service(), timer(&scheduled().1)));
    }
}
