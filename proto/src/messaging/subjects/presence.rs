//! The presence entries of all members, and the changes that the application watches.
//!
//! Lists, new watches and the removal of a member's entries visit the table in [slices](Slice).

use std::collections::BTreeMap;
use std::sync::Arc;

use super::pattern::{Pattern, PatternSet, check_subject};
use super::slice::Slice;
use crate::api::error::{Error, Result, invalid};
use crate::api::node::Node;
use crate::limits::{PRESENCE_KEY_BYTES, PRESENCE_VALUE_BYTES};
use crate::membership::members::MemberId;
use crate::support::invariant::Invariant;
use crate::support::sorted::SortedMap;

/// Identifies an entry among those of one member.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct EntryName {
    pub(crate) subject: Arc<str>,
    pub(crate) key: Arc<str>,
}

impl EntryName {
    pub(super) fn new(subject: &str, key: &str) -> Result<Self> {
        check_subject(subject)?;
        if (1..=PRESENCE_KEY_BYTES).contains(&key.len()) && !key.contains(char::is_control) {
            return Ok(Self { subject: subject.into(), key: key.into() });
        }
        let shown: String = key.chars().take(80).collect();
        let text = format!(
            "the presence key {shown:?} of {} bytes is invalid: it takes 1 to {PRESENCE_KEY_BYTES} bytes \
             without control characters",
            key.len()
        );
        Err(invalid(text))
    }
}

pub(super) fn checked_value(value: &[u8]) -> Result<Arc<[u8]>> {
    if value.len() <= PRESENCE_VALUE_BYTES {
        return Ok(value.into());
    }
    let text = format!(
        "the presence value has {} bytes, and the limit is {PRESENCE_VALUE_BYTES}",
        value.len()
    );
    Err(Error::too_large(text))
}

/// An entry that exists, or that was removed.
pub(crate) struct PresenceChange {
    pub(crate) member: MemberId,
    /// Set if the member has left the group. The member table may no longer have it.
    pub(crate) former: Option<Arc<Node>>,
    pub(crate) name: EntryName,
    pub(crate) value: Arc<[u8]>,
    pub(crate) joined: bool,
}

/// The place of an entry in the table, which is sorted as lists are. The default precedes all entries.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct PresencePosition {
    name: EntryName,
    member_name: Arc<str>,
}

/// Identifies a [`PresenceSnapshot`]. Later ones have higher ids.
pub(super) type SnapshotId = u64;

/// The entries that a member has set since one of its snapshots began, and before the next one.
struct PresenceSnapshot {
    member: MemberId,
    member_name: Arc<str>,
    former: Option<Arc<Node>>,
    entries: usize,
    /// Whether the entries only wait for their removal. Lists and new watches omit them.
    is_obsolete: bool,
}

impl PresenceSnapshot {
    fn change(
        &self,
        position: &PresencePosition,
        value: &Arc<[u8]>,
        joined: bool,
    ) -> PresenceChange {
        let (name, value) = (position.name.clone(), Arc::clone(value));
        PresenceChange { member: self.member, former: self.former.clone(), name, value, joined }
    }
}

#[derive(Clone)]
struct StoredEntry {
    value: Arc<[u8]>,
    snapshot: SnapshotId,
}

#[derive(Default)]
pub(super) struct Presence {
    entries: BTreeMap<PresencePosition, StoredEntry>,
    snapshots: SortedMap<SnapshotId, PresenceSnapshot>,
    last_snapshot: SnapshotId,
    /// Number of entries of obsolete snapshots, and where the search for them continues.
    obsolete: usize,
    next_swept: PresencePosition,
    watched: PatternSet,
    /// The watches that have not reported all existing entries. Each applies only before its position.
    new_watches: BTreeMap<Box<str>, PresencePosition>,
    /// Changes of watched entries. The group takes them after each input.
    pub(super) changes: Vec<PresenceChange>,
}

/// Changes of the table.
impl Presence {
    pub(super) fn begin_snapshot(&mut self, member: MemberId, name: &Arc<str>) -> SnapshotId {
        self.snapshots.retain(|_, earlier| earlier.member != member || earlier.entries > 0);
        self.last_snapshot += 1;
        let member_name = Arc::clone(name);
        let snapshot =
            PresenceSnapshot { member, member_name, former: None, entries: 0, is_obsolete: false };
        self.snapshots.insert(self.last_snapshot, snapshot);
        self.last_snapshot
    }

    /// Begins to remove the entries of a member that are older than a snapshot. `former` is the member if it has left.
    pub(super) fn remove_before(
        &mut self,
        member: MemberId,
        end: SnapshotId,
        former: Option<&Arc<Node>>,
    ) {
        self.snapshots.retain(|id, snapshot| {
            // A snapshot with `former` belongs to an earlier holder of this id, and keeps that
            // node.
            if snapshot.member != member || snapshot.former.is_some() || *id >= end {
                return true;
            }
            snapshot.former = former.cloned();
            if !std::mem::replace(&mut snapshot.is_obsolete, true) {
                self.obsolete += snapshot.entries;
            }
            snapshot.entries > 0
        });
    }

    /// The number of entries of a member, including obsolete ones.
    pub(super) fn count(&self, member: MemberId) -> usize {
        let snapshots = self.snapshots.values().filter(|snapshot| snapshot.member == member);
        snapshots.map(|snapshot| snapshot.entries).sum()
    }

    fn position(&self, snapshot: SnapshotId, name: EntryName) -> Option<PresencePosition> {
        let snapshot = self.snapshots.get(&snapshot).invariant("the snapshot is current")?;
        Some(PresencePosition { name, member_name: Arc::clone(&snapshot.member_name) })
    }

    pub(super) fn contains(&self, snapshot: SnapshotId, name: EntryName) -> bool {
        self.position(snapshot, name).is_some_and(|position| self.entries.contains_key(&position))
    }

    /// Sets an entry. Watches see a change only if the value differs, or if it replaces an obsolete
    /// entry, whose removal they then get first.
    pub(super) fn insert(&mut self, snapshot: SnapshotId, name: EntryName, value: Arc<[u8]>) {
        let Some(position) = self.position(snapshot, name) else { return };
        let (stored, mut has_changed) = (StoredEntry { value, snapshot }, true);
        if let Some(snapshot) = self.snapshots.get_mut(&snapshot) {
            snapshot.entries += 1;
        }
        if let Some(before) = self.entries.insert(position.clone(), stored.clone()) {
            if self.is_obsolete(&before) {
                self.report(&position, &before, false);
            } else {
                has_changed = before.value != stored.value;
            }
            self.count_removal(before.snapshot);
        }
        if has_changed {
            self.report(&position, &stored, true);
        }
    }

    /// Returns whether the entry existed.
    pub(super) fn remove(&mut self, snapshot: SnapshotId, name: EntryName) -> bool {
        self.position(snapshot, name).is_some_and(|position| self.remove_at(&position))
    }

    fn remove_at(&mut self, position: &PresencePosition) -> bool {
        let Some(stored) = self.entries.remove(position) else { return false };
        self.report(position, &stored, false);
        self.count_removal(stored.snapshot);
        true
    }

    fn count_removal(&mut self, id: SnapshotId) {
        let Some(snapshot) = self.snapshots.get_mut(&id).invariant("an entry has a snapshot")
        else {
            return;
        };
        snapshot.entries -= 1;
        self.obsolete -= usize::from(snapshot.is_obsolete);
        if snapshot.is_obsolete && snapshot.entries == 0 {
            self.snapshots.remove(&id);
        }
    }

    fn is_obsolete(&self, stored: &StoredEntry) -> bool {
        self.snapshots.get(&stored.snapshot).is_some_and(|snapshot| snapshot.is_obsolete)
    }

    /// Removes obsolete entries.
    pub(super) fn sweep(&mut self, slice: &mut Slice) {
        while self.obsolete > 0 && !slice.is_used_up() {
            let mut rest = self.entries.range(&self.next_swept..);
            let found = slice.take(&mut rest).filter(|(_, stored)| self.is_obsolete(stored));
            let found: Vec<_> = found.map(|(position, _)| position.clone()).collect();
            self.next_swept = rest.next().map(|(position, _)| position.clone()).unwrap_or_default();
            for position in found {
                self.remove_at(&position);
            }
        }
    }

    pub(super) fn discard(&mut self, slice: &mut Slice) {
        slice.discard(|| self.entries.pop_first());
        self.watched.discard(slice);
    }
}

/// Lists and watches.
impl Presence {
    /// Returns the matching entries of one slice, and the position of the next slice unless this is the last one.
    fn scan(
        &self,
        pattern: Pattern<'_>,
        from: PresencePosition,
        slice: &mut Slice,
    ) -> (Vec<(PresencePosition, StoredEntry)>, Option<PresencePosition>) {
        let prefix = pattern.prefix();
        let name = EntryName { subject: prefix.into(), key: Arc::default() };
        let from = from.max(PresencePosition { name, member_name: Arc::default() });
        let can_match = |subject: &str| match pattern.is_literal() {
            true => subject == prefix,
            false => subject.starts_with(prefix),
        };
        let mut rest = self
            .entries
            .range(from..)
            .take_while(|(position, _)| can_match(&position.name.subject));
        let found =
            slice.take(&mut rest).filter(|(position, _)| pattern.matches(&position.name.subject));
        let found = found.map(|(position, stored)| (position.clone(), stored.clone())).collect();
        (found, rest.next().map(|(position, _)| position.clone()))
    }

    /// Returns the result of [`scan`](Self::scan) as the application sees it, without obsolete
    /// entries.
    pub(super) fn list(
        &self,
        pattern: Pattern<'_>,
        from: PresencePosition,
        slice: &mut Slice,
    ) -> (Vec<PresenceChange>, Option<PresencePosition>) {
        let (found, next) = self.scan(pattern, from, slice);
        let current = found.iter().filter_map(|(position, stored)| {
            let snapshot = self.snapshots.get(&stored.snapshot)?;
            (!snapshot.is_obsolete).then(|| snapshot.change(position, &stored.value, true))
        });
        (current.collect(), next)
    }

    /// Returns whether a watch applies to an entry. A new watch does so only where its listing has
    /// passed, and reports the later entries when it reaches them.
    fn is_watched(&self, position: &PresencePosition) -> bool {
        let mut patterns = self.watched.matching(&position.name.subject);
        patterns.any(|pattern| self.new_watches.get(pattern).is_none_or(|end| position < end))
    }

    fn report(&mut self, position: &PresencePosition, stored: &StoredEntry, joined: bool) {
        if self.is_watched(position)
            && let Some(snapshot) = self.snapshots.get(&stored.snapshot)
        {
            self.changes.push(snapshot.change(position, &stored.value, joined));
        }
    }

    /// Reports the matching entries that were not watched before, and later changes.
    pub(super) fn watch(&mut self, pattern: Pattern<'_>) -> Result<()> {
        if self.watched.insert(pattern)? {
            self.new_watches.insert(pattern.text().into(), PresencePosition::default());
            self.extend_watch(pattern, PresencePosition::default(), &mut Slice::new());
        }
        Ok(())
    }

    pub(super) fn unwatch(&mut self, pattern: Pattern<'_>) {
        self.watched.remove(pattern);
        self.new_watches.remove(pattern.text());
    }

    pub(super) fn unwatch_all(&mut self) {
        (self.watched, self.new_watches) = Default::default();
    }

    /// Reports further existing entries for the new watches.
    pub(super) fn extend_watches(&mut self, slice: &mut Slice) {
        while let Some((text, from)) =
            self.new_watches.first_key_value().filter(|_| !slice.is_used_up())
        {
            let (text, from) = (text.clone(), from.clone());
            let Some(pattern) = Pattern::parse(&text).ok().invariant("a watch is valid") else {
                return;
            };
            self.extend_watch(pattern, from, slice);
        }
    }

    fn extend_watch(&mut self, pattern: Pattern<'_>, from: PresencePosition, slice: &mut Slice) {
        let (found, next) = self.scan(pattern, from, slice);
        let mut unreported = Vec::new();
        for (position, stored) in found {
            if self.is_obsolete(&stored) {
                self.remove_at(&position); // before the watch applies, which would report the removal
            } else if !self.is_watched(&position) {
                unreported.push((position, stored));
            }
        }
        match next {
            Some(next) => self.new_watches.insert(pattern.text().into(), next),
            None => self.new_watches.remove(pattern.text()),
        };
        for (position, stored) in unreported {
            self.report(&position, &stored, true);
        }
    }
}
