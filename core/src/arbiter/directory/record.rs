//! One record: a directory of files that never change. No operation takes a lock, so a process that is suspended or
//! killed blocks nobody. `testing/model/src/directory.rs` models the protocol.
//!
//! | File | Meaning |
//! |---|---|
//! | `N` | The value after N writes. The highest number counts. |
//! | `N-NONCE.new` | A draft: a write in progress, which takes effect when the draft is linked to `N`. |
//! | `N.synced` | Another link to a value that must last. It stays until a later one is on the disk. |
//! | `written` | Exists before the first value is deleted. |
//!
//! A link fails if its name exists, so one writer gets each number. That must also hold after the file `N` was deleted.
//! Therefore a writer creates its draft before it checks that `N - 1` is the newest value, and the cleanup deletes the
//! drafts for a number before its value.

use std::fs;
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};

use seafoam_os::{disk, sync_folder};
use seafoam_proto::hash::checksum;

use super::random;
use crate::arbiter::Record;

/// The first line of a value is this text and the number of the format.
const TITLE: &str = "seafoam record ";
const FORMAT: &str = "1";
pub(super) const WRITTEN: &str = "written";
/// Maximum number of attempts to read. An attempt fails if a write deletes the value meanwhile.
const ATTEMPTS: usize = 100;

/// The content of a file.
struct Value {
    /// The number of the file, and a random number that distinguishes it from one that a power cut has lost.
    version: String,
    /// Whether the value must survive a power cut.
    must_last: bool,
    text: String,
}

impl Value {
    fn encode(&self) -> String {
        let Self { version, must_last, text } = self;
        let body = format!("{TITLE}{FORMAT}\n{version} {}\n{text}\n", u8::from(*must_last));
        format!("{body}end {:016x}\n", checksum(body.as_bytes()))
    }

    /// Reads a file. Returns `None` if it is damaged.
    fn read(path: &Path) -> io::Result<Option<Self>> {
        let bytes = fs::read(path)?;
        let Some((title, rest)) = super::checked(&bytes).and_then(|body| body.split_once('\n'))
        else {
            return Ok(None);
        };
        let value = rest.strip_suffix('\n').and_then(|rest| {
            let (header, text) = rest.split_once('\n')?;
            let (version, must_last) = header.split_once(' ')?;
            Some(Self { version: version.into(), must_last: must_last == "1", text: text.into() })
        });
        if title.strip_prefix(TITLE) != Some(FORMAT) || value.is_none() {
            return Err(invalid(path, "has a format that this version of seafoam does not know"));
        }
        Ok(value)
    }
}

/// The files of a record. A listing is not atomic: it can miss a file that is created or deleted meanwhile.
#[derive(Default)]
struct Listing {
    /// In ascending order.
    values: Vec<u64>,
    synced: Vec<u64>,
    drafts: Vec<(u64, PathBuf)>,
}

/// The directory of a record. It is created by the first write.
pub(super) struct RecordFiles(pub(super) PathBuf);

impl RecordFiles {
    pub(super) fn read(&self) -> io::Result<Option<Record>> {
        Ok(self.newest()?.1)
    }

    /// Writes a value if the record has the expected version, and returns the new version.
    pub(super) fn write(
        &self,
        expected: Option<&str>,
        text: &str,
        must_last: bool,
    ) -> io::Result<Option<String>> {
        let (previous, record) = self.newest()?;
        if record.as_ref().map(|record| &*record.version) != expected {
            return Ok(None);
        }
        if previous == 0 {
            disk::create_directory(&self.0)?;
        }
        let number = previous + 1;
        let version = format!("{number}-{:016x}", random()?);
        let value = Value { version, must_last, text: text.to_owned() };
        let is_linked = self.link(number, &value);
        if !matches!(is_linked, Ok(true)) {
            let _ = fs::remove_file(self.draft(&value)); // otherwise the next write deletes it
            return is_linked.map(|_| None);
        }
        if must_last {
            self.make_durable(number)?;
        }
        let _ = self.clean(number, must_last); // the next write tries again
        Ok(Some(value.version))
    }

    /// Writes a draft and links it to `number`. Returns false if another writer has taken that number.
    fn link(&self, number: u64, value: &Value) -> io::Result<bool> {
        let draft = self.draft(value);
        let mut file = disk::create_file(&draft)?;
        file.write_all(value.encode().as_bytes())?;
        if value.must_last {
            file.sync_all()?;
        }
        drop(file);
        // The draft exists now, so the cleanup of any write that this check misses will see it.
        if self.newest()?.0 >= number {
            return Ok(false);
        }
        match fs::hard_link(&draft, self.value(number)) {
            Ok(()) => Ok(true),
            // The name exists, or a cleanup has deleted the draft. The codes for that differ between systems.
            Err(_) if self.newest()?.0 >= number => Ok(false),
            Err(error) => Err(io::Error::new(error.kind(), format!("no hard link: {error}"))),
        }
    }

    /// Makes a linked value survive a power cut. Any process can do this.
    fn make_durable(&self, number: u64) -> io::Result<()> {
        let (value, synced) = (self.value(number), self.synced(number));
        if self.list()?.synced.is_empty() {
            sync_folder(self.0.parent().unwrap_or(&self.0))?; // the record's directory may be new
        }
        let linked = match fs::hard_link(&value, &synced) {
            Err(error) if error.kind() == ErrorKind::AlreadyExists => Ok(()),
            linked => linked,
        };
        match linked.and_then(|()| disk::sync_names(&synced)) {
            // A later writer has deleted the value. It has read it first, and that has made it durable.
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
            result => result,
        }
    }

    /// Deletes what the write of `number` has made obsolete. Stops at the first error, because the order matters.
    fn clean(&self, number: u64, is_synced: bool) -> io::Result<()> {
        let Listing { values, synced, drafts } = self.list()?;
        if number > 1 && !self.0.join(WRITTEN).exists() {
            disk::create_file(&self.0.join(WRITTEN))?;
        }
        let drafts = drafts.into_iter().filter(|(target, _)| *target <= number);
        let values = values.into_iter().filter(|old| *old < number);
        let synced = synced.into_iter().filter(|old| is_synced && *old < number);
        let obsolete = drafts
            .map(|(_, path)| path)
            .chain(values.map(|old| self.value(old)))
            .chain(synced.map(|old| self.synced(old)));
        for path in obsolete {
            match fs::remove_file(path) {
                Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
                _ => {}
            }
        }
        Ok(())
    }

    /// Returns the highest number, or 0 before the first write, and the record.
    fn newest(&self) -> io::Result<(u64, Option<Record>)> {
        let mut result = self.try_newest();
        for _ in 1..ATTEMPTS {
            // Windows denies access to a file that is being deleted.
            let may_be_deleted = [ErrorKind::NotFound, ErrorKind::PermissionDenied];
            if !result.as_ref().is_err_and(|error| may_be_deleted.contains(&error.kind())) {
                break;
            }
            result = self.try_newest();
        }
        result
    }

    /// Makes one attempt of [`newest`](Self::newest).
    fn try_newest(&self) -> io::Result<(u64, Option<Record>)> {
        let listing = self.list()?;
        let Some(&number) = listing.values.last() else {
            // Only a cleanup can hide all values from a listing.
            if listing.synced.is_empty() && !self.0.join(WRITTEN).try_exists()? {
                return Ok((0, None));
            }
            let text = format!(
                "{} has lost its value: stop the cluster's processes and delete that directory, which forgets \
                 what it has recorded",
                self.0.display()
            );
            return Err(io::Error::new(ErrorKind::NotFound, text));
        };
        // Values are deleted in ascending order. If this one still exists, the listing has missed no newer one that
        // existed when it began.
        let Some(value) = Value::read(&self.value(number))? else {
            return Ok((number, self.last_synced(number, &listing)?));
        };
        // The draft exists until the value is on the disk. Its writer may be suspended or dead, and the caller must not
        // rely on a value that a power cut can undo.
        if value.must_last && self.draft(&value).try_exists()? {
            self.make_durable(number)?;
        }
        Ok((number, Some(Record::new(value.version, value.text))))
    }

    /// Returns the record that replaces the value `torn`, which a power cut has left incomplete.
    fn last_synced(&self, torn: u64, listing: &Listing) -> io::Result<Option<Record>> {
        let Some(&number) = listing.synced.iter().max() else { return Ok(None) };
        let path = self.synced(number);
        let value = Value::read(&path)?.ok_or_else(|| invalid(&path, "is damaged"))?;
        let mut record = Record::new(format!("{torn}-{}", value.version), value.text);
        // Something else than a power cut may have damaged the file, while its writer still relies on it.
        record.may_be_stale = true;
        Ok(Some(record))
    }

    /// Lists the files of the record by their kind. A missing directory has none.
    fn list(&self) -> io::Result<Listing> {
        let mut listing = Listing::default();
        let entries = match fs::read_dir(&self.0) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(listing),
            entries => entries?,
        };
        for entry in entries {
            let name = entry?.file_name().to_string_lossy().into_owned();
            let (digits, rest) = name.split_at(name.find(['-', '.']).unwrap_or(name.len()));
            match (digits.parse(), rest) {
                (Ok(number), "") => listing.values.push(number),
                (Ok(number), ".synced") => listing.synced.push(number),
                (Ok(number), _) if rest.ends_with(".new") => {
                    listing.drafts.push((number, self.0.join(&name)));
                }
                _ => {}
            }
        }
        listing.values.sort_unstable();
        Ok(listing)
    }

    fn value(&self, number: u64) -> PathBuf {
        self.0.join(number.to_string())
    }

    fn synced(&self, number: u64) -> PathBuf {
        self.0.join(format!("{number}.synced"))
    }

    fn draft(&self, value: &Value) -> PathBuf {
        self.0.join(format!("{}.new", value.version))
    }
}

fn invalid(path: &Path, what: &str) -> io::Error {
    io::Error::new(ErrorKind::InvalidData, format!("{} {what}", path.display()))
}
