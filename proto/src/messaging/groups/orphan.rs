//! Groups whose handle was garbage collected. The node stays in such a group while it has presence
//! entries there, as a member that only sends.

use std::sync::Arc;

use super::group::{Env, Group, GroupIo};
use super::{Groups, SubjectCall};
use crate::ids::GroupId;
use crate::membership::roles::Role;
use crate::messaging::subjects::EntryName;

/// Makes a group an orphan. Returns false if the node must leave it instead.
pub(crate) fn keep(groups: &mut Groups, env: Env<'_>, id: GroupId) -> bool {
    let Some(group) = groups.joined.get_mut(&id) else { return false };
    let io = &mut groups.shared.io(env);
    let stays = begin(group, io);
    // An application can drop a group for each of its requests.
    if stays && groups.orphan_warning.take(io.now) {
        io.ctx.warn(format!(
            "the handle of the group {:?} was garbage collected, but this node stays in the group \
             because it has presence entries there: call `leave` to remove them, or keep a \
             reference to the group",
            group.name
        ));
    }
    stays
}

/// Returns the end of the error at the limit of groups, which is empty if there are no orphans.
pub(super) fn as_cause(groups: &Groups) -> String {
    let mut orphans = groups.iter().filter(|group| group.is_orphan);
    let Some(first) = orphans.next() else { return String::new() };
    format!(
        ". It stays in {} of them, such as {:?}, only for their presence entries, because their \
         handles were garbage collected: call `leave` when the application no longer needs a group",
        1 + orphans.count(),
        first.name
    )
}

fn begin(group: &mut Group, io: &mut GroupIo<'_>) -> bool {
    if group.is_leaving() || group.routing.subjects.own_entries().next().is_none() {
        return false;
    }
    // Members would wait for the state or the work of an application that cannot read any more.
    if (Role { only_sends: false, reader_weight: None, ..group.own_role(io.work) })
        != Role::default()
    {
        io.ctx.warn(format!(
            "the handle of the group {:?} was garbage collected, so this node leaves the group and its \
             presence entries vanish: keep a reference to a group that shares state or work",
            group.name
        ));
        return false;
    }
    (group.is_orphan, group.only_sends) = (true, true);
    group.inbox.read(io.transport, usize::MAX);
    group.routing.subjects.stop_listening();
    group.router().advance(io, None);
    true
}

/// Returns the entries that the next handle of a group takes over.
pub(crate) fn entries(group: &Group) -> Vec<(EntryName, Arc<[u8]>)> {
    group.routing.subjects.own_entries().filter(|_| group.is_orphan).collect()
}

/// Announces these entries in a group that the application has joined again.
pub(crate) fn adopt(group: &mut Group, io: &mut GroupIo<'_>, entries: &[(EntryName, Arc<[u8]>)]) {
    for (EntryName { subject, key }, value) in entries {
        // No call has the highest ticket, and the limits have accepted these entries before.
        let _ = group
            .router()
            .call(io, SubjectCall::Announce { subject, key, value, ticket: u64::MAX });
    }
}
