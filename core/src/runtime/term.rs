//! Storage of the highest term of a voter in `state_dir` (docs/internals/election.md).

use std::io;

use seafoam_proto::election::{StoredTerm, TermFile};

use super::state::StateDir;
use crate::log::logged;
use crate::{Error, Result, Settings};

pub(super) const NAME: &str = "term";

impl StateDir {
    /// Replaces the file of the term. When this returns, the file survives a crash.
    pub(super) fn save_term(&self, file: &TermFile) -> io::Result<()> {
        self.replace_durably(NAME, &file.render())
    }

    fn load_term(&self) -> Result<StoredTerm, String> {
        let path = self.path().join(NAME);
        match self.read(NAME) {
            Ok(text) => TermFile::parse(&text)
                .map(StoredTerm::Found)
                .map_err(|why| format!("{}: {why}", path.display())),
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                Ok(if self.is_default { StoredTerm::Unused } else { StoredTerm::Missing })
            }
            Err(error) => Err(format!("{}: {error}", path.display())),
        }
    }
}

/// Reads the highest term of this voter from the disk.
///
/// # Errors
/// `invalid_config` if the file is damaged and there are too few other voters that know the
/// term.
pub(super) fn kept_term(
    settings: &Settings,
    name: &str,
    dir: Option<&StateDir>,
) -> Result<StoredTerm> {
    let lighthouses = settings.lighthouse_entries();
    let listed = lighthouses.iter().any(|entry| entry.name == name);
    // Only a listed voter stores terms.
    let Some(dir) = dir.filter(|dir| listed && dir.is_owned()) else {
        return Ok(StoredTerm::NoDisk);
    };
    match dir.load_term() {
        Ok(kept) => Ok(kept),
        Err(why) if lighthouses.len() <= 2 => Err(Error::invalid(format!(
            "{why}: with fewer than 3 lighthouses, no other one can report the highest term; restore the \
                 file, or delete it if no store keeps terms of this cluster"
        ))),
        Err(why) => {
            logged!(Error, "{why}: the other lighthouses are asked for the highest term");
            Ok(StoredTerm::Missing)
        }
    }
}
