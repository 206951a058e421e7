//! The directory of a voter without a `state_dir`: one in the user's directory, or in `store_dir`.
//!
//! During an overlapping restart, the old process still has the directory. The new one starts without it, does not
//! vote, and takes it over when the old one has exited.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use seafoam_proto::election::{ListFile, StoredTerm};
use seafoam_proto::hash::checksum;
use tokio::time::{Instant, sleep};

use super::state::StateDir;
use super::{claims, list, spawn, term};
use crate::log::logged;
use crate::shared::Shared;
use crate::system::executor::waiting_for_disk;
use crate::system::user_dir;
use crate::{Error, Result, Settings};

/// Interval between two attempts to lock a directory that another process has.
const RETRY: Duration = Duration::from_millis(50);
/// Time after which that wait is logged as a warning.
const PATIENCE: Duration = Duration::from_secs(15);

/// Returns whether the node with this name is a voter of its configured list.
pub(super) fn is_voter(settings: &Settings, name: &str) -> bool {
    !settings.fallback && settings.lighthouse_entries().iter().any(|entry| entry.name == name)
}

/// Opens the directory of a voter, and locks it unless another process has it. Returns `None` if the user has no
/// directory that lasts. Waits for the disk.
///
/// # Errors
/// `invalid_config` if `store_dir` or the voter's directory cannot be used.
pub(super) fn open(settings: &Settings, name: &str) -> Result<Option<StateDir>> {
    let root = match &settings.store_dir {
        Some(path) => {
            user_dir::check_owner(Path::new(path))
                .map_err(|why| Error::invalid(format!("store_dir cannot be used: {why}")))?;
            PathBuf::from(path)
        }
        None => match user_dir::lasting() {
            Ok(path) => path,
            Err(why) => {
                logged!(
                    Info,
                    "{name}: {why}, so this voter stores no claims, tasks, locks or maps: they need \
                     a state_dir"
                );
                return Ok(None);
            }
        },
    };
    StateDir::open_default(root.join(directory_name(settings, name)), &settings.cluster_name)
        .map(Some)
}

/// Returns a name that is valid on every file system, and does not depend on the other voters, which can change.
fn directory_name(settings: &Settings, name: &str) -> String {
    let cluster = &settings.cluster_name;
    // Unrelated clusters have the default name, and often the same names for their voters.
    let entry = settings.lighthouse_entries().into_iter().find(|entry| entry.name == name);
    let address =
        entry.filter(|_| cluster == "seafoam").map(|entry| entry.host).unwrap_or_default();
    let readable = |text: &str| -> String {
        let plain = |char: char| if char.is_ascii_alphanumeric() { char } else { '-' };
        text.chars().take(40).map(plain).collect::<String>().to_ascii_lowercase()
    };
    let sum =
        checksum(format!("{}:{cluster}{}:{name}{address}", cluster.len(), name.len()).as_bytes());
    format!("voter-{}-{}-{sum:016x}", readable(cluster), readable(name))
}

/// Keeps the node from voting until it has its directory. `list` is what it has read there at its start. Call this
/// before any other task starts.
pub(super) fn take_over(shared: &Arc<Shared>, dir: Arc<StateDir>, list: Option<ListFile>) {
    let reason = format!(
        "another process with the name of this voter has its directory {}",
        dir.path().display()
    );
    shared.feed(|engine, now| engine.set_disk_doubt(now, Some(reason.as_str().into())));
    let task_shared = Arc::clone(shared);
    spawn(shared, async move {
        let shared = task_shared;
        let _no_writes = dir.turn().await;
        wait_for_lock(&dir, &reason).await;
        if let Err(error) = restore(&shared, &dir, list).await {
            shared.waiters.schedule_close(shared.now(), error);
            shared.wake.notify_one();
        }
    });
}

async fn wait_for_lock(dir: &Arc<StateDir>, reason: &str) {
    let mut warns_at = Some(Instant::now() + PATIENCE);
    loop {
        let locking = Arc::clone(dir);
        // An error is retried too, and the warning then names the directory.
        if waiting_for_disk(move || locking.try_lock()).await.unwrap_or(false) {
            return;
        }
        if warns_at.take_if(|at| *at <= Instant::now()).is_some() {
            logged!(
                Warn,
                "{reason}: this one does not vote until that process has exited. If it belongs to \
                 another cluster, give each cluster its own cluster_name"
            );
        }
        sleep(RETRY).await;
    }
}

/// Passes the files that the other process has left to the engine, and lets it vote.
async fn restore(shared: &Shared, dir: &Arc<StateDir>, list: Option<ListFile>) -> Result<()> {
    let (settings, name) = (shared.settings.read().clone(), shared.local_name());
    let reading = Arc::clone(dir);
    let read = move || -> Result<(StoredTerm, _)> {
        // The engine has started with the earlier list, and would forget one that this voter has accepted since.
        if list::read(&reading)? != list {
            return Err(Error::conflict(
                "the voter list has changed while this process waited for its predecessor: start it again",
            ));
        }
        Ok((term::kept_term(&settings, &name, Some(&reading))?, claims::load(&reading)?))
    };
    let failed = |error: io::Error| Error::busy(error.to_string());
    let (term, (claims, registers)) =
        waiting_for_disk(move || Ok(read())).await.map_err(failed)??;
    dir.allow_writes();
    shared.feed(|engine, now| {
        engine.restore_registers(now, &registers);
        engine.restore_claims(now, &claims);
        engine.restore_terms(now, term);
        engine.set_disk_doubt(now, None);
    });
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Config;

    fn directory(cluster: &str, name: &str, voters: &str) -> String {
        let mut config = Config::new().without_env().cluster_name(cluster);
        config.set("lighthouses", voters).expect("a list");
        directory_name(&config.resolve().expect("settings"), name)
    }

    #[test]
    fn a_directory_belongs_to_one_voter_of_one_cluster_whatever_the_other_voters_are() {
        let (alone, grown, moved) = ("a=h:1", "a=h:1,b=h:2,A=h:3", "a=h:4");
        for cluster in ["shop", "seafoam"] {
            assert_eq!(directory(cluster, "a", alone), directory(cluster, "a", grown));
            assert_ne!(directory(cluster, "a", grown), directory(cluster, "A", grown));
        }
        assert_ne!(directory("shop", "a", alone), directory("Shop", "a", alone));
        assert_eq!(directory("shop", "a", alone), directory("shop", "a", moved));
        assert_ne!(directory("seafoam", "a", alone), directory("seafoam", "a", moved));
    }
}
