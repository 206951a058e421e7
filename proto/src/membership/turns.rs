//! The members whose turn in a round is still to come.

use super::members::MemberId;
use crate::context::Context;

/// A stack of members, with 4 bytes for each. A table has far fewer than 2^32 members.
#[derive(Default, Debug)]
pub(crate) struct Turns(Vec<u32>);

impl Turns {
    pub(crate) const fn len(&self) -> usize {
        self.0.len()
    }

    pub(crate) fn contains(&self, id: MemberId) -> bool {
        self.0.contains(&(id as u32))
    }

    /// Removes and returns the next member.
    pub(crate) fn pop(&mut self) -> Option<MemberId> {
        self.0.pop().map(|id| id as MemberId)
    }

    pub(crate) fn insert(&mut self, place: usize, id: MemberId) {
        self.0.insert(place, id as u32);
    }

    pub(crate) fn extend(&mut self, ids: impl IntoIterator<Item = MemberId>) {
        self.0.extend(ids.into_iter().map(|id| id as u32));
    }

    pub(crate) fn shuffle(&mut self, ctx: &mut Context) {
        ctx.shuffle(&mut self.0);
    }
}
