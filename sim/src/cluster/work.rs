//! The report on the work of a simulated cluster.

use std::time::Duration;

use seafoam_proto::{Engine, Result, WorkGauges, WorkQuery, WorkReport};

use super::Cluster;
use super::calls::Ticket;

/// Who works on which keys and jobs.
impl Cluster {
    /// Returns the work of all running nodes at this instant, with every key. `name` selects one
    /// group or job.
    ///
    /// The call reads the state of the nodes directly: it takes no time, sends nothing, and also
    /// sees nodes that are paused or cut off.
    #[must_use]
    pub fn work_report(&self, name: Option<&str>) -> WorkReport {
        let query = WorkQuery { name: name.map(Into::into), limit: usize::MAX };
        let with_clock = |node| Some((self.world.engine(node)?, self.world.clock_of(node)));
        let engines: Vec<_> = self.world.running().filter_map(with_clock).collect();
        Engine::work_of(&engines, query)
    }

    /// Returns the numbers about work that the admin endpoint of `node` would give to Prometheus.
    ///
    /// # Errors
    /// `unknown_node`, `closed`.
    pub fn work_gauges(&self, node: &str) -> Result<WorkGauges> {
        Ok(self.engine(node)?.work_gauges(self.world.clock_of(self.runs(node)?)))
    }

    /// Makes `node` ask the other members for their work, as `seafoam work` does.
    /// [`surveyed_work`](Self::surveyed_work) returns the result within `timeout`.
    ///
    /// # Errors
    /// `invalid_config` for a name that no group or job can have, `busy`, `unknown_node`, `closed`.
    pub fn survey_work(
        &mut self,
        node: &str,
        query: WorkQuery,
        timeout: Duration,
    ) -> Result<Ticket> {
        self.ask(node, |engine, now, ticket| engine.survey_work(now, ticket, query, timeout))
    }

    /// Returns the result of [`survey_work`](Self::survey_work), or `None` while it is in progress.
    #[must_use]
    pub fn surveyed_work(&self, ticket: Ticket) -> Option<&WorkReport> {
        self.tickets.report(ticket)
    }
}
