//! Packets and connections of membership: the calls of the driver.

use std::net::SocketAddr;

use crate::engine::Engine;
use crate::membership::exit_marks::ExitMark;
use crate::membership::sync::first_message;
use crate::output::WatchEnd;
use crate::time::Time;
use crate::wire::Message;

impl Engine {
    /// Returns whether this process has recently run too late to judge other members.
    pub fn is_overloaded(&self, now: Time) -> bool {
        self.membership.ctx.is_overloaded(now)
    }

    /// Returns the next mark that the driver must look for.
    ///
    /// The driver pulls these after it has passed in all waiting datagrams, so that the last messages of a member
    /// precede its death. Until then, all requests for one mark merge into one lookup.
    pub fn poll_exit_mark(&mut self) -> Option<ExitMark> {
        self.membership.poll_exit_mark()
    }

    /// Handles whether a mark exists. The driver reports nothing if the kernel has returned an error.
    pub fn handle_exit_mark(&mut self, now: Time, mark: ExitMark, exists: bool) {
        self.with_layers(|membership, layers| {
            membership.handle_exit_mark(layers, now, mark, exists);
        });
    }

    /// Sends an announcement immediately, because the host has a new interface or another address.
    pub fn announce_again(&mut self, now: Time) {
        self.membership.announce_again(now);
    }

    /// Handles a received multicast announcement.
    pub fn handle_announcement(&mut self, now: Time, from: SocketAddr, bytes: &[u8]) {
        self.membership.handle_announcement(&mut self.coordination, now, from, bytes);
    }

    /// Handles a received datagram. Datagrams that are malformed or useless are dropped and
    /// counted.
    pub fn handle_datagram(&mut self, now: Time, from: SocketAddr, bytes: &[u8]) {
        self.with_layers(|membership, layers| membership.handle_datagram(layers, now, from, bytes));
    }

    /// Handles a packet from the tunnel with the node at `from`. With keys, the driver has authenticated it.
    pub fn handle_tunneled(&mut self, now: Time, from: SocketAddr, packet: &[u8]) {
        self.with_layers(|membership, layers| {
            membership.handle_tunneled(layers, now, from, packet);
        });
    }

    /// Handles an accepted connection. Returns whether the driver should wait for the peer to close
    /// it.
    ///
    /// The kernel of a paused process accepts a connection, and so does a proxy whose upstream
    /// process has ended; only the proxy closes it soon afterwards. Until
    /// [`handle_tcp_probe`](Self::handle_tcp_probe) reports the result, the member counts as
    /// paused.
    pub fn tcp_probe_accepted(&mut self, now: Time, token: u64) -> bool {
        self.with_layers(|membership, layers| membership.tcp_probe_accepted(layers, now, token))
    }

    /// Returns whether the first sequence of frames on a connection opens a watch connection. Pass
    /// such a request to [`accept_watch`](Self::accept_watch).
    #[must_use]
    pub fn is_watch_request(&self, request: &[u8]) -> bool {
        matches!(
            first_message(request, self.membership.ctx.cluster_tag),
            Some(Message::WatchOpen { .. })
        )
    }

    /// Returns the id of an incoming watch connection, or `None` if the driver must close it as for
    /// [`WatchAction::Close`](crate::WatchAction::Close). Of two members, the nearer one on the ring keeps its
    /// connection.
    pub fn accept_watch(&mut self, request: &[u8]) -> Option<u64> {
        self.membership.accept_watch(request)
    }

    /// Handles the end of a watch connection.
    pub fn handle_watch_end(&mut self, now: Time, token: u64, end: WatchEnd) {
        self.with_layers(|membership, layers| membership.handle_watch_end(layers, now, token, end));
    }

    /// Returns the mark of this node. The driver takes it before the first packet, and keeps it until after the last
    /// one.
    pub fn enable_exit_marks(&mut self) -> ExitMark {
        self.membership.enable_exit_marks()
    }
}
