//! Names for systems without an abstract namespace. A name is a locked file, and only the lock decides whether it is taken.
//!
//! The file has a hyphen, a space and the id of the process, because 0.7.0 reads the id from the second word.

use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};

use super::lock_file::{LockFile, open_if_locked};
use super::{NamedSocket, Namespace, PeerProcess};

const MAX_FILE_BYTES: u64 = 64;

pub(super) struct LockFiles {
    pub(super) directory: PathBuf,
}

impl LockFiles {
    /// Calls a function with the path of a name, and adds that path to its error.
    fn at<T>(&self, name: &str, call: impl FnOnce(&Path) -> io::Result<T>) -> io::Result<T> {
        let path = self.directory.join(name.replace('/', "_") + ".lock");
        call(&path)
            .map_err(|error| io::Error::new(error.kind(), format!("{}: {error}", path.display())))
    }
}

impl Namespace for LockFiles {
    fn uses_files(&self) -> bool {
        true
    }

    fn take(&self, name: &str, _backlog: i32) -> io::Result<NamedSocket> {
        let lock = self.at(name, LockFile::take)?;
        let _ = writeln!(lock.file(), "- {}", std::process::id()); // only messages need it
        Ok(NamedSocket { _holder: Box::new(lock) })
    }

    fn first_taken(&self, names: &mut dyn Iterator<Item = String>) -> io::Result<Option<usize>> {
        for (position, name) in names.enumerate() {
            if self.at(&name, open_if_locked)?.is_some() {
                return Ok(Some(position));
            }
        }
        Ok(None)
    }

    fn owner(&self, name: &str) -> Option<PeerProcess> {
        let mut content = String::new();
        let file = self.at(name, open_if_locked).transpose()?;
        // After an error, the process is unknown.
        let _ = file.and_then(|file| file.take(MAX_FILE_BYTES).read_to_string(&mut content));
        let id = content.split_whitespace().nth(1).and_then(|id| id.parse().ok());
        Some(PeerProcess { id, other_user: None })
    }
}
