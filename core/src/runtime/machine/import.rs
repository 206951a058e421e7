//! Copies into the store of this machine what 0.6.0 and earlier releases have stored without an arbiter or voters: the
//! files `claims` and `machine-term` of `state_dir`, and the files `claims` of `seafoam once`.
//!
//! The files stay as they are, so a rollback finds them. The record `imported` identifies those that were copied. A file
//! that has changed since is merged again, which adds only its new rows.

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use seafoam_proto::hash;
use seafoam_proto::unstable::{Merged, RecordImport};

use crate::arbiter::directory::{Directory, named_root};
use crate::arbiter::{Record, RecordWrite, Store};
use crate::runtime::state::read_machine_term;
use crate::runtime::{claims, keys};
use crate::system::executor::waiting_for_disk;
use crate::system::wall_millis;
use crate::{Error, Settings};

const CLAIMS_FILE: &str = "claims";
const TERM_FILE: &str = "machine-term";
/// The record with the fingerprints of the files, separated by spaces. The ledgers have it as their prefix.
const IMPORTED: &str = "imported";
/// Number of fingerprints that fit into a record. A file whose fingerprint was dropped is merely read again.
const MAX_FINGERPRINTS: usize = 4096;
/// Bytes of a name that stand for themselves in the name of a directory.
const PLAIN: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// A file of an earlier release.
struct Source {
    path: PathBuf,
    /// Changes with each write of the file.
    fingerprint: String,
}

/// Returns whether the node has a file that no other process would import. It must then open the store at its start,
/// because the others can decide before its own application does.
pub(super) fn is_needed(settings: &Settings) -> bool {
    own_files(settings).any(|path| path.exists())
}

/// Returns whether [`import`] may find anything.
pub(super) fn has_sources(settings: &Settings) -> bool {
    is_needed(settings) || once_dir(&settings.cluster_name).is_some_and(|dir| dir.exists())
}

/// Imports the files that the store lacks. Other nodes may use the store meanwhile, and the call may end at any point.
///
/// # Errors
/// A file cannot be read, or the store has failed. Nothing may be decided until a later call has succeeded.
pub(super) async fn import(store: &dyn Store, settings: &Settings) -> Result<(), String> {
    let (own, once) = (own_files(settings).collect(), once_dir(&settings.cluster_name));
    let sources = waiting_for_disk(move || find_sources(own, once.as_deref())).await;
    let sources =
        sources.map_err(|error| format!("cannot look for the files of 0.6.0: {error}"))?;
    if sources.is_empty() {
        return Ok(());
    }
    let imported =
        store.read(IMPORTED).await?.record.map(|record| record.value).unwrap_or_default();
    for Source { path, fingerprint } in sources {
        if !imported.contains(&fingerprint) {
            let failed = |why| format!("cannot import {} into the store: {why}", path.display());
            import_file(store, path.clone(), settings.cluster_name.clone())
                .await
                .map_err(failed)?;
            // Last, so that the next call repeats an import that was interrupted.
            note_import(store, &fingerprint).await?;
        }
    }
    Ok(())
}

/// Imports the files of `state_dir` for a node that will do without that directory. Returns the `store_dir` with which
/// that node finds the same store, if it needs one.
///
/// # Errors
/// `not_valid` if the store cannot be used, or the import has failed.
pub async fn import_state_dir(mut settings: Settings) -> crate::Result<Option<PathBuf>> {
    if is_needed(&settings) {
        settings.keys = keys::at_start(&settings)?;
        let directory = Directory::open(&settings).map_err(Error::not_valid)?;
        import(&directory, &settings).await.map_err(Error::not_valid)?;
    }
    named_root(&settings).map_err(Error::not_valid)
}

/// Returns the directory that `seafoam once` has for a cluster in the user's directory, or `None` without a home.
#[must_use]
pub fn once_dir(cluster_name: &str) -> Option<PathBuf> {
    let name = format!("once-{}", utf8_percent_encode(cluster_name, PLAIN));
    Some(seafoam_os::disk::state_homes().next()?.join("seafoam").join(name))
}

fn own_files(settings: &Settings) -> impl Iterator<Item = PathBuf> {
    let dirs = settings.state_dir.iter().map(Path::new);
    dirs.flat_map(|dir| [dir.join(CLAIMS_FILE), dir.join(TERM_FILE)])
}

/// Returns those of `paths` that exist, and the files of `seafoam once`. Those of its voters stay in use.
fn find_sources(mut paths: Vec<PathBuf>, once_dir: Option<&Path>) -> io::Result<Vec<Source>> {
    use ErrorKind::{NotADirectory, NotFound, PermissionDenied};
    match once_dir.map(std::fs::read_dir) {
        Some(Ok(entries)) => {
            for entry in entries {
                let entry = entry?;
                if entry
                    .file_name()
                    .to_str()
                    .is_some_and(|name| name == "local" || name.starts_with("task-"))
                {
                    paths.push(entry.path().join(CLAIMS_FILE));
                }
            }
        }
        // A service can have a home that it cannot enter, and then `seafoam once` has stored nothing there either.
        Some(Err(error))
            if !matches!(error.kind(), NotFound | NotADirectory | PermissionDenied) =>
        {
            return Err(error);
        }
        Some(Err(_)) | None => {}
    }
    let mut sources = Vec::new();
    for path in paths {
        let data = match path.metadata() {
            Err(error) if error.kind() == NotFound => continue,
            Err(error) => return Err(io::Error::other(format!("{}: {error}", path.display()))),
            Ok(data) => data,
        };
        let written = data.modified()?.duration_since(std::time::UNIX_EPOCH).unwrap_or_default();
        let identity = format!("{} {} {}", path.display(), data.len(), written.as_nanos());
        sources.push(Source {
            path,
            fingerprint: format!("{:016x}", hash::checksum(identity.as_bytes())),
        });
    }
    Ok(sources)
}

async fn import_file(store: &dyn Store, path: PathBuf, cluster: String) -> Result<(), String> {
    let read = move || {
        if path.ends_with(TERM_FILE) {
            return Ok(read_machine_term(&path, &cluster)?
                .into_iter()
                .map(RecordImport::of_term)
                .collect());
        }
        let (claims, registers) =
            claims::read(&path, &cluster).map_err(|error| io::Error::other(error.message()))?;
        // The clock is read afterwards, so that no row expires early.
        Ok(RecordImport::of_rows(&claims.rows, &registers, wall_millis()))
    };
    for import in waiting_for_disk(read).await.map_err(|error| error.to_string())? {
        while !merge(store, &import).await? {}
    }
    Ok(())
}

/// Merges rows into their record. Returns false if another node has written meanwhile.
async fn merge(store: &dyn Store, import: &RecordImport) -> Result<bool, String> {
    let ledger_name = format!("{IMPORTED}-{}", import.name);
    // In this order: if another node imports a claim and an operator releases it, either the ledger has the claim, or
    // the write of the record fails.
    let record = store.read(&import.name).await?.record;
    let ledger = store.read(&ledger_name).await?.record;
    let [record_value, ledger_value] =
        [&record, &ledger].map(|read| read.as_ref().map(|record| &*record.value));
    let Some(Merged { record: value, ledger: entries }) =
        import.merge(record_value, ledger_value)?
    else {
        return Ok(true);
    };
    let is_written = replace(store, &import.name, record, value).await?;
    match entries {
        Some(entries) if is_written => replace(store, &ledger_name, ledger, entries).await,
        Some(_) | None => Ok(is_written),
    }
}

async fn note_import(store: &dyn Store, fingerprint: &str) -> Result<(), String> {
    loop {
        let record = store.read(IMPORTED).await?.record;
        let known = record.iter().flat_map(|record| record.value.split(' '));
        if known.clone().any(|other| other == fingerprint) {
            return Ok(());
        }
        let all: Vec<_> =
            std::iter::once(fingerprint).chain(known).take(MAX_FINGERPRINTS).collect();
        let value = all.join(" ");
        if replace(store, IMPORTED, record, value).await? {
            return Ok(());
        }
    }
}

/// Writes a record unless it has changed since it was read. Returns whether it was written.
async fn replace(
    store: &dyn Store,
    name: &str,
    read: Option<Record>,
    value: String,
) -> Result<bool, String> {
    let write = RecordWrite::new(read.map(|record| record.version), value, None);
    Ok(store.write(name, &write).await?.is_some())
}
