//! Leadership for applications: waits until this node leads, and until that period of leadership ends.

mod callbacks;
mod job;
mod shutdown;
mod tenures;
mod until_lost;

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use seafoam_proto::unstable::HoldKey;

use crate::cluster::Cluster;
use crate::coordination::usage::Feature;
use crate::shared::Shared;
use crate::shared::holders::WorkEvent;
use crate::shared::pending::Pending;
use crate::{Error, ErrorCode, Lease, Node, Result};

pub(crate) use callbacks::LeadershipCallbacks;
pub use callbacks::LeadershipHandle;
pub use job::Job;
pub(crate) use tenures::key_of;
pub(crate) use until_lost::run_until_lost;

/// **Leadership**
///
/// A cluster with an `arbiter` or `lighthouses` (voters) has one leader. Nodes on loopback
/// need neither: a directory of the user decides among those whose applications wait for a tenure or share
/// work exclusively. The leader holds a lease, which it renews. A *tenure* is one period of
/// leadership of one node. Each tenure has a *term*, a number that is higher than the terms of all
/// tenures before it. A store that rejects writes with a lower term than the highest one that it
/// has seen is safe from former leaders (a fencing token).
///
/// ```no_run
/// # async fn example(cluster: seafoam::Cluster) -> Result<(), seafoam::Error> {
/// let mut leadership = cluster.leadership();
/// loop {
///     let tenure = leadership.next().await?; // waits until this node leads
///     let work = async { /* the work of the leader: send `tenure.term()` with each write */ };
///     match tenure.run(work).await {
///         Ok(()) => tenure.resign().await?, // the work is done: another node may lead
///         Err(lost) => eprintln!("{lost}"), // `work` was dropped at its current `await`
///     }
/// }
/// # }
/// ```
impl Cluster {
    /// Returns the tenures of this node, the periods in which it leads, one by one.
    ///
    /// If the node already leads, the first tenure that it returns is the current one. Elections
    /// prefer nodes whose applications are waiting for a tenure. Each tenure has a term, a fencing
    /// token that is higher than those of all earlier tenures. To keep a former leader from
    /// writing, send the term with each write, and let your database reject lower terms.
    #[must_use]
    pub fn leadership(&self) -> Leadership {
        Leadership { cluster: self.clone(), key: HoldKey::Lead, after: 0 }
    }

    /// Calls `elected` when this node becomes the leader, or immediately if it already is, and `lost`
    /// with the term when that tenure ends.
    ///
    /// The two callbacks alternate on a thread of their own. `lost` cannot run before `elected`
    /// returns, so do long work elsewhere. Return from `lost` when that work has stopped:
    /// [`leave`](Self::leave) waits for it. `lost` also runs when the cluster closes. If a callback
    /// panics, the panic is logged and both stay installed.
    ///
    /// # Errors
    /// `not_valid` if this node can never lead; `busy` if 64 pairs are installed; `closed`,
    /// `forked`.
    pub fn on_leadership(
        &self,
        elected: impl FnMut(&Lease) + Send + 'static,
        lost: impl FnMut(u64) + Send + 'static,
    ) -> Result<LeadershipHandle> {
        self.shared.can_lead()?;
        self.shared.begin_use(Feature::Lead)?;
        let callbacks = &self.shared.leadership_callbacks;
        callbacks.add(&self.shared, HoldKey::Lead, Box::new(elected), Box::new(lost))
    }

    /// Returns whether this node leads at this instant.
    ///
    /// Each call compares the lease with the clock, but the process can be paused right after the
    /// call, and lose the lease meanwhile. To let your database reject the writes of a former
    /// leader, send the term (the fencing token) from [`lease`](Self::lease) with each write. The
    /// result is false if the cluster is not running.
    #[must_use]
    pub fn is_leader(&self) -> bool {
        self.shared.lease(&HoldKey::Lead).is_some()
    }

    /// Returns the lease of this node at this instant, with its term.
    ///
    /// Returns `None` if this node does not lead.
    ///
    /// # Errors
    /// `closed`, `forked`.
    pub fn lease(&self) -> Result<Option<Lease>> {
        let lease = self.shared.lease(&HoldKey::Lead);
        self.shared.check().map(|()| lease)
    }

    /// Returns the leader that was last announced.
    ///
    /// The result can be out of date. To make sure that only one node acts, check
    /// [`is_leader`](Self::is_leader) on the leader itself. Also send the term of the leader's
    /// lease (its fencing token) with each write, so that your database can reject writes with a
    /// lower term.
    ///
    /// Returns `None` if no leader is known.
    ///
    /// # Errors
    /// `closed`, `forked`.
    pub fn leader(&self) -> Result<Option<Arc<Node>>> {
        self.shared.check()?;
        Ok(self.shared.view.read().leader(self.shared.now()))
    }

    /// Gives up the lead.
    ///
    /// This node stops leading as soon as the call is made. The call completes when the arbiter or
    /// a majority of the voters has confirmed the resignation, so that another node can be elected
    /// immediately.
    ///
    /// Another node takes over when the application has stopped the work that it did as the leader.
    /// The call waits up to `work_timeout_millis` for that.
    ///
    /// # Errors
    /// `not_leader`; `timeout` if the work has not stopped in time, so that the lead moves only
    /// later; `closed`, `forked`.
    pub fn resign(&self) -> Pending<()> {
        self.shared.resign(None)
    }

    /// Hands the lead over to another node, and waits until that node leads.
    ///
    /// As with [`resign`](Self::resign), the work that the application does as the leader stops
    /// before the other node takes over.
    ///
    /// The argument `node` is a name or an address.
    ///
    /// # Errors
    /// `not_leader`, `unknown_node`; `invalid_config` if the other node is not alive, or is not
    /// eligible to lead; `timeout` if the other node did not become the leader within 3 s;
    /// `closed`, `forked`. After a timeout, this node no longer leads either, and a new election
    /// follows.
    pub fn transfer_leadership(&self, node: &str) -> Pending<()> {
        self.with_peers("transfer_leadership", || self.shared.resign(Some(node)))
    }

    /// Waits until this node leads in a term higher than `after_term`, and returns its lease. Pass
    /// 0 for any term, or the last term to wait for the next tenure. Call
    /// [`step_down`](Self::step_down) when the work of a tenure has stopped.
    ///
    /// # Errors
    /// `not_valid`, immediately, if this node can never lead, because it lacks voters or
    /// `fallback` is set; `busy` if 1024 calls are waiting; `closed`, `forked`.
    pub fn elected(&self, after_term: u64) -> Pending<Lease> {
        self.shared.elected(&HoldKey::Lead, after_term)
    }

    /// Does what [`elected`](Self::elected) does, for a binding whose event loop can be stuck.
    ///
    /// # Errors
    /// Also `timeout` if the result was not taken within `work_timeout_millis`. The node has then given up that
    /// tenure, and the binding should call this again.
    #[doc(hidden)]
    pub fn elected_or_late(&self, after_term: u64) -> Pending<Lease> {
        self.shared.elected_or_late(&HoldKey::Lead, after_term, None)
    }

    /// Waits until this node no longer leads in `term`. Completes immediately if it does not lead in
    /// that term now.
    ///
    /// Completes when [`is_leader`](Self::is_leader) turns false, apart from the time that the
    /// system needs to wake the waiting thread, and when the cluster closes. A tenure that was
    /// reported as ended never continues.
    ///
    /// # Errors
    /// `busy` if 1024 calls are waiting; `forked`.
    pub fn deposed(&self, term: u64) -> Pending<()> {
        self.shared.deposed(&HoldKey::Lead, term)
    }

    /// Gives up the lead, as [`resign`](Self::resign) does, but only if this node leads in `term`.
    /// Completes immediately if that tenure has ended or the cluster is closed.
    ///
    /// # Errors
    /// `forked`.
    pub fn step_down(&self, term: u64) -> Pending<()> {
        self.shared.step_down(&HoldKey::Lead, term)
    }
}

impl Shared {
    /// Fails the calls that wait for leadership or a job, if this node can no longer lead.
    pub(crate) fn fail_candidates(&self) {
        if let Err(error) = self.can_lead() {
            self.feed(|_, _| self.holds.lock().fail_candidates(&error));
        }
    }

    /// Fails with `not_valid` if this node can never lead with its configuration.
    pub(crate) fn can_lead(&self) -> Result<()> {
        self.check()?;
        let engine = self.engine.lock();
        let has_voters = engine.election_configuration().is_some();
        if has_voters || engine.has_store() {
            return Ok(());
        }
        let settings = self.settings.read();
        let why = match (settings.fallback, settings.lighthouses.is_empty()) {
            (true, _) => "fallback is set".to_owned(),
            (false, true) => engine.lacks_lighthouses(),
            (false, false) => "none of the lighthouses votes in its datacenter".to_owned(),
        };
        let text = format!("this node can never lead: {why}");
        Err(Error::not_valid(text))
    }
}

/// The tenures of this node, one after the other, as [`Cluster::leadership`] and
/// [`Job::leadership`] return them. Keeps the cluster open.
#[derive(Clone)]
pub struct Leadership {
    cluster: Cluster,
    key: HoldKey,
    after: u64,
}

impl Leadership {
    /// Waits until this node leads in a higher term than that of the last returned tenure. The
    /// future can be dropped at any time: the node keeps the lead of the cluster, and gives back a job
    /// that nobody has received.
    ///
    /// # Errors
    /// Those of [`Cluster::elected`] or [`Job::elected`].
    pub async fn next(&mut self) -> Result<Tenure> {
        let lease = loop {
            match self.cluster.shared.elected_or_late(&self.key, self.after, None).await {
                // This task was polled too late, and the node has given up that tenure. Wait for
                // the next.
                Err(late) if late.code() == ErrorCode::Timeout => {}
                result => break result?,
            }
        };
        Ok(self.begin(lease))
    }

    /// Blocks this thread until the next tenure begins. Returns `None` after the timeout.
    ///
    /// # Errors
    /// Those of [`Cluster::elected`] or [`Job::elected`].
    pub fn next_timeout(&mut self, timeout: Duration) -> Result<Option<Tenure>> {
        let lease =
            self.cluster.shared.elected(&self.key, self.after).wait_for(timeout).transpose()?;
        Ok(lease.map(|lease| self.begin(lease)))
    }

    fn begin(&mut self, lease: Lease) -> Tenure {
        self.after = lease.term;
        Tenure {
            cluster: self.cluster.clone(),
            key: self.key.clone(),
            term: lease.term,
            resigns_on_drop: true,
        }
    }
}

impl fmt::Debug for Leadership {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Leadership").field("after", &self.after).finish_non_exhaustive()
    }
}

/// One period in which this node leads the cluster or a [`Job`]. Keeps the cluster open.
///
/// Dropping a tenure gives up the lead without waiting for the confirmation, unless
/// [`keep`](Self::keep) was called. [`Cluster::leave`] ends the tenure, and waits until it is dropped:
/// drop it before you wait for `leave`.
#[must_use = "dropping it gives up the lead"]
pub struct Tenure {
    cluster: Cluster,
    key: HoldKey,
    term: u64,
    resigns_on_drop: bool,
}

impl Tenure {
    /// Returns the term, a fencing token: it is higher than the terms of all earlier tenures of all
    /// nodes.
    ///
    /// Write the term to the store before you read anything from it, send the term with each write,
    /// and let the store reject writes with a lower term.
    #[must_use]
    pub const fn term(&self) -> u64 {
        self.term
    }

    /// Returns the lease at this instant, or `None` if this tenure has ended.
    #[must_use]
    pub fn lease(&self) -> Option<Lease> {
        self.cluster.shared.lease_in(&self.key, Some(self.term))
    }

    /// Returns whether this node still leads in this tenure. Each call reads the clock.
    #[must_use]
    pub fn is_held(&self) -> bool {
        self.lease().is_some()
    }

    /// Waits until this tenure ends, for any reason.
    ///
    /// # Errors
    /// Those of [`Cluster::deposed`].
    pub fn lost(&self) -> Pending<()> {
        self.cluster.shared.deposed(&self.key, self.term)
    }

    /// Runs `work` until it completes or this tenure ends. In the second case, `work` is dropped at
    /// its current `await`.
    ///
    /// The clock is read each time before `work` is polled, so `work` makes no progress after the
    /// end of the tenure.
    ///
    /// # Errors
    /// `not_leader` if the tenure ended first; `busy` if 1024 calls are waiting; `forked`.
    pub async fn run<T>(&self, work: impl Future<Output = T>) -> Result<T> {
        run_until_lost(self.lost(), || self.is_held(), work).await?.ok_or_else(|| self.error())
    }

    /// Gives up the lead. Completes when a majority of the voters has confirmed it, so that
    /// another node can be elected immediately. For a job, it completes immediately.
    ///
    /// # Errors
    /// Those of [`Cluster::step_down`].
    pub fn resign(mut self) -> Pending<()> {
        self.resigns_on_drop = false;
        self.cluster.shared.give_back(&self.key, self.term, WorkEvent::OneReturned)
    }

    /// Drops this value without giving up the lead. [`Cluster::leave`] does not wait for work that
    /// continues afterwards.
    pub fn keep(mut self) {
        self.resigns_on_drop = false;
        self.cluster.shared.note_work(&self.key, self.term, WorkEvent::OneReturned);
    }

    fn error(&self) -> Error {
        let text = match &self.key {
            HoldKey::Lead => format!("the lead of term {} was lost", self.term),
            key @ (HoldKey::Job(_) | HoldKey::Run(_)) => {
                format!("{key} of term {} was lost", self.term)
            }
        };
        Error::not_leader(text)
    }
}

impl Drop for Tenure {
    fn drop(&mut self) {
        if self.resigns_on_drop {
            // The call has taken effect. Dropping its result only skips the confirmation.
            drop(self.cluster.shared.give_back(&self.key, self.term, WorkEvent::OneReturned));
        }
    }
}

impl fmt::Debug for Tenure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Tenure").field("term", &self.term).finish_non_exhaustive()
    }
}
