//! The search for a member on the ports of a host, for seeds without a port if `listen_port` is a
//! range. Several nodes of one host then share a configuration.

use std::net::{IpAddr, SocketAddr};
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::oneshot;
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::dial::Dialer;
use crate::limits;
use crate::shared::Shared;
use crate::shared::seeds::{Failure, Finding};
use crate::system::host;
use seafoam_proto::TcpProbeResult;

/// Maximum number of ports of one host that are probed concurrently.
const BATCH: usize = 8;
/// Time that a host has to accept or refuse a connection.
const WAIT: Duration = Duration::from_millis(500);
/// Time limit of a second attempt, in case a packet of the first one was lost. It also covers the
/// kernel's retransmission of a SYN after 1 s (RFC 6298, section 2.1).
const SECOND_WAIT: Duration = Duration::from_millis(1500);
/// Time after which the search continues although a table exchange has not ended. The process at
/// that port may be paused.
const EXCHANGE_WAIT: Duration = Duration::from_millis(250);
/// Number of consecutive exchanges in which an address of another host must lead back to this node
/// to count as its own. A load balancer with a second node behind it passes once in 65,536 times.
const OWN_ROUNDS: usize = 16;

/// Searches hosts on the ports that this node's configuration allows.
#[derive(Clone)]
pub(super) struct PortSearch {
    pub(super) shared: Arc<Shared>,
    pub(super) listen: SocketAddr,
    dialer: Arc<Dialer>,
    ports: RangeInclusive<u16>,
}

impl PortSearch {
    pub(super) fn new(
        shared: &Arc<Shared>,
        dialer: &Arc<Dialer>,
        listen: SocketAddr,
        ports: &RangeInclusive<u16>,
    ) -> Self {
        let (shared, dialer) = (Arc::clone(shared), Arc::clone(dialer));
        Self { shared, listen, dialer, ports: ports.clone() }
    }

    pub(super) fn has_range(&self) -> bool {
        self.ports.start() != self.ports.end()
    }

    /// Searches the ports of a host until a member responds. `attempt` is the number of earlier searches.
    pub(super) async fn run(&self, host: IpAddr, attempt: usize) -> Finding {
        let is_own_host = is_own(&self.shared, self.listen, (host, self.listen.port()).into());
        let own = is_own_host.then(|| self.listen.port());
        let known = {
            let engine = self.shared.engine.lock();
            self.ports.clone().find(|port| engine.knows_at((host, *port).into()))
        };
        if let Some(port) = known {
            // The host can be a load balancer.
            self.shared.feed(|engine, now| engine.contact(now, &[(host, port).into()]));
        }
        let is_first_search = self.shared.seeds.first_contact.is_open();
        let ports = to_try(&self.ports, known, own, is_first_search);
        let found = self.search(host, &ports, attempt).await;
        match found {
            // `to_try` omits the known port, so the search cannot have found its member.
            _ if known.is_some() => Finding::Member,
            // Other clusters on this host use the same range.
            Finding::Failed(Failure::Refused | Failure::Foreign) if is_own_host => Finding::Own,
            Finding::Member | Finding::Own | Finding::Failed(_) | Finding::Pending => found,
        }
    }

    /// Contacts the other processes of this host once. Multicast alone is slower, and the few
    /// members that respond to an announcement can be commands that exit meanwhile.
    pub(super) async fn contact_neighbours(self) {
        let ports = to_try(&self.ports, None, Some(self.listen.port()), true);
        self.search(self.shared.advertised().ip(), &ports, 0).await;
    }

    /// Tries the lowest port, where a node usually is, and then the others in batches.
    ///
    /// Silence can mean that the host is down, or that it drops packets for closed ports, as Windows does. After
    /// a silent batch, only one further batch is therefore tried, which `attempt` selects in rotation.
    async fn search(&self, host: IpAddr, ports: &[u16], attempt: usize) -> Finding {
        let (first, others) = ports.split_at(ports.len().min(1));
        let batches: Vec<_> = first.chunks(1).chain(others.chunks(BATCH)).collect();
        let (mut finding, mut was_silent) = (Finding::Failed(Failure::Refused), false);
        let mut visits = JoinSet::new();
        for (index, batch) in batches.iter().enumerate() {
            if was_silent && index != attempt % batches.len() {
                continue;
            }
            let Some(open) = self.open_ports(host, batch).await else {
                // If the lowest port has responded, a firewall blocks these, so no member uses them.
                if index == 0 {
                    finding = Finding::Failed(Failure::Silent);
                }
                was_silent = true;
                continue;
            };
            for address in open {
                let shared = Arc::clone(&self.shared);
                visits.spawn(async move { visit(&shared, address).await });
                if let Ok(Some(Ok(next))) = timeout(EXCHANGE_WAIT, visits.join_next()).await {
                    finding = combine(finding, next);
                }
                if finding == Finding::Member {
                    return finding;
                }
            }
        }
        while finding != Finding::Member
            && let Some(next) = visits.join_next().await
        {
            finding = combine(finding, next.unwrap_or(Finding::Pending));
        }
        finding
    }

    /// Returns the addresses that accept a connection, in order, or `None` if all are silent.
    async fn open_ports(&self, host: IpAddr, ports: &[u16]) -> Option<Vec<SocketAddr>> {
        let mut probes = JoinSet::new();
        for port in ports {
            let (search, address) = (self.clone(), SocketAddr::new(host, *port));
            probes.spawn(async move { (address, search.probe(address).await) });
        }
        let mut results = probes.join_all().await;
        if results.iter().all(|(_, result)| *result == TcpProbeResult::NoAnswer) {
            return None;
        }
        results.retain(|(_, result)| *result == TcpProbeResult::Accepted);
        results.sort_unstable_by_key(|(address, _)| *address);
        Some(results.into_iter().map(|(address, _)| address).collect())
    }

    /// Checks whether a port accepts connections. During the first search, a silent port gets a
    /// second attempt.
    async fn probe(&self, address: SocketAddr) -> TcpProbeResult {
        let result = self.dialer.probe_in_turn(&self.shared, address, WAIT).await;
        if result != TcpProbeResult::NoAnswer || !self.shared.seeds.first_contact.is_open() {
            return result;
        }
        self.dialer.probe_in_turn(&self.shared, address, SECOND_WAIT).await
    }
}

/// Returns the ports of a host to try, in order. `known` is the lowest port with a known member,
/// and `own` the port of this node if it runs on that host.
///
/// A node takes the first free port, so all nodes of a host meet through the lowest one in use.
/// After a reload the nodes can have any ports, so the first search also looks above `own`.
fn to_try(
    range: &RangeInclusive<u16>,
    known: Option<u16>,
    own: Option<u16>,
    is_first_search: bool,
) -> Vec<u16> {
    // The ports above `own` are searched only to find a first member. With a `known` one, this node
    // has found the cluster, and only a lower port can be the one where all nodes meet.
    let ends_at_own = known.is_some() || !is_first_search;
    let is_end = |port: u16| Some(port) == known || (ends_at_own && Some(port) == own);
    range.clone().take_while(|port| !is_end(*port)).filter(|port| Some(*port) != own).collect()
}

/// Combines the findings for two ports of one host. A member wins; otherwise the least conclusive
/// finding does.
fn combine(one: Finding, other: Finding) -> Finding {
    let rank = |finding: &Finding| match finding {
        Finding::Member => 0,
        Finding::Failed(
            Failure::OtherUser(_) | Failure::Busy | Failure::Unresponsive | Failure::Silent,
        ) => 1,
        Finding::Pending => 2,
        Finding::Own => 3,
        Finding::Failed(Failure::Foreign) => 4,
        Finding::Failed(Failure::Refused) => 5,
    };
    std::cmp::min_by_key(one, other, rank)
}

/// Begins to exchange tables, and returns the outcome, or `None` if too many exchanges are in progress.
pub(super) fn exchange_with(
    shared: &Shared,
    address: SocketAddr,
) -> Option<oneshot::Receiver<Option<Failure>>> {
    let (sender, outcome) = oneshot::channel();
    // Before the exchange begins, so that its outcome cannot be missed.
    shared.seeds.watch(address, sender);
    let has_begun = shared.feed(|engine, now| engine.exchange_with(now, address))?;
    has_begun.then_some(outcome)
}

/// Exchanges tables with an address, and returns what is there. During the first search, an address
/// that leads back to this node is tried [`OWN_ROUNDS`] times, because it can be a load balancer.
pub(super) async fn visit(shared: &Shared, address: SocketAddr) -> Finding {
    for _ in 0..OWN_ROUNDS {
        let Some(outcome) = exchange_with(shared, address) else { return Finding::Pending };
        match timeout(2 * limits::STREAM_TIME, outcome).await {
            Ok(Ok(None)) => {} // the exchange has succeeded
            Ok(Ok(Some(failure))) => return Finding::Failed(failure),
            Ok(Err(_)) | Err(_) => return Finding::Pending,
        }
        let engine = shared.engine.lock();
        if engine.knows_at(address) {
            return Finding::Member;
        }
        // The address has responded, but is neither a healthy member nor this node.
        if engine.name_at(address) != Some(shared.local_name()) {
            return Finding::Failed(Failure::Foreign);
        }
        if !shared.seeds.first_contact.is_open() {
            break;
        }
    }
    Finding::Own
}

/// Returns whether `address` is the advertised address of this node, or one on which it listens.
pub(super) fn is_own(shared: &Shared, listen: SocketAddr, address: SocketAddr) -> bool {
    address == shared.advertised()
        || (address.port() == listen.port()
            && (address.ip() == listen.ip()
                || listen.ip().is_unspecified() && host::is_local(address.ip())))
}

#[cfg(test)]
mod tests {
    use super::to_try;

    #[test]
    fn the_search_covers_the_range_up_to_the_lowest_known_member() {
        for (known, own, is_first, ports) in [
            (None, None, true, &[1, 2, 3, 4][..]),
            (None, None, false, &[1, 2, 3, 4]),
            (Some(3), None, true, &[1, 2]),
            (Some(1), None, true, &[]),
            (None, Some(2), true, &[1, 3, 4]),
            (None, Some(2), false, &[1]),
            (Some(4), Some(2), true, &[1]),
            (None, Some(40_000), false, &[1, 2, 3, 4]),
        ] {
            assert_eq!(
                to_try(&(1..=4), known, own, is_first),
                ports,
                "{known:?} {own:?} {is_first}"
            );
        }
    }
}
