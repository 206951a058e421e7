//! Merging received member records into the table.
//!
//! Records of one name are ordered by instance (generation, then instance id), then by incarnation,
//! then by status: LEFT overrides DEAD, DEAD overrides SUSPECTED, SUSPECTED overrides ALIVE. Only
//! the member itself raises its incarnation and reports LEFT. This node checks a DEAD record of
//! another member before it accepts it.

use std::cmp::Ordering;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use super::Membership;
use super::layers::{Layers, MembershipEvent};
use super::members::{HeadStart, Member, MemberId, SELF, public_status};
use crate::api::event::Event;
use crate::api::node::NodeStatus;
use crate::limits;
use crate::support::invariant::Invariant;
use crate::time::Time;
use crate::timers::MembershipTimer;
use crate::wire::{Identity, MemberRecord, Status};

/// How far another node's generation, a wall clock time, may be ahead of this node's clock: 139
/// years.
const MAX_CLOCK_LEAD_MILLIS: u64 = 1 << 42;

/// Where a member record came from.
#[derive(Clone, Copy, Debug)]
pub(crate) struct UpdateSource {
    /// Address of the sender if a correction can be sent there. One datagram causes at most one correction,
    /// because its source address may be forged.
    pub(super) reply_to: Option<SocketAddr>,
    /// Short id of the sender. A record that a member sends about itself removes its tombstone.
    pub(super) speaker: u32,
    /// Whether new information is gossiped. A joining node does not gossip what it learns from the
    /// members that were there before it.
    pub(super) gossips: bool,
}

impl UpdateSource {
    /// Returns the source of a record that `speaker` has sent over TCP.
    pub(crate) const fn stream(speaker: u32) -> Self {
        Self { reply_to: None, speaker, gossips: true }
    }
}

/// Orders the instances of one name: the higher one replaces the lower one.
pub(super) fn instance_rank(identity: &Identity) -> (u64, u64) {
    (identity.generation, identity.instance)
}

/// Returns whether a record reports that an instance is DEAD or LEFT, and comes from another node.
fn is_exit_reported_by_other(record: &MemberRecord, speaker: u32) -> bool {
    matches!(record.status, Status::Dead | Status::Left) && speaker != record.identity.short_id()
}

impl Membership {
    /// Applies a received member record, as far as it is newer than the table.
    pub(crate) fn apply_update(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        record: &MemberRecord,
        mut source: UpdateSource,
    ) {
        self.apply_next_update(layers, now, record, &mut source);
    }

    /// Applies one of several records of a datagram. They share `source`, so that the datagram
    /// causes at most one correction.
    pub(super) fn apply_next_update(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        record: &MemberRecord,
        source: &mut UpdateSource,
    ) {
        if !self.is_plausible(now, &record.identity) {
            return;
        }
        if self.ctx.members.get(SELF).is_some_and(|me| me.identity.name == record.identity.name) {
            return self.apply_to_self(layers, now, record, source);
        }
        if record.status == Status::Unknown
            || !is_usable(record.address)
            || self.defers_member(now, record)
        {
            return;
        }
        let Some(id) = self.ctx.members.by_name(&record.identity.name) else {
            return self.add_new_member(layers, now, record, *source);
        };
        let Some(member) = self.ctx.members.existing(id) else { return };
        match instance_rank(&record.identity).cmp(&instance_rank(&member.identity)) {
            Ordering::Less => self.handle_older_instance(layers, now, id, record, source),
            // A wall clock that was set back gives a new process a lower generation than one that
            // has ended. The end of that earlier process must not end the running one, which soon
            // learns that it must raise its generation. If the running one is really the older
            // process, its own failed probes will show it.
            Ordering::Greater
                if member.is_healthy() && is_exit_reported_by_other(record, source.speaker) => {}
            // A member that has restarted with an outdated version stays out, like a new one.
            Ordering::Greater if self.outdated.contains(&record.identity) => {}
            Ordering::Greater => self.replace_instance(layers, now, id, record, *source),
            Ordering::Equal => {
                // A member sets its last tags before it departs, and only a healthy one has `node` events.
                if !record.status.is_healthy() && self.shows_new_tags(id, record) {
                    self.take_tags(layers, now, id, record, source);
                }
                self.apply_to_known_member(layers, now, id, record, source);
                self.take_tags(layers, now, id, record, source);
            }
        }
    }

    /// Handles a record of an older instance than the one in the table. It may be a running process
    /// whose clock was set back, which must learn which generation it has to exceed.
    fn handle_older_instance(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        id: MemberId,
        record: &MemberRecord,
        source: &mut UpdateSource,
    ) {
        // The record of a lost member is not gossiped, and no table has it.
        let is_lost = self.ctx.members.get(id).is_some_and(|member| member.lost);
        if is_lost && record.status == Status::Alive {
            self.ctx.members.update(id, |member| member.lost = false);
        }
        self.correct_accusation(layers, now, id, record, source);
        // The process must also learn of a later instance that has exited. Other members ignore the
        // process, and across datacenters few probe dead members.
        let has_ended = self.ctx.members.get(id).is_some_and(|member| !member.is_healthy());
        if source.reply_to.is_none() && record.status == Status::Alive && has_ended {
            self.send_update(layers, now, record.address, id);
        }
    }

    /// Returns false, and counts the record, if a generation is in the far future. Such a node could
    /// never be replaced, and its name would be blocked. The bound moves with time, so the real node
    /// overrides even a false record just below it.
    pub(super) fn is_plausible(&mut self, now: Time, identity: &Identity) -> bool {
        let is_in_far_future =
            identity.generation > self.ctx.wall_millis(now).saturating_add(MAX_CLOCK_LEAD_MILLIS);
        self.ctx.stats.dropped_malformed += u64::from(is_in_far_future);
        !is_in_far_future
    }

    /// Adds a member that is not in the table. DEAD and LEFT records of unknown names are ignored.
    fn add_new_member(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        record: &MemberRecord,
        source: UpdateSource,
    ) {
        let healthy = record.status.is_healthy();
        let is_own_record = record.identity.short_id() == source.speaker;
        // A tombstone blocks gossip about a removed member, but not the member itself.
        let has_tombstone = !is_own_record
            && (self.ctx.members.has_tombstone(&record.identity, now)
                || self.forgotten.covers(now, &record.identity, record.incarnation));
        if has_tombstone && healthy && record.datacenter != self.ctx.settings.datacenter {
            // A record from the member itself would remove the tombstone, but members of other
            // datacenters do not send theirs here.
            self.ask_unknown_sender(layers.admission(), now, record.address);
        }
        let is_excluded = has_tombstone || self.outdated.contains(&record.identity);
        if !healthy || is_excluded || !self.admit(layers, now, record, source) {
            return;
        }
        let mut member = self.new_member(now, record);
        // A suspected member enters as ALIVE. Its suspicion is applied below, like any other.
        member.status = Status::Alive;
        layers.on_event(self, now, MembershipEvent::Joining(member.short_id));
        let id = self.ctx.members.insert(member);
        self.forgotten.remove(&record.identity.name);
        self.descriptions.on_new_member(&mut self.ctx, now);
        self.replace_placeholders(id);
        self.probe_soon(id);
        self.probe_shared_address(layers, now, record.address);
        self.emit_status(layers, now, id, NodeStatus::Unknown);
        self.member_changed(layers, now, id);
        self.spread_join(now, id, source.gossips);
        if record.status == Status::Suspected {
            self.learn_suspicion(layers, now, id, record.witnesses, record.source);
        }
    }

    /// Returns whether the table has capacity for another member and the rate limit allows it. The
    /// table that a joining node asked for is not rate-limited: it would receive the missing
    /// members as updates later and gossip all of them.
    fn admit(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        record: &MemberRecord,
        source: UpdateSource,
    ) -> bool {
        let full = self.ctx.members.len() >= self.ctx.settings.max_members as usize;
        let has_capacity = !full || self.evict(layers, now);
        let is_first_table = !source.gossips;
        if !has_capacity {
            self.warn_of_full_table(now, record);
        }
        if !has_capacity || !(is_first_table || self.discovery.admissions.take(now)) {
            self.ctx.stats.members_refused += 1;
            return false;
        }
        true
    }

    /// Removes the DEAD or LEFT member that has been silent for longest. Returns false if there is
    /// none.
    fn evict(&mut self, layers: &mut impl Layers, now: Time) -> bool {
        let gone =
            self.ctx.members.iter().filter(|(id, member)| *id != SELF && !member.is_healthy());
        let Some((id, _)) = gone.min_by_key(|(_, member)| member.heard) else {
            return false;
        };
        self.remove_with_tombstone(layers, now, id);
        true
    }

    /// Creates the table entry for a record.
    fn new_member(&self, now: Time, record: &MemberRecord) -> Member {
        let mut member = Member::of(record, now, self.ctx.wall_millis(now));
        if record.source != 0 {
            member.stated_by(record.source, Some(self.ctx.members.name_of(record.source)));
        }
        member
    }

    /// Replaces a member's instance by a newer one. The earlier process has ended, whatever its
    /// status was.
    fn replace_instance(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        id: MemberId,
        record: &MemberRecord,
        mut source: UpdateSource,
    ) {
        let Some(old) = self.ctx.members.existing(id) else { return };
        debug_assert_ne!(id, SELF, "no record replaces the local node");
        let (old_status, old_address) = (public_status(old.status), old.address());
        let old_start = (old.healthy_since, old.head_start);
        // The process has only raised its generation, to override an earlier instance. It keeps
        // running.
        let is_same_process = old.identity.instance == record.identity.instance;
        self.absence.note_removal(old, now);
        // The old process may have run and broadcast behind a cut.
        if !old.has_exited() {
            self.absence.replaced = self.absence.replaced.max(self.separated_since(id));
        }
        // The application sees the old process die before the new one appears. A member that has
        // left keeps its earlier time of departure: a later one would give its successor a needless
        // `lagged`.
        if !is_same_process && old_status != NodeStatus::Left {
            if old_status.is_healthy() {
                self.set_status(layers, now, id, Status::Dead, old.incarnation, 0);
                self.emit_status(layers, now, id, old_status);
            }
            self.ctx.last_departure = now;
        }
        if let Some(channel) = &mut self.channel {
            channel.on_new_process(record.address);
        }
        self.forget_probes(id);
        let mut fresh = self.new_member(now, record);
        if is_same_process {
            (fresh.healthy_since, fresh.head_start) = old_start;
        }
        layers.on_event(self, now, MembershipEvent::Joining(fresh.short_id));
        fresh.status = Status::Alive;
        fresh.stated_by(0, None);
        let before = self.ctx.members.status_of(id).map_or(NodeStatus::Dead, public_status);
        self.ctx.members.update(id, |member| *member = fresh);
        self.descriptions.on_new_member(&mut self.ctx, now);
        self.member_changed(layers, now, id);
        self.repeat_pings(now, id);
        self.probe_shared_address(layers, now, record.address);
        self.replace_placeholders(id);
        self.probe_soon(id);
        self.emit_status(layers, now, id, before);
        if old_address != record.address {
            self.emit_node(id);
        }
        if source.gossips {
            self.enqueue_update(now, id);
        }
        if record.status != Status::Alive {
            self.apply_to_known_member(layers, now, id, record, &mut source);
        }
    }

    /// Applies a record of the instance that is in the table.
    fn apply_to_known_member(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        id: MemberId,
        record: &MemberRecord,
        source: &mut UpdateSource,
    ) {
        let Some(member) = self.ctx.members.existing(id) else { return };
        let (status, incarnation) = (member.status, member.incarnation);
        if record.incarnation < incarnation {
            return self.correct_accusation(layers, now, id, record, source);
        }
        let has_higher_incarnation = record.incarnation > incarnation;
        match record.status {
            Status::Unknown => {}
            Status::Alive => {
                // Only a higher incarnation refutes, and LEFT is final for an instance.
                if has_higher_incarnation && status != Status::Left {
                    self.accept_alive(layers, now, id, record, *source);
                } else if self.is_restored_by_record(id) {
                    // The loss of its datacenter accused nobody, so the member has not refuted.
                    self.restore(layers, now, id);
                    self.enqueue_update(now, id);
                }
            }
            Status::Suspected => {
                if status.is_healthy() {
                    self.ctx.members.update(id, |member| member.incarnation = record.incarnation);
                    self.learn_suspicion(layers, now, id, record.witnesses, record.source);
                } else if has_higher_incarnation && status == Status::Dead {
                    // The member has refuted its death and is suspected again.
                    self.accept_alive(layers, now, id, record, *source);
                    self.learn_suspicion(layers, now, id, record.witnesses, record.source);
                }
            }
            Status::Dead => self.apply_death(layers, now, id, record),
            Status::Left => {
                if status != Status::Left {
                    self.accept_left(layers, now, id, record);
                }
            }
        }
    }

    /// Applies a record with which a member refutes a suspicion or its death.
    fn accept_alive(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        id: MemberId,
        record: &MemberRecord,
        source: UpdateSource,
    ) {
        let Some(member) = self.ctx.members.existing(id) else { return };
        debug_assert_ne!(member.status, Status::Left, "an instance that has left never returns");
        let (before, datacenter) = (public_status(member.status), member.datacenter);
        let (since, separated) = (member.since, self.separated_since(id));
        // A record with older tags can have an outdated address.
        let moved = !self.is_behind(id, record) && self.relocate(id, record.address);
        let changed = moved || datacenter != record.datacenter;
        // This precedes `note_reconnected`, after which no member is the first one back.
        if before == NodeStatus::Dead {
            let is_finder = self.has_found(id);
            self.exchange_after_return(layers.admission(), now, id, is_finder);
        }
        self.set_status(layers, now, id, Status::Alive, record.incarnation, 0);
        self.ctx.members.update(id, |member| member.datacenter = record.datacenter);
        self.note_return(layers, now, id, separated);
        if before == NodeStatus::Suspected {
            self.probing.flaps.note(now, id);
        }
        if before == NodeStatus::Dead {
            self.ctx.members.update(id, |member| member.timeouts = 0); // they count the outage
            self.replace_placeholders(id);
            self.probe_soon(id);
            self.note_reconnected(now);
        }
        self.emit_status(layers, now, id, before);
        if changed {
            self.emit_node(id);
        }
        if source.gossips {
            self.enqueue_update(now, id);
        }
        if before == NodeStatus::Dead {
            self.ping_stragglers(layers, now, since);
        }
    }

    /// Applies a member's LEFT. Messaging can postpone the event until the member's last broadcasts
    /// have arrived.
    fn accept_left(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        id: MemberId,
        record: &MemberRecord,
    ) {
        let before = self.ctx.members.status_of(id).map_or(NodeStatus::Unknown, public_status);
        if let Some(since) = self.separated_since(id) {
            // The member has run behind a cut, and will send no tally that could show a loss.
            self.report_absence(layers, now, since);
        }
        self.set_status(layers, now, id, Status::Left, record.incarnation, 0);
        self.ctx.last_departure = now;
        if !layers.postpones_leave(self, now, id, before) {
            self.emit_status(layers, now, id, before);
        }
        self.enqueue_update(now, id);
        self.ctx.timers.arm_once(now + limits::LEFT_LISTED, MembershipTimer::Reap);
        self.check_leave_progress(layers, now);
    }

    /// Tells the sender of an outdated suspicion or death that the member is alive, so that the
    /// member itself need not.
    fn correct_accusation(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        id: MemberId,
        record: &MemberRecord,
        source: &mut UpdateSource,
    ) {
        if record.status.is_accusation() && self.ctx.members.get(id).is_some_and(Member::is_healthy)
        {
            self.send_correction(layers, now, source, id);
        }
    }

    /// Sends this node's record of a member to the sender of an outdated one, if `source` allows it.
    pub(super) fn send_correction(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        source: &mut UpdateSource,
        about: MemberId,
    ) {
        if let Some(to) = source.reply_to.take() {
            self.send_update(layers, now, to, about);
        }
    }

    /// Sets a member's status and handles everything that follows from it, except for the event and
    /// the gossip, which the caller adds.
    pub(super) fn set_status(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        id: MemberId,
        status: Status,
        incarnation: u32,
        source: u32,
    ) {
        self.tcp_probes.refused.remove(&id);
        if status.is_accusation() {
            self.absence.last_loss = Some(now);
        }
        let wall = self.ctx.wall_millis(now);
        let source_name = (source != 0).then(|| self.ctx.members.name_of(source));
        self.ctx.members.update(id, |member| {
            // A member that returns starts a new healthy period.
            if !member.is_healthy() {
                (member.healthy_since, member.head_start) = (now, HeadStart::RETURNED);
            }
            debug_assert!(incarnation >= member.incarnation, "an incarnation never falls");
            member.status = status;
            member.incarnation = incarnation;
            member.since = now;
            member.timestamp_millis = wall;
            // A dead member keeps its witnesses: others that learn of the death check it with them.
            if !status.is_accusation() {
                member.clear();
            }
            member.stated_by(source, source_name);
            member.end_retries();
            member.lost = false;
        });
        if status == Status::Dead {
            self.plan_retry(now, id);
            self.plan_session_removal(now, id);
        }
        self.follow_member(now, id);
        layers.on_event(self, now, MembershipEvent::StatusChanged(id, status));
    }

    /// Reports that the process or the record of a member has changed.
    pub(super) fn member_changed(&mut self, layers: &mut impl Layers, now: Time, id: MemberId) {
        self.follow_member(now, id);
        layers.on_event(self, now, MembershipEvent::RecordChanged(id));
    }

    /// Updates the state that is derived from a member's record: its roles and its exit mark.
    fn follow_member(&mut self, now: Time, id: MemberId) {
        self.ctx.follow_roles(now, id);
        self.follow_exit_mark(now, id);
    }

    /// Publishes a change of a member's status that the table already contains.
    pub(super) fn emit_status(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        id: MemberId,
        previous: NodeStatus,
    ) {
        layers.on_event(self, now, MembershipEvent::Publishing(id));
        let Some(node) = self.ctx.node(id).invariant("only a member has a status") else { return };
        let (status, source) = (node.status, Arc::clone(&node.status_source));
        if status != previous {
            self.emit_datacenter_change(id);
            self.ctx.emit(Event::Status { node, status, previous, source });
        }
        if self.ctx.members.get(id).is_some_and(|member| member.has_unreported_change) {
            self.emit_node(id);
        }
    }

    /// Publishes a change of a member's description. The event for a member that is dead or has
    /// left would add it to an application's table again, so it is postponed until the member returns.
    pub(super) fn emit_node(&mut self, id: MemberId) {
        let Some(member) = self.ctx.members.get(id) else { return };
        let is_postponed = !member.is_healthy();
        if member.has_unreported_change != is_postponed {
            self.ctx.members.update(id, |member| member.has_unreported_change = is_postponed);
        }
        if !is_postponed && let Some(node) = self.ctx.node(id) {
            self.ctx.emit(Event::Node { node });
        }
    }

    /// Gossips a member's record, as often as the size of the cluster requires.
    pub(super) fn enqueue_update(&mut self, now: Time, id: MemberId) {
        let times = self.retransmits();
        self.ctx.updates.begin(id, times);
        self.enqueue_across(id);
        self.ctx.members.mark(id);
        self.ctx.schedule_gossip(now);
    }
}

/// Returns whether a member can have this address.
pub(super) fn is_usable(address: SocketAddr) -> bool {
    let ip = address.ip();
    let broadcast = ip == IpAddr::V4(std::net::Ipv4Addr::BROADCAST);
    address.port() != 0 && !ip.is_unspecified() && !ip.is_multicast() && !broadcast
}
