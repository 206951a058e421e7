//! Members whose applications do not read. Calls do not wait for them, and they miss messages once
//! [`limits::GROUP_QUEUE_BYTES`] wait for them.
//!
//! The member itself reports that its application has no capacity ([`Full`](GroupFrameKind::Full)), so a slow network
//! is not mistaken for an application that hangs. Calls do not wait for suspected members either.
//!
//! `publish` waits 80 ms for a member with a full queue, and `send` not at all, so that two
//! handlers cannot block each other. After a second, the member misses what exceeds the limit, and
//! learns how many messages that were.

use std::sync::Arc;
use std::time::Duration;

use super::calls::AwaitedMembers;
use super::group::GroupIo;
use super::peer::{Peer, STUCK_AFTER};
use crate::api::level::LogLevel;
use crate::context::Context;
use crate::ids::Ticket;
use crate::limits;
use crate::messaging::transport::{GroupFrameKind, caller};
use crate::timers::MessagingTimer;
use crate::wire::Status;

/// Time for which a call waits for a member whose application has a full queue. With the time on the
/// network, a call is a tenth of a second late at most.
const FULL_QUEUE_WAIT: Duration = Duration::from_millis(80);

impl Peer {
    /// Sends messages. The call with `ticket` waits for the member, unless that is stuck.
    pub(super) fn send_messages(
        &mut self,
        io: &mut GroupIo<'_>,
        kind: GroupFrameKind,
        payloads: &[Arc<[u8]>],
        ticket: Option<Ticket>,
    ) {
        // A call does not wait for a stuck member, unless it has a timeout, or is a `send` that awaits a broken link.
        let skipped = ticket.filter(|ticket| {
            self.is_stuck(io.now)
                && match io.calls.wait(*ticket) {
                    Some(AwaitedMembers::All) => false,
                    Some(AwaitedMembers::Reader) => !self.awaits_link(io),
                    Some(AwaitedMembers::Readers) | None => true,
                }
        });
        let waiting = ticket.filter(|_| skipped.is_none());
        self.channel.send(io.transport, io.ctx, io.now, kind, payloads, waiting);
        if let Some(ticket) = skipped.filter(|_| !payloads.is_empty()) {
            self.stop_waiting(io, ticket);
        }
    }

    /// Whether `send` waits until the link to the member works again.
    fn awaits_link(&self, io: &GroupIo<'_>) -> bool {
        self.is_unreachable() && !self.is_unresponsive(io.now) && !self.has_lasting_cut()
    }

    /// Drops messages for a member whose queue is full, and tells it how many it has missed.
    pub(super) fn skip(&mut self, io: &mut GroupIo<'_>, count: usize, ticket: Option<Ticket>) {
        self.channel.send_missed(io.ctx, io.now, count as u64);
        io.ctx.stats.group_messages_missed += count as u64;
        if let Some(ticket) = ticket {
            self.stop_waiting(io, ticket);
        }
    }

    /// Completes the calls whose messages the member has taken.
    pub(super) fn on_acknowledged(&mut self, io: &mut GroupIo<'_>, done: Vec<Ticket>) {
        if done.is_empty() {
            return;
        }
        if std::mem::take(&mut self.is_logged_as_stuck) {
            self.log(io.ctx, LogLevel::Info, |name, group| {
                format!("{name} reads from the group {group:?} again")
            });
        }
        if let Some(node) = self.snapshot(io.ctx) {
            done.into_iter().for_each(|ticket| io.calls.confirm(io.ctx, ticket, &node));
        }
    }

    /// Handles the report of the member that its application has a full queue.
    pub(super) fn on_full(&mut self, io: &mut GroupIo<'_>, delivered: u64) {
        self.channel.sending.note_full(io.now, delivered);
        caller::hurry_feedback(&mut self.channel, io.ctx, io.now);
        // Two members that send to each other inside of their handlers must not wait for each other.
        if self.channel.sending.has_capacity(0) {
            self.end_waits(io, |wait| wait == AwaitedMembers::Reader);
        }
        io.arm_within(FULL_QUEUE_WAIT, MessagingTimer::GroupSlow(self.channel.peer()));
    }

    /// Notes whether the member is suspected.
    pub(super) fn note_suspicion(&mut self, io: &mut GroupIo<'_>) {
        if io.ctx.members.status_of(self.id()) != Some(Status::Suspected) {
            self.suspected_since = None;
        } else if self.suspected_since.is_none() {
            self.suspected_since = Some(io.now);
            io.arm_within(STUCK_AFTER, MessagingTimer::GroupSlow(self.channel.peer()));
        }
    }

    /// Ends the calls that wait for a slow or stuck member. Logs a warning once its queue has been full for a second.
    pub(super) fn slow_timer(&mut self, io: &mut GroupIo<'_>) {
        let (full_since, is_stuck) = (self.channel.sending.full_since(), self.is_stuck(io.now));
        // Once the limit is reached, the member sets the pace of the calls while it reads.
        let is_at_limit = !self.channel.sending.has_capacity(0);
        let is_slow = full_since.is_some_and(|since| since + FULL_QUEUE_WAIT <= io.now);
        if is_stuck || (is_slow && !is_at_limit) {
            let may_heal = self.awaits_link(io);
            self.end_waits(io, |wait| {
                wait == AwaitedMembers::Readers || (wait == AwaitedMembers::Reader && !may_heal)
            });
        }
        // The timer repeats until the member has recovered or counts as stuck.
        if !self.is_unresponsive(io.now) && (full_since.is_some() || self.suspected_since.is_some())
        {
            io.arm_within(FULL_QUEUE_WAIT, MessagingTimer::GroupSlow(self.channel.peer()));
        }
        let was_logged = self.is_logged_as_stuck;
        self.is_logged_as_stuck = full_since.is_some() && is_stuck;
        if self.is_logged_as_stuck && !was_logged {
            self.log(io.ctx, LogLevel::Warn, |name, group| {
                format!(
                    "{name} has read nothing from the group {group:?} for a second, although messages \
                     wait. Calls do not wait for it"
                )
            });
        }
    }

    /// Stops waiting for this member in the calls whose kind of wait `ends` selects.
    fn end_waits(&mut self, io: &mut GroupIo<'_>, ends: impl Fn(AwaitedMembers) -> bool) {
        let sending = &mut self.channel.sending;
        for ticket in sending.take_deliveries(|ticket| io.calls.wait(ticket).is_some_and(&ends)) {
            self.stop_waiting(io, ticket);
        }
    }

    /// Ends the wait of a call whose timeout has passed.
    pub(super) fn give_up(&mut self, io: &mut GroupIo<'_>, ticket: Ticket) {
        if !self.channel.sending.take_deliveries(|waiting| waiting == ticket).is_empty() {
            self.stop_waiting(io, ticket);
        }
    }

    /// Ends the wait of one call for the member. Logs a warning if it is a `publish` without a timeout,
    /// because applications rarely read its receipt.
    fn stop_waiting(&mut self, io: &mut GroupIo<'_>, ticket: Ticket) {
        let is_publish = io.calls.wait(ticket) == Some(AwaitedMembers::Readers);
        if let Some(node) = self.current_node(io.ctx) {
            // `give_up` would count the message of a `send` as delivered.
            if self.is_unreachable() {
                return io.calls.fail(io.ctx, ticket, self.id(), &node);
            }
            io.calls.give_up(io.ctx, ticket, &node);
        }
        if is_publish && self.left.is_none() && self.slow_warning.take(io.now) {
            self.log(io.ctx, LogLevel::Warn, |name, group| {
                format!(
                    "publish in the group {group:?} returned without waiting for {name}, which is slow. \
                     It misses messages once {} MiB wait for it; publish with a timeout to wait longer",
                    limits::GROUP_QUEUE_BYTES >> 20
                )
            });
        }
    }

    /// Ends the calls that wait for a member that has left the group some time ago, and those that it can
    /// no longer receive.
    pub(super) fn end_calls_after_leave(&mut self, io: &mut GroupIo<'_>) {
        self.end_waits(io, |wait| wait != AwaitedMembers::All);
        if self.refuses(io.now)
            && let Some(node) = self.current_node(io.ctx)
        {
            for ticket in self.channel.sending.give_up() {
                io.calls.fail(io.ctx, ticket, self.id(), &node);
            }
        }
    }

    /// Logs the text that `text` makes of the member's name and the group's name.
    pub(super) fn log(
        &self,
        ctx: &mut Context,
        level: LogLevel,
        text: impl Fn(&str, &str) -> String,
    ) {
        if let Some(node) = self.current_node(ctx) {
            ctx.log(level, text(&node.name, self.channel.group_name()));
        }
    }
}
