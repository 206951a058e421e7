//! The order of the candidates, and the moment at which this node campaigns.

use std::cmp::Reverse;
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use super::rules::{campaign_delay, rank};
use crate::context::Context;
use crate::hash;
use crate::limits;
use crate::membership::members::{Member, MemberId, SELF};
use crate::time::Time;
use crate::wire::{NO_DATACENTER, Status};

/// Maximum random delay before a campaign. Candidates that campaign at the same moment reject each
/// other.
const JITTER_MICROS: u64 = 50_000;
/// Number of candidates that a voter informs when a leader gives up its lease.
const INFORMED_CANDIDATES: usize = 3;

/// How the settings rank a member for the lead and for jobs; the lowest value comes first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Preference {
    priority: Reverse<u8>,
    /// The position of its datacenter in `prefer_datacenters`.
    position: usize,
}

/// Returns the rank of a member by its `leader_priority`, and by `prefer_datacenters` of this node.
pub(crate) fn preference(ctx: &Context, member: &Member) -> Preference {
    let preferred = &ctx.settings.prefer_datacenters;
    let position = preferred.iter().position(|number| *number == member.datacenter);
    Preference {
        priority: Reverse(member.candidacy.priority),
        position: position.unwrap_or(preferred.len()),
    }
}

/// Sort key of a candidate; the lowest one campaigns first. The fields are compared in this order.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct CandidateKey {
    /// Whether its application waits for leadership.
    seeks: Reverse<bool>,
    preference: Preference,
    /// Its score of rendezvous hashing, which gives different clusters different leaders.
    score: Reverse<u64>,
    name: Arc<str>,
}

/// Returns the key by which a member is ordered among the candidates.
pub(crate) fn candidate_key(ctx: &Context, member: &Member) -> CandidateKey {
    let name = Arc::clone(&member.identity.name);
    CandidateKey {
        seeks: Reverse(member.candidacy.seeks),
        preference: preference(ctx, member),
        score: Reverse(hash::score(ctx.settings.cluster_name.as_bytes(), &name)),
        name,
    }
}

/// A process whose exit a custodian has reported, until the failure detector has noticed it too. It is
/// no candidate, and its late Accept messages are ignored. Safety does not depend on this.
struct ExitedProcess {
    short_id: u32,
    until: Time,
}

/// The members that may lead.
pub(super) struct Candidates {
    scope: u8,
    exited: VecDeque<ExitedProcess>,
}

impl Candidates {
    pub(super) const fn new(scope: u8) -> Self {
        Self { scope, exited: VecDeque::new() }
    }

    pub(super) fn has_exited(&self, short_id: u32) -> bool {
        self.exited.iter().any(|process| process.short_id == short_id)
    }

    pub(super) fn forget_old_exits(&mut self, now: Time) {
        self.exited.retain(|process| now < process.until);
    }

    /// Remembers until this time that a process has exited. If the list is full, drops the oldest entry.
    pub(super) fn note_exit(&mut self, short_id: u32, until: Time) {
        if self.has_exited(short_id) {
            return;
        }
        if self.exited.len() >= limits::WILLS {
            self.exited.pop_front();
        }
        self.exited.push_back(ExitedProcess { short_id, until });
    }

    /// Returns the eligible ALIVE members of the scope, which can include this node.
    pub(super) fn iter<'a>(
        &'a self,
        ctx: &'a Context,
    ) -> impl Iterator<Item = (MemberId, &'a Member)> + use<'a> {
        let scope = self.scope;
        ctx.members.iter().filter(move |(_, member)| {
            let in_scope = scope == NO_DATACENTER || member.datacenter == scope;
            let is_alive = member.status == Status::Alive && !self.has_exited(member.short_id);
            in_scope && is_alive && member.candidacy.eligible
        })
    }

    /// Returns the number of candidates that campaign before this node.
    pub(super) fn own_rank(&self, ctx: &Context) -> usize {
        let Some(me) = ctx.members.existing(SELF) else { return 0 };
        rank(&candidate_key(ctx, me), self.iter(ctx).map(|(_, member)| candidate_key(ctx, member)))
    }

    /// Returns the first candidates other than `except`, which are informed of a free lease.
    pub(super) fn first_except(&self, ctx: &Context, except: MemberId) -> Vec<MemberId> {
        let mut all: Vec<_> = self
            .iter(ctx)
            .filter(|(id, _)| *id != except)
            .map(|(id, member)| (candidate_key(ctx, member), id))
            .collect();
        all.sort_unstable();
        all.into_iter().take(INFORMED_CANDIDATES).map(|(_, id)| id).collect()
    }

    /// Returns the candidates that campaign first, which may include this node.
    pub(super) fn first_in_line(&self, ctx: &Context) -> Vec<MemberId> {
        let mut first = self.first_except(ctx, SELF);
        if self.own_rank(ctx) < INFORMED_CANDIDATES {
            first.push(SELF);
        }
        first
    }

    /// Returns the first candidate whose application waits for leadership. A node that joined less than
    /// one lease ago does not count, because it may not be valid yet.
    pub(super) fn first_waiting(
        &self,
        ctx: &Context,
        now: Time,
        is_electable: impl Fn(MemberId) -> bool,
    ) -> Option<Arc<str>> {
        let lease = ctx.lease();
        let others = self.iter(ctx).filter(|(id, member)| {
            *id != SELF && member.candidacy.seeks && now.since(member.healthy_since) >= lease
        });
        let electable = others.filter(|(id, _)| is_electable(*id));
        let first = electable.min_by_key(|(_, member)| candidate_key(ctx, member));
        first.map(|(_, member)| Arc::clone(&member.identity.name))
    }

    /// Returns the time for which this node lets earlier candidates campaign for a free lease.
    pub(super) fn own_delay(&self, ctx: &mut Context, lease: Duration) -> Duration {
        campaign_delay(self.own_rank(ctx), lease) + Duration::from_micros(ctx.below(JITTER_MICROS))
    }
}
