//! Reliable delivery of messages to a single member.
//!
//! A message that fits into one datagram is sent as a datagram, and a longer one over a TCP stream.
//! The sender repeats it until the receiver acknowledges it or [`limits::MESSAGE_TIME`] has passed.
//! The receiver remembers the sequence numbers of each sender and delivers no message twice.
//!
//! In a call, an address means the ALIVE member there, else the SUSPECTED one, else the one that
//! sent something last. If no member is known at an address, the process there receives the
//! message. A receiver that does not know the sender first asks for its table, and delivers the
//! retransmitted message.
//!
//! A message to a member is for the instance that has its name at the time of `send`, so two processes never handle
//! it.

mod send_queues;
mod stream;

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use crate::api::error::{Error, Result};
use crate::api::event::Event;
use crate::context::Context;
use crate::ids::Ticket;
use crate::limits;
use crate::membership::members::{MemberId, SELF};
use crate::messaging::Undelivered;
use crate::messaging::unicast::send_queues::{PendingMessage, Receiver, SendQueues};
use crate::output::{Notice, StreamFailure, StreamKind, Transmit};
use crate::support::invariant::Invariant;
use crate::support::paged::{PagedMap, PagedSet};
use crate::support::retransmit::Retransmit;
use crate::support::sorted::SortedMap;
use crate::support::window::{Seen, Window};
use crate::time::Time;
use crate::timers::MessagingTimer;
use crate::wire::{MAX_PIECE_BYTES, MIN_PACKET_BYTES, Message, PacketWriter, Record};

pub(crate) use stream::{StreamMessage, StreamReader, acknowledgement};

/// Delay before a message is sent again after its TCP stream failed.
const STREAM_RETRY_DELAY: Duration = Duration::from_millis(500);
/// The interval between two transmissions of a message doubles up to this value.
const MAX_RETRY_INTERVAL: Duration = Duration::from_secs(1);
/// Time without a message after which the window of a sender starts again.
///
/// Copies of a message arrive within seconds. After a longer silence the sequence numbers of the
/// sender may have advanced by half of their range, and then older and newer numbers cannot be
/// distinguished.
const WINDOW_LIFE: Duration = Duration::from_secs(600);
/// Bytes in front of each piece of a payload: the record kind, and the lengths of record and piece.
const PIECE_OVERHEAD_BYTES: usize = 5;

/// How a message has ended.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Outcome {
    Acknowledged,
    Unacknowledged,
    MemberGone,
}

impl Outcome {
    fn report(self, ctx: &mut Context, Ticket(ticket): Ticket) {
        let (acknowledged, is_member_gone) = (self == Self::Acknowledged, self == Self::MemberGone);
        ctx.stats.messages_failed += u64::from(!acknowledged);
        ctx.notices.push_back(Notice::Sent { ticket, acknowledged, is_member_gone });
    }
}

/// A message that the application wants to send.
pub(crate) struct SendRequest<'a> {
    /// The address of the receiver.
    pub(crate) to: SocketAddr,
    /// The member that must receive the message. Without one, the process at `to` receives it.
    pub(crate) member: Option<MemberId>,
    pub(crate) payload: &'a [u8],
    /// Identifies the message in [`Notice::Sent`].
    pub(crate) ticket: Ticket,
    /// The time within which the receiver responds to a ping: the first interval between transmissions.
    pub(crate) ping_timeout: Duration,
}

/// The fields of a received message that identify it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct DirectHeader {
    pub(crate) sequence: u32,
    /// The short id of the receiver; 0 if the sender does not know it.
    pub(crate) to: u32,
}

/// What the caller must do with a received message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[must_use]
pub(crate) enum Reaction {
    /// Acknowledge it: it was delivered to the application, now or earlier.
    Acknowledge,
    /// Do nothing. The sender is unknown, or the message is too old to tell whether it was
    /// delivered.
    Ignore,
    /// Send this node's own record to the sender: the message is for an earlier instance of this
    /// node.
    SendOwnRecord,
}

/// Messages of this node that are not acknowledged, and the sequence numbers of received messages.
#[derive(Default)]
pub(crate) struct Unicast {
    queues: SendQueues,
    /// Open TCP streams: the sequence number of the message by the token of the stream.
    streams: SortedMap<u64, u32>,
    /// The received sequence numbers and the time of the last message, by the instance id of the
    /// sender. The instance id stays the same when a process takes a higher generation.
    received: PagedMap<u64, (Window, Time)>,
    /// Whether the application has closed the cluster, and so reads no further message.
    is_closed: bool,
}

impl Unicast {
    /// Derives the first sequence number from the random instance id. A late acknowledgement for an
    /// earlier process at the same address then matches no message of this one.
    pub(crate) fn new(instance_id: u64) -> Self {
        let last = u32::try_from(instance_id >> 32).unwrap_or(0);
        Self { queues: SendQueues::starting_after(last), ..Self::default() }
    }

    /// Stops acknowledging messages, so that their senders do not regard them as delivered.
    pub(crate) const fn close(&mut self) {
        self.is_closed = true;
    }

    /// The number of messages that are not acknowledged.
    pub(crate) fn waiting(&self) -> usize {
        self.queues.len()
    }

    /// Counts the unacknowledged messages to members that were accepted until a moment.
    pub(crate) fn unacknowledged(&self, ctx: &Context, until: Time) -> Undelivered {
        let accepted =
            self.queues.iter().filter(|message| message.deadline - limits::MESSAGE_TIME <= until);
        let mut counts = PagedMap::new();
        for member in accepted.filter_map(|message| ctx.members.get(message.receiver?.id)) {
            *counts.get_or_default(Arc::clone(&member.identity.name)) += 1;
        }
        counts.into_iter().collect()
    }

    /// The number of open streams that carry a message of this node.
    pub(crate) fn open_streams(&self) -> usize {
        self.streams.len()
    }

    /// The number of senders whose sequence numbers are remembered.
    pub(crate) fn senders(&self) -> usize {
        self.received.len()
    }

    /// Queues a message and sends it as soon as the queue allows. [`Notice::Sent`] reports the
    /// outcome.
    ///
    /// # Errors
    /// `payload_too_large`; `busy` if too many messages are not acknowledged.
    pub(crate) fn send(
        &mut self,
        ctx: &mut Context,
        now: Time,
        request: &SendRequest<'_>,
    ) -> Result<()> {
        let &SendRequest { to, member: id, payload, ticket, ping_timeout } = request;
        self.check_limits(to, payload.len())?;
        ctx.stats.messages_sent += 1;
        // A message to this node needs no network. With keys, its packet would count as a replay.
        if id == Some(SELF) || (id.is_none() && to == ctx.me().address) {
            deliver(ctx, SELF, payload);
            Outcome::Acknowledged.report(ctx, ticket);
            return Ok(());
        }
        let member = id.and_then(|id| ctx.members.get(id));
        if member.is_some_and(|member| !member.is_healthy()) {
            Outcome::MemberGone.report(ctx, ticket);
            return Ok(());
        }
        let deadline = now + limits::MESSAGE_TIME;
        let sequence = self.queues.add(PendingMessage {
            to,
            receiver: id.and_then(|id| receiver(ctx, id)),
            payload: payload.into(),
            ticket,
            deadline,
            resend: Retransmit::doubling(ping_timeout, MAX_RETRY_INTERVAL),
            by_stream: !fits_datagram(ctx, payload.len()),
        });
        ctx.timers.arm(deadline, MessagingTimer::Message(sequence));
        self.start_queued(ctx, now, to);
        Ok(())
    }

    /// Fails with `payload_too_large` or `busy` if a message of this length cannot be queued.
    fn check_limits(&self, to: SocketAddr, length: usize) -> Result<()> {
        if length > limits::MESSAGE_BYTES {
            let text = format!(
                "the message has {length} bytes, and the limit is {}; nothing was sent",
                limits::MESSAGE_BYTES
            );
            return Err(Error::too_large(text));
        }
        match self.queues.exceeded_limit(to, length) {
            Some(limit) => {
                let text = format!("{limit}, which is the limit; nothing was sent");
                Err(Error::busy(text))
            }
            None => Ok(()),
        }
    }

    /// Reports every unacknowledged message to a member as failed. The member is dead, has left, or
    /// was replaced by a new process, and the application can turn to another member immediately.
    pub(crate) fn fail_messages_to(&mut self, ctx: &mut Context, now: Time, id: MemberId) {
        // Remove all of them before any queue continues, or the next message to the member would
        // start.
        let sequences = self.queues.messages_to(id);
        let queues: PagedSet<_> = sequences
            .into_iter()
            .filter_map(|sequence| self.finish(ctx, sequence, Outcome::MemberGone))
            .collect();
        for to in queues {
            self.start_queued(ctx, now, to);
        }
    }

    /// Sends a message again, or reports it as failed after its deadline. The timer of a message
    /// that is still queued fires at the deadline only.
    pub(crate) fn on_timer(&mut self, ctx: &mut Context, now: Time, sequence: u32) {
        match self.queues.get(sequence) {
            Some(message) if now >= message.deadline => {
                self.end(ctx, now, sequence, Outcome::Unacknowledged);
            }
            Some(_) => self.transmit(ctx, now, sequence),
            None => {}
        }
    }

    /// Starts the queued messages to an address that may be sent now.
    fn start_queued(&mut self, ctx: &mut Context, now: Time, to: SocketAddr) {
        while let Some(sequence) = self.queues.start_next(to) {
            self.transmit(ctx, now, sequence);
        }
    }

    /// Sends a message, and sets the timer for its retransmission. Fails it if the receiver is
    /// gone.
    fn transmit(&mut self, ctx: &mut Context, now: Time, sequence: u32) {
        let Some((to, short_id)) = self.destination(ctx, sequence) else {
            self.end(ctx, now, sequence, Outcome::Unacknowledged);
            return;
        };
        let Some(message) = self.queues.get_mut(sequence).invariant("it has a destination") else {
            return;
        };
        let next = message.resend.on_sent(now).min(message.deadline);
        let header = DirectHeader { sequence, to: short_id };
        if !message.by_stream {
            send_datagram(ctx, to, header, &message.payload);
        } else if !self.streams.values().any(|other| *other == sequence) {
            // An open stream has its own time limit, and the driver reports its end.
            let request = stream::request(ctx, header, &message.payload);
            let token = ctx.next_token();
            self.streams.insert(token, sequence);
            let kind = StreamKind::Message { within: message.deadline.since(now) };
            ctx.transmits.push_back(Transmit::Stream { to, token, request, kind });
        }
        ctx.timers.arm(next, MessagingTimer::Message(sequence));
    }

    /// Returns the current address and short id of the receiver, which may have moved or taken a
    /// higher generation. Returns `None` if the receiver is gone.
    ///
    /// If the message was sent to a bare address, the first member that is known there becomes its
    /// receiver.
    fn destination(&mut self, ctx: &Context, sequence: u32) -> Option<(SocketAddr, u32)> {
        let message = self.queues.get_mut(sequence)?;
        let found = message.receiver.or_else(|| {
            let id = ctx.members.by_address(message.to)?;
            ctx.members.get_healthy(id)?;
            receiver(ctx, id)
        });
        let Some(receiver) = found else { return Some((message.to, 0)) };
        message.receiver = Some(receiver);
        let member = ctx.members.get(receiver.id)?;
        let is_same_process = member.identity.instance == receiver.instance_id;
        is_same_process.then(|| (member.address(), member.short_id))
    }

    /// Finishes a message, and starts the next ones of its queue.
    fn end(&mut self, ctx: &mut Context, now: Time, sequence: u32, outcome: Outcome) {
        if let Some(to) = self.finish(ctx, sequence, outcome) {
            self.start_queued(ctx, now, to);
        }
    }

    /// Removes a message and reports its outcome. Returns the address that selects its queue.
    fn finish(&mut self, ctx: &mut Context, sequence: u32, outcome: Outcome) -> Option<SocketAddr> {
        let message = self.queues.remove(sequence)?;
        ctx.timers.disarm(MessagingTimer::Message(sequence));
        outcome.report(ctx, message.ticket);
        Some(message.to)
    }

    /// Handles an acknowledgement that came by datagram. It counts only if it comes from an address
    /// that the message was sent to.
    pub(crate) fn on_ack(&mut self, ctx: &mut Context, now: Time, from: SocketAddr, sequence: u32) {
        let Some(message) = self.queues.get(sequence) else { return };
        let receiver = message.receiver.and_then(|receiver| ctx.members.get(receiver.id));
        if message.to == from || receiver.is_some_and(|member| member.is_at(from)) {
            self.end(ctx, now, sequence, Outcome::Acknowledged);
        }
    }

    /// Handles the end of a stream. Returns false if the stream carried no message of this
    /// component.
    pub(crate) fn on_stream_ended(
        &mut self,
        ctx: &mut Context,
        now: Time,
        token: u64,
        answer: &std::result::Result<Vec<u8>, StreamFailure>,
    ) -> bool {
        let Some(sequence) = self.streams.remove(&token) else {
            return false;
        };
        let acknowledges = |answer: &Vec<u8>| stream::acknowledges(ctx, answer, sequence);
        if answer.as_ref().is_ok_and(acknowledges) {
            self.end(ctx, now, sequence, Outcome::Acknowledged);
        } else if let Some(message) = self.queues.get(sequence) {
            let next = (now + STREAM_RETRY_DELAY).min(message.deadline);
            ctx.timers.arm(next, MessagingTimer::Message(sequence));
        }
        true
    }

    /// Handles a received message and delivers it to the application if it is new.
    ///
    /// `sender` is `None` if the sender is not a member. The caller asks such a sender for its
    /// record, and the sender repeats the message.
    pub(crate) fn on_message(
        &mut self,
        ctx: &mut Context,
        now: Time,
        sender: Option<MemberId>,
        header: DirectHeader,
        payload: &[u8],
    ) -> Reaction {
        if header.to != 0 && header.to != ctx.short_id() {
            return Reaction::SendOwnRecord;
        }
        let member = sender.and_then(|id| Some((id, ctx.members.get(id)?.identity.instance)));
        let Some((id, instance_id)) = member.filter(|_| !self.is_closed) else {
            return Reaction::Ignore;
        };
        match self.record(now, instance_id, header.sequence, ctx.members.len()) {
            Seen::New => deliver(ctx, id, payload),
            Seen::Before => ctx.stats.messages_duplicate += 1,
            Seen::Forgotten => {
                ctx.stats.messages_duplicate += 1;
                return Reaction::Ignore;
            }
        }
        Reaction::Acknowledge
    }

    /// Records the sequence number of a received message, and returns whether it was recorded
    /// before.
    ///
    /// The number of remembered senders is limited to [`limits::BROADCAST_ORIGINS`] beyond the
    /// number of `members`. The sender whose last message is the oldest makes room for a new one.
    fn record(&mut self, now: Time, instance_id: u64, sequence: u32, members: usize) -> Seen {
        let limit = limits::BROADCAST_ORIGINS + members;
        if !self.received.contains_key(&instance_id) && self.received.len() >= limit {
            let oldest = self.received.iter().min_by_key(|(_, (_, last))| *last);
            if let Some(oldest) = oldest.map(|(instance_id, _)| *instance_id) {
                self.received.remove(&oldest);
            }
        }
        let new = || (Window::new(), now);
        let (window, last) = self.received.get_or_insert_with(instance_id, new);
        if now.since(*last) >= WINDOW_LIFE {
            *window = Window::new();
        }
        *last = now;
        window.take(sequence)
    }
}

fn receiver(ctx: &Context, id: MemberId) -> Option<Receiver> {
    ctx.members.get(id).map(|member| Receiver { id, instance_id: member.identity.instance })
}

fn fits_datagram(ctx: &Context, length: usize) -> bool {
    let pieces = length.div_ceil(MAX_PIECE_BYTES);
    let limit = ctx.settings.max_datagram_bytes as usize;
    length + pieces * PIECE_OVERHEAD_BYTES + MIN_PACKET_BYTES <= limit
}

fn send_datagram(ctx: &mut Context, to: SocketAddr, header: DirectHeader, payload: &[u8]) {
    let message =
        Message::Direct { sequence: header.sequence, from: ctx.short_id(), to: header.to };
    let limit = ctx.settings.max_datagram_bytes as usize;
    let mut bytes = Vec::with_capacity(payload.len() + 64);
    let mut packet = PacketWriter::new(&mut bytes, ctx.cluster_tag, &message, limit);
    for piece in payload.chunks(MAX_PIECE_BYTES) {
        packet.push(&Record::Piece(piece.into()));
    }
    ctx.transmits.push_back(Transmit::Datagram { to, bytes });
}

/// Delivers a message to the application.
fn deliver(ctx: &mut Context, sender: MemberId, payload: &[u8]) {
    if let Some(sender) = ctx.node(sender) {
        ctx.stats.messages_received += 1;
        ctx.emit(Event::Message { sender, bytes: Arc::from(payload) });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PING_TIMEOUT: Duration = Duration::from_millis(50);

    fn request(ctx: &Context, name: &str, ticket: Ticket) -> SendRequest<'static> {
        let id = ctx.members.by_name(name).expect("a member");
        let to = ctx.members.get(id).expect("a member").address();
        SendRequest { to, member: Some(id), payload: b"hi", ticket, ping_timeout: PING_TIMEOUT }
    }

    /// The outcomes that were reported since the last call, by ticket.
    fn outcomes(ctx: &mut Context) -> Vec<(u64, bool)> {
        let sent = |notice| {
            let Notice::Sent { ticket, acknowledged, .. } = notice else { return None };
            Some((ticket, acknowledged))
        };
        ctx.notices.drain(..).filter_map(sent).collect()
    }

    #[test]
    fn a_message_is_repeated_until_it_is_acknowledged() {
        let mut ctx = Context::for_test(&["peer", "other"]);
        let mut unicast = Unicast::new(0);
        let (peer, other) = (request(&ctx, "peer", Ticket(7)), request(&ctx, "other", Ticket(8)));
        unicast.send(&mut ctx, Time::ZERO, &peer).expect("there is room");
        assert_eq!(ctx.transmits.len(), 1);
        let repeat = Time::ZERO + PING_TIMEOUT;
        assert_eq!(ctx.timers.next(), repeat);
        unicast.on_timer(&mut ctx, repeat, 1);
        assert_eq!((ctx.transmits.len(), ctx.timers.next()), (2, repeat + PING_TIMEOUT * 2));
        unicast.on_ack(&mut ctx, repeat, other.to, 1);
        assert_eq!(outcomes(&mut ctx), [], "another member cannot acknowledge it");
        unicast.on_ack(&mut ctx, repeat, peer.to, 1);
        assert_eq!(outcomes(&mut ctx), [(7, true)]);
        assert_eq!((unicast.waiting(), ctx.timers.len()), (0, 0));
    }

    #[test]
    fn a_message_fails_at_its_deadline_or_when_its_receiver_is_gone() {
        let mut ctx = Context::for_test(&["peer", "other"]);
        let mut unicast = Unicast::new(0);
        for (name, ticket) in [("peer", 1), ("other", 2)] {
            let request = request(&ctx, name, Ticket(ticket));
            unicast.send(&mut ctx, Time::ZERO, &request).expect("there is room");
        }
        let other = ctx.members.by_name("other").expect("a member");
        unicast.fail_messages_to(&mut ctx, Time::ZERO, other);
        assert_eq!(outcomes(&mut ctx), [(2, false)]);
        unicast.on_timer(&mut ctx, Time::ZERO + limits::MESSAGE_TIME, 1);
        assert_eq!(outcomes(&mut ctx), [(1, false)]);
    }

    #[test]
    fn a_copy_is_acknowledged_but_not_delivered_again() {
        let mut ctx = Context::for_test(&["peer"]);
        let mut unicast = Unicast::new(0);
        let peer = ctx.members.by_name("peer");
        let mut receive = |sender, sequence, to| {
            let header = DirectHeader { sequence, to };
            let received = unicast.on_message(&mut ctx, Time::ZERO, sender, header, b"hi");
            (received, ctx.stats.messages_received)
        };
        assert_eq!(receive(None, 5, 0), (Reaction::Ignore, 0));
        assert_eq!(receive(peer, 5, 1), (Reaction::SendOwnRecord, 0));
        assert_eq!(receive(peer, 5, 0), (Reaction::Acknowledge, 1));
        assert_eq!(receive(peer, 5, 0), (Reaction::Acknowledge, 1));
        assert_eq!(receive(peer, 5 + limits::NUMBER_WINDOW, 0), (Reaction::Acknowledge, 2));
        assert_eq!(receive(peer, 5, 0), (Reaction::Ignore, 2), "too old to tell");
    }
}
