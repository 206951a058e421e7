//! Which store this node uses, and whether other nodes use the same one.
//!
//! A copy of a database has all its records, so they cannot identify it. The id of a store is that of the
//! running server instead, and changes with a restart or a failover. Two different ids therefore prove
//! nothing until both nodes have asked their store again.
//!
//! - Each side of a table exchange states its id. A node rejects a stranger with another one. Both
//!   then read their stores and try again, and report the difference only if it remains.
//! - Announcements carry the id too. A node accepts a new term with the id of its own store, or of
//!   the tenure that it follows. Otherwise it reads the record, in turn with the other members.
//!
//! In PostgreSQL, the id is a hash of the server's start time, the database and the schema. In Kubernetes, it is a
//! hash of the uid of the leader's Lease. A PIECE record with the id begins each table exchange, and precedes each
//! announcement. In an exchange it has the id as u64, and the milliseconds since its confirmation as u32.
//!
//! A possibly stale record may be a copy from another cluster, so a node sends no member records when it first
//! contacts the addresses there.

use std::net::SocketAddr;
use std::time::Duration;

use crate::limits;
use crate::support::sorted::SortedMap;
use crate::time::{Time, from_millis, short_millis};
use crate::wire::{LeaderAnnouncement, Record};

/// Number of leases for which a node of another store is remembered after its last message.
const MEMORY_LEASES: u32 = 3;

/// What a node states about its store in a table exchange.
#[derive(Clone, Copy)]
pub(crate) struct StoreStamp {
    id: u64,
    /// Time since the store last confirmed the id.
    age: Duration,
}

impl StoreStamp {
    /// Returns the stamp as a PIECE of a table exchange.
    pub(crate) fn record(self) -> Record {
        let millis = short_millis(self.age);
        Record::Piece([&self.id.to_le_bytes()[..], &millis.to_le_bytes()].concat().into())
    }

    pub(crate) fn decode(piece: &[u8]) -> Option<Self> {
        let (id, rest) = piece.split_first_chunk()?;
        let millis = u32::from_le_bytes(*rest.first_chunk()?);
        Some(Self { id: u64::from_le_bytes(*id), age: from_millis(millis) })
    }
}

/// A node whose table exchange was rejected, because it stated another id.
struct Outsider {
    id: u64,
    address: SocketAddr,
    first_seen: Time,
    last_seen: Time,
    /// Whether both stores have confirmed their ids since `first_seen`.
    is_proven: bool,
    /// When this node asks it again. Only the node that began the exchange does.
    query_at: Time,
}

/// A tenure that members announce, and that this node's store has not confirmed.
struct UnconfirmedTenure {
    announcement: LeaderAnnouncement,
    first_seen: Time,
    last_renewed: Time,
    read_at: Time,
}

pub(crate) struct StoreIdentity {
    lease: Duration,
    /// The id, and the start of the last request that has confirmed it.
    own: Option<(u64, Time)>,
    /// By their short ids.
    outsiders: SortedMap<u32, Outsider>,
    unconfirmed: Option<UnconfirmedTenure>,
}

impl StoreIdentity {
    pub(super) fn new(lease: Duration) -> Self {
        Self { lease, own: None, outsiders: SortedMap::new(), unconfirmed: None }
    }

    pub(super) fn id(&self) -> Option<u64> {
        self.own.map(|(id, _)| id)
    }

    fn confirmed_at(&self) -> Time {
        self.own.map_or(Time::ZERO, |(_, at)| at)
    }

    /// Returns `None` if the store has never responded.
    pub(crate) fn stamp(&self, now: Time) -> Option<StoreStamp> {
        self.own.map(|(id, at)| StoreStamp { id, age: now.since(at) })
    }

    /// Handles a successful read that began at this time.
    pub(super) fn on_read(&mut self, began: Time, now: Time, id: u64) {
        if self.id() != Some(id) {
            // This node's own id has changed, so earlier differences prove nothing.
            for outsider in self.outsiders.values_mut() {
                (outsider.first_seen, outsider.is_proven) = (now, false);
            }
        }
        self.own = Some((id, began));
    }

    /// Handles a successful write. It would have found another version in another store.
    pub(super) fn on_written(&mut self, began: Time) {
        self.own = self.own.map(|(id, _)| (id, began));
    }

    /// Returns whether a node that is not a member may become one. `has_asked` is whether this node has
    /// begun the exchange. A rejected node is remembered as an outsider.
    pub(crate) fn admits(
        &mut self,
        now: Time,
        short_id: u32,
        address: SocketAddr,
        stamp: StoreStamp,
        has_asked: bool,
    ) -> bool {
        let earlier = self.outsiders.remove(&short_id).filter(|earlier| earlier.id == stamp.id);
        // A node that has never reached its store has no id to compare.
        if self.id().is_none_or(|own| own == stamp.id) {
            return true;
        }
        let mut outsider = earlier.unwrap_or(Outsider {
            id: stamp.id,
            address,
            first_seen: now,
            last_seen: now,
            is_proven: false,
            query_at: Time::NEVER,
        });
        outsider.last_seen = now;
        // The difference is proven once both stores have confirmed their ids after it was first
        // seen. The margin is for the time that a stamp spends in the network.
        let doubted_at = outsider.first_seen + self.lease / 10;
        outsider.is_proven |= self.confirmed_at() >= doubted_at && doubted_at + stamp.age <= now;
        if has_asked {
            outsider.address = address;
            outsider.query_at = now + if outsider.is_proven { self.lease } else { self.lease / 5 };
        }
        if self.outsiders.len() < limits::STORE_OUTSIDERS {
            self.outsiders.insert(short_id, outsider);
        }
        false
    }

    /// Stores the announcement of a tenure that the store has not confirmed. This node reads the record at `read_at`,
    /// unless a member confirms the tenure first.
    pub(super) fn doubt(&mut self, now: Time, announcement: LeaderAnnouncement, read_at: Time) {
        let confirmed_at = self.confirmed_at();
        match &mut self.unconfirmed {
            Some(known) if known.announcement.term > announcement.term => {}
            Some(known) if known.announcement.term == announcement.term => {
                if announcement.sequence > known.announcement.sequence {
                    (known.announcement, known.last_renewed) = (announcement, now);
                    // The tenure is still renewed although a read has not confirmed it, so another
                    // read follows.
                    if confirmed_at >= known.read_at {
                        known.read_at = confirmed_at + self.lease;
                    }
                }
            }
            slot => {
                *slot = Some(UnconfirmedTenure {
                    announcement,
                    first_seen: now,
                    last_renewed: now,
                    read_at,
                });
            }
        }
    }

    /// Notes that this node follows a new tenure.
    pub(super) fn on_new_term(&mut self, term: u64) {
        self.unconfirmed.take_if(|known| known.announcement.term <= term);
    }

    /// Returns whether a node or tenure of another store has appeared in the last lease. The address of the store
    /// may lead there by now.
    pub(crate) fn may_have_moved(&self, now: Time) -> bool {
        let outsiders = self.outsiders.values().map(|outsider| outsider.first_seen);
        let tenure = self.unconfirmed.as_ref().map(|known| known.first_seen);
        outsiders.chain(tenure).any(|first_seen| now < first_seen + self.lease)
    }

    /// Returns whether a node of another store has appeared since the last request. That node leads
    /// after one lease, so the next request must not wait: the driver looks for a move after it.
    pub(super) fn has_new_outsider(&self) -> bool {
        self.outsiders.values().any(|outsider| outsider.first_seen > self.confirmed_at())
    }

    /// Returns when this node must read the record to settle a doubt.
    pub(super) fn next_read(&self) -> Time {
        if self.has_new_outsider() {
            return Time::ZERO;
        }
        let outsiders =
            self.outsiders.values().map(|outsider| outsider.first_seen + self.lease / 5);
        let times = outsiders.chain(self.unconfirmed.as_ref().map(|known| known.read_at));
        times.filter(|at| *at > self.confirmed_at()).min().unwrap_or(Time::NEVER)
    }

    /// Forgets the nodes that are silent or have become members. Returns those that are due for a query.
    pub(super) fn update(&mut self, now: Time, is_member: impl Fn(u32) -> bool) -> Vec<SocketAddr> {
        let memory = self.lease * MEMORY_LEASES;
        self.unconfirmed.take_if(|known| now > known.last_renewed + memory);
        self.outsiders.retain(|id, outsider| now <= outsider.last_seen + memory && !is_member(*id));
        let mut addresses = Vec::new();
        for outsider in self.outsiders.values_mut().filter(|outsider| outsider.query_at <= now) {
            outsider.query_at = now + self.lease;
            addresses.push(outsider.address);
        }
        addresses
    }

    /// Returns the address of a node that certainly uses another store, and is not a member.
    pub(super) fn outsider(&self) -> Option<SocketAddr> {
        self.outsiders.values().find(|outsider| outsider.is_proven).map(|outsider| outsider.address)
    }

    /// Returns the short id of a member that keeps renewing a lease which this node's store does not have.
    pub(super) fn foreign_leader(&self) -> Option<u32> {
        let known = self.unconfirmed.as_ref()?;
        // No read is planned for a tenure that is older than the one which this node follows.
        let was_checked = known.read_at == Time::NEVER || self.confirmed_at() > known.first_seen;
        let is_lasting = known.last_renewed > known.first_seen + self.lease * 2;
        (was_checked && is_lasting).then_some(known.announcement.leader)
    }
}
