//! Explains why a key or a job has no worker.

use std::sync::Arc;

use crate::api::work::{Idle, IdleReason, WorkerState};
use crate::coordination::work::are_too_many_lists;
use crate::coordination::work::assignment::SLOTS;
use crate::support::paged::PagedSet;
use crate::wire::report::{Assigning, Permit, Share};

/// Number of members that a reason names.
const NAMED_MEMBERS: usize = 3;
/// The only slot of a job.
const JOB_SLOT: usize = 0;

/// What the survey has from the leader about one group or job.
#[derive(Clone, Copy)]
pub(super) enum LeaderFacts<'a> {
    None,
    Silent(&'a str),
    Answered(&'a str, &'a Assigning),
}

/// A list of keys, and the members that have it.
pub(super) struct KeyListUsers<'a> {
    pub(super) digest: u64,
    pub(super) hashes: &'a [u64],
    pub(super) members: Vec<(&'a Arc<str>, &'a Share)>,
}

/// Everything that can keep the keys of a group from a worker.
pub(super) struct GroupFacts<'a> {
    leader: LeaderFacts<'a>,
    key_lists: Vec<KeyListUsers<'a>>,
    /// Members of the group that did not respond.
    unanswered: Vec<&'a Arc<str>>,
    /// Whether any member shares the keys exclusively.
    is_exclusive: bool,
    /// The reason for all keys if members share them in both ways.
    mixed: Option<Idle>,
}

impl<'a> GroupFacts<'a> {
    /// Collects the facts, and checks whether the members share the keys in both ways.
    pub(super) fn new(
        leader: LeaderFacts<'a>,
        key_lists: Vec<KeyListUsers<'a>>,
        unanswered: Vec<&'a Arc<str>>,
    ) -> Self {
        let members = || key_lists.iter().flat_map(|list| &list.members);
        let names_sharing = |is_exclusive| {
            let members = members().filter(|(_, share)| share.is_exclusive == is_exclusive);
            members.map(|(name, _)| name.as_ref()).collect::<Vec<&str>>()
        };
        let (shared, exclusive) = (names_sharing(false), names_sharing(true));
        let mixed = (!shared.is_empty() && !exclusive.is_empty()).then(|| {
            let (shared, exclusive) = (join_first(&shared), join_first(&exclusive));
            let text = format!(
                "the group uses `share` on {shared} and `share_exclusively` on {exclusive}"
            );
            idle(IdleReason::Mixed, text)
        });
        let is_exclusive = !exclusive.is_empty();
        Self { leader, key_lists, unanswered, is_exclusive, mixed }
    }

    /// Returns the members that list the key with this hash.
    fn members_with(&self, hash: u64) -> impl Iterator<Item = &(&'a Arc<str>, &'a Share)> {
        let key_lists =
            self.key_lists.iter().filter(move |list| list.hashes.binary_search(&hash).is_ok());
        key_lists.flat_map(|list| &list.members)
    }

    /// Returns the first member that lists a key.
    pub(super) fn member_with(&self, hash: u64) -> Arc<str> {
        self.members_with(hash).next().map(|(name, _)| Arc::clone(name)).unwrap_or_default()
    }

    /// Returns why no member has reported the key with this hash as its own.
    pub(super) fn explain(&self, hash: u64) -> Idle {
        let slot = (hash % u64::from(SLOTS)) as usize;
        let is_unanswered = |name: &str| self.unanswered.iter().any(|other| other.as_ref() == name);
        if let Some(reason) = blocked(self.leader, slot, &is_unanswered) {
            return reason;
        }
        let ready =
            || self.members_with(hash).filter(|(_, share)| share.state == WorkerState::Ready);
        // An exclusive worker could take the key, so the cause is that the leader has not given it to that
        // worker.
        if ready().any(|(_, share)| share.is_exclusive) {
            let reason = unassigned(self.leader).or_else(|| self.mixed.clone());
            return reason.or_else(|| self.misplaced(hash, slot)).unwrap_or_else(moving);
        }
        if !self.unanswered.is_empty() && !self.is_exclusive {
            // The leader has no permits for `share`, so any member that did not respond may have the key.
            let names: Vec<&str> = self.unanswered.iter().map(|name| name.as_ref()).collect();
            return unknown(&names);
        }
        if ready().next().is_none() {
            return unable(
                self.members_with(hash).map(|(name, share)| (name.as_ref(), share.state)),
            );
        }
        let count = self.key_lists.len();
        let lists = are_too_many_lists(count).then(|| {
            idle(
                IdleReason::Lists,
                format!("the members have {count} different lists, too many to compare"),
            )
        });
        self.mixed.clone().or(lists).unwrap_or_else(moving)
    }

    /// Returns the reason if the slot of a key is with a worker that does not list the key.
    fn misplaced(&self, hash: u64, slot: usize) -> Option<Idle> {
        let count = self.key_lists.len();
        if count <= 1 {
            return None;
        }
        let lists_it =
            |permit: &&Permit| self.members_with(hash).any(|(name, _)| **name == permit.member);
        let member = &permits(self.leader, slot).find(|permit| !lists_it(permit))?.member;
        let text = format!(
            "the members have {count} different lists, and {member} has its hash slot but does not list it"
        );
        Some(idle(IdleReason::Lists, text))
    }
}

/// Returns why none of the candidates has reported a job as its own.
pub(super) fn explain_job(leader: LeaderFacts<'_>, unanswered: &PagedSet<Arc<str>>) -> Idle {
    // An expired permit is how the leader reports an orphaned job.
    let has_expired = |permit: &&Permit| permit.silent_millis > 0 && permit.remaining_millis == 0;
    if let Some(Permit { member, silent_millis, .. }) = permits(leader, JOB_SLOT).find(has_expired)
    {
        let text = format!(
            "its last worker {member} was lost {} s ago, and no other member wants it",
            silent_millis / 1000
        );
        return idle(IdleReason::Silent, text);
    }
    let reason = blocked(leader, JOB_SLOT, &|name| unanswered.contains(name));
    reason.or_else(|| unassigned(leader)).unwrap_or_else(moving)
}

/// Returns the permits that cover keys of a slot.
fn permits(leader: LeaderFacts<'_>, slot: usize) -> impl Iterator<Item = &Permit> {
    let all = match leader {
        LeaderFacts::Answered(_, assigning) => &assigning.permits[..],
        LeaderFacts::None | LeaderFacts::Silent(_) => &[],
    };
    all.iter().filter(move |permit| has_slot(&permit.held, slot))
}

fn has_slot(bitmap: &[u8], slot: usize) -> bool {
    bitmap.get(slot / 8).is_some_and(|byte| byte >> (slot % 8) & 1 == 1)
}

/// Returns the reason if the holder of a slot is silent, is stopping, or did not respond.
fn blocked(
    leader: LeaderFacts<'_>,
    slot: usize,
    is_unanswered: &dyn Fn(&str) -> bool,
) -> Option<Idle> {
    permits(leader, slot).find_map(|permit| {
        let Permit { member, silent_millis, remaining_millis, stopping, .. } = permit;
        if *silent_millis > 0 {
            let (silent, remaining) = (seconds(*silent_millis), seconds(*remaining_millis));
            let text =
                format!("{member} has been silent for {silent}; its permit expires in {remaining}");
            Some(idle(IdleReason::Silent, text))
        } else if has_slot(stopping, slot) {
            Some(idle(
                IdleReason::Stopping,
                format!("its last worker {member} is still stopping it"),
            ))
        } else {
            is_unanswered(member).then(|| unknown(&[member]))
        }
    })
}

/// Returns the reason if no leader assigns work at the moment.
fn unassigned(leader: LeaderFacts<'_>) -> Option<Idle> {
    match leader {
        LeaderFacts::None => Some(idle(IdleReason::NoLeader, "the cluster has no leader")),
        LeaderFacts::Silent(name) => {
            Some(idle(IdleReason::Unknown, format!("the leader {name} did not answer")))
        }
        LeaderFacts::Answered(_, Assigning { wait_millis: 0, .. }) => None,
        LeaderFacts::Answered(name, Assigning { wait_millis, .. }) => {
            let wait = seconds(*wait_millis);
            let text =
                format!("the leader {name} waits up to {wait} for the permits of its predecessor");
            Some(idle(IdleReason::NewLeader, text))
        }
    }
}

/// Returns the reason if none of the members that list a key can work.
fn unable<'a>(members: impl Iterator<Item = (&'a str, WorkerState)>) -> Idle {
    let describe = |(name, state)| match state {
        WorkerState::Hung => format!("{name} hangs"),
        WorkerState::Leaving => format!("{name} gives its work back"),
        WorkerState::Paused | WorkerState::Ready => format!("{name} pauses after a failure"),
    };
    let members: Vec<_> = members.map(describe).collect();
    let members = join_first(&members.iter().map(String::as_str).collect::<Vec<_>>());
    idle(IdleReason::Unable, format!("no process that lists it can work: {members}"))
}

/// Returns the reason if members that may have the work did not respond.
fn unknown(members: &[&str]) -> Idle {
    idle(IdleReason::Unknown, format!("{} did not answer and may work on it", join_first(members)))
}

fn moving() -> Idle {
    idle(IdleReason::Moving, "it is on its way to a worker")
}

fn idle(reason: IdleReason, message: impl Into<Arc<str>>) -> Idle {
    Idle { reason, message: message.into() }
}

/// Joins the first [`NAMED_MEMBERS`] items, and counts the others.
fn join_first(items: &[&str]) -> String {
    match items.split_at_checked(NAMED_MEMBERS) {
        Some((named, others @ [_, ..])) => {
            format!("{} and {} more", named.join(", "), others.len())
        }
        Some(_) | None => items.join(", "),
    }
}

/// Formats a duration, rounded up to a tenth of a second.
fn seconds(millis: u64) -> String {
    let tenths = millis.div_ceil(100);
    format!("{}.{} s", tenths / 10, tenths % 10)
}
