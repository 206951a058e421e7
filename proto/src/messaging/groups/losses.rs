//! Decides when the application may have missed messages. A sender reports what it has discarded, but it can
//! be gone, or not know this node. So the receiver also emits `lagged`:
//!
//! - after a cut or a late join, if a process can have published and exited meanwhile (`engine/departures.rs`);
//! - while the link to a member is broken (`reach`);
//! - if a member that meets this node late has published since this node joined ([`Extension::Start`]);
//! - if a member that has sent messages is gone without an [`Extension::End`].
//!
//! [`Extension::Start`]: crate::messaging::transport::Extension::Start
//! [`Extension::End`]: crate::messaging::transport::Extension::End

use std::time::Duration;

use crate::api::event::GroupEvent;
use crate::limits;
use crate::messaging::groups::group::{Group, Io};
use crate::messaging::transport::cost;
use crate::time::Time;
use crate::timers::Timer;

/// Delay of an event, in which further causes add no second one.
pub(crate) const REPORT_DELAY: Duration = Duration::from_millis(500);
/// Time in which all members learn of a newcomer once it has found one of them.
const INTRODUCTION_TIME: Duration = Duration::from_secs(2);

/// The times that decide whether a message was meant for the application, and whether its loss is reported.
pub(super) struct Losses {
    /// When the application has joined the group, or last got `lagged`. Earlier messages need no report.
    reported: Time,
    /// Until then, this node is a newcomer, and a sender's messages begin when it learns of this node.
    joining_until: Time,
}

impl Losses {
    pub(super) fn new(now: Time) -> Self {
        Self { reported: now, joining_until: now + limits::JOINING }
    }

    pub(super) fn on_new_member(&mut self, now: Time) {
        self.joining_until = self.joining_until.min(now + INTRODUCTION_TIME);
    }
}

/// Reports soon that messages may be missing.
pub(super) fn suspect_loss(group: &Group, io: &mut Io<'_>) {
    io.ctx.timers.arm_by(io.now + REPORT_DELAY, Timer::GroupLagged(group.id));
}

/// Handles a sender that may have departed unseen, at `departure` or earlier.
pub(crate) fn on_departure(group: &Group, io: &mut Io<'_>, departure: Time) {
    if departure > group.losses.joining_until && departure >= group.losses.reported {
        suspect_loss(group, io);
    }
}

/// The same after a cut, in which a member of an earlier version may also have published without a report.
pub(crate) fn after_cut(group: &mut Group, io: &mut Io<'_>, departure: Time) {
    let has_older = group.members().any(|id| !io.ctx.roles_of(id).has_revision_3);
    if has_older || departure > group.losses.reported {
        report_loss(group, io);
    }
}

/// Notes that the application gets `lagged` now, which covers all earlier causes.
pub(super) fn note_report(group: &mut Group, io: &mut Io<'_>) {
    group.losses.reported = io.now;
    io.ctx.timers.disarm(Timer::GroupLagged(group.id));
}

/// Handles the first frame of a member that last published `age` before it met this node.
pub(super) fn on_start(group: &mut Group, io: &mut Io<'_>, age: Duration) {
    if io.now > group.losses.joining_until && age < io.now.since(group.losses.reported) {
        report_loss(group, io);
    }
}

/// Emits `lagged` with an unknown number, as soon as the application's queue has capacity.
pub(super) fn report_loss(group: &mut Group, io: &mut Io<'_>) {
    if group.is_leaving() || group.only_sends && !group.routing.observes {
        return;
    }
    if !group.inbox.has_room() {
        return suspect_loss(group, io);
    }
    note_report(group, io);
    group.inbox.unread += cost(0);
    group.emit(io.ctx, GroupEvent::Lagged { missed: 0 });
}
