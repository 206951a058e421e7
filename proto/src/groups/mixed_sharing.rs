//! A group in which some members call `share` and others `share_exclusively`, as during an update from
//! one to the other. Exclusive work comes first: the other members give up their keys, and the leader
//! assigns none until they have.

use std::time::Duration;

use crate::api::level::LogLevel;
use crate::context::Context;
use crate::groups::entry::Entry;
use crate::groups::{Group, Groups};
use crate::members::MemberId;
use crate::time::Time;
use crate::timers::Timer;

/// Time that a program has to stop its work. It can confirm the event earlier, as `serve` does.
const STOP_TIME: Duration = Duration::from_secs(5);

/// The state of a member that uses `share` while another one works exclusively.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Yielding {
    /// The program is stopping its work, which the event with this id has taken away.
    Stopping(u64, Time),
    Stopped,
}

impl Groups {
    /// Gives up the keys of `share` if another member works exclusively, and takes part again when none
    /// does.
    pub(super) fn yield_to_exclusive_work(&mut self, ctx: &mut Context, now: Time, id: u64) {
        let Some(group) = self.joined.get_mut(&id) else { return };
        let rival = group.peers.iter().find(|(_, peer)| peer.entry.is_exclusive).map(|(id, _)| *id);
        match (rival.filter(|_| group.weight > 0), group.yielding) {
            (Some(rival), None) => group.begin_yielding(ctx, now, id, rival),
            (Some(_), Some(Yielding::Stopping(_, until))) if now < until => {
                ctx.timers.arm(until, Timer::GroupWork(id));
            }
            (Some(_), Some(Yielding::Stopping(event, _))) => {
                group.on_yielded(ctx, now, (id, event));
            }
            (None, Some(_)) => {
                group.yielding = None;
                self.begin_sharing(ctx, now, id);
            }
            (Some(_), Some(Yielding::Stopped)) | (None, None) => {}
        }
    }

    /// Reacts to a member that begins or ends to use `share` while this node works exclusively.
    pub(super) fn note_sharer(
        &mut self,
        ctx: &mut Context,
        now: Time,
        (id, member): (u64, MemberId),
        (before, after): (Entry, Entry),
    ) {
        let Some(group) = self.joined.get_mut(&id) else { return };
        let Some(work) = &mut group.exclusive else { return };
        match (before.weight, after.weight) {
            (0, 1..) => group.warn_of_sharer(ctx, member),
            (1.., 0) => work.permit.hurry(ctx, now),
            _ => {}
        }
    }
}

impl Group {
    fn begin_yielding(&mut self, ctx: &mut Context, now: Time, id: u64, rival: MemberId) {
        let text = format!(
            "{} calls share_exclusively in the group {:?}, and this program calls share: it gets no \
             keys until all members call the same",
            name_of(ctx, rival),
            self.name
        );
        ctx.log(LogLevel::Warn, text);
        let lost = self.sharing.as_mut().map(|sharing| sharing.release()).unwrap_or_default();
        let event = self.tell_work(ctx, id, (Vec::new(), lost));
        let stopping = event.map(|event| Yielding::Stopping(event, now + STOP_TIME));
        self.yielding = stopping.or(Some(Yielding::Stopped));
        ctx.timers.arm(now + STOP_TIME, Timer::GroupWork(id));
        ctx.timers.arm(now, Timer::GroupEntries);
    }

    /// Publishes that this node has no keys, if the program has confirmed the event that took them away.
    pub(super) fn on_yielded(&mut self, ctx: &mut Context, now: Time, (id, event): (u64, u64)) {
        if matches!(self.yielding, Some(Yielding::Stopping(expected, _)) if expected == event) {
            self.yielding = Some(Yielding::Stopped);
            ctx.timers.disarm(Timer::GroupWork(id));
            ctx.timers.arm(now, Timer::GroupEntries);
        }
    }

    /// Reports a member that uses `share` while this node works exclusively.
    pub(super) fn warn_of_sharer(&self, ctx: &mut Context, sharer: MemberId) {
        let text = format!(
            "{} calls share in the group {:?}, and this program calls share_exclusively: it gets no \
             further keys while that member has any",
            name_of(ctx, sharer),
            self.name
        );
        ctx.log(LogLevel::Warn, text);
    }
}

fn name_of(ctx: &Context, id: MemberId) -> &str {
    ctx.members.get(id).map_or("a member", |member| &member.identity.name)
}
