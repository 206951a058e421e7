//! Sends the [`Log`] of this node to one member.
//!
//! A complete update is the only unacknowledged one, and the changes of a round trip travel together in the next one.
//! [`Inbound`](super::inbound::Inbound) relies on this. A longer backlog, such as a snapshot, streams as incomplete
//! updates. When these are acknowledged, a complete one follows with the changes of the last round trip.

use std::collections::VecDeque;

use super::log::Log;
use super::update::flags;
use crate::time::Time;

/// Length at which an update takes no further change.
const UPDATE_BYTES: usize = 32 << 10;
/// Replaces [`UPDATE_BYTES`] for the update after a stream. That must hold the changes of a round
/// trip, or another stream begins.
const LAST_UPDATE_BYTES: usize = 512 << 10;
/// Maximum number of changes in an update, which the member applies in one step.
const UPDATE_CHANGES: usize = 4096;
/// Maximum number of unacknowledged updates.
const WINDOW: usize = 32;

struct UpdateInFlight {
    /// The number of its frame.
    number: u64,
    /// The version of its last change.
    version: u64,
    flags: u8,
}

#[derive(Default)]
pub(super) struct Outbound {
    /// The version of the last change that was sent.
    sent: u64,
    /// The latest version when the last snapshot began. The member needs no earlier removal.
    snapshot_start: u64,
    /// The version up to which the member has applied the log.
    confirmed: u64,
    /// Flags for the next update. `COMPLETE` demands one even without changes.
    owed: u8,
    in_flight: VecDeque<UpdateInFlight>,
    /// When the oldest unacknowledged update became the oldest one.
    waiting_since: Time,
    /// Whether a stream has reached the end of the log.
    has_caught_up: bool,
    /// Whether the member has acknowledged the beginning of a snapshot whose end was not sent yet.
    is_loading: bool,
}

impl Outbound {
    pub(super) fn new() -> Self {
        Self { owed: flags::NEW | flags::RESET, ..Self::default() }
    }

    /// Returns the state for a member that has returned. It owes `LATE` if the member may have
    /// filtered by outdated subscriptions. `subscribed` is the version of the newest subscription.
    pub(super) fn resumed(&self, subscribed: u64) -> Self {
        let unconfirmed = self.in_flight.iter().fold(self.owed, |all, update| all | update.flags);
        let mut new = Self::new();
        new.owe(if subscribed > self.confirmed { flags::LATE } else { unconfirmed & flags::LATE });
        new
    }

    pub(super) const fn owe(&mut self, flags: u8) {
        self.owed |= flags;
    }

    /// Whether the member cannot act on a state of the log before this version. It has either applied the version,
    /// or has begun to load a snapshot that will include it, and neither filters nor lists until then.
    pub(super) const fn covers(&self, version: u64) -> bool {
        self.confirmed >= version || self.is_loading
    }

    pub(super) fn waiting_since(&self) -> Option<Time> {
        self.in_flight.front().map(|_| self.waiting_since)
    }

    /// Notes that the member has acknowledged the frames up to this number.
    pub(super) fn acknowledge(&mut self, now: Time, number: u64) {
        while let Some(update) = self.in_flight.front().filter(|update| update.number <= number) {
            self.confirmed = self.confirmed.max(update.version);
            let begins_snapshot = update.flags & flags::RESET != 0;
            self.is_loading |= begins_snapshot && update.flags & flags::COMPLETE == 0;
            self.waiting_since = now;
            self.in_flight.pop_front();
        }
    }

    /// Returns the update that is due. The caller sends it as the frame with this number.
    pub(super) fn next(&mut self, log: &Log, now: Time, number: u64) -> Option<Vec<u8>> {
        // A member that lacks a removal which the log has forgotten needs a snapshot.
        let resets =
            self.owed & flags::RESET != 0 || self.sent.max(self.snapshot_start) < log.forgotten();
        // The first update of a snapshot travels alone, because two members that meet both restart theirs.
        let is_due = match self.in_flight.back() {
            None => self.owed != 0 || self.sent < log.latest(),
            Some(last) if last.flags & (flags::RESET | flags::COMPLETE) != 0 => false,
            Some(_) => !resets && !self.has_caught_up && self.in_flight.len() < WINDOW,
        };
        if !is_due {
            return None;
        }
        let mut flags = std::mem::take(&mut self.owed) | flags::COMPLETE;
        if resets {
            flags |= flags::RESET;
            (self.sent, self.snapshot_start, self.has_caught_up) = (0, log.latest(), false);
            self.owed = flags::COMPLETE; // the member needs a second update before it filters
        }
        let mut bytes = self.encode_changes(log);
        let (is_alone, is_at_end) = (self.in_flight.is_empty(), self.sent == log.latest());
        self.has_caught_up = is_at_end && !is_alone;
        if is_at_end && is_alone {
            self.is_loading = false;
        } else {
            // This update is part of a stream, so these flags wait for the one that ends it.
            self.owed |= flags & (flags::COMPLETE | flags::LATE);
            flags &= !(flags::COMPLETE | flags::LATE);
        }
        if is_alone {
            self.waiting_since = now;
        }
        bytes[0] = flags;
        self.in_flight.push_back(UpdateInFlight { number, version: self.sent, flags });
        Some(bytes)
    }

    /// Returns an update without flags that has the next changes.
    fn encode_changes(&mut self, log: &Log) -> Vec<u8> {
        let most_bytes = if self.has_caught_up { LAST_UPDATE_BYTES } else { UPDATE_BYTES };
        let mut bytes = vec![0];
        for (version, change) in log.after(self.sent).take(UPDATE_CHANGES) {
            if bytes.len() >= most_bytes {
                break;
            }
            // A snapshot needs no removal from before its start.
            if change.value.is_some() || version > self.snapshot_start {
                change.encode(&mut bytes);
            }
            self.sent = version;
        }
        bytes
    }
}
