//! Either kbootstrap or the user sets a flag of API servers, not both.

use crate::diag::toml::Document;
use crate::diag::{Problem, Span};
use crate::inventory::raw::Inventory;
use crate::model::spec::encryption::{FLAG, RELOAD_FLAG};

pub fn check(document: &Document<'_>, raw: &Inventory) {
    let server = raw.overrides.cluster.get("apiServer");
    let Some(flags) = server.and_then(|server| server["extraArgs"].as_object()) else { return };
    let refuse = |span: &Span, is_ours: fn(&str) -> bool| {
        let both = flags.keys().filter(|flag| is_ours(flag)).map(|flag| format!("`{}`", flag.escape_debug()));
        let both: Vec<String> = both.collect();
        if !both.is_empty() {
            let problem = Problem::at(span.clone(), format!("`[override.cluster]` also sets {}", both.join(", ")));
            document.push(problem.label("kbootstrap sets it").hint("remove one of the two"));
        }
    };
    if let Some(provider) = &raw.encryption.provider {
        refuse(&provider.span, |flag| flag == FLAG || flag == RELOAD_FLAG);
    }
    // API servers don't start with this file and any of these flags.
    if let Some(issuer) = raw.oidc.as_ref().and_then(|oidc| oidc.issuer.as_ref()) {
        refuse(&issuer.span, |flag| flag == "authentication-config" || flag.starts_with("oidc-"));
    }
    if let Some(webhook) = raw.authorization.as_ref().and_then(|given| given.webhook.as_ref()) {
        refuse(&webhook.span, |flag| flag.starts_with("authorization-"));
    }
}
