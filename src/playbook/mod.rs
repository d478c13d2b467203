//! Playbooks: ordered stages of typed steps, as data.
//!
//! A playbook has no loops, expressions or handlers. `when` accepts a fixed set of conditions, decided before the plan is
//! shown. A value is a literal or `{ from = NAME }` with a [`Name`]. Users can change the built-in playbook with their own
//! folder: `[[step]]` adds a step, `[[patch]]` changes fields of one, `[[skip]]` removes one and needs a reason. All errors in
//! all files are reported at once.

mod builtin;
mod fields;
mod given;
mod load;
mod merge;
mod name;
mod template;
mod text;
mod when;

pub use builtin::files;
pub use given::Given;
pub use load::{Files, LoadError, builtin, check, load};
pub use name::{Name, Shape};
pub use template::{Chain, PackageItem, Playbook, Skipped, Stage, Template, TemplateKind};
pub use when::When;
