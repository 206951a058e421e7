//! [`PresenceEntry`].

use std::sync::Arc;

use crate::{GroupEvent, Node};

/// What a member has [announced](crate::Group::announce).
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub struct PresenceEntry {
    /// The member that has announced the entry.
    pub node: Arc<Node>,
    /// The subject, such as that of a room.
    pub subject: Arc<str>,
    /// The key, such as the id of a user. Several members can announce the same one.
    pub key: Arc<str>,
    /// The value.
    pub value: Arc<[u8]>,
}

impl PresenceEntry {
    /// Returns the entry of a [`GroupEvent::Presence`].
    pub(crate) fn of(event: GroupEvent) -> Option<Self> {
        let GroupEvent::Presence { node, subject, key, value, .. } = event else { return None };
        Some(Self { node, subject, key, value })
    }
}
