//! Windows. A file is locked by its share mode, which applies from its creation.

use std::fs::{self, File};
use std::io;
use std::os::windows::fs::OpenOptionsExt;
use std::path::{Component, Path, PathBuf, Prefix};

use windows_sys::Win32::Foundation::ERROR_SHARING_VIOLATION;
use windows_sys::Win32::Storage::FileSystem::{FILE_SHARE_DELETE, FILE_SHARE_READ};

use super::Medium;

const EXCEPT_WRITERS: u32 = FILE_SHARE_READ | FILE_SHARE_DELETE;

pub(super) fn medium(path: &Path) -> io::Result<Medium> {
    // This replaces the letter of a mapped drive by its server.
    let is_remote = matches!(
        fs::canonicalize(path)?.components().next(),
        Some(Component::Prefix(prefix)) if matches!(prefix.kind(), Prefix::VerbatimUNC(..))
    );
    Ok(if is_remote { Medium::Network } else { Medium::Disk })
}

pub(super) const fn is_mounted_file(_: &Path) -> bool {
    false
}

pub(super) fn other_owner(path: &Path) -> io::Result<Option<u32>> {
    fs::metadata(path).map(|_| None)
}

pub(super) fn check_writable(directory: &Path) -> io::Result<()> {
    fs::read_dir(directory).map(drop)
}

pub(super) fn state_homes_of_environment() -> impl Iterator<Item = PathBuf> {
    std::iter::empty()
}

/// The system sets this variable for services and scheduled tasks too.
pub(super) fn registered_state_home() -> Option<PathBuf> {
    std::env::var_os("LOCALAPPDATA").map(PathBuf::from)
}

pub(super) fn create_listable_directory(_: &Path) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

/// The rights are not examined, so no directory is known to be safe.
pub(super) const fn is_own_directory(_: &Path) -> bool {
    false
}

/// Each user has another temporary directory.
pub(super) fn private_temporary_directory(prefix: &str) -> io::Result<PathBuf> {
    let path = std::env::temp_dir().join(prefix);
    crate::create_private_folder(&path).map(|()| path)
}

/// The rights of the parent may admit other users, so they are not inherited.
pub(super) fn create_directory(path: &Path) -> io::Result<()> {
    fs::metadata(path.parent().unwrap_or(path))?;
    crate::create_private_folder(path)
}

pub(super) fn create_file(path: &Path) -> io::Result<File> {
    File::create_new(path)
}

pub(super) const fn exempt_from_cleanup(_: &Path) -> io::Result<()> {
    Ok(())
}

pub(super) fn open_private_file(path: &Path) -> io::Result<File> {
    File::options().write(true).create(true).truncate(false).open(path)
}

/// A directory cannot be synced. Syncing a file writes the journal of NTFS, which has the file's names.
pub(super) fn sync_names(file: &Path) -> io::Result<()> {
    File::options().write(true).open(file)?.sync_all()
}

pub(super) fn create_locked(path: &Path) -> io::Result<File> {
    File::options().write(true).create_new(true).share_mode(EXCEPT_WRITERS).open(path)
}

pub(super) fn is_abandoned(path: &Path) -> io::Result<bool> {
    match File::options().read(true).share_mode(EXCEPT_WRITERS).open(path) {
        Err(error) if error.raw_os_error() == Some(ERROR_SHARING_VIOLATION.cast_signed()) => {
            Ok(false)
        }
        // The owner may have deleted and closed the file after its name was looked up.
        result => result.and_then(|_| path.try_exists()),
    }
}
