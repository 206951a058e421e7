//! The report on the work of the cluster.

use std::time::Duration;

use crate::api::error::Result;
use crate::api::work::WorkReport;
use crate::coordination::work_report::{Survey, WorkGauges, WorkQuery};
use crate::engine::Engine;
use crate::membership::members::SELF;
use crate::support::paged::PagedMap;
use crate::time::Time;

impl Engine {
    /// Asks the members who works on which keys and jobs. [`Notice::WorkReport`](crate::Notice::WorkReport) with this
    /// `ticket` reports the result within `timeout`.
    ///
    /// # Errors
    /// `invalid_config` for a name that no group or job can have; `busy` if too many surveys wait
    /// for members.
    pub fn survey_work(
        &mut self,
        now: Time,
        ticket: u64,
        query: WorkQuery,
        timeout: Duration,
    ) -> Result<()> {
        self.coordination.survey_work(&mut self.membership, now, ticket, query, timeout)
    }

    /// Returns the report that a survey would give if all of these engines responded at once, each at
    /// the time of its own clock. For simulators.
    #[must_use]
    pub fn work_of(engines: &[(&Self, Time)], query: WorkQuery) -> WorkReport {
        let as_peer = |engine: &Self| engine.coordination.survey_peer(&engine.membership.ctx, SELF);
        let peers: Vec<_> = engines.iter().filter_map(|(engine, _)| as_peer(engine)).collect();
        let by_name: PagedMap<_, _> =
            peers.iter().map(|peer| peer.name.clone()).zip(engines).collect();
        let mut survey = Survey::new(query, Time::ZERO, Duration::ZERO, None, peers);
        while let Some(request) = survey.next_request(Time::ZERO, 0) {
            let answer = |(engine, now): &&(&Self, Time)| {
                engine.coordination.work_answer(*now, &request.question)
            };
            // A response without capacity makes its member count as unanswered.
            survey.on_answer(0, by_name.get(&request.member).map(answer).as_deref()).ok();
        }
        survey.finish().unwrap_or_default()
    }

    /// Returns the numbers about work that this node has without asking others.
    #[must_use]
    pub fn work_gauges(&self, now: Time) -> WorkGauges {
        self.coordination.work_gauges(&self.membership.ctx, now)
    }

    /// Returns the term in which this node holds a job at this moment, or `None` if it does not.
    #[must_use]
    pub fn job_term(&self, now: Time, job: &str) -> Option<u64> {
        self.coordination.work.job_term(now, job)
    }
}
