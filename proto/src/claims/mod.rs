//! Claims: of all calls with the same name, at most one returns true.
//!
//! A *keeper* gives its vote for a claim to the first caller, and stores it. A caller wins with the
//! votes of a quorum of keepers. A vote ends only when it expires or its caller returns it, so two
//! quorums that share a keeper cannot both vote for a winner. No leader takes part.
//! `docs/internals/protocol.md` describes the rules.

mod caller;
mod copying;
mod keeper;
mod keepers;
mod table;

use std::collections::VecDeque;
use std::time::Duration;

pub use table::{ClaimWrite, Memory, StoredClaims};

use crate::context::Context;
use crate::members::{MemberId, SELF};
use crate::time::Time;
use crate::wire::{ClaimMessage, Message};
use caller::Calls;
use copying::Copying;
use keeper::PendingVotes;
use keepers::Voters;
use table::Table;

/// Time for which a vote counts, from the moment at which the caller asked for it.
const VOTE_VALID: Duration = Duration::from_secs(1);
/// Interval at which an unanswered message is repeated.
const RESEND: Duration = Duration::from_millis(200);

/// The claims of one node, as a caller and as a keeper.
pub(crate) struct Claims {
    started: Time,
    voters: Voters,
    table: Table,
    pending_votes: PendingVotes,
    copying: Copying,
    calls: Calls,
    /// Messages from this node to itself.
    own_messages: VecDeque<ClaimMessage>,
}

impl Claims {
    pub(crate) fn new(now: Time) -> Self {
        Self {
            started: now,
            voters: Voters::default(),
            table: Table::default(),
            pending_votes: PendingVotes::default(),
            copying: Copying::default(),
            calls: Calls::default(),
            own_messages: VecDeque::new(),
        }
    }

    /// Follows the list of lighthouses. `is_stored` is false while a restart would bring back an
    /// earlier list.
    pub(crate) fn follow_list(&mut self, ctx: &Context, version: u32, is_stored: bool) {
        if self.voters.version != Some(version) {
            self.voters = Voters::of(ctx, version);
            self.copying = Copying::default();
        }
        self.voters.is_stored = is_stored;
    }

    /// Removes expired rows, and offers the others to keepers that may lack them. Call this in each
    /// probe interval.
    pub(crate) fn tick(&mut self, ctx: &mut Context, now: Time) {
        self.table.sweep(now);
        self.send_offers(ctx, now);
    }

    /// Handles a message of a member. `piece` is the payload that follows it.
    pub(crate) fn on_message(
        &mut self,
        ctx: &mut Context,
        now: Time,
        sender: MemberId,
        message: ClaimMessage,
        piece: &[u8],
    ) {
        match message {
            ClaimMessage::Ask { key, bid, voters, sent, remember } => {
                let (answer, revision) = self.vote(ctx, now, voters, (key, bid), remember);
                self.reply(ctx, sender, revision, ClaimMessage::Vote { bid, sent, answer });
            }
            ClaimMessage::Vote { bid, sent, answer } => {
                self.on_vote(ctx, now, sender, bid, (Time(sent), answer));
            }
            ClaimMessage::End { key, bid, taken, won } => {
                self.on_end(ctx, now, sender, (key, bid), (taken, won));
            }
            ClaimMessage::Offer { voters, round } if voters == self.voters.digest => {
                self.on_offer(ctx, now, sender, round);
            }
            ClaimMessage::Pull { voters, round, nonce, start } if voters == self.voters.digest => {
                self.send_page(ctx, now, sender, (round, nonce), start);
            }
            ClaimMessage::Offer { .. } | ClaimMessage::Pull { .. } => {}
            ClaimMessage::Page { nonce, rows, next, blank, founder } => {
                let source = copying::Source { blank, founder };
                self.on_page(ctx, now, (sender, nonce), (piece, rows), (next, source));
            }
        }
    }

    /// Starts queued calls and handles the messages of this node to itself. Call this after each
    /// input.
    pub(crate) fn settle(&mut self, ctx: &mut Context, now: Time) {
        loop {
            if let Some(message) = self.own_messages.pop_front() {
                self.on_message(ctx, now, SELF, message, &[]);
            } else if !self.start_queued_call(ctx, now) {
                return;
            }
        }
    }

    fn send(&mut self, ctx: &mut Context, to: MemberId, message: ClaimMessage) {
        if to == SELF {
            self.own_messages.push_back(message);
        } else if let Some(address) = ctx.members.get(to).map(|member| member.address()) {
            ctx.send(address, &Message::Claim { from: ctx.short_id(), message });
        }
    }

    /// Returns the number of rows, and the number of answers that wait for the disk.
    pub(crate) fn sizes(&self) -> (usize, usize) {
        (self.table.len(), self.pending_votes.len())
    }
}
