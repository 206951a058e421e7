//! Recovery of the highest term: a voter that lost its file asks the other voters.
//!
//! It asks only after its silence, because a term that a candidate uses in the meantime would
//! otherwise be used twice. It does not vote before it has a file again. So every voter of a
//! majority that voted has a file, and at most a minority ever has to ask.
//!
//! It waits for the responses of a majority, and takes the highest term in any of them. At the first start of
//! the cluster, all voters must respond. With fewer than three voters, a damaged file prevents the start.
//!
//! The exception is a configured list that has at least doubled. The earlier voters recognize that by their
//! files, and report it. A new voter then needs the responses of all voters, which include the whole earlier list.
//! An earlier voter responds only after its silence, and attaches the byte [`LIST_HAS_DOUBLED`].

use std::time::Duration;

use super::io::{ElectionIo, RESEND};
use super::owners::own_owner;
use super::rules::{Ballot, Flaws, HighestTerm, majority};
use super::vote_state::VoteState;
use super::voter_list::bit;
use crate::context::Context;
use crate::support::retransmit::Retransmit;
use crate::time::Time;
use crate::wire::ElectionMessage;

/// Interval between two queries.
const QUERY_INTERVAL: Duration = Duration::from_millis(500);
/// Number of retransmissions of the first query, so that a lost datagram hardly delays an election.
const RESENDS: u8 = 4;
/// Number of queries without enough responses after which this node logs a warning.
const FIRST_WARNING: u32 = 20;
/// Number of queries between two warnings.
const QUERIES_PER_WARNING: u32 = 60;

/// Number of queries without enough responses after which this node reports that its term is lost.
const QUERIES_UNTIL_LOST: u32 = 4;

/// Attached to a response by a voter whose term is from a list that has since doubled.
pub(super) const LIST_HAS_DOUBLED: u8 = 1;

/// A query for the highest term, and its responses.
pub(super) struct TermRecovery {
    /// Number of voters in the list.
    voters: usize,
    /// Whether the list was changed at run time. If so, this is not the first start of the cluster.
    list_changed: bool,
    /// The highest term that this voter knows itself, if it was in the list before the change.
    own: Option<HighestTerm>,
    /// The response of each voter, by its index in the list. The inner value is `None` if that
    /// voter has no file either.
    answers: [Option<Option<HighestTerm>>; 16],
    /// Whether a response had [`LIST_HAS_DOUBLED`].
    has_list_doubled: bool,
    /// Number of the last query. Responses to earlier ones do not count.
    query: u32,
    resends_left: u8,
    resend: Retransmit,
    /// The result, while it is being written to disk.
    result: Option<HighestTerm>,
}

impl TermRecovery {
    /// Returns the recovery of a voter whose file is missing.
    pub(super) const fn new(voters: usize) -> Self {
        Self {
            voters,
            list_changed: false,
            own: None,
            answers: [None; 16],
            has_list_doubled: false,
            query: 0,
            resends_left: RESENDS,
            resend: Retransmit::every(QUERY_INTERVAL).starting_at(Time::ZERO),
            result: None,
        }
    }

    /// Returns the recovery that follows a change of the list. It finds every term that a majority
    /// of the old list may have granted. `own` is the highest term that this voter knows, and
    /// counts as a response.
    pub(super) const fn after_change(voters: usize, own: Option<HighestTerm>) -> Self {
        Self { list_changed: true, own, ..Self::new(voters) }
    }

    /// Returns the highest term that this voter knows itself.
    pub(super) const fn own(&self) -> Option<HighestTerm> {
        self.own
    }

    /// Returns the state that this voter publishes meanwhile.
    pub(super) const fn state(&self) -> VoteState {
        match self.own {
            // A voter that still knows its own term has lost nothing, however long the others take.
            None if self.query > QUERIES_UNTIL_LOST => VoteState::LostTerm,
            _ if self.list_changed => VoteState::AdoptingList,
            _ => VoteState::Silent,
        }
    }

    /// Returns the time of the next query.
    pub(super) const fn next(&self) -> Time {
        self.resend.deadline()
    }

    /// Returns the highest term, or `None` while too few voters have responded.
    fn highest_term(&self) -> Option<HighestTerm> {
        let reports = || self.answers.iter().flatten().flatten().copied();
        let others = self.voters - 1;
        let answered = self.answers.iter().flatten().count();
        let highest = HighestTerm::from_reports(reports(), Flaws::default());
        if let Some(own) = self.own {
            // This voter still knows its own term, so it counts towards the majority.
            let is_enough = reports().count() + 1 >= majority(self.voters);
            return is_enough.then_some(if highest.term > own.term { highest } else { own });
        }
        if self.list_changed && self.voters > 1 {
            // Every majority of this list, and of the one before, must include one of the answering
            // voters. This voter does not count.
            let is_enough = reports().count() >= self.voters.div_ceil(2);
            return is_enough.then_some(highest);
        }
        // The configured list. Each majority that granted a term includes one of these voters, unless it
        // consists of this voter alone. With two voters, the other one suffices.
        if reports().count() >= majority(self.voters).min(others).max(1) {
            return Some(highest);
        }
        // Only a minority can have a file, but all voters of the earlier list have responded.
        if self.has_list_doubled && answered >= others {
            return Some(highest);
        }
        // If no voter has a file, this is the first start of the cluster.
        (answered >= others && highest.term == 0).then(HighestTerm::default)
    }

    /// Returns the highest term if it must be written to disk now: when enough voters have responded, and
    /// again after a failed write.
    fn due_write(&mut self, now: Time) -> Option<HighestTerm> {
        if self.result.is_some() && !self.resend.is_due(now) {
            return None;
        }
        let highest = self.result.or_else(|| self.highest_term())?;
        self.result = Some(highest);
        self.resend.on_sent(now);
        Some(highest)
    }

    /// Asks the voters other than the one at `own_index`, or returns the term to write to disk.
    pub(super) fn tick(
        &mut self,
        io: &mut ElectionIo<'_>,
        own_index: u8,
        is_list_stored: bool,
    ) -> Option<HighestTerm> {
        if !is_list_stored {
            // After a restart this node could have the old list again. So it waits until the new
            // one is on disk.
            self.resend.schedule(io.now + QUERY_INTERVAL);
            return None;
        }
        let write = self.due_write(io.now);
        if self.result.is_none() && self.resend.fire(io.now) {
            self.send_query(io, own_index);
        }
        write
    }

    /// Asks the other voters for their highest terms, and warns if that has long been in vain.
    fn send_query(&mut self, io: &mut ElectionIo<'_>, own_index: u8) {
        // A retransmission keeps the number of the query, so that a slow response still counts.
        if self.query > 0 && self.resends_left > 0 {
            self.resends_left -= 1;
        } else {
            self.query = self.query.wrapping_add(1);
        }
        if self.resends_left > 0 {
            self.resend.schedule(io.now + RESEND);
        }
        let query = self.query;
        let ballot = Ballot { counter: query, owner: own_owner(io.ctx) };
        io.send_to_voters(io.voters.all() & !bit(own_index), ElectionMessage::TermAsk(ballot));
        if query % QUERIES_PER_WARNING == FIRST_WARNING {
            io.ctx.warn(format!(
                "the file of this lighthouse's term is missing and too few of the others report \
                 theirs: it takes no part in elections until they do; {}",
                VoteState::LostTerm.fix().unwrap_or_default()
            ));
        }
    }

    /// Stores the response of the voter at `index`. Returns the term to write to disk.
    pub(super) fn on_response(
        &mut self,
        io: &ElectionIo<'_>,
        index: u8,
        ballot: Ballot,
        highest: Option<HighestTerm>,
        attached: &[u8],
    ) -> Option<HighestTerm> {
        // A response to an earlier query or process may lack a term that was granted since.
        if ballot.owner != own_owner(io.ctx) || ballot.counter != self.query {
            return None;
        }
        *self.answers.get_mut(usize::from(index))? = Some(highest);
        self.has_list_doubled |= attached.first() == Some(&LIST_HAS_DOUBLED);
        self.due_write(io.now)
    }

    /// Handles a term that is on disk. Returns whether it completes the recovery.
    pub(super) fn on_written(&self, ctx: &mut Context, highest: HighestTerm) -> bool {
        if self.result != Some(highest) {
            return false;
        }
        let text = match highest.term {
            term if self.list_changed => {
                format!("this lighthouse votes with the new list; the highest term is {term}")
            }
            0 => {
                "no lighthouse has a term on its disk: the first term follows the clock".to_owned()
            }
            term => format!("this lighthouse got the highest term from the others: {term}"),
        };
        ctx.info(text);
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::coordination::election::rules::Owner;

    /// Returns the highest term after these responses. A response is the index of a voter and its
    /// term, or `None` if it has no file.
    fn recovered(voters: usize, answers: &[(usize, Option<u64>)]) -> Option<HighestTerm> {
        let mut recovery = TermRecovery::new(voters);
        for (index, answer) in answers {
            recovery.answers[*index] = Some(answer.map(|term| HighestTerm { term, owner: None }));
        }
        recovery.highest_term()
    }

    fn highest(term: u64) -> Option<HighestTerm> {
        Some(HighestTerm { term, owner: None })
    }

    #[test]
    fn the_owner_counts_if_all_reports_of_the_highest_term_name_it() {
        let owner = |name| Some(Owner { name, ..Owner::default() });
        let answers = |reports: [(u64, Option<Owner>); 2]| {
            let mut recovery = TermRecovery::new(3);
            for (index, (term, owner)) in reports.into_iter().enumerate() {
                recovery.answers[index] = Some(Some(HighestTerm { term, owner }));
            }
            recovery.highest_term().expect("a majority answered")
        };
        let seven = |owner| HighestTerm { term: 7, owner };
        assert_eq!(answers([(7, owner(1)), (7, owner(1))]), seven(owner(1)));
        assert_eq!(answers([(7, owner(1)), (5, owner(2))]), seven(owner(1)));
        for other in [owner(2), None] {
            assert_eq!(answers([(7, owner(1)), (7, other)]), seven(None));
            assert_eq!(answers([(7, other), (7, owner(1))]), seven(None));
        }
    }

    #[test]
    fn the_highest_term_of_a_majority_counts() {
        assert_eq!(recovered(3, &[(0, Some(5))]), None);
        assert_eq!(recovered(3, &[(0, Some(5)), (1, Some(7))]), highest(7));
        assert_eq!(recovered(3, &[(0, Some(5)), (1, None)]), None);
        let answers = [(0, Some(5)), (1, None), (2, Some(9)), (3, Some(2))];
        assert_eq!(recovered(5, &answers), highest(9));
        // With two voters, the other one has granted every lease.
        assert_eq!(recovered(2, &[(0, Some(4))]), highest(4));
    }

    #[test]
    fn after_a_change_the_own_term_counts_and_a_new_voter_needs_more_answers() {
        let recovered = |voters, own, answers: &[(usize, u64)]| {
            let mut recovery = TermRecovery::after_change(voters, own);
            for (index, term) in answers {
                recovery.answers[*index] = Some(highest(*term));
            }
            recovery.highest_term()
        };
        let own = Some(HighestTerm { term: 5, owner: Some(Owner::default()) });
        assert_eq!(recovered(1, own, &[]), own);
        assert_eq!(recovered(2, own, &[]), None);
        assert_eq!(recovered(2, own, &[(1, 5)]), own);
        assert_eq!(recovered(4, own, &[(1, 4)]), None);
        assert_eq!(recovered(4, own, &[(1, 4), (2, 9)]), highest(9));
        assert_eq!(recovered(2, None, &[(0, 4)]), highest(4));
        assert_eq!(recovered(4, None, &[(0, 4)]), None);
        assert_eq!(recovered(4, None, &[(0, 4), (1, 0)]), highest(4));
        assert_eq!(recovered(5, None, &[(0, 4), (1, 0)]), None);
    }

    #[test]
    fn the_first_start_needs_answers_of_all_others() {
        let first = Some(HighestTerm::default());
        assert_eq!(recovered(1, &[]), first);
        assert_eq!(recovered(2, &[(1, None)]), first);
        assert_eq!(recovered(3, &[(1, None)]), None);
        assert_eq!(recovered(3, &[(1, None), (2, None)]), first);
        assert_eq!(recovered(2, &[]), None);
        // One of them finished its recovery a moment earlier.
        assert_eq!(recovered(4, &[(0, Some(0)), (1, None), (2, None)]), first);
        assert_eq!(recovered(4, &[(0, Some(1)), (1, None), (2, None)]), None);
    }
}
