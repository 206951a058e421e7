//! The store of the machine: a directory that the processes of one user share.
//!
//! ```text
//! ROOT/                    see `place`
//!   store-NAME-CHECKSUM/   the store of a cluster
//!     id/                  a record whose value is ID
//!     ID/                  a random number, so that a process never uses a store that has replaced its own
//!       leader/, ...       the cluster's records, see `record`
//!       processes/         see `presence`
//! ```

mod keys;
mod place;
mod presence;
mod record;
#[cfg(test)]
mod tests;

use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use seafoam_os::disk::{self, Medium};
use seafoam_os::sync_folder;
use seafoam_proto::hash::checksum;
use seafoam_proto::secure::KeyList;
use seafoam_proto::unstable::first_record;

use super::deciders::Decider;
use super::{RecordWrite, Snapshot, Store, StoreFuture};
use crate::Settings;
use crate::log::logged;
use crate::system::executor::waiting_for_disk_often;
use crate::system::{user_dir, wall_millis};
use place::Root;
pub(crate) use place::{named_root, record_used_root, subject};
pub(crate) use presence::Presence;
use record::RecordFiles;

/// The record of a store that has its id.
const ID: &str = "id";
const PROCESSES: &str = "processes";

/// The store of one cluster. It keeps no file open. Except for those of [`Store`], its functions that access files block.
#[derive(Clone)]
pub(crate) struct Directory(Arc<Opened>);

struct Opened {
    root: Root,
    /// The name of the store, if the keys can select it.
    name_of_keys: Option<String>,
    path: PathBuf,
    id: u64,
    /// Whether a request has found the store deleted. That is final.
    is_deleted: AtomicBool,
}

impl Directory {
    /// Opens the store that the settings select, and creates it if it is missing. `settings.keys` must include those of
    /// `keys_file`.
    ///
    /// # Errors
    /// The reason and the remedy, for the user.
    pub(crate) fn open(settings: &Settings) -> Result<Self, String> {
        let root = Root::select(settings)?;
        root.prepare(settings)?;
        let name = select_store(&root, settings)?;
        let path = root.path.join(&name);
        if path.exists() {
            place::check_owner(&path)?;
        } else {
            subject(settings).warn_if_lost(&root.path);
        }
        let id = open_or_create(&path, settings).map_err(|error| describe(&path, &error))?;
        if root.why_temporary.is_some() {
            exempt_from_cleanup(&path);
        }
        let name_of_keys = keys::has_default_name(settings).then_some(name);
        let opened = Opened { root, name_of_keys, path, id, is_deleted: AtomicBool::new(false) };
        let directory = Self(Arc::new(opened));
        directory.add_keys(&settings.keys).map(|()| directory)
    }

    /// Returns false if [`open`](Self::open) would certainly create the store. Creates nothing in `store_dir`.
    pub(crate) fn may_exist(settings: &Settings) -> Result<bool, String> {
        let root = Root::select(settings)?;
        Ok(root.path.join(select_store(&root, settings)?).try_exists().unwrap_or(true))
    }

    /// Marks this store as used, and adds it to the record of deciders.
    pub(crate) fn begin_use(&self, settings: &Settings) -> Result<(), String> {
        disk::create_directory(&self.records().join(PROCESSES))
            .map_err(|error| describe(self.path(), &error))?;
        // A temporary store has nothing that outlasts its processes, and those notice each other.
        if self.why_temporary().is_none() && !settings.is_inspecting {
            subject(settings).record(&Decider::of_directory(self.0.root.path.clone()));
        }
        Ok(())
    }

    /// Returns the random number that the store got when it was created.
    pub(crate) fn id(&self) -> u64 {
        self.0.id
    }

    pub(crate) fn path(&self) -> &Path {
        &self.0.path
    }

    /// Returns why the user's directory would not last, if the store is therefore in a temporary one.
    pub(crate) fn why_temporary(&self) -> Option<&str> {
        self.0.root.why_temporary.as_deref()
    }

    /// Makes further keys lead to this store, if keys can select it.
    ///
    /// # Errors
    /// A key belongs to another store, or the directory cannot be written.
    pub(crate) fn add_keys(&self, keys: &KeyList) -> Result<(), String> {
        let Some(name) = &self.0.name_of_keys else { return Ok(()) };
        let root = &self.0.root.path;
        keys::remember(root, keys, name).map_err(|error| describe(root, &error))
    }

    /// Returns whether a lock on a file shows all processes that its holder runs. In a sandbox, it shows that only to
    /// those inside, and another sandbox with the same volume would take a running process for exited.
    pub(crate) fn shows_exits(&self) -> bool {
        user_dir::medium(self.path()).is_ok_and(|medium| medium != Medium::Host)
    }

    /// Registers a node of this process, so that [`exited`](Self::exited) reports it when the process has exited.
    pub(crate) fn register(&self, instance: u64, short_id: u32) -> io::Result<Presence> {
        Presence::new(&self.records().join(PROCESSES), instance, short_id)
            .map_err(|error| io::Error::new(error.kind(), describe(self.path(), &error)))
    }

    /// Returns the instance and the short id of the last nodes whose processes are certain to have exited.
    pub(crate) fn exited(&self) -> Vec<(u64, u32)> {
        presence::exited(&self.records().join(PROCESSES))
    }

    fn records(&self) -> PathBuf {
        records_of(self.path(), self.id())
    }

    /// Accesses a record on a thread that may wait for the disk.
    async fn access<T: Send + 'static>(
        &self,
        name: &str,
        access: impl FnOnce(&RecordFiles) -> io::Result<T> + Send + 'static,
    ) -> Result<T, String> {
        let (store, files) = (self.clone(), RecordFiles(self.records().join(name)));
        let result = waiting_for_disk_often(move || {
            let result = access(&files);
            // This comes last, so that a record that was deleted with its store never counts as missing.
            if read_id(store.path())?.1 != Some(store.id()) {
                return Ok(None);
            }
            result.map(Some)
        });
        result.await.map_err(|error| describe(self.path(), &error))?.ok_or_else(|| {
            self.0.is_deleted.store(true, Ordering::Relaxed);
            self.deletion()
        })
    }

    /// Fails if a request has found that the store was deleted.
    pub(crate) fn check_not_deleted(&self) -> Result<(), String> {
        if self.0.is_deleted.load(Ordering::Relaxed) { Err(self.deletion()) } else { Ok(()) }
    }

    fn deletion(&self) -> String {
        format!(
            "the store in {} was deleted while this process used it: stop all processes of the \
             cluster, and restart them",
            self.path().display()
        )
    }
}

impl Store for Directory {
    fn read<'a>(&'a self, name: &'a str) -> StoreFuture<'a, Snapshot> {
        Box::pin(self.access(name, |files| {
            let record = files.read()?;
            let clock = Duration::from_millis(wall_millis());
            Ok(Snapshot::new(record, clock, Duration::from_millis(1)))
        }))
    }

    fn write<'a>(
        &'a self,
        name: &'a str,
        write: &'a RecordWrite,
    ) -> StoreFuture<'a, Option<String>> {
        let RecordWrite { expected, value, must_last, .. } = write.clone();
        Box::pin(
            self.access(name, move |files| files.write(expected.as_deref(), &value, must_last)),
        )
    }
}

fn select_store(root: &Root, settings: &Settings) -> Result<String, String> {
    keys::select_store(&root.path, settings).map_err(|error| describe(&root.path, &error))
}

/// Protects the files that 0.7.0 has created in a temporary store. The cleanup would delete the idle ones among them.
fn exempt_from_cleanup(directory: &Path) {
    for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
        match entry.file_type() {
            Ok(kind) if kind.is_dir() => exempt_from_cleanup(&entry.path()),
            _ => drop(disk::exempt_from_cleanup(&entry.path())), // a writer can have deleted it
        }
    }
}

fn records_of(store: &Path, id: u64) -> PathBuf {
    store.join(format!("{id:016x}"))
}

/// Returns the version of a store's record [`ID`], and the id unless the store is missing or its records were deleted.
fn read_id(store: &Path) -> io::Result<(Option<String>, Option<u64>)> {
    let Some(record) = RecordFiles(store.join(ID)).read()? else { return Ok((None, None)) };
    let id = u64::from_str_radix(&record.value, 16).map_err(io::Error::other)?;
    Ok((Some(record.version), records_of(store, id).try_exists()?.then_some(id)))
}

/// Returns the id of a store. Several processes can create it concurrently: each prepares a directory of records, and the
/// first one to write the id wins.
fn open_or_create(store: &Path, settings: &Settings) -> io::Result<u64> {
    let (version, None) = read_id(store)? else { return remove_losers(store) };
    let id = random()?;
    let create = || {
        disk::create_directory(store)?;
        disk::create_directory(&records_of(store, id))?;
        let last_term = last_term(settings);
        let (name, value) = first_record(last_term);
        // If a power cut loses a record without a term, the next leader only has to wait.
        RecordFiles(records_of(store, id).join(name)).write(None, &value, last_term > 0)?;
        // The names in the store are synced by the first write of its id, but not by a later one.
        let unsynced = if version.is_none() { store.parent().unwrap_or(store) } else { store };
        sync_folder(unsynced)?;
        RecordFiles(store.join(ID)).write(version.as_deref(), &format!("{id:016x}"), true)
    };
    // A winner can delete this process's directory at any time, so an error counts only if there is none.
    let created = create();
    remove_losers(store).map_err(|error| {
        // Otherwise each attempt on a full disk would leave a directory.
        if matches!(read_id(store), Ok((_, None))) {
            let _ = fs::remove_dir_all(records_of(store, id));
        }
        created.err().unwrap_or(error)
    })
}

/// Deletes the directories of records that have not become the store's, and returns its id.
fn remove_losers(store: &Path) -> io::Result<u64> {
    // The listing comes first, so that it has no directory of a store that replaces this one later.
    let names: Vec<_> = fs::read_dir(store)?.flatten().map(|entry| entry.file_name()).collect();
    let id = read_id(store)?.1.ok_or_else(|| io::Error::other("it is being deleted"))?;
    let ids = names.iter().filter_map(|name| u64::from_str_radix(name.to_str()?, 16).ok());
    for loser in ids.filter(|other| *other != id) {
        let _ = fs::remove_dir_all(records_of(store, loser)); // the next process tries again
    }
    Ok(id)
}

/// Returns the highest term that a node of 0.6.0 has stored in `state_dir`, or 0. Terms must not fall in an upgrade, even
/// if the clock was set back.
fn last_term(settings: &Settings) -> u64 {
    let Some(state_dir) = &settings.state_dir else { return 0 };
    let path = Path::new(state_dir).join("machine-term");
    let header = format!("seafoam machine term 1\ncluster {:?}\n", settings.cluster_name);
    let term = match fs::read_to_string(&path) {
        Err(error) if error.kind() == ErrorKind::NotFound => return 0,
        text => text.ok().and_then(|text| {
            // An editor or a backup tool may have added these.
            let text = text.trim_start_matches('\u{feff}').replace("\r\n", "\n");
            checked(text.as_bytes())?.strip_prefix(&header)?.trim_end().parse().ok()
        }),
    };
    term.unwrap_or_else(|| {
        logged!(Warn, "{} is ignored: it is damaged, or of another cluster", path.display());
        0
    })
}

/// Returns the text of a file before its last line, if that has the right checksum.
fn checked(file: &[u8]) -> Option<&str> {
    let text = str::from_utf8(file).ok()?;
    let (body, last) = text.split_at(text.rfind("end ")?);
    (last == format!("end {:016x}\n", checksum(body.as_bytes()))).then_some(body)
}

fn random() -> io::Result<u64> {
    crate::system::random().map_err(io::Error::other)
}

fn describe(store: &Path, error: &io::Error) -> String {
    let is_denied = error.kind() == ErrorKind::PermissionDenied;
    let remedy =
        if is_denied { "if a command under sudo has created it, change its owner; " } else { "" };
    let store = store.display();
    format!(
        "the store in {store} cannot be used: {error} ({remedy}arbiter or store_dir selects its place)"
    )
}
