//! An independent check of the election rules S3 to S9, S11 and S18 of docs/internals/election.md.
//!
//! The observer sees every election message and every clock, and shares no checking code with the
//! engine.

use std::collections::BTreeMap;
use std::time::Duration;

use seafoam_proto::Time;
use seafoam_proto::election::ElectionView;
use seafoam_proto::election::rules::{Answer, Ballot, Owner, Record, Verdict, majority};
use seafoam_proto::wire::ElectionMessage;

/// The time of an observation and the observed process.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Moment {
    pub(crate) now: Time,
    /// Time by the node's own clock.
    pub(crate) local: Time,
    pub(crate) node: usize,
    /// Number of the process on this node.
    pub(crate) run: u64,
}

/// Last observed state of a voter.
#[derive(Clone, Copy, Debug)]
struct Seat {
    run: u64,
    configuration: u64,
    record: Option<Record>,
    /// Time at which this process was first observed.
    began: Time,
}

/// All observations of one world. The size is limited by the length of the simulation.
#[derive(Debug, Default)]
pub(crate) struct Onlooker {
    /// Voters that sent a promise for each ballot, as a bit set. `grants` contains those that
    /// accepted it.
    votes: BTreeMap<Ballot, u16>,
    grants: BTreeMap<Ballot, u16>,
    /// Latest round that each owner has released.
    released: BTreeMap<Owner, u32>,
    seats: BTreeMap<usize, Seat>,
    /// Latest round in which each owner held a lease.
    held_by: BTreeMap<Owner, u32>,
    /// Highest term that was reported to each process, by scope.
    told: BTreeMap<(usize, u64, Option<u8>), u64>,
}

impl Onlooker {
    /// Checks an election message that a node sends.
    pub(crate) fn hear(
        &mut self,
        at: Moment,
        view: &ElectionView,
        lease: Duration,
        word: &ElectionMessage,
    ) -> Option<String> {
        match *word {
            ElectionMessage::Promise { place, vote } => {
                if !vote.pre_vote && matches!(vote.answer, Answer::Free { .. }) {
                    *self.votes.entry(vote.ballot).or_default() |= 1 << place;
                }
                self.silent(at, view, lease)
            }
            ElectionMessage::Accepted { place, grant, .. } => {
                if grant.verdict == Verdict::Granted {
                    *self.grants.entry(grant.ballot).or_default() |= 1 << place;
                }
                self.silent(at, view, lease)
            }
            ElectionMessage::Accept(claim) => {
                let voted = self.votes.get(&claim.ballot).copied().unwrap_or_default();
                let count = voted.count_ones() as usize + own(view);
                (count < majority(view.voters)).then(|| {
                    format!("S9: a claim in {:?} with {count} votes", claim.ballot.counter)
                })
            }
            ElectionMessage::Release { ballot, .. } => {
                let latest = self.released.entry(ballot.owner).or_default();
                *latest = ballot.counter.max(*latest);
                None
            }
            ElectionMessage::Prepare(_)
            | ElectionMessage::Released { .. }
            | ElectionMessage::Free(_)
            | ElectionMessage::Handoff(_)
            | ElectionMessage::TermAsk(_)
            | ElectionMessage::TermTell { .. }
            | ElectionMessage::ListAsk(_)
            | ElectionMessage::ListTell { .. }
            | ElectionMessage::ListSet { .. }
            | ElectionMessage::ListNews { .. } => None,
        }
    }

    /// Notes that a process with a last will has really ended, which releases all of its rounds.
    pub(crate) fn ended(&mut self, owner: Owner) {
        self.released.insert(owner, u32::MAX);
    }

    /// Checks that a lighthouse sends no promise or acceptance after it may have lost the record of
    /// a lease, until that lease has expired (S5).
    fn silent(&self, at: Moment, view: &ElectionView, lease: Duration) -> Option<String> {
        let began = self.seats.get(&at.node).filter(|seat| seat.run == at.run)?.began;
        let age = at.now.since(began);
        if age < lease {
            return Some(format!("S5: a word {age:?} after its start"));
        }
        let silent = view.voter.is_some_and(|seat| at.local < seat.silent_until);
        silent.then(|| "S5: a word in its silence".to_owned())
    }

    /// Checks that a node's voter state follows from its previous state (S4 and S7).
    pub(crate) fn look(&mut self, at: Moment, view: &ElectionView) -> Option<String> {
        let Some(seat) = view.voter else {
            self.seats.remove(&at.node);
            return None;
        };
        let (configuration, record) = (view.configuration, seat.record);
        let Some(before) = self.seats.get(&at.node).copied().filter(|it| it.run == at.run) else {
            let began = at.now;
            self.seats.insert(at.node, Seat { run: at.run, configuration, record, began });
            return None;
        };
        self.seats.insert(at.node, Seat { configuration, record, ..before });
        let forgot = at.local < seat.silent_until || configuration != before.configuration;
        let lived = before.record.filter(|record| !forgot && at.local < record.until)?;
        let (counter, owner) = (lived.ballot.counter, lived.ballot.owner);
        // A node does not send a release to itself, so a release of its own record is not observed.
        let gave_up = owner == view.owner
            || self.released.get(&owner).is_some_and(|latest| *latest >= counter);
        match record {
            None if !gave_up => Some(format!("S7: round {counter} was cleared, not released")),
            Some(new) if new.ballot.owner != owner && !gave_up => {
                Some(format!("S4: round {counter} was replaced by one of another owner"))
            }
            Some(new) if new.ballot.owner == owner && new.ballot.counter < counter => {
                Some(format!("S7: round {counter} was replaced by an earlier one"))
            }
            _ => None,
        }
    }

    /// Checks a new or extended lease (S3, S6 and S8).
    ///
    /// `holders` is the number of lighthouses that hold the leader's record for at least as long as
    /// the lease, have lost all records and are silent, or are down.
    pub(crate) fn lead(&mut self, view: &ElectionView, holders: usize) -> Option<String> {
        let quorum = majority(view.voters);
        if holders < quorum {
            return Some(format!("S3: {holders} of {} hold its lease", view.voters));
        }
        let own = own(view);
        if own >= quorum {
            return None; // messages to the node itself are not observed
        }
        let used = self.held_by.get(&view.owner).copied().unwrap_or_default();
        let granted = |(ballot, places): (&Ballot, &u16)| {
            let count = places.count_ones() as usize + own;
            let fits = ballot.owner == view.owner && ballot.counter > used && count >= quorum;
            fits.then_some(ballot.counter)
        };
        let Some(round) = self.grants.iter().filter_map(granted).max() else {
            return Some(format!("S6, S8: no round after {used} has {quorum} grants"));
        };
        self.held_by.insert(view.owner, round);
        None
    }

    /// Checks that the terms reported to a process never decrease (S18).
    pub(crate) fn tell(&mut self, at: Moment, scope: Option<u8>, term: u64) -> Option<String> {
        let highest = self.told.entry((at.node, at.run, scope)).or_default();
        if term < *highest {
            return Some(format!("S18: told of term {term} after {highest}"));
        }
        *highest = term;
        None
    }
}

/// Returns 1 if the node is a lighthouse. Its own promise and acceptance are not sent, so they are
/// not observed.
fn own(view: &ElectionView) -> usize {
    usize::from(view.voter.is_some())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use seafoam_proto::election::VoterView;
    use seafoam_proto::election::rules::{Accept, Accepted, Promise};

    use super::*;

    const LEASE: Duration = Duration::from_secs(3);
    const OWNER: Owner = Owner { generation: 1, instance: 2, name: 3 };
    const OTHER: Owner = Owner { generation: 1, instance: 2, name: 4 };

    fn at(seconds: u64) -> Moment {
        let now = Time::ZERO + Duration::from_secs(seconds);
        Moment { now, local: now, node: 0, run: 1 }
    }

    fn view(record: Option<(Owner, u32)>) -> ElectionView {
        let record = record.map(|(owner, counter)| Record {
            ballot: Ballot { counter, owner },
            term: 7,
            until: Time::ZERO + Duration::from_secs(100),
        });
        let voter = Some(VoterView { silent_until: Time::ZERO + LEASE, record });
        ElectionView {
            owner: OWNER,
            configuration: 1,
            scope: 255,
            voters: 3,
            may_lead: true,
            voter,
        }
    }

    fn voter() -> ElectionView {
        ElectionView { owner: Owner::default(), ..view(None) }
    }

    fn vote(place: u8, counter: u32, pre_vote: bool) -> ElectionMessage {
        let ballot = Ballot { counter, owner: OWNER };
        let answer = Answer::Free { own: None };
        ElectionMessage::Promise {
            place,
            vote: Promise { ballot, pre_vote, answer, term: 0, term_is_yours: false },
        }
    }

    fn grant(place: u8, counter: u32) -> ElectionMessage {
        let ballot = Ballot { counter, owner: OWNER };
        ElectionMessage::Accepted {
            place,
            grant: Accepted { ballot, verdict: Verdict::Granted },
            durable: true,
        }
    }

    fn claim(counter: u32) -> ElectionMessage {
        ElectionMessage::Accept(Accept { ballot: Ballot { counter, owner: OWNER }, term: 7 })
    }

    fn release(owner: Owner, counter: u32) -> ElectionMessage {
        ElectionMessage::Release { ballot: Ballot { counter, owner }, successor: 0 }
    }

    /// Returns true if the violation starts with the name of the rule.
    fn is(what: Option<String>, rule: &str) -> bool {
        what.is_some_and(|what| what.starts_with(rule))
    }

    #[test]
    fn a_word_in_silence_is_found() {
        let mut onlooker = Onlooker::default();
        assert_eq!(onlooker.look(at(0), &view(None)), None);
        assert!(is(onlooker.hear(at(2), &view(None), LEASE, &vote(0, 1, false)), "S5"));
        assert!(is(onlooker.hear(at(2), &view(None), LEASE, &grant(0, 1)), "S5"));
        assert_eq!(onlooker.hear(at(3), &view(None), LEASE, &vote(0, 1, false)), None);
        let mut held_up = view(None);
        held_up.voter.as_mut().unwrap().silent_until = at(9).local;
        assert!(is(onlooker.hear(at(8), &held_up, LEASE, &grant(0, 1)), "S5"));
    }

    #[test]
    fn a_claim_needs_votes_of_two_places_in_that_round() {
        let mut onlooker = Onlooker::default();
        let candidate = ElectionView { voter: None, ..view(None) };
        for word in [vote(1, 5, false), vote(1, 5, false), vote(2, 5, true), vote(2, 4, false)] {
            assert_eq!(onlooker.hear(at(9), &voter(), LEASE, &word), None);
        }
        assert!(is(onlooker.hear(at(9), &candidate, LEASE, &claim(5)), "S9"));
        assert_eq!(onlooker.hear(at(9), &view(None), LEASE, &claim(5)), None, "its own vote");
        onlooker.hear(at(9), &voter(), LEASE, &vote(0, 5, false));
        assert_eq!(onlooker.hear(at(9), &candidate, LEASE, &claim(5)), None);
    }

    #[test]
    fn a_record_goes_by_its_owners_release_alone() {
        let look = |released: Option<ElectionMessage>, next: Option<(Owner, u32)>| {
            let mut onlooker = Onlooker::default();
            assert_eq!(onlooker.look(at(10), &view(Some((OTHER, 5)))), None);
            released.map(|word| onlooker.hear(at(11), &voter(), LEASE, &word));
            onlooker.look(at(12), &view(next))
        };
        assert!(is(look(None, None), "S7"));
        assert!(is(look(None, Some((OWNER, 6))), "S4"));
        assert!(is(look(Some(release(OTHER, 4)), None), "S7"), "an earlier round");
        assert!(is(look(Some(release(OWNER, 9)), None), "S7"), "another owner");
        assert!(is(look(None, Some((OTHER, 4))), "S7"));
        assert_eq!(look(Some(release(OTHER, 5)), None), None);
        assert_eq!(look(Some(release(OTHER, 5)), Some((OWNER, 6))), None);
        assert_eq!(look(None, Some((OTHER, 6))), None);
    }

    #[test]
    fn a_lease_needs_holders_and_grants_of_a_later_round() {
        let mut onlooker = Onlooker::default();
        let leader = ElectionView { voter: None, ..view(None) };
        for word in [grant(0, 5), grant(0, 5), grant(1, 4)] {
            onlooker.hear(at(9), &voter(), LEASE, &word);
        }
        assert!(is(onlooker.lead(&leader, 1), "S3"));
        assert!(is(onlooker.lead(&leader, 2), "S6"));
        onlooker.hear(at(9), &voter(), LEASE, &grant(2, 5));
        assert_eq!(onlooker.lead(&leader, 2), None);
        assert!(is(onlooker.lead(&leader, 2), "S6, S8"), "the same round again");
    }

    #[test]
    fn a_lower_term_told_is_found() {
        let mut onlooker = Onlooker::default();
        assert_eq!(onlooker.tell(at(1), None, 5), None);
        assert_eq!(onlooker.tell(at(1), Some(3), 4), None, "of another scope");
        assert_eq!(onlooker.tell(Moment { run: 2, ..at(1) }, None, 4), None, "of another process");
        assert_eq!(onlooker.tell(at(2), None, 5), None);
        assert!(is(onlooker.tell(at(3), None, 4), "S18"));
    }
}
