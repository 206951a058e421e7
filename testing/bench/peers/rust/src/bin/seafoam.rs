//! seafoam with its defaults and, like most others, without encryption. The argument `sealed` adds a key,
//! and `slow` probes once a second.

use std::collections::HashSet;
use std::sync::Arc;

use peers::{Board, Failure, Swarm, serve};
use seafoam::{Cluster, Config, Event, EventKind, EventKinds, EventOptions, NodeStatus};
use tokio_stream::StreamExt;

struct Seafoam {
    key: String,
    slow: bool,
    nodes: Vec<(Cluster, String)>,
}

fn number(name: &str) -> Option<usize> {
    name.strip_prefix('n')?.parse().ok()
}

/// Which nodes one node has reported alive.
struct View {
    node: usize,
    alive: HashSet<usize>,
    board: Arc<Board>,
}

impl View {
    fn note(&mut self, name: &str, status: NodeStatus) {
        let Some(who) = number(name).filter(|who| *who != self.node) else { return };
        match status {
            NodeStatus::Alive if self.alive.insert(who) => self.board.up(self.node),
            NodeStatus::Dead if self.alive.remove(&who) => self.board.down(self.node, who),
            _ => {}
        }
    }
}

impl Swarm for Seafoam {
    async fn start(&mut self, node: usize, _: usize, board: Arc<Board>) -> Result<u16, Failure> {
        let mut config = Config::new()
            .without_env()
            .cluster_name("peers")
            .name(format!("n{node}"))
            .listen_ip("127.0.0.1")
            .listen_port(0_u16)
            .keys(self.key.as_str())
            .multicast_enabled(false);
        if self.slow {
            config = config.heartbeat_millis(1000_u32);
        }
        if let Some((_, first)) = self.nodes.first() {
            config = config.initial_hosts([first.as_str()]);
        }
        let cluster = Cluster::start(config).await?;
        let kinds = EventKinds::of(&[EventKind::Status, EventKind::Broadcast]);
        let options = EventOptions { kinds, initial: true, ..EventOptions::default() };
        let mut events = cluster.events(options)?;
        let mut view = View { node, alive: HashSet::new(), board };
        tokio::spawn(async move {
            while let Some(event) = events.next().await {
                match &*event {
                    Event::Broadcast { .. } => view.board.heard(node),
                    Event::Status { node, status, .. } => view.note(&node.name, *status),
                    _ => {}
                }
            }
        });
        let address = cluster.local_node()?.address.to_string();
        let port = address.rsplit(':').next().and_then(|port| port.parse().ok()).unwrap_or(0);
        self.nodes.push((cluster, address));
        Ok(port)
    }

    async fn broadcast(&mut self, bytes: Vec<u8>) -> Result<(), Failure> {
        self.nodes[0].0.broadcast(&bytes)?;
        Ok(())
    }

    async fn kill(&mut self) -> Result<(), Failure> {
        if let Some((victim, _)) = self.nodes.pop() {
            victim.close().await?;
        }
        Ok(())
    }
}

fn main() {
    seafoam::set_log_level(seafoam::LogLevel::Error);
    let asked = |word: &str| std::env::args().any(|argument| argument == word);
    let (sealed, slow) = (asked("sealed"), asked("slow"));
    let key = if sealed { seafoam::generate_key().unwrap_or_default() } else { String::new() };
    serve(Seafoam { key, slow, nodes: Vec::new() });
}
