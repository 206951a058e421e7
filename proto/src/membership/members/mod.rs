//! The table of members, with indexes by name, short id and address.

pub(crate) mod groups;
pub(crate) mod hash_index;
pub(crate) mod member;
pub(crate) mod suspicion;
pub(crate) mod tags;

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use crate::api::node::Node;
use crate::hash::{self, TableDigest};
use crate::limits;
use crate::support::invariant::Invariant;
use crate::support::paged::PagedSet;
use crate::support::sorted::SortedMap;
use crate::time::Time;
use crate::wire::{Identity, Status};
use groups::DatacenterCounts;
use hash_index::{HashIndex, MemberSlots};
pub(crate) use member::{HeadStart, Member, public_status, snapshot_of};
use suspicion::Suspicion;

/// Index of a member in the table. Indexes are reused, so code that stores one for longer also
/// stores the member's short id.
pub(crate) type MemberId = usize;

/// Index of the local node.
pub(crate) const SELF: MemberId = 0;

/// Maximum capacity of an empty queue of changed members. After a join, it has held the whole table.
const DIRTY_CAPACITY: usize = 64;

/// An instance that has been removed and that late gossip must not bring back.
#[derive(Clone, Copy, Debug)]
struct RemovedInstance {
    generation: u64,
    instance: u64,
    until: Time,
}

/// All members, the local node included. Their number is limited by `max_members`, that of the
/// tombstones by [`limits::TOMBSTONES`].
#[derive(Default)]
pub(crate) struct Members {
    slots: MemberSlots,
    free: Vec<MemberId>,
    names: HashIndex,
    short_ids: HashIndex,
    addresses: HashIndex,
    tombstones: SortedMap<Arc<str>, RemovedInstance>,
    digest: TableDigest,
    /// The number of members with each status.
    counts: [usize; Status::Left as usize + 1],
    pub(crate) groups: DatacenterCounts,
    /// Members that claim to be voters. They are few, so this saves a search through all
    /// members.
    lighthouses: PagedSet<MemberId>,
    /// DEAD members. They are checked twice a second while there are any.
    dead: PagedSet<MemberId>,
    /// Members that changed since the driver last asked, each once. Some may have been removed.
    dirty: VecDeque<MemberId>,
    /// For each slot, whether its member is in `dirty`.
    is_dirty: Vec<bool>,
    removed: Vec<Arc<str>>,
    /// Rises when a member is added or removed, or changes its position on the probe ring, its
    /// datacenter or its status.
    pub(crate) stamp: u64,
}

impl Members {
    /// Creates an empty table. Other nodes must not know `secret`, because they choose the names
    /// and addresses that are hashed with it.
    pub(crate) fn new(secret: u64) -> Self {
        Self {
            names: HashIndex::new(secret),
            short_ids: HashIndex::new(secret),
            addresses: HashIndex::new(secret),
            ..Self::default()
        }
    }

    pub(crate) fn get(&self, id: MemberId) -> Option<&Member> {
        self.slots.get(id).and_then(Option::as_deref)
    }

    pub(crate) fn get_healthy(&self, id: MemberId) -> Option<&Member> {
        self.get(id).filter(|member| member.is_healthy())
    }

    pub(crate) fn short_id_of(&self, id: MemberId) -> Option<u32> {
        Some(self.get(id)?.short_id)
    }

    /// Returns the member with this short id, unless it is this node.
    pub(crate) fn other_by_short_id(&self, short_id: u32) -> Option<MemberId> {
        self.by_short_id(short_id).filter(|id| *id != SELF)
    }

    pub(crate) fn status_of(&self, id: MemberId) -> Option<Status> {
        Some(self.get(id)?.status)
    }

    pub(crate) fn address_of(&self, id: MemberId) -> Option<SocketAddr> {
        self.get(id).map(Member::address)
    }

    /// Returns a member, unless another instance or member has taken its place.
    pub(crate) fn instance(&self, id: MemberId, short_id: u32) -> Option<&Member> {
        self.get(id).filter(|member| member.short_id == short_id)
    }

    pub(crate) fn with_short_id(&self, short_id: u32) -> Option<&Member> {
        self.get(self.by_short_id(short_id)?)
    }

    pub(crate) fn with_name(&self, name: &str) -> Option<&Member> {
        self.get(self.by_name(name)?)
    }

    /// Changes the suspicion of a member, if there is one.
    pub(crate) fn update_suspicion(&mut self, id: MemberId, change: impl FnOnce(&mut Suspicion)) {
        self.update(id, |member| member.suspicion_mut().map(change));
    }

    /// Changes a member in a closure, then updates the digest, the counters and the indexes.
    pub(crate) fn update<T>(
        &mut self,
        id: MemberId,
        change: impl FnOnce(&mut Member) -> T,
    ) -> Option<T> {
        let member = Arc::make_mut(self.slots.get_mut(id)?.as_mut()?);
        let (old_digested, old_address) = (member.digested(), member.address());
        let (old_status, old_short_id) = (member.status, member.short_id);
        let (old_datacenter, was_lighthouse) = (member.datacenter, member.is_lighthouse);
        let outcome = change(member);
        let Member { status, short_id, datacenter, is_lighthouse, .. } = *member;
        if short_id != old_short_id {
            member.ring = hash::ring_position(&member.identity);
        }
        let has_new_digest = !member.is_digested_as(old_digested.as_ref());
        let has_changed = has_new_digest
            || status != old_status
            || short_id != old_short_id
            || !member.is_at(old_address);
        self.groups.change(Some((old_datacenter, old_status)), Some((datacenter, status)));
        self.stamp += u64::from(has_changed || datacenter != old_datacenter);
        if has_changed {
            if has_new_digest {
                // Toggling removes the old entry from the digest, and adds the new one.
                for digested in [old_digested, member.digested()].into_iter().flatten() {
                    self.digest.toggle(digested.digest());
                }
            }
            self.count(old_status, -1);
            self.count(status, 1);
            self.unindex(id, old_address, old_short_id);
            self.index(id);
        }
        if is_lighthouse != was_lighthouse || status != old_status {
            self.update_sets(id);
        }
        self.mark(id);
        Some(outcome)
    }

    pub(crate) fn insert(&mut self, member: impl Into<Arc<Member>>) -> MemberId {
        let member: Arc<Member> = member.into();
        let id = self.free.pop().unwrap_or_else(|| {
            self.slots.push(None);
            self.is_dirty.push(false);
            self.slots.len() - 1
        });
        debug_assert_eq!(self.by_name(&member.identity.name), None, "names are unique");
        self.tombstones.remove(&member.identity.name);
        if let Some(digested) = member.digested() {
            self.digest.toggle(digested.digest());
        }
        self.count(member.status, 1);
        self.groups.change(None, Some((member.datacenter, member.status)));
        self.stamp += 1;
        self.slots[id] = Some(member);
        self.names.insert(&self.slots, id, |member| &*member.identity.name);
        self.index(id);
        self.update_sets(id);
        self.mark(id);
        id
    }

    pub(crate) fn remove(&mut self, id: MemberId) -> Option<Member> {
        debug_assert_ne!(id, SELF, "the local node stays in the table");
        let member = self.slots.get_mut(id)?.take()?;
        self.replace_dirty(id, false);
        self.names.remove(id, &*member.identity.name);
        self.unindex(id, member.address(), member.short_id);
        self.lighthouses.remove(&id);
        self.dead.remove(&id);
        if let Some(digested) = member.digested() {
            self.digest.toggle(digested.digest());
        }
        self.count(member.status, -1);
        self.groups.change(Some((member.datacenter, member.status)), None);
        self.stamp += 1;
        self.free.push(id);
        debug_assert_eq!(self.counts.iter().sum::<usize>(), self.len());
        self.removed.push(Arc::clone(&member.identity.name));
        Some(Arc::unwrap_or_clone(member))
    }

    /// Adds a tombstone for an instance.
    pub(crate) fn add_tombstone(&mut self, identity: &Identity, now: Time) {
        if self.tombstones.len() >= limits::TOMBSTONES {
            let oldest = self.tombstones.iter().min_by_key(|(_, tombstone)| tombstone.until);
            if let Some(name) = oldest.map(|(name, _)| Arc::clone(name)) {
                self.tombstones.remove(&name);
            }
        }
        let Identity { name, generation, instance } = identity.clone();
        self.tombstones.insert(
            name,
            RemovedInstance { generation, instance, until: now + limits::TOMBSTONE_AGE },
        );
    }

    /// Returns whether a tombstone blocks this instance. It blocks the removed instance and earlier
    /// ones, so a restarted process can join under the same name.
    pub(crate) fn has_tombstone(&self, identity: &Identity, now: Time) -> bool {
        let instance = (identity.generation, identity.instance);
        let tombstone = self.tombstones.get(&identity.name);
        tombstone.is_some_and(|tombstone| {
            tombstone.until > now && instance <= (tombstone.generation, tombstone.instance)
        })
    }

    pub(crate) fn forget_tombstones(&mut self, now: Time) {
        self.tombstones.retain(|_, tombstone| tombstone.until > now);
    }

    pub(crate) fn tombstones(&self) -> usize {
        self.tombstones.len()
    }

    /// Like [`get`](Self::get), for an id that was found during the present input. A debug build panics if
    /// the member is missing. Use `get` for a stored id, whose member may have been removed.
    #[inline]
    #[track_caller]
    pub(crate) fn existing(&self, id: MemberId) -> Option<&Member> {
        self.get(id).invariant("the member is in the table")
    }

    pub(crate) fn by_name(&self, name: &str) -> Option<MemberId> {
        self.names.find(&self.slots, name, |member, name| *member.identity.name == *name, |_| ())
    }

    /// Finds a member by its short id. If short ids collide, a healthy member is preferred.
    pub(crate) fn by_short_id(&self, short_id: u32) -> Option<MemberId> {
        let rank = Member::is_healthy;
        self.short_ids.find(&self.slots, &short_id, |member, id| member.short_id == *id, rank)
    }

    /// Finds the member that uses an address. Several members can have had the same address: ALIVE
    /// members come first, then SUSPECTED ones, then the others, and among equals the one that was
    /// heard last. `View` in the crate `seafoam` finds the same member.
    pub(crate) fn by_address(&self, address: SocketAddr) -> Option<MemberId> {
        let rank = |member: &Member| {
            let is_alive = member.status == Status::Alive;
            (member.is_healthy(), is_alive, member.heard, member.identity.generation)
        };
        self.addresses.find(&self.slots, &address, |member, at| member.is_at(*at), rank)
    }

    /// All members with this address.
    pub(crate) fn at_address<'a>(
        &'a self,
        address: &'a SocketAddr,
    ) -> impl Iterator<Item = MemberId> + 'a {
        self.addresses.find_all(&self.slots, address, |member, at| member.is_at(*at))
    }

    /// Finds a member by name, or by the text of its address.
    pub(crate) fn find(&self, text: &str) -> Option<MemberId> {
        self.by_name(text).or_else(|| self.by_address(text.parse().ok()?))
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (MemberId, &Member)> {
        self.slots
            .iter()
            .enumerate()
            .filter_map(|(id, slot)| slot.as_deref().map(|member| (id, member)))
    }

    /// Members that claim to be voters, in the order of their indexes.
    pub(crate) fn lighthouses(&self) -> impl Iterator<Item = &Member> {
        self.lighthouses.iter().filter_map(|id| self.get(*id))
    }

    /// The healthy (ALIVE or SUSPECTED) members, without the local node.
    pub(crate) fn healthy_others(&self) -> impl Iterator<Item = (MemberId, &Member)> {
        self.iter().filter(|(id, member)| *id != SELF && member.is_healthy())
    }

    /// The healthy members of one datacenter, without the local node.
    pub(crate) fn healthy_in(&self, datacenter: u8) -> impl Iterator<Item = (MemberId, &Member)> {
        self.healthy_others().filter(move |(_, member)| member.datacenter == datacenter)
    }

    /// Whether no other member of the local node's datacenter is healthy. `datacenter` is the local
    /// node's.
    pub(crate) fn is_alone_in(&self, datacenter: u8) -> bool {
        let is_self_healthy = self.get(SELF).is_some_and(Member::is_healthy);
        self.groups.healthy(datacenter) == usize::from(is_self_healthy)
    }

    /// Number of healthy members, the local node included.
    pub(crate) fn healthy(&self) -> usize {
        self.status_count(Status::Alive) + self.status_count(Status::Suspected)
    }

    pub(crate) fn status_count(&self, status: Status) -> usize {
        self.counts[status as usize]
    }

    pub(crate) fn len(&self) -> usize {
        self.slots.len() - self.free.len()
    }

    pub(crate) fn digest(&self) -> [u8; 16] {
        self.digest.bytes()
    }

    /// The name of the member with this short id, or the short id in hexadecimal if there is none.
    pub(crate) fn name_of(&self, short_id: u32) -> Arc<str> {
        match self.with_short_id(short_id) {
            Some(member) => Arc::clone(&member.identity.name),
            None => format!("#{short_id:08x}").into(),
        }
    }

    /// Sets whether a member is dirty, and returns whether it was.
    fn replace_dirty(&mut self, id: MemberId, is_dirty: bool) -> bool {
        self.is_dirty.get_mut(id).is_some_and(|flag| std::mem::replace(flag, is_dirty))
    }

    /// Queues a member for the driver, which copies changed members to the application's view.
    pub(crate) fn mark(&mut self, id: MemberId) {
        if self.get(id).is_some() && !self.replace_dirty(id, true) {
            self.dirty.push_back(id);
        }
    }

    pub(crate) fn pop_removed(&mut self) -> Option<Arc<str>> {
        self.removed.pop()
    }

    pub(crate) fn pop_dirty(&mut self) -> Option<MemberId> {
        while let Some(id) = self.dirty.pop_front() {
            // The index may belong to another member by now, which has an entry of its own.
            if self.replace_dirty(id, false) {
                return Some(id);
            }
        }
        if self.dirty.capacity() > DIRTY_CAPACITY {
            self.dirty = VecDeque::new();
        }
        None
    }

    /// A snapshot of a member for the application. The reader fills in its age.
    pub(crate) fn snapshot(&self, id: MemberId, emit_counter: u16) -> Option<Node> {
        self.get(id).map(|member| snapshot_of(member, emit_counter))
    }

    /// Mean of the member's recent ping times.
    pub(crate) fn mean_ping(&self, id: MemberId) -> Duration {
        let millis = self.get(id).map_or(0.0, |member| member.history.mean_millis());
        Duration::from_secs_f64(millis / 1000.0)
    }

    /// Adds `by` to the number of members with a status.
    fn count(&mut self, status: Status, by: isize) {
        let count = &mut self.counts[status as usize];
        *count = count.checked_add_signed(by).invariant("each member was counted").unwrap_or(0);
    }

    /// Updates the sets of voters and of DEAD members.
    fn update_sets(&mut self, id: MemberId) {
        let member = self.get(id);
        let is_lighthouse = member.is_some_and(|member| member.is_lighthouse);
        let is_dead = member.is_some_and(|member| member.status == Status::Dead);
        for (set, belongs) in [(&mut self.lighthouses, is_lighthouse), (&mut self.dead, is_dead)] {
            if belongs {
                set.insert(id);
            } else {
                set.remove(&id);
            }
        }
    }

    /// DEAD members, in the order of their indexes.
    pub(crate) fn dead(&self) -> impl Iterator<Item = (MemberId, &Member)> {
        self.dead.iter().filter_map(|id| Some((*id, self.get(*id)?)))
    }

    /// Returns the time of the latest death that table exchanges omit, or `None` if they omit none.
    /// They contain only the latest [`limits::DEATHS_EXCHANGED`] deaths.
    pub(crate) fn omitted_death(&self) -> Option<Time> {
        let mut deaths: Vec<_> = self.dead().map(|(_, member)| member.since).collect();
        let place = deaths.len().checked_sub(limits::DEATHS_EXCHANGED + 1)?;
        Some(*deaths.select_nth_unstable(place).1)
    }

    /// Adds a member to the indexes whose keys can change: short id and address.
    fn index(&mut self, id: MemberId) {
        self.short_ids.insert(&self.slots, id, |member| &member.short_id);
        self.addresses.insert(&self.slots, id, Member::at);
    }

    fn unindex(&mut self, id: MemberId, address: SocketAddr, short_id: u32) {
        self.short_ids.remove(id, &short_id);
        self.addresses.remove(id, &address);
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use crate::wire::MemberRecord;

    fn table(lighthouses: &[bool]) -> (Members, Vec<MemberId>) {
        let mut members = Members::new(1);
        let ids = lighthouses.iter().zip(1_u16..).map(|(is_lighthouse, port)| {
            let address = SocketAddr::from(([127, 0, 0, 1], port));
            let identity = Identity { name: format!("n{port}").into(), generation: 1, instance: 1 };
            let mut record = MemberRecord::bare(identity, address, Status::Alive);
            (record.is_lighthouse, record.datacenter) = (*is_lighthouse, 1 + u8::from(port > 2));
            members.insert(Member::of(&record, Time::ZERO, 0))
        });
        let ids = ids.collect();
        (members, ids)
    }

    fn lighthouses(members: &Members) -> Vec<&str> {
        members.lighthouses().map(|member| &*member.identity.name).collect()
    }

    #[test]
    fn lighthouses_are_the_members_that_claim_it_now() {
        let (mut members, ids) = table(&[false, true, false, true]);
        assert_eq!(lighthouses(&members), ["n2", "n4"]);
        members.update(ids[2], |member| member.is_lighthouse = true);
        members.update(ids[1], |member| member.is_lighthouse = false);
        assert_eq!(lighthouses(&members), ["n3", "n4"]);
        members.remove(ids[3]);
        assert_eq!(lighthouses(&members), ["n3"]);
    }

    #[test]
    fn a_node_is_alone_without_another_healthy_member_in_its_datacenter() {
        let (mut members, ids) = table(&[false, false, false, false]);
        assert!(!members.is_alone_in(1));
        members.update(ids[1], |member| member.status = Status::Dead);
        assert!(members.is_alone_in(1));
        members.update(ids[0], |member| member.status = Status::Left);
        assert!(members.is_alone_in(1), "the local node has left");
        assert!(!members.is_alone_in(2));
        members.update(ids[1], |member| member.status = Status::Suspected);
        assert!(!members.is_alone_in(1));
    }

    #[test]
    fn an_address_belongs_to_the_healthy_member_that_was_heard_last() {
        let (mut members, ids) = table(&[false, false]);
        let address = members.get(ids[0]).unwrap().address();
        members.update(ids[1], |member| member.move_to(address));
        members.update(ids[0], |member| member.heard = Time::ZERO + limits::MESSAGE_TIME);
        assert_eq!(members.by_address(address), Some(ids[0]), "it was heard last");
        members.update(ids[0], |member| member.status = Status::Suspected);
        assert_eq!(members.by_address(address), Some(ids[1]));
        members.update(ids[1], |member| member.status = Status::Dead);
        assert_eq!(members.by_address(address), Some(ids[0]), "the other one is dead");
    }
}
