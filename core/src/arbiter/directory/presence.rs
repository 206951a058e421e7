//! Evidence that a process has exited: each node has a file that it keeps locked, and the kernel unlocks it.
//!
//! A missing file is no evidence. The file is empty until a process finds it unlocked, and then gets one byte. Its time
//! of modification thus shows when the exit was noticed, however long the process had run.

use std::cmp::Reverse;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use seafoam_os::{Inherited, disk, inherited};

use crate::system::fork::Home;

/// Number of exits that are remembered. After an older one, the others wait until its leases have expired.
pub(super) const REMEMBERED_EXITS: usize = 64;
/// Age at which a file that never got its final name is deleted. If its process was only suspended, it gets an error.
const DRAFT_LIFETIME: Duration = Duration::from_secs(3600);

/// Lets other processes notice the exit of this one. Dropping it withdraws that evidence, because the process and its
/// work may continue. A process that is exiting must therefore leak it.
#[derive(Debug)]
pub(crate) struct Presence {
    path: PathBuf,
    home: Home,
    /// A forked child closes the file, so that it does not hide the exit of its parent.
    open: Option<(Inherited, File)>,
}

impl Presence {
    pub(super) fn new(directory: &Path, instance: u64, short_id: u32) -> io::Result<Self> {
        disk::create_directory(directory)?;
        let path = directory.join(format!("{instance:016x}-{short_id:08x}"));
        // The file gets its name after its lock, or it would show an exit in between.
        let draft = path.with_extension("new");
        let locked = disk::create_locked(&draft).and_then(|file| {
            let closed_in_child = inherited(&file);
            fs::rename(&draft, &path).map(|()| (closed_in_child, file))
        });
        let open = locked.inspect_err(|_| drop(fs::remove_file(&draft)))?;
        Ok(Self { path, home: Home::here(), open: Some(open) })
    }
}

impl Drop for Presence {
    fn drop(&mut self) {
        let delete = || match fs::remove_file(&self.path) {
            Err(error) => error.kind() == io::ErrorKind::NotFound,
            Ok(()) => true,
        };
        // In a forked child, the file is the parent's, and its descriptor is closed already. A file that cannot be
        // deleted must stay locked until the process exits.
        if !self.home.is_here() || !delete() {
            std::mem::forget(self.open.take());
        }
    }
}

/// Returns the instance and the short id of the nodes whose exits were noticed last, the latest one first. Deletes the
/// files of the others.
pub(super) fn exited(directory: &Path) -> Vec<(u64, u32)> {
    let mut exits = Vec::new();
    for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
        let path = entry.path();
        match entry.file_name().to_str().and_then(node_of) {
            Some(node) => exits.extend(noticed_at(&path).map(|time| (Reverse(time), node, path))),
            None if is_old(&path) => drop(fs::remove_file(path)),
            None => {}
        }
    }
    exits.sort_unstable();
    for (_, _, path) in exits.iter().skip(REMEMBERED_EXITS) {
        let _ = fs::remove_file(path); // the next call tries again
    }
    exits.into_iter().take(REMEMBERED_EXITS).map(|(_, node, _)| node).collect()
}

fn node_of(name: &str) -> Option<(u64, u32)> {
    let (instance, short_id) = name.split_once('-')?;
    Some((u64::from_str_radix(instance, 16).ok()?, u32::from_str_radix(short_id, 16).ok()?))
}

/// Returns when the exit of a file's process was first noticed, or `None` if it is not known to have exited.
fn noticed_at(path: &Path) -> Option<SystemTime> {
    let found = fs::metadata(path).ok()?;
    if found.len() > 0 {
        return found.modified().ok();
    }
    disk::is_abandoned(path).ok()?.then(|| {
        // If this fails, the next call tests the lock again.
        let _ = File::options().write(true).open(path).and_then(|file| file.set_len(1));
        SystemTime::now()
    })
}

fn is_old(path: &Path) -> bool {
    let modified = fs::metadata(path).and_then(|found| found.modified());
    modified.is_ok_and(|time| time.elapsed().is_ok_and(|age| age > DRAFT_LIFETIME))
}
