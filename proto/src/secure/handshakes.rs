//! Packets that wait until this node has proved to the receiver that they are not replays.
//!
//! The first packet to an unknown address sends a hello and waits. The challenge that responds to the
//! hello releases the packets.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::time::Duration;

use crate::limits;
use crate::support::sorted::SortedMap;
use crate::time::Time;

/// Time without a challenge after which the waiting packets are dropped.
const TIMEOUT: Duration = Duration::from_secs(2);
/// Time after which the next packet to the address repeats the hello.
const REPEAT_INTERVAL: Duration = Duration::from_millis(40);
/// Minimum interval between two searches for handshakes that timed out.
const SEARCH_INTERVAL: Duration = Duration::from_millis(500);

#[derive(Default)]
struct Handshake {
    /// When the last packet was sent to which a challenge can respond.
    last_sent: Time,
    /// The random bytes of the last packets, of which a challenge quotes one.
    quotable: VecDeque<[u8; 8]>,
    /// The bodies of the waiting packets.
    packets: VecDeque<Vec<u8>>,
}

/// The handshakes that this node has begun, by address.
#[derive(Default)]
pub(super) struct Handshakes {
    handshakes: SortedMap<SocketAddr, Handshake>,
    by_quote: SortedMap<[u8; 8], SocketAddr>,
    /// Bytes of all waiting packets.
    bytes: usize,
    last_search: Time,
}

impl Handshakes {
    /// Keeps the body of a packet until a challenge comes from its receiver. Drops the packet if
    /// there is no capacity, because the engine repeats every packet that matters.
    pub(super) fn add_packet(&mut self, now: Time, to: SocketAddr, body: &[u8]) {
        self.remove_expired(now);
        if !self.handshakes.contains_key(&to) && self.handshakes.len() >= limits::HELLOS {
            return;
        }
        let new = || Handshake { last_sent: now, ..Handshake::default() };
        let handshake = self.handshakes.get_or_insert_with(to, new);
        // A retransmission must not displace another packet from the few places.
        if handshake.packets.iter().any(|other| other == body) {
            return;
        }
        if handshake.packets.len() >= limits::HELD_PACKETS
            && let Some(oldest) = handshake.packets.pop_front()
        {
            self.bytes -= oldest.len();
        }
        if self.bytes + body.len() <= limits::HELD_BYTES {
            self.bytes += body.len();
            handshake.packets.push_back(body.to_vec());
        }
    }

    /// Returns true if packets wait for this address, and no hello was sent to it recently.
    pub(super) fn needs_hello(&self, now: Time, to: SocketAddr) -> bool {
        self.handshakes.get(&to).is_some_and(|handshake| {
            handshake.quotable.is_empty() || now.since(handshake.last_sent) >= REPEAT_INTERVAL
        })
    }

    /// Records the random bytes of a packet to which a challenge can respond.
    pub(super) fn on_sent(&mut self, now: Time, to: SocketAddr, fresh: [u8; 8]) {
        let Some(handshake) = self.handshakes.get_mut(&to) else { return };
        handshake.last_sent = now;
        handshake.quotable.push_back(fresh);
        self.by_quote.insert(fresh, to);
        if handshake.quotable.len() > limits::HELD_PACKETS
            && let Some(oldest) = handshake.quotable.pop_front()
        {
            self.by_quote.remove(&oldest);
        }
    }

    /// Ends the handshake that sent these random bytes. Returns its address and the waiting
    /// packets, or `None` if no recent packet had these bytes.
    pub(super) fn take(
        &mut self,
        now: Time,
        fresh: [u8; 8],
    ) -> Option<(SocketAddr, VecDeque<Vec<u8>>)> {
        self.remove_expired(now);
        let to = *self.by_quote.get(&fresh)?;
        Some((to, self.remove(to)))
    }

    /// Ends the handshake with an address, and returns the packets that waited.
    pub(super) fn remove(&mut self, to: SocketAddr) -> VecDeque<Vec<u8>> {
        let Some(handshake) = self.handshakes.remove(&to) else { return VecDeque::new() };
        for quote in handshake.quotable {
            self.by_quote.remove(&quote);
        }
        self.bytes -= handshake.packets.iter().map(Vec::len).sum::<usize>();
        handshake.packets
    }

    fn remove_expired(&mut self, now: Time) {
        if now.since(self.last_search) < SEARCH_INTERVAL {
            return;
        }
        self.last_search = now;
        let is_expired = |handshake: &Handshake| now.since(handshake.last_sent) >= TIMEOUT;
        let expired = self.handshakes.iter().filter(|(_, handshake)| is_expired(handshake));
        let expired: Vec<_> = expired.map(|(to, _)| *to).collect();
        for to in expired {
            self.remove(to);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn address(number: u32) -> SocketAddr {
        SocketAddr::from((number.to_be_bytes(), 7))
    }

    #[test]
    fn a_challenge_releases_the_waiting_packets_once() {
        let mut handshakes = Handshakes::default();
        assert!(!handshakes.needs_hello(Time::ZERO, address(1)));
        handshakes.add_packet(Time::ZERO, address(1), b"one");
        handshakes.add_packet(Time::ZERO, address(1), b"one");
        handshakes.add_packet(Time::ZERO, address(1), b"two");
        assert!(handshakes.needs_hello(Time::ZERO, address(1)));
        handshakes.on_sent(Time::ZERO, address(1), [1; 8]);
        assert!(!handshakes.needs_hello(Time::ZERO, address(1)));
        assert!(handshakes.needs_hello(Time::ZERO + REPEAT_INTERVAL, address(1)));
        assert_eq!(handshakes.take(Time::ZERO, [2; 8]), None);
        let packets = VecDeque::from([b"one".to_vec(), b"two".to_vec()]);
        assert_eq!(handshakes.take(Time::ZERO, [1; 8]), Some((address(1), packets)));
        assert_eq!(handshakes.take(Time::ZERO, [1; 8]), None);
        assert_eq!((handshakes.bytes, handshakes.by_quote.len()), (0, 0));
    }

    #[test]
    fn waiting_packets_are_limited_and_time_out() {
        let mut handshakes = Handshakes::default();
        for number in 0..limits::HELLOS as u32 + 10 {
            for body in 0..limits::HELD_PACKETS as u8 + 3 {
                let fresh = (u64::from(number) << 8 | u64::from(body)).to_le_bytes();
                handshakes.add_packet(Time::ZERO, address(number), &[body; 1100]);
                handshakes.on_sent(Time::ZERO, address(number), fresh);
            }
        }
        assert_eq!(handshakes.handshakes.len(), limits::HELLOS);
        assert_eq!(handshakes.by_quote.len(), limits::HELLOS * limits::HELD_PACKETS);
        assert!(handshakes.bytes <= limits::HELD_BYTES);
        handshakes.add_packet(Time::ZERO + TIMEOUT, address(0), b"new");
        let left = (handshakes.handshakes.len(), handshakes.bytes, handshakes.by_quote.len());
        assert_eq!(left, (1, 3, 0));
    }
}
