//! From `ready` until `leave`, a member gets every broadcast, or learns that it has missed some. A member that
//! lacks none is told so only if it was cut off, or after a partition with several members on each
//! side, or with one on each. A member that was cut off but still heard others learns it only from a
//! sender that still runs. The loss of a member that was broadcasting is reported too.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use seafoam_proto::{Time, limits};

use super::Promise;
use crate::swarm_groups::deeds::{Deed, Facts, Process, What};

/// Time after its start from which a process is owed broadcasts even if `ready` has not returned.
const KNOWN: Duration = Duration::from_secs(5);
/// Time after the end of a cut in which the other side can report it.
const REPORTED: Duration = Duration::from_secs(60);

struct Broadcast {
    from: Process,
    at: Time,
    missing: BTreeSet<Process>,
}

#[derive(Default)]
pub(super) struct Broadcasts {
    sent: BTreeMap<u64, Broadcast>,
    ready: BTreeSet<Process>,
    /// The broadcasts that each program lacks, of all that were sent while it ran, by whomever.
    lacking: BTreeMap<Process, BTreeSet<u64>>,
    /// Origin and time of all broadcasts.
    log: BTreeMap<u64, (Process, Time)>,
    /// When each program last learned that it has missed events.
    lagged: BTreeMap<Process, Time>,
    /// When the last cut or pause of each process began or ended.
    cuts: BTreeMap<Process, Time>,
    /// Until when each process was last cut off together with another one, or with a newcomer.
    accompanied: BTreeMap<Process, Time>,
}

impl Broadcasts {
    /// A program that gets a broadcast from before its start also lacks the later ones of that origin.
    fn note_heard(&mut self, facts: &Facts, by: Process, number: u64) {
        let (lacking, since) =
            (self.lacking.entry(by).or_default(), facts.life(by).map(|it| it.since));
        lacking.remove(&number);
        let origin = self.log.get(&number).map(|(origin, _)| *origin);
        let early = self.log.range(number + 1..).take_while(|(_, (_, at))| Some(*at) <= since);
        lacking
            .extend(early.filter(|(_, (from, _))| Some(*from) == origin).map(|(later, _)| *later));
    }

    /// Notes the processes that are cut off but can hear others. `has_newcomer` says whether a process has
    /// just started: no cut applies to it.
    fn note_company(&mut self, facts: &Facts, has_newcomer: bool) {
        let cut = facts.running().filter(|(_, life)| life.is_cut_off);
        let cut: Vec<_> = cut.map(|(by, _)| (by, Time::NEVER)).collect();
        if has_newcomer || cut.len() >= 2 {
            self.accompanied.extend(cut);
        }
    }

    /// Excuses the members that an origin which ends could not tell what they missed in a partition.
    fn end_origin(&mut self, origin: Process, now: Time) {
        for sent in self.sent.values_mut().filter(|sent| sent.from == origin) {
            let is_untold = |until: &Time| {
                *until >= sent.at && (*until == Time::NEVER || now < *until + REPORTED)
            };
            sent.missing.retain(|by| !self.accompanied.get(by).is_some_and(is_untold));
        }
    }

    /// Returns whether a process that has broadcast recently was killed or cut off.
    fn has_lost_origin(&self, facts: &Facts) -> bool {
        let mut recent = self.log.values().filter(|(_, at)| facts.now < *at + REPORTED);
        recent.any(|(origin, at)| {
            let end = facts.life(*origin).and_then(|life| life.ended);
            end.is_some_and(|(_, has_left)| !has_left) || facts.had_trouble_since(*origin, *at)
        })
    }

    /// Returns whether several processes are cut off or were so recently, or one of only two. The
    /// other one then hears nobody either.
    fn was_partitioned(&self, facts: &Facts) -> bool {
        let is_cut_off = |by: Process| facts.life(by).is_some_and(|life| life.is_cut_off);
        let cut =
            self.cuts.iter().filter(|(by, at)| is_cut_off(**by) || facts.now < **at + REPORTED);
        cut.count() >= if facts.running().count() == 2 { 1 } else { 2 }
    }
}

impl Promise for Broadcasts {
    fn name(&self) -> &'static str {
        "every member gets every broadcast"
    }

    fn observe(&mut self, facts: &Facts, deed: &Deed) -> Result<(), String> {
        let (by, at) = (deed.by, deed.at);
        if let What::IsReady = deed.what {
            self.ready.insert(by);
        }
        if let What::Broadcasts(number) = deed.what {
            for (other, _) in facts.running().filter(|(other, _)| *other != by) {
                self.lacking.entry(other).or_default().insert(number);
            }
            self.log.insert(number, (by, at));
            let is_ready = |it| {
                self.ready.contains(&it)
                    || facts.life(it).is_some_and(|life| life.since + KNOWN <= at)
            };
            let others = facts
                .running()
                .filter(|(other, life)| *other != by && life.leaves.is_none() && is_ready(*other));
            let missing = others.map(|(other, _)| other).collect();
            if is_ready(by) && !facts.had_trouble(by) {
                self.sent.insert(number, Broadcast { from: by, at, missing });
            }
        }
        if let What::Hears(number) = deed.what {
            self.note_heard(facts, by, number);

            self.sent.entry(number).and_modify(|sent| _ = sent.missing.remove(&by));
        }
        // The sender repeats a broadcast for some time. If it cannot, nobody may have it.
        if let What::IsCutOff(true) | What::Ends { has_left: false } = deed.what {
            let is_safe = |it: &Broadcast| it.from != by || it.at + limits::BROADCAST_KEPT < at;
            self.sent.retain(|_, sent| is_safe(sent));
        }
        if let What::Ends { .. } = deed.what {
            self.end_origin(by, at);
        }
        if let What::IsCutOff(_) = deed.what {
            self.cuts.insert(by, at);
        }
        if let What::IsCutOff(true) | What::Joins = deed.what {
            self.note_company(facts, matches!(deed.what, What::Joins));
        }
        if let What::IsCutOff(false) = deed.what {
            self.accompanied.entry(by).and_modify(|until| *until = at.min(*until));
        }
        if let What::LaggedInCluster = deed.what {
            self.lagged.insert(by, at);
            let is_true = self.lacking.get(&by).is_some_and(|lacking| !lacking.is_empty());
            if !is_true
                && !self.has_lost_origin(facts)
                && !facts.had_trouble(by)
                && !self.was_partitioned(facts)
            {
                return Err("it is told that it has missed events, and was never cut off".into());
            }
        }
        Ok(())
    }

    fn conclude(&self, facts: &Facts) -> Vec<(usize, String)> {
        let missing = self.sent.iter().flat_map(|(number, sent)| {
            let is_told = |by| self.lagged.get(by).is_some_and(|lagged| *lagged >= sent.at);
            let missing = sent.missing.iter().filter(move |by| facts.is_well(**by) && !is_told(by));
            missing.map(move |by| (by.0, format!("broadcast {number} never came")))
        });
        missing.collect()
    }
}
