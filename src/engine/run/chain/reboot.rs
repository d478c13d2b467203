//! Reboots a chain's node, and takes its lock again.

use std::time::{Duration, Instant};

use super::{End, Walk, again};
use crate::{
    exec::{RebootError, reboot},
    model::run::{
        op::Op,
        plan::{Item, Owner},
    },
};

impl Walk<'_> {
    pub(super) async fn reboot(&self, item: &Item, op: &Op, script: &str, boot: &str) -> Result<(), End> {
        let Owner::Node(node) = &self.chain.owner else { unreachable!("the cluster has no machine") };
        if self.run.stop.is_requested() {
            return Err(End::Stopped);
        }
        let (link, locks) = (self.link(), &self.run.locks);
        locks.keep(node, link).await.map_err(|error| self.unlocked(item, op, &error))?;
        self.op_started(item, op);
        let (began, limit) = (Instant::now(), Duration::from_secs(op.timeout_s.into()));
        let rebooted = tokio::select! {
            rebooted = reboot(link, script, boot, limit, |text| self.remark(item, text)) => rebooted,
            () = self.run.stop.requested() => return Err(End::Stopped),
        };
        let failed = |cause, stderr, hint| End::Failed(self.failure(item, op, cause, stderr, Some(hint)));
        let has_rebooted = rebooted.map_err(|error| match error {
            RebootError::Script { exit, stderr } => failed(exit, stderr, again()),
            RebootError::Transport(error) => failed(error.to_string(), Vec::new(), error.hint().unwrap_or_else(again)),
            RebootError::NotBack(why) => failed(
                format!("{node} isn't back after {} s: {why}", op.timeout_s),
                Vec::new(),
                format!("check its console. When it's back, {}. Slow machines need a longer --reboot-timeout", again()),
            ),
        })?;
        if has_rebooted {
            locks.after_reboot(node, link).await.map_err(|error| self.unlocked(item, op, &error))?;
        }
        self.op_finished(item, op, began.elapsed().as_secs_f64());
        Ok(())
    }
}
