//! The directory `state_dir`, which keeps state across restarts. One node at a time can use it.

use std::fmt::Display;
use std::fs::{File, OpenOptions, TryLockError};
use std::hash::Hasher;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use seafoam_os::disk::open_private_file;
use seafoam_os::{Inherited, inherited, replace_file, sync_folder};
use siphasher::sip::SipHasher24;

use crate::api::error::{Cause, Error, Result};
use crate::log::logged;
use crate::sync::Mutex;
use crate::system::executor::waiting_for_disk_often;
use crate::system::fork::Home;
use crate::system::user_dir;
use seafoam_proto::SortedMap;

/// The file that the node of a directory keeps locked.
pub(super) const LOCK_FILE: &str = "lock";

/// A file of the directory with one entry per line.
#[derive(Clone, Copy)]
pub(super) struct Stored {
    /// Name of the file.
    pub(super) name: &'static str,
    /// First line of the file: its purpose and the version of its format.
    pub(super) title: &'static str,
}

/// The exclusive right to write into the directory.
pub(super) type Turn = tokio::sync::OwnedMutexGuard<()>;

/// The directory. It is locked while the node runs.
pub(super) struct StateDir {
    path: PathBuf,
    cluster: String,
    /// Whether this is the directory of a voter without a `state_dir`.
    pub(super) is_default: bool,
    /// False while another process has the directory, and until the engine has the files that it has left.
    is_owned: AtomicBool,
    /// Locked while a file is written. Writes happen in the order of their requests, and not after
    /// the end of the node.
    writes: Arc<tokio::sync::Mutex<()>>,
    /// Contents of files that were read in advance.
    ahead: Mutex<SortedMap<&'static str, io::Result<String>>>,
    /// The files that are open for appending, with their lengths.
    logs: Mutex<SortedMap<&'static str, (File, u64)>>,
    _inherited: Inherited,
    home: Home,
    lock: File,
}

impl Drop for StateDir {
    /// Unlocks the directory explicitly. Another thread that starts a process can briefly leave it a
    /// copy of the lock file, which would keep the lock. In a forked child, the lock belongs to the
    /// parent.
    fn drop(&mut self) {
        if self.home.is_here() {
            let _ = self.lock.unlock(); // closing the last copy of the file also unlocks it
        }
    }
}

impl StateDir {
    /// Creates the directory if it does not exist, without access for other users, and locks it.
    ///
    /// # Errors
    /// `invalid_config`. The message contains the path and the reason.
    pub(super) fn open(path: &str, cluster: &str) -> Result<Self> {
        let dir = Self::open_any(PathBuf::from(path), cluster, false)?;
        if dir.is_owned() {
            return Ok(dir);
        }
        let text = format!(
            "state_dir = {path:?}: it is in use: another node keeps its state there; wait until that \
             node and its work have ended, or use another folder"
        );
        Err(Error::invalid(text).with_cause(Cause::StateDirInUse))
    }

    /// Like [`open`](Self::open), but also succeeds if another process has the lock.
    pub(super) fn open_default(path: PathBuf, cluster: &str) -> Result<Self> {
        Self::open_any(path, cluster, true)
    }

    fn open_any(path: PathBuf, cluster: &str, is_default: bool) -> Result<Self> {
        let title = if is_default { "the default of state_dir" } else { "state_dir" };
        let refused = |what: &str, error: &dyn Display| {
            Error::invalid(format!("{title} = {:?}: it {what}: {error}", path.display()))
        };
        user_dir::create(&path).map_err(|error| refused("cannot be created", &error))?;
        let lock = open_private_file(&path.join(LOCK_FILE))
            .map_err(|error| refused("cannot be written to", &error))?;
        let is_locked = try_lock(&lock).map_err(|error| refused("cannot be locked", &error))?;
        Ok(Self {
            path,
            cluster: cluster.to_owned(),
            is_default,
            is_owned: is_locked.into(),
            writes: Arc::default(),
            ahead: Mutex::default(),
            logs: Mutex::default(),
            _inherited: inherited(&lock),
            home: Home::here(),
            lock,
        })
    }

    /// Returns false if another process still has the lock.
    pub(super) fn try_lock(&self) -> io::Result<bool> {
        try_lock(&self.lock)
    }

    /// Call this after [`try_lock`](Self::try_lock) has succeeded, and the files were read.
    pub(super) fn allow_writes(&self) {
        self.is_owned.store(true, Ordering::Release);
    }

    pub(super) fn is_owned(&self) -> bool {
        self.is_owned.load(Ordering::Acquire)
    }

    /// Reads files in advance, on a thread that may wait for the disk, so that [`read`](Self::read)
    /// does not have to wait.
    pub(super) fn read_ahead(&self, names: &[&'static str]) {
        for name in names {
            let text = self.read(name); // before the lock below, because `read` takes it too
            self.ahead.lock().insert(name, text);
        }
    }

    /// Returns the text of a file. The first call returns the text that was read in advance, if
    /// there is one.
    pub(super) fn read(&self, name: &str) -> io::Result<String> {
        let ahead = self.ahead.lock().remove(name);
        // An editor or a backup tool may have added these. The checksum covers everything else.
        let plain = |text: String| text.trim_start_matches('\u{feff}').replace("\r\n", "\n");
        ahead.unwrap_or_else(|| std::fs::read_to_string(self.path.join(name)).map(plain))
    }

    /// Waits until this task may write.
    pub(super) async fn turn(&self) -> Turn {
        Arc::clone(&self.writes).lock_owned().await
    }

    /// Waits until this task may write, and writes a file.
    pub(super) async fn write(
        self: Arc<Self>,
        save: impl FnOnce(&Self) -> io::Result<()> + Send + 'static,
    ) -> io::Result<()> {
        let turn = self.turn().await;
        self.write_in(turn, save).await
    }

    /// Writes a file on a thread that may wait for the disk. If the calling task ends, the thread
    /// still completes the write and drops its reference to the directory before it releases the turn.
    pub(super) async fn write_in(
        self: Arc<Self>,
        turn: Turn,
        save: impl FnOnce(&Self) -> io::Result<()> + Send + 'static,
    ) -> io::Result<()> {
        waiting_for_disk_often(move || {
            let saved = match self.is_owned() {
                true => save(&self),
                false => Err(io::Error::other("another process has the folder")),
            };
            drop(self);
            drop(turn);
            saved
        })
        .await
    }

    pub(super) fn cluster(&self) -> &str {
        &self.cluster
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the entries that an earlier process has saved. Returns `None` if the file does not
    /// exist. If the file is damaged or belongs to another cluster, also logs a warning.
    pub(super) fn load<T>(
        &self,
        stored: Stored,
        entry: impl Fn(&str) -> Option<T>,
    ) -> Option<Vec<T>> {
        let file = self.path.join(stored.name);
        let text = match self.read(stored.name) {
            Ok(text) => text,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return None,
            Err(error) => {
                logged!(Warn, "{}: {error}: the file is ignored", file.display());
                return None;
            }
        };
        parse(&text, stored.title, &self.cluster, entry)
            .inspect_err(|why| {
                logged!(Warn, "{}: {why}: the file is ignored", file.display());
            })
            .ok()
    }

    pub(super) fn save<T: Display>(&self, stored: Stored, entries: &[T]) -> io::Result<()> {
        self.replace(stored.name, &render(entries, stored.title, &self.cluster))
    }

    /// Appends to a file, which stays open. When this returns, the text survives a crash.
    pub(super) fn append_durably(&self, name: &'static str, text: &str) -> io::Result<()> {
        let path = self.path.join(name);
        // After an error, the next call opens the file again.
        let open = self.logs.lock().remove(name);
        let (mut file, length) = match open {
            Some(open) => open,
            None => (OpenOptions::new().append(true).open(&path)?, path.metadata()?.len()),
        };
        file.write_all(text.as_bytes())?;
        file.sync_data()?;
        // A write to an open file succeeds even if the file has lost its name, so that a restart would not find it.
        let length = length + text.len() as u64;
        if path.metadata()?.len() != length {
            return Err(io::Error::other("another process has replaced or changed the file"));
        }
        self.logs.lock().insert(name, (file, length));
        Ok(())
    }

    /// Replaces a file. When this returns, the new file survives a crash.
    pub(super) fn replace_durably(&self, name: &str, text: &str) -> io::Result<()> {
        self.replace(name, text)?;
        sync_folder(&self.path) // makes the renaming durable
    }

    /// Replaces a whole file. After a crash, either the old or the new file exists. Only this user can
    /// read the new one, because it can have the names of locks.
    pub(super) fn replace(&self, name: &str, text: &str) -> io::Result<()> {
        self.logs.lock().remove(name);
        let fresh = self.path.join(format!("{name}.new"));
        let mut file = open_private_file(&fresh)?;
        file.write_all(text.as_bytes())?;
        file.set_len(text.len() as u64)?; // a killed process may have left a longer one
        // Before the rename, or a crash could leave an incomplete file under the final name.
        file.sync_all()?;
        replace_file(&fresh, &self.path.join(name))
    }
}

fn try_lock(file: &File) -> io::Result<bool> {
    match file.try_lock() {
        Ok(()) => Ok(true),
        Err(TryLockError::WouldBlock) => Ok(false),
        Err(TryLockError::Error(error)) => Err(error),
    }
}

/// Returns the text of a file: the title, the cluster, the entries, and a last line with the
/// checksum.
fn render<T: Display>(entries: &[T], title: &str, cluster: &str) -> String {
    let lines: String = entries.iter().map(|entry| format!("{entry}\n")).collect();
    let body = format!("{title}\ncluster {cluster:?}\n{lines}");
    let sum = checksum(&body);
    format!("{body}end {sum:016x}\n")
}

/// Parses what [`render`] wrote. The checksum is checked first, so that damage is not reported as
/// another format or cluster.
fn parse<T>(
    text: &str,
    title: &str,
    cluster: &str,
    entry: impl Fn(&str) -> Option<T>,
) -> Result<Vec<T>, &'static str> {
    const DAMAGED: &str = "the file is damaged";
    let end = text.rfind("end ").ok_or(DAMAGED)?;
    let (body, sum) = text.split_at_checked(end).ok_or(DAMAGED)?;
    if sum != format!("end {:016x}\n", checksum(body)) {
        return Err(DAMAGED);
    }
    let mut lines = body.lines();
    if lines.next() != Some(title) {
        return Err("the file has a format that this version does not know");
    }
    if lines.next() != Some(&format!("cluster {cluster:?}")) {
        return Err("the file is of another cluster");
    }
    let entries: Option<Vec<_>> = lines.map(entry).collect();
    entries.ok_or(DAMAGED)
}

/// Returns the last term that a leader of one machine has stored up to 0.6.0. As in that version, a file that is
/// damaged or belongs to another cluster has none.
pub(crate) fn read_machine_term(path: &Path, cluster: &str) -> io::Result<Option<u64>> {
    let text = String::from_utf8_lossy(&std::fs::read(path)?).into_owned();
    let terms = parse(&text, "seafoam machine term 1", cluster, |line| line.parse().ok());
    Ok(terms.into_iter().flatten().max())
}

fn checksum(body: &str) -> u64 {
    let mut hasher = SipHasher24::new();
    hasher.write(body.as_bytes());
    hasher.finish()
}

/// Logs that a file was not saved.
pub(super) fn note_unsaved(dir: &StateDir, file: Stored, error: &io::Error) {
    logged!(Warn, "{}: {} are not saved: {error}", dir.path().display(), file.name);
}

/// Saves the lines that `current` returns whenever they have changed, while the node runs.
pub(super) async fn remember<T: Clone + PartialEq + Display + Send + 'static>(
    dir: Arc<StateDir>,
    file: Stored,
    pause: Duration,
    mut written: Vec<T>,
    current: impl Fn() -> Option<Vec<T>>,
) {
    let mut has_failed = false;
    loop {
        tokio::time::sleep(pause).await;
        let Some(lines) = current().filter(|lines| *lines != written) else { continue };
        let saved = lines.clone();
        match Arc::clone(&dir).write(move |dir| dir.save(file, &saved)).await {
            Ok(()) => (written, has_failed) = (lines, false),
            Err(_) if has_failed => {}
            Err(error) => {
                has_failed = true;
                note_unsaved(&dir, file, &error);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;

    use super::StateDir;

    const TITLE: &str = "seafoam addresses 1";

    fn render(peers: &[SocketAddr], cluster: &str) -> String {
        super::render(peers, TITLE, cluster)
    }

    fn parse(text: &str, cluster: &str) -> Result<Vec<SocketAddr>, &'static str> {
        super::parse(text, TITLE, cluster, |line| line.parse().ok())
    }

    #[test]
    fn dropping_the_folder_unlocks_it_even_if_copies_of_its_lock_exist() {
        let path = std::env::temp_dir().join(format!("seafoam-copy-{}", std::process::id()));
        let path = path.to_str().expect("text");
        let open = || StateDir::open(path, "reef");
        let first = open().expect("it is free");
        assert!(open().is_err());
        let copy = first.lock.try_clone().expect("a copy"); // as a process that is being started has one
        drop(first);
        assert!(open().is_ok());
        drop(copy);
        std::fs::remove_dir_all(path).expect("it is there");
    }

    #[test]
    #[cfg(unix)]
    fn files_that_others_could_read_become_private() {
        use std::fs;
        use std::os::unix::fs::PermissionsExt;

        let path = std::env::temp_dir().join(format!("seafoam-modes-{}", std::process::id()));
        fs::create_dir(&path).expect("a directory");
        for name in ["lock", "peers", "peers.new"] {
            fs::write(path.join(name), "a longer text").expect("a file");
            fs::set_permissions(path.join(name), fs::Permissions::from_mode(0o644))
                .expect("a mode");
        }
        let dir = StateDir::open(path.to_str().expect("text"), "reef").expect("it is free");
        dir.replace("peers", "new").expect("a write");
        let files = fs::read_dir(&path).expect("a list").flatten();
        let mode =
            |file: fs::DirEntry| file.metadata().expect("a file").permissions().mode() & 0o777;
        assert_eq!(files.map(mode).collect::<Vec<_>>(), [0o600; 2]);
        assert_eq!(fs::read_to_string(path.join("peers")).expect("a file"), "new");
        fs::remove_dir_all(path).expect("it is there");
    }

    #[test]
    fn entries_survive_a_round_trip() {
        let peers = vec![
            "10.0.0.1:9999".parse().expect("an address"),
            "[2001:db8::1]:7".parse().expect("an address"),
        ];
        for cluster in ["reef", "two\nlines", "end \u{e4}"] {
            assert_eq!(parse(&render(&peers, cluster), cluster), Ok(peers.clone()));
            assert_eq!(parse(&render(&[], cluster), cluster), Ok(Vec::new()));
        }
    }

    #[test]
    fn damaged_files_and_those_of_other_clusters_are_rejected() {
        let good = render(&["10.0.0.1:9999".parse().expect("an address")], "reef");
        assert_eq!(parse(&good, "kelp"), Err("the file is of another cluster"));
        for at in 0..good.len() {
            let mut bytes = good.clone().into_bytes();
            bytes[at] ^= 1;
            let damaged = String::from_utf8(bytes).expect("text");
            assert!(parse(&damaged, "reef").is_err(), "byte {at}");
            assert!(parse(&good[..at], "reef").is_err(), "cut at {at}");
        }
    }
}
