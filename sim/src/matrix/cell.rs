//! The dimensions of the matrix, and what a seed draws within a cell.

use std::fmt;
use std::time::Duration;

use crate::random::Random;

/// What the replicas hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Kind {
    /// The lead of the cluster.
    Lead,
    /// A job.
    Job,
    /// An exclusive key of a group.
    Key,
    /// A run of a task with retries.
    Task,
    /// A lock with a lease.
    Lock,
    /// A lock with `at_most`, which its holder extends.
    Timed,
}

/// Who grants the hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Decider {
    /// The store of the machine.
    Machine,
    /// Three voters with disks.
    Voters,
    /// A store that marks its records as possibly stale after a restart.
    Postgres,
    /// A store with a write budget, whose clock has whole seconds.
    Kubernetes,
    /// PostgreSQL with one row for each name.
    Rows,
}

/// What happens to the holder.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Ending {
    /// Its work returns.
    Release,
    /// It resigns, leaves its group or cancels its run while it works. An operator releases a lock.
    Resign,
    /// It leaves the cluster.
    Leave,
    /// New replicas start, and all old ones leave.
    Deploy,
    /// Its process is killed, or its host vanishes.
    Crash,
    /// Its process is paused.
    Pause,
    /// It is cut off from the other nodes, the store, or both.
    Partition,
    /// The decider is unavailable to all replicas, and loses no write.
    Outage,
    /// The decider loses its records or their last writes.
    LostRecord,
    /// The decider's wall clock jumps.
    ClockStep,
    /// It leaves or closes the cluster, and its work takes longer than `work_timeout_millis` to stop.
    Outlast,
}

/// A defect of the application or its platform, which shows that a rule can fail.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Control {
    /// The application reports the end of its work when it begins to stop.
    ConfirmsEarly,
    /// The application never checks its hold.
    IgnoresLoss,
    /// The application uses the same token each time.
    ReusesToken,
    /// The application reports a success as a failure.
    HidesSuccess,
    /// The application reports a failure as a success.
    HidesFailure,
    /// The application never reports the end of its work.
    NeverReleases,
    /// The application reports the end of its work when `leave` returns.
    ConfirmsAfterLeave,
}

/// One combination. It prints as `lock/postgres/outage`, and without peers as `lock/postgres/outage/alone`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Cell {
    pub(super) kind: Kind,
    pub(super) decider: Decider,
    pub(super) ending: Ending,
    pub(super) has_peers: bool,
}

impl Cell {
    /// Returns the cells whose names have each part of `filter` between slashes.
    #[must_use]
    pub fn matching(filter: &str) -> Vec<Self> {
        use Ending::{
            ClockStep, Crash, Deploy, Leave, LostRecord, Outage, Outlast, Partition, Pause,
            Release, Resign,
        };
        let endings = [
            Release, Resign, Leave, Deploy, Crash, Pause, Partition, Outage, LostRecord, ClockStep,
            Outlast,
        ];
        let mut cells = Vec::new();
        for kind in [Kind::Lead, Kind::Job, Kind::Key, Kind::Task, Kind::Lock, Kind::Timed] {
            for decider in [
                Decider::Machine,
                Decider::Voters,
                Decider::Postgres,
                Decider::Kubernetes,
                Decider::Rows,
            ] {
                cells.extend(endings.map(|ending| Self { kind, decider, ending, has_peers: true }));
            }
        }
        // A lock with `at_most` has no lease to renew.
        cells.retain(|cell| cell.ending != Outlast || cell.kind != Kind::Timed);
        // The record of the leader decides these in both formats.
        cells.retain(|cell| {
            cell.decider != Decider::Rows || !matches!(cell.kind, Kind::Lead | Kind::Key)
        });
        let alone = cells.iter().filter(|cell| cell.has_arbiter() && cell.kind != Kind::Key);
        cells.extend(alone.map(|cell| Self { has_peers: false, ..*cell }).collect::<Vec<_>>());
        for wanted in filter.split_terminator('/') {
            cells.retain(|cell| cell.to_string().split('/').any(|part| part == wanted));
        }
        cells
    }

    pub(super) const fn is_voluntary(self) -> bool {
        matches!(
            self.ending,
            Ending::Release | Ending::Resign | Ending::Leave | Ending::Deploy | Ending::Outlast
        )
    }

    pub(super) const fn has_store(self) -> bool {
        !matches!(self.decider, Decider::Voters)
    }

    pub(super) const fn has_arbiter(self) -> bool {
        matches!(self.decider, Decider::Postgres | Decider::Rows | Decider::Kubernetes)
    }

    /// Returns whether the hold is a task's run or a lock.
    pub(super) const fn has_register(self) -> bool {
        matches!(self.kind, Kind::Task | Kind::Lock | Kind::Timed)
    }

    /// Returns the default of `leader_lease_millis`.
    pub(super) const fn lease(self) -> Duration {
        Duration::from_secs(match self.decider {
            Decider::Machine | Decider::Voters => 3,
            Decider::Postgres | Decider::Rows => 5,
            Decider::Kubernetes => 10,
        })
    }

    /// Returns the time to stop that the manual promises to work that has lost its hold.
    pub(super) fn time_to_stop(self) -> Duration {
        self.lease() / 5
    }
}

impl fmt::Display for Cell {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mode = if self.has_peers { "" } else { "/alone" };
        f.pad(&format!("{:?}/{:?}/{:?}{mode}", self.kind, self.decider, self.ending).to_lowercase())
    }
}

/// What stays the same during a seed.
#[derive(Clone, Copy, Debug)]
pub(super) struct Setup {
    pub(super) cell: Cell,
    pub(super) control: Option<Control>,
    pub(super) has_wills: bool,
    /// Whether a task has its default lease, which is long.
    pub(super) has_long_lease: bool,
    /// Whether the replicas call `lock`, or else `try_lock` in a loop.
    pub(super) waits_for_lock: bool,
    /// Whether an operator keeps converting the store from rows to records and back.
    pub(super) converts_store: bool,
    /// Maximum delay of a packet.
    pub(super) delay: Duration,
    pub(super) loss_permille: u64,
    /// Time from the signal to stop until the work has stopped.
    pub(super) stop_time: Duration,
}

impl Setup {
    pub(super) fn draw(cell: Cell, control: Option<Control>, random: &mut Random) -> Self {
        let is_local = cell.decider == Decider::Machine;
        let outlasts_leave = cell.ending == Ending::Outlast;
        let is_job_lock = cell.kind == Kind::Job && cell.has_store();
        // After an outage, the living holder of a run or lock goes first, even if its work is slow.
        let outlasts_outage = cell.ending == Ending::Outage
            && (is_job_lock || matches!(cell.kind, Kind::Task | Kind::Lock));
        // An operator releases a lock because its work hangs, so that work is not awaited.
        let is_revoked =
            cell.ending == Ending::Resign && matches!(cell.kind, Kind::Lock | Kind::Timed);
        let is_slow = cell.is_voluntary() && !is_revoked || outlasts_outage && random.chance(500);
        let longest_stop = match (outlasts_leave, is_slow) {
            (true, _) => Duration::from_secs(60),
            (false, true) => Duration::from_secs(15),
            (false, false) => cell.time_to_stop() * 19 / 20,
        };
        Self {
            cell,
            control,
            has_wills: cell.ending != Ending::Partition && random.chance(300),
            delay: Duration::from_millis(if is_local { 1 } else { random.between(1, 30) }),
            loss_permille: if is_local || is_slow { 0 } else { random.below(2) * 10 },
            stop_time: random.span(longest_stop / 2, longest_stop),
            has_long_lease: cell.kind == Kind::Task && random.chance(300),
            waits_for_lock: random.chance(500),
            converts_store: cell.decider == Decider::Rows && random.chance(300),
        }
    }

    pub(super) fn has(&self, control: Control) -> bool {
        self.control == Some(control)
    }

    /// Returns the longest time for which the hold of a dead process can keep others waiting.
    pub(super) fn longest_hold(&self) -> Duration {
        if self.has_long_lease { Duration::from_secs(95) } else { self.cell.lease() * 3 }
    }
}
