//! `seafoam lead` on one machine without lighthouses, where a lock of the kernel decides who leads.

use std::time::Duration;

use seafoam::{Cluster, Config};

use super::times::Times;
use crate::outcome::{Failure, Outcome, REFUSED};

/// The default port, and others for further commands.
const PORTS: &str = "9999-10030";

/// Lets several commands start on loopback without any configuration.
pub fn with_free_port(mut config: Config) -> Outcome<Config> {
    let settings = config.resolve()?;
    let is_local = settings.listen_ip.is_loopback() && settings.lighthouses.is_empty();
    if is_local && !config.is_given("listen_port") && !config.is_given("advertise_address") {
        config.set("listen_port", PORTS)?;
    }
    Ok(config)
}

/// Returns how long a new leader waits before it starts its command. The lock needs no such time,
/// because it is free only after the previous command has ended.
pub fn pause(cluster: &Cluster, times: Times) -> Duration {
    if cluster.has_machine_lock() { Duration::ZERO } else { times.pause() }
}

/// Calls `start`, whose processes inherit the sockets that keep this node's jobs, and with `with_lead`
/// also its lead, from other nodes. If this process is killed, no successor starts before they have
/// ended.
pub fn sharing<T>(
    cluster: &Cluster,
    with_lead: bool,
    start: impl FnOnce() -> Outcome<T>,
) -> Outcome<T> {
    let _inherited = cluster.share_machine_lock(with_lead).map_err(|error| {
        Failure::new(REFUSED, format!("cannot pass the lock on to the command: {error}"))
    })?;
    start()
}
