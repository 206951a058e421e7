//! The files that record the deciders: one for each subject and decider, so that writers never conflict.
//!
//! | name | content |
//! | --- | --- |
//! | `SUBJECT.arbiter`, `SUBJECT.voters` | nothing |
//! | `SUBJECT.directory.HASH`, `SUBJECT.temporary.HASH` | the path, whose checksum is `HASH` |
//!
//! Each file has copies in places that depend on no variable. All users can list `seafoam-deciders-*` in the public
//! directories, so a script under sudo finds the service's entries there. A systemd unit can lose those at a reboot, so
//! the last place is `seafoam/deciders` in the user's registered directory for state.

use std::collections::BTreeSet;
use std::fmt;
use std::fs;
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};

use seafoam_os::disk;
use seafoam_proto::hash::checksum;

use crate::system::{random, user_dir};

/// The public directories have a random suffix, so that no other user can take their name first.
const PUBLIC_PREFIX: &str = "seafoam-deciders-";

/// Who decides a subject. It has no address of an arbiter, because that can contain a password.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Decider {
    Arbiter,
    Voters,
    Directory(PathBuf),
    /// A directory inside a temporary one, as those of tests are. No node follows it, because it may be deleted at any
    /// time. It counts only while the subject has no other data.
    Temporary(PathBuf),
    /// That of a damaged entry, or of a later release.
    Unknown,
}

impl Decider {
    pub(crate) fn of_directory(path: PathBuf) -> Self {
        if user_dir::is_temporary(&path) { Self::Temporary(path) } else { Self::Directory(path) }
    }

    pub(crate) fn directory(&self) -> Option<&Path> {
        match self {
            Self::Directory(path) | Self::Temporary(path) => Some(path),
            Self::Arbiter | Self::Voters | Self::Unknown => None,
        }
    }

    /// Returns the end of the file's name, and its content.
    fn encode(&self) -> io::Result<(String, &str)> {
        let (kind, path) = match self {
            Self::Arbiter => return Ok(("arbiter".to_owned(), "")),
            Self::Voters => return Ok(("voters".to_owned(), "")),
            Self::Directory(path) => ("directory", path),
            Self::Temporary(path) => ("temporary", path),
            Self::Unknown => return Err(ErrorKind::InvalidInput.into()),
        };
        let path = path.to_str().ok_or_else(|| io::Error::other("the path is not UTF-8"))?;
        Ok((format!("{kind}.{:016x}", checksum(path.as_bytes())), path))
    }

    /// Returns the kind that the end of a file's name states, with this path if it has one.
    fn of_kind(suffix: &str, path: PathBuf) -> Self {
        match suffix.split('.').next() {
            Some("arbiter") => Self::Arbiter,
            Some("voters") => Self::Voters,
            Some("directory") => Self::Directory(path),
            Some("temporary") => Self::Temporary(path),
            _ => Self::Unknown,
        }
    }

    fn read(file: &Path, suffix: &str) -> io::Result<Self> {
        let path = String::from_utf8_lossy(&fs::read(file)?).into_owned();
        let decider = Self::of_kind(suffix, path.into());
        let is_intact = decider.encode().is_ok_and(|(expected, _)| expected == suffix);
        Ok(if is_intact { decider } else { Self::Unknown })
    }
}

impl fmt::Display for Decider {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Arbiter => f.write_str("an arbiter"),
            Self::Voters => f.write_str("voters"),
            Self::Directory(path) | Self::Temporary(path) => {
                write!(f, "the directory {}", path.display())
            }
            Self::Unknown => f.write_str("a decider whose entry this release cannot read"),
        }
    }
}

pub(super) struct Entry {
    pub(super) file: PathBuf,
    pub(super) decider: Decider,
}

/// The directories of the record.
pub(super) struct Record {
    /// This user's directories in the public ones. Concurrent processes can each have created one.
    public: Vec<PathBuf>,
    of_others: Vec<PathBuf>,
    private: Option<PathBuf>,
}

/// Returns the directory for state whose nodes count as a machine of their own. Seafoam's tests run concurrently with the
/// same cluster names, and must leave nothing on the real machine.
pub(super) fn machine_of_test() -> Option<PathBuf> {
    std::env::var_os("TEST_SEAFOAM_OWN_MACHINE")
        .and(std::env::var_os("XDG_STATE_HOME"))
        .map(Into::into)
}

impl Record {
    pub(super) fn open() -> Self {
        let private = machine_of_test().or_else(disk::registered_state_home);
        let private = private.map(|home| home.join("seafoam").join("deciders"));
        let names = public_directories().flat_map(list).flatten();
        let directories = names.filter(|(name, _)| name.starts_with(PUBLIC_PREFIX));
        // Any user can create such a directory, so only one that belongs to this user may name a store.
        let (public, of_others) =
            directories.map(|(_, path)| path).partition(|path| disk::is_own_directory(path));
        Self { public, of_others, private: private.filter(|path| user_dir::is_usable(path)) }
    }

    /// Returns this user's entries for a subject, including their copies.
    pub(super) fn entries(&self, subject: &str) -> io::Result<Vec<Entry>> {
        let mut entries = Vec::new();
        for directory in self.public.iter().chain(&self.private) {
            for (suffix, file) in files_of(directory, subject)? {
                match Decider::read(&file, &suffix) {
                    Err(error) if error.kind() == ErrorKind::NotFound => {}
                    decider => entries.push(Entry { file, decider: decider? }),
                }
            }
        }
        Ok(entries)
    }

    /// Returns the entries of other users, except those of their tests. Only the names are read, so the paths are empty.
    pub(super) fn of_other_users(&self, subject: &str) -> Vec<Entry> {
        let files = self.of_others.iter().flat_map(|it| files_of(it, subject)).flatten();
        files
            .map(|(suffix, file)| Entry {
                file,
                decider: Decider::of_kind(&suffix, PathBuf::new()),
            })
            .filter(|entry| !matches!(entry.decider, Decider::Temporary(_)))
            .collect()
    }

    /// Writes an entry to each place that lacks it, according to `entries`. Fails if no place has it afterwards.
    pub(super) fn add(
        &self,
        subject: &str,
        decider: &Decider,
        entries: &[Entry],
    ) -> io::Result<()> {
        let mut outcome = Err(ErrorKind::NotFound.into());
        for place in public_directories().chain(self.private.as_deref()) {
            let is_there =
                |entry: &Entry| entry.decider == *decider && entry.file.starts_with(place);
            let added = match entries.iter().any(is_there) {
                true => Ok(()),
                false => self.own_in(place).and_then(|own| write(&own, subject, decider)),
            };
            outcome = outcome.or(added);
            // One copy is enough for a test, which should leave little behind.
            if outcome.is_ok() && matches!(decider, Decider::Temporary(_)) {
                break;
            }
        }
        outcome
    }

    /// Returns this user's directory in a place, and creates it if it is missing.
    fn own_in(&self, place: &Path) -> io::Result<PathBuf> {
        if self.private.as_deref() == Some(place) {
            return user_dir::create(place).map(|()| place.to_owned()).map_err(io::Error::other);
        }
        if let Some(directory) = self.public.iter().filter(|it| it.starts_with(place)).min() {
            return Ok(directory.clone());
        }
        let directory = place.join(format!("{PUBLIC_PREFIX}{}", random_name()?));
        disk::create_listable_directory(&directory).map(|()| directory)
    }
}

fn public_directories<'any>() -> impl Iterator<Item = &'any Path> {
    disk::PUBLIC_DIRECTORIES.iter().filter(|_| machine_of_test().is_none()).map(Path::new)
}

/// Returns the files of these entries as the arguments of a command that deletes them.
pub(super) fn patterns<'entry>(entries: impl IntoIterator<Item = &'entry Entry>) -> String {
    // Each run of a test adds a directory.
    let pattern = |entry: &Entry| match entry.decider.directory() {
        Some(_) => entry.file.with_extension("*"),
        None => entry.file.clone(),
    };
    let patterns: BTreeSet<_> =
        entries.into_iter().map(|it| pattern(it).display().to_string()).collect();
    Vec::from_iter(patterns).join(" ")
}

fn random_name() -> io::Result<String> {
    random().map(|number| format!("{number:016x}")).map_err(io::Error::other)
}

/// Returns the names and paths in a directory. One that this process cannot see is empty.
fn list(directory: &Path) -> io::Result<Vec<(String, PathBuf)>> {
    use ErrorKind::{NotADirectory, NotFound, PermissionDenied};
    let names = match fs::read_dir(directory) {
        Err(error) if matches!(error.kind(), NotFound | NotADirectory | PermissionDenied) => {
            return Ok(Vec::new());
        }
        names => names?,
    };
    names
        .map(|it| it.map(|it| (it.file_name().to_string_lossy().into_owned(), it.path())))
        .collect()
}

/// Returns the files of a subject, each with the part of its name that follows the subject.
fn files_of(directory: &Path, subject: &str) -> io::Result<Vec<(String, PathBuf)>> {
    let own = |(name, file): (String, PathBuf)| {
        Some((name.strip_prefix(subject)?.strip_prefix('.')?.to_owned(), file))
    };
    Ok(list(directory)?.into_iter().filter_map(own).collect())
}

fn write(directory: &Path, subject: &str, decider: &Decider) -> io::Result<()> {
    remove_entries_of_ended_tests(directory);
    let (suffix, content) = decider.encode()?;
    let (draft, file) =
        (directory.join(random_name()?), directory.join(format!("{subject}.{suffix}")));
    let written = disk::create_file(&draft).and_then(|mut opened| {
        opened.write_all(content.as_bytes())?;
        opened.sync_all()?; // after a power cut, a damaged entry would stop the cluster
        drop(opened);
        seafoam_os::replace_file(&draft, &file)
    });
    written.inspect_err(|_| drop(fs::remove_file(&draft)))?;
    disk::sync_names(&file)
}

/// Removes the entries of temporary directories that were deleted, because each run of a test adds some.
fn remove_entries_of_ended_tests(directory: &Path) {
    let is_deleted =
        |path: &Path| user_dir::is_temporary(path) && matches!(path.try_exists(), Ok(false));
    for (name, file) in list(directory).unwrap_or_default() {
        let Some((_, suffix)) = name.split_once('.').filter(|(_, it)| it.contains('.')) else {
            continue;
        };
        if Decider::read(&file, suffix).is_ok_and(|it| it.directory().is_some_and(is_deleted)) {
            let _ = fs::remove_file(file); // the next new entry tries again
        }
    }
}
