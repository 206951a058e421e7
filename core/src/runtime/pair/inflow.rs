//! The received bytes of one stream, on their way to the engine.

use std::collections::VecDeque;
use std::io::{self, ErrorKind};
use std::mem;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use super::credential::Credential;
use crate::limits;
use crate::shared::Shared;
use crate::shared::buffers::{BUFFER_BYTES, Lent, Pool};
use crate::shared::room::Share;
use seafoam_proto::unstable::FramePath;
use seafoam_proto::unstable::pair_limits::BLOCKED_BYTES;
use seafoam_proto::{Engine, GroupFlow, GroupFrame, GroupFrameHead, GroupRun, Time};

/// Interval of [`Inflow::tick`].
pub(super) const TICK: Duration = Duration::from_millis(500);
/// Frames from this length on count towards [`limits::GROUP_RECEIVING_MIB`].
const LARGE_BYTES: usize = 1 << 20;
/// Bytes from this number on get a buffer of the pool.
const POOLED_BYTES: usize = BUFFER_BYTES / 3;
/// Factor by which the buffer of a long frame grows. Each step can copy it.
const GROWTH: usize = 16;
/// Length from which on no more frames are decoded for one call of the engine.
const DECODED_BYTES: usize = 64 << 10;

const WITHDRAWN: &str = "its key was removed, or its certificate is no longer valid";

/// The engine, for as long as it accepts the key or the certificate of a connection.
pub(super) struct Access<'a> {
    pub(super) shared: &'a Shared,
    pub(super) credential: Option<Arc<Credential>>,
}

impl Access<'_> {
    /// Returns the identity in the peer's certificate.
    pub(super) fn identity(&self) -> Option<&Arc<str>> {
        self.credential.as_ref()?.peer()?.identity()
    }

    /// Calls the engine. Fails if the credential of the connection is no longer accepted, or the engine has
    /// panicked.
    pub(super) fn feed<T>(&self, input: impl FnOnce(&mut Engine, Time) -> T) -> io::Result<T> {
        let outcome = self.shared.feed(|engine, now| {
            let is_installed = |credential: &Arc<Credential>| {
                credential.is_current(|key| engine.ring().get(key.id()) == Some(key))
            };
            self.credential.as_ref().is_none_or(is_installed).then(|| input(engine, now))
        });
        outcome.flatten().ok_or_else(|| io::Error::other(WITHDRAWN))
    }

    /// Fails as [`feed`](Self::feed) does, without an input.
    pub(super) fn check_key(&self) -> io::Result<()> {
        self.feed(|_, _| ())
    }

    pub(super) fn feed_frames<T>(
        &self,
        input: impl FnOnce(&mut FramePath<'_>) -> T,
    ) -> io::Result<T> {
        let outcome = self.shared.feed_frames(|path| {
            let has_key = self
                .credential
                .as_ref()
                .is_none_or(|credential| credential.is_current(|key| path.has_key(key)));
            has_key.then(|| input(path))
        });
        outcome.flatten().ok_or_else(|| io::Error::other(WITHDRAWN))
    }

    /// Copies a single message from the read buffer into its event. Returns false if `bytes` need an [`Inflow`].
    pub(super) fn deliver_single(&self, token: u64, bytes: &[u8]) -> io::Result<bool> {
        let head = GroupFrameHead::decode(bytes).ok().flatten();
        let is_one_frame =
            head.is_some_and(|head| GroupFrameHead::BYTES + head.length == bytes.len());
        if !is_one_frame || GroupRun::find(bytes).is_none() {
            return Ok(false);
        }
        // Under the engine's lock, so that no later event overtakes the message.
        self.feed_frames(|path| {
            let Some((group, event)) = path.accept_message(token, bytes) else { return false };
            let payload_bytes = event.size();
            self.shared.batching.note_received();
            self.shared.inboxes.publish_batch(
                group,
                Box::new(std::iter::once(event)),
                payload_bytes,
            );
            true
        })
    }
}

/// The memory of a large frame.
enum Room<'a> {
    Taken(Share<'a>),
    Growing(Pin<Box<dyn Future<Output = Share<'a>> + Send + 'a>>),
}

/// Exists only while a stream has received bytes that the engine has not taken.
pub(super) struct Inflow<'a> {
    shared: &'a Shared,
    token: u64,
    buffer: Vec<u8>,
    /// Number of bytes at the front of `buffer` that were decoded.
    decoded: usize,
    frames: VecDeque<GroupFrame>,
    /// Whether the application has no capacity for the first of `frames`.
    is_held: bool,
    room: Option<Room<'a>>,
    /// Bytes that `room` covers.
    covered: usize,
    /// Bytes that count towards [`BLOCKED_BYTES`].
    counted: usize,
    /// Time since the last byte arrived.
    silence: Duration,
    /// Time since `room` last grew.
    since_growth: Duration,
}

impl<'a> Inflow<'a> {
    pub(super) const fn new(shared: &'a Shared, token: u64) -> Self {
        Self {
            shared,
            token,
            buffer: Vec::new(),
            decoded: 0,
            frames: VecDeque::new(),
            is_held: false,
            room: None,
            covered: 0,
            counted: 0,
            silence: Duration::ZERO,
            since_growth: Duration::ZERO,
        }
    }

    fn bytes(&self) -> &[u8] {
        &self.buffer[self.decoded..]
    }

    pub(super) fn is_empty(&self) -> bool {
        self.bytes().is_empty() && self.frames.is_empty()
    }

    pub(super) const fn is_held(&self) -> bool {
        self.is_held
    }

    pub(super) const fn awaits_room(&self) -> bool {
        matches!(self.room, Some(Room::Growing(_)))
    }

    /// Notes that the application has capacity again.
    pub(super) const fn resume(&mut self) {
        self.is_held = false;
    }

    /// Appends bytes, which `rest` more will follow.
    pub(super) fn push(&mut self, bytes: &[u8], rest: usize, pool: &mut Option<Arc<Pool>>) {
        let received = self.buffer.len() + bytes.len();
        let front = if self.buffer.is_empty() { bytes } else { self.bytes() };
        let frame = GroupFrameHead::decode(front).ok().flatten().map_or(0, |head| head.length);
        // What the sender announces counts only up to a limit, so that memory grows with the received bytes.
        let mut needed = received + rest.min(POOLED_BYTES);
        if frame > BUFFER_BYTES {
            // The last read can bring the start of further frames.
            needed = needed.max((frame + BUFFER_BYTES).min(GROWTH * received));
        }
        // A buffer of the pool is used only if the bytes fit into it and fill enough of it.
        if needed > self.buffer.capacity() && (POOLED_BYTES..=BUFFER_BYTES).contains(&needed) {
            let pool = pool.get_or_insert_with(|| self.shared.groups.buffers.pool());
            self.move_to(pool.buffer());
        } else if received > self.buffer.capacity() {
            self.buffer.reserve(needed - self.buffer.len());
        }
        self.buffer.extend_from_slice(bytes);
        self.silence = Duration::ZERO;
    }

    /// Continues with an empty buffer, and returns the previous one with the decoded bytes.
    fn move_to(&mut self, mut next: Vec<u8>) -> Vec<u8> {
        next.extend_from_slice(self.bytes());
        self.buffer.truncate(mem::take(&mut self.decoded));
        mem::replace(&mut self.buffer, next)
    }

    /// Removes the first bytes. If they make up most of the buffer, they take its memory with them,
    /// and the rest is copied instead.
    fn take(&mut self, length: usize, pool: Option<&Arc<Pool>>) -> Lent {
        let from = self.decoded;
        self.decoded += length;
        if from > 0 || self.bytes().len() > length {
            return self.buffer[from..self.decoded].to_vec().into();
        }
        let Some(pool) = pool.filter(|_| self.buffer.capacity() == BUFFER_BYTES) else {
            let mut taken = self.move_to(Vec::new());
            taken.shrink_to_fit(); // a queue counts only the bytes of its messages
            return taken.into();
        };
        // A few bytes must not occupy a whole buffer of the pool while they are queued.
        if length < POOLED_BYTES {
            return self.buffer[..length].to_vec().into();
        }
        pool.lend(self.move_to(if self.bytes().is_empty() { Vec::new() } else { pool.buffer() }))
    }

    /// Passes the complete frames to the engine. Is ready when the stream can take more bytes. After an
    /// error, the caller closes the stream.
    pub(super) fn poll_deliver(
        &mut self,
        context: &mut Context<'_>,
        access: &Access<'_>,
        pool: Option<&Arc<Pool>>,
    ) -> Poll<io::Result<()>> {
        let progress = match self.deliver(access, pool)? {
            Some(needed) => {
                self.compact(pool);
                self.poll_room(context, needed)
            }
            None => Poll::Pending,
        };
        // The connection is read even while this stream waits, so these bytes need a limit.
        let blocked = if progress.is_ready() { 0 } else { self.uncovered() };
        // Only a stream that adds to the excess is closed.
        let has_grown = blocked > self.counted;
        if blocked != self.counted && self.count(blocked) > BLOCKED_BYTES && has_grown {
            // The sender retransmits these bytes on its next stream.
            return Poll::Ready(Err(ErrorKind::OutOfMemory.into()));
        }
        progress.map(Ok)
    }

    /// Returns the buffered bytes that the memory for large frames does not cover.
    fn uncovered(&self) -> usize {
        let frames: usize = self.frames.iter().map(|frame| frame.payload.len()).sum();
        (self.buffer.len() + frames).saturating_sub(self.covered)
    }

    /// Sets the blocked bytes of this stream, and returns those of the cluster.
    fn count(&mut self, blocked: usize) -> usize {
        // A decrease wraps around, and so does its addition.
        let change = blocked.wrapping_sub(mem::replace(&mut self.counted, blocked));
        self.shared.groups.blocked.fetch_add(change, Ordering::Relaxed).wrapping_add(change)
    }

    /// Removes the decoded bytes, and returns an empty buffer to the pool.
    fn compact(&mut self, pool: Option<&Arc<Pool>>) {
        self.buffer.drain(..mem::take(&mut self.decoded));
        if let Some(pool) = pool.filter(|_| self.buffer.is_empty()) {
            pool.give_back(mem::take(&mut self.buffer));
        }
    }

    /// Passes all complete frames to the engine. Returns the length of the incomplete frame as far
    /// as it is known, or `None` if a frame is held.
    fn deliver(
        &mut self,
        access: &Access<'_>,
        pool: Option<&Arc<Pool>>,
    ) -> io::Result<Option<usize>> {
        while !self.is_held {
            if self.frames.is_empty() {
                while self.deliver_batch(access, pool)? {}
                let needed = self.decode()?;
                if self.frames.is_empty() {
                    return Ok(Some(needed));
                }
            }
            access.feed(|engine, now| self.deliver_frames(engine, now))??;
            // A held frame keeps its memory. But a request for more is not polled while the frame
            // is held, and would block the messages that wait behind it.
            if self.frames.is_empty() || self.awaits_room() {
                (self.room, self.covered) = (None, 0);
            }
        }
        Ok(None)
    }

    /// Passes the messages at the front to the application, if the engine accepts them all together.
    /// Returns whether it did.
    fn deliver_batch(&mut self, access: &Access<'_>, pool: Option<&Arc<Pool>>) -> io::Result<bool> {
        let front = self.bytes().get(..BUFFER_BYTES).unwrap_or(self.bytes());
        let Some(batch) = GroupRun::find(front) else { return Ok(false) };
        // Under the engine's lock, so that no later event overtakes the messages.
        access.feed_frames(|path| {
            let accepted = path.accept_batch(self.token, batch, self.bytes());
            let Some((group, sender)) = accepted else { return false };
            let events = batch.events(sender, self.take(batch.length(), pool));
            self.shared.batching.note_received();
            self.shared.inboxes.publish_batch(group, Box::new(events), batch.payload_bytes());
            true
        })
    }

    /// Copies complete frames out of the buffer, without the engine's lock. Returns the length of the next
    /// one as far as it is known.
    fn decode(&mut self) -> io::Result<usize> {
        let from = self.decoded;
        while self.decoded - from < DECODED_BYTES {
            let head = GroupFrameHead::decode(self.bytes()).map_err(|_| ErrorKind::InvalidData)?;
            let Some(head) = head else { break };
            let end = GroupFrameHead::BYTES + head.length;
            let Some(payload) = self.bytes().get(GroupFrameHead::BYTES..end) else {
                return Ok(end);
            };
            self.frames.push_back(head.with_payload(payload));
            self.decoded += end;
        }
        if self.decoded > 2 * LARGE_BYTES {
            self.move_to(Vec::new()); // does not keep the memory of a large message
        }
        Ok(GroupFrameHead::BYTES)
    }

    /// Passes the decoded frames to the engine, until the application has no capacity for one.
    fn deliver_frames(&mut self, engine: &mut Engine, now: Time) -> io::Result<()> {
        while let Some(frame) = self.frames.pop_front() {
            match engine.handle_group_frame(now, self.token, frame) {
                GroupFlow::Continue => {}
                GroupFlow::Full(frame) => {
                    self.frames.push_front(frame);
                    self.is_held = true;
                    break;
                }
                GroupFlow::Close => return Err(ErrorKind::ConnectionAborted.into()),
            }
        }
        Ok(())
    }

    /// Takes memory for the bytes of a frame of the length `needed`, apart from its first MiB.
    fn poll_room(&mut self, context: &mut Context<'_>, needed: usize) -> Poll<()> {
        while self.buffer.len() >= self.covered + LARGE_BYTES {
            if let Some(Room::Growing(growing)) = &mut self.room {
                self.room = Some(Room::Taken(ready!(growing.as_mut().poll(context))));
                (self.covered, self.since_growth) = (self.covered + LARGE_BYTES, Duration::ZERO);
                continue;
            }
            let mut share = match self.room.take() {
                Some(Room::Taken(share)) => share,
                Some(Room::Growing(_)) | None => self.shared.groups.room.share(),
            };
            let rest = (needed - self.covered - LARGE_BYTES).div_ceil(LARGE_BYTES) as u32; // up to 64
            self.room = Some(Room::Growing(Box::pin(async move {
                share.grow(rest).await;
                share
            })));
        }
        Poll::Ready(())
    }

    /// Fails if the rest of a frame does not arrive. A slow transfer must not look like a dead connection
    /// at either end, so the engine learns of its progress.
    pub(super) fn tick(&mut self, access: &Access<'_>) -> io::Result<()> {
        // A stream that waits for the application or for memory grants no credit, so its silence is
        // not the fault of the sender.
        if self.is_held {
            return Ok(());
        }
        if self.silence.is_zero() || self.awaits_room() {
            access.feed(|engine, _| engine.group_frame_arriving(self.token))?;
        }
        if !self.awaits_room() {
            (self.silence, self.since_growth) = (self.silence + TICK, self.since_growth + TICK);
        }
        // Other messages may wait for reserved memory, so its holder must keep growing.
        let is_reserved = matches!(&self.room, Some(Room::Taken(share)) if share.is_reserved());
        let is_too_slow = is_reserved && self.since_growth > limits::GROUP_TURN;
        if self.silence > limits::GROUP_STALLED || is_too_slow {
            return Err(ErrorKind::TimedOut.into());
        }
        Ok(())
    }
}

impl Drop for Inflow<'_> {
    fn drop(&mut self) {
        if self.counted > 0 {
            self.count(0);
        }
    }
}
