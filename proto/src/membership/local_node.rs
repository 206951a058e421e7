//! The local node's own record: refuting suspicions, changing tags and candidacy, and following the
//! host to a new address, as laptops and machines with DHCP get it.
//!
//! A node that listens on all addresses, without `advertise_address`, checks its host every 3 s, or
//! every second while no member on another machine is healthy. If the host has lost the node's
//! address, or others cannot use it, the node moves to the source address of a route to members and
//! seeds. It returns when the first address is back.
//!
//! - It announces the move with a new version of its tags and a new incarnation, which also refutes
//!   a DEAD.
//! - Members with the same old IP address, unless that was loopback, are on the same host, so it
//!   expects them at the new one too.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use super::Membership;
use super::layers::Layers;
use super::members::tags::{Tags, version_of};
use super::members::{Member, MemberId, SELF};
use super::merge::UpdateSource;
use crate::api::node::{META_TAG, with_meta};
use crate::time::Time;
use crate::wire::{MemberRecord, Status};

/// Members on other hosts, which help a node to choose its own address.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Others {
    /// Some of their addresses, those of healthy members if there are any.
    pub addresses: Vec<SocketAddr>,
    /// Whether one of them is healthy and therefore reaches this node.
    pub is_reached: bool,
}

impl Membership {
    /// Changes this node's tags. Its metadata stays.
    pub(super) fn set_tags(&mut self, now: Time, map: &BTreeMap<String, String>) {
        let meta = self.ctx.members.get(SELF).and_then(|me| me.tags.map().get_key_value(META_TAG));
        let mut map = map.clone();
        map.extend(meta.map(|(name, meta)| (name.clone(), meta.clone())));
        self.publish_tags(now, &map);
    }

    /// Changes this node's metadata.
    pub(crate) fn set_meta(&mut self, now: Time, meta: &[u8]) {
        let Some(me) = self.ctx.members.existing(SELF) else { return };
        let mut map = BTreeMap::clone(me.tags.map());
        map.remove(META_TAG);
        let map = with_meta(map, meta);
        if map != *me.tags.map() {
            self.publish_tags(now, &map);
        }
    }

    /// Replaces this node's tags by `map`, which includes the metadata, gossips them and emits the event `node`.
    fn publish_tags(&mut self, now: Time, map: &BTreeMap<String, String>) {
        self.update_self(now, |me| {
            me.tags = Tags::own(me.tags.version(), map, &me.tags.groups().text);
        });
        self.emit_node(SELF);
    }

    /// Changes this node's own record, and gossips it.
    ///
    /// The change raises the version of the tags, not the incarnation. An ACK carries only the
    /// incarnation, so a member that learned it there would ignore the rest of the record.
    pub(crate) fn update_self(&mut self, now: Time, change: impl FnOnce(&mut Member)) {
        self.ctx.members.update(SELF, |me| {
            change(me);
            let version = me.tags.version().saturating_add(1);
            me.tags = me.tags.with_version(version);
        });
        self.enqueue_update(now, SELF);
    }

    /// Overrides a record with a later version than this node ever published. Only a damaged or
    /// forged packet has one, and it would never be replaced.
    fn supersede(&mut self, now: Time, record: &MemberRecord) {
        let record_version = version_of(record.tags.as_deref());
        let is_later =
            |me: &Member| record.incarnation > me.incarnation || record_version > me.tags.version();
        if !self.ctx.members.get(SELF).is_some_and(is_later) {
            return;
        }
        self.update_self(now, |me| {
            me.incarnation = me.incarnation.max(record.incarnation).saturating_add(1);
            let version = me.tags.version().max(record_version);
            me.tags = me.tags.with_version(version);
        });
    }

    /// Returns whether `record` has an older tags version than the table. This happens when a
    /// member learns a new incarnation from an acknowledgement and gossips it with outdated fields.
    pub(super) fn is_behind(&self, id: MemberId, record: &MemberRecord) -> bool {
        let record_version = version_of(record.tags.as_deref());
        self.ctx.members.get(id).is_some_and(|member| record_version < member.tags.version())
    }

    /// Returns whether `record` has newer tags that differ for the application.
    pub(super) fn shows_new_tags(&self, id: MemberId, record: &MemberRecord) -> bool {
        self.ctx.members.get(id).is_some_and(|member| {
            version_of(record.tags.as_deref()) > member.tags.version()
                && Tags::of(record.tags.as_ref()).map() != member.tags.map()
        })
    }

    /// Applies newer tags of this instance, together with the address, voter flag and candidacy,
    /// which share their version. Any sender is trusted, because only the member itself raises the
    /// version.
    pub(super) fn take_tags(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        id: MemberId,
        record: &MemberRecord,
        source: &mut UpdateSource,
    ) {
        let (Some(bytes), Some(member)) = (&record.tags, self.ctx.members.get(id)) else {
            return;
        };
        let (received_version, known_version) = (version_of(Some(bytes)), member.tags.version());
        if received_version < known_version {
            return self.send_correction(layers, now, source, id);
        }
        let tags = Tags::of(Some(bytes));
        // Malformed tags decode as missing, and must not replace valid ones.
        if received_version == known_version || tags.bytes().is_none() {
            return;
        }
        let is_visible_change =
            tags.map() != member.tags.map() || record.is_lighthouse != member.is_lighthouse;
        let moved = self.relocate(id, record.address);
        self.ctx.members.update(id, |member| {
            member.tags = tags;
            member.is_lighthouse = record.is_lighthouse;
            member.candidacy = record.candidacy;
        });
        self.member_changed(layers, now, id);
        if is_visible_change || moved {
            self.emit_node(id);
        }
        if source.gossips {
            self.enqueue_update(now, id);
        }
    }

    /// Returns at most `max_count` members on other hosts. Members that are not healthy count only if no
    /// healthy one is there.
    pub(crate) fn others(&self, max_count: usize) -> Others {
        let own = self.ctx.me().address.ip();
        let is_elsewhere = |ip: IpAddr| ip != own && !ip.is_loopback();
        let all = || {
            let others = self.ctx.members.iter().filter(|(id, _)| *id != SELF);
            others.filter(|(_, member)| is_elsewhere(member.address().ip()))
        };
        let healthy = all().filter(|(_, member)| member.is_healthy()).take(max_count);
        let mut addresses: Vec<_> = healthy.map(|(_, member)| member.address()).collect();
        let is_reached = !addresses.is_empty();
        if !is_reached {
            addresses.extend(all().take(max_count).map(|(_, member)| member.address()));
        }
        Others { addresses, is_reached }
    }

    /// Changes this node's address.
    pub(crate) fn move_to(&mut self, now: Time, address: SocketAddr) {
        let Some(before) = self.ctx.members.existing(SELF).map(Member::address) else { return };
        if before == address {
            return;
        }
        self.update_self(now, |me| {
            me.move_to(address);
            // Overrides suspicions that were raised while no member could reach this node.
            me.incarnation = me.incarnation.saturating_add(1);
        });
        self.emit_node(SELF);
        if before.ip().is_loopback() {
            return; // loopback still works, and members that listen only there have not moved
        }
        // Members that had the same IP address run on the same host and have moved as well. Nothing
        // else would tell them, so the nodes of a cluster on one laptop would lose each other. A
        // member with the same port runs on another host, because this process holds the port here.
        let neighbours = self.ctx.members.iter().filter(|(id, member)| {
            let address = member.address();
            *id != SELF && address.ip() == before.ip() && address != before
        });
        let neighbours: Vec<_> =
            neighbours.map(|(id, member)| (id, member.address().port())).collect();
        for (id, port) in neighbours {
            self.relocate(id, SocketAddr::new(address.ip(), port));
            self.emit_node(id);
        }
    }

    /// Updates a member's address and drops the probes of the old one. Returns whether the address
    /// is new.
    pub(super) fn relocate(&mut self, id: MemberId, address: SocketAddr) -> bool {
        if self.ctx.members.get(id).is_none_or(|member| member.is_at(address)) {
            return false;
        }
        self.ctx.members.update(id, |member| member.move_to(address));
        self.forget_probes(id);
        self.probe_soon(id);
        true
    }

    /// Applies a received record about this very process, and refutes a suspicion.
    pub(super) fn apply_to_own_instance(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        me: &MemberRecord,
        record: &MemberRecord,
        source: &mut UpdateSource,
    ) {
        let accuses = matches!(record.status, Status::Suspected | Status::Dead | Status::Left);
        // A node that leaves must not refute its own LEFT.
        if self.leaving.is_some() {
            return;
        }
        if !accuses {
            return self.supersede(now, record);
        }
        if record.status == Status::Dead {
            self.on_declared_dead(layers, now, self.ctx.members.by_short_id(source.speaker));
        }
        if record.status == Status::Left {
            self.refute(now, u32::MAX); // only a new instance overrides LEFT
            return self.send_correction(layers, now, source, SELF);
        }
        if record.incarnation < me.incarnation {
            // The suspicion has an old incarnation. The current one is gossiped again, because the
            // sender may have missed it.
            self.enqueue_update(now, SELF);
        } else {
            self.refute(now, record.incarnation);
            // This node may have been cut off, which would also explain the silence of others.
            self.repeat_last_pings(layers, now);
            self.disputes.on_refutation(&self.ctx, now);
        }
        self.send_correction(layers, now, source, SELF);
    }

    /// Refutes a suspicion of this node that has this incarnation (SWIM, section 4.2).
    fn refute(&mut self, now: Time, incarnation: u32) {
        self.ctx.stats.refutations += 1;
        // Having to refute suggests that this node is slow (Lifeguard).
        self.awareness.worse();
        match incarnation.checked_add(1) {
            Some(next) => {
                self.ctx.members.update(SELF, |me| me.incarnation = next);
            }
            // No higher incarnation exists. A higher generation overrides the suspicion.
            None => self.rise_above(self.ctx.me().identity.generation),
        }
        self.gossip.refuting = true;
        self.enqueue_update(now, SELF);
    }

    /// Raises this node's generation above `generation`, which also changes its short id. The instance id stays.
    pub(crate) fn rise_above(&mut self, generation: u64) {
        self.ctx.members.update(SELF, |me| {
            me.identity.generation = generation.saturating_add(1);
            me.incarnation = 0;
            me.short_id = me.identity.short_id();
        });
    }
}
