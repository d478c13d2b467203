//! Logins that can't become root.

use crate::diag::Problem;
use crate::diag::toml::Document;
use crate::inventory::raw::Inventory;
use crate::model::connection::access::SudoMode;

pub fn check(document: &Document<'_>, raw: &Inventory) {
    for node in &raw.nodes {
        let user = node.ssh.user.as_ref().or(raw.ssh.user.as_ref());
        let sudo = node.ssh.sudo.as_ref().or(raw.ssh.sudo.as_ref());
        let (Some(user), Some(sudo)) = (user, sudo) else { continue };
        if sudo.value == SudoMode::None && user.value.as_str() != "root" {
            // One pair of values can apply to many nodes: report it once.
            let problem = Problem::at(sudo.span.clone(), format!("{} isn't root and needs sudo", user.value));
            let hint = "remove `sudo`, or set it to `passwordless` or `password`";
            document.push(problem.other(user.span.clone(), "this user").hint(hint));
        }
    }
}
