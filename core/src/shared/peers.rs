//! The addresses through which a node can rejoin if no seed responds.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use crate::limits;
use crate::sync::Mutex;

/// Addresses of present and former peers, including those of earlier processes. The most recently
/// seen ones come first. At most [`limits::PEERS_REMEMBERED`].
#[derive(Default)]
pub(crate) struct PeerAddresses(Mutex<Vec<SocketAddr>>);

impl PeerAddresses {
    /// Moves the present members to the front and returns the whole list.
    pub(crate) fn update(&self, present: Vec<SocketAddr>) -> Vec<SocketAddr> {
        let mut all = self.0.lock();
        let known: BTreeSet<_> = present.iter().copied().collect();
        let before = std::mem::replace(&mut *all, present);
        all.extend(before.into_iter().filter(|address| !known.contains(address)));
        all.truncate(limits::PEERS_REMEMBERED);
        all.clone()
    }

    /// Removes the address of a node that the application has removed.
    pub(crate) fn remove(&self, address: SocketAddr) {
        self.0.lock().retain(|other| *other != address);
    }

    /// Returns up to `count` addresses for which `wanted` returns true. Continues after those of
    /// the previous call.
    pub(crate) fn next(
        &self,
        turn: &mut usize,
        count: usize,
        wanted: impl Fn(&SocketAddr) -> bool,
    ) -> Vec<SocketAddr> {
        let all = self.0.lock();
        let mut found = Vec::new();
        for _ in 0..all.len() {
            *turn = (*turn + 1) % all.len();
            found.extend(all.get(*turn).copied().filter(&wanted));
            if found.len() >= count {
                break;
            }
        }
        found
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn peers(ports: impl IntoIterator<Item = u16>) -> Vec<SocketAddr> {
        ports.into_iter().map(|port| SocketAddr::from(([10, 0, 0, 1], port))).collect()
    }

    #[test]
    fn former_peers_come_after_present_ones() {
        let addresses = PeerAddresses::default();
        addresses.update(peers([1, 2, 3]));
        assert_eq!(addresses.update(peers([4, 2])), peers([4, 2, 1, 3]));
        addresses.remove(peers([1])[0]);
        assert_eq!(addresses.update(Vec::new()), peers([4, 2, 3]));
    }

    #[test]
    fn the_least_recently_seen_peer_is_dropped_first() {
        let most = u16::try_from(limits::PEERS_REMEMBERED).expect("a small number");
        let addresses = PeerAddresses::default();
        addresses.update(peers(1..=most));
        let all = addresses.update(peers([most + 1]));
        assert_eq!(all, peers([most + 1].into_iter().chain(1..most)));
    }

    #[test]
    fn all_wanted_peers_are_returned_in_turn() {
        let (addresses, mut turn) = (PeerAddresses::default(), usize::MAX - 1);
        let odd = |peer: &SocketAddr| peer.port() % 2 == 1;
        assert_eq!(addresses.next(&mut turn, 2, odd), []);
        addresses.update(peers(0..7));
        let mut found = BTreeSet::new();
        for _ in 0..3 {
            found.extend(addresses.next(&mut turn, 1, odd));
        }
        assert_eq!(found, peers([1, 3, 5]).into_iter().collect::<BTreeSet<_>>());
    }
}
