//! The S3 bucket that backups are uploaded to.

use std::path::PathBuf;

use serde::Serialize;

use crate::model::value::{
    invalid::{Invalid, checked_text},
    package::BaseUrl,
};

/// A bucket and its access key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct S3Spec {
    /// Requests use path-style URLs: `ENDPOINT/BUCKET/PREFIX…`.
    pub endpoint: S3Endpoint,
    pub bucket: S3Word,
    /// Default `us-east-1`, which S3-compatible servers without regions accept.
    pub region: S3Word,
    /// Prefix of all object names. Default: none.
    pub prefix: S3Prefix,
    /// The file with the access key on the operator's machine, in the format of the AWS CLI.
    pub credentials: PathBuf,
    /// SHA-256 (hex) of the key in the form that nodes have it; `None` if the file can't be read.
    #[serde(skip)]
    pub digest: Option<String>,
}

/// Scheme and host, with a port if it isn't the scheme's default.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct S3Endpoint(String);
checked_text!(S3Endpoint);

impl S3Endpoint {
    fn check(text: &str) -> Result<(), Invalid> {
        BaseUrl::new(text)?;
        let refused =
            |why: &str| Err(Invalid::new(format!("`{}` is not a valid S3 endpoint: {why}", text.escape_debug())));
        let host = text.split_once("://").map_or("", |(_, host)| host);
        // The signature covers the `Host` header exactly as the client sends it.
        if host.contains('/') {
            return refused("it must end with the host or a port");
        }
        if host.bytes().any(|byte| byte.is_ascii_uppercase()) {
            return refused("write the host in lower case");
        }
        if host.ends_with(if text.starts_with("https") { ":443" } else { ":80" }) {
            return refused("remove the default port");
        }
        Ok(())
    }

    /// The value of the `Host` header.
    pub fn host(&self) -> &str {
        self.0.split_once("://").map_or("", |(_, host)| host)
    }
}

/// Name of a bucket or a region.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct S3Word(String);
checked_text!(S3Word);

impl S3Word {
    fn check(text: &str) -> Result<(), Invalid> {
        let fits = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || b".-".contains(&byte);
        if (1..=63).contains(&text.len()) && text.bytes().all(fits) && text.bytes().any(|b| b.is_ascii_alphanumeric()) {
            return Ok(());
        }
        Err(Invalid::new(format!("`{}` is not a valid S3 name", text.escape_debug()))
            .hint("use 1 to 63 lower-case letters, digits, dots and hyphens"))
    }
}

/// Prefix of object names.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct S3Prefix(String);
checked_text!(S3Prefix);

impl S3Prefix {
    fn check(text: &str) -> Result<(), Invalid> {
        let fits = |byte: u8| byte.is_ascii_alphanumeric() || b"/-_.".contains(&byte);
        if text.len() <= 200
            && text.bytes().all(fits)
            && !text.starts_with('/')
            && !text.contains("//")
            && !text.contains("..")
        {
            return Ok(());
        }
        Err(Invalid::new(format!("`{}` is not a valid prefix for object names", text.escape_debug()))
            .hint("use letters, digits and `/-_.`, such as `clusters/prod/`"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_endpoints_that_are_sent_unchanged_are_accepted() {
        let good = S3Endpoint::new("https://s3.example.com:9000").unwrap();
        assert_eq!(good.host(), "s3.example.com:9000");
        for bad in [
            "s3.example.com",
            "https://s3.example.com/",
            "https://S3.example.com",
            "https://x:443",
            "http://x:80",
            "https://x/y",
        ] {
            assert!(S3Endpoint::new(bad).is_err(), "{bad}");
        }
        for bad in ["", "A", "a/b", "..", "a b"] {
            assert!(S3Word::new(bad).is_err(), "{bad}");
        }
        for bad in ["/a", "a//b", "a/../b", "a b", "a'b"] {
            assert!(S3Prefix::new(bad).is_err(), "{bad}");
        }
        assert!(S3Prefix::new("clusters/prod/").is_ok() && S3Word::new("eu-central-1").is_ok());
    }
}
