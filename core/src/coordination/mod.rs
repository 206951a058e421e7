//! The third layer: leaders, jobs, claims, tasks and locks.

pub(crate) mod claims;
pub(crate) mod container;
pub(crate) mod leadership;
pub(crate) mod tasks;
