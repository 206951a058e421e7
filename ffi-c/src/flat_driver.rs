//! The commands for a JDBC driver, which a Java thread fetches. Not in the header and not part of the ABI.

use std::ffi::c_char;
use std::sync::mpsc::Receiver;

use seafoam_core::unstable::{DriverAction, DriverCommand, with_driver};

use crate::abi::{
    Out, fallible, give, lend_bytes, maybe_handle, maybe_out, out, plain, take, text, texts,
};
use crate::cluster::seafoam_cluster;
use crate::config::seafoam_config;
use crate::error::{seafoam_code, seafoam_error};

/// The commands of one cluster. Only one thread can read them.
pub struct seafoam_flat_driver {
    commands: Receiver<DriverCommand>,
}

/// A command that awaits its response.
pub struct seafoam_flat_command {
    command: DriverCommand,
    words: String,
}

/// Like `seafoam_cluster_prepare`, for a cluster that reaches PostgreSQL through the caller's driver.
///
/// cbindgen:ignore
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_flat_driver_prepare(
    config: *const seafoam_config,
    is_borrowing: bool,
    cluster: *mut *mut seafoam_cluster,
    driver: *mut *mut seafoam_flat_driver,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let cluster: Out<*mut seafoam_cluster> = out!(cluster);
        let driver: Out<*mut seafoam_flat_driver> = out!(driver);
        let mut handle = seafoam_cluster::prepare(maybe_handle!(config));
        let (prepared, commands) = with_driver(handle.prepared, is_borrowing);
        handle.prepared = prepared;
        cluster.give(handle);
        driver.give(seafoam_flat_driver { commands });
        Ok(())
    })
}

/// Waits for the next command. Returns NULL after the cluster was freed.
///
/// cbindgen:ignore
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_flat_driver_next(
    driver: *const seafoam_flat_driver,
) -> *mut seafoam_flat_command {
    plain!({
        let next = maybe_handle!(driver).and_then(|driver| driver.commands.recv().ok());
        let Some(command) = next else { return std::ptr::null_mut() };
        let connection = command.connection.to_string();
        let mut words = vec![connection.as_str()];
        match &command.action {
            DriverAction::Open => words.push("open"),
            DriverAction::Close => words.push("close"),
            DriverAction::Query { sql, values } => {
                words.extend(["query", sql.as_str()]);
                words.extend(values.iter().map(String::as_str));
            }
        }
        let words = words.join("\0");
        give(seafoam_flat_command { command, words })
    })
}

/// Frees a driver. All later requests of its cluster fail.
///
/// cbindgen:ignore
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_flat_driver_free(driver: *mut seafoam_flat_driver) {
    plain!({ drop(take!(driver)) });
}

/// Returns the connection's number, the action, and a query's SQL and values, with NUL between them.
///
/// cbindgen:ignore
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_flat_command_words(
    command: *const seafoam_flat_command,
    length: *mut usize,
) -> *const u8 {
    plain!({
        let words = maybe_handle!(command).map(|handle| handle.words.as_bytes());
        lend_bytes(words, maybe_out!(length))
    })
}

/// Responds with the values of all rows, and frees the command.
///
/// cbindgen:ignore
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_flat_command_succeed(
    command: *mut seafoam_flat_command,
    columns: usize,
    values: *const *const c_char,
    count: usize,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        if let Some(handle) = take!(command) {
            let values = texts!(values, count, usize::MAX);
            let to_row = |row: &[&str]| Vec::from_iter(row.iter().copied().map(str::to_owned));
            handle.command.succeed(values.chunks(columns.max(1)).map(to_row).collect());
        }
        Ok(())
    })
}

/// Responds with an error, and frees the command.
///
/// cbindgen:ignore
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_flat_command_fail(
    command: *mut seafoam_flat_command,
    state: *const c_char,
    message: *const c_char,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        if let Some(handle) = take!(command) {
            handle.command.fail(text!(state), text!(message));
        }
        Ok(())
    })
}
