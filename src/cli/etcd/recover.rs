//! `kbootstrap etcd recover`: continues with the data of one member, after the majority is gone for good.

use clap::{Args, ValueHint};

use crate::{
    cli::{Machines, Output, changing::Changing, prepare},
    engine::{Failure, workflows::recover},
    error::ExitStatus,
    model::value::name::NodeName,
    plan::recover::Terms,
};

/// Recover the cluster from a surviving member, if most members are gone for good
///
/// That member continues alone, with its own data, which is newer than any backup. A copy is kept in /var/lib/kbootstrap/aside.
/// Writes that it hadn't received are lost. Then the other members join again, as with `kbootstrap up`. It refuses while a
/// majority may still have its data. If it's interrupted, run it again.
#[derive(Debug, Args)]
#[command(after_help = "Example: kbootstrap etcd recover --destroyed cp2 --destroyed cp3")]
pub struct Recover {
    #[command(flatten)]
    machines: Machines,

    /// Member to continue with; default: the only control plane that has data
    #[arg(long, value_name = "NAME", value_hint = ValueHint::Hostname)]
    from: Option<NodeName>,

    /// Confirm that this member is powered off for good, or its disk is destroyed; can be repeated
    #[arg(long, value_name = "NAME", value_hint = ValueHint::Hostname)]
    destroyed: Vec<NodeName>,

    #[command(flatten)]
    changing: Changing,
}

impl Recover {
    pub async fn run(&self, output: &Output) -> Result<ExitStatus, Failure> {
        let desired = prepare::desired(&self.machines)?;
        let terms = Terms { from: self.from.clone(), destroyed: self.destroyed.clone() };
        recover::run(&self.changing.session(&self.machines, output), &desired, terms).await
    }
}
