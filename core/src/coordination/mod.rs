//! The third layer: leaders, jobs, claims, tasks and locks.

pub(crate) mod claims;
pub(crate) mod leadership;
pub(crate) mod tasks;
pub(crate) mod usage;
