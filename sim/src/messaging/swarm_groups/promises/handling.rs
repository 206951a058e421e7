//! A program handles every message that it receives: also those after one that its function cannot
//! read, and those that it has confirmed before it leaves.

use std::collections::{BTreeMap, BTreeSet};

use super::Promise;
use crate::swarm_groups::deeds::{Deed, Facts, Process, What};

#[derive(Default)]
pub(super) struct Handling {
    /// Messages that a program has received and not handled.
    waiting: BTreeMap<Process, BTreeSet<u64>>,
    handled: BTreeSet<(Process, u64)>,
    /// Messages with a single receiver. Their sender does not wait for one that does not read.
    single: BTreeSet<u64>,
    confirmed: BTreeSet<(Process, u64)>,
}

impl Promise for Handling {
    fn name(&self) -> &'static str {
        "every message is handled"
    }

    fn observe(&mut self, _: &Facts, deed: &Deed) -> Result<(), String> {
        if let What::Receives { number } = deed.what {
            self.waiting.entry(deed.by).or_default().insert(number);
        }
        if let What::Handles { number } = deed.what {
            self.waiting.entry(deed.by).or_default().remove(&number);
            self.handled.insert((deed.by, number));
        }
        if let What::Sends { number, to: Some(_), .. } = deed.what {
            self.single.insert(number);
        }
        if let What::Sent { number, confirmed } = &deed.what
            && !self.single.contains(number)
        {
            self.confirmed.extend(confirmed.iter().map(|by| (*by, *number)));
        }
        Ok(())
    }

    fn conclude(&self, facts: &Facts) -> Vec<(usize, String)> {
        let well = self.waiting.iter().filter(|(by, all)| facts.is_well(**by) && !all.is_empty());
        let unhandled = well.map(|(by, all)| {
            let first = all.first().copied().unwrap_or_default();
            (by.0, format!("{} messages from {first} on were never handled", all.len()))
        });
        let has_left = |by| facts.life(by).and_then(|it| it.ended).is_some_and(|(_, left)| left);
        let dropped = self.confirmed.difference(&self.handled).filter(|(by, _)| has_left(*by));
        let dropped = dropped.map(|(by, number)| {
            (by.0, format!("it confirmed message {number}, and left without handling it"))
        });
        unhandled.chain(dropped).collect()
    }
}
