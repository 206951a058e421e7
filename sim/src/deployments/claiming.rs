//! The claims that applications and commands make.

use std::time::Duration;

use seafoam_proto::{Error, ErrorCode, Result, Time, limits};

use super::drawn::Control;
use super::platform::{Platform, Role};

/// Time for which half of the names are remembered: longer than a seed. The others never expire.
const REMEMBER: Duration = Duration::from_secs(86_400);
/// Interval of the schedule whose runs all applications claim.
const SCHEDULE_MILLIS: u64 = 2000;
/// Maximum number of calls and retries that one application has open before it skips a run.
const OPEN_CALLS: usize = 6;
/// Number of earlier names that are claimed again at the end of a seed.
const FINAL_SAMPLE: usize = 60;

/// The state of one process as a caller.
#[derive(Default)]
pub(super) struct Caller {
    follows_schedule: bool,
    /// The last run of the schedule that it has seen.
    run: Option<u64>,
    /// Number of calls without a result.
    open: usize,
    /// Names whose calls have failed.
    retries: Vec<String>,
}

impl Caller {
    pub(super) fn new(follows_schedule: bool) -> Self {
        Self { follows_schedule, ..Self::default() }
    }

    pub(super) fn will_retry(&self, name: &str) -> bool {
        self.retries.iter().any(|retry| retry == name)
    }

    const fn is_done(&self) -> bool {
        self.open == 0 && self.retries.is_empty()
    }
}

impl Platform {
    pub(super) fn claim(&mut self, node: usize, name: &str) {
        let Some(pod) = self.pods.get_mut(&node).filter(|_| self.world.runs(node)) else { return };
        if self.world.is_held_up(node) || !self.drawn.mode.keeps_claims() {
            return;
        }
        let is_short = pod.role != Role::Command && self.random.chance(500);
        let timeout = Duration::from_secs(if is_short { 2 } else { 30 });
        let ticket = self.claims.called(node, name);
        pod.caller.open += 1;
        let is_odd = name.bytes().last().is_some_and(|byte| byte % 2 == 1);
        let remember = if is_odd { limits::CLAIM_FOREVER } else { REMEMBER };
        let call = |engine: &mut seafoam_proto::Engine, now: Time| {
            engine.claim(now, name, (remember, timeout), ticket)
        };
        if let Some(Err(error)) = self.world.command(node, call) {
            self.on_claim_result(ticket, Err(error));
        }
    }

    /// Retries the failed calls of a process, and makes the calls of its schedule.
    pub(super) fn make_claims(&mut self, node: usize) {
        let Some(pod) = self.pods.get_mut(&node).filter(|it| it.terminated.is_none()) else {
            return;
        };
        if pod.role == Role::Command && pod.caller.open == 0 {
            return self.terminate(node);
        }
        let (caller, run) = (&mut pod.caller, self.world.now.millis() / SCHEDULE_MILLIS);
        let mut names = std::mem::take(&mut caller.retries);
        let earlier = caller.run.replace(run);
        if caller.follows_schedule && earlier != Some(run) && caller.open + names.len() < OPEN_CALLS
        {
            // All replicas want to migrate the database when they start.
            names.push(if earlier.is_none() { "migrate".to_owned() } else { format!("run {run}") });
            match self.random.below(4) {
                0 => names.push(format!("order {run} of node {node}")),
                1 => names.extend(self.claims.pick(&mut self.random)),
                _ => {}
            }
        }
        for name in names {
            self.claim(node, &name);
        }
    }

    pub(super) fn on_claim_result(&mut self, ticket: u64, mut result: Result<bool>) {
        if self.drawn.has(Control::HiddenWins) && result == Ok(true) && ticket.is_multiple_of(2) {
            result = Err(Error::new(ErrorCode::Timeout, "the result was lost"));
        }
        let ended = self.claims.ended(self.world.now, ticket, &result, &mut self.report);
        let Some((node, name)) = ended else { return };
        if result != Ok(false) && self.is_cut_off_from_voters(node) {
            self.claims.ends_behind_cut(node, &name);
        }
        let Some(pod) = self.pods.get_mut(&node) else { return };
        pod.caller.open -= 1;
        if result.is_err() && pod.role != Role::Command {
            pod.caller.retries.push(name);
        }
    }

    /// Lets random members claim names that were claimed before.
    pub(super) fn claim_again(&mut self, count: usize) {
        let members = self.long_lived();
        for _ in 0..count {
            let node = self.random.pick(&members).copied();
            if let (Some(node), Some(name)) = (node, self.claims.pick(&mut self.random)) {
                self.claim(node, &name);
            }
        }
    }

    /// Waits until no process has an open call or one to retry. Returns false after `limit`.
    pub(super) fn await_claims(&mut self, limit: Duration) -> bool {
        self.wait_until(limit, |it| it.pods.values().all(|pod| pod.caller.is_done()))
    }

    /// Claims earlier names once more, including all that have no winner, and checks that each is decided.
    pub(super) fn finish_claims(&mut self) {
        self.pods.values_mut().for_each(|pod| pod.caller.follows_schedule = false);
        if !self.report.is_stuck() {
            self.await_claims(Duration::from_secs(40));
            self.claim_again(FINAL_SAMPLE);
            if self.long_lived().is_empty() {
                // After scaling to zero, no process is left that could repeat the failed calls of commands.
                let node = self.create(Role::Replica);
                self.pods.entry(node).and_modify(|pod| pod.caller.follows_schedule = false);
                self.await_ready(&[node]);
            }
            if let Some(node) = self.long_lived().first() {
                // A paused process would make no calls.
                self.wait_until(Duration::from_secs(40), |it| !it.world.is_held_up(*node));
                self.claims.without_winner().iter().for_each(|name| self.claim(*node, name));
            }
            self.await_claims(Duration::from_secs(40));
            if self.claims.awaits_settlement() {
                self.await_claims(limits::CLAIM_SETTLEMENT);
            }
            self.claims.check_decisions(self.world.now, &mut self.report);
        }
        self.claims.check_failed_calls(self.world.now, &mut self.report);
    }
}
