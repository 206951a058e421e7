//! Lets a cluster without any record start with rows, if their table exists and all its roles can use it.

use std::sync::atomic::Ordering;

use seafoam_proto::unstable::rows::{MARKER, record_names};

use super::EXCLUDED_ROLES;
use super::sql::{COLUMNS, Tables};
use crate::host::logged;
use crate::postgres::connection::Failure;
use crate::postgres::pipeline::INSUFFICIENT_PRIVILEGE;
use crate::postgres::records::{Records, SERVER, TRANSACTION};

/// Has a row if the table `$1` exists, and the server has at least version 12.
const HAS_TABLE: &str = "SELECT 1 WHERE to_regclass($1) IS NOT NULL \
    AND current_setting('server_version_num')::int >= 120000";

/// Starts the cluster with rows if it may be new, or warns why it cannot. Call this before each
/// write.
pub(in crate::postgres) async fn start_if_new(records: &Records) -> Result<(), Failure> {
    if records.may_start_rows.load(Ordering::Relaxed) {
        let obstacle = match start(records).await {
            Err(failure) if failure.has_code(INSUFFICIENT_PRIVILEGE) => Some(failure.to_string()),
            result => result?,
        };
        if records.may_start_rows.swap(false, Ordering::Relaxed)
            && let Some(obstacle) = obstacle
        {
            logged!(
                Warn,
                "arbiter: this cluster uses records: {obstacle}. `seafoam store rows` converts it \
                 to rows, which write much less"
            );
        }
    }
    Ok(())
}

/// Creates the header and all records with the marker, if the cluster has neither. Returns why the
/// cluster cannot start with rows, if there is a reason.
async fn start(store: &Records) -> Result<Option<String>, Failure> {
    let (Tables { records, names }, pool) = (&Tables::new(&store.schema()?), &store.pool);
    if pool.read(&[(HAS_TABLE, &[names])]).await?.is_empty() {
        return Ok(Some(format!("{names} does not exist, or PostgreSQL is older than version 12")));
    }
    let excluded = pool.read(&[(EXCLUDED_ROLES, &[records, names])]).await?.concat();
    if !excluded.is_empty() {
        return Ok(Some(format!("privileges on {names} are missing for {}", excluded.join(", "))));
    }
    // The tables may have been emptied under a running cluster. The header therefore names another server, so that
    // the record `leader` decides on a recovery. A record that another node writes meanwhile keeps its format.
    let insert = format!(
        "WITH header AS (INSERT INTO {names} ({COLUMNS}) \
           SELECT $1::text, '', '', 'header', '', '', 0, 'epoch', 'epoch', decode('0/' || {TRANSACTION}, 'escape') \
           FROM set_config('lock_timeout', '1s', true) \
           WHERE NOT EXISTS (SELECT FROM {records} WHERE cluster = $1) \
           AND NOT EXISTS (SELECT FROM {names} WHERE cluster = $1) \
           ON CONFLICT (cluster, record, key) DO NOTHING RETURNING 1) \
         INSERT INTO {records} (cluster, name, value, written) \
         SELECT $1, name, '{MARKER}writes=1', {SERVER} {TRANSACTION} \
         FROM header, unnest(string_to_array($2, ',')) name ORDER BY name ON CONFLICT (cluster, name) DO NOTHING"
    );
    let all = record_names().collect::<Vec<_>>().join(",");
    pool.write(&[(&insert, &[&store.cluster, &all])]).await?;
    Ok(None)
}
