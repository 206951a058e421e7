//! Spreads a voter list that was changed at run time.

use std::sync::Arc;
use std::time::Duration;

use super::io::{ElectionIo, send_datagram};
use super::owners::own_owner;
use super::rules::Ballot;
use super::voter_list::VoterList;
use crate::context::Context;
use crate::membership::members::{MemberId, SELF};
use crate::support::token_bucket::TokenBucket;
use crate::time::Time;
use crate::wire::ElectionMessage;

/// Number of members that get a new list in each round of updates.
const FANOUT: usize = 3;
/// Interval between two rounds of updates after a change.
const UPDATE_INTERVAL: Duration = Duration::from_millis(300);
/// Number of rounds after a change. There is one more for each doubling of the cluster.
const UPDATE_ROUNDS: u32 = 6;
/// Interval between two updates after these rounds. Each goes to one member, in case it missed all
/// others.
const REMINDER_INTERVAL: Duration = Duration::from_secs(5);
/// Maximum number of updates that this node sends per second.
const UPDATES_PER_SECOND: u32 = 100;

/// When this node sends the list to other members.
pub(super) struct ListUpdates {
    rounds_left: u32,
    pub(super) next: Time,
    /// Whether each round goes to all voters as well. The leader and the voters do that.
    to_voters: bool,
    budget: TokenBucket,
}

impl ListUpdates {
    pub(super) fn new(now: Time) -> Self {
        Self {
            rounds_left: 0,
            next: Time::NEVER,
            to_voters: false,
            budget: TokenBucket::new(now, UPDATES_PER_SECOND, UPDATES_PER_SECOND),
        }
    }

    /// Begins the frequent rounds that follow a change.
    pub(super) fn begin_rounds(&mut self, io: &ElectionIo<'_>, to_voters: bool) {
        self.rounds_left = UPDATE_ROUNDS + io.ctx.members.healthy().max(1).ilog2();
        self.next = io.now;
        self.to_voters = to_voters;
    }

    /// Begins the rare updates, for a changed list that was read from disk.
    pub(super) const fn begin_reminders(&mut self) {
        self.next = Time::ZERO;
    }

    /// Sends the list to a member with another configuration, if the list was changed at run time.
    pub(super) fn send_changed_list(&mut self, io: &mut ElectionIo<'_>, to: MemberId) {
        if io.voters.version > 0 {
            self.send_version(io.ctx, io.now, io.voters, to);
        }
    }

    /// Sends the version of the list, and the list itself if it was changed at run time. A member
    /// with a later version responds with its own list.
    pub(super) fn send_version(
        &mut self,
        ctx: &mut Context,
        now: Time,
        voters: &VoterList,
        to: MemberId,
    ) {
        if to == SELF || !self.budget.take(now) {
            return;
        }
        let version = voters.version;
        let list = if version == 0 { Arc::default() } else { voters.text() };
        let ballot = Ballot { counter: 0, owner: own_owner(ctx) };
        let message = ElectionMessage::ListNews { ballot, version };
        send_datagram(ctx, voters.configuration, to, message, list.as_bytes());
    }

    /// Sends the list to some members: often after a change, and rarely later.
    pub(super) fn tick(&mut self, io: &mut ElectionIo<'_>) {
        if io.now < self.next {
            return;
        }
        let is_recent = self.rounds_left > 0;
        self.rounds_left = self.rounds_left.saturating_sub(1);
        self.next = io.now + if is_recent { UPDATE_INTERVAL } else { REMINDER_INTERVAL };
        let mut to: Vec<MemberId> = io.ctx.members.healthy_others().map(|(id, _)| id).collect();
        io.ctx.shuffle(&mut to);
        to.truncate(if is_recent { FANOUT } else { 1 });
        if is_recent && self.to_voters {
            to.extend(io.voters.in_table(io.ctx));
        }
        for id in to {
            self.send_changed_list(io, id);
        }
    }
}
