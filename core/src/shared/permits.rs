//! This node's permits for jobs, and the calls that wait until a tenure of a job begins or ends.

use std::sync::Arc;
use std::time::Duration;

use crate::api::error::{Error, ErrorCode, Result};
use crate::api::validity::{Lease, TermQuality};
use crate::limits;
use crate::pending::{Delivery, Pending, Promise, pending};
use crate::sync::Mutex;
use seafoam_proto::{Engine, SortedMap, Time};

/// Time for which a node still asks for a job after the last call stopped waiting. It covers the
/// gaps of a program that waits in short intervals.
const WANTED_FOR: Duration = Duration::from_millis(50);
/// Number of jobs from which on those that the program no longer uses are forgotten.
const REMEMBERED: usize = 2 * limits::JOBS;
/// A permit lasts two leases, and the program has a third of a lease to stop after its end.
const STOPS_PER_PERMIT: u32 = 6;

/// The jobs of one node. Its lock is taken after that of the engine.
#[derive(Default)]
pub(crate) struct JobTracker {
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    jobs: SortedMap<Arc<str>, Tracked>,
    /// Reason why the cluster is closed, once it is.
    closed: Option<Error>,
}

#[derive(Default)]
struct Tracked {
    permit: Option<Permit>,
    /// Highest term that has ended. A permit of this term or a lower one never counts again.
    ended: u64,
    /// A lost tenure whose work may still run, and the time by which it must have stopped.
    stopping: Option<(u64, Time)>,
    /// Terms whose work has stopped, of which the engine has not been informed yet.
    stopped: Vec<u64>,
    /// Whether the node asks for the job, as the engine was last informed.
    is_wanted: bool,
    /// When the node stops asking. Set while the program neither waits for the job nor holds it.
    unused_until: Option<Time>,
    /// Calls of `elected`, each with the term that the next tenure must exceed.
    elected: Vec<(u64, Promise<Lease>)>,
    /// Calls of `deposed`, each with the term whose end it waits for.
    deposed: Vec<(u64, Promise<()>)>,
}

struct Permit {
    term: u64,
    until: Time,
    /// Longest time that remained at a grant or renewal.
    length: Duration,
    /// Whether the program has taken a result with this term.
    is_taken: bool,
    /// Results with this term that the program has neither taken nor dropped.
    offers: Vec<Delivery<Lease>>,
}

impl Permit {
    /// Returns whether the program has this tenure, or can still take it from a result.
    fn is_used(&mut self) -> bool {
        let is_taken = &mut self.is_taken;
        self.offers.retain(|offer| {
            let taken = offer.was_taken();
            *is_taken |= taken == Some(true);
            taken.is_none()
        });
        self.is_taken || !self.offers.is_empty()
    }

    fn lease(&self, now: Time) -> Lease {
        let remaining_millis = u64::try_from(self.until.since(now).as_millis()).unwrap_or(u64::MAX);
        Lease { term: self.term, remaining_millis, term_quality: TermQuality::ClockFloor }
    }
}

/// Results that must be delivered without locks, because they run wake functions of the program.
#[derive(Default)]
struct Due {
    begun: Vec<(Promise<Lease>, Result<Lease>)>,
    ended: Vec<Promise<()>>,
}

impl Due {
    fn deliver(self) {
        for promise in self.ended {
            promise.deliver(Ok(()));
        }
        for (promise, lease) in self.begun {
            promise.deliver(lease);
        }
    }
}

impl Tracked {
    /// Ends the tenure. If the program had it, the job stays with this node until its work has
    /// stopped.
    fn end(&mut self, now: Time) {
        let Some(mut permit) = self.permit.take() else { return };
        self.ended = self.ended.max(permit.term);
        if permit.is_used() {
            self.finish_stopping();
            let end = permit.until.min(now) + permit.length / STOPS_PER_PERMIT;
            self.stopping = Some((permit.term, end));
        } else {
            self.note_stopped(permit.term);
        }
    }

    fn expire(&mut self, now: Time) {
        if self.permit.as_ref().is_some_and(|permit| permit.until <= now) {
            self.end(now);
        }
    }

    fn finish_stopping(&mut self) {
        if let Some((term, _)) = self.stopping.take() {
            self.note_stopped(term);
        }
    }

    fn note_stopped(&mut self, term: u64) {
        if !self.stopped.contains(&term) {
            self.stopped.push(term);
        }
    }

    fn is_stopping(&self, term: u64) -> bool {
        self.stopping.is_some_and(|(lost, _)| lost == term)
    }

    fn update(&mut self, now: Time, lease: Option<(u64, Time)>) {
        match (lease, &mut self.permit) {
            (Some((term, until)), Some(permit)) if permit.term == term => {
                permit.until = until;
                permit.length = permit.length.max(until.since(now));
            }
            (Some((term, _)), _) if term <= self.ended => {
                if !self.is_stopping(term) {
                    self.note_stopped(term);
                }
            }
            (Some((term, until)), _) => {
                self.end(now);
                let length = until.since(now);
                self.permit =
                    Some(Permit { term, until, length, is_taken: false, offers: Vec::new() });
            }
            (None, _) => self.end(now),
        }
    }

    fn collect(&mut self, now: Time, due: &mut Due) {
        self.expire(now);
        if self.stopping.is_some_and(|(_, end)| end <= now) {
            self.finish_stopping();
        }
        self.elected.retain(|(_, promise)| !promise.is_abandoned());
        if let Some(permit) = &mut self.permit {
            let lease = permit.lease(now);
            for (_, promise) in self.elected.extract_if(.., |(after, _)| *after < lease.term) {
                permit.offers.push(promise.delivery());
                due.begun.push((promise, Ok(lease)));
            }
        }
        if self.is_used() {
            self.unused_until = None;
        } else if self.is_wanted && *self.unused_until.get_or_insert(now + WANTED_FOR) <= now {
            self.end(now);
        }
        let held = self.permit.as_ref().map(|permit| permit.term);
        let ended = self.deposed.extract_if(.., |(term, _)| Some(*term) != held);
        due.ended.extend(ended.map(|(_, promise)| promise));
    }

    /// Returns whether the program waits for the job, holds it, or may still work on it.
    fn is_used(&mut self) -> bool {
        let is_held = self.permit.as_mut().is_some_and(Permit::is_used);
        is_held || !self.elected.is_empty() || self.stopping.is_some()
    }

    fn must_withdraw(&mut self, now: Time) -> bool {
        self.is_wanted && self.unused_until.is_some_and(|end| end <= now) && !self.is_used()
    }

    /// Fails if no further call may wait. First removes calls that nobody waits for any more.
    fn check_room(&mut self, name: &str) -> Result<()> {
        self.elected.retain(|(_, promise)| !promise.is_abandoned());
        self.deposed.retain(|(_, promise)| !promise.is_abandoned());
        let most = limits::TENURE_WAITERS;
        if self.elected.len() + self.deposed.len() < most {
            return Ok(());
        }
        let text = format!(
            "{most} calls wait for this node to gain or lose the job {name:?}, which is the limit"
        );
        Err(Error::new(ErrorCode::Busy, text))
    }

    fn next_deadline(&self) -> Time {
        let expiry = self.permit.as_ref().map(|permit| permit.until);
        let stop = self.stopping.map(|(_, end)| end);
        [expiry, stop, self.unused_until].into_iter().flatten().min().unwrap_or(Time::NEVER)
    }
}

impl JobTracker {
    /// Stores the permit that the engine reports: its term and its end.
    pub(crate) fn update(&self, now: Time, name: &str, lease: Option<(u64, Time)>) {
        if let Some(job) = self.state.lock().jobs.get_mut(name) {
            job.update(now, lease);
        }
    }

    /// Returns the permit if it is valid at `now`, and the program has received its tenure.
    pub(crate) fn current(&self, name: &str, now: Time) -> Option<Lease> {
        let mut state = self.state.lock();
        let job = state.jobs.get_mut(name)?;
        job.expire(now);
        let permit = job.permit.as_mut()?;
        permit.is_used().then(|| permit.lease(now))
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
        match state.jobs.get_mut(name) {
            Some(job) if job.is_wanted => job.check_room(name)?,
            Some(_) | None => want()?,
        }
        if state.jobs.len() >= REMEMBERED {
            let is_idle = |job: &Tracked| !job.is_wanted && job.deposed.is_empty();
            state.jobs.retain(|other, job| other == name || !is_idle(job));
        }
        let job = state.jobs.get_or_insert_with(Arc::clone(name), Tracked::default);
        job.is_wanted = true;
        job.elected.push((after, promise));
        Ok(())
    }

    /// Returns a result that arrives once this node does not lead the job in `term`.
    pub(crate) fn wait_deposed(&self, name: &str, term: u64) -> Pending<()> {
        let mut state = self.state.lock();
        let Some(job) = state.jobs.get_mut(name) else { return Pending::ready(Ok(())) };
        if let Err(error) = job.check_room(name) {
            return Pending::ready(Err(error));
        }
        let (promise, pending) = pending();
        job.deposed.push((term, promise));
        pending
    }

    /// Ends the tenure with this term, whose work has stopped.
    pub(crate) fn step_down(&self, name: &str, term: u64) {
        let mut state = self.state.lock();
        let Some(job) = state.jobs.get_mut(name) else { return };
        if job.permit.as_ref().is_some_and(|permit| permit.term == term) {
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
        for job in self.state.lock().jobs.values_mut() {
            job.collect(now, &mut due);
            has_news |= !job.stopped.is_empty() || job.must_withdraw(now);
        }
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
        for (name, job) in self.state.lock().jobs.iter_mut() {
            if job.must_withdraw(now) {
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
        self.state.lock().jobs.values().map(Tracked::next_deadline).min().unwrap_or(Time::NEVER)
    }

    /// Ends every tenure and every waiting call, because the cluster has closed.
    pub(crate) fn fail(&self, error: &Error) {
        let mut state = self.state.lock();
        state.closed = Some(error.clone());
        let jobs = std::mem::take(&mut state.jobs);
        drop(state);
        let mut due = Due::default();
        for job in jobs.into_values() {
            due.ended.extend(job.deposed.into_iter().map(|(_, promise)| promise));
            due.begun.extend(job.elected.into_iter().map(|(_, it)| (it, Err(error.clone()))));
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
