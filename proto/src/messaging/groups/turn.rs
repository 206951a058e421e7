//! The place of a subscriber in the order in which requests to subjects choose one.
//!
//! A subscriber that has left a request without a response gets a trial request when all others
//! have two outstanding.

use std::time::Duration;

use crate::time::Time;

/// Time for which an unresponsive subscriber is avoided. It then gets another request, because its application
/// may have dropped only one.
const AVOIDANCE: Duration = Duration::from_secs(30);
/// An avoided subscriber may be healthy, so it gets a request once all others have this many outstanding.
const TRIAL_BACKLOG: usize = 2;
/// Weight of each outstanding request of an avoided subscriber.
const AVOIDED_WEIGHT: usize = 8;

#[derive(Default)]
pub(super) struct Turn {
    /// Counts this node's requests to subjects, up to the last one that went to the member.
    pub(super) last_chosen: u64,
    /// The highest frame number of a request to which the member has responded.
    last_answered: u64,
    avoided_until: Time,
}

impl Turn {
    /// Notes a response, even one for which no call waits any more.
    pub(super) fn note_response(&mut self, number: u64) {
        self.last_answered = self.last_answered.max(number);
        self.avoided_until = Time::ZERO;
    }

    /// Notes that a request has timed out or was cancelled. A response to a later one shows that the member works.
    pub(super) fn note_unanswered(&mut self, now: Time, number: u64) {
        if number > self.last_answered {
            self.avoided_until = now + AVOIDANCE;
        }
    }

    /// Returns the load by which a member with this number of outstanding requests is compared with the others.
    pub(super) fn weighted_load(&self, now: Time, outstanding: usize) -> usize {
        if now < self.avoided_until {
            outstanding * AVOIDED_WEIGHT + TRIAL_BACKLOG
        } else {
            outstanding
        }
    }
}
