//! Forgetting a member in the whole cluster. A tombstone is gossiped and sent with every table. It is
//! ordered among the records of the member as a death is, so a process that still runs refutes it.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use super::Membership;
use super::layers::{Layers, MembershipEvent};
use super::members::{Member, MemberId, SELF};
use super::merge::{UpdateSource, instance_rank};
use crate::api::error::{Result, invalid};
use crate::api::node::Node;
use crate::limits;
use crate::support::invariant::Invariant;
use crate::support::sorted::SortedMap;
use crate::time::{Time, from_millis, short_millis};
use crate::wire::{Identity, MemberRecord, PacketWriter, Record, Status, Tombstone};

/// Number of incarnations above the last known one that a tombstone also overrides. Other nodes may
/// have seen refutations that the forgetting node has missed.
const INCARNATION_MARGIN: u32 = 1024;
/// Number of members of each other datacenter to which the forgetting node sends the tombstone.
const RECEIVERS_PER_DATACENTER: usize = 3;
/// Age up to which a new tombstone is gossiped even if it removes nothing here.
const MAX_GOSSIP_AGE: Duration = Duration::from_secs(60);

struct ForgetEntry {
    /// The tombstone with its age at `received`.
    tombstone: Tombstone,
    received: Time,
    /// Number of transmissions left.
    transmissions_left: u16,
}

impl ForgetEntry {
    fn age(&self, now: Time) -> Duration {
        from_millis(self.tombstone.age_millis) + now.since(self.received)
    }

    fn record(&self, now: Time) -> Record {
        let age_millis = short_millis(self.age(now));
        Record::Tombstone(Tombstone { age_millis, ..self.tombstone.clone() })
    }
}

/// The tombstones of forgotten members, at most [`limits::TOMBSTONES`].
#[derive(Default)]
pub(super) struct Forgotten {
    entries: SortedMap<Arc<str>, ForgetEntry>,
    /// Names of the entries that have transmissions left, in the order of their turns.
    queue: VecDeque<Arc<str>>,
}

/// Returns whether a tombstone ranks at least as high as this instance and incarnation.
fn overrides(tombstone: &Tombstone, identity: &Identity, incarnation: u32) -> bool {
    (instance_rank(identity), incarnation)
        <= (instance_rank(&tombstone.identity), tombstone.incarnation)
}

impl Forgotten {
    /// Returns whether a tombstone overrides the records of this instance and incarnation.
    pub(super) fn covers(&self, now: Time, identity: &Identity, incarnation: u32) -> bool {
        self.entries.get(&identity.name).is_some_and(|entry| {
            entry.age(now) < limits::TOMBSTONE_AGE
                && overrides(&entry.tombstone, identity, incarnation)
        })
    }

    /// Stores a tombstone, to be transmitted `transmissions_left` times. If the table is full, the oldest one is
    /// dropped.
    fn insert(&mut self, now: Time, tombstone: Tombstone, transmissions_left: u16) {
        let name = Arc::clone(&tombstone.identity.name);
        self.remove(&name);
        if transmissions_left > 0 {
            self.queue.push_back(Arc::clone(&name));
        }
        self.entries.insert(name, ForgetEntry { tombstone, received: now, transmissions_left });
        if self.entries.len() > limits::TOMBSTONES {
            let oldest = self.entries.iter().max_by_key(|(_, entry)| entry.age(now));
            if let Some(name) = oldest.map(|(name, _)| Arc::clone(name)) {
                self.remove(&name);
            }
        }
    }

    /// Removes the tombstone of a name.
    pub(super) fn remove(&mut self, name: &str) {
        if self.entries.remove(name).is_some_and(|entry| entry.transmissions_left > 0) {
            self.queue.retain(|other| **other != *name);
        }
    }

    /// Returns the records for a table exchange, the newest first.
    pub(super) fn records(&self, now: Time) -> impl Iterator<Item = Record> {
        let entries = self.entries.values();
        let mut valid: Vec<_> =
            entries.filter(|entry| entry.age(now) < limits::TOMBSTONE_AGE).collect();
        valid.sort_by_key(|entry| entry.age(now));
        valid.into_iter().take(limits::TOMBSTONES_EXCHANGED).map(move |entry| entry.record(now))
    }

    /// Adds waiting tombstones to a datagram.
    pub(super) fn write(&mut self, now: Time, packet: &mut PacketWriter<'_>) {
        for _ in 0..self.queue.len() {
            let entry = self.queue.front().and_then(|name| self.entries.get_mut(name));
            let Some(entry) = entry.invariant("a queued name has a tombstone") else {
                return;
            };
            if !packet.push(&entry.record(now)) {
                return;
            }
            entry.transmissions_left -= 1;
            if let Some(name) = self.queue.pop_front()
                && entry.transmissions_left > 0
            {
                self.queue.push_back(name);
            }
        }
    }

    pub(super) fn has_news(&self) -> bool {
        !self.queue.is_empty()
    }

    /// Ends the gossip of all tombstones.
    pub(super) fn end_gossip(&mut self) {
        for name in self.queue.drain(..) {
            if let Some(entry) = self.entries.get_mut(&name) {
                entry.transmissions_left = 0;
            }
        }
    }

    pub(super) fn len(&self) -> usize {
        self.entries.len()
    }
}

impl Membership {
    /// Removes a DEAD or LEFT member from the tables of all members, and returns it.
    pub(crate) fn forget(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        node: &str,
    ) -> Result<Node> {
        // An added node that has never responded exists only in this table.
        if self.discovery.named.contains_key(node) {
            return self.remove_node(layers, now, node);
        }
        let id = self.find(node)?;
        let found =
            self.ctx.members.get(id).map(Member::record).zip(self.ctx.members.snapshot(id, 0));
        let (record, snapshot) = found.ok_or_else(|| self.unknown(node))?;
        if snapshot.is_healthy() || id == SELF {
            let Node { name, status, .. } = snapshot;
            let text = format!(
                "{name} is {status}: only another member that is dead or has left can be forgotten"
            );
            return Err(invalid(text));
        }
        let MemberRecord { identity, address, incarnation, .. } = record;
        let incarnation = incarnation.saturating_add(INCARNATION_MARGIN);
        let tombstone = Tombstone { identity, address, incarnation, age_millis: 0 };
        // Tombstones are gossiped only within a datacenter.
        for to in self.members_elsewhere() {
            self.ctx.send_records(to, [Record::Tombstone(tombstone.clone())]);
        }
        self.accept_tombstone(layers, now, tombstone, true);
        Ok(snapshot)
    }

    /// Returns the addresses of a few healthy members of each other datacenter.
    fn members_elsewhere(&mut self) -> Vec<SocketAddr> {
        let far = self.ctx.members.healthy_others().filter(|(_, member)| !self.is_near(member));
        let mut far: Vec<_> =
            far.map(|(_, member)| (member.datacenter, member.address())).collect();
        self.ctx.shuffle(&mut far);
        far.sort_by_key(|(datacenter, _)| *datacenter);
        let datacenters = far.chunk_by(|one, other| one.0 == other.0);
        datacenters
            .flat_map(|all| all.iter().take(RECEIVERS_PER_DATACENTER))
            .map(|(_, to)| *to)
            .collect()
    }

    /// Applies a received tombstone, unless the member has been alive since.
    pub(super) fn apply_tombstone(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        tombstone: Tombstone,
        source: UpdateSource,
    ) {
        let (identity, incarnation) = (&tombstone.identity, tombstone.incarnation);
        let age = from_millis(tombstone.age_millis);
        if !self.is_plausible(now, identity)
            || age >= limits::TOMBSTONE_AGE
            || self.forgotten.covers(now, identity, incarnation)
        {
            return;
        }
        let member = self.ctx.members.with_name(&identity.name);
        // The member has refuted or restarted since the tombstone was made.
        if member.is_some_and(|member| !overrides(&tombstone, &member.identity, member.incarnation))
        {
            return;
        }
        // This node still runs, so it refutes the tombstone like a report of its death.
        if identity.name == self.ctx.name() {
            let death = MemberRecord::bare(tombstone.identity, tombstone.address, Status::Dead);
            self.apply_update(layers, now, &MemberRecord { incarnation, ..death }, source);
            return;
        }
        // The member has sent something after it was forgotten, so it is running.
        if member.is_some_and(|member| member.spoke && now.since(member.heard) < age) {
            return;
        }
        // An old tombstone that removes nothing here has most likely reached all members.
        let is_worth_gossiping = age < MAX_GOSSIP_AGE || member.is_some();
        self.accept_tombstone(layers, now, tombstone, source.gossips && is_worth_gossiping);
    }

    /// Stores a tombstone and removes its member. A member that is healthy here stays until the
    /// failure detector declares it dead.
    fn accept_tombstone(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        tombstone: Tombstone,
        gossips: bool,
    ) {
        let id = self.ctx.members.by_name(&tombstone.identity.name);
        let times = if gossips { self.retransmits() } else { 0 };
        self.forgotten.insert(now, tombstone, times);
        if gossips {
            self.ctx.schedule_gossip(now);
        }
        if let Some(id) = id {
            self.remove_if_forgotten(layers, now, id);
        }
    }

    /// Removes a member that is not healthy if a tombstone covers it.
    pub(super) fn remove_if_forgotten(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        id: MemberId,
    ) {
        let is_forgotten = |member: &Member| {
            !member.is_healthy() && self.forgotten.covers(now, &member.identity, member.incarnation)
        };
        if self.ctx.members.get(id).is_some_and(is_forgotten)
            && let Some(member) = self.take_out(layers, now, id)
        {
            layers.on_event(self, now, MembershipEvent::Forgotten(&member.identity.name));
        }
    }
}
