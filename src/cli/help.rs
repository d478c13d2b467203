//! The list of commands in `kbootstrap --help`, in groups. clap has only one heading for all of them.

use clap::Command;

/// Every command is in one group.
const GROUPS: [(&str, &[&str]); 6] = [
    ("Create a cluster", &["init", "check", "preflight", "plan", "up", "kubeconfig"]),
    ("Maintain it", &["node", "autoscale", "upgrade", "patch", "reboot", "etcd", "certs", "secrets", "reset"]),
    ("Back it up", &["backup", "restore", "volume"]),
    ("Inspect it", &["status", "open", "logs", "cost", "facts", "audit", "scan", "ssh", "exec", "runs", "report"]),
    ("Extend it", &["platform", "playbook"]),
    ("Other commands", &["completions", "man", "version"]),
];

/// The program's command, with its help text in groups.
pub fn grouped(program: Command) -> Command {
    let (header, literal) = (program.get_styles().get_header(), program.get_styles().get_literal());
    let width = program.get_subcommands().map(|command| command.get_name().len()).max().unwrap_or_default();
    let mut template = "{about-with-newline}\n{usage-heading} {usage}\n".to_owned();
    for (title, names) in GROUPS {
        template += &format!("\n{header}{title}:{header:#}\n");
        for name in names {
            let about = program.find_subcommand(name).and_then(Command::get_about).cloned().unwrap_or_default();
            template += &format!("  {literal}{name:width$}{literal:#}  {about}\n");
        }
    }
    template += &format!("\n{header}Options:{header:#}\n{{options}}{{after-help}}");
    program.help_template(template)
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;
    use crate::cli::Cli;

    #[test]
    fn every_command_is_in_one_group() {
        let program = Cli::command();
        let mut commands: Vec<&str> = program.get_subcommands().map(Command::get_name).collect();
        let mut listed = GROUPS.map(|(_, names)| names).concat();
        commands.sort_unstable();
        listed.sort_unstable();
        assert_eq!(listed, commands);
    }
}
