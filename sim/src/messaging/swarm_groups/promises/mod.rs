//! What a group promises to its members, whatever happens to one of them. Each promise is a checker.

mod answers;
mod bounds;
mod broadcasts;
mod delays;
mod delivery;
mod handling;
mod state;
mod streams;
mod work;

use super::deeds::{Deed, Facts};
use crate::checkers::Violation;

/// Checks one promise.
trait Promise {
    /// Name of the promise, for reports.
    fn name(&self) -> &'static str;

    /// Checks one deed. `facts` already include it. Returns what is wrong.
    fn observe(&mut self, facts: &Facts, deed: &Deed) -> Result<(), String>;

    /// Checks the healthy group after it has been at rest. Returns what is wrong, for each node.
    fn conclude(&self, _facts: &Facts) -> Vec<(usize, String)> {
        Vec::new()
    }
}

/// All promises, and the facts that they depend on.
pub struct Promises {
    /// What is known about the processes.
    pub facts: Facts,
    /// Violations found so far. Later ones usually have the same cause as the first.
    pub violations: Vec<Violation>,
    promises: Vec<Box<dyn Promise>>,
}

impl Promises {
    /// Creates the checkers whose names contain a text.
    #[must_use]
    pub fn named(only: &str) -> Self {
        let mut promises: Vec<Box<dyn Promise>> = vec![
            Box::new(handling::Handling::default()),
            Box::new(delivery::Delivery::default()),
            Box::new(delays::Delays::default()),
            Box::new(answers::Answers::default()),
            Box::new(streams::Streams::default()),
            Box::new(state::State::default()),
            Box::new(broadcasts::Broadcasts::default()),
            Box::new(work::Work::default()),
            Box::new(bounds::Bounds),
        ];
        promises.retain(|promise| promise.name().contains(only));
        Self { facts: Facts::default(), violations: Vec::new(), promises }
    }

    /// Passes a deed to all checkers.
    pub fn observe(&mut self, deed: &Deed) {
        let Self { facts, violations, promises } = self;
        facts.observe(deed);
        for promise in promises {
            if let Err(text) = promise.observe(facts, deed) {
                let (checker, at, by) = (promise.name(), deed.at, deed.by.0);
                violations.push(Violation { checker, at, by, text });
            }
        }
    }

    /// Lets all checkers judge the healthy group after it has been at rest.
    pub fn conclude(&mut self) {
        let Self { facts, violations, promises } = self;
        for promise in promises {
            for (by, text) in promise.conclude(facts) {
                violations.push(Violation { checker: promise.name(), at: facts.now, by, text });
            }
        }
    }
}
