//! Requests in groups: the calls of their reader and of their handler.

use std::sync::Arc;

use crate::api::error::Result;
use crate::api::headers::Payload;
use crate::engine::Engine;
use crate::ids::{GroupId, Ticket};
use crate::messaging::groups::{Refusal, Reply, abandoned, check_payload, left, streams};
use crate::time::Time;
use crate::timers::MessagingTimer;

impl Engine {
    /// Reports that the application has read this many further parts of a stream.
    pub fn stream_read(&mut self, now: Time, ticket: u64, parts: usize) {
        self.with_groups(now, |groups, env| streams::note_read(groups, env, Ticket(ticket), parts));
    }

    /// Promises a reply to every request of a group, even after
    /// [`Notice::RequestCancelled`](crate::Notice::RequestCancelled). A leave waits for that reply, which shows that
    /// the handler has ended.
    pub fn serve_group(&mut self, group: u64) {
        abandoned::set_served(&mut self.messaging.groups, GroupId(group));
    }

    /// Limits the number of requests that the application has open in a group. The callers of further ones get
    /// `busy`. 0 removes the limit.
    ///
    /// # Errors
    /// `closed`.
    pub fn set_max_requests(&mut self, now: Time, group: u64, count: u32) -> Result<()> {
        self.with_group(now, GroupId(group), |group, _| group.max_requests = count).ok_or_else(left)
    }

    /// Returns when the caller of the request with this id gives up, or [`Time::ZERO`] if it has done so.
    #[must_use]
    pub fn request_deadline(&self, id: u64) -> Time {
        abandoned::deadline_of(&self.messaging.groups, id)
    }

    /// Returns when the engine next looks for received requests that have expired.
    #[must_use]
    pub fn next_request_expiry(&self) -> Time {
        self.membership.ctx.timers.when(MessagingTimer::GroupDeadlines).unwrap_or(Time::NEVER)
    }

    /// Abandons the received requests that have expired, without waiting for the timer.
    pub fn expire_requests(&mut self, now: Time) {
        if self.next_request_expiry() <= now {
            self.membership.ctx.timers.disarm(MessagingTimer::GroupDeadlines);
            self.with_groups(now, abandoned::deadlines_timer);
        }
    }

    /// Returns whether the handler of a request must not delay the other events of its group. A stream can wait for
    /// its reader without a limit, and the removal of keys cannot wait for any request.
    #[must_use]
    pub fn needs_own_thread(&self, group: u64, id: u64) -> bool {
        self.is_stream(id) || self.coordination.work.shares_keys(GroupId(group))
    }

    /// Returns whether the caller of the request with this id reads a stream.
    #[must_use]
    pub fn is_stream(&self, id: u64) -> bool {
        self.messaging.groups.is_stream(id)
    }

    /// Replies to the event [`Request`](crate::GroupEvent::Request) or [`State`](crate::GroupEvent::State)
    /// with this id, or says why there is no response. Does nothing if the other member is gone.
    ///
    /// The reply ends a stream, whose last part it is unless it is empty.
    ///
    /// # Errors
    /// `payload_too_large`; `busy` if that member reads too slowly.
    pub fn reply(&mut self, now: Time, id: u64, reply: Result<Arc<[u8]>, &str>) -> Result<()> {
        self.pass_reply(now, id, reply.map(Payload::from).map_err(Refusal::Rejected))
    }

    /// Replies as [`reply`](Self::reply) does. The caller of a request also gets the headers, unless it reads a stream.
    ///
    /// # Errors
    /// Those of `reply`.
    pub fn respond(&mut self, now: Time, id: u64, response: Payload) -> Result<()> {
        self.pass_reply(now, id, Ok(response))
    }

    /// Ends the event with this id without a response, even if the refusal cannot be sent. The caller then learns
    /// that this node no longer has its request.
    pub fn refuse(&mut self, now: Time, id: u64, refusal: Refusal<'_>) {
        if self.pass_reply(now, id, Err(refusal)).is_err() {
            abandoned::forget(&mut self.messaging.groups, id);
        }
    }

    /// Rejects a request that no handler has begun or will begin. Its caller gets `unknown_node`.
    pub fn decline(&mut self, now: Time, id: u64, reason: &str) {
        self.refuse(now, id, Refusal::NotStarted(reason));
    }

    fn pass_reply(&mut self, now: Time, id: u64, reply: Reply<'_>) -> Result<()> {
        check_payload(reply.as_ref().map_or_else(Refusal::max_length, |payload| payload.len()))?;
        if self.messaging.groups.awaits_reply(id) {
            return self.with_groups(now, |groups, env| groups.reply(env, id, reply));
        }
        // Any other id belongs to an event about the work of a group.
        let reason = reply.err().map(Refusal::reason);
        self.coordination.work.on_reply(&mut self.membership.ctx, now, id, reason);
        Ok(())
    }

    /// Sends parts of the response to the request with this id, and returns the remaining credit in bytes. At 0,
    /// [`Notice::StreamRoom`](crate::Notice::StreamRoom) or
    /// [`Notice::RequestCancelled`](crate::Notice::RequestCancelled) follows.
    ///
    /// # Errors
    /// `busy` without credit; `not_available` if the caller no longer waits; `conflict` if it has not asked for a
    /// stream, which cancels the request; `payload_too_large`.
    pub fn reply_parts(&mut self, now: Time, id: u64, parts: &[Arc<[u8]>]) -> Result<usize> {
        parts.iter().try_for_each(|part| check_payload(part.len()))?;
        self.with_groups(now, |groups, env| streams::reply_parts(groups, env, id, parts))
    }
}
