//! What text without quotes means in YAML 1.1. Kubernetes' rules are in `resolve.go` of `go-yaml` v2, which
//! `sigs.k8s.io/yaml` uses.

use serde_json::{Number, Value};

const TRUE: [&str; 11] = ["y", "Y", "yes", "Yes", "YES", "on", "On", "ON", "true", "True", "TRUE"];
const FALSE: [&str; 11] = ["n", "N", "no", "No", "NO", "off", "Off", "OFF", "false", "False", "FALSE"];
/// Null, floats without digits, and the keys for merging and for default values.
const OTHER_WORDS: [&str; 9] = ["", "~", "null", ".nan", ".inf", "+.inf", "-.inf", "<<", "="];

/// The boolean or number that Kubernetes reads.
pub fn meaning(text: &str) -> Option<Value> {
    if TRUE.contains(&text) || FALSE.contains(&text) {
        return Some(Value::Bool(TRUE.contains(&text)));
    }
    let digit_at = |at: usize| text.as_bytes().get(at).is_some_and(u8::is_ascii_digit);
    let can_be_number = match text.bytes().next()? {
        b'0'..=b'9' | b'+' | b'-' => true,
        b'.' => text.match_indices('_').all(|(at, _)| digit_at(at - 1) && digit_at(at + 1)),
        _ => false,
    };
    let bare = can_be_number.then(|| text.replace('_', ""))?;
    integer(&bare).or_else(|| Number::from_f64(bare.parse().ok()?)).map(Value::Number)
}

fn integer(text: &str) -> Option<Number> {
    // Only here may a sign follow the prefix.
    if let Some(number) = text.strip_prefix("0b").and_then(|digits| i64::from_str_radix(digits, 2).ok()) {
        return Some(number.into());
    }
    let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
    let (radix, digits) = match unsigned.as_bytes() {
        [b'0', b'b' | b'B', ..] => (2, &unsigned[2..]),
        [b'0', b'o' | b'O', ..] => (8, &unsigned[2..]),
        [b'0', b'x' | b'X', ..] => (16, &unsigned[2..]),
        [b'0', ..] => (8, unsigned),
        _ => (10, unsigned),
    };
    let size = u64::from_str_radix(digits, radix).ok().filter(|_| !digits.starts_with('+'))?;
    if text.starts_with('-') { 0_i64.checked_sub_unsigned(size).map(Number::from) } else { Some(size.into()) }
}

/// Whether the text needs quotes to stay text, for Kubernetes or for another program that reads YAML 1.1.
pub fn is_ambiguous(text: &str) -> bool {
    TRUE.iter().chain(&FALSE).chain(&OTHER_WORDS).any(|word| word.eq_ignore_ascii_case(text))
        || meaning(text).is_some()
        || is_long_integer(text)
        || is_base_60(text)
        || is_timestamp(text)
}

/// Whether Kubernetes reads a number that JSON can't express.
pub fn is_not_finite(text: &str) -> bool {
    matches!(text, ".nan" | ".NaN" | ".NAN")
        || matches!(text.strip_prefix(['+', '-']).unwrap_or(text), ".inf" | ".Inf" | ".INF")
}

/// Some programs read integers of 128 bits.
fn is_long_integer(text: &str) -> bool {
    let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
    [("0x", 16), ("0o", 8), ("0b", 2)].into_iter().any(|(prefix, radix)| {
        let digits = unsigned.strip_prefix(prefix).filter(|digits| !digits.starts_with('+'));
        digits.is_some_and(|digits| u128::from_str_radix(digits, radix).is_ok())
    })
}

fn is_digits(text: &str, most: usize) -> bool {
    (1..=most).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// `1:30`, or `-1:30:00.5`.
fn is_base_60(text: &str) -> bool {
    let text = text.strip_prefix(['+', '-']).unwrap_or(text);
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    let Some((first, places)) = whole.split_once(':') else { return false };
    first.starts_with(|c: char| c.is_ascii_digit())
        && first.chars().chain(fraction.chars()).all(|c| c.is_ascii_digit() || c == '_')
        && places.split(':').all(|place| is_digits(place, 2) && (place.len() == 1 || place < "60"))
}

/// `2026-1-31`, alone or with a time.
fn is_timestamp(text: &str) -> bool {
    let (date, time) = text.split_once(['T', 't', ' ']).unwrap_or((text, "0:0:0"));
    let parts: Vec<&str> = date.splitn(4, '-').collect();
    matches!(parts[..], [year, month, day] if year.len() == 4 && is_digits(year, 4) && is_digits(month, 2) && is_digits(day, 2))
        && time.matches(':').count() >= 2
        && time.chars().all(|c| c.is_ascii_digit() || " :.,+-Z".contains(c))
}
