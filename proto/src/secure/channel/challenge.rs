//! Challenges, which make the sender of an unknown session prove that its packet is not a replay.
//!
//! A challenge contains a cookie: a timestamp and a hash of the sender's address and session. The
//! sender returns the cookie, and this node checks it without a stored session.

use std::hash::Hasher;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use ctutils::CtEq;
use siphasher::sip::SipHasher24;

use super::SecureChannel;
use crate::limits;
use crate::secure::drop_reason::DropReason;
use crate::secure::packet::{CHALLENGE_BODY_BYTES, CHALLENGE_BYTES, COOKIE_BYTES, Nonce};
use crate::time::Time;
use crate::wire::kind;

/// Time for which a cookie is valid.
const COOKIE_LIFE: Duration = Duration::from_secs(10);
/// Minimum interval between two challenges to one address.
const CHALLENGE_INTERVAL: Duration = Duration::from_millis(10);

impl SecureChannel {
    /// Responds to a packet of an unknown session with a challenge, which is never longer than the
    /// packet. Stores only that the address got a challenge.
    pub(super) fn send_challenge(
        &mut self,
        from: SocketAddr,
        nonce: &Nonce,
        length: usize,
    ) -> Result<(), DropReason> {
        let now = self.now;
        // A longer response would amplify packets that are replayed with a forged source address.
        if length < CHALLENGE_BYTES {
            return Err(DropReason::Malformed);
        }
        let is_recent = |at| now.since(at) < CHALLENGE_INTERVAL;
        if self.challenged.len() >= limits::CHALLENGED {
            self.challenged.retain(|_, at| is_recent(*at));
        }
        if self.challenged.get(&from).is_some_and(|at| is_recent(*at)) {
            return Err(DropReason::Challenged);
        }
        let is_full = self.challenged.len() >= limits::CHALLENGED;
        if is_full || !self.challenge_limit.take(now) {
            return Err(DropReason::RateLimited);
        }
        let Some(own) = self.nonce() else { return Ok(()) };
        let cookie = self.cookie(from, nonce.session, self.now_millis());
        let fields = (CHALLENGE_BODY_BYTES - 2) as u8; // 20
        let body = [&[kind::CHALLENGE, fields][..], &nonce.fresh, &cookie].concat();
        if let Some(bytes) = self.long(&own, nonce.session, None, &body) {
            self.challenged.insert(from, now);
            self.stats.challenges_sent += 1;
            self.out.push_back((from, bytes));
        }
        Ok(())
    }

    /// Handles a challenge. It quotes random bytes that this node sent a moment ago, which proves
    /// that its sender is no replay either. Sends the packets that waited for it, with the cookie.
    pub(super) fn on_challenge(
        &mut self,
        from: SocketAddr,
        nonce: &Nonce,
        body: &[u8],
    ) -> Result<(), DropReason> {
        let rest = body.get(2..).and_then(|fields| fields.split_first_chunk::<8>());
        let (fresh, rest) = rest.ok_or(DropReason::Malformed)?;
        let (cookie, _) = rest.split_first_chunk::<COOKIE_BYTES>().ok_or(DropReason::Malformed)?;
        let now = self.now;
        let (to, packets) = self.handshakes.take(now, *fresh).ok_or(DropReason::Replayed)?;
        let (session, counter) = (nonce.session, nonce.counter);
        if let Some(peer) = self.sessions.get_mut(session) {
            if !peer.window.take(counter, now.since(peer.last_received)) {
                return Err(DropReason::Replayed);
            }
            self.sessions.assign_address(now, to, session, now);
        } else if !self.sessions.add(now, session, counter, to, now) {
            return Err(DropReason::SessionsFull);
        }
        // The process has responded from another address than the one that got the hello.
        if from != to {
            self.sessions.assign_address(now, from, session, now);
        }
        if let Some(peer) = self.sessions.get_mut(session) {
            peer.cookie = Some((now, *cookie));
            peer.last_received = now;
            peer.last_sent = self.counter;
            peer.knows_this_session = false; // otherwise it would not have sent a challenge
        }
        self.stats.challenges_answered += 1;
        for body in packets {
            let nonce = self.nonce();
            let bytes = nonce.and_then(|nonce| self.long(&nonce, session, Some(cookie), &body));
            self.out.extend(bytes.map(|bytes| (to, bytes)));
        }
        Ok(())
    }

    /// Adds the session of a sender that returned a valid cookie. Sends the packets that waited for
    /// a challenge from this address: its session knows this one, so they need none.
    pub(super) fn on_cookie(
        &mut self,
        from: SocketAddr,
        nonce: &Nonce,
        created_at: Time,
    ) -> Result<(), DropReason> {
        if !self.sessions.may_take_address(from, nonce.session, created_at) {
            return Err(DropReason::Replayed);
        }
        if !self.sessions.add(self.now, nonce.session, nonce.counter, from, created_at) {
            return Err(DropReason::SessionsFull);
        }
        if let Some(peer) = self.sessions.get_mut(nonce.session) {
            peer.knows_this_session = true;
            peer.last_sent = self.counter; // the challenge had it
        }
        for body in self.handshakes.remove(from) {
            let own = self.nonce();
            let bytes = own.and_then(|own| self.short(&own, nonce.session, &body, Vec::new()));
            self.out.extend(bytes.map(|bytes| (from, bytes)));
        }
        Ok(())
    }

    /// The current time as a cookie has it. It wraps after 49 days, and only differences are used.
    fn now_millis(&self) -> u32 {
        self.now.millis() as u32
    }

    /// Returns the time of creation, followed by a keyed hash of that time, the address and the
    /// session.
    fn cookie(&self, from: SocketAddr, session: u64, created_at: u32) -> [u8; COOKIE_BYTES] {
        let mut hasher = SipHasher24::new_with_key(&self.cookie_secret);
        match from.ip() {
            IpAddr::V4(ip) => hasher.write(&ip.octets()),
            IpAddr::V6(ip) => hasher.write(&ip.octets()),
        }
        hasher.write(&from.port().to_le_bytes());
        hasher.write(&session.to_le_bytes());
        hasher.write(&created_at.to_le_bytes());
        let mut cookie = [0; COOKIE_BYTES];
        cookie[..4].copy_from_slice(&created_at.to_le_bytes());
        cookie[4..].copy_from_slice(&hasher.finish().to_le_bytes());
        cookie
    }

    /// Returns the time at which this node created a cookie. Returns `None` if the cookie has
    /// expired, or was not created for this address and session.
    pub(super) fn check_cookie(
        &self,
        cookie: &[u8; COOKIE_BYTES],
        from: SocketAddr,
        session: u64,
    ) -> Option<Time> {
        let created_at = u32::from_le_bytes(*cookie.first_chunk()?);
        let age = Duration::from_millis(u64::from(self.now_millis().wrapping_sub(created_at)));
        let is_authentic = self.cookie(from, session, created_at).ct_eq(cookie).to_bool();
        (is_authentic && age < COOKIE_LIFE).then(|| self.now - age)
    }
}
