//! Receipts for broadcasts: the origin learns which members have received one.
//!
//! Each receiver confirms the broadcast to its origin. The origin sends the broadcast again,
//! directly, to the members that have not confirmed it.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use crate::api::error::{Error, Result};
use crate::api::node::Node;
use crate::context::Context;
use crate::ids::Ticket;
use crate::limits;
use crate::membership::members::{Member, SELF};
use crate::output::Notice;
use crate::support::sorted::SortedMap;
use crate::time::Time;
use crate::timers::MessagingTimer;
use crate::wire::{BroadcastRecord, Record};

/// Time that gossip has before the broadcast is sent directly, and interval between repetitions.
const ROUND: Duration = Duration::from_millis(400);
/// Maximum number of members that get the broadcast directly in one round.
const DIRECT: usize = 64;

/// Broadcasts of this node that are waiting for receipts, by index.
#[derive(Default)]
pub(crate) struct Receipts {
    pending: SortedMap<u32, PendingReceipts>,
}

struct PendingReceipts {
    ticket: Ticket,
    is_cancelled: bool,
    until: Time,
    record: BroadcastRecord,
    /// Members that have not confirmed the broadcast. The key is the short id, which differs
    /// between two instances of one name.
    missing: SortedMap<u32, Arc<Node>>,
    confirmed: SortedMap<u32, Arc<Node>>,
}

impl Receipts {
    /// Notes that no call waits for a broadcast. It is retransmitted until another one needs its place.
    pub(crate) fn cancel(&mut self, ticket: Ticket) {
        self.pending
            .values_mut()
            .for_each(|pending| pending.is_cancelled |= pending.ticket == ticket);
    }

    /// Ensures that there is capacity for another broadcast.
    ///
    /// # Errors
    /// `busy` if the maximum number of broadcasts is waiting for receipts.
    pub(super) fn reserve(&mut self, ctx: &mut Context) -> Result<()> {
        if self.pending.len() < limits::RECEIPTS {
            return Ok(());
        }
        let cancelled = self.pending.iter().find(|(_, pending)| pending.is_cancelled);
        if let Some((&index, _)) = cancelled {
            self.pending.remove(&index);
            ctx.timers.disarm(MessagingTimer::Receipt(index));
            return Ok(());
        }
        let text = format!(
            "{} broadcasts are waiting for receipts, which is the limit; nothing was sent",
            limits::RECEIPTS
        );
        Err(Error::busy(text))
    }

    /// Waits for the receipts of all members that are healthy now.
    pub(super) fn expect(
        &mut self,
        ctx: &mut Context,
        now: Time,
        record: BroadcastRecord,
        ticket: Ticket,
        timeout: Duration,
    ) {
        let others = ctx.members.healthy_others();
        let missing = others.filter_map(|(id, member)| Some((member.short_id, ctx.node(id)?)));
        let missing = missing.collect();
        let (index, until) = (record.index, now + timeout);
        let pending = PendingReceipts {
            ticket,
            is_cancelled: false,
            until,
            record,
            missing,
            confirmed: SortedMap::new(),
        };
        self.pending.insert(index, pending);
        ctx.timers.arm((now + ROUND).min(until), MessagingTimer::Receipt(index));
        self.report_if_done(ctx, now, index);
    }

    /// Reports the result after the timeout. Before, sends the broadcast directly to healthy
    /// members that have not confirmed it.
    pub(crate) fn on_timer(&mut self, ctx: &mut Context, now: Time, index: u32) {
        self.report_if_done(ctx, now, index);
        let Some(pending) = self.pending.get(&index) else { return };
        let members =
            pending.missing.keys().filter_map(|short_id| ctx.members.with_short_id(*short_id));
        let healthy = members.filter(|member| member.is_healthy());
        let mut targets: Vec<_> = healthy.map(Member::address).collect();
        ctx.shuffle(&mut targets);
        for to in targets.into_iter().take(DIRECT) {
            ctx.send_records(to, [Record::Broadcast(pending.record.clone())]);
        }
        ctx.timers.arm((now + ROUND).min(pending.until), MessagingTimer::Receipt(index));
    }

    /// Handles a receipt of `member`, a short id, for the broadcast `index` of the instance `origin`.
    pub(crate) fn on_receipt(
        &mut self,
        ctx: &mut Context,
        now: Time,
        member: u32,
        origin: u32,
        index: u32,
    ) {
        if origin != ctx.short_id() {
            return; // for an earlier instance of this node, which used the same indexes
        }
        if let Some(pending) = self.pending.get_mut(&index)
            && let Some(node) = pending.missing.remove(&member)
        {
            pending.confirmed.insert(member, node);
            self.report_if_done(ctx, now, index);
        }
    }

    /// Reports the result to the application after the timeout, or as soon as no healthy member is
    /// missing.
    fn report_if_done(&mut self, ctx: &mut Context, now: Time, index: u32) {
        let Some(pending) = self.pending.get(&index) else { return };
        if now < pending.until && pending.missing.keys().any(|short_id| ctx.is_healthy(*short_id)) {
            return;
        }
        let Some(done) = self.pending.remove(&index) else { return };
        // A member that has been removed from the table is reported as it was when the broadcast
        // began.
        let snapshot = |(short_id, then): (&u32, &Arc<Node>)| {
            let node = ctx.members.by_short_id(*short_id).and_then(|id| ctx.node(id));
            node.unwrap_or_else(|| Arc::clone(then))
        };
        let by_name = |members: &SortedMap<u32, Arc<Node>>| -> Vec<Arc<Node>> {
            let mut nodes: Vec<_> = members.iter().map(snapshot).collect();
            nodes.sort_unstable_by(|one, other| one.name.cmp(&other.name));
            nodes
        };
        let (confirmed, missing) = (by_name(&done.confirmed), by_name(&done.missing));
        ctx.notices.push_back(Notice::Receipt { ticket: done.ticket.0, index, confirmed, missing });
    }
}

/// Sends a receipt to the origin of a broadcast.
///
/// The receipt goes to the origin's address in the table, never to an address from the packet:
/// otherwise a forged packet could make the whole cluster send datagrams to a stranger. A duplicate
/// is confirmed only if it comes from the origin itself, which then has not received the first
/// receipt.
pub(super) fn confirm(
    ctx: &mut Context,
    from: SocketAddr,
    record: &BroadcastRecord,
    is_duplicate: bool,
) {
    let id = ctx.members.by_name(&record.origin.name).filter(|id| *id != SELF);
    let origin = id.and_then(|id| ctx.members.get(id));
    let origin = origin.filter(|member| member.identity == record.origin);
    let Some((to, short_id)) = origin.map(|member| (member.address(), member.short_id)) else {
        return;
    };
    if !is_duplicate || from == to {
        ctx.send_records(to, [Record::Receipt { origin: short_id, index: record.index }]);
    }
}
