//! What a store needs to know about the value of a register, and shows to people.

use std::sync::Arc;

use super::entry::{LockEntry, TaskEntry};
use crate::coordination::map_record::StoredMap;

#[derive(Default)]
pub(crate) struct Summary {
    pub(crate) kind: &'static str,
    /// Empty if the value has none.
    pub(crate) name: Arc<str>,
    /// The member that holds the register, or held it last.
    pub(crate) member: Arc<str>,
    /// Whether the holder renews its hold.
    pub(crate) has_lease: bool,
}

impl Summary {
    pub(crate) fn of(value: &[u8]) -> Self {
        if value.is_empty() {
            Self::default()
        } else if let Ok(lock) = LockEntry::decode(value) {
            let has_lease = lock.state.has_lease();
            Self { kind: "lock", name: lock.name, member: lock.member, has_lease }
        } else if let Ok(task) = TaskEntry::decode(value) {
            let has_lease = task.has_lease();
            let member = task.record.last_run.map(|run| run.member).unwrap_or_default();
            Self { kind: "task", name: task.record.name, member, has_lease }
        } else if let Ok(map) = StoredMap::decode(value) {
            Self { kind: "map", name: map.name, member: map.member, has_lease: false }
        } else {
            Self::default()
        }
    }
}
