//! Counts the election messages that this node must ignore, and explains them in the log.

use std::net::SocketAddr;
use std::sync::Arc;

use super::io::ElectionIo;
use super::overlap::differ_by_one;
use super::peers::Peers;
use crate::api::level::LogLevel;
use crate::membership::members::MemberId;
use crate::support::token_bucket::WarningLimit;

#[derive(Default)]
pub(crate) struct IgnoredMessages {
    configuration_warnings: WarningLimit,
    address_warnings: WarningLimit,
}

impl IgnoredMessages {
    /// Ignores a message that `sender` sent from another address than its own, and warns about it.
    ///
    /// The sender's host has several addresses, or a device on the way rewrites them. Without the
    /// warning nobody would find out why the node never leads, or why its votes do not count.
    pub(crate) fn on_other_address(
        &mut self,
        io: &mut ElectionIo<'_>,
        sender: MemberId,
        from: SocketAddr,
    ) {
        io.ctx.stats.election_ignored += 1;
        if !self.address_warnings.take(io.now) {
            return;
        }
        let Some(member) = io.ctx.members.get(sender) else { return };
        io.ctx.warn(format!(
            "{} is advertised as {}, but sends from {from}: its election messages are ignored; give all \
             nodes keys, or set its listen_ip to the address that it advertises",
            member.identity.name,
            member.address()
        ));
    }

    /// Ignores a message with the digest of another configuration. Counts it and warns, unless the reason
    /// is a correct change of the list. The sender's list shows that, so this node asks for it first.
    pub(super) fn on_other_configuration(
        &mut self,
        io: &mut ElectionIo<'_>,
        peers: &mut Peers,
        sender: MemberId,
        configuration: u64,
    ) {
        let peer = peers.get(io.ctx, sender);
        let published = peer.and_then(|peer| peer.published.as_ref());
        // Over a link that works one way only, the list never arrives.
        let is_unanswered = published.is_none() && peer.is_some_and(|peer| !peer.is_awaited());
        let list = published.map(|published| Arc::clone(&published.list));
        // A list with another digest than the message is out of date.
        let list = list.filter(|list| list.configuration == configuration);
        let own = Arc::clone(&peers.own);
        let is_safe_change = match &list {
            // The node with the earlier version adopts the later one by itself.
            Some(list) if list.version != own.version => return,
            Some(list) => differ_by_one(&own.electors, &list.electors),
            None if is_unanswered => false,
            None => {
                peers.refresh(io.ctx, io.now, sender);
                return io.rearm();
            }
        };
        io.ctx.stats.election_ignored += u64::from(!is_safe_change);
        if !self.configuration_warnings.take(io.now) {
            return;
        }
        let Some(name) = io.ctx.members.get(sender).map(|member| &member.identity.name) else {
            return;
        };
        let text = match list.filter(|list| list.electors != own.electors) {
            Some(list) => format!(
                "{name} has the voters [{}], and this node has [{}]: the two ignore each other's votes \
                 until all nodes have the same lighthouses",
                list.electors.join(", "),
                own.electors.join(", ")
            ),
            None => format!(
                "{name} takes part in an election with another configuration (lighthouses, leader_scope \
                 or leader_lease_millis): the two nodes ignore each other's votes; give all nodes the same \
                 settings"
            ),
        };
        io.ctx.log(if is_safe_change { LogLevel::Info } else { LogLevel::Warn }, text);
    }
}
