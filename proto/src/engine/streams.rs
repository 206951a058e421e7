//! TCP exchanges: passes each request and each response to its layer.

use std::net::SocketAddr;

use super::Engine;
use crate::membership::sync::first_message;
use crate::messaging::transport::is_opening;
use crate::output::{StreamFailure, TcpProbeResult};
use crate::secure::Greeting;
use crate::time::Time;
use crate::wire::{DecodeError, Message};

impl Engine {
    /// Responds to a TCP request that was read to its end. Returns `None` if the connection is to be
    /// closed without a response.
    pub fn serve_stream(&mut self, now: Time, from: SocketAddr, request: &[u8]) -> Option<Vec<u8>> {
        // With keys, the driver consumes the greeting. One that arrives here comes from a peer that
        // encrypts, although this node does not.
        if Greeting::is_one(request) {
            self.membership.reject_packet(now, from, DecodeError::Sealed);
            return None;
        }
        let first = first_message(request, self.membership.ctx.cluster_tag);
        if matches!(first, Some(Message::DirectStream { .. })) {
            return self.serve_message_stream(now, request);
        }
        if matches!(first, Some(Message::ReportAsk { .. })) {
            return self.coordination.serve_work_report(&mut self.membership, now, request);
        }
        if matches!(first, Some(Message::ClaimRows { .. })) {
            return self.coordination.serve_claims(&mut self.membership, now, request);
        }
        if is_opening(first.as_ref()) {
            return None; // `accept_group_connection` has refused it
        }
        let asker = first.as_ref().and_then(Message::sender);
        self.with_layers(|membership, layers| {
            membership.serve_exchange(layers, now, from, asker, request)
        })
    }

    /// Handles the end of the TCP exchange with this token.
    pub fn handle_stream(&mut self, now: Time, token: u64, answer: Result<Vec<u8>, StreamFailure>) {
        // Each component returns whether the token is one of its own. Table exchanges come last.
        if self.messaging.unicast.on_stream_ended(&mut self.membership.ctx, now, token, &answer) {
            return;
        }
        if self.messaging.on_roles_stream(
            &mut self.membership,
            &mut self.coordination.work,
            now,
            token,
            &answer,
        ) || self.coordination.on_work_report_stream(&mut self.membership, now, token, &answer)
        {
            return;
        }
        if self.with_claims(now, |claims, ctx| {
            claims.on_stream(ctx, now, token, answer.as_deref().ok())
        }) {
            return;
        }
        self.with_layers(|membership, layers| membership.end_exchange(layers, now, token, answer));
    }

    /// Handles the result of the TCP probe with this token.
    pub fn handle_tcp_probe(&mut self, now: Time, token: u64, answer: TcpProbeResult) {
        self.with_layers(|membership, layers| membership.end_tcp_probe(layers, now, token, answer));
        if let Some(maps) = self.maps.as_mut().filter(|_| answer == TcpProbeResult::Refused) {
            maps.on_refused_probe(&mut self.membership.ctx, now, token);
        }
    }
}
