//! Without a security profile, API servers have no policies.

use crate::diag::Problem;
use crate::diag::toml::Document;
use crate::inventory::raw::Inventory;
use crate::model::spec::cluster::SecurityProfile;

pub fn check(document: &Document<'_>, raw: &Inventory) {
    let Some(profile) = raw.security.profile.as_ref().filter(|profile| profile.value == SecurityProfile::None) else {
        return;
    };
    for (name, theirs) in [("audit-policy", &raw.overrides.audit_policy), ("admission", &raw.overrides.admission)] {
        if !theirs.is_empty() {
            let message = format!("`[override.{name}]` has no effect without a security profile");
            let problem = Problem::at(profile.span.clone(), message);
            document.push(problem.hint("choose another profile, or remove the table"));
        }
    }
}
