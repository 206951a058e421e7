//! A deterministic simulator that runs the production engine on a virtual network in virtual time.
//!
//! The seed determines all delays, losses and random numbers of the engines. Each run with the same
//! seed produces the same [`World::trace`].
//!
//! Odd seeds write and read the frames of groups in batches, as the runtime does when it can, and even seeds one at
//! a time.

mod age;
#[cfg(feature = "command")]
pub mod checkers;
pub mod cluster;
mod coordination;
#[cfg(feature = "command")]
#[doc(hidden)]
pub mod deployments;
#[cfg(feature = "command")]
mod driver;
mod happening;
mod host;
#[cfg(feature = "command")]
mod maps;
#[cfg(feature = "command")]
#[doc(hidden)]
pub mod matrix;
mod membership;
#[cfg(feature = "command")]
mod memory;
mod messaging;
mod network;
#[cfg(feature = "command")]
pub mod parallel;
mod random;
mod run;
#[cfg(feature = "command")]
pub mod scenario;
mod sending;
#[doc(hidden)]
pub mod trace;
mod world;

#[doc(hidden)]
pub use age::Age;
pub use cluster::{Cluster, Options};
pub use coordination::leaders::Tenure;
#[doc(hidden)]
pub use coordination::store::Store;
#[cfg(feature = "command")]
pub use coordination::swarm_claims;
#[cfg(feature = "command")]
#[doc(hidden)]
pub use coordination::swarm_functions;
#[cfg(feature = "command")]
pub use coordination::swarm_leaders;
#[cfg(feature = "command")]
#[doc(hidden)]
pub use coordination::swarm_regions;
#[cfg(feature = "command")]
pub use coordination::swarm_work;
#[cfg(feature = "command")]
pub use driver::Outcome;
pub use happening::{Happened, Happening, Seen, SeenInGroup};
#[cfg(feature = "command")]
pub use membership::swarm;
#[cfg(feature = "command")]
pub use membership::swarm_options;
#[cfg(feature = "command")]
pub use messaging::swarm_groups;
pub use network::{Bandwidth, Bursts, Delay, Network};
pub use random::Random;
#[doc(hidden)]
pub use sending::Sending;
pub use world::World;
