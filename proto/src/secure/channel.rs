//! The secure channel encrypts outgoing datagrams, and decrypts and checks incoming ones.
//!
//! Each process draws a random session id at start and counts its packets, so that receivers can
//! reject replayed packets. A receiver accepts packets of an unknown session only after their
//! sender has proved that it sends them now. The proof costs one round trip at the first contact of
//! two processes: a hello, a challenge that quotes the hello, and the packets that waited, with the
//! cookie of the challenge. Until the cookie comes back, the receiver stores no session.
//!
//! A long packet contains everything that a holder of the key needs to decrypt it. A short packet
//! leaves out the session and most of the counter, which a receiver that knows the session adds
//! itself.

mod challenge;
mod local;

use std::borrow::Cow;
use std::collections::VecDeque;
use std::mem;
use std::net::SocketAddr;
use std::time::Duration;

use super::drop_reason::DropReason;
use super::entropy::{Entropy, draw};
use super::handshakes::Handshakes;
use super::key::{Key, KeyId};
use super::other_keys::OtherKeys;
use super::packet::{
    CHALLENGE_BODY_BYTES, COOKIE_BYTES, LONG_OVERHEAD_BYTES, Long, Nonce, SHORT_VERSION,
    cluster_tag, key_id, low_counter, open_long, open_short, seal_long, seal_short,
};
use super::ring::KeyRing;
use super::sessions::Sessions;
use super::stream::Greeting;
use crate::api::level::LogLevel;
use crate::api::stats::Stats;
use crate::limits;
use crate::support::buffer_pool::Spare;
use crate::support::sorted::SortedMap;
use crate::support::token_bucket::TokenBucket;
use crate::time::Time;
use crate::wire::fields::Sink;
use crate::wire::{HEADER_BYTES, VERSION, kind};

/// Time for which packets carry a received cookie: half of its life.
const COOKIE_USE: Duration = Duration::from_secs(5);
/// Time without a response to a PING after which the other process may have restarted. Packets to it
/// then have the long form, which a new process can decrypt. Shorter than the time to the first
/// repetition of a PING.
const UNANSWERED: Duration = Duration::from_millis(60);
/// Number of packets to other processes after which a peer gets long packets until it responds. A short one
/// has 24 bits of the counter, which the peer can expand only within 2^23 of the last one that it has received.
const MAX_COUNTER_GAP: u64 = 1 << 21;
/// Minimum interval between two log lines with the same reason.
const LOG_INTERVAL: Duration = Duration::from_secs(60);

/// Returns true for the kinds of packets that a member may send in very large numbers.
fn is_bulk(body: &[u8]) -> bool {
    matches!(
        body.first(),
        Some(
            &(kind::GOSSIP | kind::DIRECT | kind::DIRECT_ACK | kind::CLAIM_ASK
                ..=kind::CLAIM_PAGE | kind::GROUP_COPY | kind::GROUP_COPIED)
        )
    )
}

/// The encrypted datagrams of one node.
pub(crate) struct SecureChannel {
    ring: KeyRing,
    cluster_tag: u32,
    cluster_name: String,
    entropy: Box<dyn Entropy>,
    /// The session id of this process; 0 until random bytes are available.
    session: u64,
    /// The counter of the last packet that this node encrypted.
    pub(crate) counter: u64,
    /// Authenticates the cookies of this node, and never leaves it.
    cookie_secret: [u8; 16],
    sessions: Sessions,
    handshakes: Handshakes,
    other_keys: OtherKeys,
    /// When each address got its last challenge.
    challenged: SortedMap<SocketAddr, Time>,
    challenge_limit: TokenBucket,
    /// Datagrams of the channel itself.
    out: VecDeque<(SocketAddr, Vec<u8>)>,
    /// Memory for decrypted packets.
    scratch: Vec<u8>,
    now: Time,
    /// The time of the last log line with each reason, and the number of packets dropped since.
    logged: SortedMap<DropReason, (Time, u64)>,
    log_lines: VecDeque<(LogLevel, String)>,
    stats: Stats,
}

impl SecureChannel {
    /// Bytes by which encryption makes a packet of the engine longer, at most.
    pub(crate) const OVERHEAD_BYTES: usize = LONG_OVERHEAD_BYTES - HEADER_BYTES;

    /// A channel for the cluster with this tag and name.
    pub(crate) fn new(
        now: Time,
        ring: KeyRing,
        cluster_tag: u32,
        cluster_name: &str,
        mut entropy: Box<dyn Entropy>,
    ) -> Self {
        let session = draw(&mut *entropy).map_or(0, u64::from_le_bytes);
        let cookie_secret = draw(&mut *entropy).unwrap_or_default();
        Self {
            ring,
            cluster_tag,
            cluster_name: cluster_name.to_owned(),
            entropy,
            session,
            counter: 0,
            cookie_secret,
            sessions: Sessions::default(),
            handshakes: Handshakes::default(),
            other_keys: OtherKeys::default(),
            challenged: SortedMap::new(),
            challenge_limit: TokenBucket::new(
                now,
                limits::CHALLENGES_PER_SECOND,
                limits::CHALLENGES_BURST,
            ),
            out: VecDeque::new(),
            scratch: Vec::new(),
            now,
            logged: SortedMap::new(),
            log_lines: VecDeque::new(),
            stats: Stats::default(),
        }
    }

    pub(crate) fn ring(&self) -> &KeyRing {
        &self.ring
    }

    pub(crate) fn ring_mut(&mut self) -> &mut KeyRing {
        &mut self.ring
    }

    pub(crate) fn stats(&self) -> Stats {
        Stats {
            sessions: self.sessions.len() as u64,
            keys: self.ring.ids().len() as u64,
            ..self.stats
        }
    }

    /// Returns the key of a sender's recent datagrams, if this node encrypts with another one.
    pub(crate) fn other_key(&self, now: Time, from: SocketAddr) -> Option<KeyId> {
        self.other_keys.get(now, from).filter(|id| Some(*id) != self.ring.first().map(Key::id))
    }

    /// Returns the next line for the log.
    pub(crate) fn poll_log(&mut self) -> Option<(LogLevel, String)> {
        self.log_lines.pop_front()
    }

    /// Creates the greeting of a TCP stream. It names `key`, or the key that encrypts.
    pub(crate) fn greet(&mut self, key: Option<KeyId>) -> Option<Greeting> {
        let id = key.or_else(|| self.ring.first().map(Key::id))?;
        Greeting::new(id, self.cluster_tag, &mut *self.entropy)
    }

    pub(crate) fn has_out(&self) -> bool {
        !self.out.is_empty()
    }

    /// Returns the next datagram of the channel itself: a challenge, or a packet that waited for
    /// one.
    pub(crate) fn poll_out(&mut self) -> Option<(SocketAddr, Vec<u8>)> {
        self.out.pop_front()
    }

    /// Sets the current time for the calls that do not have it as an argument.
    pub(crate) fn set_time(&mut self, now: Time) {
        self.now = now;
    }

    /// Removes the session at an address where a new process runs. A session that proved itself
    /// recently stays, because it is the session of the new process.
    pub(crate) fn on_new_process(&mut self, address: SocketAddr) {
        self.sessions.remove_at(self.now, address);
    }

    /// Removes the session at the address of a process that is gone. Returns false if it is too early.
    pub(crate) fn free_session(&mut self, now: Time, address: SocketAddr) -> bool {
        self.sessions.remove_silent_at(now, address)
    }

    // Outgoing packets.

    /// Encrypts a packet of the engine. Returns `None` if the packet waits for a challenge, or if
    /// no random bytes are available.
    pub(crate) fn seal(
        &mut self,
        to: SocketAddr,
        plain: &[u8],
        spare: &mut Spare,
    ) -> Option<Vec<u8>> {
        let body = plain.get(HEADER_BYTES..)?;
        let now = self.now;
        let Some((session, peer)) = self.sessions.at_mut(to) else {
            self.handshakes.add_packet(now, to, body);
            return if self.handshakes.needs_hello(now, to) { self.hello(to) } else { None };
        };
        let may_have_restarted =
            peer.unanswered_since.is_some_and(|since| now.since(since) >= UNANSWERED);
        if body.first() == Some(&kind::PING) && peer.unanswered_since.is_none() {
            peer.unanswered_since = Some(now);
        }
        // After a long gap, the peer could expand the counter of a short packet wrongly.
        let gap = self.counter - mem::replace(&mut peer.last_sent, self.counter);
        peer.knows_this_session &= gap < MAX_COUNTER_GAP;
        if peer.knows_this_session && !may_have_restarted {
            let nonce = self.nonce()?;
            return self.short(&nonce, session, body, spare.take());
        }
        let cookie = peer.cookie.filter(|(received, _)| now.since(*received) < COOKIE_USE);
        let nonce = self.nonce()?;
        // A restarted process cannot check the cookie of its predecessor.
        if let Some((_, cookie)) = cookie.filter(|_| !may_have_restarted) {
            return self.long(&nonce, session, Some(&cookie), body);
        }
        // The receiver may respond with a challenge, so the packet is kept for a retransmission.
        self.handshakes.add_packet(now, to, body);
        self.handshakes.on_sent(now, to, nonce.fresh);
        self.long(&nonce, session, None, body)
    }

    /// Encrypts a multicast announcement, which every holder of the key can read.
    pub(crate) fn seal_announcement(&mut self, plain: &[u8]) -> Option<Vec<u8>> {
        let nonce = self.nonce()?;
        self.long(&nonce, 0, None, plain.get(HEADER_BYTES..)?)
    }

    /// Creates a hello. It has no content, and is as long as the challenge that it asks for.
    fn hello(&mut self, to: SocketAddr) -> Option<Vec<u8>> {
        let nonce = self.nonce()?;
        self.handshakes.on_sent(self.now, to, nonce.fresh);
        let mut body = [0; CHALLENGE_BODY_BYTES];
        (body[0], body[1]) = (kind::HELLO, (CHALLENGE_BODY_BYTES - 2) as u8);
        self.long(&nonce, 0, None, &body)
    }

    /// Returns the nonce of the next packet, or `None` if no random bytes are available. It also
    /// draws the session and the cookie secret if there were none at the start.
    fn nonce(&mut self) -> Option<Nonce> {
        let fresh = draw(&mut *self.entropy)?;
        if self.session == 0 {
            self.session = u64::from_le_bytes(draw(&mut *self.entropy)?);
            self.cookie_secret = draw(&mut *self.entropy)?;
        }
        self.counter += 1;
        Some(Nonce { session: self.session, counter: self.counter, fresh })
    }

    /// Encrypts a short packet into `bytes`, which must be empty.
    fn short(&self, nonce: &Nonce, to: u64, body: &[u8], mut bytes: Vec<u8>) -> Option<Vec<u8>> {
        let key = self.ring.first()?;
        seal_short(key, self.cluster(), nonce, to, body, &mut bytes).then_some(bytes)
    }

    /// Encrypts a long packet. Without a cookie the receiver may respond to it with a challenge, so it
    /// is padded to the length of one.
    fn long(
        &self,
        nonce: &Nonce,
        to: u64,
        cookie: Option<&[u8; COOKIE_BYTES]>,
        body: &[u8],
    ) -> Option<Vec<u8>> {
        let mut bytes = Vec::with_capacity(body.len() + LONG_OVERHEAD_BYTES);
        let mut body = Cow::from(body);
        if cookie.is_none() && body.len() < CHALLENGE_BODY_BYTES {
            let padding = (CHALLENGE_BODY_BYTES - body.len()).saturating_sub(2);
            body.to_mut().push(0); // a record of kind 0
            body.to_mut().put_prefixed(&[0; CHALLENGE_BODY_BYTES][..padding]);
        }
        seal_long(self.ring.first()?, self.cluster(), nonce, to, cookie, &body, &mut bytes)
            .then_some(bytes)
    }

    fn cluster(&self) -> (u32, &str) {
        (self.cluster_tag, &self.cluster_name)
    }

    // Incoming packets.

    /// Decrypts a datagram into a packet for the engine. Returns false if the datagram was dropped,
    /// or was for the channel alone.
    pub(crate) fn open(
        &mut self,
        now: Time,
        from: SocketAddr,
        bytes: &[u8],
        into: &mut Vec<u8>,
    ) -> bool {
        self.now = now;
        let mut scratch = mem::take(&mut self.scratch);
        let outcome = match bytes.first() {
            Some(&VERSION) => self.open_long(from, bytes, &mut scratch),
            Some(&SHORT_VERSION) => self.open_short(from, bytes, &mut scratch),
            Some(_) => Err(DropReason::Version),
            None => Err(DropReason::Malformed),
        };
        // Only these outcomes show which key the sender uses.
        if matches!(outcome, Ok(_) | Err(DropReason::WrongKey)) {
            let own = self.ring.first().map(Key::id);
            self.other_keys.record(now, from, key_id(bytes).filter(|id| Some(*id) != own));
        }
        match outcome {
            Ok(Some(body)) => self.write_packet(body, into),
            Ok(None) => {}
            Err(reason) => self.drop_packet(reason, from),
        }
        let has_packet = matches!(outcome, Ok(Some(_)));
        self.scratch = scratch;
        has_packet
    }

    /// Decrypts a multicast announcement. Returns false if it was dropped.
    ///
    /// Announcements need no proof against replay: they only tell this node which member to ask for
    /// its table.
    pub(crate) fn open_announcement(
        &mut self,
        now: Time,
        bytes: &[u8],
        into: &mut Vec<u8>,
    ) -> bool {
        self.now = now;
        let mut scratch = mem::take(&mut self.scratch);
        let opened = self.decrypt_long(bytes, &mut scratch);
        let has_packet = opened.is_ok_and(|long| {
            let is_own = long.nonce.session == self.session;
            if !is_own {
                self.write_packet(long.body, into);
            }
            !is_own
        });
        self.scratch = scratch;
        has_packet
    }

    /// Writes a decrypted body as an unencrypted packet, which the engine can decode.
    fn write_packet(&self, body: &[u8], into: &mut Vec<u8>) {
        into.clear();
        into.put(&[VERSION, 0, 0]);
        into.put_u32(self.cluster_tag);
        into.put(body);
    }

    fn key_of(&self, bytes: &[u8]) -> Result<&Key, DropReason> {
        match key_id(bytes).ok_or(DropReason::Malformed)? {
            KeyId(0) => Err(DropReason::Unencrypted),
            id => self.ring.get(id).ok_or(DropReason::WrongKey),
        }
    }

    fn decrypt_long<'a>(
        &self,
        bytes: &[u8],
        scratch: &'a mut Vec<u8>,
    ) -> Result<Long<'a>, DropReason> {
        if cluster_tag(bytes).ok_or(DropReason::Malformed)? != self.cluster_tag {
            return Err(DropReason::ForeignCluster);
        }
        let key = self.key_of(bytes)?;
        open_long(key, self.cluster(), bytes, scratch).ok_or(DropReason::Forged)
    }

    /// Returns the body of a long packet, or `None` if the packet was for the channel alone.
    fn open_long<'a>(
        &mut self,
        from: SocketAddr,
        bytes: &[u8],
        scratch: &'a mut Vec<u8>,
    ) -> Result<Option<&'a [u8]>, DropReason> {
        let Long { nonce, to, cookie, body } = self.decrypt_long(bytes, scratch)?;
        if nonce.session == self.session {
            return Err(DropReason::Replayed); // a packet of this node that came back
        }
        let is_for_me = to == self.session;
        let has_kind = |wanted: u8| body.first() == Some(&wanted);
        // A challenge proves itself by its quote, and so needs no known session.
        if has_kind(kind::CHALLENGE) {
            return if is_for_me {
                self.on_challenge(from, &nonce, body).map(|()| None)
            } else {
                Err(DropReason::Replayed)
            };
        }
        // A packet for another session may be a recording from before this process started.
        if is_for_me && self.sessions.get_mut(nonce.session).is_some() {
            self.accept(from, nonce.session, nonce.counter, body)?;
            // The process sends from a further address. One that has a session changes only with a
            // new proof.
            if self.sessions.id_at(from).is_none() {
                self.sessions.assign_address(self.now, from, nonce.session, self.now);
            }
            return Ok((!has_kind(kind::HELLO)).then_some(body));
        }
        if is_for_me
            && let Some(cookie) = cookie
            && let Some(created_at) = self.check_cookie(&cookie, from, nonce.session)
        {
            self.on_cookie(from, &nonce, created_at)?;
            return Ok((!has_kind(kind::HELLO)).then_some(body));
        }
        self.send_challenge(from, &nonce, bytes.len())?;
        Ok(None)
    }

    fn open_short<'a>(
        &mut self,
        from: SocketAddr,
        bytes: &[u8],
        scratch: &'a mut Vec<u8>,
    ) -> Result<Option<&'a [u8]>, DropReason> {
        let low = low_counter(bytes).ok_or(DropReason::Malformed)?;
        let (session, peer) = self.sessions.at_mut(from).ok_or(DropReason::UnknownSession)?;
        let counter = peer.window.expand(low);
        if !peer.window.is_new(counter) {
            return Err(DropReason::Replayed);
        }
        let key = self.key_of(bytes)?;
        let opened =
            open_short(key, self.cluster(), (session, counter), self.session, bytes, scratch);
        // A short packet does not contain the sessions. If one of the two processes restarted while
        // it was on its way, it cannot be decrypted.
        let Some(body) = opened else {
            let is_new = self.sessions.is_new_at(self.now, from);
            return Err(if is_new { DropReason::UnknownSession } else { DropReason::Forged });
        };
        self.accept(from, session, counter, body)?;
        Ok(Some(body))
    }

    /// Accepts an authentic packet of a known session, unless it is a copy or exceeds the rate
    /// limit.
    fn accept(
        &mut self,
        from: SocketAddr,
        session: u64,
        counter: u64,
        body: &[u8],
    ) -> Result<(), DropReason> {
        let now = self.now;
        let peer = self.sessions.get_mut(session).ok_or(DropReason::UnknownSession)?;
        if !peer.window.take(counter, now.since(peer.last_received)) {
            return Err(DropReason::Replayed);
        }
        // Bulk traffic cannot use the reserve, so it cannot displace probes.
        let reserved = if is_bulk(body) { limits::SESSION_PACKETS_RESERVED } else { 0 };
        if !peer.packet_limit.take_above(now, reserved) {
            return Err(DropReason::RateLimited);
        }
        peer.knows_this_session = true; // the packet was encrypted for it
        peer.last_received = now;
        peer.unanswered_since = None;
        self.handshakes.remove(from);
        Ok(())
    }

    /// Counts a dropped packet, and logs the reason once a minute.
    pub(crate) fn drop_packet(&mut self, reason: DropReason, from: SocketAddr) {
        *reason.counter(&mut self.stats) += 1;
        let now = self.now;
        let (last, others) = self.logged.get_or_insert_with(reason, || (Time::NEVER, 0));
        if *last != Time::NEVER && now.since(*last) < LOG_INTERVAL {
            *others += 1;
            return;
        }
        let (level, text) = reason.log_line();
        let key = self.other_keys.get(now, from).filter(|_| reason == DropReason::WrongKey);
        let key = key.map(|id| format!(", key {id}")).unwrap_or_default();
        let text = format!(
            "a packet from {from} was dropped: {text}{key} ({others} more since the last such line)"
        );
        (*last, *others) = (now, 0);
        self.log_lines.push_back((level, text));
    }
}
