//! Lets a distant node renew its lease, or take its turn at a lock, in a record that nearer nodes write all the time.
//!
//! The distant node loses each conditional write, and cannot report that. But the others see that its renewal is
//! overdue, and then leave gaps between their new calls.
//!
//! A hold or a turn is overdue when it has been unchanged for 0.35 of its time. The other nodes
//! then start new calls in that record only a tenth of a lease after their own last write.

use std::ops::Range;

use super::shelf::Shelf;
use super::store::ReadTime;
use crate::context::Context;
use crate::coordination::node_of;
use crate::coordination::tasks::encoding::holder_of;
use crate::coordination::tasks::lock_rules::is_promised;
use crate::coordination::tasks::summary::Summary;
use crate::coordination::times::working_part_of;
use crate::support::paged::PagedMap;
use crate::time::Time;
use crate::wire::ClaimKey;

/// What a node has observed of one record.
#[derive(Default)]
pub(super) struct Contention {
    /// When this node last wrote the record.
    pub(super) wrote_at: Time,
    /// For the key and the end of each hold of another node: when its renewal is overdue, but still useful.
    overdue: PagedMap<(ClaimKey, u64), Range<Time>>,
}

impl Contention {
    /// Notes the holds of other nodes in a record that was read. Returns until when the new calls
    /// of this node must not write the record.
    pub(super) fn observe(
        &mut self,
        ctx: &Context,
        now: Time,
        shelf: &Shelf,
        time: ReadTime,
    ) -> Time {
        let earlier = std::mem::take(&mut self.overdue);
        let mut is_overdue = false;
        for (key, row) in &shelf.rows {
            let lease = row.content(time.earliest).held.min(ctx.lease());
            let is_own = holder_of(&row.value).is_some_and(|call| node_of(call) == ctx.short_id());
            if lease.is_zero() || is_own {
                continue;
            }
            // A holder renews after a quarter of its lease. A hold that stays unchanged for 0.35 of
            // it is overdue.
            let from_now = now + lease * 7 / 20..now + working_part_of(lease);
            let overdue = earlier.get(&(*key, row.held_until)).cloned().unwrap_or(from_now);
            is_overdue |= overdue.contains(&now)
                && (Summary::of(&row.value).has_lease || is_promised(&row.value));
            self.overdue.insert((*key, row.held_until), overdue);
        }
        if is_overdue { self.wrote_at + ctx.lease() / 10 } else { Time::ZERO }
    }
}
