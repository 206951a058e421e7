//! Claims a name through a node that runs on this host.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::Path;
use std::time::Duration;

use seafoam::api::lighthouses::LighthouseEntry;
use seafoam::unstable::once_dir;
use seafoam::{Config, Settings};
use serde::Deserialize;

use super::Claim;
use crate::client::{Client, DEFAULT, Endpoints, Request, Target};
use crate::outcome::{Failure, NO, Outcome, UNREACHABLE};

/// The longest timeout that the endpoint accepts.
const MAX_TIMEOUT: Duration = Duration::from_secs(60);
/// File whose presence shows that a node of a larger cluster was found earlier.
const MARKER_FILE: &str = "node-was-found";

#[derive(Deserialize)]
struct Answer {
    claimed: bool,
}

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
        if client.config().await.is_ok_and(|node| is_same_cluster(settings, &node)) {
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
        let node = client.config().await?;
        let ip = node.get("listen_ip").and_then(|ip| ip.parse::<IpAddr>().ok());
        Ok::<_, Failure>(ip.is_some_and(|ip| !ip.is_loopback()).then_some(client))
    };
    let mark = once_dir(&settings.cluster_name).map(|folder| folder.join(MARKER_FILE));
    let has_token = token_file.is_some() || settings.admin_token_file.is_some();
    match (found.await, mark) {
        (Ok(Some(client)), mark) => {
            if let Some(mark) = mark {
                // The claim does not depend on the mark, and the user may have no writable home.
                let _ = mark.parent().map(seafoam_os::create_private_folder);
                let _ = std::fs::write(mark, "");
            }
            Ok(Some(client))
        }
        (Err(failure), _) if failure.exit != UNREACHABLE && has_token => Err(failure),
        // Deciding on this machine alone would run the command on every host.
        (found, Some(mark)) if mark.exists() => {
            let why = found
                .err()
                .map_or("it listens on loopback only".to_owned(), |failure| failure.message);
            let text = format!(
                "the node at {address}, which has decided earlier claims across hosts, cannot decide \
                 this one: {why}\ndelete {} to decide claims on this machine alone",
                mark.display()
            );
            Err(Failure::new(UNREACHABLE, text))
        }
        // Nothing runs there, or something that this user has never relied on.
        (Ok(None) | Err(_), _) => Ok(None),
    }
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

/// Claims a name through a node. Retries if the deadline is later than the endpoint's longest
/// timeout.
pub async fn claim(client: &Client, claim: &Claim<'_>) -> Outcome<bool> {
    loop {
        let left = claim.time_left();
        let request = Request::post("/claims")
            .timeout(left.min(MAX_TIMEOUT))
            .query("remember", claim.remember.map(|time| time.as_secs_f64()));
        match client.read::<Answer>(request.body(claim.name)).await {
            Err(failure) if failure.exit == NO && left > MAX_TIMEOUT => {}
            answer => return answer.map(|answer| answer.claimed),
        }
    }
}
