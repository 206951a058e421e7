//! Groups whose handle was garbage collected. The node stays in such a group while it has presence
//! entries there, as a member that only sends.

use std::sync::Arc;

use super::SubjectCall;
use super::group::{Group, GroupIo};
use crate::membership::roles::Role;
use crate::messaging::subjects::EntryName;

/// Makes a group an orphan. Returns false if the node must leave it instead.
pub(crate) fn begin(group: &mut Group, io: &mut GroupIo<'_>) -> bool {
    if group.is_leaving() || group.routing.subjects.own_entries().next().is_none() {
        return false;
    }
    // Members would wait for the state or the work of an application that cannot read any more.
    if (Role { only_sends: false, ..group.own_role(io.work) }) != Role::default() {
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
