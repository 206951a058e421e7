//! A call that sends a message does not wait for members whose programs do not read.

use std::collections::BTreeMap;
use std::time::Duration;

use seafoam_proto::Time;

use super::Promise;
use crate::swarm_groups::deeds::{Deed, Facts, Process, What};

/// Maximum duration of a call in a group without other faults than programs that do not read. Without
/// these, it takes up to 50 ms in the simulated network.
const LONGEST: Duration = Duration::from_millis(150);
/// Replaces [`LONGEST`] if 64 MiB wait for a member. Its program counts as slow until it has read
/// nothing for a second.
const LONGEST_IF_FULL: Duration = Duration::from_millis(1150);
/// Maximum duration of a call of a member that can reach others. A paused process is DEAD by then.
const LONGEST_OF_ALL: Duration = Duration::from_secs(20);

/// Time after which a member that has taken nothing counts as one that does not read.
const PACE_MICROS: u64 = 1_000_000;

#[derive(Default)]
pub(super) struct Delays {
    /// The calls that wait, by the number of their message.
    waiting: BTreeMap<u64, (Process, Time)>,
    /// When each program last sent a message to a queue that may have been full.
    full: BTreeMap<Process, Time>,
    /// When each program last had room for a message.
    taken: BTreeMap<Process, Time>,
}

impl Delays {
    /// Returns whether a member reads, but so slowly that others wait for it. It sets the pace.
    fn has_slow_reader(&self, facts: &Facts, since: Time) -> bool {
        let since = Time(since.0.saturating_sub(PACE_MICROS));
        let mut readers = self.taken.iter().filter(|(_, at)| **at > since);
        readers.any(|(by, _)| facts.had_trouble_since(*by, since))
    }
}

impl Promise for Delays {
    fn name(&self) -> &'static str {
        "nobody waits for a member that does not read"
    }

    fn observe(&mut self, facts: &Facts, deed: &Deed) -> Result<(), String> {
        if let What::Sends { number, is_awaited: true, .. } = deed.what {
            self.waiting.insert(number, (deed.by, deed.at));
        }
        if let What::FillsQueue = deed.what {
            self.full.insert(deed.by, deed.at);
        }
        if let What::Receives { .. } = deed.what {
            self.taken.insert(deed.by, deed.at);
        }
        let What::Sent { number, .. } = &deed.what else { return Ok(()) };
        let Some((_, began)) = self.waiting.remove(number) else {
            return Err(format!("the call for message {number} ended twice"));
        };
        let took = deed.at.since(began);
        let is_calm = facts.is_calm_since(began) && !facts.is_lossy;
        let is_late = took > LONGEST && is_calm
            || took > LONGEST_OF_ALL && !facts.had_trouble_since(deed.by, began);
        let is_full =
            took <= LONGEST_IF_FULL && self.full.get(&deed.by).is_some_and(|at| *at >= began);
        if is_late && !is_full && !self.has_slow_reader(facts, began) {
            return Err(format!("the call for message {number} took {took:?}"));
        }
        Ok(())
    }

    fn conclude(&self, facts: &Facts) -> Vec<(usize, String)> {
        let runs = |by: Process| facts.life(by).is_some_and(|life| life.ended.is_none());
        let calls = self.waiting.iter().filter(|(_, (by, _))| runs(*by));
        let calls = calls.map(|(number, (by, began))| {
            let waits = facts.now.since(*began);
            (by.0, format!("the call for message {number} has waited for {waits:?}"))
        });
        calls.collect()
    }
}
