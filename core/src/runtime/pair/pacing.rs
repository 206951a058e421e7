//! Limits the concurrent handshakes of a large cluster whose members share processors.
//!
//! If hundreds of them dialed each other concurrently, nearly every handshake would exceed its time limit and be
//! retried for minutes. Containers do not reveal that they share a host, so many failed handshakes count as that too.

use std::time::{Duration, Instant};

use tokio::sync::Semaphore;
use tokio::time::sleep;

use crate::runtime::dial::started_in_turn;
use crate::sync::Mutex;

/// Size of a cluster up to which all handshakes fit into their time limit on two cores.
pub(super) const UNPACED_MEMBERS: usize = 40;
const TURNS: usize = 3;
/// Time after which a handshake gives up its turn, because the member may be paused.
const PATIENCE: Duration = Duration::from_secs(1);
/// Maximum delay before a dial. It shuffles the dials, so that the members do not all call the same one first.
const JITTER_MILLIS: u64 = 16;
/// Number of members whose handshakes must have failed within [`OVERLOAD_TIME`] to show an overload.
const OVERLOAD_MEMBERS: usize = 8;
const OVERLOAD_TIME: Duration = Duration::from_secs(10);

pub(super) struct Pacing {
    turns: Semaphore,
    /// The last members whose handshakes have failed, the oldest one first.
    failures: Mutex<Vec<(u64, Instant)>>,
}

impl Pacing {
    pub(super) const fn new() -> Self {
        Self { turns: Semaphore::const_new(TURNS), failures: Mutex::new(Vec::new()) }
    }

    /// Notes that a member has accepted a connection, but has not completed its handshake.
    pub(super) fn note_failure(&self, peer: u64, now: Instant) {
        let mut failures = self.failures.lock();
        failures.retain(|(other, _)| *other != peer);
        if failures.len() == OVERLOAD_MEMBERS {
            failures.remove(0);
        }
        failures.push((peer, now));
    }

    pub(super) fn is_overloaded(&self, now: Instant) -> bool {
        let failures = self.failures.lock();
        failures.len() == OVERLOAD_MEMBERS
            && failures.iter().all(|(_, at)| now < *at + OVERLOAD_TIME)
    }

    /// `dial` must start its time limit when it is first polled.
    pub(super) async fn run<T>(&self, random: u64, dial: impl Future<Output = T>) -> T {
        sleep(Duration::from_millis(random % JITTER_MILLIS)).await;
        started_in_turn(&self.turns, PATIENCE, dial).await
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;

    #[test]
    fn only_recent_failures_of_many_members_show_an_overload() {
        let (pacing, now) = (Pacing::new(), Instant::now());
        (0..100).for_each(|number| pacing.note_failure(number % 7, now));
        assert!(!pacing.is_overloaded(now));
        (7..20).for_each(|peer| pacing.note_failure(peer, now));
        assert!(pacing.is_overloaded(now) && !pacing.is_overloaded(now + OVERLOAD_TIME));
    }

    #[tokio::test]
    async fn further_dials_start_when_the_first_have_hung_for_a_while() {
        let (pacing, began) = (Arc::new(Pacing::new()), Instant::now());
        let (started, mut starts) = tokio::sync::mpsc::unbounded_channel();
        for number in 0..=TURNS {
            let (pacing, started) = (Arc::clone(&pacing), started.clone());
            let dial = async move {
                started.send(began.elapsed()).expect("the test waits");
                std::future::pending::<()>().await;
            };
            tokio::spawn(async move { pacing.run(number as u64, dial).await });
        }
        for _ in 0..TURNS {
            starts.recv().await;
        }
        assert!(starts.recv().await >= Some(PATIENCE));
    }
}
