//! The simulated connections of membership, and the workload that tests it.

pub(crate) mod exchange;
#[cfg(feature = "command")]
pub(crate) mod filled;
#[cfg(feature = "command")]
pub mod swarm;
#[cfg(feature = "command")]
pub(crate) mod swarm_actions;
#[cfg(feature = "command")]
pub mod swarm_options;
pub(crate) mod tcp_probes;
pub(crate) mod watches;
