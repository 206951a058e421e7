//! Watch connections: the kernel closes those of a killed process, and those of a host without power
//! stay open at their other ends.

use std::net::SocketAddr;
use std::time::Duration;

use seafoam_proto::{WatchAction, WatchEnd, limits};

use crate::host::Arrival;
use crate::network::Network;
use crate::world::World;

/// One end of a watch connection.
#[derive(Clone, Copy, Debug)]
pub(crate) struct WatchSocket {
    node: usize,
    run: u64,
    token: u64,
}

/// What a process receives on a watch connection.
#[derive(Debug)]
pub(crate) enum AtWatch {
    /// Another process has opened a connection.
    Request { from: WatchSocket, bytes: Vec<u8> },
    /// The connection of this socket has ended.
    End { at: WatchSocket, end: WatchEnd },
}

impl World {
    /// Returns the nodes with which a node has a watch connection.
    #[must_use]
    pub fn watchers(&self, node: usize) -> Vec<usize> {
        self.other_ends(node).iter().map(|other| other.node).collect()
    }

    /// Resets the watch connections of a node at both ends, as a proxy or a firewall may do.
    pub fn reset_watches(&mut self, node: usize) {
        let Some(host) = self.hosts.get(node) else { return };
        let own =
            host.watches.keys().map(|token| WatchSocket { node, run: host.runs, token: *token });
        for at in own.chain(self.other_ends(node)).collect::<Vec<_>>() {
            let delay = self.network.aside(Network::delay);
            self.post_end(delay, at, WatchEnd::Lost);
        }
    }

    /// Closes the watch connections of a process that has ended.
    pub(crate) fn close_watches(&mut self, node: usize) {
        for other in self.take_watches(node) {
            self.send_end(node, other, WatchEnd::Lost);
        }
    }

    /// Removes the watch connections of a host that loses power. Only TCP keepalive ends them at the
    /// other nodes.
    pub(crate) fn drop_watches(&mut self, node: usize) {
        for other in self.take_watches(node) {
            self.post_end(limits::WATCH_KEEPALIVE, other, WatchEnd::Lost);
        }
    }

    fn other_ends(&self, node: usize) -> Vec<WatchSocket> {
        let watches = self.hosts.get(node).into_iter().flat_map(|host| host.watches.values());
        watches.flatten().copied().collect()
    }

    fn take_watches(&mut self, node: usize) -> Vec<WatchSocket> {
        let others = self.other_ends(node);
        if let Some(host) = self.hosts.get_mut(node) {
            host.watches.clear();
        }
        others
    }

    /// Opens or closes a watch connection of a node.
    pub(crate) fn act_on_watch(&mut self, node: usize, action: WatchAction) {
        let Some(host) = self.hosts.get_mut(node) else { return };
        self.trace.output("watch", &action);
        match action {
            WatchAction::Connect { token, to, request } => {
                host.watches.insert(token, None);
                let from = WatchSocket { node, run: host.runs, token };
                self.open_watch(from, to, request);
            }
            WatchAction::Close { token } => {
                if let Some(other) = host.watches.remove(&token).flatten() {
                    self.send_end(node, other, WatchEnd::Declined);
                }
            }
        }
    }

    fn open_watch(&mut self, from: WatchSocket, to: SocketAddr, bytes: Vec<u8>) {
        self.stream_bytes += bytes.len() as u64;
        let to = self.host_at(to).filter(|to| *to < self.hosts.len());
        let way = to.and_then(|to| {
            self.network.aside(|it| it.stream(self.now, from.node, to, bytes.len(), true))
        });
        match to.zip(way) {
            Some((to, delay)) => {
                self.post(self.now + delay, to, Arrival::Watch(AtWatch::Request { from, bytes }));
            }
            None => self.post_end(limits::STREAM_TIME, from, WatchEnd::Declined),
        }
    }

    /// Passes what has happened on a watch connection to a running process.
    pub(crate) fn handle_watch(&mut self, node: usize, what: AtWatch) {
        let Some(host) = self.hosts.get_mut(node) else { return };
        let (now, run) = (host.clock.at(self.now), host.runs);
        let Some(engine) = &mut host.engine else { return };
        match what {
            AtWatch::Request { from, bytes } => {
                let Some(token) = engine.accept_watch(&bytes) else {
                    return self.send_end(node, from, WatchEnd::Declined);
                };
                host.watches.insert(token, Some(from));
                let own = WatchSocket { node, run, token };
                let opener = self.hosts.get_mut(from.node).filter(|host| host.runs == from.run);
                match opener.and_then(|host| host.watches.get_mut(&from.token)) {
                    Some(other) => *other = Some(own),
                    None => self.send_end(from.node, own, WatchEnd::Lost),
                }
            }
            AtWatch::End { at, end } => {
                if at.run == run && host.watches.remove(&at.token).is_some() {
                    engine.handle_watch_end(now, at.token, end);
                }
            }
        }
    }

    /// Refuses a connection to a process that does not run, as the kernel does.
    pub(crate) fn refuse_watch(&mut self, node: usize, what: &AtWatch) {
        if let AtWatch::Request { from, .. } = what {
            self.send_end(node, *from, WatchEnd::Declined);
        }
    }

    /// Sends the end of a connection. If it does not arrive, TCP keepalive ends the connection.
    fn send_end(&mut self, from: usize, to: WatchSocket, end: WatchEnd) {
        match self.network.aside(|it| it.stream(self.now, from, to.node, 0, false)) {
            Some(delay) => self.post_end(delay, to, end),
            None => self.post_end(limits::WATCH_KEEPALIVE, to, WatchEnd::Lost),
        }
    }

    fn post_end(&mut self, delay: Duration, at: WatchSocket, end: WatchEnd) {
        self.post(self.now + delay, at.node, Arrival::Watch(AtWatch::End { at, end }));
    }
}
