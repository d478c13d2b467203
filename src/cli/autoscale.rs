//! `kbootstrap autoscale`: adds nodes for waiting pods, and removes idle ones.

mod candidates;
mod machines;

use std::fs::{self, File, TryLockError};
use std::time::{Duration, Instant};

use clap::Args;
use rustix::process::{self, getpid, kill_process};
use time::OffsetDateTime;
use tokio::signal::unix::{Signal, SignalKind, signal};

use super::{
    Format, Machines, Output,
    changing::Changing,
    confirm,
    control_planes::{Access, ControlPlanes},
    prepare, reach, runs,
};
use crate::{
    api::StoredLedger,
    engine::{Failure, refuse_during_a_run},
    error::{Error, ExitStatus},
    model::value::{hex::sha256, invalid::Invalid, timeout::Timeout},
    plan::{
        self,
        capacity::autoscale::{Decision, decide},
    },
    ui::{self, print},
};

/// Add nodes for waiting pods, and remove idle ones
///
/// Uses the machines of the inventory's pools, and changes the inventory like `node add` and `node remove`. A run removes at most
/// one idle node, and none that holds data. If it's interrupted, the next run continues.
#[derive(Debug, Args)]
#[command(after_help = "Example: kbootstrap autoscale --watch --yes")]
pub struct Autoscale {
    #[command(flatten)]
    machines: Machines,

    /// Repeat every 30 seconds until Ctrl-C, also after failures; needs --yes or --plan
    #[arg(long, short)]
    watch: bool,

    #[command(flatten)]
    changing: Changing,
}

const PAUSE: Duration = Duration::from_secs(30);

/// What all rounds share.
struct Rounds<'a> {
    options: &'a Autoscale,
    output: &'a Output,
    access: Access,
    interrupt: Signal,
    /// `None` with `--plan`.
    lock: Option<File>,
    /// The last decision, as it was shown.
    shown: String,
}

impl Autoscale {
    pub async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        if self.watch && !self.changing.yes && !self.changing.plan {
            let error = Error::new("watch").cause("nobody would confirm its changes").hint("pass --yes, or --plan");
            return Err(error.exit(ExitStatus::Usage).into());
        }
        let access = Access::new(&self.machines, reach::connector())?;
        if access.spec.pools.is_empty() {
            let error = Error::new("autoscale").cause(format!("{} has no pool", self.machines.inventory.display()));
            let hint = "add `[[pool]]` with `name`, `cpu`, `memory`, and the IPs of bare machines as `spares`";
            return Err(error.hint(hint).exit(ExitStatus::Usage).into());
        }
        let lock = if self.changing.plan { None } else { Some(self.lock()?) };
        let interrupt = interrupts().map_err(|why| Error::new("listen for Ctrl-C").cause(why))?;
        let mut rounds = Rounds { options: self, output, access, interrupt, lock, shown: String::new() };
        let ended = rounds.all().await;
        // A daemon that a program has started may still have the file open.
        let _ = rounds.lock.map(|lock| lock.unlock());
        ended
    }

    /// The locks on nodes only cover joins and removals, not the programs that create and delete machines.
    fn lock(&self) -> Result<File, Error> {
        let inventory = &self.machines.inventory;
        let path = fs::canonicalize(&**inventory).unwrap_or_else(|_| inventory.to_path_buf());
        let folder = runs::folder()?.with_file_name("locks");
        let failed = |why| Error::new(format!("create a lock in {}", folder.display())).cause(why);
        let name = format!("autoscale-{}", &sha256(path.as_os_str().as_encoded_bytes())[..16]);
        let open = |()| File::options().read(true).write(true).create(true).truncate(true).open(folder.join(name));
        let file = fs::create_dir_all(&folder).and_then(open).map_err(failed)?;
        match file.try_lock() {
            Ok(()) => Ok(file),
            Err(TryLockError::Error(why)) => Err(failed(why)),
            Err(TryLockError::WouldBlock) => Err(Error::new("autoscale")
                .cause(format!(
                    "it's already running with {}, or a `create` or `delete` of a killed run is",
                    inventory.display()
                ))
                .hint("`kbootstrap autoscale --plan` shows what it's doing")),
        }
    }
}

impl Rounds<'_> {
    async fn all(&mut self) -> Result<ExitStatus, Failure> {
        let watch = self.options.watch;
        loop {
            match self.next().await {
                Err(failure) if watch && failure.exit_status() != ExitStatus::Interrupted => {
                    self.output.failure(&failure)
                }
                Ok(status) if watch && status != ExitStatus::Interrupted => {}
                ended => return ended,
            }
            unless_interrupted(&mut self.interrupt, tokio::time::sleep(PAUSE)).await?;
        }
    }

    async fn next(&mut self) -> Result<ExitStatus, Failure> {
        let Autoscale { machines, changing, .. } = self.options;
        let seen = unless_interrupted(&mut self.interrupt, look(&mut self.access, self.options, self.output)).await??;
        let (mut ledger, decision) = unless_interrupted(&mut self.interrupt, observe(&seen)).await??;
        self.show(&decision)?;
        if changing.plan {
            return Ok(ExitStatus::Done);
        }
        // Both must be usable before a machine is created.
        let means = prepare::means_with(&self.access.spec, machines, || Ok(self.access.sudo_password.clone()))?;
        machines.inventory.draft()?;
        if !changing.yes && decision.add.len() + decision.remove.len() > 0 {
            self.confirm().await?;
        }
        ledger.change(|ledger| ledger.clone_from(&decision.ledger)).await?;
        let session = changing.session(machines, self.output).approved();
        let mut work = machines::Work {
            session: &session,
            means: &means,
            inventory: &machines.inventory,
            access: &self.access,
            identity: plan::reset::identity(&seen.spec, &seen.observations),
            lock: self.lock.as_ref().expect("only --plan has none"),
            ledger,
            interrupt: &mut self.interrupt,
            output: self.output,
            status: ExitStatus::Done,
        };
        work.add(&decision.add).await?;
        for node in &decision.remove {
            work.remove(node).await?;
        }
        Ok(work.status)
    }

    /// With `--watch`, only if it's news.
    fn show(&mut self, decision: &Decision) -> Result<(), Failure> {
        let text = match self.output.format() {
            Format::Human => ui::autoscale(decision, self.output.paint()),
            Format::Json => format!(
                "{}
",
                ui::json::autoscale(decision)
            ),
        };
        if text != self.shown {
            let print = if self.output.format() == Format::Json { print::json } else { print::result };
            super::output::is_read(print(&text))?;
            self.shown = text;
        }
        Ok(())
    }

    async fn confirm(&self) -> Result<(), Error> {
        let (spec, refused) = (&self.access.spec, Error::new("change the machines"));
        if !confirm::can_ask() {
            return Err(refused
                .cause("no terminal to confirm on")
                .hint("pass `--yes` to confirm")
                .exit(ExitStatus::Usage));
        }
        let cluster = confirm::cluster(spec.name.as_str(), spec, &self.options.machines.inventory);
        match confirm::offer(format!("{cluster}\nContinue?")).await {
            true => Ok(()),
            false => Err(refused.cause("not confirmed; nothing was changed").exit(ExitStatus::Interrupted)),
        }
    }
}

/// Reads the inventory and observes the control planes, once no other run changes them. Its drains make pods wait for a
/// moment, and what it changes would outdate the decision.
async fn look(access: &mut Access, options: &Autoscale, output: &Output) -> Result<ControlPlanes, Failure> {
    let end = Instant::now() + options.changing.wait.map(Timeout::duration).unwrap_or_default();
    let mut said = false;
    loop {
        access.spec = options.machines.inventory.spec()?;
        let seen = access.look(&[]).await;
        match refuse_during_a_run(&seen.observations) {
            Err(busy) if !options.changing.plan && Instant::now() >= end => return Err(busy.into()),
            Err(_) if !options.changing.plan => {}
            _ => return Ok(seen),
        }
        if !std::mem::replace(&mut said, true) {
            output.say("Waiting for another run to finish");
        }
        tokio::time::sleep(Duration::from_secs(5)).await;
    }
}

async fn observe(seen: &ControlPlanes) -> Result<(StoredLedger, Decision), Error> {
    let (client, load) = seen.load().await?;
    let ledger = StoredLedger::read(&client).await?;
    let decision = decide(&seen.spec, &load, ledger.get(), OffsetDateTime::now_utc().unix_timestamp());
    let failed =
        |why: Invalid| Error::new("autoscale").cause(why.message().to_owned()).hint(why.way_out().unwrap_or_default());
    Ok((ledger, decision.map_err(failed)?))
}

/// SIGTERM becomes Ctrl-C, which joins and removals listen for, too.
fn interrupts() -> std::io::Result<Signal> {
    let (interrupt, mut terminate) = (signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?);
    tokio::spawn(async move {
        while terminate.recv().await.is_some() {
            let _ = kill_process(getpid(), process::Signal::INT);
        }
    });
    Ok(interrupt)
}

/// Once a run has listened for Ctrl-C, that no longer ends the program by itself.
async fn unless_interrupted<T>(interrupt: &mut Signal, work: impl Future<Output = T>) -> Result<T, Error> {
    tokio::select! {
        biased;
        _ = interrupt.recv() => Err(interrupted()),
        done = work => Ok(done),
    }
}

fn interrupted() -> Error {
    Error::new("continue").cause("interrupted").hint("the next run continues").exit(ExitStatus::Interrupted)
}
