//! The first step of a leave: while handlers of requests run, the node stays a member, so that all their calls work.
//!
//! It gives up its keys, and publishes that it is finishing, so that others send it no new requests. When the handlers
//! have ended, or after `work_timeout_millis`, it begins to leave (`leaving`).

use super::farewell::MESSAGE_TIMEOUT;
use super::group::{Group, GroupIo};
use super::questions::Caller;
use crate::time::Time;

#[derive(Clone, Copy)]
pub(super) struct Finishing {
    /// Until when requests are accepted, because their callers may not have known of the leave.
    accepts_until: Time,
    pub(super) work_deadline: Time,
    /// Whether the application has left this group, which then does not wait for the handlers of the others.
    is_left: bool,
}

pub(crate) fn can_begin(group: &Group) -> bool {
    group.is_served && group.finishing.is_none() && !group.is_leaving()
}

/// Returns whether the leave must begin with this step, or stay in it.
pub(crate) fn is_needed(group: &Group, io: &GroupIo<'_>) -> bool {
    let has_time = |finishing: Finishing| is_running(group) && io.now < finishing.work_deadline;
    if !can_begin(group) && !group.finishing.is_some_and(has_time) {
        return false;
    }
    // Later requests are this node's own. A steady stream of them must not keep it here.
    let until = group.finishing.map_or(Time::NEVER, |finishing| finishing.accepts_until);
    io.questions.any(|asked| {
        asked.peer.group == group.id && asked.caller != Caller::Engine && asked.since < until
    })
}

/// Begins this step. The caller publishes the new roles.
pub(crate) fn begin(group: &mut Group, io: &mut GroupIo<'_>, is_left: bool) {
    group.stop_work(io);
    let finishing = group.finishing.get_or_insert(Finishing {
        accepts_until: io.now + MESSAGE_TIMEOUT,
        work_deadline: io.ctx.work_deadline(io.now),
        is_left,
    });
    finishing.is_left |= is_left;
}

/// Takes a step, and returns whether the leave of this group continues without that of the cluster.
pub(crate) fn advance(group: &mut Group, io: &mut GroupIo<'_>) -> bool {
    if let Some(work) = io.work.of_group(group.id) {
        work.check_stop_deadline(io.ctx, io.now);
    }
    is_left(group) && !is_needed(group, io)
}

pub(crate) const fn is_running(group: &Group) -> bool {
    group.finishing.is_some() && !group.is_leaving()
}

/// Returns whether the application has left the group, in whichever step the leave is.
pub(crate) fn is_left(group: &Group) -> bool {
    group.is_leaving() || group.finishing.is_some_and(|finishing| finishing.is_left)
}

/// Returns whether a request of another member comes too late. `is_call` is false for one of its engine.
pub(super) fn declines(group: &Group, now: Time, is_call: bool) -> bool {
    group.is_closed()
        || (is_call && group.finishing.is_some_and(|finishing| now >= finishing.accepts_until))
}
