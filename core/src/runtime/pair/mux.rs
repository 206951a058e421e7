//! The rules by which streams share a connection: ids, credit and turns. No socket and no clock.
//!
//! A stream sends only as many bytes as its receiver has granted. The receiver can therefore always read
//! the connection, even while the application does not read one of its groups.

use std::collections::VecDeque;
use std::io;
use std::mem;
use std::sync::Arc;

use super::batch::Batch;
use super::segment::{Decoder, HEAD_BYTES, Head, Hello, Kind, Segment, violation};
use seafoam_proto::unstable::pair_limits::{CONTROL_BYTES, FIRST_WINDOW_BYTES, WINDOW_BYTES};
use seafoam_proto::{GroupFrameHead, SortedMap};

/// Maximum number of bytes that a stream sends before the next one has its turn.
const TURN_BYTES: usize = 320 << 10;

/// Takes the head and the payload of a frame, and returns whether it accepts another frame.
pub(super) type Sink<'a> = &'a mut dyn FnMut(&[u8], &Arc<[u8]>) -> bool;

/// Provides the frames that streams send.
pub(super) trait Source {
    fn take(&mut self, stream: u32, sink: Sink<'_>);
    /// All frames of the stream were in earlier batches.
    fn written(&mut self, stream: u32);
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum State {
    /// This end has opened the stream, and waits for the response.
    Opening,
    Idle,
    /// The stream is in [`Mux::turns`].
    Queued,
    OutOfCredit,
}

struct Stream {
    state: State,
    /// Bytes that this end may still send.
    credit: usize,
    /// A payload that was sent up to this position.
    partly_sent: Option<(Arc<[u8]>, usize)>,
    /// Bytes that the other end may still send.
    granted: usize,
    /// The value to which `granted` is raised.
    window: usize,
}

impl Stream {
    const fn new(state: State) -> Self {
        let window = FIRST_WINDOW_BYTES;
        Self { state, credit: window, partly_sent: None, granted: window, window }
    }

    /// Adds a payload from the position `from` on, but at most `most` bytes. Returns their number.
    fn add(&mut self, batch: &mut Batch, payload: &Arc<[u8]>, from: usize, most: usize) -> usize {
        let end = payload.len().min(from + most);
        batch.add(payload, from..end);
        self.partly_sent = (end < payload.len()).then(|| (Arc::clone(payload), end));
        end - from
    }

    /// Adds one segment of data, and returns the next state.
    fn send(&mut self, id: u32, batch: &mut Batch, source: &mut dyn Source) -> State {
        // The head of a frame is never split, unlike its payload.
        if self.credit < GroupFrameHead::BYTES {
            return State::OutOfCredit;
        }
        let position = batch.copy(&[0; HEAD_BYTES]); // overwritten once the length is known
        let most = self.credit.min(TURN_BYTES);
        let mut left = most;
        if let Some((payload, from)) = self.partly_sent.take() {
            left -= self.add(batch, &payload, from, left);
        }
        if left >= GroupFrameHead::BYTES {
            source.take(id, &mut |head, payload| {
                batch.copy(head);
                left -= head.len();
                left -= self.add(batch, payload, 0, left);
                left >= GroupFrameHead::BYTES && !batch.is_full()
            });
        }
        // The stream had nothing to send.
        if left == most {
            batch.revert(position);
            source.written(id);
            return State::Idle;
        }
        let length = most - left;
        self.credit -= length;
        batch.overwrite(position, &Head { kind: Kind::Data, stream: id, value: length }.encode());
        State::Queued
    }
}

/// One end of a connection.
pub(super) struct Mux {
    decoder: Decoder,
    streams: SortedMap<u32, Stream>,
    /// The last stream that this end has opened.
    own_last: u32,
    /// The last stream that the other end has opened.
    peer_last: u32,
    /// Streams that may have frames to send.
    turns: VecDeque<u32>,
    /// Encoded segments other than data.
    control: Vec<u8>,
}

impl Mux {
    /// `hello` is sent first, unless the caller has sent one.
    pub(super) fn new(has_even_ids: bool, hello: Option<Hello>) -> Self {
        Self {
            decoder: Decoder::default(),
            streams: SortedMap::new(),
            // Ids rise by 2, so the first ones are 2 and 3.
            own_last: u32::from(!has_even_ids),
            peer_last: u32::from(has_even_ids),
            turns: VecDeque::new(),
            control: hello.map(Hello::encode).unwrap_or_default(),
        }
    }

    fn push(&mut self, kind: Kind, stream: u32, body: &[u8]) {
        self.control.extend(Head { kind, stream, value: body.len() }.encode());
        self.control.extend_from_slice(body);
    }

    /// Fails if too many control segments are unsent, so that a peer that does not read cannot
    /// exhaust the memory.
    fn check_backlog(&self) -> io::Result<()> {
        let is_full = self.control.len() > CONTROL_BYTES;
        if is_full { Err(io::Error::other("the member does not read")) } else { Ok(()) }
    }

    /// Opens a stream. [`Segment::Accept`] or [`Segment::Close`] follows.
    pub(super) fn open(&mut self, request: &[u8]) -> io::Result<u32> {
        self.check_backlog()?;
        self.own_last = self.own_last.checked_add(2).ok_or(io::ErrorKind::QuotaExceeded)?;
        self.streams.insert(self.own_last, Stream::new(State::Opening));
        self.push(Kind::Open, self.own_last, request);
        Ok(self.own_last)
    }

    /// Responds to [`Segment::Open`]. The alternative is [`close`](Self::close).
    pub(super) fn accept(&mut self, id: u32, response: &[u8]) {
        self.push(Kind::Accept, id, response);
        self.wake(id);
    }

    /// Closes both directions. The other end still gets what was in earlier batches.
    pub(super) fn close(&mut self, id: u32) {
        if self.streams.remove(&id).is_some() {
            self.push(Kind::Close, id, &[]);
        }
    }

    /// Notes that the source has frames for a stream.
    pub(super) fn wake(&mut self, id: u32) {
        if let Some(stream) = self.streams.get_mut(&id).filter(|stream| stream.state == State::Idle)
        {
            stream.state = State::Queued;
            self.turns.push_back(id);
        }
    }

    /// Notes that the received bytes of a stream were processed. Once half of the window is used,
    /// it grants new credit, and the window grows by at most the used bytes.
    pub(super) fn grant(&mut self, id: u32) {
        if let Some(stream) =
            self.streams.get_mut(&id).filter(|stream| stream.granted <= stream.window / 2)
        {
            let used = stream.window - stream.granted;
            stream.window = (stream.window + used).min(WINDOW_BYTES);
            let value = stream.window - mem::replace(&mut stream.granted, stream.window);
            self.control.extend(Head { kind: Kind::Credit, stream: id, value }.encode());
        }
    }

    /// Shrinks the window of a stream whose received bytes have to wait. A large window would only take memory.
    pub(super) fn throttle(&mut self, id: u32) {
        if let Some(stream) = self.streams.get_mut(&id) {
            stream.window = (stream.window / 4).max(FIRST_WINDOW_BYTES / 2);
        }
    }

    pub(super) fn has_output(&self) -> bool {
        !self.control.is_empty() || !self.turns.is_empty()
    }

    /// Fills a batch, after the previous one has been written. Each stream has at most one turn.
    pub(super) fn fill(&mut self, batch: &mut Batch, source: &mut dyn Source) {
        batch.copy(&mem::take(&mut self.control));
        for _ in 0..self.turns.len() {
            if batch.is_full() {
                break;
            }
            let Some(id) = self.turns.pop_front() else { break };
            let Some(stream) = self.streams.get_mut(&id) else { continue };
            stream.state = stream.send(id, batch, source);
            if stream.state == State::Queued {
                self.turns.push_back(id);
            }
        }
    }

    /// Removes a segment from the front of `input`, and skips those of closed streams. Returns `None` when
    /// `input` is used up. After an error, the caller closes the connection.
    pub(super) fn receive<'a>(&mut self, input: &mut &'a [u8]) -> io::Result<Option<Segment<'a>>> {
        while let Some(segment) = self.decoder.next(input)? {
            self.check_backlog()?;
            if self.apply(&segment)? {
                return Ok(Some(segment));
            }
        }
        Ok(None)
    }

    /// Checks a segment against the protocol, and updates its stream. Returns false if that stream is closed.
    fn apply(&mut self, segment: &Segment<'_>) -> io::Result<bool> {
        match *segment {
            Segment::Hello(_) => {}
            Segment::Open { stream: id, .. } => {
                if self.peer_last.checked_add(2) != Some(id) {
                    return Err(violation("a new stream does not have the next id"));
                }
                self.peer_last = id;
                self.streams.insert(id, Stream::new(State::Idle));
            }
            Segment::Accept { stream: id, .. } => {
                let Some(stream) = self.streams.get_mut(&id) else { return Ok(false) };
                if mem::replace(&mut stream.state, State::Idle) != State::Opening {
                    return Err(violation("an open stream was accepted"));
                }
                self.wake(id);
            }
            Segment::Data { stream: id, bytes, rest } => {
                let Some(stream) = self.streams.get_mut(&id) else { return Ok(false) };
                if stream.state == State::Opening || bytes.len() + rest > stream.granted {
                    return Err(violation("a stream has sent more than its credit"));
                }
                stream.granted -= bytes.len();
            }
            Segment::Credit { stream: id, bytes } => {
                let Some(stream) = self.streams.get_mut(&id) else { return Ok(false) };
                stream.credit = stream.credit.saturating_add(bytes);
                if stream.state == State::OutOfCredit {
                    stream.state = State::Idle;
                    self.wake(id);
                }
            }
            Segment::Close { stream: id } => return Ok(self.streams.remove(&id).is_some()),
        }
        Ok(true)
    }
}
