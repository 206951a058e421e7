//! PostgreSQL as the arbiter: one row of the table `seafoam_records` for each record.

mod closed;
mod connection;
mod connector;
pub(crate) mod driver;
mod login;
mod migration;
mod password;
mod placeholders;
mod pool;
mod session;
mod table;
mod url;
pub(crate) mod with_driver;

use std::time::Duration;

use seafoam_proto::hash::checksum;
use tokio::time::Instant;

use super::check::Readiness;
use super::{Record, RecordWrite, Snapshot, Store, StoreFuture};
use crate::api::config::AllSettings;
use crate::log::logged;
use crate::sync::Mutex;
use connection::Failure;
pub(super) use connector::Connector;
use connector::is_replica;
pub use migration::migration;
use migration::table_in;
use pool::Pool;
use table::{TableSetup, VISIBLE_SCHEMA, columns};

/// The version of a row is the start of the server, and the transaction that has written the row. Each
/// write also stores it in the column `written`. The two differ after a restart, a failover, a restore
/// or a manual change, all of which can bring back an earlier value.
const SERVER: &str = "(extract(epoch FROM pg_postmaster_start_time()) * 1000000)::bigint || '/' ||";
const TRANSACTION: &str = "txid_current() % 4294967296";

/// A condition that always holds. A write has locked the table when it is evaluated, and may then wait longer
/// for its row: until the write of another node has committed.
const AWAIT_ROW: &str = "(SELECT set_config('lock_timeout', '500ms', true)) IS NOT NULL";
const MISSING_PRIVILEGES: &str = "SELECT privilege FROM unnest(ARRAY['INSERT', 'UPDATE']) privilege \
    WHERE NOT has_table_privilege($1, privilege) \
    UNION SELECT 'a row security policy' FROM unnest(ARRAY['r', 'a', 'w']) command \
    WHERE row_security_active($1) AND NOT EXISTS (SELECT FROM pg_policy, unnest(polroles) grantee \
      WHERE polrelid = to_regclass($1) AND polpermissive AND polcmd::text IN ('*', command) \
      AND (grantee = 0 OR pg_has_role(grantee, 'USAGE')))";

const UNDEFINED_TABLE: &str = "42P01";
const SERIALIZATION_FAILURE: &str = "40001";
const NO_UNIQUE_INDEX: &str = "42P10";
const LOCK_NOT_AVAILABLE: &str = "55P03";

pub(super) struct Postgres {
    pool: Pool,
    cluster: String,
    has_defaults_0_3: bool,
    /// The schema of the table. It is looked up again only if the table is missing or hidden.
    schema: Mutex<Option<String>>,
    missing_since: Mutex<Option<Instant>>,
}

impl Postgres {
    pub(super) fn new(settings: &AllSettings, url: &str) -> Result<Self, String> {
        Ok(Self {
            pool: Pool::new(Connector::new(settings, url)?),
            cluster: settings.cluster_name.clone(),
            has_defaults_0_3: settings.has_defaults_0_3(),
            schema: Mutex::default(),
            missing_since: Mutex::default(),
        })
    }

    fn setup(&self) -> TableSetup<'_> {
        TableSetup {
            pool: &self.pool,
            cluster: &self.cluster,
            has_defaults_0_3: self.has_defaults_0_3,
        }
    }

    /// Finds out whether a node could work, and changes nothing.
    pub(super) async fn check(&self) -> Result<Readiness, String> {
        let schema = self.setup().find_schema().await.map_err(explain)?;
        let table = table_in(Some(&schema));
        if self.setup().needs_creation(&schema).await.map_err(explain)? {
            return Ok(Readiness::LacksTable(table));
        }
        self.select_in(&schema, "leader").await.map_err(explain)?;
        let missing = self.pool.read(&[(MISSING_PRIVILEGES, &[&table])]).await.map_err(explain)?;
        if missing.is_empty() {
            return Ok(Readiness::Ready);
        }
        Err(format!("PostgreSQL: the role lacks {} on {table}", missing.concat().join(" and ")))
    }

    async fn select(&self, name: &str) -> Result<Snapshot, Failure> {
        let known = self.schema.lock().clone();
        let result = match known {
            Some(schema) => match self.select_in(&schema, name).await {
                Err(failure) if failure.has_code(UNDEFINED_TABLE) => {
                    let since = *self.missing_since.lock().get_or_insert_with(Instant::now);
                    self.set_up_and_select(name, Some(since.elapsed())).await
                }
                result => result,
            },
            None => self.set_up_and_select(name, None).await,
        };
        result.inspect(|_| *self.missing_since.lock() = None)
    }

    async fn set_up_and_select(
        &self,
        name: &str,
        missing_for: Option<Duration>,
    ) -> Result<Snapshot, Failure> {
        let schema = self.setup().find_schema().await?;
        let mut result = self.select_in(&schema, name).await;
        if result.as_ref().is_err_and(|failure| failure.has_code(UNDEFINED_TABLE)) {
            self.setup().create(&schema, missing_for).await?;
            result = self.select_in(&schema, name).await;
        }
        result.inspect(|_| *self.schema.lock() = Some(schema))
    }

    /// Moves to a table that has appeared earlier in the search path, because all processes that start from now on
    /// use it, and so do running ones of version 0.2.0. Returns whether the schema has changed.
    async fn follow_search_path(&self, schema: &str, visible: &str) -> bool {
        if visible.is_empty() || visible == schema || !self.pool.connector.schemas().is_empty() {
            return false;
        }
        // The path of another client of a pooler leads to the same schema, or to an error.
        let found = self.setup().find_schema().await.ok().filter(|found| found != schema);
        let Some(found) = found else { return false };
        logged!(
            Warn,
            "arbiter: a new table in the schema {found:?} hides that in {schema:?}, so its claims, tasks and \
             locks are lost. Add schema=NAME to the URL"
        );
        *self.schema.lock() = Some(found);
        true
    }

    async fn select_in(&self, schema: &str, name: &str) -> Result<Snapshot, Failure> {
        let select = format!(
            "SELECT pg_is_in_recovery(), (extract(epoch FROM clock_timestamp()) * 1000000)::bigint, \
             {SERVER} current_database(), {SERVER} r.xmin, r.written, r.value, {VISIBLE_SCHEMA} \
             FROM (SELECT 1) one LEFT JOIN {} r ON r.cluster = $1 AND r.name = $2",
            table_in(Some(schema))
        );
        let rows = self.pool.read(&[(&select, &[&self.cluster, name])]).await?;
        let [in_recovery, clock, database, version, written, value, visible] =
            columns(rows).unwrap_or_default();
        let Some(clock) = clock.parse().ok().filter(|_| in_recovery == "f") else {
            self.close_idle(); // a pooler has switched to a replica
            return Err(is_replica().into());
        };
        if self.follow_search_path(schema, &visible).await {
            return Err(std::io::Error::other("the search path leads to another table now").into());
        }
        let mut record = Record::new(version, value);
        record.may_be_stale = written != record.version;
        let record = (!record.version.is_empty()).then_some(record);
        let mut snapshot = Snapshot::new(record, Duration::from_micros(clock), Duration::ZERO);
        // The system identifier and the timeline would be the same in a copy of the files.
        snapshot.store_id = checksum(format!("{database}/{schema}").as_bytes());
        Ok(snapshot)
    }

    async fn swap(&self, name: &str, write: &RecordWrite) -> Result<Option<String>, Failure> {
        let Some(schema) = self.schema.lock().clone() else { return Ok(None) };
        let table = table_in(Some(&schema));
        let mut values = vec![&*self.cluster, name, &write.value];
        values.extend(write.expected.as_deref());
        let statement = match write.expected {
            Some(_) => format!(
                "UPDATE {table} SET value = $3, written = {SERVER} {TRANSACTION} WHERE {AWAIT_ROW} \
                 AND cluster = $1 AND name = $2 AND {SERVER} xmin = $4 RETURNING written, {VISIBLE_SCHEMA}"
            ),
            // With its columns, the clause fails during a restore, which adds the primary key last.
            None => format!(
                "INSERT INTO {table} (cluster, name, value, written) \
                 SELECT $1, $2, $3, {SERVER} {TRANSACTION} WHERE {AWAIT_ROW} \
                 ON CONFLICT (cluster, name) DO NOTHING RETURNING written, {VISIBLE_SCHEMA}"
            ),
        };
        match self.pool.write(&statement, &values).await {
            Err(failure) if failure.has_code(SERIALIZATION_FAILURE) => Ok(None),
            // A conflict causes a read, which looks for a table that was dropped or moved.
            Err(failure) if failure.has_code(UNDEFINED_TABLE) => Ok(None),
            result => {
                let Some([version, visible]) = columns(result?) else { return Ok(None) };
                Ok((!self.follow_search_path(&schema, &visible).await).then_some(version))
            }
        }
    }
}

impl Store for Postgres {
    fn read<'a>(&'a self, name: &'a str) -> StoreFuture<'a, Snapshot> {
        Box::pin(async move { self.select(name).await.map_err(explain) })
    }

    fn write<'a>(
        &'a self,
        name: &'a str,
        write: &'a RecordWrite,
    ) -> StoreFuture<'a, Option<String>> {
        Box::pin(async move { self.swap(name, write).await.map_err(explain) })
    }

    fn close_idle(&self) {
        self.pool.close_idle();
    }
}

#[expect(clippy::needless_pass_by_value, reason = "for `map_err`")]
fn explain(failure: Failure) -> String {
    if failure.has_code(LOCK_NOT_AVAILABLE) {
        return format!("PostgreSQL: another transaction has locked seafoam_records: {failure}");
    }
    if failure.has_code(NO_UNIQUE_INDEX) {
        return "PostgreSQL: seafoam_records lacks its primary key, as during a restore".to_owned();
    }
    format!("PostgreSQL: {failure}")
}
