//! A program is ready only when it has the state of the group, and the state survives while members
//! are replaced. An entry can only be lost if it did not reach all members in time, and those that have it
//! cannot hand it over when they leave: they or the others are too far behind with their messages.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use seafoam_proto::Time;

use super::Promise;
use crate::swarm_groups::deeds::{Deed, Facts, Process, What};

/// Time in which a newcomer must be ready: the default timeout of `ready`.
const PATIENCE: Duration = Duration::from_secs(30);
/// Time within which a program that keeps up with its messages handles them.
const TIMELY: Duration = Duration::from_secs(1);
/// Duration of a leave beyond which the program may have been too slow to hand over its state.
const BRISK: Duration = Duration::from_secs(5);

#[derive(Default)]
pub(super) struct State {
    /// What each running program has.
    states: BTreeMap<Process, BTreeSet<u64>>,
    ready: BTreeSet<Process>,
    /// What all members that were ready had when a program joined.
    common: BTreeMap<Process, BTreeSet<u64>>,
    /// What programs have left behind that left in order and undisturbed.
    left: BTreeSet<u64>,
    /// The part of `left` whose programs had the time and a healthy member to hand their state over.
    handed_over: BTreeSet<u64>,
    /// When each entry was published.
    published: BTreeMap<u64, Time>,
    /// Entries that were published during a fault or just before one, or that a program has handled late.
    late: BTreeSet<u64>,
}

impl State {
    fn common(&self) -> BTreeSet<u64> {
        let mut states = self.ready.iter().filter_map(|by| self.states.get(by));
        let first = states.next().cloned().unwrap_or_default();
        states.fold(first, |common, state| common.intersection(state).copied().collect())
    }

    /// Notes the entries whose messages may not reach all members in time.
    fn note_late(&mut self, facts: &Facts, deed: &Deed) {
        if let What::Sends { number, to: None, .. } = deed.what {
            self.published.insert(number, deed.at);
            let is_behind = facts.running().any(|(other, life)| other != deed.by && life.hangs);
            if is_behind || !facts.is_calm_since(deed.at) {
                self.late.insert(number);
            }
        }
        if let What::Handles { number } = deed.what
            && self.published.get(&number).is_some_and(|at| *at + TIMELY < deed.at)
        {
            self.late.insert(number);
        }
        if let What::Hangs(true) | What::IsCutOff(true) | What::Ends { has_left: false } = deed.what
        {
            // A function counts as hanging a second after it began.
            let newest = self.published.iter().rev();
            let recent = newest.take_while(|(_, at)| **at + TIMELY * 2 >= deed.at);
            self.late.extend(recent.map(|(number, _)| *number));
        }
    }

    /// Notes which entries of a process that ends must survive.
    fn end(&mut self, facts: &Facts, by: Process, has_left: bool) {
        self.ready.remove(&by);
        let state = self.states.remove(&by).unwrap_or_default();
        let leaves = facts.life(by).and_then(|life| life.leaves);
        let leaves = leaves.filter(|at| has_left && facts.is_calm_since(*at));
        let mut heirs = self.ready.iter().filter(|other| facts.is_well(**other)).peekable();
        let Some(leaves) = leaves.filter(|_| heirs.peek().is_some()) else {
            // Others may not have had the last entries yet.
            self.left.clear();
            self.handed_over.clear();
            return;
        };
        if facts.now < leaves + BRISK && heirs.any(|it| !facts.had_trouble_since(*it, leaves)) {
            self.handed_over.extend(&state);
        } else {
            self.handed_over.clear();
        }
        self.left.extend(state);
    }
}

impl Promise for State {
    fn name(&self) -> &'static str {
        "the state survives"
    }

    fn observe(&mut self, facts: &Facts, deed: &Deed) -> Result<(), String> {
        let by = deed.by;
        if let What::Joins = deed.what {
            self.common.insert(by, self.common());
            self.states.insert(by, BTreeSet::new());
        }
        if let (What::Stores(numbers), Some(state)) = (&deed.what, self.states.get_mut(&by)) {
            state.extend(numbers);
        }
        self.note_late(facts, deed);
        if let What::Ends { has_left } = deed.what {
            self.end(facts, by, has_left);
        }
        if let What::IsReady = deed.what {
            self.ready.insert(by);
            let common = self.common.remove(&by).unwrap_or_default();
            let state = self.states.get(&by);
            let lacks = common.iter().filter(|it| state.is_none_or(|state| !state.contains(it)));
            let (count, all) = (lacks.clone().count(), common.len());
            let since = facts.life(by).map(|life| life.since);
            // Members that leave before they have answered take their state with them.
            let stays = |other: Process| facts.life(other).is_some_and(|it| it.leaves.is_none());
            let has = |state: &BTreeSet<u64>| lacks.clone().any(|it| state.contains(it));
            let mut sources = self.ready.iter().filter(|other| stays(**other));
            let has_source = sources.any(|other| self.states.get(other).is_some_and(has));
            if count > 0 && has_source && since.is_some_and(|since| facts.is_calm_since(since)) {
                return Err(format!("it is ready without {count} of {all} entries of the state"));
            }
        }
        Ok(())
    }

    fn conclude(&self, facts: &Facts) -> Vec<(usize, String)> {
        let has_company = facts.running().count() > 1;
        // A newcomer cannot get ready while all members with the state are too busy to answer.
        let is_busy = |it: &Process| facts.had_trouble_since(*it, facts.now - BRISK * 2);
        let can_answer = self.ready.is_empty() || !self.ready.iter().all(is_busy);
        let waiting = facts.running().filter(|(by, life)| {
            let is_late = has_company && can_answer && life.since + PATIENCE <= facts.now;
            is_late && facts.is_well(*by) && !self.ready.contains(by)
        });
        let waiting = waiting.map(|(by, _)| (by.0, "it never gets ready".to_owned()));
        let has = |number: &&u64| self.states.values().any(|state| state.contains(*number));
        let timely = self.left.iter().filter(|it| !self.late.contains(it));
        let owed: BTreeSet<_> = timely.chain(&self.handed_over).collect();
        let lost = owed.into_iter().filter(|number| !has(number)).count();
        let lost = (lost > 0 && !self.states.is_empty())
            .then(|| (0, format!("{lost} entries of the state are gone with members that left")));
        waiting.chain(lost).collect()
    }
}
