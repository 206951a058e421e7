//! Jobs: named leaders. A job is exclusive work with a single key, under a name that no group can have.
//!
//! The holder of a job keeps it. A free job goes to the candidate whose host, and then whose
//! process, holds the fewest jobs; the last holder comes last.
//!
//! With an arbiter, the job's lock in the store can decide, and the leader then only nominates the node that requests
//! it. A candidate to which no leader responds requests the lock by itself.

use std::sync::Arc;

use super::assignment::{Ask, KeySet, Offer, TOKENS_PER_TERM, token_of};
use super::departures::EndedWork;
use super::handover::name_hash;
use super::job_lock::JobLock;
use super::outputs::WorkOutputs;
use super::permit::PermitRenewal;
use super::wire::WorkResponse;
use crate::api::error::{Error, Result};
use crate::context::Context;
use crate::coordination::arbiter::jobs::{Interest, JobView, TokenSource};
use crate::coordination::job_leases::rules::{Intent, Lessee};
use crate::coordination::tasks::{RunId, TaskIo, Tasks};
use crate::coordination::times::working_part_of;
use crate::limits;
use crate::membership::roles::is_valid_group_name;
use crate::support::sorted::SortedMap;
use crate::time::Time;
use crate::timers::CoordinationTimer;
use crate::wire::job_leases::JobLeaseRow;

/// First character of the name under which the leader knows a job.
const MARK: char = '#';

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
    pub(super) permit: PermitRenewal,
    /// The term in which this node holds it, and since when.
    pub(super) tenure: Option<(u64, Time)>,
    /// The term of a lost tenure whose work has not stopped. No other node gets the job meanwhile.
    stopping: Option<u64>,
    /// The lease from the voters, from the nomination until the work has stopped.
    lease: Option<Lessee>,
    /// The version of a lease whose release has not been sent yet.
    released: Option<u64>,
    /// End of the last permit of this tenure that needed no lease.
    unleased_until: Time,
    lock: JobLock,
    /// Until when the lock counts without a permit.
    cleared_until: Time,
    /// Whether the last permit counts only with the lock.
    needs_lock: bool,
    /// When a leader has last responded, or else when the application began to wait.
    answered_at: Time,
}

impl Job {
    /// Returns until when the application may work in the present tenure.
    pub(super) fn until(&self) -> Time {
        let leased = self.lease.as_ref().map_or(Time::ZERO, Lessee::held_until);
        let permitted = if self.has_key() { self.permit.worker.until() } else { Time::ZERO };
        // The lock counts together with a permit, or alone while the arbiter's record allows that.
        let locked = self.lock.until().min(permitted.max(self.cleared_until));
        // A permit counts together with a lease from the voters, unless the leader required none.
        let by_permit = permitted.min(leased.max(self.unleased_until));
        by_permit.max(locked)
    }

    /// Returns whether the leader has chosen this node.
    fn has_key(&self) -> bool {
        !self.permit.worker.keys().is_empty()
    }

    /// Ends the permit, and the tenure unless the lock suffices.
    fn end_permit(&mut self, ctx: &mut Context, out: &mut WorkOutputs, now: Time) {
        let is_locked = now < self.lock.until().min(self.cleared_until);
        // With an arbiter, a tenure can continue under its lock alone. A candidate there keeps its request
        // for the lock, which `end_tenure` would withdraw.
        if !self.permit.has_arbiter || (self.tenure.is_some() && !is_locked) {
            return self.end_tenure(ctx, out, now);
        }
        self.unleased_until = Time::ZERO;
        let had_key = !self.permit.worker.release(0).removed.is_empty();
        if had_key {
            self.permit.hurry(ctx, now);
        }
        // The job is reported as stopping, and so kept from other nodes, only while a lost tenure's work may
        // run.
        if self.stopping.is_none() {
            self.permit.worker.stopped_all();
        }
    }

    /// Reports the term and the end of the tenure, or that there is none.
    fn report(&self, out: &mut WorkOutputs) {
        let lease = self.tenure.map(|(term, _)| (term, self.until()));
        out.report_job(job_of(&self.name).unwrap_or_default().into(), lease);
    }

    /// Ends the tenure or the nomination. The job stays with this node until the holds report that its work has stopped.
    fn end_tenure(&mut self, ctx: &mut Context, out: &mut WorkOutputs, now: Time) {
        let had_key = !self.permit.worker.release(0).removed.is_empty();
        self.unleased_until = Time::ZERO;
        if let Some((term, _)) = self.tenure.take() {
            self.stopping = Some(term);
            // A tenure under the lock alone has no key to give back. Without this report, a leader that returns
            // to plain permits would not wait for its work.
            self.permit.worker.stop(KeySet::of_slots(0..1), 0);
            self.report(out);
            self.permit.hurry(ctx, now);
        } else if had_key {
            self.permit.hurry(ctx, now);
        }
        // While the work is stopping, the permit and the lease keep other nodes from the job.
        if self.stopping.is_none() {
            self.permit.worker.stopped_all();
            self.release_lease(ctx, now);
        }
    }

    /// Lets the leader give the job to another node, because the work has stopped.
    fn confirm_stop(&mut self, ctx: &mut Context, now: Time) {
        if self.stopping.take().is_some() {
            self.permit.worker.stopped_all();
            self.permit.hurry(ctx, now);
            self.release_lease(ctx, now);
        }
    }

    /// Gives up the lock and the lease from the voters. The timer sends the releases.
    fn release_lease(&mut self, ctx: &mut Context, now: Time) {
        if self.lock.release() {
            ctx.timers.arm(now, CoordinationTimer::JobLeases);
        }
        if let Some(lease) = self.lease.take() {
            self.released = Some(lease.version());
            ctx.timers.arm(now, CoordinationTimer::JobLeases);
        }
    }

    /// Returns the release of the lease if it has not been sent yet.
    fn take_release(&mut self) -> Option<JobLeaseRow> {
        let version = self.released.take()?;
        Some(JobLeaseRow { job: name_hash(&self.name), version, intent: Intent::Release })
    }

    /// Ends the tenure, the nomination or the permit if it has expired.
    fn expire(&mut self, ctx: &mut Context, out: &mut WorkOutputs, now: Time) {
        let has_expired = match self.tenure {
            Some(_) => now >= self.until(),
            None => self.lease.is_some_and(|lease| lease.has_expired(now)),
        };
        if has_expired {
            self.end_tenure(ctx, out, now);
        } else if now >= self.permit.worker.until() {
            self.end_permit(ctx, out, now);
        }
    }

    /// Ends a tenure whose permit has expired, and returns the request for the leader of `term`.
    pub(super) fn ask(
        &mut self,
        ctx: &mut Context,
        out: &mut WorkOutputs,
        now: Time,
        term: Option<u64>,
    ) -> Option<Ask> {
        self.expire(ctx, out, now);
        self.permit.ask(ctx, now, term, Offer { weight: 1, ..Offer::default() })
    }

    /// Handles a response of the leader. It can begin, extend or end the tenure, or nominate this node for a
    /// lease or a lock.
    pub(super) fn on_answer(
        &mut self,
        ctx: &mut Context,
        out: &mut WorkOutputs,
        now: Time,
        response: &WorkResponse,
    ) {
        self.expire(ctx, out, now);
        let (before, answer) = (self.until(), &response.assignment);
        if !self.permit.worker.accepts(now, answer) {
            return;
        }
        // Whether an earlier response has nominated this node: for a lease under this version, or for the
        // lock.
        let is_nominated = self.lease.is_some_and(|lease| lease.version() == answer.version)
            || (self.needs_lock && self.has_key());
        self.permit.on_answer(ctx, now, answer, 0);
        self.answered_at = now;
        self.needs_lock = self.permit.has_arbiter && response.needs_lease;
        for id in response.exited.iter() {
            ctx.note_exit(*id);
        }
        // A leader without job leases mistakes this node's nomination for a tenure, and sends a plain
        // permit. Another node may hold the lease or the lock, so that permit must not count.
        let is_mistaken = is_nominated && self.tenure.is_none() && !response.needs_lease;
        if is_mistaken {
            self.end_tenure(ctx, out, now);
        } else if !self.has_key() {
            self.end_permit(ctx, out, now);
        } else if !response.needs_lease {
            // The permit counts by itself, so neither a lease nor a lock is needed any more.
            self.unleased_until = self.permit.worker.until();
            self.release_lease(ctx, now);
        } else if self.needs_lock {
            ctx.timers.arm(now, CoordinationTimer::JobLeases);
        } else if !is_nominated {
            // A new nomination. A repeated one keeps its lease and the grants that it has collected.
            let length = working_part_of(ctx.lease());
            self.lease = Some(Lessee::new(answer.version, answer.sent, length));
            ctx.timers.arm(now, CoordinationTimer::JobLeases);
        }
        self.begin_or_extend(out, now, before);
    }

    /// Reports the tenure if it begins, or if its end is no longer `before`.
    fn begin_or_extend(&mut self, out: &mut WorkOutputs, now: Time, before: Time) {
        // A tenure under a lock begins in `update_lock`.
        let may_work = now < self.until() && (self.tenure.is_some() || self.lock.held.is_none());
        if may_work && (self.tenure.is_none() || self.until() != before) {
            self.tenure.get_or_insert((token_of(self.permit.worker.version()), now));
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
            self.end_permit(io.ctx, out, now); // another nominee may be able to write
        }
        let before = self.until();
        self.cleared_until = view.clearance.until();
        let is_alone = view.policy.lacks_peers || now >= self.answered_at + io.ctx.lease();
        let is_cleared = now < self.cleared_until && matches!(view.tokens, TokenSource::Lock(_));
        let is_working = self.tenure.is_some() || self.stopping.is_some();
        let is_nominated = self.needs_lock && self.has_key();
        // Without a nomination, running work keeps its lock, and a candidate that no leader serves requests it.
        let is_wanted_anyway =
            if is_working { self.lock.held.is_some() } else { is_alone && is_cleared };
        let is_wanted = is_nominated || is_wanted_anyway;
        self.lock.update(tasks, io, job_of(&self.name).unwrap_or_default(), is_wanted);
        if !is_working {
            self.begin_under_lock(tasks, io, out, view);
        } else if self.tenure.is_some() {
            self.expire(io.ctx, out, now);
            self.begin_or_extend(out, now, before);
        }
        self.lock.interest().max(if is_alone { Interest::Waiting } else { Interest::None })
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
        // The last holder may have exchanged the lock for a plain permit. Only a later read rules that out.
        let Some(held) = self.lock.held.filter(|held| held.since <= view.as_of) else { return };
        let token = match view.tokens {
            TokenSource::Lock(terms) => terms.token(held.token),
            // The record has no terms for locks, so the permit supplies the token. That of an earlier leader
            // does not count, because its token is below those of the present one.
            TokenSource::Permit(term) => Some(token_of(self.permit.worker.version()))
                .filter(|token| self.has_key() && token / TOKENS_PER_TERM >= term),
            TokenSource::None => None,
        };
        match token.filter(|_| io.now < self.until()) {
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
    /// Whether jobs need a lease from the voters.
    pub(crate) takes_leases: bool,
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
            unleased_until: Time::ZERO,
            lock: JobLock::default(),
            cleared_until: Time::ZERO,
            needs_lock: false,
            answered_at: now,
        };
        self.jobs.insert(id, job);
        if self.takes_leases || departures.has_arbiter {
            ctx.timers.arm(now, CoordinationTimer::JobLeases);
        }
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
            job.confirm_stop(ctx, now);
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
            job.confirm_stop(ctx, now);
        }
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.jobs.is_empty()
    }

    /// Returns whether this node works under a lease from the voters. `name` has the [`MARK`].
    pub(crate) fn holds_lease(&self, now: Time, name: &str) -> bool {
        let job = self.jobs.values().find(|job| *job.name == *name && job.tenure.is_some());
        job.and_then(|job| job.lease).is_some_and(|lease| now < lease.held_until())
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
        let regular = io.now + io.ctx.lease() / 10;
        for job in self.jobs.values_mut() {
            interest = interest.max(job.update_lock(tasks, io, out, view));
            let end = if job.tenure.is_some() { job.until() } else { Time::NEVER };
            io.ctx.timers.arm_by(end.min(regular), CoordinationTimer::JobLeases);
        }
        interest
    }

    /// Gives back the nominations whose tenure has not begun.
    pub(crate) fn decline_nominations(
        &mut self,
        ctx: &mut Context,
        out: &mut WorkOutputs,
        now: Time,
    ) {
        let is_nominated = |job: &&mut Job| job.lease.is_some() && job.tenure.is_none();
        for job in self.jobs.values_mut().filter(is_nominated) {
            job.end_tenure(ctx, out, now);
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
            // A late grant must not continue a tenure that has expired.
            job.expire(ctx, out, now);
            let before = job.until();
            if let Some(lease) = &mut job.lease {
                count(lease);
            }
            job.begin_or_extend(out, now, before);
        }
    }
}

/// Checks the name of a job.
///
/// # Errors
/// `invalid_config` for a name that is not accepted.
pub fn check_job_name(name: &str) -> Result<()> {
    if is_valid_group_name(name) {
        return Ok(());
    }
    let most = limits::GROUP_NAME_BYTES;
    let text =
        format!("job name {name:?} is refused: it takes 1 to {most} letters, digits and ._:/@-");
    Err(Error::invalid(text))
}
