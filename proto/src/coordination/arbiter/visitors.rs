//! Nodes of the cluster that reach the store, but not the holder of its record. They leave a mark in the
//! record, by which the holder reports them or passes the lead on.
//! Exclusion does not depend on anything here.
//!
//! A visitor rewrites the record with the same entry and the field `visitor`. The holder repeats
//! that mark for a lease, in which no other is added unless it asks for more.
//!
//! - A holder without members whose application does not wait for the lead states `yields`. It
//!   releases the record to a visitor that does wait.
//! - A leader without members also states `alone`. A visitor with exclusive keys then asks for the
//!   lead if it has members, or if the holder has no keys. It does not take the lead from an
//!   application that waits for it, unless its own waits too.
//! - A node without peers marks the record only to ask for the lead.

use std::sync::Arc;
use std::time::Duration;

use super::record::{LeaderRecord, Visitor};
use crate::context::Context;
use crate::time::Time;

/// Number of leases for which a mark is reported. Its node renews it after about one.
const REPORTED_LEASES: u32 = 3;

/// Returns whether this node, which shares exclusive keys, is a better leader than a holder without members.
/// That holder never finds the same in return, so the lead does not alternate.
fn does_more_work(ctx: &Context, record: &LeaderRecord) -> bool {
    let others = || ctx.members.healthy_others().map(|(_, member)| member.candidacy);
    let is_larger = others().next().is_some();
    let is_wanted_elsewhere =
        record.yields == Some(false) || others().any(|other| other.seeks && other.eligible);
    record.alone_with_keys.is_some_and(|has_keys| is_larger || !has_keys)
        && (ctx.me().candidacy.seeks || !is_wanted_elsewhere)
}

#[derive(Default)]
pub(super) struct Visitors {
    /// The last mark of another node, and when it was read.
    mark: Option<(Visitor, Time)>,
    /// Earliest time at which this node marks the record again.
    next_mark: Time,
}

impl Visitors {
    /// Handles the mark in a record whose holder is this node or a member.
    pub(super) fn on_mark(&mut self, now: Time, lease: Duration, mark: &Visitor) {
        // The holder's own repetition of a mark must not renew it.
        if self.repeated(now, lease) != Some(mark) {
            self.mark = Some((mark.clone(), now));
        }
    }

    pub(super) fn expire(&mut self, ctx: &Context, now: Time, lease: Duration) {
        self.mark.take_if(|(mark, read_at)| {
            now > *read_at + lease * REPORTED_LEASES || ctx.is_healthy(mark.short_id)
        });
    }

    /// Returns the mark that the holder repeats, for one lease, so that further visitors do not
    /// disturb its renewals.
    pub(super) fn repeated(&self, now: Time, lease: Duration) -> Option<&Visitor> {
        self.mark.as_ref().filter(|(_, read_at)| now < *read_at + lease).map(|(mark, _)| mark)
    }

    /// Returns the label of a visitor that should be a member.
    pub(super) fn unreachable(&self) -> Option<&str> {
        self.mark.as_ref().filter(|(mark, _)| mark.has_peers).map(|(mark, _)| &*mark.label)
    }

    /// Returns the mark of a visitor that has asked for the lead, once.
    pub(super) fn take_seeker(&mut self) -> Option<&Visitor> {
        let (mark, _) = self.mark.as_mut()?;
        std::mem::take(&mut mark.seeks).then_some(mark)
    }

    /// Returns the mark that this node should add to the record of a holder that it cannot reach, if any.
    pub(super) fn new_mark(
        &mut self,
        ctx: &Context,
        now: Time,
        record: &LeaderRecord,
        shares_keys: bool,
        (label, has_peers): (Arc<str>, bool),
    ) -> Option<Visitor> {
        // Only a record that version 0.2.0 has stored lacks `yields`, and no holder would read a mark there.
        let is_awaited = record.yields? && ctx.me().candidacy.seeks;
        let needs_keys = shares_keys && does_more_work(ctx, record);
        let seeks = (is_awaited || needs_keys) && ctx.settings.leader_eligible;
        // Each mark costs the holder a conflict, so it replaces another one only to ask for the lead.
        // A visitor with peers also marks a record without asking, so that the holder reports it.
        let is_news = match &record.visitor {
            Some(mark) => seeks && !mark.seeks,
            None => seeks || has_peers,
        };
        (is_news && now >= self.next_mark).then(|| {
            self.next_mark = now + ctx.lease() / 5;
            Visitor { label, short_id: ctx.short_id(), has_peers, seeks, needs_keys }
        })
    }
}
