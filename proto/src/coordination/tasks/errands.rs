//! The changes of a lock's queue that a node makes without a call of its own.
//!
//! A waiter enters the queue by a conditional write. It loses each of them if nearer nodes pass the lock on within its
//! round trip, so it then asks the holder's node to enter it. That request can take effect after the waiter has ended.
//! The waiter's node then declines the turn, which would otherwise keep the lock idle until it expires.
//!
//! The waiter asks after 250 ms of conflicts, and again until it is listed. Once the lock is kept
//! for it, the register stops changing, and its own write succeeds. No errand grants or ends a
//! hold.

use std::time::Duration;

use super::RunId;
use super::call::TaskIo;
use super::lock_rules::QueueChange;
use super::operation::{Action, Operation, member_of};
use super::registers::Request;
use crate::context::Context;
use crate::coordination::node_of;
use crate::membership::members::Member;
use crate::support::paged::PagedMap;
use crate::timers::CoordinationTimer;
use crate::wire::registers::RegisterMessage;
use crate::wire::{ClaimKey, Message};

/// Maximum number of open errands. A waiter whose request is dropped sends it again.
const OPEN_ERRANDS: usize = 64;
/// Time after which an errand is given up. This node is then no better placed than the waiter's.
const ERRAND_TIME: Duration = Duration::from_secs(2);

#[derive(Default)]
pub(super) struct Errands(PagedMap<RunId, (ClaimKey, QueueChange)>);

impl Errands {
    /// Submits a change of the queue, unless too many errands are open, or the same one is: waiters
    /// repeat their requests.
    pub(super) fn begin(
        &mut self,
        io: &mut TaskIo<'_>,
        id: RunId,
        key: ClaimKey,
        change: QueueChange,
    ) {
        if self.0.len() >= OPEN_ERRANDS {
            io.ctx.stats.dropped_rate_limited += 1;
        } else if self.0.values().all(|open| *open != (key, change)) {
            self.0.insert(id, (key, change));
            io.ctx.timers.arm(io.now + ERRAND_TIME, CoordinationTimer::Run(id));
            let operation =
                Operation { caller: id.0, action: Action::Queue(change), submitted: io.now };
            io.registers.submit(io.ctx, io.now, key, Request { operation, has_written: false });
        }
    }

    /// Ends an errand that has its result, and returns the key of its lock. Returns `None` for other ids.
    pub(super) fn finish(&mut self, ctx: &mut Context, id: RunId) -> Option<ClaimKey> {
        let (key, _) = self.0.remove(&id)?;
        ctx.timers.disarm(CoordinationTimer::Run(id));
        Some(key)
    }

    pub(super) fn time_out(&mut self, io: &mut TaskIo<'_>, id: RunId) {
        if let Some((key, _)) = self.0.remove(&id) {
            io.registers.cancel(io.ctx, key, id.0);
        }
    }
}

/// Sends a message to the node of a call, if that is another member.
pub(super) fn send_to_caller(ctx: &mut Context, caller: u64, message: &RegisterMessage) {
    let from = ctx.short_id();
    if let Some(to) =
        member_of(ctx, caller).map(Member::address).filter(|_| node_of(caller) != from)
    {
        ctx.send_piece(to, &Message::Register { from }, message.encode());
    }
}
