//! `upgrade`: one run for each minor version on the way.

use std::{cmp::Ordering, time::Instant};

use crate::{
    engine::{Change, Connections, Failure, Keep, Means, Session, Survey, Workflow, run::forecast},
    error::{Error, ExitStatus},
    inventory,
    model::{
        kubernetes::{release::Release, version::KubeVersion},
        run::plan::Plan,
        spec::cluster::ClusterSpec,
        state::{
            observe::Observation,
            rolling::{MaxUnavailable, RollTerms},
        },
    },
    plan::upgrade::{self, Target},
    platform::components::accepts_published_definitions,
};

/// The operator's options for an upgrade.
pub struct Upgrade {
    /// `None` means the inventory's version.
    pub to: Option<Target>,
    pub terms: RollTerms,
}

impl Upgrade {
    /// Upgrades the cluster of the inventory `spec`, or continues an interrupted upgrade.
    ///
    /// # Errors
    /// What prevents the change, or what failed.
    pub async fn run(&self, session: &Session<'_>, means: &Means, spec: &ClusterSpec) -> Result<ExitStatus, Failure> {
        // The inventory may already have the new version, or still the old one after an interrupted upgrade.
        let survey = means.desired(spec.clone()).observe(Connections::new(), Keep::ControlPlanes).await;
        let live = survey.cluster.live();
        let now = live.and_then(|live| upgrade::running(spec, live)).unwrap_or(spec.kubernetes());
        let to = self.to.clone().unwrap_or_else(|| Target::Exactly(spec.release.clone()));
        let nodes: Vec<_> = survey.observations.values().filter_map(Observation::seen).collect();
        let way = upgrade::installable_way(spec, &nodes, now, &to)?;
        let usual = usual_seconds(spec, self.terms.max_unavailable);
        if let [_, .., last] = &way[..] {
            if session.expect.is_some() {
                return Err(Error::new(format!("upgrade to {} with --expect", last.kubernetes))
                    .cause("a digest approves a single plan, but this upgrade has one for each minor version")
                    .hint(format!("upgrade to the next minor version first: `--to {}`", way[0].kubernetes))
                    .exit(ExitStatus::Usage)
                    .into());
            }
            session.say(&overview(now, &way, usual));
            if spec.workers().next().is_some() {
                let oldest = live.and_then(|live| upgrade::oldest_kubelet(spec, live));
                let oldest = oldest.filter(|oldest| upgrade::may_stay(*oldest, way[0].kubernetes)).unwrap_or(now);
                let stops: Vec<String> = upgrade::worker_stops(oldest, &way).iter().map(ToString::to_string).collect();
                session.say(&format!("Workers skip versions, and are drained only for {}.", stops.join(", ")));
            }
        }
        let desired = |release: &Release| means.desired(ClusterSpec { release: release.clone(), ..spec.clone() });
        let step = |later| Step { terms: self.terms, later, written: spec.kubernetes() };
        let unfinished = live.and_then(|live| upgrade::unfinished(&survey.spec, live, way[0].kubernetes));
        if let Some(release) = unfinished.filter(|release| *release != way[0]) {
            session.say(&format!("The upgrade to {now} was interrupted, and is finished first."));
            let ended = session.run(&desired(&release), &mut step(&way[..])).await?;
            // A digest approves only one plan.
            if !session.continues_after(ended) || session.expect.is_some() {
                return Ok(ended);
            }
        }
        let mut session = session.clone();
        for (index, release) in way.iter().enumerate() {
            let (later, began) = (&way[index + 1..], Instant::now());
            let ended = session.run(&desired(release), &mut step(later)).await?;
            if !session.continues_after(ended) {
                return Ok(ended);
            }
            if let Some(next) = later.first() {
                // The first one includes the question, or only finishes an interrupted upgrade.
                let each = if index == 0 { usual } else { began.elapsed().as_secs_f64() };
                let (number, left) = (index + 2, forecast::about(each * later.len() as f64));
                session.say(&format!("\nUpgrade {number} of {}: to {}, about {left} left", way.len(), next.kubernetes));
            }
            // The first question was about the whole way.
            session = session.approved();
        }
        let accepts_more = !accepts_published_definitions(now)
            && way.iter().any(|release| accepts_published_definitions(release.kubernetes));
        if accepts_more && spec.components.iter().any(|component| !component.downloads.is_empty()) {
            session.say(
                "Now run `kbootstrap up`: it adds any parts of your components that Kubernetes 1.30 couldn't use.",
            );
        }
        Ok(ExitStatus::Done)
    }
}

/// The upgrade to one version.
struct Step<'a> {
    terms: RollTerms,
    /// The upgrades that follow.
    later: &'a [Release],
    /// The inventory's version when the command started.
    written: KubeVersion,
}

impl Workflow for Step<'_> {
    async fn plan(&mut self, change: &Change<'_>, survey: &Survey) -> Result<Plan, Failure> {
        let desired = change.desired;
        let (_, rolling) = desired.running(survey, "upgrade").await?;
        let input =
            upgrade::Input { base: desired.input(survey), rolling: &rolling, later: self.later, terms: self.terms };
        Ok(upgrade::build(&input).expect("the cluster is running"))
    }

    /// Writes the new version to the inventory, unless that has a later one.
    fn after(&mut self, change: &Change<'_>) -> Result<(), Failure> {
        let (path, version) = (change.session.inventory, change.desired.spec.kubernetes());
        let is_changed = match version.cmp(&self.written) {
            Ordering::Less => false,
            Ordering::Equal => inventory::pin_version(path, version)?,
            Ordering::Greater => inventory::set_version(path, version)?,
        };
        if is_changed {
            change.session.say(&format!("Set kubernetes = \"{version}\" in {}.", path.display()));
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
