//! A sole voter looks for its predecessor. In a rolling update, the name in its own entry of the list
//! still resolves to the old process, and no other voter would tell it so.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::ports::{exchange_with, is_own};
use super::resolve::Target;
use super::seeds::{FIRST_PAUSE, LONGEST_PAUSE};
use crate::LeaderScope;
use crate::log::logged;
use crate::shared::Shared;
use crate::shared::seeds::Failure;

/// Time for which a voter waits while its entry does not resolve or its host is silent. The entry may
/// never work from inside, as behind NAT. With `wait_for_name`, it waits without a limit.
const PATIENCE: Duration = Duration::from_secs(15);
/// Maximum time for which it waits for the first responses of its seeds.
const SEED_PATIENCE: Duration = Duration::from_secs(2);
/// Interval between two checks for these responses.
const SEED_CHECK: Duration = Duration::from_millis(10);
/// Maximum number of addresses of the entry that are checked.
const ADDRESSES: usize = 16;

/// What is at the addresses of the entry.
enum Finding {
    /// This node, other members, or nothing.
    Free,
    /// A process that has the name of this node, or that may have it and does not respond.
    Taken(String),
    /// The entry does not resolve, or no packet comes back.
    Unknown(String),
}

/// Starts the check if this node is the only voter of its election. Call this before any input.
pub(crate) fn look_for_predecessor(shared: &Arc<Shared>) {
    // Only the voters of this node's election count: those of its datacenter if each has a leader,
    // and none with `fallback`.
    let (mut entries, listen, waits) = {
        let settings = shared.settings.read();
        let mut entries = settings.lighthouse_entries();
        if settings.leader_scope == LeaderScope::Datacenter {
            entries.retain(|entry| entry.datacenter == Some(settings.datacenter));
        }
        if settings.fallback {
            entries.clear();
        }
        (entries, SocketAddr::new(settings.listen_ip, settings.listen_port), settings.wait_for_name)
    };
    let sole =
        entries.pop().filter(|entry| entries.is_empty() && *entry.name == *shared.local_name());
    let Some(target) = sole.and_then(|entry| Target::parse(&entry.host, shared.default_port))
    else {
        return;
    };
    let has_seeds = !shared.settings.read().initial_hosts.is_empty();
    // No other process can have this node's own address, and there is no seed that could know one.
    if !has_seeds && target.literal().is_some_and(|address| is_own(shared, listen, address)) {
        return;
    }
    set_doubt(shared, &target, Some("the check has not ended"));
    super::spawn(shared, check(Arc::clone(shared), target, listen, waits));
}

/// Sets the reason why this voter must not vote yet, or clears it.
fn set_doubt(shared: &Shared, target: &Target, why: Option<&str>) {
    let reason = why.map(|why| {
        let entry = target.text();
        format!("this sole voter cannot rule out a predecessor at its address {entry}: {why}")
            .into()
    });
    shared.feed(|engine, now| engine.set_name_doubt(now, reason));
}

/// Keeps the voter from voting until it has no predecessor, and then contacts its entry
/// periodically. `waits` is `wait_for_name`.
async fn check(shared: Arc<Shared>, target: Target, listen: SocketAddr, waits: bool) {
    let (began, mut is_logged) = (Instant::now(), false);
    loop {
        let is_late = began.elapsed() >= PATIENCE;
        let why = match inspect_entry(&shared, &target, listen).await {
            Finding::Free => break,
            Finding::Unknown(why) if is_late && !waits => {
                logged!(Warn, "{why}: this sole voter assumes that it has no running predecessor");
                break;
            }
            Finding::Taken(why) | Finding::Unknown(why) => why,
        };
        if is_late && !std::mem::replace(&mut is_logged, true) {
            logged!(Warn, "{why}: this sole voter does not vote until it has no predecessor");
        }
        set_doubt(&shared, &target, Some(&why));
        sleep(FIRST_PAUSE).await;
    }
    // The seeds may know the predecessor, or a voter with another list.
    while shared.search.awaits_seeds() && began.elapsed() < SEED_PATIENCE {
        sleep(SEED_CHECK).await;
    }
    set_doubt(&shared, &target, None);
    // A process that appears there later learns of this one, and one of the two gives up the name.
    let is_here = target.literal().is_some_and(|address| is_own(&shared, listen, address));
    while !is_here && !shared.waiters.has_begun_leave() {
        sleep(LONGEST_PAUSE).await;
        let others = other_addresses(&shared, &target, listen).await.unwrap_or_default();
        shared.feed(|engine, now| engine.contact(now, &others));
    }
}

/// Resolves the entry, and returns its addresses other than this node's.
async fn other_addresses(
    shared: &Shared,
    target: &Target,
    listen: SocketAddr,
) -> std::io::Result<Vec<SocketAddr>> {
    let found = target.look_up(shared.advertised().is_ipv4()).await?;
    Ok(found.into_iter().filter(|at| !is_own(shared, listen, *at)).take(ADDRESSES).collect())
}

/// Exchanges tables with each address of the entry that is not this node's.
async fn inspect_entry(shared: &Shared, target: &Target, listen: SocketAddr) -> Finding {
    let addresses = match other_addresses(shared, target, listen).await {
        Ok(addresses) => addresses,
        Err(error) => {
            return Finding::Unknown(format!("{} does not resolve: {error}", target.text()));
        }
    };
    let mut outcomes = Vec::new();
    for at in addresses {
        let Some(outcome) = exchange_with(shared, at) else {
            return Finding::Taken(format!("too many connections are open to ask {at}"));
        };
        outcomes.push((at, outcome));
    }
    let mut finding = Finding::Free;
    for (at, outcome) in outcomes {
        match outcome.await.unwrap_or(Some(Failure::Silent)) {
            None if shared.engine.lock().is_namesake_at(at) => {
                return Finding::Taken(format!("the process at {at} has the same name"));
            }
            None | Some(Failure::Refused) => {}
            // It does not reveal its name, and would never learn of this node's decisions.
            Some(Failure::OtherUser(user)) => {
                shared.report_split(user);
                return Finding::Taken(format!("the node at {at} belongs to {user}"));
            }
            // A process accepts connections there. It can be a paused or busy predecessor.
            Some(failure @ (Failure::Unresponsive | Failure::Busy)) => {
                return Finding::Taken(format!("{at} does not respond: {failure}"));
            }
            Some(failure @ (Failure::Silent | Failure::Foreign)) => {
                finding = Finding::Unknown(format!("{at} does not respond: {failure}"));
            }
        }
    }
    finding
}
