//! Jobs of simulated nodes: named leaders.

use seafoam_proto::{Error, ErrorCode, Result};

use super::Cluster;

/// Jobs. The program of a simulated node stops a job as soon as it loses it.
impl Cluster {
    /// Sets whether `node` is a candidate for a job. A node that stops being one gives the job back.
    ///
    /// # Errors
    /// `not_valid` with `fallback`, `invalid_config` for a name that is not accepted, `busy`,
    /// `unknown_node`, `closed`.
    pub fn want_job(&mut self, node: &str, job: &str, wants: bool) -> Result<()> {
        self.command(node, |engine, now| engine.want_job(now, job, wants))
    }

    /// Returns the term in which `node` holds a job now, by its own clock. Returns `None` if it does
    /// not hold the job or is not running.
    ///
    /// # Errors
    /// `unknown_node`.
    pub fn job_term(&self, node: &str, job: &str) -> Result<Option<u64>> {
        let number = self.number(node)?;
        let now = self.world.clock_of(number);
        Ok(self.world.engine(number).and_then(|engine| engine.job_term(now, job)))
    }

    /// Returns the first node that holds a job now, by its own clock.
    #[must_use]
    pub fn job_holder(&self, job: &str) -> Option<&str> {
        self.running().find(|node| matches!(self.job_term(node, job), Ok(Some(_))))
    }

    /// Makes `node` give a job back. It remains a candidate, after all others.
    ///
    /// # Errors
    /// `not_leader` if it does not hold the job, `unknown_node`, `closed`.
    pub fn resign_job(&mut self, node: &str, job: &str) -> Result<()> {
        self.command(node, |engine, now| {
            let refused = || {
                Error::new(ErrorCode::NotLeader, format!("{node} does not hold the job {job:?}"))
            };
            engine.resign_job(now, job, engine.job_term(now, job).ok_or_else(refused)?);
            Ok(())
        })
    }
}
