//! What the function of a task or lock has learned about its stop. Its return proves success only if it had no reason
//! to stop early.

use seafoam_proto::unstable::HoldKey;

use super::pending::Delivery;

/// Returns whether the function has taken the result of a wait, or `None` while it still can.
type Wait = Box<dyn Fn() -> Option<bool> + Send>;

/// The state for one run.
#[derive(Default)]
pub(crate) struct StopSignal {
    is_seen: bool,
    /// The function's open waits for the end of a hold. Their number is limited like that of all waiting calls.
    waits: Vec<Wait>,
    /// The lead and the jobs whose work was running when this run began.
    earlier_roles: Vec<HoldKey>,
}

impl StopSignal {
    pub(crate) fn after(earlier_roles: Vec<HoldKey>) -> Self {
        Self { earlier_roles, ..Self::default() }
    }

    /// Returns whether the hold `other` began before the run `own`, which may then be a part of its work.
    pub(super) fn is_inside(&self, own: &HoldKey, other: &HoldKey) -> bool {
        match other {
            HoldKey::Run(_) => other < own, // the ids of a node rise
            HoldKey::Lead | HoldKey::Job(_) => self.earlier_roles.contains(other),
        }
    }

    pub(crate) const fn note_seen(&mut self) {
        self.is_seen = true;
    }

    /// Regards the stop as seen if the function takes this result.
    pub(crate) fn follow<T: Send + 'static>(&mut self, wait: Delivery<T>) {
        self.review_waits();
        self.waits.push(Box::new(move || wait.was_taken()));
    }

    pub(crate) fn was_seen(&mut self) -> bool {
        self.review_waits();
        self.is_seen
    }

    /// Removes the waits that the function has taken or dropped. Taking one means that it has seen
    /// the stop.
    fn review_waits(&mut self) {
        self.waits.retain(|was_taken| {
            let was_taken = was_taken();
            self.is_seen |= was_taken == Some(true);
            was_taken.is_none()
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::shared::pending::pending;

    #[test]
    fn only_a_wait_whose_result_the_function_took_has_shown_the_stop() {
        for is_taken in [false, true] {
            let (mut signal, (promise, lost)) = (StopSignal::default(), pending());
            signal.follow(lost.delivery());
            promise.deliver(Ok(true));
            assert!(!signal.was_seen());
            if is_taken {
                assert_eq!(lost.try_take(), Some(Ok(true)));
            }
            drop(lost);
            assert_eq!(signal.was_seen(), is_taken);
            assert!(signal.waits.is_empty());
        }
    }
}
