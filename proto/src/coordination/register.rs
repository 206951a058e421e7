//! Registers: small named values that change atomically. Tasks and locks are stored in them.
//!
//! An arbiter changes a register by a conditional write. Keepers agree on each change by CASPaxos
//! (Rystsov, 2018): a *proposer* collects the promises of a quorum for a ballot, applies its operation to
//! the latest value, and has a quorum accept the result. This file has the rules as pure functions, which
//! the model checker runs. `docs/internals/tasks.md` describes the protocol.

use std::sync::Arc;
use std::time::Duration;

use crate::time::Time;
pub use crate::wire::registers::{Ballot, Content, RegisterState};

/// Minimum time for which a keeper stores a promise, and a register outlives its hold.
pub(crate) const LINGER: Duration = Duration::from_secs(5);

/// A keeper's register.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Register {
    promised: Ballot,
    accepted: Ballot,
    /// Whether the value was copied from another keeper, and not accepted from its proposer.
    is_copy: bool,
    value: Arc<[u8]>,
    held_until: Time,
    kept_until: Time,
}

impl Register {
    /// Returns an empty register that accepts no ballot below `floor`.
    pub(crate) fn above(floor: Ballot) -> Self {
        Self { promised: floor, ..Self::default() }
    }

    pub(crate) const fn promised(&self) -> Ballot {
        self.promised
    }

    pub(crate) fn value(&self) -> &[u8] {
        &self.value
    }

    pub(crate) const fn kept_until(&self) -> Time {
        self.kept_until
    }

    /// Returns the state at `now`.
    #[must_use]
    pub fn state(&self, now: Time) -> RegisterState {
        let (held, kept) = (self.held_until.since(now), self.kept_until.since(now));
        let content = Content { value: Arc::clone(&self.value), held, kept };
        let Self { promised, accepted, is_copy, .. } = *self;
        RegisterState { promised, accepted, is_copy, content }
    }

    /// Promises a ballot if it is the highest so far. Without `is_forced`, it promises nothing while the
    /// value is held, so that callers who will only read cannot delay the holder.
    pub fn prepare(&mut self, now: Time, ballot: Ballot, is_forced: bool) {
        if ballot > self.promised && (is_forced || self.held_until <= now) {
            self.promised = ballot;
            self.kept_until = self.kept_until.max(now + LINGER);
        }
    }

    /// Accepts a proposal unless a higher ballot was promised. Returns whether it is accepted.
    pub fn accept(&mut self, now: Time, ballot: Ballot, content: &Content) -> bool {
        if ballot < self.promised {
            self.shorten(now, ballot, content);
            // An accept promises the next ballot, so its retransmission arrives here and must
            // succeed again. A copy does not count as accepted: see `merge`.
            return ballot == self.accepted && !self.is_copy;
        }
        // The accept also promises the proposer's next ballot, which saves its next prepare.
        self.promised = ballot.next();
        self.store(now, ballot, content);
        true
    }

    /// Keeps the accepted content for a shorter time, if its proposer sends it again with one.
    pub(crate) fn shorten(&mut self, now: Time, ballot: Ballot, content: &Content) {
        if ballot == self.accepted {
            self.kept_until = self.kept_until.min(now + content.kept.max(LINGER));
        }
    }

    /// Adds what another keeper has.
    pub fn merge(&mut self, now: Time, other: &RegisterState) {
        if other.promised > self.promised {
            self.promised = other.promised;
            self.kept_until = self.kept_until.max(now + LINGER);
        }
        if other.accepted > self.accepted {
            self.store(now, other.accepted, &other.content);
            // The value may have arrived after a higher promise, so no read may count it as
            // accepted.
            self.is_copy = true;
        }
    }

    /// Returns the register that this keeper has stored on its disk.
    pub(crate) fn restore(now: Time, state: &RegisterState) -> Self {
        let mut register = Self::above(state.promised);
        register.store(now, state.accepted, &state.content);
        Self { is_copy: state.is_copy, ..register }
    }

    fn store(&mut self, now: Time, ballot: Ballot, content: &Content) {
        (self.accepted, self.is_copy, self.value) = (ballot, false, Arc::clone(&content.value));
        self.held_until = now + content.held;
        // Keepers expire a register at different moments. Storing a value never shortens that time,
        // so an older value cannot outlive a newer one.
        self.kept_until = self.kept_until.max(now + content.kept);
    }
}

/// What the responses of a quorum to a prepare show.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Reading {
    /// The content with the highest ballot, with the longest times that any keeper has for it.
    pub latest: Content,
    /// Whether a quorum has accepted it, so that an operation that changes nothing is complete.
    pub is_chosen: bool,
    /// Whether the proposer may propose with its ballot.
    pub is_promised: bool,
}

impl Reading {
    /// Returns `None` if there are fewer states than `quorum`.
    #[must_use]
    pub fn of(states: &[&RegisterState], ballot: Ballot, quorum: usize) -> Option<Self> {
        if states.len() < quorum {
            return None;
        }
        let newest = states.iter().max_by_key(|state| state.accepted)?;
        let equal = || states.iter().filter(|state| state.accepted == newest.accepted);
        let latest = Content {
            value: Arc::clone(&newest.content.value),
            held: equal().map(|state| state.content.held).max()?,
            kept: equal().map(|state| state.content.kept).max()?,
        };
        let promises = states.iter().filter(|state| state.promised == ballot).count();
        Some(Self {
            latest,
            is_chosen: equal().filter(|state| !state.is_copy).count() >= quorum,
            // A ballot that has had an accept must not propose another value.
            is_promised: promises >= quorum && newest.accepted < ballot,
        })
    }
}
