//! The built-in playbook.

use crate::model::platform::component;

/// File names and contents, in reading order: the steps of `up`, and those that components need on hosts.
pub fn files() -> Vec<(String, String)> {
    let steps = |name: String| {
        let path = format!("{name}/steps.toml");
        Some((format!("playbooks/platform/{path}"), component::files::text(&path)?))
    };
    let up = ("playbooks/up.toml".to_owned(), include_str!("../../playbooks/up.toml").to_owned());
    [up].into_iter().chain(component::files::names().into_iter().filter_map(steps)).collect()
}
