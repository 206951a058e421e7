//! Stores that decide leaders, jobs and claims: the setting `arbiter`.
//!
//! PostgreSQL and Kubernetes need the Cargo features `postgres` and `kubernetes`. For another database,
//! implement [`Store`], and test it with [`check_store`]:
//!
//! ```
//! use std::collections::HashMap;
//! use std::sync::Mutex;
//! use std::time::{Duration, SystemTime};
//!
//! use seafoam::arbiter::{Record, RecordWrite, Snapshot, Store, StoreFuture, check_store};
//!
//! #[derive(Default)]
//! struct Memory(Mutex<HashMap<String, Record>>);
//!
//! impl Store for Memory {
//!     fn read<'a>(&'a self, name: &'a str) -> StoreFuture<'a, Snapshot> {
//!         Box::pin(async move {
//!             let record = self.0.lock().map_err(|it| it.to_string())?.get(name).cloned();
//!             let clock = SystemTime::UNIX_EPOCH.elapsed().map_err(|it| it.to_string())?;
//!             Ok(Snapshot::new(record, clock, Duration::ZERO))
//!         })
//!     }
//!
//!     fn write<'a>(&'a self, name: &'a str, write: &'a RecordWrite) -> StoreFuture<'a, Option<String>> {
//!         Box::pin(async move {
//!             let mut records = self.0.lock().map_err(|it| it.to_string())?;
//!             if records.get(name).map(|record| &record.version) != write.expected.as_ref() {
//!                 return Ok(None);
//!             }
//!             let count = write.expected.as_ref().and_then(|it| it.parse().ok()).unwrap_or(0_u64);
//!             let (version, value) = ((count + 1).to_string(), write.value.clone());
//!             records.insert(name.into(), Record::new(version.clone(), value));
//!             Ok(Some(version))
//!         })
//!     }
//! }
//!
//! # fn main() -> Result<(), Box<dyn std::error::Error>> {
//! // In a test. With a database, open two clients.
//! let (store, runtime) = (Memory::default(), tokio::runtime::Runtime::new()?);
//! runtime.block_on(check_store(&store, &store))?;
//!
//! let config = seafoam::Config::new().cluster_name("shop").listen_ip("127.0.0.1").listen_port(0_u16);
//! let cluster = seafoam::Cluster::prepare(config).with_store(Memory::default()).start().wait()?;
//! assert!(cluster.claim("migrate", seafoam::REMEMBER_FOREVER).wait()?);
//! assert!(!cluster.claim("migrate", seafoam::REMEMBER_FOREVER).wait()?);
//! # Ok(cluster.close().wait()?)
//! # }
//! ```

mod conformance;
pub(crate) mod deciders;
pub(crate) mod directory;
mod in_process;
pub(crate) mod neighbours;
pub(crate) mod open;
#[cfg(feature = "postgres")]
pub(crate) mod postgres;

pub use conformance::check_store;
#[doc(inline)]
pub use seafoam_proto::unstable::{ArbiterAddress, ArbiterKind, Record, RecordWrite, Snapshot};
#[doc(inline)]
pub use seafoam_stores::{Store, StoreFuture};
