//! Limits the concurrent handshakes with members on this host.
//!
//! Those members share its processors. If hundreds dialed each other concurrently, nearly every handshake would
//! exceed its time limit and be retried, and the host would never recover.

use std::time::Duration;

use tokio::sync::Semaphore;
use tokio::time::sleep;

use crate::runtime::dial::started_in_turn;

/// Size of a cluster up to which all handshakes fit into their time limit on two cores.
pub(super) const UNPACED_MEMBERS: usize = 40;
const TURNS: usize = 3;
/// Time after which a handshake gives up its turn, because the member may be paused.
const PATIENCE: Duration = Duration::from_secs(1);
/// Maximum delay before a dial. It shuffles the dials, so that the members do not all call the same one first.
const JITTER_MILLIS: u64 = 16;

pub(super) struct Pacing(Semaphore);

impl Pacing {
    pub(super) const fn new() -> Self {
        Self(Semaphore::const_new(TURNS))
    }

    /// `dial` must start its time limit when it is first polled.
    pub(super) async fn run<T>(&self, random: u64, dial: impl Future<Output = T>) -> T {
        sleep(Duration::from_millis(random % JITTER_MILLIS)).await;
        started_in_turn(&self.0, PATIENCE, dial).await
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::time::Instant;

    use super::*;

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
