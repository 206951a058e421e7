//! The state of one candidate, which is also that of the leader: the proposer of Paxos.

use std::time::Duration;

use super::flaws::Flaws;
use super::majority;
use super::timing::Timing;
use crate::time::Time;
use crate::wire::votes::{Accept, Accepted, Answer, Ballot, Owner, Prepare, Promise, Verdict};

/// Maximum amount by which one response can raise the term: the terms of one year, 16 for each
/// millisecond.
const MAX_TERM_JUMP: u64 = 16 * 366 * 24 * 3_600_000;

/// What a candidate does next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Next {
    /// Nothing.
    Wait,
    /// A majority would give a promise: start a round with [`Candidate::prepare`].
    Campaign,
    /// A majority gave its promise: send this to every voter.
    Accept(Accept),
    /// The candidate is the leader, in a new term.
    Elected {
        /// The term.
        term: u64,
    },
    /// The leader renewed its lease. The term changes if another candidate used it meanwhile.
    Renewed {
        /// The term.
        term: u64,
    },
    /// The round failed. An older lease stays valid until its end.
    Abandoned {
        /// How long the record of another owner stays live, if such a record was the reason.
        held: Option<Duration>,
    },
}

/// The lease that a majority granted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Lease {
    ballot: Ballot,
    term: u64,
    until: Time,
}

/// One round. A set of voters has one bit for each index in the list.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Round {
    ballot: Ballot,
    /// Fixed before the first Prepare is sent, so that no later message can extend it.
    deadline: Time,
    pre_vote: bool,
    /// The ballot of the lease that this round renews.
    renews: Option<Ballot>,
    /// Voters that gave their promise.
    promises: u16,
    /// The proposed term. It is set when a majority has given its promise.
    proposed: Option<u64>,
    /// Voters that granted the lease.
    accepted: u16,
    rejections: u16,
    /// The highest term that a voter reported, and whether another candidate used it.
    term: u64,
    foreign_term: bool,
    /// The latest end of another owner's record. This is a moment and not a duration, because the
    /// round can stay open long after the response.
    held_until: Option<Time>,
    /// Number of messages that were counted. Only two of the [`Flaws`] use it.
    messages: u16,
}

/// The state of one candidate, or of the leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Candidate {
    owner: Owner,
    /// Number of voters.
    voter_count: u8,
    /// The highest counter that it used or that others reported. Each renewal raises it, and each successor
    /// inherits it. A newcomer is therefore behind by the age of the cluster, and must catch up in one step.
    counter: u32,
    /// The highest term that it used or that others reported.
    term: u64,
    /// Minimum distance between a new term and the highest one before.
    term_step: u64,
    round: Option<Round>,
    lease: Option<Lease>,
}

impl Candidate {
    /// Returns a candidate without a lease. There are 1 to 15 voters.
    #[must_use]
    pub const fn new(owner: Owner, voter_count: u8) -> Self {
        Self { owner, voter_count, counter: 0, term: 0, term_step: 1, round: None, lease: None }
    }

    /// Makes each new term higher than the earlier ones by at least `step` instead of 1.
    #[must_use]
    pub const fn with_term_step(mut self, step: u64) -> Self {
        self.term_step = step;
        self
    }

    /// Returns the process that campaigns.
    #[must_use]
    pub const fn owner(&self) -> Owner {
        self.owner
    }

    /// Returns the term in which this candidate leads at `now`, and the end of its leadership, or
    /// `None` if it does not lead. Leadership ends before the lease does, by `timing.guard`.
    #[must_use]
    pub fn leads(&self, now: Time, timing: &Timing) -> Option<(u64, Time)> {
        self.active_lease(now, timing).map(|lease| (lease.term, lease.until - timing.guard))
    }

    /// Returns the lease if this candidate still leads under it.
    fn active_lease(&self, now: Time, timing: &Timing) -> Option<Lease> {
        self.lease.filter(|lease| now < lease.until - timing.guard)
    }

    /// Returns the end of the last leadership, even if it is over.
    #[must_use]
    pub fn led_until(&self, timing: &Timing) -> Option<Time> {
        self.lease.map(|lease| lease.until - timing.guard)
    }

    /// Returns the messages of the open round: its Prepare, and its Accept once a majority has
    /// given its promise.
    #[must_use]
    pub fn round(&self, now: Time) -> Option<(Prepare, Option<Accept>)> {
        let round = self.round.filter(|round| now < round.deadline)?;
        let accept = round.proposed.map(|term| Accept { ballot: round.ballot, term });
        Some((Prepare { ballot: round.ballot, pre_vote: round.pre_vote }, accept))
    }

    /// Returns the voters, as bits, that have not responded to the last message of the open round.
    #[must_use]
    pub fn unanswered(&self) -> u16 {
        let all = (1_u16 << self.voter_count) - 1;
        self.round.map_or(0, |round| {
            let agreed = if round.proposed.is_some() { round.accepted } else { round.promises };
            all & !agreed & !round.rejections
        })
    }

    /// Returns the deadline of the open round.
    #[must_use]
    pub fn round_deadline(&self) -> Option<Time> {
        self.round.map(|round| round.deadline)
    }

    /// Notes that another node leads in this term. The next term that this candidate proposes is
    /// higher. The limit for responses does not apply, because announcements have their own.
    pub fn learn_term(&mut self, term: u64) {
        self.term = self.term.max(term);
    }

    /// Starts a pre-vote: it asks whether a majority would give a promise, and changes no state of
    /// a voter.
    pub fn pre_vote(&mut self, now: Time, timing: &Timing) -> Prepare {
        self.start_round(now, timing, true)
    }

    /// Starts a round with a new ballot. If the candidate leads, the round renews its lease.
    pub fn prepare(&mut self, now: Time, timing: &Timing) -> Prepare {
        self.start_round(now, timing, false)
    }

    fn start_round(&mut self, now: Time, timing: &Timing, pre_vote: bool) -> Prepare {
        self.counter = self.counter.saturating_add(1);
        let ballot = Ballot { counter: self.counter, owner: self.owner };
        self.round = Some(Round {
            ballot,
            deadline: now + timing.lease,
            pre_vote,
            renews: self.active_lease(now, timing).map(|lease| lease.ballot),
            promises: 0,
            proposed: None,
            accepted: 0,
            rejections: 0,
            term: 0,
            foreign_term: false,
            held_until: None,
            messages: 0,
        });
        Prepare { ballot, pre_vote }
    }

    /// Takes the response of a voter to Prepare. `index` is the voter's index in the list.
    /// `wall_term` is the lowest term that the wall clock allows for a new leader.
    pub fn on_promise(
        &mut self,
        now: Time,
        index: u8,
        promise: &Promise,
        wall_term: u64,
        timing: &Timing,
        flaws: Flaws,
    ) -> Next {
        let active = self.active_lease(now, timing);
        let Some(bit) = self.bit(index) else { return Next::Wait };
        let Some(round) = self.round.as_mut() else { return Next::Wait };
        let is_for_round = round.ballot == promise.ballot && round.pre_vote == promise.pre_vote;
        // Once a term is proposed, a further promise could only lead to a second term under the same ballot.
        if !is_for_round || round.proposed.is_some() || now >= round.deadline {
            return Next::Wait;
        }
        // The reported term counts even if the voter refuses its promise.
        if promise.term > round.term {
            (round.term, round.foreign_term) = (promise.term, !promise.term_is_yours);
        } else if promise.term == round.term {
            round.foreign_term |= !promise.term_is_yours;
        }
        let renews = round.renews.filter(|_| active.is_some());
        let promised = match promise.answer {
            Answer::Free { own: None } => true,
            // The voter has a record of this candidate, which counts only in a renewal. It may be of any
            // round: a renewal whose grants were lost leaves later records, which would lock the leader out.
            Answer::Free { own: Some(counter) } => renews
                .is_some_and(|lease| lease.counter == counter || !flaws.renewal_of_exact_ballot()),
            Answer::Held { remaining, .. } => {
                round.held_until = round.held_until.max(Some(now + remaining));
                false
            }
            Answer::Rejected { promised } => {
                self.counter = self.counter.max(promised);
                false
            }
        };
        if !promised {
            // A voter that has promised in this round stays counted, regardless of its response to a
            // retransmission.
            round.rejections |= bit & !round.promises;
            return self.abandon_if_lost(now);
        }
        round.rejections &= !bit;
        round.promises |= bit;
        let count = if flaws.promises_by_message() {
            round.messages += 1;
            u32::from(round.messages)
        } else {
            round.promises.count_ones()
        };
        if (count as usize) < majority(usize::from(self.voter_count)) {
            return Next::Wait;
        }
        if round.pre_vote {
            self.round = None;
            return Next::Campaign;
        }
        self.propose(wall_term, active, flaws)
    }

    /// Chooses the term of the open round, in which a majority has given its promise.
    fn propose(&mut self, wall_term: u64, active: Option<Lease>, flaws: Flaws) -> Next {
        let Some(round) = self.round.as_mut() else { return Next::Wait };
        let renewed = active.filter(|lease| round.renews == Some(lease.ballot));
        // A renewal keeps its term, unless another candidate has proposed that term or a higher one. Voters that
        // know of this would reject every renewal in the old term.
        let kept_term = renewed.map(|lease| lease.term).filter(|own| {
            let is_used = round.term > *own || (round.term == *own && round.foreign_term);
            !is_used || flaws.renewal_keeps_term()
        });
        let before = self.term;
        self.term = raise_term(before.max(wall_term), round.term);
        // The step counts from the last term, not from the clock, which terms should not overtake.
        let stepped = before.max(round.term.min(self.term)).saturating_add(self.term_step);
        let term = kept_term.unwrap_or_else(|| self.term.saturating_add(1).max(stepped));
        self.term = self.term.max(term);
        // The first phase is over. Clearing its results makes more states of the model equal.
        *round = Round { proposed: Some(term), promises: 0, rejections: 0, ..*round };
        (round.term, round.foreign_term, round.messages, round.held_until) = (0, false, 0, None);
        Next::Accept(Accept { ballot: round.ballot, term })
    }

    /// Takes the response of a voter to Accept. `index` is the voter's index in the list.
    pub fn on_accepted(
        &mut self,
        now: Time,
        index: u8,
        accepted: &Accepted,
        timing: &Timing,
        flaws: Flaws,
    ) -> Next {
        let active = self.active_lease(now, timing);
        let Some(bit) = self.bit(index) else { return Next::Wait };
        let quorum = majority(usize::from(self.voter_count));
        let Some(round) = self.round.as_mut() else { return Next::Wait };
        let Some(term) = round.proposed.filter(|_| round.ballot == accepted.ballot) else {
            return Next::Wait;
        };
        // The lease of this round would end at the deadline, so a later grant is worth nothing.
        if now >= round.deadline {
            return Next::Wait;
        }
        if let Verdict::Refused { promised, term } = accepted.verdict {
            round.rejections |= bit & !round.accepted;
            self.counter = self.counter.max(promised);
            self.term = raise_term(self.term, term);
            return self.abandon_if_lost(now);
        }
        round.rejections &= !bit;
        round.accepted |= bit;
        let count = if flaws.accepted_by_message() {
            round.messages += 1;
            u32::from(round.messages)
        } else {
            round.accepted.count_ones()
        };
        if (count as usize) < quorum {
            return Next::Wait;
        }
        let (ballot, renews) = (round.ballot, round.renews);
        // The lease counts from before the Prepare. Counted from now, it could outlast the records of the
        // voters.
        let until = if flaws.lease_from_accepted() { now + timing.lease } else { round.deadline };
        self.round = None;
        // If the lease expired before the renewal was complete, nobody may lead in that term again:
        // other nodes may have seen it end.
        if renews.is_some() && active.is_none() && !flaws.renewal_after_expiry() {
            return Next::Abandoned { held: None };
        }
        self.lease = Some(Lease { ballot, term, until });
        if renews.is_some() { Next::Renewed { term } } else { Next::Elected { term } }
    }

    /// Abandons the open round if so many voters rejected that a majority is no longer
    /// possible.
    fn abandon_if_lost(&mut self, now: Time) -> Next {
        let count = usize::from(self.voter_count);
        let dispensable = count - majority(count);
        match self.round {
            Some(round) if round.rejections.count_ones() as usize > dispensable => {
                self.abandon(now)
            }
            Some(_) | None => Next::Wait,
        }
    }

    /// Abandons the open round if its deadline has passed. An older lease stays valid until its
    /// end.
    pub fn expire(&mut self, now: Time) -> Next {
        match self.round {
            Some(round) if now >= round.deadline => self.abandon(now),
            Some(_) | None => Next::Wait,
        }
    }

    /// Returns true if a voter refused its promise in the open round, and no term has been
    /// proposed yet. The voters that have not responded may be dead, and then a new ballot
    /// succeeds sooner than this round.
    #[must_use]
    pub fn is_refused(&self) -> bool {
        self.round.is_some_and(|round| round.proposed.is_none() && round.rejections != 0)
    }

    /// Abandons the open round. An older lease stays valid until its end.
    pub fn abandon(&mut self, now: Time) -> Next {
        match self.round.take() {
            Some(round) => Next::Abandoned { held: round.held_until.map(|until| until.since(now)) },
            None => Next::Wait,
        }
    }

    /// Changes to another voter list. The lease ends, because the voters of the old
    /// list granted it. The counter and the term stay, because they must never be used again.
    pub fn change_list(&mut self, voter_count: u8) {
        self.round = None;
        self.lease = None;
        self.voter_count = voter_count;
    }

    /// Stops campaigning and leading. If there was a lease, returns the ballot to release at every
    /// voter.
    ///
    /// The ballot is higher than all that this candidate used: abandoned rounds, and rounds whose
    /// responses are still on their way, left records as well.
    pub fn step_down(&mut self) -> Option<Ballot> {
        self.round = None;
        self.lease.take()?;
        self.counter = self.counter.saturating_add(1);
        Some(Ballot { counter: self.counter, owner: self.owner })
    }

    /// Returns the bit of the voter at `index`, or `None` if the list has no such voter.
    fn bit(&self, index: u8) -> Option<u16> {
        (index < self.voter_count).then(|| 1 << index)
    }
}

/// Raises `own` to the reported term, by at most [`MAX_TERM_JUMP`]. The caller includes the term of
/// the wall clock in `own` where it knows it, and no correct term is a year ahead of that.
fn raise_term(own: u64, reported: u64) -> u64 {
    own.max(reported.min(own.saturating_add(MAX_TERM_JUMP)))
}

/// For the model checker.
#[cfg(feature = "model")]
impl Candidate {
    /// Moves every moment closer to `now` by `by`.
    pub fn age(&mut self, now: Time, by: Duration) {
        let earlier = |moment: Time| (moment - by).max(now);
        if let Some(round) = &mut self.round {
            round.deadline = earlier(round.deadline);
            round.held_until = round.held_until.map(earlier);
        }
        if let Some(lease) = &mut self.lease {
            lease.until = earlier(lease.until);
        }
        self.expire(now);
    }

    /// Clears the end of other owners' records, which does not affect safety.
    pub fn forget_waits(&mut self) {
        if let Some(round) = &mut self.round {
            round.held_until = None;
        }
    }

    /// Returns what the open round has from the voter at `index`: 1 for a promise, 2 for a
    /// grant, 4 for a rejection.
    #[must_use]
    pub fn bits_of(&self, index: u8) -> u8 {
        let Some(round) = self.round else { return 0 };
        let bit = |set: u16, weight: u8| if set & (1 << index) == 0 { 0 } else { weight };
        bit(round.promises, 1) | bit(round.accepted, 2) | bit(round.rejections, 4)
    }

    /// Puts the voters into another order: `order[new] = old`.
    pub fn reorder(&mut self, order: &[usize]) {
        let Some(round) = &mut self.round else { return };
        let moved = |set: u16| {
            let bits = order.iter().enumerate();
            bits.fold(0_u16, |bits, (new, old)| bits | ((set >> old & 1) << new))
        };
        round.promises = moved(round.promises);
        round.accepted = moved(round.accepted);
        round.rejections = moved(round.rejections);
    }
}
