//! This node as a voter: it responds to candidates, and stores the highest term on disk.
//!
//! [`Acceptor`] decides about each Prepare, Accept and release. This module adds the following rules:
//!
//! - A voter that starts, adopts a list, or learns of a predecessor at another address keeps only the
//!   highest term, and is silent for as long as a record lasts.
//! - After a pause of over half a lease, it prolongs its records and its silence by the pause.
//! - Apart from the leader, only healthy members get a response to a Prepare, at a limited rate.
//! - A voter without a record that gets a Prepare responds to no other candidate until it gets an Accept,
//!   or no further Prepare for a quarter of a lease.
//! - A voter that has started without a file `term` can learn of a longer lease than its own. It is then
//!   silent for that lease from its start, and makes new leaders wait for the permits. Members send it the
//!   last announcement, which states leases above 3 s. If only the digest of a voter or the leader shows
//!   another lease, it assumes 3 s, or its own lease in whole seconds if that is longer.
//! - A voter that has lost its file `term` asks the others: see [`recovery`](super::recovery).

use std::time::Duration;

use super::disk_check::DiskCheck;
use super::io::{ElectionConditions, ElectionIo};
use super::owners::member_of;
use super::recovery::{LIST_HAS_DOUBLED, TermRecovery};
use super::rules::{
    Accept, AcceptOutcome, Acceptor, Ballot, Flaws, HighestTerm, LAST_COUNTER, Prepare, Timing,
};
use super::succession::EarlierPermits;
use super::term_file::{SILENCE_EXCESS, StoredTerm, TermFile};
use super::voter_list::VoterList;
use crate::context::Context;
use crate::coordination::job_leases::JobRecords;
use crate::coordination::times::hold_of;
use crate::coordination::will::Will;
use crate::coordination::write_watch::WriteWatch;
use crate::membership::members::MemberId;
use crate::output::Transmit;
use crate::support::token_bucket::TokenBucket;
use crate::time::Time;
use crate::wire::ElectionMessage;
use crate::wire::job_leases::JobLeaseRow;

/// Maximum number of candidates' Prepare messages that are answered per second. Those of the leader
/// do not count.
const PREPARES_PER_SECOND: u32 = 50;
/// Time for which the successor of a leader is the only one that gets promises.
const RESERVATION: Duration = Duration::from_secs(2);

/// After a Prepare, only its candidate gets responses for the lease divided by this number. Between
/// datacenters, its rounds take longer than the next candidate waits. If each of the two got a record at
/// some voter, both would have to wait for a lease.
const HEAD_START_DIVISOR: u32 = 4;

/// The successor that a leader has named, or a candidate in its rounds. Others get no promise meanwhile.
#[derive(Clone, Copy)]
struct Reservation {
    short_id: u32,
    until: Time,
}

/// The state of this voter that the rules do not need.
pub(crate) struct Voter {
    /// Its index in the voter list.
    pub(super) index: u8,
    pub(super) timing: Timing,
    /// The state of the rules.
    pub(crate) acceptor: Acceptor,
    pub(super) jobs: JobRecords,
    /// Limits the Prepare messages to which it responds.
    prepares: TokenBucket,
    /// The last time at which this process was seen running.
    last_active: Time,
    pub(super) has_disk: bool,
    /// The highest term that is being written to disk.
    writing: Option<HighestTerm>,
    pub(super) writes: WriteWatch,
    disk_check: DiskCheck,
    reserved: Option<Reservation>,
    /// Set while this voter does not know the highest term. It does not vote then.
    pub(super) recovery: Option<TermRecovery>,
    /// Whether the stored term is from a list whose voters are no majority of the present one.
    has_list_doubled: bool,
    earlier_permits: EarlierPermits,
    /// The silence in the file, if it is longer than that of the present lease.
    longer_silence: Duration,
    /// When this process started, if it found no file `term`. It then does not know the length of the leases
    /// that were granted under its name before.
    started_without_file: Option<Time>,
}

impl Voter {
    pub(super) fn new(now: Time, index: u8, timing: &Timing) -> Self {
        Self {
            index,
            acceptor: Acceptor::new(now, timing, None),
            jobs: JobRecords::default(),
            prepares: TokenBucket::new(now, PREPARES_PER_SECOND, PREPARES_PER_SECOND),
            last_active: now,
            timing: *timing,
            has_disk: false,
            writing: None,
            writes: WriteWatch::default(),
            disk_check: DiskCheck::Off,
            reserved: None,
            recovery: None,
            has_list_doubled: false,
            earlier_permits: EarlierPermits::default(),
            longer_silence: Duration::ZERO,
            started_without_file: Some(now),
        }
    }

    /// Returns the voter of a node that a change has added to the list. It has a disk, but no term yet.
    pub(super) fn added(now: Time, index: u8, voters: &VoterList) -> Self {
        Self {
            has_disk: true,
            started_without_file: None,
            acceptor: Acceptor::new(now, &voters.timing, Some(HighestTerm::default())),
            recovery: Some(TermRecovery::after_change(voters.len(), None)),
            ..Self::new(now, index, &voters.timing)
        }
    }

    /// Restores the highest term from the file `term`, or begins its recovery if the file is missing or
    /// belongs to an earlier list.
    pub(super) fn restore(
        &mut self,
        ctx: &Context,
        now: Time,
        voters: &VoterList,
        stored: StoredTerm,
    ) {
        let list_changed = voters.version > 0;
        let mut timing = self.timing;
        let highest = match stored {
            StoredTerm::NoDisk => None,
            StoredTerm::Missing | StoredTerm::Unused if list_changed => {
                self.recovery = Some(TermRecovery::after_change(voters.len(), None));
                Some(HighestTerm::default())
            }
            StoredTerm::Missing => {
                self.recovery = Some(TermRecovery::new(voters.len()));
                Some(HighestTerm::default())
            }
            StoredTerm::Unused => Some(HighestTerm::default()),
            StoredTerm::Found(file) => {
                self.started_without_file = None;
                // A file of the present configuration exists only after the recovery that follows a
                // change of the list.
                if list_changed && !voters.is_of_present_list(ctx, &file) {
                    // The stored term counts as a response only if it is from the list directly before.
                    let own = voters.is_previous(file.configuration).then_some(file.floor);
                    self.recovery = Some(TermRecovery::after_change(voters.len(), own));
                } else {
                    self.disk_check = DiskCheck::after(now, file);
                }
                self.has_list_doubled = voters.is_of_minority(ctx, &file);
                // A lease of the other configuration may not have expired yet.
                if file.silence > timing.silence {
                    timing.silence = file.silence;
                    self.longer_silence = file.silence;
                    self.expect_permits(now + file.silence + hold_of(file.silence));
                }
                Some(file.floor)
            }
        };
        self.has_disk = highest.is_some();
        self.acceptor = Acceptor::new(now, &timing, highest);
    }

    /// Makes the next leaders wait for permits that a leader with a longer lease may have given.
    /// Until then, the file has a longer silence than `timing`, so that a restart does not end the wait.
    fn expect_permits(&mut self, until: Time) {
        self.earlier_permits.longer_permits = self.earlier_permits.longer_permits.max(until);
        self.longer_silence = self.longer_silence.max(self.timing.silence + SILENCE_EXCESS);
    }

    /// Notes that a node had a lease of up to this length at the time `seen`. The previous process of this voter
    /// may have granted it, so a voter without a file waits as it would with the file of that process.
    pub(super) fn on_other_lease(&mut self, ctx: &mut Context, seen: Time, lease: Duration) {
        let Some(started) = self.started_without_file.filter(|_| lease > self.timing.lease) else {
            return;
        };
        let silence = Timing::of(lease).silence;
        self.longer_silence = self.longer_silence.max(silence);
        self.expect_permits(seen + silence + hold_of(silence));
        // Nothing changes if the voter is silent for that long anyway, or if that time was over at `seen`.
        if started + silence > self.acceptor.silent_until().max(seen) {
            self.acceptor.extend_silence(started + silence);
            ctx.warn(format!(
                "another node has a leader_lease_millis of up to {}, and this voter has no stored \
                 term: it does not vote for that long after its start. Two nodes can lead if a \
                 voter restarts with a shorter lease while it is cut off",
                lease.as_millis()
            ));
        }
    }

    /// Changes to another voter list. It does not vote before the recovery is complete.
    pub(super) fn change_list(&mut self, now: Time, index: u8, voters: &VoterList) {
        // During a recovery, the acceptor may know less than this voter once granted.
        let own = match &self.recovery {
            Some(recovery) => recovery.own(),
            None => Some(self.acceptor.highest_term()),
        };
        self.restart_silence(now);
        self.index = index;
        self.recovery = Some(TermRecovery::after_change(voters.len(), own));
        self.writing = None;
        self.disk_check = DiskCheck::Off;
        self.reserved = None;
    }

    /// Returns when this voter's timer is next due.
    pub(super) fn next(&self, now: Time) -> Time {
        // An idle process must not look like a paused one.
        let check = self.last_active + self.timing.lease / 4;
        let query = self.recovery.as_ref().map_or(Time::NEVER, TermRecovery::next);
        // A recovery sends no query during the silence.
        check.min(query.max(self.acceptor.silent_until())).max(now)
    }

    /// Returns true if another node than the one with this short id has a reservation.
    fn is_reserved_for_other(&self, now: Time, short_id: u32) -> bool {
        self.reserved
            .is_some_and(|successor| successor.short_id != short_id && now < successor.until)
    }

    /// Prolongs all records if the process did nothing for more than half a lease. Its clock may have jumped
    /// instead, so that time does not count.
    ///
    /// This does not detect a pause by the hypervisor, which no clock of the guest shows. Such a
    /// pause only makes records last longer, which is safe.
    pub(super) fn detect_pause(&mut self, ctx: &mut Context, now: Time) {
        let began = std::mem::replace(&mut self.last_active, now);
        let pause = now.since(began);
        if pause <= self.timing.lease / 2 {
            return;
        }
        self.acceptor.discount_pause(began, pause);
        self.jobs.discount_pause(began, pause);
        ctx.stats.quarantines += 1;
        ctx.warn(format!(
            "this lighthouse was paused for {} ms: the leases that it has granted last that much longer",
            pause.as_millis()
        ));
    }

    /// Makes this voter silent until all leases have expired that were granted under its name.
    pub(crate) fn restart_silence(&mut self, now: Time) {
        self.acceptor.reset(now, &self.timing);
    }

    /// Returns whether this voter may respond. Without the highest term, it could grant a term twice.
    pub(super) const fn is_active(&self, local: ElectionConditions) -> bool {
        local.may_vote() && self.recovery.is_none()
    }

    /// Responds to a pre-vote or a Prepare. A voter that must not vote, or is reserved for another
    /// candidate, does not respond.
    pub(super) fn on_prepare(
        &mut self,
        io: &mut ElectionIo<'_>,
        sender: MemberId,
        prepare: &Prepare,
    ) {
        let short_id = io.ctx.members.short_id_of(sender).unwrap_or(0);
        if !self.is_active(io.local) || self.is_reserved_for_other(io.now, short_id) {
            return;
        }
        // The counters are used up. The voter drops its promise, which is safe only with a new silence.
        if prepare.ballot.counter == LAST_COUNTER && !prepare.pre_vote {
            // Retransmissions must not prolong the silence.
            if !self.acceptor.is_silent(io.now) {
                self.restart_silence(io.now);
            }
            return;
        }
        let record = self.acceptor.live_record(io.now);
        let is_leader = record.is_some_and(|record| record.ballot.owner == prepare.ballot.owner);
        // Candidates in a lost datacenter that can still send would use up the limit with their retransmissions.
        let is_admitted = is_leader || (io.ctx.is_healthy(short_id) && self.prepares.take(io.now));
        if !is_admitted {
            io.ctx.stats.election_ignored += 1;
            return;
        }
        let place = self.index;
        if let Some(vote) = self.acceptor.on_prepare(io.now, prepare, Flaws::default()) {
            let may_become_leader = !prepare.pre_vote && !is_leader;
            // This is the head start of `HEAD_START_DIVISOR`. A live record keeps other candidates out by
            // itself, and a candidate that it rejects must not lock the leader out.
            if may_become_leader && record.is_none() {
                let until = io.now + self.timing.lease / HEAD_START_DIVISOR;
                self.reserved = Some(Reservation { short_id, until });
            }
            // Only a new leader needs to learn of the permits of its predecessors.
            let attached =
                may_become_leader.then(|| self.earlier_permits.attachment(io.now, vote.term));
            let message = ElectionMessage::Promise { place, vote };
            io.send_with(sender, message, attached.as_deref().unwrap_or_default());
        }
    }

    /// Responds to an Accept. For a new term, the response waits until that is on disk.
    pub(super) fn on_accept(&mut self, io: &mut ElectionIo<'_>, sender: MemberId, accept: &Accept) {
        if !self.is_active(io.local) {
            return;
        }
        self.reserved = None; // a record takes its place
        match self.acceptor.on_accept(io.now, accept, &self.timing, Flaws::default()) {
            None => {}
            Some(AcceptOutcome::Reply(grant)) => {
                let message =
                    ElectionMessage::Accepted { place: self.index, grant, durable: self.has_disk };
                io.send(sender, message);
            }
            // A repeated Accept waits for the same write.
            Some(AcceptOutcome::Persist(highest)) if self.writing == Some(highest) => {}
            // The check's older file must not overtake this one. The candidate retransmits.
            Some(AcceptOutcome::Persist(_)) if self.disk_check.is_running() => {}
            Some(AcceptOutcome::Persist(highest)) => {
                self.writing = Some(highest);
                self.persist_term(io, highest);
            }
        }
    }

    /// Writes the highest term to disk.
    fn persist_term(&mut self, io: &mut ElectionIo<'_>, highest: HighestTerm) {
        self.writes.begin(io.now);
        // After another restart, this voter must still know of the permits of a longer lease.
        let expects_permits = io.now < self.earlier_permits.longer_permits;
        let silence = if expects_permits { self.longer_silence } else { self.timing.silence };
        let configuration = io.voters.configuration;
        let file = TermFile { configuration, silence, floor: highest };
        io.ctx.transmits.push_back(Transmit::Persist { file });
    }

    /// Writes the stored file again if that is due, and no newer one is being written.
    pub(super) fn check_disk(&mut self, io: &mut ElectionIo<'_>) {
        if io.now >= self.earlier_permits.longer_permits {
            // Otherwise the next start would wait for these permits again.
            self.disk_check.shorten_silence(io.now, io.voters.configuration, self.timing.silence);
        }
        if self.writing.is_none()
            && let Some(file) = self.disk_check.begin(io.now)
        {
            self.writes.begin(io.now);
            io.ctx.transmits.push_back(Transmit::Persist { file });
        }
    }

    /// Handles the result of a [`Transmit::Persist`]. Returns whether a grant has waited for it.
    pub(super) fn on_persisted(
        &mut self,
        io: &mut ElectionIo<'_>,
        file: &TermFile,
        written: bool,
    ) -> bool {
        if self.disk_check.end(io.now, file) {
            self.writes.end(written);
            return false;
        }
        self.writes.end_for_term(io.now, self.timing.lease, written);
        if self.writing == Some(file.floor) {
            self.writing = None; // if the write failed, the next Accept repeats it
        }
        if !written {
            return false;
        }
        self.has_list_doubled = false;
        // With the file of an earlier list, a restart would begin the recovery again.
        let is_of_present_list = io.voters.configuration == file.configuration;
        if is_of_present_list
            && self
                .recovery
                .as_ref()
                .is_some_and(|recovery| recovery.on_written(io.ctx, file.floor))
        {
            self.recovery = None;
            self.acceptor.recover(file.floor);
        }
        if self.recovery.is_none() {
            self.disk_check = DiskCheck::after(io.now, *file);
        }
        let Some(grant) = self.acceptor.on_persisted(io.now, file.floor) else {
            return false;
        };
        let place = self.index;
        if let Some(to) = member_of(io.ctx, grant.ballot.owner) {
            io.send(to, ElectionMessage::Accepted { place, grant, durable: true });
        }
        true
    }

    /// Keeps the handover note of a leader for the candidates.
    ///
    /// A voter without a disk does not take one while it is silent: the note would vouch for a time
    /// that it has forgotten.
    pub(super) fn keep_note(&mut self, now: Time, local: ElectionConditions, note: &[u8]) {
        if local.may_vote() && (self.has_disk || !self.acceptor.is_silent(now)) {
            self.earlier_permits.keep(note);
        }
    }

    /// Handles a leader that gives up its lease. `successor` is the short id of the node that
    /// should lead next, or 0.
    pub(super) fn on_release(
        &mut self,
        io: &mut ElectionIo<'_>,
        sender: MemberId,
        ballot: Ballot,
        successor: u32,
    ) {
        // A release raises the promise, and no ballot could exceed the last one. Such a lease expires instead.
        if !self.is_active(io.local) || ballot.counter == LAST_COUNTER {
            return;
        }
        let place = self.index;
        let Some(cleared) = self.acceptor.on_release(io.now, ballot, Flaws::default()) else {
            return;
        };
        // A retransmitted or outdated release clears nothing, and must not renew the reservation.
        if cleared && successor != 0 {
            self.reserved = Some(Reservation { short_id: successor, until: io.now + RESERVATION });
        }
        io.send(sender, ElectionMessage::Released { place, ballot });
        // The first candidates need not wait until the lease would have expired.
        if cleared && successor == 0 {
            for id in io.candidates.first_except(io.ctx, sender) {
                io.send(id, ElectionMessage::Free(ballot));
            }
        }
    }

    /// Clears the records of a process that has exited, as its releases would.
    pub(super) fn on_will(&mut self, io: &mut ElectionIo<'_>, will: &Will) {
        self.jobs.on_holder_ended(will.owner.instance);
        self.keep_note(io.now, io.local, &will.note);
        if !self.is_active(io.local) {
            return;
        }
        let Some(record) = self.acceptor.on_owner_ended(io.now, will.owner) else { return };
        for id in io.candidates.first_in_line(io.ctx) {
            io.send(id, ElectionMessage::Free(record.ballot));
        }
    }

    /// Returns the rows of a request for job leases that this voter grants. It is silent for
    /// jobs whenever it is for leaders, because it may have forgotten their records too.
    pub(crate) fn grant_jobs(
        &mut self,
        ctx: &mut Context,
        now: Time,
        local: ElectionConditions,
        holder: u64,
        mut rows: Vec<JobLeaseRow>,
    ) -> Vec<JobLeaseRow> {
        self.detect_pause(ctx, now);
        if !self.is_active(local) || self.acceptor.is_silent(now) {
            return Vec::new();
        }
        rows.retain(|row| self.jobs.on_request(now, holder, *row, self.timing.record));
        rows
    }

    /// Asks the other voters for the highest term, if this one does not know it and its
    /// silence is over.
    pub(super) fn continue_recovery(&mut self, io: &mut ElectionIo<'_>, is_list_stored: bool) {
        if !self.acceptor.is_silent(io.now)
            && let Some(recovery) = &mut self.recovery
            && let Some(highest) = recovery.tick(io, self.index, is_list_stored)
        {
            self.persist_term(io, highest);
        }
    }

    /// Responds to a voter that recovers the highest term.
    pub(super) fn on_term_query(
        &self,
        io: &mut ElectionIo<'_>,
        sender: MemberId,
        ballot: Ballot,
        is_list_stored: bool,
    ) {
        // While the new list is not on disk, this node could have the old one again after a
        // restart, and grant a term that this response does not include.
        if !is_list_stored {
            return;
        }
        // The new voters can elect a leader without this one, so the leases of the earlier list must expire first.
        if self.has_list_doubled && self.acceptor.is_silent(io.now) {
            return;
        }
        // A voter that lost its file may know less than it once granted. One without a disk
        // knows what it granted since its start; earlier terms are covered by the wall clock alone.
        let has_lost_term = self.recovery.as_ref().is_some_and(|recovery| recovery.own().is_none());
        let highest = (!has_lost_term).then(|| self.acceptor.highest_term());
        let floor = highest.filter(|highest| self.has_disk || highest.term > 0);
        let place = self.index;
        let attached = self.has_list_doubled.then_some(LIST_HAS_DOUBLED);
        io.send_with(
            sender,
            ElectionMessage::TermTell { place, ballot, floor },
            attached.as_slice(),
        );
    }

    /// Handles another voter's response to the query for the highest term, and writes the result once it is
    /// known.
    pub(super) fn on_term_reply(
        &mut self,
        io: &mut ElectionIo<'_>,
        index: u8,
        ballot: Ballot,
        highest: Option<HighestTerm>,
        attached: &[u8],
    ) {
        // A response during the silence could lack a term that a candidate is still about to use.
        if index != self.index
            && !self.acceptor.is_silent(io.now)
            && let Some(recovery) = &mut self.recovery
            && let Some(highest) = recovery.on_response(io, index, ballot, highest, attached)
        {
            self.persist_term(io, highest);
        }
    }
}
