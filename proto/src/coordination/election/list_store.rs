//! The file of the voter list, and the next list that this voter has accepted.

use std::sync::Arc;
use std::time::Duration;

use super::io::ElectionIo;
use super::list_change::compare;
use super::list_file::{AcceptedList, ListFile, parse};
use super::owners::member_of;
use super::rules::Ballot;
use super::voter::Voter;
use super::voter_list::VoterList;
use crate::coordination::write_watch::WriteWatch;
use crate::membership::members::MemberId;
use crate::output::Transmit;
use crate::time::Time;
use crate::wire::ElectionMessage;

/// Interval between two attempts to write the file.
const REWRITE_INTERVAL: Duration = Duration::from_millis(500);

/// An [`ElectionMessage::ListSet`] with its list.
#[derive(Clone, Copy)]
pub(super) struct ListProposal<'a> {
    pub(super) ballot: Ballot,
    pub(super) term: u64,
    pub(super) list: &'a str,
}

pub(super) struct ListStore {
    /// The next list that this voter accepted.
    accepted: Option<AcceptedList>,
    pub(super) has_disk: bool,
    /// Whether the list in force and the accepted one are on disk. True if there is no disk.
    pub(super) is_written: bool,
    pub(super) writes: WriteWatch,
    rewrite_at: Time,
}

impl ListStore {
    pub(super) fn new() -> Self {
        let writes = WriteWatch::default();
        Self { accepted: None, has_disk: false, is_written: true, writes, rewrite_at: Time::NEVER }
    }

    /// Restores the accepted list from the file, if there is one.
    pub(super) fn restore(&mut self, has_disk: bool, file: Option<&ListFile>) {
        self.has_disk = has_disk;
        self.accepted = file.and_then(|file| file.accepted.clone());
    }

    /// Returns the time of the next attempt to write.
    pub(super) const fn next(&self) -> Time {
        self.rewrite_at
    }

    pub(super) fn tick(&mut self, io: &mut ElectionIo<'_>) {
        if io.now >= self.rewrite_at {
            self.persist_list(io);
        }
    }

    /// Stores a new list in force. What this voter has accepted could follow only the old one.
    pub(super) fn change_list(&mut self, io: &mut ElectionIo<'_>) {
        self.accepted = None;
        self.persist_list(io);
    }

    /// Returns what the file must contain now.
    fn file(&self, voters: &VoterList) -> ListFile {
        ListFile {
            version: voters.version,
            list: voters.text(),
            before: voters.previous_configuration,
            accepted: self.accepted.clone(),
        }
    }

    /// Writes the list in force and the accepted one to disk, if there is a disk.
    fn persist_list(&mut self, io: &mut ElectionIo<'_>) {
        self.is_written = !self.has_disk;
        self.rewrite_at = if self.has_disk { io.now + REWRITE_INTERVAL } else { Time::NEVER };
        if self.has_disk {
            self.writes.begin(io.now);
            io.ctx.transmits.push_back(Transmit::PersistList { file: self.file(io.voters) });
        }
    }

    /// Handles a file that is on disk. Returns false if the lists have changed during the write.
    pub(super) fn on_written(
        &mut self,
        io: &mut ElectionIo<'_>,
        voter: Option<&Voter>,
        file: &ListFile,
    ) -> bool {
        if self.file(io.voters) != *file {
            return false;
        }
        self.is_written = true;
        self.rewrite_at = Time::NEVER;
        // If the leader that proposed the accepted list still leads, it gets the response that waited
        // for the write.
        if let Some(voter) = voter
            && let Some(record) = voter.acceptor.live_record(io.now)
            && self.accepted.as_ref().is_some_and(|accepted| accepted.term == record.term)
            && let Some(leader) = member_of(io.ctx, record.ballot.owner)
        {
            // Queries are numbered from 1, so this does not count as the response to a query.
            self.reply_list(io, voter, leader, Ballot { counter: 0, ..record.ballot });
        }
        true
    }

    /// Responds to a leader that asks which list this voter accepted.
    ///
    /// Only the leader of the live record gets a response. From then on no leader of a lower term
    /// gets one.
    pub(super) fn on_list_query(
        &self,
        io: &mut ElectionIo<'_>,
        voter: &Voter,
        sender: MemberId,
        ballot: Ballot,
    ) {
        let record = voter.acceptor.live_record(io.now);
        if voter.is_active(io.local)
            && record.is_some_and(|record| record.ballot.owner == ballot.owner)
        {
            self.reply_list(io, voter, sender, ballot);
        }
    }

    /// Accepts the list that the leader proposes, if it may follow the present one.
    pub(super) fn on_list_proposal(
        &mut self,
        io: &mut ElectionIo<'_>,
        voter: &Voter,
        sender: MemberId,
        ListProposal { ballot, term, list }: ListProposal<'_>,
    ) {
        let record = voter.acceptor.live_record(io.now);
        // Only the leader of the live record may propose. An earlier leader could otherwise get a list
        // accepted after a later one has asked for the accepted lists, and two lists could follow the present
        // one.
        let is_leader =
            record.is_some_and(|record| record.ballot.owner == ballot.owner && record.term == term);
        // A voter without a disk would forget the list, and could then accept a second one.
        if !voter.is_active(io.local) || !voter.has_disk || !is_leader {
            return;
        }
        // A list that differs by more than one voter could have a majority apart from the present one.
        let present = &io.voters.entries;
        let follows = |next: Vec<_>| compare(present, &next).is_ok();
        if !parse(list).is_some_and(follows) {
            io.ctx.stats.election_ignored += 1;
            return;
        }
        let accepted = AcceptedList { term, list: list.into() };
        // The response to a new proposal waits for the write: see `on_written`.
        if self.accepted.as_ref() != Some(&accepted) {
            self.accepted = Some(accepted);
            self.persist_list(io);
        } else if self.is_written {
            self.reply_list(io, voter, sender, ballot);
        }
    }

    /// Sends the accepted list to the leader.
    ///
    /// For a query, a list counts as soon as it is in memory. For the leader that proposed it, it
    /// counts once it is on disk.
    fn reply_list(&self, io: &mut ElectionIo<'_>, voter: &Voter, to: MemberId, ballot: Ballot) {
        let (term, list) = match &self.accepted {
            Some(accepted) => (accepted.term, Arc::clone(&accepted.list)),
            None => (0, Arc::default()),
        };
        let message = ElectionMessage::ListTell {
            place: voter.index,
            ballot,
            durable: voter.has_disk,
            written: self.is_written,
            term,
        };
        io.send_with(to, message, list.as_bytes());
    }
}
