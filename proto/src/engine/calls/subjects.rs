//! Subjects and presence.

use std::time::Duration;

use crate::api::error::Result;
use crate::engine::Engine;
use crate::ids::{GroupId, Ticket};
use crate::messaging::groups::{SendCall, SubjectCall, SubjectMessage, left};
use crate::time::Time;

impl Engine {
    /// Runs a call about the subjects or the presence entries of a group.
    pub fn subject_call(&mut self, now: Time, group: u64, call: SubjectCall<'_>) -> Result<()> {
        self.messaging.has_sent |= matches!(call, SubjectCall::Request { .. });
        let result =
            self.with_group(now, GroupId(group), |group, io| group.router().call(io, call));
        result.unwrap_or_else(|| Err(left()))
    }

    /// Sends a message to the subscribers of its subject. With a ticket, the outcome is reported as for
    /// [`send_to_group_within`](Self::send_to_group_within).
    pub fn send_to_subject(
        &mut self,
        now: Time,
        group: u64,
        message: &SubjectMessage<'_>,
        ticket: Option<u64>,
        timeout: Option<Duration>,
    ) -> Result<()> {
        let call = ticket.map(|ticket| SendCall { ticket: Ticket(ticket), timeout });
        self.messaging.send_in_group(
            &mut self.membership,
            &mut self.coordination.work,
            now,
            GroupId(group),
            |group, io| group.router().publish(io, message, call),
        )
    }
}
