//! What may drop packets from other machines.

use super::{error::FactError, section::Section, texts::Texts};
use crate::{model::state::facts::Firewall, shell};

/// The section's name.
pub const NAME: &str = "firewall";

const UFW: &str = "/etc/ufw/ufw.conf";

/// The small files that [`parse`] needs.
pub const TEXTS: &[&str] = &[UFW];

/// On a machine that hasn't joined a cluster, this lists the rules of nftables, which include those of iptables.
pub fn command() -> String {
    shell::file(include_str!("firewall/find.sh"), &[("kb_section", &NAME)])
}

/// The first one that was found. Names of chains become part of commands, so unusual ones are ignored.
///
/// # Errors
/// The settings of ufw could not be read.
pub fn parse(texts: &Texts, section: &Section<'_>) -> Result<Option<Firewall>, FactError> {
    let ufw = texts.get(UFW)?.unwrap_or_default();
    if ufw.lines().any(|line| line.trim().eq_ignore_ascii_case("enabled=yes")) {
        return Ok(Some(Firewall::Ufw));
    }
    let is_plain = |chain: &str| chain.bytes().all(|byte| byte.is_ascii_alphanumeric() || b" _-.".contains(&byte));
    Ok(match section.text("the firewall")?.trim() {
        "" => None,
        "firewalld" => Some(Firewall::Firewalld),
        chain => is_plain(chain).then(|| Firewall::Nftables(chain.to_owned())),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::step::testing::{programs, sh_with};

    fn found(ufw: &str, out: &str) -> Option<Firewall> {
        let texts = Texts::of([(UFW, ufw)]);
        parse(&texts, &Section { code: 0, out: out.as_bytes(), err: b"" }).expect("read")
    }

    #[test]
    fn each_firewall_is_detected() {
        assert_eq!(found("# ufw\nENABLED=yes\nLOGLEVEL=low\n", "ip filter INPUT\n"), Some(Firewall::Ufw));
        assert_eq!(found("ENABLED=no\n", ""), None);
        assert_eq!(found("", "firewalld\n"), Some(Firewall::Firewalld));
        assert_eq!(found("", "inet filter input\n"), Some(Firewall::Nftables("inet filter input".into())));
        assert_eq!(found("", "inet filter $(reboot)\n"), None);
    }

    /// The rules as `nft list ruleset` prints them.
    #[test]
    fn dropping_chain_is_named() {
        let folder = tempfile::tempdir().unwrap();
        let chain = |rules: &str| {
            let ruleset = format!(
                "table inet nat {{\n\tchain post {{\n\t\ttype nat hook postrouting priority srcnat; policy accept;\n\t}}\n}}\n\
                 table inet filter {{\n\tchain other {{\n\t\tdrop\n\t}}\n\n\tchain input {{\n{rules}\t}}\n}}\n"
            );
            std::fs::write(folder.path().join("ruleset"), ruleset).unwrap();
            let path = programs(folder.path(), &[("nft", "cat \"${0%/*}/ruleset\"")]);
            let script = command().replace("/etc/kubernetes", "/nowhere").replace("_s ", ": ");
            sh_with(&script, &[("PATH", &path)]).unwrap()
        };
        let hook = "\t\ttype filter hook input priority filter; policy";
        assert_eq!(chain(&format!("{hook} drop;\n\t\ttcp dport 22 accept\n")), "inet filter input\n");
        assert_eq!(chain(&format!("{hook} accept;\n\t\ttcp dport 10250 drop\n")), "inet filter input\n");
        assert_eq!(chain(&format!("{hook} accept;\n\t\ttcp dport 22 accept\n")), "");
    }
}
