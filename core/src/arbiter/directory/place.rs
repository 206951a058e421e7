//! Finds the directory of a cluster's store. It is inside a *root*, which several clusters can share.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use seafoam_os::disk::{self, Medium};
use seafoam_proto::hash::checksum;

use super::keys::{KEY_STORE_PREFIX, has_default_name};
use crate::Settings;
use crate::arbiter::deciders::{Decider, Subject, reject_other_deciders};
use crate::system::user_dir;

/// The root that 0.7.0 has created inside `state_dir`, for a user without a directory that lasts.
const ROOT_IN_STATE_DIR: &str = "stores";
/// The file in `state_dir` in which 0.7.0 has noted the root otherwise.
const NOTE_IN_STATE_DIR: &str = "stores-path";

pub(super) struct Root {
    pub(super) path: PathBuf,
    pub(super) origin: Origin,
}

/// How a root was selected.
pub(super) enum Origin {
    Settings,
    /// It is in the record of deciders, or it is the user's directory.
    Machine,
    /// The user has no directory that lasts, for this reason.
    Temporary(String),
}

impl Root {
    /// Selects the root. Creates it if it is missing, unless the settings name it.
    pub(super) fn select(settings: &Settings) -> Result<Self, String> {
        if let Some(path) = named_root(settings)? {
            return Ok(Self { path, origin: Origin::Settings });
        }
        // `arbiter = none` states that the arbiter of other processes is not meant.
        let is_arbiter_denied = settings.is_given("arbiter");
        let binds = |decider: &Decider| !(is_arbiter_denied && *decider == Decider::Arbiter);
        let found = subject(settings).find_directory(&user_dir::usable_places(), binds)?;
        let root = match found.map_or_else(user_dir::lasting, Ok) {
            Ok(path) => Self { path, origin: Origin::Machine },
            Err(why) => Self::temporary(why)?,
        };
        let mut accepted = vec![Decider::Directory(root.path.clone())];
        accepted.extend(root.path.canonicalize().map(Decider::Directory));
        accepted.extend(is_arbiter_denied.then_some(Decider::Arbiter));
        reject_other_deciders(settings, &accepted).map(|()| root)
    }

    fn temporary(why: String) -> Result<Self, String> {
        match disk::private_temporary_directory("seafoam") {
            Ok(path) => Ok(Self { path, origin: Origin::Temporary(why) }),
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
            // An empty variable turns `$DATABASE/shop` into such a path, and each replica would then decide alone.
            let is_at_top = path.parent().is_some_and(|parent| parent.parent().is_none());
            if is_at_top && !settings.is_given("store_dir") && !path.exists() {
                return Err(format!("{} does not exist: mount a volume there", path.display()));
            }
            user_dir::create(path)
        };
        prepare()
            .map_err(|why| format!("the directory of the store (store_dir) cannot be used: {why}"))
    }

    /// Lets the processes that name no directory find this one.
    pub(super) fn record(&self, settings: &Settings) {
        let decider = match self.origin {
            _ if settings.is_inspecting => return,
            Origin::Settings => Decider::named(self.path.clone()),
            Origin::Machine => Decider::Directory(self.path.clone()),
            // It has nothing that outlasts its processes, and those notice each other.
            Origin::Temporary(_) => return,
        };
        subject(settings).record(&decider);
    }
}

/// Returns a cluster as the subject of the record of deciders.
pub(crate) fn subject(settings: &Settings) -> Subject {
    let id = store_of_name(&settings.cluster_name);
    let mut data_names = vec![id.clone()];
    data_names.extend(has_default_name(settings).then(|| KEY_STORE_PREFIX.to_owned()));
    let title = format!("the cluster {:?}", settings.cluster_name);
    Subject { id, title, setting: "arbiter (SEAFOAM_ARBITER)", data_names }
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
