//! `kbootstrap reset`: deletes a cluster and cleans its machines.

use std::cell::{Cell, RefCell};

use clap::Args;

use super::{Machines, Output, changing::Changing, confirm, open, terminal::Terminal};
use crate::{
    engine::{Change, Connections, Failure, Quorum, Survey, ca},
    error::{Error, ExitStatus},
    model::{cluster::ClusterSpec, name::ClusterName, observe::Observation, timeout::Timeout},
    plan::{remove, reset},
};

/// Delete the cluster, and clean its machines
///
/// Asks for the cluster's name first: the name stored on the machines, not the one in the inventory. Refuses machines of other
/// clusters, and machines with a Kubernetes that kbootstrap didn't install. SSH, your own firewall rules and other files aren't
/// touched. Without --purge, packages stay installed, and the cluster's keys, Secrets and data stay in /var/lib/kbootstrap.
/// This also works on an incomplete cluster. If it's interrupted, run it again.
#[derive(Debug, Args)]
#[command(after_help = "Example: kbootstrap reset --plan")]
pub struct Reset {
    #[command(flatten)]
    machines: Machines,

    /// Name of the cluster to delete; skips the prompt
    #[arg(long, value_name = "NAME", help_heading = "Run options")]
    yes_delete: Option<ClusterName>,

    /// Also delete the cluster's keys, Secrets and data, and the packages of Kubernetes and of the local proxy; encrypted
    /// backups stay
    #[arg(long)]
    purge: bool,

    /// Show the plan without running it
    #[arg(long, alias = "dry-run", help_heading = "Run options")]
    plan: bool,

    /// Wait for other runs on the same machines instead of failing: up to 24 hours, or a limit such as --wait=10m
    #[arg(long, value_name = "DURATION", num_args = 0..=1, require_equals = true, default_missing_value = "24h")]
    #[arg(help_heading = "Run options")]
    wait: Option<Timeout>,
}

impl Reset {
    pub async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        let mut spec = self.machines.inventory.spec()?;
        // Only API servers need their CA files, which may be gone.
        (spec.oidc, spec.authorization) = (None, None);
        let means = open::means(&spec, &self.machines)?;
        let mut desired = means.desired(spec);
        for steps in desired.steps.values_mut() {
            *steps = remove::leaving_steps(&desired.spec, self.purge);
        }
        desired.cluster_steps.clear();
        let name = RefCell::new(None);
        let pending = Cell::new(false);
        let changes = Cell::new(false);
        let all_answer = Cell::new(false);
        let look = async |open: Connections, keep: bool| -> Result<Survey, Failure> {
            let mut survey = desired.survey(open, keep).await;
            survey.plan = reset::reset(&desired.spec, &survey.observations, self.purge);
            let identity = reset::identity(&desired.spec, &survey.observations);
            pending.set(survey.plan.has_changes());
            all_answer.set(
                desired
                    .spec
                    .control_planes()
                    .all(|node| matches!(survey.observations.get(&node.name), Some(Observation::Seen(_)))),
            );
            *name.borrow_mut() = identity.map(|identity| identity.name.clone());
            Ok(survey)
        };
        let operator = Terminal { output, inventory: &self.machines.inventory, yes: true };
        // `confirm` asks for the cluster's name instead.
        let changing = Changing { plan: self.plan, yes: true, wait: self.wait };
        let change = Change {
            quorum: Quorum::Reachable,
            needs_cluster: false,
            ..changing.change("reset", &self.machines, &desired, output)
        };
        change
            .run(
                look,
                async |_| {
                    changes.set(pending.get());
                    if pending.get() {
                        self.confirm(name.borrow().as_ref(), &desired.spec)?;
                    }
                    Ok(())
                },
                || {
                    // A control plane that doesn't answer may still have the cluster, and backups are verified with its CA.
                    if all_answer.get() {
                        ca::replace(&self.machines.inventory, &desired, &[], &operator);
                    }
                    if changes.get() && !self.purge {
                        output.say(
                            "The cluster's keys, Secrets and data are still in /var/lib/kbootstrap on the machines. To delete \
                             them, too:\n  kbootstrap reset --purge",
                        );
                    }
                    Ok(())
                },
            )
            .await
    }

    /// The name must match the one stored on the machines. Machines that were only prepared have none.
    fn confirm(&self, name: Option<&ClusterName>, spec: &ClusterSpec) -> Result<(), Error> {
        let refused = |cause: String, exit| Error::new("delete the cluster").cause(cause).exit(exit);
        let wanted = name.map_or("no cluster", ClusterName::as_str);
        if let Some(given) = &self.yes_delete {
            return match name {
                Some(name) if name != given => Err(refused(
                    format!("the machines belong to cluster {name}, not to {given}; nothing was changed"),
                    ExitStatus::Usage,
                )
                .hint("check that this is the right inventory")),
                _ => Ok(()),
            };
        }
        let cluster = confirm::cluster(wanted, spec, &self.machines.inventory);
        confirm::by_name("delete the cluster", "--yes-delete", wanted, &cluster)
    }
}
