//! A leave delivers what the node has accepted until each healthy member has acknowledged it or the time is up,
//! and reports the rest.

use super::Engine;
use crate::api::level::LogLevel;
use crate::messaging::Undelivered;
use crate::time::Time;

/// Maximum number of members that a warning names.
const NAMED: usize = 5;

#[derive(Default)]
pub(super) struct LeaveDelivery {
    /// When the application had finished its work and its groups. The leave does not wait for later messages,
    /// because a thread that keeps sending would use up the timeout.
    finished_at: Option<Time>,
    /// The first warning about undelivered messages.
    failure: Option<String>,
}

impl Engine {
    /// Describes the first messages that a leave of the cluster could not deliver in time.
    pub(crate) fn undelivered(&self) -> Option<&str> {
        self.leave_delivery.failure.as_deref()
    }

    /// Continues to deliver broadcasts and messages to single members. Returns whether any is unacknowledged.
    pub(super) fn deliver_before_leave(&mut self, now: Time, has_finished: bool) -> bool {
        if self.leave_delivery.finished_at.is_none() {
            self.leave_delivery.finished_at = has_finished.then_some(now);
            self.broadcasts.extend_handover(&self.ctx, now);
        }
        let silent = self.broadcasts.hand_over(&mut self.ctx, now);
        // Such a member may not know this node, may need a tunnel, or may have exited.
        self.introduce_to(now, silent.as_deref().unwrap_or_default());
        silent.is_some() || !self.unacknowledged_messages().is_empty()
    }

    fn unacknowledged_messages(&self) -> Undelivered {
        self.unicast
            .unacknowledged(&self.ctx, self.leave_delivery.finished_at.unwrap_or(Time::NEVER))
    }

    pub(super) fn end_delivery(&mut self) {
        let broadcasts = self.broadcasts.end_handover(&mut self.ctx);
        self.report_undelivered("the cluster", "broadcasts", &broadcasts);
        self.report_undelivered("the cluster", "messages", &self.unacknowledged_messages());
    }

    /// Warns of the members in `counts`, which have not acknowledged that many messages of a `kind`.
    pub(super) fn report_undelivered(&mut self, left: &str, kind: &str, counts: &Undelivered) {
        if counts.is_empty() {
            return;
        }
        let mut parts: Vec<_> =
            counts.iter().take(NAMED).map(|(name, count)| format!("{count} for {name}")).collect();
        if counts.len() > NAMED {
            parts.push(format!("and some for {} other members", counts.len() - NAMED));
        }
        let text = format!(
            "this node has left {left} with unacknowledged {kind}: {}. A longer timeout of the \
             cluster's `leave` gives members more time",
            parts.join(", ")
        );
        self.ctx.log(LogLevel::Warn, text.clone());
        if self.leaves_cluster_at.is_some() {
            self.leave_delivery.failure.get_or_insert(text);
        }
    }
}
