//! Claims of simulated nodes.

use std::time::Duration;

use seafoam_proto::{Result, limits};

use super::Cluster;
use super::calls::Ticket;

impl Cluster {
    /// Makes `node` claim a name. [`claimed`](Self::claimed) returns the result.
    ///
    /// # Errors
    /// `invalid_config` for a name that is not accepted, `busy`, `unknown_node`, `closed`.
    pub fn claim(&mut self, node: &str, name: &str) -> Result<Ticket> {
        self.claim_with(node, name, None, None)
    }

    /// Like [`claim`](Self::claim), with the time for which the name stays claimed and with a
    /// timeout. `None` means forever, and the default timeout.
    ///
    /// # Errors
    /// Those of [`claim`](Self::claim); `invalid_config` for `remember`.
    pub fn claim_with(
        &mut self,
        node: &str,
        name: &str,
        remember: Option<Duration>,
        timeout: Option<Duration>,
    ) -> Result<Ticket> {
        let remember = remember.unwrap_or(limits::CLAIM_FOREVER);
        let times = (remember, timeout.unwrap_or(limits::CLAIM_TIMEOUT));
        self.ask(node, |engine, now, ticket| engine.claim(now, name, times, ticket))
    }

    /// Returns whether a call of [`claim`](Self::claim) has won, or `None` while it is undecided.
    #[must_use]
    pub fn claimed(&self, ticket: Ticket) -> Option<Result<bool>> {
        Some(self.outcome(ticket)?.map(|()| self.tickets.has_won(ticket)))
    }
}
