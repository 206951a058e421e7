//! PostgreSQL as the arbiter.

mod closed;
mod connection;
mod connector;
mod database;
pub(crate) mod driver;
mod liveness;
mod login;
mod migration;
mod pace;
mod password;
mod pipeline;
mod placeholders;
mod pool;
mod prepared;
mod records;
pub(crate) mod rows;
mod session;
mod stalled;
mod table;
mod url;

use std::sync::{Arc, mpsc};
use std::time::Duration;

use seafoam_proto::api::config::Settings;
use seafoam_proto::unstable::{Access, StoreResponse};
use tokio::time::Instant;

use super::access::{of_version, one_by_one};
use super::clients::{Clients, Readiness, StoreFactory};
use super::patience::while_responding;
use super::{RecordWrite, Snapshot, Store, StoreFuture};
use connection::{Failure, unexpected};
pub(super) use connector::Connector;
use driver::{Driver, DriverCommand};
pub use migration::{Table, migration};
use records::{Records, explain};
use rows::{Rows, count_moved};
use stalled::StalledSessions;

/// Lists the privileges in `$2` that the role lacks on the table `$1`. It also has a row if row
/// security is active, and the role lacks a policy for one of `SELECT`, `INSERT` and `UPDATE`.
const MISSING_PRIVILEGES: &str = "SELECT privilege FROM unnest(string_to_array($2::text, ', ')) privilege \
    WHERE NOT has_table_privilege($1, privilege) \
    UNION SELECT 'a row security policy' FROM unnest(ARRAY['r', 'a', 'w']) command \
    WHERE row_security_active($1) AND NOT EXISTS (SELECT FROM pg_policy, unnest(polroles) grantee \
      WHERE polrelid = to_regclass($1) AND polpermissive AND polcmd::text IN ('*', command) \
      AND (grantee = 0 OR pg_has_role(grantee, 'USAGE')))";

pub(super) struct Postgres {
    records: Records,
    rows: Rows,
    stalled: StalledSessions,
}

impl Clients {
    /// Returns a factory of clients that send their statements to the channel instead of a socket.
    pub fn with_driver(self, is_borrowing: bool) -> (StoreFactory, mpsc::Receiver<DriverCommand>) {
        let (commands, receiver) = mpsc::channel();
        let driver = Arc::new(Driver::new(commands, is_borrowing));
        let open = move |settings: &Settings, url: &str| -> Result<Arc<dyn Store>, String> {
            let mut store = Postgres::new(settings, url)?;
            store.records.pool.connector.driver = Some(Arc::clone(&driver));
            Ok(Arc::new(store))
        };
        (Arc::new(open), receiver)
    }
}

impl Postgres {
    pub(super) fn new(settings: &Settings, url: &str) -> Result<Self, String> {
        let records = Records::new(settings, url)?;
        Ok(Self { records, rows: Rows::default(), stalled: StalledSessions::default() })
    }

    /// Finds out whether a node could work, and changes nothing.
    pub(super) async fn check(&self) -> Result<Readiness, String> {
        let check = async {
            let schema = self.records.setup(Table::Records).find_schema().await?;
            let readiness = self.check_table(Table::Records, &schema).await?;
            if !matches!(readiness, Readiness::Ready) {
                return Ok(readiness);
            }
            if count_moved(&self.records, &schema).await? > 0 {
                return self.check_table(Table::Names, &schema).await;
            }
            let used = self.records.setup(Table::Records).with_records(vec![schema]).await?;
            Ok(if used.is_empty() { Readiness::Ready } else { Readiness::UsesRecords })
        };
        check.await.map_err(explain)
    }

    async fn check_table(&self, table: Table, schema: &str) -> Result<Readiness, Failure> {
        let (records, name) = (&self.records, table.name_in(Some(schema)));
        if records.setup(table).needs_creation(schema).await? {
            return Ok(Readiness::LacksTable(name));
        }
        records.select_in(schema, &["leader"]).await?;
        // A node can get these privileges by itself, when it first needs them.
        let is_granted_later = matches!(table, Table::Names)
            && rows::grants::covers_role(&records.pool, schema).await?;
        let needed = if is_granted_later { "" } else { table.privileges() };
        let missing = records.pool.read(&[(MISSING_PRIVILEGES, &[&name, needed])]).await?;
        if missing.is_empty() {
            return Ok(Readiness::Ready);
        }
        let text = format!("the role lacks {} on {name}", missing.concat().join(" and "));
        Err(std::io::Error::other(text).into())
    }

    async fn serve(&self, access: &Access) -> Result<StoreResponse, Failure> {
        if access.is_write() {
            rows::start::start_if_new(&self.records).await?;
        }
        Ok(match access {
            Access::Record { .. } => one_by_one(self, access).await,
            Access::ReadEach(names) => {
                let names: Vec<_> = names.iter().map(|name| &**name).collect();
                let snapshots = self.records.select(&names).await?;
                StoreResponse::Each(snapshots.into_iter().map(StoreResponse::Read).collect())
            }
            Access::WriteEach(writes) => {
                let writes: Vec<_> = writes.iter().map(|(name, write)| (&**name, write)).collect();
                let versions = self.records.swap(&writes).await?;
                StoreResponse::Each(versions.into_iter().map(of_version).collect())
            }
            Access::Rows(request) => {
                StoreResponse::Rows(self.rows.serve(&self.records, request).await?)
            }
        })
    }
}

impl Store for Postgres {
    fn read<'a>(&'a self, name: &'a str) -> StoreFuture<'a, Snapshot> {
        Box::pin(async move {
            let mut snapshots = self.records.select(&[name]).await.map_err(explain)?;
            snapshots.pop().ok_or_else(|| unexpected().to_string())
        })
    }

    fn write<'a>(
        &'a self,
        name: &'a str,
        write: &'a RecordWrite,
    ) -> StoreFuture<'a, Option<String>> {
        Box::pin(async move {
            Ok(self.records.swap(&[(name, write)]).await.map_err(explain)?.pop().flatten())
        })
    }

    fn close_idle(&self) {
        // The application may have exhausted its pool when the node needs a borrowed connection again.
        let pool = &self.records.pool;
        if !pool.connector.driver.as_ref().is_some_and(|driver| driver.is_borrowing) {
            pool.close();
        }
    }

    fn is_up(&self) -> bool {
        self.records.pool.connector.liveness.is_up()
    }

    fn login_failure(&self) -> Option<String> {
        self.records.pool.connector.login_check.failure(Instant::now())
    }

    fn responded_at(&self) -> Option<Instant> {
        self.records.pool.responded_at()
    }

    // The pool keeps a stalled connection until its replacement has logged in.
    fn on_timeout(&self) {}

    fn serve_engine<'a>(&'a self, access: &'a Access) -> StoreFuture<'a, StoreResponse> {
        Box::pin(async move { self.serve(access).await.map_err(explain) })
    }

    fn maintain(
        &self,
        request_timeout: Duration,
        has_failed: bool,
        may_have_moved: bool,
    ) -> StoreFuture<'_, ()> {
        Box::pin(async move {
            let pool = &self.records.pool;
            // After a timeout, a later call catches up.
            while_responding(self, request_timeout, self.stalled.end(pool, has_failed)).await;
            if !has_failed {
                while_responding(self, request_timeout, self.rows.sweep(&self.records)).await;
                pool.check_database(may_have_moved).await;
            }
            Ok(())
        })
    }
}
