//! The primary's side of a session: it sends one member the log, a snapshot if necessary, and its responses.

use std::collections::VecDeque;
use std::ops::Bound;
use std::time::Duration;

use super::bytes::Body;
use super::change::CallOutcome;
use super::io::MapIo;
use super::packet::{FromPrimary, MapPacket, PrimaryReport, ToPrimary, item};
use super::replica::Replica;
use super::row::Row;
use crate::limits::map::WINDOW_BYTES;
use crate::time::Time;
use crate::wire::fields::Sink;

/// Length at which a packet takes no further item.
const PACKET_BYTES: usize = 64 << 10;
/// Time without a new acknowledgement after which a member is silent.
pub(super) const ACK_TIMEOUT: Duration = Duration::from_secs(1);

/// The outcome of a call, which is certain when this version is committed and this round confirmed.
pub(super) struct PendingResponse {
    pub(super) version: u64,
    pub(super) round: u64,
    pub(super) number: u64,
    pub(super) outcome: CallOutcome,
}

/// The last part of a snapshot that was sent.
enum SnapshotPart {
    Row(Vec<u8>),
    Result((u32, u64)),
}

/// Why the primary sends to its members.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Occasion {
    /// Only what a call waits for.
    Calls,
    Changes,
    Heartbeat,
}

/// The default is the feed of a backup that has no session yet.
#[derive(Default)]
pub(super) struct Feed {
    /// The member's last packet.
    pub(super) report: ToPrimary,
    /// When it has last acknowledged something new.
    pub(super) progress_at: Time,
    pub(super) responses: VecDeque<PendingResponse>,
    /// Whether the member has committed a change that this primary's log lacks.
    pub(super) has_diverged: bool,
    /// The version of the last change that was sent.
    sent_version: u64,
    sent_commit: u64,
    /// Total length of the items that this session has sent.
    sent_bytes: u64,
    sent_state: PrimaryReport,
    /// Whether the member was sent the end of the log after a resignation.
    pub(super) has_sent_end: bool,
    /// The round and `sent_bytes` when the member was last asked for an acknowledgement.
    asked_round: u64,
    asked_bytes: u64,
    /// The last round for which the member's own reads stand as its acknowledgement.
    own_round: u64,
    /// Set while a snapshot is being sent.
    snapshot: Option<SnapshotPart>,
    /// Whether the window has held something back.
    is_behind: bool,
}

impl Feed {
    /// Creates the feed of a session whose first packet is `report`.
    pub(super) fn starting_with(report: ToPrimary, progress_at: Time) -> Self {
        Self {
            report,
            progress_at,
            sent_version: report.matched,
            is_behind: true,
            ..Self::default()
        }
    }

    /// Stores a member's packet. It counts as progress only if it acknowledges something new.
    pub(super) fn note_report(&mut self, now: Time, report: ToPrimary) {
        if report.round > self.report.round || report.received_bytes > self.report.received_bytes {
            self.progress_at = now;
        }
        self.report = report;
    }

    /// Returns the highest round that the member has acknowledged, explicitly or by its own reads.
    pub(super) fn acknowledged_round(&self) -> u64 {
        self.report.round.max(self.own_round)
    }

    /// Counts reads of this member as its acknowledgement of `round`, which has no other calls. It has sent them in
    /// this epoch, so it had not taken over when they began.
    pub(super) fn note_own_round(&mut self, round: u64) {
        // That proves nothing about an earlier round, whose calls may have begun after these were sent.
        if self.acknowledged_round() + 1 == round {
            (self.own_round, self.asked_round) = (round, round);
        }
    }

    pub(super) const fn has_session(&self) -> bool {
        self.report.session != 0
    }

    /// Returns whether the member has reported a copy, and no snapshot is being sent to it.
    pub(super) const fn has_copy(&self) -> bool {
        self.report.matched != 0 && self.snapshot.is_none()
    }

    /// Sends the changes, responses and snapshot parts that are due, as far as the window allows.
    /// `head` has the fields that are equal for all members.
    pub(super) fn send_due(
        &mut self,
        io: &mut MapIo<'_>,
        to: u32,
        replica: &Replica,
        head: FromPrimary,
        due: Due,
    ) {
        let mut wants_ack = due.occasion == Occasion::Heartbeat
            || (due.is_required && self.asked_round < head.round);
        let mut must_send = wants_ack || head.state != self.sent_state;
        // Without the round, a primary that has been replaced could respond with stale data.
        let is_certain = |response: &PendingResponse| {
            response.version <= replica.committed() && response.round <= due.confirmed_round
        };
        let has_response = self.responses.front().is_some_and(is_certain);
        let is_due =
            must_send || has_response || self.is_behind || due.occasion == Occasion::Changes;
        if !self.has_session() || !is_due {
            return;
        }
        loop {
            let mut items = Body::default();
            self.is_behind = self.sent_bytes >= self.report.received_bytes + WINDOW_BYTES as u64;
            if !self.is_behind {
                wants_ack |= self.put_changes(&mut items, replica) && due.is_required;
                // A response follows its change, so that the caller finds that in its copy.
                let max_version = if self.report.wants_copy { self.sent_commit } else { u64::MAX };
                self.put_responses(&mut items, replica, |response| {
                    is_certain(response) && response.version <= max_version
                });
                wants_ack |= self.put_snapshot(&mut items, replica);
                if head.state.has_resigned {
                    self.put_log_end(&mut items, replica);
                }
            }
            if items.is_empty() && !must_send {
                return;
            }
            let offset = self.sent_bytes;
            self.sent_bytes += items.len() as u64;
            // Only an acknowledgement moves the window on.
            wants_ack |= self.sent_bytes >= self.asked_bytes + PACKET_BYTES as u64;
            if wants_ack {
                (self.asked_round, self.asked_bytes) = (head.round, self.sent_bytes);
            }
            let head = FromPrimary { session: self.report.session, offset, wants_ack, ..head };
            io.send_packet(to, &MapPacket::FromPrimary(head, items));
            (self.sent_state, wants_ack, must_send) = (head.state, false, false);
        }
    }

    /// Adds the next changes and the commit. Begins a snapshot first if the log no longer has the
    /// next change. Returns whether it has added a change.
    fn put_changes(&mut self, items: &mut Body, replica: &Replica) -> bool {
        if !self.report.wants_copy {
            return false;
        }
        if replica.has_gap_after(self.sent_version) {
            (self.snapshot, self.sent_version) =
                (Some(SnapshotPart::Row(Vec::new())), replica.committed());
            items.push(item::SNAPSHOT);
            items.put_varint(self.sent_version);
            items.put_varint(replica.epoch_at(self.sent_version));
        }
        let before = self.sent_version;
        while items.len() < PACKET_BYTES
            && let Some(change) = replica.change_at(self.sent_version + 1)
        {
            items.push(item::CHANGE);
            change.encode(items);
            self.sent_version += 1;
        }
        let commit = replica.committed().min(self.sent_version);
        if std::mem::replace(&mut self.sent_commit, commit) < commit {
            items.push(item::COMMIT);
            items.put_varint(commit);
        }
        self.sent_version > before
    }

    /// Marks the end of the log once, when the member has been sent all of it. The member may then
    /// take over, which would lose committed changes if it had only a part.
    fn put_log_end(&mut self, items: &mut Body, replica: &Replica) {
        let has_all = self.sent_version == replica.last_version() && self.snapshot.is_none();
        if has_all && !std::mem::replace(&mut self.has_sent_end, true) {
            items.push(item::LOG_END);
        }
    }

    /// Adds the responses that are due, in order. They have their own share of a packet, so that
    /// the writes of other members cannot starve them.
    fn put_responses(
        &mut self,
        items: &mut Body,
        replica: &Replica,
        is_due: impl Fn(&PendingResponse) -> bool,
    ) {
        let end = items.len() + PACKET_BYTES;
        while let Some(response) =
            self.responses.front().filter(|response| items.len() < end && is_due(response))
        {
            if let CallOutcome::Entry(row) = &response.outcome
                && self.copy_has(row, replica)
            {
                items.push(item::RESPONSE_FROM_COPY);
                items.put_varint(response.number);
                items.put_prefixed(row.key());
                items.put_varint(row.version());
            } else {
                items.push(item::RESPONSE);
                items.put_varint(response.number);
                response.outcome.encode(items);
            }
            self.responses.pop_front();
        }
    }

    /// Returns whether the member's table will have this row when the next item arrives.
    fn copy_has(&self, row: &Row, replica: &Replica) -> bool {
        // The two tables are equal only after the whole snapshot and the latest commit.
        self.report.reads_own_copy
            && self.snapshot.is_none()
            && self.sent_commit == replica.committed()
            && replica.table.get(row.key()).is_some_and(|stored| stored.version() == row.version())
    }

    /// Adds the next part of the snapshot, as the table has it now. The member must have the whole log, so that no
    /// older change follows. Returns whether the snapshot has ended.
    fn put_snapshot(&mut self, items: &mut Body, replica: &Replica) -> bool {
        if self.sent_version < replica.last_version() {
            return false;
        }
        let end = items.len() + PACKET_BYTES;
        if let Some(SnapshotPart::Row(after)) = &mut self.snapshot {
            for row in replica.table.scan(&[], after) {
                items.push(item::SNAPSHOT_ROW);
                row.encode(items);
                if items.len() >= end {
                    *after = row.key().to_vec();
                    return false;
                }
            }
            self.snapshot = Some(SnapshotPart::Result((0, 0)));
        }
        let Some(SnapshotPart::Result(after)) = &mut self.snapshot else { return false };
        for (call, result) in replica.results.range((Bound::Excluded(*after), Bound::Unbounded)) {
            items.push(item::SNAPSHOT_RESULT);
            result.encode(items);
            if items.len() >= end {
                *after = *call;
                return false;
            }
        }
        items.push(item::SNAPSHOT_END);
        self.snapshot = None;
        true
    }
}

/// What decides whether a member gets a packet.
#[derive(Clone, Copy)]
pub(super) struct Due {
    pub(super) occasion: Occasion,
    /// Whether calls wait for the member's acknowledgements.
    pub(super) is_required: bool,
    pub(super) confirmed_round: u64,
}
