//! Configuration of a cluster. Keys and values are strings, so that a new key needs no new
//! function.

use std::ffi::{c_char, c_void};
use std::sync::Mutex;

use seafoam_core::{Config, limits};

use crate::abi::{bad_argument, bytes, fallible, give, handle, lock, plain, take, text};
use crate::error::{seafoam_code, seafoam_error};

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
#[unsafe(no_mangle)]
pub extern "C" fn seafoam_config_new() -> *mut seafoam_config {
    plain!({ give(seafoam_config { config: Mutex::new(Config::new()) }) })
}

/// Sets a configuration key (`SEAFOAM_KEY_...`). The value is a string: a decimal number, `true` or
/// `false`, or a list separated by commas.
///
/// Ownership: both strings are copied.
/// Threads: any.
/// Errors: `SEAFOAM_INVALID_CONFIG` if the key does not exist or does not accept the value. The
/// message contains the key, the value and the accepted values. The configuration is unchanged.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_config_set(
    config: *mut seafoam_config,
    key: *const c_char,
    value: *const c_char,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let config = handle!(config);
        let (key, value) = (text!(key), text!(value));
        lock(&config.config).set(key, value)
    })
}

/// Sets the metadata with which a node starts, as `seafoam_cluster_set_meta` does for a running
/// node. Unlike `seafoam_config_set` with `SEAFOAM_KEY_META`, this takes any bytes.
///
/// Ownership: the bytes are copied.
/// Threads: any.
/// Errors: `SEAFOAM_INVALID_CONFIG` for more than `SEAFOAM_LIMIT_META_BYTES`. The configuration is
/// unchanged.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_config_set_meta(
    config: *mut seafoam_config,
    bytes: *const c_void,
    length: usize,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let (config, meta) = (handle!(config), bytes!(bytes, length));
        if length > limits::META_BYTES {
            let most = limits::META_BYTES;
            return Err(bad_argument("length", &format!("= {length} of meta is over {most}")));
        }
        config.update(|config| config.meta(meta));
        Ok(())
    })
}

/// Makes clusters ignore the environment variables: a key that is not set gets its default.
///
/// Threads: any.
/// Errors: `SEAFOAM_INVALID_CONFIG` if `config` is NULL.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_config_ignore_environment(
    config: *mut seafoam_config,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        handle!(config).update(Config::without_env);
        Ok(())
    })
}

/// Frees a configuration. Does nothing for NULL. Clusters that were started with it keep running.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_config_free(config: *mut seafoam_config) {
    plain!({ drop(take!(config)) });
}
