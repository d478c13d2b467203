use serde_json::{Value as Json, json};

use super::*;
use crate::{input::testing::fuzz, render};

fn read_as(text: &str, dialect: Dialect) -> Json {
    value(text, dialect).unwrap().into()
}

fn manifest(text: &str) -> Json {
    read_as(text, Dialect::Manifest)
}

fn refusal(text: &str) -> String {
    documents(text, Dialect::Manifest).unwrap_err().to_string()
}

#[test]
fn values_and_keys_mean_what_they_mean_to_kubectl() {
    let text = "[yes, N, 'on', 0644, 0o17, 1_000, 1:30, 2026-01-31, !!str 1, !!int '7', !!binary aGk=, !own 1, ~]";
    assert_eq!(
        manifest(text),
        json!([true, false, "on", 420, 15, 1000, "1:30", "2026-01-31", "1", 7, "hi", "1", null])
    );
    let keys = manifest("{53: a, 010: a, on: a, 1.50: a, 1e6: a, 0.00001: a, '<<': a}");
    let keys: Vec<&String> = keys.as_object().unwrap().keys().collect();
    assert_eq!(keys, ["1.5", "1e+06", "1e-05", "53", "8", "<<", "true"]);
    assert_eq!(manifest("a: |\n  no line end"), json!({"a": "no line end\n"}));
}

#[test]
fn files_of_other_tools_keep_their_text_and_order() {
    let text = "z: no\n007: 1.10\n1: [22, true, ~, 0x1, .inf]\n";
    assert_eq!(
        read_as(text, Dialect::AsWritten),
        json!({"z": "no", "007": "1.10", "1": [22, true, null, "0x1", ".inf"]})
    );
    for text in [text, r#"{"z": 1, "007": 1, "1": 1}"#] {
        let value = value(text, Dialect::AsWritten).unwrap();
        assert_eq!(value.as_mapping().unwrap().keys().collect::<Vec<_>>(), ["z", "007", "1"]);
    }
}

#[test]
fn merges_are_inherited() {
    let text = "a: &a {p: 1, q: 1}\nb: &b {<<: *a, q: 2}\nc: {<<: *b, r: 3}\nd: {<<: [*b, *a]}\ne: {p: 5, <<: *a}\n";
    for (dialect, above) in [(Dialect::Manifest, 1), (Dialect::AsWritten, 5)] {
        let value = read_as(text, dialect);
        assert_eq!(value["c"], json!({"p": 1, "q": 2, "r": 3}));
        assert_eq!(value["d"], json!({"p": 1, "q": 2}));
        assert_eq!(value["e"], json!({"p": above, "q": 1}));
    }
}

#[test]
fn no_value_is_dropped_silently() {
    assert_eq!(manifest("a: 1\na: 1\n"), json!({"a": 1}));
    assert_eq!(refusal("a: 1\n---\nb: 1\nb: 2\n"), "the key `b` has two different values at line 4 column 4");
    assert!(refusal(r#"{"a": 1, "a": 2}"#).starts_with("the key `a` has two"));
    assert_eq!(read::<Json>("a: 1\na: 2\n").unwrap(), json!({"a": 2}));
    assert!(refusal("a: 1\n...\nb: 2\n").starts_with("this document doesn't begin with `---` at line 3"));
    assert!(read::<Json>("a: 1\n---\nb: 2\n").is_err());
}

#[test]
fn documents_have_their_lines() {
    let text = "%YAML 1.1\n---\na: 1\n---\t# two\n\na: 2\n---# three\n{\"a\": 3}\n\n{\"a\":\n4}{\"a\": 5}\n\u{feff}--- {a: 6}\n---\n";
    let found = documents(text, Dialect::Manifest).unwrap();
    let found: Json = found.into_iter().map(|it| json!([it.line, Json::from(it.value)["a"]])).collect();
    assert_eq!(found, json!([[3, 1], [6, 2], [8, 3], [10, 4], [11, 5], [12, 6]]));
}

#[test]
fn json_is_read_as_json() {
    let text = "{\n\t\"a\"\n\t: \"\\ud83c\\udf89 \\/ \u{7f}\u{85}\", \"on\": \"yes\"\n}";
    assert_eq!(manifest(text), json!({"a": "🎉 / \u{7f}\u{85}", "on": "yes"}));
    assert_eq!(manifest("{\"a\": 1} # YAML"), json!({"a": 1}));
    assert!(refusal("{\"a\": 1}\n{\"a\": 2}\n{\"a\" 3}").starts_with("invalid JSON: expected `:` at line 3"));
}

#[test]
fn what_only_yaml_1_2_forbids_is_accepted() {
    let text = "ä: [cat, -, {b: -}]# c\nd:\n  e: 'f\ng\n\n  h\n\ti'# j\n  k: |# l\n    m\n";
    assert_eq!(manifest(text), json!({"ä": ["cat", "-", {"b": "-"}], "d": {"e": "f g\nh i", "k": "m\n"}}));
    assert!(refusal(&format!("{text}z: .nan\n")).contains("at line 10"));
}

#[test]
fn what_kubectl_refuses_is_refused() {
    for (text, why) in [
        ("a: .inf", "no infinite"),
        ("a: &a [*a]", "inside its own anchor"),
        ("a: {<<: 1}", "`<<` needs a mapping"),
        ("~: 1", "empty or null"),
        ("a: {{ b }}", "a key can't be a list or a mapping"),
        ("a: !!int x", "`!!int`"),
        ("a: 1\nb: 'c\u{85}d'", "U+0085 isn't allowed at line 2 column 6"),
        ("a: 1\n---\nb:\n\tc: 1", "at line 4"),
    ] {
        assert!(refusal(text).contains(why), "{text}: {}", refusal(text));
    }
}

#[test]
fn limits_are_named() {
    let nested = |depth: usize, inner: &str| format!("{}{inner}{}", "[".repeat(depth), "]".repeat(depth));
    assert!(value(&format!("a: {}", nested(DEEPEST - 1, "")), Dialect::Manifest).is_ok());
    let through_alias = format!("a: &a {}\nb: {}", nested(60, ""), nested(60, "*a"));
    for text in [nested(DEEPEST + 1, ""), format!("a: {}", nested(100_000, "")), "- ".repeat(100_000), through_alias] {
        assert!(refusal(&text).starts_with("nested more than 100 levels deep"), "{}", refusal(&text));
    }
    let long = format!("a: &a {}\nb: [{}]", "x".repeat(100_000), "*a,".repeat(20_000));
    assert!(refusal(&long).starts_with("anchors and aliases copy more than 16 MiB"));
    let level = |n: usize| format!("k{n}: &k{n} [{}]\n", format!("*k{},", n - 1).repeat(10));
    let multiplied = format!("k0: &k0 []\n{}", (1..12).map(level).collect::<String>());
    assert!(refusal(&multiplied).starts_with("more than 1000000 values"));
    assert_eq!(Reader::new(Dialect::Manifest).documents(&"]\n---\n".repeat(500)).len(), MOST_ERRORS);
}

/// The number of values, and the depth.
fn size(value: &Json) -> (usize, usize) {
    let inner: Vec<&Json> = match value {
        Json::Array(items) => items.iter().collect(),
        Json::Object(fields) => fields.values().collect(),
        _ => return (1, 0),
    };
    inner.into_iter().map(size).fold((1, 1), |sum, (count, depth)| (sum.0 + count, sum.1.max(depth + 1)))
}

#[test]
fn fuzz_yaml() {
    let samples = [
        "a: &a\n  b: [1, 0644, 'c', {d: ~}]\n  ? e\n  : 1.5\nf: &f\n  <<: *a\n  g: |\n    h\n\n     i\nj: {<<: [*f, *a]}\n",
        "# a\n---\nitems:\n- >-\n  b\n  c\n- \"d\\n\\u00e4\"\n- - !!str on\n--- # e\n5: f\n",
        "{\"a\": [1, -2.5, null, {\"b\": \"\\ud83c\\udf89\"}]}\n{\"c\": true}\n",
    ];
    fuzz(&samples, |bytes| {
        let text = String::from_utf8_lossy(bytes);
        let lines = 1..=text.matches(['\n', '\r']).count() + 2;
        for dialect in [Dialect::Manifest, Dialect::AsWritten] {
            for document in Reader::new(dialect).documents(&text) {
                assert!(lines.contains(&document.as_ref().map_or_else(|error| error.line, |it| it.line)));
                let Ok(document) = document else { continue };
                let json = Json::from(document.value);
                let (values, depth) = size(&json);
                assert!(values <= MOST_VALUES && depth <= DEEPEST);
                if !json.is_string() {
                    assert_eq!(manifest(&render::yaml::document(&json)), json);
                }
            }
        }
    });
}
