//! Watches read the local copy through cursors, so they need no call that ends them.
//!
//! Between two calls, a watch reads ahead by up to one batch. Otherwise the changes to other keys would push its cursor
//! out of the backlog while the application handles events.

use std::collections::VecDeque;
use std::time::Duration;

use super::io::MapIo;
use super::replica::Replica;
use super::row::Row;
use crate::api::error::{Result, invalid};
use crate::api::map::{MapChanges, MapEvent, MapEventKind, MapReply};
use crate::limits::map::{KEY_BYTES, SLICE, WINDOW_BYTES};
use crate::support::paged::PagedMap;
use crate::time::Time;
use crate::wire::fields::{Reader, Sink};

/// Number of changes and entries that all watches of a map examine in one step.
const STEP: usize = 16 * SLICE;
/// Number of copied bytes that count as one examined change in [`STEP`].
const BYTES_PER_CHANGE: usize = 64;
/// Maximum number of watches that read ahead, and the time after their last call for which they do.
const IDLE_WATCHES: usize = 64;
const IDLE_TIME: Duration = Duration::from_secs(600);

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
        out.put_u64(self.generation);
        out.put_u64(self.version);
        if let Some(key) = &self.listed {
            out.put_prefixed(key);
        }
        out
    }

    /// Decodes a cursor of the application. Empty bytes are the cursor of a new watch. Returns `None` if it is
    /// malformed.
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
    events: Vec<(MapEventKind, Option<Row>)>,
    bytes: usize,
}

impl Batch {
    const fn is_full(&self) -> bool {
        self.events.len() >= SLICE || self.bytes >= WINDOW_BYTES
    }

    fn add_event(&mut self, kind: MapEventKind, row: Option<&Row>) {
        self.bytes += row.map_or(0, Row::cost);
        self.events.push((kind, row.cloned()));
    }
}

struct OpenWatch {
    prefix: Vec<u8>,
    /// The cursor that the application has.
    reported: Vec<u8>,
    /// The events between that one and `cursor`.
    batch: Batch,
    cursor: Cursor,
}

impl OpenWatch {
    /// Returns whether the log still has all changes after the cursor.
    const fn can_continue(&self, replica: &Replica, generation: u64) -> bool {
        self.cursor.generation == generation && !replica.has_gap_after(self.cursor.version)
    }

    /// Lists all entries again: for a new watch, after the backlog has passed its cursor, or after
    /// a reset of the map.
    fn start_over(&mut self, replica: &Replica, generation: u64) {
        self.batch = Batch::default();
        match self.cursor.generation {
            0 => {}
            known if known == generation => self.batch.add_event(MapEventKind::Reload, None),
            _ => self.batch.add_event(MapEventKind::Reset, None),
        }
        self.cursor = Cursor { generation, version: replica.committed(), listed: Some(Vec::new()) };
    }

    /// Adds the committed changes after the cursor. A key that the listing has not reached is
    /// skipped, because the listing will report its latest state.
    fn read_log(&mut self, replica: &Replica, work: &mut usize) {
        let Self { prefix, cursor, batch, .. } = self;
        while cursor.version < replica.committed() && !batch.is_full() && *work < STEP {
            cursor.version += 1;
            *work += 1;
            if let Some(effect) =
                replica.change_at(cursor.version).and_then(|change| change.effect.as_ref())
                && effect.row.key().starts_with(prefix)
                && cursor.listed.as_deref().is_none_or(|listed| effect.row.key() <= listed)
            {
                let kind =
                    if effect.is_removal { MapEventKind::Removed } else { MapEventKind::Set };
                batch.add_event(kind, Some(&effect.row));
            }
        }
    }

    /// Continues the listing. It waits until the cursor has reached the version of the table, or an
    /// older change could follow a newer entry.
    fn read_existing_entries(&mut self, replica: &Replica) {
        let Self { prefix, cursor, batch, .. } = self;
        if let Some(listed) =
            cursor.listed.as_mut().filter(|_| cursor.version == replica.committed())
        {
            for row in replica.table.scan(prefix, listed) {
                if batch.is_full() {
                    return;
                }
                batch.add_event(MapEventKind::Set, Some(row));
                row.key().clone_into(listed);
            }
            cursor.listed = None;
            batch.add_event(MapEventKind::Synced, None);
        }
    }

    /// Returns the batch for the application, with the cursor after it.
    fn take_changes(&mut self, clock: Time) -> MapChanges {
        self.reported = self.cursor.encode();
        let events = std::mem::take(&mut self.batch).events.into_iter();
        let events =
            events.map(|(kind, row)| MapEvent { kind, entry: row.map(|row| row.to_entry(clock)) });
        MapChanges { events: events.collect(), cursor: self.reported.clone() }
    }
}

#[derive(Default)]
pub(super) struct Watches {
    /// The calls that wait for events, by ticket.
    waiting: PagedMap<u64, OpenWatch>,
    /// The watches that read ahead, each with the end of its last call. The oldest is first.
    idle: VecDeque<(Time, OpenWatch)>,
    /// The generation and the committed version that all of them have reached.
    reached: Option<(u64, u64)>,
}

impl Watches {
    pub(super) fn len(&self) -> usize {
        self.waiting.len()
    }

    /// Begins a call that waits for the events after the cursor `reported`. It continues the idle
    /// watch that has read ahead from that cursor, if there is one.
    pub(super) fn add_watch(&mut self, ticket: u64, prefix: &str, reported: &[u8]) -> Result<()> {
        let Some(cursor) = Cursor::decode(reported) else {
            let text = "the cursor must be empty, or the result of an earlier call";
            return Err(invalid(text));
        };
        let (prefix, reported) = (prefix.as_bytes().to_vec(), reported.to_vec());
        let place = self
            .idle
            .iter()
            .position(|(_, idle)| idle.prefix == prefix && idle.reported == reported);
        let watch = match place.and_then(|place| self.idle.remove(place)) {
            Some((_, watch)) => watch,
            None => OpenWatch { prefix, reported, batch: Batch::default(), cursor },
        };
        self.waiting.insert(ticket, watch);
        self.reached = None;
        Ok(())
    }

    /// Makes the watch of a call idle, so that it reads ahead until the next call.
    pub(super) fn end_call(&mut self, now: Time, ticket: u64) {
        self.idle.extend(self.waiting.remove(&ticket).map(|watch| (now, watch)));
        if self.idle.len() > IDLE_WATCHES {
            self.idle.pop_front();
        }
    }

    pub(super) fn into_tickets(self) -> impl Iterator<Item = u64> {
        self.waiting.into_keys()
    }

    /// Completes the calls that have new events, and lets the idle watches read ahead.
    pub(super) fn report_changes(
        &mut self,
        io: &mut MapIo<'_>,
        replica: &Replica,
        generation: u64,
        clock: Time,
    ) {
        let latest = Some((generation, replica.committed()));
        if self.reached == latest {
            return;
        }
        self.reached = latest;
        let (mut work, mut completed) = (0, Vec::new());
        for (&ticket, watch) in self.waiting.iter_mut() {
            if work >= STEP {
                break;
            }
            if !watch.can_continue(replica, generation) {
                watch.start_over(replica, generation);
            }
            watch.read_log(replica, &mut work);
            watch.read_existing_entries(replica);
            if !watch.batch.events.is_empty() {
                work += watch.batch.bytes / BYTES_PER_CHANGE;
                io.complete_call(ticket, Ok(MapReply::Changes(watch.take_changes(clock))));
                completed.push(ticket);
            }
        }
        completed.into_iter().for_each(|ticket| self.end_call(io.now, ticket));
        self.idle.retain(|(since, watch)| {
            io.now < *since + IDLE_TIME && watch.can_continue(replica, generation)
        });
        self.idle.iter_mut().for_each(|(_, watch)| watch.read_log(replica, &mut work));
        if work >= STEP {
            self.reached = None;
            io.out.continue_soon(io.now);
        }
    }
}
