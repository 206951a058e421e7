//! Finds the directory of a cluster's store. It is inside a *root*, which several clusters can share.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use seafoam_os::disk::{self, Medium};
use seafoam_proto::hash::checksum;
use seafoam_proto::unstable::LEADER_RECORD;

use super::keys::{KEY_STORE_PREFIX, has_default_name};
use super::record::WRITTEN;
use crate::Settings;
use crate::arbiter::deciders::{Decider, Subject, reject_other_deciders};
use crate::system::user_dir;

/// The root that 0.7.0 has created inside `state_dir`, for a user without a directory that lasts.
const ROOT_IN_STATE_DIR: &str = "stores";
/// The file in `state_dir` in which 0.7.0 has noted the root otherwise.
const NOTE_IN_STATE_DIR: &str = "stores-path";

pub(super) struct Root {
    pub(super) path: PathBuf,
    /// Why the user has no directory that lasts, if the root is therefore a temporary one.
    pub(super) why_temporary: Option<String>,
}

impl Root {
    /// Selects the root. Creates it if it is missing, unless the settings name it.
    pub(super) fn select(settings: &Settings) -> Result<Self, String> {
        let lasting = |path| Self { path, why_temporary: None };
        if let Some(path) = named_root(settings)? {
            return Ok(lasting(path));
        }
        let root = match recorded_root(settings)?.map_or_else(user_dir::lasting, Ok) {
            Ok(path) => lasting(path),
            Err(why) => Self::temporary(why)?,
        };
        let mut accepted = vec![Decider::Directory(root.path.clone())];
        accepted.extend(root.path.canonicalize().map(Decider::Directory));
        accepted.extend(denies_arbiter(settings).then_some(Decider::Arbiter));
        reject_other_deciders(settings, &accepted).map(|()| root)
    }

    fn temporary(why: String) -> Result<Self, String> {
        match disk::private_temporary_directory("seafoam") {
            Ok(path) => Ok(Self { path, why_temporary: Some(why) }),
            Err(error) => Err(format!(
                "{why}, and no temporary directory can be used ({error}): set arbiter \
                 (SEAFOAM_ARBITER) to a writable directory"
            )),
        }
    }

    /// Checks that this process can keep a store here, and creates the root if it is missing.
    pub(super) fn prepare(&self, settings: &Settings) -> Result<(), String> {
        let path = &*self.path;
        let prepare = || {
            if user_dir::medium(path)? == Medium::Network {
                return Err(format!(
                    "{} is on a network file system: name a directory on a local disk. Several hosts need \
                     voters, PostgreSQL or Kubernetes",
                    path.display()
                ));
            }
            check_owner(path)?;
            // Its volume is missing, or an empty variable has turned `$DATABASE/shop` into this path. Each replica would
            // then decide alone.
            let top = path.ancestors().filter(|it| it.parent().is_some()).last().unwrap_or(path);
            if !settings.is_given("store_dir") && !top.exists() {
                return Err(format!("{} does not exist: mount a volume there", top.display()));
            }
            user_dir::create(path).map_err(|why| {
                format!("{why}: let this process write there, or name another one as arbiter or store_dir")
            })
        };
        prepare().map_err(|why| format!("its directory cannot be used: {why}"))
    }
}

/// Returns whether the node has `arbiter = none`, which states that the arbiter of other processes is not meant.
fn denies_arbiter(settings: &Settings) -> bool {
    settings.is_given("arbiter")
}

/// Returns the root that has the cluster's data, for a node that names none.
fn recorded_root(settings: &Settings) -> Result<Option<PathBuf>, String> {
    let binds = |decider: &Decider| !(denies_arbiter(settings) && *decider == Decider::Arbiter);
    subject(settings).find_directory(&user_dir::usable_places(), binds)
}

/// Adds the root that a node would select to the record of deciders, if it has data of the cluster. Creates no store.
pub(crate) fn record_used_root(settings: &Settings) {
    let root = named_root(settings)
        .and_then(|named| named.map_or_else(|| recorded_root(settings), |it| Ok(Some(it))));
    let subject = subject(settings);
    if let Ok(Some(root)) = root
        && (subject.has_data)(&root).unwrap_or(false)
    {
        subject.record(&Decider::of_directory(root));
    }
}

/// Returns a cluster as the subject of the record of deciders.
pub(crate) fn subject(settings: &Settings) -> Subject {
    let id = store_of_name(&settings.cluster_name);
    let (own, may_have_keys) = (id.clone(), has_default_name(settings));
    let has_data = move |root: &Path| {
        for store in list(root)? {
            let name = store.file_name().unwrap_or_default().to_string_lossy();
            if (name == own || (may_have_keys && name.starts_with(KEY_STORE_PREFIX)))
                && is_used(&store)?
            {
                return Ok(true);
            }
        }
        Ok(false)
    };
    let title = format!("the cluster {:?}", settings.cluster_name);
    Subject { id, title, setting: "arbiter (SEAFOAM_ARBITER)", has_data: Box::new(has_data) }
}

/// Returns whether a node has joined a store. One that was rejected can have created it, with only the first value of the
/// record `leader`.
fn is_used(store: &Path) -> io::Result<bool> {
    for records in list(store)?.iter().filter(|it| it.is_dir() && !it.ends_with(super::ID)) {
        let has_led = records.join(LEADER_RECORD).join(WRITTEN).try_exists()?;
        if has_led || list(records)?.iter().any(|record| !record.ends_with(LEADER_RECORD)) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns the paths in a directory. A missing one has none.
fn list(directory: &Path) -> io::Result<Vec<PathBuf>> {
    match fs::read_dir(directory) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Vec::new()),
        entries => entries?.map(|entry| entry.map(|entry| entry.path())).collect(),
    }
}

/// Returns the root that the settings name: `store_dir`, or the one that 0.7.0 has chosen for `state_dir`. Blocks.
pub(crate) fn named_root(settings: &Settings) -> Result<Option<PathBuf>, String> {
    let (None, Some(state_dir)) = (&settings.store_dir, &settings.state_dir) else {
        return Ok(settings.store_dir.as_ref().map(PathBuf::from));
    };
    let failed = |error: io::Error| format!("state_dir = {state_dir:?}: {error}");
    let inside = Path::new(state_dir).join(ROOT_IN_STATE_DIR);
    if inside.try_exists().map_err(failed)? {
        return Ok(Some(inside));
    }
    match fs::read_to_string(Path::new(state_dir).join(NOTE_IN_STATE_DIR)) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        path => path.map(|path| Some(path.into())).map_err(failed),
    }
}

/// Fails if this process would create files that the owner of a directory cannot open, as a script under sudo would.
pub(super) fn check_owner(path: &Path) -> Result<(), String> {
    user_dir::check_owner(path).map_err(|why| {
        format!("{why}: run all processes of the cluster as that user, or change its owner")
    })
}

/// Returns the name of the store of a named cluster. Its readable part is valid on every file system, and the checksum
/// distinguishes the names that have the same one.
pub(super) fn store_of_name(cluster: &str) -> String {
    let plain = |char: char| if char.is_ascii_alphanumeric() { char } else { '-' };
    let readable: String = cluster.chars().take(40).map(plain).collect();
    format!("store-{}-{:016x}", readable.to_ascii_lowercase(), checksum(cluster.as_bytes()))
}
