//! The clients of the stores that can be seafoam's arbiter: PostgreSQL and Kubernetes.
//!
//! Applications use them through the crate `seafoam`. They are a separate crate so that they compile in
//! parallel with it, and for size. **Any release can change what `seafoam` does not export.**

#![forbid(unsafe_code)]

mod access;
mod clients;
#[cfg(feature = "tls")]
mod files;
#[cfg_attr(not(feature = "postgres"), allow(unused, reason = "only that client uses all of it"))]
mod host;
#[cfg(feature = "kubernetes")]
mod kubernetes;
#[cfg(feature = "tls")]
mod logins;
#[cfg(feature = "tls")]
mod net;
mod patience;
#[cfg(feature = "postgres")]
mod postgres;
#[cfg(feature = "tls")]
mod tls;

use std::pin::Pin;
use std::time::Duration;

use seafoam_proto::unstable::{Access, RecordWrite, Snapshot, StoreResponse};
#[cfg(feature = "tls")]
use seafoam_proto::unstable::{ArbiterKind, Record};

/// Internals that the crate `seafoam` needs.
#[doc(hidden)]
pub mod unstable {
    pub use crate::clients::{Clients, Readiness, StoreFactory};
    pub use crate::host::Host;
    pub use crate::patience::while_responding;
    #[cfg(feature = "postgres")]
    pub use crate::postgres::{
        Table,
        driver::{DriverAction, DriverCommand},
        migration,
        rows::conversion::{StoreFormat, StoreSurvey},
    };
}

/// The result of an operation of a [`Store`]. The text of an error is logged, so it must not contain
/// credentials.
pub type StoreFuture<'a, T> =
    Pin<Box<dyn Future<Output = std::result::Result<T, String>> + Send + 'a>>;

/// A database that holds the records of one cluster. Pass it to `Prepared::with_store`. The module
/// `seafoam::arbiter` has an example.
///
/// The operations on one record must be linearizable: a read returns the last write that has
/// succeeded, so it must not come from a replica or a cache. There are at most 97 records. Their names
/// have up to 9 lowercase letters, digits and hyphens.
///
/// The futures run on seafoam's thread, in a tokio runtime, and must not block it. Ten can run at the
/// same time. After a timeout, a future is dropped; its write may still take effect.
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

    /// Returns whether the server is known to be up. Only for the built-in stores: any release can change it.
    #[doc(hidden)]
    fn is_up(&self) -> bool {
        false
    }

    /// Returns why a new connection fails while the open one works. Only for the built-in stores: any release can change it.
    #[doc(hidden)]
    fn login_failure(&self) -> Option<String> {
        None
    }

    /// Returns the time of the last response, if requests wait for each other. Only for the built-in stores: any release
    /// can change it.
    #[doc(hidden)]
    fn responded_at(&self) -> Option<tokio::time::Instant> {
        None
    }

    /// After a failover, the idle connections hang too. Only for the built-in stores: any release can change it.
    #[doc(hidden)]
    fn on_timeout(&self) {
        self.close_idle();
    }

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
