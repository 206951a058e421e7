//! The identifiers of groups, connections and waiting calls. The engine's public calls use their numbers.

use crate::context::Context;
use crate::membership::members::MemberId;

/// A group that this node has joined. A group that is joined again has another id.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct GroupId(pub(crate) u64);

/// Another member in one of this node's groups.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct PeerRef {
    pub(crate) group: GroupId,
    pub(crate) member: MemberId,
}

/// A TCP connection of a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ConnectionId(pub(crate) u64);

/// Identifies a call for a lock or for an occurrence of a task.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct RunId(pub(crate) u64);

/// A call that waits for acknowledgements or responses.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Ticket(pub(crate) u64);

impl Ticket {
    /// Returns the ticket of a request that the engine itself sends. The application numbers its calls
    /// from 0, so none has the same ticket.
    pub(crate) const fn of_engine(ctx: &mut Context) -> Self {
        Self(ctx.next_token() | (1 << 63))
    }
}

impl From<Ticket> for u64 {
    fn from(ticket: Ticket) -> Self {
        ticket.0
    }
}
