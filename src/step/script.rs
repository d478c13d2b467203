//! A user's own script, with its own check.

use super::{Context, op};
use crate::{
    model::{
        run::{
            op::Finding,
            plan::Verdict,
            step::{Script, StepId},
        },
        state::observe::Read,
        value::mask,
    },
    render::proxy,
};

pub fn reads(id: &StepId, script: &Script) -> Vec<Read> {
    vec![Read::Command { id: id.to_string(), script: script.check.clone() }]
}

pub fn judge(id: &StepId, title: &str, script: &Script, context: &Context<'_>) -> Verdict {
    match context.seen.commands.get(id.as_str()) {
        Some(answer) if answer.code == 0 => Verdict::Satisfied,
        Some(answer) => {
            let said = String::from_utf8_lossy(&answer.stdout).trim().chars().take(200).collect::<String>();
            let said = if said.is_empty() { String::new() } else { format!(": {}", mask::line(&said)) };
            let mut diff = vec![format!("~ check failed with exit status {}{said}", answer.code)];
            let mut lines = mask::Lines::default();
            diff.extend(script.run.lines().map(|line| format!("$ {}", lines.mask(line))));
            let limit = script.timeout.seconds();
            let run = proxy::exports(context.spec) + &script.run;
            op::change(diff, vec![op::node("script.run", title, run, limit).found(Finding::Symptoms)])
        }
        None => Verdict::Unknown("the check didn't run".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        model::state::observe::CommandSeen,
        step::testing::{World, change, digest_of},
    };

    #[test]
    fn the_plan_shows_what_will_run() {
        let mut world = World::bare();
        world.seen.commands.insert("site.agent".into(), CommandSeen { code: 1, stdout: Vec::new() });
        let script =
            Script { check: "false".into(), run: "cd /opt\nsh install\n".into(), timeout: "1m".parse().unwrap() };
        let planned = change(world.judge("w1", |context| judge(&StepId::new("site.agent"), "agent", &script, context)));
        assert_eq!(planned.diff, ["~ check failed with exit status 1", "$ cd /opt", "$ sh install"]);
    }

    #[test]
    fn output_of_the_check_does_not_change_the_digest() {
        let digest = |stdout: &str| {
            let (mut world, id) = (World::bare(), StepId::new("site.clock"));
            world.seen.commands.insert(id.to_string(), CommandSeen { code: 1, stdout: stdout.into() });
            let script = Script { check: "date; false".into(), run: "true".into(), timeout: "5m".parse().unwrap() };
            digest_of(world.judge("w1", |context| judge(&id, "clock", &script, context)))
        };
        assert_eq!(digest("12:00"), digest("12:01"));
    }

    #[test]
    fn secrets_in_a_script_are_masked() {
        let (mut world, id) = (World::bare(), StepId::new("site.agent"));
        world.seen.commands.insert(id.to_string(), CommandSeen { code: 1, stdout: Vec::new() });
        let run = "PASSWORD=x\necho '-----BEGIN PRIVATE KEY-----\nx\n-----END PRIVATE KEY-----'\nls";
        let script = Script { check: "false".into(), run: run.into(), timeout: "1m".parse().unwrap() };
        let planned = change(world.judge("w1", |context| judge(&id, "agent", &script, context)));
        assert_eq!(planned.diff[1..], ["$ PASSWORD=***", "$ echo '***", "$ ***", "$ ***", "$ ls"]);
    }
}
