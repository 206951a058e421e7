//! Restarts of voters and changes of the voter list (`docs/reference/voters.md`), and the
//! mistakes that operators make.

use std::time::Duration;

use super::drawn::Mode;
use super::platform::{Platform, Role, entries, voters_of};
use super::rollouts::PATIENCE;

/// Maximum number of voters.
const MOST_VOTERS: usize = 5;

impl Platform {
    fn voter(&self, name: &str) -> Option<usize> {
        self.with_role(Role::Voter).into_iter().find(|node| self.pods[node].name == name)
    }

    fn any_voter(&mut self) -> String {
        self.random.pick(&self.list).cloned().unwrap_or_default()
    }

    pub(super) fn roll_voters(&mut self) {
        let mut names = self.list.clone();
        self.random.shuffle(&mut names);
        names.iter().for_each(|name| self.restart_voter(name));
    }

    /// Stops a voter if it runs, and starts it at a new address with the present configuration.
    pub(super) fn restart_voter(&mut self, name: &str) {
        self.stop(self.voter(name).as_slice());
        self.wait_up_to(2000);
        let node = self.create_as(Role::Voter, name);
        self.await_ready(&[node]);
        self.await_member(node);
        // The manual: a voter does not vote for one lease after its start.
        self.wait(self.drawn.lease);
        self.wait_up_to(3000);
    }

    /// Waits until a node and all voters list each other.
    fn await_member(&mut self, node: usize) {
        let voters = self.with_role(Role::Voter);
        let has_joined = self.wait_until(PATIENCE, |it| {
            it.knows_all(node, &voters) && voters.iter().all(|voter| it.knows_all(*voter, &[node]))
        });
        self.judge_progress((!has_joined).then(|| format!("node {node} has not joined")));
    }

    pub(super) fn change_voters_by_call(&mut self) {
        let (old, count) = (self.any_voter(), self.list.len());
        match self.random.below(5) {
            0 if count < MOST_VOTERS => self.add_by_call(),
            1 if count > 1 => self.remove_by_call(&old),
            2 if count > 2 => {
                let leader = self.leader().map(|node| &self.pods[&node].name);
                let old = leader.filter(|name| self.list.contains(name)).cloned().unwrap_or(old);
                self.note(format_args!("{old} is lost with its disk"));
                self.voter(&old).into_iter().for_each(|node| self.remove(node));
                self.wait_up_to(8000);
                self.remove_by_call(&old);
                self.add_by_call();
            }
            3 => {
                for old in self.list.clone() {
                    self.add_by_call();
                    self.remove_by_call(&old);
                }
            }
            _ => {
                self.add_by_call();
                self.remove_by_call(&old);
            }
        }
    }

    fn add_by_call(&mut self) {
        let node = self.create(Role::Voter);
        self.await_ready(&[node]);
        let name = self.pods[&node].name.clone();
        self.set_voters([self.list.clone(), vec![name]].concat());
    }

    fn remove_by_call(&mut self, name: &str) {
        self.set_voters(self.list.iter().filter(|it| *it != name).cloned().collect());
        self.stop(self.voter(name).as_slice());
    }

    /// Calls `set_lighthouses` on the leader until a leader has the list. Later pods get it in their
    /// configuration.
    fn set_voters(&mut self, mut list: Vec<String>) {
        if self.report.is_stuck() {
            return;
        }
        list.sort();
        self.note(format_args!("set_lighthouses({list:?})"));
        let (items, mut obstacle) = (entries(&list), "no node leads".to_owned());
        let is_changed = self.wait_until(PATIENCE, |it| {
            let Some(leader) = it.leader() else { return false };
            let result = it.world.command(leader, |it, now| it.change_lighthouses(now, &items));
            if let Some(Err(error)) = result {
                obstacle = error.to_string();
            }
            voters_of(&it.world, leader) == list
        });
        self.judge_progress((!is_changed).then(|| format!("the list is unchanged: {obstacle}")));
        self.list = list;
    }

    pub(super) fn change_voters_by_configuration(&mut self) {
        let count = self.list.len();
        let adds = count == 1 || count < MOST_VOTERS && self.random.chance(500);
        self.reconfigure(usize::from(adds), usize::from(!adds), Duration::ZERO);
    }

    /// Replaces a voter or adds two, and stalls in the middle of the rollout.
    pub(super) fn change_voters_by_mistake(&mut self) {
        let replaces = self.list.len() + 2 > MOST_VOTERS || self.random.chance(500);
        // Without a common voter or seed, the two lists would belong to unrelated clusters.
        let replaces = replaces && (self.list.len() > 1 || self.drawn.service_is_seed);
        let (added, removed) = if replaces { (1, 1) } else { (2, 0) };
        let stall = self.random.span(Duration::from_secs(5), Duration::from_secs(15));
        // Voters with disks survive any addition. After a replacement, the manual asks for a repair.
        let has_disks = self.drawn.mode == Mode::Disks;
        self.outnumbers_voters = added >= self.list.len() - removed && (replaces || !has_disks);
        self.may_stall = has_disks && self.outnumbers_voters;
        self.reconfigure(added, removed, stall);
        self.outnumbers_voters = false;
    }

    /// Changes the configured list, and restarts all processes one at a time, new voters first. The
    /// rollout stalls after the first old voter.
    fn reconfigure(&mut self, added: usize, removed: usize, mut stall: Duration) {
        let mut kept = self.list.clone();
        self.random.shuffle(&mut kept);
        let dropped = kept.split_off(kept.len() - removed);
        let new: Vec<_> = (0..added).map(|_| self.new_name(Role::Voter)).collect();
        self.list = [kept.clone(), new.clone()].concat();
        self.note(format!("the configuration lists {:?}", self.list));
        new.iter().for_each(|name| self.restart_voter(name));
        for name in &kept {
            self.restart_voter(name);
            self.wait(std::mem::take(&mut stall));
        }
        self.roll_replicas();
        self.wait(stall);
        let dropped: Vec<_> = dropped.iter().filter_map(|name| self.voter(name)).collect();
        if kept.is_empty() {
            self.claims.note_loss(); // the only disk with the claims is discarded
        }
        self.stop(&dropped);
    }
}
