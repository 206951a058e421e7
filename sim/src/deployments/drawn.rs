//! The properties of a cluster and its platform that a seed draws once.

use std::time::Duration;

use super::Options;
use crate::random::Random;

/// Which members decide about leaders and claims.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Mode {
    /// Voters with a `state_dir`, which moves with the voter's name.
    Disks,
    /// Voters without a directory that lasts. They keep no claims, tasks or maps.
    Memory,
    /// No voters. Only messages use this mode.
    NoVoters,
    /// A store decides, and is the only seed.
    Arbiter,
    /// All processes are on one machine, whose store decides.
    Machine,
}

impl Mode {
    /// The modes of consecutive seeds with maps.
    pub const OF_MAPS: [Self; 5] =
        [Self::Arbiter, Self::Disks, Self::Machine, Self::Arbiter, Self::Disks];
    /// The modes of consecutive seeds with leaders, work and claims.
    pub const OF_WORK: [Self; 3] = [Self::Disks, Self::Memory, Self::Machine];
    /// The modes of consecutive seeds with tasks, apart from every fourth one, which has an arbiter.
    pub const OF_TASKS: [Self; 3] = [Self::Disks, Self::Disks, Self::Machine];
    /// The same for messages.
    pub const OF_MESSAGES: [Self; 3] = [Self::Disks, Self::Memory, Self::NoVoters];

    /// Returns whether calls of `claim` can win.
    #[must_use]
    pub const fn keeps_claims(self) -> bool {
        !matches!(self, Self::Memory | Self::NoVoters)
    }

    /// Returns the name for reports.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Disks => "voters with disks",
            Self::Memory => "voters without disks",
            Self::NoVoters => "no voters",
            Self::Arbiter => "arbiter",
            Self::Machine => "one machine",
        }
    }
}

/// A fault that no guarantee covers and no checker excuses. It shows that a checker can fail.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Control {
    /// One replica is the only voter of its own list, and cannot reach the others.
    SecondCluster,
    /// Applications confirm that their work has stopped while it still runs.
    ConfirmsEarly,
    /// Each process starts with a wall clock that is an hour behind that of the previous one.
    ClocksSetBack,
    /// A disk loses its claims when it moves to another host.
    LyingDisks,
    /// Applications treat a claim that they have won as a failed call.
    HiddenWins,
    /// No packet arrives.
    DeadNetwork,
    /// The store of the arbiter loses writes without revealing it.
    HiddenFailover,
    /// Each process has its own names for the tasks.
    OwnTaskNames,
    /// The schedulers skip their calls.
    SkippedCalls,
    /// Applications use the same token for each run.
    ReusedTokens,
    /// Applications post each message twice.
    PostsTwice,
    /// Applications ignore `lagged`.
    IgnoresLagged,
    /// Processes exit at SIGTERM without leaving.
    SkipsLeave,
    /// Applications count as ready when they know a member, without waiting until it knows them.
    SkipsIntroduction,
    /// Each process has its own name for the map.
    OwnMapNames,
    /// Calls of the map have timeouts from 1 ms on.
    ShortTimeouts,
    /// Applications ignore the events of their watches.
    IgnoresEvents,
}

/// What stays the same during a seed.
#[derive(Clone, Debug)]
pub(crate) struct Drawn {
    pub(crate) mode: Mode,
    /// Number of voters at the first start.
    pub(crate) voters: usize,
    /// Whether voters run the application. Otherwise they are agents.
    pub(crate) voters_work: bool,
    /// Whether the voter list is changed by `set_lighthouses`, or else in the configuration.
    pub(crate) changes_by_call: bool,
    /// Whether `initial_hosts` names the service. The voters are seeds in any case.
    pub(crate) service_is_seed: bool,
    /// Number of replicas at the first start.
    pub(crate) replicas: usize,
    pub(crate) lease: Duration,
    pub(crate) loss_permille: u64,
    /// Maximum delay of a packet.
    pub(crate) delay: Duration,
    /// Maximum time until DNS has the record of a new process.
    pub(crate) dns_late: Duration,
    /// Maximum time for which DNS keeps the record of a process that is shutting down.
    pub(crate) dns_stale: Duration,
    /// Time for which a resolver caches a response, including a negative one.
    pub(crate) dns_cache: Duration,
    /// Whether the address of a process that has exited refuses connections. Otherwise it is silent.
    pub(crate) addresses_refuse: bool,
    /// Maximum time that an application needs to stop its work.
    pub(crate) stop_time: Duration,
    /// Maximum error of a clock's rate, in parts per million.
    pub(crate) drift_ppm: u64,
    /// What the monotonic clocks of the first processes have gained on the wall clock, as after weeks
    /// of drift.
    pub(crate) gain: Duration,
    /// Number of names that are claimed at the first start, so that copies take time.
    pub(crate) ballast: usize,
    /// Value of `max_datagram_bytes`. Small datagrams make copies slower.
    pub(crate) datagram_bytes: u32,
    pub(crate) waits_for_name: bool,
    /// Number of consecutive pods that keep each other's last wills.
    pub(crate) nodes_per_machine: usize,
    pub(crate) control: Option<Control>,
    pub(crate) has_tasks: bool,
    /// Whether tasks have their default lease. Most seeds use the leader's, because one lost run otherwise blocks its task
    /// for the rest of the seed, which leaves little to check.
    pub(crate) has_long_leases: bool,
    pub(crate) has_messages: bool,
    pub(crate) has_maps: bool,
    pub(crate) has_job_faults: bool,
}

impl Drawn {
    pub(crate) fn new(seed: u64, random: &mut Random, options: &Options) -> Self {
        let &Options {
            has_arbiter,
            has_tasks,
            has_job_faults,
            has_messages,
            has_maps,
            control,
            ..
        } = options;
        let has_arbiter = has_arbiter || (has_tasks || has_messages) && seed % 4 == 3;
        let modes = if has_job_faults { 2 } else { 3 };
        let all = match (has_tasks, has_messages) {
            (true, _) => Mode::OF_TASKS,
            (false, true) => Mode::OF_MESSAGES,
            (false, false) => Mode::OF_WORK,
        };
        let mode = if has_arbiter { Mode::Arbiter } else { all[(seed % modes) as usize] };
        let mode = if has_maps { Mode::OF_MAPS[seed as usize % Mode::OF_MAPS.len()] } else { mode };
        let has_arbiter = mode == Mode::Arbiter;
        let has_voters = matches!(mode, Mode::Disks | Mode::Memory);
        let leases = if has_arbiter { [2000, 5000, 10_000] } else { [1000, 3000, 3000] };
        let drawn = Self {
            mode,
            voters: if has_voters { random.one_of(&[1, 3, 3, 3, 3, 5]) } else { 0 },
            voters_work: random.one_of(&[false, true]),
            changes_by_call: mode == Mode::Disks && random.one_of(&[false, true, true]),
            service_is_seed: !has_arbiter && (!has_voters || random.one_of(&[false, true])),
            replicas: random.one_of(&[1, 2, 3, 3, 4]),
            lease: Duration::from_millis(random.one_of(&leases)),
            loss_permille: random.one_of(&[0, 0, 10, 30]),
            delay: Duration::from_millis(random.one_of(&[1, 5, 30])),
            dns_late: Duration::from_secs(random.one_of(&[0, 1, 6])),
            dns_stale: Duration::from_secs(random.one_of(&[0, 1, 6])),
            dns_cache: Duration::from_secs(random.one_of(&[0, 0, 5, 30])),
            addresses_refuse: random.one_of(&[false, false, true]),
            stop_time: Duration::from_millis(random.one_of(&[0, 200, 4000, 18_000])),
            drift_ppm: random.one_of(&[0, 50, 450]),
            gain: Duration::from_secs(random.one_of(&[0, 0, 0, 130])),
            ballast: random.one_of(&[0, 0, 0, 0, 200, 200, 200, 4000]),
            datagram_bytes: random.one_of(&[512, 1400]),
            waits_for_name: random.one_of(&[false, true]),
            nodes_per_machine: if has_arbiter { random.one_of(&[0, 0, 3, 1000]) } else { 0 },
            control,
            has_tasks,
            has_long_leases: seed % 5 == 4,
            has_messages,
            has_maps,
            has_job_faults,
        };
        if mode == Mode::Machine { drawn.on_one_machine(random) } else { drawn }
    }

    fn on_one_machine(self, random: &mut Random) -> Self {
        Self {
            service_is_seed: false,
            loss_permille: 0,
            delay: Duration::from_millis(1),
            addresses_refuse: true,
            drift_ppm: 0,
            // Only Linux has last wills. Elsewhere, the store alone shows an exit.
            nodes_per_machine: random.one_of(&[0, 1000]),
            ..self
        }
    }

    pub(crate) const fn has_store(&self) -> bool {
        matches!(self.mode, Mode::Arbiter | Mode::Machine)
    }

    pub(crate) fn has(&self, control: Control) -> bool {
        self.control == Some(control)
    }
}
