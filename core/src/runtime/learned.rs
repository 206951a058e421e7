//! Storage of learned voters in `state_dir`, so that absent ones still count after a restart.

use std::sync::Arc;
use std::time::Duration;

use super::state::{self, StateDir, Stored};
use crate::limits;
use crate::shared::Shared;
use seafoam_proto::wire::is_valid_name;

/// Name and first line of the file. The first line contains the version of the format.
pub(super) const FILE: Stored = Stored { name: "lighthouses", title: "seafoam lighthouses 1" };
/// Interval at which the voters are saved if they have changed.
const SAVE_PAUSE: Duration = Duration::from_secs(1);

/// Returns whether the node learns its voters from other members, which it does unless it has a
/// voter list, `fallback` or an arbiter.
pub(super) fn learns(shared: &Shared) -> bool {
    let settings = shared.settings.read();
    settings.lighthouses.is_empty() && !settings.fallback && settings.arbiter.is_none()
}

/// Returns the voters that an earlier process has saved.
pub(super) fn load(dir: &StateDir) -> Vec<Arc<str>> {
    let name = |line: &str| is_valid_name(line).then(|| Arc::from(line));
    let mut names: Vec<_> = dir.load(FILE, name).unwrap_or_default();
    names.truncate(limits::LIGHTHOUSES);
    names
}

/// Saves the voters whenever they have changed, while the node runs.
pub(super) async fn remember(shared: Arc<Shared>, dir: Arc<StateDir>, loaded: Vec<Arc<str>>) {
    state::remember(dir, FILE, SAVE_PAUSE, loaded, || Some(shared.engine.lock().learned())).await;
}

/// Saves the voters when the node ends.
pub(super) async fn save_at_end(shared: &Shared, dir: &Arc<StateDir>) {
    if !learns(shared) {
        return;
    }
    let names = shared.engine.lock().learned();
    // Runs on the thread that writes, because even checking for the file can take long.
    let save = move |dir: &StateDir| match names.is_empty() && !dir.path().join(FILE.name).exists()
    {
        true => Ok(()),
        false => dir.save(FILE, &names),
    };
    if let Err(error) = Arc::clone(dir).write(save).await {
        state::note_unsaved(dir, FILE, &error);
    }
}
