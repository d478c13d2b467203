//! `kbootstrap certs renew`: renews certificates, before or after they expire.

use std::collections::{BTreeMap, BTreeSet};

use clap::Args;
use time::OffsetDateTime;

use super::status::files;
use crate::{
    cli::{Machines, Output, changing::Changing, prepare},
    engine::{Change, Desired, Failure, Needs, Rules, Survey, Workflow},
    error::ExitStatus,
    model::{
        run::{
            plan::{Chain, Item, Owner, Plan, Refusal, Verdict},
            step::{Only, Script, Step, StepId, StepKind},
        },
        spec::node::NodeSpec,
        state::{live::Cluster, observe::Observation},
        value::{name::NodeName, timeout::Timeout},
    },
    node::certificates::{ASKED, script},
    plan::renew,
};

/// Renew all certificates of the control planes, and restart what uses them
///
/// On a running cluster, this renews one control plane at a time, and the API stays available. If certificates have expired and
/// the cluster doesn't answer, it renews all control planes at once, over SSH only. Kubelets whose client certificates have
/// expired get new ones. Server certificates, also those of all kubelets, get the names and addresses of the current inventory.
/// The CAs don't change. The old certificates of control planes are kept in /var/lib/kbootstrap/aside.
#[derive(Debug, Args)]
#[command(after_help = "Example: kbootstrap certs renew")]
pub struct Renew {
    #[command(flatten)]
    machines: Machines,

    #[command(flatten)]
    changing: Changing,
}

impl Renew {
    pub async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        let mut desired = prepare::desired(&self.machines)?;
        let script = Script { check: script(), run: String::new(), timeout: Timeout::secs(30) };
        let (id, title) = (StepId::new(ASKED), "certificates on the node".to_owned());
        let asks = Step { id, title, only: Only::default(), kind: StepKind::Script(script) };
        desired.steps.values_mut().for_each(|steps| *steps = vec![asks.clone()]);
        desired.cluster_steps.clear();
        self.changing.session(&self.machines, output).run(&desired, &mut Renewal { renewed: false }).await
    }
}

struct Renewal {
    /// Without this, the observation after the run would plan the next renewal.
    renewed: bool,
}

impl Workflow for Renewal {
    /// The cluster is down if its certificates have expired.
    fn rules(&self) -> Rules {
        Rules { needs: Needs::Machines, ..Rules::default() }
    }

    async fn plan(&mut self, change: &Change<'_>, survey: &Survey) -> Result<Plan, Failure> {
        if let Some(refused) = still_valid(&survey.cluster, &survey.observations) {
            return Ok(refused);
        }
        let kubelets = unknown_kubelets(change.desired, survey);
        let found = renew::Found { kubelets: &kubelets, renewed: self.renewed };
        Ok(renew::build(&change.desired.input(survey), found))
    }

    async fn before(&mut self, _: &Change<'_>, _: &Survey, _: &Plan) -> Result<(), Failure> {
        self.renewed = true;
        Ok(())
    }

    fn after(&mut self, change: &Change<'_>) -> Result<(), Failure> {
        change
            .session
            .say("Your kubeconfig still has the old certificate. `kbootstrap kubeconfig --merge` updates it.");
        Ok(())
    }
}

/// A plan with a refusal if the cluster doesn't answer, but not because of its certificates. Renewing them all at once would
/// take down what still works.
fn still_valid(cluster: &Cluster, observations: &BTreeMap<NodeName, Observation>) -> Option<Plan> {
    let Cluster::Unknown { reason } = cluster else { return None };
    let now = OffsetDateTime::now_utc();
    let mut rows = Vec::new();
    for (name, observation) in observations {
        let Observation::Seen(seen) = observation else { continue };
        let said = seen.commands.get(ASKED).map(|answer| answer.stdout.as_slice()).unwrap_or_default();
        rows.extend(files(name.as_str(), said, now));
    }
    if rows.is_empty() || rows.iter().any(|row| row.expired || row.until.is_none()) {
        return None;
    }
    let refusal = Refusal::new(
        format!("the cluster doesn't answer, but no certificate has expired: {reason}"),
        "find out why first: kbootstrap status",
    );
    let item = Item::new(
        StepId::new("renew.preflight"),
        "the cluster is down because of expired certificates",
        Verdict::Refused(refusal),
    );
    // The API server may still be starting, so this is checked again for a minute.
    Some(Plan { chains: vec![Chain { owner: Owner::Cluster, items: vec![item] }], settling: true, ..Plan::default() })
}

/// Nodes of the cluster whose kubelet has no valid certificate.
fn unknown_kubelets(desired: &Desired, survey: &Survey) -> BTreeSet<NodeName> {
    let now = OffsetDateTime::now_utc();
    let is_unknown = |node: &&NodeSpec| {
        let Some(Observation::Seen(seen)) = survey.observations.get(&node.name) else { return false };
        let said = seen.commands.get(ASKED).map(|answer| answer.stdout.as_slice()).unwrap_or_default();
        let good = files(node.name.as_str(), said, now)
            .iter()
            .any(|row| row.path.ends_with("kubelet-client-current.pem") && row.until.is_some_and(|until| until > now));
        !good && seen.facts.kubernetes.has_state()
    };
    desired.spec.nodes.iter().filter(is_unknown).map(|node| node.name.clone()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        model::state::observe::{CommandSeen, Seen},
        pki::SharedPki,
    };

    /// A slow API server may not answer either. That is no reason to restart all control planes at once.
    #[test]
    fn valid_certificates_are_not_renewed_all_at_once() {
        let now = OffsetDateTime::now_utc();
        let shown = |made: OffsetDateTime, cluster: &Cluster| {
            let made = SharedPki::generate(made, &mut rand::rng()).unwrap();
            let stdout = format!("@@ /etc/kubernetes/pki/apiserver.crt\n{}", made.kubernetes.certificate).into_bytes();
            let mut seen = Seen::default();
            seen.commands.insert(ASKED.to_owned(), CommandSeen { code: 0, stdout });
            let observations = BTreeMap::from([("cp1".parse().unwrap(), Observation::Seen(Box::new(seen)))]);
            still_valid(cluster, &observations).map(|plan| plan.refusals().count())
        };
        let silent = Cluster::Unknown { reason: "no answer within 20 s".to_owned() };
        assert_eq!(shown(now, &silent), Some(1));
        assert_eq!(shown(now - time::Duration::days(365 * 11), &silent), None, "they have expired");
        assert_eq!(shown(now, &Cluster::Absent), None);
    }
}
