//! `[drain]`

use crate::diag::toml::Table;
use crate::inventory::keys::elsewhere;
use crate::model::kubernetes::drain::{DrainPolicy, OnBlocked};
use crate::model::spec::wait::Wait;
use crate::model::value::invalid::Invalid;

pub fn drain(mut table: Table<'_>) -> (DrainPolicy, Option<Wait>) {
    let usual = DrainPolicy::default();
    let choices = [OnBlocked::Abort, OnBlocked::Force].map(|choice| (choice.as_str(), choice));
    let drain = DrainPolicy {
        timeout: table.parsed("timeout").map_or(usual.timeout, |given| given.value),
        on_blocked: table.choice("on-blocked", &choices).map_or(usual.on_blocked, |given| given.value),
        delete_emptydir_data: table.boolean("delete-emptydir-data").is_some_and(|given| given.value),
        delete_unmanaged_pods: table.boolean("delete-unmanaged-pods").is_some_and(|given| given.value),
        ..usual
    };
    let wait = table.table("wait").filter(|table| !table.entries().is_empty()).and_then(wait);
    table.finish(elsewhere);
    (drain, wait)
}

/// `[drain.wait]`
fn wait(mut table: Table<'_>) -> Option<Wait> {
    table.need("resource", "`resource = \"longhorn.io/v1beta2/volumes\"`");
    table.need("field", "`field = \"status.robustness\"`");
    table.need("until", "`until = [\"healthy\"]`, the values that end the wait");
    let (resource, field, until) = (table.parsed("resource"), table.parsed("field"), table.value("until"));
    if let Some(empty) = until.as_ref().filter(|given| given.is_empty_list()) {
        empty.refuse(&Invalid::new("no value would end the wait").hint("list at least one"));
    }
    let until = until.map(|given| given.one_or_more()).unwrap_or_default();
    let until = until.iter().filter_map(|value| Some(value.text()?.value.to_owned())).collect();
    let timeout = table.parsed("timeout").map_or(Wait::TIMEOUT, |given| given.value);
    table.finish(elsewhere);
    Some(Wait { resource: resource?.value, field: field?.value, until, timeout })
}
