//! Keeps a voter on a host whose processes share a range of ports.
//!
//! A voter that is listed by its address is the process that got that port. After an overlapping
//! restart, all processes have other ports. One of them then starts a second node on the vacant port,
//! which only votes. Binding the port decides which one.

use std::net::{SocketAddr, TcpListener};
use std::sync::Arc;
use std::time::Duration;

use crate::log::logged;
use crate::shared::Shared;
use crate::{Config, Result, Settings};

/// Interval between two checks of the voters on this host.
const INTERVAL: Duration = Duration::from_secs(1);

/// The configuration of a process that may get a voter's port.
pub(crate) struct StandIns {
    config: Config,
    /// The voters that are named by an address with a port of the range.
    voters: Vec<SocketAddr>,
}

/// A node that votes for this host. It leaves the cluster when it is dropped.
struct StandIn<Node> {
    shared: Arc<Shared>,
    _node: Node,
}

impl<Node> Drop for StandIn<Node> {
    fn drop(&mut self) {
        self.shared.feed(|engine, now| engine.leave(now));
    }
}

impl StandIns {
    /// Returns `None` unless processes with these settings are interchangeable as voters: a name or a
    /// `state_dir` belongs to one process.
    pub(crate) fn of(config: &Config, settings: &Settings) -> Option<Self> {
        let ports = &settings.listen_ports;
        let has_own_identity = settings.name.is_some() || settings.state_dir.is_some();
        if ports.start() == ports.end() || has_own_identity || settings.fallback {
            return None;
        }
        let entries = settings.lighthouse_entries().into_iter();
        let addresses = entries.filter_map(|entry| entry.name.parse::<SocketAddr>().ok());
        let voters: Vec<_> = addresses.filter(|at| ports.contains(&at.port())).collect();
        (!voters.is_empty()).then(|| Self { config: config.clone(), voters })
    }

    /// Watches the voters on the host of a running node. `start` starts another node in this process.
    pub(crate) fn watch<Node, Starting>(self, shared: &Arc<Shared>, start: fn(&Config) -> Starting)
    where
        Node: Send + 'static,
        Starting: Future<Output = Result<(Arc<Shared>, Node)>> + Send + 'static,
    {
        let own = shared.advertised();
        for voter in self.voters.into_iter().filter(|voter| voter.ip() == own.ip()) {
            shared.feed(|engine, now| engine.share_voter_port(now));
            if voter != own {
                let config = only_votes(self.config.clone(), voter.port());
                super::spawn(shared, keep(Arc::clone(shared), voter, config, start));
            }
        }
    }
}

/// Returns the configuration of a stand-in: it has the voter's port, never leads, and has no admin
/// endpoint, tags or metadata.
fn only_votes(config: Config, port: u16) -> Config {
    let mut config = config.listen_port(port).leader_eligible(false).last_will(false);
    for key in ["admin_address", "tags", "meta"] {
        let _ = config.set(key, ""); // these keys exist, and accept an empty value
    }
    config
}

/// Starts a stand-in whenever the port of the voter is vacant.
async fn keep<Node, Starting>(
    shared: Arc<Shared>,
    voter: SocketAddr,
    config: Config,
    start: fn(&Config) -> Starting,
) where
    Starting: Future<Output = Result<(Arc<Shared>, Node)>>,
{
    let (name, listen_ip) = (voter.to_string(), shared.settings.read().listen_ip);
    let (mut stand_in, mut is_shared, mut has_failed) = (None::<StandIn<Node>>, true, false);
    while !shared.waiters.has_begun_leave() {
        tokio::time::sleep(INTERVAL).await;
        stand_in.take_if(|previous| previous.shared.check().is_err());
        // A voter with a fixed port, such as an agent, needs it again after its restart.
        // While the voter's state is unknown, the last known one applies.
        let running = shared.engine.lock().shares_voter_port(&name);
        is_shared = running.unwrap_or(is_shared);
        let is_vacant = || TcpListener::bind((listen_ip, voter.port())).is_ok();
        // `running` is set while the voter is known to run. The port is tested last, because the
        // test occupies it for a moment.
        if stand_in.is_some() || running.is_some() || !is_shared || !is_vacant() {
            continue;
        }
        match start(&config).await {
            Ok((other, node)) => {
                other.feed(|engine, now| engine.share_voter_port(now));
                logged!(
                    Info,
                    "no process has the port of the voter {name}: this one votes in its place"
                );
                stand_in = Some(StandIn { shared: other, _node: node });
                shared.feed(|engine, now| engine.contact(now, &[voter]));
            }
            Err(error) if !std::mem::replace(&mut has_failed, true) => {
                logged!(Info, "this process cannot vote in the place of {name}: {error}");
            }
            Err(_) => {}
        }
    }
}
