//! One map on this node: its inputs, and the role that follows from its record.

use std::mem;
use std::time::Duration;

use super::arguments::{MapCall, check_key, check_operation, check_prefix};
use super::bytes::FramePart;
use super::io::{MapIo, TICK, is_healthy};
use super::packet::{Abilities, FromPrimary, MapPacket};
use super::peers::MapPeers;
use super::primary::Primary;
use super::register::MapRegister;
use super::replica::Replica;
use super::session::Session;
use super::succession::{MapSuccession, PRIMARY_TIMEOUT};
use super::watches::Watches;
use crate::api::error::{Error, Result};
use crate::api::map::{MapOptions, MapReply};
use crate::coordination::map_record::{MapIntent, MapRecord};
use crate::coordination::tasks::registers::Response;
use crate::limits::map::WAITERS;
use crate::support::paged::PagedMap;
use crate::time::Time;
use crate::wire::DecodeError;

/// Time without service after which the node warns, and calls with a shorter timeout fail
/// immediately. It is longer than a failover.
const OUTAGE: Duration = Duration::from_secs(5);

/// Age from which a process that has not called `ready` no longer counts as a script.
const LASTING: Duration = Duration::from_secs(30);

/// The steps of a leave.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub(crate) enum LeaveStage {
    #[default]
    Staying,
    /// The node hands its place in the record over, and still accepts calls.
    Retiring,
    /// It only finishes its open calls.
    Closing,
    /// The time for the handover is nearly over, probably because the register does not respond. The node never leads
    /// again, so that the others can continue without a change of the record.
    Resigned,
}

#[derive(Default)]
pub(super) struct OpenMap {
    pub(super) options: MapOptions,
    /// Whether an adapter uses the map for a framework, as a cache or for rate limits.
    pub(super) is_cache: bool,
    /// Whether the process of that adapter reads from a terminal.
    pub(super) has_terminal: bool,
    pub(super) register: MapRegister,
    pub(super) session: Session,
    pub(super) succession: MapSuccession,
    /// Set while this node is the primary. The session then has a replica.
    primary: Option<Primary>,
    pub(super) peers: MapPeers,
    watches: Watches,
    /// The deadlines of the calls of `ready`, by ticket.
    ready_calls: PagedMap<u64, Time>,
    stage: LeaveStage,
    opened: Time,
    next_tick: Time,
    /// Earliest time of the next search for a relay to a silent primary.
    pub(super) next_route_search: Time,
    /// When the map last worked, was opened, or this process resumed.
    worked_at: Time,
    /// Whether the log has a warning about the current outage.
    has_warned: bool,
    /// Whether this node has named its successor. The rest of the leave is for delivering that.
    has_handed_over: bool,
    /// Whether a call has failed immediately since the last read of the register.
    has_rejected_call: bool,
    /// Number of times that this node has discarded its copy because the map started empty or lost writes.
    pub(super) resets: u64,
    /// Whether an input has arrived since the last step.
    pub(super) is_due: bool,
}

impl OpenMap {
    pub(super) fn opened_at(now: Time, name: &str, options: MapOptions, machine: u64) -> Self {
        let (register, peers) =
            (MapRegister::named(name, options.lease), MapPeers::on_machine(machine));
        Self {
            options,
            register,
            peers,
            opened: now,
            next_tick: now,
            worked_at: now,
            ..Self::default()
        }
    }

    pub(super) const fn is_primary(&self) -> bool {
        self.primary.is_some()
    }

    /// Returns whether this node may become the primary or a backup: it keeps a copy and is not leaving.
    pub(super) fn can_be_listed(&self) -> bool {
        self.options.copy && self.stage == LeaveStage::Staying
    }

    /// Checks and queues a call of the application. Its result follows under `ticket`.
    pub(super) fn begin_call(
        &mut self,
        io: &mut MapIo<'_>,
        ticket: u64,
        call: MapCall<'_>,
    ) -> Result<()> {
        self.check_for_pause(io);
        match call {
            _ if self.stage >= LeaveStage::Closing => Err(has_left()),
            MapCall::Operate { key, operation, timeout } => {
                check_key(key).and_then(|()| check_operation(operation))?;
                self.check_available(io, timeout)?;
                self.session.calls.add_call(ticket, io.now + timeout, Some((key, operation)))
            }
            MapCall::CatchUp { prefix, timeout } => {
                check_prefix(prefix).and_then(|()| self.check_keeps_copy())?;
                self.check_available(io, timeout)?;
                self.session.calls.add_call(ticket, io.now + timeout, None)
            }
            _ if self.watches.len() + self.ready_calls.len() >= WAITERS => {
                let text = format!(
                    "{WAITERS} watches and calls of ready wait for this map, which is the limit"
                );
                Err(Error::busy(text))
            }
            MapCall::Ready { timeout } => {
                self.session.announce_lasting(true);
                self.ready_calls.insert(ticket, io.now + timeout);
                Ok(())
            }
            MapCall::Changes { prefix, cursor } => {
                check_prefix(prefix).and_then(|()| self.check_keeps_copy())?;
                self.watches.add_watch(ticket, prefix, cursor)
            }
        }
    }

    /// Rejects a call immediately during an outage. Each request of the application would otherwise
    /// occupy a worker for the whole timeout.
    fn check_available(&mut self, io: &MapIo<'_>, timeout: Duration) -> Result<()> {
        if let Some(error) = self.register.rejection.as_ref().filter(|_| !self.works(io.now)) {
            self.has_rejected_call = true;
            return Err(error.clone());
        }
        if io.now <= self.worked_at + timeout.max(OUTAGE) {
            return Ok(());
        }
        self.has_rejected_call = true;
        let text = format!("{}; nothing was changed", self.describe(io, "is not available"));
        Err(Error::not_available(text))
    }

    pub(super) fn cancel_wait(&mut self, now: Time, ticket: u64) {
        self.watches.end_call(now, ticket);
        self.ready_calls.remove(&ticket);
    }

    /// Handles a change of the members. Those in `met` may not know that this node has opened the map.
    pub(super) fn review_members(&mut self, io: &mut MapIo<'_>, met: &[u32]) {
        for id in met {
            self.peers.send_status(io, *id, &self.register.record, true);
        }
        self.peers.forget_departed(io);
        if let Some(primary) = &mut self.primary {
            primary.needs_review = true;
        }
    }

    /// Handles a packet about this map from the member with the short id `from`.
    pub(super) fn on_map_packet(
        &mut self,
        io: &mut MapIo<'_>,
        from: u32,
        packet: MapPacket<FramePart>,
    ) -> Result<(), DecodeError> {
        let epoch = self.register.record.epoch;
        let is_from_primary = self.register.record.primary() == Some(from);
        match packet {
            MapPacket::Status { is_request, abilities, machine, record } => {
                let final_log = abilities.has_final_log.then_some(record.epoch);
                self.peers.note_status(io.now, from, machine, final_log);
                if abilities.can_relay && record.epoch == epoch {
                    self.on_relay_offer(io, from);
                }
                self.adopt(io, record);
                if is_request {
                    self.peers.send_status(io, from, &self.register.record, false);
                }
                // The primary drops reports until it has the same record, so the first one may need a retry.
                if is_from_primary && !self.session.is_confirmed() {
                    self.session.probe_primary();
                }
            }
            MapPacket::ToPrimary(report, calls) => {
                let record = &self.register.record;
                if let (Some(primary), Some(replica)) = (&mut self.primary, &self.session.replica)
                    && report.epoch == epoch
                {
                    // The member may have missed the record that lists it.
                    if report.index == 0 && !is_from_primary {
                        let is_unknown = self.peers.machine_of(from).is_none();
                        self.peers.send_status(io, from, record, is_unknown);
                    }
                    primary.on_report(io, from, report, &calls, replica)?;
                } else if from != io.ctx.short_id() {
                    // One of the two has an old record. If it is this node, it asks for the new
                    // one.
                    self.peers.send_status(io, from, record, report.epoch > epoch);
                }
            }
            MapPacket::FromPrimary(head, items) if is_from_primary => {
                if head.state.has_diverged && self.session.is_first_packet(&head) {
                    let what = "has lost writes: the store had lost its record, and an outdated copy took over";
                    self.reset(io, what);
                }
                self.check_capacity(io, &head);
                self.session.on_items(io, head, &items)?;
                if head.state.is_serving {
                    self.worked_at = io.now;
                }
            }
            MapPacket::UnknownSession(session) if is_from_primary => {
                self.session.on_unknown_session(io, session);
            }
            // An earlier primary gets no acknowledgement, so it can complete no call.
            MapPacket::FromPrimary(..) | MapPacket::UnknownSession(_) | MapPacket::Relayed(..) => {}
        }
        Ok(())
    }

    /// Handles the response of the map's register: adopts its record, and updates the remaining lease.
    pub(super) fn on_register_response(&mut self, io: &mut MapIo<'_>, response: Response) {
        self.check_for_pause(io);
        let basis = response.basis;
        let reading = self.register.take_reading(io.now, response);
        if let Some(error) = &self.register.rejection {
            self.session.calls.fail_all(io, error);
            for ticket in mem::take(&mut self.ready_calls).into_keys() {
                io.complete_call(ticket, Err(error.clone()));
            }
        }
        let Some(reading) = reading else { return };
        self.has_rejected_call = false;
        self.adopt(io, reading.record.clone());
        let record = &self.register.record;
        // The rest of the lease says nothing about a newer record that a member has passed on.
        if reading.record.serial != record.serial {
            return;
        }
        self.succession.note_reading(io.now, &reading, io.now.since(self.session.silent_since));
        if let Some(primary) = self.primary.as_mut().filter(|_| reading.is_written) {
            primary.on_renewal(io, basis);
        }
    }

    /// Adopts a record if it is newer than the known one, and takes the role that it gives this
    /// node.
    fn adopt(&mut self, io: &mut MapIo<'_>, record: MapRecord) {
        if !record.is_newer_than(&self.register.record) {
            return;
        }
        let before = mem::replace(&mut self.register.record, record);
        // Generation 0 means that this node knew no record, so it has nothing to discard.
        let has_restarted =
            self.register.record.generation != before.generation && before.generation != 0;
        if has_restarted {
            self.reset(
                io,
                "has started empty, because all of its listed copies were lost or have left",
            );
        }
        let MapRegister { record, name, .. } = &self.register;
        self.succession = MapSuccession::default();
        self.peers.end_poll();
        let leads = record.primary() == Some(io.ctx.short_id());
        let entries = self.session.latest.entries;
        if self.primary.is_some() && record.copies.is_empty() && entries > 0 {
            let text = format!(
                "this node leaves with the last copy of the map {name:?}, so its entries ({entries}) are lost"
            );
            io.ctx.warn(text);
        }
        // Members learn the record from the new or the old primary, without reading the register.
        if leads || self.primary.is_some() {
            self.peers.send_status_to_all(io, record, false);
        }
        if record.epoch != before.epoch {
            io.out.relays.retain(|(map, _), _| *map != io.map);
            // An earlier takeover can succeed after the resignation. The others have stopped
            // waiting for this copy by then, so it may lack committed changes.
            let leads = leads && self.stage != LeaveStage::Resigned;
            let clock = self.session.map_clock(io.now).unwrap_or(Time::ZERO);
            self.primary = leads.then(|| {
                io.ctx.info(format!("{} is the primary of the map {name:?}", io.local.label));
                let replica = self
                    .session
                    .replica
                    .get_or_insert_with(|| Replica::empty_at(record.generation, 0));
                let mut primary = Primary::promote(io.now, clock, record, self.options, replica);
                // A handover keeps the serial, because it has not passed the register.
                if record.serial == before.serial {
                    primary.inherit_lease(self.session.latest.lease_end);
                }
                primary
            });
            self.session.follow_primary(
                io,
                record.primary(),
                record.epoch,
                self.options.copy && !leads,
            );
        }
        self.review_members(io, &[]);
    }

    /// Warns once for each session if a failover to this node would change the capacity of the map.
    fn check_capacity(&self, io: &mut MapIo<'_>, head: &FromPrimary) {
        let (own, other, name) = (self.options.max_bytes, head.max_bytes, &self.register.name);
        if own != other && self.session.is_first_packet(head) && self.can_be_listed() {
            let text = format!(
                "the map {name:?} has max_bytes {other}, but will have {own} if this process becomes its primary"
            );
            io.ctx.warn(text);
        }
    }

    /// Discards the local copy and fails the writes in flight, because the map's history has ended.
    /// `what` completes the warning.
    fn reset(&mut self, io: &mut MapIo<'_>, what: &str) {
        let text = format!("the map {:?} {what}", self.register.name);
        self.session.calls.fail_sent_writes(io, &text);
        self.session.forget_generation(io);
        self.resets += 1;
        io.ctx.warn(text);
    }

    /// Does all work that is due: timers, the session, the calls of a primary, requests to the register, and watches.
    pub(super) fn step(&mut self, io: &mut MapIo<'_>) {
        self.check_for_pause(io);
        while io.has_come(self.next_tick) {
            self.tick(io);
        }
        while io.has_come(self.session.calls.next_timeout) {
            let why = self.describe(io, "has not responded in time");
            self.session.calls.fail_overdue(io, &why);
        }
        if self.stage == LeaveStage::Resigned {
            self.resign(io);
        }
        let abilities =
            Abilities { can_relay: self.can_relay(io), has_final_log: self.session.has_final_log };
        self.peers.set_abilities(io, &self.register.record, abilities);
        self.session.send_report(io);
        if let Some((primary, replica)) = self.primary.as_mut().zip(self.session.replica.as_mut()) {
            primary.is_cache = self.is_cache;
            primary.serve_calls(
                io,
                replica,
                &self.register,
                &self.peers,
                self.stage != LeaveStage::Staying,
            );
        }
        if self.register.accepts_request(io)
            && let Some(intent) = self.intent(io)
        {
            let last_version = self.session.replica.as_ref().map_or(0, Replica::last_version);
            let ignores_recovery =
                self.primary.as_ref().is_some_and(|primary| primary.leaves_as_last(io.now));
            self.register.propose(io, intent, last_version, ignores_recovery);
        }
        if let Some((replica, clock)) =
            self.session.replica.as_ref().zip(self.session.map_clock(io.now))
        {
            // A copy that has diverged is reset within one generation, and watches must notice
            // that.
            let generation = self.register.record.generation + self.resets;
            self.watches.report_changes(io, replica, generation, clock);
        }
        if !self.ready_calls.is_empty() {
            self.complete_ready_calls(io);
        }
    }

    /// Gives up this node's place without the register: a primary names its successor, and a backup
    /// reports that commits need not wait for it.
    fn resign(&mut self, io: &mut MapIo<'_>) {
        let handover =
            self.primary.as_mut().and_then(|primary| primary.resign_from(io, &self.register));
        if let Some(record) = handover {
            self.adopt(io, record);
            self.has_handed_over = true;
        }
        // The primary stops waiting for a copy that has resigned. That is safe only if no undecided
        // proposal of this node can still add a copy or remove a running one.
        if self.register.keeps_running_copies(io.ctx) {
            self.session.announce_resignation();
        }
    }

    /// Completes the calls of `ready` that have succeeded or timed out.
    fn complete_ready_calls(&mut self, io: &mut MapIo<'_>) {
        let is_ready =
            self.works(io.now) && self.session.latest.state.is_ready && !self.session.is_loading();
        for (ticket, deadline) in mem::take(&mut self.ready_calls) {
            if is_ready {
                io.complete_call(ticket, Ok(MapReply::Ready));
            } else if io.has_come(deadline) {
                io.complete_call(ticket, Err(Error::timeout(self.describe(io, "is not ready"))));
            } else {
                self.ready_calls.insert(ticket, deadline);
            }
        }
    }

    /// Notices a pause of this process by a late tick. The pause must not count as silence of the
    /// others, or as an outage of the map.
    fn check_for_pause(&mut self, io: &MapIo<'_>) {
        if io.now <= self.next_tick + TICK {
            return;
        }
        (self.next_tick, self.worked_at, self.session.silent_since) = (io.now, io.now, io.now);
        if let Some(primary) = &mut self.primary {
            primary.restart_member_timeouts(io.now);
        }
        self.peers.end_poll();
    }

    /// Does the periodic work: heartbeats, probes of a silent primary, and warnings about an
    /// outage.
    fn tick(&mut self, io: &mut MapIo<'_>) {
        // All maps of a node tick together, which saves wake-ups and packets.
        self.next_tick = Time((io.now.0 + 1).next_multiple_of(TICK.as_micros() as u64));
        self.peers.forget_departed(io);
        if io.now >= self.opened + LASTING {
            // A shell also lasts, but its user can suspend it.
            self.session.announce_lasting(self.is_cache && !self.has_terminal);
        }
        self.register.check_open_request(io);
        self.review_routes(io);
        if let Some(primary) = &mut self.primary {
            primary.begin_heartbeat(io.now, &self.register);
        }
        if let Some((clock, replica)) =
            self.session.map_clock(io.now).zip(self.session.replica.as_mut())
        {
            replica.expire_results(clock);
        }
        // The primary sends a heartbeat in each tick, so two ticks of silence suggest a lost packet.
        if !self.session.is_confirmed() || io.now >= self.session.silent_since + 2 * TICK {
            self.session.probe_primary();
        }
        if self.works(io.now) && mem::take(&mut self.has_warned) {
            io.ctx.info(format!("the map {:?} is available", self.register.name));
        } else if io.now > self.worked_at + OUTAGE && !mem::replace(&mut self.has_warned, true) {
            io.ctx.warn(self.describe(io, "is not available"));
        }
    }

    /// Returns the request to the register that is due for this node's role: primary, backup, or
    /// neither.
    fn intent(&mut self, io: &mut MapIo<'_>) -> Option<MapIntent> {
        let (record, is_idle) = (&self.register.record, self.session.calls.len() == 0);
        let is_listed = record.lists(io.ctx.short_id());
        // Only a listed copy, or one with the final log, is known to have all committed changes.
        let may_lead = is_listed || self.session.has_final_log;
        if let Some(replica) = self.session.replica.as_ref().filter(|_| may_lead) {
            let may_release = self.stage >= LeaveStage::Closing && is_idle;
            return match &mut self.primary {
                Some(primary) => primary.next_intent(
                    io,
                    record,
                    &mut self.peers,
                    replica.committed(),
                    may_release,
                ),
                None if self.stage == LeaveStage::Resigned => None,
                None => self.succession.takeover(io, record, &self.session, &mut self.peers),
            };
        }
        self.intent_without_role(io, is_listed, is_idle)
    }

    /// Returns the request of a node that may not continue this generation. While it needs the map
    /// and reaches no primary, it reads the register, and starts the map empty once that is safe.
    fn intent_without_role(
        &mut self,
        io: &mut MapIo<'_>,
        is_listed: bool,
        is_idle: bool,
    ) -> Option<MapIntent> {
        let record = &self.register.record;
        let has_primary = io.now < self.session.silent_since + PRIMARY_TIMEOUT
            && record.primary().is_some_and(|id| is_healthy(io.ctx, id));
        // During an outage, calls fail before they are queued, but they still show that the map is needed.
        let needs_map = !is_idle
            || self.has_rejected_call
            || !self.ready_calls.is_empty()
            || self.can_be_listed();
        if !is_listed && has_primary {
            // A failover is usually over by then, so it does not make all members connect to the store.
            self.succession.next_read = io.now + PRIMARY_TIMEOUT;
        }
        // A copy that is listed, but has lost its entries, must let the map continue without it.
        if !is_listed && (has_primary || !needs_map) {
            return None;
        }
        // The new primary must keep a copy. It must not replace a map that a member can continue from the final log.
        let may_restart = self.can_be_listed() && !self.peers.has_successor(io, record.epoch);
        if may_restart && let Some(restart) = self.succession.restart(io, record) {
            return Some(restart);
        }
        io.has_come(self.succession.next_read).then_some(MapIntent::Read)
    }

    /// Enters this stage of the leave. Returns whether the leave must still wait for this map.
    pub(super) fn advance_leave(&mut self, io: &MapIo<'_>, stage: LeaveStage) -> bool {
        if self.stage < stage {
            self.stage = stage;
            self.session.announce_leave();
        }
        // A restart that is under way would list this node, which must then release the map.
        self.register.record.lists(io.ctx.short_id())
            || self.has_handed_over
            || self.register.is_restarting()
            || self.session.calls.len() > 0
    }

    /// Fails all calls, because the node has left.
    pub(super) fn end_map(mut self, io: &mut MapIo<'_>) {
        if self.primary.is_some_and(|primary| {
            primary.expects_successor(io, &self.peers) && !primary.has_passed_log_on(io)
        }) {
            let text = format!(
                "this node has left before it could hand over the map {:?}, which is lost unless a backup stays. Let new replicas wait for the map's ready, or \
                 give leave a longer timeout",
                self.register.name
            );
            io.ctx.warn(text);
        }
        self.session.calls.fail_all(io, &has_left());
        self.session.forget_generation(io);
        for ticket in self.watches.into_tickets().chain(self.ready_calls.into_keys()) {
            io.complete_call(ticket, Err(has_left()));
        }
    }
}

pub(crate) fn has_left() -> Error {
    Error::closed_because("this node has left the cluster and its maps")
}
