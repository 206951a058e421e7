//! The ways in which a hold ends, each with what it excuses.

use std::time::Duration;

use seafoam_proto::Time;

use super::cell::{Decider, Ending, Kind};
use super::handle::{GRACE, NAME};
use super::judge::{Allowance, Excuse, Rule};
use super::site::{REPLICAS, Site, VOTERS, name_of};

const CLOCK_STEP: Duration = Duration::from_secs(60);
/// Time after which every decider has forgotten a free lock.
const FORGETTING: Duration = Duration::from_secs(25);
/// Time that nodes get to find each other again, and to use up their backoffs.
const RECONNECTING: Duration = Duration::from_secs(15);
/// The default of `work_timeout_millis`, after which a leave tells runs and locks to stop.
const WORK_TIMEOUT: Duration = Duration::from_secs(20);

impl Site {
    /// Waits for a holder, ends its hold, and waits until the work has resumed.
    pub(super) fn play_round(&mut self) {
        let cell = self.setup.cell;
        self.require("the start", self.recovery_time(), |site| site.holder().is_some());
        // Some runs outlast their grace period.
        let age =
            self.random.up_to(if cell.kind == Kind::Task { GRACE * 3 / 2 } else { cell.lease() });
        self.wait(age);
        self.require("the start", self.recovery_time(), |site| site.holder().is_some());
        let Some(holder) = self.holder() else { return };
        self.note(format_args!("{:?} of node {holder}", cell.ending));
        match cell.ending {
            Ending::Release => self.finish_within(holder, Duration::ZERO),
            Ending::Resign => self.resign(holder),
            Ending::Leave => self.replace(&[holder]),
            Ending::Deploy => self.replace(&self.nodes()),
            Ending::Crash => self.crash(holder),
            Ending::Pause => self.pause(holder),
            Ending::Partition => self.partition(holder),
            Ending::Outage => self.outage(holder),
            Ending::LostRecord => self.lose_record(holder),
            Ending::ClockStep => self.step_clock(holder),
            Ending::Outlast => self.outlast(holder),
        }
        self.wait(cell.lease() * 2);
        if cell.kind == Kind::Task {
            self.complete_occurrence();
        } else {
            self.require("the recovery", self.recovery_time(), |site| site.holder().is_some());
        }
    }

    fn recovery_time(&self) -> Duration {
        let cell = self.setup.cell;
        let expiry = if cell.ending == Ending::Outlast {
            WORK_TIMEOUT
        } else if cell.is_voluntary() {
            Duration::ZERO
        } else if cell.ending == Ending::ClockStep {
            // A clock that is set back prolongs holds.
            self.setup.longest_hold() + CLOCK_STEP * 2
        } else {
            self.setup.longest_hold() + RECONNECTING
        };
        self.setup.stop_time + cell.lease() * 3 + expiry
    }

    /// Lets each further attempt succeed, waits until all calls have ended, and schedules the next occurrence.
    fn complete_occurrence(&mut self) {
        self.require("the end of all calls", self.recovery_time(), |site| {
            let now = site.world.now;
            let holder = site.holder().and_then(|node| site.replicas.get_mut(&node));
            holder.into_iter().for_each(|replica| replica.finish_at(now, true));
            site.replicas
                .values()
                .all(|replica| !replica.handle.has_call() && replica.asks_at == Time::NEVER)
        });
        self.judge.next_occurrence();
        let offset =
            self.nodes().first().map_or(0, |node| self.world.hosts[*node].wall_offset_millis);
        let wall_millis = self.world.wall_millis().saturating_add_signed(offset);
        self.scheduled_millis = wall_millis.max(self.scheduled_millis + 1);
        self.ask_after(Duration::ZERO);
    }

    fn ask_after(&mut self, delay: Duration) {
        let at = self.world.now + delay;
        self.replicas.values_mut().for_each(|replica| replica.asks_at = at);
    }

    fn nodes(&self) -> Vec<usize> {
        self.replicas.keys().copied().collect()
    }

    /// Excuses what the work of `node` does to a rule, from now on for `span`.
    fn allow(&mut self, rule: Rule, excuse: Excuse, node: usize, span: Duration) {
        let during = self.world.now..=self.world.now + span;
        self.judge.allowances.push(Allowance { rule, excuse, node, during });
    }

    /// Makes the work of a node succeed or fail at a random time.
    fn finish_within(&mut self, node: usize, span: Duration) {
        let at = self.world.now + self.random.up_to(span);
        let succeeds = self.random.chance(500);
        self.replicas.entry(node).and_modify(|replica| replica.finish_at(at, succeeds));
    }

    /// Draws the duration of a fault. In half of the faults, the work returns meanwhile.
    fn draw_fault(&mut self, holder: usize) -> Duration {
        let is_long = self.random.chance(250);
        let longest = if is_long {
            self.setup.longest_hold() + GRACE * 3 / 2
        } else {
            self.setup.cell.lease() * 3
        };
        let span = self.random.up_to(longest);
        if self.random.chance(500) {
            self.finish_within(holder, span.min(self.setup.cell.lease()));
        }
        self.note(format_args!("the fault lasts {span:.3?}"));
        span
    }

    fn resign(&mut self, holder: usize) {
        let other = self.nodes().into_iter().find(|node| *node != holder);
        let successor =
            other.filter(|_| self.random.chance(500) && self.setup.cell.has_peers).map(name_of);
        if successor.is_some() {
            // A transfer to a node that has yet to ask for the lead is rejected.
            self.wait(Duration::from_secs(2));
        }
        let Some(replica) = self.replicas.get_mut(&holder) else { return };
        match self.setup.cell.kind {
            Kind::Lead | Kind::Job | Kind::Key => {
                replica.handle.resign(&mut self.world, successor.as_deref());
            }
            Kind::Task => replica.stop_work(&mut self.world, &mut self.judge),
            Kind::Lock | Kind::Timed => {
                let operator = other.unwrap_or(holder);
                self.world.command(operator, |engine, now| engine.release_lock(now, NAME, now.0));
            }
        }
        self.require("the signal to stop", self.setup.cell.lease(), |site| site.holder().is_none());
    }

    /// Starts a new replica for each of these, which then leave.
    fn replace(&mut self, old: &[usize]) {
        self.add_replicas(old.len());
        self.wait(Duration::from_secs(1));
        for &node in old {
            let delay = self.random.up_to(Duration::from_secs(2));
            self.wait(delay);
            self.note(format_args!("node {node} leaves"));
            self.replicas.entry(node).and_modify(|replica| replica.leave(&mut self.world));
            if self.setup.cell.kind == Kind::Timed && !self.setup.waits_for_lock {
                // The leave does not wait for this lock, so the work ends within the time that it has.
                self.finish_within(node, self.setup.cell.lease());
            } else if self.setup.cell.has_register() {
                // A leave lets runs and locks finish.
                self.finish_within(node, self.setup.stop_time);
            }
        }
        self.require("the leave", self.recovery_time(), |site| site.replicas.len() == REPLICAS);
    }

    fn outlast(&mut self, holder: usize) {
        self.add_replicas(1);
        self.replicas.entry(holder).and_modify(|replica| replica.leave(&mut self.world));
        if self.random.chance(500) {
            let delay = self.random.up_to(WORK_TIMEOUT);
            self.wait(delay);
            self.note("it closes the cluster");
            self.world.command(holder, |engine, now| engine.stay_after_close(now));
        }
        self.require("the leave", self.recovery_time(), |site| site.replicas.len() == REPLICAS);
    }

    fn crash(&mut self, holder: usize) {
        if !self.setup.has_wills && !self.world.is_one_machine && self.random.chance(500) {
            self.world.vanish(holder);
        }
        self.kill(holder);
        self.add_replicas(1);
    }

    fn pause(&mut self, holder: usize) {
        let span = self.draw_fault(holder);
        let until_stopped = span + self.setup.cell.time_to_stop();
        self.allow(Rule::NoOverlap, Excuse::Paused, holder, until_stopped);
        self.allow(Rule::OneSuccess, Excuse::SuccessNotRecorded, holder, until_stopped);
        self.world.pause(holder, span);
        self.wait(span);
    }

    fn partition(&mut self, holder: usize) {
        let span = self.draw_fault(holder);
        self.allow(Rule::OneSuccess, Excuse::SuccessNotRecorded, holder, span);
        let loses_store = self.setup.cell.has_arbiter() && self.random.chance(700);
        if loses_store {
            self.note("it cannot reach the store");
            self.world.store.unreachable_from.insert(holder);
        }
        if !loses_store || self.random.chance(500) {
            self.note("it cannot reach the other nodes");
            let others: Vec<_> = self.world.running().filter(|node| *node != holder).collect();
            self.world.network.partition(&[holder], &others);
        }
        self.wait(span);
        self.world.network.heal();
        self.world.store.unreachable_from.clear();
    }

    fn outage(&mut self, holder: usize) {
        let span = self.draw_fault(holder);
        self.interrupt_decider(span);
        let cell = self.setup.cell;
        if cell.has_arbiter()
            && matches!(cell.kind, Kind::Task | Kind::Lock)
            && self.random.chance(400)
        {
            self.note("the holder does not reach the store before the next outage");
            self.world.store.unreachable_from.insert(holder);
            self.wait(cell.lease() / 2);
            self.interrupt_decider(cell.lease() * 4);
            self.world.store.unreachable_from.clear();
        }
    }

    fn interrupt_decider(&mut self, span: Duration) {
        let restarts = self.random.chance(600);
        self.note(if restarts { "the decider restarts" } else { "the decider stalls" });
        match (self.setup.cell.has_store(), restarts) {
            (true, true) => self.world.store.down_until = self.world.now + span,
            (true, false) => self.world.store.stalls_until = self.world.now + span,
            (false, true) => return self.restart_voters(&VOTERS, span),
            (false, false) => VOTERS.into_iter().for_each(|voter| self.world.pause(voter, span)),
        }
        if restarts && matches!(self.setup.cell.decider, Decider::Postgres | Decider::Rows) {
            self.world.store.restart();
        }
        self.wait(span);
    }

    fn restart_voters(&mut self, voters: &[usize], downtime: Duration) {
        voters.iter().for_each(|voter| self.world.crash(*voter));
        self.wait(downtime);
        // A voter with a disk has stored the addresses of the members.
        let peers = [&VOTERS[..], &self.nodes()].concat();
        voters.iter().for_each(|voter| self.world.restart(*voter, &peers));
    }

    fn lose_record(&mut self, holder: usize) {
        match self.setup.cell.decider {
            Decider::Machine => {
                let others = self.nodes().into_iter().filter(|node| *node != holder);
                for node in others {
                    self.kill(node);
                    self.add_replicas(1);
                    self.wait(self.setup.cell.lease() * 2);
                }
            }
            Decider::Voters => {
                let voter = self.random.place(VOTERS.len());
                self.note(format_args!("voter {voter} loses its disk"));
                self.world.wipe_disk(voter);
                self.restart_voters(&[voter], Duration::ZERO);
                self.finish_within(holder, self.setup.cell.lease());
            }
            Decider::Postgres | Decider::Rows if self.random.chance(600) => self.fail_over(holder),
            Decider::Rows if self.random.chance(700) => {
                self.note("all rows are deleted");
                self.world.store.delete_rows();
            }
            Decider::Postgres | Decider::Rows | Decider::Kubernetes => {
                self.note("all records are deleted");
                self.world.store.delete_all();
                // A process that starts immediately cannot distinguish the store from a new one.
                if self.setup.cell.has_register() {
                    self.wait(self.setup.cell.lease() / 2);
                }
            }
        }
        // A process that has never seen the record must not take the name either.
        if let Some(node) = self.nodes().into_iter().find(|node| !self.replicas[node].works())
            && self.random.chance(500)
        {
            self.kill(node);
            self.add_replicas(1);
        }
    }

    /// Promotes a standby that has missed a change of the holder.
    fn fail_over(&mut self, holder: usize) {
        let lag = self.random.up_to(self.setup.cell.lease());
        let replicated = self.random.up_to(Duration::from_millis(200));
        self.allow(Rule::OneSuccess, Excuse::LostWrite, holder, replicated + lag);
        self.finish_within(holder, Duration::ZERO);
        self.wait(replicated);
        self.world.store.replicate();
        self.wait(lag);
        self.note(format_args!("the store loses the writes of {lag:.3?}"));
        self.world.store.promote();
    }

    fn step_clock(&mut self, holder: usize) {
        let cell = self.setup.cell;
        if matches!(cell.kind, Kind::Lock | Kind::Timed) && self.random.chance(500) {
            self.ask_after(FORGETTING);
            self.finish_within(holder, Duration::ZERO);
            self.wait(FORGETTING - Duration::from_secs(1));
        }
        let is_forward = self.random.chance(500);
        let millis = CLOCK_STEP.as_millis() as i64 * if is_forward { 1 } else { -1 };
        self.note(format_args!("the clock steps by {millis} ms"));
        let hosts = match cell.decider {
            Decider::Machine => 0..self.world.nodes(),
            Decider::Voters => 0..VOTERS.len(),
            Decider::Postgres | Decider::Rows | Decider::Kubernetes => 0..0,
        };
        self.world.store.clock_step_millis += millis;
        for node in hosts {
            self.world.hosts[node].wall_offset_millis += millis;
            self.world.follow_wall_clock(node);
        }
        if let Some(holder) = self.holder() {
            // Only a member gets a permit, and keeps the row of a lock that has long expired.
            let is_exposed = cell.kind == Kind::Timed
                || (!cell.has_peers && matches!(cell.kind, Kind::Job | Kind::Lock));
            if is_forward && cell.has_store() && is_exposed {
                self.allow(Rule::NoOverlap, Excuse::ClockJumped, holder, cell.lease() * 3 / 2);
            }
            self.finish_within(holder, cell.lease() * 2);
        }
    }
}
