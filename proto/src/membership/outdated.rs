//! Keeps nodes of other than consecutive [releases](crate::release) out of the cluster.
//!
//! Such a node gets no table, and its own is ignored. If it is listed already, as beside a member that admits it, it
//! stays a member and is reported. The exchanges of 0.6.0 look like those of 0.7.0, so such a node is only reported,
//! once its tag shows its version.
//!
//! The connection of such a node is closed without a response, so that it cannot conclude that it is the first member.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use super::Membership;
use super::name_conflict::{NEWCOMER, is_young};
use crate::release::{RELEASE, is_compatible};
use crate::support::token_bucket::WarningLimit;
use crate::time::Time;
use crate::wire::{Identity, Message, Record, first_packet};

/// Flag of SYNC_REQUEST and SYNC_RESPONSE that every version from 0.6.0 on sets.
pub(super) const IS_SUPPORTED: u8 = 8;
/// Number of rejected processes that a node remembers. An earlier one is rejected again at its next exchange.
pub(super) const REMEMBERED: usize = 64;
/// Time for which a rejected process is reported after its last exchange, unless it is a member.
const REPORTED_FOR: Duration = Duration::from_secs(120);

struct RejectedNode {
    short_id: u32,
    reason: Arc<str>,
    at: Time,
}

#[derive(Default)]
pub(super) struct OutdatedNodes {
    /// The latest one is first.
    rejected: VecDeque<RejectedNode>,
    /// Whether this node has had an exchange with a node that is neither outdated nor new.
    has_supported_peer: bool,
    /// Why this node must close.
    reason_to_close: Option<Arc<str>>,
    warnings: WarningLimit,
}

impl OutdatedNodes {
    pub(super) fn len(&self) -> usize {
        self.rejected.len()
    }

    pub(super) fn contains(&self, identity: &Identity) -> bool {
        self.rejected.iter().any(|node| node.short_id == identity.short_id())
    }
}

impl Membership {
    /// Examines one side of a table exchange with the node at `address`. Returns whether that node is outdated.
    pub(super) fn rejects_version(&mut self, now: Time, address: SocketAddr, table: &[u8]) -> bool {
        let Ok(packet) = first_packet(table, self.ctx.cluster_tag) else { return false };
        let (Message::SyncRequest { from, flags, release }
        | Message::SyncResponse { from, flags, release }) = packet.message
        else {
            return false;
        };
        let is_supported = flags & IS_SUPPORTED != 0 && is_compatible(release);
        if is_supported && self.outdated.has_supported_peer {
            return false;
        }
        let sender = packet.records.map_while(Result::ok).find_map(|record| {
            let (Record::Member(member) | Record::Newcomer(member)) = record else { return None };
            Some(member.identity).filter(|identity| identity.short_id() == from)
        });
        if is_supported {
            // Nodes that start together are no running cluster. A generation is the time of a start.
            let age =
                |sender: Identity| self.ctx.wall_millis(now).saturating_sub(sender.generation);
            self.outdated.has_supported_peer = from != self.ctx.short_id()
                && sender.is_some_and(|sender| Duration::from_millis(age(sender)) >= NEWCOMER);
            return false;
        }
        self.reject_outdated(now, address, from, sender, release);
        true
    }

    /// Remembers the outdated node with the short id `from`. This node then closes if it is new, and otherwise warns.
    fn reject_outdated(
        &mut self,
        now: Time,
        address: SocketAddr,
        from: u32,
        sender: Option<Identity>,
        release: u8,
    ) {
        let name = sender.map_or_else(
            || format!("the node at {}", address.ip()),
            |sender| sender.name.to_string(),
        );
        let reason: Arc<str> = match release > RELEASE {
            true => format!("{name} runs version 0.{release}, and this node 0.{RELEASE}: upgrade all nodes by one release at a time"),
            false => format!("{name} runs a version before 0.6.0: upgrade all nodes to 0.6.0 first"),
        }
        .into();
        let OutdatedNodes { rejected, has_supported_peer, reason_to_close, warnings } =
            &mut self.outdated;
        rejected.retain(|node| node.short_id != from);
        rejected.truncate(REMEMBERED - 1);
        rejected.push_front(RejectedNode { short_id: from, reason: Arc::clone(&reason), at: now });
        // A new node would otherwise form a second cluster beside the one that it was meant to join. Any other node
        // keeps running, so that an outdated one cannot end a working cluster.
        if !*has_supported_peer && is_young(&self.ctx, now) {
            *reason_to_close = Some(reason);
        } else if warnings.take(now) {
            self.ctx.warn(&*reason);
        }
    }

    /// Returns why this node must close, once.
    pub(crate) const fn take_reason_to_close(&mut self) -> Option<Arc<str>> {
        self.outdated.reason_to_close.take()
    }

    /// Describes an outdated node that is a member, or was rejected recently.
    pub(crate) fn outdated_node(&self, now: Time) -> Option<Arc<str>> {
        let is_present = |node: &&RejectedNode| {
            now.since(node.at) < REPORTED_FOR || self.ctx.is_healthy(node.short_id)
        };
        let rejected = self.outdated.rejected.iter().find(is_present);
        rejected.map(|node| Arc::clone(&node.reason)).or_else(|| {
            let mut members = self.ctx.members.healthy_others();
            let (_, member) = members.find(|(_, member)| member.tags.groups().is_outdated())?;
            let name = &member.identity.name;
            Some(format!("{name} runs version 0.6.0, with which groups do not work: upgrade it to 0.7.0 first").into())
        })
    }
}
