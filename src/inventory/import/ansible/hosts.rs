//! Host patterns of Ansible inventories: `node[01:14]`, `[a:c].example.com`, `10.0.0.1:2222`, `[2001:db8::1]:22`.

use std::net::Ipv6Addr;

use crate::model::value::invalid::Invalid;

/// How many hosts all ranges of an inventory may stand for.
pub const IN_RANGES: usize = 100_000;
/// No DNS name is longer.
const LENGTH: usize = 255;
/// The order of letters in a range.
const LETTERS: &str = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";

/// The names that a pattern stands for, and its port. Those from ranges are added to `used`.
///
/// # Errors
/// A range is invalid, or there are too many hosts.
pub fn expand<'a>(pattern: &'a str, used: &mut usize) -> Result<(Vec<String>, Option<&'a str>), Invalid> {
    if pattern.is_empty() || pattern.len() > LENGTH {
        return Err(Invalid::new(format!("a host must have 1 to {LENGTH} characters")).hint("correct its name"));
    }
    let (mut rest, port) = split_port(pattern);
    let mut names = vec![String::new()];
    while let Some((head, after)) = rest.split_once('[') {
        let wrong = |why: &str| {
            Invalid::new(format!("the range in `{}` {why}", pattern.escape_debug()))
                .hint("write a range like `node[01:20]`, `node[a:f]` or `node[1:9:2]`")
        };
        let (range, tail) = after.split_once(']').ok_or_else(|| wrong("isn't closed"))?;
        let room = IN_RANGES.saturating_sub(*used) / names.len();
        let values = values(range, room).map_err(wrong)?.ok_or_else(|| {
            let why = format!("with `{}`, the ranges have more than {IN_RANGES} hosts", pattern.escape_debug());
            Invalid::new(why).hint("correct the range, or remove the hosts that aren't part of the cluster")
        })?;
        names = names.iter().flat_map(|name| values.iter().map(move |value| format!("{name}{head}{value}"))).collect();
        rest = tail;
        if !rest.contains('[') {
            *used += names.len();
        }
    }
    names.iter_mut().for_each(|name| name.push_str(rest));
    Ok((names, port))
}

fn split_port(pattern: &str) -> (&str, Option<&str>) {
    let is_port = |port: &str| !port.is_empty() && port.bytes().all(|b| b.is_ascii_digit());
    let Some((host, port)) = pattern.rsplit_once(':').filter(|(host, port)| !host.is_empty() && is_port(port)) else {
        return (pattern, None);
    };
    let is_address = |inner: &&str| {
        inner.parse::<Ipv6Addr>().is_ok() || inner.contains("::") || !inner.is_empty() && !inner.contains([':', ']'])
    };
    if let Some(address) = host.strip_prefix('[').and_then(|host| host.strip_suffix(']')).filter(is_address) {
        return (address, Some(port));
    }
    // With a colon outside of ranges, it's an IPv6 address.
    let mut outside = host.split(']').map(|part| part.split('[').next().unwrap_or_default());
    if outside.any(|part| part.contains(':')) { (pattern, None) } else { (host, Some(port)) }
}

/// The values of `begin:end` or `begin:end:step`; `None` if they are more than `room`.
fn values(range: &str, room: usize) -> Result<Option<Vec<String>>, &'static str> {
    let (begin, end, step) = match range.split(':').collect::<Vec<_>>()[..] {
        [begin, end] => (begin, end, "1"),
        [begin, end, step] => (begin, end, step),
        _ => return Err("needs a beginning and an end"),
    };
    let begin = if begin.is_empty() { "0" } else { begin };
    let step: usize = step.parse().ok().filter(|step| *step > 0).ok_or("needs a step of 1 or more")?;
    let width = if begin.len() > 1 && begin.starts_with('0') { begin.len() } else { 0 };
    if width > 0 && width != end.len() {
        return Err("begins with 0, so its end needs as many digits as its beginning");
    }
    let letter = |bound: &str| LETTERS.find(bound).filter(|_| bound.len() == 1);
    let letters = letter(begin).zip(letter(end));
    let numbers = || begin.parse::<usize>().ok().zip(end.parse::<usize>().ok());
    let (first, last) = letters.or_else(numbers).ok_or("needs two numbers or two letters")?;
    let steps = last.checked_sub(first).ok_or("ends before it begins")? / step;
    let value = |at: usize| if letters.is_some() { LETTERS[at..=at].to_owned() } else { format!("{at:0width$}") };
    Ok((steps < room).then(|| (first..=last).step_by(step).map(value).collect()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patterns_have_ranges_and_a_port() {
        for (pattern, names, port) in [
            ("n[08:10]", "n08 n09 n10", None),
            ("[y:A].lab:23", "y.lab z.lab A.lab", Some("23")),
            ("r[:1]n[1:5:3]", "r0n1 r0n4 r1n1 r1n4", None),
            ("10.0.0.[9:10]:22", "10.0.0.9 10.0.0.10", Some("22")),
            ("fd00::21", "fd00::21", None),
            ("[fd00::21]:2200", "fd00::21", Some("2200")),
            ("[fd00::[1:2]]:22", "fd00::1 fd00::2", Some("22")),
        ] {
            let found = expand(pattern, &mut 0).unwrap();
            assert_eq!((found.0.join(" ").as_str(), found.1), (names, port), "{pattern}");
        }
    }

    #[test]
    fn wrong_ranges_are_refused() {
        for (pattern, why) in [
            ("n[1:3", "isn't closed"),
            ("n[1-3]", "needs a beginning and an end"),
            ("n[3:1]", "ends before it begins"),
            ("n[01:3]", "as many digits"),
            ("n[a:3]", "two numbers or two letters"),
            ("n[1:3:0]", "a step of 1 or more"),
            ("n[0:18446744073709551615]", "more than 100000 hosts"),
            ("[1:99][1:99][1:99]", "more than 100000 hosts"),
        ] {
            assert!(expand(pattern, &mut 0).unwrap_err().message().contains(why), "{pattern}");
        }
    }

    #[test]
    fn the_limit_is_for_all_ranges_together() {
        let mut used = IN_RANGES - 4;
        assert!(expand("a[1:2]b[1:2]", &mut used).is_ok() && expand("plain", &mut used).is_ok());
        assert!(expand("c[1:1]", &mut used).is_err());
    }
}
