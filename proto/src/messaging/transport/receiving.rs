//! What a channel has received, and what it owes the member: acknowledgements and responses.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use super::connections::Connections;
use super::datagram::is_small;
use super::frame::{GroupFrame, GroupFrameKind};
use super::pace::AckPace;
use super::parts::Streams;
use super::sending::cost;
use crate::context::Context;
use crate::ids::ConnectionId;
use crate::limits;
use crate::time::Time;

/// What to do with a received frame. Frames of connections, runs and datagrams follow the same rule.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Arrival {
    /// It was delivered before.
    Duplicate,
    Next,
    /// It is the next one, but must wait.
    QueueFull,
    /// An earlier frame is missing.
    Gap,
}

/// The responses to a member that it has not confirmed.
#[derive(Clone, Copy)]
pub(super) struct Unconfirmed {
    /// The highest number of their requests.
    pub(super) number: u64,
    /// When the application gave the last one.
    pub(super) at: Time,
}

/// Messages from a member, and the responses to its requests.
#[derive(Default)]
pub(crate) struct Receiving {
    /// Identifies the member's numbering. A new one shows that the member has given up its requests.
    pub(crate) epoch: Option<u64>,
    /// Number of the last message that was delivered.
    delivered: u64,
    /// The connection on which the member sends.
    pub(super) connection: Option<ConnectionId>,
    /// Number of connections that have begun.
    connections: u64,
    /// Whether an acknowledgement must be sent.
    pub(super) owes_ack: bool,
    pub(super) pace: AckPace,
    /// Whether the sender must learn that the application has no capacity for its messages.
    pub(super) owes_full: bool,
    /// Number of the last request that came as a datagram. Responses up to this one are sent as
    /// datagrams, too.
    pub(super) copied: u64,
    pub(super) unconfirmed: Option<Unconfirmed>,
    /// The responses that wait to be written to the connection.
    responses: VecDeque<GroupFrame>,
    /// Sum of [`cost`] of all waiting responses.
    cost: usize,
    pub(crate) streams: Streams,
    /// The numbers of requests whose release has arrived before them.
    released: BTreeSet<u64>,
}

impl Receiving {
    pub(super) const fn delivered(&self) -> u64 {
        self.delivered
    }

    /// Classifies frames that begin at the number `first` by their distance from the last delivered one.
    pub(super) const fn arrival(&self, first: u64, has_capacity: bool) -> Arrival {
        match first.saturating_sub(self.delivered) {
            0 => Arrival::Duplicate,
            1 if has_capacity => Arrival::Next,
            1 => Arrival::QueueFull,
            _ => Arrival::Gap,
        }
    }

    pub(super) fn mark_delivered(&mut self, first: u64, count: usize) {
        debug_assert_eq!(self.arrival(first, true), Arrival::Next, "frames are delivered in order");
        self.delivered = self.delivered.saturating_add(count as u64);
        self.owes_full = false; // the report would name a frame after which the queue was not full
    }

    /// Adopts a new incoming connection and its epoch. Returns the connection that it replaces. `delivered` is the
    /// number of the last message that the sender knows to be delivered.
    pub(super) fn begin(
        &mut self,
        epoch: u64,
        delivered: u64,
        connection: ConnectionId,
    ) -> Option<ConnectionId> {
        self.count_from(epoch, delivered);
        self.owes_ack = false; // the response to the opening acknowledges `self.delivered`
        self.pace = AckPace::default();
        self.connections += 1;
        self.streams.rewind();
        self.connection.replace(connection)
    }

    /// Resets this state if the sender has a new epoch, and raises the last delivered number to `delivered`.
    pub(super) fn count_from(&mut self, epoch: u64, delivered: u64) {
        if self.epoch != Some(epoch) {
            let connection = self.connection;
            *self = Self { epoch: Some(epoch), connection, ..Self::default() };
        }
        self.delivered = self.delivered.max(delivered);
    }

    /// Queues the response to a request. Returns false if the member reads too slowly.
    pub(super) fn answer(&mut self, now: Time, frame: GroupFrame) -> bool {
        let cost = cost(frame.payload.len());
        // An empty queue takes any response, or one of the maximum size could never be sent.
        if !self.responses.is_empty() && self.cost + cost > limits::GROUP_QUEUE_BYTES {
            return false;
        }
        let number = self.unconfirmed.map_or(0, |before| before.number).max(frame.number);
        self.unconfirmed = Some(Unconfirmed { number, at: now });
        self.cost += cost;
        self.responses.push_back(frame);
        true
    }

    /// Identifies the connection that carries the next response: the open one, or else the next one.
    pub(super) fn connection_serial(&self) -> u64 {
        self.connections + u64::from(self.connection.is_none())
    }

    /// Whether the response to the request with this number waits to be written.
    pub(super) fn has_response(&self, number: u64) -> bool {
        self.responses.iter().any(|answer| answer.number == number)
    }

    /// The responses that no connection has carried.
    pub(super) fn responses(&self) -> impl Iterator<Item = &GroupFrame> {
        self.responses.iter()
    }

    /// Notes a release that may have overtaken its request.
    pub(crate) fn note_release(&mut self, request: u64) {
        if request > self.delivered() && self.released.len() < limits::GROUP_REQUESTS {
            self.released.insert(request);
        }
    }

    /// Returns whether the request that is being delivered was released before. Forgets the releases up to this
    /// request.
    pub(crate) fn take_release(&mut self, request: u64) -> bool {
        let released = &mut self.released;
        while released.first().is_some_and(|first| *first < request) {
            released.pop_first();
        }
        released.remove(&request)
    }

    /// Queues a response for the connection alone, where it cannot overtake an earlier one to the same request. It is
    /// dropped if too many wait.
    pub(crate) fn respond_in_order(
        &mut self,
        connections: &mut Connections,
        now: Time,
        response: GroupFrame,
    ) {
        if self.answer(now, response) {
            self.write_responses(connections);
        }
    }

    /// Returns the number of responses that wait to be written. Without a connection, only long ones wait: a
    /// datagram has carried the others.
    pub(crate) fn unwritten_responses(&self, connections: &Connections, ctx: &Context) -> u64 {
        let is_waiting =
            |it: &&GroupFrame| self.connection.is_some() || !is_small(ctx, &it.payload);
        let count = self.responses().filter(is_waiting).count()
            + self.streams.unwritten_streams().count()
            + usize::from(self.is_writing_response(connections));
        count as u64
    }

    /// Asks the driver to write the queued responses and parts.
    pub(crate) fn write_responses(&self, connections: &mut Connections) {
        if let Some(connection) = self.connection {
            connections.write(connection);
        }
    }

    /// Returns whether the driver is writing a response.
    pub(crate) fn is_writing_response(&self, connections: &Connections) -> bool {
        let connection = self.connection.and_then(|id| connections.get(id));
        connection.is_some_and(|connection| connection.carries_response)
    }

    /// Returns the next frame for the connection.
    pub(super) fn next_frame(&mut self) -> Option<GroupFrame> {
        let report = |kind| GroupFrame::new(kind, self.delivered, Arc::default());
        if std::mem::take(&mut self.owes_ack) {
            return Some(report(GroupFrameKind::Ack));
        }
        if std::mem::take(&mut self.owes_full) {
            return Some(report(GroupFrameKind::Full));
        }
        let Some(answer) = self.responses.pop_front() else { return self.streams.next_frame() };
        self.cost -= cost(answer.payload.len());
        Some(answer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_numbering_starts_again() {
        let (mut receiving, id) = (Receiving::default(), ConnectionId);
        assert_eq!((receiving.begin(5, 3, id(100)), receiving.delivered), (None, 3));
        receiving.mark_delivered(4, 6);
        assert_eq!((receiving.begin(5, 8, id(101)), receiving.delivered), (Some(id(100)), 9));
        assert_eq!((receiving.begin(6, 0, id(102)), receiving.delivered), (Some(id(101)), 0));
    }

    #[test]
    fn only_the_next_number_is_delivered() {
        let mut receiving = Receiving::default();
        receiving.count_from(1, 3);
        let arrivals = [3, 4, 5].map(|number| receiving.arrival(number, true));
        assert_eq!(arrivals, [Arrival::Duplicate, Arrival::Next, Arrival::Gap]);
        assert_eq!(receiving.arrival(4, false), Arrival::QueueFull);
        receiving.count_from(1, u64::MAX);
        assert_eq!(receiving.arrival(u64::MAX, true), Arrival::Duplicate);
    }
}
