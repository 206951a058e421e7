//! The calls about applications that do not keep up with their groups.

use std::sync::Arc;

use crate::engine::Engine;
use crate::ids::GroupId;
use crate::membership::members::SELF;
use crate::membership::roles::GroupTrouble;
use crate::messaging::groups::backlog;
use crate::messaging::groups::report::{self, GroupReport};
use crate::time::Time;

/// Responds to [`Notice::GroupReview`](crate::Notice::GroupReview), after all reads were reported. `lacks_handlers`
/// says whether a request waits for a free handler.
pub fn review_group(engine: &mut Engine, now: Time, group: u64, lacks_handlers: bool) {
    let has_changed = engine
        .with_group(now, GroupId(group), |group, io| backlog::review(group, io, lacks_handlers));
    if has_changed == Some(true) {
        engine.publish_groups(now);
    }
}

/// Reports the cost of the events that a binding has read as a batch, while the application may not have them yet.
pub fn note_group_batch(engine: &mut Engine, group: u64, cost: usize) {
    backlog::note_batch(&mut engine.messaging.groups, GroupId(group), cost);
}

/// Returns the numbers of this node's groups, in the order in which it has joined them.
#[must_use]
pub fn group_reports(engine: &Engine, now: Time) -> Vec<GroupReport> {
    report::of_all(&engine.messaging.groups, now)
}

/// Returns each trouble with the names of its group and member, sorted: all of this node, and one for each other
/// healthy member.
#[must_use]
pub fn group_troubles(engine: &Engine) -> Vec<(GroupTrouble, Arc<str>, Arc<str>)> {
    let members = &engine.membership.ctx.members;
    let own = report::troubles(&engine.messaging.groups).filter_map(|(trouble, group)| {
        Some((trouble, Arc::clone(group), Arc::clone(&members.get(SELF)?.identity.name)))
    });
    let others = members.healthy_others().filter_map(|(_, member)| {
        let (trouble, group) = member.tags.groups().trouble()?;
        Some((trouble, group.into(), Arc::clone(&member.identity.name)))
    });
    let mut all: Vec<_> = own.chain(others).collect();
    all.sort_unstable();
    all
}
