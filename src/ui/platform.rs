//! The catalogue of the platform as readable text.

use super::table;
use crate::{inventory::catalogue, model::platform::component::Component};

/// All components. `wanted` are those of the inventory.
pub fn platform(wanted: &[Component]) -> String {
    let row = |offer: &catalogue::Offer| {
        let is_wanted = wanted.iter().any(|component| component.name.as_str() == offer.name);
        let mark = if is_wanted { "yes" } else { "-" };
        [offer.name.clone(), offer.version.clone(), mark.to_owned(), offer.title.clone()]
    };
    let rows: Vec<[String; 4]> = catalogue::all().iter().map(row).collect();
    let (head, rows) = table::lines(["COMPONENT", "VERSION", "INVENTORY", "PURPOSE"], &rows);
    format!("{head}\n{}\n", rows.join("\n"))
}
