//! The simulated network: delays, losses, cuts and other faults.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use seafoam_proto::Time;
use seafoam_proto::limits;

use crate::random::Random;

/// Delay before a lost SYN is sent again, as on Linux. `DATA_REPEAT` is the same for lost data.
/// Each retry doubles the delay.
const SYN_REPEAT: Duration = Duration::from_secs(1);
const DATA_REPEAT: Duration = Duration::from_millis(200);
/// Size of a TCP segment in bytes.
const SEGMENT_BYTES: usize = 1448;

/// Distribution of the one-way delay.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Delay {
    /// Uniform between the two values.
    Uniform(Duration, Duration),
    /// Log-normal. A `sigma` of 0.5 resembles a busy network, 1 a bad one.
    LogNormal {
        /// Median of the delay.
        median: Duration,
        /// Standard deviation of the logarithm.
        sigma: f64,
    },
    /// Uniform between `least` and `most`, except for a share of packets whose delay can reach
    /// `tail`.
    Tail {
        /// Minimum delay.
        least: Duration,
        /// Maximum delay outside the tail.
        most: Duration,
        /// Packets in the tail, per thousand.
        permille: u64,
        /// Maximum delay in the tail.
        tail: Duration,
    },
}

impl Delay {
    fn draw(&self, random: &mut Random) -> Duration {
        match *self {
            Self::Uniform(least, most) => random.span(least, most),
            Self::LogNormal { median, sigma } => {
                // Clamp to four sigma. Rarer values, one in 30 000, would reveal nothing new.
                median.mul_f64((sigma * random.normal().clamp(-4.0, 4.0)).exp())
            }
            Self::Tail { least, most, permille, tail } => {
                let most = if random.chance(permille) { tail } else { most };
                random.span(least, most)
            }
        }
    }
}

/// Loss in bursts (Gilbert-Elliott model). Each host's uplink alternates between good and bad
/// periods.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Bursts {
    /// Mean length of a good period.
    pub good: Duration,
    /// Mean length of a bad period.
    pub bad: Duration,
    /// Datagrams lost in a bad period, per thousand.
    pub loss_permille: u64,
}

/// Capacity of a host's uplink.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Bandwidth {
    /// Bytes per second, including headers.
    pub bytes_per_second: u64,
    /// Maximum number of bytes in the queue. Further datagrams are lost.
    pub queue_bytes: u64,
}

/// State of a host's uplink.
#[derive(Clone, Copy, Debug, Default)]
struct Uplink {
    free_at: Time,
    bad: bool,
    turns_at: Time,
}

/// The network between the nodes of a world, which are given by number. All properties can be
/// changed at any time.
#[derive(Debug)]
pub struct Network {
    /// One-way delay.
    pub delay: Delay,
    /// One-way delay between the two datacenters. With `None` it is the same as `delay`.
    pub far_delay: Option<Delay>,
    /// Datagrams lost between the two datacenters, per thousand, in addition to all other loss.
    pub far_loss_permille: u64,
    /// Datagrams lost, per thousand.
    pub loss_permille: u64,
    /// TCP segments lost, per thousand. TCP sends them again, so exchanges take longer or fail.
    pub stream_loss_permille: u64,
    /// Whether tunnels fail although short exchanges over TCP pass, as behind some proxies.
    pub drops_tunnels: bool,
    /// Loss in bursts.
    pub bursts: Option<Bursts>,
    /// Datagrams that arrive twice, per thousand.
    pub duplicate_permille: u64,
    /// Datagrams that are delayed by up to `reorder_by`, per thousand.
    pub reorder_permille: u64,
    /// Maximum additional delay of reordered datagrams.
    pub reorder_by: Duration,
    /// Datagrams with flipped bits, per thousand.
    pub corrupt_permille: u64,
    /// Whether corrupted datagrams reach the node. The UDP checksum detects all but one in 65 536.
    pub corrupt_arrives: bool,
    /// Capacity of each host's uplink.
    pub bandwidth: Option<Bandwidth>,
    /// Number of datagrams lost so far, for any reason.
    pub lost: u64,
    /// Hosts that receive no datagrams. TCP still works.
    closed: BTreeSet<usize>,
    cuts: BTreeSet<(usize, usize)>,
    udp_cuts: BTreeSet<(usize, usize)>,
    tcp_cuts: BTreeSet<(usize, usize)>,
    clogs: BTreeMap<(usize, usize), Time>,
    silent: BTreeSet<usize>,
    far: BTreeMap<usize, u8>,
    /// Loss of outgoing and incoming packets by host, per thousand.
    lossy: BTreeMap<usize, (u64, u64)>,
    uplinks: Vec<Uplink>,
    pub(crate) random: Random,
    /// The random numbers of [`aside`](Self::aside).
    other_random: Random,
}

/// Result of sending one datagram: the delays of its copies, and random bits that determine how the
/// first copy is corrupted.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Fate {
    pub(crate) copies: [Option<Duration>; 2],
    pub(crate) corrupt: Option<u64>,
}

impl Network {
    /// Creates a fast network without faults. The one-way delay is 0.2 to 2 ms.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        Self {
            delay: Delay::Uniform(Duration::from_micros(200), Duration::from_millis(2)),
            far_delay: None,
            far_loss_permille: 0,
            loss_permille: 0,
            stream_loss_permille: 0,
            drops_tunnels: false,
            bursts: None,
            duplicate_permille: 0,
            reorder_permille: 0,
            reorder_by: Duration::from_millis(50),
            corrupt_permille: 0,
            corrupt_arrives: false,
            bandwidth: None,
            lost: 0,
            closed: BTreeSet::new(),
            cuts: BTreeSet::new(),
            udp_cuts: BTreeSet::new(),
            tcp_cuts: BTreeSet::new(),
            clogs: BTreeMap::new(),
            silent: BTreeSet::new(),
            far: BTreeMap::new(),
            lossy: BTreeMap::new(),
            uplinks: Vec::new(),
            random: Random::new(seed),
            other_random: Random::new(seed ^ 0xa51d),
        }
    }

    /// Cuts the connection from one node to another. The other direction still works.
    pub fn cut_one_way(&mut self, from: usize, to: usize) {
        self.cuts.insert((from, to));
    }

    /// Loses this many of a thousand datagrams and TCP segments.
    #[cfg(feature = "command")]
    pub(crate) const fn lose(&mut self, permille: u64) {
        (self.loss_permille, self.stream_loss_permille) = (permille, permille);
    }

    /// Drops the datagrams from one node to another.
    pub fn cut_udp(&mut self, from: usize, to: usize) {
        self.udp_cuts.insert((from, to));
    }

    /// Drops the TCP segments from one node to another, so no connection between them works.
    pub fn cut_tcp(&mut self, from: usize, to: usize) {
        self.tcp_cuts.insert((from, to));
    }

    fn passes_tcp(&self, from: usize, to: usize) -> bool {
        self.reaches(from, to) && !self.tcp_cuts.contains(&(from, to))
    }

    /// Cuts all connections between two groups of nodes in both directions.
    pub fn partition(&mut self, left: &[usize], right: &[usize]) {
        for &one in left {
            for &other in right {
                self.cuts.insert((one, other));
                self.cuts.insert((other, one));
            }
        }
    }

    /// Delays all packets from one node to another until the given time.
    pub fn clog(&mut self, from: usize, to: usize, until: Time) {
        self.clogs.insert((from, to), until);
    }

    /// Takes a host off the network, or connects it again.
    pub fn silence(&mut self, node: usize, silent: bool) {
        if silent {
            self.silent.insert(node);
        } else {
            self.silent.remove(&node);
        }
    }

    /// Sets the loss of a host's outgoing and incoming packets, per thousand. It applies to TCP
    /// segments as well.
    pub fn spoil(&mut self, node: usize, sent: u64, received: u64) {
        if sent == 0 && received == 0 {
            self.lossy.remove(&node);
        } else {
            self.lossy.insert(node, (sent, received));
        }
    }

    /// Drops all datagrams to a host, as a firewall does that accepts only TCP. With `closed` false
    /// it stops this.
    pub fn close_udp(&mut self, node: usize, closed: bool) {
        if closed {
            self.closed.insert(node);
        } else {
            self.closed.remove(&node);
        }
    }

    /// Draws whether the sender's or the receiver's own loss affects a packet.
    fn spoils(&mut self, from: usize, to: usize) -> bool {
        if self.lossy.is_empty() {
            return false;
        }
        let sent = self.lossy.get(&from).map_or(0, |lossy| lossy.0);
        let received = self.lossy.get(&to).map_or(0, |lossy| lossy.1);
        self.random.chance(sent) || self.random.chance(received)
    }

    /// Moves a node to the second datacenter. The link between the two datacenters has its own
    /// delay and loss.
    pub fn move_far(&mut self, node: usize) {
        self.move_to(node, 1);
    }

    /// Moves a node to one of several distant datacenters.
    pub(crate) fn move_to(&mut self, node: usize, datacenter: u8) {
        self.far.insert(node, datacenter);
    }

    /// Removes all cuts, and the delays that [`clog`](Self::clog) has set. Hosts that are off the
    /// network stay off.
    pub fn heal(&mut self) {
        self.cuts.clear();
        self.udp_cuts.clear();
        self.tcp_cuts.clear();
        self.clogs.clear();
    }

    /// Removes all cuts, losses and bandwidth limits and all other faults of links. `delay` and
    /// `far_delay` stay as they are. Hosts that are off the network or closed to UDP stay so.
    pub fn calm(&mut self) {
        self.heal();
        self.far_loss_permille = 0;
        self.loss_permille = 0;
        self.stream_loss_permille = 0;
        self.bursts = None;
        self.duplicate_permille = 0;
        self.reorder_permille = 0;
        self.corrupt_permille = 0;
        self.lossy.clear();
        self.bandwidth = None;
    }

    /// Returns the time at which all uplinks have sent the datagrams in their queues.
    #[must_use]
    pub fn drained(&self) -> Time {
        self.uplinks.iter().map(|uplink| uplink.free_at).max().unwrap_or(Time::ZERO)
    }

    /// Returns true if packets from one node can reach another.
    #[must_use]
    pub fn reaches(&self, from: usize, to: usize) -> bool {
        let silent = |node| !self.silent.is_empty() && self.silent.contains(node);
        (self.cuts.is_empty() || !self.cuts.contains(&(from, to))) && !silent(&from) && !silent(&to)
    }

    /// Determines what happens to a datagram of the given size.
    pub(crate) fn fate(&mut self, now: Time, from: usize, to: usize, bytes: usize) -> Fate {
        // Draw all random numbers in any case, so that a cut does not change those of later
        // packets.
        let lost = self.random.chance(self.loss_permille);
        let doubled = self.random.chance(self.duplicate_permille);
        let turned = self.random.chance(self.corrupt_permille).then(|| self.random.bits());
        let delays = [self.way(now, from, to), self.way(now, from, to)];
        let far_lost = self.is_far(from, to) && self.random.chance(self.far_loss_permille);
        let burst = self.in_burst(now, from) || self.spoils(from, to);
        let waits = self.queue(now, from, bytes);
        let spoilt = turned.is_some() && !self.corrupt_arrives
            || self.closed.contains(&to)
            || self.udp_cuts.contains(&(from, to));
        let Some(waits) =
            waits.filter(|_| !(lost || far_lost || burst || spoilt) && self.reaches(from, to))
        else {
            self.lost += 1;
            return Fate::default();
        };
        let [first, second] = delays.map(|delay| delay + waits);
        Fate { copies: [Some(first), doubled.then_some(second)], corrupt: turned }
    }

    /// Returns how long a TCP request or answer takes, including the handshake if `opens` is set.
    /// Returns `None` if it does not arrive in time.
    pub(crate) fn stream(
        &mut self,
        now: Time,
        from: usize,
        to: usize,
        bytes: usize,
        opens: bool,
    ) -> Option<Duration> {
        if !self.passes_tcp(from, to) || !self.passes_tcp(to, from) {
            return None;
        }
        let mut took = self.way(now, from, to);
        if opens {
            took += self.repeats(SYN_REPEAT, from, to)?;
            took += self.way(now, to, from) + self.way(now, from, to);
        }
        // Count one retransmission delay for each window of ten segments (RFC 6928) that lost a
        // segment, not for each segment.
        for _ in 0..bytes.div_ceil(SEGMENT_BYTES * 10).clamp(1, 64) {
            took += self.repeats(DATA_REPEAT, from, to)?;
        }
        if let Some(bandwidth) = self.bandwidth {
            let micros = bytes as u64 * 1_000_000 / bandwidth.bytes_per_second.max(1);
            took += Duration::from_micros(micros);
        }
        (took < limits::STREAM_TIME).then_some(took)
    }

    /// Returns the time until a connection's SYN arrives, including retransmissions if the SYN or
    /// its answer is lost. Returns `None` if it does not arrive in time.
    pub(crate) fn handshake(&mut self, now: Time, from: usize, to: usize) -> Option<Duration> {
        if !self.passes_tcp(from, to) || !self.passes_tcp(to, from) {
            return None;
        }
        let took = self.way(now, from, to) + self.repeats(SYN_REPEAT, from, to)?;
        (took < limits::STREAM_TIME).then_some(took)
    }

    /// Returns the total delay of retransmissions. A retransmission is needed if the segment or its
    /// acknowledgement is lost.
    fn repeats(&mut self, first: Duration, from: usize, to: usize) -> Option<Duration> {
        let mut loss = self.stream_loss_permille;
        if self.is_far(from, to) {
            loss += self.far_loss_permille;
        }
        let (mut waited, mut pause) = (Duration::ZERO, first);
        while self.random.chance(loss)
            || self.random.chance(loss)
            || self.spoils(from, to)
            || self.spoils(to, from)
        {
            waited += pause;
            pause *= 2;
            if waited >= limits::STREAM_TIME {
                return None;
            }
        }
        Some(waited)
    }

    pub(crate) fn is_far(&self, from: usize, to: usize) -> bool {
        !self.far.is_empty() && self.far.get(&from) != self.far.get(&to)
    }

    /// Returns the one-way delay between two nodes, including reordering and clogs.
    pub(crate) fn way(&mut self, now: Time, from: usize, to: usize) -> Duration {
        let far = self.far_delay.filter(|_| self.is_far(from, to));
        let mut delay = far.unwrap_or(self.delay).draw(&mut self.random);
        if self.reorder_permille > 0 && self.random.chance(self.reorder_permille) {
            delay += self.random.up_to(self.reorder_by);
        }
        let clog = if self.clogs.is_empty() { None } else { self.clogs.get(&(from, to)) };
        clog.map_or(delay, |until| delay + until.since(now))
    }

    /// Calls `draw` with a second series of random numbers, so that it does not change what happens to
    /// other packets.
    pub(crate) fn aside<T>(&mut self, draw: impl FnOnce(&mut Self) -> T) -> T {
        std::mem::swap(&mut self.random, &mut self.other_random);
        let drawn = draw(self);
        std::mem::swap(&mut self.random, &mut self.other_random);
        drawn
    }

    /// Returns a random one-way delay.
    pub(crate) fn delay(&mut self) -> Duration {
        self.delay.draw(&mut self.random)
    }

    fn uplink(&mut self, node: usize) -> Option<&mut Uplink> {
        if self.uplinks.len() <= node {
            self.uplinks.resize(node + 1, Uplink::default());
        }
        self.uplinks.get_mut(node)
    }

    fn in_burst(&mut self, now: Time, from: usize) -> bool {
        let Some(bursts) = self.bursts else { return false };
        let Some(mut uplink) = self.uplink(from).copied() else { return false };
        while uplink.turns_at <= now {
            uplink.bad = !uplink.bad;
            let mean = if uplink.bad { bursts.bad } else { bursts.good };
            let least = Duration::from_millis(1); // ensures that the loop ends
            uplink.turns_at = uplink.turns_at + self.random.exponential(mean).max(least);
        }
        if let Some(held) = self.uplink(from) {
            *held = uplink;
        }
        uplink.bad && self.random.chance(bursts.loss_permille)
    }

    /// Returns how long a datagram waits for the uplink, or `None` if the queue is full.
    fn queue(&mut self, now: Time, from: usize, bytes: usize) -> Option<Duration> {
        let Some(bandwidth) = self.bandwidth else { return Some(Duration::ZERO) };
        let per_second = bandwidth.bytes_per_second.max(1);
        let uplink = self.uplink(from)?;
        let begins = uplink.free_at.max(now);
        let backlog = begins.since(now).as_micros() * u128::from(per_second) / 1_000_000;
        if backlog > u128::from(bandwidth.queue_bytes) {
            return None;
        }
        let micros = (bytes as u64 + 28) * 1_000_000 / per_second;
        uplink.free_at = begins + Duration::from_micros(micros);
        Some(uplink.free_at.since(now))
    }
}
