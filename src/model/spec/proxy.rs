//! The HTTP proxy for what nodes download.

use serde::Serialize;

use crate::model::value::{
    invalid::{Invalid, checked_text},
    package::BaseUrl,
};

/// A proxy, and what nodes reach without it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ProxySpec {
    pub url: ProxyUrl,
    /// In addition to the cluster's own networks and names.
    pub no_proxy: Vec<NoProxy>,
}

/// `http://HOST:PORT`. Programs have different default ports.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProxyUrl(String);
checked_text!(ProxyUrl);

impl ProxyUrl {
    fn check(text: &str) -> Result<(), Invalid> {
        BaseUrl::new(text)?;
        let port = text.rsplit_once(':').map_or("", |(_, port)| port);
        if port.parse::<u16>().is_ok() {
            return Ok(());
        }
        Err(Invalid::new(format!("`{}` is not a valid proxy: it must end with a port", text.escape_debug()))
            .hint("write it as `http://proxy.example.com:3128`"))
    }
}

/// A host name, a domain, an IP or a network that is reached without the proxy.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NoProxy(String);
checked_text!(NoProxy);

impl NoProxy {
    fn check(text: &str) -> Result<(), Invalid> {
        if !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-_:/".contains(&byte)) {
            return Ok(());
        }
        Err(Invalid::new(format!("`{}` is not a host, domain or network", text.escape_debug()))
            .hint("write one per entry: `registry.example.com`, `.example.com` for a domain, or `10.0.0.0/8`"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_proxy_has_a_port_and_no_password() {
        assert!(ProxyUrl::new("http://proxy.example.com:3128").is_ok());
        for bad in ["http://proxy.example.com", "proxy:3128", "http://a:1/", "http://a:1/b", "http://me:pw@a:1"] {
            assert!(ProxyUrl::new(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn entries_are_single_hosts_domains_or_networks() {
        for good in ["a.example.com", ".example.com", "10.0.0.0/8", "fd00::/8"] {
            assert!(NoProxy::new(good).is_ok(), "{good}");
        }
        for bad in ["", "a,b", "*.example.com", "a b", "a\""] {
            assert!(NoProxy::new(bad).is_err(), "{bad}");
        }
    }
}
