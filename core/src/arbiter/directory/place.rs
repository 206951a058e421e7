//! Finds the directory of a cluster's store. It is inside a *root*, which several clusters can share.

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};

use seafoam_os::disk::{self, Medium};
use seafoam_proto::hash::checksum;
use seafoam_proto::secure::{Key, KeyList};

use super::record::RecordFiles;
use crate::Settings;
use crate::system::user_dir;

/// The root inside `state_dir`, for a user without a directory that lasts.
const OWN_ROOT: &str = "stores";
/// The file in `state_dir` that has the path of the user's directory, once the node has used that.
const USED_ROOT: &str = "stores-path";

pub(super) struct Root {
    pub(super) path: PathBuf,
    /// Why the root is a temporary directory, if it is one.
    pub(super) why_temporary: Option<String>,
}

impl Root {
    /// Selects the root, and creates it if it is missing. `user_dir` is [`user_dir::lasting`].
    pub(super) fn open(
        settings: &Settings,
        user_dir: impl FnOnce() -> Result<PathBuf, String>,
    ) -> Result<Self, String> {
        let lasting = |path| Self { path, why_temporary: None };
        if let Some(path) = &settings.store_dir {
            let named = open_named(Path::new(path)).map(lasting);
            return named.map_err(|why| format!("store_dir cannot be used: {why}"));
        }
        if let Some(state_dir) = &settings.state_dir {
            return open_for_state_dir(Path::new(state_dir), user_dir).map(lasting);
        }
        user_dir().map(lasting).or_else(|why| match disk::private_temporary_directory("seafoam") {
            Ok(path) => Ok(Self { path, why_temporary: Some(why) }),
            Err(error) => Err(format!(
                "{why}, and no temporary directory can be used ({error}): set store_dir to a \
                 writable directory"
            )),
        })
    }
}

fn open_named(path: &Path) -> Result<PathBuf, String> {
    if user_dir::medium(path)? == Medium::Network {
        return Err(format!(
            "{} is on a network file system: name a directory on a local disk. Several hosts need \
             voters or an arbiter",
            path.display()
        ));
    }
    check_owner(path)?;
    user_dir::create(path).map(|()| path.to_owned())
}

/// Fails if this process would create files that the owner of a directory cannot open, as a script under sudo would.
pub(super) fn check_owner(path: &Path) -> Result<(), String> {
    user_dir::check_owner(path).map_err(|why| {
        format!("{why}: run all processes of the cluster as that user, or change its owner")
    })
}

/// Returns the root of a node with a `state_dir`. The first choice is final, because another root lacks the claims.
fn open_for_state_dir(
    state_dir: &Path,
    user_dir: impl FnOnce() -> Result<PathBuf, String>,
) -> Result<PathBuf, String> {
    let (own, note) = (state_dir.join(OWN_ROOT), state_dir.join(USED_ROOT));
    let failed = |error: io::Error| format!("state_dir = {:?}: {error}", state_dir.display());
    if own.try_exists().map_err(failed)? {
        return Ok(own);
    }
    let used = match fs::read_to_string(&note) {
        Err(error) if error.kind() == ErrorKind::NotFound => None,
        text => Some(text.map_err(failed)?),
    };
    match (used, user_dir()) {
        (None, Ok(path)) => write_note(&note, &path).map(|()| path).map_err(failed),
        (None, Err(_)) => user_dir::create(&own).map(|()| own),
        (Some(used), Ok(path)) if used == path.to_string_lossy() => Ok(path),
        (Some(used), found) => Err(format!(
            "the claims and tasks of this node are in {used}, but {}: set store_dir to the \
             directory that has them, or delete {} to forget them",
            found.map_or_else(
                |why| why,
                |path| format!("the user's directory is {}", path.display())
            ),
            note.display()
        )),
    }
}

/// Selects the root inside `state_dir` for all its users, unless one of them has selected the user's directory.
pub(crate) fn prefer_root_in(state_dir: &Path) -> Result<(), String> {
    let failed = |error: io::Error| format!("state_dir = {:?}: {error}", state_dir.display());
    if state_dir.join(USED_ROOT).try_exists().map_err(failed)? {
        return Ok(());
    }
    user_dir::create(&state_dir.join(OWN_ROOT))
}

/// Concurrent calls of `seafoam once` can share a `state_dir`, so each process has its own draft.
fn write_note(note: &Path, root: &Path) -> io::Result<()> {
    let draft = note.with_extension(std::process::id().to_string());
    let _ = fs::remove_file(&draft); // a killed process may have left it
    let mut file = disk::create_file(&draft)?;
    file.write_all(root.to_string_lossy().as_bytes())?;
    file.sync_all()?;
    drop(file);
    seafoam_os::replace_file(&draft, note)?;
    disk::sync_names(note)
}

/// Returns whether the keys identify the cluster, because it has the default name.
pub(super) fn is_identified_by_keys(settings: &Settings) -> bool {
    settings.cluster_name == "seafoam" && !settings.keys.0.is_empty()
}

/// Returns the name of the store of a named cluster. Its readable part is valid on every file system, and the checksum
/// distinguishes the names that have the same one.
pub(super) fn store_of_name(cluster: &str) -> String {
    let plain = |char: char| if char.is_ascii_alphanumeric() { char } else { '-' };
    let readable: String = cluster.chars().take(40).map(plain).collect();
    format!("store-{}-{:016x}", readable.to_ascii_lowercase(), checksum(cluster.as_bytes()))
}

/// Returns the name of the store that this node has already (`own`), or one of its keys, or else `unless_known`, or else a new
/// one. All of the keys lead to that store from now on, so it stays the same when they are rotated.
///
/// The record `keys` of the root has a line for each key: its digest, and the name of its store.
pub(super) fn store_of_keys(
    root: &Path,
    keys: &KeyList,
    own: Option<&str>,
    unless_known: Option<&str>,
) -> io::Result<String> {
    let digest = |key: &Key| -> String {
        let secret = key.derive("seafoam store name 1");
        secret.iter().take(16).map(|byte| format!("{byte:02x}")).collect()
    };
    let digests: Vec<_> = keys.0.iter().map(digest).collect();
    let files = RecordFiles(root.join("keys"));
    loop {
        let (version, mut text) = files.read()?.map(|found| (found.version, found.value)).unzip();
        let stores: BTreeMap<_, _> =
            text.iter().flat_map(|text| text.lines()).filter_map(|it| it.split_once(' ')).collect();
        let known = digests.iter().filter_map(|digest| stores.get(&**digest).copied());
        let mut names = own.into_iter().chain(known);
        let store = match (names.next().or(unless_known), digests.first()) {
            (Some(name), _) => name.to_owned(),
            (None, Some(digest)) => format!("store-key-{digest}"),
            (None, None) => return Err(io::Error::other("the node has no key")),
        };
        if let Some(other) = names.find(|name| *name != store) {
            return Err(io::Error::other(format!(
                "the keys of this node belong to two clusters, whose stores are {store} and {other}: \
                 remove the key of the other cluster"
            )));
        }
        let new = digests.iter().filter(|digest| !stores.contains_key(&***digest));
        let new: String = new.map(|digest| format!("{digest} {store}\n")).collect();
        let text = text.get_or_insert_default();
        text.push_str(&new);
        if new.is_empty() || files.write(version.as_deref(), text, true)?.is_some() {
            return Ok(store);
        }
    }
}
