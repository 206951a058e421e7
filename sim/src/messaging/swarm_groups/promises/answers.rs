//! Every request is answered: also one inside of a function that handles a message, and one to a
//! member that is leaving. A request keeps its place among the messages, so it can time out while TCP repeats
//! lost segments.

use std::collections::BTreeMap;

use seafoam_proto::Time;

use super::Promise;
use crate::swarm_groups::deeds::{Deed, Facts, Process, What};

#[derive(Default)]
pub(super) struct Answers {
    /// Requests without an answer: who asked whom, and when.
    waiting: BTreeMap<u64, (Process, Process, Time)>,
    /// Until when TCP stalls from one process to another.
    stalls: BTreeMap<(Process, Process), Time>,
}

impl Promise for Answers {
    fn name(&self) -> &'static str {
        "every request is answered"
    }

    fn observe(&mut self, facts: &Facts, deed: &Deed) -> Result<(), String> {
        if let What::Asks { number, to } = deed.what {
            self.waiting.insert(number, (deed.by, to, deed.at));
        }
        if let What::Stalls { to, until } = deed.what {
            let known = self.stalls.entry((deed.by, to)).or_default();
            *known = until.max(*known);
        }
        let What::IsAnswered { number, error } = &deed.what else { return Ok(()) };
        let Some((by, to, at)) = self.waiting.remove(number) else {
            return Err(format!("request {number} has two answers"));
        };
        let had_trouble = [by, to].iter().any(|process| facts.had_trouble_since(*process, at));
        let leaves = facts.life(by).is_some_and(|life| life.leaves.is_some());
        let has_stalled = |way| self.stalls.get(&way).is_some_and(|until| *until > at);
        let is_delayed = has_stalled((by, to)) || has_stalled((to, by));
        match error {
            Some(error) if is_delayed && error.starts_with("timeout") => Ok(()),
            Some(error) if facts.is_calm_since(at) && !had_trouble && !leaves => {
                Err(format!("request {number} to node {} failed: {error}", to.0))
            }
            Some(_) | None => Ok(()),
        }
    }

    fn conclude(&self, facts: &Facts) -> Vec<(usize, String)> {
        let waiting = self.waiting.iter().filter(|(_, (by, ..))| facts.is_well(*by));
        let waiting = waiting.map(|(number, (by, to, _))| {
            (by.0, format!("request {number} to node {} has neither answer nor error", to.0))
        });
        waiting.collect()
    }
}
