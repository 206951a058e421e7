//! The member that orders the calls of a map during one epoch.

use std::collections::VecDeque;
use std::mem;
use std::time::Duration;

use super::backups::{Backups, responds};
use super::bytes::FramePart;
use super::change::{CallHead, LoggedChange, MapOperation};
use super::executor::{Executor, Uncommitted};
use super::feed::{ACK_TIMEOUT, Due, Feed, Occasion, PendingResponse};
use super::io::{MapIo, member};
use super::packet::{FromPrimary, MapPacket, PrimaryReport, ToPrimary};
use super::peers::MapPeers;
use super::register::MapRegister;
use super::replica::Replica;
use crate::api::map::MapOptions;
use crate::coordination::map_record::{ListedCopy, MapIntent, MapRecord};
use crate::limits::map::{CALLS, SLICE};
use crate::support::paged::PagedMap;
use crate::time::Time;
use crate::wire::DecodeError;
use crate::wire::fields::Reader;

/// Delay of the changes and commits for which no call waits.
const FLUSH_DELAY: Duration = Duration::from_millis(5);
/// Number of unconfirmed rounds from which further calls wait, and then share one.
const OPEN_ROUNDS: u64 = 8;
/// Time after which the session of a silent member ends.
const SESSION_TIMEOUT: Duration = Duration::from_secs(10);
/// Time without a response of the register after which a backup may do better.
const REGISTER_TIMEOUT: Duration = Duration::from_secs(5);

struct QueuedCall {
    head: CallHead,
    operation: FramePart,
}

#[derive(Default)]
pub(super) struct Primary {
    options: MapOptions,
    pub(super) is_cache: bool,
    epoch: u64,
    /// When this node became the primary.
    since: Time,
    /// The map's clock at `since`.
    first_clock: Time,
    /// The version of this epoch's first change.
    first_version: u64,
    /// No call is executed before this version is committed, because it may be the retry of an uncommitted one.
    barrier: u64,
    lease_until: Time,
    renew_at: Time,
    is_leaving: bool,
    /// Whether this node has requested a record without copies. It then executes no further call.
    has_released: bool,
    /// Whether this node has stopped executing calls at the end of its leave.
    has_resigned: bool,
    /// The session of each member, by short id.
    feeds: PagedMap<u32, Feed>,
    backups: Backups,
    /// Whether the choice of the backups may be outdated.
    pub(super) needs_review: bool,
    /// Whether all required members responded at the last review.
    has_all_backups: bool,
    /// The calls that wait to be executed.
    queue: VecDeque<QueuedCall>,
    uncommitted: Uncommitted,
    /// Rises after each step that the backups must confirm. Their acknowledgement of a round proves
    /// that none of them had taken over when it began.
    round: u64,
    /// The highest round that all required members have acknowledged.
    confirmed_round: u64,
    /// Whether the table may have expired entries that must be removed.
    may_have_expired: bool,
    owes_heartbeat: bool,
    /// When the changes and commits for which no call waits are sent.
    flush_at: Option<Time>,
}

impl Primary {
    /// Begins an epoch with an empty change. Its commit also commits all changes of earlier epochs
    /// in the log, which no call may see before.
    pub(super) fn promote(
        now: Time,
        clock: Time,
        record: &MapRecord,
        options: MapOptions,
        replica: &mut Replica,
    ) -> Self {
        replica.append_change(LoggedChange { epoch: record.epoch, effect: None, result: None });
        Self {
            options,
            epoch: record.epoch,
            since: now,
            first_clock: clock,
            first_version: replica.last_version(),
            barrier: replica.last_version(),
            feeds: record
                .backups()
                .map(|id| (id, Feed::starting_with(ToPrimary::default(), now)))
                .collect(),
            needs_review: true,
            round: 1,
            ..Self::default()
        }
    }

    /// Converts a local time to the map's clock.
    fn clock(&self, now: Time) -> Time {
        self.first_clock + now.since(self.since)
    }

    /// Handles a successful write of the record. The register holds it for at least the lease from
    /// `basis` on. The primary stops earlier, because a newcomer may start the map empty after
    /// that.
    pub(super) fn on_renewal(&mut self, io: &MapIo<'_>, basis: Time) {
        let usable_lease = self.options.lease * 4 / 5;
        self.lease_until = basis + usable_lease;
        // A store that has lost the record must get it back within a lease of the leader.
        let renewal_interval = (self.options.lease / 4).min(io.ctx.lease() * 2 / 5);
        self.renew_at = basis + renewal_interval;
    }

    /// Continues the previous primary's lease, which lasts until `end` by the map's clock. This
    /// node's estimate of that clock lags by the delay of a packet, so it subtracts a margin.
    pub(super) fn inherit_lease(&mut self, end: Time) {
        let rest = end.since(self.first_clock);
        self.lease_until = self.since + rest.saturating_sub(ACK_TIMEOUT);
    }

    /// Stops executing calls. Returns the record that makes a backup the primary, which the caller must adopt before
    /// this one sends anything. Without such a record, all copies get the final log.
    pub(super) fn resign_from(
        &mut self,
        io: &MapIo<'_>,
        register: &MapRegister,
    ) -> Option<MapRecord> {
        // An undecided change could still replace the handover's record with other copies.
        if mem::replace(&mut self.has_resigned, true) || !register.keeps_running_copies(io.ctx) {
            return None;
        }
        // The other backup stays listed, so the successor must wait for it too.
        let mut copies = register.record.copies.clone();
        copies.retain(|copy| {
            let has_resigned =
                self.feeds.get(&copy.id).is_some_and(|feed| feed.report.has_resigned);
            copy.id != io.ctx.short_id() && !has_resigned
        });
        let successor = copies.iter().position(|copy| self.backups.includes(copy.id))?;
        copies.swap(0, successor);
        Some(register.record.handed_to(copies))
    }

    /// Returns whether this node leaves, no backup stays, and all have just confirmed that none has taken over.
    pub(super) fn leaves_as_last(&self, now: Time) -> bool {
        self.is_leaving
            && self.backups.wanted.is_empty()
            && now < self.lease_until
            && self.confirmed_round == self.round
    }

    /// Returns whether this node may execute calls: its lease is valid, and it has neither released the map nor
    /// resigned.
    fn has_lease(&self, now: Time) -> bool {
        now < self.lease_until && !self.has_released && !self.has_resigned
    }

    /// Restarts the members' timeouts after a pause of this process, in which it could not read
    /// their acknowledgements.
    pub(super) fn restart_member_timeouts(&mut self, now: Time) {
        self.feeds.values_mut().for_each(|feed| feed.progress_at = now);
    }

    /// Drops the calls that have timed out and the sessions of silent members, and begins a round.
    pub(super) fn begin_heartbeat(&mut self, now: Time, register: &MapRegister) {
        let clock = self.clock(now);
        self.queue.retain(|call| clock < call.head.deadline);
        // A member that may be listed keeps its feed, or commits would stop waiting for it.
        self.feeds
            .retain(|id, feed| now < feed.progress_at + SESSION_TIMEOUT || register.may_list(*id));
        self.round += 1;
        (self.owes_heartbeat, self.may_have_expired, self.needs_review) = (true, true, true);
    }

    /// Handles a packet of a member, and queues its calls. The packet continues the member's
    /// session or begins a new one. After a gap, the member is told to begin anew.
    pub(super) fn on_report(
        &mut self,
        io: &mut MapIo<'_>,
        from: u32,
        report: ToPrimary,
        calls: &FramePart,
        replica: &Replica,
    ) -> Result<(), DecodeError> {
        match self.feeds.get_mut(&from) {
            Some(feed) if report.session < feed.report.session => return Ok(()),
            // A member that times out without reading its responses would let them accumulate.
            Some(feed)
                if report.session == feed.report.session
                    && report.index == feed.report.index + 1
                    && feed.responses.len() <= CALLS =>
            {
                let before = (feed.has_copy(), feed.report.is_leaving, feed.report.is_lasting);
                feed.note_report(io.now, report);
                self.needs_review |=
                    before != (feed.has_copy(), report.is_leaving, report.is_lasting);
            }
            feed if report.index == 0 => {
                // A new session is no progress: only an acknowledgement is.
                let progress_at = feed.map_or(io.now, |feed| feed.progress_at);
                let has_diverged = replica.contradicts(report.matched, report.first_epoch);
                // With 0, the member gets a snapshot, because the log cannot continue its copy.
                let matched = if has_diverged || replica.has_gap_after(report.matched) {
                    0
                } else {
                    report.matched
                };
                let mut feed = Feed::starting_with(ToPrimary { matched, ..report }, progress_at);
                feed.has_diverged = has_diverged;
                self.feeds.insert(from, feed);
                // The member sends its open calls again. The results of those that were executed
                // can be found only once they are committed.
                self.queue.retain(|call| call.head.caller != from);
                (self.barrier, self.needs_review) = (replica.last_version(), true);
            }
            Some(_) | None => {
                io.send_packet(from, &MapPacket::UnknownSession(report.session));
                return Ok(());
            }
        }
        self.queue_calls(io.now, calls)
    }

    /// Decodes the calls of a member's packet, and queues those whose deadline has not passed.
    fn queue_calls(&mut self, now: Time, calls: &FramePart) -> Result<(), DecodeError> {
        let (mut fields, clock) = (Reader::new(calls), self.clock(now));
        while !fields.rest().is_empty() {
            let (head, operation) = (CallHead::decode(&mut fields)?, fields.prefixed()?);
            // Each member has at most `CALLS` open calls. A call that is dropped here times out at its
            // caller.
            if clock < head.deadline && self.queue.len() < CALLS * self.feeds.len() {
                let operation = calls.before_rest(operation.len(), fields.rest().len()).compacted();
                self.queue.push_back(QueuedCall { head, operation });
            }
        }
        Ok(())
    }

    /// Executes, commits and sends as much as possible.
    pub(super) fn serve_calls(
        &mut self,
        io: &mut MapIo<'_>,
        replica: &mut Replica,
        register: &MapRegister,
        peers: &MapPeers,
        is_leaving: bool,
    ) {
        self.needs_review |= mem::replace(&mut self.is_leaving, is_leaving) != is_leaving;
        if mem::take(&mut self.needs_review) {
            self.review_backups(io, register, peers);
        }
        self.commit(io.now, replica, register);
        if self.execute_queue(io, replica) {
            self.round += 1;
            self.commit(io.now, replica, register);
        }
        self.send_to_members(io, replica, register);
    }

    /// Chooses the backups again, and checks whether all required members respond.
    fn review_backups(&mut self, io: &MapIo<'_>, register: &MapRegister, peers: &MapPeers) {
        let before = self.backups.wanted.clone();
        self.backups.choose_among(io, &self.feeds, peers);
        // A new round makes the new backups acknowledge, without waiting for the next heartbeat.
        self.round += u64::from(self.backups.wanted != before);
        self.has_all_backups = self
            .feeds
            .iter()
            .all(|(id, feed)| !self.requires(register, *id, feed) || responds(io, *id, feed));
    }

    /// Sends each member what is due for it, with the state of this primary.
    fn send_to_members(&mut self, io: &mut MapIo<'_>, replica: &Replica, register: &MapRegister) {
        let is_flush_due = self.flush_at.take_if(|time| io.has_come(*time)).is_some();
        let occasion = if mem::take(&mut self.owes_heartbeat) {
            Occasion::Heartbeat
        } else if is_flush_due {
            Occasion::Changes
        } else {
            Occasion::Calls
        };
        let head = FromPrimary {
            clock: self.clock(io.now),
            round: self.round,
            entries: replica.table.len() as u64,
            bytes: replica.table.total_cost(),
            max_bytes: self.options.max_bytes,
            lease_end: self.clock(self.lease_until),
            ..FromPrimary::default()
        };
        let is_serving = self.has_lease(io.now) && self.has_all_backups;
        let is_cut_off = register
            .open_since()
            .is_some_and(|since| io.now >= since + REGISTER_TIMEOUT.min(self.options.lease / 4));
        let mut feeds = mem::take(&mut self.feeds);
        for (&id, feed) in feeds.iter_mut() {
            // `ready` returns in a wanted backup only once it is listed, so that it can take over. That call
            // also makes a member lasting, which can make it wanted, so the primary must have learned of that
            // first.
            let is_placed = feed.has_copy()
                && feed.report.is_lasting
                && (register.record.lists(id) || !self.backups.includes(id));
            let state = PrimaryReport {
                has_diverged: feed.has_diverged,
                has_resigned: self.has_resigned,
                is_serving,
                is_ready: is_serving && (is_placed || !feed.report.wants_copy),
                wants_successor: (self.is_leaving || is_cut_off) && self.backups.includes(id),
            };
            let due = Due {
                occasion,
                is_required: self.requires(register, id, feed),
                confirmed_round: self.confirmed_round,
            };
            feed.send_due(io, id, replica, FromPrimary { state, ..head }, due);
        }
        self.feeds = feeds;
    }

    /// Returns whether a commit needs the acknowledgement of a member. Each such member has a feed.
    ///
    /// Every copy that the register lists must have every committed change. So a member counts as
    /// soon as it is wanted, and for as long as an undecided proposal could list it.
    fn requires(&self, register: &MapRegister, id: u32, feed: &Feed) -> bool {
        register.record.primary() != Some(id)
            && !feed.report.has_resigned
            && (register.may_list(id) || self.backups.includes(id))
    }

    /// Commits the changes, and confirms the rounds, that all required members have acknowledged.
    fn commit(&mut self, now: Time, replica: &mut Replica, register: &MapRegister) {
        let (mut version, mut round) = (replica.last_version(), self.round);
        for (_, feed) in self.feeds.iter().filter(|(id, feed)| self.requires(register, **id, feed))
        {
            (version, round) =
                (version.min(feed.report.matched), round.min(feed.acknowledged_round()));
        }
        self.confirmed_round = self.confirmed_round.max(round);
        if version > replica.committed() {
            replica.commit_up_to(version);
            self.uncommitted.on_commit(version);
            // Other members learn of the commit with the next flush. This node's own session shares the
            // replica.
            if self.feeds.len() > 1 {
                self.flush_at.get_or_insert(now + FLUSH_DELAY);
            }
        }
    }

    /// Executes queued calls, and removes expired entries. Returns whether it has done anything
    /// that the backups must confirm.
    fn execute_queue(&mut self, io: &mut MapIo<'_>, replica: &mut Replica) -> bool {
        // After the lease, a newcomer may have started the map empty. Before the barrier is
        // committed, a retried call would not find its result, and would be applied twice.
        let may_execute = self.has_lease(io.now) && replica.committed() >= self.barrier;
        let has_too_many_rounds = self.round >= self.confirmed_round + OPEN_ROUNDS;
        if !may_execute || has_too_many_rounds {
            return false;
        }
        let (clock, version_before, queued_before) =
            (self.clock(io.now), replica.last_version(), self.queue.len());
        let Self { uncommitted, options, .. } = self;
        let mut executor = Executor {
            replica,
            uncommitted,
            options,
            is_cache: self.is_cache && options.evict,
            evictions: &mut io.out.evictions,
            epoch: self.epoch,
            clock,
            work: 0,
        };
        let mut only_caller = self.queue.front().map(|call| call.head.caller);
        while let Some(call) = self.queue.front().filter(|_| executor.can_continue()) {
            only_caller.take_if(|caller| *caller != call.head.caller);
            if clock < call.head.deadline
                && let Some(feed) = self.feeds.get_mut(&call.head.caller)
                && let Ok((key, operation)) = MapOperation::decode(&call.operation)
            {
                let Some(outcome) = executor.execute(call.head, key, operation) else { break };
                // Even a read waits: for the commit of all that it may have seen, and for a round
                // that begins after it.
                let (version, round) = (executor.replica.last_version(), self.round + 1);
                feed.responses.push_back(PendingResponse {
                    version,
                    round,
                    number: call.head.number,
                    outcome,
                });
            }
            self.queue.pop_front();
        }
        // Calls wait behind removals, so only one slice of them is uncommitted at a time.
        if self.may_have_expired && version_before < executor.replica.committed() + SLICE as u64 / 2
        {
            self.may_have_expired = executor.remove_expired();
        }
        let has_progressed =
            self.queue.len() < queued_before || replica.last_version() > version_before;
        // A round with only the reads of one member needs no acknowledgement from that member.
        let has_only_read = has_progressed && replica.last_version() == version_before;
        if has_only_read
            && let Some(feed) = only_caller.and_then(|caller| self.feeds.get_mut(&caller))
        {
            feed.note_own_round(self.round + 1);
        }
        if has_progressed && (self.may_have_expired || !self.queue.is_empty()) {
            io.out.continue_soon(io.now);
        }
        has_progressed
    }

    /// Returns the request to the register that is due. With `may_release`, this node has no more calls.
    pub(super) fn next_intent(
        &mut self,
        io: &mut MapIo<'_>,
        record: &MapRecord,
        peers: &mut MapPeers,
        committed: u64,
        may_release: bool,
    ) -> Option<MapIntent> {
        // Calls stop with the request for the release: a newcomer can start the map empty before
        // this node learns that it has succeeded.
        let is_last_copy = || record.copies.len() == 1 && !self.expects_successor(io, peers);
        if self.has_released || (may_release && is_last_copy()) {
            self.has_released = true;
            return Some(MapIntent::Change(Vec::new()));
        }
        let wanted = &self.backups.wanted;
        let is_listed = |copy: &ListedCopy| record.copies.contains(copy);
        // A new backup is listed only when it has all committed changes. It also needs the first
        // change of this epoch, because an earlier primary can still commit what precedes that.
        let is_complete = |copy: &ListedCopy| {
            self.feeds
                .get(&copy.id)
                .is_some_and(|feed| feed.report.matched >= committed.max(self.first_version))
        };
        if self.has_all_backups {
            peers.end_poll();
        }
        // A silent backup can take over after this node has left, but only while it is listed.
        let drops_successor = self.is_leaving
            && wanted.is_empty()
            && record.backups().any(|id| self.may_keep_copy(io, id));
        let is_outdated = record.copies.len() != 1 + wanted.len() || !wanted.iter().all(is_listed);
        if !drops_successor
            && is_outdated
            && (self.has_all_backups || peers.may_exclude_silent_copy(io, record))
            && wanted.iter().all(|copy| is_listed(copy) || is_complete(copy))
        {
            return Some(MapIntent::Change([&[ListedCopy::local(io.ctx)], &wanted[..]].concat()));
        }
        io.has_come(self.renew_at).then_some(MapIntent::Renew)
    }

    /// Returns whether a member that stays was sent the whole log after the resignation.
    pub(super) fn has_passed_log_on(&self, io: &MapIo<'_>) -> bool {
        let mut feeds = self.feeds.iter();
        feeds.any(|(id, feed)| {
            feed.has_sent_end && !feed.report.is_leaving && responds(io, *id, feed)
        })
    }

    /// Returns whether a member that stays has a copy, or may be about to load one.
    pub(super) fn expects_successor(&self, io: &MapIo<'_>, peers: &MapPeers) -> bool {
        let has_session = |id| self.feeds.get(&id).is_some_and(Feed::has_session);
        // Early in an epoch, a member may not have begun its session, which shows whether it wants a copy.
        self.feeds.keys().any(|id| self.may_keep_copy(io, *id))
            || (io.now < self.since + ACK_TIMEOUT
                && peers.peer_ids().any(|id| may_run(io, id) && !has_session(id)))
    }

    /// Returns whether a member wants a copy, is not leaving, and may still be running.
    fn may_keep_copy(&self, io: &MapIo<'_>, id: u32) -> bool {
        let stays = |feed: &Feed| feed.report.wants_copy && !feed.report.is_leaving;
        self.feeds.get(&id).is_some_and(stays) && may_run(io, id)
    }
}

/// Returns whether a member is not known to have exited. One that is only DEAD may return before a
/// leave times out.
fn may_run(io: &MapIo<'_>, id: u32) -> bool {
    member(io.ctx, id).is_some_and(|member| !member.has_exited())
}
