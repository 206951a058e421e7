//! The statements of the row format, and their parameters. `$1` is always the name of the cluster.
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

use std::time::Duration;

use base16ct::lower::encode_string;
use seafoam_proto::unstable::rows::{Exchange, Header, MARKER, Page, RowRequest};

use super::accesses::{self, Accesses};
use super::results::{micros, result_columns};
use crate::postgres::migration::Table;
use crate::postgres::records::{SERVER, TRANSACTION, await_row, lock_timeout};
use crate::postgres::table::VISIBLE_SCHEMA;

/// Maximum number of rows that a conversion reads. No record can hold that many.
const LISTED_ROWS: usize = 100_000;
pub(super) const COLUMNS: &str =
    "cluster, record, key, kind, name, holder, token, held_until, kept_until, value";
const IS_HEADER: &str = "r.cluster = $1 AND r.record = '' AND r.key = ''";
/// Whether the header is as a node has written it, on this server or on one that it has replaced.
const IS_ORIGINAL: &str = "split_part(encode(r.value, 'escape'), '/', 2) = r.xmin::text";
const MICROSECOND: &str = "interval '1 microsecond'";

/// What the text of a request's statement depends on.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Form {
    Exchange(ExchangeForm),
    Recover,
    List,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct ExchangeForm {
    is_single: bool,
    pub(super) may_add_rows: bool,
}

impl ExchangeForm {
    pub(super) fn of(Exchange { rows, .. }: &Exchange) -> Self {
        Self {
            is_single: rows.len() == 1,
            may_add_rows: rows.iter().any(|row| row.write.is_some() && row.expected.is_none()),
        }
    }
}

impl Form {
    pub(super) fn of(request: &RowRequest) -> Self {
        match request {
            RowRequest::Exchange(exchange) => Self::Exchange(ExchangeForm::of(exchange)),
            RowRequest::Recover(_) => Self::Recover,
            RowRequest::List(_) => Self::List,
        }
    }
}

/// Returns the values of the parameters in the statement of a request.
pub(super) fn parameters(cluster: &str, request: &RowRequest) -> Vec<String> {
    let mut values = vec![cluster.to_owned()];
    match request {
        RowRequest::Exchange(exchange) => {
            values.push(exchange.deadline.as_micros().to_string());
            values.extend(exchange.premise.map_or_else(
                || [i64::MAX.to_string(), String::new()],
                |premise| [premise.least_token.to_string(), premise.is_recovering.to_string()],
            ));
            values.extend(accesses::parameters(&exchange.rows));
        }
        RowRequest::Recover(Header { version, token, recovery, .. }) => {
            values.extend([version.clone(), token.to_string(), recovery.as_micros().to_string()]);
        }
        RowRequest::List(Page { after: (record, key), examined, records, has_locks }) => {
            let kind = if *has_locks { "lock" } else { "task" };
            values.extend([record.to_string(), encode_string(key), examined.to_string()]);
            values.extend([records.join(","), kind.to_owned()]);
        }
    }
    values
}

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

    /// Returns the statement for the requests of a form. A write waits for a locked row for `wait`.
    pub(super) fn statement(&self, form: Form, wait: Duration) -> String {
        match form {
            Form::Exchange(form) => self.exchange(form, "is_allowed", wait),
            Form::Recover => self.recover(wait),
            Form::List => self.page(wait),
        }
    }

    /// Returns a statement with the same parameters that leaves out the rows which other transactions have locked.
    /// Unless it `adds_rows`, it also leaves out missing ones, which another transaction may be inserting.
    pub(super) fn exchange_unlocked(
        &self,
        form: ExchangeForm,
        adds_rows: bool,
        wait: Duration,
    ) -> String {
        let condition = format!(
            "is_allowed AND (place IS NULL AND {adds_rows} OR EXISTS ( \
               SELECT FROM {} WHERE ctid = place FOR NO KEY UPDATE SKIP LOCKED))",
            self.names
        );
        self.exchange(form, &condition, wait)
    }

    /// Returns a subquery with one row: the clock and the header. The statement has locked its tables when this is
    /// evaluated, and from then on waits for a locked row for `wait`.
    ///
    /// The header is `lost` if it is missing, was restored or changed manually, or if the clock is
    /// behind the start of its recovery. Otherwise it is `intact` if this run of the server has
    /// written it.
    ///
    /// Here and below, `OFFSET 0` keeps the planner from merging a subquery into its statement.
    fn header(&self, wait: Duration) -> String {
        format!(
            "(SELECT clock, server, {VISIBLE_SCHEMA} AS visible_schema, r.xmin AS header_writer, \
               coalesce(r.token, 0) AS header_token, r.held_until AS recovery_end, CASE \
                 WHEN r.value IS NULL OR NOT {IS_ORIGINAL} OR clock < r.kept_until THEN 'lost' \
                 WHEN encode(r.value, 'escape') = server || r.xmin THEN 'intact' \
                 ELSE 'other server' END AS integrity \
             FROM (SELECT clock_timestamp() AS clock, {SERVER} '' AS server, {}) start \
             LEFT JOIN {} r ON {IS_HEADER} OFFSET 0) header",
            lock_timeout(wait),
            self.names
        )
    }

    /// Returns the statement of an exchange. `$2` is the deadline, `$3` the least token, and `$4` whether the header
    /// recovers, or empty for claims. The further parameters are the [`Accesses`].
    ///
    /// `seen` joins each access with the header, its stored row and its record, and computes
    /// `is_allowed`. `written` writes those that meet `condition`. It is there even if all only read, so that a
    /// replica, whose rows can be outdated, rejects the statement.
    ///
    /// The conditions are checked in the snapshot, so a caller that loses takes no lock and writes
    /// no WAL. The write then demands the row of that snapshot.
    fn exchange(&self, form: ExchangeForm, condition: &str, wait: Duration) -> String {
        let Accesses { join, order, is_written } = Accesses::new(form.is_single);
        let chosen = format!("seen WHERE {condition} {order}");
        let write = if form.may_add_rows { self.upsert(&chosen) } else { self.update(&chosen) };
        let (Self { records, names }, header) = (self, self.header(wait));
        format!(
            "WITH seen AS MATERIALIZED (SELECT *, is_moved AND is_write AND {clock} < $2::bigint \
               AND ($4::text = '' OR integrity = 'intact' AND (recovery_end > clock)::text = $4::text) \
               AND CASE WHEN expected <> '' THEN expected = server || writer \
                 ELSE (value IS NULL OR value = '' OR kept_until <= clock) \
                   AND greatest(token, header_token) < $3::bigint END AS is_allowed \
               FROM {header} {join} \
               LEFT JOIN LATERAL (SELECT ctid AS place, xmin AS writer, token, held_until, kept_until, value \
                 FROM {names} WHERE cluster = $1 AND record = access.record AND key = access.key OFFSET 0) r ON true \
               LEFT JOIN LATERAL (SELECT starts_with(value, '{MARKER}') AS is_moved FROM {records} \
                 WHERE cluster = $1 AND name = access.record OFFSET 0) m ON true), \
             written AS ({write} RETURNING r.key) \
             SELECT {columns} FROM seen",
            clock = micros("clock"),
            columns = result_columns(
                "CASE WHEN is_allowed THEN 'allowed' WHEN is_moved THEN 'found' ELSE 'not moved' END",
                // Asking for the id assigns one, and the commit then writes WAL.
                &format!("CASE WHEN {is_written} THEN {TRANSACTION} END"),
                "CASE WHEN is_allowed THEN NULL ELSE value END"
            ),
        )
    }

    /// Returns the write of an exchange that may add rows. It replaces an existing row only if that
    /// is still the one in the snapshot, which the subquery reads. A token never falls.
    fn upsert(&self, chosen: &str) -> String {
        let (names, name, holder) = (&self.names, text("name"), text("holder"));
        let texts = set_texts(["excluded.kind", "excluded.name", "excluded.holder"]);
        format!(
            "INSERT INTO {names} AS r ({COLUMNS}) \
             SELECT $1::text, record, key, kind, {name}, {holder}, new_token, \
               clock + held * {MICROSECOND}, clock + kept * {MICROSECOND}, new_value FROM {chosen} \
             ON CONFLICT (cluster, record, key) DO UPDATE SET {texts}, token = greatest(r.token, excluded.token), \
               held_until = excluded.held_until, kept_until = excluded.kept_until, value = excluded.value \
             WHERE r.xmin = (SELECT xmin FROM {names} s \
               WHERE s.cluster = r.cluster AND s.record = r.record AND s.key = r.key)"
        )
    }

    /// Returns the write of an exchange that only replaces rows, such as renewals and releases. An
    /// upsert would lock each row first, which takes 56 bytes of WAL.
    fn update(&self, chosen: &str) -> String {
        let texts = set_texts(["s.kind", &text("s.name"), &text("s.holder")]);
        format!(
            "UPDATE {} r SET {texts}, token = greatest(r.token, new_token), value = new_value, \
               held_until = clock + held * {MICROSECOND}, kept_until = clock + kept * {MICROSECOND} \
             FROM (SELECT * FROM {chosen}) s WHERE r.ctid = s.place AND r.xmin = s.writer",
            self.names
        )
    }

    /// Examines `$4` rows after the record `$2` and the key `$3`. Returns those of the kind `$6` in
    /// the records `$5` that are held locks or unexpired tasks, and the last examined position
    /// unless there were fewer.
    fn page(&self, wait: Duration) -> String {
        format!(
            "WITH examined AS MATERIALIZED (SELECT *, xmin::text AS writer FROM {} \
               WHERE cluster = $1 AND (record, key) > ($2::text, decode($3::text, 'hex')) \
               ORDER BY record, key LIMIT $4::bigint), \
             seen AS (SELECT 'found' AS outcome, key, writer, token, held_until, kept_until, value FROM examined \
               WHERE kind = $6::text AND value <> '' AND record = ANY(string_to_array($5::text, ',')) \
               AND CASE kind WHEN 'lock' THEN held_until ELSE kept_until END > now() \
               UNION ALL (SELECT 'last', key, record, token, held_until, kept_until, value FROM examined \
                 OFFSET $4::bigint - 1)) {}",
            self.names,
            self.list(wait)
        )
    }

    /// Reads the rows of the record `$2` that are not vacant.
    pub(super) fn whole_record(&self, wait: Duration) -> String {
        format!(
            "WITH seen AS (SELECT 'found' AS outcome, *, xmin AS writer FROM {} \
               WHERE cluster = $1 AND record = $2 AND value <> '' \
               AND kept_until > now() LIMIT {LISTED_ROWS}) {}",
            self.names,
            self.list(wait)
        )
    }

    /// Selects the rows of `seen`, or only the header if there are none.
    fn list(&self, wait: Duration) -> String {
        let (columns, header) = (result_columns("outcome", "NULL", "value"), self.header(wait));
        format!("SELECT {columns} FROM {header} LEFT JOIN seen ON true")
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
