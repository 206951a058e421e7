//! The stores of the clusters with the name `seafoam`. Up to 0.7.0, a cluster needed no name, and its keys selected its
//! store. Those clusters now all have that name, so their keys still tell their stores apart.
//!
//! The record `keys` of the root has a line for each key: its digest, and the name of its store.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::Path;

use seafoam_proto::secure::{Key, KeyList};

use super::place::store_of_name;
use super::record::RecordFiles;
use crate::Settings;

/// The name of a store that keys have selected is this text and the digest of its first key.
pub(super) const KEY_STORE_PREFIX: &str = "store-key-";

pub(super) fn has_default_name(settings: &Settings) -> bool {
    settings.cluster_name == "seafoam"
}

/// Returns the name of a cluster's store in a root. The store need not exist.
///
/// # Errors
/// The root cannot be read, or has stores of which none is known to be the right one.
pub(super) fn select_store(root: &Path, settings: &Settings) -> io::Result<String> {
    let named = store_of_name(&settings.cluster_name);
    if !has_default_name(settings) {
        return Ok(named);
    }
    let text = files(root).read()?.map(|record| record.value).unwrap_or_default();
    let stores = parse(root, &text);
    let digests: Vec<_> = settings.keys.0.iter().map(digest).collect();
    let known = digests.iter().filter_map(|digest| stores.get(&**digest).copied());
    if let Some(store) = sole_store(known)? {
        return Ok(store.to_owned());
    }
    if let Some(own) = digests.first().map(|digest| format!("{KEY_STORE_PREFIX}{digest}"))
        && (!settings.is_given("cluster_name") || root.join(&own).try_exists()?)
    {
        return Ok(own);
    }
    if root.join(&named).try_exists()? {
        return Ok(named);
    }
    // The keys were replaced, or a variable with them is missing. A new store would forget the claims.
    let names = fs::read_dir(root).into_iter().flatten().flatten();
    let mut names = names.map(|entry| entry.file_name().to_string_lossy().into_owned());
    match names.find(|name| name.starts_with(KEY_STORE_PREFIX)) {
        Some(other) => Err(io::Error::other(format!(
            "a key has selected the store {other}, and this node lacks that key. Add it to the node's keys for \
             one start, or stop the cluster and rename that store to {named}. If the store belongs to another \
             application, give this one a cluster_name of its own"
        ))),
        None => Ok(named),
    }
}

/// Makes all of these keys lead to a store, so that it stays the same when they are rotated.
pub(super) fn remember(root: &Path, keys: &KeyList, store: &str) -> io::Result<()> {
    let digests: Vec<_> = keys.0.iter().map(digest).collect();
    loop {
        let (version, text) = files(root).read()?.map(|found| (found.version, found.value)).unzip();
        let text = text.unwrap_or_default();
        let stores = parse(root, &text);
        sole_store(
            digests.iter().filter_map(|digest| stores.get(&**digest).copied()).chain([store]),
        )?;
        let new = digests.iter().filter(|digest| !stores.contains_key(&***digest));
        let new: String = new.map(|digest| format!("{digest} {store}\n")).collect();
        if new.is_empty() || files(root).write(version.as_deref(), &(text + &new), true)?.is_some()
        {
            return Ok(());
        }
    }
}

fn sole_store<'a>(mut stores: impl Iterator<Item = &'a str>) -> io::Result<Option<&'a str>> {
    let Some(store) = stores.next() else { return Ok(None) };
    match stores.find(|other| *other != store) {
        Some(other) => Err(io::Error::other(format!(
            "the keys of this node belong to two clusters, whose stores are {store} and {other}: \
             remove the key of the other cluster"
        ))),
        None => Ok(Some(store)),
    }
}

fn files(root: &Path) -> RecordFiles {
    RecordFiles(root.join("keys"))
}

/// Returns the store of each digest, unless that store was deleted or renamed.
fn parse<'a>(root: &Path, text: &'a str) -> BTreeMap<&'a str, &'a str> {
    let lines = text.lines().filter_map(|line| line.split_once(' '));
    lines.filter(|(_, store)| root.join(store).try_exists().unwrap_or(true)).collect()
}

fn digest(key: &Key) -> String {
    let secret = key.derive("seafoam store name 1");
    secret.iter().take(16).map(|byte| format!("{byte:02x}")).collect()
}
