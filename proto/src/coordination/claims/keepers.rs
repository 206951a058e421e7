//! Which members keep a claim: the voters, or without voters a few members chosen by a hash.

use std::cmp::Reverse;
use std::sync::Arc;

use crate::context::Context;
use crate::coordination::election::rules::majority;
use crate::hash;
use crate::membership::members::{Member, MemberId, SELF};
use crate::support::compact_sort::CompactSort;
use crate::time::{Time, from_millis};
use crate::wire::{ClaimKey, Status};

/// Number of members that keep a claim if there are no voters, besides its caller.
const KEEPERS: usize = 3;
/// Tags that mark a member as short-lived. `seafoam once` sets the second one.
const SHORT_LIVED: [&str; 2] = ["seafoam.short_lived", "seafoam.once"];
/// Without voters: number of probe intervals after its start in which a node only looks for other
/// members. They respond to a multicast announcement within one interval.
pub(super) const SEARCH_INTERVALS: u32 = 2;
/// Replaces [`SEARCH_INTERVALS`] while a node with seeds has found no member. The seeds may be
/// starting too.
const SEED_SEARCH_INTERVALS: u32 = 8;

/// The voters of the list, of all datacenters.
#[derive(Default)]
pub(super) struct Voters {
    /// Empty if there is no list, or `fallback` is set.
    pub(super) names: Vec<Arc<str>>,
    /// Digest of the names and the version; 0 if there are no voters.
    pub(super) digest: u64,
    /// Version of the list, or `None` before it was read.
    pub(super) version: Option<u32>,
    pub(super) includes_self: bool,
    /// Whether this node still has the list after a restart.
    pub(super) is_stored: bool,
    /// When this process started. It knows neither the members nor its own votes from before. Without voters,
    /// the end of a wait for its name counts as a start.
    pub(super) started: Time,
    /// Why this node must not decide with the list now: other voters may decide without it.
    pub(super) conflict: Option<Arc<str>>,
    /// Why this node cannot know yet whether other members exist.
    pub(super) unreached_seeds: Option<Arc<str>>,
    /// Why it cannot rule out that a process of this machine stores claims that no member has.
    pub(super) unseen_keeper: Option<Arc<str>>,
    /// Whether a voter of this node's configured list has a list without this node.
    pub(super) is_unlisted_by_voter: bool,
}

impl Voters {
    pub(super) fn of(ctx: &Context, version: u32, started: Time) -> Self {
        let entries = ctx.settings.lighthouse_entries();
        if entries.is_empty() || ctx.settings.fallback {
            return Self { version: Some(version), started, ..Self::default() };
        }
        let names: Vec<Arc<str>> = entries.iter().map(|entry| entry.name.as_str().into()).collect();
        let title = format!("claims {version}");
        let texts = std::iter::once(&*title).chain(names.iter().map(AsRef::as_ref));
        Self {
            digest: hash::configuration(texts).max(1),
            includes_self: names.contains(&ctx.name()),
            names,
            version: Some(version),
            started,
            is_stored: true,
            ..Self::default()
        }
    }

    pub(super) const fn exist(&self) -> bool {
        self.digest != 0
    }

    pub(super) fn majority(&self) -> usize {
        majority(self.names.len())
    }

    /// Returns the voters that are in the member table, with any status.
    pub(super) fn members(&self, ctx: &Context) -> impl Iterator<Item = MemberId> {
        self.names.iter().filter_map(|name| ctx.members.by_name(name))
    }

    /// Returns the member table's entries of the voters, with any status.
    pub(super) fn records<'a>(&self, ctx: &'a Context) -> impl Iterator<Item = &'a Member> {
        self.names.iter().filter_map(|name| ctx.members.with_name(name))
    }

    /// Describes the voters that are not in the member table.
    pub(super) fn describe_absent(&self, ctx: &Context) -> impl Iterator<Item = String> {
        let absent = self.names.iter().filter(|name| ctx.members.by_name(name).is_none());
        absent.map(|name| format!("{name} was not found"))
    }

    /// Returns whether so many voters have left that the others are no majority.
    pub(super) fn have_left(&self, ctx: &Context) -> bool {
        let left = self.records(ctx).filter(|voter| voter.status == Status::Left).count();
        self.exist() && self.names.len() - left < self.majority()
    }

    /// Returns the sorted short ids of the voters of other lists, if this node is the only voter of its own.
    pub(super) fn successors(&self, ctx: &Context) -> Vec<u32> {
        if !self.includes_self || self.names.len() > 1 {
            return Vec::new();
        }
        healthy(ctx, |member| member.is_lighthouse && member.short_id != ctx.short_id())
    }

    /// Returns the members that a caller asks.
    pub(super) fn keepers(&self, ctx: &Context, key: &ClaimKey) -> Vec<MemberId> {
        if self.exist() {
            return self.members(ctx).collect();
        }
        let mut asked = best(key, &candidates(ctx));
        asked.compact_sort();
        let others = asked.into_iter().filter_map(|short_id| ctx.members.by_short_id(short_id));
        others.filter(|id| *id != SELF).chain([SELF]).collect()
    }

    /// Returns the number of votes that a caller needs. Without voters it needs those of all
    /// keepers, so that two callers with different member tables need to share only one.
    pub(super) fn quorum(&self, keepers: usize) -> usize {
        if self.exist() { self.majority() } else { keepers }
    }

    /// Returns the members that a proposer asks.
    pub(super) fn register_keepers<'a>(
        &self,
        ctx: &'a Context,
        key: &ClaimKey,
    ) -> RegisterKeepers<'a> {
        let keepers: Vec<_> = if self.exist() {
            self.records(ctx).collect()
        } else {
            let best = best(key, &candidates(ctx)).into_iter();
            best.filter_map(|short_id| ctx.members.with_short_id(short_id)).collect()
        };
        RegisterKeepers { quorum: self.quorum(keepers.len()).max(1), keepers }
    }

    /// Returns a digest of the voter list and the voters' processes. A voter that has restarted without a disk
    /// may have lost a promise, and would then accept the outdated proposals of several nodes in a row.
    pub(super) fn processes(&self, ctx: &Context) -> u64 {
        self.records(ctx)
            .fold(self.digest, |digest, member| digest.rotate_left(7) ^ u64::from(member.short_id))
    }

    /// Returns why this node cannot know which members decide, if there is a reason.
    pub(super) fn obstacle(&self, ctx: &Context, now: Time) -> Option<&str> {
        if self.conflict.is_some() || self.exist() {
            return self.conflict.as_deref();
        }
        // Without voters, a node that does not know the members yet would be its own quorum.
        let lacks_seeds = !ctx.settings.initial_hosts.is_empty() && ctx.members.len() == 1;
        let intervals = if lacks_seeds { SEED_SEARCH_INTERVALS } else { SEARCH_INTERVALS };
        let interval = from_millis(ctx.settings.heartbeat_millis);
        let is_new = now < self.started + interval * intervals;
        self.unreached_seeds
            .as_deref()
            .or(is_new.then_some("this node still looks for other members"))
            .or(self.unseen_keeper.as_deref())
    }

    /// Returns whether this node is a keeper, and all keepers have started after a time of the wall
    /// clock. Without a disk, they then know what happened at that time only if others have passed it on.
    pub(super) fn have_started_after(&self, ctx: &Context, wall_millis: u64) -> bool {
        let is_later = |member: &Member| member.identity.generation > wall_millis;
        if self.exist() {
            return self.includes_self && self.records(ctx).all(is_later);
        }
        let is_short = ctx.members.get(SELF).is_some_and(is_short_lived);
        !is_short && healthy(ctx, |member| !is_later(member)).is_empty()
    }

    /// Returns whether this node can be a keeper for a caller whose voters have this digest.
    pub(super) fn is_keeper_with(&self, voters: u64) -> bool {
        let is_listed = !self.exist() || self.includes_self;
        voters == self.digest && is_listed && self.conflict.is_none()
    }
}

/// The keepers of a register, and the number of them that a round needs.
pub(super) struct RegisterKeepers<'a> {
    pub(super) keepers: Vec<&'a Member>,
    pub(super) quorum: usize,
}

/// Returns the sorted short ids of the members among which the keepers are chosen if there are no
/// voters: the healthy ones, without the short-lived ones unless there are no others.
pub(super) fn candidates(ctx: &Context) -> Vec<u32> {
    candidates_without(ctx, &[])
}

/// Returns the [`candidates`] as they would be without some members.
pub(super) fn candidates_without(ctx: &Context, excluded: &[u32]) -> Vec<u32> {
    let is_included = |member: &Member| !excluded.contains(&member.short_id);
    let staying = healthy(ctx, |member| is_included(member) && !is_short_lived(member));
    if staying.is_empty() { healthy(ctx, is_included) } else { staying }
}

fn is_short_lived(member: &Member) -> bool {
    SHORT_LIVED.iter().any(|tag| member.tags.map().contains_key(*tag))
}

/// Returns the sorted short ids of the selected healthy members, including this node unless it has
/// left.
pub(super) fn healthy(ctx: &Context, is_selected: impl Fn(&Member) -> bool) -> Vec<u32> {
    let healthy =
        ctx.members.iter().filter(|(_, member)| member.is_healthy() && is_selected(member));
    let mut short_ids: Vec<u32> = healthy.map(|(_, member)| member.short_id).collect();
    short_ids.compact_sort();
    short_ids
}

/// Returns the keepers of a claim among some members.
pub(super) fn best(key: &ClaimKey, short_ids: &[u32]) -> Vec<u32> {
    highest(key, short_ids, KEEPERS)
}

/// Returns the `count` members with the highest scores for a claim (rendezvous hashing).
pub(super) fn highest(key: &ClaimKey, short_ids: &[u32], count: usize) -> Vec<u32> {
    let mut ranked: Vec<_> = short_ids.iter().map(|id| (Reverse(score(key, *id)), *id)).collect();
    if ranked.len() > count {
        ranked.select_nth_unstable(count);
        ranked.truncate(count);
    }
    ranked.into_iter().map(|(_, short_id)| short_id).collect()
}

/// The finalizer of SplitMix64. Both inputs are hashes already, and a change of the members scores
/// every row, so a cryptographic hash would cost too much.
fn score(key: &ClaimKey, short_id: u32) -> u64 {
    let mut mixed = u128::from_le_bytes(*key) as u64 ^ u64::from(short_id);
    mixed = (mixed ^ mixed >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    mixed = (mixed ^ mixed >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
    mixed ^ mixed >> 31
}
