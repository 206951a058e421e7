//! What a node reports without asking another: the entries of its copy, and the state of the map.

use std::net::SocketAddr;
use std::sync::Arc;

use super::arguments::{check_key, check_prefix};
use super::io::{MapIo, is_healthy, member};
use super::map::OpenMap;
use super::row::Row;
use super::succession::PRIMARY_TIMEOUT;
use super::table::Table;
use crate::api::error::{Error, Result};
use crate::api::map::{MapEntry, MapInfo};
use crate::context::Context;
use crate::coordination::map_record::ListedCopy;
use crate::limits::map::SLICE;
use crate::time::Time;

/// A part of a list of entries.
pub struct MapPage {
    rows: Vec<Row>,
    clock: Time,
    /// The last key of this part, if the list may have more.
    pub continues_after: Option<String>,
}

impl MapPage {
    /// Copies the entries.
    pub fn into_entries(self) -> impl Iterator<Item = MapEntry> {
        let unexpired = self.rows.into_iter().filter(move |row| self.clock < row.expires());
        unexpired.map(move |row| row.to_entry(self.clock))
    }
}

/// The newest record of a map that a node knows, for the simulator's checks.
#[derive(Debug)]
pub struct ListedCopies {
    /// Rises with each change of the copies.
    pub serial: u64,
    /// Changes when the map starts empty. It is 0 without a record.
    pub generation: u64,
    /// The primary, and then its backups.
    pub addresses: Vec<SocketAddr>,
    /// Those that an undecided change of this node removes.
    pub outgoing: Vec<SocketAddr>,
}

impl OpenMap {
    pub(super) fn known_copies(&self) -> ListedCopies {
        let record = &self.register.record;
        let addresses = record.copies.iter().map(|copy| copy.address).collect();
        let proposed = self.register.proposed_copies().unwrap_or(&record.copies);
        let outgoing = record.copies.iter().filter(|copy| !proposed.contains(copy));
        let outgoing = outgoing.map(|copy| copy.address).collect();
        ListedCopies { serial: record.serial, generation: record.generation, addresses, outgoing }
    }

    pub(super) fn check_keeps_copy(&self) -> Result<()> {
        if self.options.copy {
            return Ok(());
        }
        let text = format!(
            "this process has opened the map {:?} without a copy, so it has no local reads or watches",
            self.register.name
        );
        Err(Error::not_available(text))
    }

    /// Returns the local entries, and the map's clock.
    fn local_table(&self, now: Time) -> Result<(&Table, Time)> {
        self.check_keeps_copy()?;
        let table = self.session.replica.as_ref().map(|replica| &replica.table);
        table.zip(self.session.map_clock(now)).ok_or_else(|| {
            let text = format!(
                "this process has not loaded the map {:?} yet: wait for ready",
                self.register.name
            );
            Error::not_available(text)
        })
    }

    /// Returns the entry of the local copy, without a call to the primary.
    pub(super) fn peek_entry(&self, now: Time, key: &str) -> Result<Option<MapEntry>> {
        let (table, clock) = check_key(key).and_then(|()| self.local_table(now))?;
        Ok(table
            .get(key.as_bytes())
            .filter(|row| clock < row.expires())
            .map(|row| row.to_entry(clock)))
    }

    /// Returns up to [`SLICE`] local entries with this prefix whose keys follow `after`.
    pub(super) fn page_after(&self, now: Time, prefix: &str, after: &str) -> Result<MapPage> {
        let (table, clock) = check_prefix(prefix).and_then(|()| self.local_table(now))?;
        let rows: Vec<Row> =
            table.scan(prefix.as_bytes(), after.as_bytes()).take(SLICE).cloned().collect();
        let continues_after =
            rows.get(SLICE - 1).and_then(|last| String::from_utf8(last.key().to_vec()).ok());
        Ok(MapPage { rows, clock, continues_after })
    }

    pub(super) fn map_info(&self, ctx: &Context, now: Time, follows_outage: bool) -> MapInfo {
        let latest = &self.session.latest;
        MapInfo {
            name: Arc::clone(&self.register.name),
            entries: latest.entries,
            bytes: latest.bytes,
            max_bytes: if latest.max_bytes == 0 {
                self.options.max_bytes
            } else {
                latest.max_bytes
            },
            copies: self.register.record.copies.iter().map(|copy| name_of(ctx, copy)).collect(),
            has_copy: self.session.replica.is_some(),
            resets: self.resets,
            problem: (!self.works(now)).then(|| self.outage_reason(ctx, now)),
            may_be_held: self.may_be_held(ctx, follows_outage),
        }
    }

    /// Returns false if the register shows that no process serves the map: its primary has missed a renewal although
    /// the store has worked, and no other copy is a healthy member.
    fn may_be_held(&self, ctx: &Context, follows_outage: bool) -> bool {
        let (record, silence) = (&self.register.record, ctx.lease() / 2);
        let is_renewed = |held| !record.copies.is_empty() && record.lease < held + silence;
        follows_outage
            || self.succession.held.is_none_or(is_renewed)
            || record.copies.iter().any(|copy| is_healthy(ctx, copy.id))
    }

    /// Returns whether the primary has recently reported that it serves calls.
    pub(super) fn works(&self, now: Time) -> bool {
        self.session.latest.state.is_serving && now < self.session.silent_since + PRIMARY_TIMEOUT
    }

    /// Returns a sentence with the state of the map and its reason.
    pub(super) fn describe(&self, io: &MapIo<'_>, state: &str) -> String {
        format!("the map {:?} {state}: {}", self.register.name, self.outage_reason(io.ctx, io.now))
    }

    /// Returns the most likely reason why calls do not complete, for errors and the log.
    fn outage_reason(&self, ctx: &Context, now: Time) -> String {
        let (session, copies) = (&self.session, &self.register.record.copies);
        let primary = copies.first().map(|copy| name_of(ctx, copy)).unwrap_or_default();
        if self.works(now) {
            if session.is_loading() {
                format!("this process is loading its {} bytes", session.latest.bytes)
            } else if session.awaits_listing() {
                format!(
                    "its primary {primary} waits for the arbiter or the voters to list this copy"
                )
            } else {
                format!("its primary {primary} or a backup is slow, or has just failed")
            }
        } else if self.register.record.serial == 0
            && self.succession.held.is_some()
            && !self.can_be_listed()
        {
            "no process has opened it with a copy".into()
        } else if let Some(trouble) = &self.register.trouble {
            format!("its copies cannot be changed or confirmed: {trouble}")
        } else if session.is_confirmed()
            && !copies.is_empty()
            && now < session.silent_since + PRIMARY_TIMEOUT
        {
            format!("its primary {primary} waits for a backup, the arbiter or the voters")
        } else if copies.iter().any(|copy| is_healthy(ctx, copy.id)) {
            format!("its primary {primary} does not respond to this node")
        } else if !self.can_be_listed() {
            "this node reaches no process that keeps a copy".into()
        } else if copies.is_empty() {
            "it is being created".into()
        } else {
            let names: Vec<_> = copies.iter().map(|copy| name_of(ctx, copy)).collect();
            let wait = self.succession.held.unwrap_or(self.register.record.lease) + ctx.lease();
            format!(
                "none of its copies responds ({}). Unless one renews its lease, it starts empty within about {} s",
                names.join(", "),
                wait.as_secs()
            )
        }
    }
}

fn name_of(ctx: &Context, copy: &ListedCopy) -> Arc<str> {
    member(ctx, copy.id)
        .map_or_else(|| copy.address.to_string().into(), |member| Arc::clone(&member.identity.name))
}
