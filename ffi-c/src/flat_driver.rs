//! The commands for a JDBC driver, which a Java thread fetches. Not part of the ABI.

use std::sync::mpsc::Receiver;

use seafoam_core::Result;
use seafoam_core::unstable::{DriverAction, DriverCommand, with_driver};

use crate::abi::{MaybeOut, Out, Texts, lend_bytes};
use crate::cluster::seafoam_cluster;
use crate::config::seafoam_config;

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
pub(crate) fn seafoam_flat_driver_prepare(
    config: Option<&seafoam_config>,
    is_borrowing: bool,
    cluster: Out<*mut seafoam_cluster>,
    driver: Out<*mut seafoam_flat_driver>,
) -> Result<()> {
    let mut handle = seafoam_cluster::prepare(config);
    let (prepared, commands) = with_driver(handle.prepared, is_borrowing);
    handle.prepared = prepared;
    cluster.give(handle);
    driver.give(seafoam_flat_driver { commands });
    Ok(())
}

/// Waits for the next command. Returns NULL after the cluster was freed.
pub(crate) fn seafoam_flat_driver_next(
    driver: &seafoam_flat_driver,
) -> Option<Box<seafoam_flat_command>> {
    let command = driver.commands.recv().ok()?;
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
    Some(Box::new(seafoam_flat_command { command, words }))
}

/// Frees a driver. All later requests of its cluster fail.
pub(crate) fn seafoam_flat_driver_free(driver: Box<seafoam_flat_driver>) {
    drop(driver);
}

/// Returns the connection's number, the action, and a query's SQL and values, with NUL between them.
pub(crate) fn seafoam_flat_command_words(
    command: &seafoam_flat_command,
    length: MaybeOut<usize>,
) -> *const u8 {
    lend_bytes(command.words.as_bytes(), length)
}

/// Responds with the values of all rows, and frees the command.
pub(crate) fn seafoam_flat_command_succeed(
    command: Option<Box<seafoam_flat_command>>,
    columns: usize,
    values: &Texts<'_, { usize::MAX }>,
) -> Result<()> {
    if let Some(handle) = command {
        let to_row = |row: &[&str]| row.iter().copied().map(str::to_owned).collect::<Vec<_>>();
        handle.command.succeed(values.chunks(columns.max(1)).map(to_row).collect());
    }
    Ok(())
}

/// Responds with an error, and frees the command.
pub(crate) fn seafoam_flat_command_fail(
    command: Option<Box<seafoam_flat_command>>,
    state: &str,
    message: &str,
) -> Result<()> {
    if let Some(handle) = command {
        handle.command.fail(state, message);
    }
    Ok(())
}
