//! A group in which some members call `share` and others `share_exclusively`, as during an update from
//! one to the other. Exclusive work comes first: the other members give up their keys, and the leader
//! assigns none until they have.

use std::time::Duration;

use super::group::GroupKeys;
use crate::context::Context;
use crate::membership::members::MemberId;
use crate::membership::roles::{GroupMember, Role};
use crate::time::Time;
use crate::timers::{CoordinationTimer, MessagingTimer};

/// Time that an application has to stop its work. It can confirm the event earlier, as `serve` does.
const STOP_TIME: Duration = Duration::from_secs(5);

/// The state of a member that uses `share` while another one works exclusively.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Yielding {
    /// The application is stopping its work, which the event with this id has taken away.
    Stopping(u64, Time),
    Stopped,
}

impl GroupKeys {
    /// Gives up the keys of `share` if another member works exclusively, and takes part again when none
    /// does.
    pub(super) fn yield_to_exclusive_work(
        &mut self,
        ctx: &mut Context,
        now: Time,
        members: &[GroupMember],
    ) {
        let rival = members.iter().find(|member| member.role.is_exclusive);
        match (rival.filter(|_| self.sharing_weight() > 0), self.yielding) {
            (Some(rival), None) => self.begin_yielding(ctx, now, rival.id),
            (Some(_), Some(Yielding::Stopping(_, until))) if now < until => {
                ctx.timers.arm(until, CoordinationTimer::GroupWork(self.id));
            }
            (Some(_), Some(Yielding::Stopping(event, _))) => self.on_yielded(ctx, now, event),
            (None, Some(_)) => {
                self.yielding = None;
                self.begin_sharing(ctx, now, members);
            }
            (Some(_), Some(Yielding::Stopped)) | (None, None) => {}
        }
    }

    /// Reacts to a member that begins or ends to use `share` while this node works exclusively.
    pub(super) fn note_sharer(
        &mut self,
        ctx: &mut Context,
        now: Time,
        member: MemberId,
        before: Role,
        after: Role,
    ) {
        let Some(work) = &mut self.exclusive else { return };
        match (before.weight, after.weight) {
            (0, 1..) => self.warn_of_sharer(ctx, member),
            (1.., 0) => work.permit.hurry(ctx, now),
            _ => {}
        }
    }

    /// Takes the keys of `share` from the application, because `rival` works exclusively.
    fn begin_yielding(&mut self, ctx: &mut Context, now: Time, rival: MemberId) {
        ctx.warn(format!(
            "{} calls share_exclusively in the group {:?}, and this program calls share: it gets no \
             keys until all members call the same",
            name_of(ctx, rival),
            self.name
        ));
        let event = self.take_shared_keys(ctx);
        let stopping = event.map(|event| Yielding::Stopping(event, now + STOP_TIME));
        self.yielding = stopping.or(Some(Yielding::Stopped));
        ctx.timers.arm(now + STOP_TIME, CoordinationTimer::GroupWork(self.id));
        ctx.timers.arm(now, MessagingTimer::GroupEntries);
    }

    /// Publishes that this node has no keys, if the application has confirmed the event that took them away.
    pub(super) fn on_yielded(&mut self, ctx: &mut Context, now: Time, event: u64) {
        if matches!(self.yielding, Some(Yielding::Stopping(expected, _)) if expected == event) {
            self.yielding = Some(Yielding::Stopped);
            ctx.timers.disarm(CoordinationTimer::GroupWork(self.id));
            ctx.timers.arm(now, MessagingTimer::GroupEntries);
        }
    }

    /// Reports a member that uses `share` while this node works exclusively.
    pub(super) fn warn_of_sharer(&self, ctx: &mut Context, sharer: MemberId) {
        ctx.warn(format!(
            "{} calls share in the group {:?}, and this program calls share_exclusively: it gets no \
             further keys while that member has any",
            name_of(ctx, sharer),
            self.name
        ));
    }
}

fn name_of(ctx: &Context, id: MemberId) -> &str {
    ctx.members.get(id).map_or("a member", |member| &member.identity.name)
}
