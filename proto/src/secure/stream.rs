//! Encryption of TCP streams.
//!
//! Each end begins with a greeting that contains 32 random bytes. Both greetings and the shared key
//! give one key for each direction of the connection, so that frames of one connection are invalid
//! in any other.
//!
//! A greeting has 39 bytes: version 0x41, key id u16, cluster tag u32, 32 random bytes. The server
//! uses the key id of the client, or closes without a byte, as does a node without keys.
//!
//! | HKDF-SHA256 | value |
//! | --- | --- |
//! | input key | the cluster's key |
//! | salt | random bytes of the client ++ those of the server |
//! | info | `seafoam stream 1` ++ first 7 bytes of the greeting ++ cluster name ++ direction u8 (0 to the server, 1 to the client) |
//! | output | the key of the direction and its secret for AES, 32 bytes each |
//!
//! Then follow frames: length u32, encrypted bytes (at most 65 536), authentication tag. The length
//! covers both parts and is the associated data. The nonce is 16 zero bytes and the number of
//! earlier frames in this direction as u64. The decrypted bytes, joined, are the stream.
//!
//! If bit 31 of the length is set, the cipher is AES-256-GCM instead of XChaCha20-Poly1305, a frame
//! has up to 393 216 encrypted bytes, and the nonce begins with 4 zero bytes. The key is HKDF-Expand of
//! the secret for AES, with the info `seafoam aes 1` ++ (number of earlier frames / 65 536) u64. A node
//! sends such frames only after the record AES of the other end, and never as its first frame.

use std::fmt;
use std::io::IoSlice;

use hkdf::Hkdf;
use sha2::Sha256;
use zeroize::Zeroizing;

use super::entropy::{Entropy, draw};
use super::frame_cipher::{DirectionKeys, FrameCipher, NewAesGcm, Prefix};
use super::key::{Key, KeyId};
use super::packet::{TAG_BYTES, cluster_tag, key_id};
use super::ring::KeyRing;
use crate::wire::{HEADER_BYTES, MAX_FRAME_BYTES, VERSION};

/// The first byte of a greeting: the wire version with the second highest bit set.
const STREAM_VERSION: u8 = VERSION | 0x40;
const RANDOM_BYTES: usize = 32;
/// Bytes of a greeting, with which each end of an encrypted connection begins.
pub const HELLO_BYTES: usize = HEADER_BYTES + RANDOM_BYTES;
const INFO: &[u8] = b"seafoam stream 1";

/// Why a stream was refused.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StreamError {
    /// The stream does not begin with a greeting of this version.
    BadVersion,
    /// The greeting belongs to another cluster.
    ForeignCluster,
    /// This node does not have the key that the greeting names.
    WrongKey,
    /// A frame was not encrypted with this key, or not in this place of the stream.
    Forged,
    /// A frame, or the whole stream, exceeds its limit.
    Oversized,
}

/// The unencrypted beginning of a connection: header and random bytes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Greeting {
    /// The greeting as it is sent.
    pub bytes: [u8; HELLO_BYTES],
}

impl Greeting {
    /// Returns whether the first bytes of a connection are a greeting, which a node without keys
    /// cannot answer. An unencrypted frame of this length has a smaller number in its first bytes.
    #[must_use]
    pub fn is_one(bytes: &[u8]) -> bool {
        let length = bytes.first_chunk().map_or(0, |head| u32::from_le_bytes(*head));
        bytes.len() == HELLO_BYTES
            && bytes.first() == Some(&STREAM_VERSION)
            && length as usize > MAX_FRAME_BYTES
    }

    /// Creates a greeting that names this key. Returns `None` if no random bytes are available.
    pub fn new(key: KeyId, cluster_tag: u32, source: &mut dyn Entropy) -> Option<Self> {
        let random = draw::<RANDOM_BYTES>(source)?;
        let parts =
            [&[STREAM_VERSION][..], &key.0.to_le_bytes(), &cluster_tag.to_le_bytes(), &random];
        Some(Self { bytes: parts.concat().try_into().ok()? })
    }

    /// Checks the greeting of a peer, and returns the key that it names.
    ///
    /// # Errors
    /// `BadVersion`, `ForeignCluster` or `WrongKey`: close the connection without an answer.
    pub fn check<'r>(&self, ring: &'r KeyRing, tag: u32) -> Result<&'r Key, StreamError> {
        if self.bytes.first() != Some(&STREAM_VERSION) {
            return Err(StreamError::BadVersion);
        }
        if cluster_tag(&self.bytes) != Some(tag) {
            return Err(StreamError::ForeignCluster);
        }
        key_id(&self.bytes).and_then(|id| ring.get(id)).ok_or(StreamError::WrongKey)
    }

    /// The name of [`check`](Self::check) in version 0.1.0.
    #[doc(hidden)]
    #[deprecated(note = "use `check`")]
    pub fn judge<'r>(&self, ring: &'r KeyRing, tag: u32) -> Result<&'r Key, StreamError> {
        self.check(ring, tag)
    }
}

/// The keys of one connection.
pub struct StreamKeys {
    to_server: DirectionKeys,
    to_client: DirectionKeys,
}

impl StreamKeys {
    /// Derives the keys from the greetings of client and server. Returns `None` if these name
    /// different keys.
    #[must_use]
    pub fn new(
        key: &Key,
        cluster_name: &str,
        client: &Greeting,
        server: &Greeting,
    ) -> Option<Self> {
        let (client_head, client_random) = client.bytes.split_at_checked(HEADER_BYTES)?;
        let (server_head, server_random) = server.bytes.split_at_checked(HEADER_BYTES)?;
        if client_head != server_head {
            return None;
        }
        let salt = [client_random, server_random].concat();
        let hkdf = Hkdf::<Sha256>::new(Some(&salt), key.bytes());
        let derive = |direction: u8| {
            let mut keys = Zeroizing::new([[0; 32]; 2]);
            let info: [&[u8]; 4] = [INFO, client_head, cluster_name.as_bytes(), &[direction]];
            hkdf.expand_multi_info(&info, keys.as_flattened_mut()).ok().map(|()| keys)
        };
        Some(Self { to_server: derive(0)?, to_client: derive(1)? })
    }

    /// Returns the client's ends: to encrypt requests, and to decrypt answers.
    #[must_use]
    pub fn client(&self) -> (StreamSealer, StreamOpener) {
        (StreamSealer::new(&self.to_server), StreamOpener::new(&self.to_client))
    }

    /// Returns the server's ends: to encrypt answers, and to decrypt requests.
    #[must_use]
    pub fn server(&self) -> (StreamSealer, StreamOpener) {
        (StreamSealer::new(&self.to_client), StreamOpener::new(&self.to_server))
    }
}

impl fmt::Debug for StreamKeys {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("StreamKeys")
    }
}

/// Encrypts one direction of a connection.
pub struct StreamSealer {
    cipher: FrameCipher,
}

impl StreamSealer {
    fn new(keys: &DirectionKeys) -> Self {
        Self { cipher: FrameCipher::new(keys) }
    }

    /// Encrypts all further frames with AES-256-GCM. The other end must have said that it accepts them.
    pub fn use_aes(&mut self, new: NewAesGcm) {
        self.cipher.enable_aes(new);
    }

    /// Encrypts `plain` into frames. Never returns `None`.
    pub fn seal(&mut self, plain: &[u8]) -> Option<Vec<u8>> {
        let frames = plain.len().div_ceil(MAX_FRAME_BYTES);
        let mut out = Vec::with_capacity(plain.len() + frames * (Prefix::BYTES + TAG_BYTES));
        for chunk in plain.chunks(MAX_FRAME_BYTES) {
            self.seal_frame(&[IoSlice::new(chunk)], &mut out);
        }
        Some(out)
    }

    /// Encrypts as much from the front of `parts` as fits into one frame, and appends the frame to
    /// `out`. Returns the number of bytes that it took. Appends nothing if there are none.
    pub fn seal_frame(&mut self, parts: &[IoSlice<'_>], out: &mut Vec<u8>) -> usize {
        let taken =
            parts.iter().map(|part| part.len()).sum::<usize>().min(self.cipher.most_bytes());
        if taken == 0 {
            return 0;
        }
        out.reserve(Prefix::BYTES + taken + TAG_BYTES);
        out.extend_from_slice(&[0; Prefix::BYTES]);
        let from = out.len();
        for part in parts {
            let room = from + taken - out.len();
            out.extend_from_slice(part.get(..room).unwrap_or(part));
        }
        let (prefix, tag) = self.cipher.seal(&mut out[from..]);
        out[from - Prefix::BYTES..from].copy_from_slice(&prefix.encode());
        out.extend_from_slice(&tag);
        taken
    }
}

impl fmt::Debug for StreamSealer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "StreamSealer({} frames)", self.cipher.frames)
    }
}

/// Decrypts one direction of a connection as its bytes arrive. Buffers at most one frame.
pub struct StreamOpener {
    cipher: FrameCipher,
    /// The length of an incomplete frame, once it has arrived.
    prefix: Option<Prefix>,
    /// The other bytes of that frame.
    waiting: Vec<u8>,
}

impl StreamOpener {
    fn new(keys: &DirectionKeys) -> Self {
        Self { cipher: FrameCipher::new(keys), prefix: None, waiting: Vec::new() }
    }

    /// Also accepts frames that are encrypted with AES-256-GCM.
    pub fn accept_aes(&mut self, new: NewAesGcm) {
        self.cipher.enable_aes(new);
    }

    /// Returns the number of decrypted frames. The first one proves that the peer has the key.
    #[must_use]
    pub fn frames(&self) -> u64 {
        self.cipher.frames
    }

    /// Returns true if the bytes end with a complete frame.
    #[must_use]
    pub fn is_at_end(&self) -> bool {
        self.prefix.is_none() && self.waiting.is_empty()
    }

    /// Returns the number of bytes from the content of the incomplete frame to that of the next one, or
    /// `None` if its length has not arrived. [`open_in_place`](Self::open_in_place) moves no bytes if each
    /// read ends there.
    #[must_use]
    pub fn frame_bytes(&self) -> Option<usize> {
        self.prefix.map(|prefix| prefix.length() + Prefix::BYTES)
    }

    /// Decrypts the frames that `arrived` completes, and appends their content to `out`.
    ///
    /// # Errors
    /// `Forged` or `Oversized`: close the connection, and use none of its later bytes.
    pub fn push(&mut self, arrived: &[u8], out: &mut Vec<u8>) -> Result<(), StreamError> {
        let mut bytes = self.take_incomplete();
        bytes.extend_from_slice(arrived);
        let (plain, outcome) = self.open_frames(&mut bytes, 0);
        out.extend_from_slice(&bytes[..plain]);
        self.waiting = if plain > 0 { bytes.split_off(plain) } else { bytes };
        outcome
    }

    /// Removes the bytes of an incomplete frame that [`push`](Self::push) has kept.
    pub fn take_incomplete(&mut self) -> Vec<u8> {
        std::mem::take(&mut self.waiting)
    }

    /// Replaces the complete frames in `bytes[from..]` with their content, and returns where it ends. The
    /// bytes of an incomplete frame follow there, and the next call must begin with them.
    ///
    /// # Errors
    /// Those of [`push`](Self::push).
    pub fn open_in_place(
        &mut self,
        bytes: &mut Vec<u8>,
        from: usize,
    ) -> Result<usize, StreamError> {
        let (plain, outcome) = self.open_frames(bytes, from);
        outcome.map(|()| plain)
    }

    /// Implements [`open_in_place`](Self::open_in_place). After an error, it still returns the end
    /// of the authentic bytes in front of the invalid frame.
    fn open_frames(
        &mut self,
        bytes: &mut Vec<u8>,
        from: usize,
    ) -> (usize, Result<(), StreamError>) {
        // `plain` is the end of the decrypted content, and `next` the first byte not yet examined.
        let (mut plain, mut next) = (from, from);
        let outcome = loop {
            let rest = bytes.get_mut(next..).unwrap_or_default();
            let Some(prefix) = self.prefix else {
                let Some(prefix) = rest.first_chunk() else { break Ok(()) };
                let prefix = Prefix::decode(*prefix);
                if !self.cipher.accepts(prefix) {
                    break Err(StreamError::Oversized);
                }
                if prefix.length() <= TAG_BYTES {
                    break Err(StreamError::Forged); // an empty frame is never written
                }
                (self.prefix, next) = (Some(prefix), next + Prefix::BYTES);
                continue;
            };
            let frame =
                rest.get_mut(..prefix.length()).and_then(|frame| frame.split_last_chunk_mut());
            let Some((text, tag)) = frame else { break Ok(()) };
            if !self.cipher.open(prefix, text, tag) {
                break Err(StreamError::Forged);
            }
            let length = text.len();
            if next != plain {
                bytes.copy_within(next..next + length, plain);
            }
            (self.prefix, plain, next) = (None, plain + length, next + prefix.length());
        };
        bytes.drain(plain..next);
        (plain, outcome)
    }
}

impl fmt::Debug for StreamOpener {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "StreamOpener({} frames)", self.cipher.frames)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::secure::entropy::Seeded;
    use crate::secure::key::KeyList;

    struct Pair {
        client: (StreamSealer, StreamOpener),
        server: (StreamSealer, StreamOpener),
    }

    fn key(seed: u64) -> Key {
        Key::generate(&mut Seeded::new(seed)).expect("a seeded source always has bytes")
    }

    fn connect(client_key: &Key, server_key: &Key, seed: u64) -> Pair {
        let mut source = Seeded::new(seed);
        let client = Greeting::new(client_key.id(), 9, &mut source).expect("random bytes");
        let server = Greeting::new(client_key.id(), 9, &mut source).expect("random bytes");
        let one = StreamKeys::new(client_key, "reef", &client, &server).expect("one key id");
        let other = StreamKeys::new(server_key, "reef", &client, &server).expect("one key id");
        Pair { client: one.client(), server: other.server() }
    }

    #[test]
    fn one_end_decrypts_what_the_other_encrypted_in_pieces_of_any_size() {
        let mut pair = connect(&key(1), &key(1), 5);
        let plain: Vec<u8> = (0..200_000_u32).map(|i| (i % 251) as u8).collect();
        for piece in [1, 7, 4096, 1 << 20] {
            let encrypted = pair.client.0.seal(&plain).expect("it can be encrypted");
            let mut out = Vec::new();
            for part in encrypted.chunks(piece) {
                pair.server.1.push(part, &mut out).expect("it can be decrypted");
            }
            assert!(out == plain && pair.server.1.is_at_end());
        }
        let answer = pair.server.0.seal(b"answer").expect("it can be encrypted");
        let mut out = Vec::new();
        pair.client.1.push(&answer, &mut out).expect("it can be decrypted");
        assert_eq!(out, b"answer");
    }

    #[test]
    fn parts_are_encrypted_as_if_they_were_one_text() {
        let plain: Vec<u8> = (0..150_000_u32).map(|i| (i % 251) as u8).collect();
        let expected = connect(&key(1), &key(1), 5).client.0.seal(&plain);
        for piece in [13, MAX_FRAME_BYTES - 1, MAX_FRAME_BYTES, MAX_FRAME_BYTES + 1] {
            let mut sealer = connect(&key(1), &key(1), 5).client.0;
            let mut parts: Vec<_> = plain.chunks(piece).map(IoSlice::new).collect();
            let (mut rest, mut out) = (&mut parts[..], Vec::new());
            while let taken @ 1.. = sealer.seal_frame(rest, &mut out) {
                IoSlice::advance_slices(&mut rest, taken);
            }
            assert!(Some(out) == expected, "parts of {piece} bytes");
        }
    }

    #[test]
    fn changed_repeated_reflected_or_moved_frames_are_rejected() {
        let encrypted =
            |pair: &mut Pair| pair.client.0.seal(b"request").expect("it can be encrypted");
        let mut into = Vec::new();
        let mut pair = connect(&key(1), &key(1), 5);
        let first = encrypted(&mut pair);
        for bit in 0..first.len() * 8 {
            let mut changed = first.clone();
            changed[bit / 8] ^= 1 << (bit % 8);
            let mut fresh = connect(&key(1), &key(1), 5);
            let outcome = fresh.server.1.push(&changed, &mut into);
            // With a larger length, the opener waits for more bytes.
            assert!(outcome.is_err() || !fresh.server.1.is_at_end(), "bit {bit}");
            assert!(into.is_empty());
        }
        assert_eq!(pair.client.1.push(&first, &mut into), Err(StreamError::Forged), "reflected");
        assert_eq!(pair.server.1.push(&first, &mut into), Ok(()));
        assert_eq!(pair.server.1.push(&first, &mut into), Err(StreamError::Forged), "repeated");
        let mut other = connect(&key(1), &key(1), 6);
        assert_eq!(other.server.1.push(&first, &mut into), Err(StreamError::Forged), "moved");
        let mut wrong = connect(&key(1), &key(2), 5);
        assert_eq!(wrong.server.1.push(&first, &mut into), Err(StreamError::Forged), "wrong key");
        assert_eq!(into, b"request");
    }

    #[test]
    fn a_greeting_with_another_version_cluster_or_key_is_rejected() {
        let ring = KeyRing::new(&KeyList(vec![key(1)]));
        let greet = |id, tag| Greeting::new(id, tag, &mut Seeded::new(3)).expect("random bytes");
        assert_eq!(greet(key(1).id(), 9).check(&ring, 9), Ok(&key(1)));
        assert_eq!(greet(key(1).id(), 8).check(&ring, 9), Err(StreamError::ForeignCluster));
        assert_eq!(greet(key(2).id(), 9).check(&ring, 9), Err(StreamError::WrongKey));
        let plain = Greeting { bytes: [0; HELLO_BYTES] };
        assert_eq!(plain.check(&ring, 9), Err(StreamError::BadVersion));
        let other = greet(key(2).id(), 9);
        assert!(StreamKeys::new(&key(1), "reef", &greet(key(1).id(), 9), &other).is_none());
    }

    #[test]
    fn an_announced_length_reserves_no_memory() {
        let mut pair = connect(&key(1), &key(1), 5);
        let mut out = Vec::new();
        assert_eq!(pair.server.1.push(&[0xff; 4], &mut out), Err(StreamError::Oversized));
        let mut pair = connect(&key(1), &key(1), 5);
        assert_eq!(pair.server.1.push(&65_000_u32.to_le_bytes(), &mut out), Ok(()));
        assert!(pair.server.1.waiting.capacity() < 64);
    }
}
