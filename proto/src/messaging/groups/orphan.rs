//! Groups whose handle was garbage collected. The node stays in such a group while it has presence
//! entries there, as a member that only sends.

use super::group::{Group, GroupIo};
use crate::membership::roles::Role;

impl Group {
    /// Makes this group an orphan. Returns false if the node must leave it instead.
    pub(crate) fn become_orphan(&mut self, io: &mut GroupIo<'_>) -> bool {
        if self.is_leaving() || self.routing.subjects.own_entries().next().is_none() {
            return false;
        }
        // Members would wait for the state or the work of an application that cannot read any more.
        if (Role { only_sends: false, ..self.own_role(io.work) }) != Role::default() {
            io.ctx.warn(format!(
                "the handle of the group {:?} was garbage collected, so this node leaves the group \
                 and its presence entries vanish: keep a reference to a group that shares state or work",
                self.name
            ));
            return false;
        }
        (self.is_orphan, self.only_sends) = (true, true);
        self.inbox.read(io.transport, usize::MAX);
        self.routing.subjects.stop_listening();
        self.router().advance(io, None);
        true
    }

    /// Returns the subject, key and value of each entry that a new handle takes over.
    pub(crate) fn orphaned_entries(&self) -> Vec<(String, String, Vec<u8>)> {
        let entries = self.routing.subjects.own_entries().filter(|_| self.is_orphan);
        let copy =
            entries.map(|(it, value)| (it.subject.to_string(), it.key.to_string(), value.to_vec()));
        copy.collect()
    }
}
