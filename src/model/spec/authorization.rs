//! A service that decides what users may do.

use serde::Serialize;

use super::ca::CaFile;
use crate::model::value::invalid::{Invalid, checked_text};
use crate::model::value::package::BaseUrl;

/// The webhook that API servers ask before RBAC.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct AuthorizationSpec {
    pub webhook: WebhookUrl,
    pub on_failure: OnFailure,
    pub ca: Option<CaFile>,
}

/// What happens to a request if the webhook doesn't answer.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum OnFailure {
    #[default]
    Deny,
    /// RBAC decides.
    Rbac,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WebhookUrl(String);
checked_text!(WebhookUrl);

impl WebhookUrl {
    fn check(text: &str) -> Result<(), Invalid> {
        BaseUrl::new(text.strip_suffix('/').unwrap_or(text))?;
        if !text.starts_with("https://") {
            let why = Invalid::new("without `https://`, anyone on the network could answer for the webhook");
            return Err(why.hint("turn on TLS for the webhook"));
        }
        Ok(())
    }
}
