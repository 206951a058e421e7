//! A deterministic simulator that runs the production engine on a virtual network in virtual time.
//!
//! The seed determines all delays, losses and random numbers of the engines. Each run with the same
//! seed produces the same [`World::trace`].

mod check;
#[cfg(feature = "command")]
pub mod checkers;
mod claims;
pub mod cluster;
mod connections;
#[cfg(feature = "command")]
#[doc(hidden)]
pub mod deployments;
#[cfg(feature = "command")]
mod driver;
mod exchange;
#[cfg(feature = "command")]
mod filled;
mod happening;
mod host;
mod leaders;
#[cfg(feature = "command")]
#[doc(hidden)]
pub mod matrix;
#[cfg(feature = "command")]
mod memory;
mod network;
mod onlooker;
#[cfg(feature = "command")]
pub mod parallel;
mod random;
mod run;
#[cfg(feature = "command")]
pub mod scenario;
mod store;
#[cfg(feature = "command")]
pub mod swarm;
#[cfg(feature = "command")]
mod swarm_actions;
#[cfg(feature = "command")]
pub mod swarm_claims;
#[cfg(feature = "command")]
pub mod swarm_groups;
#[cfg(feature = "command")]
pub mod swarm_leaders;
#[cfg(feature = "command")]
pub mod swarm_options;
#[cfg(feature = "command")]
pub mod swarm_work;
#[doc(hidden)]
pub mod trace;
mod watches;
mod wills;
mod world;

pub use cluster::{Cluster, Options};
pub use happening::{Happened, Happening, Seen, SeenInGroup};
pub use leaders::Tenure;
pub use network::{Bandwidth, Bursts, Delay, Network};
pub use random::Random;
#[doc(hidden)]
pub use store::Store;
pub use world::World;
