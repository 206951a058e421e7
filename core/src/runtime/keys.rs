//! New keys, and files with keys or other secrets.

use std::path::Path;
use std::time::Duration;

use seafoam_os::{check_private, is_pipe, open_at_once, read_into};
use seafoam_proto::secure::{Key, KeyList};
use zeroize::Zeroizing;

use crate::api::text::shown_path;
use crate::system::System;
use crate::{Error, ErrorCode, Result, Settings};

/// Maximum size of a key file. It has room for eight keys with long comments.
const FILE_BYTES: u64 = 64 << 10;

/// Time that a start waits for the writer of a pipe, which may have to ask a store of secrets.
const START_PATIENCE: Duration = Duration::from_secs(10);
/// Time that a reload waits for the writer of a pipe. It is short, because a reload blocks its
/// caller.
const RELOAD_PATIENCE: Duration = Duration::from_secs(1);

/// Creates a key, as text for the configuration key `keys`.
///
/// # Errors
/// `internal` if the system provides no random bytes.
pub(crate) fn generate_key() -> Result<String> {
    let key = Key::generate(&mut System).ok_or_else(|| {
        Error::internal("the system provides no random bytes: no key was created")
    })?;
    Ok(key.secret_text().to_string())
}

/// Returns the initial keys of a cluster, from the configuration or from `keys_file`.
pub(super) fn at_start(settings: &Settings) -> Result<KeyList> {
    let Some(path) = &settings.keys_file else {
        return Ok(settings.keys.clone());
    };
    read_within(path, START_PATIENCE)
}

/// Reads a key file with one key per line again.
///
/// # Errors
/// `invalid_config` if the file cannot be read or if other users may read it, `bad_key` with the
/// position of a malformed key, `key_required` if there is no key.
pub(crate) fn read(path: &str) -> Result<KeyList> {
    read_within(path, RELOAD_PATIENCE)
}

fn read_within(path: &str, patience: Duration) -> Result<KeyList> {
    let what = format!("keys_file = {}", shown_path(path));
    let bytes = read_private(path, &what, Some(patience))?;
    let keys = KeyList::read(&bytes)
        .map_err(|error| Error::new(error.code(), format!("{what}: {}", error.message())))?;
    if keys.0.is_empty() {
        return Err(Error::new(
            ErrorCode::KeyRequired,
            format!("{what} has no key: write one per line, as generate_key creates them"),
        ));
    }
    Ok(keys)
}

/// Reads a file that only its owner may read. `what` names it in errors.
///
/// # Errors
/// `invalid_config` if the file cannot be read, if it is too long, or if other users may read it.
pub(crate) fn read_secret(path: &str, what: &str) -> Result<Zeroizing<Vec<u8>>> {
    read_private(path, what, None)
}

/// Reads a file that only its owner may read. With `patience`, it also accepts a pipe, and waits
/// that long for its writer.
fn read_private(path: &str, what: &str, patience: Option<Duration>) -> Result<Zeroizing<Vec<u8>>> {
    let refused = |why: String| Error::invalid(format!("{what}: {why}"));
    let file = open_at_once(Path::new(path)).map_err(|error| refused(error.to_string()))?;
    let data = file.metadata().map_err(|error| refused(error.to_string()))?;
    let is_accepted = data.is_file() || (is_pipe(&data) && patience.is_some());
    if !is_accepted {
        return Err(refused("it is not a file".to_owned()));
    }
    check_private(&file).map_err(refused)?;
    // Reserve enough memory, so that the buffer never moves and leaves a copy of a secret behind.
    let mut bytes = Zeroizing::new(Vec::with_capacity(FILE_BYTES as usize + 1));
    let read = read_into(&file, &mut bytes, FILE_BYTES, patience.unwrap_or_default());
    read.map_err(|error| refused(error.to_string()))?;
    Ok(bytes)
}
