//! Who decides a cluster on this machine.
//!
//! cron, sudo and systemd each start a process with other variables. If a missing variable selected another store, a
//! script would get the locks and claims of its service. So each node records its decider. A node whose settings name
//! none follows that record if it has exactly one directory, and otherwise fails. A node that names its own only adds to it.

mod record;
mod running;

use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use crate::log::logged;
use crate::system::user_dir;
pub(crate) use record::Decider;
use record::{Entry, Record};
pub(crate) use running::{Announcement, named_decider, reject_other_deciders};

/// What a decider decides: a cluster, or the votes of one voter.
pub(crate) struct Subject {
    /// Identifies the subject in the record. It is valid as the name of a file, and has no dot.
    pub(crate) id: String,
    /// Names the subject in messages, such as `the cluster "shop"`.
    pub(crate) title: String,
    /// The setting that names a directory for the subject, with its variable.
    pub(crate) setting: &'static str,
    /// A directory has data of the subject if a name in it begins with one of these.
    pub(crate) data_names: Vec<String>,
}

impl Subject {
    /// Returns the directory that has the subject's data, for a node that names none, or `None` if the subject is new on this
    /// machine. `usual` are the directories that such a node uses by default. `binds` returns whether a decider
    /// concerns the node. Blocks.
    ///
    /// # Errors
    /// The record names another kind of decider, or no single directory of this user. The text has the remedy.
    pub(crate) fn find_directory(
        &self,
        usual: &[PathBuf],
        binds: impl Fn(&Decider) -> bool,
    ) -> Result<Option<PathBuf>, String> {
        let record = Record::open();
        let unreadable = |error| format!("cannot find out who decides {}: {error}", self.title);
        let mut entries = record.entries(&self.id).map_err(unreadable)?;
        entries.retain(|entry| binds(&entry.decider));
        if let Some(entry) = entries.iter().find(|entry| entry.decider.directory().is_none()) {
            return Err(self.is_decided_by(entry, &entries, ""));
        }
        if let Some(directory) = self.sole_directory(&entries, usual)? {
            return Ok(Some(directory));
        }
        // The node would now begin with an empty directory, so any trace of earlier data stops it.
        for entry in &entries {
            match &entry.decider {
                // A volume may not be mounted yet, or be hidden from this process.
                Decider::Directory(path)
                    if !path.exists() && !usual.contains(path) && !user_dir::is_temporary(path) =>
                {
                    return Err(self.is_decided_by(entry, &entries, ", which is missing"));
                }
                Decider::Temporary(path) if self.has_data(path).unwrap_or(true) => {
                    return Err(self.is_decided_by(entry, &entries, ""));
                }
                Decider::Arbiter
                | Decider::Voters
                | Decider::Directory(_)
                | Decider::Temporary(_)
                | Decider::Unknown => {}
            }
        }
        // Other users can only stop a new subject, and never select its directory.
        match record.of_other_user(&self.id, binds) {
            Some(entry) => Err(self.is_of_other_user(&entry)),
            None => Ok(None),
        }
    }

    /// Returns the recorded or usual directory that has data, and fails if several have.
    fn sole_directory(
        &self,
        entries: &[Entry],
        usual: &[PathBuf],
    ) -> Result<Option<PathBuf>, String> {
        let mut found = Vec::new();
        for entry in entries {
            let Decider::Directory(path) = &entry.decider else { continue };
            let unreadable = |error| format!(", which this process cannot read ({error})");
            if self
                .has_data(path)
                .map_err(|it| self.is_decided_by(entry, entries, &unreadable(it)))?
            {
                found.push(path);
            }
        }
        // Releases before 0.8.0 have recorded nothing. A service can have a home that it may not enter.
        found.extend(usual.iter().filter(|path| self.has_data(path).unwrap_or(false)));
        let Some(first) = found.first() else { return Ok(None) };
        match found.iter().find(|other| !is_same_directory(first, other)) {
            None => Ok(Some(first.to_path_buf())),
            Some(other) => Err(format!(
                "{} has data in both {} and {}, and the settings of this process name neither: set {} to the \
                 right one, or remove its data from the other",
                self.title,
                first.display(),
                other.display(),
                self.setting
            )),
        }
    }

    fn has_data(&self, directory: &Path) -> io::Result<bool> {
        let names = match fs::read_dir(directory) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(false),
            names => names?,
        };
        for name in names {
            let name = name?.file_name();
            if self.data_names.iter().any(|start| name.to_string_lossy().starts_with(start)) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Adds a decider to the record, and warns if it replaces another. A node does not depend on this, because its file
    /// systems can be read-only. Blocks.
    pub(crate) fn record(&self, decider: &Decider) {
        let record = Record::open();
        let entries = record.entries(&self.id).unwrap_or_default();
        if let Err(error) = record.add(&self.id, decider, &entries) {
            logged!(Debug, "cannot record who decides {}: {error}", self.title);
            return;
        }
        let is_known = |entry: &Entry| match (entry.decider.directory(), decider.directory()) {
            (Some(recorded), Some(own)) => is_same_directory(recorded, own),
            _ => entry.decider == *decider,
        };
        if matches!(decider, Decider::Temporary(_)) || entries.iter().any(is_known) {
            return;
        }
        let counts = |entry: &&Entry| match &entry.decider {
            Decider::Directory(path) => self.has_data(path).unwrap_or(true),
            Decider::Temporary(_) => false,
            Decider::Arbiter | Decider::Voters | Decider::Unknown => true,
        };
        if let Some(Entry { decider: earlier, .. }) = entries.iter().find(counts) {
            logged!(
                Warn,
                "{} has used {earlier} on this machine, but the settings of this node name {decider}, \
                 which has its own locks, tasks and claims",
                self.title
            );
        }
    }

    /// Returns the error for an entry that a node cannot follow. `defect` is empty, or a clause about its directory.
    fn is_decided_by(&self, entry: &Entry, all: &[Entry], defect: &str) -> String {
        let copies = all.iter().filter(|other| other.decider == entry.decider);
        let files: Vec<_> = copies.map(|copy| copy.file.display().to_string()).collect();
        format!(
            "{} has used {}{defect} on this machine, but the settings of this process do not name that, so it \
             could repeat work or get a lock that is held. Give it the settings of the other processes, such as \
             {}. If that use has ended, delete {}",
            self.title,
            entry.decider,
            self.setting_for(&entry.decider),
            files.join(" and ")
        )
    }

    fn is_of_other_user(&self, entry: &Entry) -> String {
        format!(
            "another user has run {} on this machine, so this process could repeat work or get a lock that is \
             held. Run it as the owner of {}, or with the settings of that user's processes. If the two are \
             unrelated, choose another cluster_name, or set {} to a directory of your own",
            self.title,
            entry.file.display(),
            self.setting
        )
    }

    const fn setting_for(&self, decider: &Decider) -> &'static str {
        match decider {
            Decider::Voters => "lighthouses (SEAFOAM_LIGHTHOUSES)",
            Decider::Arbiter | Decider::Directory(_) | Decider::Temporary(_) | Decider::Unknown => {
                self.setting
            }
        }
    }
}

fn is_same_directory(one: &Path, other: &Path) -> bool {
    one == other
        || one.canonicalize().is_ok_and(|one| other.canonicalize().is_ok_and(|it| it == one))
}
