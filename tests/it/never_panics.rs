//! For any inventory, the result is a cluster or a list of problems, never a panic.

use kbootstrap::inventory::{Places, import, keys, parse};
use kbootstrap::model::kubernetes::version::KubeVersion;
use kbootstrap::playbook;
use proptest::prelude::*;

fn check_inventory(text: &str) {
    if let Err(problems) = parse("x.toml", text, &Places::default()) {
        assert!(!problems.list().is_empty());
        assert!(problems.render(false).contains("x.toml"));
        assert_eq!(problems.located().count(), problems.list().len());
    }
}

/// For any playbook too.
fn check_playbook(text: &str) {
    if let Err(problems) = playbook::check(&vec![("site.toml".to_owned(), text.to_owned())]) {
        assert!(!problems.is_empty());
        assert!(problems.iter().all(|problems| problems.render(false).contains("site.toml")));
    }
}

/// Whatever another tool's file contains, the new inventory is TOML.
fn check_import(tool: &str, text: &str) {
    if let Ok(new) = import(tool, text, &kbootstrap::inventory::Surroundings::default()) {
        let text = new.text("lab", KubeVersion::new(30, 14));
        assert!(text.parse::<toml::Table>().is_ok(), "{text}");
    }
}

/// A value of any type. Some fit the keys that they are used for.
fn value() -> impl Strategy<Value = String> {
    let leaf = prop_oneof![
        Just("\"10.0.0.0/8\"".to_owned()),
        Just("\"fd00::/64\"".to_owned()),
        Just("\"1.30.14\"".to_owned()),
        Just("\"a\"".to_owned()),
        Just("\"10.0.0.1\"".to_owned()),
        Just("\"control-plane\"".to_owned()),
        Just("true".to_owned()),
        Just("1979-05-27".to_owned()),
        any::<i64>().prop_map(|n| n.to_string()),
        any::<f64>().prop_map(|n| format!("{n:e}").replace("NaN", "nan")),
        "[ -~]{0,12}".prop_map(|text| format!("{text:?}")),
    ];
    leaf.prop_recursive(3, 12, 4, |inner| {
        prop_oneof![
            prop::collection::vec(inner.clone(), 0..4).prop_map(|list| format!("[{}]", list.join(", "))),
            inner.prop_map(|value| format!("{{ extraArgs = {value}, x = {value} }}")),
        ]
    })
}

/// A line of an inventory: a known key with any value.
fn line() -> impl Strategy<Value = String> {
    let key = prop::sample::select(keys::KEYS);
    (key, value()).prop_map(|(key, value)| {
        let (table, name) = key.path.rsplit_once('.').expect("every key has a table");
        let header = if table == "node" { "[[node]]".to_owned() } else { format!("[{table}]") };
        format!("{header}\n{name} = {value}\n")
    })
}

/// A field of some step kind.
fn step_field() -> impl Strategy<Value = &'static str> {
    prop::sample::select(vec![
        "id",
        "title",
        "kind",
        "when",
        "path",
        "content",
        "mode",
        "owner",
        "lines",
        "name",
        "optional",
        "packages",
        "from",
        "unit",
        "state",
        "watches",
        "reload",
        "check",
        "values",
        "at-least",
        "modules",
        "images",
        "that",
        "repository",
        "urls",
        "connects-to",
        "run",
        "timeout",
        "action",
        "why",
        "chain",
        "servers",
    ])
}

proptest! {
    #[test]
    fn on_any_text(text in any::<String>()) {
        check_inventory(&text);
    }

    #[test]
    fn on_what_looks_like_toml(text in "[\\[\\]a-z\"'=.{}# \n0-9,\\-]{0,200}") {
        check_inventory(&text);
    }

    #[test]
    fn on_known_keys_with_any_values(lines in prop::collection::vec(line(), 0..12)) {
        check_inventory(&lines.concat());
    }

    #[test]
    fn on_any_playbook(text in any::<String>(), looks in "[\\[\\]a-z\"'=.{}# \n0-9,\\-]{0,200}") {
        check_playbook(&text);
        check_playbook(&looks);
    }

    #[test]
    fn on_a_step_with_any_fields(fields in prop::collection::vec((step_field(), value()), 0..8)) {
        let fields: String = fields.iter().map(|(name, value)| format!("{name} = {value}\n")).collect();
        for table in ["step", "patch", "skip", "stage"] {
            check_playbook(&format!("[[{table}]]\nid = \"os.swap\"\n{fields}"));
            check_playbook(&format!("[[{table}]]\n{fields}"));
        }
    }

    #[test]
    fn on_any_file_of_another_tool(text in any::<String>()) {
        let node = serde_json::json!({ "name": text, "key": text, (text.as_str()): 1 });
        check_import("terraform", &serde_json::json!({ "nodes": { "value": [node] } }).to_string());
        check_import("ansible", &format!("[kube_node]\n{text}"));
        check_import("k0sctl", &text);
    }

    #[test]
    fn on_a_truncated_playbook(cut in 0_usize..12000, insert in any::<char>()) {
        let whole = include_str!("../../playbooks/up.toml");
        let cut = (0..=cut.min(whole.len())).rev().find(|at| whole.is_char_boundary(*at)).unwrap_or(0);
        check_playbook(&whole[..cut]);
        check_playbook(&format!("{}{insert}{}", &whole[..cut], &whole[cut..]));
    }

    #[test]
    fn on_a_truncated_inventory(cut in 0_usize..2700, insert in any::<char>()) {
        let whole = include_str!("fixtures/valid/every_key.toml");
        let cut = (0..=cut.min(whole.len())).rev().find(|at| whole.is_char_boundary(*at)).unwrap_or(0);
        check_inventory(&whole[..cut]);
        check_inventory(&format!("{}{insert}{}", &whole[..cut], &whole[cut..]));
    }
}
