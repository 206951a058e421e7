//! What callers, proposers and the keeper share: the voters, the way to send, and the times of a vote.

use std::collections::VecDeque;
use std::time::Duration;

use super::keepers::Voters;
use crate::context::Context;
use crate::membership::members::{MemberId, SELF};
use crate::support::retransmit::Retransmit;
use crate::time::Time;
use crate::timers::CoordinationTimer;
use crate::wire::claims::RowsRequest;
use crate::wire::registers::RegisterMessage;
use crate::wire::{Bid, ClaimKey, ClaimMessage, Message};

/// Time for which a vote counts, from the moment at which the caller asked for it.
pub(super) const VOTE_VALID: Duration = Duration::from_secs(1);
/// Interval at which a message without a response is retransmitted.
pub(super) const RESEND: Duration = Duration::from_millis(200);
/// The timer of a request for votes.
pub(super) const VOTE_RESEND: Retransmit = Retransmit::doubling(Duration::from_millis(10), RESEND);
/// Maximum number of rows in one exchange over a stream. It limits how long the engine is busy.
pub(super) const STREAM_ROWS: usize = 4096;

/// One attempt of a caller to win a claim.
#[derive(Clone, Copy)]
pub(super) struct ClaimAttempt {
    pub(super) key: ClaimKey,
    pub(super) bid: Bid,
}

/// A datagram between a caller and a keeper.
pub(super) enum KeeperMessage {
    Claim(ClaimMessage),
    Register(RegisterMessage),
}

impl From<ClaimMessage> for KeeperMessage {
    fn from(message: ClaimMessage) -> Self {
        Self::Claim(message)
    }
}

/// The keepers as this node reaches them.
pub(super) struct KeeperNetwork {
    pub(super) voters: Voters,
    /// Messages from this node to itself.
    pub(super) own_messages: VecDeque<KeeperMessage>,
}

impl KeeperNetwork {
    pub(super) fn new(started: Time) -> Self {
        Self { voters: Voters { started, ..Voters::default() }, own_messages: VecDeque::new() }
    }

    pub(super) const fn io<'a>(&'a mut self, ctx: &'a mut Context, now: Time) -> ClaimIo<'a> {
        ClaimIo { ctx, now, voters: &self.voters, own_messages: &mut self.own_messages }
    }
}

/// The context, the time and the voters for handling one input, and its outputs.
pub(super) struct ClaimIo<'a> {
    pub(super) ctx: &'a mut Context,
    pub(super) now: Time,
    pub(super) voters: &'a Voters,
    own_messages: &'a mut VecDeque<KeeperMessage>,
}

impl ClaimIo<'_> {
    /// Returns why this node must not decide with its voter list now, if there is a reason.
    pub(super) fn obstacle(&self) -> Option<&str> {
        self.voters.conflict.as_deref()
    }

    /// Makes the keeper continue its copies after [`RESEND`] at the latest.
    pub(super) fn schedule_copies(&mut self) {
        self.ctx.timers.arm_by(self.now + RESEND, CoordinationTimer::ClaimCopies);
    }

    pub(super) fn send(&mut self, to: MemberId, message: impl Into<KeeperMessage>) {
        let ctx = &mut *self.ctx;
        let from = ctx.short_id();
        let address = ctx.members.address_of(to);
        match (message.into(), address) {
            (message, _) if to == SELF => self.own_messages.push_back(message),
            (KeeperMessage::Claim(message), Some(to)) => {
                ctx.send(to, &Message::Claim { from, message });
            }
            (KeeperMessage::Register(message), Some(to)) => {
                ctx.send_piece(to, &Message::Register { from }, message.encode());
            }
            (_, None) => {}
        }
    }
}

/// Starts an exchange over a stream with a member. Returns its token, or `None` if the member is not
/// in the table.
pub(super) fn request(
    ctx: &mut Context,
    to: u32,
    request: &RowsRequest,
    within: Duration,
) -> Option<u64> {
    let address = ctx.members.with_short_id(to)?.address();
    let (token, message) = (ctx.next_token(), Message::ClaimRows { from: ctx.short_id(), to });
    ctx.start_exchange(address, token, &message, &request.encode(), within);
    Some(token)
}
