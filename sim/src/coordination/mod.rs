//! The simulated disks, stores and local sockets of coordination, its checks and its workloads.

pub(crate) mod claims;
pub(crate) mod leaders;
pub(crate) mod onlooker;
pub(crate) mod store;
#[cfg(feature = "command")]
pub mod swarm_claims;
#[cfg(feature = "command")]
pub mod swarm_functions;
#[cfg(feature = "command")]
pub mod swarm_leaders;
#[cfg(feature = "command")]
pub mod swarm_regions;
#[cfg(feature = "command")]
pub mod swarm_work;
pub(crate) mod wills;
