//! A full member table. The node that rejects a member logs it, and tells the rejected node by a flag
//! in the messages of table exchanges. Otherwise that node would list the others, and never learn why
//! they do not list it.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use super::Membership;
use super::members::SELF;
use crate::support::token_bucket::WarningLimit;
use crate::time::Time;
use crate::wire::MemberRecord;

/// Flag of SYNC_REQUEST and SYNC_RESPONSE: the sender's table has no capacity for the receiver.
pub(super) const TABLE_FULL: u8 = 2;
/// Minimum interval between two warnings that another node rejects this one.
const WARNING_INTERVAL: Duration = Duration::from_secs(60);

/// What was logged about full tables.
#[derive(Default)]
pub(super) struct FullTable {
    /// The warning about a rejected member.
    warning: WarningLimit,
    /// When another node last rejected this one, and the reason.
    refusal: Option<(Time, Arc<str>)>,
}

impl Membership {
    /// Returns whether the table is full, and has no DEAD or LEFT member to evict.
    fn has_no_room(&self) -> bool {
        let members = &self.ctx.members;
        members.len() >= self.ctx.settings.max_members as usize
            && members.iter().all(|(id, member)| id == SELF || member.is_healthy())
    }

    /// Warns that a new member was rejected, because the table is full.
    pub(super) fn warn_of_full_table(&mut self, now: Time, refused: &MemberRecord) {
        if !self.full_table.warning.take(now) {
            return;
        }
        let text = format!(
            "the member table is full with max_members = {}, so {} at {} is refused: raise max_members \
             on all nodes",
            self.ctx.settings.max_members, refused.identity.name, refused.address
        );
        self.ctx.warn(text);
    }

    /// Returns [`TABLE_FULL`] if the full table has just rejected the node with the short id `asker`,
    /// and otherwise 0.
    pub(super) fn full_flag_for(&self, asker: Option<u32>) -> u8 {
        let is_refused = asker.is_some_and(|asker| self.ctx.members.by_short_id(asker).is_none());
        if is_refused && self.has_no_room() { TABLE_FULL } else { 0 }
    }

    /// Returns [`TABLE_FULL`] if the full table would reject the unknown node at an address, and
    /// otherwise 0.
    pub(super) fn full_flag_at(&self, address: SocketAddr) -> u8 {
        let is_unknown = self.ctx.members.by_address(address).is_none();
        if is_unknown && self.has_no_room() { TABLE_FULL } else { 0 }
    }

    /// Warns, at most once a minute, if the flags of a table exchange show that its sender rejects
    /// this node.
    pub(super) fn note_full_flag(&mut self, now: Time, speaker: u32, from: SocketAddr, flags: u8) {
        if flags & TABLE_FULL == 0 || speaker == self.ctx.short_id() {
            return;
        }
        let last = self.full_table.refusal.as_ref().map(|(at, _)| *at);
        if last.is_some_and(|at| now.since(at) < WARNING_INTERVAL) {
            return;
        }
        let member = self.ctx.members.with_short_id(speaker);
        let name =
            member.map_or_else(|| from.ip().to_string(), |member| member.identity.name.to_string());
        let reason = format!(
            "{name} refuses this node because its member table is full: raise max_members on all nodes"
        );
        self.ctx.warn(format!("{reason}. Until then it does not list this node"));
        self.full_table.refusal = Some((now, reason.into()));
    }

    /// Returns when another node last rejected this one, because its table was full, and the reason as text.
    pub(crate) fn refusal(&self) -> Option<(Time, Arc<str>)> {
        self.full_table.refusal.clone()
    }
}
