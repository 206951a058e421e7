//! Explores all states of a model.

use std::fmt;
use std::hash::Hash;
use std::time::{Duration, Instant};

use stateright::{Checker, Expectation, HasDiscoveries, Model};

use crate::bounds::Bounds;
use crate::catalogue::Case;
use crate::election::{Election, Step};
use crate::state::{Fault, State};

/// Result of an exploration.
#[derive(Debug)]
pub struct Found {
    /// Number of different states, up to the first fault.
    pub states: usize,
    /// Number of steps to the most distant state.
    pub depth: usize,
    /// The fault, and the steps that lead to it.
    pub fault: Option<(Fault, Vec<Step>)>,
    /// Duration of the exploration.
    pub took: Duration,
}

/// Explores all states of a model, or stops at the first fault.
#[must_use]
pub fn explore(bounds: &Bounds) -> Found {
    let begun = Instant::now();
    let checker = Election(bounds.clone()).checker().spawn_bfs().join();
    let found = checker.discovery("nothing goes wrong").map(|path| {
        let fault = path.last_state().fault;
        let steps: Vec<(State, Option<Step>)> = path.into_vec();
        (fault, steps.into_iter().filter_map(|(_, step)| step).collect())
    });
    Found {
        states: checker.unique_state_count(),
        depth: checker.max_depth(),
        fault: found.and_then(|(fault, steps)| fault.map(|fault| (fault, steps))),
        took: begun.elapsed(),
    }
}

/// Explores a model until it has `enough` discoveries. Returns the number of its states and the names of the
/// properties that do not hold.
pub(crate) fn violated<M>(model: M, enough: HasDiscoveries) -> (usize, Vec<&'static str>)
where
    M: Model + Send + Sync + 'static,
    M::State: Clone + Hash + PartialEq + Send + Sync + 'static,
    M::Action: Clone + PartialEq,
{
    let properties = model.properties();
    let checker = model.checker().finish_when(enough).spawn_bfs().join();
    let found = checker.discoveries();
    // A discovery is an example of "sometimes", and a violation of "always".
    let violated = properties.into_iter().filter(|property| {
        found.contains_key(property.name) == matches!(property.expectation, Expectation::Always)
    });
    (checker.unique_state_count(), violated.map(|property| property.name).collect())
}

/// Returns when to end an exploration. A broken rule needs only one violation.
pub(crate) const fn enough(is_broken: bool) -> HasDiscoveries {
    if is_broken { HasDiscoveries::AnyFailures } else { HasDiscoveries::All }
}

impl Case {
    /// Returns true if the result is the expected one.
    #[must_use]
    pub fn is_met_by(&self, found: &Found) -> bool {
        match &found.fault {
            None => self.expected.is_empty(),
            Some((fault, _)) => self.expected.contains(fault),
        }
    }
}

/// Prints one line, and the steps that lead to a fault.
impl fmt::Display for Found {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { states, depth, fault, took } = self;
        let seconds = took.as_secs_f64();
        match fault {
            None => {
                write!(f, "nothing goes wrong in {states} states, {depth} deep ({seconds:.1} s)")
            }
            Some((fault, steps)) => {
                write!(
                    f,
                    "{fault:?} after {} steps, {states} states ({seconds:.1} s)",
                    steps.len()
                )?;
                steps.iter().try_for_each(|step| write!(f, "\n    {step:?}"))
            }
        }
    }
}
