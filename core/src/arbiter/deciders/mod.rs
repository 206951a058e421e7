//! Who decides a cluster on this machine.
//!
//! cron, sudo and systemd each start a process with other variables. If a missing variable selected another store, a
//! script would get the locks and claims of its service. So each node records its decider. A node whose settings name
//! none follows that record if it has exactly one directory, and otherwise fails. A node that names its own only adds to it.

mod record;
mod running;

use std::io;
use std::path::{Path, PathBuf};

use crate::log::logged;
pub(crate) use record::Decider;
use record::{Entry, Record, patterns};
pub(crate) use running::{Announcement, named_decider, reject_other_deciders};

/// Returns whether a directory has data of a subject. A missing directory has none.
type HasData = dyn Fn(&Path) -> io::Result<bool> + Send;

/// What a decider decides: a cluster, or the votes of one voter. All of its functions block.
pub(crate) struct Subject {
    /// Identifies the subject in the record. It is valid as the name of a file, and has no dot.
    pub(crate) id: String,
    /// Names the subject in messages, such as `the cluster "shop"`.
    pub(crate) title: String,
    /// The setting that names a directory for the subject, with its variable.
    pub(crate) setting: &'static str,
    pub(crate) has_data: Box<HasData>,
}

impl Subject {
    /// Returns the directory that has the subject's data, for a node that names none, or `None` if the subject is new on this
    /// machine. `usual` are the directories that such a node uses by default. `binds` returns whether a decider
    /// concerns the node.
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
        self.reject(&entries, "", |decider| decider.directory().is_none())?;

        let found = self.sole_directory(&entries, usual)?;
        match &found {
            // Other users cannot stop a subject whose directory is recorded.
            Some(path) if entries.iter().any(|entry| is_in(entry, path)) => return Ok(found),
            Some(_) => {}
            // The node would begin with an empty directory, so any trace of earlier data stops it.
            None => {
                // Its volume may not be mounted yet. A usual directory is the node's own choice anyway.
                let is_lost =
                    |it: &Decider| matches!(it, Decider::Directory(path) if !usual.contains(path));
                self.reject(&entries, ", in which its data is missing now,", is_lost)?;
                let is_kept = |it: &Decider| matches!(it, Decider::Temporary(path) if self.may_have_data(path));
                self.reject(&entries, "", is_kept)?;
            }
        }
        let mut of_others = record.of_other_users(&self.id);
        of_others.retain(|entry| binds(&entry.decider));
        self.reject_other_users(&of_others).map(|()| found)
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
            match (self.has_data)(path) {
                Ok(has_data) => found.extend(has_data.then_some(path)),
                Err(error) => {
                    let defect = format!(", which this process cannot read ({error}),");
                    self.reject(entries, &defect, |decider| *decider == entry.decider)?;
                }
            }
        }
        // Releases before 0.8.0 have recorded nothing. A service can have a home that it may not enter.
        found.extend(usual.iter().filter(|path| (self.has_data)(path).unwrap_or(false)));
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

    fn may_have_data(&self, directory: &Path) -> bool {
        (self.has_data)(directory).unwrap_or(true)
    }

    /// Fails if an entry has a decider that a node cannot follow. `defect` is empty, or a clause about its directory.
    fn reject(
        &self,
        entries: &[Entry],
        defect: &str,
        is_obstacle: impl Fn(&Decider) -> bool,
    ) -> Result<(), String> {
        let obstacles: Vec<_> =
            entries.iter().filter(|entry| is_obstacle(&entry.decider)).collect();
        let Some(Entry { decider, .. }) = obstacles.first() else { return Ok(()) };
        Err(format!(
            "{} has used {decider}{defect} on this machine, but the settings of this process do not name that, so \
             it could repeat work or get a lock that is held. Give it the settings of the other processes, such \
             as {}. If that use has ended, delete {}",
            self.title,
            self.setting_for(decider),
            patterns(obstacles.iter().copied())
        ))
    }

    fn reject_other_users(&self, entries: &[Entry]) -> Result<(), String> {
        let Some(Entry { decider, file }) = entries.first() else { return Ok(()) };
        let remedy = match decider.directory() {
            Some(_) => format!("Run it as the owner of {}", file.display()),
            None => format!("Give it the same {}", self.setting_for(decider)),
        };
        Err(format!(
            "another user has run {} on this machine, so this process could repeat work or get a lock that is \
             held. {remedy}. If the two are unrelated, choose another cluster_name. If that use has ended, set \
             {} to a directory of your own, or let that user delete {}",
            self.title,
            self.setting,
            patterns(entries)
        ))
    }

    const fn setting_for(&self, decider: &Decider) -> &'static str {
        match decider {
            Decider::Voters => "lighthouses (SEAFOAM_LIGHTHOUSES)",
            Decider::Arbiter | Decider::Directory(_) | Decider::Temporary(_) | Decider::Unknown => {
                self.setting
            }
        }
    }

    /// Adds a decider to the record, and warns if the subject has had another. A node does not depend on this, because its
    /// file systems can be read-only.
    pub(crate) fn record(&self, decider: &Decider) {
        let record = Record::open();
        let entries = record.entries(&self.id).unwrap_or_default();
        if let Err(error) = record.add(&self.id, decider, &entries) {
            logged!(Debug, "cannot record who decides {}: {error}", self.title);
            return;
        }
        let is_known = |entry: &Entry| match decider.directory() {
            Some(own) => is_in(entry, own),
            None => entry.decider == *decider,
        };
        if matches!(decider, Decider::Temporary(_)) || entries.iter().any(is_known) {
            return;
        }
        let counts = |entry: &&Entry| match &entry.decider {
            Decider::Directory(path) => self.may_have_data(path),
            Decider::Temporary(_) => false,
            Decider::Arbiter | Decider::Voters | Decider::Unknown => true,
        };
        // Several users can share an arbiter or voters, but no directory.
        let is_foreign = |entry: &Entry| decider.directory().is_some() || entry.decider != *decider;
        let earlier = match entries.iter().find(counts) {
            Some(entry) => entry.decider.to_string(),
            None if record.of_other_users(&self.id).iter().any(is_foreign) => {
                "the decider of another user".to_owned()
            }
            None => return,
        };
        logged!(
            Warn,
            "{} has used {earlier} on this machine, but this node uses {decider}, which has its own locks, \
             tasks and claims. From now on, a process that names neither can be rejected",
            self.title
        );
    }

    /// Warns if a recorded directory has no data. Call this before a node begins anew there.
    pub(crate) fn warn_if_lost(&self, directory: &Path) {
        // The record is read first, because a concurrent node adds its entry after its data.
        let entries = Record::open().entries(&self.id).unwrap_or_default();
        let is_recorded =
            entries.iter().any(|it| it.decider == Decider::Directory(directory.to_owned()));
        if is_recorded && !self.may_have_data(directory) {
            logged!(
                Warn,
                "{} has had data in {}, which is missing now, so it begins without its tasks and claims: \
                 unless you have deleted that data, stop this process and mount its volume",
                self.title,
                directory.display()
            );
        }
    }
}

fn is_in(entry: &Entry, directory: &Path) -> bool {
    entry.decider.directory().is_some_and(|recorded| is_same_directory(recorded, directory))
}

fn is_same_directory(one: &Path, other: &Path) -> bool {
    one == other
        || one.canonicalize().is_ok_and(|one| other.canonicalize().is_ok_and(|it| it == one))
}
