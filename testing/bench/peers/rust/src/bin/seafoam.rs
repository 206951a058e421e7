//! seafoam with its defaults and, like most others, without encryption. The argument `sealed` adds a key,
//! and `slow` probes once a second.

use std::collections::HashSet;
use std::os::fd::BorrowedFd;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::UnixListener;
use std::sync::Arc;

use peers::{Board, Failure, Swarm, serve};
use seafoam::{Cluster, Config, Event, EventKind, EventKinds, EventOptions, NodeStatus};
use tokio_stream::StreamExt;

struct Seafoam {
    key: String,
    slow: bool,
    nodes: Vec<(Cluster, String)>,
    marks: Vec<UnixListener>,
}

/// Returns copies of the exit marks of all nodes (docs/internals/protocol.md). While they exist, a
/// closed node is detected only through the network, as on separate hosts.
fn exit_marks() -> Result<Vec<UnixListener>, Failure> {
    let mut marks = Vec::new();
    for entry in std::fs::read_dir("/proc/self/fd")? {
        let number = entry?.file_name().to_string_lossy().parse()?;
        // SAFETY: the descriptor is only duplicated. If the engine has just closed it, that fails or
        // copies another one, which is dropped below.
        let Ok(copy) = unsafe { BorrowedFd::borrow_raw(number) }.try_clone_to_owned() else {
            continue;
        };
        let socket = UnixListener::from(copy);
        let Ok(address) = socket.local_addr() else { continue };
        if address.as_abstract_name().is_some_and(|name| name.starts_with(b"seafoam-node-")) {
            marks.push(socket);
        }
    }
    Ok(marks)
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
        self.marks = exit_marks()?;
        if self.marks.len() < self.nodes.len() {
            let (found, nodes) = (self.marks.len(), self.nodes.len());
            return Err(format!("found {found} exit marks for {nodes} nodes").into());
        }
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
    serve(Seafoam { key, slow, nodes: Vec::new(), marks: Vec::new() });
}
