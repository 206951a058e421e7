//! Stores that decide leaders, jobs and claims: the setting `arbiter`.
//!
//! PostgreSQL and Kubernetes need the Cargo features `postgres` and `kubernetes`. For another database,
//! implement [`Store`].

mod access;
pub(crate) mod check;
#[cfg(any(feature = "postgres", feature = "kubernetes"))]
mod files;
mod in_process;
#[cfg(feature = "kubernetes")]
mod kubernetes;
#[cfg(any(feature = "postgres", feature = "kubernetes"))]
mod net;
pub(crate) mod open;
#[cfg(feature = "postgres")]
pub(crate) mod postgres;
#[cfg(any(feature = "postgres", feature = "kubernetes"))]
mod tls;

use std::pin::Pin;
use std::time::Duration;

use seafoam_proto::unstable::{Access, StoreResponse};
#[doc(inline)]
pub use seafoam_proto::unstable::{ArbiterAddress, ArbiterKind, Record, RecordWrite, Snapshot};

/// The result of an operation of a [`Store`]. The text of an error is logged, so it must not contain
/// credentials.
pub type StoreFuture<'a, T> =
    Pin<Box<dyn Future<Output = std::result::Result<T, String>> + Send + 'a>>;

/// A database that holds the records of one cluster. Pass it to
/// [`Prepared::with_store`](crate::Prepared::with_store).
///
/// The operations on one record must be linearizable: a read returns the last write that has
/// succeeded, so it must not come from a replica or a cache. There are at most 97 records. Their names
/// have up to 9 lowercase letters, digits and hyphens.
///
/// The futures run on seafoam's thread, in a tokio runtime, and must not block it. Three can run at the
/// same time, or ten with `defaults = "0.3"`. After a timeout, a future is dropped; its write may still take effect.
///
/// ```
/// use std::collections::HashMap;
/// use std::sync::Mutex;
/// use std::time::{Duration, SystemTime};
///
/// use seafoam::arbiter::{Record, RecordWrite, Snapshot, Store, StoreFuture};
///
/// #[derive(Default)]
/// struct Memory(Mutex<HashMap<String, Record>>);
///
/// impl Store for Memory {
///     fn read<'a>(&'a self, name: &'a str) -> StoreFuture<'a, Snapshot> {
///         Box::pin(async move {
///             let record = self.0.lock().map_err(|it| it.to_string())?.get(name).cloned();
///             let clock = SystemTime::UNIX_EPOCH.elapsed().map_err(|it| it.to_string())?;
///             Ok(Snapshot::new(record, clock, Duration::ZERO))
///         })
///     }
///
///     fn write<'a>(&'a self, name: &'a str, write: &'a RecordWrite) -> StoreFuture<'a, Option<String>> {
///         Box::pin(async move {
///             let mut records = self.0.lock().map_err(|it| it.to_string())?;
///             if records.get(name).map(|record| &record.version) != write.expected.as_ref() {
///                 return Ok(None);
///             }
///             let count = write.expected.as_ref().and_then(|it| it.parse().ok()).unwrap_or(0_u64);
///             let (version, value) = ((count + 1).to_string(), write.value.clone());
///             records.insert(name.into(), Record::new(version.clone(), value));
///             Ok(Some(version))
///         })
///     }
/// }
///
/// # fn main() -> seafoam::Result<()> {
/// let config = seafoam::Config::new().listen_ip("127.0.0.1").listen_port(0_u16);
/// let cluster = seafoam::Cluster::prepare(config).with_store(Memory::default()).start().wait()?;
/// assert!(cluster.claim("migrate").wait()?);
/// assert!(!cluster.claim("migrate").wait()?);
/// # cluster.close().wait()
/// # }
/// ```
pub trait Store: Send + Sync + 'static {
    /// Reads a record, and the store's clock.
    fn read<'a>(&'a self, name: &'a str) -> StoreFuture<'a, Snapshot>;

    /// Writes a record durably, if it has the expected version. Returns the new version, or `None` if
    /// the record has another one.
    fn write<'a>(
        &'a self,
        name: &'a str,
        write: &'a RecordWrite,
    ) -> StoreFuture<'a, Option<String>>;

    /// Closes the connections that are not in use. Most nodes need the store rarely.
    fn close_idle(&self) {}

    /// Performs a whole request of the engine. Only for the built-in stores: any release can change it.
    #[doc(hidden)]
    fn serve_engine<'a>(&'a self, access: &'a Access) -> StoreFuture<'a, StoreResponse> {
        Box::pin(async move { Ok(access::one_by_one(self, access).await) })
    }

    /// Follows each request. Only for the built-in stores: any release can change it.
    #[doc(hidden)]
    fn maintain(
        &self,
        _request_timeout: Duration,
        _has_failed: bool,
        _may_have_moved: bool,
    ) -> StoreFuture<'_, ()> {
        Box::pin(std::future::ready(Ok(())))
    }
}
