//! The row format: one row of the table `seafoam_names` for each claim, task and lock.

mod accesses;
pub(crate) mod conversion;
pub(super) mod grants;
mod locked;
mod results;
mod sql;
pub(super) mod start;
mod sweep;

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use seafoam_os::sync::Mutex;
use seafoam_proto::hash::checksum;
use seafoam_proto::unstable::rows::{Exchange, MARKER, RowOutcome, RowRequest, RowResponse};
use tokio::time::Instant;

use super::connection::{Failure, Row};
use super::migration::Table;
use super::pace::ROW_WAIT;
use super::pipeline::INSUFFICIENT_PRIVILEGE;
use super::pool::TABLE_TIMEOUT;
use super::records::{LOCK_NOT_AVAILABLE, Records, UNDEFINED_TABLE, lock_timeout};
use super::table::columns;
use crate::host::{Reminder, logged};
use locked::LockedRows;
use sql::{ExchangeForm, Form, Tables};
use sweep::Sweeper;

/// Makes the planner use the primary key. A plan is made once, perhaps for an empty table, and must
/// suit a large one.
const PLANS: &str = "set_config('enable_seqscan', 'off', true), set_config('enable_bitmapscan', 'off', true), \
    set_config('jit', 'off', true), set_config('plan_cache_mode', 'force_generic_plan', true)";

/// Replaces [`ROW_WAIT`] while commits outlast it. The wait is then likely to fail, and renewals would be late by it.
/// It also applies to a statement that skips locked rows, and to a sweep.
const SHORT_ROW_WAIT: Duration = Duration::from_millis(50);
/// Renewals wait behind a sweep, and a long transaction can leave any number of dead rows in its way.
const SWEEP_TIMEOUT: &str = "set_config('statement_timeout', '400ms', true)";
/// Number of consecutive failed sweeps from which a node warns. A single one can lose against another node.
const FAILED_SWEEPS: u32 = 5;
/// Follows the names of all records, so the writes that lock the header are the last of their transaction.
const HEADER_ORDER: &str = "~";

/// Lists the roles that could run a node with the table `$1`, but lack a privilege on the table `$2`. The anonymous
/// roles of an HTTP API cannot log in.
const EXCLUDED_ROLES: &str = "SELECT DISTINCT oid::regrole \
    FROM pg_roles, unnest(ARRAY['SELECT', 'INSERT', 'UPDATE', 'DELETE']) privilege \
    WHERE (rolcanlogin OR rolname = current_user) \
    AND has_table_privilege(oid, $1, 'SELECT') AND has_table_privilege(oid, $1, 'UPDATE') \
    AND NOT has_table_privilege(oid, $2, privilege)";

/// Returns the advisory lock that each transaction on the rows of a cluster shares, and a conversion takes alone.
/// A statement therefore cannot see the marker of a record that has moved back before it commits.
fn advisory_lock(cluster: &str) -> i64 {
    checksum(format!("seafoam {cluster}").as_bytes()).cast_signed()
}

/// A schema, a form, and the wait for a row. A schema has at most a dozen of them.
type StatementKey = (String, Form, Duration);

#[derive(Default)]
pub(super) struct Rows {
    /// Formatting a statement takes longer than the engine needs for its request.
    statements: Mutex<BTreeMap<StatementKey, Arc<str>>>,
    locked: Mutex<LockedRows>,
    sweeper: Mutex<Sweeper>,
    missing_since: Mutex<Option<Instant>>,
    locked_reminder: Mutex<Reminder>,
    sweep_reminder: Mutex<Reminder>,
}

impl Rows {
    /// Runs a request of the engine. Copies missing grants or creates a missing table on the way, and counts new rows
    /// for the sweep.
    pub(super) async fn serve(
        &self,
        records: &Records,
        request: &RowRequest,
    ) -> Result<RowResponse, Failure> {
        let schema = records.schema()?;
        let (response, visible) = match self.query(records, &schema, request).await {
            Err(failure) if failure.has_code(INSUFFICIENT_PRIVILEGE) => {
                if !grants::copy(&records.pool, &schema).await? {
                    return Err(failure);
                }
                self.query(records, &schema, request).await?
            }
            Err(failure) if failure.has_code(UNDEFINED_TABLE) => {
                return self.without_table(records, request).await?.ok_or(failure);
            }
            result => result?,
        };
        *self.missing_since.lock() = None;
        if records.follow_search_path(&schema, &visible).await {
            return Err(io::Error::other("the search path leads to another table now").into());
        }
        if let RowRequest::Exchange(exchange) = request {
            let new = exchange.rows.iter().filter(|row| {
                row.expected.is_none()
                    && matches!(response.rows.get(&row.key), Some(RowOutcome::Written(_)))
            });
            self.sweeper.lock().count(new.count());
        }
        Ok(response)
    }

    /// Runs the statement of a request. Returns its response, and the schema that the search path shows.
    ///
    /// One statement renews all leases of a node, so a locked row must not fail the others. An exchange that has
    /// waited for such a row in vain runs again without it, and the following ones do not wait for it.
    async fn query(
        &self,
        records: &Records,
        schema: &str,
        request: &RowRequest,
    ) -> Result<(RowResponse, String), Failure> {
        let values = sql::parameters(&records.cluster, request);
        let wait = if records.pool.outlasts_row_wait() { SHORT_ROW_WAIT } else { ROW_WAIT };
        let sql = self.statement(schema, Form::of(request), wait);
        let RowRequest::Exchange(exchange) = request else {
            let rows = run(records, HEADER_ORDER, wait, TABLE_TIMEOUT, &sql, &values).await?;
            return Ok(results::decode(&rows)?);
        };
        if !self.locked.lock().is_written_by(exchange) {
            let began = Instant::now();
            match run(records, order_of(exchange), wait, TABLE_TIMEOUT, &sql, &values).await {
                // A request that fails sooner has waited for a table, and not for a row.
                Err(failure) if failure.has_code(LOCK_NOT_AVAILABLE) && began.elapsed() >= wait => {
                }
                rows => return Ok(results::decode(&rows?)?),
            }
        }
        self.skip_locked(records, schema, exchange, &values).await
    }

    /// Runs an exchange without the writes whose rows are locked.
    async fn skip_locked(
        &self,
        records: &Records,
        schema: &str,
        exchange: &Exchange,
        values: &[String],
    ) -> Result<(RowResponse, String), Failure> {
        let form = ExchangeForm::of(exchange);
        let attempt = async |adds_rows| {
            let sql = Tables::new(schema).exchange_unlocked(form, adds_rows, SHORT_ROW_WAIT);
            run(records, order_of(exchange), SHORT_ROW_WAIT, TABLE_TIMEOUT, &sql, values).await
        };
        let rows = match attempt(true).await {
            // No statement can see a row whose insertion is not committed, so it cannot skip only that one.
            Err(failure) if failure.has_code(LOCK_NOT_AVAILABLE) && form.may_add_rows => {
                attempt(false).await?
            }
            rows => rows?,
        };
        let (mut response, visible) = results::decode(&rows)?;
        self.locked.lock().note_skipped(exchange, &mut response);
        // While commits are slow, it is normal that another node keeps a row locked for that long.
        if !records.pool.outlasts_row_wait() && self.locked_reminder.lock().is_due(Instant::now()) {
            logged!(
                Warn,
                "arbiter: another transaction has locked seafoam_names or rows of it, so calls wait. \
                 A slow commit of another node can cause this too"
            );
        }
        Ok((response, visible))
    }

    fn statement(&self, schema: &str, form: Form, wait: Duration) -> Arc<str> {
        let format = || Tables::new(schema).statement(form, wait).into();
        Arc::clone(
            self.statements.lock().entry((schema.to_owned(), form, wait)).or_insert_with(format),
        )
    }

    /// Creates the tables that are needed. Returns a response if no record has moved.
    async fn without_table(
        &self,
        records: &Records,
        request: &RowRequest,
    ) -> Result<Option<RowResponse>, Failure> {
        let since = *self.missing_since.lock().get_or_insert_with(Instant::now);
        records.select(&["leader"]).await?;
        let schema = records.schema()?;
        if count_moved(records, &schema).await? > 0 {
            records.setup(Table::Names).create(&schema, Some(since.elapsed())).await?;
            return Ok(None);
        }
        let mut response = RowResponse::default();
        if let RowRequest::Exchange(exchange) = request {
            response.rows.extend(exchange.rows.iter().map(|row| (row.key, RowOutcome::NotMoved)));
        }
        Ok(Some(response))
    }

    /// Removes some expired rows if that is due.
    pub(super) async fn sweep(&self, records: &Records) {
        let Some((after, count)) = self.sweeper.lock().begin() else { return };
        let Ok(schema) = records.schema() else { return };
        let tables = Tables::new(&schema);
        let [record, key] = after;
        // A second advisory lock lets only one node of the cluster delete at a time.
        let lock = !advisory_lock(&records.cluster);
        let values = [records.cluster.clone(), record, key, count.to_string(), lock.to_string()];
        // A sweep locks rows in any order, so it must be the one that gives up in a deadlock.
        match run(records, HEADER_ORDER, SHORT_ROW_WAIT, SWEEP_TIMEOUT, &tables.sweep(), &values)
            .await
        {
            Ok(last) => self.sweeper.lock().continue_after(columns(last)),
            Err(failure) if failure.has_code(INSUFFICIENT_PRIVILEGE) => {
                if !grants::copy(&records.pool, &schema).await.unwrap_or(false) {
                    logged!(
                        Warn,
                        "arbiter: expired rows stay, because the role lacks DELETE: {failure}"
                    );
                }
            }
            Err(failure) => self.log_failed_sweep(&failure),
        }
    }

    /// Warns if several sweeps in a row have failed, at a limited rate.
    fn log_failed_sweep(&self, failure: &Failure) {
        let is_lasting = self.sweeper.lock().unfinished >= FAILED_SWEEPS;
        if is_lasting && self.sweep_reminder.lock().is_due(Instant::now()) {
            logged!(
                Warn,
                "arbiter: seafoam_names grows, because the removal of expired rows keeps failing: \
                 {failure}. Look for a long transaction in the database"
            );
        } else {
            logged!(Debug, "arbiter: expired rows stay for now: {failure}");
        }
    }
}

/// Returns the first record whose rows an exchange locks.
fn order_of(exchange: &Exchange) -> &str {
    exchange.rows.first().map_or(HEADER_ORDER, |row| &row.record)
}

/// Runs a statement on the rows under `timeouts`, after it has waited at most `wait` for the shared advisory lock.
async fn run(
    records: &Records,
    order: &str,
    wait: Duration,
    timeouts: &str,
    sql: &str,
    values: &[String],
) -> Result<Vec<Row>, Failure> {
    // The statement cannot take this lock itself, because its snapshot would be older than the lock.
    let lock =
        format!("pg_advisory_xact_lock_shared('{}'::bigint)", advisory_lock(&records.cluster));
    let preparation = [PLANS, &lock_timeout(wait), &lock, timeouts];
    let values: Vec<_> = values.iter().map(String::as_str).collect();
    records.pool.write_shared(order, &preparation, (sql, &values)).await
}

/// Returns the query that counts the records of the cluster `$1` that have the marker.
fn count_moved_sql(schema: &str) -> String {
    let table = Table::Records.name_in(Some(schema));
    format!("SELECT count(*) FROM {table} WHERE cluster = $1 AND value LIKE '{MARKER}%'")
}

/// Returns the number of records whose names are rows.
pub(super) async fn count_moved(records: &Records, schema: &str) -> Result<usize, Failure> {
    let rows = records.pool.read(&[(&count_moved_sql(schema), &[&records.cluster])]).await?;
    Ok(rows.concat().concat().parse().map_err(io::Error::other)?)
}
