//! Broadcasts: short payloads that reach every other healthy member at most once.
//!
//! A broadcast spreads by gossip: each member delivers the first copy that it receives and then
//! transmits the broadcast a few times itself ([`queue`]). Gossip chooses its receivers at random
//! and misses a member now and then, so members also offer each other their recent broadcasts and
//! request the missing ones ([`repair`]). The origin can ask for receipts ([`receipt`]).
//! A member keeps an [`account`] of each origin, which the origin's [`tally`] completes, and reports its [`losses`].
//! An origin that leaves ends with a [`handover`].
//!
//! Members keep broadcasts for 10 s. Each second, a member also requests its oldest gaps on a
//! probe, because a busy cluster can drop a broadcast before any offer has named it. A response has
//! up to 32 datagrams, the oldest broadcasts first.
//!
//! With a receipt, the origin sends the broadcast every 400 ms to up to 64 members that have not
//! confirmed it. After a leave, `close` repeats the handover for up to 400 ms if the application
//! has broadcast since, and warns of the rest.

mod account;
mod handover;
mod losses;
mod queue;
mod receipt;
mod repair;
mod shares;
mod tally;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use crate::api::error::{Error, Result};
use crate::api::event::Event;
use crate::api::label::Label;
use crate::api::node::Node;
use crate::context::Context;
use crate::ids::Ticket;
use crate::membership::members::{Member, MemberId, SELF, snapshot_of};
use crate::support::sorted::SortedMap;
use crate::support::window::Seen;
use crate::time::Time;
use crate::wire::{
    BroadcastRecord, Identity, IndexSet, MIN_PACKET_BYTES, MemberRecord, Message, Status,
    broadcast_record_len,
};
use account::Account;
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

/// The origin of a broadcast that has just been delivered to the application.
pub(crate) struct Delivered {
    /// `None` if the origin is not in the table yet. A pending leave of this member may wait for
    /// the broadcast.
    pub(crate) origin: Option<MemberId>,
    pub(crate) datacenter: u8,
}

/// Broadcasts of this node and of others: what is still gossiped, received, repaired and confirmed.
#[derive(Default)]
pub(crate) struct Broadcasts {
    pub(crate) queue: BroadcastQueue,
    /// Index of the last broadcast of this node.
    last_index: u32,
    /// Index of the last one that a handover has included.
    handed_over: u32,
    /// Boxed, because the map reserves capacity for eleven values at once.
    accounts: BTreeMap<Identity, Box<Account>>,
    /// Whether the log has reported a broadcast that is too long for the datagrams of this node.
    logged_too_long: bool,
    recent: RepairBuffer,
    /// Missing broadcasts that the next probe requests. In a busy cluster, they can expire before any offer names them.
    wanted: Vec<IndexSet>,
    /// By short id: origins that this node knows only from offers, and the time of the first one.
    unknown_origins: SortedMap<u32, Time>,
    pub(crate) receipts: Receipts,
    tallies: Tallies,
    handover: handover::BroadcastHandover,
    /// When the application last got `lagged` without a number.
    reported: Option<Time>,
}

/// # Errors
/// `payload_too_large` if the payload exceeds `max_broadcast_bytes`.
pub(crate) fn check_length(ctx: &Context, bytes: &[u8]) -> Result<()> {
    let (length, max_bytes) = (bytes.len(), ctx.settings.max_broadcast_bytes as usize);
    if length <= max_bytes {
        return Ok(());
    }
    let text = format!(
        "the payload has {length} bytes and max_broadcast_bytes is {max_bytes}; nothing was sent"
    );
    Err(Error::too_large(text))
}

impl Broadcasts {
    pub(crate) const fn next_index(&self) -> u32 {
        self.last_index.wrapping_add(1)
    }

    /// Starts a broadcast and returns its index. With `receipt`, its receipts are reported under that ticket, after
    /// that timeout at the latest.
    pub(crate) fn broadcast(
        &mut self,
        ctx: &mut Context,
        now: Time,
        bytes: &[u8],
        fanout: Fanout,
        receipt: Option<(Ticket, Duration)>,
    ) -> Result<u32> {
        if receipt.is_some() {
            self.receipts.reserve(ctx)?;
        }
        check_length(ctx, bytes)?;
        if self.queue.is_full(bytes.len()) {
            let text = format!(
                "the queue is full with {} broadcasts of this node that are still being gossiped; \
                 nothing was sent",
                self.queue.own_len()
            );
            return Err(Error::busy(text));
        }
        self.last_index = self.next_index();
        let index = self.last_index;
        self.tallies.on_broadcast(now, index);
        self.schedule_tallies(ctx, now);
        let me = ctx.me();
        ctx.stats.broadcasts_sent += 1;
        let (origin, address) = (me.identity, me.address);
        let record = BroadcastRecord {
            origin,
            address,
            index,
            receipt: receipt.is_some(),
            bytes: bytes.into(),
        };
        if let Some((ticket, timeout)) = receipt {
            self.receipts.expect(ctx, now, record.clone(), ticket, timeout);
        }
        if ctx.members.healthy_others().next().is_some() {
            self.enqueue(ctx, now, Source::Own, record, fanout);
        } else {
            self.recent.keep(now, &record); // for members that are cut off
        }
        Ok(index)
    }

    /// Delivers a received broadcast to the application and sends a receipt if the origin wants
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
        // Gossip returns a broadcast to its origin, whose generation may have risen since.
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
        if let Some(id) = member {
            // The copy can arrive after the origin has died or left.
            self.check_departure(ctx, now, id);
        }
        let node = member.and_then(|id| ctx.node(id));
        let origin = node.unwrap_or_else(|| Arc::new(unknown_origin(ctx, now, record)));
        let datacenter = origin.datacenter;
        let label = Label::new(record.address, record.index);
        let bytes = Arc::clone(&record.bytes);
        ctx.emit(Event::Broadcast { origin, index: record.index, label, bytes });
        Some(Delivered { origin: member, datacenter })
    }

    /// Queues the broadcast of another member for gossip, unless the record does not fit
    /// into a datagram of this node.
    pub(crate) fn forward(
        &mut self,
        ctx: &mut Context,
        now: Time,
        record: BroadcastRecord,
        fanout: Fanout,
    ) {
        let capacity = (ctx.settings.max_datagram_bytes as usize).saturating_sub(MIN_PACKET_BYTES);
        let fits = broadcast_record_len(&record).is_some_and(|length| length <= capacity);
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
            return;
        }
        ctx.stats.broadcasts_refused += self.queue.make_room(record.bytes.len());
        self.enqueue(ctx, now, Source::Other(record.origin.short_id()), record, fanout);
    }

    /// Queues a broadcast for gossip, and stores it for repair.
    fn enqueue(
        &mut self,
        ctx: &mut Context,
        now: Time,
        source: Source,
        record: BroadcastRecord,
        fanout: Fanout,
    ) {
        self.recent.keep(now, &record);
        self.queue.push(now, source, record, fanout);
        ctx.schedule_gossip(now);
    }

    /// Marks a broadcast as received and returns whether it was received before.
    fn mark_received(
        &mut self,
        ctx: &mut Context,
        now: Time,
        origin: &Identity,
        index: u32,
    ) -> Seen {
        let account = self.account(ctx, origin, index.wrapping_sub(1));
        let seen = account.take(now, index);
        if seen == Seen::New && account.lacks(index) {
            losses::schedule_review(ctx, now);
        }
        seen
    }

    /// Whether this node has received a broadcast, or can no longer tell because the index is too
    /// old.
    pub(crate) fn has_received(&self, origin: &Identity, index: u32) -> bool {
        self.accounts.get(origin).is_some_and(|account| account.received.has(index))
    }

    /// Whether there are recent broadcasts that members may have missed.
    pub(crate) fn is_repairing(&self) -> bool {
        self.recent.len() > 0
    }

    /// Number of broadcasts that this node can repeat for other members.
    pub(crate) fn recent(&self) -> usize {
        self.recent.len()
    }

    /// Number of origins whose received indexes are stored.
    pub(crate) fn origins(&self) -> usize {
        self.accounts.len()
    }
}

/// Sends broadcasts in their order, as far as they fit into this number of datagrams. Returns how many were sent.
fn send_burst<'a>(
    ctx: &mut Context,
    to: SocketAddr,
    records: impl Iterator<Item = &'a BroadcastRecord>,
    datagrams: usize,
) -> u64 {
    let (mut records, mut sent) = (records.peekable(), 0);
    for _ in 0..datagrams {
        ctx.send_with(to, &Message::Gossip { from: ctx.short_id() }, |packet| {
            let before = sent;
            while records.next_if(|record| packet.push_broadcast(record)).is_some() {
                sent += 1;
            }
            sent > before
        });
    }
    sent
}

/// A snapshot of an origin that is not in the table: its broadcast arrived before its member
/// record.
fn unknown_origin(ctx: &Context, now: Time, record: &BroadcastRecord) -> Node {
    let placeholder = MemberRecord::bare(record.origin.clone(), record.address, Status::Unknown);
    snapshot_of(&Member::of(&placeholder, now, ctx.wall_millis(now)), 0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::limits;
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
        broadcasts.forward(&mut ctx, Time::ZERO, record.clone(), FANOUT);
        assert!(broadcasts.receive(&mut ctx, Time::ZERO, from, &record).is_none());
        assert_eq!((ctx.notices.len(), broadcasts.queue.len()), (1, 1));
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
        let receipt = Some((Ticket(5), timeout));
        let index = broadcasts.broadcast(&mut ctx, Time::ZERO, &[7], FANOUT, receipt).unwrap();
        let (a, b) = (first_of(&ctx, "a", true), first_of(&ctx, "b", true));
        let origin = ctx.short_id();
        broadcasts.receipts.on_receipt(&mut ctx, Time::ZERO, a.1.origin.short_id(), origin, index);
        broadcasts.receipts.on_timer(&mut ctx, Time(400_000), index);
        assert_eq!(sent(&mut ctx).iter().map(|(to, _)| *to).collect::<Vec<_>>(), [b.0]);
        broadcasts.receipts.on_timer(&mut ctx, Time(1_000_000), index);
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
        let max_bytes = limits::BROADCAST_ORIGINS + ctx.members.len();
        let name = |number: usize| origin(&format!("node-{number}"));
        for number in 0..max_bytes {
            broadcasts.mark_received(&mut ctx, Time(number as u64), &name(number), 1);
        }
        broadcasts.mark_received(&mut ctx, Time(max_bytes as u64), &name(0), 2);
        broadcasts.mark_received(&mut ctx, Time(max_bytes as u64), &name(max_bytes), 1);
        assert_eq!(broadcasts.origins(), max_bytes);
        assert!(broadcasts.has_received(&name(0), 1));
        assert!(!broadcasts.has_received(&name(1), 1));
    }
}
