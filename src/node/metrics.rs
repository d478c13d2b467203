//! What the component `monitoring` has on hosts: metrics that no pod could read without the cluster's keys.

use super::certificates;
use crate::{
    render::{HEADER, schedule, volumes},
    shell,
};

// Not `kbootstrap-…`: units with that prefix are work of a run, and the next run waits for them.
pub const UNIT: &str = "kube-metrics.service";
pub const UNIT_PATH: &str = "/etc/systemd/system/kube-metrics.service";

/// The script that the unit runs every minute.
pub fn script() -> String {
    let backups = |name: &str, timer: &str, good: &str, failures: [&str; 2]| {
        format!("kb_backups {}", shell::words([name, timer, good, failures[0], failures[1]]))
    };
    let backups = [
        backups("backup", schedule::TIMER_PATH, schedule::GOOD, schedule::FAILURES),
        backups("volume_backup", volumes::TIMER_PATH, volumes::GOOD, volumes::FAILURES),
    ];
    let list = shell::function("kb_certificates", &certificates::script());
    let write = shell::with_library(&shell::file(WRITE, &[("kb_metrics", &"/run/kube-metrics/kbootstrap.prom")]));
    ["#!/bin/sh\n", HEADER, &list, &shell::function("kb_all_backups", &backups.join("\n")), &write, "\n"].concat()
}

const WRITE: &str = include_str!("metrics/write.sh");

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::step::testing::{programs, sh_with};

    fn certificate(year: i32) -> String {
        let mut params = rcgen::CertificateParams::default();
        params.not_after = rcgen::date_time_ymd(year, 1, 1);
        params.self_signed(&rcgen::KeyPair::generate().unwrap()).unwrap().pem()
    }

    #[test]
    fn certificates_and_backups_become_metrics() {
        let folder = tempfile::tempdir().unwrap();
        let at = |name: &str| folder.path().join(name).display().to_string();
        let path = programs(folder.path(), &[("systemd-analyze", "echo \"  Next elapse: @$((${2#*@} + 60))\"")]);
        let listed =
            format!("unfinished\n@@ /a.crt\n{}{}@@ /b \".crt\n{0}@@ /c.crt\n", certificate(2033), certificate(2030));
        fs::write(at("listed"), listed).unwrap();
        let backups = format!("kb_backups backup {} {} {}", at("timer"), at("good"), at("bad"));
        let script = shell::function("kb_certificates", &format!("cat {}", at("listed")))
            + &shell::function("kb_all_backups", &backups)
            + &shell::with_library(&shell::file(WRITE, &[("kb_metrics", &at("out"))]));
        let metrics = || {
            sh_with(&script, &[("PATH", &path)]).unwrap();
            let all = fs::read_to_string(at("out")).unwrap();
            let lines = all.lines().filter(|line| !line.starts_with("kbootstrap_metrics_timestamp"));
            lines.map(|line| line.replace("kbootstrap_", "").replace("_timestamp_seconds", "")).collect::<Vec<_>>()
        };
        let expiry =
            [r#"certificate_expiry{path="/a.crt"} 1893456000"#, r#"certificate_expiry{path="/b__.crt"} 1988150400"#];
        assert_eq!(metrics(), expiry, "no backups without a schedule");
        fs::write(at("timer"), "[Timer]\nOnCalendar=daily\n").unwrap();
        fs::write(at("good"), "1000 lab.age 1 2\n").unwrap();
        assert_eq!(metrics()[2..], ["backup_failed 0", "backup_success 1000", "backup_due 1060"]);
        fs::write(at("bad"), "").unwrap();
        assert_eq!(metrics()[2], "backup_failed 1");
    }
}
