//! The statements of the row format, their parameters and their results. `$1` is always the name of the cluster.
//!
//! The header of a cluster is the row whose record and key are empty. Its hold is the recovery, which began at
//! `kept_until`. Its value is its own version, as the column `written` of a record.
//!
//! Each write of an exchange has these conditions:
//!
//! - Its record has the marker, and the deadline has not passed.
//! - For tasks and locks, the header is intact, and recovers exactly if the node has assumed that.
//! - The row has the expected version. Without one, the row is vacant, and the tokens of the row
//!   and the header are below the node's least token.

use std::fmt::Write;
use std::io;
use std::time::Duration;

use seafoam_proto::unstable::rows::{
    Content, Exchange, Header, Integrity, MARKER, NewRow, Page, RowAccess, RowOutcome, RowRequest,
    RowResponse, StoredRow,
};

use crate::postgres::connection::Row;
use crate::postgres::migration::Table;
use crate::postgres::records::{SERVER, TRANSACTION, await_row};
use crate::postgres::table::VISIBLE_SCHEMA;

/// Maximum number of rows that a conversion reads. No record can hold that many.
const LISTED_ROWS: usize = 100_000;
pub(super) const COLUMNS: &str =
    "cluster, record, key, kind, name, holder, token, held_until, kept_until, value";
const IS_HEADER: &str = "r.cluster = $1 AND r.record = '' AND r.key = ''";
/// Whether the header is as a node has written it, on this server or on one that it has replaced.
const IS_ORIGINAL: &str = "split_part(encode(r.value, 'escape'), '/', 2) = r.xmin::text";
const MICROSECOND: &str = "interval '1 microsecond'";

/// The tables in one schema.
pub(super) struct Tables {
    pub(super) records: String,
    pub(super) names: String,
}

impl Tables {
    pub(super) fn new(schema: &str) -> Self {
        Self {
            records: Table::Records.name_in(Some(schema)),
            names: Table::Names.name_in(Some(schema)),
        }
    }

    /// Returns the statement of a request, and its parameters. A write waits for a locked row for `wait`.
    pub(super) fn statement(
        &self,
        cluster: &str,
        request: &RowRequest,
        wait: Duration,
    ) -> (String, Vec<String>) {
        let mut values = vec![cluster.to_owned()];
        let sql = match request {
            RowRequest::Exchange(exchange) => {
                let rows: Vec<_> = exchange.rows.iter().map(encode).collect();
                values.push(format!("[{}]", rows.join(",")));
                values.push(exchange.deadline.as_micros().to_string());
                values.extend(exchange.premise.map_or_else(
                    || [i64::MAX.to_string(), String::new()],
                    |premise| [premise.least_token.to_string(), premise.is_recovering.to_string()],
                ));
                self.exchange(exchange, "is_allowed", wait)
            }
            RowRequest::Recover(Header { version, token, recovery, .. }) => {
                values.extend([version.clone(), token.to_string()]);
                values.push(recovery.as_micros().to_string());
                self.recover(wait)
            }
            RowRequest::List(Page { after: (record, key), examined, records, has_locks }) => {
                let kind = if *has_locks { "lock" } else { "task" };
                values.extend([record.to_string(), to_hex(key), examined.to_string()]);
                values.extend([records.join(","), kind.to_owned()]);
                self.page()
            }
        };
        (sql, values)
    }

    /// Returns a statement with the same parameters that leaves out the rows which other transactions have locked.
    pub(super) fn exchange_unlocked(&self, exchange: &Exchange, wait: Duration) -> String {
        let condition = format!(
            "is_allowed AND (place IS NULL OR EXISTS ( \
               SELECT FROM {} WHERE ctid = place FOR NO KEY UPDATE SKIP LOCKED))",
            self.names
        );
        self.exchange(exchange, &condition, wait)
    }

    /// Returns a common table expression with one row: the clock and the header.
    ///
    /// The header is `lost` if it is missing, was restored or changed manually, or if the clock is
    /// behind the start of its recovery. Otherwise it is `intact` if this run of the server has
    /// written it.
    fn header(&self) -> String {
        format!(
            "header AS MATERIALIZED (SELECT clock, {SERVER} '' AS server, r.xmin::text AS writer, \
               coalesce(r.token, 0) AS token, r.held_until, CASE \
                 WHEN r.value IS NULL OR NOT {IS_ORIGINAL} OR clock < r.kept_until THEN 'lost' \
                 WHEN encode(r.value, 'escape') = {SERVER} r.xmin THEN 'intact' \
                 ELSE 'other server' END AS integrity \
             FROM clock_timestamp() clock LEFT JOIN {} r ON {IS_HEADER})",
            self.names
        )
    }

    /// Returns the statement of an exchange. `$2` has the rows as JSON, `$3` is the deadline, `$4`
    /// the least token, and `$5` whether the header recovers, or empty for claims.
    ///
    /// `seen` joins each requested row with its record and its stored row, and computes
    /// `is_allowed`. `written` writes those that meet `condition`. The result has the header, each
    /// row that is not allowed, and the new version of each written one.
    ///
    /// The conditions are checked in the snapshot, so a caller that loses takes no lock and writes
    /// no WAL. The write then demands the row of that snapshot. All nodes lock rows in the same
    /// order, which rules out deadlocks.
    fn exchange(&self, exchange: &Exchange, condition: &str, wait: Duration) -> String {
        let adds = exchange.rows.iter().any(|row| row.write.is_some() && row.expected.is_none());
        let write = if adds { self.upsert(condition) } else { self.update(condition) };
        let (Self { records, names }, header) = (self, self.header());
        format!(
            "WITH {header}, \
             seen AS MATERIALIZED (SELECT i.*, r.*, m.is_moved, \
               m.is_moved AND new_value IS NOT NULL AND {clock} < $3::bigint \
               AND ($5::text = '' OR integrity = 'intact' AND (h.held_until > clock)::text = $5::text) \
               AND CASE WHEN expected <> '' THEN expected = server || r.writer \
                 ELSE (r.value IS NULL OR r.value = '' OR r.kept_until <= clock) \
                   AND greatest(r.token, h.token) < $4::bigint END AS is_allowed \
               FROM header h, json_to_recordset($2::json) i(record text, key bytea, expected text, kind text, \
                 name bytea, holder bytea, new_token bigint, held bigint, kept bigint, new_value bytea) \
               LEFT JOIN LATERAL (SELECT starts_with(value, '{MARKER}') AS is_moved FROM {records} \
                 WHERE cluster = $1 AND name = i.record LIMIT 1) m ON true \
               LEFT JOIN LATERAL (SELECT ctid AS place, xmin::text AS writer, token, held_until, kept_until, value FROM {names} \
                 WHERE cluster = $1 AND record = i.record AND key = i.key LIMIT 1) r ON true \
               WHERE {await_row}), \
             written AS ({write} RETURNING r.key) \
             {results} WHERE is_allowed IS NOT TRUE \
             UNION ALL SELECT 'written', encode(key, 'hex'), server || {TRANSACTION}, 0, 0, 0, '' FROM written, header",
            await_row = await_row(wait),
            clock = micros("clock"),
            results = results(),
        )
    }

    /// Returns the write of an exchange that may add rows. It replaces an existing row only if that
    /// is still the one in the snapshot, which the subquery reads. A token never falls.
    fn upsert(&self, condition: &str) -> String {
        let (names, name, holder) = (&self.names, text("name"), text("holder"));
        let texts = set_texts(["excluded.kind", "excluded.name", "excluded.holder"]);
        format!(
            "INSERT INTO {names} AS r ({COLUMNS}) \
             SELECT $1::text, record, key, kind, {name}, {holder}, new_token, \
               clock + held * {MICROSECOND}, clock + kept * {MICROSECOND}, new_value \
             FROM seen, header WHERE {condition} ORDER BY key \
             ON CONFLICT (cluster, record, key) DO UPDATE SET {texts}, token = greatest(r.token, excluded.token), \
               held_until = excluded.held_until, kept_until = excluded.kept_until, value = excluded.value \
             WHERE r.xmin = (SELECT xmin FROM {names} s \
               WHERE s.cluster = r.cluster AND s.record = r.record AND s.key = r.key)"
        )
    }

    /// Returns the write of an exchange that only replaces rows, such as renewals and releases. An
    /// upsert would lock each row first, which takes 56 bytes of WAL.
    fn update(&self, condition: &str) -> String {
        let texts = set_texts(["s.kind", &text("s.name"), &text("s.holder")]);
        format!(
            "UPDATE {} r SET {texts}, token = greatest(r.token, new_token), value = new_value, \
               held_until = clock + held * {MICROSECOND}, kept_until = clock + kept * {MICROSECOND} \
             FROM (SELECT seen.*, clock FROM seen, header WHERE {condition} ORDER BY key) s \
             WHERE r.ctid = s.place AND r.xmin::text = s.writer",
            self.names
        )
    }

    /// Examines `$4` rows after the record `$2` and the key `$3`. Returns those of the kind `$6` in
    /// the records `$5` that are held locks or unexpired tasks, and the last examined position
    /// unless there were fewer.
    fn page(&self) -> String {
        format!(
            "WITH {}, examined AS MATERIALIZED (SELECT *, xmin::text AS writer, true AS is_moved FROM {} \
               WHERE cluster = $1 AND (record, key) > ($2::text, decode($3::text, 'hex')) \
               ORDER BY record, key LIMIT $4::bigint), \
             seen AS (SELECT * FROM examined WHERE kind = $6::text AND value <> '' \
               AND record = ANY(string_to_array($5::text, ',')) \
               AND CASE kind WHEN 'lock' THEN held_until ELSE kept_until END > now()) {} \
             UNION ALL (SELECT 'last', encode(key, 'hex'), record, 0, 0, 0, '' FROM examined OFFSET $4::bigint - 1)",
            self.header(),
            self.names,
            results()
        )
    }

    /// Reads the rows of the record `$2` that are not vacant.
    pub(super) fn whole_record(&self) -> String {
        format!(
            "WITH {}, seen AS (SELECT *, xmin::text AS writer, true AS is_moved FROM {} \
               WHERE cluster = $1 AND record = $2 AND value <> '' \
               AND kept_until > now() LIMIT {LISTED_ROWS}) {}",
            self.header(),
            self.names,
            results()
        )
    }

    /// Writes the header with the token `$3` and a recovery of `$4` µs, if its version is still
    /// `$2`.
    ///
    /// The version of a missing header names only the server. Without a recovery, the start is the
    /// epoch, so that a clock that is set back does not make the header lost.
    fn recover(&self, wait: Duration) -> String {
        let (names, await_row) = (&self.names, await_row(wait));
        format!(
            "INSERT INTO {names} AS r ({COLUMNS}) \
             SELECT $1::text, '', '', 'header', '', '', $3::bigint, began + $4::bigint * {MICROSECOND}, began, \
               decode({SERVER} {TRANSACTION}, 'escape') \
             FROM (SELECT CASE $4::bigint WHEN 0 THEN 'epoch' ELSE clock_timestamp() END AS began) recovery \
             WHERE {await_row} AND ($2::text = {SERVER} '' OR EXISTS (SELECT FROM {names} r WHERE {IS_HEADER})) \
             ON CONFLICT (cluster, record, key) DO UPDATE SET token = greatest(r.token, excluded.token), \
               held_until = excluded.held_until, kept_until = excluded.kept_until, value = excluded.value \
             WHERE {SERVER} r.xmin = $2::text"
        )
    }

    /// Examines `$4` rows after the record `$2` and the key `$3`, deletes the expired ones, and leaves their highest
    /// token in the header. Returns the last of those rows, unless there were fewer.
    ///
    /// It deletes only if it gets the advisory lock `$5`. The header's token keeps a slow caller
    /// with a lower token from writing where a row was removed. Raising it changes the header's
    /// `xmin`, so an original header gets the new one in its value, and keeps its integrity.
    pub(super) fn sweep(&self) -> String {
        let names = &self.names;
        format!(
            "WITH examined AS MATERIALIZED (SELECT ctid AS place, record, key, kept_until FROM {names} \
               WHERE cluster = $1 AND (record, key) > ($2::text, decode($3::text, 'hex')) \
               ORDER BY record, key LIMIT $4::bigint), \
             removed AS (DELETE FROM {names} WHERE (SELECT pg_try_advisory_xact_lock($5::bigint)) \
               AND ctid = ANY(ARRAY(SELECT place FROM examined WHERE kept_until < now())) \
               AND kept_until < now() RETURNING token), \
             raised AS (UPDATE {names} r SET token = (SELECT max(token) FROM removed), \
               value = CASE WHEN NOT {IS_ORIGINAL} THEN value \
                 ELSE decode(split_part(encode(value, 'escape'), '/', 1) || '/' || {TRANSACTION}, 'escape') END \
               WHERE {IS_HEADER} AND token < (SELECT max(token) FROM removed)) \
             SELECT record, encode(key, 'hex') FROM examined OFFSET $4::bigint - 1"
        )
    }
}

/// Converts UTF-8 to text. A character that the encoding of the database lacks would fail the whole statement.
fn text(bytes: &str) -> String {
    format!(
        "CASE getdatabaseencoding() WHEN 'UTF8' THEN convert_from({bytes}, 'UTF8') \
         ELSE encode({bytes}, 'escape') END"
    )
}

/// Assigns the kind, the name and the holder. An empty text keeps the stored one.
fn set_texts([kind, name, holder]: [&str; 3]) -> String {
    [("kind", kind), ("name", name), ("holder", holder)]
        .map(|(column, new)| format!("{column} = coalesce(nullif({new}, ''), r.{column})"))
        .join(", ")
}

fn micros(time: &str) -> String {
    format!("(extract(epoch FROM {time}) * 1000000)::bigint")
}

/// Selects the header and the rows of `seen`, as [`decode`] expects them. The columns are:
///
/// - for the header: `header`, integrity, version, token, remaining recovery, clock, visible schema
/// - for a row: its outcome, key, version, token, remaining hold, remaining lifetime, value
fn results() -> String {
    let (held, kept) = (micros("r.held_until - clock"), micros("r.kept_until - clock"));
    format!(
        "SELECT 'header', integrity, concat(server, writer), token, {held}, {}, {VISIBLE_SCHEMA}::text FROM header r \
         UNION ALL SELECT CASE WHEN is_moved THEN 'found' ELSE 'not moved' END, encode(key, 'hex'), \
           server || r.writer, r.token, {held}, {kept}, encode(value, 'hex') FROM seen r, header",
        micros("clock")
    )
}

/// Returns a JSON object. Only texts of seafoam or the server appear literally.
fn encode(RowAccess { record, key, expected, write }: &RowAccess) -> String {
    let mut json = format!(r#"{{"record":"{record}","key":{}"#, bytea(key));
    if let Some(NewRow { kind, name, holder, token, content }) = write {
        let [name, holder] = [name, holder].map(|text| bytea(text.replace('\0', " ").as_bytes()));
        let _ = write!(
            json,
            r#","expected":"{}","kind":"{kind}","name":{name},"holder":{holder},"new_token":{token},"held":{},"kept":{},"new_value":{}"#,
            expected.as_deref().unwrap_or_default(),
            content.held.as_micros(),
            content.kept.as_micros(),
            bytea(&content.value)
        );
    }
    json + "}"
}

fn bytea(bytes: &[u8]) -> String {
    format!(r#""\\x{}""#, to_hex(bytes))
}

fn to_hex(bytes: &[u8]) -> String {
    let halves = bytes.iter().flat_map(|byte| [byte >> 4, byte & 15]);
    halves.filter_map(|half| char::from_digit(half.into(), 16)).collect()
}

fn from_hex(digits: &str) -> Option<Vec<u8>> {
    let byte = |start| u8::from_str_radix(digits.get(start..start + 2)?, 16).ok();
    (0..digits.len()).step_by(2).map(byte).collect()
}

/// Decodes the result of a statement. Also returns the schema in which the search path finds the
/// records.
pub(super) fn decode(rows: Vec<Row>) -> io::Result<(RowResponse, String)> {
    let (mut response, mut visible) = (RowResponse::default(), String::new());
    for row in rows {
        decode_row(row, &mut response, &mut visible)
            .ok_or_else(|| io::Error::other("a row of seafoam_names is damaged"))?;
    }
    Ok((response, visible))
}

/// Adds one row of a result to `response`. Returns `None` if it is malformed.
fn decode_row(row: Row, response: &mut RowResponse, visible: &mut String) -> Option<()> {
    let number = |text: &str| if text.is_empty() { Some(0_i64) } else { text.parse().ok() };
    let span = |micros: i64| Duration::from_micros(micros.try_into().unwrap_or(0));
    let columns: [String; 7] = row.try_into().ok()?;
    if columns[0] == "header" {
        let [_, integrity, version, token, recovery, clock, schema] = columns;
        let integrity = match &*integrity {
            "intact" => Integrity::Intact,
            "other server" => Integrity::OtherServer,
            _ => Integrity::Lost,
        };
        let (token, recovery) = (token.parse().ok()?, span(number(&recovery)?));
        response.header = Header { version, integrity, token, recovery };
        (response.clock, *visible) = (span(number(&clock)?), schema);
        return Some(());
    }
    if columns[0] == "last" {
        let [_, key, record, ..] = columns;
        response.last = Some((record.into(), from_hex(&key)?.try_into().ok()?));
        return Some(());
    }
    let [outcome, key, version, token, held, kept, value] = columns;
    let outcome = match &*outcome {
        "written" => RowOutcome::Written(version),
        "found" if version.is_empty() => RowOutcome::Found(None),
        "found" => {
            let (held, value) = (number(&held)?, from_hex(&value)?.into());
            let content = Content { value, held: span(held), kept: span(number(&kept)?) };
            let (token, expired_for) = (token.parse().ok()?, span(held.saturating_neg()));
            RowOutcome::Found(Some(StoredRow { version, token, content, expired_for }))
        }
        _ => RowOutcome::NotMoved,
    };
    response.rows.insert(from_hex(&key)?.try_into().ok()?, outcome);
    Some(())
}
