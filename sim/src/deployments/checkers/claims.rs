//! Checks the results of all calls of `claim`.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use seafoam_proto::{Result, Time};

use super::{Check, Report, Verdict, lists, seconds};
use crate::random::Random;
use crate::world::World;

const MAJORITY_RESTARTED: &str = "a majority of the voters had lost its memory";
const MEMBERS_GONE: &str = "all members had left before a new one joined";
const STALE_SEED: &str = "all addresses of a stale seed refused, so a node began a second cluster";
const CALLER_KILLED: &str = "a process exited before it could withdraw its call";
const EXIT_UNSEEN: &str = "a caller exited behind a cut or vanished, so its outcome is unknown";

/// Time that two clusters get to exchange their claims after they have met.
const MERGING: Duration = Duration::from_secs(5);

struct Win {
    at: Time,
    node: usize,
    /// Value of [`Claims::restarts`] when the call began.
    restarts: u64,
}

#[derive(Default)]
struct Name {
    /// The last win.
    win: Option<Win>,
    /// The node and the error of the last call that failed.
    failure: Option<(usize, String)>,
    /// All nodes whose calls have failed.
    failed_at: BTreeSet<usize>,
    /// Whether a call has returned false.
    is_taken: bool,
    /// Whether a process has exited during a call.
    is_abandoned: bool,
    /// The nodes whose calls have failed or won while they were cut off from voters. Neither a withdrawal nor
    /// the confirmation of a win has then arrived.
    ended_behind_cut: BTreeSet<usize>,
    /// Whether a process has exited unseen, with a call that was open or had ended behind a cut.
    is_stranded: bool,
}

struct Call {
    node: usize,
    name: String,
    restarts: u64,
}

#[derive(Default)]
pub(crate) struct Claims {
    names: BTreeMap<String, Name>,
    /// All names, in the order of their first calls.
    order: Vec<String>,
    /// The calls without a result, by ticket.
    calls: BTreeMap<u64, Call>,
    tickets: u64,
    /// Number of times that a majority of voters without disks was down.
    restarts: u64,
    /// Without voters, the lineage of each node. Long-lived members that have listed each other have
    /// the same one, and a short-lived member has that of a member that it lists.
    lineages: BTreeMap<usize, usize>,
    /// The lineages that have a long-lived member that is not shutting down. `None` with voters.
    living: Option<BTreeSet<usize>>,
    /// The lineages that a node has begun beside another one, because a stale seed refused it.
    strays: BTreeSet<usize>,
    /// Until when such a lineage may lack the claims of the others.
    split_until: Time,
}

impl Claims {
    pub(crate) fn started(&mut self, node: usize) {
        self.lineages.entry(node).or_insert(node);
    }

    pub(crate) fn exited(&mut self, node: usize) {
        for call in self.calls.values().filter(|call| call.node == node) {
            self.names.entry(call.name.clone()).or_default().is_abandoned = true;
        }
        self.calls.retain(|_, call| call.node != node);
    }

    /// Records that a process exits while it cannot withdraw its failed calls: the arbiter fails, or the
    /// voters have all exited or have another list.
    pub(crate) fn exited_unheard(&mut self, node: usize) {
        for name in self.names.values_mut().filter(|name| name.failed_at.contains(&node)) {
            name.is_abandoned = true;
        }
    }

    /// Records that a process is about to exit while it is cut off from voters, or to vanish with its address.
    /// They cannot distinguish that from a cut that lasts, so they keep their votes for its calls.
    pub(crate) fn exits_unseen(&mut self, node: usize) {
        for call in self.calls.values().filter(|call| call.node == node) {
            self.names.entry(call.name.clone()).or_default().is_stranded = true;
        }
        for name in self.names.values_mut().filter(|name| name.ended_behind_cut.contains(&node)) {
            name.is_stranded = true;
        }
    }

    pub(crate) fn ends_behind_cut(&mut self, node: usize, name: &str) {
        self.names.entry(name.to_owned()).or_default().ended_behind_cut.insert(node);
    }

    pub(crate) const fn majority_restarts(&mut self) {
        self.restarts += 1;
    }

    /// Records that a node takes itself for the first member, because its seeds have refused it.
    pub(crate) fn misled(&mut self, node: usize) {
        self.strays.insert(self.lineages[&node]);
    }

    /// Without voters, records which members have met. `members` has the node and the name of each
    /// process that is not shutting down, and whether it is long-lived.
    pub(crate) fn observe(&mut self, world: &World, members: &[(usize, &str, bool)]) {
        let stay = || members.iter().filter(|(node, _, stays)| *stays && world.runs(*node));
        for &(node, name, stays) in members {
            for &(other, other_name, _) in stay() {
                let (own, new) = (self.lineages[&node], self.lineages[&other]);
                if own == new || !lists(world, node, (other, other_name)) {
                    continue;
                }
                if !stays {
                    self.lineages.insert(node, new);
                } else if lists(world, other, (node, name)) {
                    if !self.strays.remove(&own) {
                        self.strays.remove(&new);
                    }
                    self.lineages.values_mut().filter(|it| **it == own).for_each(|it| *it = new);
                }
            }
        }
        let living: BTreeSet<_> = stay().map(|(node, ..)| self.lineages[node]).collect();
        let present: BTreeSet<_> = members.iter().map(|(node, ..)| self.lineages[node]).collect();
        if present.len() > 1 && !present.is_disjoint(&self.strays) {
            self.split_until = world.now + MERGING;
        }
        self.living = Some(living);
    }

    /// Records a call, and returns its ticket.
    pub(crate) fn called(&mut self, node: usize, name: &str) -> u64 {
        if !self.names.contains_key(name) {
            self.names.insert(name.to_owned(), Name::default());
            self.order.push(name.to_owned());
        }
        self.tickets += 1;
        let call = Call { node, name: name.to_owned(), restarts: self.restarts };
        self.calls.insert(self.tickets, call);
        self.tickets
    }

    /// Checks the result of a call, and returns its node and its name.
    pub(crate) fn ended(
        &mut self,
        now: Time,
        ticket: u64,
        result: &Result<bool>,
        report: &mut Report,
    ) -> Option<(usize, String)> {
        let Call { node, name, restarts } = self.calls.remove(&ticket)?;
        if let (Some(win), Ok(wins)) = (&self.names.get(&name)?.win, result) {
            let verdict =
                if *wins { self.second_win(now, win, node, &name) } else { Verdict::Held };
            report.judge(now, Check::OneWinner, verdict);
        }
        let state = self.names.get_mut(&name)?;
        match result {
            Ok(true) => state.win = Some(Win { at: now, node, restarts }),
            Ok(false) => state.is_taken = true,
            Err(error) => {
                state.failure = Some((node, format!("at {}, {error}", seconds(now))));
                state.failed_at.insert(node);
            }
        }
        Some((node, name))
    }

    pub(crate) const fn restarts(&self) -> u64 {
        self.restarts
    }

    /// Returns why the cluster may lack what `node` has stored when [`restarts`](Self::restarts) had this value.
    pub(crate) fn excuse(&self, now: Time, node: usize, restarts: u64) -> Option<&'static str> {
        let is_gone = self.living.as_ref().is_some_and(|it| !it.contains(&self.lineages[&node]));
        let excuses = [
            (restarts != self.restarts, MAJORITY_RESTARTED),
            (is_gone, MEMBERS_GONE),
            (now < self.split_until, STALE_SEED),
        ];
        excuses.into_iter().find_map(|(applies, excuse)| applies.then_some(excuse))
    }

    fn second_win(&self, now: Time, first: &Win, node: usize, name: &str) -> Verdict {
        if let Some(excuse) = self.excuse(now, first.node, first.restarts) {
            return Verdict::Excused(excuse);
        }
        let lineage = self.lineages[&first.node];
        let (winner, at) = (first.node, seconds(first.at));
        let has_met = self.living.is_none() || self.lineages[&node] == lineage;
        let hint = if has_met { "" } else { "; it has not met that cluster" };
        Verdict::Violated(format!(
            "node {node} wins {name:?}, which node {winner} won at {at}{hint}"
        ))
    }

    /// Checks the names that have a failed call and no open one.
    pub(crate) fn check_failed_calls(&self, now: Time, report: &mut Report) {
        for (name, state) in &self.names {
            let Some((node, error)) = &state.failure else { continue };
            let verdict = match (&state.win, state.is_taken) {
                (Some(_), _) => Verdict::Held,
                (None, false) => continue,
                (None, true) if self.is_called(name) => continue,
                (None, true) if state.is_abandoned => Verdict::Excused(CALLER_KILLED),
                (None, true) => Verdict::Violated(format!(
                    "{name:?} is taken and has no winner; node {node} failed {error}"
                )),
            };
            report.judge(now, Check::FailedClaims, verdict);
        }
    }

    /// Checks that no name has an open call, or only failed ones.
    pub(crate) fn check_decisions(&self) -> Verdict {
        let only_fails = |it: &Name| it.failure.is_some() && it.win.is_none() && !it.is_taken;
        // Applications retry such a name, so it has open calls too. A caller that has never listed the
        // stranded process gets false meanwhile.
        let is_excused = |it: &Name| it.is_stranded && it.failure.is_some();
        let failed = self.names.iter().filter(|(_, it)| only_fails(it));
        let open = self.calls.values().map(|call| &call.name);
        let undecided: Vec<_> = open.chain(failed.map(|(name, _)| name)).collect();
        match undecided.iter().find(|name| !is_excused(&self.names[**name])) {
            Some(name) => Verdict::Violated(format!(
                "{name:?} is not decided after the faults: {}",
                self.last_error(name)
            )),
            None if undecided.is_empty() => Verdict::Held,
            None => Verdict::Excused(EXIT_UNSEEN),
        }
    }

    /// Returns a random name that was claimed before.
    pub(crate) fn pick(&self, random: &mut Random) -> Option<String> {
        random.pick(&self.order).cloned()
    }

    pub(crate) fn without_winner(&self) -> Vec<String> {
        self.order.iter().filter(|name| !self.is_won(name)).cloned().collect()
    }

    pub(crate) fn is_won(&self, name: &str) -> bool {
        self.names.get(name).is_some_and(|state| state.win.is_some())
    }

    /// Returns whether a call with this name has no result yet.
    pub(crate) fn is_called(&self, name: &str) -> bool {
        self.calls.values().any(|call| call.name == name)
    }

    pub(crate) fn last_error(&self, name: &str) -> &str {
        let failure = self.names.get(name).and_then(|state| state.failure.as_ref());
        failure.map_or("no call has failed", |(_, error)| error)
    }
}
