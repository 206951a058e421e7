//! Stops this node while the voters of another list may decide without its own (see [`overlap`]).

use std::sync::Arc;

use super::io::ElectionIo;
use super::overlap::{self, ListInUse};
use super::peers::{ListSource, PeerList, Peers};
use super::rules::majority;
use super::vote_state::VoteState;
use super::voter_list::healthy_member;
use crate::api::level::LogLevel;
use crate::context::Context;
use crate::membership::members::SELF;
use crate::time::Time;

/// Another voter list that stops this node.
struct Conflict {
    /// Names a member, both lists and the fix.
    text: Arc<str>,
    /// False if the other list elects the leader of another scope. Then only claims stop.
    stops_election: bool,
    /// When the last lease of the other list has expired. `Time::NEVER` while that list may decide.
    ends: Time,
}

/// What the voters of a list decide. The two have different voters if each datacenter elects a leader.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Decision {
    Leader,
    Claims,
}

impl Decision {
    fn voters(self, list: &PeerList) -> &[Arc<str>] {
        match self {
            Self::Leader => &list.electors,
            Self::Claims => &list.names,
        }
    }
}

/// Returns whether a voter in this state will not vote while the conflict lasts. One that has just started
/// learns of the conflict before its silence ends.
const fn has_stopped(state: VoteState) -> bool {
    use VoteState::{Leaving, ListConflict, NameInDoubt, Silent};
    matches!(state, ListConflict | Silent | NameInDoubt | Leaving)
}

/// The reasons for which this node must not decide with its list.
#[derive(Default)]
pub(crate) struct Conflicts {
    conflict: Option<Conflict>,
    /// Set while the list of a voter that is not in this node's list is still unknown.
    unknown_list: Option<Arc<str>>,
    /// Whether so many voters have another configured list that this node can record nothing.
    pub(crate) is_list_rejected: bool,
}

impl Conflicts {
    /// Returns the description of the conflict, if there is one.
    pub(super) fn description(&self) -> Option<&Arc<str>> {
        self.conflict.as_ref().map(|conflict| &conflict.text)
    }

    /// Returns whether this node must neither vote nor lead because of another list.
    pub(crate) fn is_stopped(&self) -> bool {
        self.conflict.as_ref().is_some_and(|conflict| conflict.stops_election)
    }

    /// Returns why this node must not decide claims now.
    pub(crate) fn claims_obstacle(&self) -> Option<&Arc<str>> {
        self.description().or(self.unknown_list.as_ref())
    }

    /// Begins or ends the conflict, according to the lists that healthy members have published.
    pub(super) fn check_lists(&mut self, io: &mut ElectionIo<'_>, peers: &mut Peers) {
        self.unknown_list = find_unknown_list(io.ctx, peers);
        self.is_list_rejected = is_list_rejected(io.ctx, peers);
        let was_stopped = self.is_stopped();
        match (find_conflict(io.ctx, peers), &mut self.conflict) {
            (Some(found), before) => {
                if before.is_none() {
                    io.ctx.log(LogLevel::Error, found.text.to_string());
                }
                *before = Some(found);
            }
            (None, Some(conflict)) if io.now < conflict.ends => {
                // The other list may have granted a lease just before it stopped.
                conflict.ends = conflict.ends.min(io.now + io.voters.timing.record);
                peers.next = peers.next.min(conflict.ends);
            }
            (None, Some(_)) => {
                self.conflict = None;
                io.ctx.info("the voter lists no longer conflict");
            }
            (None, None) => {}
        }
        io.effects.stop_changed |= was_stopped != self.is_stopped();
    }
}

/// Returns whether so many voters of this node's configured list have another one that the rest is no
/// majority. Lists of later versions do not count, because nodes adopt them without a restart.
fn is_list_rejected(ctx: &Context, peers: &Peers) -> bool {
    let own = &peers.own;
    let rejecting = peers.published(ctx).filter(|(member, peer)| {
        peer.list.version == 0
            && peer.list.names != own.names
            && own.names.contains(&member.identity.name)
    });
    let dispensable = own.names.len().saturating_sub(majority(own.names.len()));
    own.version == 0 && rejecting.count() > dispensable
}

/// Returns whether this list stops this node.
pub(super) fn is_stopped_by(ctx: &Context, peers: &Peers, other: &PeerList) -> bool {
    blocks(ctx, peers, other, Decision::Leader) || blocks(ctx, peers, other, Decision::Claims)
}

/// Returns whether the voters of `other` could make this decision without those of this node's list.
///
/// A list of another version does not count: the node with the earlier one adopts the later one as soon as
/// the two exchange a message.
fn blocks(ctx: &Context, peers: &Peers, other: &PeerList, decision: Decision) -> bool {
    let own = &*peers.own;
    let is_comparable = |list: &PeerList| {
        list.version == own.version && (decision == Decision::Claims || list.scope == own.scope)
    };
    let own_voters = decision.voters(own);
    let other_voters = decision.voters(other);
    let list_of = |name: &str| {
        let Some((id, member)) = healthy_member(ctx, name) else { return ListInUse::Unknown };
        let generation = member.identity.generation;
        match peers.get(ctx, id).and_then(|peer| peer.published.as_ref()) {
            _ if id == SELF => ListInUse::Own { generation },
            // A voter that has not sent its list may use the other one. A member that is no voter by its own
            // record votes with neither.
            None if member.is_lighthouse => ListInUse::Unknown,
            Some(peer)
                if is_comparable(&peer.list) && decision.voters(&peer.list) == own_voters =>
            {
                ListInUse::Own { generation }
            }
            Some(peer)
                if is_comparable(&peer.list) && decision.voters(&peer.list) == other_voters =>
            {
                ListInUse::Other { generation, has_stopped: has_stopped(peer.state) }
            }
            Some(_) | None => ListInUse::Neither,
        }
    };
    is_comparable(other) && overlap::blocks(own_voters, other_voters, list_of)
}

/// Returns the first list that stops this node. One that stops the election takes precedence over one that
/// stops only claims.
fn find_conflict(ctx: &Context, peers: &Peers) -> Option<Conflict> {
    let own = &peers.own;
    // A list gets no votes unless one of its own voters uses it.
    let others = peers.published(ctx).filter(|(member, peer)| {
        peer.list != *own && peer.list.names.contains(&member.identity.name)
    });
    [Decision::Leader, Decision::Claims].into_iter().find_map(|decision| {
        let (member, peer) =
            others.clone().find(|(_, peer)| blocks(ctx, peers, &peer.list, decision))?;
        let stops_election = decision == Decision::Leader;
        let stopped = if stops_election { "elections and claims" } else { "claims" };
        let text = format!(
            "the voter lists conflict: {} has [{}], and {} has [{}]. Their majorities need not \
             overlap, so {stopped} have stopped; restart the nodes with the same \
             lighthouses, or stop the voters with the wrong list",
            ctx.name(),
            decision.voters(own).join(", "),
            member.identity.name,
            decision.voters(&peer.list).join(", "),
        );
        Some(Conflict { text: text.into(), stops_election, ends: Time::NEVER })
    })
}

/// Returns why claims wait for the list of a voter that is not in this node's. Of two disjoint majorities,
/// at least one has a voter that the other list lacks.
fn find_unknown_list(ctx: &Context, peers: &Peers) -> Option<Arc<str>> {
    let is_due = |peer: &ListSource| peer.published.is_none();
    let mut outsiders =
        ctx.members.healthy_others().filter(|(_, member)| peers.is_outsider(member));
    let unknown = outsiders.find(|(id, _)| peers.get(ctx, *id).is_none_or(is_due));
    unknown.map(|(_, member)| {
        let name = &member.identity.name;
        format!("{name} is a voter of another list, which it has not sent yet").into()
    })
}
