//! Storage of peer addresses in `state_dir`, so that a node can rejoin if no seed responds.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use super::state::{self, StateDir, Stored};
use crate::shared::Shared;
use crate::{NodeStatus, limits};

pub(super) const PEERS: Stored = Stored { name: "peers", title: "seafoam peers 1" };
/// Interval at which the addresses are saved if they have changed.
const SAVE_PAUSE: Duration = Duration::from_secs(15);
/// Delay before the second attempt to reach stored peers. It doubles after each attempt.
const FIRST_PAUSE: Duration = Duration::from_millis(500);
/// Maximum delay between two attempts to reach stored peers.
const LONGEST_PAUSE: Duration = Duration::from_secs(10);
/// Number of stored peers that a node without other members contacts per attempt. Other nodes
/// contact one.
const TRIES: usize = 4;

/// Returns the addresses of the other members: the healthy ones, and then the dead ones.
fn present(shared: &Shared) -> Vec<SocketAddr> {
    let own = shared.local_name();
    let view = shared.view.read();
    let healthy = view.nodes().filter(|node| node.is_healthy());
    let dead = view.nodes().filter(|node| node.status == NodeStatus::Dead);
    let others = healthy.chain(dead).filter(|node| node.name != own);
    let addresses = others.filter_map(|node| Some(SocketAddr::new(node.ip?, node.port)));
    addresses.take(limits::PEERS_REMEMBERED).collect()
}

/// Reads the addresses that an earlier process has saved.
pub(super) fn load(shared: &Shared, dir: &StateDir) {
    let found = dir.load(PEERS, |line| line.parse().ok()).unwrap_or_default();
    shared.peers.update(found);
}

/// Saves the addresses whenever they have changed, while the node runs.
pub(super) async fn remember(shared: Arc<Shared>, dir: Arc<StateDir>) {
    let current = || Some(shared.peers.update(present(&shared))).filter(|peers| !peers.is_empty());
    state::remember(dir, PEERS, SAVE_PAUSE, Vec::new(), current).await;
}

/// Saves the addresses when the node ends.
pub(super) async fn save_at_end(shared: &Shared, dir: &Arc<StateDir>) {
    let peers = shared.peers.update(present(shared));
    if !peers.is_empty()
        && let Err(error) = Arc::clone(dir).write(move |dir| dir.save(PEERS, &peers)).await
    {
        state::note_unsaved(dir, PEERS, &error);
    }
}

/// Contacts stored peers that are not members, one after the other, while the node runs. A node
/// without other members contacts several at a time. Other nodes contact one now and then, because
/// the cluster may have formed in two parts.
pub(super) async fn follow(shared: Arc<Shared>) {
    // `turn` is the index of the last contacted peer, modulo their number.
    let (mut turn, mut pause, mut is_first) = (usize::MAX - 1, FIRST_PAUSE, true);
    while shared.seeks_members() {
        let (own, healthy) = (shared.advertised(), shared.healthy_addresses());
        let alone = healthy.len() <= 1;
        let count = if alone { TRIES } else { 1 };
        let targets = shared.peers.next(&mut turn, count, |peer| {
            *peer != own && peer.is_ipv4() == own.is_ipv4() && !healthy.contains(peer)
        });
        if !targets.is_empty() {
            shared.feed(|engine, now| engine.contact(now, &targets));
        }
        if std::mem::take(&mut is_first) {
            shared.search.tried();
            shared.seeds.evidence_changed.notify_one(); // the search may be over now
        }
        tokio::time::sleep(pause).await;
        pause = if alone { (pause * 2).min(LONGEST_PAUSE) } else { LONGEST_PAUSE };
    }
}
