//! Repair of missed broadcasts (anti-entropy: Demers et al. 1987, section 1.3).
//!
//! Random gossip misses a member now and then: about one delivery in 100,000 if each of 100 members
//! transmits 12 copies, and far more under packet loss. So each node lists recent broadcasts on its
//! PING and ACK packets (`Have`), and the receiver requests those that it lacks (`Want`).

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use crate::context::Context;
use crate::limits;
use crate::membership::members::MemberId;
use crate::messaging::broadcast::shares::Shares;
use crate::messaging::broadcast::{Broadcasts, send_burst};
use crate::time::Time;
use crate::wire::{BroadcastRecord, Identity, IndexSet, PacketWriter, Record};

/// Age from which a broadcast is offered. Younger ones are still being gossiped.
const OFFER_AGE: Duration = Duration::from_millis(400);
/// Maximum number of index sets in one datagram.
pub(super) const SETS: usize = 8;
/// Distance between the highest and the lowest index that one set can hold.
pub(super) const SET_REACH: u32 = 32;

/// Maximum number of datagrams for one request: enough for all that it can name, with payloads of 100 bytes.
const BURST: usize = 32;

/// The short id of the origin, and the index.
type BroadcastId = (u32, u32);

struct StoredBroadcast {
    record: BroadcastRecord,
    at: Time,
}

impl StoredBroadcast {
    fn is_offered(&self, now: Time) -> bool {
        now.since(self.at) >= OFFER_AGE
    }
}

/// Recent broadcasts, stored for members that missed them.
#[derive(Default)]
pub(super) struct RepairBuffer {
    stored: BTreeMap<BroadcastId, StoredBroadcast>,
    /// Keys by age, the oldest first.
    order: BTreeSet<(Time, BroadcastId)>,
    /// Sum of the payloads.
    bytes: usize,
    /// Each origin's share of the buffer.
    shares: Shares,
    /// Lower end of the last offered set. The next offer continues below it.
    last_offered: BroadcastId,
}

impl RepairBuffer {
    pub(super) fn len(&self) -> usize {
        self.stored.len()
    }

    /// Stores a broadcast. If the buffer is full, the origin with the largest share loses its
    /// lowest index.
    pub(super) fn keep(&mut self, now: Time, record: &BroadcastRecord) {
        self.drop_expired(now);
        let key = (record.origin.short_id(), record.index);
        self.remove(key); // the short ids of two origins may collide
        self.bytes += record.bytes.len();
        self.shares.add(key.0, record.bytes.len());
        self.order.insert((now, key));
        self.stored.insert(key, StoredBroadcast { record: record.clone(), at: now });
        while self.stored.len() > limits::BROADCASTS_KEPT
            || self.bytes > limits::BROADCAST_KEPT_BYTES
        {
            let Some(origin) = self.shares.largest() else { break };
            if let Some((&lowest, _)) = self.stored.range((origin, 0)..).next() {
                self.remove(lowest);
            }
        }
    }

    /// Removes the broadcasts that are older than [`limits::BROADCAST_KEPT`].
    fn drop_expired(&mut self, now: Time) {
        while let Some((at, key)) = self.order.first().copied()
            && now.since(at) > limits::BROADCAST_KEPT
        {
            self.remove(key);
        }
    }

    fn remove(&mut self, key: BroadcastId) {
        let Some(stored) = self.stored.remove(&key) else { return };
        self.order.remove(&(stored.at, key));
        debug_assert_eq!(self.order.len(), self.stored.len());
        self.bytes -= stored.record.bytes.len();
        self.shares.remove(key.0, stored.record.bytes.len());
        if self.stored.is_empty() {
            // Frees the roots of the trees.
            self.stored.clear();
            self.order.clear();
        }
    }

    /// The sets for the next datagram. Successive calls go through all stored broadcasts: those of
    /// one origin from the newest to the oldest, then those of the next origin.
    fn next_offers(&mut self, now: Time) -> Vec<IndexSet> {
        self.drop_expired(now);
        let mut sets = Vec::new();
        let mut first = None;
        // If the oldest broadcast is too young, all are. This saves a search during a burst.
        if self.order.first().is_none_or(|(at, _)| now.since(*at) < OFFER_AGE) {
            return sets;
        }
        while sets.len() < SETS {
            // The search wraps around, and must not offer its first set again.
            let Some((origin, highest)) = self.next_offered(now).filter(|key| first != Some(*key))
            else {
                break;
            };
            first.get_or_insert((origin, highest));
            self.last_offered = (origin, highest.saturating_sub(SET_REACH));
            let range = self.stored.range(self.last_offered..=(origin, highest)).rev();
            let offered = range.filter(|(_, stored)| stored.is_offered(now));
            sets.extend(IndexSet::of(origin, offered.map(|((_, index), _)| *index)));
        }
        sets
    }

    /// The broadcasts of one origin, with their times.
    pub(super) fn of_origin(
        &mut self,
        now: Time,
        origin: u32,
    ) -> impl Iterator<Item = (Time, &BroadcastRecord)> {
        self.drop_expired(now);
        self.stored
            .range((origin, 0)..=(origin, u32::MAX))
            .map(|(_, stored)| (stored.at, &stored.record))
    }

    /// The next broadcast to offer: below the last offered one of the same origin, or the newest of
    /// the next origin.
    fn next_offered(&self, now: Time) -> Option<BroadcastId> {
        let offered = |(key, stored): (&BroadcastId, &StoredBroadcast)| {
            stored.is_offered(now).then_some(*key)
        };
        let mut origin = self.last_offered.0;
        let mut older = self.stored.range((origin, 0)..self.last_offered);
        let mut first = None;
        loop {
            if let Some(key) = older.rev().find_map(offered) {
                return Some(key);
            }
            let following = self.stored.range((origin.saturating_add(1), 0)..).next();
            let (&(next_origin, _), _) = following.or_else(|| self.stored.iter().next())?;
            origin = next_origin;
            older = self.stored.range((origin, 0)..=(origin, u32::MAX));
            // Stops after one search through all origins.
            if first == Some(origin) {
                return None;
            }
            first.get_or_insert(origin);
        }
    }
}

/// Packs falling indexes into the sets of one datagram, as far as they fit.
pub(super) fn index_sets(origin: u32, mut rest: &[u32]) -> Vec<IndexSet> {
    let mut sets = Vec::new();
    while let Some(highest) = rest.first().filter(|_| sets.len() < SETS) {
        let (set, lower) =
            rest.split_at(rest.partition_point(|index| highest - index <= SET_REACH));
        sets.extend(IndexSet::of(origin, set.iter().copied()));
        rest = lower;
    }
    sets
}

impl Broadcasts {
    /// Returns the indexes of the broadcasts of `origin`, a short id, that were stored at or after `since`, the newest
    /// first.
    pub(crate) fn recent_of(&self, origin: u32, since: Time) -> Vec<IndexSet> {
        let stored = self.recent.stored.range((origin, 0)..=(origin, u32::MAX)).rev();
        let recent = stored.filter(|(_, stored)| stored.at >= since);
        let indexes: Vec<_> = recent.map(|((_, index), _)| *index).collect();
        index_sets(origin, &indexes)
    }

    /// Adds HAVE records for the broadcasts that this node can retransmit, and WANT records for those that it lacks.
    pub(crate) fn write_offers(&mut self, now: Time, packet: &mut PacketWriter<'_>) {
        for set in self.recent.next_offers(now) {
            packet.push(&Record::Have(set));
        }
        while let Some(set) = self.wanted.pop() {
            packet.push(&Record::Want(set));
        }
    }

    /// Requests the offered broadcasts that this node lacks.
    pub(crate) fn request_missing(
        &mut self,
        ctx: &mut Context,
        now: Time,
        to: SocketAddr,
        offers: &[IndexSet],
    ) {
        let sets = offers.iter().take(SETS).filter_map(|set| self.missing(ctx, *set));
        let sets: Vec<_> = sets.collect();
        // The mark of a handover is requested like the others, but names no broadcast.
        for set in sets.iter().filter(|set| !super::handover::is_mark(offers, **set)) {
            self.note_offer(ctx, now, *set);
        }
        if !sets.is_empty() {
            ctx.send_records(to, sets.into_iter().map(Record::Want));
        }
    }

    /// The broadcasts of a set that this node lacks. Returns `None` if it has all of them. The origin need not be in
    /// the table: it can have started and left while this node was cut off.
    pub(crate) fn missing(&self, ctx: &Context, offered: IndexSet) -> Option<IndexSet> {
        // This node keeps no account of its own broadcasts, so all of them would seem missing.
        if offered.origin == ctx.short_id() {
            return None;
        }
        let origin = self.identity_of(ctx, offered.origin);
        let is_missing = |index: &u32| origin.is_none_or(|known| !self.has_received(known, *index));
        let missing = offered.iter().filter(is_missing);
        IndexSet::of(offered.origin, missing)
    }

    /// Returns the identity for a short id, from the member table or else from the accounts.
    pub(super) fn identity_of<'a>(&'a self, ctx: &'a Context, origin: u32) -> Option<&'a Identity> {
        match ctx.members.with_short_id(origin) {
            Some(member) => Some(&member.identity),
            None => self.accounts.keys().find(|known| known.short_id() == origin),
        }
    }

    /// Sends requested broadcasts to a member, first those that expire first. Broadcasts from
    /// before its instance joined are not meant for it. If it was DEAD meanwhile, it gets those that
    /// it missed.
    pub(crate) fn send_requested(
        &self,
        ctx: &mut Context,
        to: SocketAddr,
        requester: MemberId,
        requested: &[IndexSet],
    ) {
        if requested.is_empty() {
            return;
        }
        let Some(member) = ctx.members.get_healthy(requester) else {
            return;
        };
        let (since, short_id) = (member.joined(), member.short_id);
        let sets = requested.iter().take(SETS);
        let keys = sets.flat_map(|set| set.iter().map(|index| (set.origin, index)));
        let mut stored: Vec<_> = keys
            .filter(|(origin, _)| *origin != short_id)
            .filter_map(|key| self.recent.stored.get(&key))
            .filter(|stored| stored.at >= since)
            .collect();
        stored.sort_by_key(|stored| (stored.at, stored.record.index));
        let records = stored.iter().map(|stored| &stored.record);
        ctx.stats.broadcasts_repaired += send_burst(ctx, to, records, BURST);
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use crate::wire::Identity;

    pub(in crate::messaging::broadcast) fn record(
        name: &str,
        index: u32,
        bytes: usize,
    ) -> BroadcastRecord {
        BroadcastRecord {
            origin: Identity { name: name.into(), generation: 1, instance: 1 },
            address: SocketAddr::from(([10, 0, 0, 1], 7000)),
            index,
            receipt: false,
            bytes: vec![0; bytes].into(),
        }
    }

    const OFFERED: Time = Time(400_000);

    #[test]
    fn a_broadcast_that_is_still_gossiped_is_not_offered() {
        let mut buffer = RepairBuffer::default();
        buffer.keep(Time::ZERO, &record("a", 1, 10));
        assert_eq!(buffer.next_offers(Time::ZERO), []);
        buffer.keep(OFFERED, &record("a", 2, 10));
        let sets = buffer.next_offers(OFFERED);
        let indexes: Vec<_> = sets.iter().map(|set| (set.highest, set.below)).collect();
        assert_eq!(indexes, [(1, 0)]);
    }

    #[test]
    fn the_indexes_at_the_wrap_are_offered() {
        let mut buffer = RepairBuffer::default();
        let indexes = [u32::MAX, u32::MAX - 1, 1, 0];
        for index in indexes {
            buffer.keep(Time::ZERO, &record("a", index, 10));
        }
        let offered = buffer.next_offers(OFFERED).into_iter().flat_map(IndexSet::iter);
        assert_eq!(offered.collect::<Vec<_>>(), indexes);
    }

    #[test]
    fn a_burst_of_new_broadcasts_does_not_hide_older_ones() {
        let mut buffer = RepairBuffer::default();
        buffer.keep(Time::ZERO, &record("early", 1, 10));
        for index in 0..1000 {
            buffer.keep(OFFERED, &record(&format!("late-{}", index % 7), index, 10));
        }
        for _ in 0..3 {
            let sets = buffer.next_offers(OFFERED);
            let found: Vec<_> = sets.iter().map(|set| (set.origin, set.highest)).collect();
            assert_eq!(found, [(record("early", 1, 10).origin.short_id(), 1)]);
        }
    }

    #[test]
    fn successive_offers_go_through_all_origins() {
        let mut buffer = RepairBuffer::default();
        for origin in 0..20 {
            buffer.keep(Time::ZERO, &record(&format!("node-{origin}"), 7, 10));
        }
        let mut seen = std::collections::BTreeSet::new();
        for _ in 0..3 {
            let sets = buffer.next_offers(OFFERED);
            assert!(sets.len() <= SETS, "{}", sets.len());
            seen.extend(sets.iter().map(|set| set.origin));
        }
        assert_eq!(seen.len(), 20);
    }

    #[test]
    fn the_broadcasts_of_one_origin_are_offered_from_the_newest_to_the_oldest() {
        let mut buffer = RepairBuffer::default();
        let lists = |buffer: &mut RepairBuffer| -> Vec<Vec<u32>> {
            buffer.next_offers(OFFERED).into_iter().map(|set| set.iter().collect()).collect()
        };
        for index in [3, 4, 6, 40] {
            buffer.keep(Time::ZERO, &record("a", index, 10));
        }
        for _ in 0..3 {
            assert_eq!(lists(&mut buffer), [vec![40], vec![6, 4, 3]]);
        }
        buffer.keep(Time::ZERO, &record("a", 8, 10));
        assert_eq!(lists(&mut buffer), [vec![40, 8], vec![6, 4, 3]]);
    }

    #[test]
    fn successive_offers_go_through_all_broadcasts_of_one_origin() {
        let mut buffer = RepairBuffer::default();
        (0..1000).for_each(|index| buffer.keep(Time::ZERO, &record("a", index, 10)));
        buffer.keep(Time::ZERO, &record("b", 7, 10));
        let mut seen = std::collections::BTreeSet::new();
        for _ in 0..5 {
            let sets = buffer.next_offers(OFFERED);
            assert!(sets.len() <= SETS, "{}", sets.len());
            seen.extend(sets.iter().flat_map(|set| set.iter().map(|index| (set.origin, index))));
        }
        assert_eq!(seen.len(), 1001);
    }

    #[test]
    fn the_buffer_is_bounded_by_number_and_by_bytes() {
        let mut buffer = RepairBuffer::default();
        let most = u32::try_from(limits::BROADCASTS_KEPT).unwrap_or(u32::MAX);
        for index in 0..most * 2 {
            buffer.keep(Time::ZERO, &record("a", index, 1024));
        }
        assert!(buffer.stored.len() <= limits::BROADCASTS_KEPT);
        assert!(buffer.bytes <= limits::BROADCAST_KEPT_BYTES);
        assert_eq!(buffer.bytes, buffer.stored.len() * 1024);
        assert_eq!(buffer.order.len(), buffer.stored.len());
        buffer.drop_expired(Time::ZERO + limits::BROADCAST_KEPT * 2);
        assert_eq!((buffer.stored.len(), buffer.bytes), (0, 0));
    }
}
