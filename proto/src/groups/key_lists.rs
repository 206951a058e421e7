//! The lists of keys of the workers of a group, as far as they differ. A key goes only to workers that
//! list it.
//!
//! A worker publishes a digest of its list. Members with another list ask one worker of each digest for
//! the hashes of its keys, once.
//!
//! In exclusive work, a worker declines a slot if another list has all of its keys in that slot and
//! more. If two lists each have a key in a slot that the other lacks, the leader assigns these keys
//! singly, as exceptions to the slot. A group can have 32 exceptions; further keys of this kind
//! have no worker. While a worker fetches a list, it also declines the slots in which it has no
//! key. With `max_datagram_bytes` below 1000 there are no exceptions.

use std::sync::Arc;

use crate::context::Context;
use crate::groups::calls::own_ticket;
use crate::groups::entry::Entry;
use crate::groups::exclusive::Exclusive;
use crate::groups::frame::{GroupFrame, GroupFrameKind};
use crate::groups::key_set::{KeySet, MAX_EXCEPTIONS, SLOTS, short_hash, slot_of};
use crate::groups::sharing::WORK_DELAY;
use crate::groups::{Group, Groups};
use crate::hash::score;
use crate::limits;
use crate::members::MemberId;
use crate::time::Time;

/// Maximum number of other lists that a node keeps. It regards further ones as equal to its own.
pub(super) const MAX_LISTS: usize = 8;

/// The list of another worker.
struct KeyList {
    digest: u32,
    /// The hashes of its keys, sorted.
    hashes: Vec<u64>,
    /// Whether it has each key of this node.
    has: Vec<bool>,
}

/// A request for a list.
struct Request {
    digest: u32,
    ticket: u64,
    member: MemberId,
}

/// What this node knows of the lists of a group.
#[derive(Default)]
pub(super) struct KeyLists {
    /// The hashes of this node's keys, in the order of the keys.
    own: Vec<u64>,
    digest: u32,
    others: Vec<KeyList>,
    requests: Vec<Request>,
}

impl KeyLists {
    pub(super) fn new<'a>(keys: impl Iterator<Item = &'a str>) -> Self {
        let own: Vec<_> = keys.map(|key| score(key.as_bytes(), "")).collect();
        Self { digest: digest(&own), own, ..Self::default() }
    }

    /// The digest of this node's list.
    pub(super) fn digest(&self) -> u32 {
        self.digest
    }

    /// The hashes of this node's keys, in the order of the keys.
    pub(super) fn hashes(&self) -> &[u64] {
        &self.own
    }

    /// Keeps what was known before this node has changed its own list. Other workers may still have
    /// the former one.
    pub(super) fn replace(&mut self, before: Self) {
        let lists = before.others.into_iter().map(|list| list.hashes);
        lists.chain([before.own]).for_each(|hashes| self.add(hashes));
        self.requests = before.requests;
    }

    fn add(&mut self, mut hashes: Vec<u64>) {
        let digest = digest(&hashes);
        if digest == self.digest || self.find(digest).is_some() {
            return;
        }
        hashes.sort_unstable();
        let has = self.own.iter().map(|hash| hashes.binary_search(hash).is_ok()).collect();
        if self.others.len() >= MAX_LISTS {
            self.others.remove(0);
        }
        self.others.push(KeyList { digest, hashes, has });
    }

    /// Returns the digest if it belongs to a known list that differs from this node's.
    pub(super) fn differing(&self, digest: Option<u32>) -> Option<u32> {
        digest.filter(|digest| self.find(*digest).is_some())
    }

    /// Returns whether a worker with the list of this digest has each key of this node. `None` if it has
    /// all of them, or if its list is unknown.
    pub(super) fn find(&self, digest: u32) -> Option<&[bool]> {
        self.others.iter().find(|list| list.digest == digest).map(|list| &*list.has)
    }

    /// Returns the keys of exclusive work that this node leaves to workers with the lists of these
    /// digests: a slot if one of them has more keys in it and lacks none, and otherwise the single keys
    /// that this node does not list.
    fn declined(&self, present: &[u32]) -> KeySet {
        let others: Vec<_> = self.others.iter().filter(|it| present.contains(&it.digest)).collect();
        if others.is_empty() {
            return KeySet::default();
        }
        let mut own = self.own.clone();
        own.sort_unstable();
        let (mut slots, mut singles) = (KeySet::default(), Vec::new());
        for list in others {
            let lacking = list.hashes.iter().filter(|hash| own.binary_search(hash).is_err());
            let lacking: Vec<_> = lacking.copied().map(short_hash).collect();
            let only_here = self.own.iter().zip(&list.has).filter(|(_, has)| !**has);
            let kept = KeySet::of_slots(only_here.map(|(hash, _)| slot_of(short_hash(*hash))));
            let richer = KeySet::of_slots(lacking.iter().copied().map(slot_of));
            slots = slots.union(&richer.without(&kept));
            singles.extend(lacking);
        }
        let singles = KeySet::of_keys(singles).without(&slots);
        slots.union(&KeySet::of_keys(singles.exceptions().iter().copied().take(MAX_EXCEPTIONS)))
    }

    fn is_fetching(&self) -> bool {
        !self.requests.is_empty()
    }

    /// Returns the slots in which this node has no key.
    fn empty_slots(&self) -> KeySet {
        let used = KeySet::of_slots(self.own.iter().map(|hash| slot_of(short_hash(*hash))));
        KeySet::of_slots(0..SLOTS).without(&used)
    }

    /// Returns whether this node must ask for the list with this digest. Forgets lists that no worker
    /// has, to make room for it.
    fn wants(&mut self, digest: u32, present: &[u32]) -> bool {
        let is_known = digest == self.digest || self.find(digest).is_some();
        if is_known || self.requests.iter().any(|request| request.digest == digest) {
            return false;
        }
        if self.others.len() + self.requests.len() >= MAX_LISTS {
            self.others.retain(|list| present.contains(&list.digest));
        }
        self.others.len() + self.requests.len() < MAX_LISTS
    }

    /// Returns whether the answer to this request has a list.
    pub(super) fn awaits(&self, ticket: u64) -> bool {
        self.requests.iter().any(|request| request.ticket == ticket)
    }

    /// Forgets the requests to a member that is gone.
    fn forget(&mut self, member: MemberId) {
        self.requests.retain(|request| request.member != member);
    }

    /// The hashes of this node's keys as bytes.
    fn to_bytes(&self) -> Arc<[u8]> {
        self.own.iter().flat_map(|hash| hash.to_le_bytes()).collect()
    }
}

/// The digest of a list does not depend on the order of its hashes.
fn digest(hashes: &[u64]) -> u32 {
    let sum = hashes.iter().fold(0_u64, |sum, hash| sum.wrapping_add(*hash));
    let [a, b, c, ..] = sum.to_le_bytes();
    u32::from_le_bytes([a, b, c, 0])
}

impl Group {
    /// What this node knows of the lists, if it shares work in either way.
    pub(super) fn lists(&self) -> Option<&KeyLists> {
        let exclusive = self.exclusive.as_ref().map(|work| &work.lists);
        exclusive.or(self.sharing.as_ref().map(|sharing| &sharing.lists))
    }

    fn lists_mut(&mut self) -> Option<&mut KeyLists> {
        let exclusive = self.exclusive.as_mut().map(|work| &mut work.lists);
        exclusive.or(self.sharing.as_mut().map(|sharing| &mut sharing.lists))
    }

    /// Returns the digest of this node's list, unless it takes no exclusive work at the moment.
    pub(super) fn offered_list(&self) -> Option<u32> {
        let is_idle = |work: &Exclusive| !work.is_ready() || self.failures.is_paused();
        self.lists().filter(|_| !self.exclusive.as_ref().is_some_and(is_idle)).map(KeyLists::digest)
    }
}

impl Groups {
    /// The entry of a member has changed.
    pub(super) fn note_list(
        &mut self,
        ctx: &mut Context,
        now: Time,
        (group_id, member): (u64, MemberId),
        entry: Entry,
    ) {
        let lists = self.joined.get_mut(&group_id).and_then(Group::lists_mut);
        if let Some(lists) = lists.filter(|_| entry.list.is_none()) {
            lists.forget(member);
        }
        self.compare_lists(ctx, now, group_id);
    }

    /// Asks for unknown lists, and tells the leader which keys of exclusive work others should get.
    pub(super) fn compare_lists(&mut self, ctx: &mut Context, now: Time, group_id: u64) {
        self.ask_for_keys(ctx, now, group_id);
        let Some(group) = self.joined.get_mut(&group_id) else { return };
        let Some(work) = &mut group.exclusive else { return };
        let workers = group.peers.values().filter(|peer| peer.entry.is_exclusive);
        let present: Vec<_> = workers.filter_map(|peer| peer.entry.list).collect();
        let mut declined = work.lists.declined(&present);
        if work.lists.is_fetching() {
            // Until it knows the other lists, a worker must not draw keys to itself that it does not list.
            declined = declined.union(&work.declined).union(&work.lists.empty_slots());
            declined = if declined.is_small() { declined } else { declined.rounded_down() };
        }
        if std::mem::replace(&mut work.declined, declined) != work.declined {
            work.permit.hurry(ctx, now);
        }
    }

    /// Asks for the lists of keys that differ from this node's and are unknown, one worker for each.
    fn ask_for_keys(&mut self, ctx: &mut Context, now: Time, group_id: u64) {
        let Some(group) = self.joined.get_mut(&group_id).filter(|it| it.lists().is_some()) else {
            return;
        };
        let peers = group.peers.iter().filter(|(_, peer)| peer.has_newer_frames);
        let lists: Vec<_> = peers.filter_map(|(id, it)| Some((*id, it.entry.list?))).collect();
        let Some(known) = group.lists_mut() else { return };
        if lists.iter().all(|(_, digest)| *digest == known.digest) {
            return;
        }
        let present: Vec<_> = lists.iter().map(|(_, digest)| *digest).collect();
        let mut requests = Vec::new();
        for (member, digest) in lists {
            if known.wants(digest, &present) {
                let ticket = own_ticket(ctx);
                known.requests.push(Request { digest, ticket, member });
                requests.push((member, ticket));
            }
        }
        for (member, ticket) in requests {
            let (kind, payloads) = (GroupFrameKind::Keys, [Arc::default()]);
            self.queue(ctx, now, (group_id, &[member]), (kind, &payloads), Some(ticket));
        }
    }

    /// Returns the answer to a request for the keys that this node shares.
    pub(super) fn key_list(&self, group_id: u64) -> Result<Arc<[u8]>, &'static str> {
        let lists = self.joined.get(&group_id).and_then(Group::lists);
        lists.map(KeyLists::to_bytes).ok_or("this member shares no keys")
    }

    /// Handles the answer of another worker with its list of keys.
    pub(super) fn on_key_list(
        &mut self,
        ctx: &mut Context,
        now: Time,
        (group_id, member): (u64, MemberId),
        frame: &GroupFrame,
    ) {
        let Some(lists) = self.joined.get_mut(&group_id).and_then(Group::lists_mut) else { return };
        lists.forget(member);
        let (hashes, rest) = frame.payload.as_chunks::<8>();
        if frame.kind != GroupFrameKind::Answer
            || !rest.is_empty()
            || hashes.len() > limits::GROUP_KEYS
        {
            return;
        }
        lists.add(hashes.iter().map(|hash| u64::from_le_bytes(*hash)).collect());
        self.schedule_work(ctx, now, group_id, WORK_DELAY);
        self.compare_lists(ctx, now, group_id);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lists(keys: &str) -> KeyLists {
        KeyLists::new(keys.split(' '))
    }

    #[test]
    fn equal_lists_need_no_request_and_other_ones_a_single_one() {
        let mut own = lists("a b c");
        assert_eq!(own.digest(), lists("c b a").digest());
        assert!(!own.wants(lists("c a b").digest(), &[]));
        let other = lists("b c d");
        assert!(own.wants(other.digest, &[]));
        assert_eq!(own.differing(Some(other.digest)), None, "it counts as equal until it is known");
        own.add(other.own);
        assert!(!own.wants(other.digest, &[]));
        assert_eq!(own.find(other.digest), Some(&[false, true, true][..]));
    }

    #[test]
    fn a_node_remembers_its_former_list_because_others_have_it() {
        let (before, mut after) = (lists("a b"), lists("b c"));
        let digest = before.digest;
        after.replace(before);
        assert_eq!(after.find(digest), Some(&[true, false][..]));
    }

    #[test]
    fn a_worker_declines_the_keys_that_only_others_list() {
        let list =
            |own: &[u64]| KeyLists { digest: digest(own), own: own.into(), ..KeyLists::default() };
        // Slot 1 is equal, the other list has more in slots 2 and 3, and each has its own key in slot 4.
        let (mut own, other) = (list(&[1, 2, 4]), list(&[1, 2, 1026, 3, 1028]));
        own.add(other.own);
        let expected = KeySet::of_slots([2, 3]).union(&KeySet::of_keys([1028]));
        assert_eq!(own.declined(&[other.digest]), expected);
        assert!(own.declined(&[own.digest]).is_empty(), "no worker has that list any more");
    }

    #[test]
    fn only_a_few_lists_are_kept() {
        let mut own = lists("a");
        let others: Vec<_> = (0..MAX_LISTS + 1).map(|number| lists(&number.to_string())).collect();
        let digests: Vec<_> = others.iter().map(KeyLists::digest).collect();
        for other in others.into_iter().take(MAX_LISTS) {
            assert!(own.wants(other.digest, &digests));
            own.add(other.own);
        }
        let last = digests[MAX_LISTS];
        assert!(!own.wants(last, &digests), "all lists are in use");
        assert!(own.wants(last, &digests[1..]), "there is room again");
    }
}
