//! Configuration of a cluster. Keys and values are strings, so that a new key needs no new
//! function.

use std::sync::Mutex;

use seafoam_core::{Config, Result, limits};

use crate::abi::{NonConst, bad_argument, lock};

/// Configuration for starting clusters. One configuration can start any number of clusters and can
/// be used from any thread.
pub struct seafoam_config {
    config: Mutex<Config>,
}

impl seafoam_config {
    pub(crate) fn copy(&self) -> Config {
        lock(&self.config).clone()
    }

    /// Applies a method of the builder.
    pub(crate) fn update(&self, change: impl FnOnce(Config) -> Config) {
        let mut config = lock(&self.config);
        *config = change(std::mem::take(&mut *config));
    }
}

/// Creates a configuration in which no key is set. When a cluster starts, a key that is not set
/// gets its value from its environment variable (`SEAFOAM_ENV_...`), or else its default
/// (`SEAFOAM_DEFAULT_...`).
///
/// Ownership: free the result with `seafoam_config_free`.
/// Threads: any.
pub(crate) fn seafoam_config_new() -> Box<seafoam_config> {
    Box::new(seafoam_config { config: Mutex::new(Config::new()) })
}

/// Sets a configuration key (`SEAFOAM_KEY_...`). The value is a string: a decimal number, `true` or
/// `false`, or a list separated by commas.
///
/// Ownership: both strings are copied.
/// Threads: any.
/// Errors: `SEAFOAM_INVALID_CONFIG` if the key does not exist or does not accept the value. The
/// message contains the key, the value and the accepted values. The configuration is unchanged.
pub(crate) fn seafoam_config_set(
    config: &NonConst<seafoam_config>,
    key: &str,
    value: &str,
) -> Result<()> {
    lock(&config.config).set(key, value)
}

/// Sets the metadata with which a node starts, as `seafoam_cluster_set_meta` does for a running
/// node. Unlike `seafoam_config_set` with `SEAFOAM_KEY_META`, this takes any bytes.
///
/// Ownership: the bytes are copied.
/// Threads: any.
/// Errors: `SEAFOAM_INVALID_CONFIG` for more than `SEAFOAM_LIMIT_META_BYTES`. The configuration is
/// unchanged.
pub(crate) fn seafoam_config_set_meta(
    config: &NonConst<seafoam_config>,
    bytes: &[u8],
) -> Result<()> {
    let (length, most) = (bytes.len(), limits::META_BYTES);
    if length > most {
        return Err(bad_argument("length", &format!("= {length} of meta is over {most}")));
    }
    config.update(|config| config.meta(bytes));
    Ok(())
}

/// Makes clusters ignore the environment variables: a key that is not set gets its default.
///
/// Threads: any.
/// Errors: `SEAFOAM_INVALID_CONFIG` if `config` is NULL.
pub(crate) fn seafoam_config_ignore_environment(config: &NonConst<seafoam_config>) -> Result<()> {
    config.update(Config::without_env);
    Ok(())
}

/// Frees a configuration. Does nothing for NULL. Clusters that were started with it keep running.
///
/// Threads: any.
pub(crate) fn seafoam_config_free(config: Box<seafoam_config>) {
    drop(config);
}
