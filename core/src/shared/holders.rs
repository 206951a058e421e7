//! Tracks the parts of the application that have received one token, and have not given it back yet.

use std::time::Duration;

use crate::api::error::Error;
use crate::api::validity::Lease;
use crate::shared::pending::Delivery;
use seafoam_proto::Time;
use seafoam_proto::unstable::WorkState;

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
    /// Whether the application has taken the token from a result.
    is_taken: bool,
    /// Whether the application has ended the tenure.
    has_stepped_down: bool,
    /// Whether the log has reported a second call for this tenure of a job.
    pub(super) has_reported_second_call: bool,
    /// The number of calls that have received the token and not given it back, apart from `functions`.
    receivers: usize,
    /// The ids of the running functions of `run_as_leader`. Each reports its own return.
    functions: Vec<u64>,
    /// How many of the receivers and functions wait for `leave` or `resign`.
    waiting: usize,
    /// Whether the work has called `leave`. Neither that call nor `close` then tells a task or lock to stop.
    pub(crate) has_called_leave: bool,
}

impl Holders {
    /// Returns the holders of a run or lock that has just begun.
    pub(super) fn of_run() -> Self {
        Self { is_taken: true, receivers: 1, ..Self::default() }
    }

    /// Records a result with this tenure. The application has `timeout` to take it.
    pub(super) fn offer(
        &mut self,
        delivery: Delivery<Lease>,
        now: Time,
        timeout: Option<Duration>,
    ) {
        self.collect_offers();
        let expiry = timeout.map_or(Time::NEVER, |limit| now + limit);
        self.offers.push(Offer { delivery, timeout: timeout.unwrap_or(Duration::MAX), expiry });
    }

    /// Removes the offers that the application has taken or dropped.
    fn collect_offers(&mut self) {
        for offer in std::mem::take(&mut self.offers) {
            match offer.delivery.was_taken() {
                Some(true) => {
                    self.is_taken = true;
                    self.receivers += 1;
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
        self.collect_offers();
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
        self.work().is_running()
    }

    pub(super) const fn has_stepped_down(&self) -> bool {
        self.has_stepped_down
    }

    /// Returns whether the application has this tenure, or can still take it from a result.
    pub(crate) fn is_used(&mut self) -> bool {
        self.collect_offers();
        self.is_taken || !self.offers.is_empty()
    }

    /// Returns the state of the work under this token, from which the engine decides when to release the hold.
    pub(super) fn work(&mut self) -> WorkState {
        if !self.is_used() {
            return WorkState::NotStarted;
        }
        let parts = self.receivers + self.functions.len();
        // An open offer counts, because the application can take it and start at any moment.
        if !self.offers.is_empty() || parts > self.waiting {
            WorkState::Running
        } else if parts > 0 {
            WorkState::Waiting
        } else {
            WorkState::Returned
        }
    }

    /// Updates the counts of running and waiting parts after a report of the application.
    pub(super) fn note(&mut self, event: WorkEvent) {
        self.collect_offers();
        match event {
            WorkEvent::FunctionBegan(id) => {
                self.receivers = self.receivers.saturating_sub(1); // its runner has received the token
                self.functions.push(id);
            }
            WorkEvent::FunctionReturned(id) => self.functions.retain(|other| *other != id),
            WorkEvent::OneReturned => self.receivers = self.receivers.saturating_sub(1),
            WorkEvent::Returned => self.receivers = 0,
            // Open offers stay, because their callers can still take them and begin to work.
            WorkEvent::SteppedDown => self.has_stepped_down = true,
            WorkEvent::WaitsForLeave => {
                self.waiting += 1;
                self.has_called_leave = true;
            }
            WorkEvent::CalledLeave => self.has_called_leave = true,
        }
    }
}

/// What is reported about the work under a token.
#[derive(Clone, Copy)]
pub(crate) enum WorkEvent {
    /// The function with this id begins.
    FunctionBegan(u64),
    FunctionReturned(u64),
    /// One receiver gives the tenure back: the tenure object of any language, or a pair of leadership callbacks.
    OneReturned,
    /// All receivers have returned, because a call that names only the term cannot tell them apart.
    Returned,
    /// The application ends the tenure.
    SteppedDown,
    /// One part of the work waits for `leave` or `resign`.
    WaitsForLeave,
    /// The work has called `leave`, and may or may not wait for it. The call therefore waits for the work.
    CalledLeave,
}
