//! Runs the command of a task under the guard of `seafoam lead`, which ends it and its descendants before
//! the lease does, even if this process is killed or paused.

use std::time::Duration;

use seafoam::{Run, Runner};

use super::command;
use super::task::Attempts;
use crate::lead::{self, Ended, Permit, Times};
use crate::outcome::{FAILED, Failure, Outcome, by_signal};
use crate::signals::PassedOn;

struct TaskPermit<'task> {
    runner: &'task Runner,
    run: &'task Run,
    lease: Duration,
    times: Times,
}

impl Permit for TaskPermit<'_> {
    fn remaining(&self) -> Option<Duration> {
        // A run that a later one may overlap is held forever, so limit that to one lease. The engine has
        // subtracted a margin already, so add the one that the guard will subtract.
        let held = self.runner.remaining().min(self.lease);
        (!held.is_zero()).then_some(held + self.times.margin)
    }

    async fn lost(&self) {
        let _either_way = self.run.lost().await;
    }

    fn variables(&self) -> Vec<(&'static str, u64)> {
        command::variables(self.run).into()
    }
}

/// Runs the command to its end, and returns its exit code.
pub async fn run(attempts: &Attempts<'_>, run: &Run, signals: &mut PassedOn) -> Outcome {
    let &Attempts { runner, lease, words, secrets } = attempts;
    lead::adopt_orphans();
    let permit = TaskPermit { runner, run, lease, times: Times::of(lease, None)? };
    let guarded = lead::Run::start(&permit, permit.times, words, secrets)
        .map_err(|failure| Failure { exit: FAILED, ..failure })?;
    match guarded.supervise(lease, signals).await? {
        Ended::Exited(code) => Ok(code),
        Ended::Killed(signal) => Ok(by_signal(signal)),
        Ended::Lost => Err(command::lease_lost()),
    }
}
