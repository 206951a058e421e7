//! Calls of the application that wait for members of a group: deliveries and requests.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use super::left;
use super::message::GroupCall;
use super::refusal::Reply;
use super::request_stats::{RequestStats, count_error, count_response};
use super::stream_reader::StreamReader;
use crate::api::error::Error;
use crate::api::event::GroupEvent;
use crate::api::headers::Payload;
use crate::api::node::Node;
use crate::context::Context;
use crate::ids::{GroupId, PeerRef, Ticket};
use crate::limits;
use crate::membership::members::{MemberId, SELF};
use crate::messaging::transport::{RequestTerms, credit};
use crate::output::Notice;
use crate::support::ordered::Ordered;
use crate::support::sorted::SortedMap;
use crate::time::Time;
use crate::timers::MessagingTimer;

/// A message, until all receivers have acknowledged it or are gone.
struct Delivery {
    number: u32,
    /// The number of receivers that have done neither.
    waiting: usize,
    confirmed: Vec<Arc<Node>>,
    missing: Vec<Arc<Node>>,
    /// Whether one of `missing` has died, has left or is unreachable.
    is_member_gone: bool,
    wait: AwaitedMembers,
}

impl Delivery {
    fn count_one(&mut self) {
        debug_assert!(self.waiting > 0, "each receiver is counted once");
        self.waiting = self.waiting.saturating_sub(1);
    }
}

/// For whom a call waits that sends a message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum AwaitedMembers {
    /// For all members whose applications read.
    Readers,
    /// For one member. If its application has no capacity, the message counts as delivered as soon as less than
    /// the limit waits for the member.
    Reader,
    /// For every member, until a timer ends the call.
    All,
}

#[derive(Default)]
pub(super) struct Calls {
    deliveries: Ordered<Ticket, Delivery>,
    /// The number of deliveries that a timer ends.
    with_timeout: usize,
    requests: Ordered<Ticket, OutgoingRequest>,
    /// The total cost of the parts that the streams from this node itself hold.
    held_locally: usize,
    pub(super) stats: SortedMap<GroupId, RequestStats>,
}

pub(super) struct OutgoingRequest {
    pub(super) group: GroupId,
    /// The members that have not responded, each with the number of the frame. For this node, it is the id of the
    /// event.
    pub(super) waiting: BTreeMap<MemberId, u64>,
    since: Time,
    until: Time,
    stream: Option<Box<StreamReader>>,
    /// Whether it goes to this node itself.
    is_local: bool,
}

impl OutgoingRequest {
    /// Returns the reader of a stream that comes from this node itself.
    fn local_stream(&self) -> Option<&StreamReader> {
        self.stream.as_deref().filter(|_| self.is_local)
    }
}

/// A call that waits for responses.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RequestCall {
    pub(super) ticket: u64,
    /// Time for the whole response.
    pub(super) timeout: Duration,
    pub(super) is_stream: bool,
}

impl RequestCall {
    pub(crate) fn of(GroupCall { ticket, timeout }: GroupCall, is_stream: bool) -> Self {
        Self { ticket, timeout: timeout.unwrap_or(limits::WAIT).min(limits::WAIT), is_stream }
    }

    pub(super) const fn terms(self) -> RequestTerms {
        let Self { timeout: remaining, is_stream, .. } = self;
        RequestTerms { remaining, is_stream, is_after_0_7: true }
    }
}

impl Calls {
    pub(super) fn begin_delivery(
        &mut self,
        ctx: &mut Context,
        ticket: Ticket,
        number: u32,
        receivers: usize,
        wait: AwaitedMembers,
    ) {
        let (confirmed, missing) = (Vec::with_capacity(receivers), Vec::new());
        let delivery = Delivery {
            number,
            waiting: receivers,
            confirmed,
            missing,
            is_member_gone: false,
            wait,
        };
        self.with_timeout += usize::from(wait == AwaitedMembers::All);
        self.deliveries.insert(ticket, delivery);
        self.finish_delivery(ctx, ticket);
    }

    /// Starts to wait for the responses to a request. A request without receivers ends immediately.
    pub(super) fn begin_request(
        &mut self,
        ctx: &mut Context,
        now: Time,
        group: GroupId,
        waiting: BTreeMap<MemberId, u64>,
        call: RequestCall,
    ) {
        let (ticket, until) = (Ticket(call.ticket), now + call.timeout);
        ctx.stats.requests_sent += waiting.len() as u64;
        if !waiting.is_empty() {
            ctx.timers.arm(until, MessagingTimer::GroupRequest(ticket));
            let stream = call.is_stream.then(Box::default);
            let is_local = waiting.contains_key(&SELF);
            let request = OutgoingRequest { group, waiting, since: now, until, stream, is_local };
            self.requests.insert(ticket, request);
        } else {
            ctx.notices.push_back(Notice::GroupAnswer {
                ticket: ticket.0,
                event: None,
                is_last: true,
            });
        }
    }

    /// Notes that a member has acknowledged a message.
    pub(super) fn confirm(&mut self, ctx: &mut Context, ticket: Ticket, node: &Arc<Node>) {
        if let Some(delivery) = self.deliveries.get_mut(ticket) {
            delivery.count_one();
            delivery.confirmed.push(Arc::clone(node));
            self.finish_delivery(ctx, ticket);
        }
    }

    /// Returns the number of deliveries that have a timeout.
    pub(super) const fn with_timeout(&self) -> usize {
        self.with_timeout
    }

    /// Returns for whom a call waits.
    pub(super) fn wait(&self, ticket: Ticket) -> Option<AwaitedMembers> {
        self.deliveries.get(ticket).map(|delivery| delivery.wait)
    }

    /// Ends the wait for a member that has not taken a message. It can still get the message.
    pub(super) fn give_up(&mut self, ctx: &mut Context, ticket: Ticket, node: &Arc<Node>) {
        let Some(delivery) = self.deliveries.get_mut(ticket) else { return };
        delivery.count_one();
        let counts_as_delivered = delivery.wait == AwaitedMembers::Reader;
        let nodes =
            if counts_as_delivered { &mut delivery.confirmed } else { &mut delivery.missing };
        nodes.push(Arc::clone(node));
        self.finish_delivery(ctx, ticket);
    }

    /// Ends a call's wait for a member that is gone.
    pub(super) fn fail(
        &mut self,
        ctx: &mut Context,
        ticket: Ticket,
        id: MemberId,
        node: &Arc<Node>,
    ) {
        if let Some(delivery) = self.deliveries.get_mut(ticket) {
            ctx.stats.messages_failed += 1;
            delivery.count_one();
            delivery.missing.push(Arc::clone(node));
            delivery.is_member_gone = true;
            self.finish_delivery(ctx, ticket);
        } else {
            let text = format!("{} is gone and did not answer", node.name);
            self.end_answer(ctx, ticket, id, node, Err(Error::member_gone(text)));
        }
    }

    /// Ends the wait for the response of an unreachable member. Returns false for a request of the engine.
    pub(super) fn fail_unreachable(
        &mut self,
        ctx: &mut Context,
        ticket: Ticket,
        id: MemberId,
        node: &Arc<Node>,
    ) -> bool {
        let is_call = self.requests.get(ticket).is_some();
        let text = format!(
            "{} is healthy, but this node cannot reach it. It may still handle the request",
            node.name
        );
        self.end_answer(ctx, ticket, id, node, Err(Error::member_gone(text)));
        is_call
    }

    /// Passes a member's response, or its reason for giving none, to the request that waits for it.
    pub(super) fn answer(
        &mut self,
        ctx: &mut Context,
        now: Time,
        ticket: Ticket,
        (id, node): (MemberId, &Arc<Node>),
        reply: Reply<'_>,
    ) {
        if let Some(request) = self.requests.get(ticket).filter(|_| reply.is_ok()) {
            let of_group = self.stats.get_or_insert_with(request.group, RequestStats::default);
            count_response(&mut ctx.stats, of_group, now.since(request.since));
        }
        self.end_answer(ctx, ticket, id, node, reply.map_err(|refusal| refusal.error(&node.name)));
    }

    pub(super) fn stream_of(&mut self, ticket: Ticket) -> Option<&mut StreamReader> {
        self.requests.get_mut(ticket)?.stream.as_deref_mut()
    }

    /// Returns how many bytes of parts a stream from this node itself can take.
    pub(super) fn credit(&self, ticket: Ticket, terms: RequestTerms) -> usize {
        let stream = self.requests.get(ticket).and_then(OutgoingRequest::local_stream);
        stream.map_or(0, |stream| credit(stream.held(), self.held_locally, terms))
    }

    /// Changes the reader of a stream, and keeps `held_locally` in step.
    fn change_stream<T>(
        &mut self,
        ticket: Ticket,
        change: impl FnOnce(&mut StreamReader) -> T,
    ) -> Option<T> {
        let request = self.requests.get_mut(ticket)?;
        let stream = request.stream.as_deref_mut()?;
        let (before, result) = (stream.held(), change(stream));
        if request.is_local {
            self.held_locally = self.held_locally + stream.held() - before;
        }
        Some(result)
    }

    fn remove_request(&mut self, ticket: Ticket) -> Option<OutgoingRequest> {
        let request = self.requests.remove(ticket)?;
        self.held_locally -= request.local_stream().map_or(0, StreamReader::held);
        Some(request)
    }

    /// Passes the next part of a stream to the application.
    pub(super) fn add_part(
        &mut self,
        ctx: &mut Context,
        ticket: Ticket,
        node: &Arc<Node>,
        part: Arc<[u8]>,
    ) {
        if self.change_stream(ticket, |stream| stream.add(part.len())).is_some() {
            report_part(ctx, ticket, node, part);
        }
    }

    /// Notes further read parts of a stream. If they are to be reported, returns the handler's member, the number of
    /// the request, and the total of read parts.
    pub(super) fn note_read(
        &mut self,
        ticket: Ticket,
        parts: usize,
    ) -> Option<(PeerRef, u64, u64)> {
        let read = self.change_stream(ticket, |stream| stream.note_read(parts))??;
        let OutgoingRequest { group, waiting, .. } = self.requests.get(ticket)?;
        let (member, number) = waiting.first_key_value()?;
        Some((PeerRef { group: *group, member: *member }, *number, read))
    }

    pub(super) fn is_expired(&self, ticket: Ticket, now: Time) -> bool {
        self.requests.get(ticket).is_some_and(|request| request.until <= now)
    }

    /// Ends a request whose time is up, and returns it.
    pub(super) fn request_timer(
        &mut self,
        ctx: &mut Context,
        ticket: Ticket,
    ) -> Option<OutgoingRequest> {
        let request = self.requests.get(ticket)?;
        let ended = OutgoingRequest { waiting: request.waiting.clone(), stream: None, ..*request };
        let (is_stream, timeout) = (request.stream.is_some(), request.until.since(request.since));
        for id in ended.waiting.keys() {
            if let Some(node) = ctx.node(*id) {
                let name = &node.name;
                let text = if is_stream {
                    format!(
                        "the stream from {name} has not ended within its timeout of {} s, which covers all \
                         parts: pass a longer one",
                        timeout.as_secs_f32()
                    )
                } else {
                    format!("{name} did not answer in time")
                };
                self.end_answer(ctx, ticket, *id, &node, Err(Error::timeout(text)));
            }
        }
        self.remove_request(ticket);
        Some(ended)
    }

    /// Removes a call that only a timer would end. Returns it if it is a request.
    pub(super) fn cancel(&mut self, ctx: &mut Context, ticket: Ticket) -> Option<OutgoingRequest> {
        if self.wait(ticket) == Some(AwaitedMembers::All) {
            self.deliveries.remove(ticket);
            self.with_timeout -= 1;
            ctx.timers.disarm(MessagingTimer::GroupDelivery(ticket));
        }
        ctx.timers.disarm(MessagingTimer::GroupRequest(ticket));
        let request = self.remove_request(ticket)?;
        ctx.stats.requests_cancelled += request.waiting.len() as u64;
        Some(request)
    }

    /// Ends the requests to other members of a group that this node has left.
    pub(super) fn end_requests(&mut self, ctx: &mut Context, group: GroupId) {
        for ticket in self.requests.keys_of(|request| request.group == group) {
            let members = self.requests.get(ticket).into_iter().flat_map(|it| it.waiting.keys());
            let others = members.filter(|id| **id != SELF);
            let others: Vec<_> = others.filter_map(|id| Some((*id, ctx.node(*id)?))).collect();
            for (id, node) in others {
                self.end_answer(ctx, ticket, id, &node, Err(left()));
            }
        }
    }

    /// The number of requests without all responses.
    pub(super) fn requests(&self) -> usize {
        self.requests.len()
    }

    /// Reports the outcome of a request for one member, and ends the request after the last member.
    fn end_answer(
        &mut self,
        ctx: &mut Context,
        ticket: Ticket,
        id: MemberId,
        node: &Arc<Node>,
        answer: Result<Payload, Error>,
    ) {
        let Some(request) = self.requests.get_mut(ticket) else { return };
        if request.waiting.remove(&id).is_none() {
            return;
        }
        if let Err(error) = &answer {
            let of_group = self.stats.get_or_insert_with(request.group, RequestStats::default);
            count_error(&mut ctx.stats, of_group, error);
        }
        let (is_last, is_stream) = (request.waiting.is_empty(), request.stream.is_some());
        if is_last {
            self.remove_request(ticket);
            ctx.timers.disarm(MessagingTimer::GroupRequest(ticket));
        }
        let (bytes, error) = match answer {
            Ok(bytes) => (bytes, None),
            Err(error) => (Payload::default(), Some(Arc::new(error))),
        };
        let event = if is_stream {
            if !bytes.is_empty() {
                report_part(ctx, ticket, node, bytes.into());
            }
            GroupEvent::Closed { error }
        } else {
            GroupEvent::Answer { node: Arc::clone(node), bytes, error }
        };
        ctx.notices.push_back(Notice::GroupAnswer {
            ticket: ticket.0,
            event: Some(event),
            is_last,
        });
    }

    /// Reports the outcome of a delivery if no receiver is outstanding.
    fn finish_delivery(&mut self, ctx: &mut Context, ticket: Ticket) {
        let is_done = |delivery: &Delivery| delivery.waiting == 0;
        if !self.deliveries.get(ticket).is_some_and(is_done) {
            return;
        }
        let Some(delivery) = self.deliveries.remove(ticket) else { return };
        if delivery.wait == AwaitedMembers::All {
            self.with_timeout -= 1;
            ctx.timers.disarm(MessagingTimer::GroupDelivery(ticket));
        }
        let Delivery { number, mut confirmed, mut missing, is_member_gone, .. } = delivery;
        for nodes in [&mut confirmed, &mut missing] {
            nodes.sort_unstable_by(|one, other| one.name.cmp(&other.name));
        }
        ctx.notices.push_back(Notice::GroupSent {
            ticket: ticket.0,
            number,
            confirmed,
            missing,
            is_member_gone,
        });
    }
}

fn report_part(ctx: &mut Context, ticket: Ticket, node: &Arc<Node>, bytes: Arc<[u8]>) {
    let event =
        Some(GroupEvent::Answer { node: Arc::clone(node), bytes: bytes.into(), error: None });
    ctx.notices.push_back(Notice::GroupAnswer { ticket: ticket.0, event, is_last: false });
}
