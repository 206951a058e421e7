//! Tracks whether the application's work in a tenure is still running.

use std::time::Duration;

use crate::api::validity::Lease;
use crate::limits;
use crate::log::logged;
use crate::pending::Delivery;
use crate::thread_mark::ThreadMark;
use seafoam_proto::Time;

/// The parts of the application that have received one tenure.
#[derive(Default)]
pub(super) struct Holders {
    /// Results with this term that the application has neither taken nor dropped.
    offers: Vec<Delivery<Lease>>,
    is_taken: bool,
    /// The threads that took the tenure or have watched it since. Empty if no work is running.
    threads: Vec<ThreadMark>,
}

impl Holders {
    pub(super) fn offer(&mut self, delivery: Delivery<Lease>) {
        self.collect();
        self.offers.push(delivery);
    }

    fn collect(&mut self) {
        for offer in std::mem::take(&mut self.offers) {
            match offer.was_taken() {
                Some(true) => {
                    self.is_taken = true;
                    offer.taker().into_iter().for_each(|thread| self.add(thread));
                }
                Some(false) => {}
                None => self.offers.push(offer),
            }
        }
    }

    /// Takes back the results that the application has not taken, so that no work begins.
    pub(super) fn retract_offers(&mut self) {
        self.offers.retain(|offer| !offer.retract());
    }

    fn add(&mut self, thread: ThreadMark) {
        if self.threads.len() >= limits::TENURE_WAITERS {
            self.threads.retain(|thread| !thread.has_exited());
        }
        if self.threads.len() < limits::TENURE_WAITERS && !self.threads.contains(&thread) {
            self.threads.push(thread);
        }
    }

    /// Returns whether the application has this tenure, or can still take it from a result.
    pub(super) fn is_used(&mut self) -> bool {
        self.collect();
        self.is_taken || !self.offers.is_empty()
    }

    /// Returns whether work may be running, other than on the `callers`, which block in `leave`.
    pub(super) fn is_working(&mut self, callers: &[ThreadMark]) -> bool {
        self.collect();
        !self.offers.is_empty() || self.threads.iter().any(|thread| thread.can_work(callers))
    }

    pub(super) fn note(&mut self, sign: Sign) {
        self.collect();
        let current = ThreadMark::current();
        match sign {
            Sign::Watches if self.threads.is_empty() => {}
            Sign::Watches => self.add(current),
            Sign::ThreadReturned => self.threads.retain(|thread| *thread != current),
            Sign::Returned => self.threads.clear(),
        }
    }
}

/// What a call of the application shows about its work in a tenure.
#[derive(Clone, Copy)]
pub(crate) enum Sign {
    /// The calling thread takes part in the work.
    Watches,
    /// The calling thread has finished its part.
    ThreadReturned,
    /// All work has returned.
    Returned,
}

/// A tenure that has ended for the application. The node keeps others from beginning until the work
/// has stopped.
pub(super) struct Stopping {
    pub(super) term: u64,
    pub(super) holders: Holders,
    /// Until when the work counts as running unless the application resigns.
    earliest: Time,
    since: Time,
    /// `work_timeout_millis`; zero means no limit.
    timeout: Duration,
}

impl Stopping {
    pub(super) fn new(
        term: u64,
        holders: Holders,
        since: Time,
        earliest: Time,
        timeout: Duration,
    ) -> Self {
        Self { term, holders, earliest, since, timeout }
    }

    fn latest(&self) -> Time {
        if self.timeout.is_zero() { Time::NEVER } else { self.since + self.timeout }
    }

    /// Returns whether another node can begin. Warns if that is only because the time is up.
    pub(super) fn is_over(&mut self, now: Time, callers: &[ThreadMark], job: Option<&str>) -> bool {
        if now < self.earliest {
            return false;
        }
        if !self.holders.is_working(callers) {
            return true;
        }
        let is_late = self.latest() <= now;
        if is_late {
            let role =
                job.map_or_else(|| "the leader".to_owned(), |job| format!("the job {job:?}"));
            logged!(
                Warn,
                "the work of {role} in term {} has not stopped within {} s (work_timeout_millis): \
                 another node can begin. End the tenure as soon as the work has stopped, and before \
                 the work itself calls `leave`",
                self.term,
                self.timeout.as_secs_f32()
            );
        }
        is_late
    }

    /// Returns when the result of [`is_over`](Self::is_over) can change by time alone.
    pub(super) fn next_deadline(&self, now: Time) -> Time {
        if now < self.earliest { self.earliest } else { self.latest() }
    }
}
