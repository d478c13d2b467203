//! The settings that name a place in a Git repository.

use std::num::NonZeroU16;

use crate::model::value::{invalid::Invalid, name::Host};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Protocol {
    Https,
    Ssh,
}

/// Checks the URL of a repository. Errors never quote it, because it may contain a password.
pub fn protocol(url: &str) -> Result<Protocol, Invalid> {
    let refused = |why: &str| {
        Invalid::new(why).hint(
            "write it as \"git@example.com:team/deploy.git\", \"ssh://git@example.com:2222/team/deploy.git\" or \
             \"https://example.com/team/deploy.git\"",
        )
    };
    if url.contains(|letter: char| !letter.is_ascii_graphic() || "?#\\".contains(letter)) {
        return Err(refused(
            "the URL of a repository can't contain spaces, `?`, `#`, `\\` or letters outside of ASCII",
        ));
    }
    let (protocol, rest, separator) = match url.split_once("://") {
        Some(("https", rest)) => (Protocol::Https, rest, '/'),
        Some(("ssh", rest)) => (Protocol::Ssh, rest, '/'),
        Some(_) => return Err(refused("only SSH and HTTPS protect what the cluster gets from the repository")),
        None => (Protocol::Ssh, url, ':'),
    };
    let is_user = |user: &str| {
        !user.is_empty()
            && !user.starts_with('-')
            && user.chars().all(|letter| letter.is_ascii_alphanumeric() || "-_.".contains(letter))
    };
    let rest = match (protocol, rest.split_once('@')) {
        (Protocol::Https, None) => rest,
        (Protocol::Ssh, None) => return Err(refused("it must start with `https://`, or have a user for SSH")),
        (Protocol::Ssh, Some((user, rest))) if is_user(user) && !rest.contains('@') => rest,
        (_, Some(_)) => {
            return Err(Invalid::new("a login in the URL would be visible in the cluster and in plans")
                .hint("remove it. Set `token-file` and `user` for HTTPS, or `key-file` for SSH"));
        }
    };
    match rest.split_once(separator).filter(|(_, path)| !path.is_empty()) {
        Some((server, _)) if is_server(server) => Ok(protocol),
        Some(_) => Err(refused("its host or port is invalid")),
        None => Err(refused("it has no path after the host")),
    }
}

/// Whether it's a host with an optional port.
fn is_server(text: &str) -> bool {
    let host = text.rsplit_once(':').filter(|(_, port)| port.parse::<NonZeroU16>().is_ok()).map_or(text, |it| it.0);
    let bracketed = host.strip_prefix('[').and_then(|host| host.strip_suffix(']'));
    (bracketed.is_some() || !host.contains(':')) && Host::or_alias(bracketed.unwrap_or(host)).is_ok()
}

pub fn folder(text: &str) -> Result<(), Invalid> {
    let is_outside = text.starts_with('/') || text.split('/').any(|part| part == "..");
    if text.is_empty() || is_outside || text.contains(|letter: char| letter.is_control() || letter == '\\') {
        return Err(Invalid::new(format!("`{}` isn't a folder inside the repository", text.escape_debug()))
            .hint("write it as \"clusters/prod\", or \".\" for the top folder"));
    }
    Ok(())
}

/// Git's own rules are in git-check-ref-format(1). `*` stays allowed for ranges of tags, such as `1.2.*`.
pub fn revision(text: &str) -> Result<(), Invalid> {
    let is_special = |letter: char| letter.is_control() || letter.is_whitespace() || "~^:?[\\".contains(letter);
    if text.is_empty() || text.starts_with('-') || text.contains("..") || text.contains(is_special) {
        return Err(Invalid::new(format!("`{}` isn't a branch, a tag or a commit", text.escape_debug()))
            .hint("write it as \"main\" or \"v1.2.0\""));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn urls_are_for_ssh_or_https() {
        for url in ["git@example.com:a/b.git", "git@10.0.0.1:/b", "ssh://git@example.com:22/a", "ssh://a@[fd00::1]/b"] {
            assert_eq!(protocol(url), Ok(Protocol::Ssh), "{url}");
        }
        for url in ["https://example.com/a/b.git", "https://example.com:8443/a"] {
            assert_eq!(protocol(url), Ok(Protocol::Https), "{url}");
        }
    }

    #[test]
    fn wrong_urls_are_refused_without_their_passwords() {
        for (url, why) in [
            ("https://me:hunter2@example.com/a", "a login"),
            ("https://hunter2@example.com/a", "a login"),
            ("ssh://git:hunter2@example.com/a", "a login"),
            ("git:hunter2@example.com:a", "a login"),
            ("https://example.com/a?token=hunter2", "can't contain"),
            ("http://me:hunter2@example.com/a", "only SSH and HTTPS"),
            ("example.com/a", "have a user"),
            ("", "have a user"),
            ("git@example.com/a", "no path"),
            ("https://example.com/", "no path"),
            ("ssh://git@example.com:team/a", "host or port"),
        ] {
            let refused = protocol(url).unwrap_err();
            assert!(refused.message().contains(why) && !format!("{refused:?}").contains("hunter2"), "{url}: {refused}");
        }
    }

    #[test]
    fn folders_and_revisions_are_in_the_repository() {
        assert!([".", "a", "a b/c/"].into_iter().all(|text| folder(text).is_ok()));
        assert!(["", "/a", "a/../..", "a\\b"].into_iter().all(|text| folder(text).is_err()));
        assert!(["HEAD", "release/1.2", "1.2.*"].into_iter().all(|text| revision(text).is_ok()));
        assert!(["", "-a", "HEAD~1", "a b", "a..b"].into_iter().all(|text| revision(text).is_err()));
    }
}
