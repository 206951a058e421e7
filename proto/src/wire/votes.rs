//! The ballots, terms and votes that election messages carry.

use std::time::Duration;

/// One process that can hold a lease. A restarted process is another owner, so that it cannot renew
/// or release the lease of its predecessor.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Owner {
    /// Start time of the process. It orders the processes that used one name.
    pub generation: u64,
    /// Random instance id of the process.
    pub instance: u64,
    /// Hash of the node's name; see [`crate::hash::elector`].
    pub name: u64,
}

/// The number of one round of one candidate. Ballots are ordered by counter, then by owner. The
/// default ballot is lower than all others.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Ballot {
    /// Number of the round. A candidate raises it above the counters that others report.
    pub counter: u32,
    /// The candidate.
    pub owner: Owner,
}

/// The highest term for which a candidate asked, and its owner. A voter stores it on disk,
/// because it must survive a restart.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct HighestTerm {
    /// The term; 0 before the first one.
    pub term: u64,
    /// The candidate that used the term. If it is `None`, the owner is unknown, and the voter
    /// grants this term to no candidate again.
    pub owner: Option<Owner>,
}

/// A candidate asks the voters for a promise (phase 1 of Paxos).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Prepare {
    /// The round.
    pub ballot: Ballot,
    /// Only asks whether the voter would promise. A pre-vote changes no state.
    pub pre_vote: bool,
}

/// A voter responds to a [`Prepare`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Promise {
    /// The ballot of the [`Prepare`].
    pub ballot: Ballot,
    /// Copied from the [`Prepare`].
    pub pre_vote: bool,
    /// The response.
    pub answer: Answer,
    /// The highest term that the voter knows.
    pub term: u64,
    /// Whether the candidate itself, in its present process, used that term.
    pub term_is_yours: bool,
}

/// Whether a voter gives its promise.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Answer {
    /// The voter promises.
    Free {
        /// Ballot counter of the candidate's own live record, or `None` if it has none.
        own: Option<u32>,
    },
    /// The voter rejects the request, because it has a live record of another owner.
    Held {
        /// The owner of the record.
        owner: Owner,
        /// How long the record stays live, by the voter's clock.
        remaining: Duration,
    },
    /// The voter rejects the request, because it promised a higher ballot.
    Rejected {
        /// The counter of that ballot.
        promised: u32,
    },
}

/// A candidate with the promises of a majority asks for the lease (phase 2 of Paxos).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Accept {
    /// The round.
    pub ballot: Ballot,
    /// The term in which the candidate would lead.
    pub term: u64,
}

/// A voter responds to an [`Accept`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Accepted {
    /// The ballot of the [`Accept`].
    pub ballot: Ballot,
    /// The response.
    pub verdict: Verdict,
}

/// Whether a voter grants the lease.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Verdict {
    /// The voter has stored a record of the lease.
    Granted,
    /// The voter rejects the request.
    Refused {
        /// The counter of the highest ballot that it promised.
        promised: u32,
        /// The highest term that it knows.
        term: u64,
    },
}
