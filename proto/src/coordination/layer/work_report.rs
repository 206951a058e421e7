//! The report on the work of the cluster: the calls of the application, the exchanges of its
//! surveys, and the leader's watch.

use std::sync::Arc;
use std::time::Duration;

use super::Coordination;
use crate::api::error::{Error, Result};
use crate::context::Context;
use crate::coordination::work_report::{
    Coverage, Survey, SurveyedMember, WorkGauges, WorkQuery, WorkSubject,
};
use crate::ids::Ticket;
use crate::limits;
use crate::membership::Membership;
use crate::membership::members::{MemberId, SELF};
use crate::membership::roles::check_group_name;
use crate::output::{Notice, StreamFailure};
use crate::support::paged::PagedMap;
use crate::time::Time;
use crate::wire::Message;
use crate::wire::report::{Fact, Question, encode_answer, from_stream, to_stream};
use crate::wire::roles::ROLES_REQUEST;
use crate::wire::voter_change::VoterChange;

/// Timeout of the surveys that the leader begins by itself.
const WATCH_TIMEOUT: Duration = Duration::from_secs(5);

impl Coordination {
    /// Asks the members who works on which keys and jobs.
    pub(crate) fn survey_work(
        &mut self,
        membership: &mut Membership,
        now: Time,
        ticket: u64,
        query: WorkQuery,
        timeout: Duration,
    ) -> Result<()> {
        if let Some(name) = &query.name {
            check_group_name("name", name)?;
        }
        let callers = self.work_reports.surveys.iter().filter(|(ticket, _)| ticket.is_some());
        if callers.count() >= limits::WORK_SURVEYS {
            let most = limits::WORK_SURVEYS;
            let text = format!("{most} surveys of the work wait for members, which is the limit");
            return Err(Error::busy(text));
        }
        self.begin_work_survey(
            membership,
            now,
            Some(Ticket(ticket)),
            query,
            timeout.min(limits::WAIT),
        );
        Ok(())
    }

    /// Returns the numbers about work that this node has without asking others.
    pub(crate) fn work_gauges(&self, ctx: &Context, now: Time) -> WorkGauges {
        let mut gauges = self.work.own_gauges(now);
        let coverages = self.assigns_work(now).then(|| self.coverages(ctx, now));
        for (subject, coverage) in coverages.unwrap_or_default() {
            let idle_keys = self.work_reports.watch.idle_count(&subject);
            match subject {
                WorkSubject::Job(name) => gauges.jobs_idle.push((name, coverage.idle_slots)),
                WorkSubject::Group(name) => {
                    gauges.slots_idle.push((Arc::clone(&name), coverage.idle_slots));
                    gauges.keys_idle.push((name, idle_keys));
                }
            }
        }
        gauges
    }

    fn assigns_work(&self, now: Time) -> bool {
        self.work_tenure(now).is_some()
    }

    /// Returns what the leader's table shows, and the jobs that it has lost with their last workers.
    fn coverages(&self, ctx: &Context, now: Time) -> PagedMap<WorkSubject, Coverage> {
        let mut coverages: PagedMap<_, _> = self.work.coverages(ctx, now).into_iter().collect();
        for job in self.work_reports.orphans.names() {
            let idle = Coverage { idle_slots: 1, may_be_idle: true };
            coverages.get_or_insert_with(WorkSubject::Job(Arc::clone(job)), || idle);
        }
        coverages
    }

    pub(crate) fn survey_peer(&self, ctx: &Context, id: MemberId) -> Option<SurveyedMember> {
        let name = Arc::clone(&ctx.members.get(id)?.identity.name);
        Some(SurveyedMember { name, roles: ctx.roles_of(id) })
    }

    /// Starts a survey of all healthy members. `ticket` is `None` for a survey of the leader's own watch.
    fn begin_work_survey(
        &mut self,
        membership: &mut Membership,
        now: Time,
        ticket: Option<Ticket>,
        query: WorkQuery,
        timeout: Duration,
    ) {
        let members = &membership.ctx.members;
        let ids = std::iter::once(SELF).chain(members.healthy_others().map(|(id, _)| id));
        let peers: Vec<_> = ids.filter_map(|id| self.survey_peer(&membership.ctx, id)).collect();
        let leader = self.work_leader(&membership.ctx).and_then(|(id, _)| members.get(id));
        let leader = leader.filter(|member| member.is_healthy());
        let leader = leader.map(|member| Arc::clone(&member.identity.name));
        self.advance_work_survey(
            membership,
            now,
            ticket,
            Survey::new(query, now, timeout, leader, peers),
        );
    }

    /// Sends the questions that a survey has, and then keeps the survey or delivers its report.
    fn advance_work_survey(
        &mut self,
        membership: &mut Membership,
        now: Time,
        ticket: Option<Ticket>,
        mut survey: Survey,
    ) {
        loop {
            let ctx = &mut membership.ctx;
            let token = ctx.next_token();
            let Some(request) = survey.next_request(now, token) else { break };
            let id = ctx.members.by_name(&request.member);
            if let Some(member) = id.filter(|id| *id != SELF).and_then(|id| ctx.members.get(id)) {
                let message = Message::ReportAsk { from: ctx.short_id(), to: member.short_id };
                ctx.start_exchange(
                    member.address(),
                    token,
                    &message,
                    &request.question.encode(),
                    request.within,
                );
            } else {
                // The member is this node, or is no longer in the table.
                let answer = id.map(|_| self.work_answer(now, &request.question));
                survey
                    .on_answer(token, answer.as_deref())
                    .unwrap_or_else(|error| membership.count_refused(error));
            }
        }
        match (survey.finish(), ticket) {
            (None, _) => self.work_reports.surveys.push((ticket, survey)),
            (Some(report), None) => {
                self.work_reports.watch.on_report(&mut membership.ctx, now, &report);
            }
            (Some(report), Some(ticket)) => {
                let notice = Notice::WorkReport { ticket: ticket.0, report: Box::new(report) };
                membership.ctx.notices.push_back(notice);
            }
        }
    }

    /// Handles the end of a TCP exchange. Returns false if it began with no `REPORT_ASK`.
    pub(crate) fn on_work_report_stream(
        &mut self,
        membership: &mut Membership,
        now: Time,
        token: u64,
        answer: &Result<Vec<u8>, StreamFailure>,
    ) -> bool {
        let inquiry = &mut self.work_reports.failures.inquiry;
        if inquiry.has_sent(token) {
            let payload = membership.read_report(answer);
            inquiry
                .on_failure_response(now, token, payload.as_deref())
                .unwrap_or_else(|error| membership.count_refused(error));
            return true;
        }
        let surveys = &mut self.work_reports.surveys;
        let Some(place) = surveys.iter().position(|(_, survey)| survey.awaits(token)) else {
            return self.on_voter_change_stream(&mut membership.ctx, token, answer);
        };
        let (ticket, mut survey) = surveys.remove(place);
        let payload = membership.read_report(answer);
        survey
            .on_answer(token, payload.as_deref())
            .unwrap_or_else(|error| membership.count_refused(error));
        self.advance_work_survey(membership, now, ticket, survey);
        true
    }

    /// Responds to the question of a member. Returns `None` to close the stream without a response.
    pub(crate) fn serve_work_report(
        &mut self,
        membership: &mut Membership,
        now: Time,
        request: &[u8],
    ) -> Option<Vec<u8>> {
        let read = from_stream(membership.ctx.cluster_tag, request);
        let (message, payload) = read.map_err(|error| membership.count_refused(error)).ok()?;
        let Message::ReportAsk { from, to } = message else { return None };
        let is_from_member = membership.ctx.members.by_short_id(from).is_some();
        if !is_from_member || to != membership.ctx.short_id() {
            return None;
        }
        let answer = if VoterChange::is_one(&payload) {
            self.serve_voter_change(membership, now, &payload)
        } else if payload == [ROLES_REQUEST] {
            Ok(membership.ctx.own_role_record())
        } else {
            Question::decode(&payload).map(|question| self.work_answer(now, &question))
        };
        let answer = answer.map_err(|error| membership.count_refused(error)).ok()?;
        Some(to_stream(membership.ctx.cluster_tag, &Message::ReportTell { from: to }, &answer))
    }

    /// Returns the encoded facts with which this node responds to a survey.
    pub(crate) fn work_answer(&self, now: Time, question: &Question) -> Vec<u8> {
        match question {
            Question::Work { name, after, known } => {
                let is_wanted = |subject: &str| {
                    subject > &**after && name.as_deref().is_none_or(|name| name == subject)
                };
                let mut facts = self.work.own_facts(now, &is_wanted, known);
                if self.assigns_work(now) {
                    // The leader's table comes second, and so replaces these facts in the report.
                    let orphans = self.work_reports.orphans.facts(now);
                    facts.extend(orphans.filter(|(job, _)| is_wanted(job)));
                    facts.extend(self.work.leader_facts(now, &is_wanted));
                    // This fact has no subject, so it belongs on the first page.
                    facts.extend(after.is_empty().then(|| (Arc::default(), Fact::Leads)));
                }
                facts.sort_by(|one, other| one.0.cmp(&other.0));
                encode_answer(facts)
            }
            Question::Jobs => {
                let mut facts: Vec<_> = self.work.own_job_facts(now).collect();
                facts.extend(self.work_reports.failures.records.failure_facts(now));
                if self.assigns_work(now) {
                    let assigned = self.work.leader_facts(now, &|_| true).into_iter();
                    facts.extend(assigned.filter(|(_, fact)| matches!(fact, Fact::Candidates(_))));
                }
                facts.sort_by(|one, other| one.0.cmp(&other.0));
                encode_answer(facts)
            }
            Question::Keys { group, hashes } => {
                let keys = self.work.keys_with_hashes(now, group, hashes).into_iter();
                encode_answer(keys.map(|key| (Arc::clone(group), Fact::Key(key))))
            }
        }
    }

    /// Forgets old failures, and looks for keys and jobs that stay without a worker if this node leads.
    pub(super) fn watch_work(&mut self, membership: &mut Membership, now: Time) {
        self.work_reports.failures.update_mark(membership, now);
        if !self.assigns_work(now) {
            self.work_reports.orphans.clear();
            self.work_reports.watch.stop();
            return;
        }
        if !self.work_reports.watch.is_due(now) {
            return;
        }
        let ctx = &mut membership.ctx;
        self.work_reports.orphans.update(ctx, now, self.work.last_candidates(now));
        let subjects = self.coverages(ctx, now);
        // The watch runs one survey at a time.
        let may_survey = self.work_reports.surveys.iter().all(|(ticket, _)| ticket.is_some());
        if let Some(query) = self.work_reports.watch.check_coverage(ctx, now, &subjects, may_survey)
        {
            self.begin_work_survey(membership, now, None, query, WATCH_TIMEOUT);
        }
    }
}
