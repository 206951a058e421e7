//! The second layer: how payloads reach members.

pub(crate) mod broadcast;
pub(crate) mod groups;
mod layer;
pub(crate) mod ready;
pub(crate) mod subjects;
pub(crate) mod transport;
pub(crate) mod unicast;

pub(crate) use layer::Messaging;

/// The names of members, each with the number of messages that it has not acknowledged.
pub(crate) type Undelivered = Vec<(std::sync::Arc<str>, u64)>;
