//! A leave delivers what the node has accepted until each healthy member has acknowledged it or the time is up,
//! and reports the rest.
//!
//! That includes the broadcasts of the last 10 s. If gossip has finished with all of them, or one
//! member has acknowledged them all, the node waits only one probe for a silent member, and leaves
//! the repair to the others.

use super::Messaging;
use crate::context::Context;
use crate::membership::members::MemberId;
use crate::messaging::Undelivered;
use crate::time::Time;

impl Messaging {
    /// Continues to deliver broadcasts and messages to single members. Returns `None` if all are acknowledged, and
    /// otherwise the members that have not responded. These may not know this node, need a tunnel, or have exited.
    pub(crate) fn deliver_before_leave(
        &mut self,
        ctx: &mut Context,
        now: Time,
        has_finished: bool,
    ) -> Option<Vec<MemberId>> {
        // Once the application has finished, later messages no longer extend the delivery.
        if self.finished_at.is_none() {
            self.finished_at = has_finished.then_some(now);
            self.broadcasts.extend_handover(ctx, now);
        }
        match self.broadcasts.hand_over(ctx, now) {
            Some(silent) => Some(silent),
            None if self.unacknowledged_messages(ctx).is_empty() => None,
            None => Some(Vec::new()),
        }
    }

    /// Returns whether later messages no longer extend the delivery.
    pub(crate) const fn has_finished(&self) -> bool {
        self.finished_at.is_some()
    }

    fn unacknowledged_messages(&self, ctx: &Context) -> Undelivered {
        self.unicast.unacknowledged(ctx, self.finished_at.unwrap_or(Time::NEVER))
    }

    /// Stops the delivery, and returns what is left of each kind.
    pub(crate) fn end_delivery(
        &mut self,
        ctx: &mut Context,
        now: Time,
    ) -> [(&'static str, Undelivered); 2] {
        let broadcasts = self.broadcasts.end_handover(ctx, now);
        [("broadcasts", broadcasts), ("messages", self.unacknowledged_messages(ctx))]
    }
}
