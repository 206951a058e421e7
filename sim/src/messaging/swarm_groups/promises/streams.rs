//! A stream has its parts in order, and is complete only if its handler has completed it. `unknown_node` means that no
//! handler starts. Between members without trouble, a stream does not break, and a cancellation stops its handler.

use std::collections::BTreeMap;
use std::time::Duration;

use seafoam_proto::{ErrorCode, Time};

use super::Promise;
use crate::swarm_groups::deeds::{Deed, Facts, Process, Step, What};

/// Time in which a cancellation reaches its receiver.
const CANCELLATION: Duration = Duration::from_secs(1);

#[derive(Default)]
struct Stream {
    caller: Process,
    receiver: Process,
    opened: Time,
    has_started: bool,
    /// The last step of the receiver, once there is no further one.
    outcome: Option<Step>,
    received: u64,
    cancelled: Option<Time>,
    has_ended: bool,
    is_unstarted: bool,
}

#[derive(Default)]
pub(super) struct Streams(BTreeMap<u64, Stream>);

impl Stream {
    fn is_undisturbed(&self, facts: &Facts) -> bool {
        let ends = [self.caller, self.receiver];
        facts.is_calm_since(self.opened)
            && !ends.iter().any(|process| facts.had_trouble_since(*process, self.opened))
    }

    fn check_end(&self, facts: &Facts, error: Option<&(ErrorCode, String)>) -> Result<(), String> {
        let leaves = |process| facts.life(process).is_some_and(|life| life.leaves.is_some());
        match (error, &self.outcome) {
            (None, Some(Step::Completes { parts })) if *parts == self.received => Ok(()),
            (None, outcome) => {
                Err(format!("looks complete after {} parts: {outcome:?}", self.received))
            }
            (Some((ErrorCode::UnknownNode, _)), _) if self.has_started => {
                Err("has started, and counts as not started".into())
            }
            (Some((ErrorCode::UnknownNode, _)), Some(Step::Declines))
            | (Some((ErrorCode::NotAvailable, _)), Some(Step::Fails)) => Ok(()),
            (Some((ErrorCode::UnknownNode, _)), _) if leaves(self.receiver) => Ok(()),
            (Some(_), _) if leaves(self.caller) || !self.is_undisturbed(facts) => Ok(()),
            (Some((_, text)), _) => Err(format!("broke without a fault: {text}")),
        }
    }

    fn observe(&mut self, facts: &Facts, step: &Step) -> Result<(), String> {
        let is_late = self.cancelled.is_some_and(|at| at + CANCELLATION < facts.now);
        let is_of_handler = matches!(step, Step::Starts | Step::Stops | Step::Completes { .. });
        if is_late && is_of_handler && !facts.is_lossy && self.is_undisturbed(facts) {
            return Err(format!("was cancelled long before {step:?}"));
        }
        match step {
            Step::Opens { .. } => {}
            Step::Starts if self.has_started => return Err("starts twice".into()),
            Step::Starts if self.is_unstarted => return Err("starts after unknown_node".into()),
            Step::Starts => self.has_started = true,
            Step::Declines | Step::Completes { .. } | Step::Fails | Step::Stops => {
                self.outcome = Some(step.clone());
            }
            Step::GetsPart { index } if *index == self.received => self.received += 1,
            Step::GetsPart { index } => {
                return Err(format!("has part {index} in place of {}", self.received));
            }
            Step::Cancels => (self.cancelled, self.has_ended) = (Some(facts.now), true),
            Step::Ends { error } => {
                self.has_ended = true;
                self.is_unstarted = matches!(error, Some((ErrorCode::UnknownNode, _)));
                return self.check_end(facts, error.as_ref());
            }
        }
        Ok(())
    }
}

impl Promise for Streams {
    fn name(&self) -> &'static str {
        "a stream is whole or fails"
    }

    fn observe(&mut self, facts: &Facts, deed: &Deed) -> Result<(), String> {
        let What::Streams { number, step } = &deed.what else { return Ok(()) };
        let stream = self.0.entry(*number).or_default();
        if let Step::Opens { to } = step {
            (stream.caller, stream.receiver, stream.opened) = (deed.by, *to, deed.at);
        }
        stream.observe(facts, step).map_err(|text| format!("stream {number} {text}"))
    }

    fn conclude(&self, facts: &Facts) -> Vec<(usize, String)> {
        let mut open = Vec::new();
        for (number, stream) in &self.0 {
            if !stream.has_ended && facts.is_well(stream.caller) {
                open.push((stream.caller.0, format!("stream {number} has no end")));
            }
            if stream.has_started && stream.outcome.is_none() && facts.is_well(stream.receiver) {
                open.push((
                    stream.receiver.0,
                    format!("the handler of stream {number} still waits"),
                ));
            }
        }
        open
    }
}
