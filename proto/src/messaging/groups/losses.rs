//! Decides when the application may have missed messages. A sender reports what it has discarded, but it can
//! be gone, or not know this node. So the receiver also emits `lagged`:
//!
//! - after a cut (`engine/absence.rs`), because any process can have published and exited meanwhile;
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
const REPORT_DELAY: Duration = Duration::from_millis(500);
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

/// Handles the end of a search for seeds that did not respond. Any process can have published and exited meanwhile.
pub(crate) fn on_seeds_reached(group: &Group, io: &mut Io<'_>) {
    if io.now > group.losses.joining_until {
        suspect_loss(group, io);
    }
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
    group.losses.reported = io.now;
    group.inbox.unread += cost(0);
    group.emit(io.ctx, GroupEvent::Lagged { missed: 0 });
}
