//! A state of the model: candidates, lighthouses, messages in transit, and what is needed to detect
//! faults.

use seafoam_proto::Time;
use seafoam_proto::election::rules::{
    Accept, Acceptor, Ballot, Candidate, HighestTerm, Owner, Prepare,
};

use crate::bounds::{Bounds, TICK};
use crate::small::Few;

/// The current time, which is constant. When a tick passes, all later times move closer instead.
/// States that differ only in their time are therefore the same.
pub const NOW: Time = Time(1_000_000);

/// A violated rule. The numbers refer to docs/internals/election.md.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Fault {
    /// Two nodes lead at the same time (S1).
    TwoLeaders,
    /// Two tenures have the same term (S2, S14).
    TermUsedTwice,
    /// A later tenure has a lower term (S2).
    TermFell,
    /// A lighthouse replaced a live record of another owner (S4).
    RecordReplaced,
    /// A release cleared a record that it does not name (S7).
    WrongRelease,
    /// A lease was extended without a majority that accepted it (S8).
    Stretched,
    /// An accept message was sent without promises from a majority (S9).
    ClaimedWithoutMajority,
    /// A healthy leader cannot renew its lease.
    LockedOut,
}

/// A candidate.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Node {
    /// State of the candidate in the election rules.
    pub candidate: Candidate,
    /// Number of the process, counted from 0.
    pub run: u8,
    /// Term of the current tenure.
    pub tenure: Option<u64>,
    /// Version of the list that this node uses, counted from 0.
    pub version: u8,
}

/// A lighthouse.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Site {
    /// State of the lighthouse in the election rules.
    pub lighthouse: Acceptor,
    /// Version of the list that this lighthouse uses, counted from 0.
    pub version: u8,
    /// Whether this list is on its disk.
    pub written: bool,
    /// Whether the lighthouse also knows the highest term. It votes only then.
    pub settled: bool,
}

/// A state of the model. A message in transit can arrive at any later time, several times or never.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct State {
    /// The candidates.
    pub nodes: [Node; 2],
    /// The lighthouses.
    pub sites: Few<Site, 4>,
    /// Prepare messages in transit, with the version of the sender's list.
    pub polls: Few<(Prepare, u8), 4>,
    /// Accept messages in transit, with the version of the sender's list.
    pub claims: Few<(Accept, u8), 4>,
    /// Releases in transit.
    pub releases: Few<Ballot, 4>,
    /// Remaining events: ballots, releases, restarts of candidates, restarts of lighthouses, lost
    /// accepted messages, lost disks, pauses.
    pub left: [u8; 7],
    /// Ticks of the wall clock, if they matter.
    pub wall: u8,
    /// Terms that were used, as bits that start at the term `base`.
    pub spent: Few<u64, 5>,
    /// The first fault.
    pub fault: Option<Fault>,
}

/// Returns the ballot owner for one process of a candidate.
#[must_use]
pub fn owner(place: usize, run: u8) -> Owner {
    Owner { generation: u64::from(run), instance: place as u64, name: place as u64 }
}

impl State {
    /// Returns the first state: no leader, no messages in transit, and lighthouses that may vote at
    /// once.
    #[must_use]
    pub fn first(bounds: &Bounds) -> Self {
        let count = members(bounds, 0).count_ones() as u8;
        let node = |place| Node {
            candidate: Candidate::new(owner(place, 0), count),
            run: 0,
            tenure: None,
            version: 0,
        };
        let mut second = node(1);
        for _ in 0..bounds.head_start {
            second.candidate.prepare(NOW, &bounds.timing());
        }
        second.candidate.step_down(); // from the last round
        let kept = bounds.durable.then(HighestTerm::default);
        let mut timing = bounds.timing();
        timing.silence = std::time::Duration::ZERO; // no earlier leases exist
        let mut lighthouse = Acceptor::new(NOW, &timing, kept);
        lighthouse.on_release(
            NOW,
            Ballot { counter: bounds.age, ..Ballot::default() },
            bounds.flaws,
        );
        let site = Site { lighthouse, version: 0, written: true, settled: true };
        Self {
            nodes: [node(0), second],
            sites: std::iter::repeat_n(site, usize::from(bounds.lighthouses)).collect(),
            polls: Few::default(),
            claims: Few::default(),
            releases: Few::default(),
            left: [
                bounds.ballots,
                bounds.releases,
                bounds.candidate_restarts,
                bounds.lighthouse_restarts,
                bounds.lost_grants,
                bounds.lost_disks,
                bounds.pauses,
            ],
            wall: 0,
            spent: Few::default(),
            fault: None,
        }
    }

    /// Returns the number of current leaders.
    #[must_use]
    pub fn leaders(&self, bounds: &Bounds) -> usize {
        let timing = bounds.timing();
        self.nodes.iter().filter(|node| node.candidate.leads(NOW, &timing).is_some()).count()
    }

    /// Advances all clocks by one tick.
    pub fn tick(&mut self, bounds: &Bounds) {
        let timing = bounds.timing();
        for node in &mut self.nodes {
            node.candidate.age(NOW, TICK);
            if node.candidate.leads(NOW, &timing).is_none() {
                node.tenure = None;
            }
        }
        for site in self.sites.iter_mut() {
            site.lighthouse.age(NOW, TICK);
        }
        self.wall += u8::from(bounds.wall_ticks.is_some());
    }

    /// Removes what cannot matter any more, and sorts lighthouses that differ only in their
    /// position.
    pub fn normalise(&mut self, bounds: &Bounds) {
        for node in &mut self.nodes {
            node.candidate.forget_waits();
        }
        if !bounds.late_polls {
            let open = self.nodes.map(|node| node.candidate.round(NOW));
            self.polls.retain(|(poll, _)| {
                open.iter().flatten().any(|(other, claim)| other == poll && claim.is_none())
            });
        }
        // Remove messages that every lighthouse would refuse, and releases of records that no
        // lighthouse can hold any more.
        let sites = self.sites;
        let refused = |claim: &Accept| {
            let below =
                |site: &Site| site.lighthouse.persisted_term().is_some_and(|k| k.term > claim.term);
            !bounds.flaws.accept_ignores_term && sites.iter().all(below)
        };
        self.claims.retain(|(claim, _)| !refused(claim));
        let claims = self.claims;
        let held = |ballot: Ballot| {
            let covers = |older: Ballot| older.owner == ballot.owner && older <= ballot;
            let mut records = sites.iter().filter_map(|site| site.lighthouse.live_record(NOW));
            records.any(|record| covers(record.ballot))
                || claims.iter().any(|(claim, _)| covers(claim.ballot))
        };
        self.releases.retain(|ballot| bounds.flaws.release_by_owner || held(*ballot));
        if bounds.change.is_some() {
            return; // the lists refer to the positions
        }
        let bits = |place: usize| {
            let place = u8::try_from(place).unwrap_or(u8::MAX);
            [self.nodes[0].candidate.bits_of(place), self.nodes[1].candidate.bits_of(place)]
        };
        let count = self.sites.len();
        let mut places = [0, 1, 2, 3];
        let order = &mut places[..count];
        order.sort_unstable_by(|a, b| {
            let key = |place: usize| (bits(place), self.sites[place]);
            key(*a).cmp(&key(*b))
        });
        if order.iter().enumerate().any(|(new, old)| new != *old) {
            self.sites = order.iter().map(|old| self.sites[*old]).collect();
            for node in &mut self.nodes {
                node.candidate.reorder(order);
            }
        }
    }

    /// Records a lease that the candidate at `place` has just received, and checks its term.
    pub fn note_lease(&mut self, bounds: &Bounds, place: usize, term: u64) {
        let Some(node) = self.nodes.get_mut(place) else { return };
        if node.tenure == Some(term) {
            return;
        }
        node.tenure = Some(term);
        let highest = self.spent.iter().max().copied().unwrap_or(0);
        if !self.spent.insert(term) {
            self.fault = Some(Fault::TermUsedTwice);
        } else if term < highest && !bounds.broken_clocks {
            self.fault = Some(Fault::TermFell);
        }
    }
}

/// Returns the lighthouses in a list as a bit set.
#[must_use]
pub fn members(bounds: &Bounds, version: u8) -> u8 {
    let listed = |change: crate::Change| change.lists.get(usize::from(version)).copied();
    bounds.change.and_then(listed).unwrap_or((1 << bounds.lighthouses) - 1)
}

/// Returns the position of a lighthouse in its list.
#[must_use]
pub fn place_in_list(bounds: &Bounds, version: u8, site: usize) -> Option<u8> {
    let list = members(bounds, version);
    let bit = 1_u8 << site;
    (list & bit != 0).then(|| (list & (bit - 1)).count_ones() as u8)
}
