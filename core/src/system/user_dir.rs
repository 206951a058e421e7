//! The directory in which the user's processes keep what must outlast them.

use std::io;
use std::path::{Path, PathBuf};

use seafoam_os::disk::{self, Medium};
use seafoam_os::{create_private_folder, sync_folder};

/// Returns the user's directory, such as `~/.local/state/seafoam`, and creates it if it is missing. Blocks.
///
/// # Errors
/// Why the user has no directory that lasts, as a clause with the path.
pub(crate) fn lasting() -> Result<PathBuf, String> {
    let mut why = None;
    for path in places() {
        // With sudo, the environment can name the home of another user. No other defect leads to the next place: the
        // user's processes would then change their directory when the defect ends.
        match check_owner(&path) {
            Ok(()) => return check_lasts(&path).map(|()| path),
            Err(foreign) => why = why.or(Some(foreign)),
        }
    }
    Err(why.unwrap_or_else(|| "the user has no home directory".to_owned()))
}

/// Returns the places that [`lasting`] can select with this environment, or with fewer variables.
fn places() -> impl Iterator<Item = PathBuf> {
    disk::state_homes().map(|home| home.join("seafoam"))
}

/// Returns those [`places`] in which earlier processes of this user may have stored data. Blocks.
pub(crate) fn usable_places() -> Vec<PathBuf> {
    places().filter(|path| is_usable(path)).collect()
}

/// Returns whether a path belongs to this user and this machine. Blocks.
pub(crate) fn is_usable(path: &Path) -> bool {
    check_owner(path).is_ok() && medium(path).is_ok_and(|medium| medium != Medium::Network)
}

fn check_lasts(path: &Path) -> Result<(), String> {
    let defect = match medium(path)? {
        Medium::Disk => return create(path),
        Medium::RootDisk if !super::container::is_inside() || is_in_scratch_home(path) => {
            return create(path);
        }
        Medium::Memory => "is in memory",
        Medium::Container | Medium::RootDisk => "is on the container's own file system",
        Medium::Host => "is on the host of this sandbox or virtual machine",
        Medium::Network => "is on a network file system",
    };
    Err(format!("{} {defect}", path.display()))
}

/// Returns whether the user's directory is in a home or `XDG_STATE_HOME` that was made inside the temporary directory,
/// as tests do. Its maker has chosen its lifetime. `/tmp` itself does not count, because many images use it as the home.
fn is_in_scratch_home(path: &Path) -> bool {
    let depth = if path.ends_with(".local/state/seafoam") { 3 } else { 1 };
    path.ancestors().nth(depth + 1).is_some_and(is_temporary)
}

/// Returns whether a path is a temporary directory, or inside one.
pub(crate) fn is_temporary(path: &Path) -> bool {
    // On macOS, the temporary directory is behind a link, and test frameworks pass on either form.
    let named = std::env::temp_dir();
    let resolved = named.canonicalize().ok();
    ["/tmp".into(), "/var/tmp".into(), named]
        .into_iter()
        .chain(resolved)
        .any(|it| path.starts_with(it))
}

/// Returns the path itself if it exists, and otherwise the directory in which it would be created.
fn nearest_existing(path: &Path) -> &Path {
    path.ancestors().find(|ancestor| ancestor.exists()).unwrap_or(Path::new("."))
}

/// Returns the medium on which a directory is, or would be created.
pub(crate) fn medium(path: &Path) -> Result<Medium, String> {
    disk::medium(nearest_existing(path)).map_err(|error| format!("{}: {error}", path.display()))
}

/// Fails if a directory belongs to another user than root, or would be created in one that does. That user could not
/// open the files of this process.
pub(crate) fn check_owner(path: &Path) -> Result<(), String> {
    let existing = nearest_existing(path);
    match disk::other_owner(existing) {
        Ok(None) => Ok(()),
        Ok(Some(user)) => Err(format!("{} belongs to another user ({user})", existing.display())),
        Err(error) => Err(format!("{}: {error}", existing.display())),
    }
}

/// Creates a private directory and its missing parents so that they survive a power cut, and checks that it is writable.
pub(crate) fn create(path: &Path) -> Result<(), String> {
    let create = || {
        let missing: Vec<_> = path.ancestors().take_while(|ancestor| !ancestor.exists()).collect();
        create_private_folder(path)?;
        for parent in missing.into_iter().filter_map(Path::parent) {
            match sync_folder(&Path::new(".").join(parent)) {
                // Opening a directory requires read permission, which may be missing.
                Err(error) if error.kind() != io::ErrorKind::PermissionDenied => return Err(error),
                _ => {}
            }
        }
        disk::check_writable(path)
    };
    create().map_err(|error| format!("{} is not writable: {error}", path.display()))
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use super::*;

    #[test]
    fn only_a_home_below_the_temporary_directory_is_a_scratch_home() {
        for (path, is_scratch) in [
            ("/tmp/test-1/seafoam", true),
            ("/tmp/test-1/.local/state/seafoam", true),
            ("/tmp/seafoam", false),
            ("/tmp/.local/state/seafoam", false),
            ("/var/lib/app/.local/state/seafoam", false),
        ] {
            assert_eq!(is_in_scratch_home(Path::new(path)), is_scratch, "{path}");
        }
    }
}
