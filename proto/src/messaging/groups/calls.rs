//! Calls of the program that wait for members of a group: deliveries and requests.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use crate::api::error::Error;
use crate::api::event::GroupEvent;
use crate::api::node::Node;
use crate::context::Context;
use crate::ids::{GroupId, Ticket};
use crate::membership::members::MemberId;
use crate::output::Notice;
use crate::support::compact_sort::CompactSort;
use crate::support::ordered::Ordered;
use crate::time::Time;
use crate::timers::MessagingTimer;

/// Time after which the log says for whom a request waits.
const LONG_WAIT: Duration = Duration::from_secs(3);

/// A message, until all receivers have acknowledged it or are gone.
struct Delivery {
    number: u32,
    /// The number of receivers that have done neither.
    waiting: usize,
    confirmed: Vec<Arc<Node>>,
    missing: Vec<Arc<Node>>,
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
}

pub(super) struct OutgoingRequest {
    pub(super) group: GroupId,
    /// The members that have not responded, each with the number of the frame. For this node, it is the id of the
    /// event.
    pub(super) waiting: BTreeMap<MemberId, u64>,
    pub(super) until: Time,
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
        let delivery = Delivery { number, waiting: receivers, confirmed, missing, wait };
        self.with_timeout += usize::from(wait == AwaitedMembers::All);
        self.deliveries.insert(ticket, delivery);
        self.finish_delivery(ctx, ticket);
    }

    /// Starts to wait for the responses to a request. A request without receivers ends immediately.
    pub(super) fn begin_request(
        &mut self,
        ctx: &mut Context,
        ticket: Ticket,
        now: Time,
        request: OutgoingRequest,
    ) {
        if !request.waiting.is_empty() {
            ctx.timers
                .arm(request.until.min(now + LONG_WAIT), MessagingTimer::GroupRequest(ticket));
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
            self.finish_delivery(ctx, ticket);
        } else {
            let text = format!("{} is gone and did not answer", node.name);
            let error = Error::timeout(text);
            self.end_answer(ctx, ticket, id, node, Err(error));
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
        self.end_answer(ctx, ticket, id, node, Err(Error::timeout(text)));
        is_call
    }

    /// Passes a member's response, or its reason for giving none, to the request that waits for it.
    pub(super) fn answer(
        &mut self,
        ctx: &mut Context,
        ticket: Ticket,
        id: MemberId,
        node: &Arc<Node>,
        answer: Result<Arc<[u8]>, String>,
    ) {
        let answer = answer.map_err(|reason| {
            let text = format!("{} does not answer: {reason}", node.name);
            Error::not_available(text)
        });
        self.end_answer(ctx, ticket, id, node, answer);
    }

    /// Ends a request whose time is up, and returns it. Before that, writes
    /// to the log for whom it has waited long.
    pub(super) fn request_timer(
        &mut self,
        ctx: &mut Context,
        now: Time,
        ticket: Ticket,
    ) -> Option<OutgoingRequest> {
        let OutgoingRequest { group, waiting, until } = self.requests.get(ticket)?;
        let remaining: Vec<_> = waiting.keys().copied().collect();
        if *until > now {
            ctx.timers.arm(*until, MessagingTimer::GroupRequest(ticket));
            let names = remaining.iter().filter_map(|id| ctx.members.get(*id));
            let names: Vec<_> = names.map(|member| &*member.identity.name).take(5).collect();
            let (names, others) = (names.join(", "), remaining.len().saturating_sub(5));
            let others = if others > 0 { format!(" and {others} others") } else { String::new() };
            let seconds = LONG_WAIT.as_secs();
            let text = format!("a request has waited for {seconds} s for {names}{others}");
            ctx.warn(text);
            return None;
        }
        let ended = OutgoingRequest { group: *group, waiting: waiting.clone(), until: *until };
        for id in &remaining {
            if let Some(node) = ctx.node(*id) {
                let text = format!("{} did not answer in time", node.name);
                self.end_answer(ctx, ticket, *id, &node, Err(Error::timeout(text)));
            }
        }
        self.requests.remove(ticket);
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
        self.requests.remove(ticket)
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
        answer: Result<Arc<[u8]>, Error>,
    ) {
        let Some(request) = self.requests.get_mut(ticket) else { return };
        if request.waiting.remove(&id).is_none() {
            return;
        }
        let is_last = request.waiting.is_empty();
        if is_last {
            self.requests.remove(ticket);
            ctx.timers.disarm(MessagingTimer::GroupRequest(ticket));
        }
        let (bytes, error) = match answer {
            Ok(bytes) => (bytes, None),
            Err(error) => (Arc::default(), Some(Arc::new(error))),
        };
        let event = Some(GroupEvent::Answer { node: Arc::clone(node), bytes, error });
        ctx.notices.push_back(Notice::GroupAnswer { ticket: ticket.0, event, is_last });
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
        let Delivery { number, mut confirmed, mut missing, .. } = delivery;
        for nodes in [&mut confirmed, &mut missing] {
            nodes.compact_sort_by(|one, other| one.name.cmp(&other.name));
        }
        ctx.notices.push_back(Notice::GroupSent { ticket: ticket.0, number, confirmed, missing });
    }
}
