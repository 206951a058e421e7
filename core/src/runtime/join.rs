//! `join`: contacts addresses concurrently and returns who responded, and why others did not.

use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::OwnedSemaphorePermit;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until, timeout, timeout_at};

use super::hosts::{Host, Seed};
use super::ports::{exchange_with, is_own};
use super::resolve::short;
use crate::shared::Shared;
use crate::shared::pending::{Pending, Promise, pending};
use crate::shared::seeds::{Failure, loopback_hint};
use crate::system::host::is_elsewhere;
use crate::{Error, JoinFailure, JoinReason, Joined, Node, NodeStatus, Result, limits};

/// Delay before an address is contacted again that gave no response.
const RETRY_DELAY: Duration = Duration::from_millis(250);
/// Time that the other addresses of a host have to respond after the first one. A name often lists
/// addresses of nodes that are gone.
const GRACE: Duration = Duration::from_millis(250);
/// Interval at which a call checks whether the application still waits for it.
const CALLER_CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Interval at which a call checks whether the name of this node is still contested.
const NAME_CHECK_INTERVAL: Duration = Duration::from_millis(10);

/// The reason why a host could not be joined, and its description.
type HostFailure = (JoinReason, String);

impl Shared {
    /// Contacts all addresses at the same time. Completes when each has responded or failed, or
    /// after the timeout.
    pub(crate) fn join(
        self: &Arc<Self>,
        addresses: &[impl AsRef<str>],
        timeout: Duration,
    ) -> Pending<Joined> {
        let (seeds, permits) = match self.prepare_join(addresses) {
            Ok(prepared) => prepared,
            Err(error) => return Pending::ready(Err(error)),
        };
        let (promise, pending) = pending();
        let shared = Arc::clone(self);
        let caller = Caller { shared: Arc::clone(self), promise: Some(promise) };
        let task = async move {
            let _permits = permits;
            let deadline = Instant::now() + timeout.min(limits::WAIT);
            let joining = async {
                let joined = reach_all(&shared, seeds, deadline).await;
                shared.confirm_name().await.map(|()| joined)
            };
            caller.deliver(joining).await;
        };
        super::spawn(self, task);
        pending
    }

    /// Fails if another process has the name of this node. The node has then joined no member, even if an address has
    /// responded. Does not complete if the node closes for that reason.
    async fn confirm_name(&self) -> Result<()> {
        while self.is_name_contested() {
            sleep(NAME_CHECK_INTERVAL).await;
        }
        match self.name_wait() {
            Some(reason) => Err(Error::conflict(format!(
                "nobody was joined, because {reason}: give each process a name of its own, or none"
            ))),
            None => Ok(()),
        }
    }

    /// Parses the addresses of a `join`, and takes a permit for the lookup of each.
    fn prepare_join(
        &self,
        addresses: &[impl AsRef<str>],
    ) -> Result<(Vec<(String, Seed)>, OwnedSemaphorePermit)> {
        self.check_with_reason()?;
        self.check_can_join()?;
        let seeds = self.parse_seeds(addresses)?;
        let count = u32::try_from(seeds.len()).unwrap_or(u32::MAX);
        let permits = Arc::clone(&self.lookups).try_acquire_many_owned(count).map_err(|_| {
            let text =
                format!("{} addresses are being contacted, which is the limit", limits::LOOKUPS);
            Error::busy(text)
        })?;
        Ok((seeds, permits))
    }

    /// Fails after `leave`, because members never accept an instance again that has left.
    pub(crate) fn check_can_join(&self) -> Result<()> {
        self.check()?;
        if self.local_node()?.is_some_and(|node| node.status == NodeStatus::Left) {
            let text = "this node has left the cluster and cannot join again: close it and start a new one";
            return Err(Error::closed_because(text));
        }
        Ok(())
    }

    /// Parses all addresses before any is contacted.
    fn parse_seeds(&self, addresses: &[impl AsRef<str>]) -> Result<Vec<(String, Seed)>> {
        if addresses.len() > limits::INITIAL_HOSTS {
            let (count, most) = (addresses.len(), limits::INITIAL_HOSTS);
            let text = format!("{count} addresses were given, and {most} is the most");
            return Err(Error::invalid(text));
        }
        let parse = |text: &str| {
            let seed = Seed::parse(text, self.default_port).ok_or_else(|| {
                let text = format!(
                    "{:?} is not an address: use host, host:port, ip:port, [ipv6]:port, srv:name or file:path",
                    short(text)
                );
                Error::invalid_address(text)
            })?;
            if let Seed::Host(host) = &seed {
                self.check_family(text, host.target.literal())?;
            }
            Ok((text.to_owned(), seed))
        };
        addresses.iter().map(|text| parse(text.as_ref())).collect()
    }

    /// Returns the address on which this node listens.
    fn listen_address(&self) -> SocketAddr {
        let settings = self.settings.read();
        SocketAddr::new(settings.listen_ip, settings.listen_port)
    }

    /// Returns the node that responds at an address, if the table has it.
    fn node_at(&self, address: SocketAddr) -> Option<Arc<Node>> {
        let name = self.feed(|engine, _| engine.name_at(address)).flatten()?;
        self.view.read().find(&name, self.now())
    }
}

/// The waiting call. A join can close the cluster by a name conflict, which drops the task; the call
/// then fails with that reason.
struct Caller {
    shared: Arc<Shared>,
    promise: Option<Promise<Joined>>,
}

impl Caller {
    /// Delivers the result, unless the application has stopped waiting for it.
    async fn deliver(mut self, joined: impl Future<Output = Result<Joined>>) {
        let mut joined = pin!(joined);
        while self.promise.as_ref().is_some_and(|promise| !promise.is_abandoned()) {
            if let Ok(joined) = timeout(CALLER_CHECK_INTERVAL, &mut joined).await
                && let Some(promise) = self.promise.take()
            {
                promise.deliver(self.shared.check_with_reason().and(joined));
            }
        }
    }
}

impl Drop for Caller {
    fn drop(&mut self) {
        if let (Some(promise), Err(reason)) = (self.promise.take(), self.shared.check_with_reason())
        {
            promise.deliver(Err(reason));
        }
    }
}

/// Contacts all seeds concurrently. Returns the members sorted by name, and the failures in the
/// order of the seeds.
async fn reach_all(shared: &Arc<Shared>, seeds: Vec<(String, Seed)>, deadline: Instant) -> Joined {
    let mut tasks = JoinSet::new();
    for (index, (text, seed)) in seeds.into_iter().enumerate() {
        let shared = Arc::clone(shared);
        tasks.spawn(async move { (index, reach_seed(&shared, text, seed, deadline).await) });
    }
    let (mut members, mut failures) = (Vec::new(), Vec::new());
    while let Some(ended) = tasks.join_next().await {
        let Ok((index, outcomes)) = ended else { continue }; // it panicked, or the cluster is closing
        for outcome in outcomes {
            match outcome {
                Ok(found) => members.extend(found),
                Err(failure) => failures.push((index, failure)),
            }
        }
    }
    members.sort_unstable_by(|one: &Arc<Node>, other| one.name.cmp(&other.name));
    members.dedup_by(|one, other| one.name == other.name);
    failures.sort_unstable_by_key(|(index, _)| *index);
    Joined::new(members, failures.into_iter().map(|(_, failure)| failure).collect())
}

/// Contacts the hosts of a seed. Returns the outcome of each.
async fn reach_seed(
    shared: &Arc<Shared>,
    text: String,
    seed: Seed,
    deadline: Instant,
) -> Vec<Result<Vec<Arc<Node>>, JoinFailure>> {
    let unresolved = |why: &str| JoinFailure::new(&text, JoinReason::Unresolved, why);
    let hosts = match timeout_at(deadline, seed.hosts(shared.default_port)).await {
        Ok(Ok(hosts)) => hosts,
        Ok(Err(error)) => return vec![Err(unresolved(&error.to_string()))],
        Err(_) => return vec![Err(unresolved("it could not be read before the timeout"))],
    };
    let mut outcomes: Vec<_> = hosts.refused.iter().map(|why| Err(unresolved(why))).collect();
    let mut tasks = JoinSet::new();
    for host in hosts.all {
        let shared = Arc::clone(shared);
        tasks.spawn(async move {
            let reached = reach(&shared, &host, deadline).await;
            reached.map_err(|(reason, why)| JoinFailure::new(&host.text, reason, why))
        });
    }
    while let Some(outcome) = tasks.join_next().await {
        outcomes.extend(outcome);
    }
    outcomes
}

/// Contacts all addresses of a host except those of this node. Returns the members that respond.
async fn reach(
    shared: &Arc<Shared>,
    host: &Host,
    deadline: Instant,
) -> Result<Vec<Arc<Node>>, HostFailure> {
    let target = &host.target;
    let unresolved = |why: String| {
        shared.counters.resolve_failures.one();
        (JoinReason::Unresolved, format!("{:?} does not resolve: {why}", short(&target.host)))
    };
    let found = timeout_at(deadline, host.addresses(shared.advertised().is_ipv4())).await;
    let found = found.map_err(|_| unresolved("the resolver does not answer".to_owned()))?;
    let addresses = found.map_err(|error| unresolved(error.to_string()))?;
    shared.place_seed(&host.text, &addresses, false);
    let listen = shared.listen_address();
    let is_other = |address: &SocketAddr| !is_own(shared, listen, *address);
    let addresses: Vec<_> = addresses.into_iter().filter(is_other).collect();
    if addresses.is_empty() {
        return Ok(Vec::new());
    }
    if listen.ip().is_loopback() && addresses.iter().all(is_elsewhere) {
        return Err((JoinReason::Silent, loopback_hint(listen.ip(), &target.text())));
    }
    reach_addresses(shared, &addresses, deadline).await
}

/// Contacts the addresses of one host concurrently. After the first response, the others have [`GRACE`].
async fn reach_addresses(
    shared: &Arc<Shared>,
    addresses: &[SocketAddr],
    deadline: Instant,
) -> Result<Vec<Arc<Node>>, HostFailure> {
    let mut attempts = JoinSet::new();
    for address in addresses.iter().copied() {
        let shared = Arc::clone(shared);
        attempts.spawn(async move { reach_address(&shared, address, deadline).await });
    }
    // `members` is set once any address has responded, even if that was this node itself.
    let (mut members, mut failure) = (None, Failure::Silent);
    // Each attempt ends at the deadline by itself, and then reports its last failure.
    let mut end = deadline + GRACE;
    while let Ok(Some(outcome)) = timeout_at(end, attempts.join_next()).await {
        match outcome {
            Ok(Ok(member)) => {
                end = end.min(Instant::now() + GRACE);
                members.get_or_insert_with(Vec::new).extend(member);
            }
            Ok(Err(other)) => failure = failure.min(other), // the most informative one
            Err(_) => {}
        }
    }
    // An attempt that was cut off at the deadline may have got as far as a connection.
    let failure =
        shared.seeds.failure_so_far(addresses).map_or(failure, |so_far| so_far.min(failure));
    members.ok_or_else(|| (failure.reason(), failure.to_string()))
}

/// Exchanges tables with an address until a member responds, a failure is final, or the deadline
/// has passed. Returns `None` if the address leads to this node.
async fn reach_address(
    shared: &Arc<Shared>,
    address: SocketAddr,
    deadline: Instant,
) -> Result<Option<Arc<Node>>, Failure> {
    let mut last = Failure::Silent;
    while Instant::now() < deadline {
        if let Some(outcome) = exchange_with(shared, address) {
            let Ok(outcome) = timeout_at(deadline, outcome).await else { break };
            match outcome {
                Ok(None) => match shared.node_at(address) {
                    Some(node) if node.name == shared.local_name() => return Ok(None),
                    Some(node) => return Ok(Some(node)),
                    // The peer has not sent its name yet, or this node rejected its table.
                    None => last = Failure::Foreign,
                },
                Ok(Some(temporary @ (Failure::Silent | Failure::Unresponsive | Failure::Busy))) => {
                    last = temporary;
                }
                Ok(Some(failure)) => {
                    if let Failure::OtherUser(user) = failure {
                        shared.report_split(user);
                    }
                    return Err(failure);
                }
                Err(_) => {} // the exchange was dropped without an outcome
            }
        }
        sleep_until(deadline.min(Instant::now() + RETRY_DELAY)).await;
    }
    Err(last)
}
