//! The rules of the leader election: a majority of the voters grants one node a lease.
//!
//! The election is PaxosLease with the corrections that `docs/internals/election.md` describes. Its
//! messages have the names of Paxos: Prepare, Promise, Accept and Accepted. A [`Candidate`] is the
//! proposer and an [`Acceptor`] is the state of one voter.
//!
//! The rules are functions over plain state. The caller passes in the messages and the current
//! time, and sends what the functions return. The model checker in `testing/model/` explores these same
//! functions.

mod acceptor;
mod candidate;
mod flaws;
mod order;
mod timing;

pub use crate::wire::votes::{
    Accept, Accepted, Answer, Ballot, HighestTerm, Owner, Prepare, Promise, Verdict,
};
pub use acceptor::{AcceptOutcome, Acceptor, Record};
pub use candidate::{Candidate, Next};
pub use flaws::Flaws;
pub use order::{CANDIDATES_PER_LEASE, campaign_delay, rank};
pub use timing::Timing;

/// The ballot counter that no voter promises. The default lease reaches it after 136 years, the shortest one
/// after 8 or more, and a bad packet at any time. The voters then restart their silence, and the candidate takes a
/// new generation. Both begin at 0 again, as safely as after a restart. Counters that wrap could repeat a ballot.
/// The restart repeats if a voter has missed that whole round, or if another candidate still has a high counter.
pub(crate) const LAST_COUNTER: u32 = u32::MAX;

/// Returns the size of a majority of `count` voters. Every election needs this quorum,
/// whatever `validity_rule` says.
#[must_use]
pub const fn majority(count: usize) -> usize {
    count / 2 + 1
}

#[cfg(test)]
mod tests;
