//! The parts of streamed responses, until their reader has read them.
//!
//! Parts travel like other responses, on the connection that the caller has opened, so no full queue of events delays
//! them. The response or refusal that ends a stream follows its parts there, and never goes in a datagram, which could
//! overtake them. On a new connection, each stream begins again at its first unread part, with a frame `Resume`.
//!
//! The caller reports what it has read as [`Feedback`], and releases the stream when it has the end.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use super::extension::RequestTerms;
use super::feedback::Feedback;
use super::frame::{GroupFrame, GroupFrameKind};
use super::sending::cost;
use crate::limits;

/// Total cost of read parts at which a reader reports them at the latest.
pub(crate) const REPORTED_BYTES: usize = limits::STREAM_WINDOW_BYTES / 4;

/// Returns how many bytes of parts a stream can take that has `unread` of them, if all streams to its reader have
/// `total`. Its window never gets so small that the reader could use it up without a report.
pub(crate) const fn credit(unread: usize, total: usize, terms: RequestTerms) -> usize {
    let window = match (total < limits::STREAMS_BYTES, terms.is_after_0_7) {
        (true, _) => limits::STREAM_WINDOW_BYTES,
        (false, true) => limits::STREAM_RESERVE_BYTES,
        (false, false) => REPORTED_BYTES,
    };
    window.saturating_sub(unread)
}

#[derive(Default)]
struct Stream {
    /// The index of the first of `parts`.
    first: u64,
    parts: VecDeque<Arc<[u8]>>,
    /// Sum of the [`cost`] of `parts`.
    cost: usize,
    /// The response or rejection that follows the last part, once the handler has ended.
    end: Option<GroupFrame>,
    /// The number of frames, parts and then the end, that the current connection has carried.
    written: usize,
    /// Whether a frame `Resume` with the index of the next part must precede that part.
    owes_resume: bool,
    /// Whether the stream is listed in [`Streams::turns`].
    has_turn: bool,
}

impl Stream {
    fn has_unwritten(&self) -> bool {
        self.written < self.parts.len() + usize::from(self.end.is_some())
    }

    /// Returns the next unwritten frame of the stream for the request `number`: a `Resume`, a part or the end.
    fn next_frame(&mut self, number: u64) -> Option<GroupFrame> {
        if !self.has_unwritten() {
            return None;
        }
        if std::mem::take(&mut self.owes_resume) {
            let index = self.first + self.written as u64;
            return Some(GroupFrame::new(
                GroupFrameKind::Resume,
                number,
                index.to_le_bytes().into(),
            ));
        }
        let part = self.parts.get(self.written).map(Arc::clone);
        self.written += 1;
        part.map(|part| GroupFrame::new(GroupFrameKind::Part, number, part))
            .or_else(|| self.end.clone())
    }

    /// Drops the parts below the index `read`, and returns their cost.
    fn drop_read(&mut self, read: u64) -> usize {
        let count = read.saturating_sub(self.first).min(self.parts.len() as u64) as usize;
        let freed = self.parts.drain(..count).map(|part| cost(part.len())).sum::<usize>();
        self.cost -= freed;
        self.first += count as u64;
        // The caller counts the parts on a connection, so it must learn that some are skipped.
        self.owes_resume |= count > self.written;
        self.written = self.written.saturating_sub(count);
        freed
    }
}

/// The streams to one member, by the numbers of their requests.
#[derive(Default)]
pub(crate) struct Streams {
    open: BTreeMap<u64, Stream>,
    /// The streams that may have unwritten frames. They take turns.
    turns: VecDeque<u64>,
    /// Sum of the costs of the streams.
    cost: usize,
}

impl Streams {
    /// Changes a stream, which it creates if necessary, and gives it a turn.
    fn extend(&mut self, number: u64, change: impl FnOnce(&mut Stream)) {
        let stream = self.open.entry(number).or_default();
        change(stream);
        if !std::mem::replace(&mut stream.has_turn, true) {
            self.turns.push_back(number);
        }
    }

    /// Returns the next frame of the stream whose turn it is, in round-robin order.
    pub(super) fn next_frame(&mut self) -> Option<GroupFrame> {
        loop {
            let number = self.turns.pop_front()?;
            let Some(stream) = self.open.get_mut(&number) else { continue };
            let frame = stream.next_frame(number);
            stream.has_turn = stream.has_unwritten();
            if stream.has_turn {
                self.turns.push_back(number);
            }
            if frame.is_some() {
                return frame;
            }
        }
    }

    /// Writes all unread parts again, to a new connection.
    pub(super) fn rewind(&mut self) {
        self.turns = self.open.keys().copied().collect();
        for stream in self.open.values_mut() {
            (stream.written, stream.owes_resume, stream.has_turn) = (0, true, true);
        }
    }

    /// Returns how many bytes of parts the response to a request can take.
    pub(crate) fn credit(&self, request: u64, terms: RequestTerms) -> usize {
        credit(self.open.get(&request).map_or(0, |stream| stream.cost), self.cost, terms)
    }

    /// Returns whether the response to a request has parts, and is not released.
    pub(crate) fn has_stream(&self, request: u64) -> bool {
        self.open.contains_key(&request)
    }

    /// Returns whether a stream has ended, and the member has not confirmed that.
    pub(crate) fn has_unconfirmed_stream(&self) -> bool {
        self.open.values().any(|stream| stream.end.is_some())
    }

    /// Returns the requests whose streams have ended, but are not written completely.
    pub(crate) fn unwritten_streams(&self) -> impl Iterator<Item = u64> {
        let streams = self.open.iter().filter(|(_, it)| it.end.is_some() && it.has_unwritten());
        streams.map(|(number, _)| *number)
    }

    /// Queues parts of the response to a request.
    pub(crate) fn add_parts(&mut self, request: u64, parts: &[Arc<[u8]>]) {
        let added = parts.iter().map(|part| cost(part.len())).sum::<usize>();
        self.cost += added;
        self.extend(request, |stream| {
            stream.cost += added;
            stream.parts.extend(parts.iter().cloned());
        });
    }

    /// Queues the response or refusal that follows the parts of a stream.
    pub(super) fn end_stream(&mut self, end: GroupFrame) {
        self.extend(end.number, |stream| stream.end = Some(end));
    }

    /// Frees the parts that the member has read, or all of them.
    pub(crate) fn free_parts(&mut self, request: u64, feedback: Feedback) {
        self.cost -= match feedback {
            Feedback::Release => self.open.remove(&request).map_or(0, |stream| stream.cost),
            Feedback::Read(read) => self.open.get_mut(&request).map_or(0, |it| it.drop_read(read)),
        };
    }
}
