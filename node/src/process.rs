//! Functions that need no cluster, and tables that must match this build of the library.

use napi_derive::napi;
use seafoam::{EventKind, Stats, batch};

use crate::error::{Result, guard};

/// The build of this addon. `lib/addon.js` checks it before any other call.
#[napi(object)]
pub struct Identity {
    pub version: String,
    /// Version of the layout of batches.
    pub layout: String,
}

#[napi]
pub fn identity() -> Identity {
    Identity { version: seafoam::VERSION.to_owned(), layout: batch::VERSION.to_string() }
}

/// Returns the kinds that a cluster emits. The others belong to groups.
#[napi]
pub fn cluster_kinds() -> Vec<&'static str> {
    EventKind::ALL.iter().map(|kind| kind.word()).collect()
}

/// Returns the names of the statistics, in the order of `Cluster.stats()`.
#[napi]
pub fn stat_names() -> Vec<&'static str> {
    Stats::ROWS.iter().map(|(name, ..)| *name).collect()
}

/// Returns the advice for an unknown setting: the one that was probably meant, or a list of all.
#[napi]
pub fn suggest_key(name: String) -> String {
    seafoam::api::config::suggest(&name)
}

/// Quotes a rejected text for an error, without secrets and at a bounded length.
#[napi]
pub fn shown(text: String) -> String {
    seafoam::api::text::shown(&text)
}

#[napi]
pub fn set_language(language: String) {
    seafoam::set_language(&language);
}

#[napi]
pub fn local_ip() -> Result<Option<String>> {
    guard(|| Ok(seafoam::local_ip()?.map(|ip| ip.to_string())))
}

#[napi]
pub fn now_millis() -> f64 {
    seafoam::now_millis() as f64
}
