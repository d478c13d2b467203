//! A machine on the command line: `[USER@]HOST[:PORT]`.

use std::str::FromStr;

use crate::model::{
    connection::access::UserName,
    value::{invalid::Invalid, name::Host},
};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Machine {
    pub user: Option<UserName>,
    pub address: Host,
    pub port: Option<u16>,
}

impl FromStr for Machine {
    type Err = Invalid;

    fn from_str(text: &str) -> Result<Self, Invalid> {
        let (user, rest) = match text.rsplit_once('@') {
            Some((user, rest)) => (Some(user.parse()?), rest),
            None => (None, text),
        };
        // An IPv6 address needs brackets before a port.
        let (address, port) = match rest.rsplit_once(':') {
            Some((address, port)) if address.ends_with(']') || !address.contains(':') => (address, Some(port)),
            _ => (rest, None),
        };
        let number = |port: &str| {
            port.parse::<u16>().map_err(|_| Invalid::new(format!("`{}` is not a port number", port.escape_debug())))
        };
        Ok(Self {
            user,
            address: Host::or_alias(address.trim_start_matches('[').trim_end_matches(']'))?,
            port: port.map(number).transpose()?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn machines_are_written_like_ssh_destinations() {
        for (text, user, address, port) in [
            ("10.0.0.1", None, "10.0.0.1", None),
            ("ubuntu@cp1.example:2222", Some("ubuntu"), "cp1.example", Some(2222)),
            ("fd00::1", None, "fd00::1", None),
            ("root@[fd00::1]:22", Some("root"), "fd00::1", Some(22)),
            ("[fd00::1]", None, "fd00::1", None),
        ] {
            let user = user.map(|user| UserName::new(user).unwrap());
            assert_eq!(text.parse(), Ok(Machine { user, address: address.parse().unwrap(), port }), "{text}");
        }
        for bad in ["", "@10.0.0.1", "10.0.0.256", "10.0.0.1:ssh", "10.0.0.1:70000", "a b"] {
            assert!(bad.parse::<Machine>().is_err(), "{bad}");
        }
    }
}
