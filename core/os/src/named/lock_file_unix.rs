//! A file that one process at a time holds by `flock`. The owner has an exclusive lock, and others test for
//! it with a shared one.

use std::fs::{self, File, Permissions, TryLockError};
use std::io;
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};

use crate::{Inherited, forks, inherited};

/// Number of attempts to take a file that others are testing, creating or removing.
const ATTEMPTS: usize = 8;
/// Any user can put a link or a pipe into the directory.
const OPEN_FLAGS: i32 = libc::O_NOFOLLOW | libc::O_NONBLOCK;

/// On macOS, each user has another `TMPDIR`, and old files in `/tmp` are deleted.
#[cfg(not(target_os = "linux"))]
pub(super) fn shared_directory() -> PathBuf {
    PathBuf::from("/var/tmp")
}

/// Returns a text that distinguishes the effective user from all others of this machine.
#[must_use]
pub fn user_id() -> String {
    // SAFETY: the call has no arguments and cannot fail.
    unsafe { libc::geteuid() }.to_string()
}

#[derive(Debug)]
pub(super) struct LockFile {
    // Declared before the file, so that it is dropped first.
    _inherited: Inherited,
    file: File,
    path: PathBuf,
    /// The value of [`forks`] in the process that owns the lock.
    home: u32,
}

impl LockFile {
    /// Returns the locked, empty file. Fails with `AddrInUse` if it has an owner.
    pub(super) fn take(path: &Path) -> io::Result<Self> {
        for _ in 0..ATTEMPTS {
            let file = match open_or_create(path) {
                Err(error) if error.kind() == io::ErrorKind::AlreadyExists => continue,
                result => result?,
            };
            let closed_in_child = inherited(&file);
            // Only an owner's exclusive lock denies a shared one. The exclusive lock below can also
            // fail because another process is testing the file, so that case is retried.
            if !is_granted(file.try_lock_shared())? {
                break;
            }
            // Nobody may read the id of a killed owner once the file is locked again.
            file.set_len(0)?;
            // The previous owner may have removed the file since it was opened.
            if is_granted(file.try_lock())? && file.metadata()?.nlink() > 0 {
                file.set_len(0)?;
                return Ok(Self {
                    _inherited: closed_in_child,
                    file,
                    path: path.to_owned(),
                    home: forks(),
                });
            }
            file.unlock()?;
            std::thread::yield_now();
        }
        Err(io::ErrorKind::AddrInUse.into())
    }

    pub(super) const fn file(&self) -> &File {
        &self.file
    }
}

impl Drop for LockFile {
    fn drop(&mut self) {
        // Removing the file frees the name. If it was deleted, the path may be that of the next owner's file.
        if self.home == forks() && self.file.metadata().is_ok_and(|data| data.nlink() > 0) {
            let _ = fs::remove_file(&self.path); // the next owner reuses a file that stays
        }
    }
}

/// Opens a file for reading if it has an owner.
pub(super) fn open_if_locked(path: &Path) -> io::Result<Option<File>> {
    let file = match File::options().read(true).custom_flags(OPEN_FLAGS).open(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        result => result?,
    };
    if is_granted(file.try_lock_shared())? {
        file.unlock()?; // a child that was forked just now would keep the lock
        return Ok(None);
    }
    Ok(Some(file))
}

/// Opens the file for writing, or creates it for all users. Fails with `AlreadyExists` if another
/// process creates it concurrently.
fn open_or_create(path: &Path) -> io::Result<File> {
    let mut options = File::options();
    options.write(true).custom_flags(OPEN_FLAGS);
    let file = match options.open(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            let file = options.create_new(true).open(path)?;
            // Any user must be able to take the name after this process was killed.
            file.set_permissions(Permissions::from_mode(0o666))?;
            file
        }
        result => result?,
    };
    let metadata = file.metadata()?;
    // The file will be truncated, so it must not be a hard link to another one.
    if !metadata.is_file() || metadata.nlink() > 1 {
        return Err(io::Error::other("it is a link or a special file: remove it"));
    }
    Ok(file)
}

/// Converts the result of `try_lock`: false means that another process has a conflicting lock.
fn is_granted(result: Result<(), TryLockError>) -> io::Result<bool> {
    match result {
        Ok(()) => Ok(true),
        Err(TryLockError::WouldBlock) => Ok(false),
        Err(TryLockError::Error(error)) => Err(error),
    }
}
