//! Broadcasts: short payloads that reach every other healthy member at most once.
//!
//! A broadcast spreads by gossip: each member delivers the first copy that it receives and then
//! transmits the broadcast a few times itself ([`queue`]). Gossip chooses its receivers at random
//! and misses a member now and then, so members also offer each other their recent broadcasts and
//! request the missing ones ([`repair`]). The origin can ask for receipts ([`receipt`]).
//! A member learns of those that never came from [`gaps`] and from the origin's [`tally`].
//! An origin that leaves ends with a [`handover`].

mod gaps;
mod handover;
mod queue;
mod receipt;
mod repair;
mod shares;
mod tally;
mod unrepaired;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use crate::api::error::{Error, ErrorCode, Result};
use crate::api::event::Event;
use crate::api::label::Label;
use crate::api::node::Node;
use crate::context::Context;
use crate::ids::Ticket;
use crate::limits;
use crate::membership::members::{Member, MemberId, SELF, snapshot_of};
use crate::support::sorted::SortedMap;
use crate::support::window::{Seen, Window};
use crate::time::Time;
use crate::timers::MessagingTimer;
use crate::wire::{
    BroadcastRecord, Identity, IndexSet, MIN_PACKET_BYTES, MemberRecord, PacketWriter, Status,
    broadcast_record_len,
};
use gaps::Gaps;
use queue::{BroadcastQueue, Source};
use receipt::Receipts;
use repair::RepairBuffer;
use tally::Tallies;

/// How many times this node transmits a broadcast.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Fanout {
    /// Transmissions to members of the same datacenter.
    pub(crate) near: u16,
    /// Transmissions to other datacenters.
    pub(crate) far: u16,
}

/// A broadcast that this node has started.
pub(crate) struct Started {
    pub(crate) index: u32,
    /// Whether to schedule gossip. `false` if no other member is healthy.
    pub(crate) gossip_soon: bool,
}

/// The origin of a broadcast that has just been delivered to the host program.
pub(crate) struct Delivered {
    /// `None` if the origin is not in the table yet. A pending leave of this member may wait for
    /// the broadcast.
    pub(crate) origin: Option<MemberId>,
    pub(crate) datacenter: u8,
}

/// What this node has received from one origin.
struct OriginProgress {
    indexes: Window,
    gaps: Gaps,
    /// The index that arrived first.
    first: u32,
    /// Time of the last copy.
    last: Time,
}

/// Broadcasts of this node and of others: what is still gossiped, received, repaired and confirmed.
#[derive(Default)]
pub(crate) struct Broadcasts {
    queue: BroadcastQueue,
    /// Index of the last broadcast of this node.
    last_index: u32,
    /// Boxed, because the map reserves room for eleven values at once.
    received: BTreeMap<Identity, Box<OriginProgress>>,
    /// Whether a timer waits for missing broadcasts.
    awaits_missing: bool,
    /// Whether the log has reported a broadcast that is too long for the datagrams of this node.
    logged_too_long: bool,
    recent: RepairBuffer,
    /// By the short id of the origin.
    unrepaired: SortedMap<u32, unrepaired::Unrepaired>,
    receipts: Receipts,
    tallies: Tallies,
    handover: handover::BroadcastHandover,
    /// When the program was last told that it has missed broadcasts.
    last_lagged: Option<Time>,
}

impl Broadcasts {
    /// Starts a broadcast.
    pub(crate) fn broadcast(
        &mut self,
        ctx: &mut Context,
        now: Time,
        bytes: &[u8],
        fanout: Fanout,
    ) -> Result<Started> {
        self.start(ctx, now, bytes, false, fanout).map(|(started, _)| started)
    }

    /// Starts a broadcast and reports its receipts under `ticket`, after `timeout` at the latest.
    pub(crate) fn broadcast_with_receipt(
        &mut self,
        ctx: &mut Context,
        now: Time,
        bytes: &[u8],
        fanout: Fanout,
        ticket: Ticket,
        timeout: Duration,
    ) -> Result<Started> {
        self.receipts.reserve(ctx)?;
        let (started, record) = self.start(ctx, now, bytes, true, fanout)?;
        self.receipts.expect(ctx, now, record, ticket, timeout);
        Ok(started)
    }

    fn start(
        &mut self,
        ctx: &mut Context,
        now: Time,
        bytes: &[u8],
        receipt: bool,
        fanout: Fanout,
    ) -> Result<(Started, BroadcastRecord)> {
        let most = ctx.settings.max_broadcast_bytes as usize;
        if bytes.len() > most {
            let text = format!(
                "the payload has {} bytes and max_broadcast_bytes is {most}; nothing was sent",
                bytes.len()
            );
            return Err(Error::new(ErrorCode::PayloadTooLarge, text));
        }
        if self.queue.is_full(bytes.len()) {
            let text = format!(
                "the queue is full with {} broadcasts of this node that are still being gossiped; \
                 nothing was sent",
                self.queue.own_len()
            );
            return Err(Error::new(ErrorCode::Busy, text));
        }
        self.last_index = self.last_index.wrapping_add(1);
        let index = self.last_index;
        self.tallies.on_broadcast(now, index);
        let me = ctx.me();
        ctx.stats.broadcasts_sent += 1;
        let (origin, address) = (me.identity, me.address);
        let record = BroadcastRecord { origin, address, index, receipt, bytes: bytes.into() };
        let gossip_soon = ctx.members.healthy_others().next().is_some();
        if gossip_soon {
            self.enqueue(now, Source::Own, record.clone(), fanout);
        } else {
            self.recent.keep(now, &record); // for members that are cut off
        }
        Ok((Started { index, gossip_soon }, record))
    }

    /// Delivers a received broadcast to the host program and sends a receipt if the origin wants
    /// one. Returns `None` for a copy of a broadcast that has been delivered before.
    ///
    /// The coordinator passes a delivered broadcast to [`forward`](Self::forward).
    pub(crate) fn receive(
        &mut self,
        ctx: &mut Context,
        now: Time,
        from: SocketAddr,
        record: &BroadcastRecord,
    ) -> Option<Delivered> {
        let (name, instance) = (&record.origin.name, record.origin.instance);
        let me = ctx.members.get(SELF).map(|me| &me.identity);
        let is_own = me.is_some_and(|me| me.name == *name && me.instance == instance);
        let seen = match is_own {
            true => Seen::Before,
            false => self.mark_received(ctx, now, &record.origin, record.index),
        };
        // An index below the window may never have been delivered, so it is not confirmed either.
        if record.receipt && !is_own && seen != Seen::Forgotten {
            receipt::confirm(ctx, from, record, seen == Seen::Before);
        }
        if seen != Seen::New {
            ctx.stats.broadcasts_duplicate += 1;
            return None;
        }
        ctx.stats.broadcasts_received += 1;
        let member = ctx.members.by_name(name).filter(|id| *id != SELF);
        let node = member.and_then(|id| ctx.node(id));
        let origin = node.unwrap_or_else(|| Arc::new(unknown_origin(ctx, now, record)));
        let datacenter = origin.datacenter;
        let label = Label::new(record.address, record.index);
        let bytes = Arc::clone(&record.bytes);
        ctx.emit(Event::Broadcast { origin, index: record.index, label, bytes });
        Some(Delivered { origin: member, datacenter })
    }

    /// Queues the broadcast of another member for gossip. Returns `false` if the record does not fit
    /// into a datagram of this node.
    pub(crate) fn forward(
        &mut self,
        ctx: &mut Context,
        now: Time,
        record: BroadcastRecord,
        fanout: Fanout,
    ) -> bool {
        let room = (ctx.settings.max_datagram_bytes as usize).saturating_sub(MIN_PACKET_BYTES);
        let fits = broadcast_record_len(&record).is_some_and(|length| length <= room);
        if !fits {
            ctx.stats.broadcasts_refused += 1;
            if !std::mem::replace(&mut self.logged_too_long, true) {
                let text = format!(
                    "{} has broadcast {} bytes, which do not fit into a datagram of this node: it \
                     does not pass such broadcasts on, so other members can miss them; give all \
                     nodes the same max_datagram_bytes",
                    record.origin.name,
                    record.bytes.len()
                );
                ctx.warn(text);
            }
            return false;
        }
        ctx.stats.broadcasts_refused += self.queue.make_room(record.bytes.len());
        self.enqueue(now, Source::Other(record.origin.short_id()), record, fanout);
        true
    }

    fn enqueue(&mut self, now: Time, source: Source, record: BroadcastRecord, fanout: Fanout) {
        self.recent.keep(now, &record);
        self.queue.push(now, source, record, fanout);
    }

    /// Marks a broadcast as received and returns whether it was received before.
    ///
    /// All members may broadcast at about the same time. The table therefore has room for each of
    /// them: if it dropped an origin too early, copies of its broadcasts would count as new and
    /// circulate forever.
    fn mark_received(
        &mut self,
        ctx: &mut Context,
        now: Time,
        origin: &Identity,
        index: u32,
    ) -> Seen {
        if let Some(OriginProgress { indexes, gaps, last, .. }) =
            self.received.get_mut(origin).map(Box::as_mut)
        {
            *last = now;
            let seen = indexes.take(index);
            if seen == Seen::New {
                gaps.note(now, index);
                if gaps.is_open() && !self.awaits_missing {
                    self.awaits_missing = true;
                    ctx.timers.arm(now + gaps::PERIOD, MessagingTimer::MissingBroadcasts);
                }
            }
            return seen;
        }
        if self.received.len() >= limits::BROADCAST_ORIGINS + ctx.members.len() {
            let oldest = self.received.iter().min_by_key(|(_, received)| received.last);
            if let Some(oldest) = oldest.map(|(origin, _)| origin.clone()) {
                self.received.remove(&oldest);
            }
        }
        let (mut indexes, gaps) = (Window::new(), Gaps::new(now, index));
        let seen = indexes.take(index);
        self.received.insert(
            origin.clone(),
            Box::new(OriginProgress { indexes, gaps, first: index, last: now }),
        );
        seen
    }

    /// Reports the broadcasts that have been missing for so long that no member keeps them.
    pub(crate) fn missing_timer(&mut self, ctx: &mut Context, now: Time) {
        let received = self.received.values_mut();
        let missed = received.map(|received| u64::from(received.gaps.turn())).sum();
        self.awaits_missing = self.received.values().any(|received| received.gaps.is_open());
        if self.awaits_missing {
            ctx.timers.arm(now + gaps::PERIOD, MessagingTimer::MissingBroadcasts);
        }
        if missed > 0 {
            self.last_lagged = Some(now);
            ctx.emit(Event::Lagged { missed });
        }
    }

    /// Handles the death of a member. If it was broadcasting, no tally will prove which broadcast was its last.
    pub(crate) fn on_death(&self, ctx: &mut Context, now: Time, id: MemberId) {
        let Some(member) = ctx.members.get(id) else { return };
        let received = self.received.get(&member.identity);
        if received.is_some_and(|received| now.since(received.last) < tally::SETTLED) {
            ctx.timers.arm(now + gaps::PERIOD, MessagingTimer::LostOrigin(member.short_id));
        }
    }

    /// Reports a possible loss, unless the origin has returned in time for the repair.
    pub(crate) fn lost_origin_timer(&mut self, ctx: &mut Context, now: Time, origin: u32) {
        let member = ctx.members.with_short_id(origin);
        let is_reported = self.last_lagged.is_some_and(|at| now.since(at) < gaps::PERIOD);
        if !is_reported && !member.is_some_and(Member::is_healthy) {
            self.report_absence(ctx, now);
        }
    }

    /// Reports that this node has missed an unknown number of broadcasts, so that those do not count
    /// again when later ones arrive.
    pub(crate) fn report_absence(&mut self, ctx: &mut Context, now: Time) {
        self.last_lagged = Some(now);
        self.received.values_mut().for_each(|received| received.gaps.excuse());
        ctx.emit(Event::Lagged { missed: 0 });
    }

    /// Whether this node has received a broadcast, or can no longer tell because the index is too
    /// old.
    pub(crate) fn has_received(&self, origin: &Identity, index: u32) -> bool {
        self.received.get(origin).is_some_and(|received| received.indexes.has(index))
    }

    /// Whether an offered broadcast is missing, and is certainly not from before this node's start.
    pub(crate) fn has_lost(&self, ctx: &Context, now: Time, origin: &Identity, index: u32) -> bool {
        let follows =
            |received: &OriginProgress| index.wrapping_sub(received.first).cast_signed() > 0;
        let was_running = ctx.members.get(SELF).is_some_and(|me| {
            me.identity.generation < origin.generation
                || now.since(me.healthy_since) >= tally::SETTLED
        });
        !self.has_received(origin, index)
            && (was_running || self.received.get(origin).is_some_and(|it| follows(it)))
    }

    pub(crate) fn cancel_receipt(&mut self, ticket: Ticket) {
        self.receipts.cancel(ticket);
    }

    /// Handles the timer of a broadcast with receipts: repeats it to the members that have not
    /// confirmed it, or reports the result.
    pub(crate) fn receipt_timer(&mut self, ctx: &mut Context, now: Time, index: u32) {
        self.receipts.on_timer(ctx, now, index);
    }

    /// Handles a receipt of `member`, a short id, for the broadcast `index` of the instance
    /// `origin`.
    pub(crate) fn on_receipt(
        &mut self,
        ctx: &mut Context,
        now: Time,
        member: u32,
        origin: u32,
        index: u32,
    ) {
        // Ignores late receipts for an earlier instance of this node, which used the same indexes.
        if origin == ctx.short_id() {
            self.receipts.on_receipt(ctx, now, member, index);
        }
    }

    /// Writes queued broadcasts into the rest of a packet. `far` packets go to another datacenter.
    /// `since` is the time at which the receiver became a member: earlier broadcasts are not meant
    /// for it.
    pub(crate) fn write(&mut self, packet: &mut PacketWriter<'_>, far: bool, since: Time) {
        self.queue.write(packet, far, since);
    }

    /// Number of queued broadcasts.
    pub(crate) fn waiting(&self) -> usize {
        self.queue.len()
    }

    /// Number of broadcasts that are queued for members of the same datacenter.
    pub(crate) fn waiting_near(&self) -> usize {
        self.queue.near_len()
    }

    /// Number of broadcasts that are queued for other datacenters.
    pub(crate) fn waiting_far(&self) -> usize {
        self.queue.far_len()
    }

    /// Cancels the transmissions to members of the same datacenter.
    pub(crate) fn clear_near(&mut self) {
        self.queue.clear_near();
    }

    /// Cancels the transmissions to other datacenters.
    pub(crate) fn clear_far(&mut self) {
        self.queue.clear_far();
    }

    /// Whether there are recent broadcasts that members may have missed.
    pub(crate) fn is_repairing(&self) -> bool {
        self.recent.len() > 0
    }

    /// The recent broadcasts of one origin, a short id, since a moment, the newest first.
    pub(crate) fn recent_of(&self, origin: u32, since: Time) -> Vec<IndexSet> {
        self.recent.sets_of(origin, since)
    }

    /// Number of broadcasts that this node can repeat for other members.
    pub(crate) fn recent(&self) -> usize {
        self.recent.len()
    }

    /// Number of origins whose received indexes are stored.
    pub(crate) fn origins(&self) -> usize {
        self.received.len()
    }
}

/// A snapshot of an origin that is not in the table: its broadcast arrived before its member
/// record.
fn unknown_origin(ctx: &Context, now: Time, record: &BroadcastRecord) -> Node {
    let claim = MemberRecord::bare(record.origin.clone(), record.address, Status::Unknown);
    snapshot_of(&Member::of(&claim, now, ctx.wall_millis(now)), 0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::output::{Notice, Transmit};
    use crate::wire::{Carrier, Packet, Record};

    const FANOUT: Fanout = Fanout { near: 8, far: 0 };

    fn origin(name: &str) -> Identity {
        Identity { name: name.into(), generation: 1, instance: 1 }
    }

    /// The first broadcast of a member, as another node receives it.
    fn first_of(ctx: &Context, name: &str, receipt: bool) -> (SocketAddr, BroadcastRecord) {
        let member = ctx.members.with_name(name).unwrap();
        let (origin, address) = (member.identity.clone(), member.address());
        (address, BroadcastRecord { origin, address, index: 1, receipt, bytes: [7].into() })
    }

    /// The records that have been sent since the last call, with their receivers.
    fn sent(ctx: &mut Context) -> Vec<(SocketAddr, Record)> {
        let mut sent = Vec::new();
        for transmit in ctx.transmits.drain(..) {
            let Transmit::Datagram { to, bytes } = transmit else { panic!("{transmit:?}") };
            let packet = Packet::decode(&bytes, 0, Carrier::Datagram).unwrap();
            sent.extend(packet.records.map(|record| (to, record.unwrap())));
        }
        sent
    }

    #[test]
    fn a_broadcast_is_delivered_once_and_forwarded() {
        let (mut broadcasts, mut ctx) = (Broadcasts::default(), Context::for_test(&["a", "b"]));
        let (from, record) = first_of(&ctx, "a", false);
        let delivered = broadcasts.receive(&mut ctx, Time::ZERO, from, &record).unwrap();
        assert_eq!(delivered.origin, ctx.members.by_name("a"));
        assert!(broadcasts.forward(&mut ctx, Time::ZERO, record.clone(), FANOUT));
        assert!(broadcasts.receive(&mut ctx, Time::ZERO, from, &record).is_none());
        assert_eq!((ctx.notices.len(), broadcasts.waiting()), (1, 1));
        assert_eq!((ctx.stats.broadcasts_received, ctx.stats.broadcasts_duplicate), (1, 1));
    }

    #[test]
    fn a_duplicate_is_confirmed_again_only_to_the_origin() {
        let (mut broadcasts, mut ctx) = (Broadcasts::default(), Context::for_test(&["a", "b"]));
        let (from, record) = first_of(&ctx, "a", true);
        let (other, _) = first_of(&ctx, "b", true);
        let receipt = Record::Receipt { origin: record.origin.short_id(), index: 1 };
        for (sender, receipts) in [(other, 1), (other, 0), (from, 1)] {
            broadcasts.receive(&mut ctx, Time::ZERO, sender, &record);
            assert_eq!(sent(&mut ctx), vec![(from, receipt.clone()); receipts]);
        }
    }

    #[test]
    fn a_broadcast_is_repeated_to_members_without_a_receipt() {
        let (mut broadcasts, mut ctx) = (Broadcasts::default(), Context::for_test(&["a", "b"]));
        let timeout = Duration::from_secs(1);
        let started = broadcasts.broadcast_with_receipt(
            &mut ctx,
            Time::ZERO,
            &[7],
            FANOUT,
            Ticket(5),
            timeout,
        );
        let index = started.unwrap().index;
        let (a, b) = (first_of(&ctx, "a", true), first_of(&ctx, "b", true));
        let origin = ctx.short_id();
        broadcasts.on_receipt(&mut ctx, Time::ZERO, a.1.origin.short_id(), origin, index);
        broadcasts.receipt_timer(&mut ctx, Time(400_000), index);
        assert_eq!(sent(&mut ctx).iter().map(|(to, _)| *to).collect::<Vec<_>>(), [b.0]);
        broadcasts.receipt_timer(&mut ctx, Time(1_000_000), index);
        let Some(Notice::Receipt { ticket, confirmed, missing, .. }) = ctx.notices.pop_back()
        else {
            panic!("no receipt");
        };
        let names = |nodes: &[Arc<Node>]| nodes.iter().map(|node| node.name.to_string()).collect();
        let (confirmed, missing): (Vec<String>, Vec<String>) = (names(&confirmed), names(&missing));
        assert_eq!((ticket, confirmed, missing), (5, vec!["a".to_owned()], vec!["b".to_owned()]));
    }

    #[test]
    fn requested_broadcasts_are_sent_from_the_repair_buffer() {
        let (mut broadcasts, mut ctx) = (Broadcasts::default(), Context::for_test(&["a", "b"]));
        let (from, record) = first_of(&ctx, "a", false);
        let offer = IndexSet { origin: record.origin.short_id(), highest: 1, below: 0 };
        broadcasts.request_missing(&mut ctx, Time::ZERO, from, &[offer]);
        assert_eq!(sent(&mut ctx), [(from, Record::Want(offer))]);
        broadcasts.receive(&mut ctx, Time::ZERO, from, &record);
        broadcasts.forward(&mut ctx, Time::ZERO, record.clone(), FANOUT);
        broadcasts.request_missing(&mut ctx, Time::ZERO, from, &[offer]);
        assert_eq!(sent(&mut ctx), []);
        let (to, requester) = (first_of(&ctx, "b", false).0, ctx.members.by_name("b").unwrap());
        broadcasts.send_requested(&mut ctx, to, requester, &[offer]);
        assert_eq!(sent(&mut ctx), [(to, Record::Broadcast(record))]);
    }

    #[test]
    fn a_broadcast_is_new_once_for_each_instance_of_its_origin() {
        let (mut broadcasts, mut ctx) = (Broadcasts::default(), Context::for_test(&["a"]));
        let first = origin("a");
        let restarted = Identity { generation: 2, instance: 2, ..first.clone() };
        for instance in [&first, &restarted] {
            assert!(!broadcasts.has_received(instance, 7));
            assert_eq!(broadcasts.mark_received(&mut ctx, Time::ZERO, instance, 7), Seen::New);
            assert_eq!(broadcasts.mark_received(&mut ctx, Time::ZERO, instance, 7), Seen::Before);
            assert!(broadcasts.has_received(instance, 7));
        }
    }

    #[test]
    fn a_full_table_drops_the_origin_that_was_silent_for_longest() {
        let (mut broadcasts, mut ctx) = (Broadcasts::default(), Context::for_test(&["a", "b"]));
        let most = limits::BROADCAST_ORIGINS + ctx.members.len();
        let name = |number: usize| origin(&format!("node-{number}"));
        for number in 0..most {
            broadcasts.mark_received(&mut ctx, Time(number as u64), &name(number), 1);
        }
        broadcasts.mark_received(&mut ctx, Time(most as u64), &name(0), 2);
        broadcasts.mark_received(&mut ctx, Time(most as u64), &name(most), 1);
        assert_eq!(broadcasts.origins(), most);
        assert!(broadcasts.has_received(&name(0), 1));
        assert!(!broadcasts.has_received(&name(1), 1));
    }
}
