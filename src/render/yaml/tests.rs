use proptest::{prelude::*, test_runner::RngSeed};
use serde_json::json;

use super::*;

const AMBIGUOUS: &str = "y Y n N yes Yes YES no No NO on On ON oN off Off OFF true False ~ null NULL 0777 089 1_000 1_ -_1 \
                         0b1 0B1 0b-1 0o7 0O7 0x_f 0XF -0x1 1e3 1_0.5 1. .5 .5_0 .inf -.INF .NaN 1:30 -1:30:00.5 \
                         2026-12-26 2026-1-2 2026-12-26T08:00:00Z << =";
const HARMLESS: &str = "node only yes-no 10.0.0.1 10.244.0.0/16 10.0.0.1:6443 1.30.3 v1.30.3 3.5.15-0 10m0s 100Mi 5% fd00::1 \
                        2001:db8::1 1:60 0x 0x-1 0b2 _1 ._5 1e e3 inf +inf nan 2026-12 2026-12-26-a --v=on a=b == <a>";

#[test]
fn ambiguous_keys_and_values_get_quotes() {
    for word in AMBIGUOUS.split(' ').chain(["", "2026-12-26 8:00:00"]) {
        assert_eq!(document(&json!({word: [word]})), format!("'{word}':\n- '{word}'\n"));
        assert_eq!(indented(&json!({word: [word]})), format!("\"{word}\":\n  - \"{word}\"\n"));
    }
}

/// A changed file on a node restarts what reads it.
#[test]
fn harmless_text_gets_none() {
    for word in HARMLESS.split(' ') {
        assert_eq!(document(&json!({word: [word]})), format!("{word}:\n- {word}\n"));
    }
}

#[test]
fn the_layout_is_fixed() {
    let long = "k".repeat(129);
    let value =
        json!({"a": {"b": [[1, null], {"c": [], "d": {}}]}, "e": [1.0, 1e21, true], "f\ng": [1], &long: {"h": 1}});
    let text =
        "a:\n  b:\n  - - 1\n    - null\n  - c: []\n    d: {}\ne:\n- 1.0\n- 1e21\n- true\n? |-\n  f\n  g\n: - 1\n";
    assert_eq!(document(&value), format!("{text}? {long}\n: h: 1\n"));
    for (text, written) in [
        ("it's", "it's"),
        ("'a'", "'''a'''"),
        ("a: b", "'a: b'"),
        ("a #b", "'a #b'"),
        ("-", "'-'"),
        ("--- a", "'--- a'"),
        ("0xffffffffffffffffff", "'0xffffffffffffffffff'"),
        ("a\tb\u{7f}\u{feff}ä\"", r#""a\tb\x7F\uFEFFä\"""#),
        ("a \nb", r#""a \nb""#),
        ("a\n\n b\n", "|\n  a\n\n   b"),
        (" a\nb", "|2-\n   a\n  b"),
        ("a\n\n", "|+\n  a\n"),
    ] {
        assert_eq!(document(&json!({"k": text})), format!("k: {written}\n"));
    }
}

#[test]
fn plain_values_are_read_as_kubernetes_reads_them() {
    let text = "ä: [yes, Off, 0644, 1_000, -0X1f, 089, ~, 1.5]\nb: &b n # no\nc: *b\n\
                on: ['yes', \"0644\", !!str no, oN, 1:30, 2026-12-26, say no]\ne: |-\n  on\n";
    let wanted = json!({
        "ä": [true, false, 420, 1000, -31, 89.0, null, 1.5],
        "b": false,
        "c": false,
        "true": ["yes", "0644", "no", "oN", "1:30", "2026-12-26", "say no"],
        "e": "on",
    });
    assert_eq!(read::<Json>(text).unwrap(), wanted);
    assert!(read::<Json>("a: [on").is_err());
}

fn texts() -> impl Strategy<Value = String> {
    prop_oneof![
        prop::sample::select(AMBIGUOUS.split(' ').collect::<Vec<_>>()).prop_map(str::to_owned),
        "[-+]?[0-9_.:boxXe-]{1,6}",
        "[ -~\n\täß\u{7f}\u{85}\u{2028}\u{feff}\u{ffff}]{0,12}",
    ]
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(11), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn any_text_is_read_back(key in texts(), text in texts()) {
        let value = json!({"a": [{key: text}, [text]], "b": text, "c": [true, 1, null]});
        for yaml in [document(&value), indented(&value), inline(&value)] {
            prop_assert_eq!(&read::<Json>(&yaml).unwrap(), &value, "{}", yaml);
        }
    }
}
