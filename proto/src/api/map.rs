//! Shared maps: their options, entries and events.

use std::sync::Arc;
use std::time::Duration;

use super::words::words;
use crate::limits;

/// Options of a shared map.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct MapOptions {
    /// Capacity in bytes: 4 KiB to 16 GiB. An entry counts as its key, its value and 112 bytes. Default: 64 MiB.
    pub max_bytes: u64,
    /// Whether a full map removes entries instead of rejecting writes: those that were written first.
    /// Default: false.
    pub evict: bool,
    /// Whether this process keeps a copy, which local reads and watches need. Default: true.
    pub copy: bool,
    /// Time until the map starts empty if all copies fall silent: 1 s to 1 h. While the arbiter or the voters
    /// are unreachable, the map keeps working for four fifths of this time. Default: 90 s.
    pub lease: Duration,
    /// Timeout of each call through this handle: 1 ms to 60 s. Default: 10 s.
    pub timeout: Duration,
}

impl Default for MapOptions {
    fn default() -> Self {
        Self {
            max_bytes: limits::map::DEFAULT_BYTES,
            evict: false,
            copy: true,
            lease: limits::map::DEFAULT_LEASE,
            timeout: limits::map::DEFAULT_TIMEOUT,
        }
    }
}

impl MapOptions {
    /// Sets the capacity.
    #[must_use]
    pub const fn max_bytes(self, max_bytes: u64) -> Self {
        Self { max_bytes, ..self }
    }

    /// Sets whether a full map removes entries.
    #[must_use]
    pub const fn evict(self, evict: bool) -> Self {
        Self { evict, ..self }
    }

    /// Sets whether this process keeps a copy.
    #[must_use]
    pub const fn copy(self, copy: bool) -> Self {
        Self { copy, ..self }
    }

    /// Sets the lease.
    #[must_use]
    pub const fn lease(self, lease: Duration) -> Self {
        Self { lease, ..self }
    }

    /// Sets the timeout of each call.
    #[must_use]
    pub const fn timeout(self, timeout: Duration) -> Self {
        Self { timeout, ..self }
    }
}

/// An entry of a shared map.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct MapEntry {
    /// The key.
    pub key: String,
    /// The value.
    pub value: Vec<u8>,
    /// Above 0, below 2^53, and higher than that of each earlier write to the map.
    pub version: u64,
    /// Time until the entry expires, at least 1 ms. `None` if it never does.
    pub ttl: Option<Duration>,
}

/// A counter after an addition.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct MapCounter {
    /// The sum.
    pub value: i64,
    /// The version of the entry.
    pub version: u64,
    /// Time until the entry expires, at least 1 ms. `None` if it never does.
    pub ttl: Option<Duration>,
}

words! {
    /// Kind of a [`MapEvent`].
    #[non_exhaustive]
    MapEventKind {
        Set = 0, "set", "The entry exists, or was written.";
        Removed = 1, "removed", "The entry was deleted or evicted, or has expired. Its value is empty.";
        Synced = 2, "synced", "All existing entries have been reported.";
        Reload = 3, "reload", "The watch has fallen behind. Discard what it has reported: the existing entries follow.";
        Reset = 4, "reset", "All copies were lost, and the map has started empty. The existing entries follow.";
    }
}

/// An event of a watch.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct MapEvent {
    /// What has happened.
    pub kind: MapEventKind,
    /// The entry, for the kinds `Set` and `Removed`.
    pub entry: Option<MapEntry>,
}

impl MapEvent {
    /// Creates an event, for a binding that restores a serialized one.
    #[doc(hidden)]
    #[must_use]
    pub const fn new(kind: MapEventKind, entry: Option<MapEntry>) -> Self {
        Self { kind, entry }
    }
}

/// The next events of a watch.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct MapChanges {
    /// At least one event.
    pub events: Vec<MapEvent>,
    /// The position after these events. It is opaque.
    pub cursor: Vec<u8>,
}

/// What a node knows about a map that it has opened.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct MapInfo {
    /// The name of the map.
    pub name: Arc<str>,
    /// The number of entries.
    pub entries: u64,
    /// What the entries count against `max_bytes`.
    pub bytes: u64,
    /// The capacity that the primary enforces.
    pub max_bytes: u64,
    /// The members that have every acknowledged write: the primary, and then its backups.
    pub copies: Vec<Arc<str>>,
    /// Whether this node has a complete copy, listed or not.
    pub has_copy: bool,
    /// How often this node has seen the map start empty because all copies were lost.
    pub resets: u64,
    /// Why calls do not complete, or `None` if they do.
    pub problem: Option<String>,
    /// Whether a running process may still have the entries. The adapters then wait for it instead of starting empty.
    #[doc(hidden)]
    pub may_be_held: bool,
}

/// The result of a call.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum MapReply {
    /// Of `ready`, and of the wait that precedes a `scan`.
    Ready,
    /// Of `get` and `delete`.
    Entry(Option<MapEntry>),
    /// Of `set`.
    Version(Option<u64>),
    /// Of `add`.
    Counter(MapCounter),
    /// Of `changes`.
    Changes(MapChanges),
}
