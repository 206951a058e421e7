//! Framing of TCP streams: each packet follows its length as u32, and length 0 ends a sequence.

use super::encode::{CheckedRecord, put_start};
use super::{DecodeError, MAX_FRAME_BYTES, MemberRecord, Message, Record};

/// Size of a frame that holds any record.
const MIN_FRAME_BYTES: usize = 2048;

/// Size of the length in front of a frame.
const PREFIX_BYTES: usize = 4;

/// Writes a sequence of frames. Each frame repeats the message and continues with the records.
#[derive(Debug)]
pub struct FrameWriter<'a> {
    out: &'a mut Vec<u8>,
    cluster_tag: u32,
    message: Message,
    max_frame_bytes: usize,
    /// Position of the current frame's length in `out`.
    prefix: usize,
}

impl<'a> FrameWriter<'a> {
    /// Starts the first frame at the end of `out`. A sequence without records has one frame too.
    /// `max_frame_bytes` is clamped to 2048 to [`MAX_FRAME_BYTES`], so that any record fits into a
    /// frame.
    pub fn new(
        out: &'a mut Vec<u8>,
        cluster_tag: u32,
        message: &Message,
        max_frame_bytes: usize,
    ) -> Self {
        let max_frame_bytes = max_frame_bytes.clamp(MIN_FRAME_BYTES, MAX_FRAME_BYTES);
        let mut writer = Self { out, cluster_tag, message: *message, max_frame_bytes, prefix: 0 };
        writer.open_frame();
        writer
    }

    /// Appends a record, in a new frame if the current one is full. Returns `false` and writes
    /// nothing if the record cannot be encoded (see [`record_len`](crate::wire::record_len)).
    pub fn push(&mut self, record: &Record) -> bool {
        self.push_body(CheckedRecord::record(record))
    }

    /// Appends a member record, as [`push`](Self::push) does.
    pub fn push_member(&mut self, member: &MemberRecord) -> bool {
        self.push_body(CheckedRecord::member(member))
    }

    /// Returns the size of the output so far.
    pub(crate) const fn len(&self) -> usize {
        self.out.len()
    }

    /// Ends the sequence. Without this call, the output is incomplete.
    pub fn finish(mut self) {
        self.close_frame();
        self.out.extend_from_slice(&[0; PREFIX_BYTES]);
    }

    fn push_body(&mut self, body: Option<CheckedRecord<'_>>) -> bool {
        let Some(body) = body else { return false };
        if self.frame_len() + body.record_len() > self.max_frame_bytes {
            self.close_frame();
            self.open_frame();
        }
        body.put_record(self.out);
        true
    }

    fn frame_len(&self) -> usize {
        self.out.len() - self.prefix - PREFIX_BYTES
    }

    fn open_frame(&mut self) {
        self.prefix = self.out.len();
        self.out.extend_from_slice(&[0; PREFIX_BYTES]);
        put_start(self.out, self.cluster_tag, &self.message);
    }

    fn close_frame(&mut self) {
        // At most `MAX_FRAME_BYTES`.
        let length = self.frame_len() as u32;
        self.out[self.prefix..][..PREFIX_BYTES].copy_from_slice(&length.to_le_bytes());
    }
}

/// Returns a whole sequence with the records that `fill` adds.
pub(crate) fn write_stream(
    cluster_tag: u32,
    message: &Message,
    capacity: usize,
    fill: impl FnOnce(&mut FrameWriter<'_>),
) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(capacity);
    let mut frames = FrameWriter::new(&mut bytes, cluster_tag, message, MAX_FRAME_BYTES);
    fill(&mut frames);
    frames.finish();
    bytes
}

/// Result of [`FrameReader::step`].
#[derive(Debug, PartialEq, Eq)]
pub enum FrameStep<'a> {
    /// A complete frame, for [`Packet::decode`](crate::wire::Packet::decode).
    Frame(&'a [u8]),
    /// The input is used up and the current frame is incomplete.
    More,
    /// The sequence has ended. The rest of the input does not belong to it.
    End,
}

/// Splits a stream into frames as its bytes arrive. It stores at most one frame, and allocates
/// memory for received bytes, not for announced lengths.
#[derive(Debug, Default)]
pub struct FrameReader {
    /// The current frame with its length.
    buffer: Vec<u8>,
    state: State,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum State {
    #[default]
    Filling,
    /// The buffer holds a frame that has been returned to the caller.
    Delivered,
    Ended,
    Oversized,
}

impl FrameReader {
    /// Creates a reader for the start of a stream.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Reads the next frame from the front of `input`. Call it until it returns `More`, which means
    /// that the input is used up, or `End`.
    ///
    /// # Errors
    /// `Oversized` for a frame longer than [`MAX_FRAME_BYTES`], also in all later calls. The caller
    /// closes the connection.
    pub fn step<'r>(&'r mut self, input: &mut &[u8]) -> Result<FrameStep<'r>, DecodeError> {
        match self.state {
            State::Filling => {}
            State::Delivered => {
                self.buffer.clear();
                self.state = State::Filling;
            }
            State::Ended => return Ok(FrameStep::End),
            State::Oversized => return Err(DecodeError::Oversized),
        }
        self.fill(PREFIX_BYTES, input);
        let Some((prefix, _)) = self.buffer.split_first_chunk::<PREFIX_BYTES>() else {
            return Ok(FrameStep::More);
        };
        let length = u32::from_le_bytes(*prefix) as usize;
        if length == 0 {
            self.buffer = Vec::new();
            self.state = State::Ended;
            return Ok(FrameStep::End);
        }
        if length > MAX_FRAME_BYTES {
            self.buffer = Vec::new();
            self.state = State::Oversized;
            return Err(DecodeError::Oversized);
        }
        self.fill(PREFIX_BYTES + length, input);
        match self.buffer.get(PREFIX_BYTES..PREFIX_BYTES + length) {
            Some(frame) => {
                self.state = State::Delivered;
                Ok(FrameStep::Frame(frame))
            }
            None => Ok(FrameStep::More),
        }
    }

    /// Checks whether the stream is complete after the connection has closed.
    ///
    /// # Errors
    /// `Truncated` if the sequence has not ended. `Oversized` if [`step`](Self::step) has returned
    /// that.
    pub fn finish(&self) -> Result<(), DecodeError> {
        match self.state {
            State::Ended => Ok(()),
            State::Oversized => Err(DecodeError::Oversized),
            State::Filling | State::Delivered => Err(DecodeError::Truncated),
        }
    }

    /// Moves input to the buffer until the buffer holds `wanted` bytes or the input is used up.
    fn fill(&mut self, wanted: usize, input: &mut &[u8]) {
        let lacking = wanted.saturating_sub(self.buffer.len());
        let (taken, rest) = input.split_at(lacking.min(input.len()));
        self.buffer.extend_from_slice(taken);
        *input = rest;
    }
}

/// Finds the end of a sequence of frames in a growing buffer.
#[derive(Clone, Copy, Debug, Default)]
pub struct SequenceEnd {
    /// Position of the next frame's length.
    next: usize,
}

impl SequenceEnd {
    /// Returns the length of the first sequence in `bytes`, end mark included, or `None` while the
    /// sequence is incomplete. Call it with the same bytes and those that have arrived since.
    ///
    /// A sequence has at least one frame, so bytes that begin with an end mark never form one.
    /// Frame lengths are not checked against a limit.
    pub fn find(&mut self, bytes: &[u8]) -> Option<usize> {
        loop {
            let (prefix, _) = bytes.get(self.next..)?.split_first_chunk::<PREFIX_BYTES>()?;
            let length = u32::from_le_bytes(*prefix) as usize;
            if length == 0 && self.next == 0 {
                return None;
            }
            self.next = self.next.saturating_add(PREFIX_BYTES).saturating_add(length);
            if length == 0 {
                return Some(self.next);
            }
        }
    }
}
