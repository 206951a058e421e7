//! Storage of the voter list in `state_dir`, if it was changed at run time.
//!
//! The file takes precedence over the configured list. If it is damaged, the node does not start.

use std::io;

use seafoam_proto::LocalNode;
use seafoam_proto::election::ListFile;

use super::state::StateDir;
use crate::api::rules::check_own_lighthouse;
use crate::log::logged;
use crate::{Error, Result, Settings};

pub(super) const NAME: &str = "list";

impl StateDir {
    /// Replaces the file of the list. When this returns, the file survives a crash.
    pub(super) fn save_list(&self, file: &ListFile) -> io::Result<()> {
        self.replace_durably(NAME, &file.render(self.cluster()))
    }
}

/// Reads the voter list from `state_dir`. If it was changed at run time, it replaces the
/// configured one.
///
/// # Errors
/// `invalid_config` if the file is damaged. With the configured list, this node could vote in a
/// cluster that uses another one.
pub(super) fn kept_list(
    settings: &mut Settings,
    dir: Option<&StateDir>,
) -> Result<Option<ListFile>> {
    let Some(dir) = dir else { return Ok(None) };
    let Some(file) = read(dir)? else { return Ok(None) };
    let configured = settings.lighthouse_entries();
    // A cluster without a list, or with one leader for each datacenter, cannot change it at run
    // time.
    if configured.is_empty() || settings.fallback || file.version == 0 {
        return Ok(Some(file));
    }
    file.apply(settings);
    if settings.lighthouse_entries() != configured {
        logged!(
            Info,
            "{}: the list of lighthouses was changed {} times at run time: {} applies instead of the \
             configured one",
            dir.path().join(NAME).display(),
            file.version,
            file.list
        );
    }
    Ok(Some(file))
}

/// Reads the file, if it exists. Fails as [`kept_list`] does.
pub(super) fn read(dir: &StateDir) -> Result<Option<ListFile>> {
    let path = dir.path().join(NAME);
    match dir.read(NAME) {
        Ok(text) => {
            ListFile::parse(&text, dir.cluster()).map(Some).map_err(|why| refused(&path, &why))
        }
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(refused(&path, &error)),
    }
}

/// Checks `is_lighthouse` against the configured list. If the list was changed at run time, the
/// flag is cleared instead, because only the list applies.
///
/// # Errors
/// `invalid_config` if they disagree.
pub(super) fn check_own(
    settings: &mut Settings,
    me: &LocalNode,
    flag_is_given: bool,
    list: Option<&ListFile>,
) -> Result<()> {
    if list.is_some_and(|list| list.version > 0) {
        settings.is_lighthouse = false;
        return Ok(());
    }
    check_own_lighthouse(settings, (&me.name, me.address), flag_is_given)
}

fn refused(path: &std::path::Path, why: &dyn std::fmt::Display) -> Error {
    let text = format!(
        "{}: {why}: the list of lighthouses was changed while this node ran, and the current one is \
         unknown; restore the file, or delete it and set lighthouses to the current list",
        path.display()
    );
    Error::invalid(text)
}
