//! The report for operators: whether each voter can vote, which other lists exist, and why no leader
//! can be elected.

use std::sync::Arc;

use super::conflict::is_stopped_by;
use super::io::ElectionConditions;
use super::peers::ListSource;
use super::vote_state::VoteState;
use super::voter_list::healthy_member;
use super::{Election, overlap};
use crate::context::Context;
use crate::membership::members::SELF;
use crate::time::Time;

/// The voters as one node sees them.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct VoterReport {
    /// Number of changes of this node's list at run time.
    pub version: u32,
    /// Number of voters that elect a leader.
    pub needed: usize,
    /// The voters that elect this node's leader.
    pub voters: Vec<VoterStatus>,
    /// The lists of healthy members that differ from this node's.
    pub other_lists: Vec<OtherList>,
    /// Why this node has stopped: a member, both lists and the fix.
    pub conflict: Option<Arc<str>>,
    /// Why no leader can be elected.
    pub obstacle: Option<Obstacle>,
}

/// One voter of this node's list.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct VoterStatus {
    /// Its name.
    pub name: Arc<str>,
    /// Whether it can vote.
    pub state: VoteState,
}

/// A voter list of other members.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct OtherList {
    /// Its voters.
    pub names: Vec<Arc<str>>,
    /// Number of its changes at run time.
    pub version: u32,
    /// The healthy members that have it.
    pub members: Vec<Arc<str>>,
    /// Whether its majorities need not overlap with those of this node's list.
    pub is_unsafe: bool,
    /// Whether it stops this node, because a majority of it may be voting.
    pub blocks: bool,
}

/// Why no leader can be elected.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Obstacle {
    /// The cause.
    pub cause: String,
    /// What an operator can do. `None` if the cause ends by itself.
    pub fix: Option<String>,
}

impl Election {
    /// Returns the state of the voter with this name, as far as this node knows it.
    fn state_of(
        &self,
        ctx: &Context,
        now: Time,
        local: ElectionConditions,
        name: &str,
    ) -> VoteState {
        let Some((id, member)) = healthy_member(ctx, name) else { return VoteState::Unreachable };
        let own = &self.node.peers.own;
        let peer = self.node.peers.get(ctx, id);
        match peer.and_then(|peer| peer.published.as_ref()) {
            _ if id == SELF => self.node.own_state(now, local),
            None if peer.is_none_or(ListSource::is_awaited) => VoteState::NotAskedYet,
            // It has never responded. Its record still shows whether it is a voter by its own list.
            None if member.is_lighthouse => VoteState::Unreported,
            None => VoteState::OtherList,
            Some(published) if published.list.version != own.version => VoteState::AdoptingList,
            Some(published) if published.list.electors != own.electors => VoteState::OtherList,
            Some(published) if published.list.configuration != own.configuration => {
                VoteState::OtherSettings
            }
            Some(published) => published.state,
        }
    }

    /// Returns the voters as this node sees them.
    pub(crate) fn report(
        &self,
        ctx: &Context,
        now: Time,
        local: ElectionConditions,
    ) -> VoterReport {
        let status = |name: &Arc<str>| VoterStatus {
            name: Arc::clone(name),
            state: self.state_of(ctx, now, local, name),
        };
        let voters: Vec<_> = self.voters.names.iter().map(status).collect();
        VoterReport {
            version: self.voters.version,
            needed: self.voters.quorum(),
            other_lists: self.other_lists(ctx),
            conflict: self.node.conflicts.description().cloned(),
            obstacle: self.obstacle(ctx, &voters),
            voters,
        }
    }

    /// Returns the lists of other members that differ from this node's. Lists of other versions are left
    /// out, because they differ only until a change has reached all members.
    fn other_lists(&self, ctx: &Context) -> Vec<OtherList> {
        let own = &self.node.peers.own;
        let mut lists: Vec<OtherList> = Vec::new();
        for (member, published) in self.node.peers.published(ctx) {
            let list = &published.list;
            let name = Arc::clone(&member.identity.name);
            if list.version != own.version || list.names == own.names {
                continue;
            }
            if let Some(known) = lists.iter_mut().find(|known| known.names == list.names) {
                known.members.push(name);
                continue;
            }
            let blocks = is_stopped_by(ctx, &self.node.peers, list);
            lists.push(OtherList {
                names: list.names.clone(),
                version: list.version,
                members: vec![name],
                is_unsafe: blocks || overlap::is_unsafe(&own.names, &list.names),
                blocks,
            });
        }
        lists.iter_mut().for_each(|list| list.members.sort_unstable());
        lists
    }

    /// Returns why no leader can be elected, or `None` if one can.
    fn obstacle(&self, ctx: &Context, voters: &[VoterStatus]) -> Option<Obstacle> {
        let conflicts = &self.node.conflicts;
        if let Some(conflict) = conflicts.description().filter(|_| conflicts.is_stopped()) {
            // `find_conflict` separates the cause from the fix with a semicolon.
            let (cause, fix) = conflict.split_once("; ")?;
            return Some(Obstacle { cause: cause.to_owned(), fix: Some(fix.to_owned()) });
        }
        let may_elect = |state: VoteState| {
            state.can_vote() || matches!(state, VoteState::CopyingClaims | VoteState::NotAskedYet)
                // A conflict that has not stopped this node's election concerns only claims.
                || state == VoteState::ListConflict && conflicts.description().is_some()
        };
        let unable: Vec<_> = voters.iter().filter(|voter| !may_elect(voter.state)).collect();
        let able = voters.len() - unable.len();
        let needed = self.voters.quorum();
        if able >= needed {
            return self.candidates.iter(ctx).next().is_none().then(|| Obstacle {
                cause: "no healthy member may lead".to_owned(),
                fix: Some("set leader_eligible to true on at least one node".to_owned()),
            });
        }
        let reasons = unable.iter().map(|voter| format!("{} {}", voter.name, voter.state.reason()));
        let reasons = reasons.collect::<Vec<_>>().join("; ");
        let cause =
            format!("{able} of {} voters can vote, {needed} needed: {reasons}", voters.len());
        let mut fixes: Vec<_> = unable.iter().filter_map(|voter| voter.state.fix()).collect();
        // An operator must act only if the voters that need no fix are no majority.
        let is_lasting = voters.len() - fixes.len() < needed;
        fixes.sort_unstable();
        fixes.dedup();
        Some(Obstacle { cause, fix: is_lasting.then(|| fixes.join("; ")) })
    }
}
