//! The state of seeds and added nodes: their addresses, and why they do not answer.

use std::collections::BTreeSet;
use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::pin::pin;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::Duration;

use tokio::sync::{Notify, oneshot};
use tokio::time::timeout;

use crate::api::joined::JoinReason;
use crate::limits;
use crate::sync::Mutex;
use crate::system::host::is_elsewhere;
use seafoam_proto::{SortedMap, StreamFailure};

/// Maximum number of seeds that an error describes.
const EXPLAINED: usize = 8;

/// Receives the failure of an exchange, or `None` if there was an answer.
type Watcher = oneshot::Sender<Option<Failure>>;

/// Addresses and failures of seeds and added nodes.
#[derive(Default)]
pub(crate) struct Seeds {
    /// Addresses by the text of the seed.
    addresses: Mutex<SortedMap<String, Vec<SocketAddr>>>,
    /// Why a seed has no addresses, by its text.
    unresolved: Mutex<SortedMap<String, String>>,
    /// Outcome of the last failed exchange with each address.
    failures: Mutex<SortedMap<SocketAddr, Failure>>,
    /// Addresses that have accepted the connection of an exchange that is still in progress.
    connected: Mutex<BTreeSet<SocketAddr>>,
    /// Added nodes that have not answered yet, by their text.
    pub(crate) added: Mutex<BTreeSet<String>>,
    /// Calls of `join` that wait for the outcome of an exchange. They are as many as the addresses
    /// that calls contact at the same time.
    watchers: Mutex<Vec<(SocketAddr, Watcher)>>,
    again: Notify,
    /// Number of changes of the network.
    changes: AtomicU32,
    /// Whether the warning about a seed that loopback cannot reach was logged.
    pub(crate) warned_of_loopback: AtomicBool,
}

/// Outcome of a failed exchange with a seed. The most informative one comes first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Failure {
    /// The connection was accepted and closed without a valid answer.
    Foreign,
    /// The connection was accepted, and nothing followed.
    Mute,
    Refused,
    Silent,
}

impl Failure {
    pub(crate) const fn reason(self) -> JoinReason {
        match self {
            Self::Foreign => JoinReason::Foreign,
            Self::Refused => JoinReason::Refused,
            Self::Mute | Self::Silent => JoinReason::Silent,
        }
    }
}

/// Explains the failure to an operator.
impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Foreign => {
                "something accepts the connection there but gives no valid answer: another cluster_name, \
                 other keys or none, or another program"
            }
            Self::Mute => {
                "it accepts the connection and stays silent: a key is missing there or is different, its \
                 process is paused, or it is another program"
            }
            Self::Refused => {
                "its host refuses the connection, so no node listens on that address and port"
            }
            Self::Silent => {
                "no packet comes back: the host is down, the address is wrong, or a firewall blocks TCP on \
                 that port"
            }
        })
    }
}

impl Seeds {
    /// Notes that an address has accepted the connection of a table exchange.
    pub(crate) fn note_connection(&self, at: SocketAddr) {
        self.connected.lock().insert(at);
    }

    /// Stores the outcome of a table exchange, and returns its failure.
    pub(crate) fn note(
        &self,
        at: SocketAddr,
        outcome: &Result<Vec<u8>, StreamFailure>,
    ) -> Option<Failure> {
        let was_connected = self.connected.lock().remove(&at);
        let failure = match outcome {
            Ok(answer) if !answer.is_empty() => {
                self.failures.lock().remove(&at);
                return None;
            }
            Ok(_) | Err(StreamFailure::Broken) => Failure::Foreign,
            Err(StreamFailure::Refused) => Failure::Refused,
            Err(StreamFailure::TimedOut) if was_connected => Failure::Mute,
            Err(StreamFailure::TimedOut) => Failure::Silent,
        };
        let mut failures = self.failures.lock();
        if failures.len() >= limits::PEERS_REMEMBERED && !failures.contains_key(&at) {
            failures.clear();
        }
        failures.insert(at, failure);
        Some(failure)
    }

    /// Returns the most informative failure of a seed with several addresses.
    pub(crate) fn failure(&self, addresses: &[SocketAddr]) -> Option<Failure> {
        let mute = self.is_connected(addresses).then_some(Failure::Mute);
        let failures = self.failures.lock();
        addresses.iter().filter_map(|at| failures.get(at)).min().copied().or(mute)
    }

    /// Returns whether one of these addresses has accepted a connection and not answered yet.
    pub(crate) fn is_connected(&self, addresses: &[SocketAddr]) -> bool {
        let connected = self.connected.lock();
        addresses.iter().any(|at| connected.contains(at))
    }

    /// Reports the outcome of the next exchange with an address that ends.
    pub(crate) fn watch(&self, at: SocketAddr, watcher: Watcher) {
        let mut watchers = self.watchers.lock();
        watchers.retain(|(_, other)| !other.is_closed());
        watchers.push((at, watcher));
    }

    /// Reports an exchange that has ended, after the engine has handled it.
    pub(crate) fn report(&self, at: SocketAddr, failure: Option<Failure>) {
        let ended =
            self.watchers.lock().extract_if(.., |(other, _)| *other == at).collect::<Vec<_>>();
        for (_, watcher) in ended {
            let _ = watcher.send(failure); // fails if the call does not wait any more
        }
    }

    /// Returns whether a process at this address accepts connections but gives no valid answer.
    pub(crate) fn is_foreign(&self, at: SocketAddr) -> bool {
        self.failures.lock().get(&at) == Some(&Failure::Foreign)
    }

    /// Returns the last known addresses of seeds, one per seed.
    pub(crate) fn addresses(&self, most: usize) -> Vec<SocketAddr> {
        let all = self.addresses.lock();
        all.values().filter_map(|found| found.first()).take(most).copied().collect()
    }

    pub(crate) fn found(&self, seed: &str, addresses: &[SocketAddr]) {
        self.addresses.lock().insert(seed.to_owned(), addresses.to_vec());
        self.unresolved.lock().remove(seed);
    }

    /// Tries every seed now, because the network has changed.
    pub(crate) fn try_again(&self) {
        self.changes.fetch_add(1, Ordering::Relaxed);
        self.again.notify_waiters();
    }

    /// Returns the number of changes of the network, for [`pause`](Self::pause).
    pub(crate) fn changes(&self) -> u32 {
        self.changes.load(Ordering::Relaxed)
    }

    /// Waits until the next attempt. Returns whether it comes early because the network has changed
    /// since the last attempt began.
    pub(crate) async fn pause(&self, pause: Duration, changes: u32) -> bool {
        let mut again = pin!(self.again.notified());
        again.as_mut().enable(); // no change is missed from here on
        self.changes() != changes || timeout(pause, again).await.is_ok()
    }

    /// Stores why a seed has no addresses.
    pub(crate) fn note_unresolved(&self, seed: &str, why: String) {
        self.unresolved.lock().insert(seed.to_owned(), why);
    }

    /// Describes the state of each seed, for a program that has found too few members.
    pub(crate) fn explain(
        &self,
        own: SocketAddr,
        healthy: &BTreeSet<SocketAddr>,
        has_announced: bool,
    ) -> String {
        let (unresolved, resolved) =
            (self.unresolved.lock().clone(), self.addresses.lock().clone());
        let state = |(seed, addresses): (&String, &Vec<SocketAddr>)| match self.failure(addresses) {
            _ if addresses.iter().any(|at| *at != own && healthy.contains(at)) => {
                format!("seed {seed} is a member")
            }
            _ if addresses.is_empty() => format!("seed {seed} has no address"),
            _ if own.ip().is_loopback() && addresses.iter().all(is_elsewhere) => {
                loopback_hint(own.ip(), seed)
            }
            Some(failure) => format!("seed {seed} does not answer: {failure}"),
            None if addresses.iter().all(|at| *at == own) => format!("seed {seed} is this node"),
            None => format!("no member is known at seed {seed}"),
        };
        let failed =
            unresolved.iter().map(|(seed, why)| format!("seed {seed} does not resolve: {why}"));
        let others = resolved.iter().filter(|(seed, _)| !unresolved.contains_key(*seed)).map(state);
        let mut parts: Vec<_> = failed.chain(others).collect();
        if parts.len() > EXPLAINED {
            let rest = parts.split_off(EXPLAINED).len();
            parts.push(format!("and {rest} other seeds"));
        }
        match (parts.is_empty(), has_announced) {
            (false, _) => parts.join("; "),
            (true, false) => "initial_hosts names no seed, and multicast is off".to_owned(),
            (true, true) => {
                "initial_hosts names no seed, and multicast finds only nodes in this network \
                         with the same cluster_name and keys"
                    .to_owned()
            }
        }
    }
}

/// Returns the warning that a node on loopback can never reach this seed.
pub(crate) fn loopback_hint(listen: IpAddr, seed: &str) -> String {
    let any = if listen.is_ipv4() { "0.0.0.0" } else { "::" };
    format!(
        "listen_ip = {listen} can only be reached from this machine, but the seed {seed} is on another one: \
         set listen_ip to {any} or to an address of this machine"
    )
}
