//! The first search of a node for other members. `settled` waits for its end.

use std::sync::atomic::Ordering::{AcqRel, Acquire, Release};
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize};
use std::time::Duration;

/// Time after the start at which a node that has found other members stops to wait for further seeds.
const SHORT_PATIENCE: Duration = Duration::from_secs(1);
/// Time after the start at which a node that has found no member stops waiting for its seeds. It
/// covers one lost SYN, which Linux retransmits after 1 s (RFC 6298, section 2.1), and a slow
/// lookup.
const LONG_PATIENCE: Duration = Duration::from_secs(3);
/// Time for the table exchange that answers a multicast announcement.
const ANSWER_MILLIS: u64 = 100;

/// The sources of members that a node still waits for after its start.
#[derive(Default)]
pub(crate) struct Search {
    /// Number of seeds that were not looked up and contacted yet. The stored peers count as one.
    untried: AtomicUsize,
    /// Whether an exchange with an address that no member uses is in progress.
    is_exchanging: AtomicBool,
    /// Time in which members answer the node's multicast announcement, in milliseconds; 0 without one.
    window_millis: AtomicU64,
}

/// The members that a node has found so far.
pub(crate) struct Found<'a> {
    /// Time since its start.
    pub(crate) age: Duration,
    pub(crate) generation: u64,
    /// Number of healthy members, including the node itself.
    pub(crate) members: usize,
    /// Returns the lowest generation among them.
    pub(crate) oldest: &'a dyn Fn() -> u64,
}

impl Search {
    /// Starts the search with this number of `sources`. `heartbeat_millis` is given if the node
    /// announces itself by multicast: members respond at a random time within that interval.
    pub(crate) fn begin(&self, sources: usize, heartbeat_millis: Option<u32>) {
        let window = heartbeat_millis.map_or(0, |millis| u64::from(millis) + ANSWER_MILLIS);
        self.untried.store(sources, Release);
        self.window_millis.store(window, Release);
    }

    /// Notes that one source of addresses has made its first attempt. Its exchange may still be in
    /// progress.
    pub(crate) fn tried(&self) {
        self.untried.fetch_sub(1, AcqRel);
    }

    pub(crate) fn set_exchanging(&self, is_exchanging: bool) {
        self.is_exchanging.store(is_exchanging, Release);
    }

    pub(crate) fn has_announced(&self) -> bool {
        self.window_millis.load(Acquire) > 0
    }

    /// Returns whether a seed may still answer. Read this before the members: an exchange adds them first.
    pub(crate) fn awaits_seeds(&self) -> bool {
        self.untried.load(Acquire) > 0 || self.is_exchanging.load(Acquire)
    }

    /// Returns whether the node has found the other members, or knows that there are none.
    pub(crate) fn is_over(&self, awaits_seeds: bool, found: &Found<'_>) -> bool {
        let window = self.window_millis.load(Acquire);
        // A member that has started at the same time may not know the older ones yet.
        let awaits_answers = found.age < Duration::from_millis(window)
            && (found.oldest)() >= found.generation.saturating_sub(window);
        let patience = if found.members > 1 { SHORT_PATIENCE } else { LONG_PATIENCE };
        !awaits_answers && (!awaits_seeds || found.age >= patience)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the first age, in steps of 100 ms, at which the search is over.
    fn ends_at(awaits_seeds: bool, has_announced: bool, others: &[u64]) -> u64 {
        let (generation, members) = (10_000, others.len() + 1);
        let oldest = &|| others.iter().copied().fold(generation, u64::min);
        let search = Search::default();
        search.begin(0, has_announced.then_some(500));
        let is_over = |millis: &u64| {
            let age = Duration::from_millis(*millis);
            search.is_over(awaits_seeds, &Found { age, generation, members, oldest })
        };
        (0..).step_by(100).find(is_over).expect("an end")
    }

    #[test]
    fn a_silent_seed_delays_the_end_for_a_limited_time() {
        assert_eq!(ends_at(false, false, &[]), 0);
        assert_eq!(ends_at(true, false, &[]), 3000);
        assert_eq!(ends_at(true, false, &[1]), 1000);
    }

    #[test]
    fn only_an_older_member_ends_the_wait_for_answers_to_multicast() {
        assert_eq!(ends_at(false, true, &[]), 600);
        assert_eq!(ends_at(false, true, &[9900]), 600);
        assert_eq!(ends_at(false, true, &[9900, 5000]), 0);
    }
}
