//! A member's side of its session with the primary: it sends calls and acknowledgements, and keeps the copy.

use super::bytes::Body;
use super::calls::OpenCalls;
use super::change::{CallOutcome, LoggedChange, WriteResult};
use super::io::MapIo;
use super::packet::{FromPrimary, MapPacket, PrimaryReport, ToPrimary, item};
use super::replica::Replica;
use super::row::Row;
use crate::limits::map::BACKLOG_BYTES;
use crate::time::Time;
use crate::wire::DecodeError;
use crate::wire::fields::Reader;
use std::mem;

/// The map's clock at a local time.
#[derive(Clone, Copy)]
struct ClockSample {
    clock: Time,
    at: Time,
}

#[derive(Default)]
pub(super) struct Session {
    /// A complete copy. The primary writes to its own directly.
    pub(super) replica: Option<Replica>,
    /// The copy that a snapshot is building.
    loading: Option<Replica>,
    /// The calls that have their responses, and wait for that copy.
    postponed: Vec<u64>,
    pub(super) calls: OpenCalls,
    primary: Option<u32>,
    /// The head of the next packet to the primary.
    report: ToPrimary,
    /// Whether a packet must be sent even without calls.
    owes_report: bool,
    /// The version of the last change that this session has brought.
    position: u64,
    /// The last packet of the primary.
    pub(super) latest: FromPrimary,
    /// Since when this node has waited for the next packet.
    pub(super) silent_since: Time,
    sample: Option<ClockSample>,
    /// Whether the primary has resigned and sent its whole log. This node may then take over even if it is not listed.
    pub(super) has_final_log: bool,
}

impl Session {
    /// Returns a lower bound of the map's clock, or `None` before the first packet of this generation.
    pub(super) fn map_clock(&self, now: Time) -> Option<Time> {
        let ClockSample { clock, at } = self.sample?;
        let elapsed = now.0.saturating_sub(at.0);
        let max_drift = elapsed / 1000; // the local clock may be faster than the primary's
        Some(Time(clock.0 + elapsed - max_drift))
    }

    pub(super) const fn is_loading(&self) -> bool {
        self.loading.is_some()
    }

    /// Returns whether the primary has responded in the present session.
    pub(super) const fn is_confirmed(&self) -> bool {
        self.latest.session == self.report.session
    }

    /// Returns whether this is the primary's first packet in the present session.
    pub(super) const fn is_first_packet(&self, head: &FromPrimary) -> bool {
        head.session == self.report.session && !self.is_confirmed()
    }

    /// Discards the copy and the map's clock, because the map was reset.
    pub(super) fn forget_generation(&mut self, io: &mut MapIo<'_>) {
        discard(io, self.replica.take());
        (self.sample, self.latest, self.has_final_log) = (None, FromPrimary::default(), false);
    }

    /// Ends the current session, and begins one with the primary of a new epoch.
    pub(super) fn follow_primary(
        &mut self,
        io: &mut MapIo<'_>,
        primary: Option<u32>,
        epoch: u64,
        wants_copy: bool,
    ) {
        (self.primary, self.silent_since) = (primary, io.now);
        (self.has_final_log, self.report.has_resigned) = (false, false);
        self.report.epoch = epoch;
        (self.report.wants_copy, self.report.reads_own_copy) = (wants_copy, wants_copy);
        self.restart_session(io);
    }

    /// Begins a new session with the same primary, and sends all open calls again.
    fn restart_session(&mut self, io: &mut MapIo<'_>) {
        discard(io, self.loading.take());
        let session = self.report.session + 1;
        self.report = ToPrimary { session, index: 0, received_bytes: 0, round: 0, ..self.report };
        // Uncommitted changes may differ from those of this primary, so it sends them again. They
        // stay in the log meanwhile, because an earlier primary may have committed them.
        self.position =
            self.replica.as_ref().filter(|_| self.report.wants_copy).map_or(0, Replica::committed);
        self.report.first_epoch =
            self.replica.as_ref().map_or(0, |replica| replica.epoch_at(self.position));
        (self.owes_report, self.latest.state) = (true, PrimaryReport::default());
        self.postponed.clear();
        self.calls.send_all_again();
    }

    /// Begins a new session if the primary has rejected the present one.
    pub(super) fn on_unknown_session(&mut self, io: &mut MapIo<'_>, session: u64) {
        if session == self.report.session {
            self.restart_session(io);
        }
    }

    /// Sends a packet even without news, which shows the primary whether earlier ones were lost.
    pub(super) const fn probe_primary(&mut self) {
        self.owes_report = true;
    }

    /// Reports to the primary that this process is no short script, and optionally that it is a
    /// server.
    pub(super) const fn announce_lasting(&mut self, is_server: bool) {
        self.owes_report |= !self.report.is_lasting || (is_server && !self.report.is_server);
        self.report.is_lasting = true;
        self.report.is_server |= is_server;
    }

    /// Returns whether this node is ready to be a backup, and the primary has not confirmed its
    /// place.
    pub(super) const fn awaits_listing(&self) -> bool {
        self.report.is_lasting && !self.latest.state.is_ready
    }

    pub(super) const fn announce_leave(&mut self) {
        (self.report.is_leaving, self.owes_report) = (true, true);
    }

    pub(super) const fn announce_resignation(&mut self) {
        self.owes_report |= !mem::replace(&mut self.report.has_resigned, true);
    }

    /// Sends the unsent calls and the acknowledgement to the primary, if either is due.
    pub(super) fn send_report(&mut self, io: &mut MapIo<'_>) {
        let Some(primary) = self.primary else { return };
        // The deadlines of calls are in the map's clock, so they wait for the primary's first
        // packet.
        let calls = match self.map_clock(io.now) {
            Some(clock) => self.calls.take_unsent(io, clock),
            None => Body::default(),
        };
        if mem::take(&mut self.owes_report) || !calls.is_empty() {
            // A copy with half a snapshot could not take over, so it acknowledges no change.
            self.report.matched = if self.is_loading() { 0 } else { self.position };
            io.send_packet(primary, &MapPacket::ToPrimary(self.report, calls));
            (self.report.index, self.report.first_epoch) = (self.report.index + 1, 0);
        }
    }

    /// Applies a packet of the primary. A gap or a malformed item begins a new session.
    pub(super) fn on_items(
        &mut self,
        io: &mut MapIo<'_>,
        head: FromPrimary,
        items: &[u8],
    ) -> Result<(), DecodeError> {
        if head.session != self.report.session {
            return Ok(());
        }
        // A packet was lost, or overtaken on another route.
        if head.offset != self.report.received_bytes {
            self.restart_session(io);
            return Ok(());
        }
        // A delayed packet must not set the clock back.
        if self.map_clock(io.now).is_none_or(|estimate| estimate < head.clock) {
            self.sample = Some(ClockSample { clock: head.clock, at: io.now });
        }
        (self.latest, self.silent_since) = (head, io.now);
        let mut fields = Reader::new(items);
        while let Ok(kind) = fields.u8() {
            self.apply_item(io, kind, &mut fields).inspect_err(|_| self.restart_session(io))?;
        }
        self.report.received_bytes += items.len() as u64;
        self.report.round = head.round;
        self.owes_report |= head.wants_ack;
        Ok(())
    }

    /// Completes a call. One that waits for the local copy is postponed until the snapshot has
    /// ended.
    fn on_response(&mut self, io: &mut MapIo<'_>, number: u64, outcome: CallOutcome<&[u8]>) {
        if self.is_loading() && self.calls.awaits_copy(number) {
            // Calls that have timed out are dropped, so that the list stays bounded during a long snapshot.
            self.postponed.retain(|earlier| self.calls.awaits_copy(*earlier));
            self.postponed.push(number);
        } else {
            self.calls.on_outcome(io, number, outcome, self.latest.clock, self.latest.max_bytes);
        }
    }

    /// Reads and applies one item. An item that does not fit the state of the session counts as malformed. So
    /// does a change beyond the limit on uncommitted bytes, which bounds the memory of the log.
    fn apply_item(
        &mut self,
        io: &mut MapIo<'_>,
        kind: u8,
        fields: &mut Reader<'_>,
    ) -> Result<(), DecodeError> {
        let is_loading = self.is_loading();
        match (kind, self.loading.as_mut().or(self.replica.as_mut())) {
            (item::RESPONSE, _) => {
                self.on_response(io, fields.varint()?, CallOutcome::decode(fields)?);
            }
            _ if !self.report.wants_copy => return Err(DecodeError::UnknownKind(kind)),
            (item::RESPONSE_FROM_COPY, Some(replica)) if !is_loading => {
                let (number, key, version) =
                    (fields.varint()?, fields.prefixed()?, fields.varint()?);
                // Another version is not the row that the primary has read.
                let row = replica.table.get(key).filter(|row| row.version() == version).cloned();
                debug_assert!(row.is_some(), "the copy differs from the primary's table");
                let row = row.ok_or(DecodeError::BadField("version"))?;
                self.on_response(io, number, CallOutcome::Entry(row.borrowed()));
            }
            (item::CHANGE, Some(replica)) if replica.uncommitted_bytes() < 2 * BACKLOG_BYTES => {
                replica.merge_change(self.position + 1, LoggedChange::decode(fields)?);
                self.position += 1;
            }
            (item::COMMIT, Some(replica)) => {
                // Changes after `position` were not compared with the primary's, and may differ.
                replica.commit_up_to(fields.varint()?.min(self.position));
            }
            (item::SNAPSHOT, _) => {
                self.position = fields.counter()?;
                // The old copy stays until the snapshot has ended, because this node may be listed.
                let empty = Replica::empty_at(self.position, fields.counter()?);
                discard(io, self.loading.replace(empty));
            }
            (item::SNAPSHOT_ROW, Some(replica)) if is_loading => {
                replica.table.put_row(Row::decode(fields)?);
            }
            (item::SNAPSHOT_RESULT, Some(replica)) if is_loading => {
                replica.store_result(WriteResult::decode(fields)?);
            }
            (item::SNAPSHOT_END, _) if is_loading => {
                discard(io, mem::replace(&mut self.replica, self.loading.take()));
                for number in mem::take(&mut self.postponed) {
                    self.on_response(io, number, CallOutcome::Nothing);
                }
            }
            (item::LOG_END, Some(_)) if !is_loading => self.has_final_log = true,
            _ => return Err(DecodeError::UnknownKind(kind)),
        }
        Ok(())
    }
}

/// Queues the table of a copy to be freed in slices, because freeing it all would stall the engine.
fn discard(io: &mut MapIo<'_>, replica: Option<Replica>) {
    if let Some(replica) = replica {
        io.out.discarded.push(replica.table);
        io.out.continue_soon(io.now);
    }
}
