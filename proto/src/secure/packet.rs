//! The format of encrypted datagrams. These functions have no state.
//!
//! Both forms use XChaCha20-Poly1305. A long packet contains the whole nonce. A short one leaves
//! out what a receiver that knows the sender's session can add. A process draws its session at
//! random when it joins. All receivers share one counter, which rises with each datagram.
//!
//! | long form | bytes | short form | bytes |
//! | --- | --- | --- | --- |
//! | version: 1 | 1 | version: 0x81 | 1 |
//! | key id | 2 | key id | 2 |
//! | cluster tag | 4 | | |
//! | nonce: session u64, counter u64, random 8 bytes | 24 | low bytes of the counter | 3 |
//! | | | random part of the nonce | 8 |
//! | *encrypted:* `to`, session of the receiver, or 0 | 8 | | |
//! | *encrypted:* length of the cookie, 0 or 12, and cookie | 1 or 13 | | |
//! | *encrypted:* message and records | | *encrypted:* message and records | |
//! | authentication tag | 16 | authentication tag | 16 |
//! | **sum** (7 without encryption) | 56 or 68 | | 30 |
//!
//! The associated data is the header (7 or 3 bytes) and the cluster name, in the short form with
//! cluster tag and receiver's session (u64) between them. The receiver of a short datagram finds
//! the sender's session by the source address, and takes the counter nearest to the highest one
//! received.
//!
//! # Sessions
//!
//! A receiver accepts a datagram of a known session, in the short form or with its own session in
//! `to`, if the counter is new within a window of up to 4096 below the highest. Any other long datagram
//! only causes a CHALLENGE, and only if it is not shorter than one (78 bytes). Senders pad with a
//! record of kind 0.
//!
//! 1. The first datagram to an address is a HELLO of 78 bytes. Up to four packets for the address
//!    wait.
//! 2. The CHALLENGE is a long datagram with the sender's session in `to`. It quotes the random part
//!    of the datagram to which it responds, and contains a cookie.
//! 3. The quote proves that the challenger is sending now. The sender stores its session and sends
//!    the waiting packets with this session in `to` and the cookie.
//! 4. The cookie authenticates address, session and time for the receiver that made it. It is valid
//!    for 10 s, and once for each address. The window of the session begins at the counter of this
//!    packet.
//!
//! A sender uses the short form after it has received a datagram encrypted for its own session. It
//! returns to the long form while a PING has had no response for 60 ms, because a restarted process
//! can open only that. Short datagrams on their way during a restart cannot be opened. For 10 s
//! after a session has taken an address, they count as `dropped_unknown_session`, later as
//! `dropped_forged`.
//!
//! Announcements are long datagrams with `to` 0 and need no challenge, because they only make a
//! node request the table of the announced address.

use super::cipher::Cipher;
use super::key::{Key, KeyId};
use crate::wire::fields::Sink;
use crate::wire::{HEADER_BYTES, VERSION};

/// Bytes of the authentication tag of a packet or frame.
pub const TAG_BYTES: usize = 16;
/// The first byte of a short packet: the wire version with the highest bit set.
pub(super) const SHORT_VERSION: u8 = VERSION | 0x80;
/// Bytes of the cookie in a challenge, which the receiver of the challenge returns.
pub(super) const COOKIE_BYTES: usize = 12;

const NONCE_BYTES: usize = 24;
const FRESH_BYTES: usize = 8;
/// Bytes of the counter in a short packet. They are the low ones.
const LOW_BYTES: usize = 3;
/// Encrypted bytes in front of the cookie and the body of a long packet: the receiver's session,
/// and the length of the cookie.
const INNER_BYTES: usize = 8 + 1;
const LONG_CLEAR_BYTES: usize = HEADER_BYTES + NONCE_BYTES;
const SHORT_CLEAR_BYTES: usize = 1 + 2 + LOW_BYTES + FRESH_BYTES;

/// Bytes that a short packet has in addition to its body (message and records).
pub const SHORT_OVERHEAD_BYTES: usize = SHORT_CLEAR_BYTES + TAG_BYTES;
/// Bytes that a long packet with a cookie has in addition to its body.
pub const LONG_OVERHEAD_BYTES: usize = LONG_CLEAR_BYTES + INNER_BYTES + COOKIE_BYTES + TAG_BYTES;
/// Bytes of the body of a challenge: kind, length, the random bytes that it quotes, and a cookie.
pub(super) const CHALLENGE_BODY_BYTES: usize = 2 + FRESH_BYTES + COOKIE_BYTES;
/// Bytes of a challenge. A shorter packet gets none, so that no response is longer than its packet.
pub const CHALLENGE_BYTES: usize =
    LONG_CLEAR_BYTES + INNER_BYTES + CHALLENGE_BODY_BYTES + TAG_BYTES;

/// The nonce of a packet. A nonce must never be used twice with one key.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Nonce {
    /// The session of the sender: a random number that the process draws at start.
    pub session: u64,
    /// The number of the packet in its session.
    pub counter: u64,
    /// Random bytes of this packet. They keep the nonce unique after a virtual machine was cloned
    /// or restored from a snapshot, which repeats the other fields. This requires that the
    /// hypervisor reports the clone to the guest's kernel (VMGenID).
    pub fresh: [u8; FRESH_BYTES],
}

impl Nonce {
    /// Returns the cipher for the part of the nonce in front of [`fresh`](Self::fresh).
    fn cipher(&self, key: &Key) -> Cipher {
        let start = u128::from(self.session) | u128::from(self.counter) << 64;
        Cipher::new(key.bytes(), &start.to_le_bytes())
    }
}

/// A decrypted long packet. It may be a replay: check the nonce and `to` before you use the body.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Long<'a> {
    /// The nonce of the packet.
    pub nonce: Nonce,
    /// The session of the receiver; 0 if the sender does not know it.
    pub to: u64,
    /// The cookie of the challenge that the packet answers.
    pub cookie: Option<[u8; COOKIE_BYTES]>,
    /// The message and its records.
    pub body: &'a [u8],
}

/// Encrypts a long packet, which a receiver can decrypt without knowing the sender's session, and
/// appends it to `out`.
///
/// `to` is the session of the receiver, or 0 if it is unknown. Returns false and appends nothing if
/// the body has 4 GiB or more, which no datagram has.
pub fn seal_long(
    key: &Key,
    cluster: (u32, &str),
    nonce: &Nonce,
    to: u64,
    cookie: Option<&[u8; COOKIE_BYTES]>,
    body: &[u8],
    out: &mut Vec<u8>,
) -> bool {
    let start = out.len();
    let ([low, high], [a, b, c, d]) = (key.id().0.to_le_bytes(), cluster.0.to_le_bytes());
    let header = [VERSION, low, high, a, b, c, d];
    out.put(&header);
    out.put_u64(nonce.session);
    out.put_u64(nonce.counter);
    out.put(&nonce.fresh);
    let text_start = out.len();
    out.put_u64(to);
    out.put_prefixed(cookie.map_or(&[], |cookie| cookie));
    out.put(body);
    let data = Associated { header: &header, known: None, cluster_name: cluster.1 };
    encrypt(key, nonce, data, start, text_start, out)
}

/// Encrypts a short packet for the session `to`, and appends it to `out`.
///
/// The receiver must know the sender's session: it finds the session by the source address, and
/// derives the high bits of the counter from earlier packets. Returns false as [`seal_long`] does.
pub fn seal_short(
    key: &Key,
    cluster: (u32, &str),
    nonce: &Nonce,
    to: u64,
    body: &[u8],
    out: &mut Vec<u8>,
) -> bool {
    let start = out.len();
    let [low, high] = key.id().0.to_le_bytes();
    let header = [SHORT_VERSION, low, high];
    out.put(&header);
    out.extend(nonce.counter.to_le_bytes().iter().take(LOW_BYTES));
    out.put(&nonce.fresh);
    let text_start = out.len();
    out.put(body);
    let data =
        Associated { header: &header, known: Some((cluster.0, to)), cluster_name: cluster.1 };
    encrypt(key, nonce, data, start, text_start, out)
}

/// The associated data of a packet, which is authenticated but not sent twice.
#[derive(Clone, Copy)]
struct Associated<'a> {
    header: &'a [u8],
    /// The cluster tag and the receiver's session, which a short packet does not contain.
    known: Option<(u32, u64)>,
    cluster_name: &'a str,
}

impl Associated<'_> {
    /// Appends the data to the packet while the cipher works, which needs it in one piece. This
    /// saves an allocation.
    fn append_to(self, out: &mut Vec<u8>) {
        out.put(self.header);
        if let Some((tag, to)) = self.known {
            out.put_u32(tag);
            out.put_u64(to);
        }
        out.put(self.cluster_name.as_bytes());
    }
}

/// Encrypts the bytes of `out` from `text_start` on, and appends the tag. Removes the packet,
/// which begins at `start`, and returns false if that fails.
fn encrypt(
    key: &Key,
    nonce: &Nonce,
    data: Associated<'_>,
    start: usize,
    text_start: usize,
    out: &mut Vec<u8>,
) -> bool {
    let end = out.len();
    if u32::try_from(end - text_start).is_err() {
        out.truncate(start);
        return false;
    }
    data.append_to(out);
    let (packet, data) = out.split_at_mut(end);
    let text = packet.get_mut(text_start..).unwrap_or_default();
    let tag = nonce.cipher(key).seal(nonce.fresh, data, text);
    out.truncate(end);
    out.put(&tag);
    true
}

/// Returns the key id of a packet, or `None` if its header is incomplete.
pub(super) fn key_id(bytes: &[u8]) -> Option<KeyId> {
    let [_, low, high, ..] = bytes else { return None };
    Some(KeyId(u16::from_le_bytes([*low, *high])))
}

/// Returns the cluster tag of a long packet, or `None` if its header is incomplete.
pub(super) fn cluster_tag(bytes: &[u8]) -> Option<u32> {
    let (header, _) = bytes.split_first_chunk::<HEADER_BYTES>()?;
    let [.., a, b, c, d] = *header;
    Some(u32::from_le_bytes([a, b, c, d]))
}

/// Returns the low bits of the counter of a short packet, or `None` if its header is incomplete.
pub(super) fn low_counter(bytes: &[u8]) -> Option<u32> {
    let [_, _, _, a, b, c, ..] = bytes else { return None };
    Some(u32::from_le_bytes([*a, *b, *c, 0]))
}

/// Decrypts a long packet into `into`, whose content is overwritten. Returns `None` unless the
/// packet was encrypted with this key for this cluster and is unchanged.
pub fn open_long<'a>(
    key: &Key,
    cluster: (u32, &str),
    bytes: &[u8],
    into: &'a mut Vec<u8>,
) -> Option<Long<'a>> {
    let (clear, encrypted) = bytes.split_at_checked(LONG_CLEAR_BYTES)?;
    let (header, nonce) = clear.split_at(HEADER_BYTES);
    let (&[session, counter, fresh], _) = nonce.as_chunks() else { return None };
    let nonce =
        Nonce { session: u64::from_le_bytes(session), counter: u64::from_le_bytes(counter), fresh };
    let data = Associated { header, known: None, cluster_name: cluster.1 };
    decrypt(key, &nonce, data, encrypted, into)?;
    let (to, rest) = into.split_first_chunk::<8>()?;
    let (length, rest) = rest.split_first()?;
    let (cookie, body) = match usize::from(*length) {
        0 => (None, rest),
        COOKIE_BYTES => {
            let (cookie, body) = rest.split_first_chunk::<COOKIE_BYTES>()?;
            (Some(*cookie), body)
        }
        _ => return None,
    };
    Some(Long { nonce, to: u64::from_le_bytes(*to), cookie, body })
}

/// Decrypts a short packet into `into`, whose content is overwritten, and returns the body.
///
/// Returns `None` unless the sender's `session` encrypted the packet with this key and counter for
/// the session `to` of this cluster, and the packet is unchanged.
pub fn open_short<'a>(
    key: &Key,
    cluster: (u32, &str),
    (session, counter): (u64, u64),
    to: u64,
    bytes: &[u8],
    into: &'a mut Vec<u8>,
) -> Option<&'a [u8]> {
    let (clear, encrypted) = bytes.split_at_checked(SHORT_CLEAR_BYTES)?;
    let (header, rest) = clear.split_at_checked(3)?;
    let (_, fresh) = rest.split_last_chunk::<FRESH_BYTES>()?;
    let nonce = Nonce { session, counter, fresh: *fresh };
    let data = Associated { header, known: Some((cluster.0, to)), cluster_name: cluster.1 };
    decrypt(key, &nonce, data, encrypted, into)?;
    Some(into)
}

/// Decrypts a ciphertext and its tag into `into`. Returns `None`, and leaves no plaintext there, if
/// they are not authentic.
fn decrypt(
    key: &Key,
    nonce: &Nonce,
    data: Associated<'_>,
    encrypted: &[u8],
    into: &mut Vec<u8>,
) -> Option<()> {
    let (text, tag) = encrypted.split_last_chunk::<TAG_BYTES>()?;
    into.clear();
    into.extend_from_slice(text);
    data.append_to(into);
    let (body, data) = into.split_at_mut(text.len());
    let is_authentic = nonce.cipher(key).open(nonce.fresh, data, body, tag);
    into.truncate(if is_authentic { text.len() } else { 0 });
    is_authentic.then_some(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::secure::entropy::Seeded;

    const REEF: (u32, &str) = (0xaff7_0879, "reef");
    const NONCE: Nonce = Nonce { session: 7, counter: 0x0123_4567, fresh: [9; 8] };

    fn key(seed: u64) -> Key {
        Key::generate(&mut Seeded::new(seed)).expect("a seeded source always has bytes")
    }

    #[test]
    fn a_packet_opens_only_with_its_key_cluster_sender_and_receiver() {
        let (mut long, mut short, mut into) = (Vec::new(), Vec::new(), Vec::new());
        assert!(seal_long(&key(1), REEF, &NONCE, 5, Some(&[3; 12]), b"body", &mut long));
        assert!(seal_short(&key(1), REEF, &NONCE, 5, b"body", &mut short));
        assert_eq!(long.len(), LONG_OVERHEAD_BYTES + 4);
        assert_eq!(short.len(), SHORT_OVERHEAD_BYTES + 4);
        assert_eq!(SHORT_OVERHEAD_BYTES, 30);
        let opened = open_long(&key(1), REEF, &long, &mut into).expect("it can be decrypted");
        assert_eq!(opened, Long { nonce: NONCE, to: 5, cookie: Some([3; 12]), body: b"body" });
        let sender = (7, 0x0123_4567);
        let mut open = |key: &Key, cluster, sender, to| {
            open_short(key, cluster, sender, to, &short, &mut into).map(<[u8]>::to_vec)
        };
        assert_eq!(open(&key(1), REEF, sender, 5).as_deref(), Some(&b"body"[..]));
        assert_eq!(open(&key(2), REEF, sender, 5), None);
        assert_eq!(open(&key(1), (REEF.0, "reed"), sender, 5), None);
        assert_eq!(open(&key(1), (1, "reef"), sender, 5), None);
        assert_eq!(open(&key(1), REEF, (8, sender.1), 5), None);
        assert_eq!(open(&key(1), REEF, (7, sender.1 + (1 << 24)), 5), None);
        assert_eq!(open(&key(1), REEF, sender, 6), None, "encrypted for another receiver");
    }

    #[test]
    fn a_changed_or_truncated_packet_does_not_open() {
        let (mut long, mut short, mut into) = (Vec::new(), Vec::new(), Vec::new());
        assert!(seal_long(&key(1), REEF, &NONCE, 0, None, b"body", &mut long));
        assert!(seal_short(&key(1), REEF, &NONCE, 5, b"body", &mut short));
        for bit in 0..long.len() * 8 {
            let mut changed = long.clone();
            changed[bit / 8] ^= 1 << (bit % 8);
            assert_eq!(open_long(&key(1), REEF, &changed, &mut into), None, "bit {bit}");
        }
        let sender = (7, 0x0123_4567);
        for bit in 0..short.len() * 8 {
            let mut changed = short.clone();
            changed[bit / 8] ^= 1 << (bit % 8);
            let low = low_counter(&changed).expect("it is long enough");
            let sender = (7, 0x0100_0000 + u64::from(low)); // as the receiver computes it
            assert_eq!(
                open_short(&key(1), REEF, sender, 5, &changed, &mut into),
                None,
                "bit {bit}"
            );
        }
        for length in 0..long.len() {
            assert_eq!(open_long(&key(1), REEF, &long[..length], &mut into), None);
        }
        for length in 0..short.len() {
            assert_eq!(open_short(&key(1), REEF, sender, 5, &short[..length], &mut into), None);
        }
    }
}
