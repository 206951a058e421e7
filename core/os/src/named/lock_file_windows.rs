//! A file that one process at a time holds by its share mode. Unlike a lock of `LockFileEx`, that
//! lets others read the file but not delete it.

use std::fs::File;
use std::io;
use std::os::windows::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use windows_sys::Win32::Foundation::ERROR_SHARING_VIOLATION;
use windows_sys::Win32::Storage::FileSystem::{
    FILE_FLAG_DELETE_ON_CLOSE, FILE_FLAG_OPEN_REPARSE_POINT, FILE_SHARE_DELETE, FILE_SHARE_READ,
    FILE_SHARE_WRITE,
};

/// All users can create files here, and read those of others.
pub(super) fn shared_directory() -> PathBuf {
    std::env::var_os("ProgramData").map_or_else(|| r"C:\ProgramData".into(), PathBuf::from)
}

/// Returns a text that distinguishes the effective user from all others of this machine.
#[must_use]
pub fn user_id() -> String {
    crate::user_name().unwrap_or_default()
}

/// The system removes the file with its last handle, also if the process is killed.
#[derive(Debug)]
pub(super) struct LockFile(File);

impl LockFile {
    /// Returns the locked, empty file. Fails with `AddrInUse` if it has an owner.
    pub(super) fn take(path: &Path) -> io::Result<Self> {
        let mut options = File::options();
        options.write(true).create(true).truncate(true).share_mode(FILE_SHARE_READ);
        options.custom_flags(FILE_FLAG_DELETE_ON_CLOSE | FILE_FLAG_OPEN_REPARSE_POINT);
        match options.open(path) {
            // The file of another user causes "access denied" instead of a sharing violation.
            Err(error) if is_sharing_violation(&error) || open_if_locked(path)?.is_some() => {
                Err(io::ErrorKind::AddrInUse.into())
            }
            result => result.map(Self),
        }
    }

    pub(super) const fn file(&self) -> &File {
        &self.0
    }
}

/// Opens a file for reading if it has an owner.
pub(super) fn open_if_locked(path: &Path) -> io::Result<Option<File>> {
    const EXCEPT_WRITERS: u32 = FILE_SHARE_READ | FILE_SHARE_DELETE;
    let open = |shared_with| File::options().read(true).share_mode(shared_with).open(path);
    let result = match open(EXCEPT_WRITERS) {
        Err(error) if is_sharing_violation(&error) => {
            open(EXCEPT_WRITERS | FILE_SHARE_WRITE).map(Some)
        }
        result => result.map(|_| None),
    };
    match result {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        result => result,
    }
}

fn is_sharing_violation(error: &io::Error) -> bool {
    error.raw_os_error() == Some(ERROR_SHARING_VIOLATION.cast_signed())
}
