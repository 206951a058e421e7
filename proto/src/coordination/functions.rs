//! The rules for a function that runs while this node leads or has a job: the pause between two runs, and the
//! progress timeout.

use std::time::Duration;

use crate::context::Context;
use crate::coordination::times::stall_patience_of;
use crate::coordination::work_report::FunctionEvent;
use crate::time::Time;

/// Bounds of the pause between two runs. It doubles with each failure in a row.
const FIRST_PAUSE: Duration = Duration::from_secs(1);
pub(crate) const LONGEST_PAUSE: Duration = Duration::from_secs(60);
/// Pause after a limit on waiting calls or jobs has kept the node from competing.
const BUSY_PAUSE: Duration = Duration::from_secs(6);

/// What the driver must do with a function.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FunctionStatus {
    /// Ask for no tenure. The node can still lead for other parts of the application.
    Pausing,
    /// Ask for a tenure, unless the function is cancelled.
    Idle,
    /// Let the run continue.
    Running,
    /// Tell the run to stop.
    Stopping,
}

/// The state of one function.
pub(crate) struct Function {
    progress_timeout: Option<Duration>,
    is_cancelled: bool,
    /// Number of consecutive failures.
    failures: u32,
    paused_until: Time,
    run: Option<Run>,
}

struct Run {
    term: u64,
    began: Time,
    progress: Time,
    /// Whether the application has told the run to stop, while its tenure may continue.
    is_stopped: bool,
    phase: Phase,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Phase {
    Held,
    /// The tenure has ended. The run need not report progress before the end of the work timeout.
    Lost {
        deadline: Time,
    },
    /// The work timeout has ended, and there is no progress timeout. The node keeps the hold.
    Overdue,
    /// The progress timeout has expired.
    Stalled {
        give_up_at: Time,
    },
    /// The node has given up the tenure, although the run has not returned.
    GivenUp,
}

/// What follows when a deadline of a run has passed.
pub(crate) enum Expiry {
    /// The run has not returned within this work timeout.
    NotStopped(Duration),
    /// The run has reported no progress for this time.
    Stalled(Duration),
    /// The node must give up this term without waiting for the run.
    GiveUp(u64),
}

impl Function {
    pub(crate) const fn new(progress_timeout: Option<Duration>) -> Self {
        Self {
            progress_timeout,
            is_cancelled: false,
            failures: 0,
            paused_until: Time::ZERO,
            run: None,
        }
    }

    /// `tenure` is the term in which the node has the function's hold now.
    pub(crate) fn status(&self, now: Time, tenure: Option<u64>) -> FunctionStatus {
        match &self.run {
            Some(run) if run.may_continue(tenure) => FunctionStatus::Running,
            Some(_) => FunctionStatus::Stopping,
            None if now < self.paused_until => FunctionStatus::Pausing,
            None => FunctionStatus::Idle,
        }
    }

    /// Returns whether no run is in progress, and none follows.
    pub(crate) const fn is_over(&self) -> bool {
        self.is_cancelled && self.run.is_none()
    }

    pub(crate) fn pause_while_busy(&mut self, now: Time) {
        self.paused_until = now + BUSY_PAUSE;
    }

    /// Begins a run, and returns the number of the attempt.
    pub(crate) const fn start(&mut self, now: Time, term: u64) -> u32 {
        self.run =
            Some(Run { term, began: now, progress: now, is_stopped: false, phase: Phase::Held });
        self.failures.saturating_add(1)
    }

    pub(crate) const fn note_progress(&mut self, now: Time) {
        if let Some(run) = &mut self.run {
            run.progress = now;
        }
    }

    pub(crate) const fn stop(&mut self) {
        if let Some(run) = &mut self.run {
            run.is_stopped = true;
        }
    }

    pub(crate) const fn cancel(&mut self) {
        self.is_cancelled = true;
    }

    /// Ends the run and begins the pause. Returns the term of the run, and what operators must learn.
    pub(crate) fn end<'a>(
        &mut self,
        now: Time,
        tenure: Option<u64>,
        failure: Option<&'a str>,
    ) -> Option<(u64, FunctionEvent<'a>)> {
        let run = self.run.take()?;
        let (was_held, lasted) = (run.may_continue(tenure), now.since(run.began));
        let has_stalled = matches!(run.phase, Phase::Stalled { .. } | Phase::GivenUp);
        // An error after the loss of the tenure does not count as a failure.
        let has_failed = has_stalled || (failure.is_some() && was_held);
        let earlier = if lasted < LONGEST_PAUSE { self.failures } else { 0 };
        self.failures = if has_failed { earlier.saturating_add(1) } else { 0 };
        // After a lost tenure, the node competes again immediately.
        if has_failed || was_held {
            let factor = 2_u32.saturating_pow(self.failures.saturating_sub(1));
            self.paused_until = now + FIRST_PAUSE.saturating_mul(factor).min(LONGEST_PAUSE);
        }
        let event = match failure {
            _ if self.is_cancelled => FunctionEvent::Cleared,
            _ if !was_held => FunctionEvent::Stopped, // a stall has been reported already
            Some(text) => FunctionEvent::Failed { after: lasted, text },
            None => FunctionEvent::Cleared,
        };
        Some((run.term, event))
    }

    pub(crate) fn remaining_pause(&self, now: Time) -> Duration {
        self.paused_until.since(now)
    }

    /// Follows the end of the tenure, and makes the transition of the run that is due.
    pub(crate) fn advance(
        &mut self,
        ctx: &Context,
        now: Time,
        tenure: Option<u64>,
    ) -> Option<Expiry> {
        let run = self.run.as_mut()?;
        if run.phase == Phase::Held && tenure != Some(run.term) {
            run.phase = Phase::Lost { deadline: ctx.work_deadline(now) };
        }
        if now < run.deadline(self.progress_timeout) {
            return None;
        }
        let (phase, expiry) = match (run.phase, self.progress_timeout) {
            (Phase::Stalled { .. }, _) => (Phase::GivenUp, Expiry::GiveUp(run.term)),
            (_, Some(limit)) => {
                let give_up_at = now + stall_patience_of(ctx.lease());
                (Phase::Stalled { give_up_at }, Expiry::Stalled(limit))
            }
            (_, None) => (Phase::Overdue, Expiry::NotStopped(ctx.work_timeout())),
        };
        run.phase = phase;
        Some(expiry)
    }

    /// Returns when the status changes, or [`advance`](Self::advance) must run, without another input.
    pub(crate) fn next_deadline(&self, now: Time) -> Time {
        match &self.run {
            Some(run) => run.deadline(self.progress_timeout),
            None if now < self.paused_until => self.paused_until,
            None => Time::NEVER,
        }
    }
}

impl Run {
    fn may_continue(&self, tenure: Option<u64>) -> bool {
        self.phase == Phase::Held && !self.is_stopped && tenure == Some(self.term)
    }

    fn deadline(&self, progress_timeout: Option<Duration>) -> Time {
        let stall = progress_timeout.map(|limit| self.progress + limit);
        match self.phase {
            Phase::Held => stall.unwrap_or(Time::NEVER),
            Phase::Lost { deadline } => stall.map_or(deadline, |stall| stall.max(deadline)),
            Phase::Stalled { give_up_at } => give_up_at,
            Phase::Overdue | Phase::GivenUp => Time::NEVER,
        }
    }
}
