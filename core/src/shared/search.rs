//! The first search of a node for other members. `settled` and all messages wait for its end, and no key has an
//! owner before.
//!
//! The search ends when the node has found a member, or when it may be the first one and its other sources have had
//! their time. A node that is neither keeps searching (`seeds/first_contact.rs`).

use std::sync::atomic::Ordering::{AcqRel, Acquire, Release};
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize};
use std::time::Duration;

use crate::limits;
use crate::sync::Mutex;

/// Time after the start at which a node that has found other members stops to wait for further seeds.
const SHORT_PATIENCE: Duration = Duration::from_secs(1);
/// Time for which a node that may be the first member waits for its other seeds. It
/// covers one lost SYN, which Linux retransmits after 1 s (RFC 6298, section 2.1), and a slow
/// lookup.
const LONG_PATIENCE: Duration = Duration::from_secs(3);
/// Time for the table exchange that follows a multicast announcement.
const RESPONSE_MILLIS: u64 = 100;
/// Time for which a call without a timeout waits for the search. It covers the lease of a crashed
/// leader that the arbiter still lists, which is 10 s on Kubernetes.
const CALL_PATIENCE: Duration = Duration::from_secs(30);

/// Returns the time after which a call with this timeout fails if the search has not ended.
pub(super) fn patience(timeout: Option<Duration>) -> Duration {
    timeout.filter(|timeout| *timeout < limits::WAIT).unwrap_or(CALL_PATIENCE)
}

/// The sources of members that a node still waits for after its start.
#[derive(Default)]
pub(crate) struct Search {
    /// Number of seeds that were not looked up and contacted yet. The stored peers count as one.
    untried: AtomicUsize,
    /// Whether an exchange with an address that no member uses is in progress.
    is_exchanging: AtomicBool,
    /// Time in which members respond to the node's multicast announcement, in milliseconds; 0 without one.
    window_millis: AtomicU64,
    /// The age of the node since which it may be the first member.
    may_be_first_since: Mutex<Option<Duration>>,
    has_ended: AtomicBool,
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
        let window = heartbeat_millis.map_or(0, |millis| u64::from(millis) + RESPONSE_MILLIS);
        self.untried.store(sources, Release);
        self.window_millis.store(window, Release);
    }

    /// Notes that one source of addresses has made its first attempt. Its exchange may still be in
    /// progress.
    pub(crate) fn tried(&self) {
        self.untried.fetch_sub(1, AcqRel);
    }

    /// Sets whether an exchange with a possible member is in progress. Returns whether that has changed.
    pub(crate) fn set_exchanging(&self, is_exchanging: bool) -> bool {
        let has_changed = self.is_exchanging.load(Acquire) != is_exchanging;
        self.is_exchanging.store(is_exchanging, Release);
        has_changed
    }

    /// Sets whether the node may start a cluster alone, at this `age`.
    pub(super) fn set_may_be_first(&self, age: Duration, may_be_first: bool) {
        let mut since = self.may_be_first_since.lock();
        *since = may_be_first.then_some(since.unwrap_or(age));
    }

    /// Returns whether the node has joined a cluster, or has started one. This is final.
    pub(crate) fn has_ended(&self) -> bool {
        self.has_ended.load(Acquire)
    }

    pub(super) fn end(&self) {
        self.has_ended.store(true, Release);
    }

    /// Returns whether the node announces itself by multicast.
    pub(crate) fn has_announced(&self) -> bool {
        self.window_millis.load(Acquire) > 0
    }

    /// Returns whether a seed may still respond. Read this before the members: an exchange adds them first.
    pub(crate) fn awaits_seeds(&self) -> bool {
        self.untried.load(Acquire) > 0 || self.is_exchanging.load(Acquire)
    }

    /// Returns whether all sources have responded, or have had their time since the start.
    pub(crate) fn has_waited(&self, awaits_seeds: bool, found: &Found<'_>) -> bool {
        let window = self.window_millis.load(Acquire);
        // A member that has started at the same time may not know the older ones yet.
        let awaits_multicast = found.age < Duration::from_millis(window)
            && (found.oldest)() >= found.generation.saturating_sub(window);
        let patience = if found.members > 1 { SHORT_PATIENCE } else { LONG_PATIENCE };
        !awaits_multicast && (!awaits_seeds || found.age >= patience)
    }

    /// Returns whether the node has found the other members, or knows that there are none.
    pub(super) fn may_end(&self, awaits_seeds: bool, found: &Found<'_>) -> bool {
        // The lookup or read that shows late that this node may be the first can also have
        // listed other nodes, which need their time to respond.
        let has_tried_others = |since| !awaits_seeds || found.age >= since + LONG_PATIENCE;
        let is_first = self.may_be_first_since.lock().is_some_and(has_tried_others);
        (found.members > 1 || is_first) && self.has_waited(awaits_seeds, found)
    }

    /// Returns the next age at which [`may_end`](Self::may_end) can change without new evidence.
    pub(super) fn next_limit(&self, age: Duration) -> Option<Duration> {
        let window = Duration::from_millis(self.window_millis.load(Acquire));
        let start_alone = self.may_be_first_since.lock().map(|since| since + LONG_PATIENCE);
        [window, SHORT_PATIENCE].into_iter().chain(start_alone).filter(|limit| *limit > age).min()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the first age, in steps of 100 ms, at which the search ends. The node may be the
    /// first from the age `may_be_first_since`.
    fn ends_at(
        awaits_seeds: bool,
        has_announced: bool,
        may_be_first_since: Option<u64>,
        others: &[u64],
    ) -> Option<u64> {
        let (generation, members) = (10_000, others.len() + 1);
        let oldest = &|| others.iter().copied().fold(generation, u64::min);
        let search = Search::default();
        search.begin(0, has_announced.then_some(500));
        let may_end = |millis: &u64| {
            let age = Duration::from_millis(*millis);
            search.set_may_be_first(age, may_be_first_since.is_some_and(|since| since <= *millis));
            search.may_end(awaits_seeds, &Found { age, generation, members, oldest })
        };
        (0..60_000).step_by(100).find(may_end)
    }

    #[test]
    fn a_silent_seed_delays_the_end_for_a_limited_time() {
        assert_eq!(ends_at(false, false, Some(0), &[]), Some(0));
        assert_eq!(ends_at(true, false, Some(0), &[]), Some(3000));
        assert_eq!(ends_at(true, false, None, &[1]), Some(1000));
    }

    #[test]
    fn a_node_that_may_not_be_the_first_searches_until_it_finds_a_member() {
        assert_eq!(ends_at(false, false, None, &[]), None);
        assert_eq!(ends_at(true, true, None, &[]), None);
    }

    #[test]
    fn seeds_that_resolve_late_get_their_whole_time() {
        assert_eq!(ends_at(true, false, Some(8000), &[]), Some(11_000));
        assert_eq!(ends_at(false, false, Some(8000), &[]), Some(8000));
    }

    #[test]
    fn only_an_older_member_ends_the_wait_for_answers_to_multicast() {
        assert_eq!(ends_at(false, true, Some(0), &[]), Some(600));
        assert_eq!(ends_at(false, true, Some(0), &[9900]), Some(600));
        assert_eq!(ends_at(false, true, Some(0), &[9900, 5000]), Some(0));
    }
}
