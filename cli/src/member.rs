//! A member of the cluster that runs in this process.

use std::time::Duration;

use seafoam::api::error::Cause;
use seafoam::api::value::split_host;
use seafoam::{Cluster, Config, ErrorCode, LogLevel, Prepared, Settings, log};

use crate::config::ENDPOINT_KEY;
use crate::outcome::Outcome;

/// Time for the other members to acknowledge that this one leaves.
const LEAVE_TIMEOUT: Duration = Duration::from_secs(5);
/// Time for a start to complete after a signal, so that the member can leave in order.
const START_GRACE: Duration = Duration::from_millis(500);
/// Time for the last lines of the log.
const LOG_TIMEOUT: Duration = Duration::from_secs(1);

/// Starts a member.
pub async fn start(config: Config) -> Outcome<Cluster> {
    Ok(Cluster::start(config).await?)
}

/// Starts a member, with `spare_endpoint` as its `admin_address` if the configured one is in use.
/// Returns it with the result of `subscribe`, which is called before each attempt.
pub async fn start_beside<T>(
    mut config: Config,
    mut spare_endpoint: Option<String>,
    subscribe: impl Fn(&Prepared) -> seafoam::Result<T>,
) -> Outcome<(Cluster, T)> {
    loop {
        let prepared = Cluster::prepare(config.clone());
        let subscribed = subscribe(&prepared)?;
        let error = match prepared.start().await {
            Ok(cluster) => return Ok((cluster, subscribed)),
            Err(error) => error,
        };
        let is_taken =
            error.code() == ErrorCode::AddressInUse && error.is_caused_by(Cause::Key(ENDPOINT_KEY));
        let Some(spare) = spare_endpoint.take().filter(|_| is_taken) else {
            return Err(error.into());
        };
        let taken = config.resolve()?.admin_address.unwrap_or_default();
        let instead = if spare.is_empty() { "no" } else { "another" };
        let text = format!(
            "{taken} is in use, so this node has {instead} endpoint; --admin-address sets one"
        );
        log(LogLevel::Warn, &text);
        config.set(ENDPOINT_KEY, &spare)?;
    }
}

/// Returns the configuration of a member that can run beside the configured node: it has another
/// name and any port, and does not vote. That node becomes a seed if it listens on one address and
/// a fixed port. The name begins with that of the command.
pub fn with_any_port(command: &str, mut config: Config, settings: &Settings) -> Outcome<Config> {
    let name = format!("{command}-{}-{}", std::process::id(), seafoam::now_millis());
    // The advertised port is that of the configured node, so only the host is kept.
    if let Some((host, _)) = settings.advertise_address.as_deref().and_then(split_host) {
        let host = if host.contains(':') { format!("[{host}]") } else { host.to_owned() };
        config.set("advertise_address", &host)?;
    }
    // With port 0, a seed without a port would mean the default port.
    let with_port = |seed: &String| match split_host(seed) {
        Some((_, None)) if settings.listen_port != 0 && !seed.contains(':') => {
            format!("{seed}:{}", settings.listen_port)
        }
        _ => seed.clone(),
    };
    let mut seeds: Vec<_> = settings.initial_hosts.iter().map(with_port).collect();
    if settings.listen_port != 0 && !settings.listen_ip.is_unspecified() {
        seeds.push(std::net::SocketAddr::new(settings.listen_ip, settings.listen_port).to_string());
    }
    Ok(config.name(name).listen_port(0_u16).is_lighthouse(false).initial_hosts(seeds))
}

/// Waits for a start, which can hang on a disk or a name server. If `interrupted` completes first,
/// returns its result instead.
pub async fn start_unless<T, E>(
    starting: impl Future<Output = Outcome<(Cluster, T)>>,
    interrupted: impl Future<Output = E>,
) -> Outcome<Result<(Cluster, T), E>> {
    let mut starting = std::pin::pin!(starting);
    let reason = tokio::select! {
        started = &mut starting => return started.map(Ok),
        reason = interrupted => reason,
    };
    if let Ok(Ok((cluster, _))) = tokio::time::timeout(START_GRACE, starting).await {
        stop(&cluster).await;
    }
    Ok(Err(reason))
}

/// Leaves the cluster and stops the member.
pub async fn stop(cluster: &Cluster) {
    leave(cluster).await;
    close(cluster).await;
}

/// Leaves the cluster, unless the member has closed.
pub async fn leave(cluster: &Cluster) {
    if let Err(error) = cluster.leave_at_exit(LEAVE_TIMEOUT).await
        && error.code() != ErrorCode::Closed
    {
        log(LogLevel::Warn, &format!("the leave is incomplete: {error}"));
    }
}

/// Stops the member.
pub async fn close(cluster: &Cluster) {
    let _ = cluster.close().await; // the node logs a loss
    flush_log();
}

/// Writes the lines of the log that still wait.
pub fn flush_log() {
    seafoam::flush_log(LOG_TIMEOUT);
}
