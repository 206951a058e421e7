//! The checks of a map other than linearizability: failed calls, resets, progress and convergence.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use seafoam_proto::unstable::{ListedCopies, MapReply};
use seafoam_proto::{Result, Time};

use super::history::{self, Call};
use super::{LEASE, MapUsers};
use crate::deployments::Kind;
use crate::deployments::checkers::{Check, Verdict};
use crate::deployments::platform::Platform;
use crate::deployments::rollouts::PATIENCE;
use crate::world::World;

/// Time in which all entries with a `ttl` expire, and all changes reach each copy.
const CONVERGENCE: Duration = Duration::from_secs(20);

#[derive(Default)]
pub(super) struct Observations {
    at: Time,
    /// The copies in the newest record that a process has known, its serial, and when it appeared.
    pub(super) listed: Vec<usize>,
    serial: u64,
    listed_at: Time,
    /// The copies that a proposal may have removed before any process has learned that.
    outgoing: BTreeSet<usize>,
    /// The generations that were observed.
    generations: BTreeSet<u64>,
    /// Whether this deployment has stopped all ready processes with a copy.
    was_vacant: bool,
    pub(super) longest_call: Duration,
    /// When the last successful call of each process began.
    successes: BTreeMap<usize, Time>,
}

impl MapUsers {
    /// Returns whether the primary knows a newer record. It can remove a backup and release the map within one tick.
    pub(crate) fn has_new_record(&self, world: &World) -> bool {
        let record_of =
            |node: &usize| world.engine(*node)?.listed_copies(self.users.get(node)?.map);
        self.seen
            .listed
            .first()
            .and_then(record_of)
            .is_some_and(|record| record.serial > self.seen.serial)
    }
}

impl Platform {
    /// Returns the processes that keep a copy, and are not shutting down.
    fn copy_holders(&self) -> impl Iterator<Item = usize> {
        let holders = self.maps.users.iter().filter(|(_, user)| user.has_copy);
        holders.map(|(node, _)| *node).filter(|node| self.pods[node].terminated.is_none())
    }

    const fn is_orderly(&self) -> bool {
        self.report.deployment.is_orderly() && !self.maps.seen.was_vacant
    }

    pub(super) fn judge_map_call(&mut self, node: usize, call: &Call, result: &Result<MapReply>) {
        let (now, seen) = (self.world.now, &mut self.maps.seen);
        seen.longest_call = seen.longest_call.max(now.since(call.begin));
        seen.successes.extend(result.is_ok().then_some((node, call.begin)));
        if call.must_succeed && self.is_orderly() {
            let failure = result.as_ref().err().map(|error| format!("node {node} got {error}"));
            self.report.check(now, Check::NoFailedCall, failure);
        }
    }

    /// Follows the record of the map, and judges each reset.
    pub(crate) fn observe_map(&mut self) {
        let (now, mut records) = (self.world.now, Vec::<ListedCopies>::new());
        let is_vacant = !self.copy_holders().any(|node| self.maps.is_ready(node));
        self.maps.seen.was_vacant |= is_vacant;
        for (&node, user) in &mut self.maps.users {
            let network = &self.world.network;
            let is_linked =
                |&other: &usize| network.reaches(node, other) && network.reaches(other, node);
            if self.world.is_held_up(node) || !self.pods.keys().all(is_linked) {
                user.absence += now.since(self.maps.seen.at);
            }
            records
                .extend(self.world.engine(node).and_then(|engine| engine.listed_copies(user.map)));
        }
        records.sort_by_key(|record| record.serial);
        for ListedCopies { serial, generation, addresses, outgoing } in records {
            let is_reset = generation != 0 && self.maps.seen.generations.insert(generation);
            if is_reset {
                self.judge_reset();
            }
            let seen = &mut self.maps.seen;
            let is_handover = serial == seen.serial && addresses.len() < seen.listed.len();
            if is_reset || is_handover || serial > seen.serial {
                seen.listed = addresses.into_iter().filter_map(World::node_at).collect();
                (seen.serial, seen.listed_at) = (serial, now);
                self.report.note(now, format_args!("the record lists {:?}", seen.listed));
                seen.outgoing.clear();
            }
            if serial == seen.serial {
                seen.outgoing.extend(outgoing.into_iter().filter_map(World::node_at));
            }
        }
        self.maps.seen.at = now;
    }

    fn judge_reset(&mut self) {
        let (now, seen) = (self.world.now, &self.maps.seen);
        let survivor = self.copy_holders().find(|node| {
            let user = &self.maps.users[node];
            seen.listed.contains(node)
                && !seen.outgoing.contains(node)
                && user.started <= seen.listed_at
                && user.absence < LEASE / 2
        });
        let verdict = match survivor {
            Some(node) => {
                Verdict::Violated(format!("the map was reset beside the listed node {node}"))
            }
            None if self.is_orderly() => {
                Verdict::Violated("an orderly deployment has reset the map".into())
            }
            None => Verdict::Held,
        };
        let may_lack_record = self.report.deployment == Kind::StoreFailover;
        self.maps.history.push(history::loss(seen.at, now, may_lack_record));
        self.note("the map starts empty");
        // The first generation replaces none.
        if self.maps.seen.generations.len() > 1 {
            self.report.judge(now, Check::NoNeedlessReset, verdict);
        }
    }

    /// Checks that each process completes a call, and that copies and watches agree when the calls have ended.
    pub(crate) fn check_map(&mut self) {
        if self.copy_holders().next().is_none() {
            return;
        }
        let since = self.world.now;
        self.wait_until(PATIENCE, |platform| platform.map_obstacle(since).is_none());
        self.judge_progress(self.map_obstacle(since));
        self.maps.is_resting = true;
        self.wait_until(CONVERGENCE, |platform| platform.divergence().is_none());
        self.report.check(self.world.now, Check::Convergence, self.divergence());
        (self.maps.is_resting, self.maps.seen.was_vacant) = (false, false);
        self.maps.users.values_mut().for_each(|user| user.absence = Duration::ZERO);
    }

    fn map_obstacle(&self, since: Time) -> Option<String> {
        let Observations { successes, listed, .. } = &self.maps.seen;
        let members = self.nodes();
        if let Some(&node) =
            self.maps.users.keys().find(|node| successes.get(node).is_none_or(|at| *at <= since))
        {
            let infos = self.world.engine(node).map(|it| it.map_infos(self.world.clock_of(node)));
            Some(format!("node {node} completes no call: {infos:?}"))
        } else if listed.len() != self.copy_holders().count().min(3) {
            Some(format!("the record lists {listed:?}"))
        } else {
            let stranger = members
                .iter()
                .find(|node| self.world.is_held_up(**node) || !self.knows_all(**node, &members))?;
            Some(format!("node {stranger} does not list all of {members:?} as healthy"))
        }
    }

    fn divergence(&self) -> Option<String> {
        let mut first = None;
        for node in self.copy_holders() {
            let (user, now) = (&self.maps.users[&node], self.world.clock_of(node));
            let page = self.world.engine(node).map(|it| it.list_map(now, user.map, "", ""));
            let Some(Ok(page)) = page else {
                return Some(format!("node {node} has no copy"));
            };
            let entries: Vec<_> =
                page.into_entries().map(|entry| (entry.key, entry.version, entry.value)).collect();
            if !entries.iter().map(|(key, version, _)| (key, version)).eq(&user.watched) {
                return Some(format!("the watch of node {node} differs from its copy"));
            }
            if *first.get_or_insert_with(|| entries.clone()) != entries {
                return Some(format!("the copy of node {node} differs from the first one"));
            }
        }
        let (node, _) = self.maps.users.iter().find(|(_, user)| !user.open.is_empty())?;
        Some(format!("a call of node {node} has outlasted its timeout"))
    }
}
