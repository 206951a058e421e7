//! This node's permits for jobs, and the calls that wait until a tenure of a job begins or ends.

use std::sync::Arc;
use std::time::Duration;

use super::holders::{Holders, Sign};
use super::tenures::{Due, Tenures};
use crate::api::error::{Error, Result};
use crate::api::validity::{Lease, TermQuality};
use crate::limits;
use crate::pending::{Pending, Promise, pending};
use crate::sync::Mutex;
use crate::thread_mark::ThreadMark;
use seafoam_proto::{Engine, SortedMap, Time};

/// Time for which a node still asks for a job after the last call stopped waiting. It covers the
/// gaps of a program that waits in short intervals.
const WANTED_FOR: Duration = Duration::from_millis(50);
/// Number of jobs from which on those that the program no longer uses are forgotten.
const REMEMBERED: usize = 2 * limits::JOBS;
/// A permit lasts two leases, and the program has a third of a lease to stop after its end.
const STOPS_PER_PERMIT: u32 = 6;

/// The jobs of one node. Its lock is taken after that of the engine.
pub(crate) struct JobTracker {
    work_timeout: Duration,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    jobs: SortedMap<Arc<str>, Tracked>,
    /// Reason why the cluster is closed, once it is.
    closed: Option<Error>,
    /// Whether the node leaves. The application gets no further tenures.
    is_leaving: bool,
    /// Time of the last check.
    checked: Time,
}

#[derive(Default)]
struct Tracked {
    work_timeout: Duration,
    tenures: Tenures,
    /// Longest time that remained at a grant or renewal of the present permit.
    length: Duration,
    /// Terms whose work has stopped, of which the engine has not been informed yet.
    stopped: Vec<u64>,
    /// Whether the node asks for the job, as the engine was last informed.
    is_wanted: bool,
    /// When the node stops asking. Set while the program neither waits for the job nor holds it.
    unused_until: Option<Time>,
}

impl Tracked {
    /// Ends the tenure. If the program had it, the job stays with this node until its work has
    /// stopped.
    fn end(&mut self, now: Time) {
        let Some(mut tenure) = self.tenures.end() else { return };
        let grace = std::mem::take(&mut self.length) / STOPS_PER_PERMIT;
        if tenure.holders.is_used() {
            self.finish_stopping();
            self.tenures.await_stop(tenure, now, grace, self.work_timeout);
        } else {
            self.note_stopped(tenure.term);
        }
    }

    /// Ends the tenure, because the node leaves. The engine renews the permit until the work has stopped.
    fn leave(&mut self, now: Time) {
        self.expire(now);
        self.length = Duration::ZERO; // no time beyond that of the work is needed
        self.end(now);
    }

    fn expire(&mut self, now: Time) {
        if self.tenures.expiry() <= now {
            self.end(now);
        }
    }

    fn finish_stopping(&mut self) {
        if let Some(term) = self.tenures.finish_stop() {
            self.note_stopped(term);
        }
    }

    fn note_stopped(&mut self, term: u64) {
        if !self.stopped.contains(&term) {
            self.stopped.push(term);
        }
    }

    fn is_stopping(&self, term: u64) -> bool {
        self.tenures.stopping_term() == Some(term)
    }

    fn update(&mut self, now: Time, lease: Option<(u64, Time)>) {
        let Some((term, until)) = lease else { return self.end(now) };
        if !self.tenures.holds(term) {
            if self.tenures.has_ended(term) {
                if !self.is_stopping(term) {
                    self.note_stopped(term);
                }
                return;
            }
            self.end(now);
        }
        self.tenures.grant(term, until, TermQuality::ClockFloor);
        self.length = self.length.max(until.since(now));
    }

    fn check_stopping(&mut self, now: Time, name: &str, callers: &[ThreadMark]) {
        if let Some(term) = self.tenures.check_stop(now, callers, Some(name)) {
            self.note_stopped(term);
        }
    }

    fn collect(&mut self, now: Time, name: &str, due: &mut Due) {
        self.expire(now);
        self.check_stopping(now, name, &[]);
        self.tenures.prune_elected();
        self.tenures.collect_elected(now, due);
        if self.is_used() {
            self.unused_until = None;
        } else if self.is_wanted && *self.unused_until.get_or_insert(now + WANTED_FOR) <= now {
            self.end(now);
        }
        self.tenures.collect_deposed(due);
    }

    /// Returns whether the program waits for the job, holds it, or may still work on it.
    fn is_used(&mut self) -> bool {
        let is_held = self.tenures.held().is_some_and(|permit| permit.holders.is_used());
        is_held || self.tenures.awaits_start() || self.tenures.stopping_term().is_some()
    }

    fn must_withdraw(&mut self, now: Time, is_leaving: bool) -> bool {
        if is_leaving {
            return self.is_wanted && self.tenures.stopping_term().is_none();
        }
        self.is_wanted && self.unused_until.is_some_and(|end| end <= now) && !self.is_used()
    }

    fn next_deadline(&self, now: Time) -> Time {
        let unused_until = self.unused_until.unwrap_or(Time::NEVER);
        self.tenures.expiry().min(self.tenures.stop_deadline(now)).min(unused_until)
    }
}

impl JobTracker {
    pub(crate) fn new(work_timeout: Duration) -> Self {
        Self { work_timeout, state: Mutex::default() }
    }

    /// Stores the permit that the engine reports: its term and its end.
    pub(crate) fn update(&self, now: Time, name: &str, lease: Option<(u64, Time)>) {
        let mut state = self.state.lock();
        let is_leaving = state.is_leaving;
        let Some(job) = state.jobs.get_mut(name) else { return };
        job.update(now, lease);
        if is_leaving {
            job.leave(now);
        }
    }

    /// Returns the permit if it is valid at `now`, and the program has received its tenure.
    pub(crate) fn current(&self, name: &str, now: Time) -> Option<Lease> {
        let mut state = self.state.lock();
        let job = state.jobs.get_mut(name)?;
        job.expire(now);
        let permit = job.tenures.held()?;
        permit.holders.is_used().then(|| permit.lease(now))
    }

    /// Delivers the permit once this node leads the job in a term higher than `after`. Calls `want`
    /// if the node does not ask for the job yet. The caller holds the engine's lock.
    pub(crate) fn wait_elected(
        &self,
        name: &Arc<str>,
        after: u64,
        promise: Promise<Lease>,
        want: impl FnOnce() -> Result<()>,
    ) -> Result<()> {
        let mut state = self.state.lock();
        if let Some(closed) = &state.closed {
            return Err(closed.clone());
        }
        let (is_leaving, has_room) = (state.is_leaving, state.jobs.len() < REMEMBERED);
        match state.jobs.get_mut(name) {
            Some(job) if job.is_wanted || is_leaving => job.tenures.check_capacity(Some(name))?,
            None if is_leaving && has_room => {}
            None if is_leaving => return Err(Error::closed()),
            Some(_) | None => want()?,
        }
        if state.jobs.len() >= REMEMBERED {
            let is_idle = |job: &Tracked| !job.is_wanted && !job.tenures.has_calls();
            state.jobs.retain(|other, job| other == name || !is_idle(job));
        }
        let new = || Tracked { work_timeout: self.work_timeout, ..Tracked::default() };
        let job = state.jobs.get_or_insert_with(Arc::clone(name), new);
        job.tenures.note_next_wait(after);
        job.is_wanted |= !is_leaving;
        job.tenures.wait_elected(after, promise);
        Ok(())
    }

    /// Returns a result that arrives once this node does not lead the job in `term`.
    pub(crate) fn wait_deposed(&self, name: &str, term: u64) -> Pending<()> {
        let mut state = self.state.lock();
        let Some(job) = state.jobs.get_mut(name) else { return Pending::ready(Ok(())) };
        if let Err(error) = job.tenures.check_capacity(Some(name)) {
            return Pending::ready(Err(error));
        }
        let (promise, pending) = pending();
        job.tenures.wait_deposed(term, promise);
        pending
    }

    /// Notes what a call shows about the work in a tenure.
    pub(crate) fn note(&self, name: &str, term: u64, sign: Sign) {
        if let Some(job) = self.state.lock().jobs.get_mut(name) {
            job.tenures.note(Some(term), sign);
        }
    }

    /// Notes that the work of all tenures has returned.
    pub(crate) fn note_all_returned(&self) {
        for job in self.state.lock().jobs.values_mut() {
            job.tenures.held().into_iter().for_each(|permit| permit.holders = Holders::default());
            job.finish_stopping();
        }
    }

    /// Ends all tenures, because the node leaves.
    pub(crate) fn leave(&self, now: Time) {
        let mut state = self.state.lock();
        state.is_leaving = true;
        state.jobs.values_mut().for_each(|job| job.leave(now));
    }

    /// Returns whether the work of a tenure that has ended may still be running.
    pub(crate) fn is_stopping(&self, now: Time, callers: &[ThreadMark]) -> bool {
        let mut state = self.state.lock();
        for (name, job) in state.jobs.iter_mut() {
            job.tenures.retract_offers();
            job.check_stopping(now, name, callers);
        }
        state.jobs.values().any(|job| job.tenures.stopping_term().is_some())
    }

    /// Ends the tenure with this term, whose work has stopped.
    pub(crate) fn step_down(&self, name: &str, term: u64) {
        let mut state = self.state.lock();
        let Some(job) = state.jobs.get_mut(name) else { return };
        if job.tenures.holds(term) {
            job.end(Time::ZERO);
        }
        if job.is_stopping(term) {
            job.finish_stopping();
            // Without a waiting call, the leader must not give the job to this node again.
            job.unused_until = Some(Time::ZERO);
        }
    }

    /// Wakes the calls whose tenure has begun or ended. Must run without locks. Returns whether the
    /// caller must [`inform`](Self::inform) the engine.
    #[must_use]
    pub(crate) fn check(&self, now: Time) -> bool {
        let (mut due, mut has_news) = (Due::default(), false);
        let mut state = self.state.lock();
        let is_leaving = state.is_leaving;
        state.checked = now;
        for (name, job) in state.jobs.iter_mut() {
            job.collect(now, name, &mut due);
            has_news |= !job.stopped.is_empty() || job.must_withdraw(now, is_leaving);
        }
        drop(state);
        due.deliver();
        has_news
    }

    /// Gives back the jobs whose work has stopped, and stops asking for those that the program no
    /// longer uses.
    pub(crate) fn inform(&self, engine: &mut Engine, now: Time) {
        self.take_news(now, |name, news| match news {
            News::Stopped(term) => engine.resign_job(now, name, term),
            News::Unwanted => drop(engine.want_job(now, name, false)), // the name was accepted before
        });
    }

    fn take_news(&self, now: Time, mut tell: impl FnMut(&str, News)) {
        let mut state = self.state.lock();
        let is_leaving = state.is_leaving;
        for (name, job) in state.jobs.iter_mut() {
            if job.must_withdraw(now, is_leaving) {
                job.end(now);
                (job.is_wanted, job.unused_until) = (false, None);
                tell(name, News::Unwanted);
            }
            for term in job.stopped.drain(..) {
                tell(name, News::Stopped(term));
            }
        }
    }

    /// Returns the time at which [`check`](Self::check) must run next.
    pub(crate) fn next_deadline(&self) -> Time {
        let state = self.state.lock();
        state.jobs.values().map(|job| job.next_deadline(state.checked)).min().unwrap_or(Time::NEVER)
    }

    /// Fails the calls that wait for a job, because this node can no longer get one.
    pub(crate) fn fail_elected(&self, error: &Error) {
        let mut due = Due::default();
        for job in self.state.lock().jobs.values_mut() {
            job.tenures.fail_elected(error, &mut due);
        }
        due.deliver();
    }

    /// Ends every tenure and every waiting call, because the cluster has closed.
    pub(crate) fn fail(&self, error: &Error) {
        let mut state = self.state.lock();
        state.closed = Some(error.clone());
        let jobs = std::mem::take(&mut state.jobs);
        drop(state);
        let mut due = Due::default();
        for mut job in jobs.into_values() {
            job.tenures.close(error, &mut due);
        }
        due.deliver();
    }
}

/// A change of a job that must be passed to the engine.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum News {
    Stopped(u64),
    Unwanted,
}

#[cfg(test)]
mod tests;
