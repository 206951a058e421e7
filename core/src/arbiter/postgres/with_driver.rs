//! Gives a cluster the application's database driver before its start.

use std::sync::{Arc, mpsc};

use super::Postgres;
use super::driver::{Driver, DriverCommand};
use crate::api::config::AllSettings;
use crate::arbiter::Store;
use crate::prepared::Prepared;

/// Makes a cluster reach PostgreSQL through a driver. The URL in `arbiter` then only names the schema, and the
/// hosts whose route determines the advertised address. The channel ends when the cluster is dropped.
///
/// With `is_borrowing`, the connections come from the application's pool. All requests then share one, which
/// the node keeps, so that no request waits for a pool that the application has exhausted.
#[must_use]
pub fn with_driver(
    prepared: Prepared,
    is_borrowing: bool,
) -> (Prepared, mpsc::Receiver<DriverCommand>) {
    let (commands, receiver) = mpsc::channel();
    let driver = Arc::new(Driver::new(commands, is_borrowing));
    let open = move |settings: &AllSettings, url: &str| -> Result<Arc<dyn Store>, String> {
        let mut store = Postgres::new(settings, url)?;
        store.records.pool.connector.driver = Some(Arc::clone(&driver));
        Ok(Arc::new(store))
    };
    (prepared.with_store_factory(Arc::new(open)), receiver)
}
