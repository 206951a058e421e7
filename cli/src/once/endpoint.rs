//! Finds a node that runs on this host, and claims names through it.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use seafoam::api::lighthouses::LighthouseEntry;
use seafoam::limits::CLAIM_FOREVER;
use seafoam::unstable::once_dir;
use seafoam::{Config, Settings};

use crate::client::{Claim, Client, DEFAULT, Endpoints, Request, Target};
use crate::outcome::{Failure, Outcome, UNREACHABLE};

/// File whose presence shows that a node of a larger cluster was found earlier.
const MARKER_FILE: &str = "node-was-found";

/// Returns whether the configuration names a cluster.
pub fn is_configured(config: &Config, settings: &Settings) -> bool {
    config.is_given("cluster_name")
        || !settings.lighthouses.is_empty()
        || !settings.initial_hosts.is_empty()
        || !settings.listen_ip.is_loopback()
}

/// Returns the configured endpoint or the default one, and its token. `None` for port 0.
fn target(settings: &Settings, token_file: Option<&Path>) -> Option<(Endpoints, Target)> {
    let address: Endpoints = settings.admin_address.as_deref().unwrap_or(DEFAULT).parse().ok()?;
    let token_file = token_file.or(settings.admin_token_file.as_deref().map(Path::new));
    Some((address.clone(), Target::new(address, token_file)))
}

/// Returns the client of a running node that belongs to the configured cluster, if there is one.
pub async fn of_cluster(settings: &Settings, token_file: Option<&Path>) -> Outcome<Option<Client>> {
    let Some((_, target)) = target(settings, token_file) else { return Ok(None) };
    let clients = match target.clients().await {
        Err(failure) if failure.exit != UNREACHABLE => return Err(failure),
        clients => clients.unwrap_or_default(),
    };
    for mut client in clients {
        client.use_keys(settings);
        if client.visible_config().await.is_ok_and(|node| is_same_cluster(settings, &node)) {
            return Ok(Some(client));
        }
    }
    Ok(None)
}

/// Returns the client of a running node of any cluster if it listens beyond loopback. Crontabs
/// without configuration rely on such a node to keep their command from running on every host.
///
/// # Errors
/// The node that earlier calls have found is gone, or rejects the token that was given.
pub async fn across_hosts(
    settings: &Settings,
    token_file: Option<&Path>,
) -> Outcome<Option<Client>> {
    let Some((address, target)) = target(settings, token_file) else { return Ok(None) };
    let found = async {
        let mut client = target.clients().await?.swap_remove(0);
        client.use_keys(settings);
        let node = client.visible_config().await?;
        let ip = node.get("listen_ip").and_then(|ip| ip.parse::<IpAddr>().ok());
        Ok::<_, Failure>(ip.is_some_and(|ip| !ip.is_loopback()).then_some(client))
    };
    let marks = marker_files(settings);
    let has_token = token_file.is_some() || settings.admin_token_file.is_some();
    match (found.await, marks.iter().find(|mark| mark.exists())) {
        (Ok(Some(client)), _) => {
            for mark in &marks {
                // A user who can write none of them has no store in which to decide a name again.
                let _ = mark.parent().map(seafoam_os::create_private_folder);
                let _ = seafoam_os::disk::create_file(mark);
            }
            Ok(Some(client))
        }
        (Err(failure), _) if failure.exit != UNREACHABLE && has_token => Err(failure),
        // Deciding on this machine alone would run the command on every host.
        (found, Some(mark)) => {
            let why = found
                .err()
                .map_or("it listens on loopback only".to_owned(), |failure| failure.message);
            let text = format!(
                "the node at {address}, which has decided earlier claims across hosts, cannot decide \
                 this one: {why}\ndelete {} to decide claims on this machine alone, where the \
                 names that the node has decided are free",
                mark.display()
            );
            Err(Failure::new(UNREACHABLE, text))
        }
        // Nothing runs there, or something that this user has never relied on.
        (Ok(None) | Err(_), _) => Ok(None),
    }
}

/// Returns a [`MARKER_FILE`] for each directory in which the store of this machine can be.
fn marker_files(settings: &Settings) -> Vec<PathBuf> {
    let configured = [&settings.store_dir, &settings.state_dir].into_iter().flatten();
    let folders = once_dir(&settings.cluster_name).into_iter().chain(configured.map(PathBuf::from));
    folders.map(|folder| folder.join(MARKER_FILE)).collect()
}

/// Compares the names of the clusters, and looks for a common lighthouse: the list of the running
/// node may have been changed.
fn is_same_cluster(settings: &Settings, node: &BTreeMap<String, String>) -> bool {
    let listed = node.get("lighthouses").into_iter().flat_map(|list| list.split(','));
    let own = settings.lighthouse_entries();
    node.get("cluster_name") == Some(&settings.cluster_name)
        && (own.is_empty()
            || listed.filter_map(LighthouseEntry::parse).any(|entry| own.contains(&entry)))
}

/// Claims a name through a node.
pub async fn claim(
    client: &Client,
    name: &str,
    remember: Duration,
    timeout: Duration,
) -> Outcome<bool> {
    let remember = if remember == CLAIM_FOREVER {
        "forever".to_owned()
    } else {
        remember.as_secs_f64().to_string()
    };
    let request = Request::post("/claims").timeout(timeout).query("remember", [remember]);
    Ok(client.read::<Claim>(request.body(name)).await?.claimed)
}
