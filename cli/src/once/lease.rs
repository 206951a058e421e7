//! The lease of a name, which shows that a caller is alive, and excludes the others.
//!
//! It consists of claims that expire, because the endpoint of a node offers no locks. A caller wins the *gate*, and has
//! the lease if it then finds both *renewals* free. A claim cannot be prolonged, so the holder claims the renewals in
//! turn, each when half of the lease is left.

use std::convert::Infallible;
use std::time::Duration;

use tokio::time::{Instant, sleep, sleep_until};

use super::decider::{Decider, marker};
use crate::outcome::Outcome;

pub const DEFAULT_LENGTH: Duration = Duration::from_secs(20);
/// The gate must outlast the steps that precede the command. It also delays the others if its holder crashes.
const SHORTEST_GATE: Duration = Duration::from_secs(5);
pub const LONGEST_GATE: Duration = Duration::from_secs(20);
const RETRY_INTERVAL: Duration = Duration::from_millis(200);

/// One of the claims.
struct Part {
    name: String,
    length: Duration,
    /// Until when this caller has it for certain.
    end: Instant,
}

impl Part {
    fn time_left(&self) -> Duration {
        self.end.saturating_duration_since(Instant::now())
    }

    async fn claim(&mut self, decider: &Decider, timeout: Duration) -> Outcome<bool> {
        let began = Instant::now(); // the decider counts from a later time
        let has_won = decider.claim(&self.name, self.length, timeout).await?;
        if has_won {
            self.end = began + self.length;
        }
        Ok(has_won)
    }
}

pub struct Lease {
    pub length: Duration,
    gate: Part,
    renewals: [Part; 2],
}

impl Lease {
    pub fn new(name: &str, length: Duration) -> Self {
        let part = |kind, length| Part { name: marker(kind, name), length, end: Instant::now() };
        Self {
            length,
            gate: part("gate", length.clamp(SHORTEST_GATE, LONGEST_GATE)),
            renewals: [part("alive-1", length), part("alive-2", length)],
        }
    }

    /// Returns the timeout of one request.
    pub fn request_time(&self) -> Duration {
        self.gate.length / 4
    }

    /// Returns whether this caller has the gate for at least one more request.
    pub fn has_gate(&self) -> bool {
        self.gate.time_left() > self.request_time()
    }

    pub async fn try_gate(&mut self, decider: &Decider, timeout: Duration) -> Outcome<()> {
        if !self.has_gate() {
            self.gate.claim(decider, timeout).await?;
        }
        Ok(())
    }

    pub async fn has_other_gate(&self, decider: &Decider) -> Outcome<bool> {
        Ok(self.gate.time_left().is_zero() && decider.is_claimed(&self.gate.name).await?)
    }

    pub async fn is_renewed(&self, decider: &Decider) -> Outcome<bool> {
        let [first, second] = &self.renewals;
        Ok(decider.is_claimed(&first.name).await? || decider.is_claimed(&second.name).await?)
    }

    /// Renews the lease, even after it has expired: no other caller runs the command meanwhile, unless the name is free again.
    pub async fn renew(&mut self, decider: &mut Decider) -> Infallible {
        let timeout = self.request_time();
        loop {
            let end = self.renewals.iter().map(|part| part.end).fold(self.gate.end, Ord::max);
            sleep_until(end.checked_sub(self.length / 2).unwrap_or_else(Instant::now)).await;
            for part in self.renewals.iter_mut().filter(|part| part.time_left().is_zero()) {
                match part.claim(decider, timeout).await {
                    Ok(true) => break,
                    Ok(false) => {}
                    Err(_) => decider.recover().await,
                }
            }
            sleep(RETRY_INTERVAL).await;
        }
    }

    /// Ends the lease early. That needs all voters, and the lease otherwise expires.
    pub async fn give_up(&mut self, decider: &Decider) {
        let margin = self.request_time();
        let mut is_reachable = true;
        for part in self.renewals.iter_mut().chain([&mut self.gate]) {
            // A release that arrives after the expiry could remove the claim of the next holder.
            if is_reachable && part.time_left() > margin {
                is_reachable = decider.release(&part.name).await.is_ok();
            }
            part.end = Instant::now();
        }
    }
}
