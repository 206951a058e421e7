//! A second listener for a node that started while its port range was full.
//!
//! Other nodes search only the range. The processes that hold it exit in a reload, so a node outside
//! the range takes the first of their ports that becomes free. It accepts table exchanges there, from
//! which the caller learns its real address.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::sleep;

use super::stream::Acceptor;
use super::udp;
use crate::log::logged;
use crate::shared::Shared;
use crate::system::address::Scope;

/// Interval between two attempts. If all holders of the range exit at the same time, the host cannot
/// be found for this long.
const INTERVAL: Duration = Duration::from_millis(100);

/// Waits for one of these ports to become free, and then listens on it while the cluster runs.
pub(super) async fn listen(
    shared: Arc<Shared>,
    acceptor: Arc<Acceptor>,
    listen: SocketAddr,
    scope: Scope,
    ports: Vec<u16>,
) {
    // Many nodes can be waiting, so each begins at a different port, and tries only one per
    // attempt.
    let mut turn = usize::from(listen.port());
    while !shared.waiters.has_begun_leave() {
        sleep(INTERVAL).await;
        turn = turn.wrapping_add(1);
        let Some(port) = candidate(&shared, &ports, turn) else { continue };
        if let Ok(listener) = udp::listen_at(SocketAddr::new(listen.ip(), port), &scope) {
            logged!(Debug, "{}: also accepts connections on port {port}", shared.local_name());
            return acceptor.listen_on_second_port(listener).await;
        }
    }
}

/// Returns a port that no healthy member uses.
fn candidate(shared: &Shared, ports: &[u16], turn: usize) -> Option<u16> {
    let ip = shared.advertised().ip();
    let engine = shared.engine.lock();
    let unused = ports.iter().copied().filter(|port| !engine.knows_at((ip, *port).into()));
    unused.clone().nth(turn.checked_rem(unused.count())?)
}
