//! The state of seeds and added nodes: their addresses, and why they do not respond.

mod first_contact;
pub(crate) mod other_users;

use std::collections::BTreeSet;
use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::pin::pin;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::Duration;

use seafoam_os::User;
use seafoam_proto::unstable::SeedEvidence;
use seafoam_proto::{SortedMap, StreamFailure};
use tokio::sync::{Notify, oneshot};
use tokio::time::timeout;

use crate::sync::Mutex;
use crate::system::host::is_elsewhere;
use crate::{JoinReason, limits};
use first_contact::FirstContact;
use other_users::{OtherUsers, SHARING_REMEDY};

/// Maximum number of seeds that an error describes.
const EXPLAINED: usize = 8;

/// Receives the failure of an exchange, or `None` if there was a response.
type Watcher = oneshot::Sender<Option<Failure>>;

/// Addresses and failures of seeds and added nodes.
#[derive(Default)]
pub(crate) struct Seeds {
    /// Addresses by the text of the seed.
    addresses: Mutex<SortedMap<String, Vec<SeedAddress>>>,
    /// Why a seed, or one of its hosts, has no addresses, by its text.
    unresolved: Mutex<SortedMap<String, String>>,
    /// Outcome of the last failed exchange with each address.
    failures: Mutex<SortedMap<SocketAddr, Failure>>,
    /// Addresses that have accepted the connection of an exchange that is still in progress, with
    /// its failure if nothing else follows.
    connected: Mutex<SortedMap<SocketAddr, Failure>>,
    /// The seeds that have been a member or this node, by their text.
    answered: Mutex<BTreeSet<String>>,
    /// Added nodes that have not responded yet, by their text.
    pub(crate) added: Mutex<BTreeSet<String>>,
    /// Calls of `join` that wait for the outcome of an exchange. They are as many as the addresses
    /// that calls contact at the same time.
    watchers: Mutex<Vec<(SocketAddr, Watcher)>>,
    pub(crate) first_contact: FirstContact,
    pub(crate) other_users: OtherUsers,
    /// Notified when there may be new evidence about a seed.
    pub(crate) evidence_changed: Notify,
    /// Notified when the voter list or `initial_hosts` has changed.
    pub(crate) list_changed: Notify,
    again: Notify,
    /// Number of changes of the network.
    changes: AtomicU32,
    /// Whether the warning about a seed that loopback cannot reach was logged.
    pub(crate) warned_of_loopback: AtomicBool,
}

/// One address of a seed.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SeedAddress {
    pub(crate) at: SocketAddr,
    /// `None` if the outcome of the last table exchange with `at` applies.
    pub(crate) finding: Option<Finding>,
}

/// What is at an address, or on the ports of a host.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Finding {
    Member,
    /// This node, and no other member.
    Own,
    Failed(Failure),
    /// No attempt has ended yet.
    Pending,
}

impl Finding {
    const fn evidence(self) -> SeedEvidence {
        match self {
            Self::Member => SeedEvidence::Member,
            Self::Own => SeedEvidence::OwnAddress,
            Self::Failed(Failure::Refused) => SeedEvidence::Refused,
            Self::Failed(_) | Self::Pending => SeedEvidence::Inconclusive,
        }
    }
}

/// Outcome of a failed exchange with a seed. The most informative one comes first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Failure {
    /// A node with this cluster name belongs to a user whom this node does not admit.
    OtherUser(User),
    /// A node accepted the connection and closed it, because it has too many others.
    Busy,
    /// The connection was accepted and closed without a valid response.
    Foreign,
    /// The connection was accepted, and nothing followed.
    Unresponsive,
    /// The host refused the connection.
    Refused,
    /// No packet came back.
    Silent,
}

impl Failure {
    pub(crate) const fn reason(self) -> JoinReason {
        match self {
            Self::Busy => JoinReason::Busy,
            Self::OtherUser(_) | Self::Foreign => JoinReason::Foreign,
            Self::Refused => JoinReason::Refused,
            Self::Unresponsive | Self::Silent => JoinReason::Silent,
        }
    }
}

/// Explains the failure to an operator.
impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::OtherUser(user) => {
                return write!(f, "{}: {SHARING_REMEDY}", other_users::describe(*user));
            }
            Self::Busy => "it is busy: a node listens there, but all its connection slots are taken",
            Self::Foreign => {
                "something accepts the connection there but gives no valid answer: another cluster_name, \
                 other keys or none, a certificate that this node lacks, or another program"
            }
            Self::Unresponsive => {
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
        self.connected.lock().get_or_insert_with(at, || Failure::Unresponsive);
    }

    /// Notes that an address had no capacity for a table exchange, which is retried.
    pub(crate) fn note_busy(&self, at: SocketAddr) {
        self.connected.lock().insert(at, Failure::Busy);
    }

    /// Notes that the node at an address belongs to another user, if a table exchange is in progress.
    pub(crate) fn note_other_user(&self, at: SocketAddr, user: User) {
        if let Some(failure) = self.connected.lock().get_mut(&at) {
            *failure = Failure::OtherUser(user);
        }
    }

    /// Stores the outcome of a table exchange, and returns its failure.
    pub(crate) fn note(
        &self,
        at: SocketAddr,
        outcome: &Result<Vec<u8>, StreamFailure>,
    ) -> Option<Failure> {
        let connected = self.connected.lock().remove(&at);
        let failure = match outcome {
            Ok(answer) if !answer.is_empty() => {
                self.failures.lock().remove(&at);
                return None;
            }
            // An empty response means that the peer has closed the connection without a table.
            Ok(_) | Err(StreamFailure::Broken) => connected
                .filter(|failure| matches!(failure, Failure::OtherUser(_)))
                .unwrap_or(Failure::Foreign),
            Err(StreamFailure::Refused) => Failure::Refused,
            Err(StreamFailure::TimedOut) => connected.unwrap_or(Failure::Silent),
        };
        self.store_failure(at, failure);
        Some(failure)
    }

    fn store_failure(&self, at: SocketAddr, failure: Failure) {
        let mut failures = self.failures.lock();
        // Bounds the table. Further attempts fill it again.
        if failures.len() >= limits::PEERS_REMEMBERED && !failures.contains_key(&at) {
            failures.clear();
        }
        failures.insert(at, failure);
    }

    /// Returns the most informative failure of a seed with several addresses.
    pub(crate) fn failure(&self, addresses: &[SocketAddr]) -> Option<Failure> {
        let so_far = self.failure_so_far(addresses);
        let failures = self.failures.lock();
        addresses.iter().filter_map(|at| failures.get(at)).min().copied().or(so_far)
    }

    /// Returns the state of the addresses that have accepted a connection and not responded yet.
    pub(crate) fn failure_so_far(&self, addresses: &[SocketAddr]) -> Option<Failure> {
        let connected = self.connected.lock();
        addresses.iter().filter_map(|at| connected.get(at)).min().copied()
    }

    /// Registers a `watcher` for the outcome of the next exchange with `at` that ends.
    pub(crate) fn watch(&self, at: SocketAddr, watcher: Watcher) {
        let mut watchers = self.watchers.lock();
        watchers.retain(|(_, other)| !other.is_closed());
        watchers.push((at, watcher));
    }

    /// Sends the outcome of an exchange to its watchers. Call this after the engine has handled it.
    pub(crate) fn report(&self, at: SocketAddr, failure: Option<Failure>) {
        let ended: Vec<_> =
            self.watchers.lock().extract_if(.., |(other, _)| *other == at).collect();
        for (_, watcher) in ended {
            let _ = watcher.send(failure); // fails if the call does not wait any more
        }
        self.evidence_changed.notify_one();
    }

    /// Returns the last known addresses of seeds, one per seed.
    pub(crate) fn addresses(&self, most: usize) -> Vec<SocketAddr> {
        let all = self.addresses.lock();
        all.values().filter_map(|found| Some(found.first()?.at)).take(most).collect()
    }

    /// Returns all known addresses of all seeds.
    pub(crate) fn all_addresses(&self) -> Vec<SocketAddr> {
        self.addresses.lock().values().flatten().map(|address| address.at).collect()
    }

    /// Returns whether an address belongs to a seed, and the first search is still inconclusive.
    pub(crate) fn is_sought(&self, at: SocketAddr) -> bool {
        self.first_contact.is_open() && self.all_addresses().contains(&at)
    }

    /// Stores the result of a lookup. An address that is searched again keeps its last finding.
    /// `unresolved` says why another host of the seed has no address.
    pub(crate) fn found(&self, seed: &str, mut new: Vec<SeedAddress>, unresolved: Option<String>) {
        let mut all = self.addresses.lock();
        let old = all.remove(seed).unwrap_or_default();
        for address in new.iter_mut().filter(|address| address.finding == Some(Finding::Pending)) {
            let before = old
                .iter()
                .find(|earlier| earlier.at == address.at)
                .and_then(|earlier| earlier.finding);
            address.finding = before.or(address.finding);
        }
        all.insert(seed.to_owned(), new);
        // Under both locks, so that no reader sees the new addresses without their gaps.
        match unresolved {
            Some(why) => self.unresolved.lock().insert(seed.to_owned(), why),
            None => self.unresolved.lock().remove(seed),
        };
        self.evidence_changed.notify_one();
    }

    /// Stores what a search has found at one address of a seed.
    pub(crate) fn note_finding(&self, seed: &str, at: SocketAddr, finding: Finding) {
        if let Finding::Failed(failure) = finding {
            self.store_failure(at, failure);
        }
        let mut all = self.addresses.lock();
        for address in all.get_mut(seed).into_iter().flatten().filter(|entry| entry.at == at) {
            address.finding = Some(finding);
        }
        self.evidence_changed.notify_one();
    }

    /// Returns what is currently known about one address. `members` has the addresses of healthy
    /// members.
    fn finding(&self, address: &SeedAddress, members: &BTreeSet<SocketAddr>) -> Finding {
        match address.finding {
            // This node can be among `members`, but must not count as a member that it has found.
            Some(Finding::Own) => Finding::Own,
            _ if members.contains(&address.at) => Finding::Member,
            Some(finding) => finding,
            None => self.failure(&[address.at]).map_or(Finding::Pending, Finding::Failed),
        }
    }

    /// Returns the evidence about each address, and about each seed that does not resolve.
    pub(crate) fn evidence(&self, members: &BTreeSet<SocketAddr>) -> Vec<SeedEvidence> {
        let all = self.addresses.lock();
        let unresolved = vec![SeedEvidence::Inconclusive; self.unresolved.lock().len()];
        let found = all.values().flatten().map(|address| self.finding(address, members).evidence());
        found.chain(unresolved).collect()
    }

    /// Returns whether the last lookup of a seed has succeeded, or `None` before the first one has ended.
    pub(crate) fn resolves(&self, seed: &str) -> Option<bool> {
        if self.unresolved.lock().get(seed).is_some() {
            return Some(false);
        }
        self.addresses.lock().get(seed).map(|_| true)
    }

    /// Returns whether every address of a seed has refused the last connection.
    pub(crate) fn refuses(&self, seed: &str) -> bool {
        let is_refused = |address: &SeedAddress| {
            self.finding(address, &BTreeSet::new()) == Finding::Failed(Failure::Refused)
        };
        let all = self.addresses.lock();
        all.get(seed).is_some_and(|found| !found.is_empty() && found.iter().all(is_refused))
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

    /// Drops the state of a seed that is not contacted any more.
    pub(crate) fn remove(&self, seed: &str) {
        self.addresses.lock().remove(seed);
        self.unresolved.lock().remove(seed);
        self.answered.lock().remove(seed);
        self.evidence_changed.notify_one();
    }

    pub(crate) fn note_answered(&self, seed: &str) {
        self.answered.lock().insert(seed.to_owned());
    }

    /// Returns why a seed has never responded, or `None` if it has, or if no attempt has failed yet. `members` has the
    /// addresses of healthy members.
    pub(crate) fn silence(&self, seed: &str, members: &BTreeSet<SocketAddr>) -> Option<String> {
        if self.answered.lock().contains(seed) {
            return None;
        }
        let addresses = self.addresses.lock().get(seed).cloned().unwrap_or_default();
        let mut failures = Vec::new();
        for address in &addresses {
            match self.finding(address, members) {
                Finding::Member => return None,
                Finding::Failed(failure) => failures.push(failure),
                Finding::Own | Finding::Pending => {}
            }
        }
        let unresolved =
            self.unresolved.lock().get(seed).map(|why| format!("it does not resolve: {why}"));
        unresolved.or_else(|| failures.into_iter().min().map(|failure| failure.to_string()))
    }

    /// Stores why a seed has no addresses.
    pub(crate) fn note_unresolved(&self, seed: &str, why: String) {
        self.unresolved.lock().insert(seed.to_owned(), why);
        self.evidence_changed.notify_one();
    }

    /// Describes the state of a seed that has resolved.
    fn describe(
        &self,
        (seed, addresses): (&str, &[SeedAddress]),
        own: SocketAddr,
        members: &BTreeSet<SocketAddr>,
    ) -> String {
        let findings: Vec<_> =
            addresses.iter().map(|address| self.finding(address, members)).collect();
        let failures = findings.iter().filter_map(|finding| match finding {
            Finding::Failed(failure) => Some(*failure),
            Finding::Member | Finding::Own | Finding::Pending => None,
        });
        // A refusal comes last, because it is the other addresses that a node waits for.
        let failure = failures.min_by_key(|failure| (*failure == Failure::Refused, *failure));
        // For the same reason, a refusal is not reported while another address is pending.
        let is_pending = findings.contains(&Finding::Pending);
        match failure.filter(|failure| !is_pending || *failure != Failure::Refused) {
            _ if findings.contains(&Finding::Member) => format!("seed {seed} is a member"),
            _ if own.ip().is_loopback()
                && addresses.iter().all(|address| is_elsewhere(&address.at)) =>
            {
                loopback_hint(own.ip(), seed)
            }
            Some(failure) => format!("seed {seed} does not answer: {failure}"),
            None if is_pending => format!("no member has responded at seed {seed} yet"),
            None => format!("seed {seed} is this node"),
        }
    }

    /// Describes the state of each seed, for an application that has found too few members.
    pub(crate) fn explain(
        &self,
        own: SocketAddr,
        healthy: &BTreeSet<SocketAddr>,
        has_announced: bool,
    ) -> String {
        let (unresolved, resolved) =
            (self.unresolved.lock().clone(), self.addresses.lock().clone());
        let mut members = healthy.clone();
        members.remove(&own);
        let state = |(seed, addresses): (&String, &Vec<SeedAddress>)| {
            self.describe((seed, addresses), own, &members)
        };
        let failed =
            unresolved.iter().map(|(seed, why)| format!("seed {seed} does not resolve: {why}"));
        let others = resolved.iter().filter(|(seed, _)| !unresolved.contains_key(*seed)).map(state);
        let mut parts: Vec<_> = failed.chain(others).collect();
        if parts.len() > EXPLAINED {
            let rest = parts.split_off(EXPLAINED).len();
            parts.push(format!("and {rest} other seeds"));
        }
        if let Some(split) = self.other_users.split()
            && !parts.iter().any(|part| part.contains(&split))
        {
            parts.push(format!("{split}: {SHARING_REMEDY}"));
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
         set listen_ip to {any} or to an address of this machine, and give all nodes a key"
    )
}
