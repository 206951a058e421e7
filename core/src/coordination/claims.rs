//! Claims: of all calls with the same name, at most one returns true.

use std::time::Duration;

use crate::cluster::Cluster;
use crate::coordination::usage::Feature;
use crate::shared::calls::Call;
use crate::shared::pending::Pending;
use crate::{Error, Result, limits};

/// The `remember` of a claim that never expires.
pub const REMEMBER_FOREVER: Duration = limits::CLAIM_FOREVER;

/// Rejects a claim without `remember`. No default is safe: an expiry repeats work that must happen only once, and
/// a claim for each order that never expires fills the store.
#[doc(hidden)]
pub fn require_remember(remember: Option<Duration>) -> Result<Duration> {
    remember.ok_or_else(|| {
        Error::invalid(
            "a claim needs `remember`, the time for which the name stays claimed. If you keep claiming new names, \
             such as one for each order, pass 1 s to 3650 days. If the work must never run again, pass forever: \
             remember=\"forever\" in Python, { rememberMillis: Infinity } in Node, RememberForever() in Go, \
             REMEMBER_FOREVER in Java and Rust, SEAFOAM_REMEMBER_FOREVER in C, remember_forever in C++",
        )
    })
}

/// **Once for each name**
impl Cluster {
    /// For the command: returns whether this node is a voter that has copied the claims, and votes on them.
    #[doc(hidden)]
    pub fn votes_on_claims(&self) -> Result<bool> {
        self.shared.with_engine(|engine, _| Ok(engine.votes_on_claims()))
    }

    /// Claims a name, which only the first caller in the cluster wins.
    ///
    /// The name has 1 to 1024 bytes. The result is true for the winner. It is false for all other
    /// callers for as long as the cluster remembers the claim. Two calls in one process count as
    /// two callers, so at most one of them wins.
    ///
    /// If this call wins, `remember` sets how long the claim is remembered: 1 s to 3650 days, or
    /// forever. It has no default. Choose forever if the work must never run again. Choose a time
    /// if you keep claiming new names, such as one for each order, because each remembered claim
    /// takes space in the store.
    ///
    /// A store or a majority of the voters decides which caller wins, and remembers that across
    /// restarts.
    ///
    /// The name stays claimed if the winner crashes. A call that its caller has stopped waiting for
    /// can still win the name, and in that case no caller gets the result true.
    ///
    /// Note: Forever is [`REMEMBER_FOREVER`](crate::REMEMBER_FOREVER). The call waits for up to 30 s, and
    /// [`claim_with`](Self::claim_with) takes another timeout.
    ///
    /// Example:
    ///
    /// ```no_run
    /// # fn send_invoices() {}
    /// # fn main() -> seafoam::Result<()> {
    /// # let cluster = seafoam::Cluster::start(seafoam::Config::new()).wait()?;
    /// if cluster.claim("send invoices 2026-12", seafoam::REMEMBER_FOREVER).wait()? {
    ///     send_invoices();
    /// }
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// `timeout`; `invalid_config` for a name or a time that is missing or not accepted, or if
    /// `cluster_name` is required; `busy` if too many claims are remembered or undecided;
    /// `not_valid` if no store or voters can decide and remember; the message names the setting
    /// that is missing; `closed`, `forked`. In these cases the call has not won, and can be
    /// retried.
    pub fn claim(&self, name: &str, remember: Duration) -> Pending<bool> {
        self.claim_with(name, Some(remember), None)
    }

    /// Like [`claim`](Self::claim), with a timeout. `None` selects the default timeout.
    ///
    /// # Errors
    /// Those of [`claim`](Self::claim); `invalid_config` if `remember` is `None`.
    pub fn claim_with(
        &self,
        name: &str,
        remember: Option<Duration>,
        timeout: Option<Duration>,
    ) -> Pending<bool> {
        let shared = &self.shared;
        let checked = require_remember(remember)
            .and_then(|remember| shared.begin_use(Feature::Claim).map(|()| remember));
        let times = match checked {
            Ok(remember) => (remember, timeout.unwrap_or(limits::CLAIM_TIMEOUT)),
            Err(error) => return Pending::ready(Err(error)),
        };
        shared.call(Call::Claim, |engine, now, ticket| engine.claim(now, name, times, ticket))
    }
}
