//! The weight of this node in a group. `owner`, `share` and `share_exclusively` all use it.

use super::group::GroupKeys;
use super::sharing::WORK_DELAY;
use crate::api::error::{Error, Result};
use crate::context::Context;
use crate::limits;
use crate::membership::roles::GroupMember;
use crate::time::Time;

/// # Errors
/// `invalid_config` for a weight that is not accepted.
pub(crate) fn check_weight(weight: u8) -> Result<()> {
    if weight <= limits::GROUP_WEIGHT {
        return Ok(());
    }
    let text = format!("weight {weight} is refused: it takes 0 to {}", limits::GROUP_WEIGHT);
    Err(Error::invalid(text))
}

impl GroupKeys {
    /// Changes the weight, which the caller has checked. The caller publishes the roles afterwards.
    pub(crate) fn set_weight(
        &mut self,
        ctx: &mut Context,
        now: Time,
        members: &[GroupMember],
        weight: u8,
    ) {
        // A node that leaves must not take keys again.
        if self.is_leaving {
            return;
        }
        let was_sharing = self.sharing_weight() > 0;
        self.weight = weight;
        self.update_sharing(ctx, now, members, was_sharing);
        self.update_offer(ctx, now);
    }

    /// Begins, continues or ends this node's part in `share`, after a change of its weight or its keys.
    pub(super) fn update_sharing(
        &mut self,
        ctx: &mut Context,
        now: Time,
        members: &[GroupMember],
        was_sharing: bool,
    ) {
        if self.sharing_weight() == 0 {
            self.take_shared_keys(ctx);
        } else if was_sharing {
            self.schedule_division(ctx, now, members, WORK_DELAY);
        } else {
            self.start_watchdog(ctx, now);
            self.begin_sharing(ctx, now, members);
        }
        self.yield_to_exclusive_work(ctx, now, members);
    }

    /// Tells the leader the weight for exclusive keys. With 0, the application must stop its work on them.
    pub(super) fn update_offer(&mut self, ctx: &mut Context, now: Time) {
        let Some(work) = &mut self.exclusive else { return };
        work.weight = if work.is_wanted { self.weight } else { 0 };
        let event = (work.weight == 0).then(|| work.release(now, ctx.next_token())).flatten();
        work.permit.hurry(ctx, now);
        self.report(ctx, event);
    }
}
