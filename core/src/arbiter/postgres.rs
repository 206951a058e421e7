//! The calls that only PostgreSQL has: the application's own driver, and the conversion of formats.

use std::sync::mpsc;

use seafoam_stores::unstable::{DriverCommand, StoreFormat, StoreSurvey};

use super::open::clients;
use crate::Settings;
use crate::cluster::prepared::Prepared;

/// Makes a cluster reach PostgreSQL through a driver. The URL in `arbiter` then only names the schema, and the
/// hosts whose route determines the advertised address. The channel ends when the cluster is dropped.
///
/// With `is_borrowing`, the connection comes from the application's pool. The node then
/// keeps it, so that no request waits for a pool that the application has exhausted.
#[must_use]
pub fn with_driver(
    prepared: Prepared,
    is_borrowing: bool,
) -> (Prepared, mpsc::Receiver<DriverCommand>) {
    let (factory, receiver) = clients().with_driver(is_borrowing);
    (prepared.with_store_factory(factory), receiver)
}

/// Converts the store of a cluster, if a format is given. Returns what the store had before. `report` gets
/// the percentage after each quarter.
///
/// # Errors
/// The reason, without credentials. The cluster keeps working, and another call continues.
pub async fn convert_store(
    settings: &Settings,
    target: Option<StoreFormat>,
    report: fn(usize),
) -> Result<StoreSurvey, String> {
    clients().convert(settings, target, report).await
}
