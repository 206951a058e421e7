//! Random options of one seed of the swarm. They combine faults in ways that nobody would have
//! written down (Groce et al., *Swarm Testing*, ISSTA 2012).

use std::time::Duration;

use seafoam_proto::Config;

use crate::network::{Bandwidth, Bursts, Delay, Network};
use crate::random::Random;
use crate::world::World;

/// An action that the swarm performs on a cluster.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Action {
    /// Kill a process. Its host still answers.
    Crash,
    /// Take a host off the network.
    Vanish,
    /// Start a process again that has ended.
    Restart,
    /// Start a process with a new name at the address of one that has ended.
    Rename,
    /// Add a host.
    Join,
    /// Let a node leave the cluster.
    Leave,
    /// Pause a process.
    Pause,
    /// Block the sockets of a process, while its timers still run.
    Block,
    /// Make a process slow: it needs time for each packet.
    Slow,
    /// Move a monotonic clock forward, or change its rate.
    Clock,
    /// Set a wall clock.
    Wall,
    /// Split the network into two parts.
    Partition,
    /// Cut the connection from one node to another, in one direction.
    OneWay,
    /// Delay all packets from one node to another for some time.
    Clog,
    /// Remove all cuts and clogs.
    Heal,
    /// Let a node remove another one.
    Remove,
    /// Let a node report another one as suspected.
    Accuse,
    /// Set the tags of a node.
    Tags,
    /// Send a broadcast.
    Broadcast,
    /// Send a message to one node.
    Message,
    /// Send a broadcast with a receipt.
    Receipt,
    /// Change the settings of a running node.
    Live,
    /// Send many messages or broadcasts at once.
    Flood,
    /// Ping, add or touch another node, or ask why it is suspected.
    Call,
    /// Start an ended process under its name on another host.
    Move,
    /// Change the address of a host while its process runs.
    Readdress,
    /// Reset the watch connections of a node, as a firewall may do.
    Reset,
}

/// Actions after which a running node may be reported as dead.
const HARSH: &[Action] = &[
    Action::Vanish,
    Action::Block,
    Action::Slow,
    Action::Partition,
    Action::OneWay,
    Action::Clog,
    Action::Accuse,
];
/// Mild actions, after which no running node may be reported as dead.
const MILD: &[Action] = &[
    Action::Crash,
    Action::Restart,
    Action::Rename,
    Action::Join,
    Action::Leave,
    Action::Pause,
    Action::Clock,
    Action::Wall,
    Action::Remove,
    Action::Tags,
    Action::Broadcast,
    Action::Message,
];

/// The options of one seed.
#[derive(Clone, Debug)]
pub struct Options {
    /// The seed that determines all other options.
    pub seed: u64,
    /// Number of nodes at the start.
    pub nodes: usize,
    /// Whether running nodes may be reported as dead during the faults.
    pub harsh: bool,
    /// Whether corrupted datagrams reach the nodes. Only bounds and panics are checked then.
    pub nonsense: bool,
    /// Probe interval in milliseconds.
    pub heartbeat_millis: u32,
    /// Maximum size of a datagram in bytes.
    pub datagram_bytes: u32,
    /// Profile of the failure detector.
    pub profile: &'static str,
    /// Actions with their relative frequency.
    pub actions: Vec<(Action, u64)>,
    /// Mean time between two actions.
    pub pause: Duration,
    /// Duration of the faults.
    pub span: Duration,
    /// One-way delay.
    pub delay: Delay,
    /// Datagrams and TCP segments lost, per thousand.
    pub loss_permille: u64,
    /// Datagrams that arrive twice, per thousand.
    pub duplicate_permille: u64,
    /// Datagrams that are delayed further, per thousand.
    pub reorder_permille: u64,
    /// Corrupted datagrams, per thousand.
    pub corrupt_permille: u64,
    /// Loss in bursts.
    pub bursts: Option<Bursts>,
    /// Capacity of each host's uplink.
    pub bandwidth: Option<Bandwidth>,
    /// Whether every second node is behind a link with a long delay.
    pub far: bool,
    /// Number of datacenters, to which nodes are assigned in turn. 1 means that no datacenters are
    /// configured.
    pub datacenters: u8,
    /// Use of further features, in the scenario `programs`.
    pub programs: Option<Programs>,
}

/// How the programs of a cluster use it, in the scenario `programs`.
#[derive(Clone, Copy, Debug)]
pub struct Programs {
    /// Whether traffic is encrypted.
    pub sealed: bool,
    /// Whether tags have the maximum length.
    pub long_tags: bool,
    /// Whether some nodes use smaller datagrams.
    pub mixed: bool,
    /// Whether nodes have names instead of addresses, so that they can move to another host.
    pub named: bool,
}

impl Options {
    /// Creates the random options of a seed. `nodes` sets the number of nodes if it is given.
    #[must_use]
    pub fn draw(seed: u64, nodes: Option<usize>) -> Self {
        let mut random = Random::new(seed ^ 0x5eaf_0a11);
        let r = &mut random;
        let harsh = r.chance(600);
        let nonsense = r.chance(60);
        // Small clusters have special rules, and large ones take long. Test both, but large ones
        // less often.
        let most = r.one_of(&[3, 6, 12, 12, 25, 60]);
        let drawn = 2 + r.place(most - 1);
        let mut actions = Vec::new();
        for action in MILD.iter().chain(if harsh { HARSH } else { &[] }) {
            if r.chance(500) {
                actions.push((*action, r.between(1, 10)));
            }
        }
        if actions.iter().any(|(action, _)| *action >= Action::Partition) {
            actions.push((Action::Heal, r.between(1, 10)));
        }
        if Random::new(seed ^ 0x5e7).chance(400) {
            actions.push((Action::Reset, 4));
        }
        let fault = |r: &mut Random, most: u64| if r.chance(500) { r.below(most) } else { 0 };
        let millis = Duration::from_millis;
        Self {
            seed,
            // Corrupted packets create many members that do not exist, and these stay.
            nodes: nodes.unwrap_or(if nonsense { drawn.min(6) } else { drawn }).max(2),
            harsh,
            nonsense,
            heartbeat_millis: r.one_of(&[100, 200, 500, 500, 500, 1000]),
            datagram_bytes: u32::try_from(r.between(508, 1200)).unwrap_or(1200),
            profile: r.one_of(&["fast", "fast", "patient", "one_second"]),
            actions,
            pause: millis(r.between(50, 3000)),
            span: Duration::from_secs(if nonsense { 10 } else { r.between(10, 60) }),
            delay: Self::draw_delay(r, harsh),
            loss_permille: fault(r, if harsh { 400 } else { 50 }),
            duplicate_permille: fault(r, 500),
            reorder_permille: fault(r, 300),
            corrupt_permille: if nonsense {
                r.between(5, 300)
            } else {
                fault(r, if harsh { 200 } else { 20 })
            },
            bursts: (harsh && r.chance(300)).then(|| Bursts {
                good: millis(r.between(500, 10_000)),
                bad: millis(r.between(50, 5000)),
                loss_permille: r.between(300, 1000),
            }),
            bandwidth: (harsh && r.chance(200)).then(|| Bandwidth {
                bytes_per_second: r.between(8_000, 200_000),
                queue_bytes: r.between(10_000, 1_000_000),
            }),
            far: r.chance(200),
            // A separate generator, so that the other options of a seed do not depend on it.
            datacenters: Random::new(seed ^ 0xdc).one_of(&[1, 1, 1, 2, 2, 3, 6]),
            programs: None,
        }
    }

    /// Adds the options of the scenario `programs`.
    #[must_use]
    pub fn with_programs(mut self) -> Self {
        let mut random = Random::new(self.seed ^ 0x3a0e);
        for action in [Action::Receipt, Action::Live, Action::Flood, Action::Call, Action::Move] {
            if random.chance(400) {
                self.actions.push((action, random.between(1, 6)));
            }
        }
        if self.harsh && Random::new(self.seed ^ 0xadd2).chance(400) {
            self.actions.push((Action::Readdress, 2));
        }
        self.programs = Some(Programs {
            sealed: random.chance(400) && !self.nonsense,
            long_tags: random.chance(400),
            mixed: random.chance(300),
            named: random.chance(500),
        });
        self
    }

    fn uses(&self, what: fn(&Programs) -> bool) -> bool {
        self.programs.as_ref().is_some_and(what)
    }

    /// Returns true if nodes have names instead of addresses.
    #[must_use]
    pub fn has_names(&self) -> bool {
        self.uses(|programs| programs.named)
    }

    /// Returns the length of a node's tags, or 0 for short ones.
    #[must_use]
    pub fn tags_of(&self, node: usize) -> usize {
        let room = (self.datagram_of(node) as usize).saturating_sub(300).min(490);
        if self.uses(|programs| programs.long_tags) { room } else { 0 }
    }

    fn draw_delay(r: &mut Random, harsh: bool) -> Delay {
        let millis = Duration::from_millis;
        let most = if harsh { 150 } else { 10 };
        match r.below(3) {
            0 => Delay::Uniform(Duration::from_micros(200), millis(r.between(1, most))),
            1 => Delay::LogNormal {
                median: Duration::from_micros(r.between(200, most * 500)),
                sigma: if harsh { 1.0 } else { 0.5 },
            },
            _ => Delay::Tail {
                least: Duration::from_micros(200),
                most: millis(r.between(1, most)),
                permille: r.below(30),
                tail: millis(if harsh { 2000 } else { 50 }),
            },
        }
    }

    /// Returns the configuration of a node.
    #[must_use]
    pub fn config(&self, node: usize) -> Config {
        let number = u8::try_from(node % usize::from(self.datacenters.max(1))).unwrap_or(0);
        let datacenter = if self.datacenters > 1 { number } else { seafoam_proto::DATACENTER_NONE };
        // Every second seed has lighthouses: the first three nodes, or fewer if there are fewer.
        let count =
            if self.seed.is_multiple_of(2) && !self.has_names() { self.nodes.min(3) } else { 0 };
        let lighthouses = (0..count).map(World::name);
        let config = if self.uses(|programs| programs.sealed) {
            Config::new().keys("MDEyMzQ1Njc4OTAxMjM0NTY3ODkwMTIzNDU2Nzg5MDE=")
        } else {
            Config::new().insecure(true)
        };
        config
            .lighthouses(lighthouses.collect::<Vec<_>>())
            .datacenter(datacenter)
            .listen_ip("10.0.0.0")
            .heartbeat_millis(self.heartbeat_millis)
            .max_datagram_bytes(self.datagram_of(node))
            .profile(self.profile)
    }

    /// Returns the name that a node starts with.
    #[must_use]
    pub fn name_of(&self, node: usize) -> String {
        if self.has_names() { format!("n{node}") } else { World::name(node) }
    }

    /// Returns the maximum size of a node's datagrams.
    #[must_use]
    pub fn datagram_of(&self, node: usize) -> u32 {
        if self.uses(|programs| programs.mixed) && node % 3 == 1 {
            508
        } else {
            self.datagram_bytes
        }
    }

    /// Returns the maximum duration of a process pause.
    #[must_use]
    pub fn longest_pause(&self) -> Duration {
        // While faults are mild, a pause must not cause a death report. Nodes must survive one of 1
        // s if the suspicion timeout is at least 1.2 s.
        match (self.harsh, self.profile) {
            (true, _) => Duration::from_secs(15),
            (false, "one_second") => Duration::from_millis(400),
            (false, _) => Duration::from_secs(1),
        }
    }

    /// Applies the faults to a network.
    pub fn lay(&self, network: &mut Network) {
        network.delay = self.delay;
        network.loss_permille = self.loss_permille;
        network.stream_loss_permille = self.loss_permille;
        network.duplicate_permille = self.duplicate_permille;
        network.reorder_permille = self.reorder_permille;
        network.corrupt_permille = self.corrupt_permille;
        network.corrupt_arrives = self.nonsense;
        network.bursts = self.bursts;
        network.bandwidth = self.bandwidth;
        if self.far {
            let (least, most) = (Duration::from_millis(40), Duration::from_millis(60));
            network.far_delay = Some(Delay::Uniform(least, most));
        }
    }
}
