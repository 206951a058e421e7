//! Sessions of other processes: the packets received from each, and the addresses that lead to it.
//!
//! A session is added only after its process has proved that its packets are not replays.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use super::packet::COOKIE_BYTES;
use super::replay::SessionWindow;
use crate::limits;
use crate::support::token_bucket::TokenBucket;
use crate::time::Time;

/// Time without a packet after which a full table may drop a session. Far longer than the life of a
/// cookie, so that an old cookie cannot add the session again.
const IDLE: Duration = Duration::from_secs(600);
/// Time without a packet after which the session of a process that is gone is dropped. It is three
/// times the life of a cookie, so that an old cookie cannot add the session again.
const SILENT: Duration = Duration::from_secs(30);
/// Time for which a session at an address counts as new.
///
/// Gossip may report a new process only after the process has proved its session. And packets that
/// belong to an earlier process may still arrive after a new session took the address.
const NEW: Duration = Duration::from_secs(10);
/// Minimum interval between two searches for idle sessions in a full table.
const SEARCH_INTERVAL: Duration = Duration::from_secs(1);

/// The session of another process.
pub(super) struct PeerSession {
    /// The counters of the received packets.
    pub(super) window: SessionWindow,
    /// Whether the process knows the session of this node. It can then decrypt short packets.
    pub(super) knows_this_session: bool,
    pub(super) last_received: Time,
    /// The counter of this node when it last sent a packet to the process.
    pub(super) last_sent: u64,
    /// When the oldest PING without a response was sent. Other packets need no response.
    pub(super) unanswered_since: Option<Time>,
    /// The cookie of the last challenge, and when it was received.
    pub(super) cookie: Option<(Time, [u8; COOKIE_BYTES])>,
    /// Limits the packets that this node accepts from the session.
    pub(super) packet_limit: TokenBucket,
    addresses: Vec<SocketAddr>,
}

/// The session that an address leads to.
#[derive(Clone, Copy)]
struct SessionRoute {
    session: u64,
    /// When the cookie was created that proved the session.
    proved_at: Time,
    /// When the session took the address.
    since: Time,
}

/// The known sessions, by session id and by address.
#[derive(Default)]
pub(super) struct Sessions {
    peers: BTreeMap<u64, PeerSession>,
    routes: BTreeMap<SocketAddr, SessionRoute>,
    last_search: Time,
}

impl Sessions {
    pub(super) fn len(&self) -> usize {
        self.peers.len()
    }

    pub(super) fn get_mut(&mut self, session: u64) -> Option<&mut PeerSession> {
        self.peers.get_mut(&session)
    }

    /// Returns the id of the session at an address.
    pub(super) fn id_at(&self, address: SocketAddr) -> Option<u64> {
        self.routes.get(&address).map(|route| route.session)
    }

    /// Returns the session at an address, with its id.
    pub(super) fn at_mut(&mut self, address: SocketAddr) -> Option<(u64, &mut PeerSession)> {
        let session = self.id_at(address)?;
        Some((session, self.peers.get_mut(&session)?))
    }

    /// Returns true if a session that was proved at `proved_at` may take this address. It may not
    /// if another session with a later proof has the address: the packet is then a replay.
    pub(super) fn may_take_address(
        &self,
        address: SocketAddr,
        session: u64,
        proved_at: Time,
    ) -> bool {
        // A cookie has its time in whole milliseconds.
        self.routes.get(&address).is_none_or(|route| {
            route.session == session || proved_at.millis() > route.proved_at.millis()
        })
    }

    /// Adds a session, or another address of a known one. `counter` is that of its current packet.
    /// Returns false if the table is full.
    pub(super) fn add(
        &mut self,
        now: Time,
        session: u64,
        counter: u64,
        address: SocketAddr,
        proved_at: Time,
    ) -> bool {
        if !self.peers.contains_key(&session) {
            if self.peers.len() >= limits::SESSIONS && !self.remove_idle(now) {
                return false;
            }
            let peer = PeerSession {
                window: SessionWindow::starting_at(counter),
                knows_this_session: false,
                last_received: now,
                last_sent: 0,
                unanswered_since: None,
                cookie: None,
                packet_limit: TokenBucket::new(
                    now,
                    limits::SESSION_PACKETS_PER_SECOND,
                    limits::SESSION_PACKETS_BURST,
                ),
                addresses: Vec::new(),
            };
            self.peers.insert(session, peer);
        }
        self.assign_address(now, address, session, proved_at);
        true
    }

    /// Lets an address lead to this session. A session that loses its last address is removed,
    /// because its process was restarted.
    pub(super) fn assign_address(
        &mut self,
        now: Time,
        address: SocketAddr,
        session: u64,
        proved_at: Time,
    ) {
        let before = self.routes.get(&address).copied();
        let same = before.filter(|route| route.session == session);
        let since = same.map_or(now, |route| route.since);
        self.routes.insert(address, SessionRoute { session, proved_at, since });
        if same.is_some() {
            return;
        }
        if let Some(before) = before {
            self.release_address(before.session, address);
        }
        let Some(peer) = self.peers.get_mut(&session) else { return };
        peer.addresses.push(address);
        if peer.addresses.len() > limits::PATHS_PER_SESSION {
            let oldest = peer.addresses.remove(0);
            self.routes.remove(&oldest);
        }
    }

    /// Returns true if the session at this address is new. Packets may then still arrive that an
    /// earlier process sent, or that were encrypted for an earlier process of this node.
    pub(super) fn is_new_at(&self, now: Time, address: SocketAddr) -> bool {
        self.routes.get(&address).is_some_and(|route| now.since(route.since) < NEW)
    }

    fn release_address(&mut self, session: u64, address: SocketAddr) {
        if let Some(peer) = self.peers.get_mut(&session) {
            peer.addresses.retain(|other| *other != address);
            if peer.addresses.is_empty() {
                self.peers.remove(&session);
            }
        }
    }

    /// Removes the route from an address where a new process runs, unless its session was proved
    /// recently: then it is the session of the new process.
    pub(super) fn remove_at(&mut self, now: Time, address: SocketAddr) {
        let is_new = |route: &SessionRoute| now.since(route.proved_at) < NEW;
        if self.routes.get(&address).is_some_and(is_new) {
            return;
        }
        if let Some(route) = self.routes.remove(&address) {
            self.release_address(route.session, address);
        }
    }

    /// Removes the session at an address, with all its routes. Returns false if it stays, because
    /// it was active recently.
    pub(super) fn remove_silent_at(&mut self, now: Time, address: SocketAddr) -> bool {
        let Some((session, peer)) = self.at_mut(address) else { return true };
        if now.since(peer.last_received) < SILENT {
            return false;
        }
        for address in self.peers.remove(&session).into_iter().flat_map(|peer| peer.addresses) {
            self.routes.remove(&address);
        }
        true
    }

    /// Removes idle sessions from a full table. Returns false if there is still no capacity.
    fn remove_idle(&mut self, now: Time) -> bool {
        // A search visits the whole table, and each packet of a new session could cause one.
        if now.since(self.last_search) < SEARCH_INTERVAL && self.last_search != Time::ZERO {
            return false;
        }
        self.last_search = now;
        self.peers.retain(|_, peer| now.since(peer.last_received) < IDLE);
        let peers = &self.peers;
        self.routes.retain(|_, route| peers.contains_key(&route.session));
        self.peers.len() < limits::SESSIONS
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn address(number: u32) -> SocketAddr {
        SocketAddr::from((number.to_be_bytes(), 7))
    }

    fn at(millis: u64) -> Time {
        Time::ZERO + Duration::from_millis(millis)
    }

    #[test]
    fn a_session_of_any_age_gives_way_to_a_new_one() {
        const DAY_MILLIS: u64 = 24 * 3600 * 1000;
        for age in [DAY_MILLIS, 26 * DAY_MILLIS, 49 * DAY_MILLIS, 1 << 32, 400 * DAY_MILLIS] {
            let mut sessions = Sessions::default();
            assert!(sessions.add(at(10), 1, 1, address(1), at(10)));
            assert!(sessions.may_take_address(address(1), 2, at(10 + age)), "{age} ms");
            sessions.remove_at(at(10 + age), address(1));
            assert_eq!(sessions.id_at(address(1)), None, "{age} ms");
        }
    }

    #[test]
    fn a_full_table_accepts_no_session_until_some_are_idle() {
        let mut sessions = Sessions::default();
        let mut now = Time::ZERO + Duration::from_secs(1);
        for number in 0..limits::SESSIONS as u32 {
            assert!(sessions.add(now, u64::from(number), 1, address(number), Time::ZERO));
        }
        let next = limits::SESSIONS as u32;
        assert!(!sessions.add(now, u64::from(next), 1, address(next), Time::ZERO));
        now = now + IDLE;
        sessions.get_mut(5).expect("it is in the table").last_received = now;
        assert!(sessions.add(now, u64::from(next), 1, address(next), Time::ZERO));
        assert_eq!(sessions.len(), 2);
        assert_eq!((sessions.id_at(address(5)), sessions.id_at(address(6))), (Some(5), None));
    }

    #[test]
    fn a_new_session_at_an_address_replaces_the_old_one() {
        let mut sessions = Sessions::default();
        assert!(sessions.add(Time::ZERO, 1, 1, address(1), at(10)));
        assert!(sessions.may_take_address(address(1), 1, at(5)), "it has the address already");
        assert!(!sessions.may_take_address(address(1), 2, at(10)));
        assert!(!sessions.may_take_address(address(1), 2, at(9)));
        assert!(sessions.may_take_address(address(1), 2, at(11)));
        assert!(sessions.add(Time::ZERO, 2, 1, address(1), at(11)));
        assert_eq!((sessions.len(), sessions.id_at(address(1))), (1, Some(2)));
        sessions.remove_at(at(12), address(1));
        assert_eq!(sessions.id_at(address(1)), Some(2), "it was proved recently");
        sessions.remove_at(at(20_000), address(1));
        assert_eq!((sessions.len(), sessions.id_at(address(1))), (0, None));
    }

    #[test]
    fn the_number_of_addresses_of_a_session_is_limited() {
        let mut sessions = Sessions::default();
        for number in 0..20 {
            assert!(sessions.add(Time::ZERO, 1, 1, address(number), Time::ZERO));
        }
        let known = (0..20).filter(|number| sessions.id_at(address(*number)).is_some()).count();
        assert_eq!((sessions.len(), known), (1, limits::PATHS_PER_SESSION));
    }
}
