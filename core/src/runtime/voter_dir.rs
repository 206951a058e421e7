//! The directory of a voter without a `state_dir`: one in `store_dir`, or else the one that it has used on this machine,
//! or else one in the user's directory.
//!
//! During an overlapping restart, the old process still has the directory. The new one starts without it, does not
//! vote, and takes it over when the old one has exited.

use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use seafoam_proto::election::{ListFile, StoredTerm};
use seafoam_proto::hash::checksum;
use tokio::time::{Instant, sleep};

use super::state::{LOCK_FILE, StateDir};
use super::{claims, list, spawn, term};
use crate::arbiter::deciders::{Decider, Subject};
use crate::log::logged;
use crate::shared::Shared;
use crate::system::executor::waiting_for_disk;
use crate::system::user_dir;
use crate::{Error, Result, Settings};

const DEFAULT_CLUSTER: &str = "seafoam";
/// The file with the address of the voter that has the directory.
const ENTRY_FILE: &str = "address";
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
/// `invalid_config` if `store_dir` or the voter's directory cannot be used, or if that would forget claims.
pub(super) fn open(settings: &Settings, name: &str) -> Result<Option<StateDir>> {
    let subject = subject(settings, name);
    let Some(path) = select(settings, &subject)? else { return Ok(None) };
    if !path.exists() {
        reject_orphans(settings, path.parent().unwrap_or(&path), &path)?;
        subject.warn_if_lost(&path);
    }
    let dir = StateDir::open_default(path.clone(), &settings.cluster_name)?;
    check_predecessor(&dir, &own_entry(settings, name))?;
    subject.record(&Decider::of_directory(path));
    Ok(Some(dir))
}

fn select(settings: &Settings, subject: &Subject) -> Result<Option<PathBuf>> {
    if let Some(root) = settings.store_dir.as_ref().map(Path::new) {
        user_dir::check_owner(root)
            .map_err(|why| Error::invalid(format!("store_dir cannot be used: {why}")))?;
        return Ok(Some(root.join(&subject.id)));
    }
    let usual: Vec<_> = user_dir::usable_places().iter().map(|it| it.join(&subject.id)).collect();
    if let Some(path) = subject.find_directory(&usual, |_| true).map_err(Error::invalid)? {
        user_dir::check_owner(&path).map_err(Error::invalid)?;
        return Ok(Some(path));
    }
    let root = user_dir::lasting().inspect_err(|why| {
        let title = &subject.title;
        logged!(
            Info,
            "{why}, so {title} stores no claims, tasks, locks or maps: they need a state_dir"
        );
    });
    Ok(root.ok().map(|root| root.join(&subject.id)))
}

/// Returns a voter as the subject of the record of deciders. With an empty directory, it would forget its votes.
fn subject(settings: &Settings, name: &str) -> Subject {
    Subject {
        id: directory_name(settings, name),
        title: format!("the voter {name:?} of the cluster {:?}", settings.cluster_name),
        setting: "state_dir (SEAFOAM_STATE_DIR)",
        has_data: Box::new(|dir| dir.join(LOCK_FILE).try_exists()),
    }
}

/// Records the `state_dir` of a voter, so that it finds that directory without the setting. Waits for the disk.
///
/// # Errors
/// `invalid_config` if the directory is new, but the voter has claims in the one that it used without the setting.
pub(super) fn accept_state_dir(settings: &Settings, name: &str, dir: &StateDir) -> Result<()> {
    reject_new_state_dir(settings, name, dir)?;
    subject(settings, name).record(&Decider::of_directory(dir.path().to_owned()));
    Ok(())
}

fn reject_new_state_dir(settings: &Settings, name: &str, dir: &StateDir) -> Result<()> {
    if dir.path().join(claims::NAME).exists() {
        return Ok(());
    }
    let named = settings.store_dir.iter().map(PathBuf::from);
    let roots = named.chain(seafoam_os::disk::state_homes().map(|home| home.join("seafoam")));
    let mut earlier = roots.map(|root| root.join(directory_name(settings, name)));
    match earlier.find(|path| has_claims(path, settings)) {
        Some(path) => Err(would_forget(&path, dir.path())),
        None => Ok(()),
    }
}

/// Fails if a voter that is no longer in the list has left claims here. That is probably this one under its earlier name
/// or address, and voters that all start empty would grant those claims again.
fn reject_orphans(settings: &Settings, root: &Path, own: &Path) -> Result<()> {
    // With the default name, the other directories can belong to any application. On loopback, they are
    // usually those of earlier test runs, whose voters had other ports.
    if settings.cluster_name == DEFAULT_CLUSTER || settings.listen_ip.is_loopback() {
        return Ok(());
    }
    let entries = settings.lighthouse_entries();
    let listed: Vec<_> =
        entries.iter().map(|entry| directory_name(settings, &entry.name)).collect();
    let prefix = format!("voter-{}-", readable(&settings.cluster_name));
    let names = std::fs::read_dir(root).into_iter().flatten().flatten();
    let names = names.filter_map(|entry| entry.file_name().into_string().ok());
    let unlisted = names.filter(|name| name.starts_with(&prefix) && !listed.contains(name));
    // A voter that still runs hands its claims to this one.
    let is_unused =
        |path: &Path| File::open(path.join(LOCK_FILE)).is_ok_and(|it| it.try_lock().is_ok());
    match unlisted.map(|name| root.join(name)).find(|it| has_claims(it, settings) && is_unused(it))
    {
        Some(path) => Err(would_forget(&path, own)),
        None => Ok(()),
    }
}

/// Returns whether a directory has claims, tasks or locks of this cluster.
fn has_claims(dir: &Path, settings: &Settings) -> bool {
    let Ok((claims, registers)) = claims::read(&dir.join(claims::NAME), &settings.cluster_name)
    else {
        return false; // as the directory of another user
    };
    !claims.rows.is_empty() || !registers.is_empty()
}

fn would_forget(earlier: &Path, new: &Path) -> Error {
    Error::invalid(format!(
        "this voter would start with the empty directory {new}, but {earlier} has claims, tasks or locks of \
         its cluster: stop the voter that has used it, and move its files to {new}. If the other voters have \
         them, or you want to forget them, delete {earlier}",
        new = new.display(),
        earlier = earlier.display()
    ))
}

/// Fails if the process that has the directory is no earlier run of this voter, because its address differs. Each would
/// take the directory at the other's restart, and two clusters would share their claims.
fn check_predecessor(dir: &StateDir, entry: &str) -> Result<()> {
    let path = dir.path().display();
    let stored = dir.read(ENTRY_FILE).ok();
    if !dir.is_owned() {
        return match stored.filter(|stored| stored != entry) {
            Some(other) => Err(Error::invalid(format!(
                "a running voter with the same name and cluster_name, but the address {other}, has the \
                 directory {path}: give each cluster its own cluster_name, or each voter a state_dir"
            ))),
            None => Ok(()),
        };
    }
    if stored.as_deref() == Some(entry) {
        return Ok(());
    }
    dir.replace(ENTRY_FILE, entry)
        .map_err(|error| Error::invalid(format!("{path} cannot be written to: {error}")))
}

/// Returns the address in the voter's own entry of the list.
fn own_entry(settings: &Settings, name: &str) -> String {
    let entry = settings.lighthouse_entries().into_iter().find(|entry| entry.name == name);
    entry.map(|entry| entry.host).unwrap_or_default()
}

/// Returns the beginning of a text, in characters that are valid on every file system.
fn readable(text: &str) -> String {
    let plain = |char: char| if char.is_ascii_alphanumeric() { char } else { '-' };
    text.chars().take(40).map(plain).collect::<String>().to_ascii_lowercase()
}

/// Returns a name that is valid on every file system, and does not depend on the other voters, which can change.
fn directory_name(settings: &Settings, name: &str) -> String {
    let cluster = &settings.cluster_name;
    // Unrelated clusters have the default name, and often the same names for their voters.
    let address =
        if cluster == DEFAULT_CLUSTER { own_entry(settings, name) } else { String::new() };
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
