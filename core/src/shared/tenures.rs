//! The tenures of one role, the lead or a job, and the calls that wait until one begins or ends.
//!
//! [`lease`](super::lease) and [`permits`](super::permits) add what differs between the roles: when the
//! node asks for the role, and how long it keeps one that the application has lost.

use std::time::Duration;

use super::holders::{Holders, Sign, Stopping};
use crate::api::error::{Error, ErrorCode, Result};
use crate::api::validity::{Lease, TermQuality};
use crate::limits;
use crate::pending::Promise;
use crate::thread_mark::ThreadMark;
use seafoam_proto::Time;

/// A term in which this node has the role.
pub(super) struct Tenure {
    pub(super) term: u64,
    pub(super) until: Time,
    pub(super) quality: TermQuality,
    pub(super) holders: Holders,
}

impl Tenure {
    pub(super) fn lease(&self, now: Time) -> Lease {
        let remaining_millis = u64::try_from(self.until.since(now).as_millis()).unwrap_or(u64::MAX);
        Lease { term: self.term, remaining_millis, term_quality: self.quality }
    }
}

/// Results that must be delivered without locks, because they run wake functions of the application.
#[derive(Default)]
pub(super) struct Due {
    begun: Vec<(Promise<Lease>, Result<Lease>)>,
    ended: Vec<Promise<()>>,
}

impl Due {
    /// Delivers the end of a tenure before the start of the next one.
    pub(super) fn deliver(self) {
        for promise in self.ended {
            promise.deliver(Ok(()));
        }
        for (promise, lease) in self.begun {
            promise.deliver(lease);
        }
    }
}

#[derive(Default)]
pub(super) struct Tenures {
    /// The present tenure. It may have expired since the last check.
    held: Option<Tenure>,
    /// Highest term that has ended.
    ended: u64,
    /// A tenure that has ended, and whose work may still run.
    stopping: Option<Stopping>,
    /// Calls of `elected`, each with the term that the next tenure must exceed.
    elected: Vec<(u64, Promise<Lease>)>,
    /// Calls of `deposed`, each with the term whose end it waits for.
    deposed: Vec<(u64, Promise<()>)>,
}

/// The present tenure.
impl Tenures {
    pub(super) const fn held(&mut self) -> Option<&mut Tenure> {
        self.held.as_mut()
    }

    pub(super) fn holds(&self, term: u64) -> bool {
        self.held.as_ref().is_some_and(|held| held.term == term)
    }

    /// Returns when the present tenure expires, or [`Time::NEVER`] if there is none.
    pub(super) fn expiry(&self) -> Time {
        self.held.as_ref().map_or(Time::NEVER, |held| held.until)
    }

    /// Returns whether this term or a higher one has ended. Such a term never counts again.
    pub(super) const fn has_ended(&self, term: u64) -> bool {
        term <= self.ended
    }

    /// Renews the present tenure, or begins one. A tenure of another term must [`end`](Self::end) first.
    pub(super) fn grant(&mut self, term: u64, until: Time, quality: TermQuality) {
        debug_assert!(self.held.is_none() || self.holds(term), "tenures never overlap");
        let holders = self.held.take().map(|held| held.holders).unwrap_or_default();
        self.held = Some(Tenure { term, until, quality, holders });
    }

    pub(super) fn end(&mut self) -> Option<Tenure> {
        self.held.take().inspect(|held| self.ended = self.ended.max(held.term))
    }

    /// Notes what a call shows about the work in a tenure, or in any tenure if `term` is `None`.
    pub(super) fn note(&mut self, term: Option<u64>, sign: Sign) {
        let is_meant = |other: u64| term.is_none_or(|term| term == other);
        if let Some(stopping) = self.stopping.as_mut().filter(|it| is_meant(it.term)) {
            stopping.holders.note(sign);
        } else if let Some(held) = self.held.as_mut().filter(|it| is_meant(it.term)) {
            held.holders.note(sign);
        }
    }
}

/// The work of a tenure that has ended.
impl Tenures {
    /// Waits for the work of `tenure` for at least `grace`, and at most `timeout` unless that is zero.
    pub(super) fn await_stop(
        &mut self,
        tenure: Tenure,
        now: Time,
        grace: Duration,
        timeout: Duration,
    ) {
        let since = tenure.until.min(now);
        self.stopping =
            Some(Stopping::new(tenure.term, tenure.holders, since, since + grace, timeout));
    }

    pub(super) fn stopping_term(&self) -> Option<u64> {
        self.stopping.as_ref().map(|stopping| stopping.term)
    }

    /// Returns when the result of [`check_stop`](Self::check_stop) can change by time alone.
    pub(super) fn stop_deadline(&self, now: Time) -> Time {
        self.stopping.as_ref().map_or(Time::NEVER, |stopping| stopping.next_deadline(now))
    }

    /// Ends the wait and returns its term if another node can begin. `job` is `None` for the lead.
    pub(super) fn check_stop(
        &mut self,
        now: Time,
        callers: &[ThreadMark],
        job: Option<&str>,
    ) -> Option<u64> {
        self.stopping.take_if(|it| it.is_over(now, callers, job)).map(|it| it.term)
    }

    /// Ends the wait unconditionally, and returns its term.
    pub(super) fn finish_stop(&mut self) -> Option<u64> {
        self.stopping.take().map(|stopping| stopping.term)
    }

    pub(super) fn retract_offers(&mut self) {
        self.stopping.iter_mut().for_each(|stopping| stopping.holders.retract_offers());
    }

    /// Notes that the calling thread asks for a term above `after`, so its earlier work has returned.
    pub(super) fn note_next_wait(&mut self, after: u64) {
        if let Some(stopping) = self.stopping.as_mut().filter(|it| it.term <= after) {
            stopping.holders.note(Sign::ThreadReturned);
        }
    }
}

/// The waiting calls.
impl Tenures {
    /// Fails if no further call may wait. First removes abandoned calls: bindings that wait in short
    /// intervals leave one behind each time. `job` is `None` for the lead.
    pub(super) fn check_capacity(&mut self, job: Option<&str>) -> Result<()> {
        self.prune_elected();
        self.deposed.retain(|(_, promise)| !promise.is_abandoned());
        let most = limits::TENURE_WAITERS;
        if self.elected.len() + self.deposed.len() < most {
            return Ok(());
        }
        let role = job.map_or_else(|| "the lead".to_owned(), |job| format!("the job {job:?}"));
        let text =
            format!("{most} calls wait for this node to gain or lose {role}, which is the limit");
        Err(Error::new(ErrorCode::Busy, text))
    }

    pub(super) fn prune_elected(&mut self) {
        self.elected.retain(|(_, promise)| !promise.is_abandoned());
    }

    pub(super) fn wait_elected(&mut self, after: u64, promise: Promise<Lease>) {
        self.elected.push((after, promise));
    }

    pub(super) fn wait_deposed(&mut self, term: u64, promise: Promise<()>) {
        self.deposed.push((term, promise));
    }

    pub(super) const fn awaits_start(&self) -> bool {
        !self.elected.is_empty()
    }

    pub(super) const fn awaits_end(&self) -> bool {
        !self.deposed.is_empty()
    }

    pub(super) const fn has_calls(&self) -> bool {
        self.awaits_start() || self.awaits_end()
    }

    /// Offers the present tenure to the calls that wait for it. Returns its term if there were any.
    pub(super) fn collect_elected(&mut self, now: Time, due: &mut Due) -> Option<u64> {
        let (held, before) = (self.held.as_mut()?, due.begun.len());
        debug_assert!(now < held.until, "an expired tenure is never offered");
        let lease = held.lease(now);
        for (_, promise) in self.elected.extract_if(.., |(after, _)| *after < lease.term) {
            held.holders.offer(promise.delivery());
            due.begun.push((promise, Ok(lease)));
        }
        (due.begun.len() > before).then_some(lease.term)
    }

    pub(super) fn collect_deposed(&mut self, due: &mut Due) {
        let held = self.held.as_ref().map(|held| held.term);
        let ended = self.deposed.extract_if(.., |(term, _)| Some(*term) != held);
        due.ended.extend(ended.map(|(_, promise)| promise));
    }

    pub(super) fn fail_elected(&mut self, error: &Error, due: &mut Due) {
        due.begun.extend(self.elected.drain(..).map(|(_, it)| (it, Err(error.clone()))));
    }

    /// Ends the tenure and all calls.
    pub(super) fn close(&mut self, error: &Error, due: &mut Due) {
        self.end();
        self.collect_deposed(due);
        self.fail_elected(error, due);
    }
}
