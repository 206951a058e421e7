//! Explores the rules of the election, the arbiter and exclusive work, in every order of events, within
//! given limits.
//!
//! The model calls the production code (`seafoam_proto::election::rules`) step by step. It covers
//! messages that are lost, duplicated, late or reordered, restarts with and without a disk,
//! renewals, releases, and changes of the list of lighthouses.
//!
//! `stateright` explores the states breadth first, so it reports a shortest path to each fault.
//! Time is discrete: a tick is a step like any other. Each rule is also broken once, and the checker
//! must find the fault.
//!
//! The election has two candidates, up to 4 voters and up to 4 ballots, and the next list is given.
//! Adding a fourth voter before another one is removed needs more than 20 GB, so only the simulator
//! covers it. The model of claims restates their rules, without expiry or changes of the list.

mod arbiter;
mod bounds;
mod catalogue;
mod change;
mod claims;
mod directory;
mod election;
mod explore;
mod job_leases;
mod maps;
mod registers;
mod small;
mod state;
mod will;
mod work;

pub use arbiter::{Arbiter, ArbiterFault, ArbiterState, ArbiterStep, BrokenArbiterRule};
pub use bounds::{Bounds, Change};
pub use catalogue::{Case, broken, broken_at_length, rules, rules_at_length};
pub use claims::{BrokenClaimRule, Claim, ClaimState, ClaimStep};
pub use directory::{
    BrokenDirectoryRule, Directory, DirectoryState, DirectoryStep, FRESH_READ, ONE_WRITER,
    VALUE_LASTS,
};
pub use election::{Election, Fate, Step};
pub use explore::{Found, explore};
pub use job_leases::{BrokenJobRule, JobLeases, JobLeasesState, JobLeasesStep};
pub use maps::{BrokenMapRule, Maps, MapsState, MapsStep};
pub use registers::{BrokenRegisterRule, Registers, RegistersState, RegistersStep};
pub use seafoam_proto::election::rules::Flaws;
pub use state::{Fault, State};
pub use will::{BrokenWillRule, COMPLETE_NOTE, ONE_HOLDER, ONE_LEADER, WillState, WillStep, Wills};
pub use work::{BrokenRule, Incident, Work, WorkState, WorkStep};
