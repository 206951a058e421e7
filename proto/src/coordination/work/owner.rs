//! The members of a group to which requests about a key should go.

use std::cell::RefCell;

use super::Work;
use super::group::GroupKeys;
use crate::api::error::{Error, Result};
use crate::context::Context;
use crate::ids::GroupId;
use crate::membership::members::{MemberId, SELF};
use crate::membership::owners::{Key, Placement};
use crate::membership::roles::{GroupMember, Role};

/// The placement of a group as of the last lookup.
pub(super) type LastPlacement = RefCell<Option<GroupPlacement>>;

/// What a placement depends on: the revision of the other members, and this node's role if it can own keys.
type Inputs = (u64, Option<Role>);

/// The members of a group, as a lookup sees them.
pub(crate) struct Roster<'a> {
    pub(crate) group: GroupId,
    /// Changes whenever `others` does.
    pub(crate) revision: u64,
    /// Whether this node reads, and does not leave.
    pub(crate) can_own: bool,
    pub(crate) others: &'a dyn Fn() -> Vec<GroupMember>,
}

pub(super) struct GroupPlacement {
    inputs: Inputs,
    placement: Placement,
    /// The id of each candidate, and the digest of its list of keys.
    members: Vec<(MemberId, Option<u32>)>,
    do_lists_differ: bool,
    has_exclusive_worker: bool,
}

impl Work {
    /// Returns the first `count` owners of a key. The first is the worker that `share` chooses.
    ///
    /// # Errors
    /// `conflict` if a member works exclusively: only the leader has that assignment.
    pub(crate) fn owners(
        &self,
        ctx: &Context,
        roster: &Roster<'_>,
        key: &[u8],
        count: usize,
    ) -> Result<Vec<MemberId>> {
        let Some(work) = self.group(roster.group) else { return Ok(Vec::new()) };
        let inputs = (roster.revision, roster.can_own.then(|| work.role()));
        let mut last = work.last_placement.borrow_mut();
        let outdated = last.take_if(|last| last.inputs != inputs);
        let current = last
            .get_or_insert_with(|| GroupPlacement::new(ctx, &(roster.others)(), inputs, outdated));
        if current.has_exclusive_worker {
            return Err(assigned_by_leader(&work.name));
        }
        let key = Key::new(key);
        let lists_key = |index: usize| {
            let list = current.members.get(index).and_then(|(_, list)| *list);
            list.is_none_or(|digest| may_list(work, digest, key))
        };
        let mut owners = current.placement.owners(key, count, Some(&self.tables));
        if current.do_lists_differ && !owners.iter().copied().all(lists_key) {
            let listing = current.placement.choose(key, count, &lists_key);
            // A key that no worker lists still has an owner.
            if !listing.is_empty() {
                owners = listing;
            }
        }
        Ok(owners.into_iter().filter_map(|index| Some(current.members.get(index)?.0)).collect())
    }
}

impl GroupPlacement {
    fn new(ctx: &Context, others: &[GroupMember], inputs: Inputs, outdated: Option<Self>) -> Self {
        let own = inputs.1.map(|role| (SELF, role));
        let readers = others.iter().filter(|member| member.can_own);
        let readers: Vec<_> = readers.map(|member| (member.id, member.role)).chain(own).collect();
        let mut candidates: Vec<_> = candidates(&readers)
            .filter_map(|(id, weight, list)| Some((ctx.members.get(id)?, weight, (id, list))))
            .collect();
        candidates.sort_unstable_by(|one, other| one.0.identity.name.cmp(&other.0.identity.name));
        let described = candidates
            .iter()
            .map(|(member, weight, _)| (&member.identity.name, *weight, member.datacenter));
        let placement = Placement::new(described);
        // Most changes of a member leave the candidates as they are, and their table stays valid.
        let earlier = outdated.map(|outdated| outdated.placement).filter(|old| *old == placement);
        let members: Vec<_> = candidates.into_iter().map(|(.., member)| member).collect();
        Self {
            inputs,
            placement: earlier.unwrap_or(placement),
            do_lists_differ: members.iter().zip(members.iter().skip(1)).any(|(a, b)| a.1 != b.1),
            members,
            has_exclusive_worker: readers.iter().any(|(_, role)| role.is_exclusive),
        }
    }
}

/// Returns the members that own keys, each with its weight and the digest of its list: the workers of `share`, or
/// all readers if there are none.
fn candidates(readers: &[(MemberId, Role)]) -> impl Iterator<Item = (MemberId, u8, Option<u32>)> {
    let has = |is_wanted: fn(Role) -> bool| readers.iter().any(|(_, role)| is_wanted(*role));
    let weight_of: fn(Role) -> u8 = if has(Role::works) {
        // Workers that have begun keep the keys of those that are coming.
        |role| if role.has_begun { role.weight } else { 0 }
    } else if has(|role| role.weight > 0 || (role.hangs() && role.reader_weight.is_none())) {
        // If all workers hang, a member that shares nothing must not stand in for them.
        |role| role.weight
    } else {
        |role| role.reader_weight.unwrap_or(1)
    };
    let weighted = readers.iter().map(move |(id, role)| (*id, weight_of(*role), role.list));
    weighted.filter(|(_, weight, _)| *weight > 0)
}

/// Returns whether the list with this digest has the key, or is unknown.
fn may_list(work: &GroupKeys, digest: u32, key: Key<'_>) -> bool {
    match &work.sharing {
        Some(sharing) if sharing.lists.digest() == digest => sharing.has_key(key.bytes),
        Some(_) | None => work.known_lists().has_hash(digest, key.hash).unwrap_or(true),
    }
}

fn assigned_by_leader(group: &str) -> Error {
    Error::conflict(format!(
        "the group {group:?} shares keys exclusively, so owner cannot compute their workers: let each \
         worker announce its keys, and look them up with presence"
    ))
}
