//! Requests in groups: the calls of their sender and of their receiver.

use std::sync::Arc;
use std::time::Duration;

use crate::api::error::{ErrorCode, Result, invalid};
use crate::engine::Engine;
use crate::ids::{GroupId, Ticket};
use crate::membership::members::SELF;
use crate::messaging::groups::{
    Audience, Refusal, Reply, RequestCall, abandoned, ask_self, check_payload, left, streams,
};
use crate::time::Time;
use crate::timers::MessagingTimer;

impl Engine {
    /// Sends a request as [`request_in_group`](Self::request_in_group) does, without a stream.
    ///
    /// # Errors
    /// The same.
    pub fn ask_group(
        &mut self,
        now: Time,
        to: (u64, Option<&str>),
        payload: &Arc<[u8]>,
        (ticket, timeout): (u64, Duration),
    ) -> Result<()> {
        self.request_in_group(now, to, payload, RequestCall::plain(ticket, timeout))
    }

    /// Asks all other members of a group, or the one with this name or address.
    /// [`Notice::GroupAnswer`](crate::Notice::GroupAnswer) with the call's ticket reports each response.
    /// Members that are gone or have not responded after the timeout are reported with an error.
    ///
    /// A stream has one such notice for each part, and ends with one of [`Closed`](crate::GroupEvent::Closed).
    ///
    /// # Errors
    /// Those of [`send_to_group`](Self::send_to_group); for a stream, `invalid_config` without a member.
    pub fn request_in_group(
        &mut self,
        now: Time,
        (group, to): (u64, Option<&str>),
        payload: &[u8],
        call: RequestCall,
    ) -> Result<()> {
        if call.is_stream && to.is_none() {
            return Err(invalid("a stream comes from one member, so the call needs a node"));
        }
        let group = GroupId(group);
        let sent = self.audience(to).and_then(|to| match to {
            Audience::One(SELF) if self.messaging.groups.is_sealed(group) => Err(left()),
            Audience::One(SELF) => self
                .with_group(now, group, |group, io| ask_self(group, io, payload, call))
                .unwrap_or_else(|| Err(left())),
            Audience::One(_) | Audience::All | Audience::Part(_) | Audience::Subscribers { .. } => {
                self.messaging.send_in_group(
                    &mut self.membership,
                    &mut self.coordination.work,
                    now,
                    group,
                    |group, io| group.sender().ask(io, to, "", payload, call),
                )
            }
        });
        if sent.as_ref().is_err_and(|error| error.code() == ErrorCode::UnknownNode) {
            self.membership.ctx.stats.requests_sent += 1;
            self.membership.ctx.stats.requests_not_started += 1;
        }
        sent
    }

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
        check_payload(reply.as_ref().map_or_else(|reason| reason.len(), |payload| payload.len()))?;
        self.pass_reply(now, id, reply.map_err(Refusal::Rejected))
    }

    /// Rejects a request that no handler has begun or will begin. Its caller gets `unknown_node`.
    pub fn decline(&mut self, now: Time, id: u64, reason: &str) {
        // If the member reads too slowly for even this, its call times out.
        if self.pass_reply(now, id, Err(Refusal::NotStarted(reason))).is_err() {
            abandoned::forget(&mut self.messaging.groups, id);
        }
    }

    fn pass_reply(&mut self, now: Time, id: u64, reply: Reply<'_>) -> Result<()> {
        if self.messaging.groups.awaits_reply(id) {
            return self.with_groups(now, |groups, env| groups.reply(env, id, reply));
        }
        // Any other id belongs to an event about the work of a group.
        let reason = reply.err().map(|(Refusal::Rejected(text) | Refusal::NotStarted(text))| text);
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
