//! A simulated host: its engine, clock, member table, and the packets that its kernel buffers.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use seafoam_proto::claims::ClaimWrite;
use seafoam_proto::election::{ListFile, StoredTerm, TermFile};
use seafoam_proto::unstable::{StoreRequest, StoreResponse};
use seafoam_proto::{Engine, StreamFailure, TcpProbeResult, Time, Transmit};
use seafoam_proto::{Node, NodeStatus, Notice};

use crate::coordination::claims::ClaimFile;
use crate::coordination::wills::{Local, LocalSockets};
use crate::membership::watches::{AtWatch, WatchSocket};
use crate::messaging::connections::AtEnd;
use crate::world::World;

/// Number of datagrams that a kernel buffers for a process that does not read. The usual buffer of
/// 208 KiB holds this many small datagrams, at 768 bytes of bookkeeping each.
pub(crate) const SOCKET_DATAGRAMS: usize = 277;
/// Time after which the runtime closes a tunnel to a process that does not respond. A new one needs a handshake.
const TUNNEL_SILENCE: Duration = Duration::from_millis(2500);

/// An input of a host.
#[derive(Debug)]
pub(crate) enum Arrival {
    Datagram {
        from: usize,
        bytes: Vec<u8>,
    },
    Tunneled {
        from: usize,
        packet: Vec<u8>,
    },
    Request {
        from: usize,
        run: u64,
        token: u64,
        bytes: Vec<u8>,
    },
    Answer {
        run: u64,
        token: u64,
        answer: Result<Vec<u8>, StreamFailure>,
    },
    /// An ICMP error: no process listens on the port. The engine ignores it, but a slow host needs
    /// time to read it.
    Unreachable,
    /// A TCP probe, which only checks whether the kernel accepts a connection.
    TcpProbe {
        from: usize,
        run: u64,
        token: u64,
    },
    /// The proxy on the probing host has accepted the connection of a TCP probe.
    TcpProbeAccepted {
        run: u64,
        token: u64,
    },
    TcpProbeEnded {
        run: u64,
        token: u64,
        answer: TcpProbeResult,
    },
    /// A lighthouse's term has been written to disk.
    Persisted {
        run: u64,
        file: TermFile,
    },
    /// A list of lighthouses has been written to disk.
    ListPersisted {
        run: u64,
        file: ListFile,
    },
    /// Claims have been written to disk.
    ClaimsWritten {
        run: u64,
        write: ClaimWrite,
    },
    /// A request of this host reaches the arbiter's store.
    AtStore {
        run: u64,
        request: StoreRequest,
    },
    /// The response of the store, or the timeout.
    FromStore {
        run: u64,
        token: u64,
        response: StoreResponse,
        /// The instance ids and short ids of the processes whose exits the store of a machine has shown.
        exits: Vec<(u64, u32)>,
    },
    /// The process learns that its host has a new address.
    Moved {
        run: u64,
    },
    /// Something arrives at one end of the lasting connection with this number.
    Connection {
        number: u64,
        end: usize,
        what: AtEnd,
    },
    /// Something happens on the local connection with this number.
    Local {
        number: u64,
        what: Local,
    },
    /// Something happens on a watch connection.
    Watch(AtWatch),
    /// The timer for contacting the seeds has expired.
    Contact {
        run: u64,
        pause: Duration,
    },
}

/// A clock that can run too fast or too slowly and can jump forward.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Clock {
    world: Time,
    local: Time,
    /// Error of the rate, in microseconds per second.
    ppm: i64,
}

impl Clock {
    /// Returns the time that this clock shows at the world's time `now`.
    pub(crate) fn at(&self, now: Time) -> Time {
        let passed = now.0.saturating_sub(self.world.0);
        if self.ppm == 0 {
            return Time(self.local.0 + passed);
        }
        let rate = 1_000_000_i128 + i128::from(self.ppm);
        let counted = i128::from(passed) * rate / 1_000_000;
        Time(self.local.0 + u64::try_from(counted).unwrap_or(0))
    }

    /// Returns the world's time at which this clock reaches `local`.
    pub(crate) fn when(&self, local: Time) -> Time {
        if local == Time::NEVER {
            return local;
        }
        let wanted = local.0.saturating_sub(self.local.0);
        if self.ppm == 0 {
            return Time(self.world.0 + wanted);
        }
        let rate = 1_000_000_i128 + i128::from(self.ppm).max(-999_999);
        let passed = (i128::from(wanted) * 1_000_000 + rate - 1) / rate;
        Time(self.world.0.saturating_add(u64::try_from(passed).unwrap_or(u64::MAX)))
    }

    pub(crate) fn skip(&mut self, span: Duration) {
        self.local = self.local + span;
    }

    /// Changes the rate and moves the clock forward by `ahead`.
    pub(crate) fn set(&mut self, now: Time, ahead: Duration, ppm: i64) {
        *self = Self { world: now, local: self.at(now) + ahead, ppm };
    }
}

/// A disk with the files of a lighthouse.
#[derive(Clone, Debug)]
pub(crate) struct Disk {
    pub(crate) kept: StoredTerm,
    pub(crate) list: Option<ListFile>,
    pub(crate) claims: ClaimFile,
    /// Whether writes of the term and the claims fail.
    pub(crate) is_full: bool,
}

impl Disk {
    /// Returns whether the write has succeeded.
    pub(crate) fn write_claims(&mut self, now: Time, write: &ClaimWrite) -> bool {
        if !self.is_full {
            self.claims.write(now, write);
        }
        !self.is_full
    }
}

impl Default for Disk {
    fn default() -> Self {
        Self { kept: StoredTerm::NoDisk, list: None, claims: ClaimFile::default(), is_full: false }
    }
}

/// A host and its process.
#[derive(Default)]
pub(crate) struct Host {
    pub(crate) engine: Option<Engine>,
    /// Notices that the world has yet to handle: the engine's, and the events of runs of messages.
    pub(crate) notices: VecDeque<Notice>,
    pub(crate) view: BTreeMap<Arc<str>, Node>,
    /// Status of each member by number. Large worlds use it instead of `view`.
    pub(crate) slim: Option<Vec<Option<NodeStatus>>>,
    /// Time at which each member was last heard from, by this host's clock. Empty if ages are not
    /// recorded.
    pub(crate) heard: BTreeMap<Arc<str>, Time>,
    /// Number of healthy members in the table. `alive` counts only those that are ALIVE.
    pub(crate) healthy: usize,
    pub(crate) alive: usize,
    pub(crate) left: bool,
    pub(crate) runs: u64,
    /// Whether the store of a machine can prove the exit of the process, which its settings can forbid.
    pub(crate) shows_exit: bool,
    /// Generation with which each process started.
    pub(crate) starts: Vec<u64>,
    pub(crate) clock: Clock,
    /// Offset of the wall clock from the world's wall clock, in milliseconds.
    pub(crate) wall_offset_millis: i64,
    /// What the monotonic clock has gained on the wall clock since the engine first read both, in
    /// milliseconds. It stands for a long uptime before the simulation.
    pub(crate) gain_millis: u64,
    pub(crate) paused_until: Option<Time>,
    /// End of the time in which the sockets are blocked while timers still run.
    pub(crate) blocked_until: Option<Time>,
    pub(crate) waiting: VecDeque<Arrival>,
    /// Number of datagrams in `waiting`.
    pub(crate) datagrams_waiting: usize,
    /// By sender, when its first tunneled packet in `waiting` arrived.
    pub(crate) tunneled_since: BTreeMap<usize, Time>,
    /// Packets to send when the sockets are no longer blocked.
    pub(crate) held: Vec<Transmit>,
    /// Time to process one packet. `busy_until` is the time at which all earlier packets are
    /// processed.
    pub(crate) slowness: Duration,
    pub(crate) busy_until: Time,
    pub(crate) seeds: Vec<usize>,
    /// Number of address changes.
    pub(crate) moves: u8,
    /// Tokens of the TCP exchanges and probes that this process started and that have not ended.
    pub(crate) exchanges: BTreeSet<u64>,
    /// Number of TCP connections that others have opened to this host: exchanges, probes and those of groups.
    pub(crate) accepted: u64,
    pub(crate) local: LocalSockets,
    /// The name that the kernel holds while the process runs.
    pub(crate) exit_mark: Option<String>,
    /// The open watch connections by their tokens, each with its other end once that is accepted.
    pub(crate) watches: BTreeMap<u64, Option<WatchSocket>>,
    /// The disk. Its content survives the process.
    pub(crate) disk: Disk,
    /// Term of the lease that the engine reported last, and the end of the lease by this host's
    /// clock.
    pub(crate) lease: Option<(u64, Time)>,
    /// The two last election configurations of this host, newest first, each with the time at which
    /// it was last in use.
    pub(crate) configured: [(u64, Time); 2],
    /// Time of this host's entry in the world's list of deadlines.
    pub(crate) entered: Time,
}

impl Host {
    pub(crate) fn put(&mut self, node: Node) {
        let counts = |node: &Node| {
            (usize::from(node.is_healthy()), usize::from(node.status == NodeStatus::Alive))
        };
        if self.slim.is_some() {
            self.put_slim(&node.name, Some(node.status));
            return;
        }
        let after = counts(&node);
        let before = match self.view.get_mut(&node.name) {
            Some(old) => counts(&std::mem::replace(old, node)),
            None => {
                self.view.insert(Arc::clone(&node.name), node);
                (0, 0)
            }
        };
        self.healthy = self.healthy + after.0 - before.0;
        self.alive = self.alive + after.1 - before.1;
    }

    pub(crate) fn remove(&mut self, name: &str) {
        if self.slim.is_some() {
            self.put_slim(name, None);
            return;
        }
        self.heard.remove(name);
        if let Some(node) = self.view.remove(name) {
            self.healthy -= usize::from(node.is_healthy());
            self.alive -= usize::from(node.status == NodeStatus::Alive);
        }
    }

    /// Stores the status of a member in `slim`. Its name must be its address, which gives its
    /// number.
    fn put_slim(&mut self, name: &str, status: Option<NodeStatus>) {
        let number = name.parse().ok().and_then(World::node_at);
        let (Some(slim), Some(number)) = (&mut self.slim, number) else { return };
        if slim.len() <= number {
            slim.resize(number + 1, None);
        }
        let Some(place) = slim.get_mut(number) else { return };
        let counts = |status: Option<NodeStatus>| {
            let healthy = status.is_some_and(NodeStatus::is_healthy);
            (usize::from(healthy), usize::from(status == Some(NodeStatus::Alive)))
        };
        let (before, after) = (counts(*place), counts(status));
        *place = status;
        self.healthy = self.healthy + after.0 - before.0;
        self.alive = self.alive + after.1 - before.1;
    }

    /// Returns the status of a member by name and number, or `None` if it is not listed.
    pub(crate) fn status(&self, name: &str, number: usize) -> Option<NodeStatus> {
        match &self.slim {
            Some(slim) => slim.get(number).copied().flatten(),
            None => self.view.get(name).map(|node| node.status),
        }
    }

    /// Ends the process. Packets that its kernel has buffered are lost.
    pub(crate) fn end(&mut self) {
        self.engine = None;
        self.waiting.clear();
        self.datagrams_waiting = 0;
        self.held.clear();
        self.exchanges.clear();
        self.lease = None;
        self.exit_mark = None;
        self.paused_until = None;
        self.blocked_until = None;
    }

    /// Records that the process uses this election configuration at `now`.
    pub(crate) fn note_configuration(&mut self, configuration: u64, now: Time) {
        if self.configured[0].0 != configuration {
            self.configured[1] = self.configured[0];
        }
        self.configured[0] = (configuration, now);
    }

    /// Returns true if this election configuration was in use at any time since `then`.
    pub(crate) fn had_configuration(&self, configuration: u64, then: Time) -> bool {
        self.configured.iter().any(|(had, last)| *had == configuration && *last >= then)
    }

    /// Prepares the host for a new process and discards the state of the previous one.
    pub(crate) fn begin(&mut self) {
        self.end();
        self.runs += 1;
        self.left = false;
        self.view.clear();
        self.slim.iter_mut().for_each(Vec::clear);
        self.heard.clear();
        self.healthy = 0;
        self.alive = 0;
        self.busy_until = Time::ZERO;
    }

    /// Returns the end of the time in which the process reads nothing.
    pub(crate) fn unresponsive_until(&self) -> Option<Time> {
        self.paused_until.max(self.blocked_until)
    }

    /// Buffers an input while the process does not read. Returns false if the buffer is full, so
    /// that the datagram is lost.
    pub(crate) fn keep(&mut self, now: Time, arrival: Arrival) -> bool {
        if self.waiting.is_empty() {
            self.tunneled_since.clear();
        }
        if let Arrival::Tunneled { from, .. } = arrival
            && now.since(*self.tunneled_since.entry(from).or_insert(now)) > TUNNEL_SILENCE
        {
            return false;
        }
        if matches!(arrival, Arrival::Datagram { .. }) {
            if self.datagrams_waiting >= SOCKET_DATAGRAMS {
                return false;
            }
            self.datagrams_waiting += 1;
        }
        self.waiting.push_back(arrival);
        true
    }

    /// Returns the next time at which this host needs to run, by the world's clock.
    pub(crate) fn next(&self) -> Time {
        let Some(engine) = &self.engine else { return Time::NEVER };
        if let Some(until) = self.paused_until {
            return until;
        }
        let timer = self.clock.when(engine.next_deadline()).max(self.busy_until);
        timer.min(self.blocked_until.unwrap_or(Time::NEVER))
    }
}
