//! The frames that a channel sends, in order and until the member has acknowledged them.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use super::extension::{Content, Extension, RequestTerms};
use super::feedback::{Feedback, KEEPALIVE, Releases};
use super::frame::{GroupFrame, GroupFrameHead, GroupFrameKind};
use super::pace::DelayPermit;
use crate::ids::{ConnectionId, Ticket};
use crate::limits;
use crate::support::retransmit::Retransmit;
use crate::time::Time;

/// Number of waiting calls up to which an application counts as one that waits for each call. Its messages are
/// accepted beyond [`limits::GROUP_QUEUE_BYTES`].
const FEW_CALLS: usize = 16;
/// The lowest expected speed of a connection.
const BYTES_PER_SECOND: usize = 1 << 20;

/// State of the connection on which this node sends.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum SendLink {
    /// There is none. It is opened for the next message, but not before this time.
    Closed(Time),
    /// There is none yet, because a datagram has capacity for all messages so far. It is opened at this
    /// time.
    Postponed(Time),
    Opening(ConnectionId),
    Open(ConnectionId),
}

impl Default for SendLink {
    fn default() -> Self {
        Self::Closed(Time::ZERO)
    }
}

impl SendLink {
    pub(super) const fn connection(self) -> Option<ConnectionId> {
        match self {
            Self::Opening(id) | Self::Open(id) => Some(id),
            Self::Closed(_) | Self::Postponed(_) => None,
        }
    }
}

/// A message or request that the member has not acknowledged.
struct UnacknowledgedItem {
    kind: GroupFrameKind,
    payload: Arc<[u8]>,
    /// The call that waits for the acknowledgement. Of several messages that were sent at once, only
    /// the last one has it: an acknowledgement covers all earlier messages.
    ticket: Option<Ticket>,
}

impl UnacknowledgedItem {
    /// Returns the number of messages that the member misses if it does not get this item.
    fn messages(&self) -> u64 {
        if self.kind == GroupFrameKind::Missed {
            return read_missed(&self.payload).unwrap_or(0).max(1); // 0 is an unknown number
        }
        u64::from(self.kind.needs_end(&self.payload))
    }
}

/// Decodes the payload of a frame [`GroupFrameKind::Missed`].
pub(crate) fn read_missed(payload: &[u8]) -> Option<u64> {
    Some(u64::from_le_bytes(payload.try_into().ok()?))
}

/// A request without a response.
pub(super) struct UnansweredRequest {
    /// The call that waits for the response.
    ticket: Ticket,
    /// When the member is next asked for the response, or sent the number of read parts.
    resend: Retransmit,
    /// Whether the request carries [`RequestTerms`], such as its deadline. Those of the engine have none, and need no
    /// release.
    has_terms: bool,
    pub(super) is_stream: bool,
    /// The number of parts that the application has read, once the response has any.
    read: Option<u64>,
}

/// Messages to a member.
#[derive(Default)]
pub(crate) struct Sending {
    /// Identifies the numbering. The receiver counts anew if it changes.
    pub(super) epoch: u64,
    pub(super) link: SendLink,
    /// Number of the last acknowledged message.
    pub(super) acknowledged: u64,
    queue: VecDeque<UnacknowledgedItem>,
    /// Number of messages at the front of the queue that were written to the current connection.
    written: usize,
    /// Sum of [`cost`] of all queued messages.
    cost: usize,
    /// Requests without a response, by their numbers.
    pub(super) asked: BTreeMap<u64, UnansweredRequest>,
    /// The requests whose number of read parts is to be written to the connection, and [`KEEPALIVE`] if one is due.
    pub(super) unreported: BTreeSet<u64>,
    /// The payload of the last such report.
    report: Arc<[u8]>,
    /// The releases of requests that the member has not acknowledged.
    releases: Releases,
    /// Whether a connection has ever been open.
    pub(super) was_connected: bool,
    /// When the first queued messages are sent again as a datagram. `None` after an acknowledgement.
    resend: Option<Retransmit>,
    /// Deadline of the timer for datagrams.
    pub(super) copies_at: Option<Time>,
    /// Since when the member has reported that its application's queue is full.
    full_since: Option<Time>,
    /// The last frame that the member had delivered when it reported a full queue.
    full_after: Option<u64>,
    /// Number of connections that have stalled since the last new acknowledgement.
    pub(super) stalls: u8,
    /// Number of calls that wait for an acknowledgement.
    calls: usize,
    /// Sum of [`cost`] of the messages at the front of the queue whose calls have returned early.
    released: usize,
    /// Whether the member has been allowed to delay its acknowledgements on this connection.
    permit: DelayPermit,
    /// The number of the last message for whose acknowledgement a call waits.
    last_awaited: u64,
    /// Whether the member may expect the frame that follows the last message.
    pub(super) owes_end: bool,
    /// The number of the first message.
    first_message: Option<u64>,
    /// Whether the member can decode headers, which 0.7.0 cannot. Its response to the first connection tells.
    reads_headers: Option<bool>,
}

impl Sending {
    pub(super) fn new(epoch: u64) -> Self {
        Self { epoch, ..Self::default() }
    }

    /// Returns the epoch, and the last acknowledged number in it.
    pub(crate) const fn progress(&self) -> (u64, u64) {
        (self.epoch, self.acknowledged)
    }

    pub(crate) const fn epoch(&self) -> u64 {
        self.epoch
    }

    pub(crate) const fn acknowledged(&self) -> u64 {
        self.acknowledged
    }

    pub(crate) const fn is_connected(&self) -> bool {
        matches!(self.link, SendLink::Open(_))
    }

    /// Returns the call that waits for the response to a request.
    pub(crate) fn caller(&self, number: u64) -> Option<Ticket> {
        self.asked.get(&number).map(|request_state| request_state.ticket)
    }

    /// Whether a connection is open or being opened.
    pub(crate) const fn has_connection(&self) -> bool {
        self.link.connection().is_some()
    }

    /// Returns since when the member's application has had a full queue.
    pub(crate) const fn full_since(&self) -> Option<Time> {
        self.full_since
    }

    /// Records that the member's queue is full after the frame with the number `delivered`.
    pub(crate) fn note_full(&mut self, now: Time, delivered: u64) {
        self.full_since.get_or_insert(now);
        self.full_after = Some(delivered);
    }

    /// Whether the member has reported a full queue, and has acknowledged no later frame.
    pub(crate) fn is_held(&self) -> bool {
        self.full_since.is_some() && self.full_after == Some(self.acknowledged)
    }

    /// The number that the next queued frame gets.
    pub(crate) fn next_number(&self) -> u64 {
        self.acknowledged + self.queue.len() as u64 + 1
    }

    /// The number of requests without a response.
    pub(crate) fn load(&self) -> usize {
        self.asked.len()
    }

    /// The number of calls that wait for an acknowledgement.
    pub(crate) const fn waiting_calls(&self) -> usize {
        self.calls
    }

    /// Whether a call may add messages of this total [`cost`] to a full queue, and wait.
    ///
    /// Calls return early while the member is slow, so the queue fills even if the application bounds
    /// the bytes of its pending calls. Only those count against the limit, which at most doubles the queue.
    pub(crate) fn admits_call(&self, cost: usize) -> bool {
        let pending = self.cost - self.released.min(limits::GROUP_QUEUE_BYTES);
        self.calls < FEW_CALLS || pending + cost <= limits::GROUP_QUEUE_BYTES
    }

    /// Whether there is capacity for messages of this total [`cost`]. A queue without frames of the
    /// application has capacity for any.
    pub(crate) fn has_capacity(&self, cost: usize) -> bool {
        self.cost + cost <= limits::GROUP_QUEUE_BYTES
            || self.queue.iter().all(|item| item.kind.is_internal(&item.payload))
    }

    /// Queues a message. `resend` says when it is sent as a datagram if nothing is queued before it.
    pub(super) fn push(
        &mut self,
        kind: GroupFrameKind,
        payload: Arc<[u8]>,
        ticket: Option<Ticket>,
        resend: Retransmit,
    ) {
        if self.queue.is_empty() {
            self.resend = Some(resend);
        }
        let stripped = (self.reads_headers == Some(false)).then(|| kind.without_headers(&payload));
        let (kind, payload) = stripped.flatten().unwrap_or((kind, payload));
        self.cost += cost(payload.len());
        if !self.owes_end && kind.needs_end(&payload) {
            (self.owes_end, self.first_message) = (true, Some(self.next_number()));
        }
        self.calls += usize::from(ticket.is_some());
        let is_request = kind.is_request(&payload);
        // A request waits for its response, so its acknowledgement may be delayed.
        if ticket.is_some() && !is_request {
            self.last_awaited = self.next_number();
        }
        if let Some(ticket) = ticket.filter(|_| is_request) {
            let has_terms = kind.has_terms(&payload);
            let is_stream = kind.asks_for_stream(&payload);
            let request = UnansweredRequest { ticket, resend, has_terms, is_stream, read: None };
            self.asked.insert(self.next_number(), request);
        }
        self.queue.push_back(UnacknowledgedItem { kind, payload, ticket });
    }

    /// Returns this queue without its connection, timers and calls, to be sent if the member
    /// returns.
    pub(super) fn paused(mut self) -> Self {
        (self.link, self.written) = (SendLink::default(), 0);
        (self.resend, self.copies_at, self.full_since) = (None, None, None);
        self.asked.clear();
        self.queue.iter_mut().for_each(|item| item.ticket = None);
        self.calls = 0;
        self
    }

    /// Tells the member, before the next message, that it has missed `count` messages.
    pub(super) fn push_missed(&mut self, count: u64, resend: Retransmit) {
        let has_unwritten = self.written < self.queue.len();
        // Consecutive reports merge, as long as the last one has not been written.
        let last = self.queue.back_mut().filter(|_| has_unwritten);
        if let Some(last) = last.filter(|last| last.kind == GroupFrameKind::Missed) {
            let sum = last.messages().saturating_add(count);
            last.payload = sum.to_le_bytes()[..].into();
        } else if count > 0 {
            let payload = count.to_le_bytes()[..].into();
            self.push(GroupFrameKind::Missed, payload, None, resend);
        }
    }

    /// Returns the number of messages that the member misses if it gets nothing of what is queued.
    pub(crate) fn queued_messages(&self) -> u64 {
        self.queue.iter().map(UnacknowledgedItem::messages).sum()
    }

    pub(crate) fn has_queued_messages(&self) -> bool {
        self.queue.iter().any(|item| item.messages() > 0)
    }

    /// Sum of [`cost`] of all queued messages.
    pub(super) const fn queued_cost(&self) -> usize {
        self.cost
    }

    /// Whether messages wait for an acknowledgement.
    pub(crate) fn has_queued(&self) -> bool {
        !self.queue.is_empty()
    }

    /// Time for which the first queued message may be in transit on a slow link.
    pub(crate) fn transfer_time(&self) -> Duration {
        let first = self.queue.front().filter(|_| self.was_connected);
        Duration::from_secs(first.map_or(0, |item| item.payload.len() / BYTES_PER_SECOND) as u64)
    }

    /// Sets when the first queued messages are sent as a datagram.
    pub(super) fn copy_at(&mut self, at: Time) {
        if let Some(resend) = &mut self.resend {
            resend.schedule(at);
        }
    }

    /// Delays the opening of a connection while a datagram can carry the queued frame (`is_small`),
    /// and ends that delay otherwise.
    pub(super) fn postpone_connection(&mut self, now: Time, delay: Duration, is_small: bool) {
        self.link = match self.link {
            SendLink::Closed(at) if is_small && at <= now => SendLink::Postponed(now + delay),
            SendLink::Postponed(_) if !is_small => SendLink::Closed(now),
            SendLink::Closed(_)
            | SendLink::Postponed(_)
            | SendLink::Opening(_)
            | SendLink::Open(_) => self.link,
        };
    }

    /// Whether a connection must be opened, now or later.
    pub(super) fn needs_connection(&self) -> bool {
        self.is_busy() || matches!(self.link, SendLink::Postponed(_))
    }

    /// Whether messages wait for an acknowledgement or a response.
    pub(crate) fn is_busy(&self) -> bool {
        !self.queue.is_empty() || !self.asked.is_empty()
    }

    /// Returns the numbers of the requests without a response.
    pub(crate) fn unanswered(&self) -> impl Iterator<Item = u64> {
        self.asked.keys().copied()
    }

    pub(super) fn has_unwritten(&self) -> bool {
        self.written < self.queue.len() || !self.unreported.is_empty()
    }

    /// Returns the next frame for the connection.
    pub(super) fn next_frame(&mut self) -> Option<GroupFrame> {
        let (GroupFrameHead { kind, number, .. }, payload) = self.next_parts()?;
        Some(GroupFrame::new(kind, number, Arc::clone(payload)))
    }

    /// Returns the head and the payload of the next frame for the connection, without cloning the
    /// payload.
    pub(super) fn next_parts(&mut self) -> Option<(GroupFrameHead, &Arc<[u8]>)> {
        static EMPTY: LazyLock<Arc<[u8]>> = LazyLock::new(Arc::default);
        while let Some(request) = self.unreported.pop_first() {
            let feedback = match request {
                KEEPALIVE => Some(Feedback::Release),
                _ => self.asked.get(&request).and_then(|asked| asked.read.map(Feedback::Read)),
            };
            if let Some(feedback) = feedback {
                let GroupFrame { kind, number, payload, .. } = feedback.frame(request);
                self.report = payload;
                return Some((
                    GroupFrameHead { kind, number, length: self.report.len() },
                    &self.report,
                ));
            }
        }
        let UnacknowledgedItem { kind, payload, .. } = self.queue.get(self.written)?;
        // A response acknowledges its request. Updates of subjects have no call, but are awaited.
        let last_written = self.acknowledged + self.written as u64;
        let is_awaited =
            last_written < self.last_awaited || kind.is_end(payload) || kind.is_update(payload);
        if let Some(number) = self.permit.before(is_awaited) {
            return Some((
                GroupFrameHead { kind: GroupFrameKind::Want, number, length: 0 },
                &EMPTY,
            ));
        }
        self.written += 1;
        let number = self.acknowledged + self.written as u64;
        Some((GroupFrameHead { kind: *kind, number, length: payload.len() }, payload))
    }

    /// Returns the frames that are due for a datagram of `capacity` bytes: feedback, the first unacknowledged
    /// messages, and a `Want` for each delivered request without a response. `delayed` is the schedule for a message
    /// that has just become the first of the queue.
    pub(super) fn due_copies(
        &mut self,
        now: Time,
        delayed: Retransmit,
        mut capacity: usize,
    ) -> Vec<GroupFrame> {
        let mut frames = self.due_feedback(now, &mut capacity);
        let mut fits = |frame: &GroupFrame| frame.take_capacity(&mut capacity);
        if !self.queue.is_empty() && self.resend.get_or_insert(delayed).fire(now) {
            let items =
                self.queue.iter().take_while(|it| !awaits_version(self, it.kind, &it.payload));
            let numbered = items.zip(self.acknowledged + 1..);
            let copies = numbered.map(|(item, number)| {
                let payload = Arc::clone(&item.payload);
                GroupFrame::new(item.kind, number, payload)
            });
            frames.extend(copies.take_while(&mut fits));
        }
        let acknowledged = self.acknowledged;
        let asked = self.asked.iter_mut().take_while(|(number, _)| **number <= acknowledged);
        for (number, request_state) in
            asked.filter(|(_, request_state)| request_state.read.is_none())
        {
            let frame = GroupFrame::want(*number);
            if request_state.resend.is_due(now) && fits(&frame) {
                request_state.resend.on_sent(now);
                frames.push(frame);
            }
        }
        frames
    }

    /// Returns the releases and the reports of read parts that are due for a datagram, and subtracts their size from
    /// `capacity`.
    fn due_feedback(&mut self, now: Time, capacity: &mut usize) -> Vec<GroupFrame> {
        let mut frames = Vec::new();
        if self.full_since.is_some() {
            self.releases.copy(now, capacity, &mut frames);
        }
        for (number, request_state) in &mut self.asked {
            let Some(read) = request_state.read.filter(|_| request_state.resend.is_due(now)) else {
                continue;
            };
            let frame = Feedback::Read(read).frame(*number);
            if !frame.take_capacity(capacity) {
                break;
            }
            request_state.resend.on_sent(now);
            frames.push(frame);
        }
        frames
    }

    /// Returns when [`due_copies`](Self::due_copies) has something again, or `None` if nothing waits.
    pub(super) fn next_copy(&self) -> Option<Time> {
        let deadlines = self.asked.iter().take_while(|(number, _)| **number <= self.acknowledged);
        let deadlines = deadlines.map(|(_, request_state)| request_state.resend.deadline());
        let releases = self.full_since.and_then(|_| self.releases.next_copy());
        deadlines.chain(self.next_copy_of_queue()).chain(releases).min()
    }

    /// Returns when the first queued frames are next sent as a datagram, or `None` if that is not scheduled.
    pub(super) fn next_copy_of_queue(&self) -> Option<Time> {
        self.resend.filter(|_| !self.queue.is_empty()).map(|resend| resend.deadline())
    }

    /// Whether the member has not acknowledged the first message.
    pub(super) fn lacks_first_message(&self) -> bool {
        self.first_message.is_some_and(|number| self.acknowledged < number)
    }

    /// Writes all unacknowledged messages again, to a new connection.
    pub(super) fn rewind(&mut self) {
        (self.written, self.permit) = (0, DelayPermit::default());
    }

    /// Removes the messages up to `number`, and returns the calls that waited for them. Returns
    /// `None` if the peer acknowledges what was not sent.
    pub(crate) fn acknowledge(&mut self, number: u64) -> Option<Vec<Ticket>> {
        let count = usize::try_from(number.saturating_sub(self.acknowledged)).ok()?;
        if count > self.queue.len() {
            return None;
        }
        if count > 0 {
            (self.resend, self.full_since, self.stalls) = (None, None, 0);
        }
        self.acknowledged += count as u64;
        self.releases.acknowledge(self.acknowledged);
        self.written = self.written.saturating_sub(count);
        let cost_before = self.cost;
        let done = self.queue.drain(..count).inspect(|item| self.cost -= cost(item.payload.len()));
        let tickets: Vec<_> = done.filter_map(|item| item.ticket).collect();
        self.calls -= tickets.len();
        self.released = self.released.saturating_sub(cost_before - self.cost);
        debug_assert!(self.released <= self.cost && self.calls <= self.queue.len());
        debug_assert_eq!(self.cost == 0, self.queue.is_empty());
        Some(tickets)
    }

    /// Removes a request that was answered, and returns the call that waits for the response.
    pub(crate) fn answered(&mut self, number: u64) -> Option<Ticket> {
        self.asked.remove(&number).map(|request_state| request_state.ticket)
    }

    /// Removes a request without a response. Returns whether its release must be queued next.
    pub(super) fn withdraw(&mut self, number: u64, resend: Retransmit) -> bool {
        let has_terms =
            self.asked.remove(&number).is_some_and(|request_state| request_state.has_terms);
        if has_terms {
            self.expire_request(number);
            self.releases.add(self.next_number(), number, resend);
        }
        has_terms
    }

    /// Withdraws all requests, for a member that gets this queue if it returns.
    pub(super) fn withdraw_all(&mut self, resend: Retransmit) {
        for request in self.unanswered().collect::<Vec<_>>() {
            if self.withdraw(request, resend) {
                self.push(Extension::KIND, Extension::Release { request }.encode(), None, resend);
            }
        }
    }

    pub(super) fn has_releases(&self) -> bool {
        self.releases.next_copy().is_some()
    }

    /// Returns the requests for which the member may still work or keep parts.
    pub(super) fn unreleased(&self) -> impl Iterator<Item = u64> {
        let open = self.asked.iter().filter(|(_, request_state)| request_state.has_terms);
        let extensions = self.queue.iter().filter(|item| item.kind.is_release(&item.payload));
        let queued = extensions.filter_map(|item| {
            let Extension::Release { request } = Extension::decode(&item.payload)? else {
                return None;
            };
            Some(request)
        });
        open.map(|(number, _)| *number).chain(queued)
    }

    /// Notes that the response to a request has parts.
    pub(crate) fn note_stream(&mut self, number: u64) {
        if let Some(request_state) = self.asked.get_mut(&number) {
            request_state.read.get_or_insert(0);
        }
    }

    /// Reports the number of read parts on the connection, and by `resend` as a datagram.
    pub(super) fn note_read(&mut self, number: u64, read: u64, resend: Retransmit) {
        if let Some(request_state) = self.asked.get_mut(&number) {
            (request_state.read, request_state.resend) = (Some(read), resend);
            self.unreported.insert(number);
        }
    }

    /// Replaces a request by an empty one without time, if it is still queued. The remaining time in its frame is that
    /// of the call's start, so the member would otherwise handle it.
    fn expire_request(&mut self, number: u64) {
        let index = number.checked_sub(self.acknowledged + 1);
        let item = index.and_then(|index| self.queue.get_mut(usize::try_from(index).ok()?));
        if let Some(item) = item.filter(|item| item.kind.has_terms(&item.payload)) {
            let terms = RequestTerms::default();
            let expired = Extension::Request { terms, content: Content::default() };
            let before = std::mem::replace(&mut item.payload, expired.encode());
            self.cost -= before.len() - item.payload.len();
            self.released = self.released.min(self.cost);
        }
    }

    /// Sets when the member is next asked for the missing responses.
    pub(super) fn want_responses_at(&mut self, at: Time) {
        self.asked.values_mut().for_each(|request_state| request_state.resend.schedule(at));
    }

    /// Removes and returns the calls that wait for the delivery of a message and that `ends` selects. Their messages
    /// stay queued.
    pub(crate) fn take_deliveries(&mut self, mut ends: impl FnMut(Ticket) -> bool) -> Vec<Ticket> {
        let (mut ended, mut cost_so_far) = (Vec::new(), 0);
        for item in &mut self.queue {
            cost_so_far += cost(item.payload.len());
            if item.kind.is_message(&item.payload)
                && let Some(ticket) = item.ticket.take_if(|ticket| ends(*ticket))
            {
                ended.push(ticket);
                // No pending call accounts for the queue up to here. See `admits_call`.
                self.released = self.released.max(cost_so_far);
            }
        }
        self.calls -= ended.len();
        ended
    }

    /// Gives up the messages and requests that the member has not acknowledged. Returns the calls that
    /// wait for them. Releases stay queued, because a member that has left still finishes its requests.
    pub(crate) fn give_up(&mut self) -> Vec<Ticket> {
        let delivered = self.acknowledged;
        self.asked.retain(|number, _| *number <= delivered);
        self.acknowledged += self.queue.len() as u64;
        (self.written, self.cost, self.released, self.calls, self.resend) = (0, 0, 0, 0, None);
        self.releases = Releases::default();
        let tickets = self.queue.iter().filter_map(|item| item.ticket).collect();
        self.queue.retain(|item| item.kind.is_release(&item.payload));
        self.cost = self.queue.iter().map(|item| cost(item.payload.len())).sum();
        tickets
    }

    /// Returns the calls that wait for an acknowledgement or a response of this member. They wait no
    /// longer.
    pub(super) fn take_tickets(&mut self) -> Vec<Ticket> {
        let asked = self.asked.values().map(|request_state| request_state.ticket);
        self.calls = 0;
        self.queue.iter_mut().filter_map(|item| item.ticket.take()).chain(asked).collect()
    }
}

/// Memory that a payload of this length needs in a queue, approximately.
pub(crate) const fn cost(length: usize) -> usize {
    length + limits::GROUP_ITEM_BYTES
}

/// Notes whether the member can decode headers. If it cannot, it gets all frames without them.
pub(super) fn set_reads_headers(sending: &mut Sending, reads_headers: bool) {
    sending.reads_headers = Some(reads_headers);
    for item in sending.queue.iter_mut().filter(|_| !reads_headers) {
        if let Some((kind, payload)) = item.kind.without_headers(&item.payload) {
            sending.cost -= item.payload.len() - payload.len();
            (item.kind, item.payload) = (kind, payload);
        }
    }
    sending.released = sending.released.min(sending.cost);
}

/// Returns whether a frame must wait for a connection, because the member may not be able to decode it.
pub(super) const fn awaits_version(
    sending: &Sending,
    kind: GroupFrameKind,
    payload: &[u8],
) -> bool {
    sending.reads_headers.is_none() && kind.has_headers(payload)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn numbers(sending: &mut Sending) -> Vec<u64> {
        std::iter::from_fn(|| sending.next_frame()).map(|frame| frame.number).collect()
    }

    fn push(sending: &mut Sending, kind: GroupFrameKind, payload: Arc<[u8]>, ticket: u64) {
        let resend = Retransmit::every(Duration::from_millis(40)).starting_at(Time::ZERO);
        sending.push(kind, payload, Some(Ticket(ticket)), resend);
    }

    #[test]
    fn messages_are_sent_again_until_they_are_acknowledged() {
        let mut sending = Sending::new(1);
        for ticket in 11..=13 {
            push(&mut sending, GroupFrameKind::Message, b"x"[..].into(), ticket);
        }
        assert_eq!(numbers(&mut sending), [1, 2, 3]);
        assert_eq!(sending.acknowledge(2), Some([11, 12].map(Ticket).into()));
        assert_eq!(sending.acknowledge(2), Some(vec![]), "a repeated acknowledgement");
        assert_eq!(sending.acknowledge(4), None, "it was never sent");
        sending.rewind();
        assert_eq!(numbers(&mut sending), [3]);
        assert_eq!(sending.acknowledge(3), Some([13].map(Ticket).into()));
        assert!(!sending.is_busy() && sending.cost == 0);
    }

    #[test]
    fn a_request_waits_for_its_answer_after_the_acknowledgement() {
        let mut sending = Sending::new(1);
        push(&mut sending, GroupFrameKind::Message, b"x"[..].into(), 1);
        push(&mut sending, GroupFrameKind::Request, b"y"[..].into(), 2);
        assert_eq!(sending.acknowledge(2), Some([1, 2].map(Ticket).into()));
        assert!(sending.is_busy());
        assert_eq!((sending.answered(1), sending.answered(2)), (None, Some(Ticket(2))));
        assert!(!sending.is_busy());
    }

    #[test]
    fn a_queued_request_loses_its_time_and_its_payload_when_it_expires() {
        let timed = |remaining, bytes| {
            let terms = RequestTerms { remaining, ..RequestTerms::default() };
            Extension::Request { terms, content: Content { bytes, ..Content::default() } }
        };
        let mut sending = Sending::new(1);
        push(&mut sending, Extension::KIND, timed(Duration::from_secs(5), &b"x"[..]).encode(), 1);
        push(&mut sending, GroupFrameKind::Request, b"y"[..].into(), 2);
        (0..=3).for_each(|number| sending.expire_request(number));
        let payloads = [(); 2].map(|()| sending.next_frame().unwrap().payload);
        assert_eq!(payloads, [timed(Duration::ZERO, &[]).encode(), b"y"[..].into()]);
        sending.acknowledge(2);
        assert_eq!(sending.cost, 0);
    }

    #[test]
    fn one_message_of_any_size_fits_into_an_empty_queue() {
        let mut sending = Sending::new(1);
        let large = limits::GROUP_QUEUE_BYTES;
        assert!(sending.has_capacity(large));
        push(&mut sending, GroupFrameKind::Message, vec![0; large].into(), 1);
        assert!(!sending.has_capacity(cost(0)));
    }
}
