//! The steps of which most tests consist: calls of a node, waits with a deadline, and assertions.
//!
//! A failure shows the seed, the time and the number of nodes, and points to the line of the test.

use std::time::Duration;

use seafoam_proto::unstable::{HoldKey, WorkState};
use seafoam_proto::{Engine, Event, EventKind, LogLevel, NodeStatus, Notice, Result, Time, limits};
use seafoam_sim::{Happened, Happening, Seen, World};

use crate::support::{has_leader, millis, seconds};

pub trait Steps {
    /// Runs until `done` holds, and returns the time that this took. Fails after `most`.
    fn wait_until(&mut self, most: Duration, done: impl FnMut(&World) -> bool) -> Duration;
    fn wait_until_whole(&mut self, most: Duration) -> Duration;
    fn wait_until_dead(&mut self, node: usize, most: Duration) -> Duration;
    fn wait_until_left(&mut self, node: usize, most: Duration) -> Duration;
    fn wait_for_leader(&mut self, most: Duration) -> usize;
    /// Calls the engine of a node. Fails if the node is not running or the call returns an error.
    fn call<T>(&mut self, node: usize, call: impl FnOnce(&mut Engine, Time) -> Result<T>) -> T;
    fn broadcast(&mut self, node: usize, bytes: impl AsRef<[u8]>);
    /// Claims a name, and waits for the result.
    fn claim(
        &mut self,
        node: usize,
        name: &str,
        remember: Duration,
        timeout: Duration,
    ) -> Result<bool>;
    fn contact(&mut self, node: usize, others: &[usize]);
    fn want_job(&mut self, node: usize, job: &str);
    /// Stops waiting for a job. Unless work runs, the node gives the job back.
    fn withdraw_from_job(&mut self, node: usize, job: &str);
    /// Starts work on a job that the node holds, and returns its term. If the node loses the job, others wait for that work.
    fn start_job(&mut self, node: usize, job: &str) -> u64;
    /// Reports that the work on a job has stopped, and gives the job back. The node remains a candidate.
    fn release_job(&mut self, node: usize, job: &str, term: u64);
    fn want_leadership(&mut self, node: usize);
    fn leave_group(&mut self, node: usize, group: u64);
    fn leave(&mut self, node: usize);
    fn leave_within(&mut self, node: usize, timeout: Duration);
    /// Leaves, and ends the process once enough members know, as an application does. Returns the time
    /// that this took.
    fn leave_and_exit(&mut self, node: usize, most: Duration) -> Duration;
    /// Begins a shutdown with a timeout of five seconds.
    fn shut_down(&mut self, node: usize);
    /// Cuts the links between a node and all others that exist so far.
    fn isolate(&mut self, node: usize);
    /// Returns the leader. Fails if there is none.
    fn leader(&self) -> usize;
    /// Returns true if all other running nodes list this one as DEAD.
    fn is_dead_everywhere(&self, node: usize) -> bool;
    /// Returns the events of one node, in order.
    fn events_at(&self, node: usize) -> impl Iterator<Item = &Event>;
    /// Returns the events of one kind at all nodes, in order.
    fn seen_of(&self, kind: EventKind) -> Vec<&Seen>;
    /// Returns the warnings with this text since the last call, each with its node. It needs [`World::watch`].
    fn take_warnings(&mut self, text: &str) -> Vec<(usize, String)>;
    /// Fails if the checker of leaders and terms has found a violation.
    fn assert_sound_leaders(&self);
    /// Fails unless there have been exactly this many tenures.
    fn assert_tenures(&self, count: usize);
}

impl Steps for World {
    #[track_caller]
    fn wait_until(&mut self, most: Duration, done: impl FnMut(&World) -> bool) -> Duration {
        let began = self.now;
        assert!(self.run_until(most, done), "{self:?}: not done within {most:?}");
        self.now.since(began)
    }

    #[track_caller]
    fn wait_until_whole(&mut self, most: Duration) -> Duration {
        self.wait_until(most, World::is_whole)
    }

    #[track_caller]
    fn wait_until_dead(&mut self, node: usize, most: Duration) -> Duration {
        self.wait_until(most, |world| world.is_dead_everywhere(node))
    }

    #[track_caller]
    fn wait_until_left(&mut self, node: usize, most: Duration) -> Duration {
        self.wait_until(most, |world| world.has_left(node))
    }

    #[track_caller]
    fn wait_for_leader(&mut self, most: Duration) -> usize {
        self.wait_until(most, has_leader);
        self.leader()
    }

    #[track_caller]
    fn call<T>(&mut self, node: usize, call: impl FnOnce(&mut Engine, Time) -> Result<T>) -> T {
        self.command(node, call).unwrap().unwrap()
    }

    #[track_caller]
    fn broadcast(&mut self, node: usize, bytes: impl AsRef<[u8]>) {
        self.call(node, |engine, now| engine.broadcast(now, bytes.as_ref()));
    }

    #[track_caller]
    fn claim(
        &mut self,
        node: usize,
        name: &str,
        remember: Duration,
        timeout: Duration,
    ) -> Result<bool> {
        self.call(node, |engine, now| engine.claim(now, name, (remember, timeout), 1));
        self.wait_until(timeout + millis(700), |world| !world.claimed.is_empty());
        self.claimed.pop().unwrap().1
    }

    fn contact(&mut self, node: usize, others: &[usize]) {
        let addresses: Vec<_> = others.iter().copied().map(World::address).collect();
        self.command(node, |engine, now| engine.contact(now, &addresses));
    }

    #[track_caller]
    fn want_job(&mut self, node: usize, job: &str) {
        self.call(node, |engine, now| engine.want_hold(now, &HoldKey::Job(job.into()), true));
    }

    #[track_caller]
    fn withdraw_from_job(&mut self, node: usize, job: &str) {
        self.call(node, |engine, now| engine.want_hold(now, &HoldKey::Job(job.into()), false));
    }

    #[track_caller]
    fn start_job(&mut self, node: usize, job: &str) -> u64 {
        let key = HoldKey::Job(job.into());
        let term =
            self.command(node, |engine, now| engine.hold_lease(now, &key)).flatten().unwrap().term;
        self.command(node, |engine, _| engine.report_work(&key, term, WorkState::Running));
        term
    }

    fn release_job(&mut self, node: usize, job: &str, term: u64) {
        let key = HoldKey::Job(job.into());
        self.command(node, |engine, now| {
            engine.report_work(&key, term, WorkState::Returned);
            engine.release_hold(now, &key, term, None);
        });
    }

    fn want_leadership(&mut self, node: usize) {
        self.command(node, |engine, now| engine.want_hold(now, &HoldKey::Lead, true));
    }

    fn leave_group(&mut self, node: usize, group: u64) {
        self.command(node, |engine, now| engine.leave_group(now, group));
    }

    fn leave(&mut self, node: usize) {
        self.leave_within(node, limits::GROUP_LEAVE);
    }

    fn leave_within(&mut self, node: usize, timeout: Duration) {
        self.command(node, |engine, now| engine.shut_down(now, timeout));
    }

    #[track_caller]
    fn leave_and_exit(&mut self, node: usize, most: Duration) -> Duration {
        self.leave(node);
        let took = self.wait_until_left(node, most);
        self.crash(node);
        took
    }

    fn shut_down(&mut self, node: usize) {
        self.leave_within(node, seconds(5));
    }

    fn isolate(&mut self, node: usize) {
        let others: Vec<_> = (0..self.nodes()).filter(|other| *other != node).collect();
        self.network.partition(&[node], &others);
    }

    #[track_caller]
    fn leader(&self) -> usize {
        self.leading().next().unwrap().0
    }

    fn is_dead_everywhere(&self, node: usize) -> bool {
        self.running().all(|by| by == node || self.status(node, by) == Some(NodeStatus::Dead))
    }

    fn events_at(&self, node: usize) -> impl Iterator<Item = &Event> {
        self.seen.iter().filter(move |seen| seen.by == node).map(|seen| &seen.event)
    }

    fn seen_of(&self, kind: EventKind) -> Vec<&Seen> {
        self.seen.iter().filter(|seen| seen.event.kind() == kind).collect()
    }

    fn take_warnings(&mut self, text: &str) -> Vec<(usize, String)> {
        let warning = |happened: Happened| match happened.what {
            Happening::Told(Notice::Log(LogLevel::Warn, line)) if line.contains(text) => {
                Some((happened.by, line))
            }
            _ => None,
        };
        self.take_happened().into_iter().filter_map(warning).collect()
    }

    #[track_caller]
    fn assert_sound_leaders(&self) {
        assert_eq!(self.leader_violations(), [""; 0], "{self:?}");
    }

    #[track_caller]
    fn assert_tenures(&self, count: usize) {
        assert_eq!(self.tenures().len(), count, "{self:?}: {:?}", self.tenures());
    }
}
