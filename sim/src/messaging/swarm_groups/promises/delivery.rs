//! Every member gets every message of a sender, in order and once, or learns that it has missed some.
//! Only members that were cut off or did not read miss any. After a cut or a crash, others can get `lagged` too.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use seafoam_proto::Time;

use super::Promise;
use crate::swarm_groups::deeds::{Deed, Facts, Process, What};

/// Time after which a message that has not arrived counts as missed.
const OVERDUE: Duration = Duration::from_secs(1);

#[derive(Default)]
pub(super) struct Delivery {
    /// The members that each sender has known, until they end.
    known: BTreeMap<Process, BTreeSet<Process>>,
    senders: BTreeMap<u64, Process>,
    /// Messages with their times that a receiver must still get, by sender and receiver.
    due: BTreeMap<(Process, Process), VecDeque<(u64, Time)>>,
    /// Senders that have ended and receivers that need not get their last messages.
    ended: BTreeSet<(Process, Process)>,
    /// When each program last learned that it has missed messages.
    lagged: BTreeMap<Process, Time>,
    /// When each program last published.
    published: BTreeMap<Process, Time>,
    /// Members that a sender did not know yet when it published. One `lagged` is right for them.
    passed_over: BTreeSet<Process>,
}

impl Delivery {
    fn receive(&mut self, facts: &Facts, by: Process, number: u64) -> Result<(), String> {
        let Some(sender) = self.senders.get(&number) else {
            return Err(format!("nobody sent message {number}"));
        };
        let due = self.due.entry((*sender, by)).or_default();
        let Some(place) = due.iter().position(|(other, _)| *other == number) else {
            return Err(format!(
                "message {number} of node {} came twice, or after a later one",
                sender.0
            ));
        };
        let missed: Vec<_> = due.drain(..=place).take(place).collect();
        // Others stop to send to a member that leaves.
        let leaves = facts.life(by).is_some_and(|life| life.leaves.is_some());
        let lagged = self.lagged.get(&by);
        match missed.last() {
            Some((_, at)) if !leaves && lagged.is_none_or(|lagged| lagged < at) => Err(format!(
                "{place} messages of node {} are missing before {number}, without a word",
                sender.0
            )),
            Some(_) | None => Ok(()),
        }
    }

    /// Returns whether a message to a program is overdue.
    fn misses_any(&self, by: Process, now: Time) -> bool {
        self.due.iter().any(|(pair, due)| {
            let is_late = |(_, at): &(u64, Time)| *at + OVERDUE <= now;
            pair.1 == by && !self.ended.contains(pair) && due.front().is_some_and(is_late)
        })
    }

    /// Notes which messages of a process that has ended may be lost: those that it had no time to send,
    /// and those to members that were cut off.
    fn end(&mut self, facts: &Facts, process: Process, has_left: bool) {
        self.known.values_mut().for_each(|known| _ = known.remove(&process));
        self.due.retain(|(_, to), _| *to != process);
        let has_time = |to| has_left && !facts.had_trouble(to) && !facts.had_trouble(process);
        let pairs = self.due.keys().filter(|(from, to)| *from == process && !has_time(*to));
        self.ended.extend(pairs);
    }
}

impl Promise for Delivery {
    fn name(&self) -> &'static str {
        "every member gets every message"
    }

    fn observe(&mut self, facts: &Facts, deed: &Deed) -> Result<(), String> {
        let by = deed.by;
        if let What::Lists(other) = deed.what
            && self.known.entry(by).or_default().insert(other)
            && let Some(&at) = self.published.get(&by)
            && facts.life(other).is_some_and(|life| life.since <= at)
        {
            self.passed_over.insert(other);
        }
        if let What::Sends { to: None, .. } = deed.what {
            self.published.insert(by, deed.at);
        }
        if let What::Sends { number, to, .. } = deed.what {
            self.senders.insert(number, by);
            let known = self.known.get(&by).into_iter().flatten();
            for receiver in known.filter(|other| to.is_none_or(|to| to == **other)) {
                self.due.entry((by, *receiver)).or_default().push_back((number, deed.at));
            }
        }
        if let What::Ends { has_left } = deed.what {
            self.end(facts, by, has_left);
        }
        if let What::Lagged = deed.what {
            self.lagged.insert(by, deed.at);
            if !self.passed_over.remove(&by)
                && facts.is_calm_since(deed.at)
                && !facts.had_trouble(by)
                && !self.misses_any(by, deed.at)
            {
                return Err("it is told that it has missed messages, and has not".into());
            }
        }
        if let What::Receives { number } = deed.what {
            self.receive(facts, by, number)
        } else {
            Ok(())
        }
    }

    fn conclude(&self, facts: &Facts) -> Vec<(usize, String)> {
        let due = self.due.iter().filter(|(pair, _)| !self.ended.contains(pair));
        let missing = due.filter_map(|((from, to), due)| {
            let (last, at) = due.back()?;
            let is_told = self.lagged.get(to).is_some_and(|lagged| lagged >= at);
            (facts.is_well(*to) && !is_told).then(|| {
                let count = due.len();
                (to.0, format!("{count} messages of node {} up to {last} never came", from.0))
            })
        });
        missing.collect()
    }
}
