//! The simulated connections of groups, and the workload that tests them.

pub(crate) mod connections;
#[cfg(feature = "command")]
pub mod swarm_groups;
