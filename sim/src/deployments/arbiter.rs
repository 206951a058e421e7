//! The incidents of a cluster with an arbiter: processes are killed or paused, and the store fails.

use std::time::Duration;

use super::drawn::Control;
use super::platform::{Platform, Role};

impl Platform {
    /// Returns the leader, or now and then another replica.
    fn victim(&mut self) -> Option<usize> {
        if self.drawn.has_maps {
            return self.map_victim();
        }
        if self.drawn.has_tasks {
            return self.any_with_role(Role::Replica);
        }
        let leader = self.leader();
        let any = self.random.pick(&self.long_lived()).copied();
        leader.filter(|node| self.pods.contains_key(node) && self.random.chance(700)).or(any)
    }

    /// Repeats an incident, so that one can strike during the recovery from another.
    pub(super) fn repeat(&mut self, incident: fn(&mut Self)) {
        for _ in 0..self.random.between(1, 4) {
            incident(self);
            self.wait_between(Duration::ZERO, self.drawn.lease * 2);
        }
    }

    /// Moves most records of a store to rows, or some of them back.
    pub(super) fn convert_store(&mut self) {
        if self.world.store.is_in_use(self.world.now) {
            let to_rows = self.random.chance(750);
            let result = self.world.convert_store(to_rows, if to_rows { 900 } else { 500 });
            self.note(format_args!("the store is converted (to rows: {to_rows}): {result:?}"));
        }
    }

    pub(crate) fn kill(&mut self) {
        let Some(node) = self.victim() else { return };
        self.replace(node);
    }

    /// Removes a pod, and starts its successor.
    pub(crate) fn replace(&mut self, node: usize) {
        let (role, name) = (self.pods[&node].role, self.pods[&node].name.clone());
        self.remove(node);
        match role {
            Role::Voter => self.restart_voter(&name),
            Role::Replica | Role::Command | Role::Client => drop(self.create(Role::Replica)),
        }
    }

    pub(crate) fn pause(&mut self) {
        let Some(node) = self.victim() else { return };
        let span = self.random.up_to(self.drawn.lease * 3);
        self.note(format_args!("node {node} is paused for {span:?}"));
        self.world.pause(node, span);
        self.work.paused(node, self.world.now + span);
        self.schedule.paused(node);
    }

    pub(super) fn interrupt_store(&mut self) {
        let span = self.random.up_to(self.drawn.lease * 2);
        let (end, kind, victim) = (self.world.now + span, self.random.below(3), self.victim());
        self.note(format_args!("the store has an outage of kind {kind} for {span:?}"));
        match kind {
            0 => self.world.store.down_until = end,
            1 => self.world.store.stalls_until = end,
            _ => self.world.store.unreachable_from.extend(victim),
        }
        self.wait(span);
        self.world.store.unreachable_from.clear();
    }

    /// Makes the store lose the record or its last writes, while a new replica is about to read it.
    pub(super) fn lose_record(&mut self) {
        let admits = !self.drawn.has(Control::HiddenFailover);
        if !admits || self.random.chance(500) {
            let leader = self.leader();
            leader.map(|node| self.world.resign(node, None, 0));
            self.wait_up_to(600);
        }
        self.leaders.has_lost_record = true;
        let lost_writes = self.random.place(4);
        if admits && self.random.chance(500) {
            self.note("the record is deleted");
            self.world.store.delete_leader();
        } else {
            self.note(format_args!("the store loses {lost_writes} writes"));
            self.world.store.fail_over(lost_writes, admits);
        }
        let others = self.long_lived();
        let new = self.create(Role::Replica);
        // Otherwise it soon hears from the leader, and does not rely on the record.
        if !admits || self.random.chance(500) {
            self.world.network.partition(&[new], &others);
        }
        self.wait_between(Duration::ZERO, self.drawn.lease * 2);
        self.world.network.heal();
        self.random.pick(&others).into_iter().for_each(|node| self.terminate(*node));
    }
}
