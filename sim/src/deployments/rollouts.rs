//! The kinds of deployments, the steps of those that keep the voter list, and the check of progress.

use std::time::Duration;

use super::application::{JOBS, KEYS};
use super::checkers::Check;
use super::drawn::{Control, Mode};
use super::platform::{Platform, Role};

/// Time in which a step of a deployment must complete, and the cluster must work again after it. It
/// covers a DNS cache of 30 s, the pauses between lookups, and work that needs 18 s to stop.
pub(crate) const PATIENCE: Duration = Duration::from_secs(120);

/// A kind of deployment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Kind {
    /// All processes start together.
    FirstStart,
    /// The replicas are replaced one at a time.
    Rolling,
    /// New replicas start, and then all old ones stop.
    BlueGreen,
    /// The number of replicas changes to one between 0 and 10.
    Scale,
    /// The voters restart one at a time, at new addresses.
    RollingVoters,
    /// All processes stop, and start again at new addresses.
    RestartAll,
    /// A process starts under the name of one that stops some seconds later.
    Overlap,
    /// Several short-lived members claim one name and leave.
    Commands,
    /// One or two processes are cut off for some seconds, and then the replicas are replaced.
    Outage,
    /// `set_lighthouses` adds, removes or replaces voters.
    VotersByCall,
    /// A voter is added to the configuration or removed from it, and all processes restart.
    VotersByConfiguration,
    /// All processes restart with a voter list whose majorities need not overlap with the old ones.
    /// The manual forbids it.
    MistakenVoters,
    /// With an arbiter, tasks or job leases: processes are killed and replaced.
    Kills,
    /// With an arbiter, tasks or job leases: processes are paused for up to three leases.
    Pauses,
    /// The store rejects requests, stalls, or is out of one node's reach.
    StoreOutage,
    /// The store loses the record of the leader, or its last writes.
    LostRecord,
    /// With messages: a replica starts, and perhaps leaves again, while another one is cut off.
    DuringCut,
    /// With maps, as all that follow: the primary is killed.
    KilledPrimary,
    /// The primary's host stops responding.
    SilentPrimary,
    /// Some links of a process fail, in one direction or both.
    BrokenLinks,
    /// All listed copies are cut off for about the map's lease.
    LongCut,
    /// The store loses the last changes of the map's record.
    StoreFailover,
    /// Copies of the map leave during an outage of the store.
    LeavesWithoutStore,
    /// Kills, leaves, pauses, cuts and stalls of the store overlap.
    MixedFaults,
}

impl Kind {
    /// Returns whether processes only start and leave.
    pub(crate) const fn is_orderly(self) -> bool {
        matches!(
            self,
            Self::Rolling
                | Self::BlueGreen
                | Self::Scale
                | Self::RollingVoters
                | Self::VotersByCall
        )
    }

    /// Returns whether processes can be cut off, paused or killed, or lose their name.
    pub(crate) const fn has_faults(self) -> bool {
        matches!(self, Self::Overlap | Self::Outage | Self::Kills | Self::Pauses | Self::DuringCut)
    }
}

impl Platform {
    /// Draws a deployment that suits the cluster and has `only` in its name, in any case.
    pub(crate) fn draw_deployment(&mut self, only: &str) -> Option<Kind> {
        let mut kinds =
            vec![Kind::Rolling, Kind::BlueGreen, Kind::Scale, Kind::Overlap, Kind::Commands];
        kinds.push(Kind::RestartAll);
        if self.drawn.mode == Mode::Arbiter {
            let of_store = [Kind::StoreOutage, Kind::LostRecord];
            kinds.extend([Kind::Outage, Kind::Kills, Kind::Pauses].into_iter().chain(of_store));
        } else if self.drawn.mode == Mode::Machine {
            kinds.extend([Kind::Kills, Kind::Pauses]);
        } else if self.drawn.mode != Mode::NoVoters {
            kinds.extend([Kind::RollingVoters, Kind::Outage]);
            kinds.extend(match self.drawn.changes_by_call {
                true => [Kind::VotersByCall; 2],
                false => [Kind::VotersByConfiguration, Kind::MistakenVoters],
            });
        }
        if self.drawn.has_tasks && self.drawn.mode == Mode::Disks {
            kinds.extend([Kind::Kills, Kind::Pauses]);
        }
        if self.drawn.has_job_faults {
            kinds.extend([Kind::Kills, Kind::Pauses]);
        }
        if self.drawn.has_messages && self.drawn.mode != Mode::NoVoters {
            kinds.extend([Kind::Kills, Kind::Pauses, Kind::DuringCut, Kind::DuringCut]);
        }
        if self.drawn.has_maps {
            kinds = self.kinds_for_maps();
        }
        kinds.retain(|kind| format!("{kind:?}").to_lowercase().contains(&only.to_lowercase()));
        self.random.pick(&kinds).copied()
    }

    /// Performs a deployment, and checks that the cluster works afterwards.
    pub(crate) fn deploy(&mut self, kind: Kind) {
        (self.report.deployment, self.may_stall) = (kind, false);
        self.note(format_args!("DEPLOYMENT {kind:?}"));
        match kind {
            Kind::FirstStart => self.first_start(),
            Kind::Rolling => self.roll_replicas(),
            Kind::BlueGreen => self.blue_green(),
            Kind::Scale => self.scale(),
            Kind::RollingVoters => self.roll_voters(),
            Kind::RestartAll => self.restart_all(),
            Kind::Overlap => self.overlap(),
            Kind::Commands => self.run_commands(),
            Kind::Outage => self.outage(),
            Kind::VotersByCall => self.change_voters_by_call(),
            Kind::VotersByConfiguration => self.change_voters_by_configuration(),
            Kind::MistakenVoters => self.change_voters_by_mistake(),
            Kind::Kills => self.repeat(Self::kill),
            Kind::Pauses => self.repeat(Self::pause),
            Kind::StoreOutage => self.repeat(Self::interrupt_store),
            Kind::LostRecord => self.repeat(Self::lose_record),
            Kind::DuringCut => self.deploy_during_cut(),
            Kind::KilledPrimary | Kind::SilentPrimary => self.fail_primary(kind),
            Kind::BrokenLinks => self.repeat(Self::interrupt_links),
            Kind::LongCut => self.cut_off_copies(),
            Kind::StoreFailover => self.fail_store_over(),
            Kind::LeavesWithoutStore => self.leave_without_store(),
            Kind::MixedFaults => self.mix_faults(),
        }
        self.claim_again(8);
        self.check_progress();
        if self.drawn.has_messages {
            self.check_messages();
        } else if self.drawn.has_maps {
            self.check_map();
        } else if kind == Kind::FirstStart {
            self.claim_ballast();
        }
        self.wait_up_to(3000);
    }

    fn first_start(&mut self) {
        self.list = (0..self.drawn.voters).map(|_| self.new_name(Role::Voter)).collect();
        self.start_all(self.drawn.replicas);
        if self.drawn.has(Control::SecondCluster) {
            let (name, others) = (self.new_name(Role::Replica), self.long_lived());
            let list = std::mem::replace(&mut self.list, vec![name.clone()]);
            let node = self.create_as(Role::Voter, &name);
            self.world.network.partition(&[node], &others);
            self.list = list;
        }
    }

    fn start_all(&mut self, replicas: usize) {
        for name in self.list.clone() {
            self.create_as(Role::Voter, &name);
        }
        self.create_replicas(replicas);
        if self.drawn.has_maps && self.random.chance(600) {
            self.create(Role::Client);
        }
    }

    fn create_replicas(&mut self, count: usize) -> Vec<usize> {
        (0..count).map(|_| self.create(Role::Replica)).collect()
    }

    fn claim_ballast(&mut self) {
        let Some(node) = self.long_lived().last().copied() else { return };
        (0..self.drawn.ballast).for_each(|number| self.claim(node, &format!("invoice {number}")));
        self.await_claims(Duration::from_secs(30));
    }

    /// Waits for the health checks of pods. Of the cluster, they know only whether the map is ready.
    pub(crate) fn await_ready(&mut self, nodes: &[usize]) {
        let ready = nodes.iter().filter_map(|node| Some(self.pods.get(node)?.ready_at)).max();
        self.wait(ready.unwrap_or_default().since(self.world.now));
        self.wait_until(PATIENCE, |platform| {
            nodes.iter().all(|node| platform.maps.is_ready(*node))
        });
    }

    /// Terminates pods, and waits until their processes have exited.
    pub(crate) fn stop(&mut self, nodes: &[usize]) {
        nodes.iter().for_each(|node| self.terminate(*node));
        self.wait_until(PATIENCE, |it| nodes.iter().all(|node| !it.pods.contains_key(node)));
    }

    pub(crate) fn roll_replicas(&mut self) {
        let surges = self.random.chance(700);
        for old in self.with_role(Role::Replica) {
            if !surges {
                self.terminate(old);
            }
            let new = self.create(Role::Replica);
            self.await_ready(&[new]);
            self.terminate(old);
        }
    }

    fn blue_green(&mut self) {
        let old = self.with_role(Role::Replica);
        let new = self.create_replicas(old.len().max(1));
        self.await_ready(&new);
        self.wait_up_to(3000);
        self.stop(&old);
    }

    fn scale(&mut self) {
        let mut replicas = self.with_role(Role::Replica);
        self.random.shuffle(&mut replicas);
        let wanted = self.random.one_of(&[0, 0, 1, 1, 2, 3, 4, 6, 10]);
        let new = self.create_replicas(usize::saturating_sub(wanted, replicas.len()));
        // Members that have just joined must not win the names again.
        for _ in 0..5 {
            self.wait_up_to(400);
            self.claim_again(4);
        }
        self.await_ready(&new);
        self.stop(replicas.get(wanted..).unwrap_or_default());
    }

    fn restart_all(&mut self) {
        if self.drawn.mode != Mode::NoVoters && self.random.chance(400) {
            self.hand_over_often();
        }
        let replicas = self.with_role(Role::Replica).len().max(1);
        let all = self.nodes();
        self.stop(&all);
        self.wait_up_to(2000);
        self.start_all(replicas);
    }

    /// Makes each leader hand over after 10 ms, so that terms could rise faster than the clock.
    fn hand_over_often(&mut self) {
        let mut members = self.long_lived();
        members.retain(|node| self.pods[node].application.is_some());
        for _ in 0..600 {
            let leader = self.leader();
            let next = self.random.pick(&members).filter(|next| Some(**next) != leader);
            if let (Some(leader), Some(next)) = (leader, next) {
                let name = &self.pods[next].name;
                self.world.resign(leader, Some(name), 0);
            }
            self.wait(Duration::from_millis(10));
        }
    }

    fn overlap(&mut self) {
        // The lock of `state_dir` keeps the successor of a voter with a disk from starting.
        let is_voter = self.drawn.mode == Mode::Memory && self.random.chance(700);
        let role = if is_voter { Role::Voter } else { Role::Replica };
        let Some(old) = self.any_with_role(role) else { return };
        let new = self.create_as(role, &self.pods[&old].name.clone());
        self.await_ready(&[new]);
        self.wait_up_to(12_000);
        self.stop(&[old]);
    }

    fn run_commands(&mut self) {
        let name = format!("nightly {}", self.world.now.millis());
        for _ in 0..self.random.between(3, 8) {
            let node = self.create(Role::Command);
            self.claim(node, &name);
            let most_millis = if self.random.chance(200) { 4000 } else { 100 };
            self.wait_up_to(most_millis);
        }
        self.wait_until(PATIENCE, |it| it.pods.values().all(|pod| pod.role != Role::Command));
    }

    fn outage(&mut self) {
        let all = self.nodes();
        for _ in 0..self.random.between(1, 2) {
            let Some(node) = self.random.pick(&all).copied() else { return };
            self.claim(node, &format!("refund {} of node {node}", self.world.now.millis()));
            self.wait_between(Duration::ZERO, self.drawn.delay * 2);
            self.note(format_args!("node {node} is cut off"));
            self.world.network.partition(&[node], &all);
        }
        self.wait_between(self.drawn.lease, self.drawn.lease * 3);
        self.note("the network heals");
        self.world.network.heal();
        self.wait_up_to(4000);
        self.roll_replicas();
    }

    /// Checks that a new name gets a winner, a node leads, and all work has a worker.
    pub(crate) fn check_progress(&mut self) {
        let members = self.long_lived();
        let Some(caller) = self.random.pick(&members).copied() else { return };
        let mut name = String::new();
        let mut missing = None;
        self.wait_until(PATIENCE, |it| {
            // A process can lose its name, and with it its calls.
            let is_open = it.claims.is_called(&name) || it.pods[&caller].caller.will_retry(&name);
            if !is_open && !it.claims.is_won(&name) {
                name = format!("progress {}", it.world.now.millis());
                it.claim(caller, &name);
            }
            missing = it.missing(&members, &name);
            missing.is_none()
        });
        self.judge_progress(missing);
    }

    /// Counts a case of progress. `missing` describes what has not happened in time.
    pub(crate) fn judge_progress(&mut self, missing: Option<String>) {
        if missing.is_some() && self.may_stall {
            self.report.broken_assumption =
                Some("a mistaken list had no majority with a stored term");
        }
        let late = missing.map(|what| format!("after {PATIENCE:?}, {what}"));
        self.report.check(self.world.now, Check::Progress, late);
    }

    fn missing(&self, members: &[usize], name: &str) -> Option<String> {
        if let Some(node) = members.iter().find(|node| !self.knows_all(**node, members)) {
            return Some(format!("node {node} does not list all of {members:?} as healthy"));
        }
        if self.drawn.mode.keeps_claims() && !self.claims.is_won(name) {
            return Some(format!("{name:?} has no winner: {}", self.claims.last_error(name)));
        }
        let has_workers = members.iter().any(|node| self.pods[node].application.is_some());
        // On one machine, only a node whose application needs a leader is a candidate.
        let has_candidates =
            has_workers || !matches!(self.drawn.mode, Mode::NoVoters | Mode::Machine);
        if has_candidates && self.leader().is_none() {
            return Some("no node leads".to_owned());
        }
        let is_idle = |unit: &&&str| !members.iter().any(|node| self.work.is_active(*node, unit));
        let idle = JOBS.iter().chain(&KEYS).find(is_idle).filter(|_| has_workers);
        idle.map(|unit| format!("{unit} has no worker"))
    }

    /// Returns whether a node lists these processes as healthy.
    pub(crate) fn knows_all(&self, node: usize, others: &[usize]) -> bool {
        let knows = |other: &usize| {
            let name = self.pods.get(other).map_or("", |pod| &pod.name);
            super::checkers::lists(&self.world, node, (*other, name))
        };
        self.world.runs(node) && others.iter().all(knows)
    }
}
