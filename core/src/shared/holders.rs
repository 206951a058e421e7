//! Infers from the application's calls and threads whether its work under one token is still running.

use std::time::Duration;

use crate::api::error::Error;
use crate::api::validity::Lease;
use crate::limits;
use crate::shared::pending::Delivery;
use crate::system::thread_mark::{ThreadMark, ThreadOrTask};
use seafoam_proto::unstable::WorkState;
use seafoam_proto::{SortedMap, Time};

/// A result with a term that the application has neither taken nor dropped.
pub(super) struct Offer {
    pub(super) delivery: Delivery<Lease>,
    /// Time that the application has to take it.
    pub(super) timeout: Duration,
    /// When the node takes it back, because the application is stuck.
    expiry: Time,
}

/// The parts of the application that have received one token.
#[derive(Default)]
pub(crate) struct Holders {
    offers: Vec<Offer>,
    is_taken: bool,
    /// Whether the application has ended the tenure.
    has_stepped_down: bool,
    /// Whether the log has reported a second call for this tenure of a job.
    pub(super) has_reported_second_call: bool,
    /// The threads that took the tenure or have watched it since. Empty if no work is running.
    threads: Vec<ThreadMark>,
    /// The running functions of `run_as_leader` by their ids. Each reports its own return.
    functions: SortedMap<u64, ThreadMark>,
    /// The ids of those functions, or 0 for a run or lock, once for each call that nothing can interrupt.
    blocking: Vec<u64>,
    /// The async task that took the tenure.
    pub(crate) task: Option<ThreadOrTask>,
    /// Whether the application has checked the tenure or awaited its end, and so can stop by itself.
    pub(crate) is_watched: bool,
}

impl Holders {
    /// Returns the holders of work that the calling thread has just started.
    pub(super) fn calling_thread() -> Self {
        Self { is_taken: true, threads: vec![ThreadMark::current()], ..Self::default() }
    }

    /// Records a result with this tenure. The application has `timeout` to take it.
    pub(super) fn offer(
        &mut self,
        delivery: Delivery<Lease>,
        now: Time,
        timeout: Option<Duration>,
    ) {
        self.review_offers();
        let expiry = timeout.map_or(Time::NEVER, |limit| now + limit);
        self.offers.push(Offer { delivery, timeout: timeout.unwrap_or(Duration::MAX), expiry });
    }

    /// Removes the offers that the application has taken or dropped, and records the threads that
    /// took them.
    fn review_offers(&mut self) {
        for offer in std::mem::take(&mut self.offers) {
            match offer.delivery.was_taken() {
                Some(true) => {
                    self.is_taken = true;
                    if let Some(thread) = offer.delivery.taker() {
                        self.add(thread);
                    }
                }
                Some(false) => {}
                None => self.offers.push(offer),
            }
        }
    }

    /// Takes back the results that the application has not taken, so that no work begins.
    pub(super) fn retract_offers(&mut self) {
        self.offers.retain(|offer| !offer.delivery.retract(Error::closed()));
    }

    /// Takes back the results that the application has not taken in time. Returns one of them if the tenure is
    /// now unused.
    pub(super) fn expire_offers(&mut self, now: Time) -> Option<Offer> {
        self.review_offers();
        let late = || Error::timeout("the application did not take the tenure in time");
        let expires = |offer: &mut Offer| now >= offer.expiry && offer.delivery.retract(late());
        let expired = self.offers.extract_if(.., expires).last();
        expired.filter(|_| !self.is_used())
    }

    pub(super) fn next_offer_expiry(&self) -> Time {
        self.offers.iter().map(|offer| offer.expiry).min().unwrap_or(Time::NEVER)
    }

    /// Returns whether work under this token is running or about to begin.
    pub(super) fn is_occupied(&mut self) -> bool {
        self.work(&[]).is_running()
    }

    pub(super) const fn has_stepped_down(&self) -> bool {
        self.has_stepped_down
    }

    /// Adds a thread to the work. If the list is full, exited threads are removed first.
    fn add(&mut self, thread: ThreadMark) {
        if self.threads.len() >= limits::TENURE_WAITERS {
            self.threads.retain(|thread| !thread.has_exited());
        }
        if self.threads.len() < limits::TENURE_WAITERS && !self.threads.contains(&thread) {
            self.threads.push(thread);
        }
    }

    /// Returns whether the application has this tenure, or can still take it from a result.
    pub(crate) fn is_used(&mut self) -> bool {
        self.review_offers();
        self.is_taken || !self.offers.is_empty()
    }

    /// Returns the state of the work. The `callers` block until it has stopped, so theirs does not count.
    pub(super) fn work(&mut self, callers: &[ThreadMark]) -> WorkState {
        if !self.is_used() {
            return WorkState::NotStarted;
        }
        if !self.blocking.is_empty() {
            return WorkState::Running;
        }
        let mut threads = self.threads.iter().chain(self.functions.values());
        // An open offer counts, because the application can take it and start at any moment.
        let is_running = !self.offers.is_empty() || threads.any(|thread| thread.can_work(callers));
        if is_running { WorkState::Running } else { WorkState::Returned }
    }

    /// Returns whether `worker` takes part in the work, and the application has never checked the
    /// tenure.
    pub(super) fn runs_unwatched_on(&mut self, worker: &ThreadOrTask) -> bool {
        self.review_offers();
        if self.is_watched {
            return false;
        }
        let ThreadOrTask::Thread(thread) = worker else {
            return !self.threads.is_empty() && self.task.as_ref() == Some(worker);
        };
        self.threads.iter().chain(self.functions.values()).any(|other| other == thread)
    }

    /// Updates the state of the work after a call of the application.
    pub(super) fn note(&mut self, sign: Sign) {
        self.review_offers();
        let current = ThreadMark::current();
        self.is_watched |= matches!(sign, Sign::Watches);
        match sign {
            // A check after the work has returned does not restart it.
            Sign::Watches if !self.threads.is_empty() => self.add(current),
            Sign::Watches => {}
            Sign::ThreadReturned => self.threads.retain(|thread| *thread != current),
            Sign::FunctionBegan(id) => {
                self.functions.insert(id, current);
            }
            Sign::FunctionReturned(id) => {
                self.functions.remove(&id);
                self.blocking.retain(|other| *other != id); // a progress timeout also ends a function that hangs
            }
            Sign::FunctionIdle(id) => {
                // The function's thread has also taken the tenure.
                let idle = self.functions.remove(&id);
                self.threads.retain(|thread| Some(thread) != idle.as_ref());
            }
            Sign::Blocks(id, true) => self.blocking.push(id),
            Sign::Blocks(id, false) => {
                // Removes only one entry, because the function can be in several such calls.
                if let Some(index) = self.blocking.iter().position(|other| *other == id) {
                    self.blocking.remove(index);
                }
            }
            Sign::SteppedDown => {
                self.has_stepped_down = true;
                self.threads.clear();
                self.offers.clear();
            }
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
    /// The calling thread starts the function with this id.
    FunctionBegan(u64),
    FunctionReturned(u64),
    /// That function waits for a leave.
    FunctionIdle(u64),
    /// That function begins or ends a call that nothing can interrupt.
    Blocks(u64, bool),
    /// The application ends the tenure, also for calls that have not taken it yet.
    SteppedDown,
    /// All work other than functions has returned.
    Returned,
}
