//! The application of one process. It is the same loop for every kind of hold.

use std::time::Duration;

use seafoam_proto::Time;

use super::cell::{Control, Kind, Setup};
use super::handle::{Handle, Signal};
use super::judge::Judge;
use crate::world::World;

/// Time between the end of some work or of a call, and the next request.
const REST: Duration = Duration::from_millis(300);

struct Work {
    ends: Time,
    succeeds: bool,
    is_stopping: bool,
}

pub(super) struct Replica {
    node: usize,
    setup: Setup,
    pub(super) handle: Handle,
    work: Option<Work>,
    /// When it next asks for the hold.
    pub(super) asks_at: Time,
    is_leaving: bool,
    /// Whether the last attempt of the present call has failed.
    has_failed: bool,
}

impl Replica {
    pub(super) fn new(node: usize, setup: Setup, asks_at: Time) -> Self {
        Self {
            node,
            setup,
            handle: Handle::new(node, &setup),
            work: None,
            asks_at,
            is_leaving: false,
            has_failed: false,
        }
    }

    pub(super) const fn works(&self) -> bool {
        self.work.is_some()
    }

    /// Returns whether it works, and no end of that work is in sight.
    pub(super) fn is_settled(&self) -> bool {
        self.work.as_ref().is_some_and(|work| work.ends == Time::NEVER)
    }

    /// Makes the present work return by itself, unless it is stopped earlier.
    pub(super) fn finish_at(&mut self, at: Time, succeeds: bool) {
        if let Some(work) = self.work.as_mut().filter(|work| at < work.ends) {
            work.ends = at;
            work.succeeds = succeeds;
        }
    }

    pub(super) fn leave(&mut self, world: &mut World) {
        self.is_leaving = true;
        self.handle.leave(world);
    }

    /// Does what is due. `scheduled_millis` is the present occurrence of the task.
    pub(super) fn run(&mut self, world: &mut World, judge: &mut Judge, scheduled_millis: u64) {
        let now = world.now;
        if let Some(work) = self.work.take_if(|work| work.ends <= now) {
            self.end_work(world, judge, work.succeeds);
        }
        if self.setup.has(Control::ConfirmsAfterLeave) && world.has_left(self.node) {
            self.handle.release(world, false);
        }
        if self.asks_at <= now && !self.is_leaving && !self.works() {
            self.asks_at = Time::NEVER;
            self.handle.ask(world, scheduled_millis);
        }
        match self.handle.poll(world, self.work.is_some()) {
            Some(Signal::Start { token }) => self.start_work(now, judge, token),
            Some(Signal::Stop) => self.stop_work(world, judge),
            Some(Signal::Returned) if self.setup.cell.kind == Kind::Task => {
                self.asks_at = Time::NEVER;
                // A call raises its own failure. Only on a node that leaves may that replace its retries.
                let may_end = std::mem::take(&mut self.has_failed);
                if !(may_end && self.is_leaving) {
                    judge.call_returned(now, self.node);
                }
            }
            Some(Signal::Returned) => self.rest(now),
            Some(Signal::Failed(error)) => {
                judge.note(now, format_args!("the call of node {} fails: {error}", self.node));
                self.rest(now);
            }
            None => {}
        }
    }

    fn rest(&mut self, now: Time) {
        if self.asks_at == Time::NEVER {
            self.asks_at = now + REST;
        }
    }

    fn start_work(&mut self, now: Time, judge: &mut Judge, token: u64) {
        self.work = Some(Work { ends: Time::NEVER, succeeds: false, is_stopping: false });
        judge.started(now, self.node, if self.setup.has(Control::ReusesToken) { 1 } else { token });
        if self.setup.cell.kind == Kind::Task {
            judge.attempted(now, self.node);
        }
    }

    pub(super) fn stop_work(&mut self, world: &mut World, judge: &mut Judge) {
        let Some(work) = self.work.as_mut().filter(|work| !work.is_stopping) else { return };
        if self.setup.has(Control::IgnoresLoss) {
            return;
        }
        work.is_stopping = true;
        judge.note(world.now, format_args!("node {} begins to stop", self.node));
        self.finish_at(world.now + self.setup.stop_time, false);
        if self.setup.has(Control::ConfirmsEarly) {
            self.handle.release(world, false);
        }
    }

    fn end_work(&mut self, world: &mut World, judge: &mut Judge, succeeds: bool) {
        judge.stopped(world.now, self.node);
        self.has_failed = !succeeds;
        if succeeds && self.setup.cell.kind == Kind::Task {
            judge.succeeded(world.now, self.node);
        }
        if !self.setup.has(Control::NeverReleases) {
            let lie = if succeeds { Control::HidesSuccess } else { Control::HidesFailure };
            self.handle.release(world, succeeds != self.setup.has(lie));
            self.rest(world.now);
        }
    }
}
