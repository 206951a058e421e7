//! Messages that are not acknowledged yet, in one queue for each destination address.
//!
//! Each queue has limits of its own, so that an address that does not respond leaves capacity for the
//! others.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::sync::Arc;

use crate::ids::Ticket;
use crate::limits;
use crate::membership::members::MemberId;
use crate::support::paged::PagedMap;
use crate::support::retransmit::Retransmit;
use crate::support::sorted::SortedMap;
use crate::time::Time;

/// A message that is not acknowledged yet.
pub(super) struct PendingMessage {
    /// The address of the receiver when the message was accepted. It selects the queue.
    pub(super) to: SocketAddr,
    /// The process that must receive the message. `None` until a member is known at the address.
    pub(super) receiver: Option<Receiver>,
    pub(super) payload: Arc<[u8]>,
    pub(super) ticket: Ticket,
    pub(super) deadline: Time,
    pub(super) resend: Retransmit,
    /// Whether the message is too long for a datagram.
    pub(super) by_stream: bool,
}

/// One process of a member. A later process with the same name has another instance id. The id
/// stays the same when the process takes a higher generation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Receiver {
    pub(super) id: MemberId,
    pub(super) instance_id: u64,
}

/// The messages to one address.
#[derive(Default)]
struct SendQueue {
    /// Sequence numbers of all messages in the queue, oldest first.
    all: VecDeque<u32>,
    /// The messages among them that were not sent yet.
    unsent: VecDeque<u32>,
    /// The number of messages that were sent over a stream.
    streams: usize,
    bytes: usize,
}

/// All messages of this node that are not acknowledged yet.
#[derive(Default)]
pub(super) struct SendQueues {
    last_sequence: u32,
    messages: PagedMap<u32, PendingMessage>,
    queues: SortedMap<SocketAddr, SendQueue>,
    bytes: usize,
}

impl SendQueues {
    /// Empty queues whose first message gets the sequence number after `last_sequence`.
    pub(super) fn starting_after(last_sequence: u32) -> Self {
        Self { last_sequence, ..Self::default() }
    }

    pub(super) fn len(&self) -> usize {
        self.messages.len()
    }

    /// Describes the limit that another message with `more` bytes to this address would exceed, if
    /// any.
    pub(super) fn exceeded_limit(&self, to: SocketAddr, more: usize) -> Option<String> {
        let queue = self.queues.get(&to);
        let (count, bytes) = queue.map_or((0, 0), |queue| (queue.all.len(), queue.bytes));
        if count >= limits::MESSAGES_WAITING_PER_ADDRESS
            || bytes + more > limits::MESSAGES_WAITING_BYTES_PER_ADDRESS
        {
            return Some(format!("{to} has not acknowledged {count} messages with {bytes} bytes"));
        }
        let (count, bytes) = (self.messages.len(), self.bytes);
        let full =
            count >= limits::MESSAGES_WAITING || bytes + more > limits::MESSAGES_WAITING_BYTES;
        full.then(|| format!("{count} messages with {bytes} bytes are not acknowledged"))
    }

    /// Adds a message and returns its sequence number.
    pub(super) fn add(&mut self, message: PendingMessage) -> u32 {
        self.last_sequence = self.last_sequence.wrapping_add(1);
        let queue = self.queues.get_or_insert_with(message.to, SendQueue::default);
        queue.all.push_back(self.last_sequence);
        queue.unsent.push_back(self.last_sequence);
        queue.bytes += message.payload.len();
        self.bytes += message.payload.len();
        self.messages.insert(self.last_sequence, message);
        self.last_sequence
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &PendingMessage> {
        self.messages.values()
    }

    pub(super) fn get(&self, sequence: u32) -> Option<&PendingMessage> {
        self.messages.get(&sequence)
    }

    pub(super) fn get_mut(&mut self, sequence: u32) -> Option<&mut PendingMessage> {
        self.messages.get_mut(&sequence)
    }

    /// Marks the next message to this address as sent, and returns its sequence number. Returns
    /// `None` if no message may be sent now.
    ///
    /// A message waits if the receiver's window would otherwise move past the oldest unacknowledged
    /// one. A message for a stream also waits until a stream is free, and datagrams overtake it.
    pub(super) fn start_next(&mut self, to: SocketAddr) -> Option<u32> {
        let queue = self.queues.get_mut(&to)?;
        let oldest = *queue.all.front()?;
        let in_window = |sequence: &u32| sequence.wrapping_sub(oldest) < limits::NUMBER_WINDOW;
        let by_stream =
            |sequence: &u32| self.messages.get(sequence).is_some_and(|message| message.by_stream);
        let no_stream_free = queue.streams >= limits::MESSAGE_STREAMS_PER_ADDRESS;
        let mut unsent = queue.unsent.iter().take_while(|sequence| in_window(sequence));
        let place = unsent.position(|sequence| !(no_stream_free && by_stream(sequence)))?;
        let sequence = queue.unsent.remove(place)?;
        queue.streams += usize::from(by_stream(&sequence));
        Some(sequence)
    }

    /// Returns the sequence numbers of all messages to a member, in ascending order.
    pub(super) fn messages_to(&self, id: MemberId) -> Vec<u32> {
        let is_for =
            |message: &PendingMessage| message.receiver.is_some_and(|receiver| receiver.id == id);
        let messages = self.messages.iter().filter(|(_, message)| is_for(message));
        messages.map(|(sequence, _)| *sequence).collect()
    }

    /// Removes a message that was acknowledged or has failed.
    pub(super) fn remove(&mut self, sequence: u32) -> Option<PendingMessage> {
        let message = self.messages.remove(&sequence)?;
        self.bytes -= message.payload.len();
        let queue = self.queues.get_mut(&message.to)?;
        queue.bytes -= message.payload.len();
        remove_from(&mut queue.all, sequence);
        let was_sent = !remove_from(&mut queue.unsent, sequence);
        queue.streams -= usize::from(was_sent && message.by_stream);
        if queue.all.is_empty() {
            self.queues.remove(&message.to);
        }
        Some(message)
    }
}

/// Removes a sequence number, which is usually near the front. Returns false if it is missing.
fn remove_from(sequences: &mut VecDeque<u32>, sequence: u32) -> bool {
    let place = sequences.iter().position(|other| *other == sequence);
    place.and_then(|place| sequences.remove(place)).is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn message(port: u16, by_stream: bool) -> PendingMessage {
        PendingMessage {
            to: SocketAddr::from(([10, 0, 0, 1], port)),
            receiver: None,
            payload: Arc::from([0_u8; 10]),
            ticket: Ticket(0),
            deadline: Time::NEVER,
            resend: Retransmit::every(std::time::Duration::ZERO),
            by_stream,
        }
    }

    /// Starts every message to this port that may be sent now.
    fn start_all(queues: &mut SendQueues, port: u16) -> Vec<u32> {
        let to = SocketAddr::from(([10, 0, 0, 1], port));
        std::iter::from_fn(|| queues.start_next(to)).collect()
    }

    #[test]
    fn a_message_waits_while_the_oldest_one_would_leave_the_receivers_window() {
        // The sequence numbers wrap during the test.
        let mut queues = SendQueues::starting_after(u32::MAX - 10);
        let first = queues.add(message(1, false));
        assert_eq!(start_all(&mut queues, 1), [first]);
        for _ in 1..limits::NUMBER_WINDOW {
            let other = queues.add(message(2, false));
            assert_eq!(start_all(&mut queues, 2), [other]);
            queues.remove(other);
        }
        let far = queues.add(message(1, false));
        assert!(start_all(&mut queues, 1).is_empty());
        queues.remove(first);
        assert_eq!(start_all(&mut queues, 1), [far]);
    }

    #[test]
    fn datagrams_overtake_messages_that_wait_for_a_stream() {
        let mut queues = SendQueues::default();
        let limit = limits::MESSAGE_STREAMS_PER_ADDRESS;
        let long: Vec<_> = (0..=limit).map(|_| queues.add(message(1, true))).collect();
        let short = queues.add(message(1, false));
        let expected: Vec<_> = long.iter().take(limit).copied().chain([short]).collect();
        assert_eq!(start_all(&mut queues, 1), expected);
        queues.remove(long[0]);
        assert_eq!(start_all(&mut queues, 1), [long[limit]]);
    }

    #[test]
    fn an_address_that_does_not_answer_leaves_room_for_others() {
        let mut queues = SendQueues::default();
        let (silent, other) = (message(1, false).to, message(2, false).to);
        for _ in 0..limits::MESSAGES_WAITING_PER_ADDRESS {
            assert_eq!(queues.exceeded_limit(silent, 10), None);
            queues.add(message(1, false));
        }
        assert!(queues.exceeded_limit(silent, 10).is_some());
        assert_eq!(queues.exceeded_limit(other, 10), None);
        let most = limits::MESSAGES_WAITING_BYTES_PER_ADDRESS;
        assert!(queues.exceeded_limit(other, most + 1).is_some());
    }

    #[test]
    fn removed_messages_leave_nothing_behind() {
        let mut queues = SendQueues::default();
        let sequences: Vec<_> =
            (0..9).map(|port| queues.add(message(port % 3, port > 4))).collect();
        start_all(&mut queues, 1);
        for sequence in sequences {
            assert!(queues.remove(sequence).is_some());
            assert!(queues.remove(sequence).is_none());
        }
        assert_eq!((queues.len(), queues.queues.len(), queues.bytes), (0, 0, 0));
    }
}
