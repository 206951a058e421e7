//! The leader's part in a change of the voter list. [`adoption`](super::adoption) has the rules.

use std::sync::Arc;

use super::io::{ElectionConditions, ElectionIo, RESEND};
use super::list_change::{ListChange, compare};
use super::list_file::{AcceptedList, render};
use super::owners::own_owner;
use super::peers::Peers;
use super::rules::Ballot;
use super::voter_list::{VoterList, bit, healthy_member};
use crate::api::error::{Error, Result};
use crate::api::lighthouses::LighthouseEntry;
use crate::context::Context;
use crate::limits;
use crate::membership::members::SELF;
use crate::support::retransmit::Retransmit;
use crate::time::Time;
use crate::wire::ElectionMessage;

/// An [`ElectionMessage::ListTell`] with its list.
#[derive(Clone, Copy)]
pub(super) struct ListReply<'a> {
    pub(super) ballot: Ballot,
    pub(super) durable: bool,
    pub(super) written: bool,
    pub(super) term: u64,
    pub(super) list: &'a str,
}

/// What the leader knows of the voters when it checks a change.
#[derive(Clone, Copy)]
pub(super) struct ListView<'a> {
    pub(super) ctx: &'a Context,
    pub(super) local: ElectionConditions,
    pub(super) voters: &'a VoterList,
    pub(super) peers: &'a Peers,
}

impl ListView<'_> {
    /// Returns whether a voter is lost, or has yet to report that it has the claims of the present list.
    fn may_lack_claims(&self, name: &str) -> bool {
        let Some((id, _)) = healthy_member(self.ctx, name) else { return true };
        let peer = self.peers.get(self.ctx, id);
        match peer.and_then(|peer| peer.published.as_ref()) {
            _ if id == SELF => !self.local.has_claims,
            Some(published) if published.list.version != self.voters.version => true,
            // One with a wrong list never copies them, and must not prevent its own removal.
            Some(published) => published.list.is_same(&self.peers.own) && !published.has_claims,
            None => true,
        }
    }
}

/// What the leader knows of the next list.
pub(super) struct ListProposer {
    /// Number of the query to the voters. Each term has its own, so that old responses do not
    /// count.
    query: u32,
    /// Voters, as bits, that responded to the query.
    answered: u16,
    /// Those of them that have a disk.
    durable: u16,
    /// Voters, as bits, that have responded to an Accept. They use the present list, even if they
    /// reject the ballot and therefore ignore the query.
    voting: u16,
    /// The list that an earlier leader proposed in the highest term.
    found: Option<AcceptedList>,
    /// The list that this leader proposes.
    proposed: Option<Arc<str>>,
    /// Voters, as bits, that accepted it.
    accepted: u16,
    /// When the leader sends its next message.
    resend: Retransmit,
}

impl ListProposer {
    pub(super) const fn new() -> Self {
        Self {
            query: 0,
            answered: 0,
            durable: 0,
            voting: 0,
            found: None,
            proposed: None,
            accepted: 0,
            resend: Retransmit::every(RESEND),
        }
    }

    /// Returns the time of the next message.
    pub(super) const fn next(&self) -> Time {
        self.resend.deadline()
    }

    /// Asks the voters which list they accepted, because this node leads in a new term.
    pub(super) fn begin_term(&mut self, now: Time) {
        self.end_term();
        self.query = self.query.wrapping_add(1);
        self.resend.schedule(now);
    }

    /// Notes that the voter at `index` votes with the present list.
    pub(super) fn note_vote(&mut self, index: u8) {
        self.voting |= bit(index);
    }

    /// Drops the proposal, because this node does not lead any more.
    pub(super) fn end_term(&mut self) {
        *self = Self { query: self.query, ..Self::new() };
    }

    /// Proposes a list that has passed [`check_change`](Self::check_change).
    pub(super) fn propose(&mut self, now: Time, new: &[LighthouseEntry]) {
        self.proposed = Some(render(new));
        self.resend.schedule(now);
    }

    /// Returns whether `new` differs from the present list, or the reason why this node cannot
    /// propose it.
    pub(super) fn check_change(&self, view: ListView<'_>, new: &[LighthouseEntry]) -> Result<bool> {
        let ListView { ctx, voters, .. } = view;
        let removed = match compare(&voters.entries, new).map_err(refused)? {
            ListChange::None => return Ok(false),
            ListChange::Added(entry) if healthy_member(ctx, &entry.name).is_none() => {
                let text = format!("{} is not among the members: start it first", entry.name);
                return Err(refused(text));
            }
            ListChange::Added(_) => 0,
            ListChange::Removed(entry) => voters.matching(|name| name == entry.name),
        };
        check_size(ctx, new)?;
        // A voter that is being removed need not confirm the present list. If it is lost, the other lost
        // voters need not either: otherwise two lost voters would each prevent the removal of the other.
        let lost = voters.lost(ctx);
        // A removed voter that is healthy and has confirmed the list is not excused from copying the claims.
        let is_confirmed = removed & (self.answered | self.voting) != 0;
        let excused = if removed & lost != 0 {
            lost
        } else if is_confirmed {
            0
        } else {
            removed
        };
        self.check_settled(view, excused)?;
        self.check_disks(voters)?;
        Ok(true)
    }

    /// Returns an error if an earlier change is not complete. The voters in `excused` need not have
    /// confirmed it.
    pub(super) fn check_settled(&self, view: ListView<'_>, excused: u16) -> Result<()> {
        let ListView { ctx, voters, .. } = view;
        let found = self.found.as_ref().map(|found| &found.list);
        if let Some(list) = self.proposed.as_ref().or(found) {
            return Err(busy(format!("a change to {list} is under way")));
        }
        let unanswered = voters.all() & !self.answered;
        // Every voter has the configured list from its start.
        let is_unconfirmed = voters.version > 0 && unanswered & !self.voting & !excused != 0;
        // Only the responses of a majority show that no earlier leader has left a proposal.
        let has_quorum = self.answered.count_ones() as usize >= voters.quorum();
        if !has_quorum || is_unconfirmed {
            return Err(busy(format!(
                "these lighthouses have not confirmed the present list yet: {} (if one is lost, remove \
                 it first)",
                voters.names_of(unanswered)
            )));
        }
        // Majorities overlap only between consecutive lists, so claims must be copied at each step.
        let copying = voters.matching(|name| view.may_lack_claims(name));
        let lost = voters.lost(ctx);
        let copied = ((self.answered | self.voting) & !copying).count_ones() as usize;
        let awaited = copying & !lost & !excused;
        // However many voters are lost or excused, a majority must have the claims.
        if awaited != 0 || copied < voters.quorum() {
            let names = voters.names_of(copying);
            return Err(busy(format!("these lighthouses have not copied the claims yet: {names}")));
        }
        Ok(())
    }

    /// Returns an error if a voter has no disk.
    fn check_disks(&self, voters: &VoterList) -> Result<()> {
        let without_disk = self.answered & !self.durable;
        if without_disk != 0 {
            let text = format!(
                "{} has no state_dir: it would go back to its old list when it is started again",
                voters.names_of(without_disk)
            );
            return Err(refused(text));
        }
        Ok(())
    }

    /// Sends the messages of a leader: it asks which list the voters accepted, completes an
    /// earlier change, or proposes a new list.
    pub(super) fn tick(&mut self, io: &mut ElectionIo<'_>, term: u64) {
        if !self.resend.fire(io.now) {
            return;
        }
        let all = io.voters.all();
        let unanswered = all & !self.answered;
        let has_quorum = self.answered.count_ones() as usize >= io.voters.quorum();
        // An earlier leader's list may have had a majority, so no other list may take its version.
        if has_quorum && self.proposed.is_none() {
            self.proposed = self.found.as_ref().map(|found| Arc::clone(&found.list));
        }
        // Nothing is proposed before a majority has reported what it accepted.
        let proposed = self.proposed.clone().filter(|_| has_quorum);
        let not_accepted = all & !self.accepted;
        let ballot = Ballot { counter: self.query, owner: own_owner(io.ctx) };
        // Nothing is urgent now. The remaining voters are still asked, because the next change needs their
        // confirmation.
        if has_quorum && proposed.is_none() {
            match unanswered {
                0 => self.resend.stop(),
                _ => self.resend.schedule(io.now + io.voters.timing.lease / 3),
            }
        }
        io.send_to_voters(unanswered, ElectionMessage::ListAsk(ballot));
        if let Some(list) = proposed {
            let message = ElectionMessage::ListSet { ballot, term };
            io.send_to_voters_with(not_accepted, message, list.as_bytes());
        }
    }

    /// Handles the response of a voter to a query or to a proposal. Returns the proposed list once a
    /// majority has it on disk.
    pub(super) fn on_list_reply(
        &mut self,
        io: &mut ElectionIo<'_>,
        own_term: u64,
        index: u8,
        ListReply { ballot, durable, written, term, list }: ListReply<'_>,
    ) -> Option<Arc<str>> {
        // The response is for an earlier process or generation of this node.
        if ballot.owner != own_owner(io.ctx) {
            return None;
        }
        let is_own = term == own_term && self.proposed.as_deref() == Some(list);
        // An acceptance counts only once it is on disk, because a restart would otherwise undo it.
        if is_own && written {
            self.accepted |= bit(index);
        }
        if ballot.counter == self.query {
            self.answered |= bit(index);
            if durable {
                self.durable |= bit(index);
            }
            // As in Paxos, the leader must complete the proposal with the highest term.
            let highest = self.found.as_ref().map_or(0, |found| found.term);
            if term > highest && !is_own {
                self.found = Some(AcceptedList { term, list: list.into() });
            }
            if self.proposed.is_none() && self.found.is_some() {
                self.resend.schedule(io.now);
            }
        }
        io.rearm();
        let is_chosen = self.accepted.count_ones() as usize >= io.voters.quorum();
        self.proposed.clone().filter(|_| is_chosen)
    }
}

/// Returns an error if the list is too long for one message.
fn check_size(ctx: &Context, new: &[LighthouseEntry]) -> Result<()> {
    let datagram = ctx.settings.max_datagram_bytes as usize;
    let max_bytes = limits::LIST_BYTES.min(datagram.saturating_sub(limits::LIST_OVERHEAD));
    let bytes = render(new).len();
    if new.len() <= limits::LIGHTHOUSES && bytes <= max_bytes {
        return Ok(());
    }
    Err(refused(format!(
        "the list has {} entries and {bytes} bytes; the maximum is {} entries and {max_bytes} bytes",
        new.len(),
        limits::LIGHTHOUSES
    )))
}

/// Returns the error for a change that is invalid.
pub(crate) fn refused(why: impl std::fmt::Display) -> Error {
    let text = format!("lighthouses: {why}; nothing was changed");
    Error::invalid(text)
}

/// Returns the error for a change that can succeed later.
fn busy(why: impl std::fmt::Display) -> Error {
    Error::busy(format!("lighthouses: {why}; try again later"))
}
