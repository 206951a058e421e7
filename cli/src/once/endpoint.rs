//! Claims a name through a node that runs on this host.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::Path;
use std::time::Duration;

use seafoam::api::lighthouses::LighthouseEntry;
use seafoam::{Config, Settings};
use serde::Deserialize;

use super::{Claim, folder};
use crate::client::{Client, DEFAULT, Endpoints, Request, Target};
use crate::outcome::{Failure, NO, Outcome, UNREACHABLE};

/// The longest timeout that the endpoint accepts.
const LONGEST: Duration = Duration::from_secs(60);
/// File whose presence shows that a node of a larger cluster was found earlier.
const MARK: &str = "node-was-found";

#[derive(Deserialize)]
struct Answer {
    claimed: bool,
}

/// Returns the client of a running node that belongs to the configured cluster, if there is one.
///
/// # Errors
/// No cluster is configured, and the node that earlier calls have found is gone. A member of this
/// host alone would run the command again.
pub async fn find(config: &Config, token_file: Option<&Path>) -> Outcome<Option<Client>> {
    let settings = config.resolve()?;
    let address = settings.admin_address.as_deref().unwrap_or(DEFAULT);
    let Ok(address) = address.parse::<Endpoints>() else { return Ok(None) }; // port 0
    let token_file = token_file.or(settings.admin_token_file.as_deref().map(Path::new));
    let clients = match Target::new(address.clone(), token_file).clients().await {
        Err(failure) if failure.exit != UNREACHABLE => return Err(failure),
        clients => clients,
    };
    let is_configured = config.is_given("cluster_name")
        || !settings.lighthouses.is_empty()
        || !settings.initial_hosts.is_empty()
        || !settings.listen_ip.is_loopback();
    let mark = folder::of(&settings.cluster_name).map(|folder| folder.join(MARK));
    if is_configured {
        for client in clients.unwrap_or_default() {
            if config_of(&client).await.is_ok_and(|node| is_same_cluster(&settings, &node)) {
                return Ok(Some(client));
            }
        }
        return Ok(None);
    }
    let first = async {
        let client = clients?.swap_remove(0);
        Ok::<_, Failure>((config_of(&client).await?, client))
    };
    match (first.await, mark) {
        (Ok((node, client)), mark) => {
            let ip = node.get("listen_ip").and_then(|ip| ip.parse::<IpAddr>().ok());
            if let Some(mark) = mark.filter(|_| ip.is_some_and(|ip| !ip.is_loopback())) {
                // The claim does not depend on the mark, and the user may have no writable home.
                let _ = mark.parent().map(seafoam_os::create_private_folder);
                let _ = std::fs::write(mark, "");
            }
            Ok(Some(client))
        }
        (Err(failure), _) if failure.exit != UNREACHABLE => Err(failure),
        (Err(_), Some(mark)) if mark.exists() => {
            let text = format!(
                "the node at {address}, which has decided earlier claims, does not answer; delete {} \
                 to decide claims on this machine alone",
                mark.display()
            );
            Err(Failure::new(UNREACHABLE, text))
        }
        (Err(_), _) => Ok(None),
    }
}

async fn config_of(client: &Client) -> Outcome<BTreeMap<String, String>> {
    client.read(Request::get("/config")).await
}

/// Compares the names of the clusters, and looks for a common lighthouse: the list of the running
/// node may have been changed.
fn is_same_cluster(settings: &Settings, node: &BTreeMap<String, String>) -> bool {
    let listed = node.get("lighthouses").into_iter().flat_map(|list| list.split(','));
    let own = settings.lighthouse_entries();
    node.get("cluster_name") == Some(&settings.cluster_name)
        && (own.is_empty() || listed.filter_map(LighthouseEntry::parse).any(|it| own.contains(&it)))
}

pub async fn claim(client: &Client, claim: &Claim<'_>) -> Outcome<bool> {
    loop {
        let left = claim.time_left();
        let timeout = left.min(LONGEST);
        let mut path = format!("/claims?timeout={}", timeout.as_secs_f64());
        path.extend(claim.remember.map(|time| format!("&remember={}", time.as_secs_f64())));
        match client.read::<Answer>(Request::post(path).body(claim.name).takes(timeout)).await {
            Err(failure) if failure.exit == NO && left > LONGEST => {}
            answer => return answer.map(|answer| answer.claimed),
        }
    }
}
