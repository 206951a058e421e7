//! Checks the workers of each key and job, from the start of their work until it has stopped.

use std::collections::BTreeMap;
use std::time::Duration;

use seafoam_proto::Time;

use super::{Check, Report, Verdict, seconds};
use crate::world::World;

const CUT_OFF: &str = "a worker without a leader took longer to stop than the manual allows";

/// A key or job.
#[derive(Default)]
struct Unit {
    /// The nodes that work on it, each with the time at which it began to stop.
    workers: BTreeMap<usize, Option<Time>>,
    /// The highest token, and its node.
    highest: (u64, usize),
}

/// Whether a process can renew its permits.
#[derive(Default)]
struct Contact {
    /// Last time at which it knew a leader and could reach it.
    last: Time,
    /// Last time at which the node had no reachable leader for long enough that a permit could expire.
    lost: Option<Time>,
    /// End of its last pause.
    resumes: Option<Time>,
}

pub(crate) struct Work {
    lease: Duration,
    has_arbiter: bool,
    units: BTreeMap<String, Unit>,
    contacts: BTreeMap<usize, Contact>,
}

impl Work {
    pub(crate) const PAUSED: &str = "the earlier worker was paused, so only its token protects";

    pub(crate) const fn new(lease: Duration, has_arbiter: bool) -> Self {
        Self { lease, has_arbiter, units: BTreeMap::new(), contacts: BTreeMap::new() }
    }

    /// Returns the time that the manual gives an application to stop after the lease of its job has expired.
    fn grace(&self) -> Duration {
        self.lease / 5
    }

    pub(crate) fn paused(&mut self, node: usize, until: Time) {
        let contact = self.contacts.entry(node).or_default();
        contact.resumes = contact.resumes.max(Some(until));
    }

    /// Records which nodes can reach a leader. Call this several times per lease.
    pub(crate) fn observe(&mut self, world: &World, nodes: impl Iterator<Item = usize>) {
        // With an arbiter, a leader renews permits only for two fifths of its lease.
        let spare = if self.has_arbiter { self.lease * 3 / 5 } else { Duration::ZERO };
        let renews = |node: &usize| {
            let host = &world.hosts[*node];
            host.lease.is_some_and(|(_, until)| host.clock.at(world.now) + spare < until)
        };
        let leader = world.tenures().last().map(|it| it.node).filter(renews);
        let patience = self.lease / if self.has_arbiter { 5 } else { 3 };
        for node in nodes {
            let contact = self.contacts.entry(node).or_default();
            let reaches = |leader| leader == node || world.network.reaches(node, leader);
            if leader.is_some_and(reaches) && !world.is_held_up(node) {
                contact.last = world.now;
            } else if world.now.since(contact.last) >= patience {
                contact.lost = Some(world.now);
            }
        }
    }

    pub(crate) fn works(&self, node: usize, unit: &str) -> bool {
        self.units.get(unit).is_some_and(|unit| unit.workers.contains_key(&node))
    }

    /// Returns whether a node works on a key or job, and has not begun to stop.
    pub(crate) fn is_active(&self, node: usize, unit: &str) -> bool {
        self.units.get(unit).is_some_and(|unit| unit.workers.get(&node) == Some(&None))
    }

    pub(crate) fn begin(&mut self, now: Time, work: (usize, &str, u64), report: &mut Report) {
        let (node, name, token) = work;
        let workers = self.units.get(name).into_iter().flat_map(|unit| &unit.workers);
        let verdicts =
            workers.filter(|(other, _)| **other != node).map(|(other, stops)| match stops {
                _ if self.was_paused(now, *other) => Verdict::Excused(Self::PAUSED),
                Some(since) if self.is_late(now, *other, *since) => Verdict::Excused(CUT_OFF),
                Some(since) => Verdict::Violated(format!(
                    "node {node} begins {name}, which node {other} has been stopping since {}",
                    seconds(*since)
                )),
                None => Verdict::Violated(format!("nodes {other} and {node} work on {name}")),
            });
        // The excuse of one worker must not hide the overlap with another.
        let worst = verdicts.min_by_key(|verdict| !matches!(verdict, Verdict::Violated(_)));
        let verdict = worst.unwrap_or(Verdict::Held);
        report.judge(now, Check::OneWorker, verdict);
        let unit = self.units.entry(name.to_owned()).or_default();
        let (highest, holder) = unit.highest;
        let verdict = match token > highest || (token, node) == unit.highest {
            true => Verdict::Held,
            false => Verdict::Violated(format!(
                "{name} has token {token} on node {node}, after {highest} on node {holder}"
            )),
        };
        if highest > 0 {
            report.judge(now, Check::TokensRise, verdict);
        }
        unit.highest = unit.highest.max((token, node));
        unit.workers.insert(node, None);
    }

    pub(crate) fn was_paused(&self, now: Time, node: usize) -> bool {
        let resumes = self.contacts.get(&node).and_then(|contact| contact.resumes);
        resumes.is_some_and(|at| now <= at + self.grace())
    }

    /// Returns whether a node that began to stop at `since` could not renew its permit, and has used up
    /// the time that the manual gives it in this case.
    fn is_late(&self, now: Time, node: usize, since: Time) -> bool {
        let lost = self.contacts.get(&node).and_then(|contact| contact.lost);
        now.since(since) > self.grace() && lost.is_some_and(|at| at + self.lease * 2 >= since)
    }

    /// Records that an application has begun to stop its work, unless it has done so before.
    pub(crate) fn stopping(&mut self, now: Time, node: usize, unit: &str) {
        if let Some(since) = self.units.get_mut(unit).and_then(|unit| unit.workers.get_mut(&node)) {
            since.get_or_insert(now);
        }
    }

    pub(crate) fn stopped(&mut self, node: usize, unit: &str) {
        self.units.get_mut(unit).and_then(|unit| unit.workers.remove(&node));
    }

    pub(crate) fn exited(&mut self, node: usize) {
        for unit in self.units.values_mut() {
            unit.workers.remove(&node);
        }
    }
}
