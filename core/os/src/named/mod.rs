//! Names that the kernel frees when their owner exits, and that all processes of the machine can test.
//!
//! Linux has such names (`linux.rs`). The other systems get them from locked files (`portable.rs`).

#[cfg(target_os = "linux")]
mod linux;
#[cfg_attr(unix, path = "lock_file_unix.rs")]
#[cfg_attr(windows, path = "lock_file_windows.rs")]
mod lock_file;
mod portable;

use std::fmt::Debug;
use std::io;
use std::sync::LazyLock;

pub use lock_file::user_id;
use portable::LockFiles;

/// The variable with which tests select lock files in a directory of their own, also on Linux.
pub const TEST_LOCK_DIR: &str = "SEAFOAM_TEST_LOCK_DIR";

/// The kernel lowers this to its own limit, which is 128 or more by default.
const BACKLOG: i32 = 1024;

static NAMESPACE: LazyLock<Box<dyn Namespace>> =
    LazyLock::new(|| match std::env::var_os(TEST_LOCK_DIR).filter(|path| !path.is_empty()) {
        Some(directory) => Box::new(LockFiles { directory: directory.into() }),
        #[cfg(target_os = "linux")]
        None => Box::new(linux::AbstractNames),
        #[cfg(not(target_os = "linux"))]
        None => Box::new(LockFiles { directory: lock_file::shared_directory() }),
    });

/// The functions of [`NamedSocket`].
trait Namespace: Send + Sync {
    fn take(&self, name: &str, backlog: i32) -> io::Result<NamedSocket>;
    fn first_taken(&self, names: &mut dyn Iterator<Item = String>) -> io::Result<Option<usize>>;
    fn owner(&self, name: &str) -> Option<PeerProcess>;

    fn uses_files(&self) -> bool {
        false
    }
}

/// A name that this process holds until the value is dropped. Child processes do not keep it.
#[derive(Debug)]
pub struct NamedSocket {
    _holder: Box<dyn Debug + Send + Sync>,
}

/// The process that holds a name. The default is an unknown one.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct PeerProcess {
    /// Its process id, unless that is unknown or outside of this PID namespace.
    pub id: Option<u32>,
    /// Its effective user id, if that is known to differ from the one of this process.
    pub other_user: Option<u32>,
}

impl NamedSocket {
    /// Returns whether names are locked files. A killed process leaves those behind.
    #[must_use]
    pub fn uses_files() -> bool {
        NAMESPACE.uses_files()
    }

    /// Takes a name whose [`owner`](Self::owner) others can find. Each test of the name leaves a connection in the
    /// kernel, and the owner is unknown once there are too many.
    ///
    /// # Errors
    /// `AddrInUse` if the name is taken, or another error of the system.
    pub fn listen(name: &str) -> io::Result<Self> {
        NAMESPACE.take(name, BACKLOG)
    }

    /// Takes a name that others may test often. The kernel keeps at most one connection.
    ///
    /// # Errors
    /// Those of [`listen`](Self::listen).
    pub fn mark(name: &str) -> io::Result<Self> {
        NAMESPACE.take(name, 0)
    }

    /// Returns whether a process holds this name, even if it is suspended.
    ///
    /// # Errors
    /// The error of the system.
    pub fn is_listening(name: &str) -> io::Result<bool> {
        Ok(Self::first_taken([name.to_owned()])?.is_some())
    }

    /// Returns the position of the first name that a process holds. This is faster than testing each name.
    ///
    /// # Errors
    /// The error of the system.
    pub fn first_taken(names: impl IntoIterator<Item = String>) -> io::Result<Option<usize>> {
        NAMESPACE.first_taken(&mut names.into_iter())
    }

    /// Returns the process that holds a name, or `None` if the name is known to be free.
    #[must_use]
    pub fn owner(name: &str) -> Option<PeerProcess> {
        NAMESPACE.owner(name)
    }
}
