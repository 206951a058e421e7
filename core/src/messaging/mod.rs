//! The second layer: groups, subjects, `serve` and caches.

pub(crate) mod caches;
pub(crate) mod group;
mod owners;
pub(crate) mod parts;
pub(crate) mod presence;
pub(crate) mod rooms;
pub(crate) mod sender;
pub(crate) mod serve;
pub(crate) mod subjects;
