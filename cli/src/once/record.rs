//! The record of a command that runs at most once: whether it has begun, and how it has ended.
//!
//! A claim stores one bit, so the record consists of several: the name itself, and the markers `begun`, `succeeded` and
//! `failed`. Every decider and every endpoint has claims. The winner takes these steps:
//!
//! | step | after a crash that follows it |
//! | --- | --- |
//! | 1. Get the [lease](super::lease). | The name is free, and the next caller wins when the lease has expired. |
//! | 2. Release the markers that a released or expired name has left. | The same. |
//! | 3. Claim `begun`. | The same. |
//! | 4. Claim the name. This alone decides who runs the command. | The others wait for the lease, find no outcome, and fail. |
//! | 5. Run the command, and renew the lease. | The same. |
//! | 6. Claim `succeeded` or `failed`. | The others report that outcome. |
//! | 7. Give up the lease. | The same. |
//!
//! A name that is claimed without `begun` comes from an application or was stored by 0.6.0, and counts as a success: the caller
//! loses step 4, and claims `succeeded` without step 5. If it crashes in between, the others fail, which is the safe error.
//! That rule needs `begun` to outlast the name, and only the holder of the lease to release a marker.
//!
//! A release takes the lease, and frees the name before the markers, so step 2 completes one that was interrupted.
//!
//! The store of a machine can have an [earlier](super::decider::Deciders::earlier) record of a name that a cluster now
//! decides. It counts only on that machine, and only while the cluster has neither the name nor the marker `released`.
//! That marker is needed because 0.6.0 has claimed each name in both, and a release cannot reach other machines.

use std::time::Duration;

use seafoam::limits::{CLAIM_FOREVER, CLAIM_REMEMBER_RANGE};
use tokio::time::Instant;

use super::decider::{Decider, marker};
use super::lease::{LONGEST_GATE, Lease};
use super::wait::Wait;
use crate::outcome::{Failure, NO, Outcome};

const BEGUN: &str = "begun";
const SUCCEEDED: &str = "succeeded";
const FAILED: &str = "failed";
const RELEASED: &str = "released";
/// A shorter timeout could end a request before the cause of its failure is known.
const SHORTEST_REQUEST: Duration = Duration::from_secs(1);

/// How the command has ended in another call.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Ended {
    Succeeded,
    Failed,
    /// The lease has expired without an outcome.
    Lost,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    /// No call has both begun and claimed the name.
    Open,
    Running,
    Ended(Ended),
}

pub enum Turn {
    /// This caller must run the command, and then call [`Record::finish`].
    Won,
    Ended(Ended),
}

/// The times of one call.
#[derive(Clone, Copy)]
pub struct Times {
    pub remember: Duration,
    pub timeout: Duration,
    pub lease: Duration,
}

pub struct Record<'call> {
    decider: &'call mut Decider,
    name: &'call str,
    times: Times,
    lease: Lease,
    /// When this caller began step 3.
    began: Instant,
    /// Whether this caller has waited for a run. It then reports that run, even if the name expires meanwhile.
    follows_run: bool,
    /// Whether the decider has rejected the first request, so that no retry can help.
    pub is_rejected: bool,
}

impl<'call> Record<'call> {
    pub fn new(decider: &'call mut Decider, name: &'call str, times: Times) -> Self {
        let (lease, began) = (Lease::new(name, times.lease), Instant::now());
        Self { decider, name, times, lease, began, follows_run: false, is_rejected: false }
    }

    /// Takes steps 1 to 4, or waits for the outcome of another call. `earlier` is the outcome in this machine's store.
    pub async fn begin(&mut self, earlier: Option<Ended>) -> Outcome<Turn> {
        let turn = self.pursue(async |record: &mut Self, state| {
            if let Some(ended) = earlier
                && state == State::Open
                && !record.decider.is_claimed(record.name).await?
                && !record.has(RELEASED).await?
            {
                return Ok(Some(Turn::Ended(ended)));
            }
            record.try_begin(state).await
        });
        let turn = turn.await;
        if matches!(turn, Ok(Turn::Won)) {
            self.decider.keep_voters();
        } else {
            self.lease.give_up(self.decider).await;
        }
        turn
    }

    /// Returns the outcome when the command no longer runs, or `None` if the name is free. It does not claim the name.
    pub async fn outcome(&mut self) -> Outcome<Option<Ended>> {
        let outcome = self.pursue(async |record: &mut Self, state| {
            if let State::Ended(ended) = state {
                return Ok(Some(Some(ended)));
            }
            // The call that has the gate may be about to claim the name.
            if !record.lease.has_gate() {
                return Ok(None);
            }
            Ok(Some(record.decider.is_claimed(record.name).await?.then_some(Ended::Succeeded)))
        });
        let outcome = outcome.await;
        self.lease.give_up(self.decider).await;
        outcome
    }

    /// Renews the lease until `work` completes.
    pub async fn hold<T>(&mut self, work: impl Future<Output = T>) -> T {
        tokio::select! {
            result = work => result,
            never = self.lease.renew(self.decider) => match never {},
        }
    }

    /// Takes steps 6 and 7.
    pub async fn finish(&mut self, has_succeeded: bool) -> Outcome<()> {
        self.write_outcome(if has_succeeded { SUCCEEDED } else { FAILED }).await?;
        self.lease.give_up(self.decider).await;
        Ok(())
    }

    /// Frees the name when its command no longer runs. Returns whether it was claimed. With `voids_earlier`, the records
    /// that machines have of this name count no more.
    pub async fn release(&mut self, voids_earlier: bool) -> Outcome<bool> {
        let mut was_claimed = false;
        let released = self.pursue(async |record: &mut Self, state| {
            // The operator expected a crash, and would now repeat work that is done.
            if record.follows_run && state == State::Ended(Ended::Succeeded) {
                let text = "the command was still running, and has succeeded: nothing was released";
                return Ok(Some(Err(Failure::new(NO, text))));
            }
            if !record.lease.has_gate() {
                return Ok(None);
            }
            if voids_earlier && record.decider.is_claimed(record.name).await? {
                let (released, timeout) =
                    (marker(RELEASED, record.name), record.lease.request_time());
                record.decider.claim(&released, CLAIM_FOREVER, timeout).await?;
                if !record.lease.has_gate() {
                    return Ok(None);
                }
            }
            was_claimed |= record.decider.release(record.name).await?;
            Ok(record.release_markers().await?.then_some(Ok(())))
        });
        let released = released.await;
        self.lease.give_up(self.decider).await;
        released?.map(|()| was_claimed)
    }

    /// Calls `act` with the state whenever the command does not run, until it has a result. It returns `None` if it
    /// needs the gate.
    async fn pursue<T>(
        &mut self,
        mut act: impl AsyncFnMut(&mut Self, State) -> Outcome<Option<T>>,
    ) -> Outcome<T> {
        let mut wait = Wait::new(self.times.timeout);
        let began = Instant::now();
        self.connect(&wait).await?;
        let (mut wants_gate, mut last_failure) = (false, None);
        // After an outage, the winner needs time to renew its lease. A slow connection may have waited for its end.
        let recovery = self.lease.length / 2;
        let was_slow = began.elapsed() >= SHORTEST_REQUEST;
        let mut not_lost_before = if was_slow { Instant::now() + recovery } else { began };
        loop {
            let result = match self.read(wants_gate, not_lost_before).await {
                Ok(State::Running) => {
                    self.lease.give_up(self.decider).await;
                    (wants_gate, last_failure) = (false, None);
                    wait.for_run(&format!("{:?}, which another call runs", self.name)).await;
                    continue;
                }
                Ok(state) => act(self, state).await,
                Err(failure) => Err(failure),
            };
            match result {
                Ok(Some(result)) => return Ok(result),
                Ok(None) => wants_gate = true,
                Err(failure) => {
                    not_lost_before = Instant::now() + recovery;
                    last_failure = Some(failure);
                    self.decider.recover().await;
                }
            }
            let undecided = || {
                let text =
                    format!("another call has not yet decided whether to run {:?}", self.name);
                Failure::new(NO, text)
            };
            wait.after(last_failure.clone().unwrap_or_else(undecided)).await?;
        }
    }

    /// Tries the gate until the decider responds. Unlike a lookup, a claim waits for a decider that is still starting, and
    /// fails immediately in a setup that cannot decide.
    async fn connect(&mut self, wait: &Wait) -> Outcome<()> {
        loop {
            let shortest = SHORTEST_REQUEST.min(self.times.timeout);
            let timeout = wait.time_left().max(shortest).min(self.lease.request_time());
            let began = Instant::now();
            let Err(failure) = self.lease.try_gate(self.decider, timeout).await else {
                return Ok(());
            };
            // The decider's timer can be slightly ahead of this clock.
            self.is_rejected = began.elapsed() < timeout.mul_f32(0.9);
            if self.is_rejected {
                return Err(failure);
            }
            wait.after(failure).await?;
            self.decider.recover().await;
        }
    }

    /// Reads the claims in the order in which the winner changes them last. If the lease is gone, its outcome is visible.
    async fn read(&mut self, wants_gate: bool, not_lost_before: Instant) -> Outcome<State> {
        if wants_gate {
            self.lease.try_gate(self.decider, self.lease.request_time()).await?;
        }
        // Without the name, the markers are those of an earlier run.
        let is_claimed = self.follows_run || self.decider.is_claimed(self.name).await?;
        let has_begun = self.follows_run || (is_claimed && self.has(BEGUN).await?);
        let is_alive = (has_begun && self.lease.has_other_gate(self.decider).await?)
            || self.lease.is_renewed(self.decider).await?;
        Ok(if is_claimed && self.has(SUCCEEDED).await? {
            State::Ended(Ended::Succeeded)
        } else if has_begun && self.has(FAILED).await? {
            State::Ended(Ended::Failed)
        } else if is_alive || (has_begun && Instant::now() < not_lost_before) {
            self.follows_run = has_begun;
            State::Running
        } else if has_begun {
            State::Ended(Ended::Lost)
        } else {
            State::Open
        })
    }

    /// Takes steps 2 to 4. Returns `None` if this caller lacks the gate.
    async fn try_begin(&mut self, state: State) -> Outcome<Option<Turn>> {
        if let State::Ended(ended) = state {
            return Ok(Some(Turn::Ended(ended)));
        }
        if !self.release_markers().await? {
            return Ok(None);
        }
        self.began = Instant::now();
        let (begun, timeout) = (marker(BEGUN, self.name), self.lease.request_time());
        let has_begun = self.decider.claim(&begun, self.marker_time(), timeout).await?;
        // Without the gate, another caller could release `begun` before the name is claimed.
        if !has_begun || !self.lease.has_gate() {
            return Ok(None);
        }
        if self.decider.claim(self.name, self.times.remember, timeout).await? {
            return Ok(Some(Turn::Won));
        }
        // Only with the gate is it certain that the winner was no call of this version.
        if !self.lease.has_gate() {
            return Ok(None);
        }
        self.write_outcome(SUCCEEDED).await?;
        Ok(Some(Turn::Ended(Ended::Succeeded)))
    }

    /// Returns false if this caller lacks the gate.
    async fn release_markers(&self) -> Outcome<bool> {
        for kind in [SUCCEEDED, FAILED, BEGUN] {
            // A release needs all voters, and a lookup only a majority.
            if self.lease.has_gate() && self.has(kind).await? && self.lease.has_gate() {
                self.decider.release(&marker(kind, self.name)).await?;
            }
        }
        Ok(self.lease.has_gate())
    }

    async fn write_outcome(&mut self, kind: &str) -> Outcome<()> {
        let (name, wait) = (marker(kind, self.name), Wait::new(self.times.timeout));
        let timeout = self.lease.request_time();
        // The claim is lost if an attempt whose response was lost has won it.
        while let Err(failure) = self.decider.claim(&name, self.marker_time(), timeout).await {
            wait.after(failure).await?;
            self.decider.recover().await;
        }
        Ok(())
    }

    async fn has(&self, kind: &str) -> Outcome<bool> {
        self.decider.is_claimed(&marker(kind, self.name)).await
    }

    /// Returns the time for which a new marker must be remembered to outlast the name, which is claimed within one gate.
    fn marker_time(&self) -> Duration {
        let time = self.times.remember.saturating_sub(self.began.elapsed()) + LONGEST_GATE;
        if CLAIM_REMEMBER_RANGE.contains(&time) { time } else { CLAIM_FOREVER }
    }
}
