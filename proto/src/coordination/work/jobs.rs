//! Jobs: named leaders.
//!
//! A job runs under its lock in the store, or under its [lease from the voters](crate::coordination::job_leases). The
//! leader only *nominates* the candidate that requests the lock or the lease. For that purpose, it treats a job as
//! exclusive work with a single key, under a name that no group can have.
//!
//! With a store, a candidate to which no leader responds requests the lock by itself.
//!
//! After a release, any other node can acquire the lock immediately. If other nodes wait for it, the last holder can
//! acquire it only after 1.5 s.

use std::sync::Arc;

use super::assignment::{Ask, KeySet, Offer, token_of};
use super::departures::EndedWork;
use super::handover::name_hash;
use super::job_lock::JobLock;
use super::outputs::WorkOutputs;
use super::permit::PermitRenewal;
use super::wire::WorkResponse;
use crate::api::error::{Error, Result};
use crate::context::Context;
use crate::coordination::arbiter::jobs::{Interest, JobTokens, JobView};
use crate::coordination::job_leases::rules::{Intent, Lessee};
use crate::coordination::tasks::{RunId, TaskIo, Tasks};
use crate::coordination::times::working_part_of;
use crate::limits;
use crate::membership::roles::{check_group_name, is_valid_group_name};
use crate::support::sorted::SortedMap;
use crate::time::Time;
use crate::timers::CoordinationTimer;
use crate::wire::job_leases::JobLeaseRow;

/// First character of the name under which the leader knows a job.
const MARK: char = '#';
/// The only slot of a job.
const JOB_SLOT: u16 = 0;

/// Returns the name of the job, or `None` if this is the name of a group.
pub(crate) fn job_of(name: &str) -> Option<&str> {
    name.strip_prefix(MARK)
}

/// Returns whether a request to the leader can have this name.
pub(super) fn is_valid_work_name(name: &str) -> bool {
    is_valid_group_name(job_of(name).unwrap_or(name))
}

/// A job that the application waits for or holds.
pub(super) struct Job {
    /// Its name, with the [`MARK`].
    pub(super) name: Arc<str>,
    /// It has the job's key while this node is nominated.
    pub(super) permit: PermitRenewal,
    /// The term in which this node holds it, and since when.
    pub(super) tenure: Option<(u64, Time)>,
    /// The term of a lost tenure whose work has not stopped. No other node gets the job meanwhile.
    stopping: Option<u64>,
    /// The lease from the voters, from the nomination until the work has stopped.
    lease: Option<Lessee>,
    /// The version of a lease whose release has not been sent yet.
    released: Option<u64>,
    lock: JobLock,
    /// When a leader has last responded, or else when the application began to wait.
    answered_at: Time,
}

impl Job {
    /// Returns until when the application may work in the present tenure.
    pub(super) fn until(&self) -> Time {
        self.lease.as_ref().map_or_else(|| self.lock.until(), Lessee::held_until)
    }

    /// Returns whether the leader has chosen this node to request the lease or lock.
    fn is_nominated(&self) -> bool {
        !self.permit.worker.keys().is_empty()
    }

    /// Returns whether the application may be working on the job.
    const fn is_working(&self) -> bool {
        self.tenure.is_some() || self.stopping.is_some()
    }

    /// Reports the term and the end of the tenure, or that there is none.
    fn report(&self, out: &mut WorkOutputs) {
        let lease = self.tenure.map(|(term, _)| (term, self.until()));
        out.report_job(job_of(&self.name).unwrap_or_default().into(), lease);
    }

    /// Gives the nomination back, and the lease unless work is running. A tenure needs no nomination to
    /// continue.
    fn end_nomination(&mut self, ctx: &mut Context, now: Time) {
        if self.is_nominated() {
            self.permit.worker.release(0);
            self.permit.hurry(ctx, now);
        }
        self.permit.worker.stopped_all(); // `ask` reports the work that is stopping
        if !self.is_working()
            && let Some(lease) = self.lease.take()
        {
            self.released = Some(lease.version());
            ctx.timers.arm(now, CoordinationTimer::JobLeases);
        }
    }

    /// Ends the tenure. This node keeps the lease or lock until the holds report that the work has stopped.
    fn end_tenure(&mut self, ctx: &mut Context, out: &mut WorkOutputs, now: Time) {
        if let Some((term, _)) = self.tenure.take() {
            self.stopping = Some(term);
            self.report(out);
            self.end_nomination(ctx, now);
            self.permit.hurry(ctx, now);
        }
    }

    /// Lets another node have the job, because no work is running. The timer sends the releases.
    fn release(&mut self, ctx: &mut Context, now: Time) {
        self.stopping = None;
        self.end_nomination(ctx, now);
        self.permit.hurry(ctx, now);
        if self.lock.release() {
            ctx.timers.arm(now, CoordinationTimer::JobLeases);
        }
    }

    /// Returns the release of the lease if it has not been sent yet.
    fn take_release(&mut self) -> Option<JobLeaseRow> {
        let version = self.released.take()?;
        Some(JobLeaseRow { job: name_hash(&self.name), version, intent: Intent::Release })
    }

    /// Ends the tenure, or else the nomination, if it has expired.
    fn expire(&mut self, ctx: &mut Context, out: &mut WorkOutputs, now: Time) {
        if self.tenure.is_some() {
            if now >= self.until() {
                self.end_tenure(ctx, out, now);
            }
        } else if now >= self.permit.worker.until()
            || self.lease.is_some_and(|lease| lease.has_expired(now))
        {
            self.end_nomination(ctx, now);
        }
    }

    /// Ends what has expired, and returns the request for the leader of `term`.
    pub(super) fn ask(
        &mut self,
        ctx: &mut Context,
        out: &mut WorkOutputs,
        now: Time,
        term: Option<u64>,
    ) -> Option<Ask> {
        self.expire(ctx, out, now);
        let mut ask = self.permit.ask(ctx, now, term, Offer { weight: 1, ..Offer::default() })?;
        // The leader must learn of running work, whether or not it has nominated this node.
        if self.tenure.is_some() {
            ask.keys = KeySet::of_slots([JOB_SLOT]);
        } else if self.stopping.is_some() {
            ask.stopping = KeySet::of_slots([JOB_SLOT]);
        }
        Some(ask)
    }

    /// Handles a response of the leader, which can begin, extend or end the nomination.
    pub(super) fn on_answer(
        &mut self,
        ctx: &mut Context,
        out: &mut WorkOutputs,
        now: Time,
        response: &WorkResponse,
    ) {
        self.expire(ctx, out, now);
        let answer = &response.assignment;
        if !self.permit.worker.accepts(now, answer) {
            return;
        }
        let has_changed = self.permit.on_answer(ctx, now, answer, 0).is_some();
        self.answered_at = now;
        for id in response.exited.iter() {
            ctx.note_exit(*id);
        }
        if !self.is_nominated() {
            self.end_nomination(ctx, now);
        } else if has_changed && !self.permit.has_arbiter && !self.is_working() {
            let length = working_part_of(ctx.lease());
            self.lease = Some(Lessee::new(answer.version, answer.sent, length));
        }
        if has_changed {
            ctx.timers.arm(now, CoordinationTimer::JobLeases);
        }
    }

    /// Ends or extends the tenure if its end is no longer `before`.
    fn report_new_end(
        &mut self,
        ctx: &mut Context,
        out: &mut WorkOutputs,
        now: Time,
        before: Time,
    ) {
        self.expire(ctx, out, now);
        if self.tenure.is_some() && self.until() != before {
            self.report(out);
        }
    }

    /// Counts a voter's grant, and begins or extends the tenure by the lease.
    fn on_grant(
        &mut self,
        ctx: &mut Context,
        out: &mut WorkOutputs,
        now: Time,
        count: impl FnOnce(&mut Lessee),
    ) {
        // A late grant must not continue a tenure that has expired.
        self.expire(ctx, out, now);
        let (before, is_working) = (self.until(), self.is_working());
        let Some(lease) = &mut self.lease else { return };
        count(lease);
        if is_working {
            self.report_new_end(ctx, out, now, before);
        } else if now < lease.held_until() {
            self.tenure = Some((token_of(lease.version()), now));
            self.report(out);
        }
    }

    /// Requests or releases the lock, and begins, extends or ends the tenure by it.
    fn update_lock(
        &mut self,
        tasks: &mut Tasks,
        io: &mut TaskIo<'_>,
        out: &mut WorkOutputs,
        view: &JobView,
    ) -> Interest {
        let now = io.now;
        self.expire(io.ctx, out, now);
        if view.is_failing && self.lock.waited(now) > io.ctx.lease() * 2 {
            self.end_nomination(io.ctx, now); // another nominee may be able to write
        }
        if view.outdated_leader.is_some() {
            self.end_tenure(io.ctx, out, now);
        }
        let before = self.until();
        let lacks_leader = view.policy.lacks_peers || now >= self.answered_at + io.ctx.lease();
        // Running work keeps its lock, and a candidate that no leader serves needs no nomination.
        let is_wanted = match self.is_working() {
            true => self.lock.held.is_some(),
            false if view.outdated_leader.is_some() => false,
            false => self.is_nominated() || (lacks_leader && view.tokens.is_some()),
        };
        let least_token = view.tokens.map_or(0, JobTokens::least_lock_token);
        self.lock.update(tasks, io, job_of(&self.name).unwrap_or_default(), is_wanted, least_token);
        if self.is_working() {
            self.report_new_end(io.ctx, out, now, before);
        } else {
            self.begin_under_lock(tasks, io, out, view);
        }
        let is_unserved = lacks_leader || view.outdated_leader.is_some();
        self.lock.interest().max(if is_unserved { Interest::Waiting } else { Interest::None })
    }

    /// Begins a tenure if this node has the lock and a token for it. Without a token, it gives the lock up
    /// and retries later.
    fn begin_under_lock(
        &mut self,
        tasks: &mut Tasks,
        io: &mut TaskIo<'_>,
        out: &mut WorkOutputs,
        view: &JobView,
    ) {
        // The previous holder may have used a higher offset than this node knew. Only a later read rules that out.
        let Some(held) = self.lock.held.filter(|held| held.since <= view.as_of) else { return };
        match view.token(held.token).filter(|_| io.now < self.until()) {
            Some(token) => {
                self.tenure = Some((token, io.now));
                self.report(out);
            }
            None => self.lock.retry_later(tasks, io),
        }
    }
}

/// The jobs of this node.
#[derive(Default)]
pub(crate) struct Jobs {
    /// By the ids of their timers.
    jobs: SortedMap<u64, Job>,
    /// The releases of jobs that this node no longer wants, until the timer of the leases takes them.
    dropped_leases: Vec<JobLeaseRow>,
    /// The calls for the locks of those jobs, until `update_locks` ends them.
    dropped_locks: Vec<RunId>,
}

impl Jobs {
    pub(super) fn iter(&self) -> impl Iterator<Item = &Job> {
        self.jobs.values()
    }

    pub(super) fn iter_mut(&mut self) -> impl Iterator<Item = &mut Job> {
        self.jobs.values_mut()
    }

    pub(super) fn by_timer(&mut self, id: u64) -> Option<&mut Job> {
        self.jobs.get_mut(&id)
    }

    fn job_id(&self, name: &str) -> Option<u64> {
        self.jobs.iter().find(|(_, job)| job_of(&job.name) == Some(name)).map(|(id, _)| *id)
    }

    /// Makes this node a candidate for a job, unless it is one.
    pub(super) fn want(
        &mut self,
        ctx: &mut Context,
        now: Time,
        departures: &mut EndedWork,
        name: &str,
    ) -> Result<()> {
        check_job_name(name)?;
        if self.job_id(name).is_some() {
            return Ok(());
        }
        if self.jobs.len() >= limits::JOBS {
            let most = limits::JOBS;
            let text = format!("this node waits for {most} jobs or holds them, which is the limit");
            return Err(Error::busy(text));
        }
        let (id, name) = (ctx.next_token(), Arc::<str>::from(format!("{MARK}{name}")));
        let permit = departures.resume(ctx, now, &name, id);
        let job = Job {
            name,
            permit,
            tenure: None,
            stopping: None,
            lease: None,
            released: None,
            lock: JobLock::default(),
            answered_at: now,
        };
        self.jobs.insert(id, job);
        ctx.timers.arm(now, CoordinationTimer::JobLeases);
        Ok(())
    }

    /// Ends the candidacy for the job with this name, or for all jobs, and gives back what this node holds.
    pub(super) fn withdraw(
        &mut self,
        ctx: &mut Context,
        out: &mut WorkOutputs,
        now: Time,
        departures: &mut EndedWork,
        name: Option<&str>,
    ) {
        let jobs = self.jobs.iter().filter(|(_, job)| name.is_none() || job_of(&job.name) == name);
        let ids: Vec<_> = jobs.map(|(id, _)| *id).collect();
        for id in ids {
            let Some(mut job) = self.jobs.remove(&id) else { continue };
            job.end_tenure(ctx, out, now);
            job.release(ctx, now);
            self.dropped_leases.extend(job.take_release());
            self.dropped_locks.extend(job.lock.released);
            departures.add(ctx, now, job.name, job.permit, None);
        }
    }

    /// Gives a job back if this node holds it in this term, or has lost that tenure. The node remains a
    /// candidate.
    pub(crate) fn resign(
        &mut self,
        ctx: &mut Context,
        out: &mut WorkOutputs,
        now: Time,
        name: &str,
        term: u64,
    ) {
        let Some(job) = self.job_id(name).and_then(|id| self.jobs.get_mut(&id)) else { return };
        if job.tenure.is_some_and(|(held, _)| held == term) {
            job.end_tenure(ctx, out, now);
        }
        if job.stopping == Some(term) {
            job.release(ctx, now);
        }
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.jobs.is_empty()
    }

    /// Returns the request for each lease with the present end of that lease, and the new releases. A lease
    /// is requested even after it has expired, for as long as the work has not stopped.
    pub(crate) fn leases(
        &mut self,
        ctx: &mut Context,
        out: &mut WorkOutputs,
        now: Time,
    ) -> (Vec<(JobLeaseRow, Time)>, Vec<JobLeaseRow>) {
        let (mut leases, mut releases) = (Vec::new(), std::mem::take(&mut self.dropped_leases));
        for job in self.jobs.values_mut() {
            job.expire(ctx, out, now);
            releases.extend(job.take_release());
            leases.extend(job.lease.map(|lease| {
                let (version, intent) = (lease.version(), lease.intent());
                (JobLeaseRow { job: name_hash(&job.name), version, intent }, lease.held_until())
            }));
        }
        (leases, releases)
    }

    /// Updates the locks of all jobs, and arms the timer. Returns what the jobs need from the record `leader`.
    pub(crate) fn update_locks(
        &mut self,
        tasks: &mut Tasks,
        io: &mut TaskIo<'_>,
        out: &mut WorkOutputs,
        view: &JobView,
    ) -> Interest {
        self.dropped_locks.drain(..).for_each(|id| tasks.remove(io, id));
        let mut interest = Interest::None;
        let next_check = io.now + io.ctx.lease() / 10;
        for job in self.jobs.values_mut() {
            interest = interest.max(job.update_lock(tasks, io, out, view));
            let end = if job.tenure.is_some() { job.until() } else { Time::NEVER };
            io.ctx.timers.arm_by(end.min(next_check), CoordinationTimer::JobLeases);
        }
        interest
    }

    /// Gives back the nominations whose tenure has not begun.
    pub(crate) fn decline_nominations(&mut self, ctx: &mut Context, now: Time) {
        for job in self.jobs.values_mut().filter(|job| job.tenure.is_none()) {
            job.end_nomination(ctx, now);
        }
    }

    /// Counts a voter's grant for the lease that `row` names.
    pub(crate) fn on_grant(
        &mut self,
        ctx: &mut Context,
        out: &mut WorkOutputs,
        now: Time,
        row: JobLeaseRow,
        count: impl FnOnce(&mut Lessee),
    ) {
        let is_named = |job: &&mut Job| {
            job.lease.is_some_and(|lease| lease.version() == row.version)
                && name_hash(&job.name) == row.job
        };
        if let Some(job) = self.jobs.values_mut().find(is_named) {
            job.on_grant(ctx, out, now, count);
        }
    }
}

/// Checks the name of a job.
///
/// # Errors
/// `invalid_config` for a name that is not accepted.
pub fn check_job_name(name: &str) -> Result<()> {
    check_group_name("job name", name)
}
