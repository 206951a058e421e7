//! The segments of a shared connection.
//!
//! The client begins with `SFC2`, key id u16 (0 without keys) and cluster tag u32. With keys, TLS follows
//! immediately. Then both ends send segments: kind u8, stream u32, value u32, body. The value is the length of the
//! body, except in CREDIT.
//!
//! | kind | segment | body |
//! | --- | --- | --- |
//! | 1 | HELLO | instance id u64 of the sender and of the receiver, serial u64; it is the first segment, and has stream 0 |
//! | 2 | OPEN | the sequence with GROUP_OPEN, at most 65,536 bytes |
//! | 3 | ACCEPT | the sequence with GROUP_OPENED |
//! | 4 | DATA | the next bytes of the stream's frames, split anywhere |
//! | 5 | CREDIT | none; the receiver of this segment may send as many more bytes of DATA as the value says |
//! | 6 | CLOSE | none; rejects a stream, or ends both of its directions |
//!
//! Segments of closed streams are ignored. Another kind, a wrong instance id or DATA beyond the credit closes the
//! connection.
//!
//! **Flow control.** Each direction of a stream begins with a credit of 256 KiB. The window grows to 4 MiB while the
//! application keeps up, and shrinks when it does not. A node buffers at most 256 MiB for streams whose application's
//! queue is full. Beyond that it closes the stream, and the sender retransmits.
//!
//! **End.** A connection closes a second after its last stream has closed, when its encryption key is removed, and
//! when either member's address changes. It also closes if a stream stalls or gets no response to OPEN while nothing
//! has arrived for 2 s. An idle connection has no buffer and no timer; TCP keepalive checks it after 30 s.

use std::io;

use seafoam_proto::wire::MAX_FRAME_BYTES;

/// Length of a head: kind u8, stream u32, value u32.
pub(super) const HEAD_BYTES: usize = 9;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Kind {
    Hello = 1,
    Open = 2,
    Accept = 3,
    Data = 4,
    Credit = 5,
    Close = 6,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Head {
    pub(super) kind: Kind,
    pub(super) stream: u32,
    /// The granted bytes of [`Kind::Credit`], and otherwise the length of the body.
    pub(super) value: usize,
}

/// Returns the error for a peer that violates the protocol.
pub(super) fn violation(what: &'static str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, what)
}

impl Head {
    pub(super) fn encode(self) -> [u8; HEAD_BYTES] {
        let [a, b, c, d] = self.stream.to_le_bytes();
        let [e, f, g, h] = (self.value as u32).to_le_bytes(); // at most a window
        [self.kind as u8, a, b, c, d, e, f, g, h]
    }

    fn decode([kind, a, b, c, d, e, f, g, h]: [u8; HEAD_BYTES]) -> io::Result<Self> {
        let value = u32::from_le_bytes([e, f, g, h]) as usize;
        let kind = match (kind, value) {
            (1, Hello::BYTES) => Kind::Hello,
            (2, 1..=MAX_FRAME_BYTES) => Kind::Open,
            (3, 1..=MAX_FRAME_BYTES) => Kind::Accept,
            (4, 1..) => Kind::Data,
            (5, _) => Kind::Credit,
            (6, 0) => Kind::Close,
            _ => return Err(violation("a segment has an invalid kind or length")),
        };
        Ok(Self { kind, stream: u32::from_le_bytes([a, b, c, d]), value })
    }
}

/// The first segment in each direction.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Hello {
    /// Instance ids of the sender and of the receiver.
    pub(super) from: u64,
    pub(super) to: u64,
    /// Rises with each hello of the sender, or is [`CROSSED`](Self::CROSSED).
    pub(super) serial: u64,
}

impl Hello {
    const BYTES: usize = 24;
    /// The sender rejects the connection, because it has opened one itself.
    pub(super) const CROSSED: u64 = 0;

    /// Returns the whole segment.
    pub(super) fn encode(self) -> Vec<u8> {
        let head = Head { kind: Kind::Hello, stream: 0, value: Self::BYTES }.encode();
        [&head, [self.from, self.to, self.serial].map(u64::to_le_bytes).as_flattened()].concat()
    }

    /// Decodes the hello with which a connection begins. Returns `None` if more bytes are needed.
    pub(super) fn find(mut bytes: &[u8]) -> io::Result<Option<Self>> {
        match Decoder::default().next(&mut bytes)? {
            Some(Segment::Hello(hello)) => Ok(Some(hello)),
            _ => Ok(None),
        }
    }
}

#[derive(PartialEq, Eq, Debug)]
pub(super) enum Segment<'a> {
    Hello(Hello),
    Open {
        stream: u32,
        request: Vec<u8>,
    },
    Accept {
        stream: u32,
        response: Vec<u8>,
    },
    /// A part of a segment, of which `rest` bytes follow.
    Data {
        stream: u32,
        bytes: &'a [u8],
        rest: usize,
    },
    Credit {
        stream: u32,
        bytes: usize,
    },
    Close {
        stream: u32,
    },
}

/// Splits the received bytes into segments. It does not buffer data.
#[derive(Default)]
pub(super) struct Decoder {
    has_hello: bool,
    head: [u8; HEAD_BYTES],
    head_length: usize,
    /// The current segment. Its value counts the missing bytes of the body.
    current: Option<Head>,
    body: Vec<u8>,
}

/// Removes and returns up to `most` bytes from the front of `input`.
fn take<'a>(input: &mut &'a [u8], most: usize) -> &'a [u8] {
    input.split_off(..most.min(input.len())).unwrap_or_default()
}

impl Decoder {
    /// Removes a segment from the front of `input`. Returns `None` when `input` is used up.
    pub(super) fn next<'a>(&mut self, input: &mut &'a [u8]) -> io::Result<Option<Segment<'a>>> {
        let Some(head @ Head { kind, stream, value }) = self.head(input)? else { return Ok(None) };
        let length = if kind == Kind::Credit { 0 } else { value };
        let bytes = take(input, length);
        let rest = length - bytes.len();
        self.current = (rest > 0).then_some(Head { value: rest, ..head });
        let mut body = || {
            self.body.extend_from_slice(bytes);
            (rest == 0).then(|| std::mem::take(&mut self.body))
        };
        Ok(match kind {
            Kind::Hello => body().map(|body| {
                let [from, to, serial] =
                    [0, 1, 2].map(|at| u64::from_le_bytes(body.as_chunks().0[at]));
                Segment::Hello(Hello { from, to, serial })
            }),
            Kind::Open => body().map(|request| Segment::Open { stream, request }),
            Kind::Accept => body().map(|response| Segment::Accept { stream, response }),
            Kind::Data => (!bytes.is_empty()).then_some(Segment::Data { stream, bytes, rest }),
            Kind::Credit => Some(Segment::Credit { stream, bytes: value }),
            Kind::Close => Some(Segment::Close { stream }),
        })
    }

    /// Returns the head of the current segment, or reads the next one. Returns `None` while it is
    /// incomplete.
    fn head(&mut self, input: &mut &[u8]) -> io::Result<Option<Head>> {
        if self.current.is_some() || input.is_empty() {
            return Ok(self.current);
        }
        let bytes = take(input, HEAD_BYTES - self.head_length);
        self.head[self.head_length..][..bytes.len()].copy_from_slice(bytes);
        self.head_length = (self.head_length + bytes.len()) % HEAD_BYTES;
        if self.head_length > 0 {
            return Ok(None);
        }
        let head = Head::decode(self.head)?;
        let is_first = !std::mem::replace(&mut self.has_hello, true);
        let is_hello = head.kind == Kind::Hello;
        if is_first != is_hello {
            return Err(violation("a connection must begin with its only hello"));
        }
        Ok(Some(head))
    }
}
