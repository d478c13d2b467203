//! Backups of volumes: each node saves the folders of its volumes with restic, to one repository in the bucket.
//!
//! A snapshot has the name of its PersistentVolume as host, so that its history continues on another node. Its tags have what a
//! new PersistentVolume needs.

use super::{HEADER, proxy, schedule};
use crate::{
    model::{
        spec::{cluster::ClusterSpec, node::NodeSpec},
        storage::{
            s3::S3Spec,
            volume::{Exception, PROVISIONER, VolumeBackups},
        },
    },
    shell,
};

/// It has the access key, which no backup of the cluster may have, and the results of the last attempts.
pub const FOLDER: &str = "/var/lib/kbootstrap/volumes";
pub const KEY_PATH: &str = "/var/lib/kbootstrap/volumes/s3";
/// Backups of the cluster have it.
pub const PASSWORD_PATH: &str = "/etc/kbootstrap/volumes-password";
/// The last run that saved all volumes: Unix time, and their number.
pub const GOOD: &str = "/var/lib/kbootstrap/volumes/last-good";
/// Like [`schedule::FAILURES`].
pub const FAILURES: [&str; 2] = ["/run/kube-volume-backup/failure", "/var/lib/kbootstrap/volumes/last-failure"];
/// The same for a run that hasn't succeeded yet. Only this is left after a power failure.
pub const STARTED: &str = "/var/lib/kbootstrap/volumes/started";
/// For each volume, when it was saved by a run that has failed for others.
pub const SAVED: &str = "/var/lib/kbootstrap/volumes/saved";
pub const CACHE: &str = "/var/cache/kube-volume-backup";

/// Runs restic on the repository.
pub const RESTIC_PATH: &str = "/etc/kbootstrap/restic";
pub const SCRIPT_PATH: &str = "/etc/kbootstrap/volume-backup.sh";
pub const SERVICE: &str = "kube-volume-backup.service";
pub const SERVICE_PATH: &str = "/etc/systemd/system/kube-volume-backup.service";
pub const TIMER: &str = "kube-volume-backup.timer";
pub const TIMER_PATH: &str = "/etc/systemd/system/kube-volume-backup.timer";

/// The program at [`RESTIC_PATH`].
pub fn restic(spec: &ClusterSpec, s3: &S3Spec) -> String {
    let repository = format!("s3:{}/{}/{}volumes/{}", s3.endpoint, s3.bucket, s3.prefix, spec.name);
    let run = shell::file(
        include_str!("volumes/restic.sh"),
        &[
            ("kb_repository", &repository),
            ("kb_region", &s3.region),
            ("kb_key", &KEY_PATH),
            ("kb_password", &PASSWORD_PATH),
            ("kb_cache", &CACHE),
        ],
    );
    ["#!/bin/sh\n", HEADER, &proxy::exports(spec), &run, "\n"].concat()
}

/// Shell functions that call the program at this path.
pub fn functions(restic: &str) -> String {
    shell::file(include_str!("volumes/functions.sh"), &[("kb_restic", &restic)]) + "\n"
}

/// The script of one node.
pub fn script(node: &NodeSpec, backups: &VolumeBackups) -> String {
    let except: Vec<&str> = backups.except.iter().map(Exception::as_str).collect();
    let back_up = shell::file(
        include_str!("volumes/backup.sh"),
        &[
            ("kb_node", &node.name),
            ("kb_provisioner", &PROVISIONER),
            ("kb_except", &except.join(" ")),
            ("kb_keep", &backups.schedule.keep),
            ("kb_calendar", &backups.schedule.calendar),
            ("kb_timer", &TIMER_PATH),
            ("kb_started", &STARTED),
            ("kb_saved", &SAVED),
            ("kb_good", &GOOD),
            ("kb_failure", &FAILURES[0]),
            ("kb_kept_failure", &FAILURES[1]),
        ],
    );
    ["#!/bin/sh\n", HEADER, &shell::with_library(&(functions(RESTIC_PATH) + &back_up)), "\n"].concat()
}

/// It's repeated like [a backup of the cluster](schedule::service).
pub fn service() -> String {
    format!(
        "{HEADER}\
[Unit]
Description=Encrypted backup of the volumes on this node
After=network-online.target kubelet.service
StartLimitIntervalSec=0

[Service]
Type=oneshot
ExecStart=/bin/sh {SCRIPT_PATH}
ExecStopPost=/bin/sh {SCRIPT_PATH} ended
Restart=on-failure
RestartSec=30min
TimeoutStartSec=24h
# restic removes its locks only on this signal.
KillSignal=SIGINT
RuntimeDirectory=kube-volume-backup
RuntimeDirectoryMode=0700
RuntimeDirectoryPreserve=yes
UMask=0077
Nice=10
IOSchedulingPriority=7
NoNewPrivileges=yes
"
    )
}

pub fn timer(backups: &VolumeBackups) -> String {
    schedule::timer_for("volumes", &backups.schedule)
}

#[cfg(test)]
pub mod tests;
