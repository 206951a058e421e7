//! Claims: of all calls with the same name, at most one returns true.

use std::time::Duration;

use crate::cluster::Cluster;
use crate::coordination::usage::Feature;
use crate::limits;
use crate::shared::calls::Call;
use crate::shared::pending::Pending;

/// **Once for each name**
impl Cluster {
    /// For the command: returns whether this node is a voter that has copied the claims, and votes on them.
    #[doc(hidden)]
    pub fn votes_on_claims(&self) -> crate::Result<bool> {
        self.shared.with_engine(|engine, _| Ok(engine.votes_on_claims()))
    }

    /// Claims a name, which only the first caller in the cluster wins.
    ///
    /// The name has 1 to 1024 bytes. The result is true for the winner. It is false for all other
    /// callers for as long as the cluster remembers the claim, by default 35 days. Two calls in one
    /// process count as two callers, so at most one of them wins.
    ///
    /// A store or a majority of the voters decides which caller wins, and remembers that across
    /// restarts.
    ///
    /// The name stays claimed if the winner crashes. A call that its caller has stopped waiting for
    /// can still win the name, and in that case no caller gets the result true.
    ///
    /// Note: The call waits for up to 30 s. [`claim_with`](Self::claim_with) takes other times.
    ///
    /// Example:
    ///
    /// ```no_run
    /// # fn send_invoices() {}
    /// # fn main() -> seafoam::Result<()> {
    /// # let cluster = seafoam::Cluster::start(seafoam::Config::new()).wait()?;
    /// if cluster.claim("send invoices 2026-12").wait()? {
    ///     send_invoices();
    /// }
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// `timeout`; `invalid_config` for a name or a time that is not accepted, or if `cluster_name`
    /// is required; `busy` if too many claims are remembered or undecided; `not_valid` if no store
    /// or voters can decide and remember; the message names the setting that is missing; `closed`,
    /// `forked`. In these cases the call has not won, and can be retried.
    pub fn claim(&self, name: &str) -> Pending<bool> {
        self.claim_with(name, None, None)
    }

    /// Like [`claim`](Self::claim), with the time for which the name stays claimed if this call
    /// wins, and with a timeout. `None` means the default.
    ///
    /// # Errors
    /// Those of [`claim`](Self::claim); `invalid_config` unless `remember` is 1 s to 3650 days.
    pub fn claim_with(
        &self,
        name: &str,
        remember: Option<Duration>,
        timeout: Option<Duration>,
    ) -> Pending<bool> {
        let shared = &self.shared;
        if let Err(error) = shared.begin_use(Feature::Claim) {
            return Pending::ready(Err(error));
        }
        let remember = remember.unwrap_or(limits::CLAIM_REMEMBER);
        let times = (remember, timeout.unwrap_or(limits::CLAIM_TIMEOUT));
        shared.call(Call::Claim, |engine, now, ticket| engine.claim(now, name, times, ticket))
    }
}
