//! Watches read the local copy through cursors, so one that nobody reads takes no memory.

use std::collections::BTreeMap;

use super::io::{Io, MapReply};
use super::replica::Replica;
use super::row::Row;
use crate::api::error::{Error, ErrorCode, Result};
use crate::api::map::{MapChanges, MapEvent, MapEventKind};
use crate::limits::map::{KEY_BYTES, SLICE, WINDOW_BYTES};
use crate::time::Time;
use crate::wire::fields::{Reader, Sink};

/// Number of changes and entries that all watches of a map examine in one step.
const STEP: usize = 16 * SLICE;

#[derive(Default)]
struct Cursor {
    /// Changes with each reset. 0 at the start.
    generation: u64,
    /// The last change that the watch has passed.
    version: u64,
    /// The last existing entry that it has reported, unless it has reported all.
    listed: Option<Vec<u8>>,
}

impl Cursor {
    fn encode(&self) -> Vec<u8> {
        let mut out = Vec::new();
        out.put(&self.generation.to_le_bytes());
        out.put(&self.version.to_le_bytes());
        self.listed.iter().for_each(|key| out.put_prefixed(key));
        out
    }

    fn decode(bytes: &[u8]) -> Option<Self> {
        let mut fields = Reader::new(bytes);
        let mut cursor = Self::default();
        if !bytes.is_empty() {
            (cursor.generation, cursor.version) = (fields.u64().ok()?, fields.u64().ok()?);
        }
        if !fields.rest().is_empty() {
            cursor.listed = Some(fields.shared(KEY_BYTES).ok()?.to_vec());
        }
        fields.rest().is_empty().then_some(cursor)
    }
}

/// The events of one call.
#[derive(Default)]
struct Batch {
    events: Vec<MapEvent>,
    bytes: usize,
    examined: usize,
}

impl Batch {
    const fn is_full(&self) -> bool {
        self.examined >= SLICE || self.bytes >= WINDOW_BYTES
    }

    fn add_event(&mut self, kind: MapEventKind, row: Option<&Row>, clock: Time) {
        self.bytes += row.map_or(0, Row::cost);
        self.events.push(MapEvent { kind, entry: row.map(|row| row.to_entry(clock)) });
    }
}

struct Watch {
    prefix: Vec<u8>,
    cursor: Cursor,
}

impl Watch {
    fn next_batch(&mut self, replica: &Replica, generation: u64, clock: Time) -> Batch {
        let (Self { prefix, cursor }, mut batch) = (self, Batch::default());
        if cursor.generation != generation || replica.has_gap_after(cursor.version) {
            if cursor.generation != 0 {
                let kind = if cursor.generation == generation {
                    MapEventKind::Reload
                } else {
                    MapEventKind::Reset
                };
                batch.add_event(kind, None, clock);
            }
            *cursor = Cursor { generation, version: replica.committed(), listed: Some(Vec::new()) };
        }
        while cursor.version < replica.committed() && !batch.is_full() {
            cursor.version += 1;
            batch.examined += 1;
            if let Some(effect) =
                replica.change_at(cursor.version).and_then(|change| change.effect.as_ref())
                && effect.row.key().starts_with(prefix)
                && cursor.listed.as_deref().is_none_or(|listed| effect.row.key() <= listed)
            {
                let kind =
                    if effect.is_removal { MapEventKind::Removed } else { MapEventKind::Set };
                batch.add_event(kind, Some(&effect.row), clock);
            }
        }
        if let Some(listed) =
            cursor.listed.as_mut().filter(|_| cursor.version == replica.committed())
        {
            for row in replica.table.scan(prefix, listed) {
                if batch.is_full() {
                    return batch;
                }
                batch.examined += 1;
                batch.add_event(MapEventKind::Set, Some(row), clock);
                row.key().clone_into(listed);
            }
            cursor.listed = None;
            batch.add_event(MapEventKind::Synced, None, clock);
        }
        batch
    }
}

/// The calls that wait for events, by ticket.
#[derive(Default)]
pub(super) struct Watches {
    waiting: BTreeMap<u64, Watch>,
    /// The committed version that all of them have reached.
    reached: Option<u64>,
}

impl Watches {
    pub(super) fn len(&self) -> usize {
        self.waiting.len()
    }

    pub(super) fn add_watch(&mut self, ticket: u64, prefix: &str, cursor: &[u8]) -> Result<()> {
        let invalid = || {
            Error::new(
                ErrorCode::InvalidConfig,
                "the cursor must be empty, or the result of an earlier call",
            )
        };
        self.waiting.insert(
            ticket,
            Watch { prefix: prefix.into(), cursor: Cursor::decode(cursor).ok_or_else(invalid)? },
        );
        self.reached = None;
        Ok(())
    }

    pub(super) fn remove(&mut self, ticket: u64) {
        self.waiting.remove(&ticket);
    }

    pub(super) fn into_tickets(self) -> impl Iterator<Item = u64> {
        self.waiting.into_keys()
    }

    pub(super) fn report_changes(
        &mut self,
        io: &mut Io<'_>,
        replica: &Replica,
        generation: u64,
        clock: Time,
    ) {
        if self.reached.replace(replica.committed()) == self.reached {
            return;
        }
        let mut work = 0;
        self.waiting.retain(|ticket, watch| {
            while work < STEP {
                let batch = watch.next_batch(replica, generation, clock);
                work += batch.examined + batch.bytes / 64;
                if !batch.events.is_empty() {
                    let changes =
                        MapChanges { events: batch.events, cursor: watch.cursor.encode() };
                    io.complete_call(*ticket, Ok(MapReply::Changes(changes)));
                    return false;
                }
                if !batch.is_full() {
                    break;
                }
            }
            true
        });
        if work >= STEP {
            self.reached = None;
            io.out.continue_soon(io.now);
        }
    }
}
