//! The table of names, as the statements for PostgreSQL change it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use seafoam_proto::unstable::Record;
use seafoam_proto::unstable::rows::{
    Content, Conversion, Exchange, Header, Integrity, MARKER, NewRow, Page, RowAccess, RowOutcome,
    RowRequest, RowResponse, StoredRow,
};

/// A record and a key.
type Place = (Arc<str>, [u8; 16]);

#[derive(Clone, Debug)]
struct Row {
    kind: &'static str,
    version: u64,
    token: u64,
    written_at: Duration,
    content: Content,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Rows {
    rows: BTreeMap<Place, Row>,
    /// The rows that another transaction keeps locked.
    locked: BTreeSet<Place>,
    header: Header,
    recovery_began: Duration,
    /// The first part of each version.
    server: u64,
    writes: u64,
    swept_at: Duration,
}

impl Rows {
    pub(super) fn len(&self) -> usize {
        self.rows.len()
    }

    pub(super) fn delete_all(&mut self) {
        self.rows.clear();
        self.header = Header { integrity: Integrity::Lost, ..Header::default() };
    }

    pub(super) fn set_locked(&mut self, are_locked: bool) {
        self.locked = self.rows.keys().filter(|_| are_locked).cloned().collect();
    }

    pub(super) fn restart(&mut self, server: u64) {
        (self.server, self.header.version) = (server, server.to_string());
        if self.header.integrity == Integrity::Intact {
            self.header.integrity = Integrity::OtherServer;
        }
    }

    pub(super) fn header(&self, clock: Duration) -> Header {
        let is_set_back = clock < self.recovery_began;
        let integrity = if is_set_back { Integrity::Lost } else { self.header.integrity };
        let recovery = (self.recovery_began + self.header.recovery).saturating_sub(clock);
        Header { integrity, recovery, ..self.header.clone() }
    }

    pub(super) fn serve(
        &mut self,
        records: &BTreeMap<Arc<str>, Record>,
        request: RowRequest,
        clock: Duration,
    ) -> RowResponse {
        self.sweep(clock);
        let (header, mut rows) = (self.header(clock), BTreeMap::new());
        let mut last = None;
        match request {
            RowRequest::Exchange(exchange) => {
                for access in &exchange.rows {
                    let outcome = match records.get(&access.record) {
                        Some(record) if record.value.starts_with(MARKER) => {
                            self.exchange(&exchange, access, &header, clock)
                        }
                        Some(_) | None => RowOutcome::NotMoved,
                    };
                    rows.insert(access.key, outcome);
                }
            }
            RowRequest::Recover(new) if new.version == header.version => self.recover(&new, clock),
            RowRequest::Recover(_) => {}
            RowRequest::List(page) => (rows, last) = self.page(&page, clock),
        }
        RowResponse { clock, header, rows, last }
    }

    /// Moves a record to the other format, and returns its new value.
    pub(super) fn convert(&mut self, mut conversion: Conversion<'_>) -> Result<String, String> {
        let (record, clock) = (Arc::<str>::from(conversion.name), conversion.clock);
        let own = self.rows.iter().filter(|((name, _), _)| *name == record);
        conversion.header.token = own.map(|(_, row)| row.token).fold(self.header.token, u64::max);
        let converted = match conversion.record.value.starts_with(MARKER) {
            true => conversion.to_record(self.list(&[Arc::clone(&record)], clock))?,
            false => conversion.to_rows()?,
        };
        self.rows.retain(|(name, _), _| *name != record);
        for (key, row) in &converted.rows {
            self.write((Arc::clone(&record), *key), row, clock);
        }
        self.recover(&converted.header, clock);
        Ok(converted.value)
    }

    fn exchange(
        &mut self,
        exchange: &Exchange,
        access: &RowAccess,
        header: &Header,
        clock: Duration,
    ) -> RowOutcome {
        let place = (Arc::clone(&access.record), access.key);
        let found = self.rows.get(&place).map(|row| self.read(row, clock));
        let token = found.as_ref().map_or(0, |row| row.token).max(header.token);
        let is_expected = match &access.expected {
            Some(version) => found.as_ref().is_some_and(|row| row.version == *version),
            None => found.as_ref().is_none_or(is_vacant),
        };
        let has_premise = exchange.premise.is_none_or(|premise| {
            header.integrity == Integrity::Intact
                && premise.is_recovering != header.recovery.is_zero()
                && (access.expected.is_some() || token < premise.least_token)
        });
        let is_allowed = is_expected && has_premise && clock < exchange.deadline;
        match access.write.as_ref().filter(|_| is_allowed) {
            Some(_) if self.locked.contains(&place) => RowOutcome::Locked,
            Some(row) => RowOutcome::Written(self.write(place, row, clock)),
            None => RowOutcome::Found(found),
        }
    }

    fn read(&self, row: &Row, clock: Duration) -> StoredRow {
        let Content { value, held, kept } = row.content.clone();
        let left = |span: Duration| (row.written_at + span).saturating_sub(clock);
        StoredRow {
            version: format!("{}/{}", self.server, row.version),
            token: row.token,
            content: Content { value, held: left(held), kept: left(kept) },
            expired_for: clock.saturating_sub(row.written_at + held),
        }
    }

    fn write(&mut self, place: Place, new: &NewRow, written_at: Duration) -> String {
        self.writes += 1;
        let token = self.rows.get(&place).map_or(0, |row| row.token).max(new.token);
        let row = Row {
            kind: new.kind,
            version: self.writes,
            token,
            written_at,
            content: new.content.clone(),
        };
        self.rows.insert(place, row);
        format!("{}/{}", self.server, self.writes)
    }

    fn page(
        &self,
        page: &Page,
        clock: Duration,
    ) -> (BTreeMap<[u8; 16], RowOutcome>, Option<Place>) {
        let mut examined =
            self.rows.iter().filter(|(place, _)| **place > page.after).take(page.examined);
        let kind = if page.has_locks { "lock" } else { "task" };
        let mut occupied = self.list(&page.records, clock);
        let chosen = examined.clone().filter(|(_, row)| row.kind == kind);
        let rows = chosen.filter_map(|((_, key), _)| occupied.remove_entry(key)).collect();
        (rows, examined.nth(page.examined - 1).map(|(place, _)| place.clone()))
    }

    fn list(&self, records: &[Arc<str>], clock: Duration) -> BTreeMap<[u8; 16], RowOutcome> {
        let own = self.rows.iter().filter(|((record, _), _)| records.contains(record));
        let read = own.map(|((_, key), row)| (*key, self.read(row, clock)));
        let occupied = read.filter(|(_, row)| !is_vacant(row));
        occupied.map(|(key, row)| (key, RowOutcome::Found(Some(row)))).collect()
    }

    fn recover(&mut self, new: &Header, clock: Duration) {
        self.writes += 1;
        self.recovery_began = if new.recovery.is_zero() { Duration::ZERO } else { clock };
        self.header = Header {
            version: format!("{}/{}", self.server, self.writes),
            integrity: Integrity::Intact,
            token: self.header.token.max(new.token),
            recovery: new.recovery,
        };
    }

    fn sweep(&mut self, clock: Duration) {
        if clock.abs_diff(self.swept_at) < Duration::from_secs(1) {
            return;
        }
        self.swept_at = clock;
        self.rows.retain(|_, row| {
            let is_kept = clock <= row.written_at + row.content.kept;
            if !is_kept {
                self.header.token = self.header.token.max(row.token);
            }
            is_kept
        });
    }
}

fn is_vacant(row: &StoredRow) -> bool {
    row.content.value.is_empty() || row.content.kept.is_zero()
}
