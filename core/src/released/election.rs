//! The rules of the leader election.

use std::time::Duration;

use seafoam_proto::Time;
use seafoam_proto::election::rules as now;
pub use seafoam_proto::election::rules::{
    CANDIDATES_PER_LEASE as STANDING, Timing, Verdict, campaign_delay as turn, majority,
    rank as place,
};

use super::renamed::{Convert, renamed, same_methods};

renamed! {
    #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
    struct Owner = now::Owner { generation: u64, run as instance: u64, name: u64 }
}

renamed! {
    #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
    struct Ballot = now::Ballot { counter: u32, owner: Owner }
}

renamed! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    struct Poll = now::Prepare { ballot: Ballot, trial as pre_vote: bool }
}

renamed! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
    struct Vote = now::Promise {
        ballot: Ballot,
        trial as pre_vote: bool,
        answer: Answer,
        term: u64,
        term_is_yours: bool,
    }
}

renamed! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
    enum Answer = now::Answer {
        Free = Free { own: Option<u32> },
        Held = Held { owner: Owner, remaining: Duration },
        Rejected = Rejected { promised: u32 },
    }
}

renamed! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    struct Claim = now::Accept { ballot: Ballot, term: u64 }
}

renamed! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
    struct Grant = now::Accepted { ballot: Ballot, verdict: Verdict }
}

renamed! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    struct Record = now::Record { ballot: Ballot, term: u64, until: Time }
}

renamed! {
    #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
    struct Floor = now::HighestTerm { term: u64, owner: Option<Owner> }
}

// `From` is not available in the methods that are `const`.
const fn owner(new: now::Owner) -> Owner {
    Owner { generation: new.generation, run: new.instance, name: new.name }
}

const fn floor(highest: now::HighestTerm) -> Floor {
    match highest.owner {
        Some(holder) => Floor { term: highest.term, owner: Some(owner(holder)) },
        None => Floor { term: highest.term, owner: None },
    }
}

renamed! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    enum Ruling = now::AcceptOutcome {
        Answer = Reply(grant: Grant),
        Write = Persist(floor: Floor),
    }
}

renamed! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    enum Next = now::Next {
        Wait = Wait,
        Stand = Campaign,
        Claim = Accept(claim: Claim),
        Elected = Elected { term: u64 },
        Renewed = Renewed { term: u64 },
        Abandoned = Abandoned { held: Option<Duration> },
    }
}

#[cfg(not(feature = "model"))]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Flaws {}

#[cfg(not(feature = "model"))]
impl From<Flaws> for now::Flaws {
    fn from(_: Flaws) -> Self {
        Self::default()
    }
}

#[cfg(feature = "model")]
renamed! {
    #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
    struct Flaws = now::Flaws {
        lease_from_grants as lease_from_accepted: bool,
        claim_replaces_foreign as accept_replaces_foreign: bool,
        poll_ignores_foreign as prepare_ignores_foreign: bool,
        release_by_owner: bool,
        votes_by_message as promises_by_message: bool,
        grants_by_message as accepted_by_message: bool,
        equal_term_of_anybody as equal_term_of_any_owner: bool,
        claim_ignores_term as accept_ignores_term: bool,
        claim_ignores_promise as accept_ignores_promise: bool,
        renewal_after_the_end as renewal_after_expiry: bool,
        renewal_keeps_term: bool,
        renewal_of_exact_ballot: bool,
        grant_before_disk as accepted_before_write: bool,
    } else { ..Self::default() }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Candidate(now::Candidate);

impl Candidate {
    pub const fn new(me: Owner, lighthouses: u8) -> Self {
        let Owner { generation, run, name } = me;
        Self(now::Candidate::new(now::Owner { generation, instance: run, name }, lighthouses))
    }

    pub const fn owner(&self) -> Owner {
        owner(self.0.owner())
    }

    pub fn round(&self, now: Time) -> Option<(Poll, Option<Claim>)> {
        self.0.round(now).convert()
    }

    pub fn silent(&self) -> u16 {
        self.0.unanswered()
    }

    pub fn round_ends(&self) -> Option<Time> {
        self.0.round_deadline()
    }

    pub fn try_out(&mut self, now: Time, timing: &Timing) -> Poll {
        self.0.pre_vote(now, timing).into()
    }

    pub fn poll(&mut self, now: Time, timing: &Timing) -> Poll {
        self.0.prepare(now, timing).into()
    }

    pub fn vote(
        &mut self,
        now: Time,
        place: u8,
        vote: &Vote,
        wall_term: u64,
        timing: &Timing,
        flaws: Flaws,
    ) -> Next {
        let promise = (*vote).into();
        self.0.on_promise(now, place, &promise, wall_term, timing, flaws.into()).into()
    }

    pub fn grant(
        &mut self,
        now: Time,
        place: u8,
        grant: &Grant,
        timing: &Timing,
        flaws: Flaws,
    ) -> Next {
        self.0.on_accepted(now, place, &(*grant).into(), timing, flaws.into()).into()
    }

    pub fn expire(&mut self, now: Time) -> Next {
        self.0.expire(now).into()
    }

    pub fn abandon(&mut self, now: Time) -> Next {
        self.0.abandon(now).into()
    }

    pub fn relist(&mut self, lighthouses: u8) {
        self.0.change_list(lighthouses);
    }

    pub fn step_down(&mut self) -> Option<Ballot> {
        self.0.step_down().convert()
    }

    same_methods! { &self:
        fn leads(now: Time, timing: &Timing) -> Option<(u64, Time)>;
        fn led_until(timing: &Timing) -> Option<Time>;
        fn is_refused() -> bool;
    }

    same_methods! { &mut self:
        fn learn_term(term: u64);
    }
}

#[cfg(feature = "model")]
impl Candidate {
    same_methods! { &self:
        fn bits_of(place: u8) -> u8;
    }

    same_methods! { &mut self:
        fn age(now: Time, by: Duration);
        fn forget_waits();
        fn reorder(order: &[usize]);
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Lighthouse(now::Acceptor);

impl Lighthouse {
    pub fn begin(now: Time, timing: &Timing, kept: Option<Floor>) -> Self {
        Self(now::Acceptor::new(now, timing, kept.convert()))
    }

    pub fn distrust(&mut self, now: Time, timing: &Timing) {
        self.0.reset(now, timing);
    }

    pub fn live(&self, now: Time) -> Option<Record> {
        self.0.live_record(now).convert()
    }

    pub const fn floor(&self) -> Floor {
        floor(self.0.highest_term())
    }

    pub fn recover(&mut self, floor: Floor) {
        self.0.recover(floor.into());
    }

    pub const fn kept(&self) -> Option<Floor> {
        match self.0.persisted_term() {
            Some(term) => Some(floor(term)),
            None => None,
        }
    }

    pub fn poll(&mut self, now: Time, poll: &Poll, flaws: Flaws) -> Option<Vote> {
        self.0.on_prepare(now, &(*poll).into(), flaws.into()).convert()
    }

    pub fn claim(
        &mut self,
        now: Time,
        claim: &Claim,
        timing: &Timing,
        flaws: Flaws,
    ) -> Option<Ruling> {
        self.0.on_accept(now, &(*claim).into(), timing, flaws.into()).convert()
    }

    pub fn persisted(&mut self, now: Time, floor: Floor) -> Option<Grant> {
        self.0.on_persisted(now, floor.into()).convert()
    }

    pub fn release(&mut self, now: Time, ballot: Ballot, flaws: Flaws) -> Option<bool> {
        self.0.on_release(now, ballot.into(), flaws.into())
    }

    same_methods! { &self:
        fn is_silent(now: Time) -> bool;
    }

    pub const fn silent_until(&self) -> Time {
        self.0.silent_until()
    }

    #[cfg(feature = "model")]
    same_methods! { &mut self:
        fn age(now: Time, by: Duration);
    }
}
