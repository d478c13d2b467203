//! Lines from the cluster's logs.

use time::{OffsetDateTime, format_description::well_known::Rfc3339, macros::format_description};

use super::{Paint, indented};
use crate::model::platform::server::LogRow;

pub fn log_time(row: &LogRow) -> Option<OffsetDateTime> {
    OffsetDateTime::parse(row.get("_time")?, &Rfc3339).ok()
}

/// One line for each row: time, node, source and message. Other rows, such as statistics, show all their fields.
pub fn logs(rows: &[LogRow], paint: Paint) -> String {
    rows.iter().map(|row| indented(line(row, paint).trim_end(), 4) + "\n").collect()
}

fn line(row: &LogRow, paint: Paint) -> String {
    let field = |name: &str| row.get(name).map(String::as_str);
    let joined = |names: &[&str], by: &str| names.iter().filter_map(|name| field(name)).collect::<Vec<_>>().join(by);
    let format = format_description!("[year]-[month]-[day]T[hour]:[minute]:[second].[subsecond digits:3]Z");
    let time = log_time(row).and_then(|time| time.format(format).ok());
    let (Some(time), Some(message), Some(source)) = (time, field("_msg"), field("log.source")) else {
        return match field("_msg") {
            Some(message) if row.len() == 1 => message.to_owned(),
            _ => row.iter().map(|(name, value)| format!("{name}={value}")).collect::<Vec<_>>().join("  "),
        };
    };
    let origin = match source {
        "pod" => joined(&["k8s.namespace.name", "k8s.pod.name", "k8s.container.name"], "/"),
        _ => field("journal.program").or(field("journal.unit")).unwrap_or(source).to_owned(),
    };
    // The whole event is half a page of JSON.
    let message = match field("audit.resource") {
        Some(_) => {
            let kind = joined(&["audit.resource", "audit.subresource"], "/");
            let object = joined(&["audit.namespace", "audit.name"], "/");
            let who = if field("audit.user").is_some() { "audit.user" } else { "audit.ip" };
            let parts = [joined(&[who, "audit.verb"], " "), kind, object, joined(&["audit.code"], "")];
            parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(" ")
        }
        None => message.to_owned(),
    };
    format!(
        "{} {} {message}",
        paint.dim(time),
        paint.bold(format!("{} {origin}:", field("k8s.node.name").unwrap_or("-")))
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_source_has_its_form() {
        let shown = |fields: &str| {
            let fields = fields.split(';').filter_map(|field| field.split_once('='));
            logs(&[fields.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()], Paint { colour: false })
        };
        let line =
            |more: &str| shown(&format!("_time=2026-01-02T03:04:05.5Z;k8s.node.name=w1;{more}"))[25..].to_owned();
        assert_eq!(line("log.source=pod;k8s.namespace.name=a;k8s.pod.name=b;_msg=c\nd\n"), "w1 a/b: c\n    d\n");
        assert_eq!(line("log.source=journal;journal.program=sshd;_msg=c"), "w1 sshd: c\n");
        let event = "log.source=audit;_msg={};audit.user=ana;audit.verb=list;audit.resource=pods;audit.code=403";
        assert_eq!(line(event), "w1 audit: ana list pods 403\n");
        assert_eq!(shown("lines=3;node=w1"), "lines=3  node=w1\n");
    }
}
