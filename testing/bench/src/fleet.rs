//! Engines in virtual time, driven as the runtime drives them. Their calls can be measured without
//! network, clock and scheduler.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use seafoam::{Config, Error, Stats};
use seafoam_proto::{Engine, IoAction, LocalNode, StreamFailure, TcpProbeResult, Time, Transmit};

/// Delay of a datagram. Some pairs have a little more, so that answers do not all arrive in one
/// moment.
const DELAY: Duration = Duration::from_micros(300);
/// Time until all nodes have met and gossip has ended.
const SETTLES: Duration = Duration::from_secs(400);
/// The wall clock at the beginning, milliseconds since the epoch.
const WALL_MILLIS: u64 = 1_700_000_000_000;
/// A fixed key, so that runs are repeatable.
const KEY: &str = "c2VhZm9hbSBzZWFmb2FtIHNlYWZvYW0gc2VhZm9hbSE=";

/// Runs and measures each call of an engine.
pub trait Meter {
    /// Runs it.
    fn run<T>(&mut self, call: impl FnOnce() -> T) -> T;
}

/// Counts nothing.
#[derive(Clone, Copy, Debug, Default)]
pub struct Unmetered;

impl Meter for Unmetered {
    fn run<T>(&mut self, call: impl FnOnce() -> T) -> T {
        call()
    }
}

/// An input of an engine.
enum Arrival {
    Datagram { from: usize, bytes: Vec<u8> },
    Timeout,
    Stream { token: u64, answer: Result<Vec<u8>, StreamFailure> },
    TcpProbe { token: u64 },
}

/// Engines of one cluster, numbered from 0, on a network that loses nothing.
pub struct Fleet {
    engines: Vec<Engine>,
    /// Arrivals in the order of their times. The number orders those of the same time.
    queue: BTreeMap<(Time, u64), (usize, Arrival)>,
    /// The moment for which each engine is in the queue.
    entered: Vec<(Time, u64)>,
    serial: u64,
    now: Time,
    /// Reused for each turn, as in the runtime.
    out: Vec<Transmit>,
    /// Memory of each engine's datagrams that were sent.
    spent: Vec<Vec<Vec<u8>>>,
    /// Datagrams sent so far.
    pub datagrams: u64,
    /// Number of timeouts that the engines have handled.
    pub deadlines: u64,
}

impl Fleet {
    /// Returns a cluster at rest with this number of nodes, optionally encrypted.
    ///
    /// # Errors
    /// The error of an invalid configuration.
    pub fn at_rest(nodes: usize, sealed: bool) -> Result<Self, Error> {
        let key = if sealed { KEY } else { "" };
        let config = Config::new().without_env().multicast_enabled(false).keys(key);
        let settings = config.resolve()?;
        let mut fleet = Self {
            engines: Vec::with_capacity(nodes),
            queue: BTreeMap::new(),
            entered: vec![(Time::NEVER, 0); nodes],
            serial: 0,
            now: Time::ZERO,
            out: Vec::new(),
            spent: vec![Vec::new(); nodes],
            datagrams: 0,
            deadlines: 0,
        };
        for number in 0..nodes {
            let me = LocalNode {
                name: address(number).to_string().into(),
                address: address(number),
                generation: WALL_MILLIS + number as u64,
                instance: number as u64 + 1,
                seed: number as u64 * 7919 + 1,
            };
            let mut engine = Engine::new(fleet.now, WALL_MILLIS, &settings, me);
            engine.contact(fleet.now, &[address(0)]);
            fleet.engines.push(engine);
            fleet.turn(number, &mut Unmetered, |_, _| ());
            fleet.run(Duration::from_millis(20), &mut Unmetered);
        }
        fleet.run(SETTLES, &mut Unmetered);
        Ok(fleet)
    }

    /// Advances the time.
    pub fn run(&mut self, span: Duration, meter: &mut impl Meter) {
        let end = self.now + span;
        while let Some(entry) = self.queue.first_entry() {
            if entry.key().0 > end {
                break;
            }
            self.now = self.now.max(entry.key().0);
            let (node, arrival) = entry.remove();
            self.arrive(node, arrival, meter);
        }
        self.now = end;
    }

    /// The counters of all nodes.
    #[must_use]
    pub fn stats(&self) -> Stats {
        let own = self.engines.iter().map(Engine::stats);
        own.fold(Stats::default(), |all, one| all.plus(&one))
    }

    /// How many nodes there are.
    #[must_use]
    pub fn nodes(&self) -> usize {
        self.engines.len()
    }

    fn arrive(&mut self, node: usize, arrival: Arrival, meter: &mut impl Meter) {
        match arrival {
            Arrival::Datagram { from, bytes } => {
                self.turn(node, meter, |engine, now| {
                    engine.handle_datagram(now, address(from), &bytes);
                });
            }
            Arrival::Timeout => {
                self.deadlines += 1;
                self.turn(node, meter, Engine::handle_timeout);
            }
            Arrival::Stream { token, answer } => {
                self.turn(node, meter, |engine, now| engine.handle_stream(now, token, answer));
            }
            Arrival::TcpProbe { token } => {
                let answer = TcpProbeResult::Accepted;
                self.turn(node, meter, |engine, now| engine.handle_tcp_probe(now, token, answer));
            }
        }
    }

    /// Passes one input to an engine, and sends its outputs.
    fn turn(&mut self, node: usize, meter: &mut impl Meter, input: impl FnOnce(&mut Engine, Time)) {
        let Self { engines, out, spent, now, .. } = self;
        let (Some(engine), Some(spent)) = (engines.get_mut(node), spent.get_mut(node)) else {
            return;
        };
        let next = meter.run(|| {
            for bytes in spent.drain(..) {
                engine.recycle(bytes);
            }
            input(engine, *now);
            while engine.advance_holds(*now).is_some() {}
            while let Some(action) = engine.poll_io(*now) {
                // The fleet has no connections, so those for watching members never open.
                if let IoAction::Transmit(transmit) = action {
                    out.push(transmit);
                }
            }
            while engine.poll_report().is_some() {}
            engine.next_deadline()
        });
        let mut out = std::mem::take(&mut self.out);
        for transmit in out.drain(..) {
            self.send(node, transmit);
        }
        self.out = out;
        self.enter(node, next);
    }

    fn send(&mut self, node: usize, transmit: Transmit) {
        let (to, arrival) = match transmit {
            Transmit::Datagram { to, bytes } => {
                self.datagrams += 1;
                let arrival = Arrival::Datagram { from: node, bytes: bytes.clone() };
                if let Some(spent) = self.spent.get_mut(node) {
                    spent.push(bytes);
                }
                let extra = Duration::from_micros((node as u64 * 31 + u64::from(to.port())) % 97);
                return self.post(DELAY + extra, number(to), arrival);
            }
            Transmit::Stream { to, token, request, .. } => {
                let (now, from) = (self.now, address(node));
                let served = self.engines.get_mut(number(to));
                let answer = served.and_then(|engine| engine.serve_stream(now, from, &request));
                let answer = answer.ok_or(StreamFailure::Broken);
                (to, Arrival::Stream { token, answer })
            }
            Transmit::TcpProbe { to, token, .. } => (to, Arrival::TcpProbe { token }),
            Transmit::Persist { .. } | Transmit::PersistList { .. } | Transmit::Announce { .. } => {
                return;
            }
        };
        // The peer sends what it has learned at once.
        self.post(Duration::ZERO, number(to), Arrival::Timeout);
        self.post(DELAY * 3, node, arrival);
    }

    fn post(&mut self, after: Duration, node: usize, arrival: Arrival) {
        self.serial += 1;
        self.queue.insert((self.now + after, self.serial), (node, arrival));
    }

    /// Schedules the next deadline of an engine.
    fn enter(&mut self, node: usize, next: Time) {
        let Some(entered) = self.entered.get_mut(node) else { return };
        if entered.0 == next && self.queue.contains_key(entered) {
            return;
        }
        self.queue.remove(entered);
        if next != Time::NEVER {
            self.serial += 1;
            *entered = (next, self.serial);
            self.queue.insert(*entered, (node, Arrival::Timeout));
        }
    }
}

impl std::fmt::Debug for Fleet {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Fleet").field("nodes", &self.engines.len()).finish_non_exhaustive()
    }
}

fn address(number: usize) -> SocketAddr {
    let [.., a, b] = (number as u64).to_be_bytes();
    SocketAddr::from(([10, 0, a, b], 7000))
}

fn number(address: SocketAddr) -> usize {
    match address.ip() {
        std::net::IpAddr::V4(ip) => {
            let [_, _, a, b] = ip.octets();
            usize::from(a) << 8 | usize::from(b)
        }
        std::net::IpAddr::V6(_) => usize::MAX,
    }
}
