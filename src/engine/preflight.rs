//! Only the checks that a run makes before its first change.

use std::sync::Arc;

use futures::future::join_all;

use super::{Connections, Desired, Keep, run::probe};
use crate::{
    exec::Link,
    model::run::{
        plan::{Chain, Item, Notice, Owner, Plan, Refusal, Verdict},
        step::{Action, StepKind},
    },
    plan,
};

impl Desired {
    /// The preflight checks of all nodes, each satisfied, refused or unknown. Changes nothing.
    pub async fn preflight(&self) -> Plan {
        let survey = self.observe(Connections::new(), Keep::All).await;
        let mut plan = plan::build(&self.input(&survey));
        plan.chains.retain(|chain| chain.owner != Owner::Cluster);
        let remarks = join_all(plan.chains.iter_mut().map(|chain| self.check(chain, &survey.connections))).await;
        plan.notices.extend(remarks.into_iter().flatten());
        plan
    }

    /// Removes everything but the checks of one node, and runs its probes. Returns their remarks.
    async fn check(&self, chain: &mut Chain, connections: &Connections) -> Vec<Notice> {
        let Owner::Node(name) = &chain.owner else { return Vec::new() };
        let is_check = |item: &Item| {
            let step = self.steps[name].iter().find(|step| step.id == item.step);
            step.is_some_and(|step| {
                matches!(step.kind, StepKind::Assert(_) | StepKind::Probe(_) | StepKind::Action(Action::VirtualIpFree))
            })
        };
        // Any refused step prevents a run.
        chain.items.retain(|item| matches!(item.verdict, Verdict::Refused(_)) || is_check(item));
        let link = Link::new(Arc::clone(&self.connector), self.targets[name].clone(), connections.get(name).cloned());
        let mut remarks = Vec::new();
        for item in &mut chain.items {
            let Verdict::Probe(ops) = &item.verdict else { continue };
            let mut verdict = Verdict::Satisfied;
            for op in ops {
                match probe::run(&link, op).await {
                    Ok(texts) => {
                        let remark = |text| Notice { node: Some(name.clone()), text, hint: None };
                        remarks.extend(texts.into_iter().map(remark));
                    }
                    Err(probe::Failed { cause, stderr, hint }) => {
                        let reason = if stderr.is_empty() { cause } else { stderr.join("\n") };
                        verdict = Verdict::Refused(Refusal::new(reason, hint.unwrap_or_default()));
                    }
                }
            }
            item.verdict = verdict;
        }
        remarks
    }
}
