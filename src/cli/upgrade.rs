//! `kbootstrap upgrade`: upgrades Kubernetes node by node.

use std::{cmp::Ordering, collections::BTreeMap, str::FromStr, time::Instant};

use clap::Args;

use super::{Machines, Output, changing::Changing, drain::DrainOptions, open};
use crate::{
    engine::{Change, Connections, Desired, Failure, Survey, run::forecast},
    error::{Error, ExitStatus},
    inventory,
    model::{
        cluster::ClusterSpec,
        invalid::Invalid,
        live::Cluster,
        plan::Plan,
        release::Release,
        rolling::{MaxUnavailable, RollTerms, Rolling},
        version::KubeVersion,
    },
    plan,
};

/// Upgrade Kubernetes node by node
///
/// First, packages and images are downloaded on all nodes, and every control plane saves a backup of itself. Then the control
/// planes are upgraded one at a time, and then the workers. Each node is drained, and must be healthy again before the next one
/// starts. Kubernetes can't skip a minor version, so an upgrade from 1.30 to 1.33 goes through the newest patches of 1.31 and 1.32.
/// An upgrade can't be undone. If it's interrupted, run it again.
#[derive(Debug, Args)]
#[command(after_help = "Example: kbootstrap upgrade --to 1.33")]
pub struct Upgrade {
    #[command(flatten)]
    machines: Machines,

    /// Version to upgrade to: 1.31.13, 1.31 for its newest patch, or latest; default: the inventory's. It's written to the
    /// inventory when the upgrade is complete
    #[arg(long, value_name = "VERSION")]
    to: Option<Target>,

    /// How many workers to upgrade at the same time: a number, or a share such as 25%. One worker of each zone stays in service
    /// if the zone has several
    #[arg(long, value_name = "WORKERS", default_value = "1")]
    max_unavailable: MaxUnavailable,

    /// How many workers may fail without stopping the upgrade
    #[arg(long, value_name = "WORKERS", default_value_t = 0)]
    max_failed: usize,

    #[command(flatten)]
    drain: DrainOptions,

    /// Run only if the plan has this digest, as shown by --plan
    #[arg(long, value_name = "DIGEST", value_parser = super::changing::digest, help_heading = "Run options")]
    expect: Option<String>,

    #[command(flatten)]
    changing: Changing,
}

impl Upgrade {
    pub async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        let spec = self.machines.inventory.spec()?;
        let means = open::means(&spec, &self.machines)?;
        // The inventory may already have the new version, or still the old one after an interrupted upgrade.
        let survey = means.desired(spec.clone()).survey(BTreeMap::new(), false).await;
        let live = survey.cluster.live();
        let now = live.and_then(|live| plan::upgrade::running(&spec, live)).unwrap_or(spec.kubernetes());
        let way = way(now, self.to.as_ref().map_or_else(|| spec.release.clone(), |to| to.release(now)))?;
        let usual = usual_seconds(&spec, self.max_unavailable);
        if let [_, .., last] = &way[..] {
            if self.expect.is_some() {
                return Err(Error::new(format!("upgrade to {} with --expect", last.kubernetes))
                    .cause("a digest approves a single plan, but this upgrade has one for each minor version")
                    .hint(format!("upgrade to the next minor version first: `--to {}`", way[0].kubernetes))
                    .exit(ExitStatus::Usage)
                    .into());
            }
            output.say(&overview(now, &way, usual));
        }
        let unfinished = live.and_then(|live| plan::upgrade::unfinished(&spec, live));
        if let Some(release) = unfinished.filter(|release| *release != way[0]) {
            output.say(&format!("The upgrade to {now} was interrupted at its last node, and is finished first."));
            let desired = means.desired(ClusterSpec { release, ..spec.clone() });
            let status = self.step(&desired, &way, &self.changing, spec.kubernetes(), output).await?;
            // A digest approves only one plan.
            if status != ExitStatus::Done || self.changing.plan || self.expect.is_some() {
                return Ok(status);
            }
        }
        let mut changing = self.changing.clone();
        for (index, release) in way.iter().enumerate() {
            let (later, began) = (&way[index + 1..], Instant::now());
            let desired = means.desired(ClusterSpec { release: release.clone(), ..spec.clone() });
            let status = self.step(&desired, later, &changing, spec.kubernetes(), output).await?;
            if status != ExitStatus::Done || changing.plan {
                return Ok(status);
            }
            if let Some(next) = later.first() {
                // The first one includes the question, or only finishes an interrupted upgrade.
                let each = if index == 0 { usual } else { began.elapsed().as_secs_f64() };
                let (number, left) = (index + 2, forecast::about(each * later.len() as f64));
                output.say(&format!("\nUpgrade {number} of {}: to {}, about {left} left", way.len(), next.kubernetes));
            }
            // The first question was about the whole way.
            changing.yes = true;
        }
        Ok(ExitStatus::Done)
    }

    /// Upgrades to one version. `written` is the inventory's.
    async fn step(
        &self,
        desired: &Desired,
        later: &[Release],
        changing: &Changing,
        written: KubeVersion,
        output: &Output,
    ) -> Result<ExitStatus, Failure> {
        let look = async |open: Connections, keep: bool| -> Result<Survey, Failure> {
            let mut survey = desired.survey(open, keep).await;
            survey.plan = self.planned(desired, later, &survey).await?;
            Ok(survey)
        };
        let change =
            Change { expect: self.expect.as_deref(), ..changing.change("upgrade", &self.machines, desired, output) };
        change.run(look, async |_| Ok(()), || self.write(desired, written, output)).await
    }

    async fn planned(&self, desired: &Desired, later: &[Release], survey: &Survey) -> Result<Plan, Failure> {
        let rolling: Rolling = match &survey.cluster {
            Cluster::Live(_) => {
                desired.rolling(survey).await.map_err(|why| Error::new("read the cluster's state").cause(why))?
            }
            Cluster::Absent => {
                return Err(Error::new("upgrade")
                    .cause("no control plane of the inventory is part of a cluster")
                    .hint("create one with `kbootstrap up`; it gets the inventory's version")
                    .into());
            }
            Cluster::HalfFormed { node, reason } => {
                return Err(Error::new("upgrade")
                    .cause(format!("the cluster is incomplete: {node}: {reason}"))
                    .hint("finish that first: kbootstrap up")
                    .into());
            }
            Cluster::Unknown { reason } => {
                return Err(Error::new("upgrade")
                    .cause(format!("the cluster's state is unknown: {reason}"))
                    .hint("start the control planes first; `kbootstrap status` shows them")
                    .into());
            }
        };
        let input = plan::upgrade::Input {
            base: desired.input(survey),
            rolling: &rolling,
            later,
            terms: RollTerms {
                drain: self.drain.policy(),
                max_unavailable: self.max_unavailable,
                max_failed: self.max_failed,
            },
        };
        Ok(plan::upgrade::build(&input).expect("the cluster is running"))
    }

    /// Writes the new version to the inventory, unless that has a later one.
    fn write(&self, desired: &Desired, written: KubeVersion, output: &Output) -> Result<(), Failure> {
        let (path, version) = (&self.machines.inventory, desired.spec.kubernetes());
        let is_changed = match version.cmp(&written) {
            Ordering::Less => false,
            Ordering::Equal => inventory::pin_version(path, version)?,
            Ordering::Greater => inventory::set_version(path, version)?,
        };
        if is_changed {
            output.say(&format!("Set kubernetes = \"{version}\" in {}.", path.display()));
        }
        Ok(())
    }
}

/// How long one upgrade takes in the lab, where pods stop within seconds.
fn usual_seconds(spec: &ClusterSpec, at_once: MaxUnavailable) -> f64 {
    let workers = spec.workers().count();
    (30 + 120 * spec.control_planes().count() + 30 * workers.div_ceil(at_once.of(workers))) as f64
}

/// All upgrades of a way, and how long they take.
fn overview(now: KubeVersion, way: &[Release], seconds_each: f64) -> String {
    let versions: Vec<String> = way.iter().map(|release| release.kubernetes.to_string()).collect();
    format!(
        "Kubernetes can't skip a minor version, so there are {} upgrades:\n  {now} -> {}\n\
         They take about {}, or longer if your pods are slow to move. Each starts when all nodes are healthy, without \
         another question.",
        way.len(),
        versions.join(" -> "),
        forecast::about(seconds_each * way.len() as f64),
    )
}

/// A version, a minor version for its newest patch, or `latest`.
#[derive(Clone, Debug)]
enum Target {
    Exactly(Release),
    /// The newest patch that kbootstrap knows.
    AtLeast(Release),
}

impl FromStr for Target {
    type Err = Invalid;

    fn from_str(text: &str) -> Result<Self, Invalid> {
        match text {
            "latest" => Ok(Self::AtLeast(Release::latest())),
            minor if KubeVersion::minor_of(minor).is_some() => minor.parse().map(Self::AtLeast),
            version => version.parse().map(Self::Exactly),
        }
    }
}

impl Target {
    /// What it means for a cluster, which may run a newer patch than kbootstrap knows.
    fn release(&self, now: KubeVersion) -> Release {
        match (self, Release::of(now)) {
            (Self::AtLeast(to), Some(running)) if now.minor() == to.kubernetes.minor() && now > to.kubernetes => {
                running
            }
            (Self::AtLeast(to) | Self::Exactly(to), _) => to.clone(),
        }
    }
}

/// The releases to upgrade to, one after another: the newest patch of each minor version in between, and then the target.
fn way(now: KubeVersion, to: Release) -> Result<Vec<Release>, Failure> {
    let last = to.kubernetes;
    if last < now {
        return Err(Error::new(format!("upgrade from {now} to {last}"))
            .cause(format!("{last} is older than the running {now}, and Kubernetes can't be downgraded"))
            .hint("to go back, restore a backup from before the upgrade")
            .exit(ExitStatus::Usage)
            .into());
    }
    let between = (now.minor() + 1..last.minor()).filter_map(Release::newest);
    Ok(between.chain([to]).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(now: &str, to: &str) -> Result<Vec<String>, String> {
        let now = now.parse().unwrap();
        let way = way(now, Target::from_str(to).unwrap().release(now)).map_err(|why| format!("{why:?}"))?;
        Ok(way.iter().map(|release| release.kubernetes.to_string()).collect())
    }

    #[test]
    fn no_minor_version_is_skipped() {
        assert_eq!(names("1.30.14", "1.30.14").unwrap(), ["1.30.14"]);
        assert_eq!(names("1.30.5", "1.31.2").unwrap(), ["1.31.2"]);
        assert_eq!(names("1.30.5", "1.33.1").unwrap(), ["1.31.14", "1.32.13", "1.33.1"]);
        assert_eq!(names("1.30.5", "1.31").unwrap(), ["1.31.14"]);
        assert_eq!(names("1.31.20", "1.31").unwrap(), ["1.31.20"]);
        let minors = usize::from(Release::latest().kubernetes.minor() - 30);
        assert_eq!(names("1.30.14", "latest").unwrap().len(), minors);
    }

    #[test]
    fn downgrades_and_unknown_versions_are_refused() {
        assert!(names("1.31.2", "1.30").unwrap_err().contains("can't be downgraded"));
        assert!(Target::from_str("1.99.0").is_err() && Target::from_str("1.x").is_err());
    }
}
