//! Failing functions of jobs and of the leader, as any member can report them.
//!
//! A node records the failures of its own functions, and marks its tag while it has a record. A node that an
//! operator asks fetches the records of the marked members, and the holders of jobs from the leader. Nothing
//! is sent while no member is marked.
//!
//! A report covers up to 32 failing members, and reuses their responses for 0.5 s. The leader counts as running its
//! function only if its application has asked to lead.

mod inquiry;
mod records;
#[cfg(test)]
mod tests;
mod verdict;

use crate::membership::Membership;
use crate::membership::members::tags::Tags;
use crate::time::Time;

use inquiry::Inquiry;
use records::FailureRecords;
pub use records::FunctionEvent;
pub use verdict::{FailingFunction, FailureReport, Severity};

#[derive(Default)]
pub(crate) struct Failures {
    pub(crate) records: FailureRecords,
    pub(crate) inquiry: Inquiry,
}

impl Failures {
    /// Removes what has expired, and makes the tag of this node show whether a record is left.
    pub(crate) fn update_mark(&mut self, membership: &mut Membership, now: Time) {
        self.records.remove_expired(now);
        self.inquiry.remove_old_responses(now);
        if !membership.has_left()
            && let Some(tag) = membership.ctx.own_tag_with_failures(!self.records.is_empty())
        {
            membership.update_self(now, |me| {
                me.tags = Tags::own(me.tags.version(), me.tags.map(), &tag.text);
            });
        }
    }
}
