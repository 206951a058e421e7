//! What a node knows about another caller that has a vote, and whether that vote will be returned.

use std::time::Duration;

use crate::context::Context;
use crate::coordination::node_of;
use crate::limits;
use crate::membership::members::Member;
use crate::support::sorted::SortedMap;
use crate::time::Time;
use crate::wire::{Bid, ClaimAnswer};

/// Time for which a caller must have been absent before a call gives up on its vote. Its last report has
/// arrived by then.
const ABSENT_FOR: Duration = Duration::from_secs(2);

/// The process of a caller. The order is that of the chance that it reports its outcome.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Rival {
    /// It has exited, is no member, or has been unreachable for [`limits::CLAIM_SETTLEMENT`].
    Gone,
    /// It has vanished with its host, or is cut off. In the second case it can still fail and return its votes.
    Unreachable,
    Running,
}

impl Rival {
    pub(super) fn of(ctx: &Context, now: Time, bid: Bid) -> Self {
        match member_of(ctx, bid).filter(|member| !member.has_exited()) {
            Some(member) if member.is_healthy() => Self::Running,
            Some(member) if now.since(member.since) < limits::CLAIM_SETTLEMENT => Self::Unreachable,
            Some(_) | None => Self::Gone,
        }
    }
}

/// Returns the member that has made a bid.
pub(super) fn member_of(ctx: &Context, bid: Bid) -> Option<&Member> {
    ctx.members.with_short_id(node_of(bid.caller))
}

/// A keeper's vote for a caller that is not running.
#[derive(Clone, Copy)]
struct OrphanedVote {
    bid: Bid,
    rival: Rival,
    /// When the call first found the caller in that state.
    since: Time,
}

/// The votes that have been withheld from a call for [`ABSENT_FOR`].
#[derive(Default)]
pub(super) struct Withheld {
    /// Number of votes that nobody will return.
    pub(super) abandoned: usize,
    /// The bid of each vote for an unreachable caller.
    pub(super) stranded: Vec<Bid>,
}

/// The orphaned votes that one call has met, by the short id of the keeper. They outlast its attempts.
#[derive(Default)]
pub(super) struct Orphans(SortedMap<u32, OrphanedVote>);

impl Orphans {
    /// Takes the recent response of each keeper, if it has one.
    pub(super) fn update(
        &mut self,
        ctx: &Context,
        now: Time,
        answers: impl Iterator<Item = (u32, Option<ClaimAnswer>)>,
    ) -> Withheld {
        let (earlier, mut withheld) = (std::mem::take(&mut self.0), Withheld::default());
        for (keeper, answer) in answers {
            let last = earlier.get(&keeper).copied();
            let bid = match (answer, last) {
                (Some(ClaimAnswer::Held(bid)), _) => bid,
                // A lost response does not restart the wait.
                (None, Some(last)) => {
                    self.0.insert(keeper, last);
                    continue;
                }
                (Some(_) | None, _) => continue,
            };
            let rival = Rival::of(ctx, now, bid);
            let last = last.filter(|last| last.bid == bid && last.rival == rival);
            let since = last.map_or(now, |last| last.since);
            match rival {
                Rival::Running => continue,
                _ if now.since(since) < ABSENT_FOR => {}
                Rival::Unreachable => withheld.stranded.push(bid),
                Rival::Gone => withheld.abandoned += 1,
            }
            self.0.insert(keeper, OrphanedVote { bid, rival, since });
        }
        withheld
    }
}
