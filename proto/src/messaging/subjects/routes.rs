//! The subscriptions of the other members.

use std::collections::BTreeSet;

use super::pattern::{Fingerprint, Shape, Shapes};
use super::slice::Slice;
use crate::limits;
use crate::membership::members::MemberId;
use crate::support::sorted::SortedMap;

/// A fingerprint and the id of its [`Subscriber`]. The fingerprint is taken apart, because its padding would add a half
/// to the memory.
type SubjectRoute = (u64, Shape, u32);

const FIRST: SubjectRoute = (0, Shape(0), 0);

/// The subscriptions of one member since its last snapshot began.
pub(super) struct Subscriber {
    id: u32,
    pub(super) subscriptions: usize,
}

#[derive(Default)]
pub(super) struct Routes {
    entries: BTreeSet<SubjectRoute>,
    shapes: Shapes,
    /// The member of each current subscriber.
    members: SortedMap<u32, MemberId>,
    last_id: u32,
    /// Number of entries of removed subscribers, and where the search for them continues.
    obsolete: usize,
    next_swept: Option<SubjectRoute>,
}

impl Routes {
    pub(super) fn add_subscriber(&mut self, member: MemberId) -> Subscriber {
        self.last_id = self.last_id.wrapping_add(1);
        self.members.insert(self.last_id, member);
        Subscriber { id: self.last_id, subscriptions: 0 }
    }

    /// Ends all subscriptions immediately. [`sweep`](Self::sweep) frees their memory.
    pub(super) fn remove_subscriber(&mut self, subscriber: &Subscriber) {
        self.members.remove(&subscriber.id);
        self.obsolete += subscriber.subscriptions;
    }

    pub(super) fn insert(
        &mut self,
        subscriber: &mut Subscriber,
        Fingerprint { hash, shape }: Fingerprint,
    ) {
        if self.entries.insert((hash, shape, subscriber.id)) {
            self.shapes.add(shape);
            subscriber.subscriptions += 1;
            // Bounds the table if snapshots arrive faster than the timer sweeps.
            if self.obsolete > limits::SUBJECT_PATTERNS
                && subscriber.subscriptions.is_multiple_of(512)
            {
                self.sweep(&mut Slice::new());
            }
        }
    }

    pub(super) fn remove(
        &mut self,
        subscriber: &mut Subscriber,
        Fingerprint { hash, shape }: Fingerprint,
    ) {
        if self.entries.remove(&(hash, shape, subscriber.id)) {
            self.shapes.remove(shape);
            subscriber.subscriptions -= 1;
        }
    }

    /// Deletes entries of removed subscribers.
    pub(super) fn sweep(&mut self, slice: &mut Slice) {
        while self.obsolete > 0 && !slice.is_used_up() {
            let mut rest = self.entries.range(self.next_swept.unwrap_or(FIRST)..).copied();
            let found: Vec<_> =
                slice.take(&mut rest).filter(|(.., id)| !self.members.contains_key(id)).collect();
            self.next_swept = rest.next();
            self.obsolete -= found.len();
            for route @ (_, shape, _) in found {
                self.entries.remove(&route);
                self.shapes.remove(shape);
            }
        }
    }

    pub(super) fn discard(&mut self, slice: &mut Slice) {
        slice.discard(|| self.entries.pop_first());
    }

    /// Returns each subscriber of a subject, once per matching pattern.
    pub(super) fn subscribers(&self, subject: &str) -> impl Iterator<Item = MemberId> {
        self.shapes.candidates(subject).flat_map(|(Fingerprint { hash, shape }, _)| {
            let routes = self.entries.range((hash, shape, 0)..=(hash, shape, u32::MAX));
            routes.filter_map(|(.., id)| self.members.get(id).copied())
        })
    }
}
