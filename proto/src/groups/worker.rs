//! This node as a worker: passes the calls of the program, the timers and the leader's answers to the
//! exclusive work of a group, to a job, or to a departure.

use std::sync::Arc;

use crate::api::error::Result;
use crate::context::Context;
use crate::groups::assignment::Ask;
use crate::groups::exclusive::{Exclusive, work_timeout};
use crate::groups::permit::Permit;
use crate::groups::sharing::{check_weight, checked_keys, shares_otherwise};
use crate::groups::work_wire::WorkResponse;
use crate::groups::{Groups, left};
use crate::output::WorkNotice;
use crate::time::Time;
use crate::timers::Timer;

impl Groups {
    /// Shares keys so that one member at most works on each. An empty list ends this node's work. The
    /// caller publishes the entries of the groups afterwards.
    ///
    /// # Errors
    /// `invalid_config` for a key or a weight that is not accepted; `conflict` if the group shares
    /// keys in the other way; `closed`.
    pub(crate) fn share_exclusively(
        &mut self,
        ctx: &mut Context,
        now: Time,
        group_id: u64,
        (keys, weight): (Vec<Arc<str>>, u8),
    ) -> Result<()> {
        let group = self.joined.get_mut(&group_id).ok_or_else(left)?;
        group.check_reads()?;
        check_weight(weight)?;
        if group.weight > 0 && !keys.is_empty() {
            return Err(shares_otherwise(&group.name));
        }
        let keys = checked_keys(keys)?;
        if keys.is_empty() && group.exclusive.is_none() || group.leaving.is_some() {
            return Ok(());
        }
        let is_first = group.exclusive.is_none();
        let work = group.exclusive.get_or_insert_with(|| {
            Exclusive::new(now, self.departures.resume(ctx, now, &group.name, group_id))
        });
        let id = ctx.next_token();
        work.weight = if keys.is_empty() { 0 } else { weight };
        let event =
            if keys.is_empty() { work.release(now, id) } else { work.set_keys(now, keys, id) };
        work.permit.hurry(ctx, now);
        event.into_iter().for_each(|event| group.report_work(ctx, group_id, event));
        if is_first {
            let sharers: Vec<_> =
                group.peers.iter().filter(|(_, it)| it.entry.weight > 0).collect();
            sharers.first().into_iter().for_each(|(id, _)| group.warn_of_sharer(ctx, **id));
        }
        self.compare_lists(ctx, now, group_id);
        Ok(())
    }

    /// Returns the number for writes about a key, or `None` if the program must not work on it at
    /// this moment.
    pub(crate) fn fence(&self, now: Time, group: u64, key: &str) -> Option<u64> {
        self.joined.get(&group)?.exclusive.as_ref()?.fence(now, key)
    }

    pub(crate) fn has_permit(&self, now: Time, group: u64) -> bool {
        let work = self.joined.get(&group).and_then(|group| group.exclusive.as_ref());
        work.is_some_and(|work| now < work.permit.worker.until())
    }

    /// Ends the work of an expired permit. Returns the question for the leader of `term`, and the name
    /// of the group or job.
    pub(crate) fn lease_timer(
        &mut self,
        ctx: &mut Context,
        now: Time,
        id: u64,
        term: Option<u64>,
    ) -> Option<(Arc<str>, Ask)> {
        if let Some(job) = self.jobs.get_mut(&id) {
            return Some((Arc::clone(&job.name), job.ask(ctx, now, term)?));
        }
        if !self.joined.contains_key(&id) {
            return self.departures.ask(ctx, now, id, term);
        }
        self.expire_work(ctx, now, id);
        self.check_program(ctx, now, id);
        let group = self.joined.get_mut(&id)?;
        let work = group.exclusive.as_mut()?;
        if work.weight == 0 && work.permit.worker.has_stopped() {
            self.end_exclusive_work(ctx, now, Some(id));
            return None;
        }
        Some((Arc::clone(&group.name), work.ask(ctx, now, term, group.failures.is_paused())?))
    }

    fn expire_work(&mut self, ctx: &mut Context, now: Time, id: u64) {
        let Some(group) = self.joined.get_mut(&id) else { return };
        let event = group.exclusive.as_mut().and_then(|work| work.expire(now, ctx.next_token()));
        event.into_iter().for_each(|event| group.report_work(ctx, id, event));
    }

    /// Requests a sign of life from the program, and takes its keys away if it hangs.
    fn check_program(&mut self, ctx: &mut Context, now: Time, id: u64) {
        let Some(group) = self.joined.get_mut(&id) else { return };
        let Some(work) = &mut group.exclusive else { return };
        let timeout = work_timeout(ctx);
        if work.check_program(ctx, now, &group.name) {
            self.take_keys(ctx, now, id);
        } else if ctx.reads_work_notices && work.watchdog.probe(now, timeout) {
            ctx.work_notices.push_back(WorkNotice::GroupProbe { group: id });
        }
    }

    /// The program has looked for events of a group, or for the number of a key.
    pub(crate) fn on_sign_of_life(&mut self, now: Time, id: u64) {
        if let Some(work) = self.joined.get_mut(&id).and_then(|group| group.exclusive.as_mut()) {
            work.watchdog.on_sign_of_life(now);
        }
    }

    /// Gives back the exclusive work of a group, or of all. The program has no keys any more.
    pub(crate) fn end_exclusive_work(&mut self, ctx: &mut Context, now: Time, group: Option<u64>) {
        let groups = self.joined.iter_mut().filter(|(id, _)| group.is_none_or(|it| it == **id));
        for (_, group) in groups {
            let Some(work) = group.exclusive.take() else { continue };
            let name = Arc::clone(&group.name);
            self.departures.add(ctx, now, name, work.permit, work.stop_deadline);
            ctx.timers.arm(now, Timer::GroupEntries);
        }
    }

    /// Returns whether a node that leaves the cluster should wait until the leader has its permits back.
    pub(crate) fn is_giving_back(&self, now: Time) -> bool {
        self.departures.is_awaited(now)
    }

    /// The program has stopped to work on the keys of an event. Another member can have them.
    pub(super) fn stopped(&mut self, ctx: &mut Context, now: Time, id: u64) {
        for (group_id, group) in self.joined.iter_mut() {
            if let Some(work) = &mut group.exclusive {
                work.stopped(ctx, now, id);
            }
            group.on_yielded(ctx, now, (*group_id, id));
        }
        self.departures.stopped(ctx, now, id);
    }

    /// Handles an answer of the leader about the group or job with this name.
    pub(crate) fn on_assignment(
        &mut self,
        ctx: &mut Context,
        now: Time,
        name: &str,
        response: &WorkResponse,
    ) {
        let answer = &response.assignment;
        self.departures.on_answer(ctx, now, name, answer);
        if let Some(job) = self.jobs.values_mut().find(|job| *job.name == *name) {
            job.on_answer(ctx, now, response);
        }
        let Some(id) = self.find(name) else { return };
        self.expire_work(ctx, now, id); // a paused process reads datagrams before its timers run
        let Some(group) = self.joined.get_mut(&id) else { return };
        let is_paused = group.failures.is_paused();
        let event =
            group.exclusive.as_mut().and_then(|it| it.on_answer(ctx, now, answer, is_paused));
        event.into_iter().for_each(|event| group.report_work(ctx, id, event));
    }

    /// Asks the leader at once about the group or job with this name, or about all.
    pub(crate) fn hurry(&mut self, ctx: &mut Context, now: Time, name: Option<&str>) {
        let permits = self.permits().filter(|(own, _)| name.is_none_or(|name| name == *own));
        permits.for_each(|(_, permit)| permit.hurry(ctx, now));
    }

    /// Returns whether this node asks the leader for exclusive work or for a job.
    pub(crate) fn is_worker(&self) -> bool {
        !self.jobs.is_empty() || self.joined.values().any(|group| group.exclusive.is_some())
    }

    pub(super) fn permits(&mut self) -> impl Iterator<Item = (&str, &mut Permit)> {
        let groups = self.joined.values_mut();
        let groups = groups.filter_map(|it| Some((&*it.name, &mut it.exclusive.as_mut()?.permit)));
        let jobs = self.jobs.values_mut().map(|job| (&*job.name, &mut job.permit));
        groups.chain(jobs).chain(self.departures.permits())
    }
}
