//! Login with the accounts of an identity provider (OpenID Connect).

use serde::Serialize;

use super::ca::CaFile;
use crate::model::value::invalid::{Invalid, checked_text};
use crate::model::value::package::BaseUrl;

/// The provider whose tokens API servers accept.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct OidcSpec {
    pub issuer: Issuer,
    /// The provider's name for this cluster.
    pub client_id: TokenText,
    pub username: ClaimMapping,
    pub groups: ClaimMapping,
    pub ca: Option<CaFile>,
}

/// Where a name in Kubernetes comes from.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ClaimMapping {
    pub claim: TokenText,
    pub prefix: NamePrefix,
}

/// The URL of an identity provider, exactly as in its tokens. Some end with a slash.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Issuer(String);
checked_text!(Issuer);

impl Issuer {
    fn check(text: &str) -> Result<(), Invalid> {
        BaseUrl::new(text.strip_suffix('/').unwrap_or(text))?;
        if !text.starts_with("https://") {
            let why = Invalid::new("API servers only accept identity providers with `https://`");
            return Err(why.hint("turn on TLS for your identity provider"));
        }
        if text.contains("/.well-known/") {
            return Err(Invalid::new("this isn't the issuer, but a document about it")
                .hint("write the `issuer` that the document contains"));
        }
        Ok(())
    }
}

/// Text as it is in tokens: a client ID, or the name of a claim.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TokenText(String);
checked_text!(TokenText);

impl TokenText {
    fn check(text: &str) -> Result<(), Invalid> {
        if !text.is_empty() && text.trim() == text {
            return Ok(());
        }
        Err(Invalid::new("it can't be empty or have spaces around it")
            .hint("copy it from the settings of your identity provider"))
    }
}

/// What is put before the names of the provider, so that they can't be those of others. May be empty.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NamePrefix(String);
checked_text!(NamePrefix);

impl NamePrefix {
    fn check(text: &str) -> Result<(), Invalid> {
        match text {
            "-" => Err(Invalid::new("`-` would be put before each name").hint("write `\"\"` for no prefix")),
            text if ["system:", "kubeadm:"].iter().any(|reserved| text.starts_with(reserved)) => {
                Err(Invalid::new("this prefix is reserved for Kubernetes").hint("choose another, such as `oidc:`"))
            }
            _ => Ok(()),
        }
    }
}

impl Default for NamePrefix {
    fn default() -> Self {
        Self("oidc:".to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_issuer_is_written_as_in_tokens() {
        for good in ["https://login.example.com", "https://login.example.com:8443/realms/staff", "https://a.example/"] {
            assert!(Issuer::new(good).is_ok(), "{good}");
        }
        for bad in [
            "",
            "login.example.com",
            "http://login.example.com",
            "https://",
            "https://me:pw@login.example.com",
            "https://login.example.com?x=1",
            "https://login.example.com#x",
            "https://login.example.com/.well-known/openid-configuration",
        ] {
            assert!(Issuer::new(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn names_can_have_no_prefix_but_not_that_of_kubernetes() {
        assert!(NamePrefix::new("").is_ok() && NamePrefix::new(NamePrefix::default().as_str()).is_ok());
        for bad in ["-", "system:", "kubeadm:"] {
            assert!(NamePrefix::new(bad).is_err(), "{bad}");
        }
        assert!(TokenText::new("https://example.com/groups").is_ok());
        assert!(TokenText::new("").is_err() && TokenText::new("sub ").is_err());
    }
}
