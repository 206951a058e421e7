//! What groups need from the work that their members share. Coordination implements it, and never calls back.

use std::sync::Arc;

use crate::context::Context;
use crate::ids::{GroupId, Ticket};
use crate::membership::members::MemberId;
use crate::membership::roles::{GroupMember, Role};
use crate::time::Time;

/// A request for the keys that a member shares.
#[derive(Clone, Copy)]
pub(crate) struct KeyListRequest {
    pub(crate) digest: u32,
    pub(crate) ticket: Ticket,
    pub(crate) member: MemberId,
}

/// The work of all groups of this node.
pub(crate) trait SharedWork: 'static {
    fn add_group(&mut self, id: GroupId, name: Arc<str>);

    /// Gives the keys of a group back, and forgets it.
    fn remove_group(&mut self, ctx: &mut Context, now: Time, id: GroupId);

    /// Returns what other members must know about this node's work in a group.
    fn role(&self, id: GroupId) -> Role;

    /// Returns `None` if this node is not in the group.
    fn of_group(&mut self, id: GroupId) -> Option<&mut dyn GroupSharing>;
}

/// The work of one group.
pub(crate) trait GroupSharing {
    /// Ends the work, because this node leaves the group. If the application has keys, an event takes all of
    /// them away.
    fn stop(&mut self, ctx: &mut Context, now: Time);

    /// Returns whether the leave still waits for the work on exclusive keys after [`stop`](Self::stop).
    fn is_stopping(&self) -> bool;

    /// Ends that wait at its deadline. The keys stay with this node until their work has ended.
    fn check_stop_deadline(&mut self, ctx: &mut Context, now: Time);

    /// Stops waiting for a confirmation that cannot come. With `has_stopped`, the keys move immediately.
    fn end_wait(&mut self, has_stopped: bool);

    /// Returns the response to a request for the keys that this node shares.
    fn key_list(&self) -> Option<Arc<[u8]>>;

    fn awaits_key_list(&self, ticket: Ticket) -> bool;

    /// Handles the response of another worker: its list of keys, or `None` if it has rejected the request.
    fn on_key_list(
        &mut self,
        ctx: &mut Context,
        now: Time,
        members: &[GroupMember],
        sender: MemberId,
        list: Option<&[u8]>,
    ) -> Vec<KeyListRequest>;

    fn on_role_changed(
        &mut self,
        ctx: &mut Context,
        now: Time,
        members: &[GroupMember],
        id: MemberId,
        before: Role,
        after: Role,
    ) -> Vec<KeyListRequest>;
}
