//! The calls with which a driver follows the application's work, and the order of a shutdown.

use std::sync::Arc;
use std::time::Duration;

use crate::api::error::Result;
use crate::api::validity::{Lease, TermQuality};
use crate::coordination::election::not_leader;
use crate::coordination::holds::{HoldKey, Order, Resignation, WorkState};
use crate::coordination::tasks::{RunId, Tasks};
use crate::coordination::times::stopping_part_of;
use crate::engine::Engine;
use crate::messaging::groups::Group;
use crate::output::{GrantedLease, Notice};
use crate::time::Time;
use crate::wire::Candidacy;

/// The ticket of a resignation for which no call waits.
const NO_TICKET: u64 = u64::MAX;

impl Engine {
    /// Makes the engine follow the application's work. Call this before any input.
    pub(crate) fn use_holds(&mut self) {
        self.ctx.lease_reports.get_or_insert_default();
        self.confirm_lost_jobs();
    }

    /// Sets whether the leader's tenure expires early enough for its work to stop within the lease.
    pub(crate) fn reserve_stop_time(&mut self, reserves: bool) {
        let lease = self.ctx.settings.leader_lease();
        self.holds.lead_margin = if reserves { stopping_part_of(lease) } else { Duration::ZERO };
    }

    /// Advances the holds, and returns one that may have changed. After each input, call this until it
    /// returns `None`, and only then take the other outputs.
    pub(crate) fn poll_hold_change(&mut self, now: Time) -> Option<HoldKey> {
        self.ctx.lease_reports.as_ref()?;
        self.read_deciders(now);
        let (key, orders) = self.holds.advance(&mut self.ctx, now)?;
        for order in orders {
            match order {
                Order::Withdraw(key) => _ = self.request_hold(now, &key, false), // this cannot fail
                Order::ReleaseJob { name, token } => self.resign_job(now, &name, token),
                Order::Resign(resignation) => self.complete_resignation(now, resignation),
                Order::Leave(timeout) => self.leave_within(now, timeout),
            }
        }
        // Locks remain usable for stopping work, but a steady stream of them must not keep the node here.
        if self.holds.awaits_only_later_work() && !self.work.is_any_stopping(now) {
            self.with_tasks(now, Tasks::close);
        }
        self.read_deciders(now); // the caller must not see a lease that an order has just ended
        Some(key)
    }

    fn read_deciders(&mut self, now: Time) {
        for report in self.ctx.lease_reports.as_mut().map(std::mem::take).unwrap_or_default() {
            let key = report.job.map_or(HoldKey::Lead, HoldKey::Job);
            self.holds.on_lease(&mut self.ctx, now, &key, report.lease);
        }
        while let Some(id) = self.tasks.poll_change() {
            self.holds.on_run_changed(HoldKey::Run(id), self.tasks.is_working(id));
        }
        // If the voters have left, the whole cluster is probably shutting down.
        let are_open = self.tasks.has_open_releases()
            && !self.claims.have_voters_left(&self.ctx)
            && !self.ctx.is_list_rejected;
        self.holds.on_releases(&mut self.ctx, now, are_open);
    }

    /// Sets whether the application waits for the lead or a job.
    ///
    /// # Errors
    /// Those of [`want_job`](Self::want_job).
    pub(crate) fn want_hold(&mut self, now: Time, key: &HoldKey, is_wanted: bool) -> Result<()> {
        if is_wanted && self.holds.needs_request(key) {
            self.request_hold(now, key, true)?;
        }
        self.holds.set_wanted(key, is_wanted);
        Ok(())
    }

    fn request_hold(&mut self, now: Time, key: &HoldKey, wants: bool) -> Result<()> {
        match key {
            HoldKey::Lead => self.set_wants_leadership(now, wants),
            HoldKey::Job(name) => self.want_job(now, name, wants)?,
            HoldKey::Run(_) => {}
        }
        Ok(())
    }

    /// Returns the lease under which the application may work as the leader, or on a job.
    pub(crate) fn hold_lease(&self, now: Time, key: &HoldKey) -> Option<Lease> {
        let lease = self.holds.lease(now, key)?;
        let remaining_millis =
            u64::try_from(lease.until.since(now).as_millis()).unwrap_or(u64::MAX);
        Some(Lease { term: lease.token, remaining_millis, term_quality: lease.quality })
    }

    /// Sets what the application does under a token.
    pub(crate) fn report_work(&mut self, key: &HoldKey, token: u64, work: WorkState) {
        self.holds.set_work(key, token, work);
    }

    /// Returns whether reports about the work under a token still matter.
    pub(crate) fn follows_work(&self, key: &HoldKey, token: u64) -> bool {
        self.holds.follows(key, token)
    }

    /// Returns for how long the leader's work may continue if the engine stops now.
    pub(crate) fn lead_work_may_last(&self, now: Time) -> Duration {
        self.holds.lead_work_until().unwrap_or(now).since(now)
    }

    /// Makes a shutdown wait for a run that has just started. Its own call tracks its lease.
    pub(super) fn hold_run(&mut self, now: Time, id: RunId, token: u64) {
        if self.ctx.lease_reports.is_some() && self.tasks.is_working(id) {
            let lease =
                GrantedLease { token, until: Time::NEVER, quality: TermQuality::ClockFloor };
            self.holds.on_lease(&mut self.ctx, now, &HoldKey::Run(id), Some(lease));
            self.holds.set_work(&HoldKey::Run(id), token, WorkState::Running);
        }
    }

    /// Ends a tenure, and releases the lead or job when its work has returned. With a ticket,
    /// [`Notice::Resigned`] follows: after that release if the token leads, and otherwise immediately.
    pub(crate) fn release_hold(
        &mut self,
        now: Time,
        key: &HoldKey,
        token: u64,
        ticket: Option<u64>,
    ) {
        let is_held = self.holds.lease(now, key).is_some_and(|lease| lease.token == token);
        if is_held && *key == HoldKey::Lead {
            self.holds.resign(now, self.ctx.work_deadline(now)).ticket = ticket;
        } else {
            self.holds.release(&self.ctx, now, key, token);
            self.ctx.notices.extend(ticket.map(|ticket| Notice::Resigned { ticket, done: true }));
        }
    }

    /// Ends the leader's tenure, and resigns or transfers the lead when its work has returned. The work has
    /// `work_timeout_millis` if `is_patient`, and otherwise as long as after the expiry of a permit.
    ///
    /// # Errors
    /// Those of [`transfer_leadership`](Self::transfer_leadership). The tenure then continues.
    pub(crate) fn resign_after_work(
        &mut self,
        now: Time,
        successor: Option<&str>,
        ticket: u64,
        is_patient: bool,
    ) -> Result<()> {
        self.holds.lease(now, &HoldKey::Lead).ok_or_else(not_leader)?;
        if let Some(node) = successor
            && self.decider().ok_or_else(not_leader)?.is_own_successor(&self.ctx, node)?
        {
            return self.transfer_leadership(now, node, ticket);
        }
        let limit = if is_patient { Time::NEVER } else { now + self.ctx.stop_time() };
        let resignation = self.holds.resign(now, self.ctx.work_deadline(now).min(limit));
        resignation.successor = successor.map(Arc::from);
        resignation.ticket = Some(ticket);
        Ok(())
    }

    /// If the leader's work is running, ends its tenure and returns the resignation that follows the work.
    pub(super) fn defer_resignation(&mut self, now: Time) -> Option<&mut Resignation> {
        self.holds.lead_work_until()?;
        Some(self.holds.resign(now, self.ctx.work_deadline(now)))
    }

    /// Keeps a leader eligible until its work has stopped. Call this after a change of the settings.
    pub(in crate::engine) fn defer_retirement(&mut self, now: Time) {
        if self.ctx.settings.leader_eligible {
            self.holds.resignation.iter_mut().for_each(|resignation| resignation.retires = false);
        } else if let Some(resignation) = self.defer_resignation(now) {
            resignation.retires = true;
            self.ctx.settings.leader_eligible = true;
        }
    }

    fn complete_resignation(&mut self, now: Time, resignation: Resignation) {
        let Resignation { successor, ticket, retires } = resignation;
        let result = match &successor {
            Some(node) => self.transfer_leadership(now, node, ticket.unwrap_or(NO_TICKET)),
            None => self.resign(now, ticket.unwrap_or(NO_TICKET)),
        };
        if result.is_err() {
            // The lead or the successor was lost while the work stopped. The tenure cannot resume.
            let _not_leader = self.resign(now, NO_TICKET);
            let done = successor.is_none();
            self.ctx.notices.extend(ticket.map(|ticket| Notice::Resigned { ticket, done }));
        }
        if retires {
            self.ctx.settings.leader_eligible = false;
            self.set_candidacy(now, Candidacy { eligible: false, ..self.ctx.me().candidacy });
        }
    }

    /// Stops the application's work, and then leaves as [`leave_within`](Self::leave_within) does.
    ///
    /// All tenures end, all keys are removed, and no further task starts. Groups, claims and locks remain
    /// usable until the work has returned, or for `work_timeout_millis`.
    pub(crate) fn shut_down(&mut self, now: Time, timeout: Duration) {
        self.holds.shut_down(&self.ctx, now, timeout);
        self.with_tasks(now, Tasks::drain);
        self.with_groups(now, |groups, env| groups.each(env, Group::stop_work));
    }

    /// Returns whether a shutdown, or the leave of a group, waits for the work of this or another member.
    pub(crate) fn awaits_work(&self, now: Time) -> bool {
        self.holds.delays_leave()
            || self.work.is_any_stopping(now)
            || self.leaving.as_ref().is_some_and(|leaving| leaving.stays_for_holders)
    }
}
