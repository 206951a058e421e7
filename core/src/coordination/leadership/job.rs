//! Jobs: named leaders, of which a cluster can have several.

use std::fmt;
use std::sync::Arc;

use seafoam_proto::unstable::HoldKey;

use super::{Leadership, LeadershipHandle};
use crate::cluster::Cluster;
use crate::coordination::usage::Feature;
use crate::shared::pending::Pending;
use crate::{Lease, Result};

impl Cluster {
    /// Returns a job: a named leadership, independent of all others.
    ///
    /// The name has 1 to 64 characters, which can be letters, digits and `._:/@-`. At most one node
    /// leads each job. This call alone does not make the node a candidate: a node can get a job
    /// only while its application waits to lead that job.
    ///
    /// # Errors
    /// `invalid_config` for a name that is not accepted; `closed`, `forked`.
    pub fn job(&self, name: &str) -> Result<Job> {
        self.shared.check()?;
        seafoam_proto::check_job_name(name)?;
        Ok(Job { cluster: self.clone(), name: name.into() })
    }
}

/// A named leadership, as [`Cluster::job`] returns it. Keeps the cluster open.
///
/// The leader of the cluster assigns each job to one of the nodes whose applications wait for it. That
/// node keeps the job while its lease is renewed, even if the cluster elects another leader. The
/// terms of one job rise from tenure to tenure. They are not comparable with those of other jobs.
///
/// All values with the same name, of one cluster, refer to the same job and share its tenures.
///
/// ```no_run
/// # async fn example(cluster: seafoam::Cluster) -> Result<(), seafoam::Error> {
/// let mut leadership = cluster.job("mailer")?.leadership();
/// loop {
///     let tenure = leadership.next().await?; // waits until this node has the job
///     let work = async { /* send the mails, and `tenure.term()` with each write */ };
///     if let Err(lost) = tenure.run(work).await {
///         eprintln!("{lost}");
///     }
/// }
/// # }
/// ```
#[derive(Clone)]
pub struct Job {
    cluster: Cluster,
    name: Arc<str>,
}

impl Job {
    /// Returns the name of the job.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns this node's tenures of the job, one by one.
    ///
    /// A tenure is one period in which this node leads the job. The node competes for the job while
    /// the application waits for a tenure. Another node can take over the job as soon as the tenure
    /// ends, so the work must have stopped by then. The terms (fencing tokens) of different jobs
    /// are not comparable. In all other respects, the call works like [`Cluster::leadership`].
    #[must_use]
    pub fn leadership(&self) -> Leadership {
        Leadership { cluster: self.cluster.clone(), key: self.key(), after: 0 }
    }

    /// Calls `elected` when this node gets the job, and `lost` with the term when that tenure ends,
    /// as [`Cluster::on_leadership`] does.
    ///
    /// Removing the callbacks does not end a tenure. Call [`step_down`](Self::step_down) when the
    /// work has stopped.
    ///
    /// # Errors
    /// Those of [`Cluster::on_leadership`].
    pub fn on_leadership(
        &self,
        elected: impl FnMut(&Lease) + Send + 'static,
        lost: impl FnMut(u64) + Send + 'static,
    ) -> Result<LeadershipHandle> {
        let shared = &self.cluster.shared;
        shared.can_lead()?;
        shared.begin_use(Feature::Job)?;
        shared.leadership_callbacks.add(shared, self.key(), Box::new(elected), Box::new(lost))
    }

    /// Returns whether this node leads the job at this instant.
    ///
    /// Each call compares the job's lease with the clock. The result is false if the cluster is not
    /// running.
    #[must_use]
    pub fn is_leader(&self) -> bool {
        self.cluster.shared.lease(&self.key()).is_some()
    }

    /// Returns the term and the remaining time of this node's hold on the job.
    ///
    /// The term is the job's fencing token. Its quality is always given as `clock_floor`, the
    /// weaker of the two, but the terms of a job are as reliable as those of the cluster's leaders.
    ///
    /// Returns `None` if this node does not lead the job.
    ///
    /// # Errors
    /// `closed`, `forked`.
    pub fn lease(&self) -> Result<Option<Lease>> {
        let lease = self.cluster.shared.lease(&self.key());
        self.cluster.shared.check().map(|()| lease)
    }

    /// Waits until this node leads the job in a term higher than `after_term`, and returns its
    /// permit. Pass 0 for any term, or the last term to wait for the next tenure.
    ///
    /// The node asks for the job until the result is taken or dropped. After it was taken, the node
    /// keeps the job until [`step_down`](Self::step_down). If it is dropped instead, the node gives
    /// the job back.
    ///
    /// # Errors
    /// `not_valid`, immediately, if the cluster can never elect a leader; `invalid_config` if
    /// `cluster_name` is required; `busy` if this node waits for or holds too many jobs, or if 1024
    /// calls wait for this one; `closed`, `forked`.
    pub fn elected(&self, after_term: u64) -> Pending<Lease> {
        self.cluster.shared.elected(&self.key(), after_term)
    }

    /// Does for the job what [`Cluster::elected_or_late`] does for the lead.
    #[doc(hidden)]
    pub fn elected_or_late(&self, after_term: u64) -> Pending<Lease> {
        self.cluster.shared.elected_or_late(&self.key(), after_term, None)
    }

    /// Waits until this node no longer leads the job in `term`. Completes immediately if it does not
    /// lead in that term now. A tenure that was reported as ended never continues.
    ///
    /// # Errors
    /// `busy` if 1024 calls wait for this job; `forked`.
    pub fn deposed(&self, term: u64) -> Pending<()> {
        self.cluster.shared.deposed(&self.key(), term)
    }

    /// Gives the job back if this node leads it in `term`, or has just lost that tenure. Call it
    /// when the work has stopped: another node can begin immediately. Completes immediately.
    ///
    /// # Errors
    /// `forked`.
    pub fn step_down(&self, term: u64) -> Pending<()> {
        self.cluster.shared.step_down(&self.key(), term)
    }

    fn key(&self) -> HoldKey {
        HoldKey::Job(Arc::clone(&self.name))
    }
}

impl fmt::Debug for Job {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Job").field("name", &self.name).finish_non_exhaustive()
    }
}
