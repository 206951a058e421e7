//! Hash indexes that find members by name, short id or address.
//!
//! An index stores only the members' table indexes, 4 bytes each, because the members contain the
//! keys. A map that stores its keys takes five times as much memory.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use hashbrown::HashTable;
use siphasher::sip::SipHasher13;

use super::member::CompactAddress;
use super::{Member, MemberId};

/// The members, by table index. They are copied on write, so that the tables of a large simulation can share them.
pub(crate) type MemberSlots = Vec<Option<Arc<Member>>>;

/// An index over a table of members. Before a key of a member changes, the member must be removed
/// under its old key; afterwards it is inserted again.
#[derive(Default)]
pub(crate) struct HashIndex {
    table: HashTable<u32>,
    /// Random, because other nodes choose the names and addresses and could cause collisions.
    secret: u64,
}

impl HashIndex {
    pub(crate) fn new(secret: u64) -> Self {
        Self { table: HashTable::new(), secret }
    }

    /// Finds the member with this key. `has` compares the keys. If several members have the key,
    /// the one with the highest rank is returned.
    pub(crate) fn find<K: IndexKey + ?Sized, R: Ord>(
        &self,
        slots: &MemberSlots,
        key: &K,
        has: impl Fn(&Member, &K) -> bool,
        rank: impl Fn(&Member) -> R,
    ) -> Option<MemberId> {
        let rank_of = |id: &MemberId| slots.get(*id).and_then(Option::as_deref).map(&rank);
        self.find_all(slots, key, has).max_by_key(rank_of)
    }

    /// All members with this key.
    pub(crate) fn find_all<'a, K: IndexKey + ?Sized>(
        &'a self,
        slots: &'a MemberSlots,
        key: &'a K,
        has: impl Fn(&Member, &K) -> bool + 'a,
    ) -> impl Iterator<Item = MemberId> + 'a {
        let same_hash = self.table.iter_hash(key.hash(self.secret));
        let found = same_hash
            .filter(move |id| member_at(slots, **id).is_some_and(|member| has(member, key)));
        found.map(|id| *id as MemberId)
    }

    /// Inserts a member. Others may have the same key. `key_of` returns the key of any indexed
    /// member.
    pub(crate) fn insert<K: IndexKey + ?Sized>(
        &mut self,
        slots: &MemberSlots,
        id: MemberId,
        key_of: impl Fn(&Member) -> &K,
    ) {
        let Ok(id) = u32::try_from(id) else { return }; // the table is far smaller
        let secret = self.secret;
        let hash_of =
            |id: &u32| member_at(slots, *id).map_or(0, |member| key_of(member).hash(secret));
        self.table.insert_unique(hash_of(&id), id, hash_of);
    }

    /// Removes a member by its key. Returns `false` if it is not indexed under this key.
    pub(crate) fn remove<K: IndexKey + ?Sized>(&mut self, id: MemberId, key: &K) -> bool {
        let hash = key.hash(self.secret);
        let found = self.table.find_entry(hash, |indexed| *indexed as MemberId == id);
        found.map(hashbrown::hash_table::OccupiedEntry::remove).is_ok()
    }
}

fn member_at(slots: &MemberSlots, id: u32) -> Option<&Member> {
    slots.get(id as usize).and_then(Option::as_deref)
}

/// What members are found by. Each is hashed in one piece, because `Hash` writes an address in four.
pub(crate) trait IndexKey {
    fn hash(&self, secret: u64) -> u64;
}

fn hash(secret: u64, bytes: &[u8]) -> u64 {
    SipHasher13::new_with_keys(secret, 0).hash(bytes)
}

impl IndexKey for str {
    fn hash(&self, secret: u64) -> u64 {
        hash(secret, self.as_bytes())
    }
}

impl IndexKey for u32 {
    fn hash(&self, secret: u64) -> u64 {
        hash(secret, &self.to_le_bytes())
    }
}

impl IndexKey for SocketAddr {
    fn hash(&self, secret: u64) -> u64 {
        let port = self.port();
        match self.ip() {
            IpAddr::V4(ip) => {
                hash(secret, &(u64::from(ip.to_bits()) << 16 | u64::from(port)).to_le_bytes())
            }
            IpAddr::V6(ip) => {
                hash(secret, [ip.octets(), u128::from(port).to_le_bytes()].as_flattened())
            }
        }
    }
}

impl IndexKey for CompactAddress {
    fn hash(&self, secret: u64) -> u64 {
        self.get().hash(secret)
    }
}
