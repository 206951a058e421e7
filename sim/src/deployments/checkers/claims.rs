//! Checks the results of all calls of `claim`.

use std::collections::{BTreeMap, BTreeSet};

use seafoam_proto::{Result, Time};

use super::{Check, Report, Verdict, seconds};
use crate::random::Random;

const VOTERS_REPLACED: &str = "a mistaken list had replaced half of the voters";
const CALLER_KILLED: &str = "a process exited before it could withdraw its call";

struct Win {
    at: Time,
    node: usize,
    /// Value of [`Claims::losses`] when the call began.
    losses: u64,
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
    losses: u64,
}

#[derive(Default)]
pub(crate) struct Claims {
    names: BTreeMap<String, Name>,
    /// All names, in the order of their first calls.
    order: Vec<String>,
    /// The calls without a result, by ticket.
    calls: BTreeMap<u64, Call>,
    tickets: u64,
    /// Number of times that a mistaken list may have lost claims.
    losses: u64,
}

impl Claims {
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
    /// They cannot distinguish that from a cut that lasts, so its calls are settled only after a time.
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

    pub(crate) const fn note_loss(&mut self) {
        self.losses += 1;
    }

    /// Records a call, and returns its ticket.
    pub(crate) fn called(&mut self, node: usize, name: &str) -> u64 {
        if !self.names.contains_key(name) {
            self.names.insert(name.to_owned(), Name::default());
            self.order.push(name.to_owned());
        }
        self.tickets += 1;
        let call = Call { node, name: name.to_owned(), losses: self.losses };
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
        let Call { node, name, losses } = self.calls.remove(&ticket)?;
        if let (Some(win), Ok(wins)) = (&self.names.get(&name)?.win, result) {
            let verdict = if *wins { self.second_win(win, node, &name) } else { Verdict::Held };
            report.judge(now, Check::OneWinner, verdict);
        }
        let state = self.names.get_mut(&name)?;
        match result {
            Ok(true) => state.win = Some(Win { at: now, node, losses }),
            Ok(false) => state.is_taken = true,
            Err(error) => {
                state.failure = Some((node, format!("at {}, {error}", seconds(now))));
                state.failed_at.insert(node);
            }
        }
        Some((node, name))
    }

    pub(crate) const fn losses(&self) -> u64 {
        self.losses
    }

    /// Returns why the cluster may lack what it has stored when [`losses`](Self::losses) had this value.
    pub(crate) fn excuse(&self, losses: u64) -> Option<&'static str> {
        (losses != self.losses).then_some(VOTERS_REPLACED)
    }

    fn second_win(&self, first: &Win, node: usize, name: &str) -> Verdict {
        let (winner, at) = (first.node, seconds(first.at));
        let text = format!("node {node} wins {name:?}, which node {winner} won at {at}");
        self.excuse(first.losses).map_or(Verdict::Violated(text), Verdict::Excused)
    }

    /// Checks the names that have a failed call and no open one.
    pub(crate) fn check_failed_calls(&self, now: Time, report: &mut Report) {
        for (name, state) in &self.names {
            let Some((node, error)) = &state.failure else { continue };
            let verdict = match (&state.win, state.is_taken) {
                (Some(_), _) => Verdict::Held,
                (None, false) => continue,
                (None, true) if self.is_called(name) => continue,
                (None, true) if state.is_abandoned || state.is_stranded => {
                    Verdict::Excused(CALLER_KILLED)
                }
                (None, true) => Verdict::Violated(format!(
                    "{name:?} is taken and has no winner; node {node} failed {error}"
                )),
            };
            report.judge(now, Check::FailedClaims, verdict);
        }
    }

    /// Returns the names that have an open call, or only failed ones.
    fn undecided(&self) -> impl Iterator<Item = &String> {
        let only_fails = |it: &Name| it.failure.is_some() && it.win.is_none() && !it.is_taken;
        let failed = self.names.iter().filter(move |(_, it)| only_fails(it));
        self.calls.values().map(|call| &call.name).chain(failed.map(|(name, _)| name))
    }

    /// Returns whether names are undecided, and all of them only because a caller has exited unseen.
    pub(crate) fn awaits_settlement(&self) -> bool {
        self.undecided().next().is_some()
            && self.undecided().all(|name| self.names[name].is_stranded)
    }

    /// Checks that each name is decided.
    pub(crate) fn check_decisions(&self, now: Time, report: &mut Report) {
        if self.names.is_empty() {
            return;
        }
        let undecided = self.undecided().next().map(|name| {
            format!("{name:?} is not decided after the faults: {}", self.last_error(name))
        });
        report.check(now, Check::Progress, undecided);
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
