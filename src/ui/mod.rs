//! Output for people and programs: progress bars, plain lines, plans and JSON. Results go to standard output, the rest to
//! standard error, both through [`mod@print`].

mod audit;
mod autoscale;
mod backups;
mod bars;
mod bytes;
mod certificates;
mod cost;
mod etcd;
mod facts;
pub mod json;
mod junit;
mod lines;
mod live;
mod logs;
mod markup;
mod online;
mod page;
mod paint;
mod plan;
mod platform;
mod preflight;
pub mod print;
mod report;
mod sarif;
mod scan;
mod screen;
mod status;
mod summary;
mod table;
mod volumes;

pub use audit::{AuditOutcome, AuditRow, audit};
pub use autoscale::autoscale;
pub use backups::{BackupRow, backup_schedule, backups};
pub use bars::Bars;
pub use bytes::{Bytes, bytes};
pub use certificates::{CertificateRow, certificates};
pub use cost::{cost, cost_csv};
pub use etcd::{EtcdMemberRow, etcd_members};
pub use facts::facts;
pub use junit::junit;
pub use lines::Titles;
pub use live::Live;
pub use logs::{log_time, logs};
pub(crate) use online::online;
pub use page::page;
pub use paint::Paint;
pub use plan::{Detail, nothing_to_change, notice, plan_tree};
pub use platform::platform;
pub use preflight::preflight;
pub use report::{report, run_line};
pub use sarif::sarif;
pub use scan::scan;
pub use screen::Screen;
pub use status::{ClusterState, EtcdStatus, NodeState, NodeStatus, Status, problems_first, status};
pub use summary::{Row, ready, summary};
pub use volumes::{VolumeRow, snapshots, volume_rows, volumes};

/// Indents all lines after the first, so that none of them can look like a line of kbootstrap's own.
pub fn indented(text: &str, depth: usize) -> String {
    text.replace('\n', &format!("\n{:depth$}", ""))
}

/// Seconds as readable text: `0.4 s`, `12 s`, `3 min 05 s`.
pub fn seconds(seconds: f64) -> String {
    if seconds < 10.0 {
        format!("{seconds:.1} s")
    } else if seconds < 100.0 {
        format!("{seconds:.0} s")
    } else {
        let whole = seconds.round() as u64;
        format!("{} min {:02} s", whole / 60, whole % 60)
    }
}
