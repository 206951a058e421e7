//! Runs the command of a task under the guard of `seafoam lead`, which ends it and its descendants before
//! the lease does, even if this process is killed or paused.

use std::io;
use std::time::Duration;

use seafoam::{Run, Runner};

use super::command::{self, FAILED, Signals};
use super::task::Attempts;
use crate::lead::{self, Ended, Permit, Times};
use crate::outcome::{Failure, Outcome};

struct TaskPermit<'task> {
    runner: &'task Runner,
    run: &'task Run,
    lease: Duration,
    times: Times,
}

impl Permit for TaskPermit<'_> {
    fn remaining(&self) -> Option<Duration> {
        // The engine has subtracted its own margin. A run that a later one may overlap is held forever.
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
pub async fn run(attempts: &Attempts<'_>, run: &Run, signals: &mut Signals) -> Outcome {
    let &Attempts { runner, lease, words, secrets } = attempts;
    lead::adopt_orphans().map_err(|error| Failure::new(FAILED, format!("prctl: {error}")))?;
    let permit = TaskPermit { runner, run, lease, times: Times::of(lease, None)? };
    let guarded = lead::Run::start(&permit, permit.times, words, secrets)
        .map_err(|failure| Failure { exit: FAILED, ..failure })?;
    match guarded.supervise(lease, async || signals.next().await).await {
        Ended::Exited(code) => Ok(u8::try_from(code).unwrap_or(FAILED)),
        Ended::Killed(signal) => Ok(command::by_signal(signal)),
        Ended::Failed(error) => {
            let program = words.first().cloned().unwrap_or_default();
            Err(command::cannot_run(&program, &io::Error::from_raw_os_error(error)))
        }
        Ended::Lost => Err(command::lease_lost()),
    }
}
