//! This node as a keeper: its responses to callers, proposers and other keepers.

use std::time::Duration;

use super::catch_up::CatchUp;
use super::copying::{CopyEnd, Pulls};
use super::io::{ClaimAttempt, ClaimIo, KeeperMessage, STREAM_ROWS};
use super::keepers::Voters;
use super::kept_rows::KeptRows;
use super::offers::{Offers, PageRequest, datagram_rows, read_page, send_page};
use super::rivals::Rival;
use super::table::AfterWrite;
use crate::coordination::register::Ballot;
use crate::limits;
use crate::membership::members::MemberId;
use crate::wire::claims::{KeeperPage, RowsRequest};
use crate::wire::registers::{Proposal, RegisterRow, Vote};
use crate::wire::{ClaimAnswer, ClaimKey, ClaimMessage, ClaimRow, RowId};

/// A response that waits for the disk.
pub(super) struct PendingVote {
    /// The revision of the table that must be written first.
    revision: u64,
    /// The short id of the receiver.
    to: u32,
    message: KeeperMessage,
}

#[derive(Default)]
pub(super) struct Keeper {
    pub(super) kept: KeptRows,
    pub(super) pending_votes: Vec<PendingVote>,
    offers: Offers,
    pub(super) pulls: Pulls,
    catch_up: CatchUp,
}

impl Keeper {
    /// Drops all copies in progress, because they count only for the list under which they began.
    pub(super) fn change_list(&mut self) {
        self.offers = Offers::default();
        self.pulls = Pulls::default();
        self.catch_up = CatchUp::default();
    }

    /// Removes expired rows, offers the others to other keepers, and continues the copies that this one needs.
    pub(super) fn tick(&mut self, io: &mut ClaimIo<'_>) {
        self.kept.table.sweep(io.now);
        self.offers.send_offers(io, &self.kept);
        self.catch_up.advance(io, &mut self.kept, &mut self.pulls);
    }

    /// Returns the response to a caller whose voters have the digest `voters`.
    pub(super) fn vote(
        &mut self,
        io: &mut ClaimIo<'_>,
        voters: u64,
        ClaimAttempt { key, bid }: ClaimAttempt,
        remember: Duration,
    ) -> AfterWrite<ClaimAnswer> {
        if let Some(remaining) = self.kept.table.taken(io.now, key) {
            return AfterWrite::immediate(ClaimAnswer::Taken(remaining));
        }
        if !io.voters.is_keeper_with(voters) {
            return AfterWrite::immediate(ClaimAnswer::OtherVoters);
        }
        if !self.kept.table.has_disk() {
            return AfterWrite::immediate(ClaimAnswer::NoDisk);
        }
        let is_ready = self.is_ready(io);
        // A delayed request must not restore a vote that its caller has already returned.
        let id = RowId { key, caller: bid.caller };
        if !is_ready || self.kept.returned.contains(id, bid.attempt) {
            return AfterWrite::immediate(ClaimAnswer::Copying);
        }
        let state_of = |rival| Rival::of(io.ctx, io.now, rival);
        self.kept.table.vote(io.now, key, bid, remember, state_of)
    }

    /// Returns the response to a proposer whose voters have the digest `voters`.
    pub(super) fn vote_on_register(
        &mut self,
        io: &mut ClaimIo<'_>,
        voters: u64,
        key: ClaimKey,
        ballot: Ballot,
        proposal: &Proposal,
    ) -> AfterWrite<Vote> {
        if !io.voters.is_keeper_with(voters) {
            return AfterWrite::immediate(Vote::OtherVoters);
        }
        if !self.kept.table.has_disk() {
            return AfterWrite::immediate(Vote::NoDisk);
        }
        if !self.is_ready(io) {
            return AfterWrite::immediate(Vote::Copying);
        }
        if !self.kept.table.registers.admits(key, proposal) {
            return AfterWrite::immediate(Vote::Full);
        }
        self.kept.table.change_register(key, |register| match proposal {
            Proposal::Prepare { is_forced } => {
                register.prepare(io.now, ballot, *is_forced);
                Vote::State(register.state(io.now))
            }
            Proposal::Accept(content) if register.accept(io.now, ballot, content) => Vote::Accepted,
            Proposal::Accept(_) => Vote::Rejected(register.promised()),
        })
    }

    /// Returns whether this keeper may vote now. If it lacks copies for that, it starts them.
    fn is_ready(&mut self, io: &mut ClaimIo<'_>) -> bool {
        self.catch_up.advance(io, &mut self.kept, &mut self.pulls);
        self.kept.votes(io.voters)
    }

    /// Returns false if this node is a keeper that lacks claims, or has not stored them yet.
    pub(super) fn has_copied(&self, voters: &Voters) -> bool {
        !self.kept.must_copy(voters) && self.kept.table.is_memory_written()
    }

    /// Records the outcome of an attempt, and removes the vote for it.
    pub(super) fn on_end(
        &mut self,
        io: &mut ClaimIo<'_>,
        sender: MemberId,
        ClaimAttempt { key, bid }: ClaimAttempt,
        taken: Duration,
        won: bool,
    ) {
        // Each report of a loser is late by a round trip. If it prolonged the record, a claim that
        // is asked for all the time would never expire.
        if won || self.kept.table.taken(io.now, key).is_none() {
            let id = RowId { key, caller: RowId::TAKEN };
            if !self.kept.table.merge(io.now, &ClaimRow { id, attempt: 0, remaining: taken }) {
                return; // the table is full: the vote must stay until the claim is recorded as taken
            }
        }
        // The name stays free, so a delayed request or a copy could otherwise restore this vote.
        if taken.is_zero() {
            self.kept.returned.insert(key, bid);
        }
        self.kept.table.release(key, bid);
        let message = ClaimMessage::Vote { bid, sent: 0, answer: ClaimAnswer::Ended };
        self.reply(io, sender, self.kept.table.revision(), message.into());
    }

    /// Sends a response as soon as `revision` of the table is on disk.
    /// A vote that a crash could undo would let a second caller win.
    pub(super) fn reply(
        &mut self,
        io: &mut ClaimIo<'_>,
        to: MemberId,
        revision: u64,
        message: KeeperMessage,
    ) {
        if self.kept.table.is_written(revision) {
            io.send(to, message);
        } else if self.pending_votes.len() >= limits::CLAIM_ANSWERS {
            io.ctx.stats.dropped_rate_limited += 1;
        } else if let Some(member) = io.ctx.members.get(to) {
            self.pending_votes.push(PendingVote { revision, to: member.short_id, message });
        }
    }

    /// Handles the result of a write, and sends the responses that have waited for it.
    pub(super) fn end_write(&mut self, io: &mut ClaimIo<'_>, written: bool) {
        self.kept.table.end_write(written);
        for PendingVote { revision, to, message } in std::mem::take(&mut self.pending_votes) {
            if let Some(to) = io.ctx.members.by_short_id(to) {
                self.reply(io, to, revision, message);
            }
        }
    }

    /// Handles the offer of another keeper to copy its rows. `voters` is the digest of its list.
    pub(super) fn on_offer(
        &mut self,
        io: &mut ClaimIo<'_>,
        sender: MemberId,
        voters: u64,
        round: u32,
    ) {
        let Some(source) = io.ctx.members.short_id_of(sender) else { return };
        if !self.kept.is_keeper(io.voters) {
            return;
        }
        self.catch_up.note_voters(source, voters);
        let is_outdated = self.pulls.cancel_outdated(source, voters);
        // Round 0 only corrects the voters of a request, so it restarts a cancelled copy but begins
        // no other. A blank voter that has just started may not copy yet.
        if (round > 0 || is_outdated) && io.now >= self.kept.may_copy_at(io.voters) {
            self.pulls.start_pull(io, source, voters, round, false);
        }
    }

    /// Retries requests, and continues the copies that this node needs before it votes.
    pub(super) fn continue_copies(&mut self, io: &mut ClaimIo<'_>) {
        self.pulls.retry_late(io);
        self.catch_up.advance(io, &mut self.kept, &mut self.pulls);
        if !self.pulls.is_empty() {
            io.schedule_copies();
        }
    }

    pub(super) fn on_datagram_page(
        &mut self,
        io: &mut ClaimIo<'_>,
        sender: MemberId,
        nonce: u64,
        page: &KeeperPage,
    ) {
        let end = self.pulls.on_datagram_page(io, &mut self.kept, sender, nonce, page);
        self.after_page(io, end);
    }

    /// Handles the result of a request over a stream. `payload` is `None` if it has failed.
    pub(super) fn on_stream_page(
        &mut self,
        io: &mut ClaimIo<'_>,
        source: u32,
        payload: Option<&[u8]>,
    ) {
        let end = self.pulls.on_stream_page(io, &mut self.kept, source, payload);
        self.after_page(io, end);
    }

    /// Passes the end of a copy, if a page has ended one, to the check whether this keeper may vote.
    fn after_page(&mut self, io: &mut ClaimIo<'_>, end: Option<CopyEnd>) {
        match end {
            Some(CopyEnd::Complete(copy)) => {
                self.catch_up.on_copied(io, &mut self.kept, &self.pulls, copy);
            }
            Some(CopyEnd::Outdated { source }) => self.catch_up.forget(source),
            None => {}
        }
    }

    /// Responds to a request for a page in a datagram.
    pub(super) fn on_pull(
        &mut self,
        io: &mut ClaimIo<'_>,
        sender: MemberId,
        PageRequest { voters, round, nonce, start }: PageRequest,
    ) {
        // The receiver must know under which list it copies, so it first learns that of this node.
        if voters != io.voters.digest {
            return io.send(sender, ClaimMessage::Offer { voters: io.voters.digest, round: 0 });
        }
        let Some(member) = io.ctx.members.get(sender) else { return };
        let address = member.address();
        let most_rows = datagram_rows(io.ctx);
        if let Some(page) = self.page(io, member.short_id, round, start, most_rows) {
            send_page(io.ctx, address, nonce, page);
        }
    }

    /// Returns the page of rows from `start` on for another keeper, and notes that it was sent.
    fn page(
        &mut self,
        io: &ClaimIo<'_>,
        receiver: u32,
        round: u32,
        start: RowId,
        most_rows: usize,
    ) -> Option<KeeperPage> {
        let page = read_page(io, &self.kept, start, most_rows)?;
        self.offers.note_page(receiver, round, &page);
        Some(KeeperPage { founder: self.catch_up.founded_with(receiver), ..page })
    }

    /// Returns the response to a request on a stream from the member with the short id `from`, or
    /// `None` to reject the request.
    pub(super) fn respond(
        &mut self,
        io: &ClaimIo<'_>,
        from: u32,
        request: RowsRequest,
    ) -> Option<Vec<u8>> {
        let is_member = io.ctx.members.by_short_id(from).is_some();
        match request {
            RowsRequest::Pull { voters, round, start }
                if is_member && voters == io.voters.digest =>
            {
                Some(self.page(io, from, round, start, STREAM_ROWS)?.encode())
            }
            // A copy counts only under the same voter list. An operator's request names none.
            RowsRequest::Registers { voters, start }
                if is_member && voters.is_none_or(|digest| digest == io.voters.digest) =>
            {
                let page = self.kept.register_page(io.now, start);
                let mut payload = Vec::new();
                RegisterRow::put_all(&mut payload, &page);
                Some(payload)
            }
            RowsRequest::Claim { key, releases } if is_member => {
                let remaining = self.kept.table.rows_of(io.now, key).map(|row| row.remaining).max();
                if releases {
                    self.kept.table.remove_claim(key);
                }
                let millis = remaining.map_or(0, |time| time.as_micros().div_ceil(1000) as u64);
                Some(millis.to_le_bytes().into())
            }
            RowsRequest::Pull { .. }
            | RowsRequest::Registers { .. }
            | RowsRequest::Claim { .. } => None,
        }
    }
}
