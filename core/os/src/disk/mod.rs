//! What a directory that several processes share needs from the system: its owner, its file system, and locks
//! that end with their process.

use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};

#[cfg_attr(unix, path = "unix.rs")]
#[cfg_attr(windows, path = "windows.rs")]
mod system;

/// Where a file system keeps its files.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Medium {
    /// A disk of this machine. An unknown type of file system counts as one, except in user space (FUSE).
    Disk,
    /// Memory.
    Memory,
    /// The top layer of a container, which is deleted with it.
    Container,
    /// A disk that Linux has mounted as `/`. In a container, it takes the place of the top layer.
    RootDisk,
    /// The host of a sandbox or a virtual machine, through 9P. gVisor provides each volume in this way. File locks
    /// apply only inside the sandbox.
    Host,
    /// A server. Other kernels may use the same files.
    Network,
}

/// Returns where the file system of an existing path keeps its files.
///
/// # Errors
/// The error of the system.
pub fn medium(path: &Path) -> io::Result<Medium> {
    system::medium(path)
}

/// Returns whether a file, rather than its directory, has been mounted. Always false except on Linux.
#[must_use]
pub fn is_mounted_file(path: &Path) -> bool {
    system::is_mounted_file(path)
}

/// Returns the id of the user who owns a path, unless that is the effective user, root, or a user who has no id in this
/// user namespace, which can be root too. Always `None` on Windows, where new files inherit the rights of their directory.
///
/// # Errors
/// The error of the system.
pub fn other_owner(path: &Path) -> io::Result<Option<u32>> {
    system::other_owner(path)
}

/// Checks that this process may create files in a directory. On Windows, it only has to exist.
///
/// # Errors
/// The reason why it may not.
pub fn check_writable(directory: &Path) -> io::Result<()> {
    system::check_writable(directory)
}

/// Returns the places in which the effective user keeps state, in the order of preference: those that the
/// environment names, and then [`registered_state_home`].
pub fn state_homes() -> impl Iterator<Item = PathBuf> {
    // The password database may be on a server, so it is only read if the caller goes on to the last place.
    let registered = std::iter::once_with(registered_state_home).flatten();
    system::state_homes_of_environment().filter(|path| path.is_absolute()).chain(registered)
}

/// Returns the place for state that all processes of the effective user find. On Unix, it is in the home directory
/// of the password database.
#[must_use]
pub fn registered_state_home() -> Option<PathBuf> {
    system::registered_state_home().filter(|path| path.is_absolute())
}

/// The directories in which all users can create files. Only the first outlasts a reboot, but a systemd unit with
/// `PrivateTmp` shares only the second with other processes.
pub const PUBLIC_DIRECTORIES: &[&str] = cfg_select! {
    target_os = "linux" => &["/var/tmp", "/dev/shm"],
    unix => &["/var/tmp"],
    _ => &[],
};

/// Creates a directory that all users can list, and only the effective user can change.
///
/// # Errors
/// `AlreadyExists`, or another error of the system.
pub fn create_listable_directory(path: &Path) -> io::Result<()> {
    system::create_listable_directory(path)
}

/// Returns whether a path is a directory, and no link, that only the effective user and root can change.
#[must_use]
pub fn is_own_directory(path: &Path) -> bool {
    system::is_own_directory(path)
}

/// Returns a temporary directory that only the effective user can access, and creates it if it is missing. Its name
/// begins with `prefix`. On Unix, `TMPDIR` is the last choice, because it differs between the processes of a user.
///
/// # Errors
/// Why the first of the usual places cannot be used, if none can.
pub fn private_temporary_directory(prefix: &str) -> io::Result<PathBuf> {
    system::private_temporary_directory(prefix)
}

/// Creates a directory with mode 0700, but not its parents. Does nothing if it exists.
///
/// # Errors
/// The error of the system.
pub fn create_directory(path: &Path) -> io::Result<()> {
    match system::create_directory(path) {
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => Ok(()),
        result => result,
    }
}

/// Creates a file with mode 0600, and opens it for writing. It is [exempt from the cleanup](exempt_from_cleanup).
///
/// # Errors
/// `AlreadyExists`, or another error of the system.
pub fn create_file(path: &Path) -> io::Result<File> {
    system::create_file(path)
}

/// Keeps systemd from deleting a private file in a temporary directory because of its age.
///
/// # Errors
/// The error of the system.
pub fn exempt_from_cleanup(file: &Path) -> io::Result<()> {
    system::exempt_from_cleanup(file)
}

/// Opens a file for writing without truncating it, and creates it if it is missing. It gets mode 0600, unless it
/// belongs to another user or its file system has no modes.
///
/// # Errors
/// The error of the system.
pub fn open_private_file(path: &Path) -> io::Result<File> {
    system::open_private_file(path)
}

/// Makes the names of a file in its directory survive a power cut.
///
/// # Errors
/// The error of the system. On Windows, `NotFound` if the file was deleted.
pub fn sync_names(file: &Path) -> io::Result<()> {
    system::sync_names(file)
}

/// Creates a file that is locked until the result and all of its copies are closed. It can be renamed and
/// deleted meanwhile. On Unix, the file exists for a moment before it is locked.
///
/// # Errors
/// `AlreadyExists`, or another error of the system.
pub fn create_locked(path: &Path) -> io::Result<File> {
    system::create_locked(path)
}

/// Returns whether a file of [`create_locked`] is no longer locked. That is never true for a file that was deleted
/// before it was closed. Concurrent calls do not affect each other.
///
/// # Errors
/// The error of the system.
pub fn is_abandoned(path: &Path) -> io::Result<bool> {
    system::is_abandoned(path)
}
