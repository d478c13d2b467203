//! `kbootstrap certs rotate-ca`: replaces the cluster's CAs.

use clap::{Args, ValueEnum};

use crate::{
    cli::{Machines, Output, changing::Changing, prepare},
    engine::{Failure, workflows::rotate_ca},
    error::ExitStatus,
    plan::rotate,
};

/// Replace the cluster's CAs in three steps, without downtime
///
/// `start` adds new CAs, and makes everything trust both the old and the new ones. `continue` signs all certificates with the
/// new CAs. `finish` removes the old ones: kubeconfigs from before the rotation stop working. Each step starts only after all
/// nodes have finished the one before, and reports what is missing. If a step is interrupted, run it again. The key pair for
/// service account tokens doesn't change.
#[derive(Debug, Args)]
#[command(allow_missing_positional = true, after_help = "Example: kbootstrap certs rotate-ca start")]
pub struct RotateCa {
    #[command(flatten)]
    machines: Machines,

    /// Step to run
    phase: Phase,

    /// Restart Deployments, DaemonSets and StatefulSets with pods that started before the new CAs were trusted
    #[arg(long)]
    restart: bool,

    /// Continue even if there are such pods; they lose their connection to the API
    #[arg(long)]
    ignore_old_pods: bool,

    #[command(flatten)]
    changing: Changing,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Phase {
    /// Add new CAs, and trust them everywhere
    Start,
    /// Sign all certificates with the new CAs
    Continue,
    /// Remove the old CAs
    Finish,
}

impl Phase {
    const fn planned(self) -> rotate::Phase {
        match self {
            Self::Start => rotate::Phase::Start,
            Self::Continue => rotate::Phase::Continue,
            Self::Finish => rotate::Phase::Finish,
        }
    }

    /// Printed when the step is complete.
    const fn next(self) -> &'static str {
        match self {
            Self::Start => {
                "The old and the new CAs are trusted everywhere. Next: kbootstrap certs rotate-ca continue --restart"
            }
            Self::Continue => "All certificates are signed by the new CAs. Next: kbootstrap certs rotate-ca finish",
            Self::Finish => {
                "The old CAs are gone. Write new kubeconfigs (kbootstrap kubeconfig), and take a backup (kbootstrap backup)."
            }
        }
    }
}

impl RotateCa {
    pub async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        let desired = prepare::desired(&self.machines)?;
        let session = self.changing.session(&self.machines, output);
        let rotation = rotate_ca::RotateCa {
            phase: self.phase.planned(),
            restart: self.restart,
            ignore_old_pods: self.ignore_old_pods,
        };
        let ended = rotation.run(&session, desired).await?;
        if session.continues_after(ended) {
            output.say(self.phase.next());
        }
        Ok(ended)
    }
}
