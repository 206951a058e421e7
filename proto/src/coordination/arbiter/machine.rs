//! What differs if the store is a directory of this machine: every node on loopback has that store, so it must not
//! affect an application that never asks for a decision, and it decides only while the cluster has no other host.

use std::sync::Arc;
use std::time::Duration;

use crate::context::Context;
use crate::time::Time;
use crate::timers::CoordinationTimer;

/// Time between the suspicion of a member and the read with which the driver looks for exits. The kernel can
/// close the sockets of a process, which causes the suspicion, before it unlocks the file that proves the exit.
const EXIT_CHECK_DELAY: Duration = Duration::from_millis(10);

#[derive(Default)]
pub(crate) struct Machine {
    /// Whether the application has asked for a decision.
    pub(super) is_used: bool,
    /// Whether a request of an operator is open.
    pub(super) is_inspected: bool,
    /// Whether the application has asked for the lead, a job or exclusive keys, or was given the lead.
    pub(super) needs_leader: bool,
    /// When this node reads the record `leader`, even if it is dormant.
    reads_at: Option<Time>,
    /// Why it is not known yet whether all seeds are on this machine.
    doubt: Option<Arc<str>>,
    /// Whether the store has been used without a doubt. Later doubts do not end the work.
    has_begun: bool,
    /// Why the cluster spans machines. This is final.
    pub(crate) ruled_out: Option<Arc<str>>,
}

impl Machine {
    pub(crate) fn set_doubt(&mut self, doubt: Option<Arc<str>>) {
        self.doubt = doubt;
    }

    /// Returns why another machine may decide too.
    pub(super) fn barrier(&mut self) -> Option<Arc<str>> {
        self.has_begun |= self.is_used && self.doubt.is_none();
        self.ruled_out.clone().or(self.doubt.clone().filter(|_| !self.has_begun))
    }

    /// Handles a member that may have exited.
    pub(super) fn on_suspicion(&mut self, now: Time) {
        if self.is_used {
            self.reads_at.get_or_insert(now + EXIT_CHECK_DELAY);
        }
    }

    /// Returns whether this node leaves the store alone. It still follows the announcements of a leader.
    pub(crate) const fn is_dormant(&self) -> bool {
        !self.is_used && !self.is_inspected && self.reads_at.is_none()
    }

    /// Ends the dormancy for good. The last read of a dormant node can be of any age, so another one follows.
    pub(super) fn begin_use(&mut self, ctx: &mut Context) {
        if !std::mem::replace(&mut self.is_used, true) {
            self.visit_store(ctx);
        }
    }

    /// Makes this node a candidate for the lead from now on. Returns whether that is new.
    pub(crate) fn need_leader(&mut self, ctx: &mut Context) -> bool {
        self.begin_use(ctx);
        !std::mem::replace(&mut self.needs_leader, true)
    }

    /// Makes even a dormant node read the store once.
    pub(crate) fn visit_store(&mut self, ctx: &mut Context) {
        self.reads_at = Some(Time::ZERO);
        ctx.timers.arm(Time::ZERO, CoordinationTimer::Arbiter);
    }

    /// Returns whether a read is due, and regards it as done.
    pub(super) fn take_due_read(&mut self, now: Time) -> bool {
        self.reads_at.take_if(|at| *at <= now).is_some()
    }

    /// Returns when a read becomes due.
    pub(super) fn next_read(&self, now: Time) -> Time {
        self.reads_at.filter(|at| *at > now).unwrap_or(Time::NEVER)
    }
}
