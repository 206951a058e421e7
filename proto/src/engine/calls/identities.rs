//! What the driver has learned from certificates.

use std::net::SocketAddr;
use std::sync::Arc;

use crate::engine::Engine;
use crate::ids::ConnectionId;
use crate::time::Time;

impl Engine {
    /// Sets the identity in this node's certificate. Call it before the first packet. A node without keys then
    /// accepts the frames of groups only together with an identity.
    pub fn set_own_identity(&mut self, identity: Arc<str>) {
        if !self.is_sealed() {
            self.membership.ctx.identities.enable(identity);
        }
    }

    /// Sets the ids of the trusted authorities, by which the users of one arbiter tell their clusters apart.
    pub fn set_authorities(&mut self, ids: Vec<u16>) {
        self.membership.ctx.identities.authorities = ids;
    }

    /// Returns whether a peer with this identity may carry the connection of a group. Call it before the first frame,
    /// and close the connection if it returns false.
    pub fn bind_group_connection(&mut self, token: u64, identity: Option<&Arc<str>>) -> bool {
        let ctx = &mut self.membership.ctx;
        // A closed connection delivers nothing.
        let channel = self.messaging.groups.channel_of(ConnectionId(token));
        channel.is_none_or(|(channel, _)| {
            ctx.identities.bind(&ctx.members, channel.peer().member, identity)
        })
    }

    /// Does what [`handle_tunneled`](Self::handle_tunneled) does, for a tunnel whose peer may have a certificate.
    pub fn handle_tunneled_from(
        &mut self,
        now: Time,
        from: SocketAddr,
        identity: Option<&Arc<str>>,
        packet: &[u8],
    ) {
        self.membership.ctx.identities.tunnel = identity.cloned();
        self.handle_tunneled(now, from, packet);
        self.membership.ctx.identities.tunnel = None;
    }
}
