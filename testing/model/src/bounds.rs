//! The size of a model, and the rules that it breaks.

use std::time::Duration;

use seafoam_proto::election::rules::{Flaws, Timing};

/// One step of the model's clock. Different clock rates are modelled only by [`Bounds::spans`]. In
/// the worst case a lease, a record and a silence last equally long.
pub const TICK: Duration = Duration::from_micros(1);

/// The parameters of a model. Most of them are the maximum number of events of one kind.
#[derive(Clone, Debug)]
pub struct Bounds {
    /// Name of the model in reports.
    pub name: &'static str,
    /// Number of lighthouses, from 1 to 4. There are always two candidates.
    pub lighthouses: u8,
    /// Total number of ballots.
    pub ballots: u8,
    /// Number of ballot counters that the second candidate has already used. Without a head start
    /// it must lose a round to learn the current counter.
    pub head_start: u8,
    /// The ballot counter that the lighthouses have promised at the start. If it is not 0, each candidate must
    /// also win within two rounds while no lighthouse has a record.
    pub age: u32,
    /// Number of released leases.
    pub releases: u8,
    /// Number of restarts of candidates.
    pub candidate_restarts: u8,
    /// Number of restarts of lighthouses.
    pub lighthouse_restarts: u8,
    /// Number of restarts of a lighthouse with an empty disk. Only one lighthouse at a time loses
    /// its disk.
    pub lost_disks: u8,
    /// Number of pauses of a lighthouse in which its clock jumps by the length of a record.
    pub pauses: u8,
    /// Whether a lighthouse lets its record expire by such a jump.
    pub trusts_jumps: bool,
    /// Number of accepted messages that are lost, or that a lighthouse has only in memory.
    pub lost_grants: u8,
    /// Length of a lease, a record and a silence in ticks.
    pub spans: (u32, u32, u32),
    /// Whether lighthouses store their highest term on disk.
    pub durable: bool,
    /// Maximum number of ticks of the wall clock. Without disks, the wall clock keeps terms from
    /// being reused.
    pub wall_ticks: Option<u8>,
    /// Whether prepare messages of earlier rounds can still arrive, and promises can be lost after
    /// a lighthouse has made them. Neither has any effect except further promises.
    pub late_polls: bool,
    /// Whether clocks are so wrong that only the terms are guaranteed to be unique.
    pub broken_clocks: bool,
    /// Changes of the list of lighthouses. `None` if the list never changes.
    pub change: Option<Change>,
    /// Whether a healthy leader must be able to renew its lease in every state.
    pub renewal: bool,
    /// The broken rules.
    pub flaws: Flaws,
}

/// How the list of lighthouses changes at run time. Each node switches to the next list at its own
/// time.
#[derive(Clone, Copy, Debug)]
pub struct Change {
    /// The lists in order, as bit sets.
    pub lists: &'static [u8],
    /// Lighthouses that switch to the next list, as a bit set. The others keep the first list.
    pub sites: u8,
    /// Candidates that switch to the next list, as a bit set.
    pub nodes: u8,
    /// Whether the next list is allowed only when all lighthouses of the current one use it.
    pub one_by_one: bool,
    /// Whether a lighthouse that was in the previous list asks the others for the highest term
    /// after its silence.
    pub asks_again: bool,
    /// Whether a lighthouse that was not in the previous list asks for the highest term.
    pub newcomer_asks: bool,
    /// Whether a lighthouse reports its highest term to others before it has stored the new list on
    /// disk.
    pub answers_early: bool,
}

impl Change {
    /// All nodes switch, and all rules are kept.
    #[must_use]
    pub const fn right(lists: &'static [u8]) -> Self {
        Self {
            lists,
            sites: 0b1111,
            nodes: 0b11,
            one_by_one: true,
            asks_again: true,
            newcomer_asks: true,
            answers_early: false,
        }
    }
}

impl Bounds {
    /// The actual rules, with 2 candidates, 3 lighthouses, 3 ballots, and one restart on each side.
    #[must_use]
    pub fn right(name: &'static str) -> Self {
        Self {
            name,
            lighthouses: 3,
            ballots: 3,
            head_start: 0,
            age: 0,
            releases: 1,
            candidate_restarts: 1,
            lighthouse_restarts: 1,
            lost_disks: 0,
            pauses: 0,
            trusts_jumps: false,
            lost_grants: 1,
            spans: (2, 2, 2),
            durable: true,
            wall_ticks: None,
            late_polls: false,
            broken_clocks: false,
            change: None,
            renewal: false,
            flaws: Flaws::default(),
        }
    }

    /// Returns the durations in the form that the rules need.
    #[must_use]
    pub fn timing(&self) -> Timing {
        let (lease, record, silence) = self.spans;
        let guard = Duration::ZERO; // a guard only shortens the lease
        Timing { lease: TICK * lease, record: TICK * record, silence: TICK * silence, guard }
    }
}
