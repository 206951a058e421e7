//! What the two deciders of the lead share: voters and a store.

use std::sync::Arc;
use std::time::Duration;

use crate::api::error::{Error, ErrorCode, Result};
use crate::api::level::LogLevel;
use crate::api::text::shown;
use crate::api::validity::TermQuality;
use crate::context::Context;
use crate::ids::Ticket;
use crate::limits::TERMS_PER_MILLI;
use crate::membership::members::{Member, MemberId};
use crate::output::Notice;
use crate::time::Time;

/// Time within which a successor must lead.
pub(super) const SUCCESSOR_TIMEOUT: Duration = Duration::from_secs(3);
/// Time for which a node keeps the lead after a transfer, although its application does not wait for
/// leadership and that of another node does. A failed transfer to such a node is retried after it.
pub(super) const TRANSFER_PAUSE: Duration = Duration::from_secs(30);
/// Maximum difference between a received term and the highest known one: 139 years of the wall
/// clock. It is this large because a machine without a battery-backed clock starts in 1970 or at
/// its build date, and must follow the leader too.
pub(super) const MAX_TERM_JUMP: u64 = TERMS_PER_MILLI << 42;

/// A source of the cluster's lease. Leadership, jobs and exclusive work ask through this interface.
pub(crate) trait Decider {
    /// Returns the short id and the term of the leader that the application knows.
    fn reported(&self) -> Option<(u32, u64)>;
    /// Returns the short id and the term of the node that assigns work.
    fn assigning(&self) -> Option<(u32, u64)>;
    /// Returns the term if this node may assign work at this moment.
    fn work_tenure(&self, now: Time) -> Option<u64>;
    /// Checks that the lead can be transferred to `node`, and returns whether that is this node.
    fn is_own_successor(&self, ctx: &Context, node: &str) -> Result<bool>;

    /// Returns the name and the term of the leader that the application knows.
    fn leader(&self, ctx: &Context) -> Option<(Arc<str>, u64)> {
        self.reported().map(|(short_id, term)| (ctx.members.name_of(short_id), term))
    }

    /// Returns the member that workers ask, and its term.
    fn assigner(&self, ctx: &Context) -> Option<(MemberId, u64)> {
        let (short_id, term) = self.assigning()?;
        Some((ctx.members.by_short_id(short_id)?, term))
    }
}

/// A token, and until when the decider guarantees it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct GrantedLease {
    pub(crate) token: u64,
    pub(crate) until: Time,
    pub(crate) quality: TermQuality,
}

/// The grants, renewals and losses of the lead that a decider has yet to pass to the holds.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct LeaseChanges(pub(super) Vec<Option<GrantedLease>>);

impl LeaseChanges {
    /// Reports the lease to the application, and records it for the holds.
    pub(super) fn report(&mut self, ctx: &mut Context, lease: Option<GrantedLease>) {
        ctx.notices
            .push_back(Notice::Lease(lease.map(|lease| (lease.token, lease.until, lease.quality))));
        self.0.push(lease);
    }
}

struct ResignCall {
    ticket: Ticket,
    /// The short id of the member that the application has chosen.
    successor: Option<u32>,
    deadline: Time,
}

/// The call of the application that waits for the release of the lead, or for its successor.
#[derive(Default)]
pub(super) struct PendingResignation(Option<ResignCall>);

impl PendingResignation {
    /// Begins the wait. Without a successor, it ends at `until` at the latest. Returns false if the successor is
    /// this node, which then keeps the lead.
    pub(super) fn begin(
        &mut self,
        ctx: &mut Context,
        now: Time,
        ticket: Ticket,
        successor: Option<u32>,
        until: Time,
    ) -> bool {
        if successor == Some(ctx.short_id()) {
            report_resigned(ctx, ticket, true);
            return false;
        }
        let deadline = if successor.is_some() { now + SUCCESSOR_TIMEOUT } else { until };
        self.0 = Some(ResignCall { ticket, successor, deadline });
        true
    }

    pub(super) fn deadline(&self) -> Time {
        self.0.as_ref().map_or(Time::NEVER, |call| call.deadline)
    }

    /// Ends the wait, because the member with the short id `leader` leads. 0 means that nobody does. A
    /// transfer has succeeded only if that member is its successor.
    pub(super) fn on_leader(&mut self, ctx: &mut Context, leader: u32) {
        if let Some(ResignCall { ticket, successor, .. }) = self.0.take() {
            report_resigned(ctx, ticket, successor.is_none_or(|short_id| short_id == leader));
        }
    }

    /// Ends the wait unless it is for a successor.
    pub(super) fn on_released(&mut self, ctx: &mut Context) {
        if self.0.as_ref().is_some_and(|call| call.successor.is_none()) {
            self.on_leader(ctx, 0);
        }
    }

    pub(super) fn expire(&mut self, ctx: &mut Context, now: Time) {
        if now >= self.deadline() {
            self.on_leader(ctx, 0);
        }
    }
}

/// Completes the application's call to resign or transfer. `done` is whether it has succeeded.
pub(super) fn report_resigned(ctx: &mut Context, ticket: Ticket, done: bool) {
    ctx.notices.push_back(Notice::Resigned { ticket: ticket.0, done });
}

pub(super) fn log_end(ctx: &mut Context, level: LogLevel, term: u64, why: &str) {
    ctx.log(level, format!("{}: stopped leading (term {term}): {why}", ctx.name()));
}

/// Returns the lowest term that a new leader may use at `now`. A clock beyond the year 2109 does not count: terms never
/// fall, and jobs cannot use such a term.
pub(super) const fn clock_term(ctx: &Context, now: Time) -> u64 {
    let term = ctx.wall_millis(now).saturating_mul(TERMS_PER_MILLI);
    if term < MAX_TERM_JUMP { term } else { 0 }
}

/// Returns the member that the application names as its successor.
pub(super) fn find_successor<'a>(ctx: &'a Context, node: &str) -> Result<(MemberId, &'a Member)> {
    let found = ctx.members.find(node).and_then(|id| Some((id, ctx.members.get(id)?)));
    found.ok_or_else(|| {
        Error::new(
            ErrorCode::UnknownNode,
            format!("no node has the name or address {}", shown(node)),
        )
    })
}

/// Returns the error for a successor that cannot lead. `more` continues the list of conditions.
pub(super) fn cannot_lead(node: &str, more: &str) -> Error {
    Error::invalid(format!("{node:?} cannot lead now: it must be alive and eligible{more}"))
}

pub(super) fn not_leader() -> Error {
    Error::not_leader("this node does not lead; nothing was changed")
}
