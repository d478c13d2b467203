//! The command line that the server passes to the login shell.
//!
//! It must work in every common login shell (sh, dash, bash, zsh, fish, csh), so it consists of plain words and single-quoted
//! text without single quotes, backslashes and `!`. Everything else is sent on standard input.

use std::time::Duration;

use crate::model::connection::ssh::Sudo;
use crate::transport::Dial;

/// How much longer the node's own timeout is than ours. It ends scripts that no client waits for any more.
const GRACE: Duration = Duration::from_secs(5);

/// What the remote shell does after it has printed the marker.
pub(super) enum Body {
    /// Reads a script from standard input and ends it after this time; `None` for no limit.
    Script(Option<Duration>),
    /// Writes a file that is described and sent on standard input.
    Upload,
    /// Becomes a byte stream, as the login user.
    Dial(Dial),
}

/// A remote command line, and the texts that show its progress.
#[derive(Debug)]
pub(super) struct Remote {
    pub(super) command: String,
    /// The line on both outputs that marks the start of the body.
    pub(super) mark: String,
    /// sudo's password prompt; `None` if it must not ask for one.
    pub(super) prompt: Option<String>,
}

impl Remote {
    /// Builds the command line. `nonce` must consist of unpredictable letters and digits.
    pub(super) fn compose(body: &Body, sudo: &Sudo, nonce: &str) -> Self {
        let mark = format!("kb-{nonce}");
        let prompt = format!("kb-{nonce}-password:");
        let mut remote = Self { command: String::from("exec "), mark, prompt: None };
        match (body, sudo) {
            (Body::Dial(_), _) | (_, Sudo::Root) => {}
            (_, Sudo::Passwordless) => remote.command.push_str("sudo -n "),
            (_, Sudo::Password(_)) => {
                remote.command.push_str(&format!("sudo -S -p '{prompt}' "));
                remote.prompt = Some(prompt);
            }
        }
        let mark = &remote.mark;
        let rest = match body {
            // A lost connection doesn't stop a script on the node, but the node's own timeout does.
            Body::Script(Some(limit)) => format!("exec timeout -k 5 {} sh -s", (*limit + GRACE).as_secs().max(1)),
            Body::Script(None) => String::from("exec sh -s"),
            Body::Upload => format!("kb_nonce={nonce}; {}", one_line(include_str!("upload.sh"))),
            // -t: how long one direction may stay open after the other has closed.
            Body::Dial(Dial::Loopback { port }) => format!("exec socat -t 30 - TCP4:127.0.0.1:{port}"),
            // In quotes, because the brackets of IPv6 are a pattern for the shell.
            Body::Dial(Dial::Address(to)) => {
                format!("exec socat -t 30 - \"TCP{}:{to},connect-timeout=5\"", if to.is_ipv4() { 4 } else { 6 })
            }
        };
        remote.command.push_str(&format!("sh -c 'echo {mark}; echo {mark} >&2; {rest}'"));
        remote
    }
}

/// The commands of a script on one line. Each line of the script must be a comment or a complete command.
fn one_line(script: &str) -> String {
    let commands: Vec<&str> = script.lines().filter(|line| !line.starts_with('#')).collect();
    commands.join("; ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn command_works_in_every_login_shell() {
        let password = Sudo::Password(String::from("x").into());
        for sudo in [Sudo::Root, Sudo::Passwordless, password] {
            for body in
                [Body::Script(None), Body::Script(Some(GRACE)), Body::Upload, Body::Dial(Dial::Loopback { port: 1 })]
            {
                let remote = Remote::compose(&body, &sudo, "abc");
                let words: Vec<&str> = remote.command.split('\'').collect();
                assert_eq!(words.len() % 2, 1, "quotes are paired: {}", remote.command);
                assert!(!remote.command.contains(['\\', '!', '\n']), "{}", remote.command);
                for outside in words.iter().step_by(2) {
                    assert!(outside.chars().all(|c| c.is_ascii_alphanumeric() || " -".contains(c)), "{outside}");
                }
            }
        }
    }

    #[test]
    fn streams_need_no_root() {
        let remote = Remote::compose(&Body::Dial(Dial::Loopback { port: 6443 }), &Sudo::Passwordless, "n");
        assert_eq!(remote.command, "exec sh -c 'echo kb-n; echo kb-n >&2; exec socat -t 30 - TCP4:127.0.0.1:6443'");
    }

    #[test]
    fn sudo_uses_our_own_password_prompt() {
        let remote = Remote::compose(&Body::Script(None), &Sudo::Password(String::from("x").into()), "n");
        assert!(remote.command.starts_with("exec sudo -S -p 'kb-n-password:' sh -c '"), "{}", remote.command);
        assert_eq!(remote.prompt.as_deref(), Some("kb-n-password:"));
    }
}
