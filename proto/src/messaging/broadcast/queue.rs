//! The broadcasts that this node still gossips.
//!
//! Those of this node and those of others have separate limits, so that neither can displace the
//! other. If there are too many of others, the origin with the most of them makes room.

use crate::limits;
use crate::messaging::broadcast::Fanout;
use crate::messaging::broadcast::shares::Shares;
use crate::support::gossip_queue::GossipQueue;
use crate::support::sorted::SortedMap;
use crate::time::Time;
use crate::wire::{BroadcastRecord, PacketWriter, broadcast_record_len};

/// Number of broadcasts that may be too long for the rest of a datagram before it counts as full. Without this
/// limit, each datagram would try the whole queue.
const MAX_MISFITS: usize = 16;

/// Where a broadcast came from.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Source {
    /// The application of this node.
    Own,
    /// Another member with this short id.
    Other(u32),
}

struct Queued {
    at: Time,
    source: Source,
    record: BroadcastRecord,
}

/// Number of broadcasts, and the sum of their payloads.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Load {
    count: usize,
    bytes: usize,
}

impl Load {
    /// Whether there is no capacity for a payload of `more` bytes.
    const fn is_full(self, more: usize) -> bool {
        self.count >= limits::BROADCAST_QUEUE || self.bytes + more > limits::BROADCAST_QUEUE_BYTES
    }
}

/// Broadcasts with transmissions left. Those of this node are bounded by
/// [`limits::BROADCAST_QUEUE`] and [`limits::BROADCAST_QUEUE_BYTES`], and those of others as well.
pub(crate) struct BroadcastQueue {
    near: GossipQueue,
    far: GossipQueue,
    /// Keys rise in the order in which the broadcasts were queued.
    payloads: SortedMap<usize, Queued>,
    last_key: usize,
    own: Load,
    others: Load,
    /// Part of each origin in `others`.
    shares: Shares,
}

impl Default for BroadcastQueue {
    fn default() -> Self {
        Self {
            near: GossipQueue::oldest_first(),
            far: GossipQueue::oldest_first(),
            payloads: SortedMap::new(),
            last_key: 0,
            own: Load::default(),
            others: Load::default(),
            shares: Shares::default(),
        }
    }
}

impl BroadcastQueue {
    pub(crate) fn len(&self) -> usize {
        self.payloads.len()
    }

    pub(crate) fn near_len(&self) -> usize {
        self.near.len()
    }

    pub(crate) fn far_len(&self) -> usize {
        self.far.len()
    }

    /// Number of broadcasts of this node.
    pub(super) const fn own_len(&self) -> usize {
        self.own.count
    }

    /// Whether there is no capacity for a payload of `more` bytes of this node.
    pub(super) const fn is_full(&self, more: usize) -> bool {
        self.own.is_full(more)
    }

    /// Drops broadcasts of others until there is capacity for another one with `more` bytes. Returns
    /// their number.
    pub(super) fn make_room(&mut self, more: usize) -> u64 {
        let mut dropped = 0;
        while self.others.is_full(more)
            && let Some(key) = self.most_transmitted()
        {
            self.near.end(key);
            self.far.end(key);
            self.finish(key);
            dropped += 1;
        }
        dropped
    }

    /// Returns the most transmitted broadcast of the origin that uses most of the queue.
    fn most_transmitted(&self) -> Option<usize> {
        let largest = Source::Other(self.shares.largest()?);
        let is_of_largest =
            |key: &usize| self.payloads.get(key).is_some_and(|queued| queued.source == largest);
        let near = self.near.keys().rev().find(is_of_largest);
        near.or_else(|| self.far.keys().rev().find(is_of_largest))
    }

    pub(super) fn push(
        &mut self,
        now: Time,
        source: Source,
        record: BroadcastRecord,
        fanout: Fanout,
    ) {
        if fanout.near == 0 && fanout.far == 0 {
            return;
        }
        self.last_key += 1;
        let bytes = record.bytes.len();
        let load = self.load_of(source);
        (load.count, load.bytes) = (load.count + 1, load.bytes + bytes);
        if let Source::Other(origin) = source {
            self.shares.add(origin, bytes);
        }
        self.payloads.insert(self.last_key, Queued { at: now, source, record });
        self.near.begin(self.last_key, fanout.near);
        self.far.begin(self.last_key, fanout.far);
    }

    const fn load_of(&mut self, source: Source) -> &mut Load {
        match source {
            Source::Own => &mut self.own,
            Source::Other(_) => &mut self.others,
        }
    }

    /// Removes a broadcast without transmissions left.
    fn finish(&mut self, key: usize) {
        let Some(Queued { source, record, .. }) = self.payloads.remove(&key) else { return };
        let bytes = record.bytes.len();
        let load = self.load_of(source);
        (load.count, load.bytes) = (load.count - 1, load.bytes - bytes);
        if let Source::Other(origin) = source {
            self.shares.remove(origin, bytes);
        }
    }

    /// Cancels the transmissions to other datacenters, or those to members of the same one.
    pub(crate) fn clear(&mut self, far: bool) {
        let queue = if far { &mut self.far } else { &mut self.near };
        queue.clear();
        let is_finished = |key: &usize| self.near.left(*key) == 0 && self.far.left(*key) == 0;
        let finished: Vec<_> = self.payloads.keys().copied().filter(is_finished).collect();
        finished.into_iter().for_each(|key| self.finish(key));
    }

    /// Fills the rest of a packet and counts the transmissions. `far` packets go to another datacenter.
    ///
    /// The least transmitted broadcasts are chosen, and written in the order in which they were
    /// queued, so that a receiver usually gets the broadcasts of one origin in order. Broadcasts
    /// from before `since`, when the receiver became a member, are not written but count as
    /// transmitted.
    pub(crate) fn write(&mut self, packet: &mut PacketWriter<'_>, far: bool, since: Time) {
        let (mut chosen, mut room, mut misfits) = (Vec::new(), packet.remaining(), 0);
        let (queue, other) = match far {
            false => (&mut self.near, &self.far),
            true => (&mut self.far, &self.near),
        };
        for key in queue.keys() {
            let Some(Queued { at, record, .. }) = self.payloads.get(&key) else { continue };
            let length = if *at < since { Some(0) } else { broadcast_record_len(record) };
            if let Some(left) = length.and_then(|length| room.checked_sub(length)) {
                chosen.push(key);
                room = left;
            } else if misfits == MAX_MISFITS {
                break;
            } else {
                misfits += 1;
            }
        }
        chosen.sort_unstable();
        let mut finished = Vec::new();
        for key in chosen {
            let Some(Queued { at, record, .. }) = self.payloads.get(&key) else { continue };
            let is_transmitted = *at < since || packet.push_broadcast(record);
            if !is_transmitted {
                continue;
            }
            let was_last_transmission = queue.sent(key);
            if was_last_transmission && other.left(key) == 0 {
                finished.push(key);
            }
        }
        finished.into_iter().for_each(|key| self.finish(key));
    }

    /// The broadcasts of this node, with their times.
    pub(super) fn own(&self) -> impl Iterator<Item = (Time, &BroadcastRecord)> {
        self.payloads
            .values()
            .filter(|queued| queued.source == Source::Own)
            .map(|queued| (queued.at, &queued.record))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::messaging::broadcast::repair::tests::record;
    use crate::wire::{Carrier, Message, Packet, Record};

    const OWN: Source = Source::Own;

    /// The indexes in the next packet with capacity for `max_bytes`.
    fn next(queue: &mut BroadcastQueue, max_bytes: usize, far: bool, since: Time) -> Vec<u32> {
        let mut bytes = Vec::new();
        let message = Message::Gossip { from: 1 };
        let mut packet = PacketWriter::new(&mut bytes, 0, &message, max_bytes);
        queue.write(&mut packet, far, since);
        let packet = Packet::decode(&bytes, 0, Carrier::Datagram).unwrap();
        let indexes = packet.records.map(|record| match record {
            Ok(Record::Broadcast(broadcast)) => broadcast.index,
            other => panic!("{other:?}"),
        });
        indexes.collect()
    }

    #[test]
    fn a_packet_has_the_least_transmitted_broadcasts_in_their_order() {
        let mut queue = BroadcastQueue::default();
        for index in 1..=5 {
            queue.push(Time::ZERO, OWN, record("a", index, 100), Fanout { near: 2, far: 0 });
        }
        let packets: Vec<_> = (0..5).map(|_| next(&mut queue, 300, false, Time::ZERO)).collect();
        assert_eq!(packets, [vec![1, 2], vec![3, 4], vec![1, 5], vec![2, 3], vec![4, 5]]);
        assert_eq!((queue.len(), queue.own), (0, Load::default()));
    }

    #[test]
    fn a_broadcast_stays_until_both_kinds_of_transmissions_are_done() {
        let mut queue = BroadcastQueue::default();
        queue.push(Time::ZERO, OWN, record("a", 1, 10), Fanout { near: 1, far: 2 });
        assert_eq!(next(&mut queue, 1000, false, Time::ZERO), [1]);
        assert_eq!((queue.len(), queue.near_len(), queue.far_len()), (1, 0, 1));
        assert_eq!(next(&mut queue, 1000, true, Time::ZERO), [1]);
        queue.clear(false);
        assert_eq!(queue.len(), 1);
        queue.clear(true);
        assert_eq!((queue.len(), queue.own), (0, Load::default()));
    }

    #[test]
    fn a_new_member_gets_no_earlier_broadcasts() {
        let mut queue = BroadcastQueue::default();
        queue.push(Time(1), OWN, record("a", 1, 10), Fanout { near: 1, far: 0 });
        queue.push(Time(3), OWN, record("a", 2, 10), Fanout { near: 1, far: 0 });
        assert_eq!(next(&mut queue, 1000, false, Time(2)), [2]);
        assert_eq!(queue.len(), 0);
    }

    #[test]
    fn the_queue_is_bounded_by_number_and_by_bytes() {
        let fill = |bytes: usize| {
            let mut queue = BroadcastQueue::default();
            while !queue.is_full(bytes) {
                queue.push(Time::ZERO, OWN, record("a", 1, bytes), Fanout { near: 1, far: 1 });
            }
            queue.len()
        };
        assert_eq!(fill(1), limits::BROADCAST_QUEUE);
        assert_eq!(fill(1024), limits::BROADCAST_QUEUE_BYTES / 1024);
    }

    #[test]
    fn the_origin_with_the_most_broadcasts_makes_room() {
        let mut queue = BroadcastQueue::default();
        let push = |queue: &mut BroadcastQueue, origin: u32, index| {
            let dropped = queue.make_room(10);
            let source = Source::Other(origin);
            queue.push(Time::ZERO, source, record("a", index, 10), Fanout { near: 2, far: 0 });
            dropped
        };
        assert_eq!((push(&mut queue, 1, 1), push(&mut queue, 1, 2)), (0, 0));
        let most = u32::try_from(limits::BROADCAST_QUEUE).unwrap();
        (2..most).for_each(|index| assert_eq!(push(&mut queue, 2, 1000 + index), 0));
        assert_eq!(push(&mut queue, 1, 3), 1);
        assert_eq!(push(&mut queue, 2, 5000), 1);
        assert_eq!(queue.others.count, limits::BROADCAST_QUEUE);
        let of_first = queue.payloads.values().filter(|one| one.source == Source::Other(1));
        assert_eq!(of_first.count(), 3, "only the second one had too many");
        assert!(!queue.is_full(10), "the program of this node is not affected");
    }
}
